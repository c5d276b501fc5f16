//! Generated workspaces on disk, in a user's directory or in the build cache.

use super::cargo;
use crate::output::{Contents, Output};
use crate::problem::Problem;
use crate::ui::Ui;
use std::io;
use std::path::Path;
use suki_codegen::{Files, Manifest};
use suki_ir::Program;
use suki_supervisor::reason;
use suki_supervisor::{CLIENT, Ending, Tie, executables};

/// The versions of the dependencies that the runtime was tested with. The file is a link to the workspace's `Cargo.lock`, because the
/// lock file of the package omits the gateway and the connectors.
pub const LOCK: &str = include_str!("workspace/tested.lock");

/// What every workspace has in its folder, and nothing else is called.
const MANIFEST: &str = "manifest.json";
const LOCK_FILE: &str = "Cargo.lock";

/// Checks that `folder` is missing, is empty, or holds a generated workspace. One without a record of its files is recognized by its manifest.
pub fn check(folder: &Path) -> Result<(), Problem> {
    if Output::WORKSPACE.is_available(folder)? || manifest(folder).is_ok() {
        return Ok(());
    }
    let why = std::fs::read_dir(folder).map_or_else(|error| reason(&error), |_| "it has other things in it".into());
    Err(Problem::could_not_run(format!("a workspace cannot go to {}: {why}", folder.display()))
        .help("name a folder that is empty, or not there yet"))
}

/// The manifest of the workspace in `folder`.
pub fn manifest(folder: &Path) -> Result<Manifest, Problem> {
    let path = folder.join(MANIFEST);
    let problem = |why: String| Problem::could_not_run(format!("could not read {}: {why}", path.display()));
    let text = std::fs::read_to_string(&path).map_err(|error| problem(reason(&error)))?;
    serde_json::from_str(&text).map_err(|error| problem(error.to_string()))
}

/// Returns the name of the gateway's executable.
pub fn gateway_name(manifest: &Manifest) -> String {
    let [_, name] = suki_codegen::client_crates(&manifest.program);
    name
}

/// Returns the names of the executables of a workspace.
pub fn executable_names(manifest: &Manifest, has_gateway: bool) -> Vec<String> {
    executables(manifest, has_gateway.then(|| gateway_name(manifest)))
}

/// Returns the names of the executables that run `program`. A program that ends by itself needs no load driver.
pub fn executables_to_run(program: &Program, manifest: &Manifest, has_gateway: bool) -> Vec<String> {
    let mut names = executable_names(manifest, has_gateway);
    names.retain(|name| name != CLIENT || Ending::of(program).is_none());
    names
}

/// Writes the workspace of the program `source` to a user's `folder`, and preserves the user's files and edits. See [`Output::write`].
pub fn write(folder: &Path, files: &Files, source: &Path, ui: &Ui) -> Result<(), Problem> {
    let contents = Contents::from_iter(files.clone()).sparing(&[source, &folder.join(LOCK_FILE)]);
    Output::WORKSPACE.write(folder, &contents, ui)?;
    write_lock(folder)
}

/// Makes the crates of the cache entry `folder` equal to `files`. Current files are not touched, so that builds stay incremental.
pub fn write_cached(folder: &Path, files: &Files) -> Result<(), Problem> {
    // Locks and executables are in top-level files and hidden directories.
    for entry in std::fs::read_dir(folder).into_iter().flatten().flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        if !name.starts_with('.') && entry.path().is_dir() {
            remove_obsolete(folder, &name, files).map_err(|error| Problem::cannot_write(&entry.path(), &error))?;
        }
    }
    for (name, text) in files {
        let path = folder.join(name);
        if std::fs::read(&path).is_ok_and(|present| present == text.as_bytes()) {
            continue;
        }
        let parent = path.parent().unwrap_or(folder);
        let written = std::fs::create_dir_all(parent).and_then(|()| std::fs::write(&path, text));
        written.map_err(|error| Problem::cannot_write(&path, &error))?;
    }
    write_lock(folder)
}

/// Removes everything at or below the relative path `name` that is not in `files`.
fn remove_obsolete(folder: &Path, name: &str, files: &Files) -> io::Result<()> {
    let (path, prefix) = (folder.join(name), format!("{name}/"));
    if !path.symlink_metadata()?.is_dir() {
        return if files.contains_key(name) { Ok(()) } else { std::fs::remove_file(path) };
    }
    if !files.keys().any(|file| file.starts_with(&prefix)) {
        return std::fs::remove_dir_all(path);
    }
    std::fs::read_dir(path)?
        .try_for_each(|entry| remove_obsolete(folder, &format!("{prefix}{}", entry?.file_name().display()), files))
}

/// Writes a `Cargo.lock` with the versions that the runtime was tested with. An existing one belongs to Cargo and the user.
fn write_lock(folder: &Path) -> Result<(), Problem> {
    let path = folder.join(LOCK_FILE);
    if path.symlink_metadata().is_ok() {
        return Ok(());
    }
    // A partial file would never be repaired.
    let written = suki_supervisor::disk::replace(&path, &folder.join(".Cargo.lock.partial"), LOCK.as_bytes());
    written.map_err(|error| Problem::cannot_write(&path, &error))
}

/// Reduces the `Cargo.lock` in `folder` to the dependencies of its workspace, so that `cargo build --locked` accepts it.
///
/// This needs cargo and its cached index. Without them, the first build does the same.
pub fn prune_lock(folder: &Path) {
    let _ = cargo::cargo_command(folder).args(["update", "--workspace", "--offline"]).output_tied();
}

#[cfg(test)]
mod tests {
    use super::*;

    fn files(all: &[(&str, &str)]) -> Files {
        all.iter().map(|(path, text)| (path.to_string(), text.to_string())).collect()
    }

    const OURS: &str = r#"{"format": 1, "program": "x", "hash": "0", "roles": [], "channels": [], "timers": [],
        "logs": [], "ports": [], "processes": [{"name": "b", "members": 1, "parts": 1, "roles": []}]}"#;

    #[test]
    fn a_cache_entry_is_changed_only_where_it_differs() {
        let temporary = tempfile::tempdir().expect("a temporary directory");
        let folder = temporary.path().join("workspace");
        let old = files(&[
            ("a/Cargo.toml", ""),
            ("a/src/lib.rs", "a"),
            ("a/src/main.rs", "a"),
            ("b/src/lib.rs", "b"),
            ("Cargo.toml", "c"),
            (MANIFEST, OURS),
        ]);
        write_cached(&folder, &old).expect("it can be written");
        let time = |name: &str| folder.join(name).metadata().and_then(|it| it.modified()).expect("it is there");
        let before = time("a/src/lib.rs");
        std::fs::create_dir_all(folder.join(".built")).expect("a folder");
        let others = [".built/program", "suki.lock", "Cargo.lock"];
        others.iter().for_each(|other| std::fs::write(folder.join(other), "other").expect("a file"));
        let new = files(&[("a/Cargo.toml", ""), ("a/src/lib.rs", "a"), ("Cargo.toml", "d"), (MANIFEST, OURS)]);
        write_cached(&folder, &new).expect("it can be written");
        assert_eq!(time("a/src/lib.rs"), before, "it has not been touched");
        for gone in ["a/src/main.rs", "b"] {
            assert!(!folder.join(gone).exists(), "nobody asks for {gone} any more");
        }
        for kept in others {
            assert_eq!(std::fs::read_to_string(folder.join(kept)).expect("it is there"), "other", "{kept}");
        }
        assert_eq!(std::fs::read_to_string(folder.join("Cargo.toml")).expect("it is there"), "d");
    }

    #[test]
    fn a_manifest_of_another_format_is_refused() {
        let temporary = tempfile::tempdir().expect("a temporary directory");
        let folder = temporary.path().join("workspace");
        write_cached(&folder, &files(&[(MANIFEST, &OURS.replace("\"format\": 1", "\"format\": 2"))]))
            .expect("it can be written");
        let message = manifest(&folder).expect_err("its format is unknown").message;
        assert!(message.contains("has format 2, and this suki-opt reads format 1"), "{message}");
    }

    #[test]
    fn a_folder_with_other_things_is_refused() {
        let temporary = tempfile::tempdir().expect("a temporary directory");
        let folder = temporary.path().join("workspace");
        check(&folder).expect("it is not there");
        std::fs::create_dir_all(&folder).expect("a folder");
        check(&folder).expect("it is empty");
        std::fs::create_dir(folder.join(".git")).expect("a folder");
        check(&folder).expect("it is a new repository");
        std::fs::write(folder.join("main.rs"), "").expect("a file");
        assert!(check(&folder).expect_err("it is not empty").message.ends_with("it has other things in it"));
        std::fs::write(folder.join(MANIFEST), "{}").expect("a file");
        assert!(check(&folder).is_err(), "some other manifest");
        std::fs::write(folder.join(MANIFEST), OURS).expect("a file");
        check(&folder).expect("it is ours");
        assert!(check(&folder.join("main.rs")).is_err(), "no folder");
    }
}
