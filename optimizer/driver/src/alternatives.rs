//! What-if analysis: changes that could allow a better plan, and the gain that planning with each one predicts.
//!
//! The results are predictions, not plans. Only the author can change the program, and must ensure that a new fact is true. A
//! side condition of the rules cannot be lifted in practice, but planning without it identifies the obstacle.

use serde::Serialize;
use std::collections::BTreeSet;
use suki_cost_model::{Estimate, Flush, Target, estimate};
use suki_ir::check::Vocabulary;
use suki_ir::reach::reached;
use suki_ir::{AffinityKind, Diagnostic, Fact, Kind, Op, Operator, OperatorId, Order, Program, Shape, Stream};
use suki_optimizer::inference::Inference;
use suki_optimizer::limits::GAIN_TOLD_MIN;
use suki_optimizer::skew::unbalanced_demuxes;
use suki_optimizer::{Failure, Goal, Inputs, Objective, Planner, are_separated, optimize};
use suki_rewrites::language::condition::{Condition, Conditions};

/// The maximum number of ordered streams in which unneeded orders are sought. Each requires another check of the program.
const ORDERS_MAX: usize = 40;

/// A hypothetical change to the program, the goal or the rules.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "change", rename_all = "kebab-case")]
pub enum Change {
    /// A larger budget.
    Machines {
        /// The total number of machines.
        machines_max: u32,
    },
    /// Batching all messages of one turn of the event loop into one write.
    FlushTurn,
    /// Removing the latency limit.
    AnyLatency,
    /// Removing `#[fixed_address]` from the network operator that receives the input of clients.
    Routed {
        /// The network operator.
        operator: OperatorId,
        /// The input's port.
        port: String,
    },
    /// Adding `#[balanced]` to a `demux`. Without it, the cost model assumes that one member receives all elements.
    Balanced {
        /// The `demux`.
        operator: OperatorId,
    },
    /// Adding `unordered()` after an operator whose consumers do not need its order.
    Unordered {
        /// The operator.
        operator: OperatorId,
    },
    /// A combination of changes, all of which are necessary.
    Together {
        /// The combined changes.
        changes: Vec<Change>,
    },
    /// A more thorough search, which takes longer.
    Prove,
    /// Adding `colocate` for locations that the program neither colocates nor separates.
    Colocate {
        /// The names of the locations.
        locations: Vec<String>,
    },
    /// Ignoring a side condition of the rules.
    Without {
        /// The ignored condition.
        condition: Condition,
    },
}

/// A change with its predicted effect.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Alternative {
    /// The change.
    #[serde(flatten)]
    pub change: Change,
    /// The predicted throughput of the best plan with the change, in units of workload per second. If no plan gains
    /// [`GAIN_TOLD_MIN`], it is at least the throughput without the change.
    pub throughput_per_s: f64,
    /// The factor by which the objective improves: that of the throughput, or the inverse of that of the latency, the machines or the price.
    ///
    /// A fact about rates makes no machine faster, so the
    /// factor by which it also changes the estimate of the source program is divided out.
    pub gain: f64,
    /// The other figures of that plan. They are left out if only its throughput was predicted.
    #[serde(flatten)]
    pub effect: Option<Effect>,
}

/// The predictions for the best plan with a change.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Effect {
    /// The number of machines.
    pub machines: u64,
    /// The median latency.
    pub latency_ns_p50: f64,
    /// The price of machines and traffic in US dollars per hour, or `None` if the target defines no prices.
    pub price_per_hour: Option<f64>,
}

impl Effect {
    /// Extracts the figures of an estimate.
    pub fn of(&Estimate { machines, latency_ns_p50, price_per_hour, .. }: &Estimate) -> Self {
        Self { machines, latency_ns_p50, price_per_hour }
    }
}

/// Plans with `change` for the objective of the goal, and compares the result with the `base` plan.
///
/// A colocation is reduced to the locations that this plan fuses. Returns `None` if no plan can be better.
pub(crate) fn planned(inputs: Inputs<'_>, mut change: Change, base: &Estimate) -> Option<Alternative> {
    let mut changed = Changed::of(inputs, &change);
    match changed.goal.objective {
        Objective::Throughput => {}
        // No plan shortens the wait for distant members.
        Objective::Latency => {
            let paths = inputs.profile.trace.iter().flat_map(|trace| &trace.run.paths);
            let waited_ns = paths.map(|it| it.waited_us_p50).max().unwrap_or(0) as f64 * 1e3;
            (base.latency_ns_p50 >= waited_ns * GAIN_TOLD_MIN).then_some(())?;
        }
        Objective::Machines | Objective::Price => {
            changed.goal.machines_max = Some(u32::try_from(base.machines.checked_sub(1)?).ok().filter(|it| *it > 0)?);
        }
    }
    let Changed { program, target, goal, .. } = &changed;
    let must_fuse = matches!(change, Change::Colocate { .. });
    let found = Planner::new(Inputs { program, target, goal, ..inputs }).ok()??.unchecked_plan(must_fuse).ok()?;
    if let Change::Colocate { locations } = &mut change {
        let groups = found.plan.fused_roots();
        let largest = groups.iter().max_by_key(|group| group.len())?;
        let names = Vec::from_iter(largest.iter().map(|at| found.plan.location(*at).name.clone()));
        let is_narrowed = names.len() < locations.len();
        *locations = names;
        if is_narrowed && groups.len() > 1 {
            return planned(inputs, change, base);
        }
    }
    let cost = |it: &Estimate| match goal.objective {
        Objective::Throughput => 1.0 / it.throughput_per_s,
        Objective::Latency => it.mean_latency_ns(),
        Objective::Machines => it.machines as f64,
        Objective::Price => it.price_per_hour.unwrap_or(it.machines as f64),
    };
    let gain = cost(base) / cost(&found.after);
    Some(Alternative {
        change,
        throughput_per_s: found.after.throughput_per_s,
        gain,
        effect: Some(Effect::of(&found.after)),
    })
}

/// Returns the colocation of all processes and clusters, unless the program or the goal has decided about each pair.
pub(crate) fn colocation_of_all(program: &Program, goal: &Goal) -> Option<Change> {
    let is_new = |change: &Change| match change {
        Change::Colocate { locations } => {
            !goal.colocate.iter().any(|group| locations.iter().all(|it| group.contains(it)))
        }
        _ => false,
    };
    let locations = program.root_locations().map(|at| program.location(at).name.clone()).collect();
    colocations(program).iter().any(is_new).then_some(Change::Colocate { locations })
}

/// Lists the changes of the program, the goal and the budget that might increase throughput.
pub fn changes(program: &Program, goal: &Goal, machines_max: u32) -> Vec<Change> {
    [settings(goal, machines_max), statements(program), colocations(program)].concat()
}

/// Lists the [`changes`] of the goal and the budget.
pub fn settings(goal: &Goal, machines_max: u32) -> Vec<Change> {
    let mut changes = vec![Change::Machines { machines_max: machines_max.saturating_mul(2) }];
    if goal.flush == Flush::Each {
        changes.push(Change::FlushTurn);
    }
    if goal.latency_ns_max.is_some() {
        changes.push(Change::AnyLatency);
    }
    changes
}

/// Lists the pairs of locations that the program neither colocates nor separates, as [`changes`].
pub fn colocations(program: &Program) -> Vec<Change> {
    let mut changes = Vec::new();
    let places = Vec::from_iter(program.root_locations());
    let allowed = program.groups(AffinityKind::Colocate);
    for (position, one) in places.iter().enumerate() {
        for other in &places[position + 1..] {
            let both = |group: &Vec<_>| group.contains(one) && group.contains(other);
            let is_decided = allowed.iter().any(both) || are_separated(program, *one, *other);
            if !is_decided && program.rejoin_alike(*one, *other) {
                let locations = [one, other].map(|id| program.location(*id).name.clone()).to_vec();
                changes.push(Change::Colocate { locations });
            }
        }
    }
    changes
}

/// Lists the declarations that the author could add to single streams: facts, and `unordered()` where no consumer needs the
/// order. Only the author can know whether they are true.
pub fn statements(program: &Program) -> Vec<Change> {
    let inference = Inference::default();
    let streams = inference.of(program, |streams, _, _| streams);
    let orders = unneeded_orders(program, &inference, &streams).into_iter().chain(sender_orders(program, &streams));
    facts(program).into_iter().chain(orders.map(|operator| Change::Unordered { operator })).collect()
}

/// Lists the requests of clients that enter a tick with a `cross_singleton` in the order of each sender. That order can prevent a barrier.
fn sender_orders(program: &Program, streams: &[Stream]) -> Vec<OperatorId> {
    let (op, tick) = (|id: OperatorId| &program.operator(id).op, |id: OperatorId| streams[id.index()].group());
    let input = |id: &OperatorId| program.operator(*id).inputs.first().copied();
    let keeps_order = |id: OperatorId| *op(id) != Op::Unordered && matches!(op(id).kind(), Kind::Stateless | Kind::Hop);
    let is_request = |id: &OperatorId| {
        let mut path = std::iter::successors(Some(*id), input).take(streams.len());
        streams[id.index()].order == Order::None
            && path.find(|id| !keeps_order(*id)).is_some_and(|first| matches!(op(first), Op::Input { .. }))
    };
    let readers = program.operator_ids().filter(|id| *op(*id) == Op::CrossSingleton && tick(*id).is_some());
    let entering =
        |reader| std::iter::successors(Some(reader), input).take(streams.len()).find(|id| tick(*id).is_none());
    Vec::from_iter(readers.filter_map(entering).filter(is_request).collect::<BTreeSet<_>>())
}

/// Lists the [`statements`] that are facts. Unlike orders, they are found without checking the program again.
pub fn facts(program: &Program) -> Vec<Change> {
    let mut changes = Vec::new();
    for id in program.operator_ids() {
        let operator = program.operator(id);
        let input = operator.inputs.first().map(|input| &program.operator(*input).op);
        if let (Kind::Hop, Some(Op::Input { port, .. }), false) = (operator.op.kind(), input, program.is_routed(id)) {
            changes.push(Change::Routed { operator: id, port: port.clone() });
        }
    }
    changes.extend(unbalanced_demuxes(program).map(|operator| Change::Balanced { operator }));
    changes
}

/// Lists the operators whose output order can be discarded, taking only the first on each path.
///
/// An order can be discarded if the program still has no errors, and no log that a location recovers from depends on it.
fn unneeded_orders(program: &Program, inference: &Inference, streams: &[Stream]) -> Vec<OperatorId> {
    let ordered = |id: &OperatorId| {
        let stream = &streams[id.index()];
        stream.order == Order::Total && stream.shape == Shape::Collection && stream.group().is_none()
    };
    let ordered: Vec<OperatorId> = program.operator_ids().filter(ordered).collect();
    if ordered.len() > ORDERS_MAX {
        return Vec::new();
    }
    let consumers = program.consumers();
    let is_needless = |id: &OperatorId| {
        let mut without = program.clone();
        insert_unordered(&mut without, *id);
        let has_errors = || inference.of(&without, |_, found, _| found.iter().any(Diagnostic::is_error));
        consumers[id.index()].iter().any(|reader| program.operator(*reader).op != Op::Unordered)
            && !feeds_recovered_log(program, &consumers, *id)
            && !has_errors()
    };
    let needless: Vec<OperatorId> = ordered.into_iter().filter(is_needless).collect();
    let creates_order = |id: &OperatorId| {
        let operator = program.operator(*id);
        let is_first = !operator.inputs.iter().any(|input| needless.contains(input));
        is_first && !matches!(operator.op.kind(), Kind::Source | Kind::Sink | Kind::Hop)
    };
    needless.iter().copied().filter(creates_order).collect()
}

/// Returns whether `operator` feeds a log that some location recovers from.
fn feeds_recovered_log(program: &Program, consumers: &[Vec<OperatorId>], operator: OperatorId) -> bool {
    let is_recovered = |log: &str| {
        program.operators.iter().any(|operator| operator.op.recovers().is_some_and(|(known, _)| known == log))
    };
    let mut behind = reached([operator], |id| consumers[id.index()].iter().copied()).into_iter();
    behind.any(|id| matches!(&program.operator(id).op, Op::PersistTo { log } if is_recovered(log)))
}

/// Inserts `unordered()` after `operator`.
fn insert_unordered(program: &mut Program, operator: OperatorId) {
    let forgotten = OperatorId::new(program.operators.len());
    for reader in &mut program.operators {
        reader.inputs.iter_mut().filter(|input| **input == operator).for_each(|input| *input = forgotten);
    }
    program.operators.push(Operator::new(Op::Unordered, vec![operator]));
}

/// Lists one change for each side condition of the rules. The author's permission to fuse is omitted, because [`colocations`] covers it.
pub fn laws() -> Vec<Change> {
    let laws = Condition::ALL.into_iter().filter(|condition| *condition != Condition::AuthorAllowsFusion);
    let guarantees = Condition::DELIVERY.into_iter().chain(Condition::ATOMICITY).chain([Condition::RequestsFirst]);
    laws.chain(guarantees).map(|condition| Change::Without { condition }).collect()
}

/// Predicts the throughput of planning with `change`. `base_per_s` is the throughput without it.
///
/// # Errors
/// Fails if the changed program has no plan that meets the changed goal.
pub fn alternative(inputs: Inputs<'_>, change: Change, base_per_s: f64) -> Result<Alternative, Failure> {
    let Changed { program, target, goal, conditions } = &Changed::of(inputs, &change);
    let as_written = |program: &Program| {
        let streams = suki_ir::infer(program).0;
        estimate(program, &streams, &Vocabulary::of(program), inputs.profile, target, goal.flush).throughput_per_s
    };
    let base_per_s = if change.is_about_rates() {
        base_per_s * as_written(program) / as_written(inputs.program)
    } else {
        base_per_s
    };
    let inputs = Inputs { program, target, goal, ..inputs };
    let found_per_s = if *conditions != Conditions::all() {
        throughputs_under(inputs, &[*conditions], base_per_s)?[0]
    } else if let Some(planner) = Planner::new(inputs)? {
        let names = if let Change::Colocate { locations } = &change { locations.as_slice() } else { &[] };
        let fused = Vec::from_iter(names.iter().filter_map(|name| program.location_named(name)));
        planner.throughput_per_s(&fused, base_per_s * GAIN_TOLD_MIN)?
    } else {
        optimize(inputs, &mut |_| Ok(()))?.0.after.throughput_per_s
    };
    let throughput_per_s = found_per_s.max(base_per_s);
    Ok(Alternative { change, throughput_per_s, gain: throughput_per_s / base_per_s, effect: None })
}

/// Predicts the throughput under each of the `lifted` conditions, or `base_per_s` where it would not gain. The program is read once.
///
/// # Errors
/// Fails if the program has no plan that meets the goal.
pub(crate) fn throughputs_under(
    inputs: Inputs<'_>,
    lifted: &[Conditions],
    base_per_s: f64,
) -> Result<Vec<f64>, Failure> {
    let Some(planner) = Planner::new(inputs)? else { return Ok(vec![base_per_s; lifted.len()]) };
    let found = planner.throughputs_under(lifted, base_per_s * GAIN_TOLD_MIN)?;
    Ok(found.into_iter().map(|per_s| per_s.unwrap_or(base_per_s)).collect())
}

impl Change {
    /// Returns whether the change declares a fact about the rates of streams.
    fn is_about_rates(&self) -> bool {
        match self {
            Change::Balanced { .. } => true,
            Change::Together { changes } => changes.iter().any(Change::is_about_rates),
            _ => false,
        }
    }
}

/// The inputs of the optimizer after a change.
struct Changed {
    program: Program,
    target: Target,
    goal: Goal,
    conditions: Conditions,
}

impl Changed {
    fn of(inputs: Inputs<'_>, change: &Change) -> Self {
        let mut changed = Changed {
            program: inputs.program.clone(),
            target: inputs.target.clone(),
            goal: inputs.goal.clone(),
            conditions: Conditions::all(),
        };
        changed.apply(change);
        changed
    }

    fn apply(&mut self, change: &Change) {
        match change {
            Change::Machines { machines_max } => {
                self.goal.machines_max = Some(*machines_max);
                self.target.machines_max = None;
            }
            Change::FlushTurn => self.goal.flush = Flush::Turn,
            Change::AnyLatency => self.goal.latency_ns_max = None,
            Change::Prove => self.goal.prove = true,
            Change::Routed { operator, .. } => {
                self.program.operators[operator.index()].facts.retain(|fact| *fact != Fact::FixedAddress);
            }
            Change::Balanced { operator } => self.program.operators[operator.index()].facts.push(Fact::Balanced),
            Change::Unordered { operator } => insert_unordered(&mut self.program, *operator),
            Change::Together { changes } => changes.iter().for_each(|change| self.apply(change)),
            Change::Colocate { locations } => self.goal.colocate.push(locations.clone()),
            Change::Without { condition } => self.conditions = self.conditions.without(*condition),
        }
    }
}
