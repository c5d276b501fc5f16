//! Writes the operators of tick groups at the location that the plan chose for each group.

use super::{Decoder, Wire};
use crate::analyses::space::{Choice, SiteIndex};
use crate::analyses::ticks;
use crate::language::Node;
use crate::rules::partitioning::split_by_key;
use crate::{Distribution, Logical, Origin};
use egg::Id;
use rustc_hash::FxHashMap;
use suki_ir::OperatorId;

/// The operators of a tick group that have been written so far.
pub(super) struct Bodies {
    /// The rule that places the group.
    rule: &'static str,
    inside: FxHashMap<Id, Wire>,
    /// The operator that was written for each `defer_tick`.
    pub deferred: FxHashMap<OperatorId, Wire>,
}

impl Decoder<'_> {
    /// Writes the `batch` or `snapshot` through which a stream enters its tick.
    pub(super) fn entry(&mut self, site: SiteIndex, choice: &Choice, batch: OperatorId, input: Wire) -> Wire {
        let op = self.encoded.program().operator(batch).op.clone();
        let argument = self.argument(choice, batch);
        let distribution = argument.map_or(Distribution::One, |stream| self.held(site, stream));
        let id = self.push(choice.rule, op, vec![input], distribution);
        self.origin(id, batch);
        if let Some(stream) = argument {
            self.assign_name(id, stream, false);
        }
        Wire::Operator(id)
    }

    /// Returns the distribution of a stream inside the tick group at `site`.
    fn held(&self, site: SiteIndex, stream: Id) -> Distribution {
        match self.spread(site) {
            Distribution::One => Distribution::One,
            group => split_by_key::key(self.encoded, &group, stream).map_or(Distribution::Any, Distribution::Hash),
        }
    }

    /// Returns the class that a batch yields inside its tick.
    fn argument(&self, choice: &Choice, batch: OperatorId) -> Option<Id> {
        ticks::argument(self.encoded, batch, self.space.sites[choice.needs[0]].stream)
    }

    /// Writes the values that a tick group carries from tick to tick. The returned wire is only a placeholder.
    pub(super) fn region(&mut self, site: SiteIndex, choice: &Choice, logical: &Logical) -> Wire {
        let Logical::Region { tick, batches, deferred } = logical else { unreachable!("called for regions only") };
        let role = self.space.sites[site].place.role;
        self.plan.ticks[tick.index()].at = self.helpers.location(role);
        let mut inside: FxHashMap<Id, Wire> = FxHashMap::default();
        for (batch, need) in batches.iter().zip(&choice.needs) {
            let entry = self.choice(*need).clone();
            inside.extend(self.argument(&entry, *batch).map(|class| (class, self.done[need])));
        }
        let bodies = self.children(site, logical)[batches.len()..].to_vec();
        self.regions.insert(site, Bodies { rule: choice.rule, inside, deferred: FxHashMap::default() });
        for (defer, body) in deferred.iter().zip(bodies) {
            let wire = match self.body(site, body) {
                // Equal deferred values share a class, but each needs its own operator.
                Wire::Operator(id) if self.origins.iter().any(|origin| origin.plan == id) => self.written_again(id),
                wire => wire,
            };
            if let Wire::Operator(id) = wire {
                self.origin(id, *defer);
                // The operator gets the name under which the source reads the deferred value.
                if let Some(class) = self.encoded.class(*defer) {
                    self.placements[id.index()].distribution = self.held(site, class);
                    self.assign_name(id, class, false);
                }
            }
            self.bodies(site).deferred.insert(*defer, wire);
        }
        Wire::Operator(OperatorId(0))
    }

    /// Returns the children of the site's logical node with the head `logical`.
    fn children(&self, site: SiteIndex, logical: &Logical) -> Vec<Id> {
        let class = self.space.sites[site].stream;
        let nodes = &self.encoded.graph[class].nodes;
        let node = nodes.iter().find(|node| self.encoded.logical(node) == Some(logical));
        node.expect("the class holds the node that was chosen").children.to_vec()
    }

    /// Writes a body, operands first.
    fn body(&mut self, site: SiteIndex, root: Id) -> Wire {
        let rule = self.bodies(site).rule;
        let mut inside = std::mem::take(&mut self.bodies(site).inside);
        let mut stack = vec![self.encoded.graph.find(root)];
        while let Some(&class) = stack.last() {
            if inside.contains_key(&class) {
                stack.pop();
                continue;
            }
            if let Some((rewriting, id)) = self.rewritten(class) {
                inside.insert(class, self.copy_tree(&rewriting, id, (rule, &self.held(site, class), Some(class))));
                continue;
            }
            // A class may also contain an argument that this plan does not use. The value is then computed inside the tick.
            let is_made = |node: &&Node| !matches!(self.encoded.logical(node), Some(Logical::Argument { .. }) | None);
            let node = self.encoded.graph[class].nodes.iter().find(is_made);
            let node = node.expect("a class inside a tick has a logical node").clone();
            let children: Vec<Id> = node.children.iter().map(|child| self.encoded.graph.find(*child)).collect();
            let missing: Vec<Id> = children.iter().copied().filter(|child| !inside.contains_key(child)).collect();
            if !missing.is_empty() {
                stack.extend(missing);
                continue;
            }
            let wires = children.iter().map(|child| inside[child]).collect();
            let wire = match self.encoded.logical(&node) {
                Some(logical @ (Logical::InTick(op) | Logical::Effect { op, .. })) => {
                    let id = self.push(rule, op.clone(), wires, self.held(site, class));
                    self.origins.extend(logical.origin().map(|source| Origin { plan: id, source }));
                    self.assign_name(id, class, false);
                    Wire::Operator(id)
                }
                Some(Logical::Deferred { defer }) => Wire::Deferred(site, *defer),
                _ => unreachable!("batches are written first and nothing else is inside a tick"),
            };
            inside.insert(class, wire);
            stack.pop();
        }
        let wire = inside[&self.encoded.graph.find(root)];
        self.bodies(site).inside = inside;
        wire
    }

    fn bodies(&mut self, region: SiteIndex) -> &mut Bodies {
        self.regions.get_mut(&region).expect("a region is written before what it is made of")
    }

    /// Writes one output of a tick group.
    pub(super) fn project(&mut self, site: SiteIndex, choice: &Choice, output: OperatorId) -> Wire {
        let made = self.children(site, &Logical::Project { output })[0];
        let (body, distribution) = (self.body(choice.needs[0], made), self.held(choice.needs[0], made));
        let op = self.encoded.program().operator(output).op.clone();
        let id = self.push(choice.rule, op, vec![body], distribution);
        self.origin(id, output);
        Wire::Operator(id)
    }
}
