//! The command line of a simulation.

use crate::faults::{FaultKind, FaultKinds};
use crate::limits::{BUDGET_SEEDS_MAX, BUDGET_STEPS};
use std::collections::BTreeMap;
use suki_runtime::Plan;
use suki_runtime::faults::Level;

/// The help text that lists the flags of a simulation.
pub const USAGE: &str = "\
--seeds N           number of seeds (as many as take about ten seconds, counted in steps)
--first-seed S      the first seed (0)
--seed S            only this seed
--jobs N            number of seeds to simulate in parallel (1)
--faults KINDS      none, or any of crash, restart, pause, partition, drift, delay, loss, reset, link, burst, churn,
                    extreme, wipe, zombie, resize, blackout, power, full, stall, clock, upgrade (all)
--level LEVEL       elements, processes, or both: then a tenth of the seeds also run as processes (both if durable)
--survives NAME=N   N members of a location may crash or be cut off without any request being lost; may be repeated
--bounded NAME      the state of a location must not grow with the number of departed clients; may be repeated
--durable yes|no    processes recover their whole state after a crash (no)
--trace yes|no      print every event of the first seed (no)
--shrink yes|no     shrink the first failing run (yes)
--plan NAME         the plan to simulate, if the executable contains several
--mutant K          enable this seeded bug, in programs that have some (0: none)";

/// The parsed flags.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Flags {
    /// The most seeds.
    pub seeds: u64,
    /// The steps after which no further seeds begin, unless their number was given.
    pub budget: Option<u64>,
    /// The first seed.
    pub first_seed: u64,
    /// The part of the runtime that runs. With `None`, the storage of the program and the faults decide.
    pub level: Option<Level>,
    /// Number of threads.
    pub jobs: u32,
    /// The kinds of faults that are enabled.
    pub kinds: FaultKinds,
    /// By location: how many members may crash without loss.
    pub survives: BTreeMap<u16, u32>,
    /// The locations whose state must not grow with the number of departed clients.
    pub bounded: Vec<u16>,
    /// Whether processes come back from each crash with their whole state.
    pub durable: bool,
    /// Whether to trace the first seed.
    pub trace: bool,
    /// Whether to shrink the first failing run.
    pub shrinks: bool,
    /// The seeded bug that is switched on; 0: none.
    pub mutant: u64,
}

impl Flags {
    /// Parses the flags.
    ///
    /// # Errors
    /// Describes the first wrong flag.
    pub fn read(arguments: impl Iterator<Item = String>, plan: &Plan) -> Result<Flags, String> {
        let mut flags =
            Flags { seeds: BUDGET_SEEDS_MAX, budget: Some(BUDGET_STEPS), jobs: 1, shrinks: true, ..Flags::default() };
        for (flag, value) in suki_runtime::flag_values(arguments)? {
            let wrong = |_| format!("invalid value `{value}` for {flag}");
            match flag.as_str() {
                "--seeds" => (flags.seeds, flags.budget) = (value.parse().map_err(wrong)?, None),
                "--first-seed" => flags.first_seed = value.parse().map_err(wrong)?,
                "--seed" => (flags.first_seed, flags.seeds) = (value.parse().map_err(wrong)?, 1),
                "--jobs" => flags.jobs = value.parse().map_err(wrong)?,
                "--faults" => flags.kinds = value.parse()?,
                "--survives" => {
                    let (location, count) = survives(&value, plan)?;
                    flags.survives.insert(location, count);
                }
                "--bounded" => flags.bounded.push(location(&value, plan)?),
                "--mutant" => flags.mutant = value.parse().map_err(wrong)?,
                "--level" => {
                    flags.level = Some(match value.as_str() {
                        "elements" => Level::Elements,
                        "processes" => Level::Processes,
                        "both" => Level::Both,
                        _ => {
                            return Err(format!(
                                "invalid value `{value}` for --level: use elements, processes or both"
                            ));
                        }
                    });
                }
                "--plan" => {}
                "--durable" => flags.durable = value == "yes",
                "--trace" => flags.trace = value == "yes",
                "--shrink" => flags.shrinks = value == "yes",
                _ => return Err(format!("unknown flag {flag}")),
            }
        }
        if flags.seeds == 0 {
            return Err("a simulation of 0 seeds checks nothing: use at least 1".into());
        }
        if !flags.bounded.is_empty() && !flags.kinds.has(FaultKind::Churn) {
            return Err("--bounded is checked under client churn: add `churn` to --faults".into());
        }
        if !flags.bounded.is_empty() && flags.level == Some(Level::Processes) {
            return Err("--bounded is checked at the level of elements: remove `--level processes`".into());
        }
        Ok(flags)
    }
}

fn survives(value: &str, plan: &Plan) -> Result<(u16, u32), String> {
    let (name, count) = value.split_once('=').unwrap_or((value, "1"));
    let count = count.parse().map_err(|_| format!("invalid value `{value}` for --survives: expected NAME=N"))?;
    Ok((location(name, plan)?, count))
}

fn location(name: &str, plan: &Plan) -> Result<u16, String> {
    let is_location = |(index, role): &(usize, &suki_runtime::Role)| {
        role.name == name && role.domain as usize == *index && role.process.is_some()
    };
    let location = plan.roles.iter().enumerate().find(is_location);
    location.map(|(index, _)| index as u16).ok_or_else(|| format!("unknown location `{name}`"))
}
