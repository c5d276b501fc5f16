//! Piggybacking: messages that share the write of another message to the same process.

use crate::Rates;
use crate::limits::PIGGYBACK_RATE_MIN;
use crate::role::Roles;
use suki_ir::{Kind, LocationId, OperatorId, Program, Stream};

/// The messages that one network operator sends between two roles.
struct Traffic {
    id: OperatorId,
    /// The sending and the receiving role.
    ends: (usize, usize),
    /// The numbers of processes that send and that receive. They are the first processes of each role.
    reach: (u32, u32),
    /// The rate of messages from one sender to one receiver.
    rate: f64,
}

impl Traffic {
    /// Returns whether `other` connects all the processes that this traffic connects, at least as often.
    fn can_piggyback_on(&self, other: &Traffic) -> bool {
        let reaches = other.reach.0 >= self.reach.0 && other.reach.1 >= self.reach.1;
        // If the rates are equal, the earlier operator pays for the writes.
        let is_first = (other.rate, self.id) > (self.rate, other.id);
        self.ends == other.ends && reaches && is_first
    }
}

/// Returns the network operators whose messages can share the writes of others, to be marked with [`Fact::Piggyback`].
///
/// Fused locations share connections, so messages that would each need a write can be sent together. Among the streams between the same
/// processes, the most frequent one pays for the writes. For example, once acceptors and replicas are fused, a commit travels with the
/// next accept, as in handwritten Paxos implementations.
///
/// Helpers are excluded: which of their messages travel together depends on the rest of the placement, so the search could not bound
/// their cost in advance.
///
/// [`Fact::Piggyback`]: suki_ir::Fact::Piggyback
pub fn piggyback(program: &Program, streams: &[Stream], rates: &Rates) -> Vec<OperatorId> {
    let roles = Roles::of(program, streams);
    let traffic = |id: OperatorId| {
        let operator = program.operator(id);
        let (from, to) = (streams[operator.inputs.first()?.index()].at, operator.op.target()?);
        let (reach, ends) = ((program.members(from), program.members(to)), (roles.role(from)?, roles.role(to)?));
        let rate = rates.of(id).total / f64::from(reach.0) / f64::from(reach.1);
        let is_root = |at: LocationId| program.root_of(at) == at;
        let is_fused = [ends.0, ends.1].into_iter().any(|role| roles.roles[role].locations.len() > 1);
        let shares = operator.op.kind() == Kind::Hop && is_fused && is_root(from) && is_root(to);
        shares.then_some(Traffic { id, ends, reach, rate })
    };
    let all: Vec<Traffic> = program.operator_ids().filter_map(traffic).collect();
    let worth = all.iter().filter(|one| one.rate >= PIGGYBACK_RATE_MIN);
    worth.filter(|one| all.iter().any(|other| one.can_piggyback_on(other))).map(|one| one.id).collect()
}

#[cfg(test)]
mod tests {
    use super::piggyback;
    use crate::Flush;
    use crate::testing::{Fixture, cluster};
    use suki_ir::Fact;

    const FUSED: &str = "fuse(p, acceptors, replicas);";

    /// Returns a program whose leader `p` collects votes from acceptors and notifies replicas.
    fn consensus(affinity: &str) -> Fixture {
        Fixture::server(&format!(
            r#"cluster acceptors[3]; cluster replicas[3]; {affinity}
            let votes = requests.broadcast(acceptors).map(|x| x).send(p);
            let commits = votes.quorum(|x| *x, 3).broadcast(replicas);
            clients.output("out", commits);"#
        ))
    }

    #[test]
    fn commits_piggyback_on_accepts_when_fused() {
        let found = |fixture: &Fixture| piggyback(&fixture.program, &fixture.streams, &fixture.rates());
        assert_eq!(found(&consensus("")), []);
        // Votes go the other way.
        let fused = consensus(FUSED);
        assert_eq!(found(&fused), [fused.id("commits")]);
    }

    #[test]
    fn piggybacked_messages_need_no_system_calls() {
        let mut fused = consensus(FUSED);
        let target = cluster();
        let load_ns = |fixture: &Fixture, flush| fixture.estimate(&target, flush).roles[0].load_ns;
        let before_ns = [Flush::Each, Flush::Turn].map(|flush| load_ns(&fused, flush));
        fused.declare("commits", Fact::Piggyback);
        let after_ns = [Flush::Each, Flush::Turn].map(|flush| load_ns(&fused, flush));
        // The leader saves its writes to the two replicas in other processes.
        let saved_ns = before_ns[0] - after_ns[0];
        assert!((saved_ns - 2.0 * target.link.write_ns).abs() < 1e-6, "{saved_ns}");
        assert_eq!(before_ns[1], after_ns[1]);
    }
}
