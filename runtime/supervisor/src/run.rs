//! The command `run` of `suki-opt` and of Rust programs: its flags, and its sequence from installed executables to stopped processes.
//!
//! A command line parses [`RunArgs`] and calls [`RunArgs::prepare`]. It then chooses a plan, installs the executables in
//! [`RunArgs::directory`], and calls [`Run::execute`].

mod args;
mod drive;
mod findings;

pub use args::{LoadArgs, RunArgs, Which};
pub use drive::{Driven, LOAD_DRIVER, drive, fixed_identity, skipped};
pub use findings::Findings;

use crate::request::{Inbox, RemoteFailure, Response};
use crate::{
    Context, Ending, Error, Flush, GroupOptions, Manifest, Migration, ProcessGroup, Progress, Result, Service, Warning,
};
use std::time::{Duration, Instant};

/// A plan whose executables are installed.
pub struct Run<'a> {
    /// The user's flags.
    pub args: &'a RunArgs,
    /// The processes of the plan.
    pub manifest: &'a Manifest,
    /// The run with its executables.
    pub context: &'a Context,
    /// How the program ends, if it has no clients.
    pub ending: Option<Ending>,
    /// The text that a data directory keeps, if the caller reads it to choose its next plan.
    pub stored_plan: Option<&'a str>,
    /// When the processes write to the network.
    pub flush: Flush,
    /// Flags of the load driver in addition to [`RunArgs::load`].
    pub driver_flags: Vec<String>,
    /// Whether the user sees [`Progress::Working`].
    pub shows_progress: bool,
    /// Returns the name of the gateway's executable in a plan.
    pub gateway: fn(&Manifest) -> String,
    /// The number of gateway threads, if it is more than one.
    pub gateway_threads: Option<u32>,
    /// Returns the fix for a failed live switch. `None` disables switching, which needs a manifest with channels.
    pub switch_advice: Option<fn(&Error) -> Option<String>>,
}

/// The result of a script or a workload.
pub enum Outcome {
    /// The script has been sent.
    Played {
        /// The outputs, as JSON lines.
        outputs: String,
        /// The warnings of the processes.
        warnings: Vec<Warning>,
    },
    /// The workload has been measured.
    Driven {
        /// The measurement.
        driven: Driven,
        /// The time until all processes were ready.
        start_time: Duration,
    },
}

impl Run<'_> {
    /// Migrates any stored state, starts the processes, uses them as the flags specify, and stops them.
    ///
    /// A service calls `announce` with its URL, if any, and runs until a stop signal arrives. A script or workload calls `conclude`,
    /// even if the processes have failed to stop cleanly.
    pub fn execute<E: From<Error>>(
        &self,
        announce: impl FnOnce(Option<String>) -> Result<(), E>,
        conclude: impl FnOnce(Outcome) -> Result<(), E>,
    ) -> Result<(), E> {
        let (Run { args, manifest, context, flush, .. }, began) = (self, Instant::now());
        self.open_data()?;
        let options = GroupOptions { tcp: args.tcp, flush: *flush, log_bytes: args.log_bytes, cpu_share: None };
        if let Some(ending) = self.ending {
            return Ok(ProcessGroup::run_unattended(manifest, options, context, ending)?);
        }
        let mut group = ProcessGroup::start(manifest, options, context)?;
        if args.is_service() {
            let mut service = Service::new(group);
            service.without_tls = args.without_tls;
            let served = self.serve(&mut service, announce);
            return served.and(service.stop().map_err(E::from));
        }
        let outcome = match &args.script {
            Some(script) => drive::play(&mut group, script)?,
            None => {
                let (start_time, flags) = (began.elapsed(), [args.load.flags(), self.driver_flags.clone()].concat());
                Outcome::Driven {
                    driven: drive(&mut group, &flags, args.fault(), self.shows_progress, &mut |_| {})?,
                    start_time,
                }
            }
        };
        let stopped = group.stop();
        conclude(outcome).and(stopped.map_err(E::from))
    }

    /// Locks the data directory, and migrates its state if another version or plan has written it.
    fn open_data(&self) -> Result<()> {
        let (Some(data), manifest, context) = (&self.args.data, self.manifest, self.context) else { return Ok(()) };
        context.dir.lock_data()?;
        let report = Migration { manifest, context }.migrate_in_place(data, &self.args.changes())?;
        if !report.is_own {
            context.report(Progress::Migration(&report));
        }
        report.check()?;
        self.stored_plan.map_or(Ok(()), |text| crate::store_plan(data, text))
    }

    fn serve<E: From<Error>>(
        &self,
        service: &mut Service<'_>,
        announce: impl FnOnce(Option<String>) -> Result<(), E>,
    ) -> Result<(), E> {
        let url = service.open(self.args.http.as_deref(), &(self.gateway)(self.manifest), self.gateway_threads)?;
        let can_switch = self.context.dir.is_durable() && self.switch_advice.is_some();
        let inbox = can_switch.then(|| Inbox::open(&self.context.dir.data(), url.is_some())).transpose()?;
        announce(url)?;
        self.context.report(Progress::Note("serving; press Ctrl-C to stop"));
        while service.supervise()? {
            inbox.iter().try_for_each(|inbox| self.switch_if_requested(service, inbox))?;
        }
        if self.context.stop.is_hangup() {
            self.context.report(Progress::Note("stopping on SIGHUP; start with `nohup` to outlive the terminal"));
        }
        Ok(())
    }

    /// Handles a pending request for a live switch. Fails only if the service cannot continue.
    fn switch_if_requested(&self, service: &mut Service<'_>, inbox: &Inbox) -> Result<()> {
        let Some(request) = inbox.take() else { return Ok(()) };
        match service.switch(&request, &(self.gateway)(&request.manifest)) {
            Ok(report) => {
                self.context.report(Progress::Note(match report.is_possible() {
                    true => "switched to the new version",
                    false => "did not switch: the state is incompatible with the new version",
                }));
                inbox.respond(&Response::Changed(report))
            }
            Err(error) => {
                self.context.report(Progress::Note(&format!("the switch has failed: {error}")));
                let help = self.switch_advice.and_then(|advice| advice(&error));
                let failure = RemoteFailure { message: error.to_string(), notes: error.details(), help };
                inbox.respond(&Response::Failed(failure))?;
                if service.is_complete() { Ok(()) } else { Err(error) }
            }
        }
    }
}
