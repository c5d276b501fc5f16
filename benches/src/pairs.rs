//! Compares two sides in pairs of runs: machines drift, so only runs at the same core speed are comparable.

use crate::Error;
use crate::load::Outcome;
use crate::run::Run;
use crate::validity::is_overloaded;
use serde::Serialize;

/// Attempts for each wanted pair, if runs are rejected.
const ATTEMPTS_MAX: usize = 4;

/// Pairs of valid runs, and the reasons why others were rejected.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Comparison {
    /// The pairs, in order.
    pub pairs: Vec<Pair>,
    /// Why runs were rejected.
    pub rejected: Vec<String>,
}

/// Two comparable runs, usually one right after the other.
#[derive(Clone, Debug, Serialize)]
pub struct Pair {
    /// The baseline.
    pub base: Run,
    /// The other side.
    pub other: Run,
}

/// The distribution of several numbers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub struct Spread {
    /// Half are below.
    pub median: f64,
    /// The smallest.
    pub min: f64,
    /// The largest.
    pub max: f64,
}

/// A repeatable measurement.
pub type Measure<'a> = dyn FnMut() -> Result<Run, Error> + 'a;

/// Measures until there are `wanted` valid pairs, or too many were rejected. The order within pairs alternates. `tell`
/// is called for each pair, each rejection and each undecided check.
///
/// A run of a rejected pair may be valid by itself. If the speed of its core is known, it can still form a pair with a later run.
///
/// # Errors
/// A measurement fails, or a run has a wrong reply, since the speed of a wrong program has no meaning.
pub fn compare(
    wanted: usize,
    base: &mut Measure<'_>,
    other: &mut Measure<'_>,
    faults: &dyn Fn(&Pair) -> Vec<String>,
    tell: &mut dyn FnMut(&str),
) -> Result<Comparison, Error> {
    let mut comparison = Comparison::default();
    let mut unpaired = Unpaired::default();
    for attempt in 0..wanted * ATTEMPTS_MAX {
        if comparison.pairs.len() == wanted {
            break;
        }
        let pair = if attempt % 2 == 0 {
            let base = base()?;
            Pair { base, other: other()? }
        } else {
            let other = other()?;
            Pair { base: base()?, other }
        };
        for (which, run) in [("base", &pair.base), ("other", &pair.other)] {
            // An overloaded program may answer after the driver has stopped waiting. Such a run is never valid.
            let late = if is_overloaded(run) { run.outcome.lost } else { 0 };
            Outcome { lost: run.outcome.lost - late, ..run.outcome.clone() }.check(which)?;
            if late > 0 {
                tell(&format!("an overloaded run left {late} requests unanswered"));
            }
            run.outcome.undecided().iter().for_each(|check| tell(&format!("not verified: {check}")));
        }
        let found = faults(&pair);
        found.iter().for_each(|fault| tell(&format!("rejected: {fault}")));
        let valid = if found.is_empty() { vec![pair] } else { unpaired.add(pair, faults) };
        comparison.rejected.extend(found);
        for pair in valid.into_iter().take(wanted - comparison.pairs.len()) {
            tell(&format!("{:.0}/s and {:.0}/s: {:.2}", pair.base_per_s(), pair.other_per_s(), pair.ratio()));
            comparison.pairs.push(pair);
        }
    }
    Ok(comparison)
}

/// The runs of rejected pairs, from oldest to newest.
#[derive(Default)]
struct Unpaired {
    base: Vec<Run>,
    other: Vec<Run>,
}

impl Unpaired {
    /// Adds the runs of `rejected`, and removes the valid pairs that they form with earlier runs. The newest partner is preferred.
    fn add(&mut self, rejected: Pair, faults: &dyn Fn(&Pair) -> Vec<String>) -> Vec<Pair> {
        self.base.extend(rejected.base.core_speed.map(|_| rejected.base));
        self.other.extend(rejected.other.core_speed.map(|_| rejected.other));
        let mut valid = Vec::new();
        for at in (0..self.base.len()).rev() {
            let fits = |other: &Run| faults(&Pair { base: self.base[at].clone(), other: other.clone() }).is_empty();
            if let Some(partner) = self.other.iter().rposition(fits) {
                valid.push(Pair { base: self.base.remove(at), other: self.other.remove(partner) });
            }
        }
        valid
    }
}

impl Pair {
    /// Throughput of the other side relative to the base.
    #[must_use]
    pub fn ratio(&self) -> f64 {
        self.other_per_s() / self.base_per_s()
    }

    fn base_per_s(&self) -> f64 {
        self.base.outcome.throughput_per_s
    }

    fn other_per_s(&self) -> f64 {
        self.other.outcome.throughput_per_s
    }
}

impl Comparison {
    /// The distribution of the ratios.
    #[must_use]
    pub fn ratio(&self) -> Spread {
        Spread::of(self.pairs.iter().map(Pair::ratio))
    }

    /// Throughput of the base.
    #[must_use]
    pub fn base_per_s(&self) -> Spread {
        Spread::of(self.pairs.iter().map(Pair::base_per_s))
    }

    /// Throughput of the other side.
    #[must_use]
    pub(crate) fn other_per_s(&self) -> Spread {
        Spread::of(self.pairs.iter().map(Pair::other_per_s))
    }

    /// The runs of the base.
    #[must_use]
    pub fn base(&self) -> Vec<&Run> {
        self.pairs.iter().map(|pair| &pair.base).collect()
    }

    /// The runs of the other.
    #[must_use]
    pub fn other(&self) -> Vec<&Run> {
        self.pairs.iter().map(|pair| &pair.other).collect()
    }

    /// Median latency of the other side relative to the base.
    #[must_use]
    pub fn latency_ratio(&self) -> Spread {
        let p50 = |run: &Run| run.outcome.latency_ns.p50 as f64;
        Spread::of(self.pairs.iter().map(|pair| p50(&pair.other) / p50(&pair.base)))
    }
}

impl Spread {
    /// All zero if there are no numbers.
    ///
    /// ```
    /// use suki_benches::pairs::Spread;
    /// assert_eq!(Spread::of([3.0, 1.0, 2.0]), Spread { median: 2.0, min: 1.0, max: 3.0 });
    /// assert_eq!(Spread::of([3.0, 1.0]).median, 2.0);
    /// ```
    #[must_use]
    pub fn of(numbers: impl IntoIterator<Item = f64>) -> Self {
        let mut sorted: Vec<f64> = numbers.into_iter().collect();
        sorted.sort_unstable_by(f64::total_cmp);
        let (Some(min), Some(max)) = (sorted.first(), sorted.last()) else { return Spread::default() };
        let (low, high) = (sorted[(sorted.len() - 1) / 2], sorted[sorted.len() / 2]);
        Spread { median: f64::midpoint(low, high), min: *min, max: *max }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::cell::RefCell;

    fn run(throughput_per_s: f64) -> Run {
        Run { outcome: Outcome { throughput_per_s, ..Outcome::default() }, ..Run::default() }
    }

    #[test]
    fn a_pair_with_a_rejected_run_is_measured_again() {
        let order = RefCell::new(String::new());
        let mut rates = [100.0, 7.0, 110.0].into_iter();
        let mut base = || {
            order.borrow_mut().push('a');
            Ok(run(rates.next().expect("three are enough")))
        };
        let mut other = || {
            order.borrow_mut().push('b');
            Ok(run(220.0))
        };
        let faults = |pair: &Pair| if pair.base_per_s() < 10.0 { vec!["slow".into()] } else { vec![] };
        let mut said = Vec::new();
        let comparison = compare(2, &mut base, &mut other, &faults, &mut |line| said.push(line.to_string()));
        let comparison = comparison.expect("nothing fails");
        assert_eq!(said, ["100/s and 220/s: 2.20", "rejected: slow", "110/s and 220/s: 2.00"]);
        assert_eq!((comparison.ratio().median, comparison.rejected.len()), (2.1, 1));
        assert_eq!(*order.borrow(), "abbaab");
    }

    #[test]
    fn runs_at_the_same_speed_are_paired_once() {
        let side = |gain: f64, speeds: [f64; 3]| {
            let mut speeds = speeds.into_iter().chain(std::iter::repeat(1_000.0 * gain));
            move || {
                Ok(speeds.next().map(|speed| Run { core_speed: Some(speed), ..run(gain * speed) }).expect("it repeats"))
            }
        };
        let (mut base, mut other) = (side(1.0, [10.0, 20.0, 20.0]), side(3.0, [20.0, 10.0, 10.0]));
        let faults =
            |pair: &Pair| if pair.base.core_speed == pair.other.core_speed { vec![] } else { vec!["drift".into()] };
        let comparison = compare(3, &mut base, &mut other, &faults, &mut |_| {}).expect("nothing fails");
        assert_eq!(comparison.pairs.iter().map(Pair::ratio).collect::<Vec<_>>(), [3.0, 3.0]);
    }

    #[test]
    fn a_wrong_reply_ends_it() {
        let mut base = || Ok(run(1.0));
        let mut other = || Ok(Run { outcome: Outcome { wrong: 3, ..Outcome::default() }, ..run(1.0) });
        let error = compare(2, &mut base, &mut other, &|_| vec![], &mut |_| {}).expect_err("it is wrong");
        assert_eq!(error.to_string(), "the other gave incorrect results: 3 replies wrong");
    }

    #[test]
    fn a_missing_reply_is_not_reported_as_a_wrong_one() {
        let mut base = || Ok(Run { outcome: Outcome { lost: 3, ..Outcome::default() }, ..run(1.0) });
        let error =
            compare(2, &mut base, &mut || Ok(run(1.0)), &|_| vec![], &mut |_| {}).expect_err("it is incomplete");
        assert_eq!(error.to_string(), "the base left 3 requests unanswered");
    }

    #[test]
    fn only_an_overloaded_run_may_leave_requests_unanswered() {
        let valid_pairs = |retried| {
            let outcome = Outcome { lost: 2, requests: 100, measured: 98, retried, ..Outcome::default() };
            let measure = || Ok(Run { outcome: outcome.clone(), ..Run::default() });
            let faults = |pair: &Pair| crate::validity::faults_of_pair(pair, 2, false);
            compare(1, &mut { measure }, &mut { measure }, &faults, &mut |_| {}).ok().map(|it| it.pairs.len())
        };
        assert_eq!([valid_pairs(10), valid_pairs(11)], [None, Some(0)]);
    }

    #[test]
    fn it_gives_up() {
        let (mut base, mut other) = (|| Ok(run(1.0)), || Ok(run(1.0)));
        let comparison = compare(2, &mut base, &mut other, &|_| vec!["never".into()], &mut |_| {});
        let comparison = comparison.expect("nothing fails");
        assert_eq!((comparison.pairs.len(), comparison.rejected.len()), (0, 2 * ATTEMPTS_MAX));
    }
}
