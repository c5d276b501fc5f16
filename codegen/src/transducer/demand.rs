//! Demand-driven evaluation in ticks: a table or log is iterated only if its elements are needed.
//!
//! Three kinds of readers need none in most ticks: joins that look up elements in a table, aggregates whose value is
//! not read, and operators that pass nothing on because some value is missing.

use super::Transducer;
use super::element::Hold;
use super::schedule::is_accumulator;
use crate::plan::Plan;
use proc_macro2::TokenStream;
use quote::quote;
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::dataflow::Edge;
use suki_ir::{Kind, Op, OperatorId};
use suki_physical::Evaluation;

/// Readers in a tick whose elements are not pushed.
#[derive(Default)]
pub(super) struct Demand {
    /// Accumulators that are evaluated on demand, each with its path from a table.
    requests: BTreeMap<OperatorId, Vec<Edge>>,
    idle: BTreeSet<Edge>,
}

impl Demand {
    /// Analyses a tick whose operators are in `order`, which is a dependency order.
    pub fn of(plan: &Plan, order: &[OperatorId]) -> Self {
        let lasts = |id| matches!(plan.op(id), Op::Snapshot(_)) || plan.is_incremental(id);
        let is_asked = |id: &&OperatorId| is_accumulator(plan, **id) && !lasts(**id) && is_only_asked(plan, **id);
        let demand_path = |id: &OperatorId| {
            Some((*id, demand_path(plan, *id).filter(|demand_path| lasts(source(plan, demand_path)))?))
        };
        let requests: BTreeMap<OperatorId, Vec<Edge>> = order.iter().filter(is_asked).filter_map(demand_path).collect();
        let mut idle = BTreeSet::new();
        for edge in order.iter().rev().flat_map(|id| plan.edges(*id)) {
            let Edge { reader, position } = *edge;
            let is_probed = plan.ticks[reader].build_side == Some(position) && plan.ticks[reader].build_table.is_some();
            let passes_nothing =
                || is_plain(plan.op(reader)) && plan.edges(reader).iter().all(|edge| idle.contains(edge));
            if is_probed || requests.contains_key(&reader) || passes_nothing() {
                idle.insert(*edge);
            }
        }
        Self { requests, idle }
    }

    /// Whether no elements are pushed to a reader.
    pub fn is_idle(&self, edge: Edge) -> bool {
        self.idle.contains(&edge)
    }

    /// The path from a table to an accumulator that is evaluated on demand.
    pub fn request(&self, id: OperatorId) -> Option<&[Edge]> {
        self.requests.get(&id).map(Vec::as_slice)
    }
}

/// The readers from a table to an accumulator, if each of them handles single elements.
fn demand_path(plan: &Plan, id: OperatorId) -> Option<Vec<Edge>> {
    let mut demand_path = vec![Edge { reader: id, position: 0 }];
    while !plan.is_table(source(plan, &demand_path)) {
        let before = source(plan, &demand_path);
        if !is_plain(plan.op(before)) {
            return None;
        }
        demand_path.insert(0, Edge { reader: before, position: 0 });
    }
    Some(demand_path)
}

/// The table at the start of a path.
fn source(plan: &Plan, demand_path: &[Edge]) -> OperatorId {
    plan.input(demand_path[0].reader, 0)
}

/// Whether a value is read only for each element of a stream that may be empty, directly or through other values.
pub(super) fn is_only_asked(plan: &Plan, id: OperatorId) -> bool {
    let asks = |edge: &Edge| match plan.op(edge.reader) {
        Op::CrossSingleton | Op::FilterIfSome | Op::FilterIfNone => edge.position == 1 && !plan.is_value(edge.reader),
        Op::Map(_) | Op::Filter(_) | Op::FilterMap(_) => is_only_asked(plan, edge.reader),
        _ => false,
    };
    plan.edges(id).iter().all(asks)
}

/// Whether an operator handles each element of one stream independently.
fn is_plain(op: &Op) -> bool {
    op.kind() == Kind::Stateless && !matches!(op, Op::Union)
}

impl Transducer<'_> {
    /// The test whether any of these readers needs elements in this stratum; none if one always does.
    pub(super) fn demand(&self, edges: &[Edge], stratum: usize) -> Option<TokenStream> {
        let mut tests = BTreeMap::new();
        let is_known = edges.iter().all(|edge| self.ask(*edge, stratum, &mut tests)) && !tests.is_empty();
        let tests = tests.into_values();
        is_known.then(|| quote!(#(#tests)||*))
    }

    /// Adds the tests for one reader; returns false if it always needs elements.
    fn ask(&self, Edge { reader, position }: Edge, stratum: usize, tests: &mut BTreeMap<String, TokenStream>) -> bool {
        let op = self.plan.op(reader);
        let decides = match op {
            Op::FilterIfSome | Op::FilterIfNone => true,
            Op::CrossSingleton => self.is_optional(self.plan.input(reader, 1)),
            _ => false,
        };
        if !decides || position != 0 {
            let forwards = matches!(self.plan.evaluation(reader), Evaluation::Monotone | Evaluation::Sort);
            return forwards
                && !self.plan.is_value(reader)
                && self.readers(reader).into_iter().all(|edge| self.ask(edge, stratum, tests));
        }
        let value = self.plan.input(reader, 1);
        let ready = self.schedule.borrow().as_ref().and_then(|schedule| schedule.ready_at(value));
        let place = self.place(value);
        let test = if matches!(op, Op::FilterIfNone) { quote!(#place.is_none()) } else { quote!(#place.is_some()) };
        tests.insert(test.to_string(), test);
        ready.is_some_and(|ready| ready <= stratum)
    }

    /// The path from a table to an accumulator that is evaluated on demand.
    pub(super) fn request(&self, id: OperatorId) -> Option<Vec<Edge>> {
        self.schedule.borrow().as_ref().and_then(|schedule| schedule.demand.request(id)).map(<[Edge]>::to_vec)
    }

    /// The expression that computes an accumulator from the table at the start of `demand_path`.
    pub(super) fn gathered(&self, id: OperatorId, demand_path: Vec<Edge>) -> TokenStream {
        let (name, first, table) = (self.local(id), demand_path[0], source(self.plan, &demand_path));
        let (ty, fresh) = self.fresh(id);
        self.set_value(id, quote!(#name), true);
        *self.demand_path.borrow_mut() = Some(demand_path);
        let (row, element) = self.row(table, Hold::Borrowed);
        let body = self.give(table, &[first], &element);
        *self.demand_path.borrow_mut() = None;
        let table = self.waiting(table);
        let all = self.with_reordered_fold(id, quote!(for #row in #table.iter() { #body }));
        self.values.borrow_mut().remove(&id);
        quote!({ let mut #name: #ty = #fresh; #all #name })
    }
}
