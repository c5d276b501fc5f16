//! Refusals of the commands that cannot handle a program with epochs.

use crate::problem::Problem;
use suki_ir::Program;

/// Refuses to `verb` a program with epochs. `help` says what to do instead.
pub fn refuse(program: &Program, verb: &str, help: &str) -> Result<(), Problem> {
    if !program.has_scopes() {
        return Ok(());
    }
    Err(Problem::failed(format!("cannot {verb} a program with epochs; nothing has changed")).help(help))
}
