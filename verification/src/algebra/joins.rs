//! What is done before a join instead of after it.

use super::{COMPUTE_OTHERWISE, Function, Made, Sides, Verdict};
use crate::kernel::terms::TermId;
use suki_certificate::Logical;
use suki_ir::Op;

/// What a pair `(K, (A, B))` has of the element of one side.
fn element(side: usize) -> Made {
    Made::Tuple(vec![Made::part(&["0"]), Made::part(&["1", &side.to_string()])])
}

impl Sides<'_> {
    /// The inputs of two joins that are alike.
    fn joins(&self, left: TermId, right: TermId) -> Result<(&[TermId], &[TermId]), &'static str> {
        let (head, other) = (self.terms.head(left), self.terms.head(right));
        match (head, self.terms.children(left), self.terms.children(right)) {
            (Logical::Keyed(Op::Join { .. }), x, y) if head == other && x.len() == y.len() && x.get(2) == y.get(2) => {
                Ok((x, y))
            }
            _ => Err("the two sides are not the same kind of join"),
        }
    }

    /// `Filter(p)(Join(x, y)) = Join(Filter(q)(x), y)`, or so with y, when p asks of a pair what q asks of one side.
    pub(super) fn filter_before_join(&self, left: TermId, right: TermId) -> Verdict {
        let (p, join) = self.stateless(left)?;
        let (x, y) = self.joins(join, right)?;
        let side = usize::from(x[0] == y[0]);
        let (q, input) = self.stateless(y[side])?;
        if input != x[side] || x[1 - side] != y[1 - side] {
            return Err("the joins have different inputs");
        }
        let ([Op::Filter(_)], [Op::Filter(_)]) = (p, q) else { return Err("a side does more than filter") };
        let (p, q) = (Function::of(Made::element(), p)?, Function::of(element(side), q)?);
        if p.conditions == q.conditions { Ok(()) } else { Err(COMPUTE_OTHERWISE) }
    }

    /// `Join(Join(x, y), z) = Map(f)(Join(Join(x, z), y))`, with the sides of the joins on the left in any order, when f puts each value
    /// where the left has it.
    pub(super) fn reorder_joins(&self, left: TermId, right: TermId) -> Verdict {
        let inputs = |term: TermId| match (self.terms.head(term), self.terms.children(term)) {
            (Logical::Keyed(Op::Join { until: None }), [one, other]) => Ok([*one, *other]),
            _ => Err("a side does not have two joins without watermarks"),
        };
        let (f, triples) = self.stateless(right)?;
        let ([pairs, y], outer, f) = (inputs(triples)?, inputs(left)?, Function::of(Made::element(), f)?);
        let [x, z] = inputs(pairs)?;
        let pair =
            |one: Made, other: Made, at: usize| Made::Tuple(if at == 0 { vec![one, other] } else { vec![other, one] });
        let fits = |(side, first): (usize, usize)| {
            let inner = pair(Made::part(&["1", "0", "0"]), Made::part(&["1", "1"]), first);
            let result = Made::Tuple(vec![Made::part(&["0"]), pair(inner, Made::part(&["1", "0", "1"]), side)]);
            inputs(outer[side]).is_ok_and(|inner| [inner[first], inner[1 - first], outer[1 - side]] == [x, y, z])
                && f.only_makes(&result)
        };
        if [(0, 0), (0, 1), (1, 0), (1, 1)].into_iter().any(fits) { Ok(()) } else { Err(COMPUTE_OTHERWISE) }
    }

    /// `Map(f)(Join(x, y)) = Join(Map(g)(x), Map(h)(y))`, when f makes of a pair the pair of what g and h make, and
    /// nobody touches the key.
    pub(super) fn project_before_join(&self, left: TermId, right: TermId) -> Verdict {
        let (f, join) = self.stateless(left)?;
        let (x, y) = self.joins(join, right)?;
        let mut values = Vec::new();
        for side in 0..2 {
            let stages = if x[side] == y[side] { &[][..] } else { self.stateless(y[side])?.0 };
            if x[side] != y[side] && self.stateless(y[side])?.1 != x[side] {
                return Err("the joins have different inputs");
            }
            let made = Function::of(element(side), stages)?;
            match &made.result {
                Made::Tuple(pair)
                    if made.only_makes(&made.result) && pair.len() == 2 && pair[0] == Made::part(&["0"]) =>
                {
                    values.push(pair[1].clone());
                }
                _ => return Err("a side is joined by a different key"),
            }
        }
        let pair = Made::Tuple(vec![Made::part(&["0"]), Made::Tuple(values)]);
        if Function::of(Made::element(), f)?.only_makes(&pair) { Ok(()) } else { Err(COMPUTE_OTHERWISE) }
    }
}
