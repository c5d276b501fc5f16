//! Follows the key of a state back to the channel that has routed its elements, to find the fields of that key which the channel hashes.

use super::is_keyed;
use super::traced::{Traced, common};
use crate::Key;
use crate::analyses::lineage::Memo;
use crate::limits::ROUTE_VISITS_MAX;
use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::mem::discriminant;
use suki_ir::op::builtin_aggregate;
use suki_ir::{Closure, Op, OperatorId, Program, Stream, Ty};
use suki_subset::{Unknown, Value};

/// The number of paths on which a search that is not exact passes one operator.
const PATHS_MAX: usize = 4;

/// The way in which the elements of a stream have reached their partitions.
#[derive(PartialEq)]
pub enum Route {
    /// Each partition has all of them.
    Copies,
    /// The hash of these fields of their key has selected one.
    Hashed(Key),
}

/// The search for routes in one plan.
pub struct Tracer<'a> {
    pub(super) plan: &'a Program,
    pub(super) streams: &'a [Stream],
    pub(super) memo: Memo,
    /// The structs of the program. No field of another struct can be read.
    pub(super) structs: BTreeSet<String>,
    /// The number of visits to each operator.
    seen: RefCell<BTreeMap<OperatorId, usize>>,
    /// Whether the current search has left out a path that it cannot follow.
    is_partial: Cell<bool>,
    /// Whether a route must hold for every element. Otherwise the plan is assumed to be correct, and the paths that can be followed
    /// must leave only one route.
    is_exact: bool,
    /// The number of operators that the current search has visited.
    visits: Cell<usize>,
}

impl<'a> Tracer<'a> {
    /// Creates a search. If it `is_exact`, it finds only routes that hold on every path.
    pub fn new(plan: &'a Program, streams: &'a [Stream], memo: Memo, is_exact: bool) -> Self {
        let files = suki_ir::check::parsed_items(plan);
        let structs = files.iter().flatten().flat_map(|file| &file.items).filter_map(|item| match item {
            syn::Item::Struct(item) => Some(item.ident.to_string()),
            _ => None,
        });
        let (seen, is_partial, visits) = Default::default();
        Self { plan, streams, memo, structs: structs.collect(), seen, is_partial, is_exact, visits }
    }

    /// Returns whether the program has a struct with the name of a standard table.
    pub fn has_own_tables(&self) -> bool {
        crate::analyses::lineage::TABLES.iter().any(|name| self.structs.contains(*name))
    }

    /// Returns the route of the elements of `stream`, in terms of their `key`.
    pub fn route(&self, stream: OperatorId, key: &Key) -> Option<Route> {
        self.search(stream, &Traced::of(key))
    }

    /// Returns the route of the `votes` of a quorum, in terms of its `key`.
    pub fn route_of_votes(&self, votes: OperatorId, key: &Closure) -> Option<Route> {
        self.search(votes, &of_vote(key))
    }

    fn search(&self, stream: OperatorId, key: &Traced) -> Option<Route> {
        self.seen.borrow_mut().clear();
        self.visits.set(0);
        self.is_partial.set(false);
        let mut found = self.behind(stream, key)?.into_iter();
        let first = found.next()?;
        // A tuple of fields that follows a single field is another spelling of it.
        let is_rival = |other: Route| matches!((&first, &other), (Route::Hashed(one), Route::Hashed(other)) if discriminant(one) == discriminant(other));
        (!(self.is_partial.get() && found.any(is_rival))).then_some(first)
    }

    pub(super) fn input(&self, id: OperatorId) -> OperatorId {
        self.plan.operator(id).inputs[0]
    }

    pub(super) fn element(&self, stream: OperatorId) -> &Ty {
        &self.streams[stream.index()].element
    }

    /// Continues a search at the stream `id`. Returns all routes that fit its elements, or `None` if it cannot follow them.
    fn behind(&self, id: OperatorId, key: &Traced) -> Option<Vec<Route>> {
        self.visits.set(self.visits.get() + 1);
        // An exact search follows each path of a diamond.
        let paths = *self.seen.borrow_mut().entry(id).and_modify(|paths| *paths += 1).or_insert(1);
        let is_open = if self.is_exact { self.visits.get() <= ROUTE_VISITS_MAX } else { paths <= PATHS_MAX };
        if !is_open {
            return None;
        }
        let op = &self.plan.operator(id).op;
        let before = |key: &Traced| self.behind(self.input(id), key);
        let hashed = |route: &Key| {
            Some(Vec::from_iter(self.within(key, route, id).into_iter().map(Route::Hashed))).filter(|it| !it.is_empty())
        };
        if let Some(route) = suki_ir::packing::routing_key(self.plan, id) {
            return hashed(&Key::Closure(route.clone()));
        }
        match op {
            Op::Send { key: Some(route), .. }
            | Op::Broadcast { key: Some(route), .. }
            | Op::Demux { key: Some(route), .. }
            | Op::RecoverPart { key: route, .. }
            | Op::Exchange { key: route, .. } => hashed(&Key::Closure(route.clone())),
            Op::Replicate { .. } => Some(vec![Route::Copies]),
            Op::Union if self.is_exact => {
                // Rare events add no entries.
                let inputs = self.plan.operator(id).inputs.iter();
                let inputs = inputs.filter(|input| !suki_ir::barrier::is_announcement(self.plan, **input));
                let mut found = inputs.map(|input| self.behind(*input, key));
                let first = found.next()??;
                found.try_fold(first, |all, other| Some(common(all, other?)))
            }
            Op::Union => {
                let found = Vec::from_iter(self.plan.operator(id).inputs.iter().map(|input| self.behind(*input, key)));
                self.is_partial.set(self.is_partial.get() || found.contains(&None));
                let (copied, spread): (Vec<_>, Vec<_>) =
                    found.into_iter().flatten().partition(|it| *it == [Route::Copies]);
                spread.into_iter().reduce(common).or(copied.into_iter().next())
            }
            Op::ArrivalOrder
            | Op::Unique
            | Op::Inspect(_)
            | Op::Batch(_)
            | Op::AllTicks
            | Op::Persist
            | Op::Delta
            | Op::Sort
            | Op::AntiJoin
            | Op::FilterIfSome
            | Op::FilterIfNone
            | Op::PersistTo { .. } => before(key),
            Op::DeferTick { .. } | Op::Snapshot(_) if self.streams[id.index()].scope.is_some() => before(key),
            Op::CrossSingleton if self.streams[id.index()].scope.is_some() => {
                let singleton = Unknown { expression: op.name().into(), reason: "is no part of the element", fix: "" };
                before(&key.over(&Value::Tuple(vec![Value::Element, singleton.into()]))?)
            }
            Op::Barrier(suki_ir::barrier::Step::Hold) => before(key),
            // The results are where a channel would have sent them by their copy of the scan's own routing key.
            Op::Scan { init, step } if !is_keyed(&self.streams[id.index()]) => {
                let (element, seen) = (self.element(self.input(id)), self.seen.borrow().clone());
                self.memo.copied_keys(init, step, element).iter().find_map(|(copy, of)| {
                    let routes = hashed(copy)?;
                    self.seen.borrow_mut().clone_from(&seen);
                    before(&Traced::of(of))?.contains(&Route::Hashed(Key::whole())).then_some(routes)
                })
            }
            // Without keys, a result need not begin with the key of its argument.
            Op::Fold { .. } | Op::Reduce(_) | builtin_aggregate!()
                if self.is_exact && !is_keyed(&self.streams[id.index()]) =>
            {
                None
            }
            // Their results have the keys of their arguments.
            Op::Join { .. } | Op::Scan { .. } | Op::Fold { .. } | Op::Reduce(_) | builtin_aggregate!() => {
                self.value(key, id).is_determined_by_first().then(|| before(key)).flatten()
            }
            Op::Quorum { key: group, .. } => before(&key.over(&self.value(&of_vote(group), self.input(id)))?),
            Op::Map(_)
            | Op::Filter(_)
            | Op::FilterMap(_)
            | Op::FlatMap(_)
            | Op::KeyBy(_)
            | Op::Entries
            | Op::Unordered
            | Op::Keys
            | Op::Values => before(&self.before_stage(key, id)?),
            _ => None,
        }
    }
}

/// Returns the key of a quorum for its votes, each of which is paired with the member that has sent it.
fn of_vote(group: &Closure) -> Traced {
    Traced { key: Key::Closure(group.clone()), argument: Value::Element.field("1") }
}
