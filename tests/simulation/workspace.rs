//! Generates workspaces that use the runtime of this repository, so that Cargo compiles it once for all of them.

use crate::read;
use crate::support::{fresh, root, run};
use std::path::{Path, PathBuf};
use std::process::Command;
use suki_codegen::{Files, Options, Source, TypeProbe, Types, type_probe};
use suki_ir::Program;

/// A checked program with its types, and the scratch directory for its workspace.
pub struct Workspace {
    pub directory: PathBuf,
    pub text: String,
    pub program: Program,
    name: String,
    types: Types,
}

impl Workspace {
    /// Reads and checks the program in `file`. No two tests may use files of the same name.
    pub fn new(file: &Path) -> Self {
        let (name, text) = (file.file_name().expect("it is a file").display().to_string(), read(file));
        let (program, diagnostics) = suki_ir::parse(&text);
        let errors = diagnostics.into_iter().chain(suki_ir::check(&program)).filter(|it| it.is_error());
        assert_eq!(Vec::from_iter(errors), []);
        let directory = fresh(&format!("generated-{name}"));
        std::fs::create_dir(&directory).expect("the directory is writable");
        let types = Types::inferred(&program).unwrap_or_else(|| probed_types(&program, &directory));
        Self { directory, text, program, name, types }
    }

    /// Returns the files that `emit` generates, without the copy of the runtime.
    pub fn generate(&self, emit: fn(&Program, &Types, &Options) -> Files, library: bool) -> Files {
        let options = Options { source: Source { name: &self.name, text: &self.text }, library };
        let mut files = emit(&self.program, &self.types, &options);
        files.retain(|path, _| !path.starts_with("runtime/"));
        files
    }

    /// Writes `files`, and turns their warnings into errors.
    pub fn write(&self, files: &Files) {
        // Cargo distinguishes the members of workspaces that share a target directory only by name and version.
        let version = format!("version = \"0.0.0-{}\"", self.name.replace('_', "-"));
        let runtime = format!("{:?}", root().join("runtime"));
        for (path, text) in files {
            let text = match path.as_str() {
                "Cargo.toml" => text.replace(", \"runtime\"", ""),
                _ if path.ends_with("/Cargo.toml") => {
                    let text = text.replace("version = \"0.0.0\"", &version).replace("\"../runtime\"", &runtime);
                    format!("{text}\n[lints.rust]\nwarnings = \"deny\"\n")
                }
                _ => text.clone(),
            };
            harness::write(self.directory.join(path), text);
        }
        std::fs::copy(root().join("Cargo.lock"), self.directory.join("Cargo.lock")).expect("the directory is writable");
    }
}

/// Asks rustc for the types of a program.
fn probed_types(program: &Program, directory: &Path) -> Types {
    let probe = type_probe(program);
    std::fs::write(directory.join("probe.rs"), &probe.text).expect("the directory is writable");
    let mut rustc = Command::new("rustc");
    rustc.args(["--edition", "2024", "--crate-name", TypeProbe::CRATE_NAME, "--error-format=json", "-Awarnings"]);
    let compiled = run(rustc.current_dir(directory).args(["-o", "probe", "probe.rs"]));
    assert_eq!(compiled.code, 0, "{:#?}", probe.diagnostics(&compiled.stderr));
    probe.read(program, &run(&mut Command::new(directory.join("probe"))).stdout).expect("all types are known")
}
