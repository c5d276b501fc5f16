//! The input and the result of a placement rule: a demand for a located stream, and the offers that meet it.

use super::{Head, LogicalId, Node, Place, PlaceId};
use egg::Id;
use smallvec::SmallVec;
use std::rc::Rc;
use suki_ir::OperatorId;

/// A request for a stream at a place, which is the input of a placement rule.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Demand {
    /// The place, shared by all demands for it.
    pub place: Rc<Place>,
    /// The interned ID of the place.
    pub place_id: PlaceId,
    /// The logical class of the stream.
    pub stream: Id,
}

impl Demand {
    /// Returns a need for another stream at the same place.
    pub fn beside(&self, stream: Id) -> Need {
        Need { place: self.place_id, stream }
    }
}

/// The compact form of a [`Demand`], as offers store it. [`Encoded::demand`](crate::Encoded::demand) expands it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Need {
    /// The interned ID of the place.
    pub place: PlaceId,
    /// The logical class of the stream.
    pub stream: Id,
}

/// One way to meet a demand.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Offer {
    /// The operation that produces the stream.
    pub means: Implementation,
    /// The located streams that the operation reads, nearly always one or two.
    pub needs: SmallVec<[Need; 2]>,
}

impl Offer {
    pub(crate) fn new(means: Implementation, needs: impl IntoIterator<Item = Need>) -> Self {
        Self { means, needs: needs.into_iter().collect() }
    }

    /// Returns the node that meets `demand` in this way, given the located class of each need.
    pub fn node(&self, demand: &Demand, needs: impl IntoIterator<Item = Id>) -> Node {
        let (from, to) = (|| self.needs[0].place, demand.place_id);
        let head = match self.means {
            Implementation::Execute(id) => Head::Execute(to, id),
            Implementation::Enter(id) => Head::Enter(from(), to, id),
            Implementation::Move => Head::Move(from(), to),
            Implementation::Widen => Head::Widen(from(), to),
            Implementation::Refer(variable) => Head::Refer(to, variable),
        };
        Node { head, children: std::iter::once(demand.stream).chain(needs).collect() }
    }
}

/// The operation that meets a demand.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Implementation {
    /// Execute the operator at the demand's place.
    Execute(LogicalId),
    /// Receive the stream through a network operator from the need's place.
    Enter(LogicalId),
    /// Exchange the stream from the need's place, within the fault domain.
    Move,
    /// Use the stream at the need's place unchanged, under a less specific distribution.
    Widen,
    /// Read the feedback variable; the need is its definition and may come later.
    Refer(OperatorId),
}
