//! The fewest partitions with which no instance exceeds a load.
//!
//! More partitions of one host only add work for the others, so the counts are raised from below until all loads fit. No step may
//! overshoot, because the bounds rely on this result being the minimum. Two effects need care:
//!
//! - The imbalance of few keys rises and falls with the count: 32 keys are even on 16 partitions, and uneven on 15.
//! - Aligned hosts save calls only if their counts are equal. So each way of tying their counts together is sized separately.

use super::{Load, Sizing, Tally, cores_ns, instances};
use crate::problem::{HostId, IdVec, Problem};
use suki_cost_model::KeySpread;
use suki_ir::limits::MEMBERS_MAX;

/// The relative error up to which a load fits its limit.
const SLACK: f64 = 1e-12;

impl Tally {
    /// Returns one partition for each host in use, and two for a host with a barrier, a scope or a sequence that is sent by key.
    pub(super) fn fewest_parts(&self, problem: &Problem, members: &IdVec<HostId, u32>) -> IdVec<HostId, u32> {
        let mut parts: IdVec<HostId, u32> = members.iter().map(|members| u32::from(*members > 0)).collect();
        problem.scope_helpers.iter().for_each(|host| parts[*host] *= 2);
        for slot in problem.signals.iter().filter(|slot| self.total_ns[**slot] > 0.0) {
            parts[problem.slots[*slot].host] *= 2;
        }
        parts
    }

    /// Returns the sizing with the fewest machines in which no instance is busy for more than `limit_ns`, if it fits `instances_max`.
    ///
    /// `least` has the partitions that suffice for a higher limit, or the fewest possible.
    pub(super) fn parts_from(
        &self,
        problem: &Problem,
        (members, least): (&IdVec<HostId, u32>, IdVec<HostId, u32>),
        limit_ns: f64,
        instances_max: u64,
    ) -> Option<Sizing> {
        let limit_ns = (limit_ns, limit_ns * (1.0 + SLACK));
        let is_used = |tied: &&Vec<Vec<HostId>>| tied.iter().flatten().all(|host| members[*host] > 0);
        let mut ties = problem.ties.iter().filter(is_used).peekable();
        if ties.peek().is_none() {
            return self.grow(problem, (members, least), &[], limit_ns, instances_max);
        }
        // A lower limit may favor other ties, and with them fewer partitions for some host.
        let fewest = self.fewest_parts(problem, members);
        let ways = std::iter::once(&[][..]).chain(ties.map(Vec::as_slice));
        ways.filter_map(|tied| self.grow(problem, (members, fewest.clone()), tied, limit_ns, instances_max))
            .min_by_key(|sizing| sizing.machines(members))
    }

    /// Raises `parts` until every load is at most `most_ns`. The hosts of each group in `tied` keep equal counts.
    fn grow(
        &self,
        problem: &Problem,
        (members, mut parts): (&IdVec<HostId, u32>, IdVec<HostId, u32>),
        tied: &[Vec<HostId>],
        (limit_ns, most_ns): (f64, f64),
        instances_max: u64,
    ) -> Option<Sizing> {
        let processes_max = instances_max.saturating_add(Sizing::savings_max(problem, members));
        let parts_max = processes_max.min(MEMBERS_MAX) as u32;
        while instances(&parts, members) <= processes_max {
            let loads = self.loads(problem, &parts, limit_ns / problem.machines.share);
            let mut grows = false;
            for (host, load) in loads.entries().filter(|(host, _)| members[*host] > 0) {
                let free_ns = most_ns - load.fixed_ns;
                if load.divisible_ns <= free_ns * f64::from(parts[host]) {
                    continue;
                }
                if !problem.hosts[host].is_split || free_ns <= 0.0 {
                    return None;
                }
                let keys = problem.keys.find(host).copied().unwrap_or_default();
                parts[host] = load.parts_needed(&keys, (parts[host], parts_max), free_ns)?;
                grows = true;
            }
            if !grows {
                let fits = !problem.machines.is_one_box || cores_ns(problem, &loads) <= most_ns;
                let sizing = Sizing::packed(problem, (members, parts), &loads, most_ns);
                return (fits && sizing.machines(members) <= instances_max).then_some(sizing);
            }
            for group in tied {
                let most = group.iter().map(|host| parts[*host]).max().unwrap_or(1);
                group.iter().for_each(|host| parts[*host] = most);
            }
        }
        None
    }
}

impl Load {
    /// Returns the fewest partitions above `parts`, and up to `parts_max`, with which the hottest has at most `free_ns` of the
    /// divisible load. The load must be that for `parts`.
    fn parts_needed(&self, keys: &KeySpread, (parts, parts_max): (u32, u32), free_ns: f64) -> Option<u32> {
        let present = keys.imbalance(parts);
        let divisible_ns = |imbalance: f64| self.divisible_ns + self.keyed_ns * (imbalance - present);
        let fits = |parts: u32| divisible_ns(keys.imbalance(parts)) <= free_ns * f64::from(parts);
        let even = (divisible_ns(1.0) / free_ns).ceil().max(f64::from(parts) + 1.0);
        if even > f64::from(parts_max) {
            return None;
        }
        let (mut low, mut high) = (even as u32, parts_max);
        if fits(low) {
            return Some(low);
        }
        // The share of the hottest partition never rises with their number.
        while high - low > 1 {
            let middle = low.midpoint(high);
            if fits(middle) { high = middle } else { low = middle }
        }
        fits(high).then_some(high)
    }
}
