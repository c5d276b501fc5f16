//! What a program is asked before it runs: whose state is in a folder, and whether it can go on with it.

use crate::durable::{self, Origin};
use crate::{Node, Options, Plan, ServeError};
use serde::Serialize;
use std::iter::Peekable;
use std::process::ExitCode;

/// The first argument where this program says what is in a folder, which follows.
pub const INSPECT: &str = "--inspect";
/// The same where it takes over the state in a folder; other flags follow.
pub const TAKE_OVER: &str = "--take-over";
/// After the folder: `OLD=NEW` for a stream that is called otherwise now.
const RENAMED: &str = "--renamed";
/// After the folder: the name of a stream that starts empty.
const DROPPED: &str = "--dropped";
/// After the folder: the name of a process of the one family that is meant.
const FAMILY: &str = "--family";

/// Reads what follows [`INSPECT`] and [`TAKE_OVER`]. `text` is the plan file of a program in Rust.
pub fn origin(arguments: &mut Peekable<impl Iterator<Item = String>>, text: Option<&str>) -> Origin {
    let folder = arguments.next().unwrap_or_default().into();
    let mut origin =
        Origin { folder, renamed: Vec::new(), dropped: Vec::new(), family: Vec::new(), text: text.map(Into::into) };
    while let Some(flag) = arguments.next_if(|flag| [RENAMED, DROPPED, FAMILY].contains(&flag.as_str())) {
        let value = arguments.next().unwrap_or_default();
        match flag.as_str() {
            DROPPED => origin.dropped.push(value),
            FAMILY => origin.family.push(value),
            _ => origin.renamed.extend(value.split_once('=').map(|(old, new)| (old.into(), new.into()))),
        }
    }
    origin
}

/// Says what is in a folder.
pub fn inspect(plan: &Plan, forms: &[u64], from: &Origin) -> ExitCode {
    answer(durable::inspect(plan, from).map(|found| found.compared_with(forms)))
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
