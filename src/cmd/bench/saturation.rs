//! Finds the load that saturates one side of a comparison, from trial runs that return requests per second.

use super::arguments::Clients;
use crate::args::When;
use suki_benches::quota::Quota;
use suki_benches::run::Run;
use suki_benches::validity;

/// The number of trials at the predicted load. A single one may coincide with other work on the core.
const TRIALS: usize = 2;

/// The usual number of trials of [`settle`].
pub const SETTLE_TRIALS: usize = TRIALS + 1;

/// The usual number of trials of [`climb`].
pub const CLIMB_TRIALS: usize = 5;

/// The largest number of times that [`climb`] doubles the load.
const DOUBLINGS_MAX: usize = 8;

/// The factor by which a doubled load must raise the throughput.
const GAIN_MIN: f64 = 1.05;

/// The longest mean time that a load may keep requests in flight. Under more, the slowest ones reach the gateway's timeout.
const IN_FLIGHT_S_MAX: f64 = 1.5;

/// The result of a trial run.
#[derive(Clone, Copy)]
pub struct Trial {
    /// Requests per second.
    pub per_s: f64,
    /// The speed of the core during the run, in any unit.
    pub core_speed: f64,
}

/// Returns a load in proportion to the measured throughput.
///
/// The prediction may be far too high, for example in a debug build, and an overloaded process does not reply for seconds. So the
/// first trial uses a quarter of the `predicted` load.
pub fn settle<E>(
    predicted: Clients,
    flush: When,
    quota: Quota,
    mut per_s: impl FnMut(Clients) -> Result<f64, E>,
) -> Result<Clients, E> {
    let quarter = quarter_of(predicted);
    let fewer = Clients::of_throughput(per_s(quarter)?, flush, quota);
    if fewer.outstanding * 2 < quarter.outstanding {
        return Ok(fewer);
    }
    let mut best_per_s: f64 = 0.0;
    for _ in 0..TRIALS {
        best_per_s = best_per_s.max(per_s(predicted)?);
    }
    Ok(Clients::of_throughput(best_per_s, flush, quota))
}

/// Returns the load with the highest throughput, found by doubling a quarter of the `predicted` one.
///
/// A process that syncs or serves HTTP uses its whole quota even at a low load, in many small turns. Requests then wait for a
/// quota at every hop, so the time for which they are in flight is not known in advance.
pub fn climb<E>(predicted: Clients, mut run: impl FnMut(Clients) -> Result<Trial, E>) -> Result<Clients, E> {
    let mut clients = quarter_of(predicted);
    let (mut best, mut best_trial) = (clients, run(clients)?);
    for _ in 0..DOUBLINGS_MAX {
        let has_missed = clients != best;
        clients.outstanding *= 2;
        // By Little's law, if the throughput does not rise.
        if f64::from(clients.connections) * f64::from(clients.outstanding) / best_trial.per_s > IN_FLIGHT_S_MAX {
            break;
        }
        let trial = run(clients)?;
        // The speed of a shared core drifts by more than the gain that counts.
        if trial.per_s / trial.core_speed > best_trial.per_s / best_trial.core_speed * GAIN_MIN {
            (best, best_trial) = (clients, trial);
        } else if has_missed {
            // One miss is tolerated, because other work on the machine may have slowed that trial.
            break;
        }
    }
    Ok(best)
}

/// Returns the load for the next run of a side. It changes only if `clients` made `run` invalid.
pub fn corrected(clients: Clients, run: &Run) -> Clients {
    let outstanding = if validity::is_overloaded(run) {
        clients.outstanding - clients.outstanding / 4
    } else if validity::is_unsaturated(run) {
        clients.outstanding + clients.outstanding.div_ceil(4)
    } else {
        clients.outstanding
    };
    Clients { outstanding, ..clients }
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
        let found = climb(Clients { connections: 10, outstanding: 40, think_ms: 0 }, |clients| {
            trials += 1;
            let per_s = 100.0 * f64::from(clients.outstanding.min(peak * peak / clients.outstanding));
            Ok::<_, ()>(Trial { per_s: if trials == slow { per_s / 3.0 } else { per_s }, core_speed: 1.0 })
        });
        found.expect("no trial fails").outstanding
    }

    #[test]
    fn a_load_that_made_a_run_invalid_is_corrected() {
        let next = |(retried, utilisation)| {
            let mut run = Run::default();
            (run.outcome.requests, run.outcome.retried, run.bottleneck.utilisation) = (100, retried, utilisation);
            corrected(Clients { connections: 10, outstanding: 40, think_ms: 0 }, &run).outstanding
        };
        assert_eq!([(0, 1.0), (30, 1.0), (30, 0.5), (0, 0.5)].map(next), [40, 30, 30, 50]);
    }

    #[test]
    fn the_climb_ends_at_the_peak() {
        assert_eq!([10, 40, 640].map(|peak| climbed(peak, 0)), [10, 40, 640]);
        assert_eq!(climbed(50_000, 0), 10 << DOUBLINGS_MAX);
    }

    #[test]
    fn no_trial_keeps_requests_in_flight_until_they_time_out() {
        let mut loads = Vec::new();
        let found = climb(Clients { connections: 10, outstanding: 40, think_ms: 0 }, |clients| {
            loads.push(clients.outstanding);
            Ok::<_, ()>(Trial { per_s: 400.0 + 5.0 * f64::from(clients.outstanding), core_speed: 1.0 })
        });
        assert_eq!(found.expect("no trial fails").outstanding, 80);
        assert_eq!(loads, [10, 20, 40, 80]);
    }

    #[test]
    fn one_slow_trial_does_not_end_the_climb() {
        assert_eq!([1, 2, 3, 4].map(|slow| climbed(640, slow)), [640; 4]);
    }
}
