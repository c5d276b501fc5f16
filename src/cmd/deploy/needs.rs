//! Checks that the flags provide the files and the callees of a program, and suit the way in which it ends.

use super::Args;
use crate::problem::Problem;
use std::collections::BTreeMap;
use std::path::{Component, Path};
use suki_codegen::deploy::FILES;
use suki_ir::ask::Ask;
use suki_ir::{Op, Program, connectors};
use suki_supervisor::Ending;

/// Returns a file to which the program appends with a `write_to` outside epochs. A path that is computed is shown as its connector.
pub(super) fn appended_file(program: &Program) -> Option<String> {
    let appends = program.operators.iter().filter(|it| connectors::is_write(&it.op) && !matches!(it.op, Op::Write(_)));
    let mut sinks = appends.flat_map(|it| connectors::uses_of(&it.op));
    let file = sinks.find(|used| !["program", "stdout"].contains(&used.function.as_str()))?;
    Some(file.argument.unwrap_or_else(|| format!("{}(..)", file.function)))
}

impl Args {
    /// Refuses a program that its pods could not run, or whose results would be lost with them.
    pub(super) fn check_program(&self, program: &Program) -> Result<(), Problem> {
        self.check_zones(program)?;
        let refuse = |why: &str, help: &str| {
            Err(Problem::failed(format!("cannot deploy {}: {why}", self.file.display())).help(help))
        };
        let add_volume =
            "pass --volume with a PersistentVolumeClaim; it becomes the working directory of all processes";
        for used in connectors::uses(program) {
            let named = used.argument.as_deref().unwrap_or(&used.function);
            match used.function.as_str() {
                "stdout" => {}
                "program" if used.argument.is_none() => {}
                "program" => {
                    return refuse(
                        &format!("it uses `{named}`, which the generated image would not contain"),
                        "add it to the Dockerfile that `suki-opt FILE --emit rust=DIR` writes, and build your own image",
                    );
                }
                _ if !is_in_volume(Path::new(named)) => {
                    return refuse(
                        &format!("`{named}` is outside the shared volume"),
                        "use a relative path without `..`",
                    );
                }
                _ if self.volume.is_none() && (used.argument.is_some() || program.has_scopes()) => {
                    return refuse(&format!("it uses `{named}`, and pods have no files"), add_volume);
                }
                _ => {}
            }
        }
        let callees = self.callees(program);
        if let Some((unknown, _)) = self.callee.iter().find(|(callee, _)| !callees.contains_key(callee)) {
            return refuse(&format!("it does not ask `{unknown}`"), "give --callee the first argument of an `ask`");
        }
        let Some(ending) = Ending::of(program) else { return Ok(()) };
        if let Some(why) = suki_ir::scope::unclosed_windows(program) {
            return refuse(&why, "`suki-opt explain S0115` shows the fix");
        }
        match ending {
            _ if self.http => refuse("the program has no clients", "omit --http"),
            Ending::ByItself if program.has_rejoin() => refuse("a job cannot replace members", "remove `#[rejoin]`"),
            Ending::ByItself if self.volume.is_none() => refuse("a job needs a volume for its results", add_volume),
            _ => Ok(()),
        }
    }

    /// Returns the name of the deployment of each program that `program` asks.
    pub(super) fn callees(&self, program: &Program) -> BTreeMap<String, String> {
        let deployment = |Ask { target: [callee, ..], .. }| {
            let name =
                self.callee.iter().rfind(|(named, _)| *named == callee).map_or(&callee, |(_, name)| name).clone();
            (callee, name)
        };
        program.operators.iter().filter_map(|operator| Ask::of(&operator.op)).map(deployment).collect()
    }
}

fn is_in_volume(path: &Path) -> bool {
    let mut steps = path.strip_prefix(FILES).unwrap_or(path).components();
    steps.all(|step| matches!(step, Component::Normal(_) | Component::CurDir))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_file_outside_epochs_is_appended_to() {
        let appended = |sink: &str| {
            let text = format!(
                "process p; epoch e at p: whole; let rows = p.read_from::<String>(lines(\"in\")); let _out = rows{sink};"
            );
            let (program, errors) = suki_ir::parse(&text);
            assert_eq!(errors, []);
            appended_file(&program)
        };
        assert_eq!(appended(".write_to(lines(\"out\"))").as_deref(), Some("out"));
        assert_eq!(appended(".write_to(stdout())"), None);
        assert_eq!(appended(".batch(e).write_to(lines(\"out\"))"), None);
    }
}
