//! The operands of the `union` that a `scan` reads, as they are found among the nodes of its input's class.

use super::Finder;
use crate::Logical;
use crate::language::Node;
use crate::limits::BARRIER_STAGES_MAX;
use egg::Id;
use suki_ir::{Kind, Op, Operator, OperatorId, Stream};
use suki_subset::Value;

/// An operand of a union.
pub(super) struct Operand {
    /// The stream of the source from which it is computed, whose rate it has at most.
    pub written: OperatorId,
    /// Its class, if stateless operators stand between that stream and the union.
    pub derived: Option<Id>,
    /// The forms of its elements.
    pub forms: Vec<Value>,
}

/// A stream of the source, and the stateless operators that compute a class from it, each with its result.
type Trace = (OperatorId, Vec<(Op, Id)>);

impl Finder<'_> {
    /// Returns a `union` in the class of the stream `input`, and its operands in the order of the source.
    pub(super) fn union(&self, input: OperatorId) -> Option<(Node, Vec<Operand>)> {
        let nodes = self.view.graph[self.view.class(input)?].nodes.iter();
        nodes.filter(|node| self.view.logical(node) == Some(&Logical::Union)).find_map(|union| {
            let upstream = self.upstream(input);
            let traced =
                union.children.iter().map(|child| Some((self.trace(*child, &upstream, BARRIER_STAGES_MAX)?, *child)));
            let mut traced: Vec<(Trace, Id)> = traced.collect::<Option<_>>()?;
            traced.sort_by_key(|((written, _), _)| upstream.iter().position(|id| id == written));
            Some((union.clone(), traced.into_iter().flat_map(|(trace, class)| self.operands(trace, class)).collect()))
        })
    }

    /// Lists `input` and the streams that reach it through stateless operators, depth first and from left to right.
    fn upstream(&self, input: OperatorId) -> Vec<OperatorId> {
        let (mut found, mut open) = (Vec::new(), vec![input]);
        while let Some(id) = open.pop() {
            if !found.contains(&id) {
                found.push(id);
                open.extend(self.inputs(id).iter().rev().filter(|_| self.op(id).kind() == Kind::Stateless));
            }
        }
        found
    }

    /// Returns the shortest way to compute `class` from one of the `written` streams, with at most `depth` nodes.
    fn trace(&self, class: Id, written: &[OperatorId], depth: usize) -> Option<Trace> {
        if let Some(id) = written.iter().find(|id| self.view.is_class_of(**id, class)) {
            return Some((*id, Vec::new()));
        }
        let traces = self.view.graph[class].nodes.iter().filter_map(|node| {
            let stage = match self.view.logical(node)? {
                Logical::Forget => None,
                Logical::Stateless(stages) if stages.len() == 1 => Some((stages[0].clone(), class)),
                _ => return None,
            };
            let (id, mut stages) = self.trace(node.children[0], written, depth.checked_sub(1)?)?;
            stages.extend(stage);
            Some((id, stages))
        });
        traces.min_by_key(|(_, stages)| stages.len())
    }

    /// Returns the operands for one input of a union node. There are several if that is a union with an annotation.
    fn operands(&self, (written, stages): Trace, class: Id) -> Vec<Operand> {
        let subset = self.lineage.subset();
        if stages.is_empty() {
            let operands = subset.operands(self.program, self.streams, written).into_iter();
            return operands.map(|(written, forms)| Operand { written, derived: None, forms }).collect();
        }
        // The checker finds the forms in the plan, so they are read from a program with the same operators.
        let (mut program, mut streams, mut last) = (self.program.clone(), self.streams.to_vec(), written);
        for (op, result) in stages {
            let element = (*self.view.graph[result].data.stream().inferred).clone();
            streams.push(Stream { element, ..streams[last.index()].clone() });
            program.operators.push(Operator::new(op, vec![last]));
            last = OperatorId::new(streams.len() - 1);
        }
        vec![Operand {
            written,
            derived: Some(self.view.graph.find(class)),
            forms: subset.forms(&program, &streams, last),
        }]
    }
}
