//! Long runs, in which the links between fault domains fail and recover again and again.
//!
//! A bug in the recovery of a protocol needs several leaders in a row, each of which reaches only some members. The faults of
//! other runs are too few and too short for that.

use crate::choices::Choices;
use crate::limits::{STORM_PERIODS, STORM_PERIOD_US_MIN};
use crate::topology::Topology;
use suki_runtime::client::rng::Rng;

/// The failures of links during one run.
///
/// Time is divided into phases, and in each a directed link is up or down. That is a function of the link and the time, and consumes no
/// choices. Shrinking can therefore remove a message without changing the fate of the others.
#[derive(Clone, Debug)]
pub struct Storm {
    /// The unit of time, which is about as long as the period of the program's timers.
    pub period_us: u64,
    seed: u64,
    phase_us: u64,
    down_percent: u64,
}

impl Storm {
    /// Draws a storm. Timeouts are usually a few timer periods long, and shorter than the clients' `retry_us`.
    pub fn draw(choices: &mut Choices, topology: &Topology, retry_us: Option<u64>) -> Storm {
        let periods_us = topology.plan.timers.iter().map(|timer| timer.period_ms * 1_000);
        let shortest_us = periods_us.min().or(retry_us).unwrap_or(0).max(STORM_PERIOD_US_MIN);
        let other_us = choices.pick(&[shortest_us, topology.period_us_max, retry_us.unwrap_or(0) / 5]);
        // The fastest timer takes most steps, so this bounds the cost of the run.
        let period_us = other_us.clamp(shortest_us, 10 * shortest_us).min(u64::from(u32::MAX) / (2 * STORM_PERIODS));
        Storm {
            period_us,
            seed: choices.below(u32::MAX).into(),
            phase_us: choices.pick(&[3, 10, 30]) * period_us,
            down_percent: choices.pick(&[30, 50]),
        }
    }

    /// Returns its duration.
    pub fn span_us(&self) -> u64 {
        STORM_PERIODS * self.period_us
    }

    /// Returns the time from which the link between two fault domains is up, if it is down at `now_us`.
    pub fn down_until_us(&self, from: u32, to: u32, now_us: u64) -> Option<u64> {
        let link = u64::from(from) << 32 | u64::from(to);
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
    fn each_direction_of_a_link_fails_and_recovers_by_itself() {
        let storm = Storm { period_us: 10, seed: 1, phase_us: 100, down_percent: 50 };
        let is_down = |from, to| Vec::from_iter((0..20_000).map(|at_us| storm.down_until_us(from, to, at_us).is_some()));
        let (there, back) = (is_down(0, 1), is_down(1, 0));
        assert!((50..150).contains(&there.chunk_by(|one, next| one == next).count()) && there != back);
        for at_us in 0..20_000 {
            let up_us = storm.down_until_us(0, 1, at_us).unwrap_or(at_us);
            assert_eq!(storm.down_until_us(0, 1, up_us), None, "{at_us}");
        }
    }
}
