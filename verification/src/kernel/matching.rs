//! Whether a ground instance is one of its rule.

use super::terms::{TermId, Terms};
use crate::algebra::{Equality, Sides};
use crate::limits;
use crate::refusal::Refusal;
use suki_certificate::{Certificate, HopKind, Logical};
use suki_ir::{LocationKind, Op};

/// The equalities that the instances of a certificate claim, each checked against its rule. Refusals go to `refusals`.
pub fn equalities(
    sides: &Sides<'_>,
    table: &[TermId],
    certificate: &Certificate,
    refusals: &mut Vec<Refusal>,
) -> Vec<(TermId, TermId)> {
    let (terms, rules) = (sides.terms, Rules(sides));
    let (mut found, mut work) = (Vec::new(), 0);
    for (index, instance) in certificate.instances.iter().enumerate() {
        let checked = match (table.get(instance.left as usize), table.get(instance.right as usize)) {
            (Some(left), Some(right)) => {
                work += letters(terms, *left) + letters(terms, *right) + terms.children(*right).len() + 1;
                rules.check(&instance.rule, *left, *right).map(|()| (*left, *right))
            }
            _ => Err("a side is not in the term table"),
        };
        if work > limits::WORK_MAX {
            refusals.push(Refusal::Limit { limit: "WORK_MAX" });
            break;
        }
        match checked {
            Ok(pair) => found.push(pair),
            Err(reason) => {
                let (rule, reason) = (instance.rule.clone(), reason.to_string());
                refusals.push(Refusal::Instance { index, rule, reason });
            }
        }
    }
    found
}

/// What has to be read of stages and their closures.
fn letters(terms: &Terms, term: TermId) -> usize {
    let of = |stage: &Op| 1 + stage.closures().iter().map(|closure| closure.text().len()).sum::<usize>();
    let own = |term: TermId| match terms.head(term) {
        Logical::Stateless(stages) => stages.iter().map(of).sum(),
        _ => 0,
    };
    own(term) + terms.children(term).first().map_or(0, |child| own(*child))
}

struct Rules<'a>(&'a Sides<'a>);

impl Rules<'_> {
    /// All rules are equalities, so an instance may be written either way round.
    fn check(&self, rule: &str, left: TermId, right: TermId) -> Result<(), &'static str> {
        let rule = Equality::named(rule)?;
        let holds = |left, right| match rule {
            Equality::FuseStateless => self.fuse_stateless(left, right),
            Equality::PushDown => self.push_down(left, right),
            Equality::ForgetEarly => self.forget_early(left, right),
            _ => self.0.check(rule, left, right),
        };
        holds(left, right).or_else(|reason| holds(right, left).map_err(|_| reason))
    }

    fn same(&self, left: TermId, right: TermId) -> Result<(), &'static str> {
        if left == right { Ok(()) } else { Err("the two sides have different inputs") }
    }

    /// `Stateless(b)(Stateless(a)(x)) = Stateless(a ++ b)(x)`: composition of functions of one element.
    fn fuse_stateless(&self, left: TermId, right: TermId) -> Result<(), &'static str> {
        let (outer, middle) = self.0.terms.unary(left)?;
        let (inner, x) = self.0.terms.unary(middle)?;
        let (fused, y) = self.0.terms.unary(right)?;
        let (Logical::Stateless(b), Logical::Stateless(a), Logical::Stateless(all)) = (outer, inner, fused) else {
            return Err("a side does not consist of stateless operators");
        };
        if !a.iter().chain(b).eq(all) {
            return Err("the two sides have different stages");
        }
        self.same(x, y)
    }

    /// `Stateless(p)(Hop(x)) = Hop(Stateless(p)(x))`, when p may be executed at either end and each element arrives as it
    /// was sent.
    fn push_down(&self, left: TermId, right: TermId) -> Result<(), &'static str> {
        let (outer, middle) = self.0.terms.unary(left)?;
        let (inner, x) = self.0.terms.unary(middle)?;
        let (hop, below) = self.0.terms.unary(right)?;
        let (pushed, y) = self.0.terms.unary(below)?;
        let (Logical::Stateless(p), Logical::Hop { kind, from, .. }) = (outer, inner) else {
            return Err("the left side is not a stateless operator after a network operator");
        };
        if hop != inner || pushed != outer {
            return Err("the right side does not send the same operators' output over the same channel");
        }
        if !matches!(kind, HopKind::Send | HopKind::Broadcast) {
            return Err("a demux consumes the member ID in its element");
        }
        let sender = self.0.source.locations.get(from.index()).map(|location| &location.kind);
        if sender != Some(&LocationKind::Process) {
            return Err("the sender is not a process, so elements arrive tagged with its ID");
        }
        self.0.crosses(p)?;
        self.same(x, y)
    }

    /// `Forget(Stateless(p)(x)) = Stateless(p)(Forget(x))`: the bag of results needs only the bag of elements.
    fn forget_early(&self, left: TermId, right: TermId) -> Result<(), &'static str> {
        let (outer, middle) = self.0.terms.unary(left)?;
        let (inner, x) = self.0.terms.unary(middle)?;
        let (moved, below) = self.0.terms.unary(right)?;
        let (forget, y) = self.0.terms.unary(below)?;
        if *outer != Logical::Forget || *forget != Logical::Forget {
            return Err("no order is discarded");
        }
        if !matches!(inner, Logical::Stateless(_)) || inner != moved {
            return Err("the two sides have different stateless operators");
        }
        // A forgotten order cannot be forgotten again: then both sides are over the one `Forget`.
        if x == below { Ok(()) } else { self.same(x, y) }
    }
}
