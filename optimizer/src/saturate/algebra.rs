//! The first phase of saturation, which closes the logical classes under the algebraic rules.

use super::Driver;
use crate::limits::{ALGEBRA_GROWTH_MAX, ALGEBRA_NODES_MIN, ALGEBRA_WORK_MAX};
use crate::stop::Stop;
use egg::Id;
use suki_rewrites::Logical;
use suki_rewrites::analyses::facts::Graph;
use suki_rewrites::language::Derived;
use suki_rewrites::rules::{Apply, Rule};

/// The classes to visit: those that are new or changed, and their parents.
#[derive(Default)]
struct WorkList {
    /// A stack, because the children of the newest class are probably still in the cache.
    queue: Vec<Id>,
    /// For each class ID, true if the class is in `queue`.
    is_queued: Vec<bool>,
}

impl WorkList {
    /// Adds the classes that have changed since the last call, and their parents. The earliest change ends up on top.
    fn push_changed(&mut self, graph: &mut Graph) {
        self.is_queued.resize(graph.nodes().len(), false);
        while let Some(class) = graph.analysis.learnt.pop() {
            let class = graph.find(class);
            self.push(class);
            for parent in graph[class].parents() {
                self.push(graph.find(parent));
            }
        }
    }

    fn push(&mut self, class: Id) {
        if !std::mem::replace(&mut self.is_queued[usize::from(class)], true) {
            self.queue.push(class);
        }
    }

    fn next(&mut self, graph: &Graph) -> Option<Id> {
        let class = self.queue.pop()?;
        self.is_queued[usize::from(class)] = false;
        Some(graph.find(class))
    }
}

impl Driver<'_> {
    /// Closes the logical classes under the algebraic rules.
    ///
    /// A class is visited as soon as it is new, or it or one of its children has changed. Congruence is restored only when the
    /// work list is empty, because a rebuild visits every class. The classes that it changes are queued again.
    ///
    /// The rules are designed to terminate, but termination does not depend on that: both the number of nodes and the work are limited.
    pub(super) fn algebra(&mut self) {
        let program = self.encoded.graph.nodes().len();
        let nodes_max = ALGEBRA_NODES_MIN.max(program * ALGEBRA_GROWTH_MAX).min(self.nodes_max / 2);
        let mut pending = WorkList::default();
        pending.push_changed(&mut self.encoded.graph);
        while !pending.queue.is_empty() {
            self.work += self.encoded.graph.number_of_classes();
            while let Some(class) = pending.next(&self.encoded.graph) {
                self.rewrite(class, nodes_max);
                pending.push_changed(&mut self.encoded.graph);
            }
            self.encoded.graph.rebuild();
            pending.push_changed(&mut self.encoded.graph);
            if self.stop != Stop::Saturated {
                return;
            }
        }
    }

    /// Applies every algebraic rule to every node of one class, unless a limit is reached.
    fn rewrite(&mut self, class: Id, nodes_max: usize) {
        for node in self.encoded.graph[class].nodes.clone() {
            let is_full = self.encoded.graph.nodes().len() > nodes_max;
            if is_full || self.work > ALGEBRA_WORK_MAX {
                self.stop = if is_full { Stop::Nodes } else { Stop::Work };
                self.cut_short.insert(class);
                return;
            }
            let Some(sort) = self.encoded.logical(&node).map(Logical::sort) else { continue };
            for rule in self.armed.by([sort].into_iter().collect()).iter() {
                let Apply::Algebra(apply) = rule.apply else { continue };
                let derived = apply(&mut self.encoded, &node);
                self.work += 1 + derived.len();
                derived.into_iter().for_each(|derived| self.add_equality(rule, derived));
            }
        }
    }

    fn add_equality(&mut self, rule: &Rule, derived: Derived) {
        if !self.encoded.may_rewrite(&derived) {
            return;
        }
        let graph = &mut self.encoded.graph;
        // One side is the matched node. A rule that applies from right to left has created the left side.
        let [left, right] = [&derived.left, &derived.right].map(|side| graph.add(side.outer.clone()));
        if graph.union(left, right) {
            self.derivations.push((rule.name, derived));
        }
    }
}
