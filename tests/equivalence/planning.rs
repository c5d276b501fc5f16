//! Plans a generated program.

use crate::compiled;
use crate::generator::Case;
use std::collections::BTreeSet;
use suki_cost_model::Flush;
use suki_driver::Options;
use suki_ir::{OperatorId, Program};

/// A program whose certified plan differs from it.
pub struct Planned {
    /// The source and the plan, each with the text that it was parsed from.
    pub versions: [(Program, String); 2],
    /// The streams of the plan and of the source that must have the same type.
    pub equated: Vec<(OperatorId, OperatorId)>,
    pub features: BTreeSet<String>,
}

impl Planned {
    /// Returns whether a `join` of the plan stores other elements than in the source, or a `unique` has moved to its sender.
    /// No state can be migrated between the two.
    pub fn reshapes_state(&self) -> bool {
        ["rule filter-before-join", "rule project-before-join", "rule reorder-joins", "rule unique-early"]
            .iter()
            .any(|rule| self.features.contains(*rule))
    }

    /// Lists the programs that a run migrates through: the source, the plan, and one for more machines if that differs.
    pub fn itinerary(&self, case: &Case) -> Result<Vec<(Program, String)>, String> {
        let mut all = self.versions.to_vec();
        if !crate::laws::NOT_MIGRATED.iter().any(|property| case.has(property)) {
            let larger = plan(&Case { spare_machines: case.spare_machines + 2, ..case.clone() }, all[0].1.clone())?;
            let larger = larger.filter(|it| !it.reshapes_state());
            all.extend(larger.map(|Planned { versions: [_, plan], .. }| plan).filter(|it| it.1 != self.versions[1].1));
        }
        Ok(all)
    }
}

/// Plans `text`, which is the program of `case`. Returns `None` if the best plan is the program itself.
pub fn plan(case: &Case, text: String) -> Result<Option<Planned>, String> {
    let source = compiled::checked(&text).map_err(|error| format!("invalid: {error}"))?;
    let machines: u32 = source.location_ids().map(|id| source.members(id)).sum();
    let mut options = Options::default().within(machines + case.spare_machines);
    options.goal.keeps_closures = case.has("native");
    options.goal.flush = if case.seed.is_multiple_of(7) { Flush::Turn } else { Flush::Each };
    let checked = suki_driver::plan(&source, &options).map_err(|error| format!("no plan: {error}"))?;
    if let Some(refused) = checked.refused().first() {
        return Err(format!("refused: {}\n{}", refused.reasons.join("; "), refused.plan));
    }
    let printed = checked.program().to_string();
    let plan = compiled::checked(&printed).map_err(|error| format!("invalid plan: {error}\n{printed}"))?;
    if shape(&plan) == shape(&source) {
        return Ok(None);
    }
    let versions = [(source, text), (plan, printed)];
    let features = crate::coverage::features(case, &checked, &versions);
    Ok(Some(Planned { versions, equated: checked.equated(), features }))
}

/// Returns which operators run where, and the number of affinities. Names and the order of statements do not count.
fn shape(program: &Program) -> impl PartialEq {
    let streams = suki_ir::infer(program).0;
    let mut placed =
        Vec::from_iter(program.operators.iter().zip(streams).map(|(it, stream)| (it.op.name(), stream.at)));
    placed.sort();
    (placed, program.affinities.len())
}
