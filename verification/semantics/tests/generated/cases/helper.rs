//! The `helper` field of `[[plan]]` cases: the work of one helper, and the way in which its inputs arrive.

use crate::optimizer::plan::{helpers, operators_at};
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::{Kind, LocationId, OperatorId};
use suki_optimizer::Outcome;
use suki_rewrites::Distribution;

/// The first helper that fits `of` and `runs` must satisfy the other fields.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Helper {
    /// The location that it helps.
    of: Option<String>,
    /// Operators that it runs.
    runs: Vec<String>,
    partitions_min: u32,
    /// By operator: the keys by which the inputs of all such operators at the helper are partitioned.
    keys: BTreeMap<String, Vec<String>>,
    /// The locations from which network operators lead to it.
    senders: Option<BTreeSet<String>>,
}

impl Helper {
    pub fn check(&self, outcome: &Outcome) {
        let Outcome { plan, streams, certificate, .. } = outcome;
        let operators = |at, name: &str| operators_at(outcome, at, |op| op.name() == name);
        let fits = |at: &LocationId| {
            self.of.as_ref().is_none_or(|of| plan.location(plan.root_of(*at)).name == *of)
                && self.runs.iter().all(|name| !operators(*at, name).is_empty())
        };
        let at = helpers(plan).into_iter().find(fits).unwrap_or_else(|| panic!("no helper fits {self:?}:\n{plan}"));
        assert!(plan.parts(at) >= self.partitions_min, "{self:?}\n{plan}");
        let key = |input: &OperatorId| match &certificate.placements[input.index()].distribution {
            Distribution::Hash(key) => key.to_string(),
            other => format!("{other:?}"),
        };
        for (name, expected) in &self.keys {
            let inputs = operators(at, name).into_iter().flat_map(|id| &plan.operator(id).inputs);
            assert_eq!(Vec::from_iter(inputs.map(key)), *expected, "the keys of `{name}`:\n{plan}");
        }
        if let Some(expected) = &self.senders {
            let hops = plan.operators.iter().filter(|it| it.op.kind() == Kind::Hop && it.op.target() == Some(at));
            let senders = hops.map(|hop| plan.location(streams[hop.inputs[0].index()].at).name.clone());
            assert_eq!(BTreeSet::from_iter(senders), *expected, "{plan}");
        }
    }
}
