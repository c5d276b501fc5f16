//! Rebuilds the plan of a data directory whose own executables cannot write the snapshots that a migration needs.
//!
//! Up to 0.1.4, generated code never saved a state with a hash table that the program iterates over. In 0.1.5, the snapshots of a plan
//! with locks may not list its accumulators, and no snapshot has the hashes that distinguish the uses of a flow.
//! A build of that plan by this release replays the logs and saves all of that.

use crate::build::cargo::Profile;
use crate::build::compile::{Building, Place};
use crate::build::{cache, generate, workspace};
use crate::planning::printed::plan_text;
use crate::planning::recheck;
use crate::problem::Problem;
use crate::service::compiled::Compiled;
use crate::service::origin;
use crate::text::Text;
use crate::ui::Ui;
use std::path::Path;
use suki_ir::durability::has_state;
use suki_ir::state::state_names;
use suki_ir::state::{Meanings, stem};
use suki_ir::written::Written;
use suki_ir::{OperatorId, Program};
use suki_supervisor::{Migration, stored_plan};

/// Adds the rebuilt executables to the run directory of `migration`, if `data` needs them to move to the program in `file`.
/// `new` is the plan of that program, as a data directory stores it.
pub fn rebuild_if_needed(
    migration: Migration<'_>,
    data: &Path,
    file: &Path,
    new: &str,
    profile: Profile,
    ui: &Ui,
) -> Result<(), Problem> {
    let Some(stored) = stored_plan(data)?.filter(|_| !Compiled::is_at(file)) else { return Ok(()) };
    let has_hash_table = stored.contains("HashMap") || stored.contains("HashSet");
    let is_needed = may_lack_accumulators(&stored)
        || needs_hashes(&stored, new)
        || has_hash_table && migration.lacks_snapshots(data);
    let Some(plan) = is_needed.then(|| recheck::valid(&stored)).flatten() else { return Ok(()) };
    ui.say(&format!(
        "the executables in {} cannot save all of their state, so its plan is built again",
        data.display()
    ));
    let plan = Program { written: Written::Rebuilt, ..plan };
    let (plan, text) = plan_text(&plan, Text::new(file.display().to_string(), ""), "run", ui)?;
    let (folder, context) = (cache::folder(file, "previous", None), migration.context);
    let mut building = Building::start(folder.clone(), Place::Cache, &context.stop, ui, |cache| {
        let mut files = generate::with(&plan, &text, cache, ui, suki_codegen::rust)?;
        // The executables that wrote the logs let arithmetic wrap.
        let manifest = files.entry("Cargo.toml".into()).or_default();
        *manifest = manifest.replace("overflow-checks = true", "overflow-checks = false");
        Ok(files)
    })?;
    building.is_durable = true;
    let names = Vec::from_iter(workspace::manifest(&folder)?.processes.into_iter().map(|kind| kind.name));
    let built = building.build(&[&text], profile, "", &context.stop, ui)?;
    Ok(context.dir.install_previous(&built, &names)?)
}

/// Returns whether the snapshots of a `stored` plan may have partial totals that they do not mark as such.
fn may_lack_accumulators(stored: &str) -> bool {
    let plan = Some(stored).filter(|text| !origin::has_layouts(text)).and_then(recheck::valid);
    plan.filter(suki_ir::locks::are_used)
        .is_some_and(|plan| recheck::layouts(&plan).values().any(|layout| !layout.accumulators().is_empty()))
}

/// Returns whether a migration to the plan `new` must distinguish states that the snapshots of `stored` only number.
fn needs_hashes(stored: &str, new: &str) -> bool {
    let plan = Some(stored).filter(|text| !origin::has_layouts(text)).and_then(recheck::valid);
    let Some(plan) = plan.filter(|plan| *plan != suki_ir::parse(new).0) else { return false };
    let (streams, names) = (suki_ir::infer(&plan).0, state_names(&plan));
    let (meanings, is_edited) = (Meanings::of(&plan, &streams), !origin::have_same_program(stored, new));
    let op = |id: OperatorId| &plan.operator(id).op;
    let states = Vec::from_iter(plan.operator_ids().filter(|id| has_state(op(*id), &streams[id.index()])));
    let are_alike = |one: OperatorId, other: OperatorId| {
        stem(&names[one.index()]) == stem(&names[other.index()])
            && (meanings.get(one) == meanings.get(other) || is_edited && op(one) == op(other))
    };
    states.iter().enumerate().any(|(at, one)| states[..at].iter().any(|other| are_alike(*one, *other)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::planning::recheck;
    use crate::service::origin::Flags;
    use crate::service::stored::Stored;

    /// Returns the `plan.ir` of a program that outputs `all`.
    fn stored(all: &str) -> String {
        let text = format!(
            r#"process a; external clients; flow once(x) {{ let seen = x.unique(); seen.filter(|x| x.1 > 0) }}
            let x = clients.input::<u64>("x").send(a); let y = clients.input::<u64>("y").send(a);
            let all = {all}; clients.output("out", all);"#
        );
        let plan = recheck::valid(&text).expect("it is valid");
        Stored { plan: plan.clone(), flags: Flags::new(), certificate: None, basis: None }.text(&plan, &[])
    }

    #[test]
    fn only_another_plan_for_a_release_with_numbered_states_needs_hashes() {
        let [both, reordered, single] =
            ["x.once().union(y.once())", "y.once().union(x.once())", "x.once().union(y)"].map(stored);
        let released = |text: &str| text.replace("\"layouts\"", "\"unknown\"");
        assert!(needs_hashes(&released(&both), &reordered));
        assert!(!needs_hashes(&released(&both), &both));
        assert!(!needs_hashes(&released(&single), &both));
        assert!(!needs_hashes(&both, &reordered));
    }
}
