//! Barriers: the operators with which the partitions of a helper keep their copies of a shared state consistent.
//!
//! Each copy has a *version*. A partition applies a change at once, and sends a *signal* with its number and its new version to all
//! partitions. It holds back everything that it computes from that version until all of them have reached it. So once a client has
//! seen an effect of a change, no partition answers from an older state.
//!
//! A version either counts the rare events that one instance has put in order ([`Step::Begin`]), or is the shared state itself, a
//! maximum ([`Step::Raise`]). Barriers stand only in plans.
//!
//! If a rare event reads the state of all partitions, each one computes a partial result. Ordinary operators between the `scan` and its
//! [`Step::Hold`] then *gather* and merge the partial results of each version. See [`Gathered`].

use crate::{Op, Operator, OperatorId, Program, Ty};
use serde::{Deserialize, Serialize};

/// An operator of a barrier.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Step {
    /// `events.barrier_begin()`: a signal with the number of each event, from 1, before any other reader gets the event.
    Begin,
    /// `events.barrier_end()`: a signal with version 0, after all other readers have handled the event. After a `filter` of
    /// the events, it directly follows the begin instead, so the results of those events are not muted.
    End,
    /// `values.barrier_raise()`: a signal for each new maximum, before anything else leaves the tick of that value.
    Raise,
    /// `signals.barrier_version()`: the version of each signal.
    Version,
    /// `x.barrier_hold(signals)`: each element, once all partitions have signalled the newest version that was known at its arrival.
    Hold,
    /// `x.barrier_mute(signals)`: drops the elements between the begin and the end of an event, except at the first partition.
    Mute,
    /// `x.barrier_once()`: drops all elements, except at the first partition.
    Once,
}

impl Step {
    /// All steps.
    pub const ALL: [Step; 7] = [Step::Begin, Step::End, Step::Raise, Step::Version, Step::Hold, Step::Mute, Step::Once];

    /// Returns whether its results are elements of its first input.
    pub fn passes_elements(self) -> bool {
        matches!(self, Step::Hold | Step::Mute | Step::Once)
    }

    /// Returns the type of its results, for a first input of type `input`.
    pub fn element(self, input: Ty) -> Ty {
        match self {
            Step::Hold | Step::Mute | Step::Once => input,
            Step::Begin | Step::End | Step::Raise => Ty::Tuple(vec![Ty::path("u32"), Ty::path("u64")]),
            Step::Version => Ty::path("u64"),
        }
    }
}

/// The role of an operator in a plan with barriers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// It belongs to no barrier.
    Ordinary,
    /// It belongs to a barrier, and stands for its first input.
    Inline,
    /// It only computes or carries signals or partial results.
    Signal,
}

/// Returns whether a program has a barrier.
pub fn has_barrier(program: &Program) -> bool {
    program.operators.iter().any(|operator| matches!(operator.op, Op::Barrier(_)))
}

/// The operators between a `scan` and the [`Step::Hold`] of a barrier that gathers partial results.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Gathered([OperatorId; 7]);

impl Gathered {
    /// Finds these operators before `hold`. Only the certificate checker validates their closures and their other inputs.
    pub fn before(plan: &Program, hold: OperatorId) -> Option<Self> {
        let mut id = Some(hold).filter(|id| plan.operator(*id).op == Op::Barrier(Step::Hold))?;
        let mut path = [hold; 7];
        let names = ["union", "filter_map", "scan", "arrival_order", "union", "map", "scan"];
        for (slot, name) in path.iter_mut().zip(names) {
            id = plan.operator(id).inputs.first().copied().filter(|input| plan.operator(*input).op.name() == name)?;
            *slot = id;
        }
        Some(Gathered(path))
    }

    /// Lists the gathering barriers of a plan.
    pub fn all(plan: &Program) -> impl Iterator<Item = Self> {
        plan.operator_ids().filter_map(|id| Self::before(plan, id))
    }

    /// Returns the `scan` of the program.
    pub fn scan(self) -> OperatorId {
        self.0[6]
    }

    /// Returns the `arrival_order` of the results and the marks around each rare event. It chooses nothing, because one step of a
    /// partition makes all of them.
    pub fn order(self) -> OperatorId {
        self.0[3]
    }

    fn assign_roles(self, plan: &Program, roles: &mut [Role]) {
        let inline = &self.0[..6];
        inline.iter().for_each(|id| roles[id.index()] = Role::Inline);
        let mut open = Vec::from_iter(inline.iter().flat_map(|id| plan.operator(*id).inputs.iter().skip(1)));
        while let Some(id) = open.pop() {
            let Operator { op, inputs, .. } = plan.operator(*id);
            if roles[id.index()] == Role::Ordinary && !matches!(op, Op::Replicate { .. }) {
                roles[id.index()] = Role::Signal;
                open.extend(inputs);
            }
        }
    }
}

/// Returns the role of each operator.
pub fn roles(plan: &Program) -> Vec<Role> {
    let mut roles = vec![Role::Ordinary; plan.operators.len()];
    let input = |id: OperatorId, op: fn(&Op) -> bool| {
        plan.operator(id).inputs.first().copied().filter(|input| op(&plan.operator(*input).op))
    };
    Gathered::all(plan).for_each(|gathered| gathered.assign_roles(plan, &mut roles));
    let mut open = Vec::new();
    for id in plan.operator_ids() {
        let Op::Barrier(step) = plan.operator(id).op else { continue };
        roles[id.index()] = if step.passes_elements() { Role::Inline } else { Role::Signal };
        open.extend((!step.passes_elements()).then_some(id));
        let copies = input(id, |op| matches!(op, Op::Replicate { .. })).filter(|_| step == Step::Begin);
        if let Some(sequencer) = copies.and_then(|copies| input(copies, |op| *op == Op::ArrivalOrder)) {
            roles[sequencer.index()] = Role::Inline;
        }
        if let Some(filter) = input(id, |op| matches!(op, Op::Filter(_))).filter(|_| step == Step::End) {
            roles[filter.index()] = Role::Signal;
        }
        if let Some(exit) = input(id, |op| *op == Op::AllTicks).filter(|_| step == Step::Raise) {
            roles[exit.index()] = Role::Signal;
        }
    }
    let readers = if open.is_empty() { Vec::new() } else { plan.consumers() };
    while let Some(id) = open.pop() {
        for reader in &readers[id.index()] {
            let Operator { op, inputs, .. } = plan.operator(*reader);
            if roles[reader.index()] != Role::Signal && matches!(op, Op::Union | Op::Replicate { .. } | Op::Batch(_)) {
                let is_signal = inputs.iter().all(|input| roles[input.index()] == Role::Signal);
                roles[reader.index()] = if is_signal { Role::Signal } else { Role::Inline };
                open.extend(is_signal.then_some(*reader));
            }
        }
    }
    roles
}

/// Removes all barriers from a plan. Also returns, for each remaining operator, its ID in `plan`.
///
/// Returns `None` if an operator outside the barriers reads signals.
pub fn remove(plan: &Program) -> Option<(Program, Vec<OperatorId>)> {
    let roles = roles(plan);
    let kept: Vec<OperatorId> = plan.operator_ids().filter(|id| roles[id.index()] == Role::Ordinary).collect();
    let renumbered = |id: &OperatorId| {
        let before = |id: &OperatorId| plan.operator(*id).inputs.first().copied();
        let mut chain = std::iter::successors(Some(*id), before).take(roles.len());
        kept.binary_search(&chain.find(|id| roles[id.index()] != Role::Inline)?).ok().map(OperatorId::new)
    };
    let operator = |id: &OperatorId| {
        let operator = plan.operator(*id);
        Some(Operator { inputs: operator.inputs.iter().map(renumbered).collect::<Option<_>>()?, ..operator.clone() })
    };
    let operators = kept.iter().map(operator).collect::<Option<_>>()?;
    Some((Program { operators, ..plan.clone() }, kept))
}

/// Returns the key by which the readers of a stream are sorted: a barrier sees an event before and after all other readers.
pub fn reader_rank(reader: &Op) -> i8 {
    i8::from(*reader == Op::Barrier(Step::End)) - i8::from(*reader == Op::Barrier(Step::Begin))
}

/// Refines [`reader_rank`]: a filter before a [`Step::End`] comes directly after the begin.
pub fn rank(program: &Program, reader: OperatorId) -> i8 {
    let Operator { op, inputs, .. } = program.operator(reader);
    let reads_events = matches!(op, Op::Filter(_)) && inputs.iter().any(|input| is_announcement(program, *input));
    if reads_events && is_read_by(program, reader, |step| step == Step::End) { -1 } else { 2 * reader_rank(op) }
}

/// Returns whether one of the readers of a stream is a barrier operator that satisfies `is`.
fn is_read_by(program: &Program, id: OperatorId, is: impl Fn(Step) -> bool) -> bool {
    let mut readers = program.operators.iter().filter(|reader| reader.inputs.first() == Some(&id));
    readers.any(|reader| matches!(reader.op, Op::Barrier(step) if is(step)))
}

/// Returns whether a stream carries the rare events of a barrier to all partitions.
pub fn is_announcement(program: &Program, id: OperatorId) -> bool {
    matches!(program.operator(id).op, Op::Replicate { .. }) && is_read_by(program, id, |step| step == Step::Begin)
}

/// Returns whether an `all_ticks` yields the version of a barrier. It must leave its tick before the other streams.
pub fn leaves_first(program: &Program, exit: OperatorId) -> bool {
    is_read_by(program, exit, |step| step == Step::Raise)
}

/// Returns whether an operator is a `max` of which a barrier gives each partition the whole value.
pub(crate) fn is_shared_maximum(program: &Program, id: OperatorId) -> bool {
    program.operator(id).op == Op::Max
        && program.operator_ids().any(|exit| program.operator(exit).inputs == [id] && leaves_first(program, exit))
}

/// Returns whether a `scan` runs behind a barrier, so that its steps may change values that all partitions share.
pub fn is_behind_barrier(program: &Program, scan: OperatorId) -> bool {
    is_read_by(program, scan, Step::passes_elements) || Gathered::all(program).any(|it| it.scan() == scan)
}
