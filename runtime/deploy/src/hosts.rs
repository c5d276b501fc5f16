//! Lists and backs up the members of a service on plain hosts. It starts and changes nothing there.
//!
//! The user's `ssh` takes the place of `kubectl exec`, and runs the same `suki-opt pod` actions.

pub mod ssh;

use crate::archive::unpack;
use crate::backup::{Session, cut};
use crate::{Error, Result};
use ssh::Ssh;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;
use suki_supervisor::backup::{Backup, Coverage, DataDirectory};
use suki_supervisor::members::Cluster;
use suki_supervisor::members::unsupervised::HostReport;
use suki_supervisor::{CommandLine, IoContext, StopSignal, stored_manifest};

/// A data directory on another host.
#[derive(Clone, Copy, Debug)]
pub struct Host<'a> {
    /// The destination for `ssh`.
    pub name: &'a str,
    /// The path there.
    pub data: &'a Path,
}

impl Host<'_> {
    /// Observes its members.
    ///
    /// # Errors
    /// Fails if the host cannot be reached, or no process has run in the directory.
    pub fn report(&self) -> Result<HostReport> {
        serde_json::from_slice(&self.query("report")?).map_err(|error| self.error(&format!("invalid report: {error}")))
    }

    fn query(&self, action: &'static str) -> Result<Vec<u8>> {
        let output = self.attach(action)?.wait_with_output().context("wait for", "ssh")?;
        if output.status.success() {
            Ok(output.stdout)
        } else {
            Err(self.error(&String::from_utf8_lossy(&output.stderr)))
        }
    }

    fn attach(&self, action: &'static str) -> Result<Ssh> {
        let line = CommandLine::new("suki-opt pod").words(action).arg(self.data);
        Ok(Ssh::start(self.name, &line.to_string(), |_| {}).context("start", "ssh")?)
    }

    fn error(&self, output: &str) -> Error {
        Error::Host { host: self.name.into(), output: output.lines().map(Into::into).collect() }
    }
}

/// Writes a backup of the `hosts` to `out`, without the `omitted` members. `scratch` is an empty directory with room for their state.
///
/// Also returns the longest time for which a process could not write its log.
///
/// # Errors
/// Fails like [`Backup::take`], if a host cannot be reached, and if two hosts have the same process or different plans.
pub fn backup(
    hosts: &[Host<'_>],
    out: &Path,
    omitted: &[String],
    scratch: &Path,
    stop: &StopSignal,
) -> Result<(Backup, Duration)> {
    let copies: Vec<PathBuf> = (0..hosts.len()).map(|at| scratch.join(at.to_string())).collect();
    let paused = download(hosts, &copies, stop).map_err(|error| match error {
        Error::NoBackupSession { pod, output } => Error::Host { host: pod, output },
        error => error,
    })?;
    let all = scratch.join("all");
    for (host, copy) in hosts.iter().zip(&copies) {
        unpack(&host.query("programs")?[..], &all).context("receive the executables of", host.name)?;
        if let Some(name) = merge(copy, &all).context("move", copy)? {
            return Err(Error::HostsConflict { host: host.name.into(), name });
        }
    }
    let clusters = stored_manifest(&all)?.map_or_else(Vec::new, |manifest| Cluster::all(&manifest, true));
    Ok((Backup::take(&DataDirectory(&all), out, &Coverage::new(clusters, omitted)?, stop)?, paused))
}

/// Copies the state that each host had at one instant. Returns the longest pause.
fn download(hosts: &[Host<'_>], copies: &[PathBuf], stop: &StopSignal) -> Result<Duration> {
    let start = |(host, to): (&Host<'_>, &PathBuf)| {
        let Ssh { process, output } = host.attach("cut")?;
        Ok(Session::start(process, output, host.name.into(), to))
    };
    let mut sessions = hosts.iter().zip(copies).map(start).collect::<Result<Vec<_>>>()?;
    let paused = cut(&mut sessions, stop)?;
    sessions.iter_mut().for_each(Session::request_files);
    sessions.iter_mut().try_for_each(|session| session.finish(stop))?;
    Ok(paused)
}

/// Moves the contents of a directory into another one. Stops at a name that both have, unless the files are equal, and returns it.
fn merge(from: &Path, to: &Path) -> io::Result<Option<String>> {
    for entry in std::fs::read_dir(from)?.collect::<io::Result<Vec<_>>>()? {
        let (own, other) = (entry.path(), to.join(entry.file_name()));
        if !other.exists() {
            std::fs::rename(own, other)?;
        } else if own.is_dir() || std::fs::read(own)? != std::fs::read(other)? {
            return Ok(Some(entry.file_name().to_string_lossy().into()));
        }
    }
    Ok(None)
}
