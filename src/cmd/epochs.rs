//! Refusals of the commands that cannot handle a program with epochs.

use crate::problem::Problem;
use suki_ir::Program;
use suki_supervisor::Ending;

/// Refuses to `verb` a program with epochs. `help` says what to do instead.
pub fn refuse(program: &Program, verb: &str, help: &str) -> Result<(), Problem> {
    if !program.has_scopes() {
        return Ok(());
    }
    Err(Problem::failed(format!("cannot {verb} a program with epochs; nothing has changed")).help(help))
}

/// Refuses to deploy a program with epochs, or one that asks another.
pub fn refuse_deployment(program: &Program) -> Result<(), Problem> {
    let help = "the deployment would lack its addresses and a certificate for it. Use `suki-opt run`, or start the processes of \
                `--emit rust=DIR` yourself";
    super::connectors::refuse_ask(program, "deploy", help)?;
    let help = match Ending::of(program) {
        Some(Ending::ByItself) => "it ends by itself, and a deployment is a service. Run it with `suki-opt run FILE`",
        _ => "run it with `suki-opt run FILE --data DIR`",
    };
    refuse(program, "deploy", help)
}
