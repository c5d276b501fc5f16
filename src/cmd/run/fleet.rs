//! All processes of a run.

mod detour;
mod order;
mod replace;
mod stop;

use super::BEAT;
use super::child::{Started, words};
use super::fault::{self, Blow};
use super::folder::Folder;
use super::restart::{Next, Notice, Restarts, has_crashed};
use super::scrape::{self, Counters};
use super::signals::Asked;
use super::warnings::{self, Warning};
use crate::args::When;
use crate::cmd::read::reason;
use crate::cmd::{compiled, quarantine};
use crate::problem::Problem;
use crate::ui::Ui;
use std::ffi::OsString;
use std::path::PathBuf;
use std::process::Command;
use std::rc::Rc;
use std::time::{Duration, Instant};
use suki_codegen::{Instance, Manifest, ProcessEntry};

/// How long all processes may take until each has met its peers.
const START_MAX: Duration = Duration::from_secs(60);
/// How long processes may take to write their snapshots: another version cannot go on with a log alone.
const SETTLE_MAX: Duration = Duration::from_secs(600);
/// Time between two looks at processes that others wait for.
const MOMENT: Duration = Duration::from_millis(5);

/// The name of the load driver's program.
pub const CLIENT: &str = "client";

/// The programs of a workspace.
pub fn programs(manifest: &Manifest) -> Vec<String> {
    manifest.processes.iter().map(|kind| kind.name.clone()).chain([CLIENT.to_string()]).collect()
}

struct Process {
    started: Started,
    /// That of its plan.
    manifest: Rc<Manifest>,
    /// Its position in that plan.
    kind: usize,
    member: u32,
    /// The name of its home.
    home: String,
    admin: PathBuf,
    is_ready: bool,
    /// It may end: it was struck, or is of the family of one that was.
    is_doomed: bool,
    start: Start,
    is_durable: bool,
    restarts: Restarts,
}

/// How a process is started.
#[derive(Clone)]
struct Start {
    program: PathBuf,
    arguments: Vec<OsString>,
}

impl Start {
    fn command(&self) -> Command {
        let kind = self.program.file_name().unwrap_or_default().to_string_lossy();
        let mut command = compiled::process(&self.program, &kind);
        command.args(&self.arguments);
        command
    }
}

/// The processes that run.
pub struct Fleet {
    manifest: Manifest,
    processes: Vec<Process>,
    tcp: bool,
    flush: When,
    /// Processes so far, those of earlier plans included: each has sockets of its own.
    spawned: usize,
    notices: Vec<Notice>,
}

/// What one kind of process has done.
pub struct Done {
    /// Its name.
    pub name: String,
    /// How many there are.
    pub instances: usize,
    /// All of them together.
    pub counters: Counters,
}

impl Process {
    /// Starts a process that has ended.
    fn start_again(&mut self, folder: &Folder) -> Result<(), Problem> {
        let name = self.started.name.clone();
        self.started = start(&name, self.start.command(), folder.log(&format!("{name}/again")))?;
        self.is_ready = false;
        self.restarts.started();
        Ok(())
    }

    /// Fails if the process has ended, unless that was expected.
    fn check(&mut self) -> Result<(), Problem> {
        let Some(status) = self.started.ended().filter(|_| !self.is_doomed) else { return Ok(()) };
        let Started { name, .. } = &self.started;
        if let Some(refusal) = self.started.refusal() {
            return Err(Problem::could_not_run(format!("{name} cannot go on")).notes(refusal));
        }
        Err(Problem::could_not_run(format!("{name} {}", words(status)))
            .notes(self.started.last_words())
            .help("these are the last lines of its log"))
    }

    /// Restarts the process if it is durable and has ended.
    fn keep(&mut self, folder: &Folder, notices: &mut Vec<Notice>) -> Result<(), Problem> {
        if !self.is_durable {
            return self.check();
        }
        match self.restarts.next(&mut self.started, notices) {
            Next::Wait => Ok(()),
            Next::GiveUp => self.check(),
            Next::Restart => {
                if self.started.ended().is_some_and(has_crashed) {
                    quarantine::request_screening(&folder.data(), &self.started.name);
                }
                // A full disk may prevent the start, too. Then there is another attempt.
                self.start_again(folder).or_else(|problem| self.restarts.has_served.then_some(()).ok_or(problem))
            }
        }
    }

    /// Removes its address from where others look for it.
    fn withdraw(&self, folder: &Folder) {
        let path = folder.addresses().join(self.started.name.replace('/', "-"));
        // Whoever has removed it before has done the same.
        let _ = std::fs::remove_file(path.with_extension("admin"));
        let _ = std::fs::remove_file(path);
    }
}

fn start(name: &str, command: Command, log: PathBuf) -> Result<Started, Problem> {
    let started = Started::new(name.to_string(), command, log);
    started.map_err(|error| Problem::could_not_run(format!("could not start {name}: {}", reason(&error))))
}

/// Stops processes together, and waits for their snapshots as long as `meanwhile` finds nothing wrong.
fn end_together<'a>(
    processes: impl Iterator<Item = &'a mut Process>,
    mut meanwhile: impl FnMut() -> Result<(), Problem>,
) -> Result<(), Problem> {
    let mut all: Vec<&mut Started> = processes.map(|process| &mut process.started).collect();
    all.iter_mut().for_each(|started| started.ask_to_stop());
    let asked = Instant::now();
    for started in all {
        while started.ended().is_none() {
            meanwhile()?;
            if asked.elapsed() > SETTLE_MAX {
                return Err(Problem::could_not_run(format!("{} does not end", started.name)));
            }
            std::thread::sleep(MOMENT);
        }
    }
    Ok(())
}

impl Fleet {
    /// Starts them all and waits until each has met its peers.
    pub fn start(
        manifest: Manifest,
        folder: &Folder,
        tcp: bool,
        flush: When,
        asked: &Asked,
        ui: &Ui,
    ) -> Result<Self, Problem> {
        let live = ui.live();
        live.say("starting");
        let mut fleet =
            Fleet { manifest: manifest.clone(), processes: Vec::new(), tcp, flush, spawned: 0, notices: Vec::new() };
        fleet.spawn_all(&manifest, None, folder)?;
        // While a message is held, neither its process nor the peers of that may get ready. The others serve meanwhile.
        let is_held = |fleet: &Fleet| fleet.processes.iter().any(|process| process.restarts.is_quarantined());
        fleet.wait_until(BEAT, |fleet| fleet.keep(folder, asked).map(|()| is_held(fleet)))?;
        fleet.processes.iter_mut().for_each(|process| process.restarts.has_served = true);
        drop(live);
        fleet.warn(ui);
        Ok(fleet)
    }

    /// Waits until each process that was started has met its peers. Any durable one may crash meanwhile.
    fn wait_until_ready(&mut self, folder: &Folder, asked: &Asked) -> Result<(), Problem> {
        self.wait_until(MOMENT, |fleet| fleet.keep(folder, asked).map(|()| false))
    }

    /// Waits until all processes are ready, or `check` returns true.
    fn wait_until(
        &mut self,
        pause: Duration,
        check: impl Fn(&mut Fleet) -> Result<bool, Problem>,
    ) -> Result<(), Problem> {
        let deadline = Instant::now() + START_MAX;
        loop {
            if check(self)? {
                return Ok(());
            }
            let waiting = self.processes.iter_mut().filter(|process| !process.is_ready);
            let waiting: Vec<String> = waiting
                .filter_map(|process| {
                    process.is_ready = scrape::is_ready(&process.admin);
                    process.restarts.has_served |= process.is_ready;
                    (!process.is_ready && !process.restarts.is_quarantined()).then(|| process.started.name.clone())
                })
                .collect();
            if waiting.is_empty() {
                return Ok(());
            }
            if Instant::now() > deadline {
                let named = waiting.iter().take(5).cloned().collect::<Vec<_>>().join(", ");
                return Err(Problem::could_not_run(format!("{} processes did not get ready: {named}", waiting.len())));
            }
            std::thread::sleep(pause);
        }
    }

    /// Starts the processes of a plan, or those that have this `home`.
    fn spawn_all(&mut self, manifest: &Manifest, home: Option<&str>, folder: &Folder) -> Result<(), Problem> {
        let mut all = manifest.instances().filter(|it| home.is_none_or(|home| manifest.home_of(it) == home));
        let shared = Rc::new(manifest.clone());
        all.try_for_each(|instance| self.spawn(&shared, instance, folder))
    }

    fn spawn(&mut self, manifest: &Rc<Manifest>, instance: Instance<'_>, folder: &Folder) -> Result<(), Problem> {
        let (name, number) = (instance.name(), self.spawned);
        self.spawned += 1;
        let admin = folder.path().join(format!("a{number}"));
        let listen =
            if self.tcp { "127.0.0.1:0".to_string() } else { format!("unix:{}/s{number}", folder.path().display()) };
        let (member, part, admin_flag) =
            (instance.member.to_string(), instance.part.to_string(), format!("unix:{}", admin.display()));
        let flags = ["--member", &member, "--part", &part, "--listen", &listen, "--flush", self.flush.as_str()];
        let mut arguments: Vec<OsString> = flags.into_iter().chain(["--admin", &admin_flag]).map(Into::into).collect();
        let folders =
            [("--membership", folder.addresses()), ("--data", folder.data()), ("--scratch", folder.path().into())];
        arguments.extend(folders.into_iter().flat_map(|(flag, folder)| [flag.into(), folder.into_os_string()]));
        let is_durable = instance.kind.durable && folder.is_durable();
        if is_durable {
            arguments.extend(folder.durable_flags().into_iter().map(Into::into));
        }
        let first = Start { program: folder.program(&instance.kind.name), arguments };
        self.processes.push(Process {
            started: start(&name, first.command(), folder.log(&name))?,
            manifest: Rc::clone(manifest),
            kind: manifest.processes.iter().position(|kind| kind == instance.kind).unwrap_or_default(),
            member: instance.member,
            home: manifest.home_of(&instance),
            admin,
            is_ready: false,
            is_doomed: false,
            start: first,
            is_durable,
            restarts: Restarts::default(),
        });
        Ok(())
    }

    /// An error when a process has ended, or somebody wants us to.
    pub fn check(&mut self, asked: &Asked) -> Result<(), Problem> {
        if let Some(word) = asked.to_stop() {
            return Err(Problem::could_not_run(word));
        }
        self.processes.iter_mut().try_for_each(Process::check)
    }

    /// Restarts durable processes that have ended, as [`Restarts`] decides.
    ///
    /// # Errors
    /// A process has ended for good, or a signal asks the run to stop.
    pub fn keep(&mut self, folder: &Folder, asked: &Asked) -> Result<(), Problem> {
        if let Some(word) = asked.to_stop() {
            return Err(Problem::could_not_run(word));
        }
        self.processes.iter_mut().try_for_each(|process| process.keep(folder, &mut self.notices))
    }

    /// Prints the failures that the run has outlived since the last call.
    pub fn warn(&mut self, ui: &Ui) {
        self.notices.drain(..).for_each(|notice| ui.warning(&notice.message, notice.help));
    }

    /// Removes the addresses of all processes from where applications look for them.
    pub fn withdraw(&self, folder: &Folder) {
        self.processes.iter().for_each(|process| process.withdraw(folder));
    }

    /// Strikes the process called `name`. From now on it may end, and so may its family; but a durable one that was killed
    /// is started again.
    pub fn strike(&mut self, name: &str, blow: Blow, folder: &Folder) -> Result<(), Problem> {
        let is_struck = |process: &Process| process.is_durable && (name == fault::ALL || process.started.name == name);
        if blow == Blow::Kill && self.processes.iter().any(is_struck) {
            let is_struck = |process: &&mut Process| is_struck(process);
            self.processes.iter_mut().filter(is_struck).for_each(|process| process.started.kill());
            for process in self.processes.iter_mut().filter(is_struck) {
                process.start_again(folder)?;
            }
            return Ok(());
        }
        let Some(at) = self.processes.iter().position(|process| process.started.name == name) else { return Ok(()) };
        blow.strike(&mut self.processes[at].started);
        let (kind, member) = (self.processes[at].kind, self.processes[at].member);
        let (manifest, kinds) = (&self.manifest, &self.manifest.processes);
        for process in self.processes.iter_mut().filter(|process| process.member == member) {
            process.is_doomed |= fault::are_related(manifest, &kinds[kind], &kinds[process.kind]);
        }
        Ok(())
    }

    /// What each process has done so far; nothing is known of those that may have ended.
    pub fn counters(&self) -> Vec<Counters> {
        let known = |process: &Process| (!process.is_doomed).then(|| scrape::counters(&process.admin)).flatten();
        let of = |process: &Process| known(process).map_or(Counters::default(), |(counters, _)| counters);
        self.processes.iter().map(of).collect()
    }

    /// The process with the longest queue, and how many bytes wait there.
    pub fn longest_queue(&self) -> Option<(&str, u64)> {
        let of = |process: &Process| scrape::counters(&process.admin).map_or(0, |(_, longest)| longest);
        self.processes
            .iter()
            .filter(|process| !process.is_doomed)
            .map(|process| (process.started.name.as_str(), of(process)))
            .max_by_key(|(_, bytes)| *bytes)
    }

    /// All that each process counts, with the name of its kind; none where one does not answer.
    pub fn all_counters(&self) -> Option<Vec<(&str, serde_json::Value)>> {
        let of = |process: &Process| {
            Some((self.manifest.processes[process.kind].name.as_str(), scrape::all(&process.admin)?))
        };
        self.processes.iter().map(of).collect()
    }

    /// What the processes have warned of, without those that were struck and what others say of them.
    pub fn warnings(&self) -> Vec<Warning> {
        let is_doomed = |name: &str| self.processes.iter().any(|one| one.is_doomed && one.started.name == name);
        let mut all = Vec::new();
        for process in self.processes.iter().filter(|process| !process.is_doomed) {
            warnings::read(process.started.log(), is_doomed, &mut all);
        }
        all
    }

    /// The manifest of their program.
    pub fn manifest(&self) -> &Manifest {
        &self.manifest
    }

    /// How many processes there are.
    pub fn len(&self) -> usize {
        self.processes.len()
    }

    /// The names of all homes.
    fn homes(&self) -> Vec<String> {
        let homes = self.processes.iter().filter(|process| process.home == process.started.name);
        homes.map(|process| process.home.clone()).collect()
    }

    /// Whether each home has its process. A change of plans that fails in the middle of a family leaves none.
    pub fn is_whole(&self) -> bool {
        let is_there = |home: String| self.processes.iter().any(|process| process.started.name == home);
        self.manifest.instances().all(|instance| is_there(self.manifest.home_of(&instance)))
    }

    /// What happened between two calls of [`Fleet::counters`], by kind of process.
    pub fn done(&self, before: &[Counters], after: &[Counters]) -> Vec<Done> {
        let of = |(kind, ProcessEntry { name, .. }): (usize, &ProcessEntry)| {
            let of_kind =
                self.processes.iter().zip(before.iter().zip(after)).filter(|(process, _)| process.kind == kind);
            let all: Vec<Counters> = of_kind.map(|(_, (before, after))| after.since(*before)).collect();
            let counters = all.iter().fold(Counters::default(), |sum, one| sum.plus(*one));
            Done { name: name.clone(), instances: all.len(), counters }
        };
        self.manifest.processes.iter().enumerate().map(of).collect()
    }

    /// After a pause: starts the processes of a `new` plan, or the same ones again.
    pub fn resume(&mut self, new: Option<&Manifest>, folder: &Folder, asked: &Asked) -> Result<(), Problem> {
        match new {
            Some(manifest) => {
                (self.manifest, self.processes) = (manifest.clone(), Vec::new());
                self.spawn_all(manifest, None, folder)?;
            }
            None => self.processes.iter_mut().try_for_each(|process| process.start_again(folder))?,
        }
        self.wait_until_ready(folder, asked)
    }
}
