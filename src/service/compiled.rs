//! A program in Rust, which its author has planned and compiled. It is every process of the program, and its gateway: variables
//! tell it which, and where its plan is.

use crate::build::scratch::Scratch;
use crate::build::workspace;
use crate::planning::local;
use crate::planning::recheck::{self, Unproved};
use crate::problem::Problem;
use crate::ui::Ui;
use serde::Deserialize;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::process::Command;
use suki_codegen::{Manifest, Source, compiled_annex, compiled_manifest};
use suki_ir::state::{CHECKER_VERSION, plan_file};
use suki_ir::{Diagnostic, Program};
use suki_rewrites::Certificate;
use suki_supervisor::reason;
use suki_supervisor::{RESUMED_VARIABLE, RunDirectory, Tie};

/// The magic numbers of executables: ELF, 64-bit Mach-O, and a universal binary of macOS.
const MAGIC: [&[u8; 4]; 3] = [b"\x7fELF", b"\xcf\xfa\xed\xfe", b"\xca\xfe\xba\xbe"];

/// What such a program says of itself.
#[derive(Debug, Deserialize)]
pub struct Described {
    /// What the function is called.
    pub name: String,
    /// The program as it runs.
    program: String,
    /// The file that its processes read that from.
    pub plan: String,
    /// As in a [`Manifest`].
    hash: String,
    forms: String,
    /// Whether it can have certificates.
    pub tls: bool,
    /// Whether it was built for speed.
    pub optimised: bool,
    /// The version of its `suki` crate, if it reports one. A service adds `+` and the hash of its executable.
    #[serde(default)]
    pub runtime: Option<String>,
    /// Whether it runs as its plan says.
    pub planned: bool,
    /// Whether its plan was made without flags, so that a service may use another.
    #[serde(default)]
    pub default_plan: bool,
    /// Whether its gateway has `--threads` and `--slow-cpu`, and it has the load drivers that `bench` starts.
    #[serde(default)]
    pub scales_gateway: bool,
    /// Whether only other executables have written the data directory on which it will run.
    #[serde(default)]
    pub has_other_executable: bool,
    /// Whether it can count its rates.
    #[serde(default)]
    counts: bool,
    /// The version of the checker that accepted its plan; 0 if the plan has no valid stamp.
    #[serde(default)]
    checker: u32,
    /// The certificate in that stamp, which may have a format that is no longer accepted.
    #[serde(default)]
    certificate: serde_json::Value,
    /// Its standard error, on which it warns if it has replaced its plan file.
    #[serde(skip)]
    warnings: String,
}

/// A program in Rust.
#[derive(Debug)]
pub struct Compiled {
    /// Where it is.
    pub path: PathBuf,
    /// What it has said.
    pub described: Described,
    /// The program as it runs.
    pub program: Program,
    /// The certificate of its plan, if it runs one that has a certificate.
    pub certificate: Option<Certificate>,
    /// Its processes.
    pub manifest: Manifest,
    /// Its plan file, with the annex.
    pub plan: String,
    /// The data directory on which it will run.
    data: Option<PathBuf>,
}

impl Compiled {
    /// Whether there is such a program at `path`.
    pub fn is_at(path: &Path) -> bool {
        let mut begin = [0; 4];
        // A pipe can be read only once.
        path.is_file()
            && File::open(path).and_then(|mut file| file.read_exact(&mut begin)).is_ok()
            && MAGIC.contains(&&begin)
    }

    /// Asks the program at `path` what it is, as planned or `as_written`; none if that is a text.
    pub fn ask(path: &Path, as_written: bool, ui: &Ui) -> Result<Option<Self>, Problem> {
        Self::ask_for(path, as_written, None, ui)
    }

    /// Asks like [`Compiled::ask`]. A job that has begun in `data` has the form that it had then.
    pub fn ask_for(path: &Path, as_written: bool, data: Option<&Path>, ui: &Ui) -> Result<Option<Self>, Problem> {
        if !Self::is_at(path) {
            return Ok(None);
        }
        let path = std::path::absolute(path).unwrap_or_else(|_| path.into());
        let described = describe(
            Command::new(&path).arg("describe").args(as_written.then_some(suki_supervisor::DESCRIBE_SOURCE)),
            data,
        )?;
        described.warnings.lines().for_each(|line| ui.say(line));
        Self::of(path, described, data).map(Some)
    }

    /// Returns the same executable with another `plan`, which the checker has accepted for its program `written`.
    pub fn with_plan(&self, written: &Program, plan: &Program) -> Result<Self, Problem> {
        let scratch = Scratch::new("plan")?;
        let file = scratch.path().join("program.plan");
        let text = plan_file(&self.described.name, written, &recheck::stamped(written, plan, None));
        std::fs::write(&file, text).map_err(|error| Problem::cannot_write(&file, &error))?;
        let mut command = Command::new(&self.path);
        let is_as_written = plan.without_inert_facts() == written.without_inert_facts();
        command.arg("describe").args(is_as_written.then_some(suki_supervisor::DESCRIBE_SOURCE)).env("SUKI_PLAN", file);
        Self::of(self.path.clone(), describe(&mut command, self.data.as_deref())?, self.data.as_deref())
    }

    /// Returns its path, if it can count its rates.
    pub fn counter(&self) -> Option<PathBuf> {
        self.described.counts.then(|| self.path.clone())
    }

    /// Returns the number of threads that its gateway needs on this machine, if that is more than one.
    pub fn gateway_threads(&self, is_durable: bool) -> Option<u32> {
        local::gateway_threads(&self.program, is_durable).filter(|_| self.described.scales_gateway)
    }

    fn of(path: PathBuf, described: Described, data: Option<&Path>) -> Result<Self, Problem> {
        let name = format!("{}.ir", described.name);
        // It has checked itself, and tells its warnings with their lines in Rust.
        let (program, found) = suki_ir::parse(&described.program);
        if found.iter().any(Diagnostic::is_error) {
            return Err(unknown(&path));
        }
        let mut certificate = Certificate::deserialize(&described.certificate).ok().filter(|_| described.planned);
        if described.planned && described.checker < CHECKER_VERSION {
            certificate = Some(check_again(&described, certificate)?);
        }
        let source = Source { name: &name, text: &described.program };
        let (hash, forms) = (described.hash.clone(), described.forms.clone());
        let mut manifest = Manifest { hash, forms, ..compiled_manifest(&program, source) };
        // No file has the lines of this text.
        manifest.channels.iter_mut().for_each(|channel| channel.place = "in the plan".into());
        let plan = compiled_annex(&program, source).appended_to(&described.plan);
        Ok(Compiled { path, described, program, certificate, manifest, plan, data: data.map(Into::into) })
    }

    /// Installs it under the name of each executable that generated code would have.
    pub fn provide(&self, dir: &RunDirectory) -> Result<(), Problem> {
        Ok(dir.install_rust_program(
            &self.path,
            &self.described.name,
            &workspace::executable_names(&self.manifest, true),
            &self.plan,
        )?)
    }
}

/// Checks a plan that the current checker has not stamped, and returns its certificate. Only the program itself can store another plan.
fn check_again(described: &Described, known: Option<Certificate>) -> Result<Certificate, Problem> {
    let name = format!("{}.plan", described.name);
    let (source, stored) = recheck::programs(&name, &described.plan)?;
    recheck::recheck(&name, &source, &stored, known)?.map_err(|Unproved { why, .. }| {
        Problem::failed(format!("cannot use {name}: {why}"))
            .help("`cargo run -- plan` makes a new plan; `--plan source` runs the program without one")
    })
}

fn describe(command: &mut Command, data: Option<&Path>) -> Result<Described, Problem> {
    command.envs(data.map(|data| (RESUMED_VARIABLE, data)));
    let path = PathBuf::from(command.get_program());
    let failed = |why| Problem::could_not_run(format!("{} {why}", path.display()));
    let said = command.output_tied().map_err(|error| failed(format!("does not start: {}", reason(&error))))?;
    if !said.status.success() {
        let words = String::from_utf8_lossy(&said.stderr).lines().map(str::to_string).collect();
        return Err(failed("does not say which program it is".into()).notes(words));
    }
    let described = serde_json::from_slice(&said.stdout).map_err(|_| unknown(&path))?;
    Ok(Described { warnings: String::from_utf8_lossy(&said.stderr).into(), ..described })
}

fn unknown(path: &Path) -> Problem {
    Problem::could_not_run(format!("{} is no program of suki-opt", path.display())).help(
        "name an .ir file, or a program in Rust whose `main` is `suki::run(..)`, built with this version of `suki`",
    )
}
