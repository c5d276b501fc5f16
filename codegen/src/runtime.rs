//! The sources of the runtime, the simulator, the gateway and the connectors, which make generated workspaces self-contained.

use crate::workspace::Files;

type Sources = &'static [(&'static str, &'static str)];

const RUNTIME: Sources = include!(concat!(env!("OUT_DIR"), "/runtime.rs"));
const RUNTIME_MANIFEST: &str = include_str!("../embedded/runtime/manifest.toml");
const BASE: Sources = include!(concat!(env!("OUT_DIR"), "/base.rs"));
const BASE_MANIFEST: &str = include_str!("../embedded/base/manifest.toml");
const CLIENT: Sources = include!(concat!(env!("OUT_DIR"), "/client.rs"));
const CLIENT_MANIFEST: &str = include_str!("../embedded/client/manifest.toml");
const SIMULATOR: Sources = include!(concat!(env!("OUT_DIR"), "/simulator.rs"));
const SIMULATOR_MANIFEST: &str = include_str!("../embedded/simulator/manifest.toml");
const GATEWAY: Sources = include!(concat!(env!("OUT_DIR"), "/gateway.rs"));
const GATEWAY_MANIFEST: &str = include_str!("../embedded/gateway/manifest.toml");
const CONNECTORS: Sources = include!(concat!(env!("OUT_DIR"), "/connectors.rs"));
const CONNECTORS_MANIFEST: &str = include_str!("../embedded/connectors/manifest.toml");

/// The dependency of a generated crate on the runtime, before [`enable_used_modules`].
pub(crate) const NO_FEATURES: &str =
    "suki-runtime = { path = \"../runtime\", default-features = false, features = [] }\n";

/// What the licences ask to be given along.
const LICENCES: [(&str, &str); 2] =
    [("LICENSE-APACHE", include_str!("../LICENSE-APACHE")), ("LICENSE-MIT", include_str!("../LICENSE-MIT"))];

/// The crate `suki-runtime` and the two crates that it re-exports, without the default features that only their tests need.
pub(crate) fn files() -> Files {
    let mut files = embedded("runtime", RUNTIME, &RUNTIME_MANIFEST.replace(", \"durable\", \"tls\"]", "]"));
    files.extend(embedded("runtime/base", BASE, BASE_MANIFEST));
    files.extend(embedded("runtime/client", CLIENT, CLIENT_MANIFEST));
    files
}

/// Enables the optional modules of the runtime for each generated crate that names them, so that a build compiles no others.
pub(crate) fn enable_used_modules(files: &mut Files) {
    let generated = files.iter().filter(|(path, text)| path.ends_with("Cargo.toml") && text.contains(NO_FEATURES));
    let crates: Vec<String> = generated.map(|(path, _)| path.trim_end_matches("Cargo.toml").into()).collect();
    for directory in crates {
        let names = |path: &str| {
            files
                .iter()
                .any(|(file, text)| file.starts_with(&directory) && file.ends_with(".rs") && text.contains(path))
        };
        let modules = [("client::", "client"), ("staged", "epochs")];
        let features: Vec<&str> = modules.into_iter().filter(|(path, _)| names(path)).map(|(_, name)| name).collect();
        if let Some(manifest) = files.get_mut(&format!("{directory}Cargo.toml")) {
            *manifest = manifest.replace(NO_FEATURES, &NO_FEATURES.replace("[]", &format!("{features:?}")));
        }
    }
}

/// The crate `suki-simulator`, without its tests.
pub(crate) fn simulator() -> Files {
    embedded("simulator", SIMULATOR, SIMULATOR_MANIFEST)
}

/// The crate `suki-gateway`, without its tests.
pub(crate) fn gateway() -> Files {
    embedded("suki-gateway", GATEWAY, GATEWAY_MANIFEST)
}

/// The crate `suki-connectors`. What Parquet files need is a third of all dependencies, so others do not even look for it.
pub(crate) fn connectors(reads_parquet: bool) -> Files {
    let is_needed = |line: &&str| reads_parquet || !line.starts_with("parquet = ");
    let manifest = CONNECTORS_MANIFEST.lines().filter(is_needed).collect::<Vec<_>>().join("\n");
    embedded("connectors", CONNECTORS, &manifest)
}

fn embedded(name: &str, sources: Sources, manifest: &str) -> Files {
    // The files of unit tests are not embedded, and rustfmt would look for them.
    let without_tests = |text: &str| text.replace("mod tests;\n", "mod tests {}\n");
    let sources = sources.iter().chain(&LICENCES).map(|(path, text)| (format!("{name}/{path}"), without_tests(text)));
    let manifest = manifest.split("\n[dev-dependencies]").next().unwrap_or(manifest).trim_end();
    let manifest =
        manifest.replace("\nversion.workspace = true\n", &format!("\nversion = {:?}\n", env!("CARGO_PKG_VERSION")));
    // The other inherited fields are the metadata for a registry, which a copy does not need.
    let manifest: String =
        manifest.split_inclusive('\n').filter(|line| !line.ends_with(".workspace = true\n")).collect();
    let mut manifest = manifest.replace("\n[package]\n", "\n[package]\npublish = false\n");
    // The copies depend on each other by path alone, because a generated workspace may give them other versions.
    let base = if name == "runtime" { "base" } else { "../base" };
    for (krate, path) in
        [("suki-runtime", "../runtime"), ("suki-runtime-base", base), ("suki-runtime-client", "client")]
    {
        manifest =
            manifest.replace(&format!("{krate} = {{ workspace = true"), &format!("{krate} = {{ path = {path:?}"));
    }
    sources.chain([(format!("{name}/Cargo.toml"), format!("{manifest}\n"))]).collect()
}
