//! Hops and moves: what changes places.

use super::Placing;
use crate::encode::{is_lossy, may_lose};
use suki_certificate::Distribution;
use suki_ir::{Closure, Fact, Kind, LocationKind, Op, OperatorId, Order, Shape};

impl Placing<'_> {
    /// The row of a hop or move.
    pub(super) fn edge(&self, id: OperatorId) -> Result<(), String> {
        let input = self.inputs(id)[0];
        if *self.distribution(input) == Distribution::Replicated {
            return Err("every partition would send every element".into());
        }
        if self.op(id).kind() == Kind::Move {
            self.within_domain(id, input)?;
        }
        self.lossy(id)?;
        self.synced(id, input)?;
        self.order_across(id, input)?;
        match self.op(id) {
            Op::Send { key: Some(key), .. }
            | Op::Broadcast { key: Some(key), .. }
            | Op::Demux { key: Some(key), .. } => {
                self.clients_do_not_change(id, input)?;
                self.spread_by(id, key)
            }
            Op::Exchange { key, .. } => self.spread_by(id, key),
            Op::Replicate { .. } => match self.distribution(id) {
                Distribution::Replicated | Distribution::One => Ok(()),
                _ => Err("the result is replicated to every partition".into()),
            },
            Op::Send { key: None, .. }
            | Op::Broadcast { key: None, .. }
            | Op::Demux { key: None, .. }
            | Op::Gather { .. } => match self.distribution(id) {
                Distribution::One => Ok(()),
                _ => Err("the target has more than one partition".into()),
            },
            _ => Err("it is neither a network operator nor an exchange".into()),
        }
    }

    /// What may be lost is sent by one hop, as in the source: two would lose different elements. Nothing else is lost.
    fn lossy(&self, id: OperatorId) -> Result<(), String> {
        let (plan, origin) = (self.view.program, self.view.variable(id));
        let is_said = is_lossy(plan, id);
        if is_said != origin.is_some_and(|origin| is_lossy(self.source, origin)) {
            return Err("it differs from the source in whether the channel is lossy".into());
        }
        let same = plan.operator_ids().filter(|other| self.view.variable(*other) == origin);
        if may_lose(plan, self.view.streams, id) && same.count() > 1 {
            return Err("a lossy channel is duplicated".into());
        }
        Ok(())
    }

    /// A hop from a lazy location waits for the disk if it does so in the source. Such a hop is lossy, so it names its origin.
    fn synced(&self, id: OperatorId, input: OperatorId) -> Result<(), String> {
        let plan = self.view.program;
        let is_lazy = plan.location(plan.root_of(self.stream(input).at)).wishes.lazy;
        if !is_lazy || self.op(id).kind() != Kind::Hop || plan.operator(id).facts.contains(&Fact::Synced) {
            return Ok(());
        }
        match self.view.variable(id) {
            Some(origin) if !self.source.operator(origin).facts.contains(&Fact::Synced) => Ok(()),
            Some(_) => Err("the source declares #[synced], but the plan does not".into()),
            None => Err("a network operator of a lazy location has no origin".into()),
        }
    }

    fn within_domain(&self, id: OperatorId, input: OperatorId) -> Result<(), String> {
        let domain = |id: OperatorId| self.view.program.root_of(self.stream(id).at);
        if domain(id) == domain(input) { Ok(()) } else { Err("an exchange must stay within its fault domain".into()) }
    }

    /// What several parts send has no order, except per key when each key is sent by one part.
    fn order_across(&self, id: OperatorId, input: OperatorId) -> Result<(), String> {
        if !self.is_split(self.stream(input).at) {
            return Ok(());
        }
        match self.stream(id).order {
            Order::None => Ok(()),
            _ if self.view.loses_order[id.index()] => Ok(()),
            _ => self.keeps_order(input, "several partitions send a stream that must arrive in order"),
        }
    }

    /// The parts of a helper get the elements whose key names them.
    pub(super) fn spread_by(&self, id: OperatorId, closure: &Closure) -> Result<(), String> {
        let key = match self.distribution(id) {
            Distribution::One => return Ok(()),
            Distribution::Hash(key) => key,
            _ => return Err("elements must go to the partition of their key".into()),
        };
        self.keys.computed_by(key, closure.text())?;
        // No operator that reads lattice values needs equal ones at the same partition.
        if self.stream(id).shape == Shape::Lattice { Ok(()) } else { self.keys.canonical(key) }
    }

    /// Clients route by a key what has no fixed address.
    fn clients_do_not_change(&self, id: OperatorId, input: OperatorId) -> Result<(), String> {
        let plan = self.view.program;
        if plan.location(self.stream(input).at).kind != LocationKind::External {
            return Ok(());
        }
        let target = self.op(id).target().map(|to| self.view.domains[to.index()]);
        let origin = self.view.origins[input.index()];
        let reads = |hop: &OperatorId| {
            let operator = self.source.operator(*hop);
            operator.op.target() == target && operator.inputs.first().copied() == origin
        };
        let mut hops = self.source.operator_ids().filter(reads).peekable();
        if hops.peek().is_some() && hops.all(|hop| self.source.is_routed(hop)) {
            return Ok(());
        }
        Err("clients must not change: the source declares #[fixed_address]".into())
    }
}
