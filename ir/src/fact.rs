//! What the author states about a stream for the optimizer's sake.

use crate::{Code, Program};
use serde::{Deserialize, Serialize};

/// A fact or estimate in an attribute on a `let`; it speaks of the `let`'s result.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "fact", content = "value", rename_all = "snake_case", deny_unknown_fields)]
pub enum Fact {
    /// `#[rate(0.001)]`: elements per unit of workload, summed over all members. An estimate.
    Rate(f64),
    /// `#[selectivity(0.9)]`: elements out for each element in. An estimate.
    Selectivity(f64),
    /// `#[bytes(64)]`: encoded size of one element. An estimate.
    Bytes(u64),
    /// `#[in_flight(1)]`: at most so many elements are on their way around its cycle at a time. An estimate.
    InFlight(u64),
    /// `#[fd((ballot, slot) -> command)]`: the fields on the left determine those on the right, at each member.
    Fd {
        /// The determining fields, by name.
        determinant: Vec<String>,
        /// The determined fields, by name.
        dependent: Vec<String>,
    },
    /// `#[agree(slot -> value)]`: the fields on the left determine those on the right, at all members together. Simulations check it,
    /// and no plan depends on it.
    ///
    /// The JSON format spells it as an [`Fd`](Self::Fd).
    #[serde(skip)]
    Agree {
        /// The determining fields, by name.
        determinant: Vec<String>,
        /// The determined fields, by name.
        dependent: Vec<String>,
    },
    /// `#[unique(id)]`: no two elements agree on these fields.
    Unique(Vec<String>),
    /// `#[routed]`: clients may choose the instance for this input by a key, as they may for each without a fixed address.
    Routed,
    /// `#[fixed_address]`: clients send this input to the location itself, since they know no other address.
    FixedAddress,
    /// `#[balanced]`: a demux whose targets get equal shares.
    Balanced,
    /// `#[at_least_once]`: clients may send an element of this input again.
    AtLeastOnce,
    /// `#[lossy]`: elements may be lost on this hop.
    Lossy,
    /// `#[piggyback]`: what this hop sends needs no write of its own, but goes with the next message to the same process, and
    /// at the latest when the sender has done all that is there. It means nothing where messages share writes anyway.
    Piggyback,
    /// `#[keys(32)]`: the key that partitions the work of this location has only so many values. An estimate.
    Keys(u64),
    /// `#[hot_key(0.1)]`: the most frequent value of that key has this share of the elements. An estimate.
    HotKey(f64),
    /// `#[synced]`: at a lazy location, the elements of this hop leave only once the log up to their turn is on disk.
    Synced,
    /// `#[volatile]`: at a lazy location, the elements of this stream and the state of its operator need not survive a crash.
    Volatile,
    /// `#[accept(S0031)]`: the author accepts the losses that this code predicts for the operators of this statement.
    Accept(Code),
}

/// The fields that a `#[unique]`, `#[fd]` or `#[agree]` names.
pub(crate) struct Constrained<'a> {
    pub attribute: &'static str,
    pub determinant: &'a [String],
    /// The determined fields; none if the determinant is unique.
    pub dependent: Option<&'a [String]>,
}

impl Fact {
    /// Returns whether the fact is an `#[agree]`.
    pub fn is_agreement(&self) -> bool {
        matches!(self, Fact::Agree { .. })
    }

    /// Returns whether the fact is an `#[accept]`.
    pub(crate) fn is_acceptance(&self) -> bool {
        matches!(self, Fact::Accept(_))
    }

    /// Returns the fields that the fact constrains, if it is about the values of elements.
    pub(crate) fn constrained(&self) -> Option<Constrained<'_>> {
        let (attribute, determinant, dependent) = match self {
            Fact::Agree { determinant, dependent } => ("agree", &determinant[..], Some(dependent)),
            Fact::Fd { determinant, dependent } => ("fd", &determinant[..], Some(dependent)),
            Fact::Unique(fields) => ("unique", &fields[..], None),
            _ => return None,
        };
        Some(Constrained { attribute, determinant, dependent: dependent.map(Vec::as_slice) })
    }
}

impl Program {
    /// Returns the program without `#[agree]` and `#[accept]`, which only checks read. Programs that differ only in these have the
    /// same plans and stored state.
    #[must_use]
    pub fn without_inert_facts(&self) -> Program {
        let mut program = self.clone();
        for operator in &mut program.operators {
            operator.facts.retain(|fact| !fact.is_agreement() && !fact.is_acceptance());
        }
        program
    }
}
