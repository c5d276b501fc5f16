//! Migration of durable state to another version or plan of a program.
//!
//! The supervisor never interprets state itself. The old executables drain their logs into snapshots, and each new executable
//! builds its own first snapshot from those. [`commit`] then installs the result.

mod catch_up;
pub mod commit;
mod drain;
pub mod files;
mod flags;
mod foreign_log;
mod members;
pub mod provisional;
mod rebuilt;
mod report;
#[cfg(test)]
mod tests;
pub mod upgrade;

use crate::directory::{check_folders, entry, process_directories};
use crate::members::{Cluster, folders};
use crate::{Context, Error, IoContext, Manifest, Progress, Result, Tie, admin, child, in_parallel};
use flags::Results;
pub use flags::StreamChanges;
pub use foreign_log::snapshot_foreign_log;
pub use report::{MigrationReport, Row};
use serde::de::DeserializeOwned;
use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;
use suki_runtime_base::ProcessArgs;
use suki_runtime_base::control::Outcome;
use suki_runtime_base::control::{Inspection, Origin, ProcessMigration, StoredProcess};
use suki_runtime_base::disk::{Access, File};
use suki_runtime_base::file_lock::FileLock;
use suki_runtime_base::folder::Folder;

const INSPECTION_INTERVAL: Duration = Duration::from_millis(100);

/// The target of a migration: a plan whose executables are in the run directory.
#[derive(Clone, Copy)]
pub struct Migration<'a> {
    /// The new plan.
    pub manifest: &'a Manifest,
    /// The run with its executables.
    pub context: &'a Context,
}

impl Migration<'_> {
    /// Writes the state of all new processes to `out`, once no process uses `data` any more.
    ///
    /// Draining may add snapshots to `data`, but its contents stay equivalent. Incompatible streams are not an error: see
    /// [`MigrationReport::check`]. The old processes cannot start until the report is dropped.
    pub fn migrate(&self, data: &Path, out: &Path, changes: &StreamChanges) -> Result<MigrationReport> {
        crate::directory::check_reserved_names(data)?;
        check_folders(data)?;
        let (program, found) = (&self.manifest.program, self.inspect_stopped(data)?);
        if found.processes.is_empty() {
            return Err(Error::NoState(data.into()));
        }
        if !self.must_migrate(data, &found, changes)? {
            return Ok(MigrationReport::new(program, true));
        }
        self.check_record(data)?;
        match self.context.dir.previous() {
            Some(rebuilt) => self.migrate_rebuilt(&found.processes, [data, &rebuilt, out], changes),
            None => self.migrate_stopped(found, data, out, changes),
        }
    }

    /// Drains the stopped processes that were `found` in `data`, and migrates their state.
    fn migrate_stopped(
        &self,
        found: Inspection,
        data: &Path,
        out: &Path,
        changes: &StreamChanges,
    ) -> Result<MigrationReport> {
        let found = self.catch_up_if_unreadable(found, data, changes)?;
        let found = match self.drain(found, data) {
            Ok(found) => self.catch_up(found, data, changes)?,
            Err(error) => return self.migrate_undrained(data, out, error),
        };
        let _locks = lock(data, &found.processes)?;
        // An earlier attempt may have been interrupted.
        let _ = std::fs::remove_dir_all(out);
        let results = self.migrate_processes(data, out, changes, &self.select_members(&found)?, &[])?;
        members::copy_record(data, out)?;
        members::copy_logs(self.manifest, &found, data, out)?;
        Ok(MigrationReport { _locks, ..self.report(&results, &found, changes) })
    }

    /// Fails if the new program cannot have the members that `data` records.
    fn check_record(&self, data: &Path) -> Result<()> {
        folders::checked_record(data, &self.manifest.program, &Cluster::all(self.manifest, true)).map(drop)
    }

    /// Returns the root processes of the members that get the state which was `found`.
    fn select_members(&self, found: &Inspection) -> Result<BTreeSet<String>> {
        if !found.refused.is_empty() {
            return Err(Error::MembersChanged {
                program: self.manifest.program.clone(),
                changes: found.refused.clone(),
            });
        }
        members::select(self.manifest, found)
    }

    /// Combines the `results` of all processes, which have migrated the state that was `found`.
    fn report(&self, results: &Results, found: &Inspection, changes: &StreamChanges) -> MigrationReport {
        let mut report = MigrationReport::of(&self.manifest.program, &results.processes, changes);
        members::report_diskless(self.manifest, found, changes, &mut report);
        report.rows.extend(members::changed_durability(self.manifest, found, changes));
        flags::refuse_idle(changes, results, &mut report.rows);
        report
    }

    /// Migrates and commits the state in `data` before processes start on it, if another program has written it.
    ///
    /// Nothing changes if a stream is incompatible. Unreadable state is left alone: its process reports the cause when it starts.
    pub(crate) fn migrate_in_place(&self, data: &Path, changes: &StreamChanges) -> Result<MigrationReport> {
        commit::recover(data)?;
        let is_needed = |found: Inspection| {
            !found.processes.is_empty() && self.must_migrate(data, &found, changes).unwrap_or(false)
        };
        if !data.exists() || !self.inspect(data).is_ok_and(is_needed) {
            let mut report = MigrationReport::new(&self.manifest.program, changes.is_empty());
            flags::refuse_idle(changes, &Results::default(), &mut report.rows);
            return Ok(report);
        }
        let report = self.migrate(data, &commit::staging(data), changes)?;
        if report.is_possible() { commit::commit_at_start(data) } else { commit::discard(data) }?;
        Ok(MigrationReport { _locks: Vec::new(), ..report })
    }

    /// Migrates the stopped processes `old` of the fault domain with this `root` to the staging directory.
    ///
    /// Returns descriptions of the messages still in flight among them. If there are any, nothing is written.
    pub(crate) fn migrate_domain(&self, data: &Path, root: &str, old: &[String]) -> Result<Vec<String>> {
        let in_flight = self.inspect_as(None, data, old.to_vec())?.restless;
        if in_flight.is_empty() {
            let changes = StreamChanges::default();
            commit::discard(data)?;
            let results = self.migrate_processes(data, &commit::staging(data), &changes, &[root.into()].into(), old)?;
            MigrationReport::of(root, &results.processes, &changes).check()?;
        }
        Ok(in_flight)
    }

    /// Predicts the effect of a migration from a `copy` of the state of running processes. Modifies the copy, and writes to `out`.
    ///
    /// Elements that wait for a later turn are ignored, because they will be gone when the processes have been drained.
    pub fn dry_run(&self, copy: &Path, out: &Path, changes: &StreamChanges) -> Result<MigrationReport> {
        let (program, found) = (&self.manifest.program, self.inspect(copy)?);
        if !self.must_migrate(copy, &found, changes)? {
            return Ok(MigrationReport::new(program, true));
        }
        self.check_record(copy)?;
        self.snapshot_each(&found.processes, copy, |_, _| {})?;
        let found = self.inspect(copy)?;
        let mut results = self.migrate_processes(copy, out, changes, &self.select_members(&found)?, &[])?;
        for result in &mut results.processes {
            result.taken.retain(|state| state.stream.part != report::WAITING);
            result.before.retain(|(header, _)| header.part != report::WAITING);
        }
        Ok(self.report(&results, &found, changes))
    }

    /// Replays the logs in a `copy` of this plan's own state. Returns the kind and the counters of each process.
    pub fn replay(&self, copy: &Path) -> Result<Vec<(String, serde_json::Value)>> {
        let Inspection { processes, is_own: true, .. } = self.inspect(copy)? else { return Err(Error::OtherPlan) };
        let mut all = Vec::new();
        self.snapshot_each(&self.with_new_executables(&processes), copy, |process, socket| {
            all.extend(admin::counters(socket).map(|counters| (kind(process).to_string(), counters)));
        })?;
        Ok(all)
    }

    /// Returns whether the new processes cannot run beside those on `data`, because of a difference that no manifest shows.
    pub fn needs_full_stop(&self, data: &Path) -> bool {
        // A running process may remove a file meanwhile. If the answer is lost, the new processes refuse the state themselves.
        self.inspect(data).is_ok_and(|found| found.needs_full_stop)
    }

    /// Decides whether the state in `data` needs a migration.
    ///
    /// Any executable of the same plan can load a snapshot. Log tails and messages in flight are bytes that only their writer is
    /// certain to interpret correctly, so they need a migration if the executable differs. Only a migration can decide
    /// whether `changes` apply.
    fn must_migrate(&self, data: &Path, found: &Inspection, changes: &StreamChanges) -> Result<bool> {
        if !changes.is_empty() {
            return Ok(true);
        }
        if !found.is_own || found.restless.is_empty() {
            return Ok(!found.is_own);
        }
        for entry in &self.manifest.processes {
            let of_kind = found.processes.iter().filter(|old| kind(old) == entry.name);
            let names: Vec<String> = of_kind.map(|old| old.name.clone()).collect();
            if !names.is_empty() && self.inspect_as(Some(&entry.name), data, names)?.has_other_writer {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Inspects `data` as soon as no process uses it any more.
    fn inspect_stopped(&self, data: &Path) -> Result<Inspection> {
        let mut is_reported = false;
        loop {
            let found = self.inspect(data)?;
            let Some(running) = found.processes.iter().find(|process| process.is_running) else { return Ok(found) };
            if !std::mem::replace(&mut is_reported, true) {
                self.context
                    .report(Progress::Note(&format!("{} is still running; waiting for it to stop", running.name)));
            }
            self.context.stop.check()?;
            std::thread::sleep(INSPECTION_INTERVAL);
        }
    }

    fn inspect(&self, data: &Path) -> Result<Inspection> {
        self.inspect_as(None, data, Vec::new())
    }

    /// Inspects the processes with these `names`, or all if there are none, with the executable of this `kind` or any.
    fn inspect_as(&self, kind: Option<&str>, data: &Path, names: Vec<String>) -> Result<Inspection> {
        let kind = kind.or(self.manifest.processes.first().map(|first| first.name.as_str())).unwrap_or_default();
        let origin = Origin { folder: data.into(), domain: names, ..Origin::default() };
        query(&self.context.dir.executable(kind), kind, &origin.inspect_args())
    }

    /// Runs the migration of the fault domains with these `roots`. `old` names the processes to read; if it is empty, all are read.
    fn migrate_processes(
        &self,
        data: &Path,
        out: &Path,
        changes: &StreamChanges,
        roots: &BTreeSet<String>,
        old: &[String],
    ) -> Result<Results> {
        let (manifest, bin) = (self.manifest, self.context.dir.bin());
        let instances: Vec<_> = manifest.instances().filter(|it| roots.contains(&manifest.root_of(it))).collect();
        let args = ProcessArgs { membership: bin.clone(), data: Some(out.into()), durable: true, ..Default::default() };
        let run = |dropped: Vec<String>| {
            let renamed = changes.renamed().map(|(old, new)| (old.into(), new.into())).collect();
            let origin = Origin { folder: data.into(), renamed, dropped, domain: old.to_vec(), text: None };
            in_parallel(&instances, cores(), |it| {
                let args = origin.migrate_args(&ProcessArgs { member: it.member, part: it.part, ..args.clone() });
                query::<ProcessMigration>(&bin.join(&it.kind.name), &it.kind.name, &args)
            })
        };
        let mut results = Results { dropped: self.context.dir.forced_drops(), ..Results::default() };
        // Dropping a state can cause a conflict for another one.
        loop {
            results.processes = run(results.dropped.clone())?;
            if !results.drop_conflicts(changes) {
                return Ok(results);
            }
            std::fs::remove_dir_all(out).context("remove", out)?;
        }
    }

    /// Returns the processes with the new executables in place of those that wrote their logs.
    fn with_new_executables(&self, processes: &[StoredProcess]) -> Vec<StoredProcess> {
        let mut processes = processes.to_vec();
        processes.iter_mut().for_each(|it| it.program = Some(self.context.dir.executable(kind(it))));
        processes
    }
}

/// Fails unless `data` has the directory of a durable process. This check needs no executable.
pub fn check_has_state(data: &Path) -> Result<()> {
    if process_directories(data)?.is_empty() { Err(Error::NoState(data.into())) } else { Ok(()) }
}

fn kind(process: &StoredProcess) -> &str {
    process.name.split('/').next().unwrap_or_default()
}

fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// Opens the lock file in the directory of a process. NFS locks only files that are open for writing.
fn open_lock(dir: &Path) -> std::io::Result<File> {
    File::new(&Folder::at(dir).lock(), Access::Update)
}

/// Prevents the `processes` from starting, until the result is dropped.
fn lock(data: &Path, processes: &[StoredProcess]) -> Result<Vec<FileLock>> {
    let lock = |StoredProcess { name, .. }: &StoredProcess| {
        let locked = open_lock(&entry(data, name)).and_then(FileLock::new);
        locked.map_err(|cause| Error::Lock { process: name.clone(), cause })
    };
    processes.iter().map(lock).collect()
}

/// Runs an executable to completion, and parses the JSON that it prints.
fn query<T: DeserializeOwned>(executable: &Path, kind: &str, args: &[String]) -> Result<T> {
    let output = child::command(executable, Some(kind)).args(args).output_tied();
    let output = output.context("start", executable)?;
    if !output.status.success() {
        return Err(Error::Migrate(String::from_utf8_lossy(&output.stderr).trim().into()));
    }
    serde_json::from_slice(&output.stdout).map_err(|error| Error::Migrate(error.to_string()))
}
