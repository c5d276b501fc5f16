//! Compiles many programs as one executable, against the libraries that Cargo has built for this test.

use crate::artifacts;
use crate::compiled::{Scratch, link_harness, rustc};
use crate::generator::Case;
use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;
use std::sync::LazyLock;

/// The dependencies of `suki` that generated code and the harness name.
const LIBRARIES: [&str; 6] = ["suki_runtime", "suki_gateway", "suki_simulator", "suki_connectors", "suki_ir", "serde"];

const HARNESS_FILES: [(&str, &str); 4] = [
    ("lib.rs", include_str!("harness/lib.rs")),
    ("clients.rs", include_str!("harness/clients.rs")),
    ("laws.rs", include_str!("harness/laws.rs")),
    ("migrations.rs", include_str!("harness/migrations.rs")),
];

/// The flags for every crate, which link the libraries and the harness. The harness is reused until it or a library changes.
static FLAGS: LazyLock<Vec<String>> = LazyLock::new(|| {
    let mut flags = artifacts::link_flags(&LIBRARIES);
    flags.extend(["-Coverflow-checks=on", "-Cstrip=symbols"].map(String::from));
    let modified = artifacts::library("suki").metadata().and_then(|it| it.modified()).ok();
    flags.push(link_harness(&HARNESS_FILES, &flags, modified));
    flags
});

/// A crate in a temporary directory. Program `N` is the module `caseN/mod.rs`, which has a function `main`.
pub struct Build(Scratch);

impl Build {
    pub fn new() -> Self {
        let build = Self(Scratch::new());
        // The input of programs with epochs. IDs serve as event times, and some are out of order.
        let row = |n: u64| serde_json::json!({ "client": n % 3, "id": n ^ 5, "key": n * n % 11 % 6, "value": n * 7_919 % 101 });
        build.write("rows.jsonl", &(0..24).map(|n| row(n).to_string() + "\n").collect::<String>());
        build
    }

    pub fn path(&self) -> &Path {
        &self.0.0
    }

    pub fn write(&self, file: &str, text: &str) {
        harness::write(self.path().join(file), text);
    }

    fn rustc(&self, name: &str) -> Command {
        let mut rustc = rustc();
        rustc.current_dir(self.path()).args(["--crate-name", name]).args(&*FLAGS);
        rustc
    }

    /// Compiles one crate with these `arguments`. It can name the libraries of `suki`, and the interpreter.
    pub fn compile_crate(&self, name: &str, arguments: &[&str]) {
        let interpreter = format!("--extern=suki_meaning={}", artifacts::library("suki_meaning").display());
        let ended = self.rustc(name).args(arguments).arg(interpreter).output().expect("rustc starts");
        let errors = String::from_utf8_lossy(&ended.stderr);
        assert!(
            ended.status.success(),
            "`{name}` does not compile:\n{}",
            String::from_iter(errors.chars().take(30_000))
        );
    }

    /// Builds the programs `numbers` after the items in `head`. Leaves out those that do not compile, and returns their errors.
    pub fn compile(&self, name: &str, head: &str, mut numbers: Vec<usize>) -> BTreeMap<usize, String> {
        let mut errors = BTreeMap::new();
        while !numbers.is_empty() {
            let modules = numbers.iter().map(|n| format!("mod case{n};")).collect::<Vec<_>>().join("\n");
            let arms = numbers.iter().map(|n| format!("\"{n}\" => case{n}::main(),")).collect::<Vec<_>>().join("\n");
            let main = format!("fn main() {{ match &*std::env::args().nth(1).unwrap() {{ {arms} _ => panic!() }} }}");
            self.write("main.rs", &format!("#![allow(warnings)]\n{head}\n{modules}\n{main}"));
            let flags = ["main.rs", "-o", "batch", "--cap-lints=allow", "--error-format=short"];
            let ended = self.rustc(name).args(flags).output().expect("rustc starts");
            if ended.status.success() {
                break;
            }
            let (printed, before) = (String::from_utf8_lossy(&ended.stderr), errors.len());
            for (number, error) in printed.lines().filter_map(|line| line.strip_prefix("case")?.split_once('/')) {
                errors.entry(number.parse().expect("it is a number")).or_insert(format!("does not compile: {error}"));
            }
            assert!(errors.len() > before, "{printed}");
            numbers.retain(|number| !errors.contains_key(number));
        }
        errors
    }

    /// Runs one program in a process of its own, and returns what it prints.
    pub fn run(&self, number: usize, case: &Case) -> Result<String, String> {
        let properties = case.properties.iter().map(ToString::to_string);
        self.run_with(number, &Vec::from_iter(std::iter::once(case.seed.to_string()).chain(properties)))
    }

    /// Runs one program with these arguments after its number, and returns what it prints.
    pub fn run_with(&self, number: usize, arguments: &[String]) -> Result<String, String> {
        let mut batch = Command::new(self.path().join("batch"));
        batch.current_dir(self.path()).arg(number.to_string()).args(arguments);
        let ended = batch.output().expect("it has been built");
        let printed = String::from_utf8_lossy(&ended.stdout).into_owned();
        eprint!("{}", String::from_utf8_lossy(&ended.stderr));
        match ended.status.code() {
            Some(0) => Ok(printed),
            Some(1) => Err(printed),
            _ => Err(format!("aborts: {}", String::from_utf8_lossy(&ended.stderr).trim())),
        }
    }
}
