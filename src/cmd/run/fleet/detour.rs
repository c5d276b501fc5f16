//! Another plan takes over, one family at a time. Meanwhile all messages between families pass their homes, in a form that both
//! plans have. To the others a family that changes is a broken connection.

use super::{Fleet, MOMENT, Process, START_MAX, end_together};
use crate::cmd::read::reason;
use crate::cmd::run::folder::Folder;
use crate::cmd::run::scrape::{self, Status};
use crate::cmd::run::signals::Asked;
use crate::cmd::upgrade::Successor;
use crate::cmd::upgrade::exchange::{self, STAGE};
use crate::problem::Problem;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Write};
use std::path::Path;
use std::time::{Duration, Instant};

/// The stages as processes call them, in their order. The first follows the last.
const STAGES: [&str; 6] = [DIRECT, "linked", "diverted", APART, "reconnected", "returned"];
const DIRECT: &str = "direct";
/// The stage in which families can be replaced.
const APART: &str = "apart";

/// How long a family may take to come to rest at the first attempt; twice as long at each further one.
const REST_MAX: Duration = Duration::from_secs(1);
const ATTEMPTS: u32 = 4;
/// Time between two looks at the stages of all processes.
const LOOK: Duration = Duration::from_millis(50);

impl Fleet {
    /// Whether a change of plans has begun and has not ended: families may have different plans.
    pub fn is_changing(folder: &Folder) -> bool {
        folder.data().join(STAGE).exists()
    }

    /// Goes on with the plan of `successor`. `order` has the homes of the families that change.
    ///
    /// # Errors
    /// A family cannot change. Unless its new processes have failed, the service goes on, with both plans if others have changed.
    pub fn change_families(&mut self, order: &[String], successor: &Successor<'_>) -> Result<(), Problem> {
        let Successor { manifest, folder, asked, ui } = *successor;
        self.go_to(APART, folder, asked)?;
        for home in order {
            ui.say(&format!("changing over {home}"));
            let changed = self.catch_up(folder, asked).and_then(|()| self.change_family(home, successor));
            changed.map_err(|problem| self.give_up(problem, folder, asked))?;
        }
        self.go_to(DIRECT, folder, asked)?;
        self.manifest = manifest.clone();
        exchange::forget_programs(&folder.data(), &manifest.hash);
        Ok(())
    }

    /// Ends the detour if no family has changed; otherwise says how to end it.
    fn give_up(&mut self, problem: Problem, folder: &Folder, asked: &Asked) -> Problem {
        let is_unchanged = self.processes.iter().all(|process| process.manifest.hash == self.manifest.hash);
        if is_unchanged && self.go_to(DIRECT, folder, asked).is_ok() {
            return problem;
        }
        problem.help(UNFINISHED)
    }

    /// Takes all processes through the stages, up to `last`.
    fn go_to(&mut self, last: &str, folder: &Folder, asked: &Asked) -> Result<(), Problem> {
        let path = folder.data().join(STAGE);
        let unwritten =
            |error| Problem::could_not_run(format!("could not write {}: {}", path.display(), reason(&error)));
        let present = std::fs::read_to_string(&path).unwrap_or_default();
        let first = STAGES.iter().position(|stage| *stage == present.trim()).unwrap_or(0);
        for (step, stage) in STAGES.iter().cycle().skip(first).enumerate() {
            if step > 0 {
                name_stage(&path, stage).map_err(unwritten)?;
            }
            self.wait_for(stage, folder, asked)?;
            if *stage == last {
                break;
            }
        }
        if last == DIRECT { std::fs::remove_file(&path).map_err(unwritten) } else { Ok(()) }
    }

    /// Waits until all processes are at `stage`, have met their peers, and hold nothing back.
    fn wait_for(&mut self, stage: &str, folder: &Folder, asked: &Asked) -> Result<(), Problem> {
        let (began, mut late) = (Instant::now(), (0..self.processes.len()).collect::<Vec<_>>());
        let is_there = |status: Status| status.stage == stage && status.barriers == 0 && status.is_connected;
        loop {
            // Any process may crash meanwhile.
            self.keep(folder, asked)?;
            late.retain(|at| !scrape::status(&self.processes[*at].admin).is_some_and(is_there));
            if late.is_empty() {
                return Ok(());
            }
            if began.elapsed() > START_MAX {
                let names: Vec<&str> =
                    late.iter().take(5).map(|at| self.processes[*at].started.name.as_str()).collect();
                let what = format!("{} did not get to the stage `{stage}`, or miss a peer there", names.join(", "));
                let help = if Fleet::is_changing(folder) { UNFINISHED } else { "nothing has changed: see their logs" };
                return Err(Problem::could_not_run(what).help(help));
            }
            std::thread::sleep(LOOK);
        }
    }

    /// Waits until homes have received all that others have sent so far. The family that has changed last has made up for its pause
    /// then, and nothing is on its way that only its old plan could take.
    fn catch_up(&mut self, folder: &Folder, asked: &Asked) -> Result<(), Problem> {
        let (began, mut first) = (Instant::now(), BTreeMap::new());
        loop {
            self.keep(folder, asked)?;
            let homes = self.processes.iter().filter(|process| process.home == process.started.name);
            let now: BTreeMap<_, _> =
                homes.map(|process| (process.home.clone(), scrape::status(&process.admin))).collect();
            let received = |by: &str, from: &str| Some(now.get(by)?.as_ref()?.homes.get(from)?.received);
            let mut late = None;
            for (name, status) in &now {
                let Some(status) = status else {
                    late = Some(name);
                    continue;
                };
                for (to, session) in &status.homes {
                    let sent = *first.entry([name.clone(), to.clone()]).or_insert(session.sent);
                    late = late.or(received(to, name).is_none_or(|received| received < sent).then_some(to));
                }
            }
            match late {
                None => return Ok(()),
                Some(name) if began.elapsed() > START_MAX => {
                    return Err(Problem::could_not_run(format!("{name} does not take what is sent to it")));
                }
                Some(_) => std::thread::sleep(MOMENT),
            }
        }
    }

    /// Replaces the processes that have this home by those of the new plan.
    fn change_family(&mut self, home: &str, successor: &Successor<'_>) -> Result<(), Problem> {
        let Successor { manifest, folder, asked, .. } = *successor;
        let mut restless = Vec::new();
        for attempt in 0..ATTEMPTS {
            self.bring_to_rest(home, REST_MAX * 2_u32.pow(attempt), folder, asked)?;
            let mut old: Vec<Process> = self.processes.extract_if(.., |process| process.home == home).collect();
            let names: Vec<String> = old.iter().map(|process| process.started.name.clone()).collect();
            let ended = end_together(old.iter_mut(), || self.keep(folder, asked));
            let taken = ended.and_then(|()| successor.take_over_family(&folder.data(), home, &names));
            if taken.as_ref().is_ok_and(Vec::is_empty) {
                old.iter().for_each(|process| process.withdraw(folder));
                exchange::exchange_family(&folder.data(), &names)?;
                self.spawn_all(manifest, Some(home), folder)?;
                return self.wait_until_ready(folder, asked);
            }
            let restarted = old.iter_mut().try_for_each(|process| process.start_again(folder));
            self.processes.append(&mut old);
            restarted.and_then(|()| exchange::forget_next(&folder.data()))?;
            self.wait_until_ready(folder, asked)?;
            restless = taken?;
        }
        Err(Problem::could_not_run(format!("the family of {home} does not come to rest"))
            .notes(restless)
            .help("messages go round in it without clients and timers; let the program stop that first"))
    }

    /// Isolates a family, and waits until nothing is on its way within it, or `patience` is over.
    fn bring_to_rest(&mut self, home: &str, patience: Duration, folder: &Folder, asked: &Asked) -> Result<(), Problem> {
        let (began, mut before) = (Instant::now(), BTreeMap::new());
        while began.elapsed() < patience {
            self.keep(folder, asked)?;
            let mut now = BTreeMap::new();
            for process in self.processes.iter_mut().filter(|process| process.home == home) {
                let status = scrape::status(&process.admin);
                // One that answers has a handler for the signal.
                if status.as_ref().is_some_and(|status| !status.is_isolated) {
                    process.started.isolate();
                }
                now.insert(process.started.name.clone(), status);
            }
            // They are asked one after the other, so only a second look shows that nothing was sent in between.
            if now == before && is_at_rest(&now) {
                break;
            }
            before = now;
            std::thread::sleep(MOMENT);
        }
        Ok(())
    }
}

const UNFINISHED: &str = "the change of plans has not ended, and no state is lost: `migrate --live` with either plan ends it, and so \
                          does the next `run` or `upgrade`";

/// Whether each process of a family is isolated and idle, and has all that the others have sent to it.
fn is_at_rest(family: &BTreeMap<String, Option<Status>>) -> bool {
    let received = |by: &str, from: &str| Some(family.get(by)?.as_ref()?.family.get(from)?.received);
    family.iter().all(|(name, status)| {
        status.as_ref().is_some_and(|status| {
            let has_arrived = status.family.iter().all(|(to, session)| received(to, name) == Some(session.sent));
            status.is_isolated && status.is_idle && has_arrived
        })
    })
}

/// Writes the file that processes follow. It is on disk before they can read it.
fn name_stage(path: &Path, stage: &str) -> io::Result<()> {
    let beside = path.with_extension("part");
    let mut file = File::create(&beside)?;
    writeln!(file, "{stage}")?;
    file.sync_all()?;
    std::fs::rename(&beside, path)?;
    File::open(path.parent().unwrap_or(Path::new(".")))?.sync_all()
}
