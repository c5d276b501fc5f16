//! A name for each operator.

use crate::old_data::handler_part::{HandlerPart, PartRole};
use crate::op::State;
use crate::reach::reached;
use crate::syntax::unused_name;
use crate::{Kind, Op, OperatorId, Program, Stream, barrier};
use std::collections::{BTreeMap, BTreeSet};

/// The prefix of the name that a plan gives a join whose inputs it filters or projects.
pub const NARROWED_JOIN: &str = "_narrowed_";

/// By operator: a name that no other has, and that is not `reserved`. Operators without one are named after the stream that they
/// lead to; outputs after their port, by `of_port`.
pub fn names(program: &Program, reserved: &[&str], of_port: fn(&str) -> String) -> Vec<String> {
    let mut taken: BTreeSet<String> = reserved.iter().map(ToString::to_string).collect();
    let mut names = vec![String::new(); program.operators.len()];
    for (name, operator) in names.iter_mut().zip(&program.operators) {
        if let Some(given) = &operator.name {
            *name = free(given.clone(), &mut taken);
        }
    }
    let mut leads_to = String::from("stream");
    for (name, operator) in names.iter_mut().zip(&program.operators).rev() {
        match (&operator.name, &operator.op) {
            (Some(_), _) => leads_to = name.clone(),
            (None, Op::Output { port, .. }) => {
                leads_to = of_port(port);
                *name = free(leads_to.clone(), &mut taken);
            }
            (None, op) => *name = free(format!("{leads_to}_{}", op.name()), &mut taken),
        }
    }
    names
}

/// Returns for each operator the name under which a snapshot of the unchanged program holds its state.
pub fn state_names(program: &Program) -> Vec<String> {
    names(program, &[], identifier)
}

/// Lists the operators that may store elements, each with the name that identifies its state in all plans and versions of the program.
///
/// Both parts of a split handler have the name of that handler. An operator that nothing reads is omitted, because it never runs. So are
/// the operators of a barrier, which are idle during a migration, and the files, windows, loops and aggregates of epochs, which a plan
/// divides among several operators.
pub fn named_states(program: &Program, streams: &[Stream]) -> BTreeMap<OperatorId, String> {
    let names = state_names(program);
    let roles = barrier::roles(program);
    let op = |id: OperatorId| &program.operator(id).op;
    let ends = program.operator_ids().filter(|id| matches!(op(*id).kind(), Kind::Sink | Kind::Effect));
    let may_store = |id: &OperatorId| match (op(*id), streams[id.index()].scope) {
        _ if roles[id.index()] != barrier::Role::Ordinary => false,
        (Op::Read { .. } | Op::Window { .. }, _) => false,
        (op, Some(scope)) => op.properties().state == State::Always && program.tick_kind(scope).is_epoch(),
        // Behind a `persist`, these store their results instead of computing them again in each tick.
        (Op::AntiJoin | Op::First | Op::Last, None) => true,
        (op, None) => op.properties().state != State::Nothing,
    };
    let named = |id: OperatorId| match HandlerPart::of(op(id)) {
        Some(part) => (part.role != PartRole::Hold).then_some((id, part.handler)),
        None => Some((id, names[id.index()].clone())),
    };
    reached(ends, |id| program.operator(id).inputs.clone()).into_iter().filter(may_store).filter_map(named).collect()
}

/// Returns an unused name, and adds it to `taken`.
fn free(name: String, taken: &mut BTreeSet<String>) -> String {
    let free = unused_name(&name, "_", |name| taken.contains(name));
    taken.insert(free.clone());
    free
}

/// Returns a name without the number that distinguishes it from an equal one.
pub fn stem(name: &str) -> &str {
    name.rsplit_once('_').filter(|(_, last)| last.parse::<u32>().is_ok()).map_or(name, |(stem, _)| stem)
}

/// Returns the identifier for the name of a port.
pub fn identifier(text: &str) -> String {
    let mut name: String =
        text.chars().map(|c| if c.is_ascii_alphanumeric() { c.to_ascii_lowercase() } else { '_' }).collect();
    if !name.starts_with(|c: char| c.is_ascii_alphabetic()) || syn::parse_str::<syn::Ident>(&name).is_err() {
        name.insert_str(0, "port_");
    }
    name
}
