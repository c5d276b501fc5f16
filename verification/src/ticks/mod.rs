//! Instances of the rules at the boundary of a tick group.

mod idle;
mod remainder;

use crate::algebra::Equality;
use crate::kernel::terms::{TermId, Terms};
pub use idle::idle_ticks;
use suki_certificate::Logical;
use suki_ir::{Op, OperatorId, Program};

/// What instances about ticks are checked with.
#[derive(Clone, Copy)]
pub struct Boundary<'a> {
    /// The source program.
    pub source: &'a Program,
    /// By tick of it, whether its group is stutter invariant.
    pub idle_ticks: &'a [bool],
    /// All terms.
    pub terms: &'a Terms,
}

impl Boundary<'_> {
    /// Whether `left = right` is an instance of a rule about ticks.
    pub fn check(&self, rule: Equality, left: TermId, right: TermId) -> Result<(), &'static str> {
        match rule {
            Equality::MapAcrossBatch => self.across_batch(left, right, |p, _| matches!(p, Op::Map(_))),
            Equality::FilterAcrossBatch => {
                self.across_batch(left, right, |p, idles| idles && matches!(p, Op::Filter(_) | Op::FilterMap(_)))
            }
            Equality::StatelessAcrossAllTicks => self.across_all_ticks(left, right),
            _ => Err("unknown rule"),
        }
    }

    fn same(&self, left: TermId, right: TermId) -> Result<(), &'static str> {
        if left == right { Ok(()) } else { Err("the two sides have different inputs") }
    }

    fn op(&self, id: OperatorId) -> Option<&Op> {
        self.source.operators.get(id.index()).map(|operator| &operator.op)
    }

    /// `InTick(p)(Argument(x)) = Argument(p(x))`, and `Trigger(x) = Trigger(p(x))`. An element has one result at most, in
    /// the tick that the element is in. A map has one, so there is a tick for the one when there is for the other;
    /// otherwise that must make no difference.
    fn across_batch(&self, left: TermId, right: TermId, crosses: fn(&Op, bool) -> bool) -> Result<(), &'static str> {
        let (entry, below) = self.terms.unary(right)?;
        let (stage, y) = self.terms.unary(below)?;
        let (Logical::Argument { batch } | Logical::Trigger { batch }, Logical::Stateless(stages)) = (entry, stage)
        else {
            return Err("no stateless operator precedes a tick");
        };
        let ([p], Some(Op::Batch(tick))) = (&stages[..], self.op(*batch)) else {
            return Err("expected exactly one operator before the batch");
        };
        if !crosses(p, self.idle_ticks.get(tick.index()) == Some(&true)) {
            return Err("moving the operator out may change which ticks occur");
        }
        let (outer, middle) = self.terms.unary(left)?;
        if outer == entry && matches!(entry, Logical::Trigger { .. }) {
            return self.same(middle, y);
        }
        let (inner, x) = self.terms.unary(middle)?;
        if inner != entry || !matches!(outer, Logical::InTick(op) if op == p) {
            return Err("the sides are not the same operator on the same batch");
        }
        self.same(x, y)
    }

    /// `Project(InTick(p)(x), region) = Stateless(p)(Project(x, region))`: what leaves is one tick after the other, and
    /// `p` does not see where one ends.
    fn across_all_ticks(&self, left: TermId, right: TermId) -> Result<(), &'static str> {
        let (stage, leaving) = self.terms.unary(right)?;
        let ([body, region], [y, same_region]) = (self.terms.children(left), self.terms.children(leaving)) else {
            return Err("a side does not leave a tick");
        };
        let (inner, x) = self.terms.unary(*body)?;
        let (Logical::Project { output }, Logical::InTick(p)) = (self.terms.head(left), inner) else {
            return Err("the left side is not an operator that leaves its tick");
        };
        let leaves = matches!(p, Op::Map(_) | Op::Filter(_) | Op::FilterMap(_) | Op::FlatMap(_));
        if !leaves || self.op(*output) != Some(&Op::AllTicks) {
            return Err("the operator may observe tick boundaries");
        }
        if self.terms.head(left) != self.terms.head(leaving) || region != same_region {
            return Err("the two sides leave different ticks");
        }
        if !matches!(stage, Logical::Stateless(stages) if stages[..] == [p.clone()]) {
            return Err("the two sides are different operators");
        }
        self.same(x, *y)
    }
}
