//! The execution of epochs and loops (*scopes*), which `suki_runtime::staged` drives.
//!
//! The operators of a scope are divided into *stages*: each channel and each inner loop leads from one stage to the next. They are
//! then lowered to operators that the back ends have anyway. Those that can handle one element at a time, including aggregates, run
//! outside ticks as elements arrive. The others form one local tick for each stage and location, which runs when the stage closes.

mod assign;
mod ends;
mod held;
mod identity;
mod lower;
mod schedule;
#[cfg(test)]
mod tests;

pub(crate) use lower::lower;
pub use schedule::{ControlChannel, ControlTimer, Schedule};

use crate::PhysicalPlan;
use assign::Assignment;
use std::collections::BTreeMap;
use suki_ir::dataflow::Dataflow;
use suki_ir::scope::Gaps;
use suki_ir::{Kind, LocationId, Op, OperatorId, Program, Stream, TickId};

/// The relation between a program with scopes and its lowered form, which has the same operator ids and further ones.
#[derive(Clone, Debug)]
pub struct Stages {
    /// The program before lowering.
    written: Program,
    assignment: Assignment,
    /// By operator: a written one with the same element type.
    origins: Vec<OperatorId>,
    /// The tick for each scope, stage and location that needs one.
    ticks: BTreeMap<(TickId, usize, LocationId), TickId>,
    ends: ends::Ends,
    identities: identity::Identities,
    /// By scope of `windows`.
    gaps: BTreeMap<TickId, Gaps>,
    /// By operator with `#[split]`: its counterpart at the root process or at the partitions.
    splits: BTreeMap<OperatorId, OperatorId>,
}

/// The end of a program that has epochs and no clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    /// All of its sources are finite.
    ByItself,
    /// It runs until it is stopped.
    OnSignal,
}

impl Ending {
    /// Returns the end of a checked program. There is none for a program that a workload drives, or that serves clients.
    pub fn of(program: &Program) -> Option<Self> {
        let has_ports = program.operators.iter().any(|it| matches!(it.op, Op::Input { .. } | Op::Output { .. }));
        let is_finite = || suki_ir::scope::is_finite(program, &suki_ir::infer(program).0);
        (program.has_scopes() && !has_ports).then(|| if is_finite() { Ending::ByItself } else { Ending::OnSignal })
    }

    /// Returns whether a checked program ends by itself or has a `whole`, so that no later epoch can start with another version.
    pub fn runs_once(program: &Program) -> bool {
        program.scopes().any(|scope| program.tick_kind(scope) == suki_ir::TickKind::Whole)
            || Self::of(program) == Some(Ending::ByItself)
    }
}

/// The result of lowering.
pub(crate) struct Lowered {
    pub program: Program,
    pub streams: Vec<Stream>,
    pub dataflow: Dataflow,
    pub stages: Stages,
}

impl Stages {
    /// Returns the program before lowering.
    pub fn written(&self) -> &Program {
        &self.written
    }

    /// Returns a written operator with the same element type as `id`. A written operator is its own origin.
    pub fn origin(&self, id: OperatorId) -> OperatorId {
        self.origins[id.index()]
    }

    /// Returns the semantic hash of a stream in a scope, which is the same in all plans.
    pub(crate) fn meaning(&self, id: OperatorId) -> u64 {
        self.identities.get(&self.written, self.origin(id))
    }
}

impl PhysicalPlan {
    /// Returns the program as it is written. It differs from [`program`](Self::program) only if it has scopes.
    pub fn written(&self) -> &Program {
        self.stages.as_ref().map_or(&self.program, |stages| &stages.written)
    }

    /// Returns whether the program ends by itself.
    pub fn is_finite(&self) -> bool {
        Ending::of(self.written()) == Some(Ending::ByItself)
    }

    /// Returns the innermost scope of a stream.
    pub fn scope(&self, id: OperatorId) -> Option<TickId> {
        self.streams[id.index()].scope
    }

    /// Returns whether a tick belongs to a stage. Such a tick runs only when the runtime closes that stage.
    pub fn is_stage(&self, tick: TickId) -> bool {
        tick.index() >= self.written().ticks.len()
    }

    /// Returns whether an operator is a queue in front of an epoch, which the runtime drains.
    pub fn enters_epoch(&self, id: OperatorId) -> bool {
        suki_ir::scope::entered(self.op(id)).is_some_and(|tick| self.program.tick_kind(tick).is_epoch())
    }

    /// Returns whether an operator is a `window` at partitions, whose watermark is at the clock.
    pub fn is_split_window(&self, id: OperatorId) -> bool {
        matches!(self.op(id), Op::Window { .. }) && suki_ir::scope::split::source(self.written(), id).is_some()
    }

    /// Returns the split windows whose watermarks are at a location.
    pub fn split_windows_of(&self, clock: LocationId) -> impl Iterator<Item = OperatorId> + '_ {
        self.order().filter(move |id| self.is_split_window(*id) && self.program.root_of(self.at(*id)) == clock)
    }

    /// Returns whether an operator is a `read_from` at partitions. It has no state, because the root process has its position.
    pub fn is_parser(&self, id: OperatorId) -> bool {
        matches!(self.op(id), Op::Read { .. }) && self.stages.as_ref().is_some_and(|it| it.splits.contains_key(&id))
    }

    /// Returns the operator whose name the state of `id` has in snapshots. A split file saves its position as the written `read_from`.
    pub fn saved_as(&self, id: OperatorId) -> OperatorId {
        self.stages.as_ref().filter(|_| matches!(self.op(id), Op::Read { .. })).map_or(id, |it| it.origin(id))
    }

    /// Returns whether an operator is a `defer_tick` or `next_round` of a scope.
    ///
    /// Its input is outside ticks. The elements wait until the scope advances, and are then available in the operator's tick.
    pub fn is_carried(&self, id: OperatorId) -> bool {
        matches!(self.op(id), Op::DeferTick { .. }) && self.scope(id).is_some()
    }

    /// Returns whether an operator outside ticks starts again from its initial state in each epoch or round.
    pub fn is_reset_each_time(&self, id: OperatorId) -> bool {
        let forgets = self.op(id).kind() == Kind::Aggregate || *self.op(id) == Op::Unique;
        forgets && self.scope(id).is_some() && self.clock(id).is_none()
    }

    /// Returns whether an operator has its initial state between two epochs, so that a migration leaves it out.
    pub fn is_per_epoch(&self, id: OperatorId) -> bool {
        let is_buffer =
            matches!(self.op(id), Op::Batch(_) | Op::Write(_) | Op::Number { .. }) && !self.enters_epoch(id);
        self.scope(id)
            .is_some_and(|scope| is_buffer || self.is_reset_each_time(id) || !self.program.tick_kind(scope).is_epoch())
    }

    /// Returns whether the elements of a channel travel in runs, between which there can be markers.
    pub fn has_runs(&self, id: OperatorId) -> bool {
        self.scope(id).is_some() || self.stages.as_ref().is_some_and(|stages| stages.ends.awaited.contains(&id))
    }

    /// Returns whether an operator discards its results in some empty windows. See [`Gaps::queries`].
    pub fn can_be_muted(&self, id: OperatorId) -> bool {
        self.stages
            .iter()
            .flat_map(|it| it.gaps.values())
            .flat_map(|gaps| &gaps.queries)
            .any(|query| query.output == id)
    }

    /// Returns whether an operator is one of the [`Gaps::carriers`], whose contents the runtime compares between windows.
    pub fn is_carrier(&self, id: OperatorId) -> bool {
        self.stages.iter().flat_map(|it| it.gaps.values()).any(|gaps| gaps.carriers.contains(&id))
    }

    /// Returns whether the state of an operator is dropped when its scope ends.
    pub fn is_dropped_with_scope(&self, id: OperatorId) -> bool {
        self.scope(id).is_some() && !self.enters_epoch(id) && !matches!(self.op(id), Op::Write(_))
    }
}
