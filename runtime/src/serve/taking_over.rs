//! What a program is asked before it runs: whose state is in a folder, and whether it can go on with it.

use crate::durable;
pub use crate::stored::origin::{INSPECT, Origin, TAKE_OVER, origin};
use crate::{Node, Options, Plan, ServeError};
use serde::Serialize;
use std::process::ExitCode;

/// Says what is in a folder.
pub fn inspect(plan: &Plan, node: &dyn Node, from: &Origin) -> ExitCode {
    answer(
        durable::inspect(plan, &node.layout(), node.is_opaque(), from).map(|found| found.compared_with(node.forms())),
    )
}

/// Takes over what is in a folder, and says what that was.
pub fn take_over(plan: &'static Plan, process: u16, options: &Options, node: Box<dyn Node>, from: &Origin) -> ExitCode {
    answer(durable::take_over(plan, process, options, node, from))
}

/// Writes one line of JSON to the standard output.
fn answer(found: Result<impl Serialize, ServeError>) -> ExitCode {
    let found = found.map_err(|error| error.to_string());
    match found.and_then(|found| serde_json::to_string(&found).map_err(|error| error.to_string())) {
        Ok(json) => {
            crate::log::product(&json);
            ExitCode::SUCCESS
        }
        Err(why) => {
            crate::log::plain(&why);
            ExitCode::FAILURE
        }
    }
}
