//! Random plans: random choices from the saturated e-graph, kept if the checker accepts the certificate.

use std::collections::BTreeMap;
use suki_ir::{Affinity, AffinityKind, Fact, LocationId, Program, Span};
use suki_meaning::Choices;
use suki_optimizer::saturate::{Saturated, saturate};
use suki_rewrites::analyses::combiner::{Combiner, Combiners, PartialRates, Scope};
use suki_rewrites::analyses::space::{Selection, Space};
use suki_rewrites::decode::{Layout, certify, decode};
use suki_rewrites::language::condition::Conditions;
use suki_rewrites::{Role, encode};

/// A program's plans.
pub struct Plans<'p> {
    source: &'p Program,
    saturated: Saturated,
}

/// A plan that the checker has accepted.
pub struct Plan {
    pub program: Program,
    /// The rules that were used, each as often as it was.
    pub rules: Vec<String>,
}

impl<'p> Plans<'p> {
    pub fn of(source: &'p Program) -> Self {
        let (streams, _) = suki_ir::infer(source);
        // Only a stream with a stated rate counts as rare, and may be put behind a barrier.
        let is_rare = |id| source.operator(id).facts.iter().any(|fact| matches!(fact, Fact::Rate(_)));
        let rate =
            |id| if is_rare(id) || source.operator(id).inputs.iter().copied().any(is_rare) { 0.001 } else { 1.0 };
        let mut encoded = encode(source, &streams);
        if source.operator_ids().any(is_rare) {
            encoded.use_barriers(&encoded.find_barriers(&rate));
        }
        Plans { source, saturated: saturate(encoded) }
    }

    /// Returns the plans that have as many combiners as possible.
    pub fn with_combiners(source: &'p Program) -> Self {
        let (streams, _) = suki_ir::infer(source);
        let scope = Scope { keeps_closures: false, with_keys: true, is_busy: &|_| true };
        let rates = |_: &Combiner| PartialRates { elements: 1.0, ticks: 1.0, entries: 1.0 };
        let combiners = Combiners::of((source, &streams), (scope, Conditions::all()), &rates);
        let mut saturated = saturate(suki_rewrites::analyses::encode::encode_with_combiners(
            source,
            &streams,
            Conditions::all(),
            combiners,
        ));
        let (encoded, space) = (&saturated.encoded, saturated.space.clone());
        let all = encoded.combiners();
        for (_, combiner) in
            all.iter().enumerate().filter(|(at, it)| !all[..*at].iter().any(|other| other.overlaps(it)))
        {
            for (site, kept) in space.sites.iter().zip(&mut saturated.space.sites) {
                kept.choices.retain(|choice| combiner.admits(encoded, &space, site, choice));
            }
        }
        Plans { source, saturated }
    }

    /// Draws a plan; none if the choices give no valid plan.
    pub fn draw(&self, oracle: &mut dyn Choices) -> Option<Plan> {
        let Saturated { encoded, space, derivations, .. } = &self.saturated;
        let selection = selection(space, oracle)?;
        let mut parts = BTreeMap::new();
        for evaluator in selection.sites() {
            let role = space.sites[evaluator].place.role;
            let count = match role {
                Role::Split(..) => 2 + u32::try_from(oracle.choose(2)).unwrap_or(0),
                Role::Home(_) | Role::Solo(..) => 1,
            };
            parts.entry(role).or_insert(count);
        }
        let allowed = self.source.groups(AffinityKind::Colocate);
        let fused: Vec<Vec<LocationId>> = if oracle.choose(2) == 0 { Vec::new() } else { allowed };
        let mut decoded = decode(
            encoded,
            space,
            &selection,
            &Layout { parts: &parts, fused: &fused, rates: &|_| 1.0, piggyback: &[] },
        );
        fused.iter().for_each(|group| fuse_helpers(&mut decoded.program, group));
        let certificate = certify(encoded, derivations, space, &selection, &decoded);
        suki_verification::check(self.source, &decoded.program, &certificate).ok()?;
        let choices = selection.sites().filter_map(|evaluator| selection.at(space, evaluator));
        let rules = choices.map(|choice| choice.rule.to_string());
        let rules = rules.chain(certificate.instances.iter().map(|instance| instance.rule.clone()));
        let rules = rules.chain(fused.iter().map(|_| String::from("fuse")));
        Some(Plan { rules: rules.collect(), program: decoded.program })
    }
}

/// Fuses the partitioned helpers of the fused locations `group`, if they have equally many partitions.
fn fuse_helpers(plan: &mut Program, group: &[LocationId]) {
    let is_helper = |at: &LocationId| plan.parts(*at) > 1 && group.contains(&plan.family(*at));
    let locations: Vec<LocationId> = plan.location_ids().filter(is_helper).collect();
    if locations.len() > 1 && locations.iter().all(|at| plan.parts(*at) == plan.parts(locations[0])) {
        plan.affinities.push(Affinity { kind: AffinityKind::Fuse, locations, span: Span::NONE });
    }
}

/// Fills sites in random order, each in a random possible way, and keeps what the sinks need.
fn selection(space: &Space, oracle: &mut dyn Choices) -> Option<Selection> {
    let mut chosen = vec![None; space.sites.len()];
    let mut order: Vec<usize> = (0..space.sites.len()).collect();
    for last in (1..order.len()).rev() {
        order.swap(last, oracle.choose(last + 1));
    }
    loop {
        let mut changed = false;
        for evaluator in &order {
            if chosen[*evaluator].is_some() {
                continue;
            }
            let choices = space.sites[*evaluator].choices.iter().enumerate();
            let possible: Vec<usize> = choices
                .filter(|(_, choice)| choice.strong_needs().iter().all(|need| chosen[*need].is_some()))
                .map(|(position, _)| position)
                .collect();
            if !possible.is_empty() {
                chosen[*evaluator] = Some(possible[oracle.choose(possible.len())]);
                changed = true;
            }
        }
        if !changed {
            break;
        }
    }
    let mut kept = vec![None; space.sites.len()];
    let mut open = space.roots.clone();
    while let Some(evaluator) = open.pop() {
        if kept[evaluator].is_none() {
            let choice = chosen[evaluator]?;
            kept[evaluator] = Some(choice);
            open.extend(&space.sites[evaluator].choices[choice].needs);
        }
    }
    Some(Selection { chosen: kept })
}
