//! The lineage of each state, by which a migration distinguishes operators whose semantic hashes are equal or depend on the plan.

use crate::history::{Effect, unrolled, unrolled_backwards};
use crate::meanings::as_written;
use crate::{PhysicalPlan, State, StateLayout, Storage};
use serde_json::json;
use std::cell::OnceCell;
use suki_ir::check::redundant_uniques;
use suki_ir::handler_part::HandlerPart;
use suki_ir::state::{Items, NARROWED_JOIN};
use suki_ir::{Fact, HASH_START, Idiom, Kind, LocationId, LocationKind, Op, OperatorId, Program, Stream, hash_text};

/// The effect of an operator that does not change the elements.
const IDENTITY: Effect = Effect::Linear(0);

fn hash(text: &str) -> u64 {
    hash_text(HASH_START, text)
}

/// A state of the source that has no operator of its own in the plan.
struct Omitted<'a> {
    op: &'a str,
    name: &'a str,
    location: &'a str,
    /// The operator of the plan that does its work.
    holder: Option<&'a str>,
}

impl<'a> Omitted<'a> {
    /// Parses a `//!` line of a plan. `rewrites/src/decode/omitted.rs` defines the format.
    fn parse(line: &'a str) -> Option<Self> {
        match Vec::from_iter(line.strip_prefix("Shared or omitted state (format 1): ")?.split(' '))[..] {
            [op, name, "at", location] => Some(Self { op, name, location, holder: None }),
            [op, name, "at", location, "in", holder] => Some(Self { op, name, location, holder: Some(holder) }),
            _ => None,
        }
    }
}

/// A plan without its locks, barriers and combiners, and before its scopes are lowered.
struct Written<'a> {
    plan: &'a PhysicalPlan,
    /// Its closures have no `#[distinct]`, whose number is only a position in the program.
    program: Program,
    streams: Vec<Stream>,
    items: Items,
    is_redundant: OnceCell<Vec<bool>>,
}

impl<'a> Written<'a> {
    fn of(plan: &'a PhysicalPlan) -> Self {
        let inferred = plan.stages.as_ref().map(|it| suki_ir::infer(it.written()).0);
        let (mut program, streams) = as_written(plan.written(), inferred.as_ref().unwrap_or(&plan.streams));
        let closures = program.operators.iter_mut().flat_map(|operator| operator.op.closures_mut());
        closures.for_each(|closure| *closure = closure.with_distinction(None));
        Self { plan, program, streams, items: Items::of(&plan.program), is_redundant: OnceCell::new() }
    }

    /// Returns the name of the cluster that a location belongs to.
    fn cluster(&self, at: LocationId) -> Option<&str> {
        let root = self.program.location(self.program.family(at));
        matches!(root.kind, LocationKind::Cluster { .. }).then_some(&root.name)
    }

    /// Returns whether an operator is a `unique` that a plan may remove.
    fn is_redundant(&self, id: OperatorId) -> bool {
        self.is_redundant.get_or_init(|| redundant_uniques(self.plan.written()))[id.index()]
    }

    /// Lists the `unique` and `quorum` operators that make the `unique` operator `id` redundant, nearest first.
    fn deduplicators(&self, id: OperatorId) -> impl Iterator<Item = OperatorId> {
        let deduplicates = |it: &OperatorId| matches!(self.program.operator(*it).op, Op::Unique | Op::Quorum { .. });
        let before = move |it: &OperatorId| match self.program.operator(*it).inputs[..] {
            [input] if !deduplicates(it) || self.is_redundant(*it) => Some(input),
            _ => None,
        };
        std::iter::successors(before(&id), before).take(self.program.operators.len()).filter(deduplicates)
    }

    /// Lists the locations to which another plan may have moved the `unique` operator `id`. Returns `None` if it may have removed it.
    fn senders(&self, id: OperatorId) -> Option<Vec<&str>> {
        let program = &self.program;
        let op = |it: &OperatorId| &program.operator(*it).op;
        let is_sent = |it: &OperatorId| matches!(op(it), Op::Send { .. } | Op::Broadcast { .. });
        let passes = |it: &OperatorId| {
            is_sent(it) || *op(it) == Op::Unordered || matches!(op(it).kind(), Kind::Stateless | Kind::Move)
        };
        let input = |it: &OperatorId| program.operator(*it).inputs[0];
        let path = std::iter::successors(Some(input(&id)), |it| passes(it).then(|| input(it)));
        let path = Vec::from_iter(path.take(program.operators.len()));
        let keeps_distinct =
            |it: &OperatorId| op(it).kind() != Kind::Stateless || matches!(op(it), Op::Filter(_) | Op::Unordered);
        let follows_unique = path.iter().all(keeps_distinct) && path.last().is_some_and(|it| *op(it) == Op::Unique);
        // A plan may have removed such an operator, which then starts empty without harm.
        if self.is_redundant(id) || follows_unique {
            return None;
        }
        let sender = |it: OperatorId| program.location(program.family(self.streams[input(&it).index()].at));
        let senders = path.into_iter().filter(is_sent).map(sender);
        Some(senders.filter(|it| it.kind != LocationKind::External).map(|it| it.name.as_str()).collect())
    }

    /// Returns for each operator whether its results reach an output or an effect. A plan may remove the others.
    fn are_read(&self) -> Vec<bool> {
        let program = &self.program;
        let is_end = |id: &OperatorId| matches!(program.operator(*id).op.kind(), Kind::Sink | Kind::Effect);
        let mut open = Vec::from_iter(program.operator_ids().filter(is_end));
        let mut are_read = vec![false; program.operators.len()];
        while let Some(id) = open.pop() {
            if !std::mem::replace(&mut are_read[id.index()], true) {
                open.extend(&program.operator(id).inputs);
            }
        }
        are_read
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
        let Some(stages) = self.plan.stages.as_ref().filter(|_| reads_scope) else { return effect };
        match (&operator.op, effect) {
            (Op::KeyBy(_) | Op::Entries | Op::Values, _) => IDENTITY,
            (op, _) if op.kind() == Kind::Aggregate || op.idiom() == Some(Idiom::Lift) => IDENTITY,
            (Op::AllTicks, _) | (_, Effect::Mix(_)) => Effect::Mix(stages.meaning(id)),
            _ => effect,
        }
    }

    /// Reduces the `effect` of an operator to the part that no change of a closure affects.
    fn shape(&self, id: OperatorId, effect: Effect) -> Effect {
        let operator = self.program.operator(id);
        match &operator.op {
            op @ (Op::Interval { .. } | Op::Random { .. } | Op::Join { .. } | Op::Scan { .. }) => {
                Effect::Mix(hash(op.name()))
            }
            // `recent` is a chain of these.
            op @ Op::DeferTick { .. } if self.streams[id.index()].scope.is_some() => Effect::Mix(hash(op.name())),
            _ if operator.inputs.is_empty() => effect,
            _ => Effect::Add,
        }
    }

    /// Extends the `effect` of an operator by the reasons why an equal one in the same plan may have other results.
    fn instance(&self, id: OperatorId, effect: Effect) -> Effect {
        let operator = self.program.operator(id);
        let choice = match &operator.op {
            Op::Batch(tick) | Op::Snapshot(tick) | Op::FirstTick(tick) => format!("{tick:?}"),
            Op::ArrivalOrder | Op::Interval { .. } | Op::Random { .. } | Op::Deal { .. } | Op::Read { .. } => {
                format!("{id:?}")
            }
            _ if operator.facts.contains(&Fact::Lossy) => format!("{id:?}"),
            op if op.closures().is_empty() || matches!(op.kind(), Kind::Hop | Kind::Move) => return effect,
            // Equal closures are different functions if they have different types, or if one has `#[distinct]`.
            _ => {
                let closures =
                    self.plan.written().operators.get(id.index()).into_iter().flat_map(|it| it.op.closures());
                let distinct = closures.filter(|it| it.with_distinction(None) != **it).map(|it| it.text());
                format!("{} {}", self.streams[id.index()].element, String::from_iter(distinct))
            }
        };
        match effect {
            Effect::Linear(own) => Effect::Linear(hash_text(own, &choice)),
            Effect::Scale(own) => Effect::Scale(hash_text(own, &choice)),
            Effect::Mix(own) => Effect::Mix(hash_text(own, &choice)),
            Effect::Add | Effect::Multiply(_) => effect,
        }
    }

    /// Returns the inputs of an operator. Those of a `unique` are taken before the channels that a plan may move it across.
    fn inputs(&self, id: OperatorId) -> impl Iterator<Item = OperatorId> {
        let program = &self.program;
        let before = move |input: &OperatorId| {
            let sent = program.operator(*input);
            let is_passed = matches!(sent.op, Op::Send { .. } | Op::Broadcast { .. } | Op::Unordered)
                || sent.op.kind() == Kind::Move;
            (is_passed && program.operator(id).op == Op::Unique).then(|| sent.inputs[0])
        };
        let first =
            move |input: &OperatorId| std::iter::successors(Some(*input), before).take(program.operators.len()).last();
        program.operator(id).inputs.iter().filter_map(first)
    }
}

/// Returns whether an operator has the form of the `unique` or `merge` that `combine-early` adds at a sender.
fn is_early_copy(plan: &PhysicalPlan, id: OperatorId) -> bool {
    let is_sent_here = |late: OperatorId| {
        let passes = |it: &OperatorId| *it == late || plan.is_channel(*it) || plan.op(*it).kind() == Kind::Stateless;
        let path = std::iter::successors(Some(late), |it| passes(it).then(|| plan.input(*it, 0)));
        path.take(plan.streams.len()).skip(2).any(|it| it == id)
    };
    matches!(plan.op(id), Op::Unique | Op::Merge)
        && plan.program.operator(id).name.is_none()
        && plan.order().filter(|late| plan.op(*late) == plan.op(id)).any(is_sent_here)
}

impl StateLayout {
    /// Lists the stateful operators by fault domain, as `suki_runtime::keep::Parts::lineages` reads them. Returns one list for each
    /// process. `name` returns the name of an operator's sections.
    #[doc(hidden)]
    pub fn lineages<'a>(&self, plan: &PhysicalPlan, name: impl Fn(OperatorId) -> &'a str) -> Vec<String> {
        let written = Written::of(plan);
        let program = &written.program;
        let effects = Vec::from_iter(program.operator_ids().map(|id| written.effect(id)));
        let adapted = [Written::in_any_plan, Written::shape, Written::instance]
            .map(|adapt| Vec::from_iter(program.operator_ids().map(|id| adapt(&written, id, effects[id.index()]))));
        let [whole, shapes, instances] = adapted.each_ref().map(|effects| unrolled(program, effects));
        let readers = unrolled_backwards(program, &adapted[0]);
        let are_read = written.are_read();
        let omitted = Vec::from_iter(plan.written().docs.iter().filter_map(|line| Omitted::parse(line)));
        let origin_of = |id: OperatorId| plan.stages.as_ref().map_or(id, |stages| stages.origin(id));
        let uniques = Vec::from_iter(plan.order().filter(|id| *plan.op(*id) == Op::Unique));
        let describe = |id: OperatorId| {
            let State { op, location, meaning, key, .. } = self.state(plan, id, "");
            let origin = origin_of(id);
            let before =
                |all: &[u64], start| Effect::Mix(start).apply(written.inputs(origin).map(|it| all[it.index()]));
            let (inputs, shape) = (before(&whole, plan.scope(id).map_or(0, |_| meaning)), before(&shapes, 0));
            let own = effects[origin.index()].apply(std::iter::empty());
            // A plan may spell out the name of an unnamed operator, whose number is still only a position.
            let stem = name(id).trim_end_matches(|letter: char| letter.is_ascii_digit()).trim_end_matches('_');
            let is_generated = stem == op || stem.ends_with(&format!("_{op}"));
            let mut described = json!({
                "name": name(id), "location": location, "op": op, "meaning": meaning,
                "part_key": HandlerPart::of(plan.op(id)).map(|_| key),
                "is_unnamed": is_generated || plan.program.operator(id).name.is_none(),
                "is_narrowed": op == "join" && name(id).starts_with(NARROWED_JOIN),
                "hashes": { "own": own, "inputs": inputs, "shape": shape },
                "is_early_copy": is_early_copy(plan, id),
                "readers": readers[origin.index()], "instance": instances[origin.index()],
            });
            let senders = (*plan.op(id) == Op::Unique && !is_early_copy(plan, id)).then(|| written.senders(origin));
            match senders {
                Some(None) => described["is_removable"] = json!(true),
                Some(Some(senders)) if !senders.is_empty() => described["senders"] = json!(senders),
                _ => {}
            }
            if !are_read[origin.index()] {
                described["is_removable"] = json!(true);
            }
            let is_served = |it: &&OperatorId| written.deduplicators(origin_of(**it)).any(|it| it == origin);
            let served = Vec::from_iter(uniques.iter().filter(is_served).map(|it| name(*it)));
            let is_held = |it: &&Omitted<'_>| it.holder.is_some_and(|it| it == name(id) || served.contains(&it));
            let held = Vec::from_iter(omitted.iter().filter(is_held).map(|it| it.name).chain(served.iter().copied()));
            if !held.is_empty() {
                described["stands_for"] = json!(held);
            }
            (program.family(plan.at(id)), described)
        };
        // A migration may lose the position of a `deal` and the flag of a `first_tick`.
        let is_listed = |id: &OperatorId| {
            plan.storage(*id) != Storage::None
                && !plan.is_per_epoch(*id)
                && plan.stages.as_ref().is_none_or(|it| it.written().operator(it.origin(*id)).op == *plan.op(*id))
                && !matches!(plan.op(*id), Op::Deal { .. } | Op::FirstTick(_))
        };
        let all = Vec::from_iter(plan.order().filter(is_listed).map(describe));
        let list = |process: &crate::Process| {
            let own = all.iter().filter(|(root, _)| process.locations.iter().any(|at| program.family(*at) == *root));
            let is_here = |it: &&Omitted<'_>| {
                process.locations.iter().any(|at| program.location(program.family(*at)).name == it.location)
                    || own.clone().any(|(_, described)| described["name"].as_str() == it.holder)
            };
            let absent =
                omitted.iter().filter(is_here).map(|it| json!({ "name": it.name, "op": it.op, "is_omitted": true }));
            json!(Vec::from_iter(own.clone().map(|(_, described)| described.clone()).chain(absent))).to_string()
        };
        plan.topology.processes.iter().map(list).collect()
    }
}
