//! The machines of a plan: the partitions of each host, and the root processes that share a machine with a partition.
//!
//! Sharing saves one machine for each member, and another partition costs one. So adding partitions to make room for a root process
//! never pays, and sharing is decided after the partitions are.

use super::Load;
use crate::problem::{HostId, IdVec, Problem};

#[derive(Clone)]
pub(super) struct Sizing {
    pub parts: IdVec<HostId, u32>,
    /// The helpers whose first partition shares a machine with the root process.
    pub with_root: Vec<HostId>,
}

impl Sizing {
    /// Gives each process its own machine.
    pub fn apart(parts: IdVec<HostId, u32>) -> Self {
        Self { parts, with_root: Vec::new() }
    }

    /// Puts each root process on the machine of a partition, if both together are busy for at most `limit_ns`.
    ///
    /// A helper with one partition is left out: with its root process on the same machine it would only add messages.
    pub fn packed(
        problem: &Problem,
        (members, parts): (&IdVec<HostId, u32>, IdVec<HostId, u32>),
        loads: &IdVec<HostId, Load>,
        limit_ns: f64,
    ) -> Self {
        let mut with_root: Vec<HostId> = Vec::new();
        for (helper, root) in candidates(problem, members).filter(|(helper, _)| parts[*helper] > 1) {
            let both_ns = loads[helper].instance_ns(parts[helper]) + loads[root].instance_ns(1);
            let fits = both_ns * problem.idle_roots[helper].slowdown(parts[helper]) <= limit_ns;
            if fits && with_root.iter().all(|other| problem.root_of[*other] != root) {
                with_root.push(helper);
            }
        }
        Self { parts, with_root }
    }

    /// Returns an upper bound on the machines that sharing saves.
    pub(crate) fn savings_max(problem: &Problem, members: &IdVec<HostId, u32>) -> u64 {
        candidates(problem, members).map(|(helper, _)| u64::from(members[helper])).sum()
    }

    pub fn machines(&self, members: &IdVec<HostId, u32>) -> u64 {
        let saved: u64 = self.with_root.iter().map(|helper| u64::from(members[*helper])).sum();
        super::instances(&self.parts, members) - saved
    }

    /// Returns the time of the hottest instance of each process. That of a helper includes the root process on its machine.
    pub fn hottest_ns(&self, problem: &Problem, loads: &[Load]) -> IdVec<HostId, f64> {
        let mut hottest_ns: IdVec<HostId, f64> = super::hottest_ns(loads, &self.parts).collect();
        for helper in &self.with_root {
            let both_ns = hottest_ns[*helper] + hottest_ns[problem.root_of[*helper]];
            hottest_ns[*helper] = both_ns * problem.idle_roots[*helper].slowdown(self.parts[*helper]);
        }
        hottest_ns
    }
}

/// Returns the helpers in use, each with its root process if that is in use and has equally many members.
fn candidates<'a>(
    problem: &'a Problem,
    members: &'a IdVec<HostId, u32>,
) -> impl Iterator<Item = (HostId, HostId)> + 'a {
    let pairs = problem.root_of.entries().map(|(helper, root)| (helper, *root));
    pairs.filter(move |(helper, root)| members[*helper] > 0 && members.find(*root) == Some(&members[*helper]))
}
