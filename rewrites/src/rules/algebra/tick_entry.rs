//! The search that `map-across-batch` and `filter-across-batch` share.

use crate::Logical;
use crate::analyses::Encoded;
use crate::language::{Derived, Head, Node, Side};
use crate::rules::algebra;
use egg::Id;
use smallvec::smallvec;
use suki_ir::{Op, OperatorId};

/// Derives the equalities that move an operator satisfying `fits` from after a `batch` to before it. They rewrite both the stream
/// that enters the tick and the trigger that runs it.
pub(crate) fn move_before_batch(encoded: &mut Encoded, node: &Node, fits: fn(&Op) -> bool) -> Vec<Derived> {
    match encoded.logical(node) {
        Some(&Logical::Trigger { batch }) => {
            let next = next_inside(encoded, batch, node.children[0]).filter(|(op, _)| fits(op));
            let derive = |(_, stage)| {
                let left = Side::leaf(node.clone());
                Derived { left, right: over(encoded, node.head, stage) }
            };
            next.map(derive).into_iter().collect()
        }
        Some(Logical::InTick(op)) if fits(op) => {
            let (op, mut derived) = (op.clone(), Vec::new());
            for (argument, head) in algebra::nodes(encoded, node.children[0]) {
                let Logical::Argument { batch } = &*head else { continue };
                let next = next_inside(encoded, *batch, argument.children[0]).filter(|(next, _)| *next == op);
                if let Some((_, stage)) = next {
                    let right = over(encoded, argument.head, stage);
                    derived.push(Derived { left: Side::over(node.clone(), Side::leaf(argument)), right });
                }
            }
            derived
        }
        _ => Vec::new(),
    }
}

fn over(encoded: &mut Encoded, head: Head, stage: Node) -> Side {
    let stream = encoded.graph.add(stage.clone());
    Side::over(Node { head, children: smallvec![stream] }, Side::leaf(stage))
}

/// Returns the next operator that `stream` meets after entering by `batch`, and a node that applies it outside the tick.
fn next_inside(encoded: &mut Encoded, batch: OperatorId, stream: Id) -> Option<(Op, Node)> {
    let input = encoded.program().operator(batch).inputs[0];
    let mut before = encoded.graph.find(encoded.classes[input.index()]?);
    for id in encoded.edges.beside(batch).to_vec() {
        let op = encoded.program().operator(id).op.clone();
        let head = encoded.intern(Logical::Stateless(vec![op.clone()]));
        let stage = Node { head, children: smallvec![before] };
        if before == encoded.graph.find(stream) {
            return Some((op, stage));
        }
        let after = encoded.graph.add(stage);
        before = encoded.graph.find(after);
    }
    None
}
