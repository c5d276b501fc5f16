//! The located classes: each demand adds one, and the placement rules add its implementations.

use super::Driver;
use crate::stop::Stop;
use egg::Id;
use smallvec::{SmallVec, smallvec};
use suki_rewrites::analyses::space::Site;
use suki_rewrites::language::{Head, Implementation, Need, Node};
use suki_rewrites::rules::Apply;
use suki_rewrites::{Distribution, Encoded, Logical, Role, Sorts, admissible};

/// The reason why a located class is on the work list.
#[derive(Clone, Copy, Debug)]
pub(super) enum Trigger {
    /// It is new.
    New,
    /// Its stream has been demanded by another key, which could also serve a demand without a key.
    NewKey,
}

/// Returns the node that specifies a located class.
fn specification(need: Need) -> Node {
    Node { head: Head::At(need.place), children: smallvec![need.stream] }
}

/// Returns the class of a site.
pub(crate) fn located_class(encoded: &Encoded, site: &Site) -> Option<Id> {
    encoded.graph.lookup(specification(encoded.need(site.place.role, site.place.distribution.clone(), site.stream)))
}

impl Driver<'_> {
    /// Applies the placement rules to all demands, beginning with the outputs. Returns the located classes of the outputs.
    pub(super) fn placement(&mut self) -> Vec<Id> {
        let sinks = self.encoded.sinks.clone();
        let roots = sinks.into_iter().filter_map(|sink| {
            let stream = self.encoded.graph.find(sink);
            let root = Role::Root(self.destination(stream));
            self.demand(self.encoded.need(root, Distribution::One, stream), None)
        });
        let roots: Vec<Id> = roots.collect();
        while let Some((class, need, trigger)) = self.queue.pop() {
            self.implement(class, need, trigger);
        }
        self.encoded.graph.rebuild();
        self.encoded.graph.analysis.learnt = Vec::new();
        roots
    }

    /// Returns the clients of an output, or the location of an effect whose results are not read.
    fn destination(&self, stream: Id) -> suki_ir::LocationId {
        let clients = self.encoded.graph[stream].nodes.iter().find_map(|node| match self.encoded.logical(node) {
            Some(Logical::Sink { op: suki_ir::Op::Output { to, .. }, .. }) => Some(*to),
            _ => None,
        });
        clients.unwrap_or_else(|| self.encoded.graph[stream].data.stream().domain)
    }

    /// Returns the located class of a demand, or `None` if the stream cannot be there.
    ///
    /// `widened` is the class that makes the demand, if it has the same stream without a key.
    fn demand(&mut self, need: Need, widened: Option<Id>) -> Option<Id> {
        let need = Need { stream: self.encoded.graph.find(need.stream), ..need };
        let known = self.encoded.graph.lookup(specification(need));
        if known.is_some() || self.inadmissible.contains(&need) {
            return known;
        }
        let demand = self.encoded.demand(need);
        if !admissible(&self.encoded, &demand) || self.shared.is_useless(&self.encoded, &demand) {
            self.inadmissible.insert(need);
            return None;
        }
        // At the limit, streams are still placed at root processes, so that there is a plan.
        if self.encoded.graph.nodes().len() > self.nodes_max && !matches!(demand.place.role, Role::Root(_)) {
            self.stop = Stop::Nodes;
            self.cut_short.insert(demand.stream);
            return None;
        }
        let class = self.encoded.graph.add(specification(need));
        self.queue.push((class, need, Trigger::New));
        if self.encoded.ask(&demand) {
            let any = self.encoded.need(demand.place.role, Distribution::Any, demand.stream);
            let other = self.encoded.graph.lookup(specification(any)).filter(|other| Some(*other) != widened);
            self.queue.extend(other.map(|other| (other, any, Trigger::NewKey)));
        }
        Some(class)
    }

    /// Unites a located class with each implementation that a rule offers.
    fn implement(&mut self, class: Id, need: Need, trigger: Trigger) {
        let demand = self.encoded.demand(need);
        let sorts = match trigger {
            Trigger::New => self.sorts(demand.stream),
            // The rules for particular operators do not depend on the keys of other demands.
            Trigger::NewKey => Sorts::default(),
        };
        for rule in self.armed.by(sorts).iter() {
            let Apply::Placement(apply) = rule.apply else { continue };
            for offer in apply(&self.encoded, &demand) {
                let widened = (offer.means == Implementation::Widen).then_some(class);
                let needs = offer.needs.iter().map(|need| self.demand(*need, widened));
                let Some(needs) = needs.collect::<Option<SmallVec<[Id; 2]>>>() else { continue };
                self.encoded.implement(class, offer.node(&demand, needs), rule.name);
            }
        }
    }

    /// Returns the kinds of the operators that yield a stream.
    fn sorts(&self, stream: Id) -> Sorts {
        let nodes = &self.encoded.graph[stream].nodes;
        nodes.iter().filter_map(|node| self.encoded.logical(node).map(Logical::sort)).collect()
    }
}
