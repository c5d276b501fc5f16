//! Chooses the plan size that fits the measured load.
//!
//! Each size is a separate plan with its own code, so the caller plans, builds and deploys. The cost model predicts the capacity
//! of each plan, and the CPU use of the busiest process shows how much of the current capacity is needed.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

/// The number of consecutive samples that must show overload. A single one may be a spike.
const SAMPLES_TO_GROW: usize = 2;
/// A smaller plan must stay below this fraction of the target load, so that the size does not oscillate.
const HEADROOM: f64 = 0.8;

/// One of the plans to choose from.
#[derive(Clone, Debug)]
pub struct Size {
    /// The machine limit with which it was planned.
    pub budget: u32,
    /// The number of machines that it uses.
    pub machines: u64,
    /// Its predicted throughput.
    pub per_s: f64,
    /// The predicted load of its busiest process relative to the bottleneck. It is below 1 if the gateways limit the throughput.
    pub process_load: f64,
    /// Its hash, as in the manifest.
    pub plan: String,
}

/// Returns the index of the size to start with, given the hash and the machine count of the `running` plan.
///
/// That is the running plan itself, or else the smallest size with at least as many machines.
pub fn initial_size(sizes: &[Size], running: Option<(String, u64)>) -> usize {
    let Some((plan, machines)) = running else { return 0 };
    let is_same = sizes.iter().position(|size| size.plan == plan);
    let is_enough = || sizes.iter().position(|size| size.machines >= machines);
    is_same.or_else(is_enough).unwrap_or(sizes.len() - 1)
}

/// Returns the load of `size` below which the `smaller` one suffices, for this `target` load.
pub fn shrink_threshold(size: &Size, smaller: &Size, target: f64) -> f64 {
    target * HEADROOM * smaller.per_s / size.per_s
}

/// The scaling policy.
#[derive(Debug)]
pub struct Scaler {
    sizes: Vec<Size>,
    /// The index of the running size.
    at: usize,
    target: f64,
    cooldown: Duration,
    /// The sizes that were needed since the last change, as far back as the cooldown.
    samples: VecDeque<(Instant, usize)>,
    since: Option<Instant>,
}

impl Scaler {
    /// Starts at the size with index `at`. `sizes` are in ascending order, and `target` is the maximum load.
    pub fn new(sizes: Vec<Size>, at: usize, target: f64, cooldown: Duration) -> Self {
        Scaler { sizes, at, target, cooldown, samples: VecDeque::new(), since: None }
    }

    /// Converts the measured load of the busiest process to that of the bottleneck, which may be the gateways.
    pub fn bottleneck_load(&self, measured: f64) -> f64 {
        let relative = self.sizes[self.at].process_load;
        if relative > 0.0 { measured / relative } else { measured }
    }

    /// Returns the smallest size that can handle the traffic which causes `load` at the current size.
    fn wanted(&self, load: f64) -> usize {
        let needed_per_s = load * self.sizes[self.at].per_s;
        let suffices = |at: &usize| {
            let headroom = if *at < self.at { HEADROOM } else { 1.0 };
            needed_per_s <= self.target * headroom * self.sizes[*at].per_s
        };
        (0..self.sizes.len()).find(suffices).unwrap_or(self.sizes.len() - 1)
    }

    /// Records a sample, and returns the size to change to, if any.
    ///
    /// The size grows immediately, and shrinks only when no larger one was needed for the whole cooldown.
    pub fn observe(&mut self, load: f64, now: Instant) -> Option<usize> {
        let since = *self.since.get_or_insert(now);
        self.samples.push_back((now, self.wanted(load)));
        let recent = self.samples.iter().rev().take(SAMPLES_TO_GROW).map(|(_, wanted)| *wanted);
        let grown = recent.min().filter(|wanted| *wanted > self.at && self.samples.len() >= SAMPLES_TO_GROW);
        if grown.is_some() {
            return grown;
        }
        while self.samples.front().is_some_and(|(at, _)| now.duration_since(*at) > self.cooldown) {
            self.samples.pop_front();
        }
        let most = self.samples.iter().map(|(_, wanted)| *wanted).max()?;
        (now.duration_since(since) >= self.cooldown && most < self.at).then_some(most)
    }

    /// Forgets all samples after an attempt to change the size. `at` is the new size, if the attempt has succeeded.
    pub fn reset(&mut self, at: Option<usize>) {
        (self.at, self.since) = (at.unwrap_or(self.at), None);
        self.samples.clear();
    }

    /// Describes the last sample and the decision in one line.
    pub fn describe(&self, load: f64, wanted: Option<usize>) -> String {
        let machines = |at: usize| self.sizes[at].machines;
        let last = self.samples.back().map_or(self.at, |(_, wanted)| *wanted);
        let now = format!(
            "{} of {}..{} machines, load {:.0} % (target {:.0} %)",
            machines(self.at),
            machines(0),
            machines(self.sizes.len() - 1),
            load * 100.0,
            self.target * 100.0
        );
        match wanted {
            Some(wanted) => format!("{now}: scaling to {}", machines(wanted)),
            None if last != self.at => format!("{now}: scaling to {} if this load persists", machines(last)),
            None => now,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sizes() -> Vec<Size> {
        let size = |machines: u64, per_s| Size {
            budget: machines as u32,
            machines,
            per_s,
            process_load: 1.0,
            plan: machines.to_string(),
        };
        vec![size(1, 100.0), size(2, 190.0), size(4, 360.0)]
    }

    /// Checks the size that the scaler chooses after each load. It starts at the size `at`, and loads are ten seconds apart.
    fn check(at: usize, loads: &[f64], expected: &[Option<usize>]) {
        let mut scaler = Scaler::new(sizes(), at, 0.7, Duration::from_secs(30));
        let now = Instant::now();
        let looks = loads.iter().enumerate().map(|(number, load)| {
            let found = scaler.observe(*load, now + Duration::from_secs(10) * number as u32);
            found.inspect(|at| scaler.reset(Some(*at)))
        });
        assert_eq!(looks.collect::<Vec<_>>(), expected, "{loads:?}");
    }

    #[test]
    fn the_size_follows_the_load() {
        check(0, &[0.5, 0.7, 0.6], &[None; 3]);
        // As far as is needed at once, but not for a single peak.
        check(0, &[0.9, 0.9], &[None, Some(1)]);
        check(0, &[1.0, 1.0, 0.9, 0.9], &[None, Some(1), None, Some(2)]);
        check(0, &[0.9, 0.1, 0.9, 0.1], &[None; 4]);
        check(2, &[1.0, 1.0], &[None, None]);
        // After the cool-down, to what was needed meanwhile.
        check(2, &[0.1, 0.1, 0.1, 0.1], &[None, None, None, Some(0)]);
        check(2, &[0.1, 0.25, 0.1, 0.1], &[None, None, None, Some(1)]);
        check(2, &[0.1, 0.1, 0.6, 0.1, 0.1, 0.1, 0.1], &[None, None, None, None, None, None, Some(0)]);
        // Between the two limits nothing changes.
        check(1, &[0.33; 6], &[None; 6]);
    }

    #[test]
    fn saturated_gateways_make_it_grow_while_the_processes_are_idle() {
        let sizes = sizes().into_iter().map(|size| Size { process_load: 0.25, ..size }).collect();
        let mut scaler = Scaler::new(sizes, 0, 0.7, Duration::from_secs(30));
        let load = scaler.bottleneck_load(0.24);
        assert_eq!([(); 2].map(|()| scaler.observe(load, Instant::now())), [None, Some(1)]);
    }

    #[test]
    fn it_begins_with_what_runs() {
        let check = |running: Option<(&str, u64)>, expected| {
            let running = running.map(|(plan, machines)| (plan.to_string(), machines));
            assert_eq!(initial_size(&sizes(), running), expected);
        };
        check(None, 0);
        check(Some(("2", 2)), 1);
        check(Some(("other", 3)), 2);
        check(Some(("other", 9)), 2);
    }
}
