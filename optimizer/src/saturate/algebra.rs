//! The logical part: D closed under the algebraic rules, wave by wave.

use super::Driver;
use crate::limits::{ALGEBRA_GROWTH_MAX, ALGEBRA_NODES_MIN, ALGEBRA_WORK_MAX};
use crate::stop::Stop;
use egg::Id;
use suki_rewrites::Logical;
use suki_rewrites::analyses::facts::Graph;
use suki_rewrites::language::Derived;
use suki_rewrites::rules::{Apply, Rule};

/// The classes that are to be looked at: those that are new or changed, and all who read them.
#[derive(Default)]
struct Due {
    /// The latest on top: what it is made of is near.
    queue: Vec<Id>,
    /// By the number of a class.
    waits: Vec<bool>,
}

impl Due {
    /// Adds what the e-graph has learnt since, the first of it on top.
    fn learn(&mut self, graph: &mut Graph) {
        self.waits.resize(graph.nodes().len(), false);
        while let Some(class) = graph.analysis.learnt.pop() {
            let class = graph.find(class);
            self.push(class);
            for parent in graph[class].parents() {
                self.push(graph.find(parent));
            }
        }
    }

    fn push(&mut self, class: Id) {
        if !std::mem::replace(&mut self.waits[usize::from(class)], true) {
            self.queue.push(class);
        }
    }

    fn next(&mut self, graph: &Graph) -> Option<Id> {
        let class = self.queue.pop()?;
        self.waits[usize::from(class)] = false;
        Some(graph.find(class))
    }
}

impl Driver<'_> {
    /// Closes D under the algebraic rules. A class is looked at when it is new, or when it or one of its children has
    /// changed: at once, while what it is made of is near. Congruence is restored when nothing is left, since that looks at
    /// every class; what that changes is due again.
    ///
    /// Rules are made to come to an end. That it comes to one does not rest on them: there are limits to what the algebra
    /// may make of a program, and to how often it may look at what it has.
    pub(super) fn algebra(&mut self) {
        let program = self.encoded.graph.nodes().len();
        let nodes_max = ALGEBRA_NODES_MIN.max(program * ALGEBRA_GROWTH_MAX).min(self.nodes_max / 2);
        let mut due = Due::default();
        due.learn(&mut self.encoded.graph);
        while !due.queue.is_empty() {
            self.work += self.encoded.graph.number_of_classes();
            while let Some(class) = due.next(&self.encoded.graph) {
                self.rewrite(class, nodes_max);
                due.learn(&mut self.encoded.graph);
            }
            self.encoded.graph.rebuild();
            due.learn(&mut self.encoded.graph);
            if self.stop != Stop::Saturated {
                return;
            }
        }
    }

    /// Applies every algebraic rule to every node of one class, as long as there is room.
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
                derived.into_iter().for_each(|derived| self.learn(rule, derived));
            }
        }
    }

    fn learn(&mut self, rule: &Rule, derived: Derived) {
        if !self.encoded.may_rewrite(&derived) {
            return;
        }
        let graph = &mut self.encoded.graph;
        // One side is the matched node. A rule that runs from right to left has made the left one.
        let [left, right] = [&derived.left, &derived.right].map(|side| graph.add(side.outer.clone()));
        if graph.union(left, right) {
            self.derivations.push((rule.name, derived));
        }
    }
}
