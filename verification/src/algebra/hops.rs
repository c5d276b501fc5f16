//! What is done before a message instead of after it.

use super::{COMPUTE_OTHERWISE, Function, Made, Sides, Verdict};
use crate::kernel::terms::TermId;
use suki_certificate::{HopKind, Logical};
use suki_ir::{LocationKind, Op};

impl Sides<'_> {
    /// Whether stages may be executed at either end of a hop: each element yields at most one and does not see who
    /// computes it. Two elements of one message would be lost together or not at all.
    pub fn crosses(&self, stages: &[Op]) -> Verdict {
        for stage in stages {
            let f = match stage {
                Op::Map(f) | Op::Filter(f) | Op::FilterMap(f) => f,
                Op::FlatMap(f) if suki_subset::Subset::of(self.source).returns_option(f.text()) => f,
                Op::Values | Op::Keys | Op::Entries | Op::Unordered => continue,
                _ => return Err("a stage may yield more than one output per input, or creates a keyed stream"),
            };
            if self.own_id_in_items || ["self_id", "self_incarnation"].iter().any(|own| f.mentions(own)) {
                return Err("a closure reads its own member ID");
            }
        }
        Ok(())
    }

    /// `Stateless(p)(Hop(x)) = Hop(Stateless(q)(x))` from a cluster, when p does to what has been sent what q does and
    /// leaves the sender's id; or with a stage behind that drops the id, when p drops it.
    pub(super) fn push_down_tagged(&self, left: TermId, right: TermId) -> Verdict {
        let (p, sent) = self.stateless(left)?;
        let (hop, x) = self.hop(sent)?;
        let (behind, arrives) = match self.terms.head(right) {
            Logical::Hop { .. } => (None, right),
            _ => self.stateless(right).map(|(behind, arrives)| (Some(behind), arrives))?,
        };
        let (pushed, below) = self.hop(arrives)?;
        let (q, y) = self.stateless(below)?;
        let Logical::Hop { kind: HopKind::Send | HopKind::Broadcast, from, .. } = hop else {
            return Err("a demux consumes the member ID in its element");
        };
        let sender = self.source.locations.get(from.index()).map(|location| &location.kind);
        if !matches!(sender, Some(LocationKind::Cluster { .. })) {
            return Err("the sender is not a cluster");
        }
        self.crosses(q)?;
        let [id, value] = ["0", "1"].map(|name| Made::part(&[name]));
        let mut of_value = Function::of(value.clone(), q)?;
        let tagged = Made::Tuple(vec![id.clone(), of_value.result.clone()]);
        match behind {
            None if of_value.rest.is_empty() => of_value.result = tagged,
            None => return Err("the filtered stream no longer has the sender's ID"),
            Some(behind) => {
                let dropped = Function::of(tagged, behind)?;
                if !dropped.only_makes(&of_value.result) {
                    return Err("the receiver drops more than the sender's ID");
                }
            }
        }
        let same = Function::of(Made::Tuple(vec![id, value]), p)? == of_value;
        if hop == pushed && x == y && same { Ok(()) } else { Err(COMPUTE_OTHERWISE) }
    }

    /// `Forget(Hop(x)) = Hop(Forget(x))` for a send from a process, when x has its order from an `arrival_order`.
    /// `conditions::gaps` checks the operators that the plan has between the two.
    pub(super) fn forget_before_hop(&self, left: TermId, right: TermId) -> Verdict {
        let ((late, received), (same, sent)) = (self.terms.unary(left)?, self.hop(right)?);
        let ((hop, x), (early, y)) = (self.hop(received)?, self.terms.unary(sent)?);
        if (late, early) != (&Logical::Forget, &Logical::Forget) || hop != same || x != y {
            return Err("the two sides do not discard the order of the same stream");
        }
        if !matches!(hop, Logical::Hop { kind: HopKind::Send, .. }) || *self.remembers(hop)? != LocationKind::Process {
            return Err("the network operator is not a send from a process");
        }
        let mut ordered = x;
        loop {
            ordered = match self.terms.unary(ordered) {
                Ok((Logical::ArrivalOrder { keyed: false, .. }, _)) => return Ok(()),
                Ok((Logical::Stateless(_) | Logical::Effect { .. } | Logical::Scan { .. }, input)) => input,
                Ok((Logical::Hop { kind: HopKind::Send, .. }, input)) => input,
                _ => return Err("the order is not an order of arrival"),
            };
        }
    }

    fn hop(&self, term: TermId) -> Result<(&Logical, TermId), &'static str> {
        match (self.terms.head(term), self.terms.children(term)) {
            (hop @ Logical::Hop { .. }, [sent]) => Ok((hop, *sent)),
            _ => Err("a side has no network operator"),
        }
    }
}
