//! What a program is asked before it runs: whose state is in a folder, and whether it can go on with it.

pub use crate::stored::origin::{INSPECT, Origin, TAKE_OVER, origin};
use crate::{Node, Options, Place, Plan, ServeError, durable, start_record};
use serde::Serialize;
use std::process::ExitCode;

/// Prints what is in a folder. A program in Rust also passes a function that creates the node of any process.
pub fn inspect(
    plan: &Plan,
    node: &dyn Node,
    any_node: Option<&dyn Fn(Place) -> Box<dyn Node>>,
    from: &Origin,
) -> ExitCode {
    answer(durable::inspect(plan, &node.layout(), node.is_opaque(), from).map(|found| {
        let mut found = found.compared_with(&plan.forms());
        // Only a program in Rust can change the code of a key without changing its plan.
        if let Some(node) = any_node.filter(|_| found.is_own && found.has_other_writer) {
            let stored = |place: Place| found.processes.iter().find(|it| it.name == plan.name(place));
            let differs =
                |place: Place| stored(place).is_some_and(|it| durable::has_other_meanings(it, &mut *node(place)));
            found.is_own = !plan.places().any(differs);
        }
        found
    }))
}

/// Takes over what is in a folder, and says what that was.
pub fn take_over(plan: &'static Plan, process: u16, options: &Options, node: Box<dyn Node>, from: &Origin) -> ExitCode {
    let me = Place { process, member: options.member, part: options.part };
    let recorded_in = options.data.as_deref().filter(|_| node.layout().cluster_at(plan, me).is_none());
    let record = |migration| recorded_in.map_or(Ok(()), |data| start_record::write(plan, me, data)).map(|()| migration);
    answer(durable::take_over(plan, process, options, node, from).and_then(record))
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
