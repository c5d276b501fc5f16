//! Instances of the rules whose condition is about what closures compute.

mod combine;
mod equality;
mod filters;
mod function;
mod hops;
mod joins;
mod unique;

pub use equality::Equality;
pub use filters::FilteredMap;

use crate::encode::{Encoding, View};
use crate::kernel::terms::{TermId, Terms};
use crate::ticks::Boundary;
use function::{Function, Made};
use std::collections::{BTreeMap, BTreeSet};
use suki_certificate::Logical;
use suki_ir::{LocationId, Op, Operator, Program};
use unique::Key;

/// Both sides of an instance, and whose it is.
pub struct Sides<'a> {
    /// The source.
    pub source: &'a Program,
    /// All terms.
    pub terms: &'a Terms,
    /// Whether some item of the program asks for its member's id.
    own_id_in_items: bool,
    /// Locations that come back with their logs after a crash.
    recovering: BTreeSet<LocationId>,
    /// The locations that are durable in the plan.
    durable: BTreeSet<LocationId>,
    /// Fields on which, as the author says, no two elements of a stream of the source agree.
    stated: BTreeMap<TermId, Vec<Key>>,
    /// For the rules about ticks.
    ticks: Boundary<'a>,
}

type Verdict = Result<(), &'static str>;

const COMPUTE_OTHERWISE: &str = "the two sides compute different results";

impl<'a> Sides<'a> {
    /// Sides of terms, with what `source`, whose terms are `logic`, says of its streams.
    pub fn new(source: &View<'a>, plan: &View<'_>, terms: &'a Terms, logic: &Encoding, idle_ticks: &'a [bool]) -> Self {
        let own_id_in_items = source.program.items.iter().any(|item| item.mentions("self_id"));
        let recovers = |operator: &Operator| match operator.op {
            Op::Recover { at, .. } | Op::RecoverPart { at, .. } => Some(source.program.root_of(at)),
            _ => None,
        };
        let recovering = source.program.operators.iter().filter_map(recovers).collect();
        let ticks = Boundary { source: source.program, idle_ticks, terms };
        let stated = unique::stated(source, logic);
        Self {
            source: source.program,
            terms,
            own_id_in_items,
            recovering,
            durable: unique::durable(source, plan),
            stated,
            ticks,
        }
    }
}

impl Sides<'_> {
    /// Whether `left = right` is an instance of `rule`; the reason where it is none.
    pub fn check(&self, rule: Equality, left: TermId, right: TermId) -> Verdict {
        match rule {
            Equality::ProjectEarly => self.project_early(left, right),
            Equality::ProjectBeforeJoin => self.project_before_join(left, right),
            Equality::FilterBeforeJoin => self.filter_before_join(left, right),
            Equality::FilterBeforeMap => FilteredMap::of(self.terms, left, right).map(drop),
            Equality::ReorderJoins => self.reorder_joins(left, right),
            Equality::StatelessBeforeUnion => self.stateless_before_union(left, right),
            Equality::UniqueElimination => self.unique_elimination(left, right),
            Equality::UniqueEarly => self.unique_early(left, right),
            Equality::CombineEarly => self.combine_early(left, right),
            Equality::PushDownTagged => self.push_down_tagged(left, right),
            Equality::ForgetBeforeHop => self.forget_before_hop(left, right),
            _ => self.ticks.check(rule, left, right),
        }
    }

    /// The stages of a run of stateless operators with what it is over.
    fn stateless(&self, term: TermId) -> Result<(&[Op], TermId), &'static str> {
        match (self.terms.head(term), self.terms.children(term)) {
            (Logical::Stateless(stages), [input]) => Ok((stages, *input)),
            _ => Err("a side does not consist of stateless operators"),
        }
    }

    /// `Stateless(p)(x) = Stateless(q)(Stateless(f)(x))`, when p is f, then q: composition of functions of one element.
    fn project_early(&self, left: TermId, right: TermId) -> Verdict {
        let (p, x) = self.stateless(left)?;
        let (q, middle) = self.stateless(right)?;
        let (f, y) = self.stateless(middle)?;
        let composed: Vec<Op> = f.iter().chain(q).cloned().collect();
        let same = Function::of(Made::element(), p)? == Function::of(Made::element(), &composed)?;
        if x == y && same { Ok(()) } else { Err(COMPUTE_OTHERWISE) }
    }

    /// `Stateless(p)(Union(x, ..)) = Union(Stateless(p)(x), ..)`: each element by itself.
    fn stateless_before_union(&self, left: TermId, right: TermId) -> Verdict {
        let (p, union) = self.stateless(left)?;
        if (self.terms.head(union), self.terms.head(right)) != (&Logical::Union, &Logical::Union) {
            return Err("a side is not a union");
        }
        let mut inputs = Vec::new();
        for child in self.terms.children(right) {
            let (q, input) = self.stateless(*child)?;
            if p != q {
                return Err(COMPUTE_OTHERWISE);
            }
            inputs.push(input);
        }
        inputs.sort();
        let mut all = self.terms.children(union).to_vec();
        all.sort();
        if inputs == all { Ok(()) } else { Err("the unions have different inputs") }
    }
}
