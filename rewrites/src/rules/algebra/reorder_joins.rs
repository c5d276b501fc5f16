//! Changes the order in which three streams are joined on one key, which may shrink the intermediate result. A `map` restores the shape
//! of the original tuples.
//!
//! ```text
//! before:
//!     let pairs = bids.join(asks);
//!     let triples = pairs.join(prices);
//! after:
//!     let pairs = bids.join(prices);
//!     let triples = pairs.join(asks).map(|x| (x.0, ((x.1.0.0, x.1.1), x.1.0.1)));
//! ```

use crate::analyses::combiner::closure;
use crate::analyses::{Encoded, keys};
use crate::language::{Derived, Node, Side};
use crate::rules::{Apply, Rule, Strength, algebra};
use crate::{Logical, Sort};
use egg::Id;
use smallvec::smallvec;
use std::rc::Rc;
use suki_ir::check::is_determined;
use suki_ir::{Op, Ty};

pub(crate) const RULE: Rule = Rule {
    name: "reorder-joins",
    effect: Some("joins on one key reordered"),
    strength: Strength::Equal,
    statement: "join(join(x, y), z) => map(regroup, join(join(x, z), y)), and the same with the sides of a join swapped",
    condition: "none; outside the theorem: the key is canonical, and no join has a watermark or frees its pairs",
    reason: "Both sides yield one result for each three elements with the same key.",
    counter_example: "If join(x, y) frees its pairs, join(x, z) retains elements of x that the source drops.",
    theorem: "reorder_joins",
    conditions: &[],
    armed_by: &[Sort::Keyed],
    apply: Apply::Algebra(apply),
};

const JOIN: Logical = Logical::Keyed(Op::Join { until: None });

/// Reorders two joins of the source. Derived joins are left alone, because their orders grow exponentially.
fn apply(encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    let mut derived = Vec::new();
    for side in 0..if encoded.logical(node) == Some(&JOIN) { 2 } else { 0 } {
        for (inner, head) in algebra::nodes(encoded, node.children[side]) {
            if *head == JOIN && may_replace(encoded, node) && may_replace(encoded, &inner) {
                derived.extend((0..2).filter_map(|first| reordered(encoded, (node, side), (&inner, first))));
            }
        }
    }
    derived
}

fn may_replace(encoded: &Encoded, join: &Node) -> bool {
    encoded.graph.lookup(join.clone()).is_some_and(|class| {
        let facts = encoded.graph[class].data.stream();
        algebra::is_written(encoded, class)
            && encoded.types().is_closed(join)
            && is_determined(&facts.element)
            && encoded.types().is_transparent(class)
            && keys::has_key_at(encoded.view(), class, &["0"])
            && !join.children.iter().chain([&class]).any(|stream| encoded.constraints(*stream).frees_pairs)
            && !encoded.program().is_lazy(facts.domain)
            && encoded.graph.analysis.lineage.subset().can_bind("x")
    })
}

/// Joins the input `first` of `inner` with the other input of `outer`, whose input `side` is `inner`.
fn reordered(encoded: &mut Encoded, (outer, side): (&Node, usize), (inner, first): (&Node, usize)) -> Option<Derived> {
    let (early, pairs) = join(encoded, [inner.children[first], outer.children[1 - side]])?;
    let (late, triples) = join(encoded, [pairs, inner.children[1 - first]])?;
    let pair = |one: &str, other: &str, at: usize| {
        if at == 0 { format!("({one}, {other})") } else { format!("({other}, {one})") }
    };
    let regroup = format!("|x| (x.0, {})", pair(&pair("x.1.0.0", "x.1.1", first), "x.1.0.1", side));
    let map = Node {
        head: encoded.intern(Logical::Stateless(vec![Op::Map(closure(&regroup))])),
        children: smallvec![triples],
    };
    let left = Side {
        outer: outer.clone(),
        inner: (0..2).map(|at| (at == side).then(|| Side::leaf(inner.clone()))).collect(),
    };
    let is_new = !algebra::is_written(encoded, triples) && !encoded.constraints(pairs).frees_pairs;
    is_new.then(|| Derived { left, right: Side::over(map, Side::over(late, Side::leaf(early))) })
}

/// Adds the join of two streams, with its type.
fn join(encoded: &mut Encoded, inputs: [Id; 2]) -> Option<(Node, Id)> {
    let field = |input: usize, name: &str| {
        keys::type_at(encoded.view(), &encoded.graph[inputs[input]].data.stream().inferred, &[name.into()])
    };
    let element = Rc::new(Ty::Tuple(vec![field(0, "0")?, Ty::Tuple(vec![field(0, "1")?, field(1, "1")?])]));
    let node = Node { head: encoded.intern(JOIN), children: inputs.into_iter().collect() };
    let class = encoded.graph.add(node.clone());
    crate::analyses::update(encoded, class, |facts| (facts.element, facts.inferred) = (element.clone(), element));
    Some((node, class))
}
