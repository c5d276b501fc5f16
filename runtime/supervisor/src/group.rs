//! The processes of one plan, started, monitored and restarted together.

pub(crate) mod job;
mod members;
mod rolling;
mod stop;
mod switch;
mod unattended;

use crate::admin::{self, Usage};
use crate::child::{self, ChildProcess};
use crate::directory::entry;
use crate::restart::{Next, Restarts, has_crashed, was_killed};
use crate::{Context, Error, FAST_POLL, Flush, IoContext, Manifest, POLL_INTERVAL, Result, RunDirectory, Warning};
use crate::{quarantine, warnings};
use members::Members;
use rustix::process::Signal;
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::{Duration, Instant};
use suki_physical::manifest::{Instance, ProcessEntry};
use suki_runtime_base::{Address, ExitReason, ProcessArgs};

/// The time that processes get to connect to their peers.
const READY_TIMEOUT: Duration = Duration::from_secs(60);

/// The name that selects every durable process in [`ProcessGroup::inject`].
pub const ALL: &str = "all";

/// Settings for all processes of a group.
#[derive(Clone, Copy, Debug, Default)]
pub struct GroupOptions {
    /// Whether they connect over TCP instead of Unix sockets.
    pub tcp: bool,
    /// When they write to the network.
    pub flush: Flush,
    /// The log size that each durable process retains beside its snapshots.
    pub log_bytes: Option<u64>,
    /// The fraction of a core that each may use.
    pub cpu_share: Option<f64>,
}

/// A deliberate failure of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// SIGKILL.
    Kill,
    /// SIGSTOP: the process stops working, but its connections stay open.
    Freeze,
}

/// The resources used by all processes of one kind.
pub struct KindUsage {
    /// The name of the kind.
    pub name: String,
    /// The number of processes.
    pub instances: usize,
    /// Their sum.
    pub usage: Usage,
}

struct Process {
    child: ChildProcess,
    /// Its plan, which differs from the group's during a plan change.
    manifest: Rc<Manifest>,
    kind: ProcessEntry,
    /// The name of the root process of its fault domain.
    root: String,
    executable: PathBuf,
    args: ProcessArgs,
    /// Whether it stores its state.
    has_disk: bool,
    admin: PathBuf,
    is_ready: bool,
    /// Whether a fault was injected into its fault domain.
    may_exit: bool,
    restarts: Restarts,
}

fn spawn(name: &str, executable: &Path, kind: &str, args: &ProcessArgs, log: PathBuf) -> Result<ChildProcess> {
    let mut command = child::command(executable, Some(kind));
    command.args(args.to_args());
    ChildProcess::spawn_with_scratch(name.into(), command, log).context("start", name)
}

impl Process {
    fn name(&self) -> &str {
        &self.child.name
    }

    fn is_root(&self) -> bool {
        self.root == self.name()
    }

    fn restart(&mut self, dir: &RunDirectory) -> Result<()> {
        let log = dir.log(&format!("{}/again", self.name()));
        self.child = spawn(self.name(), &self.executable, &self.kind.name, &self.args, log)?;
        self.is_ready = false;
        self.restarts.started();
        Ok(())
    }

    /// Fails if the process has exited unexpectedly.
    fn check(&mut self) -> Result<()> {
        if self.may_exit { Ok(()) } else { self.child.check_running() }
    }

    /// Returns whether it is started again after a crash.
    fn can_restart(&self) -> bool {
        self.has_disk || self.kind.rejoin.is_some()
    }

    /// Returns whether a crash loses its sessions, so that its whole fault domain needs a new incarnation.
    fn restarts_with_domain(&self) -> bool {
        self.kind.rejoin.is_some_and(|rejoin| rejoin.lazy || !self.has_disk)
    }

    /// Describes the failure with which it exits at each start, if it does.
    fn failure(&self) -> Option<String> {
        self.restarts.lasting_cause(&self.child).map(|cause| format!("{} {cause}", self.name()))
    }

    /// Removes its address files, if they exist.
    fn withdraw(&self, dir: &RunDirectory) {
        let path = entry(&dir.addresses(), self.name());
        let _ = std::fs::remove_file(path.with_extension("admin"));
        let _ = std::fs::remove_file(path);
    }
}

/// The running processes of a plan. Dropping the group kills them; [`ProcessGroup::stop`] stops them gracefully.
pub struct ProcessGroup<'a> {
    pub(crate) context: &'a Context,
    manifest: Manifest,
    /// The directory with the executables of that plan.
    bin: PathBuf,
    options: GroupOptions,
    processes: Vec<Process>,
    members: Members,
    /// Whether the processes of that plan have been ready.
    has_served: bool,
    /// The number of processes created so far, including those of earlier plans. It makes socket names unique.
    spawned: usize,
}

impl<'a> ProcessGroup<'a> {
    /// Starts the processes of all members that are wanted and not lost, and waits until each is connected to its peers.
    pub fn start(manifest: &Manifest, options: GroupOptions, context: &'a Context) -> Result<Self> {
        let _step = context.working("starting");
        context.dir.lock_data()?;
        let (manifest, bin, members) = (manifest.clone(), context.dir.bin(), Members::default());
        let mut group =
            Self { context, manifest, bin, options, processes: Vec::new(), members, has_served: false, spawned: 0 };
        group.start_members()?;
        // A quarantined message may keep its process and that one's peers from becoming ready. The others serve meanwhile.
        group.wait_until_ready_or(POLL_INTERVAL, |process| process.restarts.is_quarantined)?;
        group.processes.iter_mut().for_each(|process| process.restarts.has_served = true);
        group.has_served = true;
        Ok(group)
    }

    fn wait_until_ready(&mut self) -> Result<()> {
        self.wait_until_ready_or(FAST_POLL, |_| false)
    }

    /// Waits until all processes are ready, or any process `ends_wait`. Durable processes may crash meanwhile, and members may be absent.
    fn wait_until_ready_or(&mut self, interval: Duration, ends_wait: fn(&Process) -> bool) -> Result<()> {
        self.wait_for("become ready", interval, |group| {
            if group.processes.iter().any(ends_wait) {
                return Vec::new();
            }
            let absent = group.absent();
            let pending = group.processes.iter_mut().filter(|process| !process.is_ready).filter_map(|process| {
                let is_absent = absent.contains(process.name());
                process.is_ready = !is_absent && admin::is_ready(&process.admin, |peer| absent.contains(peer));
                process.restarts.has_served |= process.is_ready;
                (!process.is_ready && !is_absent && !process.restarts.is_quarantined)
                    .then(|| process.name().to_string())
            });
            pending.collect()
        })?;
        self.check_members_run()
    }

    /// Supervises the processes until `pending` returns no more names. `goal` describes the wait in a timeout error.
    fn wait_for(
        &mut self,
        goal: &str,
        interval: Duration,
        mut pending: impl FnMut(&mut Self) -> Vec<String>,
    ) -> Result<()> {
        let deadline = Instant::now() + READY_TIMEOUT;
        loop {
            self.restart_crashed()?;
            let processes = pending(self);
            if processes.is_empty() {
                return Ok(());
            }
            if Instant::now() > deadline {
                return Err(Error::Timeout { goal: goal.into(), processes });
            }
            std::thread::sleep(interval);
        }
    }

    /// Starts the fault domains of a plan whose root process `is_selected`, with the executables in `bin`.
    fn spawn(&mut self, manifest: &Manifest, bin: &Path, is_selected: impl Fn(&str) -> bool) -> Result<()> {
        let (context, shared) = (self.context, Rc::new(manifest.clone()));
        let (dir, GroupOptions { tcp, flush, log_bytes, cpu_share }) = (&context.dir, self.options);
        for instance in manifest.instances().filter(|it| is_selected(&manifest.root_of(it))) {
            let (Instance { kind, member, part }, name) = (instance, instance.name());
            let (args, admin) = dir.process_args(&self.spawned.to_string(), member, part);
            self.spawned += 1;
            // A `#[rejoin]` process without a disk learns from the flag that others have one.
            let durable = (kind.durable || kind.rejoin.is_some()) && dir.is_durable();
            let mut args = ProcessArgs { durable, flush, log_bytes, slow_cpu: cpu_share, ..args };
            if tcp {
                args.listen = Some(Address::Tcp("127.0.0.1:0".into()));
            }
            let executable = bin.join(&kind.name);
            self.processes.push(Process {
                child: spawn(&name, &executable, &kind.name, &args, dir.log(&name))?,
                manifest: Rc::clone(&shared),
                kind: kind.clone(),
                root: manifest.root_of(&instance),
                executable,
                args,
                has_disk: durable && kind.durable,
                admin,
                is_ready: false,
                may_exit: false,
                restarts: Restarts::default(),
            });
        }
        Ok(())
    }

    /// Fails if a process has exited unexpectedly, or a stop signal has arrived.
    pub fn check(&mut self) -> Result<()> {
        self.forward_logs();
        self.context.stop.check()?;
        self.processes.iter_mut().try_for_each(Process::check)
    }

    /// Restarts the durable and `#[rejoin]` processes that have exited, as the restart policy decides.
    ///
    /// # Errors
    /// Fails if a process has exited for good, or a stop signal has arrived.
    pub(crate) fn restart_crashed(&mut self) -> Result<()> {
        self.forward_logs();
        self.context.stop.check()?;
        let exited = self.processes.iter_mut().filter_map(|it| it.child.exit_status().map(|_| it.name().to_string()));
        let exited: Vec<String> = exited.collect();
        if !exited.is_empty() {
            self.dismiss_lost();
        }
        exited.iter().try_for_each(|name| self.restart_if_due(name))
    }

    /// Applies the restart policy to a process that has exited.
    fn restart_if_due(&mut self, name: &str) -> Result<()> {
        let Some(at) = self.processes.iter().position(|process| process.name() == name) else { return Ok(()) };
        if !self.processes[at].can_restart() {
            return self.processes[at].check();
        }
        if self.processes[at].restarts_with_domain() && self.culprit(at) != Some(at) {
            return Ok(());
        }
        let (context, process) = (self.context, &mut self.processes[at]);
        match process.restarts.next(&mut process.child, &*context.on_progress) {
            Next::Wait => Ok(()),
            Next::GiveUp => process.check(),
            Next::Restart => {
                if process.has_disk && process.child.exit_status().is_some_and(has_crashed) {
                    quarantine::request_screening(&context.dir.data(), name);
                }
                let has_served = process.restarts.has_served;
                match self.restart(&[at]) {
                    // The cause, such as a full disk, can be fixed while the others continue.
                    Err(error) if has_served => {
                        self.processes[at].restarts.failed_to_start(&error, &*context.on_progress);
                        Ok(())
                    }
                    restarted => restarted,
                }
            }
        }
    }

    /// Returns the process whose exit has ended the fault domain of process `at`. The others exit because they have lost it.
    fn culprit(&mut self, at: usize) -> Option<usize> {
        let (root, followed) = (self.processes[at].root.clone(), ExitReason::DomainLost(String::new()).code().into());
        let domain = self.processes.iter_mut().enumerate().filter(|(_, process)| process.root == root);
        let exited = domain.filter_map(|(at, process)| Some((at, process.child.exit_status()?)));
        let first =
            exited.min_by_key(|(_, status)| (status.code() == Some(followed), was_killed(*status) || status.success()));
        first.map(|(at, _)| at)
    }

    /// Kills and restarts these processes, and those that must restart with them.
    fn restart(&mut self, hit: &[usize]) -> Result<()> {
        let whole = hit.iter().map(|at| &self.processes[*at]).filter(|process| process.restarts_with_domain());
        let roots: Vec<String> = whole.map(|process| process.root.clone()).collect();
        let all = self.processes.iter_mut().enumerate().filter(|(at, it)| hit.contains(at) || roots.contains(&it.root));
        let mut all: Vec<&mut Process> = all.map(|(_, process)| process).collect();
        all.iter_mut().for_each(|process| process.child.kill());
        all.iter_mut().try_for_each(|process| process.restart(&self.context.dir))
    }

    /// Reports new log lines. The log of a process that fails to start appears in the error instead.
    fn forward_logs(&mut self) {
        let served = self.processes.iter_mut().filter(|process| process.restarts.has_served);
        served.for_each(|process| process.child.forward_log(&*self.context.on_progress));
    }

    /// Removes the addresses of all processes, so that applications stop connecting.
    pub(crate) fn withdraw(&self) {
        self.processes.iter().for_each(|process| process.withdraw(&self.context.dir));
    }

    /// Injects a fault into the process `name`. A killed durable or `#[rejoin]` process restarts. Otherwise its fault domain may exit
    /// from now on.
    pub fn inject(&mut self, name: &str, fault: Fault) -> Result<()> {
        let is_hit = |process: &Process| process.can_restart() && (name == ALL || process.name() == name);
        let hit: Vec<usize> = (0..self.processes.len()).filter(|at| is_hit(&self.processes[*at])).collect();
        if fault == Fault::Kill && !hit.is_empty() {
            return self.restart(&hit);
        }
        let Some(target) = self.processes.iter_mut().find(|process| process.name() == name) else {
            return Err(Error::NotRunning(name.into()));
        };
        match fault {
            Fault::Kill => target.child.kill(),
            Fault::Freeze => target.child.signal(Signal::STOP),
        }
        let locations = |kind: &ProcessEntry| -> Vec<&String> {
            self.manifest.roles.iter().filter(|role| kind.roles.contains(&role.name)).map(|role| &role.domain).collect()
        };
        let (member, hit) = (target.args.member, locations(&target.kind));
        for process in self.processes.iter_mut().filter(|process| process.args.member == member) {
            process.may_exit |= locations(&process.kind).iter().any(|location| hit.contains(location));
        }
        Ok(())
    }

    /// Returns the counters of each process, unless it may have exited or does not respond.
    fn each_counters(&self) -> impl Iterator<Item = (&Process, Option<Value>)> {
        self.processes.iter().map(|it| (it, if it.may_exit { None } else { admin::counters(&it.admin) }))
    }

    /// Returns the counters of all processes with the names of their kinds, or `None` if one does not respond.
    pub fn counters(&self) -> Option<Vec<(&str, Value)>> {
        self.each_counters().map(|(process, counters)| Some((process.kind.name.as_str(), counters?))).collect()
    }

    /// Returns the resources that each process has used so far.
    pub fn usage(&self) -> Vec<Usage> {
        self.each_counters().map(|(_, counters)| counters.as_ref().map(Usage::of).unwrap_or_default()).collect()
    }

    /// Sums the differences between two results of [`ProcessGroup::usage`] for each kind of process.
    pub(crate) fn usage_by_kind(&self, before: &[Usage], after: &[Usage]) -> Vec<KindUsage> {
        let sum = |ProcessEntry { name, .. }: &ProcessEntry| {
            let mut sum = KindUsage { name: name.clone(), instances: 0, usage: Usage::default() };
            let all = self.processes.iter().zip(before.iter().zip(after));
            for (_, (before, after)) in all.filter(|(process, _)| process.kind.name == *name) {
                sum.instances += 1;
                sum.usage.add_increase(before, after);
            }
            sum
        };
        self.manifest.processes.iter().map(sum).collect()
    }

    /// Returns the process with the longest send queue, and the size of that queue in bytes.
    pub fn longest_queue(&self) -> Option<(&str, u64)> {
        let queues =
            self.each_counters().filter_map(|(it, counters)| Some((it.name(), admin::longest_queue(&counters?))));
        queues.max_by_key(|(_, bytes)| *bytes)
    }

    /// Returns the warnings in the logs, except those from or about processes that may have exited.
    pub fn warnings(&self) -> Vec<Warning> {
        let may_exit = |name: &str| self.processes.iter().any(|process| process.may_exit && process.name() == name);
        let mut all = Vec::new();
        for process in self.processes.iter().filter(|process| !process.may_exit) {
            warnings::read(&process.child.log, may_exit, &mut all);
        }
        all
    }

    /// Returns the manifest of the running plan.
    pub fn manifest(&self) -> &Manifest {
        &self.manifest
    }

    fn roots(&self) -> impl Iterator<Item = &Process> {
        self.processes.iter().filter(|process| process.is_root())
    }

    /// Returns the number of its processes.
    pub(crate) fn process_count(&self) -> usize {
        self.processes.len()
    }

    /// Returns whether every member has a root process. A plan change that fails halfway may leave one without.
    pub(crate) fn is_complete(&self) -> bool {
        !self.lacks_member()
    }

    /// Records that all processes run this plan, with the current executables of the run directory.
    fn adopt(&mut self, manifest: &Manifest) {
        (self.manifest, self.bin) = (manifest.clone(), self.context.dir.bin());
    }

    /// Stores the manifest of the running plan in the data directory, if there is one.
    pub(crate) fn store_manifest(&self) -> Result<()> {
        let dir = &self.context.dir;
        if dir.is_durable() { crate::store_manifest(&dir.data(), &self.manifest) } else { Ok(()) }
    }

    /// Starts the processes of a `new` plan after [`ProcessGroup::pause`], or the previous ones again.
    pub(crate) fn resume(&mut self, new: Option<&Manifest>) -> Result<()> {
        match new {
            Some(manifest) => {
                self.adopt(manifest);
                (self.processes, self.has_served) = (Vec::new(), false);
                self.start_members()?;
            }
            None => self.processes.iter_mut().try_for_each(|process| process.restart(&self.context.dir))?,
        }
        self.wait_until_ready()?;
        self.has_served = true;
        Ok(())
    }
}
