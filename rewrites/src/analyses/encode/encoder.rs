//! Builds the logical term of each operator that some output needs.

use super::structure;
use super::structure::{Crossing, TickOperators, comes_from_partitionable_scan, root_op, shared};
use crate::analyses::Constraints;
use crate::analyses::epochs::adjacent_inputs;
use crate::analyses::facts::{Facts, Graph};
use crate::analyses::lineage::Value;
use crate::language::condition::{Condition, Conditions};
use crate::language::{Head, Node};
use crate::{HopKind, Logical};
use egg::Id;
use rustc_hash::FxHashSet;
use std::collections::BTreeSet;
use std::rc::Rc;
use suki_ir::check::Vocabulary;
use suki_ir::delivery::Delivery;
use suki_ir::{Kind, LocationKind, Op, OperatorId, Order, Program, Shape, TickId, Ty};

pub(super) struct Encoder {
    pub graph: Graph,
    pub program: Rc<Program>,
    pub variables: Vec<bool>,
    /// For each operator, whether it belongs to a scope, and is therefore encoded as a source.
    pub is_inside: Vec<bool>,
    pub ticks: Vec<TickOperators>,
    pub delivery: Delivery,
    pub classes: Vec<Option<Id>>,
    pub definitions: Vec<(OperatorId, Id)>,
    pub constraints: Vec<Constraints>,
    pub conditions: Conditions,
    pub vocabulary: Vocabulary,
    /// The fields that are read of each operator's elements, if sending only these pays off.
    pub kept: Vec<Option<Rc<Value>>>,
    /// The interned element types, which many streams share.
    pub types: FxHashSet<Rc<Ty>>,
    /// The operators that must not share a class with an equal operator.
    pub distinct: FxHashSet<OperatorId>,
}

impl Encoder {
    /// Encodes `root` and its transitive inputs, and returns its class. An explicit stack keeps deep programs from overflowing the call
    /// stack.
    pub(super) fn build(&mut self, root: OperatorId) -> Id {
        let mut stack = vec![root];
        while let Some(&id) = stack.last() {
            if self.classes[id.index()].is_some() {
                stack.pop();
                continue;
            }
            let missing: Vec<OperatorId> =
                self.needs(id).into_iter().filter(|need| self.classes[need.index()].is_none()).collect();
            if missing.is_empty() {
                let class = self.term(id);
                self.seed(id, class);
                self.classes[id.index()] = Some(class);
                stack.pop();
            } else {
                stack.extend(missing);
            }
        }
        self.classes[root.index()].expect("built above")
    }

    /// Returns the operators that must be encoded before `id`.
    fn needs(&self, id: OperatorId) -> Vec<OperatorId> {
        let operator = self.program.operator(id);
        match self.crossing(id) {
            _ if self.is_inside[id.index()] => Vec::new(),
            Some(Crossing::Leaves) => {
                let parts = self.region_of(id).map_or_else(Vec::new, |tick| self.region_parts(tick));
                parts.into_iter().chain(operator.inputs.iter().copied()).collect()
            }
            // Its definition belongs to the region.
            Some(Crossing::Kept) => Vec::new(),
            Some(Crossing::Enters) | None if self.variables[id.index()] => Vec::new(),
            Some(Crossing::Enters) | None => operator.inputs.clone(),
        }
    }

    /// Builds the operators of scopes and their inputs, and returns those that every plan has at root processes.
    pub(super) fn pinned_roots(&mut self) -> BTreeSet<Id> {
        let program = self.program.clone();
        let inside: Vec<OperatorId> = program.operator_ids().filter(|id| self.is_inside[id.index()]).collect();
        let adjacent: FxHashSet<_> =
            inside.iter().flat_map(|id| adjacent_inputs(&program, &self.is_inside, *id)).collect();
        let all = inside.iter().flat_map(|id| program.operator(*id).inputs.iter().chain([id]));
        let built = all.map(|id| (id, self.build(*id)));
        built.filter(|(id, _)| !adjacent.contains(id)).map(|(_, class)| class).collect()
    }

    fn crossing(&self, id: OperatorId) -> Option<Crossing> {
        structure::crossing(&self.program, &self.graph.analysis.streams, id)
    }

    fn region_of(&self, output: OperatorId) -> Option<TickId> {
        self.ticks.iter().position(|tick| tick.outputs.contains(&output)).map(TickId::new)
    }

    /// Returns the inputs of a tick's entries, and the bodies of its deferred values.
    fn region_parts(&self, tick: TickId) -> Vec<OperatorId> {
        let operators = &self.ticks[tick.index()];
        let all = operators.batches.iter().chain(&operators.deferred);
        all.map(|id| self.program.operator(*id).inputs[0]).collect()
    }

    pub(super) fn class(&self, id: OperatorId) -> Id {
        self.classes[id.index()].expect("needed operators are built first")
    }

    pub(super) fn add(&mut self, logical: Logical, children: Vec<Id>) -> Id {
        let head = Head::Logical(self.graph.analysis.payloads.intern_logical(logical));
        self.graph.add(Node { head, children: children.into() })
    }

    /// Adds the node of an operator that may be [distinct](Self::distinct).
    fn add_for(&mut self, id: OperatorId, logical: Logical, children: Vec<Id>) -> Id {
        let head = self.graph.analysis.payloads.intern_logical(logical);
        let head = Head::Logical(if self.distinct.contains(&id) { head.only_for(id) } else { head });
        self.graph.add(Node { head, children: children.into() })
    }

    fn term(&mut self, id: OperatorId) -> Id {
        let program = self.program.clone();
        let operator = program.operator(id);
        if self.variables[id.index()] {
            return self.add(Logical::Variable { origin: id }, Vec::new());
        }
        let mut op = root_op(&program, &operator.op);
        if self.is_inside[id.index()] {
            for closure in op.closures_mut() {
                if let Some((bare, _)) = closure.without_origin() {
                    *closure = bare;
                }
            }
            return self.add(Logical::Source { origin: id, op }, Vec::new());
        }
        if let Some(kind) = HopKind::of(&op) {
            return self.hop(id, kind);
        }
        let in_group = self.graph.analysis.streams[id.index()].group().is_some();
        let inputs = |encoder: &Self| operator.inputs.iter().map(|input| encoder.class(*input)).collect::<Vec<Id>>();
        match self.crossing(id) {
            Some(Crossing::Kept) => return self.add(Logical::Deferred { defer: id }, Vec::new()),
            Some(Crossing::Enters) => return self.add(Logical::Argument { batch: id }, inputs(self)),
            Some(Crossing::Leaves) => return self.project(id, self.class(operator.inputs[0])),
            None => {}
        }
        let inputs = inputs(self);
        match op.kind() {
            Kind::Move => inputs[0],
            Kind::Effect => self.add(Logical::Effect { origin: id, op }, inputs),
            _ if in_group => self.add_for(id, Logical::InTick(op), inputs),
            Kind::Source => self.add(Logical::Source { origin: id, op }, inputs),
            Kind::Sink => {
                // A sink reads the replies of cluster members in their order. Unless a partitionable scan computes them, spreading them
                // would only lengthen the search.
                let from = self.program.location(self.graph.analysis.streams[operator.inputs[0].index()].at);
                let is_whole = from.kind != LocationKind::Process
                    && !comes_from_partitionable_scan(&self.graph.analysis, operator.inputs[0]);
                let seen = self.program.shows_order(&op) || is_whole;
                let inputs = if seen { inputs } else { self.all_forgotten(&operator.inputs) };
                self.add(Logical::Sink { origin: id, op }, inputs)
            }
            Kind::Stateless if op == Op::Union => self.union(&operator.inputs),
            Kind::Stateless => self.add(Logical::Stateless(vec![op]), inputs),
            Kind::Keyed => {
                let children = self.all_forgotten(&operator.inputs);
                self.add_for(id, Logical::Keyed(op), children)
            }
            Kind::Ordered => self.ordered(id, op, inputs),
            Kind::Aggregate => self.add_for(id, Logical::Whole(op), inputs),
            // No rule implements these outside a tick, so no plan contains such a node.
            Kind::Hop | Kind::Boundary | Kind::InTick => self.add(Logical::InTick(op), inputs),
        }
    }

    /// Encodes an operator that has one state for all of its input.
    fn ordered(&mut self, id: OperatorId, op: Op, inputs: Vec<Id>) -> Id {
        let keyed = self.keyed(id);
        match op {
            Op::ArrivalOrder => self.add(Logical::ArrivalOrder { origin: id, keyed }, inputs),
            Op::Scan { .. } => self.add_for(id, Logical::Scan { op, keyed }, inputs),
            Op::Deal { .. } => self.add(Logical::Deal { origin: id, op }, inputs),
            // The remaining operators ignore the order of their inputs.
            _ => {
                let children = self.all_forgotten(&self.program.operator(id).inputs.clone());
                self.add_for(id, Logical::Whole(op), children)
            }
        }
    }

    fn keyed(&self, id: OperatorId) -> bool {
        self.graph.analysis.streams[id.index()].shape == Shape::Keyed
    }

    fn hop(&mut self, id: OperatorId, kind: HopKind) -> Id {
        let operator = self.program.operator(id);
        let input = operator.inputs[0];
        let from = self.program.root_of(self.graph.analysis.streams[input.index()].at);
        let to = operator.op.target().map_or(from, |to| self.program.root_of(to));
        // The order of a member counts only where some state depends on it.
        let is_process = self.program.location(from).kind == LocationKind::Process;
        let is_read = self.delivery.by_sender[id.index()] && self.conditions.hold(Condition::SenderOrder);
        let child = if is_process || is_read { self.class(input) } else { self.forgotten(input) };
        self.add(Logical::Hop { kind, from, to }, vec![child])
    }

    /// Returns the class of `input` without its order, for a reader that ignores order. That includes the reader of a watermark, which uses
    /// only the running maximum.
    pub(super) fn forgotten(&mut self, input: OperatorId) -> Id {
        let class = self.class(input);
        match self.graph.analysis.streams[input.index()].order {
            Order::None => class,
            Order::PerKey | Order::Total => self.add(Logical::Forget, vec![class]),
        }
    }

    pub(super) fn all_forgotten(&mut self, inputs: &[OperatorId]) -> Vec<Id> {
        inputs.iter().map(|input| self.forgotten(*input)).collect()
    }

    fn project(&mut self, id: OperatorId, body: Id) -> Id {
        let Some(tick) = self.region_of(id) else { unreachable!("checked programs leave only ticks that they are in") };
        let children = self.region_parts(tick).into_iter().map(|part| self.class(part)).collect::<Vec<_>>();
        let TickOperators { batches, deferred, .. } = self.ticks[tick.index()].clone();
        let mut parts = Vec::new();
        for (batch, stream) in batches.iter().zip(&children) {
            parts.push(self.add(Logical::Trigger { batch: *batch }, vec![*stream]));
        }
        // A deferred value is defined by its operator over its input, a body like any other.
        for (defer, body) in deferred.iter().zip(&children[batches.len()..]) {
            let op = self.program.operator(*defer).op.clone();
            parts.push(self.add(Logical::InTick(op), vec![*body]));
        }
        let region = self.add(Logical::Region { tick, batches, deferred }, parts);
        self.add(Logical::Project { output: id }, vec![body, region])
    }

    /// Adds the inferred and the declared facts of an operator's stream to its class.
    fn seed(&mut self, id: OperatorId, class: Id) {
        let Facts::Logical(mut facts) = self.graph[class].data.clone() else { return };
        let stream = &self.graph.analysis.streams[id.index()];
        facts.order = facts.order.max(stream.order);
        facts.stays |= match stream.shape {
            Shape::Lattice | Shape::RunningSingleton | Shape::RunningOptional | Shape::RunningKeyed => true,
            Shape::Collection | Shape::Keyed | Shape::Singleton | Shape::Optional => false,
        };
        if *facts.element != stream.element {
            facts.element = shared(&mut self.types, facts.element.merged(&stream.element));
        }
        facts.inferred = facts.element.clone();
        facts.constraints = facts.constraints.and(self.constraints[id.index()]);
        if facts.kept.is_none() {
            facts.kept.clone_from(&self.kept[id.index()]);
        }
        self.declared(id, &mut facts);
        if self.graph[class].data != Facts::Logical(facts.clone()) {
            self.graph.set_analysis_data(class, Facts::Logical(facts));
        }
    }

    /// Builds the definition of every encoded variable, including the variables that these definitions reach.
    pub(super) fn define_variables(&mut self) {
        let variables: Vec<OperatorId> = self.program.operator_ids().filter(|id| self.variables[id.index()]).collect();
        let mut defined: FxHashSet<OperatorId> = self.definitions.iter().map(|(variable, _)| *variable).collect();
        loop {
            let reached = |id: &&OperatorId| self.classes[id.index()].is_some() && !defined.contains(*id);
            let open: Vec<OperatorId> = variables.iter().filter(reached).copied().collect();
            if open.is_empty() {
                break;
            }
            for id in open {
                let Some(kind) = HopKind::of(&self.program.operator(id).op) else { unreachable!("only hops are cut") };
                self.build(self.program.operator(id).inputs[0]);
                let definition = self.hop(id, kind);
                self.definitions.push((id, definition));
                self.share_facts(id, definition);
                defined.insert(id);
            }
        }
        self.definitions.sort();
    }

    /// Gives a definition the type and the declared facts of its variable. Other facts of the definition need not hold for the variable.
    fn share_facts(&mut self, id: OperatorId, definition: Id) {
        self.seed(id, definition);
        if !self.conditions.hold(Condition::InductiveFacts) {
            let variable = self.class(id);
            let (mut own, of) = (self.graph[variable].data.clone(), self.graph[definition].data.stream().clone());
            if let Facts::Logical(own) = &mut own {
                own.dependencies.extend(of.dependencies);
            }
            self.graph.set_analysis_data(variable, own);
        }
    }
}
