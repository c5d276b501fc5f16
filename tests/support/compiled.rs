//! The parts that `equivalence` and `differential` share: reading generated programs, and compiling them with rustc.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicUsize, Ordering};
use suki_ir::{Diagnostic, Program};

/// Parses a program, or returns its first syntax error.
pub fn parse(text: &str) -> Result<Program, String> {
    let (program, diagnostics) = suki_ir::parse(text);
    first_error(text, diagnostics).map(|()| program)
}

/// Parses and checks a program, or returns its first error.
pub fn checked(text: &str) -> Result<Program, String> {
    let program = parse(text)?;
    first_error(text, suki_ir::check(&program)).map(|()| program)
}

fn first_error(text: &str, diagnostics: Vec<Diagnostic>) -> Result<(), String> {
    let Some(error) = diagnostics.into_iter().find(Diagnostic::is_error) else { return Ok(()) };
    let excerpt = text.get(error.span.start as usize..error.span.end as usize).unwrap_or_default();
    Err(format!("{}, at `{excerpt}`", error.message))
}

/// Returns the directory for the builds and the failed programs of this test target.
pub fn directory() -> PathBuf {
    Path::new(env!("CARGO_TARGET_TMPDIR")).join(env!("CARGO_CRATE_NAME"))
}

/// A new folder in the [`directory`], which is deleted when it is dropped.
pub struct Scratch(pub PathBuf);

impl Scratch {
    pub fn new() -> Self {
        static NEXT: AtomicUsize = AtomicUsize::new(0);
        let path = directory().join(format!("{}-{}", std::process::id(), NEXT.fetch_add(1, Ordering::Relaxed)));
        std::fs::create_dir_all(&path).expect("it is writable");
        Self(path)
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

/// Returns the compiler, set up for the fastest build.
pub fn rustc() -> Command {
    let mut rustc = Command::new(std::env::var_os("RUSTC").unwrap_or_else(|| "rustc".into()));
    rustc.args(["--edition=2024", "-Cdebuginfo=0", "-Ccodegen-units=1", "-Cdebug-assertions=off"]);
    rustc
}

/// Compiles the library `harness` from `files`, each with its name, and returns the flag that links it.
///
/// The library is reused until the files, the `flags` or the `version` of its other inputs change.
pub fn link_harness(files: &[(&str, &str)], flags: &[String], version: impl Hash) -> String {
    let mut hasher = DefaultHasher::new();
    (files, flags, version).hash(&mut hasher);
    let library = directory().join(format!("libharness-{:x}.rlib", hasher.finish()));
    if !library.exists() {
        let scratch = Scratch::new();
        files.iter().for_each(|(name, text)| std::fs::write(scratch.0.join(name), text).expect("it is writable"));
        let own = ["lib.rs", "--crate-type=rlib", "--crate-name=harness", "-Copt-level=1", "-Dwarnings"];
        let ended = rustc().current_dir(&scratch.0).args(own).args(flags).output().expect("rustc starts");
        assert!(ended.status.success(), "{}", String::from_utf8_lossy(&ended.stderr));
        std::fs::rename(scratch.0.join("libharness.rlib"), &library).expect("it is writable");
    }
    format!("--extern=harness={}", library.display())
}
