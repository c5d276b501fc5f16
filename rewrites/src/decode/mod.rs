//! Decoding: turns the extracted choices into a plan, which is an ordinary program, and writes its certificate.
//!
//! The decoder visits the selected sites from the roots, and writes operands first. It connects cycles last, after the definitions of
//! feedback variables are written. It then adds barriers and packing, and sorts the operators into canonical order.

mod barrier;
mod certify;
mod combiner;
mod draft;
mod finish;
mod forks;
mod helpers;
mod initial;
mod locks;
mod names;
mod omitted;
mod packing;
mod region;
mod scopes;
mod sequencer;
mod variables;

pub use barrier::is_degenerate;
pub use certify::certify;
pub use draft::Draft;

use crate::analyses::Encoded;
use crate::analyses::combiner::Rewriting;
use crate::analyses::space::{Choice, Selection, SiteIndex, Space};
use crate::language::{Implementation, SEND_BY_KEY};
use crate::limits::RATE_STEPS;
use crate::{Distribution, HopKind, Logical, Origin, Placement, Role};
use egg::Id;
use helpers::{Helpers, closure, hop_key};
use names::Names;
use rustc_hash::FxHashMap;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use suki_ir::{Affinity, AffinityKind, Fact, LocationId, Op, Operator, OperatorId, Program, Span};

/// A plan, with the data that its certificate records about each operator.
pub struct Decoded {
    /// The plan.
    pub program: Program,
    /// The placement of each operator of the plan.
    pub placements: Vec<Placement>,
    /// The source operators that the plan's operators implement.
    pub origins: Vec<Origin>,
    /// The logical class that each operator of the plan yields, if there is one.
    pub streams: Vec<Option<Id>>,
    /// The location of each helper role that the plan uses.
    pub helpers: BTreeMap<Role, LocationId>,
}

/// The decisions of a plan that are not in its selection.
pub struct Layout<'a> {
    /// The number of partitions of each helper role that the plan uses.
    pub parts: &'a BTreeMap<Role, u32>,
    /// Locations that share their processes.
    pub fused: &'a [Vec<LocationId>],
    /// The expected elements of a stream per unit of workload. The facts of the source do not cover the streams that rewrites
    /// have created.
    pub rates: &'a dyn Fn(Id) -> f64,
    /// The streams whose messages share the writes of others between root processes, ascending.
    pub piggyback: &'a [Id],
}

/// Writes a selection as a program.
pub fn decode(encoded: &Encoded, space: &Space, selection: &Selection, layout: &Layout) -> Decoded {
    decode_around(Draft::of(encoded, space, selection, layout.parts).as_ref(), encoded, space, selection, layout)
}

/// Writes a selection whose `scopes` are the result of [`Draft::of`], in which the caller may have stated rates.
pub fn decode_around(
    scopes: Option<&Draft>,
    encoded: &Encoded,
    space: &Space,
    selection: &Selection,
    layout: &Layout,
) -> Decoded {
    let rewriting = encoded.rewriting_of(space, selection);
    let source = rewriting.as_ref().map_or(encoded, |it| &it.encoded).program();
    let mut plan = source.clone();
    plan.operators.clear();
    plan.locations.retain(|location| !matches!(location.kind, suki_ir::LocationKind::Helper { .. }));
    scopes.iter().for_each(|draft| plan.locations.clone_from(&draft.program.locations));
    plan.affinities.retain(|affinity| affinity.kind != AffinityKind::Fuse);
    for group in layout.fused {
        plan.affinities.push(Affinity { kind: AffinityKind::Fuse, locations: group.clone(), span: Span::NONE });
    }
    let helpers = Helpers::declare(&mut plan, space, selection, layout.parts);
    let mut decoder = Decoder {
        encoded,
        space,
        selection,
        names: Names::of(encoded),
        helpers,
        plan,
        wires: Vec::new(),
        placements: Vec::new(),
        origins: Vec::new(),
        streams: Vec::new(),
        done: FxHashMap::default(),
        definitions: FxHashMap::default(),
        regions: FxHashMap::default(),
        suggestions: BTreeMap::new(),
        rewriting: rewriting.clone(),
        copies: FxHashMap::default(),
        rates: layout.rates,
        piggyback: layout.piggyback,
    };
    scopes.iter().for_each(|draft| decoder.add_scopes(draft));
    for root in &space.roots {
        decoder.emit(*root);
    }
    decoder.define();
    decoder.keep_inputs();
    names::preserve_key_facts(encoded, &mut decoder.plan);
    names::preserve_durability(source, &mut decoder.plan, &decoder.origins);
    decoder.finish()
}

/// A reference to an operand, which may not have been written yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Wire {
    /// An operator that has been written.
    Operator(OperatorId),
    /// A feedback variable, with the site of its definition.
    Variable(SiteIndex, OperatorId),
    /// A deferred value, identified by the site of its region and its `defer_tick`.
    Deferred(SiteIndex, OperatorId),
}

struct Decoder<'a> {
    encoded: &'a Encoded,
    space: &'a Space,
    selection: &'a Selection,
    names: Names,
    helpers: Helpers,
    plan: Program,
    /// Operands of each operator of the plan.
    wires: Vec<Vec<Wire>>,
    placements: Vec<Placement>,
    origins: Vec<Origin>,
    streams: Vec<Option<Id>>,
    /// The wire of each site that has been written.
    done: FxHashMap<SiteIndex, Wire>,
    /// The definitions of the variables that are read. An entry is `None` until it is written.
    definitions: FxHashMap<(SiteIndex, OperatorId), Option<OperatorId>>,
    regions: FxHashMap<SiteIndex, region::Bodies>,
    /// Names for operators that carry a copy of a named stream.
    suggestions: BTreeMap<OperatorId, String>,
    /// The source with the combiners of the plan, and those of its operators that are written.
    rewriting: Option<Rc<Rewriting>>,
    copies: FxHashMap<OperatorId, Wire>,
    rates: &'a dyn Fn(Id) -> f64,
    piggyback: &'a [Id],
}

impl Decoder<'_> {
    fn choice(&self, site: SiteIndex) -> &Choice {
        self.selection.at(self.space, site).expect("a selection has a choice at every site that it needs")
    }

    /// Writes the choice at `root`, after the sites that it depends on.
    fn emit(&mut self, root: SiteIndex) -> Wire {
        let mut stack = vec![root];
        while let Some(&site) = stack.last() {
            if self.done.contains_key(&site) {
                stack.pop();
                continue;
            }
            let needs = self.choice(site).strong_needs();
            let missing: Vec<SiteIndex> = needs.iter().copied().filter(|need| !self.done.contains_key(need)).collect();
            // A barrier writes its own operands, each directly before its channel.
            if missing.is_empty() || self.choice(site).rule == crate::analyses::barrier::NAME {
                let wire = self.fill(site);
                self.done.insert(site, wire);
                stack.pop();
            } else {
                stack.extend(missing);
            }
        }
        self.done[&root]
    }

    fn fill(&mut self, site: SiteIndex) -> Wire {
        let choice = self.choice(site).clone();
        match choice.means {
            Implementation::Execute(id) => {
                let logical = self.encoded.graph.analysis.payloads.logical(id).clone();
                self.execute(site, &choice, &logical)
            }
            Implementation::Enter(id) => {
                let logical = self.encoded.graph.analysis.payloads.logical(id).clone();
                self.enter(site, &choice, &logical)
            }
            Implementation::Move => self.relocate(site, &choice),
            Implementation::Widen => self.done[&choice.needs[0]],
            Implementation::Refer(variable) => {
                let definition = choice.needs[0];
                self.definitions.entry((definition, variable)).or_insert(None);
                Wire::Variable(definition, variable)
            }
        }
    }

    fn push(&mut self, rule: &str, op: Op, wires: Vec<Wire>, distribution: Distribution) -> OperatorId {
        let id = OperatorId::new(self.plan.operators.len());
        self.plan.operators.push(Operator::new(op, Vec::new()));
        self.wires.push(wires);
        self.placements.push(Placement { rule: rule.to_string(), distribution });
        self.streams.push(None);
        id
    }

    /// Writes an operator with its name, annotation and facts.
    fn push_copy(&mut self, rule: &str, operator: &Operator, wires: Vec<Wire>, spread: Distribution) -> OperatorId {
        let id = self.push(rule, operator.op.clone(), wires, spread);
        let name = operator.name.clone().filter(|name| self.names.claim(name));
        self.plan.operators[id.index()] = Operator { name, ..operator.clone() };
        id
    }

    /// Writes a copy of an operator, with the same operands.
    fn written_again(&mut self, id: OperatorId) -> Wire {
        let (op, wires) = (self.plan.operators[id.index()].op.clone(), self.wires[id.index()].clone());
        let Placement { rule, distribution } = self.placements[id.index()].clone();
        Wire::Operator(self.push(&rule, op, wires, distribution))
    }

    /// Returns the distribution of a site's stream in the plan. A helper with one partition has the whole stream.
    fn spread(&self, site: SiteIndex) -> Distribution {
        let place = &self.space.sites[site].place;
        if self.plan.parts(self.helpers.location(place.role)) > 1 {
            place.distribution.clone()
        } else {
            Distribution::One
        }
    }

    fn origin(&mut self, plan: OperatorId, source: OperatorId) {
        self.origins.push(Origin { plan, source });
    }

    /// Gives the operator that yields a site's stream the name and facts that the source gives it.
    fn assign_name(&mut self, id: OperatorId, stream: Id, moved: bool) {
        self.streams[id.index()] = Some(stream);
        let operator = &mut self.plan.operators[id.index()];
        if let Some(name) = self.names.assign_name(self.encoded, operator, stream, moved)
            && let Some(to) = operator.op.target()
        {
            self.suggestions.insert(id, format!("{name}_at_{}", self.plan.location(to).name));
        }
    }

    /// Names each copy of a named stream after its location, if several operators read it.
    fn name_copies(&mut self) {
        let readers = self.plan.consumers();
        let mut taken: BTreeSet<String> =
            self.plan.operators.iter().filter_map(|operator| operator.name.clone()).collect();
        taken.extend(self.plan.locations.iter().map(|location| location.name.clone()));
        taken.extend(self.plan.ticks.iter().map(|tick| tick.name.clone()));
        for (id, name) in &self.suggestions {
            if readers[id.index()].len() > 1 && taken.insert(name.clone()) {
                self.plan.operators[id.index()].name = Some(name.clone());
            }
        }
    }

    fn execute(&mut self, site: SiteIndex, choice: &Choice, logical: &Logical) -> Wire {
        let mut inputs: Vec<Wire> = choice.needs.iter().rev().map(|need| self.operand(site, choice, *need)).collect();
        inputs.reverse();
        if let Some(wire) = self.execute_combined(site, choice, logical, &inputs) {
            return wire;
        }
        let (distribution, encoded) = (self.spread(site), self.encoded);
        let shared = encoded.barriers.shared_scan(encoded.view(), self.space.sites[site].stream);
        if let Some(scan) = shared.filter(|_| choice.rule == crate::analyses::barrier::NAME) {
            inputs = vec![self.events(scan, &inputs, &distribution)];
        }
        let id = match logical {
            Logical::Stateless(stages) => self.stages(choice, stages, inputs[0], distribution),
            Logical::Union => inputs[1..].iter().fold(inputs[0], |left, right| {
                Wire::Operator(self.push(choice.rule, Op::Union, vec![left, *right], distribution.clone()))
            }),
            Logical::Forget => return inputs[0],
            Logical::Region { .. } => return self.region(site, choice, logical),
            Logical::Trigger { batch } => return self.entry(site, choice, *batch, inputs[0]),
            Logical::Project { output } => self.project(site, choice, *output),
            Logical::Source { op, .. } => {
                Wire::Operator(self.push(choice.rule, self.source(site, op), Vec::new(), distribution))
            }
            Logical::Keyed(op)
            | Logical::Whole(op)
            | Logical::Scan { op, .. }
            | Logical::Deal { op, .. }
            | Logical::Effect { op, .. } => Wire::Operator(self.push(choice.rule, op.clone(), inputs, distribution)),
            // A sink has the distribution of its input, which may not be written yet. `finish` sets it.
            Logical::Sink { op, .. } => Wire::Operator(self.push(choice.rule, op.clone(), inputs, Distribution::One)),
            Logical::ArrivalOrder { .. } => {
                Wire::Operator(self.push(choice.rule, Op::ArrivalOrder, inputs, distribution))
            }
            Logical::Variable { .. }
            | Logical::Hop { .. }
            | Logical::Argument { .. }
            | Logical::Deferred { .. }
            | Logical::InTick(_) => {
                unreachable!("no rule offers to execute it")
            }
        };
        if let Wire::Operator(id) = id {
            if let Some(origin) = logical.origin() {
                self.origin(id, origin);
            }
            let stream = self.space.sites[site].stream;
            self.assign_name(id, stream, false);
            if let Some(need) = choice.needs.first().filter(|_| !self.names.knows(stream)) {
                let (rate, input) = ((self.rates)(stream), (self.rates)(self.space.sites[*need].stream));
                if (rate - input).abs() * RATE_STEPS > input {
                    let rate = (rate * RATE_STEPS).round() / RATE_STEPS;
                    self.plan.operators[id.index()].facts.push(Fact::Rate(rate));
                }
            }
        }
        id
    }

    /// Returns the source operator for a site. A log that is recovered by key is read at a helper.
    fn source(&self, site: SiteIndex, op: &Op) -> Op {
        let place = &self.space.sites[site].place;
        match (op.clone(), &place.distribution) {
            (Op::Recover { element, log, .. }, Distribution::Hash(key)) => {
                Op::RecoverPart { element, log, at: self.helpers.location(place.role), key: closure(key) }
            }
            (op, _) => op,
        }
    }

    /// Writes a chain of stateless operators one by one, each with the distribution that the next one requires.
    fn stages(&mut self, choice: &Choice, stages: &[Op], input: Wire, distribution: Distribution) -> Wire {
        let graph = &self.encoded.graph;
        let keys = match &distribution {
            Distribution::Hash(key) if stages.len() > 1 => {
                let element = &graph[self.space.sites[choice.needs[0]].stream].data.stream().element;
                graph.analysis.lineage.keys_before(key, stages, element)
            }
            _ => None,
        };
        (1..=stages.len()).fold(input, |wire, length| {
            let distribution = match &distribution {
                Distribution::Hash(_) if length < stages.len() => {
                    keys.as_ref().map_or(Distribution::Any, |keys| Distribution::Hash(keys[length].clone()))
                }
                other => other.clone(),
            };
            let id = self.push(choice.rule, stages[length - 1].clone(), vec![wire], distribution);
            self.names.stage_facts(&mut self.plan.operators[id.index()]);
            Wire::Operator(id)
        })
    }

    fn enter(&mut self, site: SiteIndex, choice: &Choice, logical: &Logical) -> Wire {
        let input = self.done[&choice.needs[0]];
        let id = self.arrival(site, choice, logical, input);
        if let Some((rewriting, hop)) = self.rewritten(self.space.sites[site].stream)
            && rewriting.encoded.definition(hop).is_some()
        {
            self.origin(id, hop);
        }
        let sender = &self.plan.location(self.space.sites[choice.needs[0]].place.role.domain()).kind;
        if choice.rule != SEND_BY_KEY || *sender != suki_ir::LocationKind::Process {
            return Wire::Operator(id);
        }
        // Inference gives no order to the elements of several channels.
        Wire::Operator(self.push(SEND_BY_KEY, Op::ArrivalOrder, vec![Wire::Operator(id)], self.spread(site)))
    }

    fn arrival(&mut self, site: SiteIndex, choice: &Choice, logical: &Logical, input: Wire) -> OperatorId {
        let place = self.space.sites[site].place.clone();
        let (to, key) = (self.helpers.location(place.role), hop_key(place.role, &place.distribution));
        let Logical::Hop { kind, .. } = logical else { unreachable!("only hops enter") };
        let op = match kind {
            HopKind::Send => Op::Send { to, key },
            HopKind::Broadcast => Op::Broadcast { to, key },
            HopKind::Demux => Op::Demux { to, key },
        };
        let id = self.push(choice.certified_rule(place.role), op, vec![input], self.spread(site));
        let stream = self.space.sites[site].stream;
        self.assign_name(id, stream, false);
        let ends = [place.role, self.space.sites[choice.needs[0]].place.role];
        let facts = &mut self.plan.operators[id.index()].facts;
        if self.piggyback.binary_search(&stream).is_ok()
            && ends.iter().all(|role| matches!(role, Role::Root(_)))
            && !facts.contains(&Fact::Piggyback)
        {
            facts.push(Fact::Piggyback);
        }
        id
    }

    fn relocate(&mut self, site: SiteIndex, choice: &Choice) -> Wire {
        let place = self.space.sites[site].place.clone();
        let to = self.helpers.location(place.role);
        let op = match &place.distribution {
            Distribution::Hash(key) => Op::Exchange { to, key: closure(key) },
            Distribution::Replicated => Op::Replicate { to },
            Distribution::One | Distribution::Any => Op::Gather { to },
        };
        let input = self.done[&choice.needs[0]];
        let id = self.push(choice.rule, op, vec![input], self.spread(site));
        self.assign_name(id, self.space.sites[site].stream, true);
        Wire::Operator(id)
    }

    /// Writes the inputs that no operator reads, because clients may still send to them.
    fn keep_inputs(&mut self) {
        let program = self.encoded.program();
        let written: BTreeSet<OperatorId> = self.origins.iter().map(|origin| origin.source).collect();
        for source in program.operator_ids().filter(|id| !written.contains(id)) {
            let operator = program.operator(source);
            if matches!(operator.op, Op::Input { .. }) {
                let id = self.push("implement-source", operator.op.clone(), Vec::new(), Distribution::One);
                self.origin(id, source);
                let mut name = format!("_unread_{}", source.index());
                while program.operators.iter().any(|operator| operator.name.as_ref() == Some(&name)) {
                    name.insert(0, '_');
                }
                self.plan.operators[id.index()].name = Some(name);
            }
        }
    }
}

/// Returns the canonical form of `plan` with its operators in this `order`.
fn reordered(mut plan: Program, order: &[OperatorId]) -> Program {
    let position = BTreeMap::from_iter(order.iter().copied().zip(plan.operator_ids()));
    plan.operators = order.iter().map(|id| plan.operator(*id).clone()).collect();
    plan.operators.iter_mut().flat_map(|it| &mut it.inputs).for_each(|input| *input = position[input]);
    suki_ir::canonicalize(plan)
}
