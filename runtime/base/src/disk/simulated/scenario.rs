//! Crash tests: interrupts a procedure at each of its disk operations, and checks the recovery.
//!
//! The interruptions are power cuts with several kinds of [`Loss`], a kill, and each [`Fault`]. Power is then cut once more after the
//! recovery. After a kill it is also cut during the recovery, which may build on changes that were never synced.

use super::{Fault, Image, Loss, SimulatedDisk, SyncSite};
use std::collections::BTreeSet;

/// The result of a step of a [`Scenario`].
pub type Outcome<T = ()> = Result<T, Box<dyn std::error::Error>>;

/// The random losses that are tried for each first power cut.
const SEEDS: u64 = 4;
/// The texts by which a line of source code that syncs is recognized.
const SYNC_CALLS: [&str; 5] =
    [".sync_with_metadata(", ".sync_contents(", "disk::sync_", "disk::replace", "target.sync("];
/// The start of a comment that explains why no scenario needs the sync on the next line.
const REDUNDANT: &str = "// Redundant sync:";

/// A procedure and its recovery. Each step runs on a simulated disk, and must return its failures instead of panicking.
#[derive(Clone, Copy, Debug)]
pub struct Scenario {
    /// Creates the initial files, which are then synced.
    pub prepare: fn() -> Outcome,
    /// Runs the procedure, and calls [`acknowledge`] whenever it has promised that something is durable.
    pub run: fn() -> Outcome,
    /// Restarts, and fails if the state is inconsistent or older than [`acknowledged`]. It may continue like `run`.
    pub recover: fn() -> Outcome,
}

/// Records the progress that must survive any later crash.
pub fn acknowledge(progress: u64) {
    SimulatedDisk::current().iter().for_each(|disk| disk.state().image.acknowledged = progress);
}

/// Returns the last value that was passed to [`acknowledge`], also before a crash, or else 0.
pub fn acknowledged() -> u64 {
    SimulatedDisk::current().map_or(0, |disk| disk.state().image.acknowledged)
}

/// Fails with the state that was `found`, unless it `is_valid`.
pub fn ensure(is_valid: bool, found: impl std::fmt::Debug) -> Outcome {
    if is_valid { Ok(()) } else { Err(format!("found {found:?} after acknowledging {}", acknowledged()).into()) }
}

impl Scenario {
    /// Panics unless the recovery succeeds after every interruption.
    #[track_caller]
    pub fn assert_recovers(self) {
        let mut search = Search::new(self, None);
        if let Err(error) = search.power_cuts().and_then(|()| search.kills()).and_then(|()| search.faults()) {
            panic!("{error}");
        }
    }
}

/// Panics unless omitting any one sync in `sources` fails one of the `scenarios`, which must otherwise pass.
///
/// A source is the end of a file's path, and its text. A sync is exempt if the line before it starts with `// Redundant sync:`.
#[track_caller]
pub fn assert_syncs_are_needed(scenarios: &[Scenario], sources: &[(&str, &str)]) {
    let reached: Vec<_> = scenarios.iter().map(|scenario| Search::new(*scenario, None).syncs).collect();
    let is_needed = |site: &SyncSite| {
        let affected = || scenarios.iter().zip(&reached).filter(|(_, syncs)| syncs.contains(site));
        [Search::power_cuts, Search::kills, Search::faults].iter().any(|interrupt| {
            affected().any(|(scenario, _)| interrupt(&mut Search::new(*scenario, Some(*site))).is_err())
        })
    };
    let mut problems = Vec::new();
    for (file, text) in sources {
        let lines: Vec<_> = text.lines().map(str::trim).take_while(|line| *line != "mod tests {").collect();
        for (number, pair) in (2..).zip(lines.windows(2)).filter(|(_, pair)| !pair[0].starts_with(REDUNDANT)) {
            let is_here = |site: &&SyncSite| site.location.line() == number && site.location.file().ends_with(file);
            let sites: BTreeSet<_> = reached.iter().flatten().filter(is_here).collect();
            // A function that tracks its caller is tested at its call sites.
            let is_wrapper = number > 2 && lines[number as usize - 3] == "#[track_caller]";
            if sites.is_empty() && !is_wrapper && SYNC_CALLS.iter().any(|call| pair[1].contains(call)) {
                problems.push(format!("{file}:{number}: no scenario reaches this sync"));
            }
            for site in sites.into_iter().filter(|site| !is_needed(site)) {
                let kind = if site.is_of_file { "file" } else { "directory" };
                problems.push(format!("{file}:{number}: no scenario fails without this {kind} sync"));
            }
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

/// The search for an interruption from which a scenario does not recover.
struct Search {
    scenario: Scenario,
    /// The images before each operation of an undisturbed run, and at its end.
    history: Vec<Image>,
    /// The syncs of that run and of a recovery after it.
    syncs: BTreeSet<SyncSite>,
    /// The states after power cuts that have been checked.
    checked: BTreeSet<(u64, Vec<u8>)>,
    seed: u64,
}

impl Search {
    fn new(scenario: Scenario, omitted: Option<SyncSite>) -> Search {
        let disk = SimulatedDisk::default();
        disk.enter(scenario.prepare).and_then(|()| Ok(disk.sync(None)?)).expect("the preparation must succeed");
        let disk = disk.restart(Loss::Nothing);
        disk.state().image.omitted = omitted;
        let history = record(&disk, scenario.run).expect("an undisturbed run must succeed");
        disk.enter(scenario.recover).expect("the recovery after an undisturbed run must succeed");
        let syncs = disk.state().syncs.clone();
        Search { scenario, history, syncs, checked: BTreeSet::new(), seed: 0 }
    }

    fn power_cuts(&mut self) -> Outcome {
        self.at_each_operation("power cut", |search, _, image| search.cut_power(image, true))
    }

    fn kills(&mut self) -> Outcome {
        self.at_each_operation("kill", |search, _, image| {
            let history = record(&image.restart(Loss::Nothing), search.scenario.recover)?;
            // Once everything is synced, the kill makes no difference to a power cut.
            let unsynced = history.iter().take_while(|image| !image.tree.is_synced());
            unsynced.skip(1).chain(history.last()).try_for_each(|image| search.cut_power(image, false))
        })
    }

    fn faults(&mut self) -> Outcome {
        [(Fault::Io, "EIO"), (Fault::Full, "ENOSPC")].into_iter().try_for_each(|(fault, name)| {
            self.at_each_operation(name, |search, operation, _| {
                let disk = search.history[0].restart(Loss::Nothing);
                disk.fail_after(operation, fault);
                // The run may fail or continue, as long as it acknowledges only what is durable.
                let _ = disk.enter(search.scenario.run);
                search.cut_power(&disk.state().image, false)?;
                search.recover(&disk.restart(Loss::Nothing), true)
            })
        })
    }

    fn at_each_operation(&mut self, name: &str, check: impl Fn(&mut Search, usize, &Image) -> Outcome) -> Outcome {
        for (operation, image) in self.history.clone().iter().enumerate() {
            check(self, operation, image).map_err(|error| format!("{name} at operation {operation}: {error}"))?;
        }
        Ok(())
    }

    fn cut_power(&mut self, image: &Image, is_first: bool) -> Outcome {
        let seeds = self.seed..self.seed + if is_first { SEEDS } else { 0 };
        self.seed = seeds.end;
        let losses = [Loss::Everything, Loss::Data, Loss::AllButLastName, Loss::FirstSector]
            .into_iter()
            .chain(seeds.map(Loss::Random));
        for loss in losses.take(if image.tree.is_synced() { 1 } else { usize::MAX }) {
            let disk = image.restart(loss);
            if self.checked.insert((image.acknowledged, disk.inspect(|tree| tree.encode()))) {
                self.recover(&disk, is_first).map_err(|error| format!("losing {loss:?}: {error}"))?;
            }
        }
        Ok(())
    }

    fn recover(&mut self, disk: &SimulatedDisk, cuts_power_afterwards: bool) -> Outcome {
        disk.enter(self.scenario.recover)?;
        if cuts_power_afterwards { self.cut_power(&disk.state().image, false) } else { Ok(()) }
    }
}

/// Runs `step`, and returns the images before each of its operations and at its end.
fn record(disk: &SimulatedDisk, step: fn() -> Outcome) -> Outcome<Vec<Image>> {
    disk.state().history = Some(Vec::new());
    disk.enter(step)?;
    let mut state = disk.state();
    Ok(state.history.take().into_iter().flatten().chain([state.image.clone()]).collect())
}
