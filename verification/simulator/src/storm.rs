//! Long runs, in which links or single messages are held up again and again.
//!
//! A bug in the recovery of a protocol needs several leaders in a row, each of which reaches only some members. The faults of
//! other runs are too few and too short for that. Failing links suit the bugs that need a member to miss a whole term, as in Raft.
//! Single messages suit those in which it sees only a part of a ballot.

use crate::choices::Choices;
use crate::limits::{STORM_PERIOD_US_MIN, STORM_PERIODS, STORM_TIMER_EVENTS_MAX};
use crate::topology::Topology;
use suki_runtime::client::rng::Rng;

/// The length of a long run, and the failures of its links.
///
/// Time is divided into phases, and in each a link is up or down. That is a function of the link and the time, and consumes no
/// choices. Shrinking can therefore remove a message without changing the fate of the others.
#[derive(Clone, Debug)]
pub struct Storm {
    /// The unit of time, which is about as long as the period of the program's timers.
    pub period_us: u32,
    pub span_us: u32,
    seed: u64,
    phase_us: u64,
    /// Whether the two directions of a link fail separately.
    is_directed: bool,
    /// The share of the phases in which a link is down. It is 0 if single messages are delayed instead.
    pub down_percent: u64,
}

impl Storm {
    /// Draws a storm. Timeouts are usually about ten timer periods long, and about as long as the clients' `retry_us`.
    pub fn draw(choices: &mut Choices, topology: &Topology, retry_us: Option<u64>, may_delay: bool) -> Storm {
        let period_of = |timer: &u16| topology.plan.timers[*timer as usize].period_ms.max(1) * 1_000;
        let periods_us = || topology.timers.iter().flatten().map(period_of);
        let retry_period_us = retry_us.map(|retry_us| retry_us / 10);
        let shortest_us = periods_us().min().or(retry_period_us).unwrap_or(0).max(STORM_PERIOD_US_MIN);
        let other_us = choices.pick(&[shortest_us, shortest_us, topology.period_us_max, retry_period_us.unwrap_or(0)]);
        // All delays and the think time fit into 32 bits.
        let period_us = other_us.clamp(shortest_us, 4 * shortest_us).min(u64::from(u32::MAX) / STORM_PERIODS);
        let events = periods_us().map(|timer_us| STORM_PERIODS * period_us / timer_us).sum::<u64>();
        let span_us = STORM_PERIODS * period_us * STORM_TIMER_EVENTS_MAX / events.max(STORM_TIMER_EVENTS_MAX);
        Storm {
            period_us: period_us as u32,
            span_us: span_us as u32,
            seed: choices.below(u32::MAX).into(),
            phase_us: choices.pick(&[6, 12, 25]) * period_us,
            is_directed: choices.chance(333),
            down_percent: if may_delay && choices.chance(333) { 0 } else { choices.pick(&[45, 60]) },
        }
    }

    /// Returns the time from which the link between two fault domains is up, if it is down at `now_us`.
    pub fn down_until_us(&self, from: u32, to: u32, now_us: u64) -> Option<u64> {
        let (one, other) = if self.is_directed { (from, to) } else { (from.min(to), from.max(to)) };
        let link = u64::from(one) << 32 | u64::from(other);
        // The phases of different links begin at different times.
        let offset_us = Rng::new(self.seed, link, u64::MAX).below(self.phase_us);
        let is_up = |phase: &u64| Rng::new(self.seed, link, *phase).below(100) >= self.down_percent;
        let up_us = ((now_us + offset_us) / self.phase_us..).find(is_up)? * self.phase_us;
        up_us.checked_sub(offset_us).filter(|up_us| *up_us > now_us)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_link_fails_and_recovers_by_itself() {
        let storm =
            Storm { period_us: 10, span_us: 20_000, seed: 1, phase_us: 100, is_directed: false, down_percent: 50 };
        let is_down =
            |one, other| Vec::from_iter((0..20_000).map(|at_us| storm.down_until_us(one, other, at_us).is_some()));
        let link = is_down(0, 1);
        assert!((50..150).contains(&link.chunk_by(|one, next| one == next).count()));
        assert!(link == is_down(1, 0) && link != is_down(0, 2));
        for at_us in 0..20_000 {
            let up_us = storm.down_until_us(0, 1, at_us).unwrap_or(at_us);
            assert_eq!(storm.down_until_us(0, 1, up_us), None, "{at_us}");
        }
    }
}
