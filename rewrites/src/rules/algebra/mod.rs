//! The algebraic rules: equalities between logical terms, which hold wherever the operators run.

pub mod combine_early;
mod equalities;
pub mod filter_across_batch;
pub mod filter_before_join;
pub mod filter_before_map;
pub mod forget_before_hop;
pub mod forget_early;
pub mod fuse_stateless;
pub mod map_across_batch;
mod pattern;
pub mod project_before_join;
pub mod project_early;
pub mod push_down;
pub mod push_down_tagged;
pub mod reorder_joins;
pub mod stateless_across_all_ticks;
pub mod stateless_before_union;
mod tick_entry;
pub mod unique_early;
pub mod unique_elimination;

pub(crate) use pattern::Match;

use crate::Logical;
use crate::analyses::Encoded;
use crate::analyses::facts::inferred;
use crate::analyses::update;
use crate::language::{Head, Node};
use egg::Id;
use std::rc::Rc;
use suki_ir::Op;
use suki_ir::check::may_disclose_input;

/// Returns the logical nodes of a class that a rule may replace together with their reader, with their heads.
pub(crate) fn nodes(encoded: &Encoded, class: Id) -> Vec<(Node, Rc<Logical>)> {
    let mut nodes = if encoded.types().may_bypass(class) { all_nodes(encoded, class) } else { Vec::new() };
    nodes.retain(|(node, _)| encoded.types().is_closed(node));
    nodes
}

/// Returns all logical nodes of a class, with their heads.
pub(crate) fn all_nodes(encoded: &Encoded, class: Id) -> Vec<(Node, Rc<Logical>)> {
    let payloads = &encoded.graph.analysis.payloads;
    let nodes = encoded.graph[class].nodes.iter().filter_map(|node| match node.head {
        Head::Logical(id) => Some((node.clone(), payloads.shared_logical(id))),
        _ => None,
    });
    nodes.collect()
}

/// Lists the stateless operators that yield `stream`, and that may gain by running after its reader.
pub(crate) fn delayable(encoded: &Encoded, stream: Id) -> Vec<Node> {
    let may_gain = |node: &Node| encoded.source_facts.motion.may_gain_by_delay(encoded.view(), node);
    let is_frozen = |class: Id| encoded.written_facts.frozen.contains(encoded.view(), class);
    if !encoded.graph[stream].nodes.iter().any(may_gain) || is_frozen(stream) {
        return Vec::new();
    }
    let stages = nodes(encoded, stream).into_iter().map(|(node, _)| node);
    stages.filter(|stage| may_gain(stage) && !is_frozen(stage.children[0])).collect()
}

/// Lists the [`delayable`] operators that yield the input of `hop`, and whose own input its receiver may get.
pub(crate) fn delayable_across(encoded: &Encoded, hop: &Node) -> Vec<Node> {
    let mut stages = delayable(encoded, hop.children[0]);
    stages.retain(|stage| {
        let input = &encoded.graph[stage.children[0]].data.stream().inferred;
        matches!(ops(encoded, stage), [op] if may_disclose_input(&encoded.vocabulary, op, input))
    });
    stages
}

/// Adds the network operator `hop` for another `input`, and returns the new node with its class.
///
/// Returns `None` if the results of `hop` must come straight from it.
pub(crate) fn send_instead(encoded: &mut Encoded, hop: &Node, input: Id) -> Option<(Node, Id)> {
    let class = encoded.graph.lookup(hop.clone())?;
    let is_definition = encoded.definitions.iter().any(|(_, definition)| encoded.graph.find(*definition) == class);
    (!is_definition && !encoded.written_facts.frozen.contains(encoded.view(), class)).then_some(())?;
    let early = Node { head: hop.head, children: [input].into_iter().collect() };
    let class = add_typed(encoded, early.clone());
    Some((early, class))
}

/// Adds a node whose element type follows from its inputs, so that its keys and its size are known.
pub(crate) fn add_typed(encoded: &mut Encoded, node: Node) -> Id {
    let class = encoded.graph.add(node);
    update(encoded, class, |facts| facts.element = Rc::new(facts.element.merged(&facts.inferred)));
    class
}

/// Returns whether a class has a node that satisfies `is`. Rules check this first, because analyzing closures takes longer.
pub(crate) fn has(encoded: &Encoded, class: Id, is: impl Fn(&Logical) -> bool) -> bool {
    encoded.graph[class].nodes.iter().any(|node| encoded.logical(node).is_some_and(&is))
}

/// Returns whether the source program computes a stream.
pub(crate) fn is_written(encoded: &Encoded, stream: Id) -> bool {
    encoded.program().operator_ids().any(|id| encoded.view().is_class_of(id, stream))
}

/// Returns the stages of a stateless node, and none for any other.
fn ops<'a>(encoded: &'a Encoded, node: &Node) -> &'a [Op] {
    if let Some(Logical::Stateless(stages)) = encoded.logical(node) { stages } else { &[] }
}

/// Returns the stages of a stateless node if it is closed, and so may be rewritten.
pub(crate) fn stages<'a>(encoded: &'a Encoded, node: &Node) -> Option<&'a [Op]> {
    match encoded.logical(node)? {
        Logical::Stateless(stages) if encoded.types().is_closed(node) => Some(stages),
        _ => None,
    }
}

/// Returns whether a stream is *pared*: a rule has already projected it onto the fields that the program reads.
pub(crate) fn is_projected(encoded: &Encoded, stream: Id) -> bool {
    encoded.graph[stream].data.stream().pared
}

/// Marks a new stream as pared if the matched one is.
fn inherit_projected(encoded: &mut Encoded, found: &Match, stream: Id) {
    if encoded.graph.lookup(found.root().clone()).is_some_and(|class| is_projected(encoded, class)) {
        update(encoded, stream, |facts| facts.pared = true);
    }
}

/// Returns whether the result of a stateless node can be sent in place of its input, which arrives by a network operator.
pub(crate) fn is_transparent(encoded: &Encoded, node: &Node) -> bool {
    let result = encoded.logical(node).map(|head| inferred(&encoded.graph, head, &node.children));
    encoded.types().is_transparent(node.children[0])
        && result.is_some_and(|ty| encoded.types().is_transparent_type(&ty))
}

/// Returns whether the stage may drop elements or fields of `input`. Otherwise, running it at the sender saves
/// no traffic.
pub(crate) fn sends_less(encoded: &Encoded, input: Id, stage: &Op) -> bool {
    match stage {
        Op::Filter(_) | Op::FilterMap(_) => true,
        Op::Map(f) => !is_projected(encoded, input) && encoded.graph.analysis.lineage.reads_parts(f),
        _ => false,
    }
}
