//! One process with its machine and its disk, and the supervisor that restarts it.

use super::Version;
use super::checks::Observed;
use crate::faults::FaultKind;
use crate::oracle::{Oracle, Violation};
use crate::topology::FaultDomain;
use std::collections::BTreeMap;
use std::path::Path;
use std::rc::Rc;
use suki_runtime::disk::simulated::{Fault, Loss, SimulatedDisk};
use suki_runtime::rejoin::{Identity, MembersStatus, Storage, Wanted};
use suki_runtime::simulation::{Health, Machine, Process, Setup, reset};
use suki_runtime::{ExitReason, Node, Place, ServeError, disk};

/// The data directory on every disk.
pub const DATA: &str = "/data";
/// The time after which a process that has exited is restarted.
const RESTART_MS: u64 = 200;
/// The disk operations of a recovery among which another crash may occur.
const RECOVERY_OPERATIONS: u64 = 24;

/// The state in which the supervisor wants a process.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Goal {
    Running,
    /// It is restarted until it has stopped with a final snapshot.
    Stopping,
    Stopped,
    /// It may refuse to start.
    Trial,
}

/// A fault that waits for an operation of the disk. At `until_ms`, a crash happens anyway, and a full disk has space again.
#[derive(Clone, Copy)]
pub(super) struct Trap {
    pub kind: FaultKind,
    pub until_ms: u64,
    pub down_ms: u64,
}

/// A process and its surroundings.
pub struct Host<'a> {
    pub machine: Rc<Machine>,
    pub(super) version: &'a Version<'a>,
    pub(super) domain: &'a FaultDomain,
    pub(super) setup: Setup,
    pub disk: SimulatedDisk,
    pub(super) process: Option<Process>,
    pub(super) goal: Goal,
    pub(super) observed: Observed,
    /// The time of its last start, or of the next one if it is down.
    pub(super) start_ms: u64,
    /// The operator's files that are not on the disk yet.
    files: BTreeMap<String, String>,
    trap: Option<Trap>,
    has_power: bool,
    /// Whether this run of the process has seen an error of its disk.
    has_disk_error: bool,
    /// Whether this run has memory for snapshot processes.
    has_memory: bool,
}

impl<'a> Host<'a> {
    pub(super) fn new(version: &'a Version<'a>, place: Place, machine: Rc<Machine>, log_bytes: u64) -> Self {
        let topology = &version.topology;
        Host {
            machine,
            version,
            domain: &topology.domains[topology.domain_of[topology.number(place) as usize] as usize],
            setup: Setup { plan: topology.plan, place, data: DATA, log_bytes },
            disk: SimulatedDisk::default(),
            process: None,
            goal: Goal::Running,
            observed: Observed::default(),
            start_ms: 0,
            files: BTreeMap::new(),
            trap: None,
            has_power: true,
            has_disk_error: false,
            has_memory: false,
        }
    }

    pub(super) fn name(&self) -> String {
        self.setup.plan.name(self.setup.place)
    }

    /// Returns the name of its root process, which all plans share.
    pub(super) fn root(&self) -> String {
        self.version.topology.name(self.domain.root)
    }

    pub(super) fn is_root(&self) -> bool {
        self.version.topology.number(self.setup.place) == self.domain.root
    }

    pub(super) fn is_in(&self, domain: &FaultDomain) -> bool {
        std::ptr::eq(self.domain, domain)
    }

    pub(super) fn storage(&self) -> Storage {
        self.domain.cluster.map_or(Storage::Durable, |cluster| cluster.storage)
    }

    pub(super) fn node(&self) -> Box<dyn Node> {
        (self.version.program.node)(self.setup.place)
    }

    /// Returns the state of its process, if that responds.
    pub fn health(&self) -> Option<Health> {
        self.process.as_ref()?.health()
    }

    pub(super) fn members(&self) -> Option<MembersStatus> {
        self.process.as_ref()?.members()
    }

    /// Creates the folder of a `#[rejoin]` member with a disk, as `member init` does.
    pub(super) fn create_member(&self, identity: Identity) {
        if self.domain.cluster.is_some_and(|cluster| cluster.storage != Storage::None) {
            self.disk.enter(|| identity.create(Path::new(DATA), &self.name())).expect("the disk is new");
        }
    }

    /// Writes a file of the operator as soon as the disk allows it.
    pub(super) fn provide(&mut self, path: &str, contents: String) {
        self.files.insert(path.into(), contents);
    }

    /// Provides a version of the wanted slots, which are always those of the founders.
    pub(super) fn want(&mut self, version: u32) {
        if version > 0 {
            self.provide(Wanted::FILE, Wanted { version: version.into(), ..Wanted::default() }.text());
        }
    }

    /// Returns the next time at which the supervisor has to act.
    pub(super) fn due_ms(&self) -> Option<u64> {
        match self.process {
            Some(_) => self.trap.map(|trap| trap.until_ms),
            None => (self.goal != Goal::Stopped).then_some(self.start_ms),
        }
    }

    /// Returns whether a crash is possible now, and loses no state that the service needs.
    pub(super) fn may_crash(&self) -> bool {
        self.process.is_some() && self.trap.is_none() && !(self.storage() == Storage::None && self.domain.reports_ready)
    }

    /// Sets a trap for one of the next `operations` of the disk.
    pub(super) fn arm(&mut self, trap: Trap, operations: u64) {
        let world = &self.machine.world;
        let fault = match trap.kind {
            FaultKind::Full if world.below(3) == 0 => Fault::Io,
            FaultKind::Full => Fault::Full,
            _ => Fault::Crash,
        };
        self.disk.fail_after(world.below(operations) as usize, fault);
        self.trap = Some(trap);
    }

    /// Kills the process, or cuts the power of its machine. Its peers then hear nothing until it is back.
    pub(super) fn crash(&mut self, loses_power: bool, down_ms: u64) {
        let world = &self.machine.world;
        let fixed = [Loss::Everything, Loss::Data, Loss::AllButLastName, Loss::FirstSector];
        let loss = match loses_power {
            true => fixed.get(world.below(8) as usize).copied().unwrap_or(Loss::Random(world.below(u64::MAX))),
            false => Loss::Nothing,
        };
        self.machine.trace("is down", || format!("for {down_ms} ms; unsynced changes lost: {loss:?}"));
        self.disk = self.disk.restart(loss);
        (self.process, self.start_ms) = (None, world.now_ms() + down_ms);
        self.trap.take_if(|trap| trap.kind != FaultKind::Full);
        self.machine.paused_until_ms.set(0);
        if loses_power {
            self.has_power = false;
            self.machine.silent_until_ms.set(self.start_ms);
        }
    }

    /// Handles the trap and the exit of the process, and starts or stops it.
    pub(super) fn supervise(&mut self, now_ms: u64) -> Result<(), Violation> {
        self.spring_trap(now_ms);
        if let Some(why) = self.process.as_ref().and_then(Process::take_snapshot_error).filter(|_| !self.has_disk_error)
        {
            return Err(self.failure(&format!("its snapshot process failed: {why}")));
        }
        if let Some(exit) = self.process.as_ref().and_then(Process::take_exit) {
            self.exited(exit)?;
        }
        self.files.retain(|path, contents| {
            let path = Path::new(path);
            self.disk.enter(|| disk::replace(path, &path.with_extension("new"), contents.as_bytes())).is_err()
        });
        if self.process.is_none() && self.goal != Goal::Stopped && now_ms >= self.start_ms {
            self.start(now_ms);
        }
        if let Some(process) = &self.process {
            if self.has_memory {
                process.allow_snapshot_process(|| self.node());
            }
            if self.goal == Goal::Stopping {
                process.stop();
            }
        }
        Ok(())
    }

    fn spring_trap(&mut self, now_ms: u64) {
        let Some(trap) = self.trap.filter(|_| self.process.is_some()) else { return };
        let has_failed = self.disk.has_failed();
        self.has_disk_error |= has_failed;
        if trap.kind != FaultKind::Full && (has_failed || now_ms >= trap.until_ms) {
            self.crash(trap.kind == FaultKind::Power, trap.down_ms);
            // Some crashes are followed by another one during the recovery.
            self.trap =
                (self.machine.world.below(4) == 0).then_some(Trap { until_ms: self.start_ms + 20, down_ms: 1, ..trap });
        } else if now_ms >= trap.until_ms {
            self.trap = None;
            self.disk.repair();
        }
    }

    fn start(&mut self, now_ms: u64) {
        if !std::mem::replace(&mut self.has_power, true) {
            reset(&self.machine, |_| true);
        }
        if let Some(trap) = self.trap.take().filter(|trap| now_ms < trap.until_ms) {
            self.arm(trap, RECOVERY_OPERATIONS);
        }
        (self.start_ms, self.has_disk_error, self.has_memory) = (now_ms, false, self.machine.world.below(3) > 0);
        self.observed.restart();
        self.machine.executable.set(self.version.number);
        self.machine.trace("starts", || format!("version {}", self.version.number));
        self.process = Some(Process::start(&self.machine, &self.disk, self.setup, || self.node()));
    }

    fn exited(&mut self, exit: Result<ExitReason, ServeError>) -> Result<(), Violation> {
        let why = exit.as_ref().map_or_else(ToString::to_string, ToString::to_string);
        self.machine.trace("exits", || why.clone());
        match exit {
            Ok(ExitReason::Stopped) => self.goal = Goal::Stopped,
            Err(ServeError::State { .. }) if self.goal == Goal::Trial => self.goal = Goal::Stopped,
            Ok(ExitReason::Failed(_)) | Err(_) if self.has_disk_error => {}
            Ok(ExitReason::DomainLost(_)) if self.storage() != Storage::Durable => {}
            // After its clock was set back, it has to wait until its peers have lost its predecessor.
            Ok(ExitReason::Fenced(_)) if self.storage() == Storage::None => {}
            _ => return Err(self.failure(&why)),
        }
        self.crash(false, if self.goal == Goal::Stopped { 0 } else { RESTART_MS });
        Ok(())
    }

    pub(super) fn failure(&self, why: &dyn std::fmt::Display) -> Violation {
        Violation::new(Oracle::Failed, format!("{}: {why}", self.machine.name))
    }
}
