//! The e-nodes of logical and located classes. The payloads of heads are interned, so nodes are small and cheap to compare.

use crate::{Logical, Place};
use egg::{Id, Language};
use indexmap::IndexSet;
use rustc_hash::FxBuildHasher;
use smallvec::SmallVec;
use std::cell::RefCell;
use std::hash::Hash;
use std::rc::Rc;
use suki_ir::OperatorId;

/// An interned [`Logical`] head.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct LogicalId(u32, u32);

impl LogicalId {
    /// Returns a head with the same payload that only the source's operator `id` has.
    pub(crate) fn only_for(self, id: OperatorId) -> Self {
        Self(self.0, id.0 + 1)
    }
}

/// An interned [`Place`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct PlaceId(u32);

/// The head of an e-node.
///
/// A [`Head::Logical`] node belongs to a *logical class* of equal streams. Every other node belongs to a *located class*: one stream
/// at one place. The first child of such a node is its logical class, so congruence never merges two located classes. Its further
/// children are the located classes that it reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Head {
    /// A logical operator, whose children are logical classes.
    Logical(LogicalId),
    /// The specification of a located class: any behavior of the stream, with the place's distribution. It is never extracted.
    At(PlaceId),
    /// A logical operator that runs at the place.
    Execute(PlaceId, LogicalId),
    /// A network operator, from the first place to the second.
    Enter(PlaceId, PlaceId, LogicalId),
    /// An exchange from the first place to the second, within one fault domain. Between two fused locations it is a queue.
    Move(PlaceId, PlaceId),
    /// The stream at the first place, used at the second, whose distribution is less specific.
    Widen(PlaceId, PlaceId),
    /// A feedback variable that is read at the place. It reads its definition, which may depend on it.
    Refer(PlaceId, OperatorId),
}

impl Head {
    /// Returns the place of the node's stream, or `None` for a logical node.
    pub fn place(self) -> Option<PlaceId> {
        match self {
            Head::Logical(_) => None,
            Head::At(place) | Head::Execute(place, _) | Head::Refer(place, _) => Some(place),
            Head::Enter(_, to, _) | Head::Move(_, to) | Head::Widen(_, to) => Some(to),
        }
    }
}

/// An e-node.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Node {
    /// The operator.
    pub head: Head,
    /// The operands.
    pub children: Children,
}

/// The operands of a node. They are stored inline, because nearly all nodes have at most four, and nodes are copied often.
pub type Children = SmallVec<[Id; 4]>;

impl Language for Node {
    /// The variant of the head. It is coarse because egg indexes the classes of each discriminant, and no rule searches by head.
    type Discriminant = std::mem::Discriminant<Head>;

    fn discriminant(&self) -> Self::Discriminant {
        std::mem::discriminant(&self.head)
    }

    fn matches(&self, other: &Self) -> bool {
        self.head == other.head && self.children.len() == other.children.len()
    }

    fn children(&self) -> &[Id] {
        &self.children
    }

    fn children_mut(&mut self) -> &mut [Id] {
        &mut self.children
    }
}

/// Hash-consed payloads. Equal payloads get equal IDs, in order of first appearance.
type Interner<T> = IndexSet<Rc<T>, FxBuildHasher>;

fn intern<T: Hash + Eq>(known: &mut Interner<T>, value: T) -> u32 {
    let index = known.get_index_of(&value).unwrap_or_else(|| known.insert_full(Rc::new(value)).0);
    u32::try_from(index).expect("fewer than 2^32 payloads")
}

/// All payloads of one e-graph.
#[derive(Clone, Debug, Default)]
pub struct Payloads {
    logicals: Interner<Logical>,
    /// The places. Rules intern new ones through a shared reference.
    places: RefCell<Interner<Place>>,
}

impl Payloads {
    /// Interns `logical`, and returns its ID.
    pub(crate) fn intern_logical(&mut self, logical: Logical) -> LogicalId {
        LogicalId(intern(&mut self.logicals, logical), 0)
    }

    /// Interns `place`, and returns its ID.
    pub(crate) fn intern_place(&self, place: Place) -> PlaceId {
        PlaceId(intern(&mut self.places.borrow_mut(), place))
    }

    /// Returns the logical head with this ID.
    pub fn logical(&self, id: LogicalId) -> &Logical {
        &self.logicals[id.0 as usize]
    }

    /// Returns a shared handle to the logical head, which the caller can hold while it interns others.
    pub(crate) fn shared_logical(&self, id: LogicalId) -> Rc<Logical> {
        self.logicals[id.0 as usize].clone()
    }

    /// Returns the place with this ID.
    pub fn place(&self, id: PlaceId) -> Rc<Place> {
        self.places.borrow()[id.0 as usize].clone()
    }
}
