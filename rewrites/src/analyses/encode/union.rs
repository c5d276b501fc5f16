//! Encodes unions, and flattens nested ones into a single node.

use super::encoder::Encoder;
use crate::Logical;
use crate::analyses::lazy::is_marked;
use crate::language::{Head, Node};
use egg::Id;
use suki_ir::OperatorId;
use suki_ir::check::Closedness;

impl Encoder {
    pub(super) fn union(&mut self, inputs: &[OperatorId]) -> Id {
        let mut children = Vec::new();
        for (input, class) in inputs.iter().zip(self.all_forgotten(inputs)) {
            // A volatile union has to stay in the plan, to carry its mark.
            let is_volatile = is_marked(&self.program, &self.graph.analysis.streams, *input);
            // The paths of a fork must start at one copy of it, so a union with several readers stays a stream of its own.
            let is_fork =
                || self.program.operators.iter().flat_map(|it| &it.inputs).filter(|id| *id == input).count() > 1;
            let nested = self.graph[class].nodes.iter().find(|node| self.is_union(node));
            let nested = nested.filter(|_| !is_volatile && !is_fork()).cloned();
            // The annotation of an inner union may decide the type of its inputs.
            match nested.filter(|_| self.graph[class].data.stream().constraints.closedness != Closedness::Annotated) {
                Some(node) => children.extend(node.children),
                None => children.push(class),
            }
        }
        children.sort();
        self.add(Logical::Union, children)
    }

    fn is_union(&self, node: &Node) -> bool {
        matches!(node.head, Head::Logical(id) if *self.graph.analysis.payloads.logical(id) == Logical::Union)
    }
}
