//! The hashes by which a migration recognizes a state without its [identity](crate::identity): in the data of 0.1.7 and earlier, and in
//! a printed plan that runs as a program of its own.
//!
//! A state has the hashes that it has in the source. Most rewrites do not change them, so they are computed from the plan. For any other
//! state, the plan's metadata has the [hashes of the source](StateHashes).
//!
//! Snapshots store the hashes, so **they must never change**.

use crate::history::{Effect, unrolled, unrolled_backwards};
use crate::meanings::as_written;
use crate::{PhysicalPlan, Stages};
use std::cell::OnceCell;
use std::collections::BTreeMap;
use suki_ir::check::redundant_uniques;
use suki_ir::metadata::StateHashes;
use suki_ir::old_data::handler_part::HandlerPart;
use suki_ir::omitted::is_transport;
use suki_ir::state::{Items, named_states, stem};
use suki_ir::{Fact, HASH_START, Idiom, Kind, LocationId, LocationKind, Op, OperatorId, Program, Stream, hash_text};

/// The effect of an operator that does not change the elements.
const IDENTITY: Effect = Effect::Linear(0);

fn hash(text: &str) -> u64 {
    hash_text(HASH_START, text)
}

/// The hashes of one operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Hashes {
    /// The operator with its closures.
    pub own: u64,
    /// All operators before it.
    pub inputs: u64,
    /// All operators behind it.
    pub readers: u64,
}

impl Hashes {
    /// Combines the hashes that decide the entries of a state.
    fn content(self) -> u64 {
        Effect::Mix(self.own).apply([self.inputs].into_iter())
    }
}

/// Returns the hashes that each operator of `program` has in its source. They are `None` for a part of a handler without a record.
pub(crate) fn source_hashes(program: &Program, streams: &[Stream], stages: Option<&Stages>) -> Vec<Option<Hashes>> {
    let derived = Written::of(program, streams, stages).hashes();
    let names = named_states(program, streams);
    let recorded = |id: OperatorId| {
        let name = names.get(&id)?;
        let is_valid = |it: &&StateHashes| it.name == *name && it.planned == derived[id.index()].content();
        let &StateHashes { own, inputs, readers, .. } = program.metadata.hashes.iter().find(is_valid)?;
        Some(Hashes { own, inputs, readers })
    };
    let is_whole = |id: OperatorId| HandlerPart::of(&program.operator(id).op).is_none();
    program.operator_ids().map(|id| recorded(id).or(is_whole(id).then_some(derived[id.index()]))).collect()
}

/// Gives `plan` the record of its `source`, and the hashes of each state that would otherwise differ from those in that source.
pub fn record_source_hashes(source: &Program, plan: &mut Program) {
    plan.written = source.written.clone();
    if plan.operators == source.operators {
        return;
    }
    let describe = |program: &Program| {
        (suki_ir::infer(program).0, program.has_scopes().then(|| PhysicalPlan::of(program).stages).flatten())
    };
    let (streams, stages) = describe(source);
    let (plan_streams, plan_stages) = describe(plan);
    let hashes = source_hashes(source, &streams, stages.as_ref());
    let states = named_states(source, &streams).into_iter();
    let wanted = BTreeMap::from_iter(states.filter_map(|(id, name)| Some((name, hashes[id.index()]?))));
    let derived = Written::of(plan, &plan_streams, plan_stages.as_ref()).hashes();
    let record = |(id, name): (OperatorId, String)| {
        let found = derived[id.index()];
        let written @ Hashes { own, inputs, readers } = *wanted.get(&name)?;
        // The readers distinguish only states whose names differ in a number.
        let is_numbered = wanted.keys().any(|other| *other != name && stem(other) == stem(&name));
        let is_needed = found.content() != written.content() || is_numbered && found.readers != readers;
        is_needed.then(|| StateHashes { name, planned: found.content(), own, inputs, readers })
    };
    plan.metadata.hashes = named_states(plan, &plan_streams).into_iter().filter_map(record).collect();
}

/// A plan without its locks, barriers and combiners, and before its scopes are lowered.
struct Written<'a> {
    plan: &'a Program,
    stages: Option<&'a Stages>,
    /// Its closures have no `#[distinct]`, whose number is only a position in the program.
    program: Program,
    streams: Vec<Stream>,
    items: Items,
    is_redundant: OnceCell<Vec<bool>>,
}

impl<'a> Written<'a> {
    fn of(plan: &'a Program, streams: &[Stream], stages: Option<&'a Stages>) -> Self {
        let (mut program, streams) = as_written(plan, streams);
        let closures = program.operators.iter_mut().flat_map(|operator| operator.op.closures_mut());
        closures.for_each(|closure| *closure = closure.with_distinction(None));
        Self { plan, stages, program, streams, items: Items::of(plan), is_redundant: OnceCell::new() }
    }

    /// Computes the hashes of each operator of the plan.
    fn hashes(&self) -> Vec<Hashes> {
        let own = Vec::from_iter(self.program.operator_ids().map(|id| self.effect(id)));
        let effects = Vec::from_iter(self.program.operator_ids().map(|id| self.in_any_plan(id, own[id.index()])));
        let (results, readers) = (unrolled(&self.program, &effects), unrolled_backwards(&self.program, &effects));
        let describe = |id: OperatorId| {
            let start = self.stages.filter(|_| self.streams[id.index()].scope.is_some()).map_or(0, |it| it.meaning(id));
            let inputs = Effect::Mix(start).apply(self.inputs(id).map(|input| results[input.index()]));
            Hashes { own: own[id.index()].apply(std::iter::empty()), inputs, readers: readers[id.index()] }
        };
        self.plan.operator_ids().map(describe).collect()
    }

    /// Returns the name of the cluster that a location belongs to.
    fn cluster(&self, at: LocationId) -> Option<&str> {
        let root = self.program.location(self.program.root_of(at));
        matches!(root.kind, LocationKind::Cluster { .. }).then_some(&root.name)
    }

    /// Returns whether an operator is a `unique` that a plan may remove.
    fn is_redundant(&self, id: OperatorId) -> bool {
        self.is_redundant.get_or_init(|| redundant_uniques(self.plan))[id.index()]
    }

    /// Returns an effect that differs between any two operators that may compute different elements.
    ///
    /// An operator that plans move stateless ones across must commute with them.
    fn effect(&self, id: OperatorId) -> Effect {
        let Self { program, streams, items, .. } = self;
        let (operator, stream) = (program.operator(id), &streams[id.index()]);
        let name = hash(operator.op.name());
        match (&operator.op, Effect::of(program, streams, items, id)) {
            (Op::Unique, _) if self.is_redundant(id) => IDENTITY,
            (Op::Unique, _) => Effect::Linear(name ^ u64::from(stream.clock.is_some())),
            // Plans add a `merge` before a channel.
            (Op::ArrivalOrder | Op::Merge, _) => IDENTITY,
            (Op::Batch(scope), _) if stream.scope.is_some() => Effect::Scale(hash(&program.tick(*scope).name)),
            (Op::Batch(_) | Op::AllTicks, _) => Effect::Scale(name),
            (op, _) if op.kind() == Kind::Hop => {
                // The size of a cluster shows only when its members send.
                let sender = self.cluster(streams[operator.inputs[0].index()].at);
                let marks = [
                    matches!(op, Op::Demux { .. }).then_some("demux"),
                    operator.facts.contains(&Fact::Lossy).then_some("lossy"),
                ];
                Effect::Scale(marks.into_iter().chain([sender]).flatten().fold(0, hash_text))
            }
            (_, Effect::Add) => IDENTITY,
            (_, Effect::Multiply(stage)) => Effect::Linear(stage),
            (Op::Interval { period_ms, .. } | Op::Random { period_ms, .. }, Effect::Mix(own)) => {
                Effect::Mix(own ^ period_ms)
            }
            (Op::Quorum { members, .. }, Effect::Mix(own)) => Effect::Mix(own ^ u64::from(*members)),
            (_, own) => own,
        }
    }

    /// Makes the `effect` of an operator in a scope independent of partial aggregation.
    ///
    /// Aggregates then count only through the semantic hashes of later operators, which do not cover the order of inputs themselves.
    fn in_any_plan(&self, id: OperatorId, effect: Effect) -> Effect {
        let operator = self.program.operator(id);
        let reads_scope = operator.inputs.iter().any(|input| self.streams[input.index()].scope.is_some());
        let Some(stages) = self.stages.filter(|_| reads_scope) else { return effect };
        match (&operator.op, effect) {
            (Op::KeyBy(_) | Op::Entries | Op::Values, _) => IDENTITY,
            (op, _) if op.kind() == Kind::Aggregate || op.idiom() == Some(Idiom::Lift) => IDENTITY,
            (Op::AllTicks, _) | (_, Effect::Mix(_)) => Effect::Mix(stages.meaning(id)),
            _ => effect,
        }
    }

    /// Returns the inputs of an operator. Those of a `unique` are taken before the channels that a plan may move it across.
    fn inputs(&self, id: OperatorId) -> impl Iterator<Item = OperatorId> {
        let program = &self.program;
        let before = move |input: &OperatorId| {
            let sent = program.operator(*input);
            (is_transport(&sent.op) && program.operator(id).op == Op::Unique).then(|| sent.inputs[0])
        };
        let first =
            move |input: &OperatorId| std::iter::successors(Some(*input), before).take(program.operators.len()).last();
        program.operator(id).inputs.iter().filter_map(first)
    }
}
