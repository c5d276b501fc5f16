//! `suki-opt backup`: copies the state of a running or stopped service from a consistent cut.

use crate::build::scratch::Scratch;
use crate::problem::Problem;
use crate::service::backup::warn_of_omissions;
use crate::service::cluster;
use crate::service::target::{Hosts, Target};
use crate::ui::number::{bytes, count};
use crate::ui::{Paint, Render, Ui, json};
use serde_json::json;
use std::path::{Path, PathBuf};
use std::time::Duration;
use suki_supervisor::backup::{Backup, BackupManifest, Coverage, DataDirectory};
use suki_supervisor::members::Cluster;
use suki_supervisor::{StopSignal, stored_manifest};

/// Write a consistent, verified backup of the state in DIR, whose service may be running, or of a deployment
///
/// The backup has every write that was acknowledged before the command. A service on this host is neither paused nor contacted; on
/// Kubernetes or with --host, writes wait for about one round trip. `restore` turns the backup into a data directory, `deploy
/// --restore` into a deployment, and `state` prints its contents.
#[derive(Debug, clap::Args)]
#[group(id = "backup")]
pub struct Args {
    /// The service.
    #[command(flatten)]
    target: Target,

    /// Its hosts.
    #[command(flatten)]
    hosts: Hosts,

    /// Directory for the backup; it must be empty or not exist
    #[arg(value_name = "OUT")]
    out: PathBuf,

    /// Leave out this member of a `#[rejoin]` cluster, such as `nodes/1`, which is then restored as a lost disk; may be repeated
    #[arg(long, value_name = "MEMBER")]
    without: Vec<String>,
}

struct Taken<'a> {
    out: &'a Path,
    manifest: BackupManifest,
    /// The longest time for which a process could not write its log.
    paused: Duration,
}

/// Takes the backup, and prints a summary.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let (stop, kubectl) = (StopSignal::listen()?, args.target.connect(&[])?);
    let (live, hosts) = (ui.live(), args.hosts.of(&args.target));
    live.say("copying and verifying the state");
    let (Backup { manifest, .. }, paused) = match &kubectl {
        Some(kubectl) => {
            let (deployed, scratch) = (cluster::find(kubectl, &args.target.name())?, Scratch::new("backup")?);
            suki_deploy::backup::take(&deployed, &args.out, &args.without, scratch.path(), &stop)?
        }
        None if !hosts.is_empty() => {
            let scratch = Scratch::new("backup")?;
            suki_deploy::hosts::backup(&hosts, &args.out, &args.without, scratch.path(), &stop)?
        }
        None => {
            let data = &args.target.service;
            let clusters = stored_manifest(data)?.map_or_else(Vec::new, |manifest| Cluster::all(&manifest, true));
            let coverage = Coverage::new(clusters, &args.without)?;
            (Backup::take(&DataDirectory(data), &args.out, &coverage, &stop)?, Duration::ZERO)
        }
    };
    drop(live);
    // The advice is for the restored service, which has no name yet.
    let replace =
        if kubectl.is_some() { "suki-opt member replace --deployed NAME" } else { "suki-opt member replace DIR" };
    warn_of_omissions(&manifest.absent, &suki_supervisor::CommandLine::new(replace), ui);
    ui.show(&Taken { out: &args.out, manifest, paused })
}

impl Taken<'_> {
    fn bytes(&self) -> u64 {
        self.manifest.files.iter().map(|file| file.bytes).sum()
    }
}

impl Render for Taken<'_> {
    fn page(&self, _: Paint) -> String {
        match self.manifest.absent.without_state.as_slice() {
            [] => self.lines(),
            others => format!("{}not durable, and so not in the backup: {}\n", self.lines(), others.join(", ")),
        }
    }

    fn lines(&self) -> String {
        let processes = count(self.manifest.processes.len(), "process", "processes");
        let paused = match self.paused.as_millis() {
            0 => String::new(),
            ms => format!("; writes were paused for {ms} ms"),
        };
        format!("wrote and verified {}: {processes}, {}{paused}\n", self.out.display(), bytes(self.bytes() as f64))
    }

    fn json(&self) -> String {
        let BackupManifest { taken_at_ms, processes, absent, .. } = &self.manifest;
        json::object(&json!({
            "reason": "backup", "backup": self.out.to_string_lossy(), "taken_at_ms": taken_at_ms, "bytes": self.bytes(),
            "processes": processes, "without_state": absent.without_state, "omitted": absent.omitted,
            "paused_ms": self.paused.as_millis(),
        }))
    }
}
