//! The conditions of the rules, by name, so that each can be shown to matter.

use serde::Serialize;
use suki_ir::delivery::Bundle;
use suki_ir::{Kind, Program};

/// A condition that some rule needs. Each has a counter-example: a program that changes its meaning without it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Condition {
    /// Operators live in the family of their stream: a hop into a fault domain is implemented by that domain.
    StateInFamily,
    /// A stream of total order is distributed from one instance and by a key, whose elements stay in order; one ordered per
    /// key only by what the key determines.
    OrderOnWire,
    /// State is split only by what its group key determines.
    KeyDetermined,
    /// The two sides of a join are distributed by the same part of the join key.
    SameKeyBothSides,
    /// An un-keyed choice is made in one place.
    OneOracleOneMachine,
    /// A tick group stays whole.
    TickGroupWhole,
    /// Filters cross the boundary of a group only if a tick without input changes nothing in it.
    StutterInvariant,
    /// A timer stays at home with the state that hears it.
    TimerStays,
    /// A watermark reaches every part.
    WatermarkEverywhere,
    /// A key is built from types whose equality is equality of their encoding.
    CanonicalKey,
    /// The first hop from a client stays where the input has a `#[fixed_address]`.
    ClientsDoNotChange,
    /// A stateless operator crosses a hop towards the sender only with at most one output per input.
    OneOutputPerInput,
    /// A closure that asks for its member's id stays with that member.
    OwnIdStays,
    /// Facts of a feedback variable's definition are not facts of the variable.
    InductiveFacts,
    /// Two fault domains are merged only with the author's word.
    AuthorAllowsFusion,
    /// An operator whose type rustc infers from its readers is not merged, copied or rewritten, and neither are these readers.
    ClosedTypes,
    /// A plan adds, crosses and routes channels only for types whose encoding loses nothing.
    TransparentTypes,
    /// A plan keeps no elements that the program frees or never keeps.
    StateIsFreed,
    /// A closure that may panic runs only on the elements, and in the fault domain, where the program runs it.
    TotalClosures,
    /// The elements of one sender reach a state in order: stages on the way are spread by the sender, and paths that meet again at
    /// a tick have no channel of their own.
    SenderOrder,
    /// An operator whose watermark is derived from its data stays at home, with the paths from their common stream.
    WatermarkBehindData,
    /// The items of a `source_iter` are not moved on their way to an operator that depends on timing.
    ItemsFirst,
    /// A sequence that leaves a process loses its order, or reaches several partitions, only if the program could deliver
    /// whatever survives a crash of the sender.
    GapsUnobservable,
    /// A `merge` is partitioned only if its readers make the same of the partitions' joins as of the whole join.
    ReadersDistribute,
    /// The results of one element reach a tick or a `scan` together. If a key partitions it, those with the same key do.
    SiblingsTogether,
    /// Every lasting state that an input reaches is on disk before a result of that input passes `#[synced]` or `ready`.
    CommitsCoverState,
}

impl Condition {
    /// The conditions that keep the delivery promises. They restrict all rules of placement alike, and lie outside the Coq model.
    pub const DELIVERY: [Condition; 3] =
        [Condition::SenderOrder, Condition::WatermarkBehindData, Condition::ItemsFirst];

    /// The conditions that keep the effects of one input together. Like [`DELIVERY`](Self::DELIVERY), they restrict all rules.
    pub const ATOMICITY: [Condition; 2] = [Condition::SiblingsTogether, Condition::CommitsCoverState];

    /// The conditions of the rule table that concern Rust. The Coq model has no types, encodings, panics or memory.
    pub const OF_RUST: [Condition; 4] =
        [Condition::ClosedTypes, Condition::TransparentTypes, Condition::StateIsFreed, Condition::TotalClosures];

    /// All conditions of the rule table.
    pub const ALL: [Condition; 21] = [
        Condition::StateInFamily,
        Condition::OrderOnWire,
        Condition::KeyDetermined,
        Condition::SameKeyBothSides,
        Condition::OneOracleOneMachine,
        Condition::TickGroupWhole,
        Condition::StutterInvariant,
        Condition::TimerStays,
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

/// The conditions in force: all of them, except in a test that shows what one is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Conditions(u32);

impl Default for Conditions {
    fn default() -> Self {
        Self::all()
    }
}

impl Conditions {
    /// All conditions. Nothing else is sound.
    pub fn all() -> Self {
        Self(u32::MAX)
    }

    /// All but `condition`: for tests that show that the wrong rewrite fires without it.
    pub fn without(self, condition: Condition) -> Self {
        Self(self.0 & !(1 << condition as u32))
    }

    /// Whether `condition` is in force.
    pub fn hold(self, condition: Condition) -> bool {
        self.0 & (1 << condition as u32) != 0
    }
}
