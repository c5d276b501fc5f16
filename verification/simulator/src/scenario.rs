//! The parameters of one simulation, drawn from its seed: network, clocks, clients, and the times of faults.
//!
//! Seeds differ in kind, not only in detail ("swarm testing", Groce et al., ISSTA 2012): one has a fast network and
//! clients that share two keys, another has message delays that exceed the program's timeouts.

use crate::choices::Choices;
use crate::faults::{FaultKind, FaultKinds};
use crate::limits::{
    CHANGES_MAX, CLIENTS_MAX, COUNTED_OUTSTANDING, FAULTS_BURST_MAX, FAULTS_MAX, OUTSTANDING_MAX, REPLACED_CLIENTS_MAX,
    STORM_DELAY_PERIODS, STORM_REQUESTS, VISITORS,
};
use crate::links::Cut;
use crate::storm::Storm;
use crate::topology::Topology;

/// The shortest delay of a message.
pub const LATENCY_MIN_US: u64 = 50;
/// The largest additional delay after all faults have ended.
pub const BASE_JITTER_US: u32 = 100;

/// The faults that a program can be given.
pub struct Repertoire<'a> {
    /// The kinds that are enabled.
    pub kinds: &'a FaultKinds,
    /// The time after which clients send unanswered requests again, if they do.
    pub retry_us: Option<u64>,
    /// Every process can restart.
    pub durable: bool,
    /// The workload sends requests.
    pub drives: bool,
    /// Clients may leave.
    pub allows_churn: bool,
    /// Some location is declared bounded.
    pub checks_retention: bool,
    /// The fault domains whose crash the program tolerates, one at a time.
    pub expendable: Vec<u32>,
}

/// A partial partition that begins after all other faults, and lasts until its requests are answered.
#[derive(Clone, Debug)]
pub struct LastingPartition {
    /// The cuts. Those that exceed the tolerance of the program are left out when the partition begins.
    pub cuts: Vec<Cut>,
    /// The time from the first requests to the cut, so that these are in flight.
    pub delay_us: u64,
    /// The time without requests before each later round of them. Timeouts expire in it, and leaders change.
    pub pauses_us: Vec<u64>,
}

/// The parameters of one simulation.
#[derive(Clone, Debug, Default)]
pub struct Scenario {
    /// The largest additional delay of most messages, above [`LATENCY_MIN_US`].
    pub jitter_us: u32,
    /// Whether every channel keeps its order, as a real connection does, although the program does not rely on that.
    pub keeps_order: bool,
    /// Of 1,000 messages, how many are delayed by up to `tail_us` more.
    pub tail_permille: u32,
    /// The largest extra delay of these.
    pub tail_us: u32,
    /// The longest time from an arrival to the turn that handles it. Longer times give turns with more messages.
    pub turn_us: u32,
    /// The longest time of a disk write.
    pub sync_us: u32,
    /// Of 1,000 messages on lossy channels, how many are lost.
    pub loss_permille: u32,
    /// By process: the period of its clock in thousandths.
    pub clock_permille: Vec<u32>,
    /// Number of clients at the start.
    pub clients: u32,
    /// Number of clients, including those that may arrive later.
    pub all_clients: u32,
    /// Outstanding requests of one client.
    pub outstanding: u32,
    /// Number of requests of each client.
    pub requests: u32,
    /// The longest think time of a client.
    pub think_us: u32,
    /// Whether clocks differ.
    pub clocks_drift: bool,
    /// By process: the largest extra delay of messages to it.
    pub lag_us: Vec<u32>,
    /// By channel: the largest extra delay of its messages. It is empty in most seeds.
    pub channel_lag_us: Vec<u32>,
    /// Upper bound of the numbers that workloads draw: few numbers make clients use the same keys.
    pub number_bound: u64,
    /// Whether these numbers are often at the ends of their ranges.
    pub has_extremes: bool,
    /// The seed of these numbers.
    pub workload_seed: u32,
    /// After this time there are no faults.
    pub faults_end_us: u64,
    /// The faults, each with its time.
    pub faults: Vec<Fault>,
    /// The partition during which progress is checked.
    pub lasting_partition: Option<LastingPartition>,
    /// The length and the failures of links, if this is a long run.
    pub storm: Option<Storm>,
    /// Whether short-lived clients come in the end, and retained state is measured.
    pub has_visitors: bool,
}

/// One fault.
#[derive(Clone, Copy, Debug)]
pub struct Fault {
    /// Its kind.
    pub kind: FaultKind,
    /// When it begins.
    pub at_us: u64,
    /// How long it lasts.
    pub duration_us: u64,
    /// The fault domain that it affects.
    pub domain: u32,
    /// A random number that decides details, such as the direction of a partition.
    pub selector: u32,
}

impl Scenario {
    /// Draws a scenario. Half are long runs. Most others have only network and process faults, and some add one kind of stress.
    pub fn draw(choices: &mut Choices, topology: &Topology, repertoire: &Repertoire) -> Scenario {
        let has = |kind| repertoire.drives && repertoire.kinds.has(kind);
        // These are drawn first, since shrinking keeps the first choices longest.
        // The topology has no part in this choice, so that a program and its plan get the same requests.
        if has(FaultKind::Link) && choices.chance(500) {
            return Scenario::long(choices, topology, repertoire);
        }
        let stress = choices.below(100);
        let checks_progress = has(FaultKind::Link) && !repertoire.expendable.is_empty();
        let lasting_partition =
            (checks_progress && stress >= 80).then(|| lasting_partition(choices, topology, &repertoire.expendable));
        if lasting_partition.is_some() && !choices.chance(500) {
            // Without earlier requests, the partition begins before any leader is elected.
            let requests = choices.pick(&[0, 2]);
            let none = Repertoire { kinds: &FaultKinds::NONE, expendable: Vec::new(), ..*repertoire };
            let calm = Scenario::ordinary(choices, topology, &none);
            return Scenario { requests, faults_end_us: 0, lasting_partition, ..calm };
        }
        let mut scenario = Scenario { lasting_partition, ..Scenario::ordinary(choices, topology, repertoire) };
        match stress {
            0..20 if topology.has_rejoin() => scenario.add_changes(choices, topology, repertoire),
            60..70 if has(FaultKind::Extreme) => (scenario.has_extremes, scenario.number_bound) = (true, u64::MAX),
            70..78 if has(FaultKind::Churn) && repertoire.allows_churn => {
                scenario.add_churn(choices, repertoire.checks_retention);
            }
            78..80 if has(FaultKind::Burst) => scenario.add_burst(choices),
            _ => {}
        }
        scenario
    }

    /// Returns a scenario with busy clients, a fast network and no faults. Each client begins with one request.
    pub fn steady(topology: &Topology) -> Scenario {
        let (places, clients) = (topology.places.len(), 10);
        Scenario {
            jitter_us: BASE_JITTER_US,
            sync_us: 100,
            clock_permille: vec![1_000; places],
            clients,
            all_clients: clients,
            outstanding: COUNTED_OUTSTANDING,
            requests: 1,
            lag_us: vec![0; places],
            number_bound: u64::MAX,
            ..Scenario::default()
        }
    }

    /// Draws a long run with few keys, whose requests are spread over a [`Storm`]. Some also have the faults of other runs.
    fn long(choices: &mut Choices, topology: &Topology, repertoire: &Repertoire) -> Scenario {
        let has = |kind| repertoire.kinds.has(kind);
        let storm = Storm::draw(choices, topology, repertoire.retry_us, has(FaultKind::Delay));
        let (span_us, is_by_message) = (u64::from(storm.span_us), storm.down_percent == 0);
        let clients = choices.pick(&[1, 1, 2, CLIENTS_MAX]);
        let faults = if choices.chance(250) { faults(choices, topology, repertoire, span_us) } else { Vec::new() };
        Scenario {
            // Most messages are fast, so that elections complete.
            jitter_us: if choices.chance(250) { storm.period_us } else { BASE_JITTER_US },
            tail_permille: if is_by_message { 400 } else { 0 },
            tail_us: STORM_DELAY_PERIODS * storm.period_us,
            loss_permille: if is_by_message && has(FaultKind::Loss) { 50 } else { 0 },
            clients,
            all_clients: clients,
            outstanding: if choices.chance(250) { 1 } else { OUTSTANDING_MAX / clients },
            requests: STORM_REQUESTS / clients,
            think_us: storm.span_us / (STORM_REQUESTS / clients),
            number_bound: 2,
            workload_seed: choices.below(u32::MAX),
            faults_end_us: faults.iter().map(|fault| fault.at_us + fault.duration_us).fold(span_us, u64::max),
            faults,
            storm: Some(storm),
            ..Scenario::steady(topology)
        }
    }

    /// Replaces the faults by a series of changes of members, during which requests and other faults continue.
    ///
    /// Other seeds are so short that most of their changes complete on an idle, calm network.
    fn add_changes(&mut self, choices: &mut Choices, topology: &Topology, repertoire: &Repertoire) {
        let kinds = repertoire.kinds;
        let mut steps = vec![FaultKind::Resize, FaultKind::Wipe, FaultKind::Zombie];
        steps.retain(|kind| kinds.has(*kind));
        if steps.is_empty() {
            return;
        }
        // Half of the series have only the first kind, so that a cluster shrinks and then grows into the same slots.
        if choices.chance(500) {
            steps.truncate(1);
        }
        let (count, period_us) = (2 + choices.below(CHANGES_MAX - 1), choices.pick(&[300_000, 800_000]));
        let span_us = (count + 1) * period_us;
        self.faults = faults(choices, topology, repertoire, u64::from(span_us));
        for number in 1..=count {
            self.faults.push(Fault {
                kind: choices.pick(&steps),
                at_us: u64::from(number * period_us),
                duration_us: choices.pick(&[2_000, 50_000, 300_000]),
                domain: choices.below(topology.domains.len() as u32),
                // With a multiple of 8, the step waits for the previous one.
                selector: 8 * choices.below(1 << 13),
            });
        }
        self.faults_end_us = self.faults.iter().map(|it| it.at_us + it.duration_us).fold(span_us.into(), u64::max);
        self.requests = 20 + choices.below(40);
        self.think_us = 2 * span_us / self.requests;
        // One kind of message falls behind the others, as the log does behind the messages that change the members.
        if kinds.has(FaultKind::Delay) {
            let lag_us = |_| if choices.chance(150) { choices.pick(&[50_000, 500_000]) } else { 0 };
            self.channel_lag_us = topology.plan.channels.iter().map(lag_us).collect();
        }
    }

    /// Adds a fault of clients, at a time when they are likely to be active.
    fn add_client_fault(&mut self, choices: &mut Choices, kind: FaultKind, duration_us: u64) {
        let active_us = self.requests * (self.think_us + self.jitter_us) / self.outstanding;
        let at_us = u64::from(choices.below(active_us / 2));
        let selector = choices.below(1 << 16);
        self.faults.push(Fault { kind, at_us, duration_us, domain: 0, selector });
    }

    fn add_churn(&mut self, choices: &mut Choices, has_visitors: bool) {
        // This leaves room for abandoned requests in the check of histories.
        self.outstanding = 1;
        let replaced = 1 + choices.below(REPLACED_CLIENTS_MAX);
        (0..replaced).for_each(|_| self.add_client_fault(choices, FaultKind::Churn, 0));
        self.has_visitors = has_visitors;
        self.all_clients += replaced + if has_visitors { 2 * VISITORS } else { 0 };
    }

    fn add_burst(&mut self, choices: &mut Choices) {
        // With many keys, few operations are concurrent on each, and most histories can be decided.
        self.number_bound = 1_000_000;
        // Long outages would only multiply the retries of the whole burst.
        self.faults.truncate(2);
        self.lag_us.fill(0);
        let unread_us = choices.pick(&[0, 50_000, 700_000]);
        self.add_client_fault(choices, FaultKind::Burst, unread_us);
    }

    /// Draws the network, the clocks, the clients, and faults of processes and the network.
    fn ordinary(choices: &mut Choices, topology: &Topology, repertoire: &Repertoire) -> Scenario {
        let kinds = repertoire.kinds;
        let clients = 1 + choices.below(CLIENTS_MAX);
        let requests = 1 + if choices.chance(300) { choices.below(60) } else { choices.below(12) };
        let think_us = choices.pick(&[0, 500, 20_000, 100_000]);
        let jitter_us = choices.pick(&[100, 1_000, 20_000, 150_000]);
        let turn_us = choices.pick(&[0, 0, 200, 5_000, 40_000]);
        let delays = kinds.has(FaultKind::Delay) && choices.chance(400);
        let clocks_drift = kinds.has(FaultKind::Drift) && choices.chance(400);
        let clock =
            |choices: &mut Choices| if clocks_drift { choices.pick(&[1_000, 900, 1_100, 300, 3_000]) } else { 1_000 };
        let active_us = u64::from(requests * (think_us + jitter_us)) + 50_000;
        // Long enough for timeouts to expire.
        let span_us = active_us + choices.pick(&[0_u64, 4, 10]) * topology.period_us_max;
        let lags = kinds.has(FaultKind::Delay) && choices.chance(250);
        let mut lags_us: Vec<u32> = topology.domains.iter().map(|_| if lags { lag_us(choices) } else { 0 }).collect();
        let mut faults = faults(choices, topology, repertoire, span_us);
        // Long runs do not reach the loss of the only member that is up to date.
        if kinds.has(FaultKind::Delay) && choices.chance(150) {
            let ahead = delay_all_but_one(choices, topology, &mut lags_us);
            if kinds.has(FaultKind::Crash) && choices.chance(750) {
                faults.extend(crash_pair(choices, topology, ahead, span_us));
            }
        }
        let ends_us = faults.iter().map(|fault| fault.at_us + fault.duration_us).max().unwrap_or(0);
        Scenario {
            jitter_us,
            tail_permille: if delays { choices.pick(&[5, 50]) } else { 0 },
            tail_us: choices.pick(&[10_000, 200_000, 1_500_000]),
            turn_us,
            sync_us: choices.pick(&[100, 10_000]),
            loss_permille: if kinds.has(FaultKind::Loss) { choices.pick(&[0, 50, 300]) } else { 0 },
            clock_permille: topology.places.iter().map(|_| clock(choices)).collect(),
            clients,
            all_clients: clients,
            outstanding: choices.pick(&[1, 2, OUTSTANDING_MAX]).min(OUTSTANDING_MAX / clients),
            requests,
            think_us,
            clocks_drift,
            lag_us: topology.domain_of.iter().map(|domain| lags_us[*domain as usize]).collect(),
            number_bound: choices.pick(&[2, 3, 8, 1_000_000]),
            workload_seed: choices.below(u32::MAX),
            faults_end_us: span_us.max(ends_us),
            faults,
            ..Scenario::default()
        }
    }
}

fn lasting_partition(choices: &mut Choices, topology: &Topology, expendable: &[u32]) -> LastingPartition {
    let cut = |choices: &mut Choices| {
        let domain = choices.pick(expendable);
        Cut::draw(choices, topology, domain)
    };
    LastingPartition {
        cuts: (0..1 + choices.below(4)).map(|_| cut(choices)).collect(),
        delay_us: choices.pick(&[0, 150, 400]),
        pauses_us: (0..choices.below(3)).map(|_| choices.pick(&[0, 300_000, 2_000_000])).collect(),
    }
}

/// Some processes receive all messages late.
fn lag_us(choices: &mut Choices) -> u32 {
    if choices.chance(250) { choices.pick(&[30_000, 300_000, 2_000_000]) } else { 0 }
}

fn faults(choices: &mut Choices, topology: &Topology, repertoire: &Repertoire, span_us: u64) -> Vec<Fault> {
    let Repertoire { kinds, retry_us, durable, .. } = *repertoire;
    let restartable = durable || topology.has_rejoin() || topology.domains.iter().any(|domain| domain.restartable);
    let is_event = |kind: FaultKind| match kind {
        FaultKind::Crash | FaultKind::Pause | FaultKind::Partition => true,
        FaultKind::Restart => restartable,
        FaultKind::Reset => retry_us.is_some(),
        FaultKind::Link => topology.domains.len() > 1,
        FaultKind::Drift | FaultKind::Delay | FaultKind::Loss => false,
        FaultKind::Burst | FaultKind::Churn | FaultKind::Extreme => false,
        FaultKind::Power | FaultKind::Full | FaultKind::Stall | FaultKind::Clock | FaultKind::Upgrade => false,
        FaultKind::Wipe | FaultKind::Zombie | FaultKind::Resize | FaultKind::Blackout => topology.has_rejoin(),
    };
    let event_kinds: Vec<FaultKind> =
        FaultKind::ALL.into_iter().filter(|kind| kinds.has(*kind) && is_event(*kind)).collect();
    if event_kinds.is_empty() {
        return Vec::new();
    }
    // In half of the seeds all faults affect one location, so that its members lose contact, restart and compete.
    let locations: Vec<u16> = topology.domains.iter().flat_map(|domain| domain.locations.clone()).collect();
    let focus = choices.chance(500).then(|| locations[choices.below(locations.len() as u32) as usize]);
    let domains: Vec<u32> = (0..topology.domains.len() as u32)
        .filter(|domain| focus.is_none_or(|location| topology.domains[*domain as usize].locations.contains(&location)))
        .collect();
    let mut faults = Vec::new();
    // Some seeds have a burst of faults.
    let count_max = if choices.chance(250) { FAULTS_BURST_MAX } else { FAULTS_MAX };
    for _ in 0..choices.below(count_max + 1) {
        let kind = event_kinds[choices.below(event_kinds.len() as u32) as usize];
        let at_us = u64::from(choices.below(span_us.min(u64::from(u32::MAX)) as u32));
        let duration_us = choices.pick(&[2_000_u64, 50_000, 300_000, 1_500_000]);
        let domain = domains[choices.below(domains.len() as u32) as usize];
        faults.push(Fault { kind, at_us, duration_us, domain, selector: choices.below(1 << 16) });
    }
    faults
}

/// Delays all messages to the members of one location but one. Returns the fault domain that is not delayed.
fn delay_all_but_one(choices: &mut Choices, topology: &Topology, lags_us: &mut [u32]) -> u32 {
    let ahead = choices.below(topology.domains.len() as u32);
    let lag_us = choices.pick(&[300_000, 1_000_000, 2_000_000]);
    for (domain, lags_us) in lags_us.iter_mut().enumerate() {
        if topology.domains[domain].locations == topology.domains[ahead as usize].locations {
            *lags_us = if domain == ahead as usize { 0 } else { lag_us };
        }
    }
    ahead
}

/// A crash in another location, followed by a crash of the only member that is up to date.
fn crash_pair(choices: &mut Choices, topology: &Topology, ahead: u32, span_us: u64) -> [Fault; 2] {
    let at_us = u64::from(choices.below(span_us.min(u64::from(u32::MAX)) as u32));
    let crash = |domain, at_us| Fault { kind: FaultKind::Crash, at_us, duration_us: 0, domain, selector: 1 };
    let of_others =
        |domain: &u32| topology.domains[*domain as usize].locations != topology.domains[ahead as usize].locations;
    let others: Vec<u32> = (0..topology.domains.len() as u32).filter(of_others).collect();
    let other = others.get(choices.below(others.len() as u32) as usize).copied().unwrap_or(ahead);
    let first = crash(other, at_us);
    [first, crash(ahead, at_us + u64::from(choices.below(100_000)))]
}
