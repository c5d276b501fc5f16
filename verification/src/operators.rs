//! What the checker holds of each operator: one row, without any default, so that none is accepted unasked.
//!
//! The table is its own: what `suki_ir` holds of operators is read by the optimizer, too.

use suki_ir::Op;
use suki_ir::barrier::Step;

/// A pattern for the aggregates that the checker knows. The checker does not compile until a new one is listed here and in the table.
///
/// List an operator only if its result for a key depends on the elements of that key alone. Unless it has a step closure, the
/// result must also be independent of their order.
macro_rules! any_aggregate {
    () => {
        Op::Fold { .. } | Op::Reduce(_) | Op::Count | Op::Max | Op::Min
    };
}
pub(crate) use any_aggregate;

/// Returns whether a closure decides the operator's result type. A certificate may then give its origin, to tell it from another
/// operator with the same text.
pub fn decides_type(op: &Op) -> bool {
    matches!(op, Op::Map(_) | Op::FilterMap(_) | Op::FlatMap(_) | Op::KeyBy(_))
        || matches!(op, Op::Scan { .. } | Op::Fold { .. } | Op::Quorum { .. })
}

/// One row of the table.
pub struct Properties {
    /// How many inputs it has.
    pub inputs: usize,
    /// What term it becomes.
    pub term: TermKind,
    /// The clock of its result, by those of its inputs.
    pub clock: Clock,
    /// Whether a tick without input neither changes what it keeps nor lets anything out.
    pub idles: Idles,
    /// Whether it yields nothing in such a tick.
    pub silent: Silent,
    /// Whether it yields beats of a timer.
    pub beats: Beats,
    /// Whether two copies of it yield the same.
    pub copies: Copies,
}

/// What term an operator becomes. Inside a tick group, kinds from `Stateless` on become one for any operator of a tick.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TermKind {
    /// A source, by its origin.
    Source,
    /// A hop, or the variable that one on a cycle is.
    Hop,
    /// None of its own: moves are no part of what a plan means.
    Move,
    /// An effect, by its origin.
    Effect,
    /// A sink, by its origin.
    Sink,
    /// A choice of members, by its origin.
    Deal,
    /// A choice of an order, by its origin.
    ArrivalOrder,
    /// What enters a tick, by its origin.
    Entry,
    /// What an earlier tick has made, by its origin.
    Deferred,
    /// What leaves a tick, by its origin.
    Exit,
    /// A function of one element, or of its key.
    Stateless,
    /// A union of bags.
    Union,
    /// State for each key, over bags.
    Keyed,
    /// A function of the history.
    Scan,
    /// A function of all of its inputs as bags.
    WholeBags,
    /// A function of all of its input.
    Whole,
    /// Exists in tick groups only.
    InTick,
}

/// The clock of a result, by those of the inputs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Clock {
    /// That of all inputs.
    Same,
    /// None, as all inputs.
    Outside,
    /// A tick, that of all inputs.
    Inside,
    /// The tick that the operator names; inputs have none.
    Enter,
    /// The tick that the operator names; inputs have none, or are in its atomic region.
    Read,
    /// None; inputs are in a tick.
    Leave,
    /// The atomic region of the tick that the inputs are in.
    LeaveAtomic,
    /// None; inputs are in an atomic region.
    EndAtomic,
}

/// When a tick without input leaves an operator as it is, and lets nothing out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Idles {
    /// Always.
    Always,
    /// When its first input yields nothing.
    IfSilent,
    /// When its first input yields what it did in the tick before.
    IfSteady,
    /// When the same goes round: its input yields what it yields itself.
    IfKept,
    /// Never for certain.
    Never,
}

/// When an operator yields nothing in a tick without input.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Silent {
    /// Always, as long as [`Idles`] holds.
    Always,
    /// When its first input does, unless it yields a value of nothing.
    First,
    /// When both inputs do.
    Both,
    /// When either input does.
    Either,
    /// Never, but the same as in the tick before.
    Steady,
    /// Never for certain.
    Never,
}

/// What an operator does with beats of a timer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Beats {
    /// It makes them.
    Begin,
    /// What comes in as a beat leaves as one, or enters a tick group as one.
    Pass,
    /// A state or another location has heard them.
    End,
}

/// Whether two copies of an operator agree.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Copies {
    /// Yes, or there are none, since each has an origin.
    Agree,
    /// Perhaps not: the result depends on when something comes.
    Differ,
}

macro_rules! table {
    ($($op:pat => $inputs:literal $term:ident $clock:ident $idles:ident $silent:ident $beats:ident $copies:ident;)*) => {
        /// What the checker holds of an operator.
        pub fn properties(op: &Op) -> &'static Properties {
            match op {
                $($op => &Properties {
                    inputs: $inputs,
                    term: TermKind::$term,
                    clock: Clock::$clock,
                    idles: Idles::$idles,
                    silent: Silent::$silent,
                    beats: Beats::$beats,
                    copies: Copies::$copies,
                },)*
            }
        }
    };
}

table! {
    //                                   inputs term         clock       idles    silent beats copies
    Op::Input { .. } =>                  0      Source       Outside     Always   First  End   Agree;
    Op::Interval { .. } =>               0      Source       Outside     Always   First  Begin Agree;
    Op::SourceIter { .. } =>             0      Source       Outside     Always   First  End   Agree;
    Op::Random { .. } =>                 0      Source       Outside     Always   First  Begin Agree;
    Op::Members { .. } =>                0      Source       Outside     Always   First  Begin Agree;
    Op::Recover { .. } =>                0      Source       Outside     Always   First  End   Agree;
    Op::RecoverPart { .. } =>            0      Source       Outside     Always   First  End   Agree;
    Op::Send { .. } =>                   1      Hop          Outside     Always   First  End   Agree;
    Op::Broadcast { .. } =>              1      Hop          Outside     Always   First  End   Agree;
    Op::Demux { .. } =>                  1      Hop          Outside     Always   First  End   Agree;
    Op::Map(_) =>                        1      Stateless    Same        Always   First  Pass  Agree;
    Op::Filter(_) =>                     1      Stateless    Same        Always   First  Pass  Agree;
    Op::FilterMap(_) =>                  1      Stateless    Same        Always   First  Pass  Agree;
    Op::FlatMap(_) =>                    1      Stateless    Same        Always   First  Pass  Agree;
    Op::Union =>                         2      Union        Same        Always   Both   Pass  Agree;
    Op::KeyBy(_) =>                      1      Stateless    Same        Always   First  Pass  Agree;
    Op::Values =>                        1      Stateless    Same        Always   First  Pass  Agree;
    Op::Keys =>                          1      Stateless    Same        Always   First  Pass  Agree;
    Op::Entries =>                       1      Stateless    Same        Always   First  Pass  Agree;
    Op::Unordered =>                     1      Stateless    Same        Always   First  Pass  Agree;
    Op::Inspect(_) =>                    1      Effect       Same        IfSilent First  Pass  Agree;
    Op::Ready =>                         1      Effect       Outside     IfSilent First  Pass  Agree;
    Op::PersistTo { .. } =>              1      Effect       Outside     IfSilent First  Pass  Agree;
    Op::Join { until: None } =>          2      Keyed        Same        Always   Either End   Agree;
    Op::Join { until: Some(_) } =>       3      Keyed        Same        Always   Either End   Differ;
    Op::Quorum { until: None, .. } =>    1      Keyed        Same        Always   First  End   Agree;
    Op::Quorum { until: Some(_), .. } => 2      Keyed        Same        Always   First  End   Differ;
    Op::Unique =>                        1      Keyed        Same        Always   First  End   Agree;
    Op::CrossProduct =>                  2      WholeBags    Same        Always   Either End   Agree;
    Op::Merge =>                         1      WholeBags    Outside     Always   First  End   Agree;
    Op::ArrivalOrder =>                  1      ArrivalOrder Outside     Always   First  Pass  Agree;
    Op::Scan { .. } =>                   1      Scan         Same        IfSilent First  End   Agree;
    Op::Deal { .. } =>                   1      Deal         Outside     Always   First  Pass  Agree;
    Op::Fold { .. } =>                   1      Whole        Same        Always   First  End   Agree;
    Op::Reduce(_) =>                     1      Whole        Same        Always   First  End   Agree;
    Op::Count =>                         1      Whole        Same        Always   First  End   Agree;
    Op::Max =>                           1      Whole        Same        Always   First  End   Agree;
    Op::Min =>                           1      Whole        Same        Always   First  End   Agree;
    Op::Output { .. } =>                 1      Sink         Outside     Always   First  End   Agree;
    Op::Batch(_) =>                      1      Entry        Enter       Always   Always Pass  Agree;
    Op::Snapshot(_) =>                   1      Entry        Read        Always   Never  End   Agree;
    Op::AllTicks =>                      1      Exit         Leave       IfSilent First  End   Agree;
    Op::AllTicksAtomic =>                1      InTick       LeaveAtomic Never    First  End   Agree;
    Op::EndAtomic =>                     1      Exit         EndAtomic   Never    First  End   Agree;
    Op::FirstTick(_) =>                  0      InTick       Inside      Never    First  End   Agree;
    Op::Persist =>                       1      InTick       Inside      IfSilent Steady End   Agree;
    Op::First =>                         1      InTick       Inside      Always   First  End   Agree;
    Op::Last =>                          1      InTick       Inside      Always   First  End   Agree;
    Op::Sort =>                          1      InTick       Inside      Always   First  End   Agree;
    Op::Delta =>                         1      InTick       Inside      IfSteady Always End   Agree;
    Op::AntiJoin =>                      2      InTick       Inside      Always   First  End   Agree;
    Op::Enumerate =>                     1      InTick       Inside      Always   First  End   Agree;
    Op::UnwrapOr =>                      2      InTick       Inside      Always   Never  End   Agree;
    Op::DeferTick { .. } =>              1      Deferred     Inside      IfKept   Never  End   Agree;
    Op::CrossSingleton =>                2      InTick       Inside      Always   Either End   Agree;
    Op::FilterIfSome =>                  2      InTick       Inside      Always   Either End   Agree;
    Op::FilterIfNone =>                  2      InTick       Inside      Always   First  End   Agree;
    Op::Exchange { .. } =>               1      Move         Outside     Always   First  Pass  Agree;
    Op::Gather { .. } =>                 1      Move         Outside     Always   First  Pass  Agree;
    Op::Replicate { .. } =>              1      Move         Outside     Always   First  Pass  Agree;
    // The operators of scopes are encoded as sources, whatever their kind of term.
    Op::Read { .. } =>                   0      Source       Outside     Never    Never  End   Agree;
    Op::Number { .. } =>                 0      InTick       Inside      Never    Never  End   Agree;
    Op::Write(_) =>                      1      Effect       Inside      Never    Never  End   Differ;
    Op::Window { .. } =>                 1      Entry        Enter       Never    Never  End   Differ;
    Op::Late =>                          1      Exit         Leave       Never    Never  End   Differ;
    Op::NextRound =>                     1      Deferred     Inside      Never    Never  End   Differ;
    // Barriers are removed before a plan is encoded. Only their inputs and clocks are read here.
    Op::Barrier(Step::Hold | Step::Mute) => 2   Whole        Outside     Never    Never  Pass  Differ;
    Op::Barrier(_) =>                    1      Whole        Outside     Never    Never  Pass  Differ;
}
