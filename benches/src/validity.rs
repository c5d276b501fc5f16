//! Detects measurements that are not valid.

use crate::pairs::Pair;
use crate::run::{Location, Quotas, Run};

/// Smallest utilisation of a bottleneck: below it, something else limits the throughput.
const BOTTLENECK_UTILISATION_MIN: f64 = 0.97;

/// The least utilization of a bottleneck under emulated quotas, which a process pays only after each turn.
const SLOW_CPU_UTILISATION_MIN: f64 = 0.9;

/// Largest utilisation of a machine whose processes throttle themselves.
const SLOW_CPU_UTILISATION_MAX: f64 = 1.1;

/// A busier client may be the bottleneck itself.
pub const CLIENT_CORES_MAX: f64 = 0.9;

/// The end of the description of a run whose client was too busy.
pub const CLIENT_IS_BUSY: &str = "it may be the bottleneck";

/// The end of the description of a run in which a process fell behind.
pub const REPLIES_DO_NOT_WAIT: &str = "the replies do not wait for its work";

/// The time by which the backlog of a process may exceed twice the latency of slow requests.
const BACKLOG_MAX_S: f64 = 1.0;

/// Largest share of retried requests. Retries add to an overload, and most of the work would then be repeated.
const RETRIED_MAX: f64 = 0.1;

/// Largest sum of the quotas on the core that all locations share.
pub const QUOTAS_CORES_MAX: f64 = 0.8;

/// Largest difference between the core speeds of two runs that are compared.
const SPEED_APART_MAX: f64 = 0.1;

/// Describes why a pair is rejected: invalid runs, or runs that are not comparable. Empty if it is valid. `cores` is
/// the number of cores: with two or more, clients have their own. With a fixed request rate (`paced`) there need not be
/// a bottleneck.
#[must_use]
pub fn faults_of_pair(pair: &Pair, cores: usize, paced: bool) -> Vec<String> {
    let Pair { base, other } = pair;
    let mut found: Vec<String> = [base, other].into_iter().flat_map(|run| faults(run, cores, paced)).collect();
    if let (Some(one), Some(other)) = (base.core_speed, other.core_speed) {
        let slower = one.min(other) / one.max(other);
        if slower < 1.0 - SPEED_APART_MAX {
            let percent = slower * 100.0;
            found.push(format!("the core ran at {percent:.0} % of its speed in one of two runs: it is shared"));
        }
    }
    found
}

/// Checks whether a pair has quotas, but escapes the check of the core's speed because that speed was not measured.
#[must_use]
pub fn is_speed_unknown(pair: &Pair) -> bool {
    [&pair.base, &pair.other].iter().any(|run| run.quotas_cores() > 0.0 && run.core_speed.is_none())
}

/// Checks whether so many requests were in flight that clients retried them.
#[must_use]
pub fn is_overloaded(run: &Run) -> bool {
    retried_share(run) > RETRIED_MAX
}

/// Checks whether no process used up its quota.
#[must_use]
pub fn is_unsaturated(run: &Run) -> bool {
    run.bottleneck.utilisation < utilisation_min(run)
}

/// Describes a load driver that may have limited the run.
#[must_use]
pub fn busy_client(run: &Run) -> Option<String> {
    (run.client_cores > CLIENT_CORES_MAX)
        .then(|| format!("the client used {:.2} cores: {CLIENT_IS_BUSY}", run.client_cores))
}

fn utilisation_min(run: &Run) -> f64 {
    match run.kept_by {
        Quotas::Processes => SLOW_CPU_UTILISATION_MIN,
        Quotas::Kernel | Quotas::None => BOTTLENECK_UTILISATION_MIN,
    }
}

fn retried_share(run: &Run) -> f64 {
    run.outcome.retried as f64 / run.outcome.requests.max(1) as f64
}

/// Describes a process whose unread input would take far longer than a request. The replies then overstate the work that was done.
fn backlog(run: &Run) -> Option<String> {
    let seconds = |it: &Location| it.unread_bytes as f64 / it.counters.read_bytes as f64 * run.outcome.seconds;
    // Gateways report no counters.
    let readers = run.locations.iter().filter(|it| it.counters.read_bytes > 0);
    let slowest = readers.max_by(|one, other| seconds(one).total_cmp(&seconds(other)))?;
    (seconds(slowest) > BACKLOG_MAX_S + 2.0 * run.outcome.latency_ns.p99 as f64 / 1e9)
        .then(|| format!("{} was {:.1} s behind its input: {REPLIES_DO_NOT_WAIT}", slowest.name, seconds(slowest)))
}

/// Describes why a run is not valid, with the same arguments.
fn faults(run: &Run, cores: usize, paced: bool) -> Vec<String> {
    let mut faults = Vec::new();
    if run.outcome.measured == 0 {
        faults.push("no reply during the measurement".into());
    }
    if is_overloaded(run) {
        let percent = retried_share(run) * 100.0;
        faults.push(format!(
            "{percent:.0} % of the requests were retried before their replies arrived: too many clients"
        ));
    }
    faults.extend(backlog(run));
    if run.quotas_cores() == 0.0 {
        return faults;
    }
    if !paced && is_unsaturated(run) {
        let percent = run.bottleneck.utilisation * 100.0;
        faults.push(format!(
            "the busiest location, {}, used {percent:.1} % of its quota, less than {:.0} %: it is not the bottleneck",
            run.bottleneck.name,
            utilisation_min(run) * 100.0
        ));
    }
    if run.kept_by == Quotas::Processes && run.bottleneck.utilisation > SLOW_CPU_UTILISATION_MAX {
        let percent = run.bottleneck.utilisation * 100.0;
        faults.push(format!(
            "the machine of {} used {percent:.1} % of its quota: it has work that only a control group can limit",
            run.bottleneck.name
        ));
    }
    faults.extend(busy_client(run));
    let wanted = run.quotas_cores() + if cores > 1 { 0.0 } else { run.client_cores };
    if wanted > QUOTAS_CORES_MAX {
        faults.push(format!("the processes need {wanted:.2} of their shared core, more than {QUOTAS_CORES_MAX}"));
    }
    faults
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::Outcome;

    /// Ten locations with a twentieth of a core each.
    fn run() -> Run {
        let location = |name: &str, utilisation| Location {
            name: name.into(),
            quota: Some(0.05),
            utilisation,
            ..Location::default()
        };
        let mut locations: Vec<Location> = (0..9).map(|at| location(&format!("replica-{at}"), 0.5)).collect();
        locations.push(location("leader-0", 0.995));
        let bottleneck = locations[9].clone();
        let outcome = Outcome { measured: 1_000, ..Outcome::default() };
        Run { outcome, locations, bottleneck, client_cores: 0.1, ..Run::default() }
    }

    fn check(change: impl FnOnce(&mut Run), expect: &[&str]) {
        let mut run = run();
        change(&mut run);
        assert_eq!(faults(&run, 2, false), expect);
    }

    #[test]
    fn unsound_runs_are_rejected() {
        check(|_| {}, &[]);
        check(|run| run.outcome.measured = 0, &["no reply during the measurement"]);
        check(
            |run| (run.outcome.requests, run.outcome.retried) = (1_000, 200),
            &["20 % of the requests were retried before their replies arrived: too many clients"],
        );
        check(
            |run| run.bottleneck.utilisation = 0.9,
            &["the busiest location, leader-0, used 90.0 % of its quota, less than 97 %: it is not the bottleneck"],
        );
        check(|run| run.client_cores = 0.95, &["the client used 0.95 cores: it may be the bottleneck"]);
        check(
            |run| run.locations.iter_mut().for_each(|location| location.quota = Some(0.16)),
            &["the processes need 1.60 of their shared core, more than 0.8"],
        );
        let alone = faults(&Run { client_cores: 0.4, ..run() }, 1, false);
        assert_eq!(alone, ["the processes need 0.90 of their shared core, more than 0.8"]);
    }

    #[test]
    fn a_backlog_that_no_reply_waits_for_is_rejected() {
        let behind = |run: &mut Run, p99_s: u64| {
            (run.outcome.seconds, run.outcome.latency_ns.p99) = (3.0, p99_s * 1_000_000_000);
            (run.locations[2].counters.read_bytes, run.locations[2].unread_bytes) = (3_000, 4_000);
        };
        check(|run| behind(run, 1), &["replica-2 was 4.0 s behind its input: the replies do not wait for its work"]);
        check(|run| behind(run, 2), &[]);
    }

    #[test]
    fn runs_on_a_core_of_two_speeds_are_not_compared() {
        let of_speed = |core_speed| Run { core_speed, ..run() };
        let check = |speeds: [Option<f64>; 2], expect: &[&str]| {
            let [base, other] = speeds.map(of_speed);
            assert_eq!(faults_of_pair(&Pair { base, other }, 2, false), expect);
        };
        check([Some(400.0), Some(430.0)], &[]);
        check([Some(400.0), None], &[]);
        let slow = "the core ran at 60 % of its speed in one of two runs: it is shared";
        check([Some(500.0), Some(300.0)], &[slow]);
        check([Some(300.0), Some(500.0)], &[slow]);
    }

    #[test]
    fn an_unknown_speed_is_reported_only_with_quotas() {
        let known = || Run { core_speed: Some(400.0), ..run() };
        let pairs = [(known(), known()), (known(), run()), (Run::default(), Run::default())];
        assert_eq!(pairs.map(|(base, other)| is_speed_unknown(&Pair { base, other })), [false, true, false]);
    }

    #[test]
    fn two_processes_that_emulate_one_quota_must_not_exceed_it() {
        check(
            |run| (run.kept_by, run.bottleneck.utilisation) = (Quotas::Processes, 1.5),
            &["the machine of leader-0 used 150.0 % of its quota: it has work that only a control group can limit"],
        );
    }

    #[test]
    fn without_quotas_anything_may_be_the_bottleneck() {
        check(
            |run| {
                run.locations.iter_mut().for_each(|location| location.quota = None);
                run.client_cores = 1.0;
                run.bottleneck.utilisation = 0.1;
            },
            &[],
        );
    }

    #[test]
    fn idle_processes_are_no_fault_where_requests_have_a_pace() {
        let mut idle = run();
        idle.bottleneck.utilisation = 0.3;
        assert_eq!((faults(&idle, 2, true).len(), faults(&idle, 2, false).len()), (0, 1));
        idle.bottleneck.utilisation = 0.93;
        idle.kept_by = Quotas::Processes;
        assert_eq!(faults(&idle, 2, false).len(), 0);
    }
}
