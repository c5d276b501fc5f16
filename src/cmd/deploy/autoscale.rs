//! `suki-opt deploy --autoscale`: redeploys with another plan size as the load changes.
//!
//! Each size needs the optimizer and the compiler, so the control loop runs in this command and not in the cluster.

use super::capacity::spare_gateways;
use super::{Args, deploy};
use crate::input::read;
use crate::planning::request::FileRequest;
use crate::problem::Problem;
use crate::ui::Ui;
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::str::FromStr;
use std::time::{Duration, Instant};
use suki_deploy::autoscale::{Scaler, Size, initial_size, shrink_threshold};
use suki_deploy::{Deployed, Error, Kubectl};
use suki_driver::{Options, front};
use suki_ir::{HASH_START, hash_text};
use suki_supervisor::{POLL_INTERVAL, StopSignal};

/// The longest time between two load samples.
const SAMPLE_INTERVAL_MAX: Duration = Duration::from_secs(15);
/// The factor by which a larger plan must be faster to count as another size.
const GAIN_MIN: f64 = 1.1;

/// The minimum and the maximum number of machines.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    pub least: u32,
    pub most: u32,
}

impl FromStr for Limits {
    type Err = String;

    fn from_str(word: &str) -> Result<Self, String> {
        let limits = word.split_once("..").and_then(|(least, most)| {
            Some(Limits { least: least.trim().parse().ok()?, most: most.trim().parse().ok()? })
        });
        match limits {
            Some(Limits { least, most }) if least == 0 || most < least => {
                Err("expected MIN..MAX with 1 <= MIN <= MAX".into())
            }
            found => found.ok_or_else(|| "expected two numbers of machines, as in 2..8".into()),
        }
    }
}

/// Plans all sizes, deploys one, and follows the load until a stop signal arrives.
pub fn run(args: &Args, limits: Limits, stop: &StopSignal, ui: &Ui) -> Result<(), Problem> {
    let settings = args.settings();
    let sizes = stop.interruptible(|| sizes(args, limits, ui))?;
    ui.say(&table(&sizes, args.cpu_percent));
    // `--drop` and `--rename` decide only the first migration.
    let missing = std::cell::Cell::new(args.missing.clone());
    let deploy_size = |at: usize| {
        if let Some((path, _)) = args.settings().symmetric_difference(&settings).next() {
            let problem = Problem::failed(format!("{} has changed since autoscaling began", path.display()));
            return Err(problem.help("undo that edit, or start the command again to deploy it"));
        }
        let mut sized = args.clone();
        sized.missing = missing.take();
        sized.search.max_machines = Some(sizes[at].budget);
        deploy(&sized, stop, ui)
    };
    if args.dry_run {
        return deploy_size(0);
    }
    let (kubectl, _) = args.target()?;
    let name = args.name.clone().unwrap_or_else(|| read::stem(&args.file));
    let running = match Deployed::find(&kubectl, &name) {
        Err(Error::NotDeployed { .. }) => None,
        found => Some(found?.manifest).map(|manifest| {
            (manifest.hash.clone(), manifest.founders().filter(|it| manifest.host_of(it).is_none()).count() as u64)
        }),
    };
    let at = initial_size(&sizes, running);
    deploy_size(at)?;
    let scaler = Scaler::new(sizes.clone(), at, f64::from(args.cpu_percent) / 100.0, args.cooldown);
    ui.say("autoscaling; press Ctrl-C to stop");
    let watched = watch(scaler, SAMPLE_INTERVAL_MAX.min(args.cooldown / 4), &kubectl, &name, stop, ui, deploy_size);
    if let Ok(deployed) = Deployed::find(&kubectl, &name) {
        deployed.set_autoscale_status(None);
    }
    watched
}

impl Args {
    /// Returns the files other than the program that each change of size reads, with their contents.
    pub(super) fn settings(&self) -> BTreeSet<(PathBuf, Vec<u8>)> {
        let paths = [self.patches.clone(), self.search.profile.clone(), self.search.target.as_ref().map(PathBuf::from)];
        let (mut open, mut files) = (Vec::from_iter(paths.into_iter().flatten()), BTreeSet::new());
        let mut seen = BTreeSet::new();
        while let Some(path) = open.pop() {
            if path.is_file() {
                files.extend(std::fs::read(&path).map(|contents| (path, contents)));
            } else if path.canonicalize().is_ok_and(|directory| seen.insert(directory)) {
                open.extend(std::fs::read_dir(path).into_iter().flatten().flatten().map(|entry| entry.path()));
            }
        }
        files
    }
}

fn watch(
    mut scaler: Scaler,
    interval: Duration,
    kubectl: &Kubectl,
    name: &str,
    stop: &StopSignal,
    ui: &Ui,
    deploy_size: impl Fn(usize) -> Result<(), Problem>,
) -> Result<(), Problem> {
    let deployed_plan = || Deployed::find(kubectl, name).map(|deployed| deployed.manifest.hash);
    let (mut status, mut own_plan) = (String::from("measuring the load"), deployed_plan()?);
    loop {
        let (live, next) = (ui.live(), Instant::now() + interval);
        // This loop never ends, so its status would fill a log.
        if live.is_seen() {
            live.say(&status);
        }
        while Instant::now() < next && stop.received().is_none() {
            std::thread::sleep(POLL_INTERVAL);
        }
        if stop.received().is_some() {
            return Ok(());
        }
        let (load, deployed) = match Deployed::find(kubectl, name).and_then(|deployed| Ok((deployed.load()?, deployed)))
        {
            Ok((Some(load), deployed)) => (load, deployed),
            // Processes do not respond while they start.
            Ok((None, _)) => continue,
            Err(error) => {
                ui.warning(&format!("could not measure the load: {error}"), "the measurement is retried shortly");
                continue;
            }
        };
        if deployed.manifest.hash != own_plan {
            let problem = Problem::failed(format!("cannot scale {name}: another command has deployed another version"));
            return Err(problem.help("a change of size would revert it; start autoscaling again with that version"));
        }
        let load = scaler.bottleneck_load(load);
        let wanted = scaler.observe(load, Instant::now());
        status = scaler.describe(load, wanted);
        deployed.set_autoscale_status(Some(&status));
        let Some(wanted) = wanted else { continue };
        drop(live);
        ui.say(&status);
        match deploy_size(wanted) {
            Ok(()) => {
                scaler.reset(Some(wanted));
                own_plan = deployed_plan()?;
            }
            // Without a running service there is no load that could trigger another attempt.
            Err(problem) if stop.received().is_some() || is_unfinished(kubectl, name) => return Err(problem),
            Err(problem) => {
                let lines = [vec![problem.message], problem.notes].concat();
                ui.warning(
                    &format!("could not change the size: {}", lines.join("\n")),
                    "it is retried if the load persists",
                );
                scaler.reset(None);
            }
        }
    }
}

/// Returns whether a failed rollout may have been left neither finished nor undone.
fn is_unfinished(kubectl: &Kubectl, name: &str) -> bool {
    !Deployed::find(kubectl, name).is_ok_and(|deployed| deployed.unfinished.is_none())
}

/// Returns the plans within the limits, each faster than the one before and with more pods.
fn sizes(args: &Args, limits: Limits, ui: &Ui) -> Result<Vec<Size>, Problem> {
    let mut search = args.search();
    search.max_machines = Some(limits.most);
    let (program, source) = args.read(ui)?;
    let file = FileRequest::of(source, &program, &search, ui)?;
    let most = file.plan()?;
    let live = ui.live();
    live.say("planning for each number of machines");
    // No plan has fewer machines than the source, and none needs more than the best one.
    let [fewest, enough] = [most.before(), most.after()].map(|cost| u32::try_from(cost.machines).unwrap_or(u32::MAX));
    let budgets: Vec<u32> = (limits.least.max(fewest)..limits.most.min(enough)).collect();
    let points = front::plans(&most, &budgets).map_err(|error| file.problem(error))?;
    let mut sizes: Vec<(u64, Size)> = Vec::new();
    // The first is the program as written.
    for (budget, point) in budgets.into_iter().chain([limits.most]).zip(points.into_iter().skip(1)) {
        if sizes.last().is_none_or(|(_, last)| point.per_s() >= last.per_s * GAIN_MIN) {
            let plan = format!("{:016x}", hash_text(HASH_START, &point.text));
            let Options { target, profile, .. } = most.options();
            let estimate = args.estimate(&suki_ir::parse(&point.text).0, target, profile, budget);
            let process_load = estimate.roles.iter().map(|role| role.load).fold(0.0, f64::max);
            // A spare gateway runs in any case, so the size that counts it has no more pods than the one that does not.
            let pods = point.machines + spare_gateways(&estimate);
            sizes.retain(|(other, _)| *other < pods);
            sizes.push((pods, Size { budget, machines: point.machines, per_s: point.per_s(), process_load, plan }));
        }
    }
    Ok(sizes.into_iter().map(|(_, size)| size).collect())
}

/// Lists the sizes with the loads at which they change.
fn table(sizes: &[Size], percent: u8) -> String {
    let mut text = String::from("machines  predicted requests/s  scale up above  scale down below\n");
    for (at, size) in sizes.iter().enumerate() {
        let up = if at + 1 < sizes.len() { format!("{percent} %") } else { "-".into() };
        let threshold = |smaller: usize| format!("{:.0} %", shrink_threshold(size, &sizes[smaller], percent.into()));
        let down = at.checked_sub(1).map_or("-".into(), threshold);
        text.push_str(&format!("{:>8}  {:>20.0}  {up:>14}  {down:>16}\n", size.machines, size.per_s));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_have_two_numbers() {
        assert_eq!("2..8".parse(), Ok(Limits { least: 2, most: 8 }));
        for wrong in ["2", "0..3", "4..2", "a..b", "2-8"] {
            assert!(wrong.parse::<Limits>().is_err(), "{wrong}");
        }
    }
}
