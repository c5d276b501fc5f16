//! Records closures as their author has written them, so that a migration can compare the code of two versions.

use super::closure::as_closure;
use super::instances::LIBRARY;
use crate::text::{Argument, Given, Taken, What};
use suki_ir::written::WrittenClosure;
use suki_names::definitions::{ALL_FLOWS, ARGUMENTS, Definition, DefinitionKind};
use suki_names::{HASH_START, hash_text};

/// Records an `argument` with so many `parameters`, which stands in `module` and has `taken` these values.
pub(super) fn closure(argument: &Argument, parameters: usize, module: &str, taken: &[Taken]) -> WrittenClosure {
    let of_taken = |Taken { name, what, .. }: &Taken| match what {
        What::Value(_, value) | What::Constant(_, value) => Some(capture(name, value, Vec::new())),
        What::Type(path) => Some(of_path(name, path)),
        What::Unresolved => (!module.starts_with(LIBRARY)).then(|| capture(name, "", vec![ALL_FLOWS.into()])),
        What::Arguments(_) => Some(capture(ARGUMENTS, "", vec![ALL_FLOWS.into()])),
        What::Opaque | What::Block(_) => None,
    };
    let within = module.split_once("::").map_or("", |(_, within)| within);
    let of_name = |name: &&str| capture(name.trim_start_matches("fn "), within, Vec::new());
    let captures = taken.iter().filter_map(of_taken).chain(argument.names.iter().map(of_name)).collect();
    WrittenClosure { text: as_closure(argument.text.parse().unwrap_or_default(), parameters).to_string(), captures }
}

/// Records the key of a protocol. Unless it was `given` as a closure, only the `path` of its type is known.
pub(super) fn key(given: Option<Given>, path: &str) -> WrittenClosure {
    if let Some(Given { argument, module, taken, .. }) = given {
        return closure(argument, 1, module, &taken);
    }
    let is_function = path.chars().all(|letter| letter.is_alphanumeric() || "_:".contains(letter));
    let function = if is_function { of_path("key", path) } else { capture("key", "", vec![ALL_FLOWS.into()]) };
    WrittenClosure { text: "|request| key(request)".into(), captures: vec![function] }
}

/// Returns the definition of `name` as the type or function at `path`. The names of crates do not count.
fn of_path(name: &str, path: &str) -> Definition {
    let parts = path.split_inclusive(|letter| "<>()[]&,; ".contains(letter));
    let within = String::from_iter(parts.map(|part| part.split_once("::").map_or(part, |(_, within)| within)));
    let words = Vec::from_iter(within.split(|letter: char| !letter.is_alphanumeric() && letter != '_'));
    // The last word may be an associated function.
    let mentions = words.iter().map(ToString::to_string).chain(words.last().map(|last| format!("::{last}")));
    capture(name, &within, mentions.collect())
}

fn capture(name: &str, value: &str, mentions: Vec<String>) -> Definition {
    let hash = hash_text(HASH_START, &format!("{name} = {value}"));
    Definition { kind: DefinitionKind::Code, names: vec![name.into()], mentions, hash }
}
