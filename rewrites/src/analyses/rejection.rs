//! The reasons for which the placement rules have rejected demands.
//!
//! A rule that cannot meet a demand records why, and advice is derived from these records.

use crate::language::condition::Condition;
use suki_ir::OperatorId;

/// A reason why an operator cannot run on partitions, or why its results cannot leave their process.
///
/// The reasons are ordered. An earlier one must be removed before the removal of a later one can help.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Rejection {
    /// The rule needs a closure that the program does not have, and the program is already compiled.
    NewClosure,
    /// The state of an unkeyed `scan` cannot be divided.
    State,
    /// The operator computes one result from all of its input.
    Aggregate,
    /// The stream has the events of `members`, which stay at the root process.
    Membership,
    /// The operators of its tick cannot be partitioned together.
    Tick,
    /// Its key cannot be hashed.
    Key,
    /// Its key has too few values to spread the work.
    FewKeys,
    /// Another operator reads its results as one sequence.
    Order {
        /// That operator.
        observer: OperatorId,
    },
    /// It receives a sequence, of which a crash of the sender must leave a prefix.
    Gaps,
    /// Its clients send to one address.
    FixedAddress,
    /// Its elements may not survive encoding, or their type is not known.
    OpaqueType,
    /// Sending the results of one element in one message needs closures, and the program is already compiled.
    NewPacking,
    /// Moving the stream could break this guarantee of plans.
    Promise(Condition),
}

impl Rejection {
    /// Returns the conditions of the rules that lead to it.
    pub fn conditions(self) -> Vec<Condition> {
        match self {
            Rejection::NewClosure | Rejection::FewKeys | Rejection::Membership => Vec::new(),
            Rejection::State => vec![Condition::KeyDetermined],
            Rejection::Aggregate => vec![Condition::OneOracleOneMachine],
            Rejection::Tick => vec![Condition::TickGroupWhole],
            Rejection::Key => vec![Condition::CanonicalKey],
            Rejection::Order { .. } => vec![Condition::OrderOnWire],
            Rejection::Gaps => vec![Condition::GapsUnobservable],
            Rejection::FixedAddress => vec![Condition::ClientsDoNotChange],
            Rejection::OpaqueType => vec![Condition::ClosedTypes, Condition::TransparentTypes],
            Rejection::NewPacking => vec![Condition::SiblingsTogether],
            Rejection::Promise(condition) => vec![condition],
        }
    }

    /// Returns whether it restricts the channels of a stream, wherever that is computed.
    pub fn is_about_channel(self) -> bool {
        matches!(self, Rejection::Order { .. } | Rejection::OpaqueType | Rejection::NewPacking | Rejection::Promise(_))
    }
}
