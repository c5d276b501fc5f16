//! The terms of the e-graph, and the data that rules exchange. This layer depends on no other.
//!
//! A [`Node`] belongs to a *logical class* of equal streams, or to a *located class*: one stream at one [`Place`]. An algebraic rule
//! [derives](Derived) equal logical terms. A placement rule answers a [`Demand`] for a located class with [offers](Offer).

pub mod condition;
mod demand;
mod equality;
mod node;
mod place;
mod rule_names;

pub use demand::{Demand, Implementation, Need, Offer};
pub use equality::{Derived, Side};
pub use node::{Children, Head, LogicalId, Node, Payloads, PlaceId};
pub use place::{Place, Role};
pub use rule_names::{
    DECOUPLE, ENTER, FUSE, GATHER, GATHER_TOGETHER, LOCK_KEYS, ORDER_BY_KEY, PARTITION, PARTITION_TOGETHER, SEND_BY_KEY,
};
