//! The grouping of hosts into fault domains, whose machines are counted separately.

use super::{HostId, IdVec, Problem};
use std::num::NonZero;
use std::thread;

/// The fault domains of a problem. Each has the root process and helpers of one location, or of several fused ones, and shares no
/// machine with another domain.
#[derive(Clone, Debug)]
pub struct Domains {
    /// The domain of each host.
    pub of_host: IdVec<HostId, u32>,
    /// For each domain, a number that divides its number of instances: the members of its hosts if they all agree, and otherwise 1.
    pub members: Vec<u32>,
}

impl Domains {
    /// Computes the domains of a problem.
    pub fn of(problem: &Problem) -> Self {
        let mut names: IdVec<HostId, u32> = problem.hosts.iter().map(|host| host.domain).collect();
        // Merge the domains of hosts that share a process.
        for (host, of_host) in problem.hosts.entries() {
            let (own, other) = (names[host], names[of_host.process]);
            if own != other {
                let (from, to) = (own.max(other), own.min(other));
                names.iter_mut().filter(|name| **name == from).for_each(|name| *name = to);
            }
        }
        let mut known = names.to_vec();
        known.sort_unstable();
        known.dedup();
        let of_host: IdVec<HostId, u32> =
            names.iter().map(|name| known.partition_point(|other| other < name) as u32).collect();
        let mut members = vec![0; known.len()];
        for (host, domain) in problem.hosts.iter().zip(&of_host) {
            let of_domain = &mut members[*domain as usize];
            *of_domain = if *of_domain == 0 || *of_domain == host.members { host.members } else { 1 };
        }
        Self { of_host, members }
    }

    /// Computes one value for each domain, using all cores. `of_some(first)` returns the values of `LANES` consecutive domains,
    /// starting at `first`.
    pub fn figures<const LANES: usize>(&self, of_some: impl Fn(u32) -> [f64; LANES] + Sync) -> Vec<f64> {
        let workers = thread::available_parallelism().map_or(1, NonZero::get);
        let firsts: Vec<u32> = (0..self.members.len() as u32).step_by(LANES).collect();
        let of_chunk = |chunk: &[u32]| chunk.iter().flat_map(|first| of_some(*first)).collect::<Vec<f64>>();
        if firsts.len() < 2 {
            let mut figures = of_chunk(&firsts);
            figures.truncate(self.members.len());
            return figures;
        }
        let mut figures: Vec<f64> = thread::scope(|scope| {
            let chunks = firsts.chunks(firsts.len().div_ceil(workers).max(1));
            let working: Vec<_> = chunks.map(|chunk| scope.spawn(|| of_chunk(chunk))).collect();
            working.into_iter().flat_map(|chunk| chunk.join().expect("nothing panics")).collect()
        });
        figures.truncate(self.members.len());
        figures
    }

    /// Returns the fewest instances that can do the work `works_ns` of each domain if none does more than `limit_ns`. A domain with any
    /// work needs at least one instance per member, whatever the limit.
    pub fn instances(&self, works_ns: &[f64], limit_ns: f64) -> f64 {
        /// The tolerance that keeps rounding errors from adding an instance.
        const SLACK: f64 = 1e-9;
        let each = works_ns.iter().zip(&self.members).map(|(work_ns, members)| {
            let members = f64::from(*members);
            let least = if *work_ns > SLACK { 1.0 } else { 0.0 };
            (work_ns / members / limit_ns - SLACK).ceil().max(least) * members
        });
        each.sum()
    }
}
