//! Creates and runs the process of a `#[rejoin]` member in its pod.
//!
//! A new member gets its identity in two steps: `create` writes it to the volume, and the record then says so. The process starts only
//! after the second step, and `create` works only before it. An identity that has run is therefore never written to an empty volume.

use crate::problem::Problem;
use crate::ui::Ui;
use rustix::process::{Signal, WaitOptions, kill_process, wait};
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};
use std::time::{Duration, Instant};
use suki_codegen::deploy::{LOST_EXIT_CODE, MEMBER_RECORD};
use suki_deploy::image::BIN;
use suki_runtime_base::rejoin::Identity;
use suki_supervisor::members::{Slot, folders};
use suki_supervisor::migration::snapshot_foreign_log;
use suki_supervisor::{IoContext, POLL_INTERVAL, StopSignal, Tie};

/// The exit code of a process that has lost another one of its fault domain.
const DOMAIN_LOST: i32 = 3;
/// The time that the mounted record gets to show a new member.
const RECORD_TIMEOUT: Duration = Duration::from_secs(3);

/// The process, and its member if that has a disk.
#[derive(Debug, clap::Args)]
#[group(id = "pod_member")]
pub struct Args {
    /// With `start` and `create`: the cluster of a member with a disk
    #[arg(long, value_name = "NAME", requires_all = ["process", "storage"], required_if_eq("action", "create"))]
    cluster: Option<String>,

    /// The process, as KIND/SLOT/PART
    #[arg(long, value_name = "NAME")]
    process: Option<String>,

    /// The ID of the member
    #[arg(long, value_name = "ID", value_parser = |text: &str| u64::from_str_radix(text, 16))]
    storage: Option<u64>,

    /// The member is `#[durable(lazy)]`
    #[arg(long)]
    lazy: bool,

    /// The record of members
    #[arg(long, value_name = "FILE", default_value = MEMBER_RECORD)]
    record: PathBuf,

    /// With `start` and `job`: the command of the process
    #[arg(last = true, required_if_eq("action", "start"))]
    pub command: Vec<String>,
}

impl Args {
    /// Returns the name of the process.
    pub fn process(&self) -> &str {
        self.process.as_deref().unwrap_or_default()
    }

    /// Returns the slot of this member in the record, unless it is vacant or has another member.
    fn slot(&self) -> suki_supervisor::Result<Option<Slot>> {
        let record =
            std::fs::read(&self.record).and_then(|bytes| folders::decode(&bytes)).context("read", &self.record)?;
        let at = self.process().split('/').nth(1).and_then(|slot| slot.parse().ok());
        let slot = self.cluster.as_ref().zip(at).and_then(|(cluster, at)| record.slot(cluster, at));
        Ok(slot.filter(|slot| slot.id == self.storage))
    }

    /// Writes the identity that the record has for this member, unless that member may have run.
    pub fn create(&self, data: &Path) -> Result<(), Problem> {
        let (began, process) = (Instant::now(), self.process());
        let identity = loop {
            match self.slot()?.map(|slot| slot.pending) {
                Some(Some(identity)) => break identity,
                None if began.elapsed() < RECORD_TIMEOUT => std::thread::sleep(POLL_INTERVAL),
                None => {
                    return Err(Problem::could_not_run(format!("the record does not list this member for {process}")));
                }
                Some(None) => return Err(Problem::could_not_run(format!("{process} has already been created"))),
            }
        };
        if Identity::read(data, process).context("read the identity in", data)? != Some(identity) {
            identity.create(data, process).context("create the folder of", process)?;
        }
        Ok(())
    }

    /// Runs the process until it is stopped or fails, and exits like it.
    ///
    /// A process that has lost its fault domain starts again at once. The kubelet would delay that for up to five minutes.
    pub fn start(&self, data: &Path, ui: &Ui) -> Result<(), Problem> {
        let stop = StopSignal::listen()?;
        loop {
            if self.cluster.is_some() {
                self.prepare(data, &stop, ui)?;
            }
            if stop.received().is_some() {
                return Ok(());
            }
            let status = self.run(&stop)?;
            if status.code() != Some(DOMAIN_LOST) {
                std::process::exit(status.code().or(status.signal().map(|signal| 128 + signal)).unwrap_or(1));
            }
            std::thread::sleep(POLL_INTERVAL);
            // The first process of a container inherits orphans, such as the writer of a snapshot.
            while let Ok(Some(_)) = wait(WaitOptions::NOHANG) {}
        }
    }

    /// Waits until the member has been created, or for a stop signal. Exits if the member is lost.
    fn prepare(&self, data: &Path, stop: &StopSignal, ui: &Ui) -> Result<(), Problem> {
        let (process, mut is_reported) = (self.process(), false);
        while self.slot()?.is_none_or(|slot| slot.pending.is_some()) {
            if !std::mem::replace(&mut is_reported, true) {
                ui.say(&format!("{process} waits until `suki-opt deploy` or `suki-opt member` has created its member"));
            }
            if stop.received().is_some() {
                return Ok(());
            }
            std::thread::sleep(POLL_INTERVAL);
        }
        if let Some(why) = folders::process_defect(data, process, self.storage) {
            // `member list` shows the last line.
            ui.say(&format!(
                "{process} is lost. Bring its volume back, or run `suki-opt member replace --deployed`\n{why}"
            ));
            std::process::exit(LOST_EXIT_CODE.into());
        }
        if self.lazy
            && let Err(error) = snapshot_foreign_log(data, process, &Path::new(BIN).join(&self.command[0]), stop)
        {
            // If the process cannot start without it, it reports the cause itself.
            ui.say(&format!("could not prepare the log of {process}: {error}"));
        }
        Ok(())
    }

    /// Runs the process once, and passes a stop signal on to it.
    fn run(&self, stop: &StopSignal) -> suki_supervisor::Result<ExitStatus> {
        let program = &self.command[0];
        let mut child = Command::new(program).args(&self.command[1..]).spawn_tied().context("start", program)?;
        while stop.received().is_none() {
            match child.try_wait().context("wait for", program)? {
                Some(status) => return Ok(status),
                None => std::thread::sleep(POLL_INTERVAL),
            }
        }
        // It may have exited just now.
        let _ = kill_process(child.pid(), Signal::TERM);
        child.wait().context("wait for", program)
    }
}
