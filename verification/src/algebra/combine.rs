//! What is combined before it is sent, and again behind it.

use super::{Function, Made, Sides, Verdict};
use crate::kernel::terms::TermId;
use suki_certificate::Logical;
use suki_ir::{LocationKind, Op};

impl Sides<'_> {
    /// `Combine(p(Hop(x))) = Combine(p(Hop(Combine(x))))`, for what keeps each element once, and for the join of all, when p
    /// only drops the sender's id.
    pub(super) fn combine_early(&self, left: TermId, right: TermId) -> Verdict {
        let (combine, mut late) = self.terms.unary(left)?;
        let (again, mut early) = self.terms.unary(right)?;
        if combine != again {
            return Err("the two sides use different combiners");
        }
        match combine {
            Logical::Keyed(Op::Unique) => {
                if let (Ok((p, x)), Ok((q, y))) = (self.stateless(late), self.stateless(early)) {
                    if p != q {
                        return Err("the two sides have different stateless operators");
                    }
                    // The senders keep all distinct elements, of which the receiver might keep a bounded image.
                    self.points(late).map_err(|_| "the senders would retain elements that the source does not")?;
                    (late, early) = (x, y);
                }
            }
            Logical::Whole(Op::Merge) => {
                let (of, also) = (self.points(late)?, self.points(early)?);
                (late, early) = (of, also);
            }
            _ => return Err("the result depends on how often and in which groups elements are combined"),
        }
        let ((hop, x), (same, sent)) = (self.terms.unary(late)?, self.terms.unary(early)?);
        self.remembers(hop)?;
        let (before, y) = self.terms.unary(sent)?;
        if hop == same && before == combine && x == y {
            return Ok(());
        }
        Err("the two sides do not send the same stream over the same channel")
    }

    /// The hop by which points of a lattice come: from members it is behind what drops their ids.
    fn points(&self, stream: TermId) -> Result<TermId, &'static str> {
        let Ok((stages, arrived)) = self.stateless(stream) else {
            let (hop, _) = self.terms.unary(stream)?;
            let from_members = matches!(self.remembers(hop)?, LocationKind::Cluster { .. });
            return if from_members { Err("the values carry their senders' IDs") } else { Ok(stream) };
        };
        let (hop, _) = self.terms.unary(arrived)?;
        let from_members = matches!(self.remembers(hop)?, LocationKind::Cluster { .. });
        let drops_id = Function::of(Made::element(), stages)?.only_makes(&Made::part(&["1"]));
        if from_members && drops_id { Ok(arrived) } else { Err("the merge does not commute with the map") }
    }
}
