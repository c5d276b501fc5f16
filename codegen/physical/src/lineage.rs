//! The lineage of each state, by which a migration distinguishes operators whose semantic hashes are equal or depend on the plan.

use crate::history::{Effect, unrolled, unrolled_backwards};
use crate::meanings::as_written;
use crate::{PhysicalPlan, State, StateLayout, Storage};
use serde_json::json;
use std::cell::{LazyCell, OnceCell};
use std::collections::BTreeSet;
use suki_ir::check::redundant_uniques;
use suki_ir::durability::has_state;
use suki_ir::handler_part::HandlerPart;
use suki_ir::omitted::{OmittedState, Premises, Substitute, is_sequencer, is_transport};
use suki_ir::scope::upstream;
use suki_ir::state::{Items, Meanings, NARROWED_JOIN, identifier, names, stem};
use suki_ir::{Fact, HASH_START, Idiom, Kind, LocationId, LocationKind, Op, OperatorId, Program, Stream, hash_text};

/// The effect of an operator that does not change the elements.
const IDENTITY: Effect = Effect::Linear(0);

fn hash(text: &str) -> u64 {
    hash_text(HASH_START, text)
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

    /// Lists the locations to which another plan may have moved the `unique` operator `id`.
    fn senders(&self, id: OperatorId) -> Vec<&str> {
        let program = &self.program;
        let op = |it: &OperatorId| &program.operator(*it).op;
        let passes = |it: &OperatorId| is_transport(op(it)) || op(it).kind() == Kind::Stateless;
        let input = |it: &OperatorId| program.operator(*it).inputs[0];
        let path = std::iter::successors(Some(input(&id)), |it| passes(it).then(|| input(it)));
        let sent =
            path.take(program.operators.len()).filter(|it| matches!(op(it), Op::Send { .. } | Op::Broadcast { .. }));
        let senders = sent.map(|it| program.location(program.family(self.streams[input(&it).index()].at)));
        senders.filter(|it| it.kind != LocationKind::External).map(|it| it.name.as_str()).collect()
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

    /// Extends the hash of an operator in `instances` by the input of each `unique` up to it.
    ///
    /// The effect of a `unique` is linear, so it does not show whether that operator comes before or after a `union`.
    fn with_uniques(&self, id: OperatorId, instances: &[u64]) -> u64 {
        let is_needed = |it: &OperatorId| self.program.operator(*it).op == Op::Unique && !self.is_redundant(*it);
        let uniques = upstream(&self.program, id, |_| true).into_iter().chain([id]).filter(is_needed);
        let inputs = BTreeSet::from_iter(uniques.flat_map(|it| self.inputs(it)).map(|it| instances[it.index()]));
        Effect::Mix(instances[id.index()]).apply(inputs.into_iter())
    }

    /// Returns the operators before `id` that do not come before all of the `others`.
    fn unshared(&self, id: OperatorId, others: &[OperatorId]) -> BTreeSet<OperatorId> {
        let before = |it: &OperatorId| upstream(&self.program, *it, |_| true);
        let own = before(&id);
        others.iter().flat_map(|other| &own - &before(other)).collect()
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

/// Returns whether an operator has the form of the `unique` or `merge` that `combine-early` adds at a sender.
fn is_early_copy(plan: &PhysicalPlan, id: OperatorId) -> bool {
    let is_sent_here = |late: OperatorId| {
        let passes = |it: &OperatorId| *it == late || plan.is_channel(*it) || plan.op(*it).kind() == Kind::Stateless;
        let path = std::iter::successors(Some(late), |it| passes(it).then(|| plan.input(*it, 0)));
        path.take(plan.streams.len()).skip(2).any(|it| it == id)
    };
    // The text of a plan numbers an unnamed operator that has an attribute, such as its rate.
    matches!(plan.op(id), Op::Unique | Op::Merge)
        && plan
            .program
            .operator(id)
            .name
            .as_ref()
            .is_none_or(|name| name != stem(name) && stem(name) == plan.op(id).name())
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
        let streams = LazyCell::new(|| suki_ir::infer(plan.written()).0);
        let premises = LazyCell::new(|| Premises::of(plan.written(), &streams));
        let origin_of = |id: OperatorId| plan.stages.as_ref().map_or(id, |stages| stages.origin(id));
        // A migration may lose the position of a `deal` and the flag of a `first_tick`.
        let is_listed = |id: &OperatorId| {
            plan.storage(*id) != Storage::None
                && !plan.is_per_epoch(*id)
                && plan.stages.as_ref().is_none_or(|it| it.written().operator(it.origin(*id)).op == *plan.op(*id))
                && !matches!(plan.op(*id), Op::Deal { .. } | Op::FirstTick(_))
        };
        let listed = Vec::from_iter(plan.order().filter(is_listed));
        let instance = |id: OperatorId| instances[origin_of(id).index()];
        let describe = |id: OperatorId| {
            let State { op, location, meaning, key, .. } = self.state(plan, id, "");
            let origin = origin_of(id);
            let before =
                |all: &[u64], start| Effect::Mix(start).apply(written.inputs(origin).map(|it| all[it.index()]));
            let (inputs, shape) = (before(&whole, plan.scope(id).map_or(0, |_| meaning)), before(&shapes, 0));
            let own = effects[origin.index()].apply(std::iter::empty());
            // A plan may spell out the name of an unnamed operator, whose number is still only a position.
            let stem = stem(name(id));
            let is_generated = stem == op || stem.ends_with(&format!("_{op}"));
            let mut described = json!({
                "name": name(id), "location": location, "op": op, "meaning": meaning,
                "part_key": HandlerPart::of(plan.op(id)).map(|_| key),
                "is_unnamed": is_generated || plan.program.operator(id).name.is_none(),
                "is_narrowed": op == "join" && name(id).starts_with(NARROWED_JOIN),
                "hashes": { "own": own, "inputs": inputs, "shape": shape },
                "is_early_copy": is_early_copy(plan, id),
                "readers": readers[origin.index()], "instance": instance(id),
            });
            if op == "join" && Meanings::may_hide_stage(program, origin) {
                described["may_hide_stage"] = json!(true);
            }
            let is_equal = |it: &OperatorId| {
                *it != id && instance(*it) == instance(id) && plan.op(*it).name() == plan.op(id).name()
            };
            let equal = Vec::from_iter(listed.iter().copied().filter(is_equal).map(origin_of));
            if !equal.is_empty() {
                let unshared = written.unshared(origin, &equal);
                let unshared = listed.iter().filter(|it| unshared.contains(&origin_of(**it)));
                described["unshared"] = json!(Vec::from_iter(unshared.map(|it| name(*it))));
                described["instance"] = json!(written.with_uniques(origin, &instances));
            }
            let is_omissible = has_state(plan.op(id), &plan.streams[id.index()])
                && plan.scope(id).is_none()
                && HandlerPart::of(plan.op(id)).is_none()
                && !plan.is_transient(id)
                && !is_early_copy(plan, id)
                && !is_sequencer(plan.written(), origin);
            (described["is_omissible"], described["frees"]) = (json!(is_omissible), json!(plan.frees(id)));
            if is_omissible && *plan.op(id) == Op::Unique {
                if premises.is_removable(origin) {
                    described["premise"] = json!(premises.hash(origin));
                } else {
                    described["senders"] = json!(written.senders(origin));
                }
            }
            ([location; 2], described)
        };
        let plan_names = LazyCell::new(|| names(plan.written(), &[], identifier));
        let describe_omitted = |line| {
            let OmittedState { op, name: own, location, substitute } = OmittedState::parse(line)?;
            let mut described = json!({ "name": own, "op": op, "location": location, "is_omitted": true });
            let mut stored_at = location;
            match substitute {
                Substitute::Premise(hash) => described["premise"] = json!(hash),
                // If the plan has lost the holder, the state stays unexplained, so that it cannot start empty.
                Substitute::Holder(holder) => {
                    if let Some(id) = plan.order().find(|id| plan_names[origin_of(*id).index()] == holder) {
                        if !is_listed(&id) || plan.is_transient(id) || HandlerPart::of(plan.op(id)).is_some() {
                            return None;
                        }
                        stored_at = plan.location_name(program.family(plan.at(id)));
                        (described["holder"], described["is_moved"]) = (json!(name(id)), json!(stored_at != location));
                    }
                }
            }
            Some(([location, stored_at], described))
        };
        let omitted = plan.written().docs.iter().map(String::as_str).filter_map(describe_omitted);
        let all = Vec::from_iter(listed.iter().copied().map(describe).chain(omitted));
        let list = |process: &crate::Process| {
            let is_here =
                |root: &&str| process.locations.iter().any(|at| plan.location_name(program.family(*at)) == *root);
            let own = all.iter().filter(|(roots, _)| roots.iter().any(is_here));
            json!(Vec::from_iter(own.map(|(_, described)| described))).to_string()
        };
        plan.topology.processes.iter().map(list).collect()
    }
}
