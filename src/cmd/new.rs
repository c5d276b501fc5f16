//! `suki-opt new`: a small program to begin with, or one of the examples.

mod dependency;

use crate::input::examples::{self, EXAMPLES};
use crate::problem::Problem;
use crate::text::did_you_mean;
use crate::ui::Ui;
use std::fs::{DirBuilder, OpenOptions};
use std::io::Write;
use std::path::Path;
use suki_supervisor::CommandLine;
use suki_supervisor::reason;

/// Create a directory with a small starter program, or with one of the examples
#[derive(Debug, clap::Args)]
#[command(group(clap::ArgGroup::new("package").args(["rust", "service"])))]
pub struct Args {
    /// Name of the program: letters, digits, `-` and `_`
    #[arg(value_name = "NAME")]
    name: String,

    /// Write this example instead of the starter program, such as multipaxos, paxos, raft, two_pc or store
    #[arg(long, value_name = "EXAMPLE", conflicts_with = "package")]
    example: Option<String>,

    /// Create a Cargo package with the program as a Rust function
    #[arg(long)]
    rust: bool,

    /// Create a Cargo package with a replicated service, which is only an `impl` block
    #[arg(long)]
    service: bool,

    /// Source of the `suki` dependency: a directory, or a git URL with an optional #REVISION [default: the origin of suki-opt]
    #[arg(long, value_name = "SOURCE", requires = "package")]
    suki: Option<String>,
}

/// The program that everybody begins with.
const PROGRAM: &str = include_str!("new/program.ir");
const README: &str = include_str!("new/README.md");
/// The same as a crate.
const RUST: Package = [
    ("src/lib.rs", include_str!("new/rust/lib.rs")),
    ("src/main.rs", include_str!("new/rust/main.rs")),
    ("examples/call.rs", include_str!("new/rust/examples/call.rs")),
    ("Cargo.toml", include_str!("new/rust/Cargo.toml.in")),
    ("README.md", include_str!("new/rust/README.md")),
    (".gitignore", "/target\n"),
];
/// A replicated service.
const SERVICE: Package = [
    ("src/lib.rs", include_str!("new/service/lib.rs")),
    ("src/main.rs", include_str!("new/service/main.rs")),
    ("examples/call.rs", include_str!("new/service/examples/call.rs")),
    ("Cargo.toml", include_str!("new/rust/Cargo.toml.in")),
    ("README.md", include_str!("new/service/README.md")),
    (".gitignore", "/target\n"),
];
/// The path and the text of each file.
type Package = [(&'static str, &'static str); 6];
/// What stands for where `suki` is.
const SOURCE: &str = "SUKI_SOURCE";
/// What stands for the name in both.
const PLACEHOLDER: &str = "PROGRAM_NAME";
/// What stands for the name as Rust code has it.
const CRATE: &str = "PROGRAM_CRATE";

/// Writes `NAME/NAME.ir` and a page beside it; nothing that is there is written over.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let name = &args.name;
    let fits = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
    if !name.starts_with(|c: char| c.is_ascii_alphabetic()) || !name.chars().all(fits) {
        return Err(Problem::could_not_run(format!("a program cannot be called `{name}`"))
            .help("begin with an ASCII letter; ASCII letters, digits, `-` and `_` may follow"));
    }
    let text = args.example.as_deref().map_or(Ok(PROGRAM), example)?;
    let source = if args.rust || args.service { Some(dependency::source(args.suki.as_deref(), ui)?) } else { None };
    let folder = Path::new(name);
    DirBuilder::new().create(folder).map_err(|error| {
        let problem = Problem::could_not_run(format!("could not make the folder {name}: {}", reason(&error)));
        match error.kind() {
            std::io::ErrorKind::AlreadyExists => problem.help("choose another name; nothing is written over"),
            _ => problem,
        }
    })?;
    if let Some(source) = source {
        let (files, run) = if args.service { (SERVICE, "run --http 8080 --data data") } else { (RUST, "run") };
        return crate_of(name, folder, &source, (files, run), ui);
    }
    let program = folder.join(format!("{name}.ir"));
    write(&program, &text.replace(PLACEHOLDER, name))?;
    write(&folder.join("README.md"), &README.replace(PLACEHOLDER, name))?;
    if args.example.is_none() && examples::find(name).is_some() {
        ui.say(&format!("this is the starter program; `--example {name}` writes the example of that name instead"));
    }
    let check = CommandLine::new("suki-opt check").arg(&program);
    let plan = CommandLine::new("suki-opt").arg(&program);
    ui.write(&format!("{}\n\n  {check}\n  {plan}\n", program.display()))
}

/// Returns the text of an example, or a problem that lists all names.
fn example(name: &str) -> Result<&'static str, Problem> {
    examples::find(name).ok_or_else(|| {
        let names = Vec::from_iter(EXAMPLES.iter().map(|(name, _)| *name));
        Problem::could_not_run(format!("unknown example `{name}`")).help(did_you_mean(name, "the examples are", &names))
    })
}

/// Writes the files of a crate, and prints the next steps. `run` is the command that starts it.
fn crate_of(name: &str, folder: &Path, source: &str, (files, run): (Package, &str), ui: &Ui) -> Result<(), Problem> {
    for part in ["src", "examples"] {
        let made = DirBuilder::new().create(folder.join(part));
        made.map_err(|error| {
            Problem::could_not_run(format!("could not make the folder {name}/{part}: {}", reason(&error)))
        })?;
    }
    // Functions and crates are called without hyphens.
    let in_code = name.replace('-', "_").to_lowercase();
    for (file, text) in files {
        let called = if file.ends_with(".rs") { &in_code } else { name };
        let text = text.replace(PLACEHOLDER, called).replace(CRATE, &in_code).replace(SOURCE, source);
        write(&folder.join(file), &text)?;
    }
    ui.write(&format!("{name}/src/lib.rs\n\n  cd {name}\n  cargo test\n  cargo run -- {run}\n"))
}

fn write(path: &Path, text: &str) -> Result<(), Problem> {
    let file = OpenOptions::new().write(true).create_new(true).open(path);
    file.and_then(|mut file| file.write_all(text.as_bytes())).map_err(|error| Problem::cannot_write(path, &error))
}
