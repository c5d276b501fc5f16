//! Splits a stateless operator into a projection onto the fields that the program reads, and the rest. Other rules can then move the
//! projection before a network operator or a join.
//!
//! ```text
//! before:
//!     let received = orders.send(store);
//!     let sums = received.map(|order| order.key + order.amount);
//! after:
//!     let received = orders.send(store);
//!     let sums = received.map(|order| (order.key, order.amount)).map(|(key, amount)| key + amount);
//! ```

use crate::analyses::Encoded;
use crate::analyses::facts::Facts;
use crate::analyses::lineage::Value;
use crate::analyses::live_fields::parts_type;
use crate::language::Node;
use crate::rules::algebra::Match;
use crate::rules::algebra::equalities::{self, Patterns, is_closed, patterns};
use crate::rules::{Apply, Rule, Strength, algebra};
use crate::{Logical, Sort};
use egg::Id;
use smallvec::smallvec;
use std::rc::Rc;
use suki_ir::Op;

pub(crate) const RULE: Rule = Rule {
    name: "project-early",
    effect: Some("unused fields dropped early"),
    strength: Strength::Equal,
    statement: "stateless(p, x) => stateless(q, map(f, x))",
    condition: "p is f followed by q",
    reason: "A function that reads only some fields of an element is a function of those fields.",
    counter_example: "map(|(a, b)| a + b) after map(|(a, b)| a): the sum needs the dropped field.",
    theorem: "project_early",
    conditions: &[],
    armed_by: &[Sort::Stateless],
    apply: Apply::Algebra(|encoded, node| equalities::apply(&PATTERNS, encoded, node)),
};

static PATTERNS: Patterns = patterns! {
    "(stages ?x)" => "(rest (keep ?x))"
        if is_closed, defines_keep_and_rest => annotate("keep");
};

/// Defines the projection and the remaining stages. It keeps the fields that any reader needs, so that the stream is sent only once.
pub(crate) fn defines_keep_and_rest(encoded: &Encoded, found: &mut Match) -> bool {
    let (stages, lineage) = (algebra::ops(encoded, found.root()), &encoded.graph.analysis.lineage);
    let input = encoded.graph[found.input()].data.stream();
    let is_projected = |class| algebra::is_projected(encoded, class);
    let pares = stages.len() == 1 && encoded.graph.lookup(found.root().clone()).is_some_and(is_projected);
    input.kept.as_ref().filter(|_| !pares && !input.pared).is_some_and(|kept| {
        found.define("rest", lineage.remaining(kept, stages).unwrap_or_default())
            && found.define("keep", lineage.keep(kept).map(Op::Map))
    })
}

/// Gives the projected stream its type.
pub(crate) fn annotate(encoded: &mut Encoded, found: &Match, _: Id) {
    if let Some(kept) = encoded.graph[found.input()].data.stream().kept.clone() {
        project(encoded, found.input(), &kept);
    }
}

/// Adds the projection of `stream` onto the fields `kept`, and returns the new node with its class.
pub(super) fn project(encoded: &mut Encoded, stream: Id, kept: &Value) -> Option<(Node, Id)> {
    let kept_only = encoded.graph.analysis.lineage.keep(kept)?;
    let head = encoded.intern(Logical::Stateless(vec![Op::Map(kept_only)]));
    let node = Node { head, children: smallvec![stream] };
    let class = encoded.graph.add(node.clone());
    crate::analyses::update(encoded, class, |facts| facts.pared = true);
    let element = parts_type(&encoded.vocabulary, &encoded.graph[stream].data.stream().element, kept);
    let Facts::Logical(mut facts) = encoded.graph[class].data.clone() else { return None };
    if !facts.element.agrees(&element) || *facts.element != facts.element.merged(&element) {
        facts.element = Rc::new(element);
        encoded.graph.set_analysis_data(class, Facts::Logical(facts));
    }
    Some((node, class))
}
