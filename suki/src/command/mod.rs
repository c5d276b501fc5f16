//! The command line of a program, and all file I/O of this crate.

mod admin;
mod application;
mod delegated;
mod embedded;
mod excerpt;
mod executables;
mod gateway;
mod help;
mod kept;
mod measure;
mod old_data;
mod plan;
mod processes;
mod run;
mod source;
mod verify;

use crate::native::Executable;
use crate::text::Unchecked;
use crate::{Flow, Protocol, simulation};
pub(crate) use application::{clients, published_name};
pub use embedded::Embedded;
pub(crate) use excerpt::shown;
pub(crate) use gateway::open as gateway;
use kept::Kept;
use std::process::ExitCode;
use suki_ir::check::declared_constraints;
use suki_runtime::log;
use suki_supervisor::run::Which;

/// A function that builds the program.
type Build<'a> = &'a dyn Fn() -> Result<Flow, crate::Problems>;

/// Ends with this code when the program is wrong, or a check has failed.
const FAILED: u8 = 1;
/// Ends with this code when something could not be done at all.
const COULD_NOT: u8 = 2;

/// Why a command ends early.
pub(crate) struct Failure {
    message: String,
    help: String,
    code: u8,
}

impl Failure {
    /// Something could not be done.
    fn new(message: impl Into<String>, help: impl Into<String>) -> Self {
        Self { message: message.into(), help: help.into(), code: COULD_NOT }
    }

    /// A check has failed.
    fn check(message: impl Into<String>) -> Self {
        Self { message: message.into(), help: String::new(), code: FAILED }
    }
}

/// Runs the command line of `program`, and returns the exit code. Call this from `main`.
///
/// The commands include `plan`, `run`, `simulate` and `deploy`; `cargo run -- --help` lists them all. The exit code is 0 on
/// success, 1 if the program has errors or a check fails, and 2 if the command could not run.
///
/// ```no_run
/// # use suki::prelude::*;
/// # #[suki::process] struct Leader;
/// # #[suki::external] struct Clients;
/// # #[suki::flow]
/// # fn program(leader: Leader, clients: Clients) {
/// #     clients.output("replies", clients.input::<u64>("requests").send(leader));
/// # }
/// fn main() -> std::process::ExitCode {
///     suki::run(program)
/// }
/// ```
pub fn run<Places>(program: impl Protocol<Places>) -> ExitCode {
    start(&|| crate::build(program))
}

/// What does not depend on the program's type.
fn start(build: Build<'_>) -> ExitCode {
    let flow = match build() {
        Ok(flow) => flow,
        Err(problems) => {
            problems.0.iter().for_each(|problem| log::plain(&shown(problem)));
            return ExitCode::from(FAILED);
        }
    };
    let asks_for_help = std::env::args().nth(1).is_some_and(|verb| ["help", "--help", "-h"].contains(&verb.as_str()));
    if !asks_for_help && let Err(failure) = require_overflow_checks() {
        return failed(failure);
    }
    if let Some(role) = processes::role() {
        let flow = old_data::flow(&flow, build, std::env::var_os(source::PLAN).map(Into::into)).unwrap_or(flow);
        return processes::serve(&flow, &role).unwrap_or_else(failed);
    }
    let mut arguments: Vec<String> = std::env::args().skip(1).collect();
    let verb = if arguments.is_empty() { String::new() } else { arguments.remove(0) };
    if let Some(text) = help::of_command(&verb).filter(|_| help::is_requested(&arguments)) {
        log::product(&text);
        return ExitCode::SUCCESS;
    }
    if ["run", "simulate", "verify", "drive"].contains(&verb.as_str())
        && let Err(failure) = refuse_build_flag(&verb, &arguments)
    {
        return failed(failure);
    }
    let done = match verb.as_str() {
        "ir" => {
            log::product(flow.program.to_string().trim_end());
            Ok(())
        }
        "check" => {
            warn(&flow);
            let summary = format!("{}: no errors, {} warnings", flow.name, flow.warnings.len());
            check_text(&flow.name, &flow.program.to_string()).map(|()| log::product(&summary))
        }
        "plan" => {
            warn(&flow);
            plan::plan(&flow, &arguments)
        }
        "run" => run::run(&flow, build, arguments),
        "gateway" => return gateway::serve(&flow, arguments),
        "admin" if measure::has_flag(&arguments, &["--deployed"]) => Err(delegated::call(&flow, &verb, &arguments)),
        "admin" => admin::run(&flow, &arguments),
        "drive" => measure::drive_running(&flow, arguments),
        "simulate" => simulate(&flow, arguments),
        "verify" => verify::verify(&flow, &arguments),
        "bench" if measure::has_flag(&arguments, &["--http"]) => {
            gateway::check_drivable(&flow).and_then(|()| Err(delegated::call(&flow, &verb, &arguments)))
        }
        // `suki-opt` plans for the mode of a service, and measures it.
        "bench" if measure::has_flag(&arguments, &["--data", "--tls"]) => {
            Err(delegated::call(&flow, &verb, &arguments))
        }
        "bench" => refuse_build_flag(&verb, &arguments).and_then(|()| measure::bench(&flow, &arguments)),
        "deploy" | "status" | "undeploy" | "upgrade" | "migrate" | "member" | "quarantine" => {
            Err(delegated::call(&flow, &verb, &arguments))
        }
        "backup" | "restore" | "state" | "certificates" => Err(delegated::call(&flow, &verb, &arguments)),
        "--count" | "--trace-requests" => return plan::count(&flow).unwrap_or_else(failed),
        "describe" => delegated::describe(&flow, build, &arguments),
        "" | "help" | "--help" | "-h" => {
            log::product(help::COMMANDS);
            Ok(())
        }
        other => Err(Failure::new(format!("unknown command `{other}`"), help::COMMANDS)),
    };
    done.map_or_else(failed, |()| ExitCode::SUCCESS)
}

/// Fails if the arithmetic of a flow or a service would wrap, and so could give a wrong answer.
fn require_overflow_checks() -> Result<(), Failure> {
    let Some(Unchecked(package)) = inventory::iter::<Unchecked>.into_iter().next() else { return Ok(()) };
    let message = format!(
        "the package `{package}` is compiled without overflow checks, so an overflow would give a wrong answer"
    );
    let help = "add these lines to the Cargo.toml of the workspace, with the name of the profile that you build:\n\n\
                [profile.release]\noverflow-checks = true";
    Err(Failure::new(message, help))
}

/// Fails if the flags have `--build`, which selects the profile in which `suki-opt` compiles an `.ir` program.
fn refuse_build_flag(verb: &str, flags: &[String]) -> Result<(), Failure> {
    if !measure::has_flag(flags, &["--build"]) {
        return Ok(());
    }
    let help = format!("choose the profile with Cargo instead, as in `cargo run --release -- {verb}`");
    Err(Failure::new("--build does not apply to a Rust program, which Cargo has already built", help))
}

fn failed(failure: Failure) -> ExitCode {
    log::plain(&format!("error: {}", failure.message));
    if !failure.help.is_empty() {
        log::plain(&format!("\n{}", failure.help));
    }
    ExitCode::from(failure.code)
}

/// Reads the `text` of a program as `suki-opt` does, so that `check` accepts nothing that `plan` cannot read.
fn check_text(name: &str, text: &str) -> Result<(), Failure> {
    let found = suki_ir::read(name, text, &mut |_| Err("a flow has no files".into())).diagnostics;
    let Some(error) = found.iter().find(|found| found.is_error()) else { return Ok(()) };
    let line = text.bytes().take(error.span.start as usize).filter(|byte| *byte == b'\n').count() + 1;
    let message = format!("suki-opt cannot read {name}: {} ({})", error.message, error.code.as_str());
    let help = format!("see line {line} of `cargo run -- ir`; if it is in a closure, move that code into a function");
    Err(Failure { help, ..Failure::check(message) })
}

fn warn(flow: &Flow) {
    flow.warnings.iter().for_each(|warning| log::plain(&shown(warning)));
}

/// How a program runs, in words.
fn form(is_planned: bool) -> &'static str {
    if is_planned { "as planned" } else { "as written" }
}

/// Returns the program with the plan that `which` selects, and whether it has one. The default is the stored plan, if there is one.
fn chosen(flow: &Flow, which: Option<Which>) -> Result<(Executable, bool), Failure> {
    chosen_by(Kept::read_checked, flow, which)
}

/// Chooses like [`chosen`], with a function that reads the plan.
fn chosen_by(
    read: fn(&Flow) -> Result<Option<Kept>, Failure>,
    flow: &Flow,
    which: Option<Which>,
) -> Result<(Executable, bool), Failure> {
    let kept = if which == Some(Which::Source) { None } else { read(flow)? };
    match kept {
        Some(kept) => Ok((kept.executable(flow)?, true)),
        None if which == Some(Which::Optimised) => {
            Err(Failure::new(format!("{} has no plan", flow.name), "create one with `cargo run -- plan`"))
        }
        None => Ok((as_written(flow)?, false)),
    }
}

/// Removes `--plan` from `arguments`, and returns its value.
fn take_plan(arguments: &mut Vec<String>) -> Result<Option<Which>, Failure> {
    let Some(at) = arguments.iter().position(|it| it == "--plan" || it.starts_with("--plan=")) else { return Ok(None) };
    let value = match arguments.remove(at).split_once('=') {
        Some((_, value)) => value.to_string(),
        None if at < arguments.len() => arguments.remove(at),
        None => String::new(),
    };
    let invalid = |_| Failure::new(format!("invalid value `{value}` for --plan"), "use `source` or `optimised`");
    <Which as clap::ValueEnum>::from_str(&value, false).map(Some).map_err(invalid)
}

/// The program as it is written or as it is planned, for a test.
///
/// # Errors
/// It has no plan, or one that does not fit.
pub(crate) fn executable(flow: &Flow, is_planned: bool) -> Result<Executable, String> {
    let words = |failure: Failure| format!("{}\n{}", failure.message, failure.help);
    require_overflow_checks().map_err(words)?;
    if !is_planned {
        return as_written(flow).map_err(words);
    }
    let kept = Kept::read(flow).map_err(words)?;
    let kept = kept.ok_or("the program has no plan: create one with `cargo run -- plan`")?;
    kept.executable(flow).map_err(words)
}

/// The program as it is written.
fn as_written(flow: &Flow) -> Result<Executable, Failure> {
    Executable::new(&flow.name, &flow.program, &flow.makes).map_err(|unbound| kept::refused(&unbound))
}

fn simulate(flow: &Flow, mut arguments: Vec<String>) -> Result<(), Failure> {
    let (executable, is_planned) = chosen(flow, take_plan(&mut arguments)?)?;
    let (report, _) = simulation::campaign(flow, &executable, Default::default(), arguments.into_iter())
        .map_err(|error| Failure::new(error, ""))?;
    match simulation::violation(flow, &report) {
        Some(violation) => Err(Failure::check(violation)),
        None => {
            let which = form(is_planned);
            log::product(&format!("{}, {which}: {} seeds, no violations", flow.name, report.seeds));
            let struck = report.faults.iter().filter(|(_, count)| **count > 0);
            let faults = Vec::from_iter(struck.map(|(kind, count)| format!("{kind} {count}"))).join(", ");
            log::product(&format!("  faults: {}", if faults.is_empty() { "none" } else { &faults }));
            let agreements = declared_constraints(&flow.program).filter(|(_, fact, _)| fact.is_agreement());
            for (_, _, fact) in agreements.filter(|_| is_planned) {
                log::product(&format!("  not checked: {fact}, because a plan does not contain it: add --plan source"));
            }
            report.trace.iter().for_each(|line| log::product(line));
            Ok(())
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn check_refuses_a_text_that_plan_cannot_read() {
        let check = |ty: &str| {
            let text = format!("process p; external c;\nc.output(\"out\", c.input::<{ty}>(\"in\").send(p));");
            super::check_text("flow", &text).err()
        };
        assert!(check("u64").is_none());
        let failure = check("Missing").expect("the type is unknown");
        assert_eq!(failure.message, "suki-opt cannot read flow: unknown type `Missing` (S0045)");
        assert!(failure.help.contains("line 2"), "{}", failure.help);
    }
}
