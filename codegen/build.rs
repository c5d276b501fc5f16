//! Embeds the sources of the crates that generated workspaces contain.
//!
//! `embedded/` has symbolic links to them, which `cargo package` replaces by copies. The manifests are called `manifest.toml` there,
//! because cargo leaves out any directory with a `Cargo.toml`.

use std::path::{Path, PathBuf};

fn main() {
    // Cargo runs this in the directory of the package. All paths are relative, because build outputs may be copied elsewhere.
    ["runtime", "base", "client", "simulator", "gateway", "connectors"].into_iter().for_each(embed);
}

/// Writes a table of the crate's files, with their text, for `include!`.
fn embed(name: &str) {
    let folder = Path::new("embedded").join(name);
    println!("cargo::rerun-if-changed={}", folder.join("src").display());
    let mut table = String::from("&[\n");
    for path in sources(&folder.join("src")) {
        let file = path.strip_prefix(&folder).expect("it lies below").display().to_string();
        let path = format!("/embedded/{name}/{file}");
        table.push_str(&format!("({file:?}, include_str!(concat!(env!(\"CARGO_MANIFEST_DIR\"), {path:?}))),\n"));
    }
    table.push(']');
    let out = PathBuf::from(std::env::var_os("OUT_DIR").expect("cargo sets it"));
    std::fs::write(out.join(format!("{name}.rs")), table).expect("OUT_DIR can be written");
}

/// Lists the source files below `folder` in order, except those of unit tests. `include` in the root manifest leaves them out too.
fn sources(folder: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(folder).expect("the checkout must support symbolic links").flatten() {
        let path = entry.path();
        if path.file_stem().is_some_and(|stem| stem == "tests") {
            continue;
        }
        if path.is_dir() {
            found.extend(sources(&path));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            found.push(path);
        }
    }
    found.sort();
    found
}
