//! Writes the certificate of a plan.
//!
//! The first node of each logical class represents it in terms. For each node that the plan uses, a breadth-first search of the
//! derived equalities finds a path to that representative. The certificate lists only the rule instances on these paths.

use crate::analyses::combiner::Rewriting;
use crate::analyses::space::{Selection, SiteIndex, Space};
use crate::analyses::{Encoded, combiner, ticks, variables};
use crate::decode::Decoded;
use crate::language::{Derived, Head, Implementation, Node, Side};
use crate::rules::algebra::{forget_before_hop, forget_early};
use crate::{Certificate, FORMAT_VERSION, HopKind, Instance, Logical, Term};
use egg::{Id, Language};
use rustc_hash::{FxHashMap, FxHashSet};
use smallvec::SmallVec;
use std::collections::VecDeque;
use suki_ir::{LocationKind, OperatorId};

/// Returns the certificate of a decoded selection. `derivations` is the log of the equalities that saturation derived.
pub fn certify(
    encoded: &Encoded,
    derivations: &[(&'static str, Derived)],
    space: &Space,
    selection: &Selection,
    decoded: &Decoded,
) -> Certificate {
    let mut writer = Writer::of(encoded, derivations);
    let rewriting = encoded.rewriting_of(space, selection);
    rewriting.iter().for_each(|rewriting| writer.substitute(rewriting));
    let is_rewritten =
        |site: SiteIndex| rewriting.iter().any(|it| it.operators.contains_key(&space.sites[site].stream));
    for site in selection.sites().filter(|site| !is_rewritten(*site)) {
        let Some(choice) = selection.at(space, site) else { continue };
        let head = match &choice.means {
            Implementation::Execute(id) | Implementation::Enter(id) => {
                // The stream that triggers a tick is also read inside it, as an argument.
                if let Logical::Trigger { batch } = encoded.graph.analysis.payloads.logical(*id) {
                    writer.justify_argument(*batch, space.sites[choice.needs[0]].stream);
                }
                Head::Logical(*id)
            }
            Implementation::Move | Implementation::Widen | Implementation::Refer(_) => continue,
        };
        let barrier = encoded
            .barriers
            .shared_scan(encoded.view(), space.sites[site].stream)
            .filter(|_| choice.rule == crate::analyses::barrier::NAME);
        barrier.iter().flat_map(|scan| &scan.derived_union).for_each(|union| writer.justify(union));
        for node in writer.nodes(space.sites[site].stream, head) {
            writer.justify(&node);
        }
    }
    writer.justify_orders(space, selection);
    writer.justify_program();
    let source = rewriting.as_ref().map_or(encoded, |it| &it.encoded);
    let is_variable = variables(source.program(), source.streams());
    let variables = source.program().operator_ids().filter(|id| is_variable[id.index()]).collect();
    let (terms, instances) = writer.sliced();
    let mut certificate = Certificate {
        version: FORMAT_VERSION,
        terms,
        instances,
        variables,
        origins: decoded.origins.clone(),
        placements: decoded.placements.clone(),
    };
    rewriting.iter().for_each(|it| combiner::certify(&mut certificate, encoded.program(), &it.combiners));
    certificate
}

struct Writer<'a> {
    encoded: &'a Encoded,
    /// All equalities that merged two classes.
    derivations: &'a [(&'static str, Derived)],
    /// For each node with canonical children, the equalities that have it as a side.
    sides: FxHashMap<Node, SmallVec<[usize; 2]>>,
    /// The first node of each class, which represents it in terms.
    first: FxHashMap<Id, Node>,
    /// For each node, the next equality on the path to the first node of its class, and the other side of that equality.
    /// It covers only classes in which some node has been justified.
    steps: FxHashMap<Node, (usize, Node)>,
    /// The term that represents each class, once it is written.
    classes: FxHashMap<Id, u32>,
    terms: Vec<Term>,
    index: FxHashMap<Term, u32>,
    instances: Vec<Instance>,
    seen: FxHashSet<Instance>,
    justified: FxHashSet<Node>,
}

impl<'a> Writer<'a> {
    fn of(encoded: &'a Encoded, derivations: &'a [(&'static str, Derived)]) -> Self {
        let mut first = FxHashMap::default();
        for (position, node) in encoded.graph.nodes().iter().enumerate() {
            if matches!(node.head, Head::Logical(_)) {
                first.entry(encoded.graph.find(Id::from(position))).or_insert_with(|| node.clone());
            }
        }
        let mut writer = Self {
            encoded,
            derivations,
            sides: FxHashMap::default(),
            first,
            steps: FxHashMap::default(),
            classes: FxHashMap::default(),
            terms: Vec::new(),
            index: FxHashMap::default(),
            instances: Vec::new(),
            seen: FxHashSet::default(),
            justified: FxHashSet::default(),
        };
        for (number, (_, derived)) in derivations.iter().enumerate() {
            for side in [&derived.left, &derived.right] {
                let node = writer.canonical(&side.outer);
                writer.sides.entry(node).or_default().push(number);
            }
        }
        writer
    }

    /// Uses the terms of the source with combiners for the operators that merge partial results, and for all ticks.
    fn substitute(&mut self, Rewriting { encoded: rewritten, combiners, .. }: &Rewriting) {
        let (encoded, mut other) = (self.encoded, Writer::of(rewritten, &[]));
        let merging = combiners.iter().flat_map(|it| it.merging()).map(|id| encoded.class(id).zip(rewritten.class(id)));
        let region = |of: &Encoded, number: usize| {
            let is_it =
                |node: &Node| matches!(of.logical(node), Some(Logical::Region { tick, .. }) if tick.index() == number);
            of.graph.nodes().iter().position(is_it).map(|position| of.graph.find(position.into()))
        };
        let regions = (0..encoded.program().ticks.len()).map(|tick| region(encoded, tick).zip(region(rewritten, tick)));
        self.classes = merging.chain(regions).flatten().map(|(own, theirs)| (own, other.class(theirs))).collect();
        (self.terms, self.index) = (other.terms, other.index);
    }

    /// Returns the instances, and only the terms that they refer to.
    fn sliced(self) -> (Vec<Term>, Vec<Instance>) {
        let mut kept = vec![false; self.terms.len()];
        for instance in &self.instances {
            kept[instance.left as usize] = true;
            kept[instance.right as usize] = true;
        }
        // Children come before parents.
        for index in (0..self.terms.len()).rev() {
            if kept[index] {
                self.terms[index].children.iter().for_each(|child| kept[*child as usize] = true);
            }
        }
        let mut place = vec![0; self.terms.len()];
        let mut terms = Vec::new();
        for (index, term) in self.terms.into_iter().enumerate().filter(|(index, _)| kept[*index]) {
            place[index] = terms.len() as u32;
            let children = term.children.iter().map(|child| place[*child as usize]).collect();
            terms.push(Term { head: term.head, children });
        }
        let moved = |instance: Instance| Instance {
            left: place[instance.left as usize],
            right: place[instance.right as usize],
            ..instance
        };
        (terms, self.instances.into_iter().map(moved).collect())
    }

    fn canonical(&self, node: &Node) -> Node {
        node.clone().map_children(|child| self.encoded.graph.find(child))
    }

    /// Returns the nodes of a class that have the given head.
    fn nodes(&self, class: Id, head: Head) -> Vec<Node> {
        self.encoded.graph[class].nodes.iter().filter(|node| node.head == head).cloned().collect()
    }

    /// Adds the instances by which `node` is equal to the first of its class.
    fn justify(&mut self, node: &Node) {
        let node = self.canonical(node);
        if !self.justified.insert(node.clone()) {
            return;
        }
        self.spell_out(&node);
        let Some((number, next)) = self.step(&node) else { return };
        let (rule, derived) = &self.derivations[number];
        let left = self.side(&derived.left);
        let right = self.side(&derived.right);
        self.instance(rule, left, right);
        self.justify(&next);
        for inner in derived.left.below().into_iter().chain(derived.right.below()) {
            self.justify(inner);
        }
    }

    /// Justifies the nodes of the source itself, which may express one stream in several ways that the rules found equal.
    fn justify_program(&mut self) {
        for node in &self.encoded.graph.nodes()[..self.encoded.written] {
            let node = self.canonical(node);
            if self.sides.contains_key(&node) {
                self.justify(&node);
            }
        }
    }

    /// Returns the next equality from `node` towards the first node of its class, with its other side, or `None` for the first node.
    fn step(&mut self, node: &Node) -> Option<(usize, Node)> {
        if !self.sides.contains_key(node) {
            return None;
        }
        let class = self.encoded.graph.lookup(node.clone()).expect("nodes of the log are in the graph");
        let first = self.canonical(&self.first[&class]);
        if *node != first && !self.steps.contains_key(node) {
            let mut reached = VecDeque::from([first.clone()]);
            while let Some(near) = reached.pop_front() {
                for number in self.sides.get(&near).cloned().unwrap_or_default() {
                    let (_, derived) = &self.derivations[number];
                    for side in [&derived.left, &derived.right] {
                        let far = self.canonical(&side.outer);
                        if far != first && !self.steps.contains_key(&far) {
                            self.steps.insert(far.clone(), (number, near.clone()));
                            reached.push_back(far);
                        }
                    }
                }
            }
        }
        self.steps.get(node).cloned()
    }

    fn justify_argument(&mut self, batch: OperatorId, stream: Id) {
        let Some(class) = ticks::argument(self.encoded, batch, stream) else { return };
        let is_meant = |node: &&Node| {
            self.encoded.logical(node) == Some(&Logical::Argument { batch })
                && self.encoded.graph.find(node.children[0]) == self.encoded.graph.find(stream)
        };
        let node = self.encoded.graph[class].nodes.iter().find(is_meant).cloned();
        node.iter().for_each(|node| self.justify(node));
    }

    /// Adds the instances that equate a fused chain of stateless operators with the single operators that a plan contains.
    fn spell_out(&mut self, node: &Node) {
        let Some(Logical::Stateless(stages)) = self.encoded.logical(node) else { return };
        let stages = stages.clone();
        let input = self.class(node.children[0]);
        for length in 2..=stages.len() {
            let head = |stages: &[suki_ir::Op]| Logical::Stateless(stages.to_vec());
            let inner = self.term(head(&stages[..length - 1]), vec![input]);
            let left = self.term(head(&stages[length - 1..length]), vec![inner]);
            let right = self.term(head(&stages[..length]), vec![input]);
            self.instance(crate::rules::algebra::fuse_stateless::RULE.name, left, right);
        }
    }

    /// Adds the instances that move a `forget` across stateless operators or a `send`. The e-graph may discard an order before
    /// these operators, whereas the plan still has it after them.
    fn justify_orders(&mut self, space: &Space, selection: &Selection) {
        // For each site, the term of its stream with the discarded order, or `None` if no order was discarded.
        let mut ordered: FxHashMap<SiteIndex, Option<u32>> = FxHashMap::default();
        for site in selection.sites() {
            let mut stack = vec![site];
            while let Some(&site) = stack.last() {
                let choice = selection.at(space, site).filter(|_| !ordered.contains_key(&site));
                let before = choice.and_then(|choice| choice.strong_needs().first().copied());
                let head = choice.and_then(|choice| match &choice.means {
                    Implementation::Execute(id) | Implementation::Enter(id) => {
                        Some(self.encoded.graph.analysis.payloads.logical(*id).clone())
                    }
                    // An exchange or a widening leaves the logical stream unchanged.
                    Implementation::Move | Implementation::Widen => Some(Logical::Stateless(Vec::new())),
                    Implementation::Refer(_) => None,
                });
                let found = match (head, before) {
                    (Some(Logical::Forget), Some(before)) => Some(self.class(space.sites[before].stream)),
                    (Some(head), Some(before)) if self.keeps_order(&head) => match ordered.get(&before) {
                        Some(input) => input.map(|input| self.ordered(&head, input)),
                        // A stream on a cycle has no order.
                        None if stack.contains(&before) => None,
                        None => {
                            stack.push(before);
                            continue;
                        }
                    },
                    _ => None,
                };
                ordered.entry(site).or_insert(found);
                stack.pop();
            }
        }
    }

    /// Returns whether a rule lets an order be forgotten on either side of the operator.
    fn keeps_order(&self, head: &Logical) -> bool {
        match head {
            Logical::Hop { kind: HopKind::Send, from, .. } => {
                self.encoded.program().location(*from).kind == LocationKind::Process
            }
            other => matches!(other, Logical::Stateless(_)),
        }
    }

    /// Returns the term that applies `head` to the ordered `input`, and adds the instances that move `forget` across it.
    fn ordered(&mut self, head: &Logical, input: u32) -> u32 {
        let (rule, heads) = match head {
            Logical::Stateless(stages) => {
                (forget_early::RULE.name, stages.iter().map(|stage| Logical::Stateless(vec![stage.clone()])).collect())
            }
            hop => (forget_before_hop::RULE.name, vec![hop.clone()]),
        };
        heads.into_iter().fold(input, |input, head| {
            let made = self.term(head.clone(), vec![input]);
            let forgotten = self.term(Logical::Forget, vec![input]);
            let (left, right) = (self.term(Logical::Forget, vec![made]), self.term(head, vec![forgotten]));
            self.instance(rule, left, right);
            made
        })
    }

    fn instance(&mut self, rule: &str, left: u32, right: u32) {
        let instance = Instance { rule: rule.to_string(), left, right };
        if left != right && self.seen.insert(instance.clone()) {
            self.instances.push(instance);
        }
    }

    fn side(&mut self, side: &Side) -> u32 {
        let inner = |index| side.inner.get(index).and_then(Option::as_ref);
        let children = side.outer.children.iter().enumerate();
        let children = children.map(|(index, child)| match inner(index) {
            Some(inner) => self.side(inner),
            None => self.class(*child),
        });
        let children = children.collect();
        self.term(self.logical(&side.outer), children)
    }

    fn logical(&self, node: &Node) -> Logical {
        self.encoded.logical(node).expect("the algebra derives nodes of sort D").clone()
    }

    /// Returns the term that represents a class. It is that of the first node, whose children are older, so the term is finite.
    fn class(&mut self, class: Id) -> u32 {
        let root = self.encoded.graph.find(class);
        let mut stack = vec![root];
        while let Some(class) = stack.last().copied() {
            if !self.classes.contains_key(&class) {
                let node = self.canonical(&self.first[&class]);
                let children = node.children.iter().map(|child| self.classes.get(child).copied());
                let Some(children) = children.collect() else {
                    stack.extend(&node.children);
                    continue;
                };
                let term = self.term(self.logical(&node), children);
                self.classes.insert(class, term);
            }
            stack.pop();
        }
        self.classes[&root]
    }

    fn term(&mut self, head: Logical, children: Vec<u32>) -> u32 {
        let term = Term { head, children };
        if let Some(index) = self.index.get(&term) {
            return *index;
        }
        let index = u32::try_from(self.terms.len()).expect("limits keep term tables below 2^32");
        self.index.insert(term.clone(), index);
        self.terms.push(term);
        index
    }
}
