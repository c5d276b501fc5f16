//! The sequences of `upgrade` and `migrate`, once the new executables are installed.

use super::{Migration, MigrationReport, StreamChanges, commit, files};
use crate::request::SwitchRequest;
use crate::{Context, Error, Result, store_manifest, store_plan};
use std::path::Path;

/// Migrates the stopped processes in `data` to `out`, and adds the files that describe the new plan.
///
/// `plan` is the text to keep, if `run` uses the directory.
pub fn stage(
    migration: Migration<'_>,
    data: &Path,
    out: &Path,
    changes: &StreamChanges,
    plan: Option<&str>,
) -> Result<MigrationReport> {
    let report = migration.migrate(data, out, changes)?;
    if report.is_possible() && !report.is_own {
        plan.map_or(Ok(()), |plan| store_plan(out, plan))?;
        if plan.is_some() || migration.manifest.has_rejoin() {
            store_manifest(out, migration.manifest)?;
        }
    }
    Ok(report)
}

/// Installs the state that [`stage`] has written to [`commit::staging`], or discards it if `report` refuses it.
///
/// State that needed no migration only gets the new `plan`.
pub fn finish(data: &Path, report: &MigrationReport, plan: Option<&str>) -> Result<()> {
    plan.filter(|_| report.is_own).map_or(Ok(()), |plan| store_plan(data, plan))?;
    if report.is_possible() && !report.is_own { commit::commit_unstarted(data) } else { commit::discard(data) }
}

/// Makes the service on `data` switch, unless a dry run on a copy of its state fails. The copy is in `scratch`, which is dropped first.
pub fn switch_live(
    request: &SwitchRequest,
    data: &Path,
    scratch: impl AsRef<Path>,
    context: &Context,
) -> Result<MigrationReport> {
    crate::directory::check_reserved_names(data)?;
    let step = context.working("checking the state");
    let migration = Migration { manifest: &request.manifest, context };
    let [from, to] = ["from", "to"].map(|name| scratch.as_ref().join(name));
    let predicted = files::copy(data, &from, true).and_then(|_| migration.dry_run(&from, &to, &request.changes));
    drop((step, scratch));
    // A signal also ends the child processes, whose errors would hide the cause.
    let interrupted = |signal| Error::SwitchInterrupted { data: data.into(), signal, has_begun: false };
    let predicted = predicted.map_err(|error| context.stop.received().map_or(error, interrupted))?;
    if !predicted.is_possible() {
        return Ok(predicted);
    }
    let _step = context.working("switching");
    let mut report = request.send(data, &context.stop)?;
    if !report.is_own && report.rows.is_empty() {
        (report.is_own, report.rows, report.clients) = (predicted.is_own, predicted.rows, predicted.clients);
    }
    Ok(report)
}
