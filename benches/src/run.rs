//! The result of one run, and its costs by role.

use crate::load::Outcome;
use crate::metrics::Counters;
use crate::pairs::Spread;
use serde::Serialize;

/// The result of one run.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Run {
    /// The report of the client.
    pub outcome: Outcome,
    /// All processes except the client.
    pub locations: Vec<Location>,
    /// The process with the highest utilisation.
    pub bottleneck: Location,
    /// CPU time of the client, in cores.
    pub client_cores: f64,
    /// The speed of the servers' core, in units that are only comparable with each other; none if it was not measured.
    pub core_speed: Option<f64>,
    /// The load average of the machine in the last minute.
    pub load_average: f64,
    /// How quotas were enforced.
    pub kept_by: Quotas,
    /// The sum of the servers' peak resident sets in bytes, if the system reports them.
    #[serde(skip)]
    pub memory_bytes: Option<u64>,
    /// The bytes that have crossed emulated regions during the measurement.
    #[serde(skip)]
    pub bytes_between_regions: u64,
}

/// How quotas are enforced.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Quotas {
    /// There are none.
    #[default]
    None,
    /// By control groups.
    Kernel,
    /// By the processes themselves, which sleep.
    Processes,
}

/// One process.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Location {
    /// Unique in its cluster.
    pub name: String,
    /// Its role.
    pub role: String,
    /// Its quota in cores, if it has one.
    pub quota: Option<f64>,
    /// Its CPU time as a share of its quota, or of one core.
    pub utilisation: f64,
    /// Its CPU time.
    pub cpu_ns: u64,
    /// Its counters.
    #[serde(skip)]
    pub counters: Counters,
    /// Periods in which it was throttled.
    pub periods_throttled: u64,
    /// The bytes that waited for it at the end of the measurement.
    pub unread_bytes: u64,
}

/// Costs of a role for each command.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Role {
    /// The name of the role.
    pub name: String,
    /// Number of processes.
    pub instances: usize,
    /// CPU time of all processes.
    pub cpu_ns_per_command: f64,
    /// CPU time of the busiest process.
    pub cpu_ns_per_command_max: f64,
    /// Reads and writes of sockets.
    pub syscalls_per_command: f64,
    /// Messages sent.
    pub messages_per_command: f64,
    /// Bytes sent.
    pub bytes_per_command: f64,
}

impl Run {
    /// The sum of all quotas.
    #[must_use]
    pub(crate) fn quotas_cores(&self) -> f64 {
        self.locations.iter().filter_map(|location| location.quota).sum()
    }

    /// Costs by role, in the order of the locations.
    #[must_use]
    pub fn roles(&self) -> Vec<Role> {
        let mut names: Vec<&str> = Vec::new();
        for location in self.locations.iter().filter(|location| !location.role.is_empty()) {
            if !names.contains(&location.role.as_str()) {
                names.push(&location.role);
            }
        }
        names.into_iter().map(|name| self.role(name)).collect()
    }

    fn role(&self, name: &str) -> Role {
        let commands = self.outcome.measured.max(1) as f64;
        let of_role = || self.locations.iter().filter(|location| location.role == name);
        let per_command = |count: &dyn Fn(&Location) -> u64| of_role().map(count).sum::<u64>() as f64 / commands;
        Role {
            name: name.into(),
            instances: of_role().count(),
            cpu_ns_per_command: per_command(&|location| location.cpu_ns),
            cpu_ns_per_command_max: of_role().map(|location| location.cpu_ns).max().unwrap_or(0) as f64 / commands,
            syscalls_per_command: per_command(&|location| location.counters.reads + location.counters.writes),
            messages_per_command: per_command(&|location| location.counters.messages_out),
            bytes_per_command: per_command(&|location| location.counters.written_bytes),
        }
    }
}

/// The median costs of several runs of one deployment, separately for each role and figure.
#[must_use]
pub fn median_roles(runs: &[&Run]) -> Vec<Role> {
    let all: Vec<Vec<Role>> = runs.iter().map(|run| run.roles()).collect();
    let Some(first) = all.first() else { return Vec::new() };
    let of = |at: usize, figure: &dyn Fn(&Role) -> f64| {
        Spread::of(all.iter().filter_map(|roles| roles.get(at)).map(figure)).median
    };
    let role = |(at, role): (usize, &Role)| Role {
        name: role.name.clone(),
        instances: role.instances,
        cpu_ns_per_command: of(at, &|role| role.cpu_ns_per_command),
        cpu_ns_per_command_max: of(at, &|role| role.cpu_ns_per_command_max),
        syscalls_per_command: of(at, &|role| role.syscalls_per_command),
        messages_per_command: of(at, &|role| role.messages_per_command),
        bytes_per_command: of(at, &|role| role.bytes_per_command),
    };
    first.iter().enumerate().map(role).collect()
}

/// The most frequent name, the first of several; empty if there is none.
#[must_use]
pub fn mode<'a>(names: impl Iterator<Item = &'a str>) -> String {
    let names: Vec<&str> = names.collect();
    let count = |name: &str| names.iter().filter(|other| **other == name).count();
    let most = names.iter().copied().reduce(|best, name| if count(name) > count(best) { name } else { best });
    most.unwrap_or_default().to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn costs_are_summed_by_role() {
        let location = |name: &str, role: &str, cpu_ns, writes| Location {
            name: name.into(),
            role: role.into(),
            cpu_ns,
            counters: Counters { writes, reads: 1, messages_out: 4, written_bytes: 80, ..Counters::default() },
            ..Location::default()
        };
        let locations =
            vec![location("a0", "acceptor", 50, 1), location("l", "leader", 900, 9), location("a1", "acceptor", 70, 2)];
        let run = Run { outcome: Outcome { measured: 10, ..Outcome::default() }, locations, ..Run::default() };
        let roles = run.roles();
        assert_eq!(roles.iter().map(|role| role.name.as_str()).collect::<Vec<_>>(), ["acceptor", "leader"]);
        let acceptor = &roles[0];
        assert_eq!((acceptor.instances, acceptor.cpu_ns_per_command, acceptor.cpu_ns_per_command_max), (2, 12.0, 7.0));
        assert_eq!((acceptor.syscalls_per_command, acceptor.messages_per_command), (0.5, 0.8));
        assert_eq!(acceptor.bytes_per_command, 16.0);
    }

    #[test]
    fn the_middle_of_several_runs_is_taken() {
        let run = |cpu_ns| Run {
            outcome: Outcome { measured: 10, ..Outcome::default() },
            locations: vec![Location { role: "leader".into(), cpu_ns, ..Location::default() }],
            ..Run::default()
        };
        let runs = [run(100), run(900), run(300)];
        let roles = median_roles(&runs.iter().collect::<Vec<_>>());
        assert_eq!((roles.len(), roles[0].cpu_ns_per_command, roles[0].instances), (1, 30.0, 1));
        assert_eq!(median_roles(&[]), []);
        assert_eq!(mode(["a", "b", "b"].into_iter()), "b");
        assert_eq!(mode(["a", "b"].into_iter()), "a");
    }
}
