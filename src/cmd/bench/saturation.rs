//! Finds the load that saturates one side of a comparison, from trial runs that return requests per second.

use super::arguments::Clients;
use crate::args::When;
use suki_benches::quota::Quota;
use suki_benches::run::Run;
use suki_benches::validity;

/// The largest number of times that [`settle`] raises the load.
const RAISES_MAX: usize = 6;

/// The use of its quota below which the busiest process of a trial is idle. The kernel enforces quotas only at its ticks, so a
/// short run can fall several percent short.
pub const IDLE_BELOW: f64 = 0.94;

/// The usual number of trials of [`settle`].
pub const SETTLE_TRIALS: usize = 6;

/// The usual number of trials of [`climb`].
pub const CLIMB_TRIALS: usize = 5;

/// The largest number of times that [`climb`] doubles the load.
const DOUBLINGS_MAX: usize = 8;

/// The share of the best throughput that a larger load must reach to be preferred.
///
/// Larger batches cost less, so throughput rises with the load until queues outgrow the caches or clients retry. The last doublings gain
/// less than two trials differ by chance, so demanding a gain would leave each side of a pair at an arbitrary load.
const RETAINED_MIN: f64 = 0.9;

/// The smallest factor by which a load must rise to be worth another trial.
const RAISE_MIN: f64 = 1.2;

/// The longest mean time that a load may keep requests in flight. Under more, the slowest ones reach the gateway's timeout.
const IN_FLIGHT_S_MAX: f64 = 1.5;

/// That limit without a gateway, where workloads commonly retry after half a second.
const DIRECT_IN_FLIGHT_S_MAX: f64 = 0.4;

/// The share of its core that the load driver should use. The rest is a margin for runs on a slower core.
const DRIVER_CORES: f64 = 0.75;

/// The smallest quota to which [`drivable`] lowers a share. Its period is 100 ms, and a longer one makes clients retry.
const SHARE_MIN: f64 = 0.01;

/// The usual number of loads of a curve.
pub const CURVE_POINTS: usize = 9;

/// The factor between two loads of a curve.
const CURVE_FACTOR: u32 = 4;

/// The result of a trial run.
#[derive(Clone, Copy)]
pub struct Trial {
    /// Requests per second.
    pub per_s: f64,
    /// The speed of the core during the run, in any unit.
    pub core_speed: f64,
    /// Whether every process had quota to spare.
    pub is_idle: bool,
}

impl Trial {
    /// Returns the lower and the upper bound on the ratio of the throughputs at equal core speed.
    ///
    /// The speed of a shared core can halve between two trials. The throughput follows it only in part, so the true ratio lies between
    /// the measured one and the one that is corrected for the speed.
    fn gain_over(&self, other: &Trial) -> (f64, f64) {
        let measured = self.per_s / other.per_s;
        let corrected = measured * other.core_speed / self.core_speed;
        (measured.min(corrected), measured.max(corrected))
    }
}

/// Returns the load with the highest throughput among those that use up the quota of some process.
///
/// The prediction may be far too high, for example in a debug build, and an overloaded process does not reply for seconds. So the
/// first trial uses a quarter of the `predicted` load.
pub fn settle<E>(
    predicted: Clients,
    flush: When,
    quota: Quota,
    mut run: impl FnMut(Clients) -> Result<Trial, E>,
) -> Result<Clients, E> {
    let mut clients = quarter_of(predicted);
    for raises in 0..RAISES_MAX {
        let trial = run(clients)?;
        let usual = Clients::of_throughput(trial.per_s, flush, quota);
        let needed = (usual.outstanding * usual.connections).div_ceil(clients.connections);
        if raises == 0 && needed * 2 < clients.outstanding {
            clients = clients.with_outstanding(needed);
            continue;
        }
        // A process that keeps up with a light load may still use its whole quota, in many small turns.
        if !trial.is_idle && needed <= clients.outstanding {
            return double((clients, trial), DIRECT_IN_FLIGHT_S_MAX, |_| clients.think_ms, run);
        }
        clients = clients.with_outstanding(needed.max(clients.outstanding + clients.outstanding.div_ceil(2)));
    }
    Ok(clients)
}

/// Doubles a load while that does not clearly lower the throughput, until requests would be in flight for more than `in_flight_s_max`.
///
/// A longer pipeline needs more requests for equal batches. `think_ms` returns the pause of the clients for a time in flight.
fn double<E>(
    (mut best, mut best_trial): (Clients, Trial),
    in_flight_s_max: f64,
    think_ms: impl Fn(f64) -> u32,
    mut run: impl FnMut(Clients) -> Result<Trial, E>,
) -> Result<Clients, E> {
    let (mut last, mut fastest) = (best, best_trial);
    for _ in 0..DOUBLINGS_MAX {
        // The last step goes to the limit itself, so that both sides of a pair keep their requests in flight equally long.
        let limit = (in_flight_s_max * best_trial.per_s / f64::from(last.connections)) as u32;
        let raised = last.with_outstanding(limit.min(2 * last.outstanding));
        if f64::from(raised.outstanding) < RAISE_MIN * f64::from(last.outstanding) {
            break;
        }
        let clients = Clients { think_ms: think_ms(in_flight_s(raised, best_trial.per_s)), ..raised };
        let trial = run(clients)?;
        let (gain_min, gain_max) = trial.gain_over(&fastest);
        if gain_min > 1.0 {
            fastest = trial;
        }
        // A trial counts even if it is idle: larger batches can free the quota that many small turns have used up.
        if gain_max >= RETAINED_MIN {
            (best, best_trial) = (clients, trial);
        } else if last != best {
            // One miss is tolerated, because other work on the machine may have slowed that trial.
            break;
        }
        last = clients;
    }
    Ok(best)
}

/// Returns the mean time for which `clients` keep a request in flight at a throughput, by Little's law.
fn in_flight_s(clients: Clients, per_s: f64) -> f64 {
    f64::from(clients.connections) * f64::from(clients.outstanding) / per_s
}

/// Returns the load with the highest throughput, found by doubling a quarter of the `predicted` one.
///
/// A process that syncs or serves HTTP uses its whole quota even at a low load, in many small turns. Requests then wait for a
/// quota at every hop, so the time for which they are in flight is not known in advance. Neither is it on real hosts.
pub fn climb<E>(
    predicted: Clients,
    is_deployed: bool,
    mut run: impl FnMut(Clients) -> Result<Trial, E>,
) -> Result<Clients, E> {
    let clients = quarter_of(predicted);
    // With shorter pauses the requests would travel as one convoy, for which even the bottleneck would wait.
    let think_ms = |in_flight_s: f64| predicted.think_ms.max((in_flight_s * 500.0) as u32);
    double((clients, run(clients)?), in_flight_s_max(is_deployed), think_ms, run)
}

/// Returns the load for the next run of a side. It changes only if `clients` made `run` invalid.
///
/// A process may be idle for another reason than a lack of requests, so the load never rises to one that counts as an [`overload`].
pub fn corrected(clients: Clients, run: &Run, is_deployed: bool) -> Clients {
    let outstanding = if validity::is_overloaded(run) {
        clients.outstanding - clients.outstanding.div_ceil(4)
    } else if validity::is_unsaturated(run)
        && in_flight_s(clients, run.outcome.throughput_per_s) < in_flight_s_max(is_deployed)
    {
        clients.outstanding + clients.outstanding.div_ceil(4)
    } else {
        clients.outstanding
    };
    clients.with_outstanding(outstanding)
}

/// Returns a smaller quota if the load driver has limited `run`, or nearly so. Both sides then get that quota.
pub fn drivable(quota: Quota, run: &Run) -> Option<Quota> {
    let is_limit = run.client_cores > f64::midpoint(DRIVER_CORES, validity::CLIENT_CORES_MAX);
    // A plan that the driver cannot saturate uses only the part of the quota that is needed at this rate.
    let share = (quota.share() * run.bottleneck.utilisation.min(1.0) * DRIVER_CORES / run.client_cores).max(SHARE_MIN);
    (is_limit && share < 0.99 * quota.share()).then(|| Quota::of_core(share).ok())?
}

/// Describes a load that is beyond the range in which the best one is sought, given the throughput that it has reached.
///
/// Long queues lower the throughput before any client retries, so the runs are valid but the ratio may be wrong. A load that
/// `is_found` lies at the end of that range on purpose, so it gets a margin for noise.
pub fn overload(clients: Clients, per_s: f64, is_deployed: bool, is_found: bool) -> Option<String> {
    let limit_s = in_flight_s_max(is_deployed);
    let seconds = in_flight_s(clients, per_s);
    (seconds > limit_s * if is_found { 2.0 } else { 1.0 })
        .then(|| format!("kept each request in flight for {seconds:.2} s, more than {limit_s} s"))
}

/// Returns the loads for the curves of two sides whose `full` loads are known, from a single request upwards.
///
/// Both sides get the same clients, without think time, so that the number of requests in flight is exact.
pub fn curve_loads(full: [Clients; 2]) -> Vec<Clients> {
    let clients = full[0].connections.max(full[1].connections);
    let most = full.iter().map(|it| it.connections.saturating_mul(it.outstanding)).max().unwrap_or(1);
    let load = |total: u32| {
        let connections = total.min(clients);
        Clients { connections, outstanding: 1, think_ms: 0 }.with_outstanding(total / connections)
    };
    let totals = std::iter::successors(Some(1_u32), |total| total.checked_mul(CURVE_FACTOR));
    let mut loads = Vec::from_iter(totals.take_while(|total| *total < most).chain([most]).map(load));
    loads.dedup();
    loads
}

/// Returns the longest mean time for which a load should keep requests in flight.
pub fn in_flight_s_max(is_deployed: bool) -> f64 {
    if is_deployed { IN_FLIGHT_S_MAX } else { DIRECT_IN_FLIGHT_S_MAX }
}

fn quarter_of(clients: Clients) -> Clients {
    Clients { outstanding: clients.outstanding.div_ceil(4), ..clients }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the load that [`climb`] finds if the service peaks at `peak` and trial number `slow` runs at a third of the speed.
    fn climbed(peak: u32, slow: usize) -> u32 {
        let mut trials = 0;
        let found = climb(Clients { connections: 10, outstanding: 40, think_ms: 0 }, true, |clients| {
            trials += 1;
            let per_s = 100.0 * f64::from(clients.outstanding.min(peak * peak / clients.outstanding));
            Ok::<_, ()>(Trial {
                per_s: if trials == slow { per_s / 3.0 } else { per_s },
                core_speed: 1.0,
                is_idle: false,
            })
        });
        found.expect("no trial fails").outstanding
    }

    #[test]
    fn a_load_that_suits_the_plan_overloads_its_source() {
        let clients = Clients { connections: 10, outstanding: 1_500, think_ms: 0 };
        let is_overloaded = |(per_s, is_found)| overload(clients, per_s, false, is_found).is_some();
        let sides = [(100_000.0, false), (29_000.0, false), (29_000.0, true), (14_000.0, true)];
        assert_eq!(sides.map(is_overloaded), [false, true, false, true]);
    }

    #[test]
    fn both_curves_get_the_same_loads_from_one_request_upwards() {
        let loads = curve_loads([4, 30].map(|outstanding| Clients { connections: 10, outstanding, think_ms: 40 }));
        let loads = Vec::from_iter(loads.iter().map(|it| (it.connections, it.outstanding, it.think_ms)));
        assert_eq!(loads, [(1, 1, 0), (4, 1, 0), (10, 1, 0), (10, 6, 0), (10, 25, 0), (10, 30, 0)]);
    }

    #[test]
    fn a_load_that_made_a_run_invalid_is_corrected() {
        let next = |(retried, utilisation, per_s)| {
            let mut run = Run::default();
            run.outcome.throughput_per_s = per_s;
            (run.outcome.requests, run.outcome.retried, run.bottleneck.utilisation) = (100, retried, utilisation);
            corrected(Clients { connections: 10, outstanding: 40, think_ms: 0 }, &run, false).outstanding
        };
        let runs = [(0, 1.0, 4e3), (30, 1.0, 4e3), (30, 0.5, 4e3), (0, 0.5, 4e3), (0, 0.5, 900.0)];
        assert_eq!(runs.map(next), [40, 30, 30, 50, 40]);
    }

    #[test]
    fn the_quota_is_lowered_until_the_driver_has_time_to_spare() {
        let next = |(share, client_cores, utilisation)| {
            let mut run = Run { client_cores, ..Run::default() };
            run.bottleneck.utilisation = utilisation;
            drivable(Quota::of_core(share).expect("it is a share"), &run).map(|quota| (quota.share() * 1e3).round())
        };
        let runs = [(0.04, 0.5, 1.0), (0.04, 1.0, 1.0), (0.04, 1.0, 0.5), (0.04, 1.0, 0.1), (0.01, 1.0, 0.5)];
        assert_eq!(runs.map(next), [None, Some(30.0), Some(15.0), Some(10.0), None]);
    }

    #[test]
    fn a_long_pipeline_gets_enough_requests_in_flight() {
        let quota = Quota::for_locations(1);
        for (capacity_per_s, latency_s) in [(50_000.0, 0.05), (50_000.0, 0.15), (120_000.0, 0.05)] {
            let offered_per_s = |it: Clients| f64::from(it.connections * it.outstanding) / latency_s;
            let found = settle(Clients::of_throughput(50_000.0, When::Turn, quota), When::Turn, quota, |clients| {
                let per_s = offered_per_s(clients).min(capacity_per_s);
                Ok::<_, ()>(Trial { per_s, core_speed: 1.0, is_idle: per_s < capacity_per_s })
            });
            let found = found.expect("no trial fails");
            let in_flight_s = f64::from(found.connections * found.outstanding) / capacity_per_s;
            assert!(
                (0.33..=DIRECT_IN_FLIGHT_S_MAX).contains(&in_flight_s),
                "{capacity_per_s}, {latency_s}: {in_flight_s}"
            );
        }
    }

    #[test]
    fn a_build_that_is_slower_than_predicted_gets_a_lower_load() {
        let quota = Quota::for_locations(1);
        let predicted = Clients::of_throughput(200_000.0, When::Turn, quota);
        let found = settle(predicted, When::Turn, quota, |_| {
            Ok::<_, ()>(Trial { per_s: 10_000.0, core_speed: 1.0, is_idle: false })
        });
        let found = found.expect("no trial fails");
        assert!(found.outstanding < predicted.outstanding, "{found:?}");
        assert!(in_flight_s(found, 10_000.0) <= DIRECT_IN_FLIGHT_S_MAX, "{found:?}");
    }

    #[test]
    fn a_busy_process_gets_larger_batches_until_they_cost_throughput() {
        let quota = Quota::for_locations(1);
        let relative = |it: Clients| f64::from(it.outstanding) / 1_200.0;
        let per_s = |it: Clients| 80_000.0 * relative(it).min(1.0 / relative(it)).powf(0.3);
        let found = settle(Clients::of_throughput(80_000.0, When::Turn, quota), When::Turn, quota, |clients| {
            Ok::<_, ()>(Trial { per_s: per_s(clients), core_speed: 1.0, is_idle: false })
        });
        let outstanding = found.expect("no trial fails").outstanding;
        assert!((1_000..2_400).contains(&outstanding), "{outstanding}");
    }

    #[test]
    fn a_faster_trial_with_quota_to_spare_does_not_end_the_search() {
        let quota = Quota::for_locations(1);
        let found = settle(Clients::of_throughput(40_000.0, When::Turn, quota), When::Turn, quota, |clients| {
            // Small turns use up the quota at first. Then the latency limits the throughput, and in the end the capacity.
            let per_s = (f64::from(clients.connections * clients.outstanding) / 0.14).min(40_000.0);
            Ok::<_, ()>(Trial { per_s, core_speed: 1.0, is_idle: (10_000.0..40_000.0).contains(&per_s) })
        });
        let outstanding = found.expect("no trial fails").outstanding;
        assert!((800..=1_600).contains(&outstanding), "{outstanding}");
    }

    #[test]
    fn noise_that_hides_the_gain_of_a_doubling_does_not_end_the_search() {
        let found = climb(Clients { connections: 10, outstanding: 40, think_ms: 0 }, true, |clients| {
            let per_s = 1_000.0 * f64::from(clients.outstanding).powf(0.1);
            Ok::<_, ()>(Trial { per_s, core_speed: if clients.outstanding == 10 { 0.88 } else { 1.0 }, is_idle: false })
        });
        assert_eq!(found.expect("no trial fails").outstanding, 249);
    }

    #[test]
    fn a_trial_that_a_slow_core_has_hardly_affected_does_not_end_the_search() {
        let found = climb(Clients { connections: 10, outstanding: 40, think_ms: 0 }, true, |clients| {
            let per_s = 1_000.0 * f64::from(clients.outstanding.min(40)).sqrt();
            Ok::<_, ()>(Trial { per_s, core_speed: if clients.outstanding == 10 { 0.4 } else { 1.0 }, is_idle: false })
        });
        assert!(found.expect("no trial fails").outstanding >= 40);
    }

    #[test]
    fn the_climb_ends_at_the_peak() {
        assert_eq!([10, 40, 640].map(|peak| climbed(peak, 0)), [10, 40, 640]);
        assert_eq!(climbed(50_000, 0), 10 << DOUBLINGS_MAX);
    }

    #[test]
    fn no_trial_keeps_requests_in_flight_until_they_time_out() {
        let mut loads = Vec::new();
        let found = climb(Clients { connections: 10, outstanding: 40, think_ms: 0 }, true, |clients| {
            loads.push(clients.outstanding);
            Ok::<_, ()>(Trial { per_s: 400.0 + 5.0 * f64::from(clients.outstanding), core_speed: 1.0, is_idle: false })
        });
        assert_eq!(found.expect("no trial fails").outstanding, 150);
        assert_eq!(loads, [10, 20, 40, 80, 120, 150]);
    }

    /// With many clients, a process pays mostly for each connection, so more requests hardly lengthen the time in flight.
    #[test]
    fn the_limit_on_the_load_rises_with_the_throughput() {
        let trial =
            |it: Clients| Trial { per_s: 3_400.0 * f64::from(it.outstanding.min(5)), core_speed: 1.0, is_idle: false };
        let first = Clients { connections: 600, outstanding: 1, think_ms: 0 };
        let found = double((first, trial(first)), DIRECT_IN_FLIGHT_S_MAX, |_| 0, |it| Ok::<_, ()>(trial(it)));
        assert_eq!(found.expect("no trial fails").outstanding, 11);
    }

    #[test]
    fn one_slow_trial_does_not_end_the_climb() {
        assert_eq!([1, 2, 3, 4].map(|slow| climbed(640, slow)), [640; 4]);
    }
}
