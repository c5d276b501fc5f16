//! A location is durable with all of its helpers, or not at all.

use crate::{Code, Diagnostic, LocationKind, Program};

/// Reports `#[durable]` where it says nothing: at helpers and at clients.
pub(super) fn check(program: &Program) -> Vec<Diagnostic> {
    let wrong = |message: String, help: String, span| Diagnostic::new(Code::WrongLocation, span, message).help(help);
    let durable = program.locations.iter().filter(|location| location.wishes.durable);
    let found = durable.filter_map(|location| match location.kind {
        LocationKind::Helper { of, .. } => {
            let root = &program.location(of).name;
            let message = format!("helper `{}` inherits its durability from `{root}`", location.name);
            Some(wrong(message, format!("write `#[durable]` before `{root}`"), location.span))
        }
        LocationKind::External => {
            let message = format!("`{}` is external, so it cannot be durable", location.name);
            Some(wrong(message, "use `#[durable]` only on processes and clusters".into(), location.span))
        }
        LocationKind::Process | LocationKind::Cluster { .. } => None,
    });
    found.collect()
}
