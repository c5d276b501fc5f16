//! Describes which stream has which role, where several streams lead to one state.
//!
//! The [origins](super::origins) of a value show neither the input of a constant, nor any filter. They would therefore miss an exchange
//! of two streams. Streams with different inputs are identified by those. Streams that share an input are identified by all of their
//! filters, so an edit of such a filter needs a confirmation.

use super::code::Code;
use super::origins::Origins;
use crate::history::{Effect, unrolled};
use serde::Serialize;
use std::collections::BTreeSet;
use suki_ir::reach::reached;
use suki_ir::{HASH_START, Op, OperatorId, Program, hash_text};

/// Hashes that each combine a description of a stream with one of its roles.
#[derive(Debug, Default, Serialize)]
pub(super) struct Roles {
    /// Those of all descriptions.
    pub present: BTreeSet<u64>,
    /// Those that must be present in the next version.
    pub required: BTreeSet<u64>,
}

/// The descriptions of the streams of a program.
pub(super) struct Branches<'a> {
    program: &'a Program,
    /// The hash of the inputs and the filters that lead to each stream.
    filters: Vec<u64>,
}

impl<'a> Branches<'a> {
    pub fn of(program: &'a Program, code: &Code<'_>) -> Self {
        use Op::{AntiJoin, DeferTick, Filter, FilterIfNone, FilterIfSome, Input, Unique};
        let effect = |id| match program.operator(id).op {
            Input { .. } | Filter(_) | FilterIfSome | FilterIfNone | AntiJoin | DeferTick { .. } | Unique => {
                Effect::Mix(code.hash_with_definitions(id))
            }
            _ => Effect::Add,
        };
        Self { program, filters: unrolled(program, &Vec::from_iter(program.operator_ids().map(effect))) }
    }

    /// Lists the inputs of the program that reach a stream.
    pub fn ports(&self, id: OperatorId) -> BTreeSet<String> {
        let port =
            |id| if let Op::Input { port, .. } = &self.program.operator(id).op { Some(port.clone()) } else { None };
        reached([id], |it| self.program.operator(it).inputs.clone()).into_iter().filter_map(port).collect()
    }

    /// Adds to `roles` that each of these `streams` contributes its origins.
    pub fn record(&self, streams: &[(OperatorId, Origins)], roles: &mut Roles) {
        let ports = Vec::from_iter(streams.iter().map(|(id, _)| self.ports(*id)));
        for ((id, origins), own) in streams.iter().zip(&ports) {
            let described = |stream: &String| {
                Vec::from_iter(origins.iter().map(|origin| hash_text(HASH_START, &format!("{stream} {origin}"))))
            };
            let by_ports = Vec::from_iter(own.iter().flat_map(described));
            let by_filters = described(&self.filters[id.index()].to_string());
            let has_rival =
                streams.iter().zip(&ports).any(|((_, other), ports)| other != origins && !ports.is_disjoint(own));
            roles.required.extend(if has_rival { &by_filters } else { &by_ports });
            roles.present.extend(by_ports.into_iter().chain(by_filters));
        }
    }
}
