//! Backups of a deployed service.
//!
//! The command keeps one `kubectl exec` open to each pod with a disk. It asks all of them to pause their logs, and ends the pause as
//! soon as all have confirmed, so that clients wait for about one round trip. If no log has grown meanwhile, the lengths are those of
//! one instant, and the pods send their files up to these lengths.

mod session;

pub(crate) use session::Session;
pub use session::serve;

use crate::objects::is_started;
use crate::record::Record;
use crate::volumes::Volumes;
use crate::wait::Workloads;
use crate::{Deployed, Error, Result};
use std::cell::{Cell, RefCell};
use std::path::Path;
use std::time::Duration;
use suki_codegen::deploy::DATA;
use suki_supervisor::backup::{Backup, Coverage, Source};
use suki_supervisor::members::{Cluster, folders};
use suki_supervisor::{StopSignal, store_manifest};

/// The number of pauses after which the command gives up, and the time between them.
const ATTEMPTS: u32 = 10;
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// The volumes of a deployment, as the source of a backup.
struct Pods<'a> {
    deployed: &'a Deployed<'a>,
    /// The local directory that gets the executables.
    scratch: &'a Path,
    longest_pause: Cell<Duration>,
    /// The error with which the copy has failed. [`Source`] can return only those of the supervisor.
    error: RefCell<Option<Error>>,
}

/// Writes a backup of a deployment to `out`, without the `omitted` members. `scratch` is an empty directory for its executables.
///
/// Also returns the longest time for which a process could not write its log.
///
/// # Errors
/// Fails like [`Backup::take`], and if a rollout or a change of members interferes.
pub fn take(
    deployed: &Deployed<'_>,
    out: &Path,
    omitted: &[String],
    scratch: &Path,
    stop: &StopSignal,
) -> Result<(Backup, Duration)> {
    deployed.check_portable("back up")?;
    let coverage = Coverage::new(Cluster::all(&deployed.manifest, true), omitted)?;
    let pods = Pods { deployed, scratch, longest_pause: Cell::default(), error: RefCell::default() };
    let backup =
        Backup::take(&pods, out, &coverage, stop).map_err(|error| pods.error.take().unwrap_or(error.into()))?;
    Ok((backup, pods.longest_pause.get()))
}

impl Source for Pods<'_> {
    fn copy_state(
        &self,
        to: &Path,
        is_selected: &dyn Fn(&str) -> bool,
        stop: &StopSignal,
    ) -> suki_supervisor::Result<()> {
        self.copy(to, is_selected, stop).or_else(|error| {
            stop.check()?;
            self.error.replace(Some(error));
            Err(suki_supervisor::Error::NoState(to.into()))
        })
    }

    fn executables(&self) -> &Path {
        self.scratch
    }

    fn origin(&self) -> String {
        DATA.into()
    }
}

impl Pods<'_> {
    fn copy(&self, to: &Path, is_selected: &dyn Fn(&str) -> bool, stop: &StopSignal) -> Result<()> {
        let Deployed { kubectl, deployment, manifest, .. } = self.deployed;
        let record = self.record()?;
        let all = Workloads::read(kubectl, &deployment.selector())?;
        if all.sets.is_empty() {
            return Err(Error::Undeployed(deployment.name.clone()));
        }
        // The backup decides whether it can do without a process whose pod is down.
        let runs = |name: &String| all.current_pod(&deployment.set_name(name)).is_some_and(is_started);
        let with_disk = manifest.instances().filter(|it| deployment.claim_name(manifest, it).is_some());
        let mut processes: Vec<String> =
            with_disk.map(|it| it.name()).filter(|name| is_selected(&name.replace('/', "-")) && runs(name)).collect();
        let start = |name: &String| {
            let pod = crate::pod_name(deployment, name);
            let mut transport = kubectl.attach(&pod, &["cut", DATA])?;
            let output = transport.stdout.take().expect("it is a pipe");
            Ok(Session::start(transport, output, pod, to))
        };
        let mut sessions = processes.iter().map(start).collect::<Result<Vec<_>>>()?;
        self.longest_pause.set(cut(&mut sessions, stop)?);
        // The members must be those of the same instant.
        if self.record()?.members != record.members {
            return Err(Error::Concurrent(deployment.name.clone()));
        }
        sessions.iter_mut().for_each(Session::request_files);
        sessions.iter_mut().try_for_each(|session| session.finish(stop))?;
        // A member that has not started yet has no executable.
        processes.sort_by_key(|name| !all.is_live(&deployment.set_name(name)));
        Volumes { kubectl, deployment }.download_executables(&processes, self.scratch)?;
        if manifest.has_rejoin() {
            folders::write_record(to, &record.members)?;
        }
        Ok(store_manifest(to, manifest)?)
    }

    /// Reads the record, which must still be that of the plan that was found.
    fn record(&self) -> Result<Record> {
        let Deployed { kubectl, deployment, manifest, .. } = self.deployed;
        let record = Record::read(kubectl, &deployment.name)?;
        record.check_finished()?;
        if record.manifest == *manifest { Ok(record) } else { Err(Error::Concurrent(deployment.name.clone())) }
    }
}

/// Waits for the greetings, and pauses all logs until that has succeeded once. Returns the longest pause.
pub(crate) fn cut(sessions: &mut [Session], stop: &StopSignal) -> Result<Duration> {
    sessions.iter_mut().try_for_each(|session| session.reply(stop).map(drop))?;
    let (mut causes, mut longest) = (Vec::new(), Duration::ZERO);
    for attempt in 0..ATTEMPTS {
        std::thread::sleep(if attempt == 0 { Duration::ZERO } else { RETRY_DELAY });
        sessions.iter_mut().for_each(Session::pause);
        sessions.iter_mut().try_for_each(|session| session.reply(stop).map(drop))?;
        sessions.iter_mut().for_each(Session::resume);
        causes.clear();
        for session in &mut *sessions {
            let (paused, cause) = session.outcome(stop)?;
            longest = longest.max(paused);
            causes.extend(cause);
        }
        if causes.is_empty() {
            return Ok(longest);
        }
    }
    Err(Error::NoCut { attempts: ATTEMPTS, causes })
}
