//! The operators of a plan at their places, before there are channels between them.

use super::{Choice, Space, Step, keys};
use crate::Key;
use crate::analyses::combiner;
use crate::analyses::combiner::Merge;
use std::collections::BTreeSet;
use suki_ir::combiner::{LIFT, REKEY};
use suki_ir::{LocationId, Op, Operator, OperatorId, Order, Shape, Stream, Ty};

/// The root process of a location, or the partitions of its helper.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Place {
    pub domain: LocationId,
    pub is_split: bool,
}

/// An input of a node.
#[derive(Clone, Copy)]
pub(crate) struct Edge {
    /// The position of the node that yields it.
    pub from: usize,
    /// The crossable `send` that the source has on this edge.
    pub hop: Option<OperatorId>,
}

/// An operator of the plan, other than a new channel.
#[derive(Clone)]
pub(crate) struct Node {
    /// The step that decides its place.
    pub step: Step,
    /// The operator, without inputs.
    pub operator: Operator,
    pub inputs: Vec<Edge>,
    /// The place at which it reads its inputs.
    pub place: Place,
    /// The place of its result.
    pub result: Place,
    /// The shape and type of its result.
    pub stream: Stream,
    pub is_early: bool,
    /// True if its stream consists of partial results.
    pub is_partial: bool,
    /// True if it is a `write_to` whose rows the partitions encode.
    pub is_formatted: bool,
    pub can_send: bool,
    pub spreading_key: Option<Key>,
}

/// The nodes of one choice. An operator of the source has its own index as its position.
pub(crate) struct Graph {
    nodes: Vec<Node>,
    /// The positions of the nodes in the plan, each after those that it reads within one epoch.
    order: Vec<usize>,
}

impl std::ops::Index<usize> for Graph {
    type Output = Node;

    fn index(&self, position: usize) -> &Node {
        &self.nodes[position]
    }
}

impl Space<'_> {
    /// Returns the place at which a step reads its inputs.
    pub(crate) fn place(&self, choice: &Choice, step: Step) -> Place {
        let reader = self.crossed_by(step).filter(|_| choice.early.contains(&step)).unwrap_or(step.id);
        let domain = self.streams[self.source.operator(reader).inputs.first().unwrap_or(&reader).index()].at;
        Place { domain, is_split: choice.split.contains(&step) && choice.helpers.contains(&domain) }
    }

    fn node(&self, choice: &Choice, step: Step) -> Node {
        let (written, allowed) = (self.source.operator(step.id), &self.allowed[step.id.index()]);
        let edge = |input: &OperatorId| match self.allowed[input.index()].is_crossable {
            true => Edge { from: self.source.operator(*input).inputs[0].index(), hop: Some(*input) },
            false => Edge { from: input.index(), hop: None },
        };
        let (place, stream) = (self.place(choice, step), self.streams[step.id.index()].clone());
        let is_early = choice.early.contains(&step);
        Node {
            step,
            operator: Operator { inputs: Vec::new(), ..written.clone() },
            inputs: written.inputs.iter().map(edge).collect(),
            place,
            result: if is_early { place } else { Place { domain: stream.at, ..place } },
            stream,
            is_early,
            is_partial: step.is_partial,
            is_formatted: choice.formatted.contains(&step.id),
            can_send: allowed.can_send,
            spreading_key: allowed.spreading_key.clone(),
        }
    }
}

impl Graph {
    pub fn of(space: &Space<'_>, choice: &Choice) -> Self {
        let nodes = space.source.operator_ids().map(|id| space.node(choice, Step { id, is_partial: false }));
        let mut graph = Graph { nodes: nodes.collect(), order: Vec::new() };
        for id in space.order.iter().copied().filter(|id| !space.allowed[id.index()].is_crossable) {
            if choice.combined.contains(&id) {
                graph.combine(space, choice, id);
            }
            graph.order.push(id.index());
        }
        graph
    }

    /// Returns one more than the largest position.
    pub fn positions(&self) -> usize {
        self.nodes.len()
    }

    /// Lists the nodes with their positions, each after those that it reads within one epoch.
    pub fn nodes(&self) -> impl DoubleEndedIterator<Item = (usize, &Node)> {
        self.order.iter().map(|position| (*position, &self.nodes[*position]))
    }

    /// Returns the locations that have a helper.
    pub fn helpers(&self) -> BTreeSet<LocationId> {
        self.nodes()
            .filter(|(_, node)| node.place.is_split || node.is_formatted)
            .map(|(_, node)| node.place.domain)
            .collect()
    }

    fn push(&mut self, node: Node) -> usize {
        self.order.push(self.nodes.len());
        self.nodes.push(node);
        self.nodes.len() - 1
    }

    /// Adds the nodes that compute the partial results of an aggregate, and makes the aggregate merge them.
    fn combine(&mut self, space: &Space<'_>, choice: &Choice, id: OperatorId) {
        let (written, merge) = (space.source.operator(id), &space.merges[&id]);
        let key = match &space.source.operator(written.inputs[0]).op {
            Op::KeyBy(key) => Some(key),
            _ => None,
        };
        let mut partial = space.node(choice, Step { id, is_partial: true });
        (partial.operator.name, partial.operator.facts) = (None, Vec::new());
        let after = |from: usize, like: &Node, op: Op, (shape, element): (Shape, Ty)| {
            let stream = Stream { shape, element, order: Order::None, ..like.stream.clone() };
            Node {
                operator: Operator::new(op, Vec::new()),
                inputs: vec![Edge { from, hop: None }],
                spreading_key: keys::spreading(space, &stream),
                stream,
                is_partial: true,
                can_send: true,
                ..like.clone()
            }
        };
        let (unpack, sent) = match (key, &partial.stream.element) {
            (Some(_), Ty::Tuple(pair)) if *merge == Merge::Same => (Op::Values, pair[1].clone()),
            (Some(_), entry) => (Op::Entries, entry.clone()),
            (None, value) => (Op::FlatMap(combiner::closure(LIFT)), value.clone()),
        };
        let mut last = self.push(partial.clone());
        last = self.push(after(last, &partial, unpack, (Shape::Collection, sent.clone())));
        if let (Some(key), Ty::Tuple(pair)) = (key, &partial.stream.element) {
            let rekey = Op::KeyBy(if *merge == Merge::Same { key.clone() } else { combiner::closure(REKEY) });
            let keyed = (Shape::Keyed, Ty::Tuple(vec![pair[0].clone(), sent]));
            last = self.push(after(last, &self.nodes[id.index()], rekey, keyed));
        }
        let merged = &mut self.nodes[id.index()];
        merged.operator.op = combiner::merging_operator(&written.op, merge, key.is_some());
        // The step that is replaced may be all that states the type of the result.
        if matches!(merge, Merge::Fields(_)) && written.annotation.is_none() {
            let result = space.lineage.subset().qualified(&partial.stream.element);
            merged.operator.annotation = Some(combiner::closure(&result.to_string()));
        }
        merged.inputs = vec![Edge { from: last, hop: None }];
    }
}
