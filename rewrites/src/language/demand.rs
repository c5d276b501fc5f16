//! The input and the result of a placement rule: a demand for a located stream, and the offers that meet it.

use super::{Head, LogicalId, Node, Place, PlaceId};
use egg::Id;
use smallvec::SmallVec;
use std::rc::Rc;
use suki_ir::OperatorId;

/// A stream wanted at a place, as rules are asked for it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Demand {
    /// Where: shared by all that is wanted there.
    pub place: Rc<Place>,
    /// The number of the place.
    pub place_id: PlaceId,
    /// The class of the stream, of sort D.
    pub stream: Id,
}

impl Demand {
    /// Another stream, wanted at the same place.
    pub fn beside(&self, stream: Id) -> Need {
        Need { place: self.place_id, stream }
    }
}

/// A stream wanted at a place, as offers have it: [`Encoded::demand`] says more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Need {
    /// The number of the place.
    pub place: PlaceId,
    /// The class of the stream, of sort D.
    pub stream: Id,
}

/// One way to meet a demand.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Offer {
    /// What is done.
    pub means: Implementation,
    /// What that needs in turn: nearly always one or two streams.
    pub needs: SmallVec<[Need; 2]>,
}

impl Offer {
    /// Returns the node that meets `demand` in this way, given the located class of each need.
    #[doc(hidden)]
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

/// What is done to meet a demand.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Implementation {
    /// Execute the operator at the demand's place.
    Execute(LogicalId),
    /// Receive the hop from the need's place.
    Enter(LogicalId),
    /// Move the stream from the need's place, within the family.
    Move,
    /// Use the stream as the need's place has it.
    Widen,
    /// Read the feedback variable; the need is its definition and may come later.
    Refer(OperatorId),
}
