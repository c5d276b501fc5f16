//! The states and channels of a plan, in terms that its other versions and plans have as well.

use super::Kept;
use crate::native::graph::Graph;
use crate::native::make::Make;
use crate::native::network::target;
use proc_macro2::TokenStream;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Mutex, PoisonError};
use suki_ir::state::{Items, Meanings, copied_state, hash_tokens, key_text, names, types_and_constants};
use suki_ir::{HASH_START, OperatorId, dataflow, hash_text};
use suki_runtime::Plan;
use suki_runtime::keep::Stream;

/// The part of a stream that has elements for a later turn.
pub(in crate::native) const WAITING: &str = "waiting";

/// What is said of a plan. The runtime knows it for ever, so each plan has one.
pub(in crate::native) struct Described {
    names: Vec<String>,
    meanings: Meanings,
    /// By channel: the hash of all that its two ends must have alike.
    pub forms: &'static [u64],
    /// The hash of all that clients depend on.
    pub clients: u64,
    /// The hash of the program's types.
    pub types: u64,
    /// By log: the type of its elements, if it is recovered.
    pub log_types: &'static [&'static str],
    /// By channel or log: the same.
    carried: BTreeMap<OperatorId, String>,
    streams: Mutex<BTreeMap<(OperatorId, &'static str), &'static Stream>>,
}

impl Described {
    pub fn of(graph: &Graph, plan: &Plan) -> Self {
        let (program, items) = (&graph.program, Items::types(&graph.program));
        let text = |id: OperatorId| {
            let element = graph.streams[id.index()].element.to_string();
            let is_known =
                !element.split(|letter: char| !letter.is_alphanumeric() && letter != '_').any(|it| it == "_");
            // What is not known of a type may change with any part of the program.
            element
                .parse()
                .ok()
                .filter(|_| is_known)
                .map_or_else(|| format!("plan {:x}", plan.hash), |ty| items.text(ty))
        };
        let carried: BTreeMap<_, _> = graph.channels.iter().chain(&graph.logs).map(|id| (*id, text(*id))).collect();
        let form = |(number, id): (usize, &OperatorId)| {
            let channel = &plan.channels[number];
            let end = |role: u16| {
                let own = &plan.roles[usize::from(role)];
                let process = own.process.map(|at| (at, &plan.processes[usize::from(at)]));
                let process = process.map(|(at, process)| (at, process.name, process.members, process.parts));
                (role, own.name, own.members, process)
            };
            let (op, ends) = (graph.op(*id), [channel.from, channel.to].map(end));
            let keys: Vec<&str> = op.closures().iter().map(|key| key.text()).collect();
            hash_text(HASH_START, &format!("{number} {} {} {ends:?} {keys:?} {}", channel.name, op.name(), carried[id]))
        };
        let forms: Vec<u64> = graph.channels.iter().enumerate().map(form).collect();
        let is_port = |id: OperatorId| graph.is_external(graph.from(id)) || graph.is_external(target(graph, id));
        let ports = graph.channels.iter().zip(&forms).filter(|(id, _)| is_port(**id));
        let log_type = |log: &OperatorId| {
            let is_its = |id: &&OperatorId| dataflow::writer(program, &graph.streams, **id) == Some(*log);
            &*graph.order.iter().find(is_its).map(|recover| text(*recover)).unwrap_or_default().leak()
        };
        let types: TokenStream = types_and_constants(program).map(|(_, item)| quote::quote!(#item)).collect();
        Described {
            names: names(program, &[], suki_calls::identifier),
            meanings: Meanings::of(program, &graph.streams),
            clients: ports.fold(HASH_START, |hash, (_, form)| hash_text(hash, &form.to_string())),
            forms: forms.leak(),
            types: hash_tokens(types, HASH_START),
            log_types: graph.logs.iter().map(log_type).collect::<Vec<_>>().leak(),
            carried,
            streams: Mutex::default(),
        }
    }

    /// What a state of the operator `id` belongs to.
    pub fn stream(
        &self,
        graph: &Graph,
        make: Option<&Make>,
        (id, part): (OperatorId, &'static str),
        kept: &dyn Kept,
    ) -> &'static Stream {
        let (program, mut known) = (&graph.program, self.streams.lock().unwrap_or_else(PoisonError::into_inner));
        known.entry((id, part)).or_insert_with(|| {
            let place = make
                .and_then(|make| make.at)
                .map(|at| format!("{}:{}", Path::new(at.file()).file_name().unwrap_or_default().display(), at.line()));
            // Elements wait in the encoding of messages, which another type cannot read.
            let (op, key) = match part {
                WAITING => (WAITING, self.carried.get(&id).cloned().unwrap_or_default()),
                _ => (graph.op(id).name(), key_text(program, &graph.streams, id)),
            };
            Box::leak(Box::new(Stream {
                name: self.names[id.index()].clone().leak(),
                part,
                op,
                place: place.unwrap_or_else(|| "the plan".into()).leak(),
                location: program.location(program.family(graph.at(id))).name.clone().leak(),
                meaning: self.meanings.get(id),
                key: key.leak(),
                entry: without_modules(kept.entry()).leak(),
                copied: copied_state(program, &graph.streams, id),
            }))
        })
    }
}

/// The name of a type as people write it.
fn without_modules(name: &str) -> String {
    let mut pieces: Vec<&str> = name.split("::").collect();
    let last = pieces.pop().unwrap_or_default();
    let is_word = |letter: char| letter.is_alphanumeric() || letter == '_';
    pieces.into_iter().map(|piece| piece.trim_end_matches(is_word)).chain([last]).collect()
}

#[cfg(test)]
mod tests {
    use super::without_modules;

    #[test]
    fn types_are_named_without_their_modules() {
        assert_eq!(without_modules("(u64, alloc::vec::Vec<my_shop::stock::Item>)"), "(u64, Vec<Item>)");
        assert_eq!(without_modules("u8"), "u8");
    }
}
