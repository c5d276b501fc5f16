//! The side conditions of the rules. Each has a name, so that a test can disable it and show that it is necessary.

use serde::Serialize;
use suki_ir::delivery::Bundle;
use suki_ir::{Kind, Program};

/// A side condition of a rule. Each has a counterexample: a program whose semantics change without it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Condition {
    /// Operators run in the fault domain of their stream: a network operator into a fault domain is implemented by that domain.
    StateInFamily,
    /// A totally ordered stream is distributed only from one instance and by a key, so that the elements of each key stay in order.
    /// A stream that is ordered per key is distributed only by a function of that key.
    OrderOnWire,
    /// State is partitioned only by a function of its group key.
    KeyDetermined,
    /// The two sides of a join are distributed by the same component of the join key.
    SameKeyBothSides,
    /// A nondeterministic choice without a key is made at one instance.
    OneOracleOneMachine,
    /// All operators of a tick group run at one place.
    TickGroupWhole,
    /// Filters cross the boundary of a group only if a tick without input changes nothing in it.
    StutterInvariant,
    /// A watermark reaches every partition.
    WatermarkEverywhere,
    /// A key is built from types whose equality is equality of their encoding.
    CanonicalKey,
    /// The first network operator from a client keeps its destination if the input has a `#[fixed_address]`.
    ClientsDoNotChange,
    /// A stateless operator moves before a network operator only if it has at most one output per input.
    OneOutputPerInput,
    /// A closure that reads its member's ID stays with that member.
    OwnIdStays,
    /// Facts of a feedback variable's definition are not facts of the variable.
    InductiveFacts,
    /// Two fault domains are fused only if the author allows it.
    AuthorAllowsFusion,
    /// An operator whose type rustc infers from its readers is not merged, copied or rewritten, and neither are these readers.
    ClosedTypes,
    /// A plan adds, crosses and routes channels only for types whose encoding loses nothing.
    TransparentTypes,
    /// A plan keeps no elements that the program frees or never keeps.
    StateIsFreed,
    /// A closure that may panic runs only on the elements, and in the fault domain, where the program runs it.
    TotalClosures,
    /// The elements of one sender reach a state in order: the stages in between are partitioned by sender, and paths that meet again
    /// at a tick have no channel of their own.
    SenderOrder,
    /// An operator whose watermark is derived from its data stays at the root process, with the paths from their common stream.
    WatermarkBehindData,
    /// The items of a `source_iter` pass no exchange before they reach an operator that depends on timing.
    ItemsFirst,
    /// A sequence that leaves a process loses its order, or reaches several partitions, only if the program could deliver
    /// whatever survives a crash of the sender.
    GapsUnobservable,
    /// A `merge` is partitioned only if its readers compute the same result from the joins of the partitions as from the whole join.
    ReadersDistribute,
    /// The results of one element reach a tick or a `scan` together. If a key partitions it, those with the same key do.
    SiblingsTogether,
    /// Every lasting state that an input reaches is on disk before a result of that input passes `#[synced]` or `ready`.
    CommitsCoverState,
    /// A request whose key the caller chooses passes no exchange between its fork and the `join` with its result, which could
    /// overtake it there. This also excludes some safe plans, so it is enforced only if the best plan without it is not safe.
    RequestsFirst,
}

impl Condition {
    /// The conditions that preserve the delivery guarantees. They restrict all placement rules alike, and lie outside the Coq model.
    pub const DELIVERY: [Condition; 3] =
        [Condition::SenderOrder, Condition::WatermarkBehindData, Condition::ItemsFirst];

    /// The conditions that keep the effects of one input together. Like [`DELIVERY`](Self::DELIVERY), they restrict all rules.
    pub const ATOMICITY: [Condition; 2] = [Condition::SiblingsTogether, Condition::CommitsCoverState];

    /// The conditions of the rule table that concern Rust. The Coq model has no types, encodings, panics or memory.
    pub const OF_RUST: [Condition; 4] =
        [Condition::ClosedTypes, Condition::TransparentTypes, Condition::StateIsFreed, Condition::TotalClosures];

    /// All conditions of the rule table.
    pub const ALL: [Condition; 20] = [
        Condition::StateInFamily,
        Condition::OrderOnWire,
        Condition::KeyDetermined,
        Condition::SameKeyBothSides,
        Condition::OneOracleOneMachine,
        Condition::TickGroupWhole,
        Condition::StutterInvariant,
        Condition::WatermarkEverywhere,
        Condition::CanonicalKey,
        Condition::ClientsDoNotChange,
        Condition::OneOutputPerInput,
        Condition::OwnIdStays,
        Condition::InductiveFacts,
        Condition::AuthorAllowsFusion,
        Condition::ClosedTypes,
        Condition::TransparentTypes,
        Condition::StateIsFreed,
        Condition::TotalClosures,
        Condition::GapsUnobservable,
        Condition::ReadersDistribute,
    ];

    /// Returns the condition that keeps the paths of a bundle in step.
    pub(crate) fn of_bundle(program: &Program, bundle: &Bundle) -> Self {
        let has_watermark = bundle.ends.iter().any(|end| program.operator(*end).op.kind() == Kind::Keyed);
        if has_watermark { Condition::WatermarkBehindData } else { Condition::SenderOrder }
    }
}

/// The set of enforced conditions. It contains all of them, except in tests and advice that show the effect of one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Conditions(u32);

impl Default for Conditions {
    fn default() -> Self {
        Self::all()
    }
}

impl Conditions {
    /// Returns the set of all conditions. No other set is sound.
    pub fn all() -> Self {
        Self(u32::MAX)
    }

    /// Removes `condition`, to show which unsound rewrites it prevents.
    pub fn without(self, condition: Condition) -> Self {
        Self(self.0 & !(1 << condition as u32))
    }

    /// Returns whether `condition` is enforced.
    pub fn hold(self, condition: Condition) -> bool {
        self.0 & (1 << condition as u32) != 0
    }
}
