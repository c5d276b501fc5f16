//! The programs of the new version are asked what they can go on with, each for itself.

use super::in_flight::Undrained;
use super::inspect::Inspected;
use super::page::{Row, Succession};
use super::settle::{settle, settle_apart};
use super::{MissingStreams, exchange};
use crate::cmd::compiled;
use crate::cmd::read::reason;
use crate::cmd::run::folder::Folder;
use crate::cmd::run::scrape;
use crate::cmd::run::signals::Asked;
use crate::problem::Problem;
use crate::ui::Ui;
use rustix::fs::{FlockOperation, flock};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;
use std::fs::File;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;
use suki_codegen::Manifest;

/// Runs of the old programs until nothing may be on its way any more. Each is longer than the one before.
const ATTEMPTS: u32 = 5;
const REST: Duration = Duration::from_millis(100);
/// The part of a stream that has elements for a later turn.
const WAITING: &str = "waiting";

/// The new programs.
#[derive(Clone, Copy)]
pub struct Successor<'a> {
    pub manifest: &'a Manifest,
    /// Where they are.
    pub folder: &'a Folder,
    pub asked: &'a Asked,
    pub ui: &'a Ui,
}

/// What a new process has taken over.
#[derive(Debug, Deserialize)]
struct Report {
    process: String,
    taken: Vec<Taken>,
    before: Vec<(Title, u64)>,
    clients: usize,
}

#[derive(Debug, Deserialize)]
struct Taken {
    stream: Title,
    before: Option<Title>,
    outcome: String,
    why: String,
    /// Whether a wrong plan wrote the state. Programs of earlier releases do not report it.
    #[serde(default)]
    has_conflicts: bool,
}

/// What a state belongs to.
#[derive(Clone, Debug, Deserialize)]
struct Title {
    name: String,
    part: String,
    op: String,
    place: String,
    location: String,
    meaning: u64,
}

impl Successor<'_> {
    /// Makes the states of all new processes in `out`.
    pub fn take_over(&self, data: &Path, out: &Path, missing: &MissingStreams) -> Result<Succession, Problem> {
        let found = self.at_rest(data)?;
        if found.processes.is_empty() {
            return Err(no_state(data));
        }
        let program = self.manifest.program.clone();
        if !self.must_migrate(data, &found)? {
            return Ok(Succession::without_rows(&program, true));
        }
        let found = match self.drain(found, data) {
            Ok(found) => found,
            Err(undrained) => return self.take_over_undrained(data, out, undrained),
        };
        if !found.refused.is_empty() {
            return Err(Problem::failed(format!("{program} cannot go on with {}", data.display()))
                .notes(found.refused)
                .help("the number of members is fixed: a new member knows nothing of what the others have promised"));
        }
        let locks = found.processes.iter().map(|old| lock(data, &old.name)).collect::<Result<_, _>>()?;
        // An earlier attempt may have been interrupted.
        let _ = std::fs::remove_dir_all(out);
        let reports = self.all_take_over(data, out, missing, None)?;
        let clients = reports.iter().map(|report| report.clients).sum();
        Ok(Succession { program, is_own: false, rows: rows(&reports, missing), clients, how: None, _locks: locks })
    }

    /// Runs the executables that wrote `data` until it is all in snapshots and no message is in flight.
    fn drain(&self, mut found: Inspected, data: &Path) -> Result<Inspected, Undrained> {
        let mut has_crashed = false;
        for attempt in 1..=ATTEMPTS {
            if found.restless.is_empty() {
                break;
            }
            if let Some(old) = found.processes.iter().find(|old| old.program.is_none()) {
                return Err(Undrained::without_executable(data, &old.name));
            }
            self.ui.live().say("letting the old processes finish what they have");
            let crash = settle(&found.processes, data, REST * 2_u32.pow(attempt), self.folder, self.asked)?;
            // After the first crash a process finds the message, and skips it if the operator has decided so.
            if let Some(crash) = crash.filter(|_| std::mem::replace(&mut has_crashed, true)) {
                return Err(Undrained::crashing(crash));
            }
            found = self.inspect(data)?;
        }
        if found.restless.is_empty() {
            return Ok(found);
        }
        let why = format!("messages are still in flight after {ATTEMPTS} attempts to drain them");
        let problem = Problem::could_not_run(format!("cannot upgrade {}: {why}", data.display())).notes(found.restless);
        let help =
            "the program keeps sending with clients and timers stopped; end that message loop, then upgrade again";
        Err(problem.help(help).into())
    }

    /// Makes the states in `out` although draining has failed.
    fn take_over_undrained(&self, data: &Path, out: &Path, undrained: Undrained) -> Result<Succession, Problem> {
        let Undrained { problem, cause } = undrained;
        if let Some(word) = self.asked.to_stop() {
            return Err(Problem::could_not_run(word));
        }
        let old = self.inspect(data)?.processes;
        if let Err(refusal) = self.keep_in_flight(&old, data, out) {
            let why = format!("the new version cannot continue without draining: {}", refusal.message);
            let notes = problem.notes.iter().cloned().chain([why]).chain(refusal.notes).collect();
            return Err(problem.notes(notes));
        }
        Ok(Succession {
            how: Some(format!("with messages in flight, because {cause}")),
            _locks: old.iter().map(|old| lock(data, &old.name)).collect::<Result<_, _>>()?,
            ..Succession::without_rows(&self.manifest.program, false)
        })
    }

    /// Makes the states of the new processes that have this `home` from those of the `old` ones, which have stopped, while other
    /// families go on. Returns what is still on its way among the old ones; nothing is made then.
    pub fn take_over_family(&self, data: &Path, home: &str, old: &[String]) -> Result<Vec<String>, Problem> {
        let Inspected { restless, .. } = self.inspect_some(data, old)?;
        if restless.is_empty() {
            let (out, missing) = (exchange::next(data), MissingStreams::default());
            exchange::forget_next(data)?;
            let rows = rows(&self.all_take_over(data, &out, &missing, Some((home, old)))?, &missing);
            Succession { rows, ..Succession::without_rows(home, false) }.check()?;
        }
        Ok(restless)
    }

    /// What would become of the state in `data`, a copy of what running processes have, each for itself. Elements that wait do not
    /// count: they will be gone when the processes stop.
    pub fn rehearse(&self, data: &Path, out: &Path, missing: &MissingStreams) -> Result<Succession, Problem> {
        let (program, found) = (self.manifest.program.clone(), self.inspect(data)?);
        if !self.must_migrate(data, &found)? {
            return Ok(Succession::without_rows(&program, true));
        }
        settle_apart(&found.processes, data, self.folder, self.asked, |_, _| Ok(()))?;
        let mut reports = self.all_take_over(data, out, missing, None)?;
        for report in &mut reports {
            report.taken.retain(|taken| taken.stream.part != WAITING);
            report.before.retain(|(title, _)| title.part != WAITING);
        }
        let clients = reports.iter().map(|report| report.clients).sum();
        Ok(Succession { program, is_own: false, rows: rows(&reports, missing), clients, how: None, _locks: Vec::new() })
    }

    /// What the programs count while they do again what is logged in `data`, a copy of what running processes have; with the name of
    /// each one's kind.
    ///
    /// # Errors
    /// Another plan has written it.
    pub fn repeat(&self, data: &Path) -> Result<Vec<(String, serde_json::Value)>, Problem> {
        let Inspected { processes, is_own, .. } = self.inspect(data)?;
        if !is_own {
            return Err(Problem::could_not_run(
                "the log was written by another plan than the one that is kept beside it",
            )
            .help("start the service once more with `suki-opt run`, or deploy it again"));
        }
        let mut counters = Vec::new();
        let own = processes.iter().map(|old| old.run_by(self.folder.program(old.kind())));
        settle_apart(&own.collect::<Vec<_>>(), data, self.folder, self.asked, |old, admin| {
            counters.extend(scrape::all(admin).map(|counted| (old.kind().to_string(), counted)));
            Ok(())
        })?;
        Ok(counters)
    }

    /// Has all new processes take over, or those of one `family`: its home, and the names of its old processes.
    fn all_take_over(
        &self,
        data: &Path,
        out: &Path,
        missing: &MissingStreams,
        family: Option<(&str, &[String])>,
    ) -> Result<Vec<Report>, Problem> {
        let reports = self.all_take_over_without(&[], data, out, missing, family)?;
        // `--drop` applies to a stream that the new program still has only if its state cannot be merged.
        let conflicting = || reports.iter().flat_map(|report| &report.taken).filter(|taken| taken.has_conflicts);
        let dropped: Vec<&String> =
            missing.drop.iter().filter(|name| conflicting().any(|taken| taken.stream.name == **name)).collect();
        if dropped.is_empty() {
            return Ok(reports);
        }
        std::fs::remove_dir_all(out).map_err(|error| {
            Problem::could_not_run(format!("could not remove {}: {}", out.display(), reason(&error)))
        })?;
        self.all_take_over_without(&dropped, data, out, missing, family)
    }

    /// Runs the migration of each new process. The `dropped` streams start empty.
    fn all_take_over_without(
        &self,
        dropped: &[&String],
        data: &Path,
        out: &Path,
        missing: &MissingStreams,
        family: Option<(&str, &[String])>,
    ) -> Result<Vec<Report>, Problem> {
        let mut commands = Vec::new();
        for instance in self.manifest.instances() {
            if family.is_some_and(|(home, _)| self.manifest.home_of(&instance) != home) {
                continue;
            }
            let (member, part) = (instance.member.to_string(), instance.part.to_string());
            let mut command = compiled::process(&self.folder.program(&instance.kind.name), &instance.kind.name);
            command.arg("--take-over").arg(data).args(family_flags(family.unwrap_or_default().1));
            command.args(missing.rename.iter().flat_map(|names| ["--renamed", names]));
            command.args(dropped.iter().flat_map(|name| ["--dropped", name]));
            command.arg("--data").arg(out).arg("--membership").arg(self.folder.path());
            command.args(["--durable", "yes", "--member", &member, "--part", &part]);
            commands.push(command);
        }
        let at_once = std::thread::available_parallelism().map_or(1, usize::from);
        let mut reports = Vec::new();
        while !commands.is_empty() {
            let next: Vec<Command> = commands.drain(..at_once.min(commands.len())).collect();
            let done = std::thread::scope(|scope| {
                let threads: Vec<_> = next.into_iter().map(|command| scope.spawn(|| answer(command))).collect();
                threads.into_iter().map(|thread| thread.join().expect("it does not panic")).collect::<Vec<_>>()
            });
            reports.extend(done.into_iter().collect::<Result<Vec<Report>, _>>()?);
        }
        Ok(reports)
    }
}

pub(super) fn family_flags(names: &[String]) -> impl Iterator<Item = &str> {
    names.iter().flat_map(|name| ["--family", name])
}

/// Whether `data` has the folder of any durable process: without one there is no need to build a program.
pub fn check_any(data: &Path) -> Result<(), Problem> {
    let folders = std::fs::read_dir(data).into_iter().flatten().flatten();
    match folders.map(|folder| folder.path().join("lock")).any(|lock| lock.exists()) {
        true => Ok(()),
        false => Err(no_state(data)),
    }
}

fn no_state(data: &Path) -> Problem {
    Problem::could_not_run(format!("{} has no state of durable processes", data.display()))
        .help("`suki-opt run FILE --data DIR` writes one")
}

/// Keeps a process that has a state from starting.
fn lock(data: &Path, name: &str) -> Result<File, Problem> {
    let path = data.join(name.replace('/', "-")).join("lock");
    let locked = File::open(&path).and_then(|file| {
        flock(&file, FlockOperation::NonBlockingLockExclusive)?;
        Ok(file)
    });
    locked.map_err(|error| {
        Problem::could_not_run(format!("could not lock {}: {}", path.display(), reason(&error)))
            .help("it may have been started again: stop it")
    })
}

/// What a program says, as JSON.
pub(super) fn answer<T: DeserializeOwned>(mut command: Command) -> Result<T, Problem> {
    let problem = |why: String| Problem::could_not_run(format!("the state cannot be taken over: {why}"));
    let ended = command.stdin(Stdio::null()).output().map_err(|error| problem(reason(&error)))?;
    if !ended.status.success() {
        let words = String::from_utf8_lossy(&ended.stderr);
        return Err(problem(words.trim().to_string()));
    }
    serde_json::from_slice(&ended.stdout).map_err(|error| problem(error.to_string()))
}

/// A state that was there.
struct Before<'a> {
    title: &'a Title,
    /// How many entries each member had.
    members: BTreeMap<&'a str, u64>,
}

impl Title {
    /// What all processes call it alike.
    fn identity(&self) -> [&str; 3] {
        [&self.location, &self.name, &self.part]
    }
}

/// What becomes of each stream, in the order of the new program; then those that it has no more.
fn rows(reports: &[Report], missing: &MissingStreams) -> Vec<Row> {
    // Each process of a member says the same of what was there.
    let mut before: BTreeMap<[&str; 3], Before<'_>> = BTreeMap::new();
    for report in reports {
        let member = report.process.split('/').nth(1).unwrap_or_default();
        for (title, entries) in &report.before {
            let known = before.entry(title.identity()).or_insert_with(|| Before { title, members: BTreeMap::new() });
            known.members.insert(member, *entries);
        }
    }
    let entries = |title: &Title| before.get(&title.identity()).map_or(0, |before| before.members.values().sum());
    let mut rows: Vec<Row> = Vec::new();
    let all = || reports.iter().flat_map(|report| &report.taken);
    for Taken { stream, before, outcome, why, .. } in all() {
        let found = rows.iter().position(|row| row.name == stream.name && row.location == stream.location);
        let at = found.unwrap_or_else(|| {
            rows.push(Row::new(&stream.name, &stream.location, &stream.op, &stream.place));
            rows.len() - 1
        });
        if let Some(before) = before.as_ref().filter(|_| stream.part.is_empty()) {
            rows[at].entries = entries(before);
            rows[at].was = Some(before.name.clone()).filter(|was| *was != stream.name);
        }
        rows[at].add(outcome, why);
    }
    let is_taken = |title: &Title| {
        all().filter_map(|taken| taken.before.as_ref()).any(|taken| {
            let means_the_same = taken.meaning == title.meaning && taken.op == title.op && taken.part == title.part;
            taken.identity() == title.identity() || means_the_same
        })
    };
    // Who was next, and whether the first tick is over, is no loss.
    let is_loss = |title: &Title| !["deal", "first_tick"].contains(&title.op.as_str());
    for Before { title, members } in before.values().filter(|one| is_loss(one.title) && !is_taken(one.title)) {
        let count: u64 = members.values().sum();
        if count > 0 && !rows.iter().any(|row| row.name == title.name && row.location == title.location) {
            let mut row = Row::new(&title.name, &title.location, &title.op, &title.place);
            row.entries = count;
            match (missing.drop.contains(&title.name), title.part.as_str()) {
                (true, _) => row.add("dropped", ""),
                (false, WAITING) => {
                    row.add("refused", "the program has no such stream any more, and elements are on their way");
                }
                (false, _) => row.add("refused", &gone(&title.name)),
            }
            rows.push(row);
        }
    }
    // The old programs' states have the new names by now.
    for (old, new) in missing.renamed() {
        let is_within =
            |name: &str| name.strip_prefix(new).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'));
        rows.iter_mut().filter(|row| is_within(&row.name)).for_each(|row| row.was = Some(old.into()));
        if !before.values().any(|before| is_within(&before.title.name)) {
            let mut row = Row::new(old, "", "", "--rename");
            row.add("refused", "the old program has no state of a stream with this name");
            rows.push(row);
        }
    }
    rows
}

fn gone(name: &str) -> String {
    format!(
        "the program has no such stream any more: `--drop {name}` forgets its state, `--rename {name}=NEW` gives it to the \
         stream `NEW`"
    )
}
