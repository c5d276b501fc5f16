//! Rebuilds the plan of a data directory whose own executables cannot write the snapshots that a migration needs.
//!
//! Up to 0.1.4, generated code never saved a state with a hash table that the program iterates over. In 0.1.5, the snapshots of a plan
//! with locks may not list its accumulators. The same plan, built by this release, replays the logs and saves all of that.

use super::build::Profile;
use crate::cmd::compile::Building;
use crate::cmd::compiled::Compiled;
use crate::cmd::plan::plan_text;
use crate::cmd::read::Text;
use crate::cmd::{cache, generate, recheck, workspace};
use crate::problem::Problem;
use crate::ui::Ui;
use std::path::Path;
use suki_supervisor::{Migration, stored_plan};

/// Adds the rebuilt executables to the run directory of `migration`, if `data` needs them to move to the program in `file`.
pub fn rebuild_if_needed(
    migration: Migration<'_>,
    data: &Path,
    file: &Path,
    profile: Profile,
    ui: &Ui,
) -> Result<(), Problem> {
    let Some(stored) = stored_plan(data)?.filter(|_| !Compiled::is_at(file)) else { return Ok(()) };
    let has_hash_table = stored.contains("HashMap") || stored.contains("HashSet");
    let is_needed = may_lack_accumulators(&stored) || has_hash_table && migration.lacks_snapshots(data);
    let Some(plan) = is_needed.then(|| recheck::valid(&stored)).flatten() else { return Ok(()) };
    ui.say(&format!(
        "the executables in {} cannot save all of their state, so its plan is built again",
        data.display()
    ));
    let (plan, text) = plan_text(&plan, Text::new(file.display().to_string(), ""), "run", ui)?;
    let (folder, context) = (cache::folder(file, "previous", None), migration.context);
    let mut building = Building::start(folder.clone(), true, &context.stop, ui, |cache| {
        generate::with(&plan, &text, cache, ui, suki_codegen::rust)
    })?;
    building.is_durable = true;
    let names = Vec::from_iter(workspace::manifest(&folder)?.processes.into_iter().map(|kind| kind.name));
    let built = building.build(&[&text], profile, "", &context.stop, ui)?;
    Ok(context.dir.install_previous(&built, &names)?)
}

/// Returns whether the snapshots of a `stored` plan may have partial totals that they do not mark as such.
fn may_lack_accumulators(stored: &str) -> bool {
    let plan = Some(stored).filter(|text| !super::stored::has_layouts(text)).and_then(recheck::valid);
    plan.filter(suki_ir::locks::are_used)
        .is_some_and(|plan| recheck::layouts(&plan).values().any(|layout| !layout.accumulators().is_empty()))
}
