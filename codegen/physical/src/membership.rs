//! The `#[rejoin]` clusters of a plan, and the locations that exchange membership events with the runtime.

use crate::{PhysicalPlan, role};
use std::collections::BTreeSet;
use suki_ir::{LocationId, Op, OperatorId};

/// The contents of the runtime's `rejoin::Layout`. All lists are empty in a plan without `#[rejoin]`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Membership {
    /// The clusters.
    pub clusters: Vec<Cluster>,
    /// The role of each observer, with that of the cluster whose changes it receives.
    pub observers: Vec<(u16, u16)>,
    /// The roles that report completed versions.
    pub reporters: Vec<u16>,
    /// The numbers of the channels that their lazy receivers log.
    pub logged: Vec<u16>,
    /// The numbers of the channels that wait for the log of their lazy senders.
    pub synced: Vec<u16>,
}

/// A `#[rejoin]` cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cluster {
    /// Its role.
    pub role: u16,
    /// The number of members with which it is created.
    pub founders: u32,
    /// Whether its members have disks.
    pub is_durable: bool,
    /// Whether they sync their logs in the background.
    pub is_lazy: bool,
}

impl PhysicalPlan {
    /// Returns the `#[rejoin]` clusters and their uses.
    pub fn membership(&self) -> Membership {
        let program = &self.program;
        if !program.has_rejoin() {
            return Membership::default();
        }
        let clusters = program.location_ids().filter(|at| program.location(*at).wishes.rejoin).map(|at| Cluster {
            role: role(at),
            founders: program.members(at),
            is_durable: program.is_durable(at),
            is_lazy: program.is_lazy(at),
        });
        let observers = self.order().filter_map(|id| Some((role(self.at(id)), role(self.observed(id)?))));
        let reporters = self.order().filter(|id| *self.op(*id) == Op::Ready).map(|id| role(self.at(id)));
        let channels = || self.topology.channels.iter();
        Membership {
            clusters: clusters.collect(),
            observers: observers.collect::<BTreeSet<_>>().into_iter().collect(),
            reporters: reporters.collect::<BTreeSet<_>>().into_iter().collect(),
            logged: channels().filter(|it| self.durability.is_logged(it.id)).map(|it| it.number).collect(),
            synced: channels().filter(|it| self.durability.is_synced(it.id)).map(|it| it.number).collect(),
        }
    }

    /// Returns the `#[rejoin]` cluster whose changes an operator receives.
    pub fn observed(&self, id: OperatorId) -> Option<LocationId> {
        self.program.observed(self.op(id)).filter(|cluster| self.program.rejoins(*cluster))
    }

    /// Returns whether an operator's state is left out of snapshots, and reset after a replay.
    ///
    /// A lazy location restores only `scan` and lattices. Other operators that are not volatile can hold only a cursor, or a copy of
    /// volatile elements.
    pub fn is_transient(&self, id: OperatorId) -> bool {
        let is_restorable = matches!(self.op(id), Op::Scan { .. } | Op::Merge | Op::Snapshot(_));
        self.program.is_lazy(self.at(id)) && (self.durability.is_volatile(id) || !is_restorable)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lazy_cluster_logs_writes_and_syncs_votes() {
        let (program, errors) = suki_ir::parse(
            "process front; #[rejoin] #[slots(5)] #[durable(lazy)] cluster nodes[3]; external clients;
            let asked = clients.input::<u64>(\"in\").send(front);
            let writes = asked.round_robin(nodes);
            #[volatile] let reads = asked.broadcast(nodes);
            let stored = writes.union(reads).arrival_order().scan(|| 0u64, |_, x, out| out.push(x));
            #[synced] let votes = stored.broadcast(nodes);
            #[volatile] let counted = votes.map(|(_, x)| x).unique();
            let _ready = nodes.members(nodes).map(|_| 0u64).ready();
            clients.output(\"out\", counted);",
        );
        assert_eq!(errors, []);
        let plan = PhysicalPlan::of(&program);
        let named = |name: &str| plan.order().find(|id| program.operator(*id).name.as_deref() == Some(name)).unwrap();
        let channel = |name: &str| plan.topology.channel(named(name));
        let expected = Membership {
            clusters: vec![Cluster { role: 1, founders: 3, is_durable: true, is_lazy: true }],
            observers: vec![(0, 1), (1, 1)],
            reporters: vec![1],
            logged: vec![channel("writes").number],
            synced: vec![channel("votes").number],
        };
        assert_eq!(plan.membership(), expected);
        assert_eq!(["stored", "counted"].map(|name| plan.is_transient(named(name))), [false, true]);
        // The runtime must see a member's own vote to delay it, and must not drop elements without reporting a change.
        assert!(!channel("votes").route.is_local && !channel("votes").is_lossy);
        assert_eq!(plan.topology.processes[1].members, 5);
    }
}
