//! The fixed cost of a root process that shares the machine of a partition.
//!
//! A saturated process handles timers and pings in turns that it makes anyway. A root process is mostly idle, so each of them wakes it.

use crate::Target;
use crate::limits::{FIXED_SHARE_MAX, PINGS_PER_S};
use suki_ir::{LocationId, Op, Program};

/// The wake-ups of a root process, which take the same time in each second at any load.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct IdleRoot {
    /// The share of its machine that one wake-up per second takes.
    wake_share: f64,
    timer_events_per_s: f64,
}

impl IdleRoot {
    /// Returns the wake-ups of the root process that runs the locations for which `is_here` holds.
    pub fn of(program: &Program, target: &Target, is_here: impl Fn(LocationId) -> bool) -> Self {
        let timers = program.operators.iter().filter_map(|operator| match operator.op {
            Op::Interval { period_ms, at } | Op::Random { period_ms, at, .. } if is_here(program.root_of(at)) => {
                Some(1e3 / period_ms.max(1) as f64)
            }
            _ => None,
        });
        let wake_share = target.runtime.wake_ns / 1e9 / target.machine.process_share();
        Self { wake_share, timer_events_per_s: timers.sum() }
    }

    /// Returns the factor by which the root process slows down other work on its machine, given the helper's number of `partitions`.
    pub fn slowdown(&self, partitions: u32) -> f64 {
        // The root process sends all its pings in one wake-up, and receives one from each partition.
        let wakes_per_s = self.timer_events_per_s + PINGS_PER_S * f64::from(1 + partitions);
        1.0 / (1.0 - (wakes_per_s * self.wake_share).min(FIXED_SHARE_MAX))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timers_and_pings_take_a_share_of_the_machine() {
        let (program, _) = suki_ir::parse("process busy; process quiet; let _beats = busy.interval(20ms);");
        let mut target = crate::testing::cluster();
        (target.runtime.wake_ns, target.machine.share) = (100_000.0, 0.05);
        let percent = |(name, partitions): (&str, u32)| {
            let root = IdleRoot::of(&program, &target, |at| program.location(at).name == name);
            (100.0 - 100.0 / root.slowdown(partitions)).round()
        };
        assert_eq!([("quiet", 4), ("busy", 4), ("busy", 9), ("busy", 999)].map(percent), [4.0, 14.0, 18.0, 99.0]);
    }
}
