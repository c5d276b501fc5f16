//! The plans of a program: its saturated e-graph, the choices that each rule contributes, and their decoding.

use crate::select::{self, ChoiceIndex};
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};
use suki_ir::{Affinity, AffinityKind, Fact, Kind, LocationId, Program, Span};
use suki_meaning::Choices;
use suki_optimizer::saturate::{Saturated, ground, saturate};
use suki_optimizer::{Goal, fusions};
use suki_rewrites::analyses::combiner::{Combiner, Combiners, PartialRates, Scope};
use suki_rewrites::analyses::encode::{Encoding, encode};
use suki_rewrites::analyses::space::{Choice, Selection, Site, Space};
use suki_rewrites::decode::{Layout, certify, decode};
use suki_rewrites::language::condition::{Condition, Conditions};
use suki_rewrites::language::{Head, Implementation, Node};
use suki_rewrites::{Logical, Role};

/// A program's plans.
pub struct Plans<'p> {
    source: &'p Program,
    saturated: Saturated,
    /// The largest groups of locations that may be fused.
    fusable: Vec<Vec<LocationId>>,
    /// Whether the plans store exactly the states of the source.
    is_exact: bool,
}

/// A decoded plan.
pub struct Plan {
    pub program: Program,
    /// The rules of its choices and of its certificate.
    pub rules: BTreeSet<String>,
    /// Whether the checker accepts its certificate.
    pub is_accepted: bool,
    pub certificate: suki_rewrites::Certificate,
    /// The e-class of each operator.
    pub classes: Vec<Option<egg::Id>>,
}

impl<'p> Plans<'p> {
    pub fn of(source: &'p Program) -> Self {
        Self::under(source, Conditions::all(), false)
    }

    /// Returns the plans that durable processes may have.
    pub fn exact(source: &'p Program) -> Self {
        Self::saturated(source, Conditions::all(), false, true)
    }

    /// Saturates `source` under `conditions`. If `combines` is set, all plans have as many combiners as possible.
    pub fn under(source: &'p Program, conditions: Conditions, combines: bool) -> Self {
        Self::saturated(source, conditions, combines, false)
    }

    fn saturated(source: &'p Program, conditions: Conditions, combines: bool, is_exact: bool) -> Self {
        // The first search has no restriction for requests, so its plans include those of the second.
        let conditions = conditions.without(Condition::RequestsFirst);
        let (streams, _) = suki_ir::infer(source);
        let scope = Scope { keeps_closures: false, with_keys: true, is_busy: &|_| true };
        let rates = |_: &Combiner| PartialRates { elements: 1.0, ticks: 1.0, entries: 1.0 };
        let combiners = combines.then(|| Combiners::of((source, &streams), (scope, conditions), &rates));
        let combiners = combiners.unwrap_or_default();
        let mut encoded =
            encode(source, &streams, Encoding { conditions, combiners, state_names: None, separates_states: is_exact });
        // Only a stream with a stated rate counts as rare, and may be put behind a barrier.
        let is_rare = |id| source.operator(id).facts.iter().any(|fact| matches!(fact, Fact::Rate(_)));
        let rate =
            |id| if is_rare(id) || source.operator(id).inputs.iter().copied().any(is_rare) { 0.001 } else { 1.0 };
        if source.operator_ids().any(is_rare) {
            encoded.use_barriers(&encoded.find_barriers(&rate));
        }
        let ways = fusions(source, &Goal::default(), conditions).expect("the goal names no location");
        let fusable = ways.into_iter().nth(1).unwrap_or_default();
        (encoded.colocated, encoded.fusable) = (fusable.clone(), fusable.clone());
        let rules =
            Vec::from_iter(suki_rewrites::rules::rules().iter().copied().filter(|it| !is_exact || it.keeps_states()));
        let saturated = saturate(&rules, encoded, suki_rewrites::limits::NODES_MAX);
        let mut plans = Plans { source, saturated, fusable, is_exact };
        let mut space = plans.space().clone();
        for (site, kept) in plans.space().sites.iter().zip(&mut space.sites) {
            kept.choices.retain(|choice| plans.admits(site, choice));
        }
        ground(&mut space);
        plans.saturated.space = space;
        plans
    }

    pub fn space(&self) -> &Space {
        &self.saturated.space
    }

    /// Returns the e-class of an operator of the source.
    pub fn class(&self, id: suki_ir::OperatorId) -> Option<egg::Id> {
        self.saturated.encoded.classes[id.index()].map(|class| self.saturated.encoded.graph.find(class))
    }

    fn admits(&self, site: &Site, choice: &Choice) -> bool {
        let all = self.saturated.encoded.combiners();
        let mut disjoint = all.iter().enumerate().filter(|(at, it)| !all[..*at].iter().any(|other| other.overlaps(it)));
        // Without `TickGroupWhole`, single operators may leave their tick. The language cannot express such a plan.
        !matches!(self.logical(choice), Some(Logical::InTick(_) | Logical::Argument { .. } | Logical::Deferred { .. }))
            && disjoint.all(|(_, combiner)| combiner.admits(&self.saturated.encoded, self.space(), site, choice))
    }

    fn logical(&self, choice: &Choice) -> Option<&Logical> {
        let (Implementation::Execute(id) | Implementation::Enter(id)) = choice.means else { return None };
        Some(self.saturated.encoded.graph.analysis.payloads.logical(id))
    }

    /// Lists the choices that satisfy `is`.
    pub fn choices(&self, is: impl Fn(&Site, &Choice) -> bool) -> Vec<ChoiceIndex> {
        let sites = &self.space().sites;
        let all = (0..sites.len()).flat_map(|site| (0..sites[site].choices.len()).map(move |choice| (site, choice)));
        all.filter(|(site, choice)| is(&sites[*site], &sites[*site].choices[*choice])).collect()
    }

    /// Lists the choices that `rule` has offered, or that run a term which it has derived.
    pub fn choices_of(&self, rule: &str) -> Vec<ChoiceIndex> {
        let Saturated { encoded, space, derivations, .. } = &self.saturated;
        let graph = &encoded.graph;
        let canonical =
            |node: &Node| Node { head: node.head, children: node.children.iter().map(|it| graph.find(*it)).collect() };
        let age = |node: &Node| graph.nodes().iter().position(|it| it.head == node.head && canonical(it) == *node);
        let derived = derivations.iter().filter(|(name, _)| *name == rule).map(|(_, derived)| {
            let [left, right] = [&derived.left.outer, &derived.right.outer].map(canonical);
            // A rule that applies from right to left has created the left side.
            let node = if age(&left) > age(&right) && age(&left) >= Some(encoded.written) { left } else { right };
            (graph.lookup(node.clone()), node)
        });
        let derived: Vec<_> = derived.collect();
        self.choices(|site, choice| {
            let runs = |node: &Node| {
                matches!(choice.means, Implementation::Execute(id) | Implementation::Enter(id) if node.head == Head::Logical(id))
                    && choice.needs.iter().all(|need| node.children.contains(&space.sites[*need].stream))
            };
            choice.rule == rule || derived.iter().any(|(class, node)| *class == Some(site.stream) && runs(node))
        })
    }

    /// Lists the choices that `other`, a saturation of the same program, does not have.
    pub fn choices_beyond(&self, other: &Plans) -> BTreeSet<ChoiceIndex> {
        let known: HashSet<u64> = other.fingerprints().into_values().collect();
        self.fingerprints().into_iter().filter(|(_, hash)| !known.contains(hash)).map(|(choice, _)| choice).collect()
    }

    /// Hashes each choice without the IDs of its e-graph. The oldest term of a class stands for it.
    fn fingerprints(&self) -> BTreeMap<ChoiceIndex, u64> {
        let Saturated { encoded, space, .. } = &self.saturated;
        let (graph, mut terms) = (&encoded.graph, HashMap::new());
        for (position, node) in graph.nodes().iter().enumerate() {
            let Some(logical) = encoded.logical(node) else { continue };
            let children: Vec<u64> = node.children.iter().map(|child| terms[&graph.find(*child)]).collect();
            terms.entry(graph.find(position.into())).or_insert(hash((logical, children)));
        }
        let sites: Vec<u64> = space.sites.iter().map(|site| hash((&site.place, terms[&site.stream]))).collect();
        let fingerprint = |(site, position): ChoiceIndex| {
            let choice = &space.sites[site].choices[position];
            let needs: Vec<u64> = choice.needs.iter().map(|need| sites[*need]).collect();
            ((site, position), hash((sites[site], choice.rule, self.logical(choice), needs)))
        };
        self.choices(|_, _| true).into_iter().map(fingerprint).collect()
    }

    /// Draws a plan, and returns it if the checker accepts it.
    pub fn draw(&self, oracle: &mut dyn Choices) -> Option<Plan> {
        Some(self.decode(&select::any(self.space(), oracle)?, oracle)).filter(|plan| plan.is_accepted)
    }

    /// Draws a plan like [`Self::draw`], and completes it as the driver does.
    pub fn draw_stored(&self, oracle: &mut dyn Choices) -> Option<Plan> {
        let mut plan = self.draw(oracle)?;
        suki_physical::record_source_hashes(self.source, &mut plan.program);
        Some(plan)
    }

    /// Draws a plan with one of the `targets`, which the checker need not accept. Returns `None` if this attempt finds none.
    pub fn draw_with(&self, targets: &[ChoiceIndex], oracle: &mut dyn Choices) -> Option<Plan> {
        self.extract(&select::with_one_of(self.space(), targets, oracle)?, oracle)
    }

    /// Decodes a selection, unless it sends a message twice. Extraction excludes such plans, because no single rule can.
    pub fn extract(&self, selection: &Selection, oracle: &mut dyn Choices) -> Option<Plan> {
        let hops = |program: &Program| program.operators.iter().filter(|it| it.op.kind() == Kind::Hop).count();
        let chosen = selection.sites().filter_map(|site| selection.at(self.space(), site));
        let sent = chosen.filter(|choice| matches!(choice.means, Implementation::Enter(_))).count();
        (sent <= hops(self.source)).then(|| self.decode(selection, oracle))
    }

    /// Decodes a selection, with two or three partitions for each partitioned helper.
    fn decode(&self, selection: &Selection, oracle: &mut dyn Choices) -> Plan {
        let Saturated { encoded, space, derivations, .. } = &self.saturated;
        let mut parts = BTreeMap::new();
        for role in selection.sites().map(|site| space.sites[site].place.role) {
            parts.entry(role).or_insert_with(|| match role {
                Role::Split(..) => 2 + oracle.choose(2) as u32,
                Role::Root(_) | Role::Solo(..) => 1,
            });
        }
        let chosen = selection.sites().filter_map(|site| selection.at(space, site));
        let mut rules: BTreeSet<String> = chosen.map(|choice| choice.rule.into()).collect();
        let fused = if rules.contains("fuse") || oracle.choose(2) == 1 { &self.fusable[..] } else { &[] };
        let layout = Layout { parts: &parts, fused, rates: &|_| 1.0, piggyback: &[] };
        let mut decoded = decode(encoded, space, selection, &layout);
        fused.iter().for_each(|group| fuse_helpers(&mut decoded.program, group));
        let certificate = certify(encoded, derivations, space, selection, &decoded);
        let is_accepted = match self.is_exact {
            true => suki_verification::check_states(self.source, &decoded.program, &certificate, &Default::default())
                .is_ok(),
            false => crate::checker::check(self.source, &decoded.program, &certificate).is_ok(),
        };
        rules.extend(certificate.instances.iter().map(|instance| instance.rule.clone()));
        Plan { program: decoded.program, rules, is_accepted, certificate, classes: decoded.streams }
    }
}

fn hash(value: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(value)
}

/// Fuses the partitioned helpers of the fused locations `group`, if they have equally many partitions.
fn fuse_helpers(plan: &mut Program, group: &[LocationId]) {
    let is_helper = |at: &LocationId| plan.parts(*at) > 1 && group.contains(&plan.root_of(*at));
    let locations: Vec<LocationId> = plan.location_ids().filter(is_helper).collect();
    if locations.len() > 1 && locations.iter().all(|at| plan.parts(*at) == plan.parts(locations[0])) {
        plan.affinities.push(Affinity { kind: AffinityKind::Fuse, locations, span: Span::NONE });
    }
}
