//! Channels: their endpoints, their routes, and the facts that apply to their elements.

use crate::{PhysicalPlan, Role, role};
use std::collections::BTreeSet;
use suki_ir::check::transparency::listed;
use suki_ir::{Clause, Closure, Fact, Kind, LocationId, Op, OperatorId, dataflow};

/// The link of a network operator, an exchange or an output.
///
/// Its payload is the element of the operator's input, without the address of the receiver if it has one.
#[derive(Clone, Debug)]
pub struct Channel {
    /// The operator.
    pub id: OperatorId,
    /// Its number on the wire.
    pub number: u16,
    /// The name of its stream or port.
    pub name: String,
    /// The sending location.
    pub from: LocationId,
    /// The receiving location.
    pub to: LocationId,
    /// The roles of the sender and the receiver. All external locations have the role of [`PhysicalPlan::clients`].
    pub roles: [u16; 2],
    /// The choice of receivers.
    pub route: Route,
    /// The identity of the sender, if the receiver pairs each payload with it.
    pub tag: Option<Tag>,
    /// Whether it stays within a fault domain.
    pub is_exchange: bool,
    /// Whether both locations run in the same kind of process.
    pub is_within_process: bool,
    /// Whether it lies in an epoch or a loop. Its elements then travel in runs, which the runtime holds until their time has come.
    pub is_in_scope: bool,
    /// Whether elements may be dropped under load. The sessions of `#[rejoin]` clusters lose elements without this flag.
    pub is_lossy: bool,
    /// Whether elements wait for the next write to the same process.
    pub is_piggyback: bool,
    /// The types in the payload that are only declared transparent, as a list for the message of a failed round trip.
    pub declared_types: Option<String>,
}

/// The receivers of an element: each of the selected partitions of each of the selected members.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Route {
    /// The selected members.
    pub members: Members,
    /// The selected partitions.
    pub parts: Parts,
    /// Whether an element for the sending process bypasses the network. It arrives in the next turn.
    pub is_local: bool,
}

/// The members that receive an element.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Members {
    /// Member 0.
    First,
    /// Every member.
    All,
    /// The member or client whose address is the first component of the element.
    Addressed,
    /// The sending member.
    Same,
}

/// The partitions that receive an element.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Parts {
    /// Partition 0.
    First,
    /// Every partition.
    All,
    /// The partition that owns this key, which is computed from the element as it arrives, including its [`Tag`].
    ByKey(Closure),
}

/// The identity of a sender.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tag {
    /// A `MemberId`.
    Member,
    /// A `ClientId`.
    Client,
}

/// A `#[unique]` or `#[fd]` fact that the simulator checks on the elements of a channel.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Claim<'a> {
    /// The fact as it is written.
    pub text: String,
    /// Whether it holds for all senders together, rather than for each member.
    pub of_all: bool,
    /// The determining fields.
    pub determinant: &'a [String],
    /// The determined fields; none if the determinant is unique.
    pub dependent: Option<&'a [String]>,
}

impl Channel {
    pub(crate) fn of(
        plan: &PhysicalPlan,
        roles: &[Role],
        number: u16,
        id: OperatorId,
        declared: Option<&BTreeSet<String>>,
    ) -> Self {
        let (op, facts, from) = (plan.op(id), &plan.program.operator(id).facts, plan.from(id));
        let by_key = |key: &Option<Closure>| key.clone().map_or(Parts::First, Parts::ByKey);
        let (to, members, parts) = match op {
            Op::Send { to, key } => (*to, Members::First, by_key(key)),
            Op::Broadcast { to, key } => (*to, Members::All, by_key(key)),
            Op::Demux { to, key } => (*to, Members::Addressed, by_key(key)),
            Op::Output { to, .. } => (*to, Members::Addressed, Parts::First),
            Op::Exchange { to, key } => (*to, Members::Same, Parts::ByKey(key.clone())),
            Op::Gather { to } => (*to, Members::Same, Parts::First),
            Op::Replicate { to } => (*to, Members::Same, Parts::All),
            _ => unreachable!("`{}` has no channel", op.name()),
        };
        let [sender, receiver] = [from, to].map(|at| roles[at.index()].process);
        let (is_hop, is_within_process) = (op.kind() == Kind::Hop, sender.is_some() && sender == receiver);
        let (is_in_scope, has_runs) = (plan.scope(id).is_some(), plan.has_runs(id));
        let is_local = is_within_process && !has_runs && dataflow::hands_over_directly(&plan.program, op, from);
        Self {
            id,
            number,
            name: plan.label(id),
            from,
            to,
            roles: [from, to].map(|at| role(plan.clients().filter(|_| plan.is_external(at)).unwrap_or(at))),
            route: Route { is_local, members, parts },
            tag: plan.tag(from).filter(|_| is_hop),
            is_exchange: op.kind() == Kind::Move,
            is_within_process,
            is_in_scope,
            is_lossy: facts.contains(&Fact::Lossy),
            is_piggyback: facts.contains(&Fact::Piggyback) && !has_runs,
            declared_types: declared.map(listed),
        }
    }

    /// Returns the closure that computes the partitioning key, if the route has one.
    pub fn key(&self) -> Option<&Closure> {
        if let Parts::ByKey(key) = &self.route.parts { Some(key) } else { None }
    }
}

impl PhysicalPlan {
    /// Checks whether `id` is an output of events: one that no `answer` or `redirect` clause names. All gateways receive those.
    pub fn is_event(&self, id: OperatorId) -> bool {
        let Op::Output { port, .. } = self.op(id) else { return false };
        !self.program.clauses().any(|clause| {
            matches!(clause, Clause::Answer { output, .. } | Clause::Redirect { port: output, .. } if output == port)
        })
    }

    /// Returns the identity that elements from a location carry into another fault domain.
    pub fn tag(&self, from: LocationId) -> Option<Tag> {
        if self.is_external(from) { Some(Tag::Client) } else { self.is_cluster(from).then_some(Tag::Member) }
    }

    /// Returns by channel, including those of the [`schedule`](Self::schedule), whether a simulation must keep its order.
    pub fn fifo_channels(&self) -> Vec<bool> {
        let delivery = suki_ir::delivery::Delivery::of(&self.program, &self.streams);
        let is_ordered_output = |id| suki_ir::delivery::is_ordered_output(&self.program, &self.streams, id);
        // A marker must stay behind the elements of its channel.
        let is_fifo = |id| self.has_runs(id) || delivery.is_fifo(&self.streams, id) || is_ordered_output(id);
        let channels = self.topology.channels.iter().map(|channel| is_fifo(channel.id));
        channels.chain(self.schedule.channels.iter().map(|_| true)).collect()
    }
}

#[cfg(test)]
mod tests {
    use crate::PhysicalPlan;
    use crate::tests::parse;

    #[test]
    fn a_simulation_keeps_the_order_of_each_key_up_to_the_client() {
        let is_fifo = |workload: &str| {
            let plan = PhysicalPlan::of(&parse(&format!(
                r#"process p; external clients;
                clients.output("out", clients.input::<u64>("in").send(p).arrival_order().ordered_by(|x| x.0)); {workload}"#
            )));
            let output = plan.topology.channels.iter().position(|channel| plan.is_external(channel.to));
            plan.fifo_channels()[output.expect("it has an output")]
        };
        assert_eq!(["", r#"workload { observe("out", bag); }"#].map(is_fifo), [true, false]);
    }
}
