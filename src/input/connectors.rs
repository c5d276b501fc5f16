//! Programs and files that a program reads: it is said before anything starts that one is missing.

use crate::problem::{Line, Problem};
use crate::text::Text;
use std::path::Path;
use suki_ir::{Program, connectors};

/// Endings of scripts, which are the first argument of what runs them.
const SCRIPTS: [&str; 7] = ["py", "sh", "rb", "js", "pl", "R", "jl"];

/// Looks for every command and file that `program`, which was parsed from `text`, names.
pub fn check(program: &Program, text: &Text) -> Result<(), Problem> {
    for used in connectors::uses(program).into_iter().filter(|used| used.is_read) {
        let Some(argument) = &used.argument else { continue };
        let missing = if used.function == "program" { missing_program(argument) } else { missing_file(argument) };
        if let Some((message, help)) = missing {
            let problem = Problem::could_not_run(message).help(help);
            let start = used.span.start as usize;
            let is_here = used.span.end > 0 && start <= text.text.len();
            return Err(if is_here { problem.at(Line::at(&text.name, &text.text, start)) } else { problem });
        }
    }
    Ok(())
}

/// What is missing of a command, and what to do about it.
fn missing_program(command: &str) -> Option<(String, String)> {
    // Words with quotes are read when the program starts.
    let mut words = command.split_whitespace().take_while(|word| !word.contains(['"', '\'', '\\']));
    let name = words.next()?;
    if !is_installed(name) {
        let message = format!("cannot start `{command}`: program `{name}` not found");
        return Some((message, format!("install `{name}`, or give its path")));
    }
    let script = words.next().filter(|word| {
        Path::new(word).extension().is_some_and(|ending| SCRIPTS.iter().any(|script| ending == *script))
    })?;
    let missing = !Path::new(script).exists();
    missing.then(|| (format!("cannot start `{command}`: file {script} not found"), seen_from_here()))
}

fn missing_file(path: &str) -> Option<(String, String)> {
    let missing = !Path::new(path).exists();
    missing.then(|| (format!("cannot read {path}: no such file"), seen_from_here()))
}

fn seen_from_here() -> String {
    let folder = std::env::current_dir().unwrap_or_default();
    format!("programs and files are resolved relative to the working directory of the processes, {}", folder.display())
}

/// Whether a program is at this path, or in a folder of `$PATH`.
pub fn is_installed(name: &str) -> bool {
    if name.contains('/') {
        return Path::new(name).is_file();
    }
    let folders = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&folders).any(|folder| folder.join(name).is_file())
}

/// Refuses to `verb` a program that asks another. `help` says why, and what to do instead.
pub fn refuse_ask(program: &Program, verb: &str, help: &str) -> Result<(), Problem> {
    let Some(callee) = suki_ir::ask::first_callee(program) else { return Ok(()) };
    Err(Problem::failed(format!("cannot {verb} a program that asks another, `{callee}`")).help(help))
}
