//! What is known of each operator: one row, from which the passes over programs read.
//!
//! No column has a default, so a new operator compiles once each question has an answer.

use super::{Op, builtin_aggregate};
use crate::barrier::Step;

/// One row of the table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Properties {
    /// The name in the text.
    pub name: &'static str,
    /// What sort of operator it is.
    pub kind: Kind,
    /// Whether it is inside or outside ticks.
    pub ticks: Ticks,
    /// The order of its result, where that is a collection or keyed.
    pub order: ResultOrder,
    /// Whether its result depends on the order of its input.
    pub needs_order: Matters,
    /// How often an element of its result may come.
    pub retries: ResultRetries,
    /// Whether an element that comes again changes its result.
    pub counts: Matters,
    /// What elements that a hop has lost do to its result.
    pub on_loss: OnLoss,
    /// What it remembers from one moment to another.
    pub state: State,
    /// When its result comes.
    pub timing: Timing,
}

/// What sort of thing an operator is; decides where it may live.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Kind {
    /// Makes elements from outside or from time; carries an oracle.
    Source,
    /// Crosses into another fault domain.
    Hop,
    /// Looks at one element at a time and keeps nothing.
    Stateless,
    /// Does something that lasts or that people see with each element, which it passes on: never copied, never left out.
    Effect,
    /// Keeps state for each key; its state can be split by that key.
    Keyed,
    /// Keeps state for the whole stream, or per key on a keyed stream.
    Ordered,
    /// Leaves to outside.
    Sink,
    /// Makes one value of many elements, or one for each key: a running value outside ticks, afresh in each tick inside.
    Aggregate,
    /// Enters or leaves a tick or an atomic region.
    Boundary,
    /// Exists only within a tick.
    InTick,
    /// Changes only the place within a fault domain; exists only in plans.
    Move,
}

/// Whether an operator is inside or outside ticks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ticks {
    /// Inside, outside, and in an atomic region.
    Any,
    /// Inside and outside, but in no atomic region.
    Both,
    /// Outside only.
    Outside,
    /// Inside only.
    Inside,
    /// Takes a stream into the tick that it names.
    Enter,
    /// Takes a running value into the tick that it names, also from the atomic region.
    Read,
    /// Takes a stream out of its tick.
    Leave,
    /// Takes a stream out of its tick, into the atomic region.
    LeaveAtomic,
    /// Takes a stream out of the atomic region.
    EndAtomic,
}

/// The order of a result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ResultOrder {
    /// None.
    None,
    /// All elements, one after the other.
    Total,
    /// That of the first input.
    Same,
    /// That of the first input, as far as it is among elements of one key.
    PerKey,
    /// One that the operator chooses or keeps: of all elements, or per key on a keyed stream.
    Chosen,
    /// That of the input, when one instance of a process sends to one instance of each member; that of all elements also
    /// when it sends to several parts, which then have their shares in order; that of each key also when each key has one
    /// sender and one receiver.
    Hop,
    /// That of the input, when one part sends to one part; that of all elements also when it sends to several.
    Exchange,
    /// That of the input, when one part sends.
    Gather,
    /// That of the input, when one part sends; that of each key also when several do.
    Replicate,
}

/// Whether something about the input matters to the result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Matters {
    /// No.
    Never,
    /// Yes.
    Always,
    /// Yes, unless the author says otherwise of the operator's step: `#[commutative]`, `#[idempotent]`.
    ByStep,
}

/// How often an element of a result may come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ResultRetries {
    /// Once, whatever the inputs repeat.
    Once,
    /// Again, even when the inputs repeat nothing.
    Again,
    /// Again when it does in some input.
    Inputs,
    /// Again when it does in the first input; the second one only decides whether an element is there.
    First,
}

/// What lost elements do to a result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnLoss {
    /// It lacks elements, too.
    Lacks,
    /// It is right as soon as what was lost has come again.
    Mends,
    /// It is wrong for good.
    Needs,
    /// It is wrong for good, unless the author says `#[idempotent]` of the operator's step.
    ByStep,
}

/// What an operator remembers from one moment to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// Nothing that a restart could lose.
    Nothing,
    /// What has come, outside ticks; nothing inside.
    Outside,
    /// What has come, also from tick to tick.
    Always,
}

/// When a result comes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Timing {
    /// With each element: the beat of a timer is still one.
    AtOnce,
    /// At the same moment as its inputs, but made of a state or a whole tick.
    OfState,
    /// Later than its inputs, so that a cycle through it ends.
    Later,
    /// When a timer says so.
    Beats,
}

/// Builds [`Properties`] from the cells of a row.
macro_rules! row {
    ($name:literal $kind:ident $ticks:ident $order:ident $needs_order:ident $retries:ident $counts:ident
        $on_loss:ident $state:ident $timing:ident) => {
        Properties {
            name: $name,
            kind: Kind::$kind,
            ticks: Ticks::$ticks,
            order: ResultOrder::$order,
            needs_order: Matters::$needs_order,
            retries: ResultRetries::$retries,
            counts: Matters::$counts,
            on_loss: OnLoss::$on_loss,
            state: State::$state,
            timing: Timing::$timing,
        }
    };
}
pub(super) use row;

macro_rules! table {
    ($($op:pat => $name:literal $($cell:ident)*;)*) => {
        impl Op {
            /// What is known of the operator, whatever its parameters and inputs are.
            pub fn properties(&self) -> &'static Properties {
                match self {
                    $($op => &row!($name $($cell)*),)*
                    builtin_aggregate!() => &self.builtin_aggregate().expect("the pattern comes from the rows").properties,
                }
            }
        }
    };
}

table! {
    //                             name               kind      ticks       order    needs  retries counts loss   state   timing
    Op::Input { .. } =>            "input"            Source    Outside     None     Never  Once    Never  Lacks  Nothing Later;
    Op::Interval { .. } =>         "interval"         Source    Outside     Total    Never  Once    Never  Lacks  Nothing Beats;
    Op::SourceIter { .. } =>       "source_iter"      Source    Outside     Total    Never  Once    Never  Lacks  Nothing Later;
    Op::Random { .. } =>           "random"           Source    Outside     Total    Never  Once    Never  Lacks  Nothing Beats;
    Op::Members { .. } =>          "members"          Source    Outside     Total    Never  Once    Never  Lacks  Nothing Beats;
    Op::Recover { .. } =>          "recover"          Source    Outside     Total    Never  Again   Never  Lacks  Nothing Later;
    Op::RecoverPart { .. } =>      "recover_part"     Source    Outside     Total    Never  Again   Never  Lacks  Nothing Later;
    Op::Send { .. } =>             "send"             Hop       Outside     Hop      Never  Inputs  Never  Lacks  Nothing Later;
    Op::Broadcast { .. } =>        "broadcast"        Hop       Outside     Hop      Never  Inputs  Never  Lacks  Nothing Later;
    Op::Demux { .. } =>            "demux"            Hop       Outside     Hop      Never  Inputs  Never  Lacks  Nothing Later;
    Op::Map(_) =>                  "map"              Stateless Any         Same     Never  Inputs  Never  Lacks  Nothing AtOnce;
    Op::Filter(_) =>               "filter"           Stateless Any         Same     Never  Inputs  Never  Lacks  Nothing AtOnce;
    Op::FilterMap(_) =>            "filter_map"       Stateless Any         Same     Never  Inputs  Never  Lacks  Nothing AtOnce;
    Op::FlatMap(_) =>              "flat_map"         Stateless Any         Same     Never  Inputs  Never  Lacks  Nothing AtOnce;
    Op::Union =>                   "union"            Stateless Any         None     Never  Inputs  Never  Lacks  Nothing AtOnce;
    Op::KeyBy(_) =>                "key_by"           Stateless Any         PerKey   Never  Inputs  Never  Lacks  Nothing AtOnce;
    Op::Values =>                  "values"           Stateless Any         None     Never  Inputs  Never  Lacks  Nothing AtOnce;
    Op::Keys =>                    "keys"             Stateless Any         None     Never  Inputs  Never  Lacks  Nothing AtOnce;
    Op::Entries =>                 "entries"          Stateless Any         None     Never  Inputs  Never  Lacks  Nothing AtOnce;
    Op::Unordered =>               "unordered"        Stateless Any         None     Never  Inputs  Never  Lacks  Nothing AtOnce;
    Op::Inspect(_) =>              "inspect"          Effect    Any         Same     Never  Inputs  Never  Lacks  Nothing AtOnce;
    Op::Ready =>                   "ready"            Effect    Outside     Same     Never  Inputs  Never  Lacks  Nothing AtOnce;
    Op::PersistTo { .. } =>        "persist_to"       Effect    Outside     Same     Never  Inputs  Never  Needs  Nothing AtOnce;
    Op::Join { until: None } =>    "join"             Keyed     Both        None     Never  Inputs  Never  Needs  Outside OfState;
    Op::Join { until: Some(_) } => "join"             Keyed     Outside     None     Never  Inputs  Never  Needs  Outside OfState;
    Op::Quorum { .. } =>           "quorum"           Keyed     Outside     None     Never  Once    Never  Mends  Outside OfState;
    Op::Unique =>                  "unique"           Keyed     Both        None     Never  Once    Never  Mends  Outside OfState;
    Op::CrossProduct =>            "cross_product"    Ordered   Both        None     Never  Inputs  Never  Needs  Outside OfState;
    Op::ArrivalOrder =>            "arrival_order"    Ordered   Outside     Chosen   Never  Inputs  Never  Lacks  Nothing AtOnce;
    Op::Scan { .. } =>             "scan"             Ordered   Both        Chosen   Always Inputs  ByStep ByStep Always  OfState;
    Op::Deal { .. } =>             "deal"             Ordered   Outside     Same     Always Inputs  Always Lacks  Nothing AtOnce;
    Op::Merge =>                   "merge"            Ordered   Outside     None     Never  Again   Never  Mends  Always  OfState;
    Op::Fold { .. } =>             "fold"             Aggregate Any         None     ByStep Once    ByStep ByStep Outside OfState;
    Op::Reduce(_) =>               "reduce"           Aggregate Any         None     ByStep Once    ByStep ByStep Outside OfState;
    Op::Output { .. } =>           "output"           Sink      Outside     Same     Never  Inputs  Never  Needs  Nothing OfState;
    Op::Batch(_) =>                "batch"            Boundary  Enter       Same     Never  Inputs  Never  Lacks  Nothing AtOnce;
    Op::Snapshot(_) =>             "snapshot"         Boundary  Read        Same     Never  Once    Never  Lacks  Nothing Later;
    Op::AllTicks =>                "all_ticks"        Boundary  Leave       Same     Never  Inputs  Never  Lacks  Nothing OfState;
    Op::AllTicksAtomic =>          "all_ticks_atomic" Boundary  LeaveAtomic Same     Never  Inputs  Never  Lacks  Nothing OfState;
    Op::EndAtomic =>               "end_atomic"       Boundary  EndAtomic   Same     Never  Inputs  Never  Lacks  Nothing OfState;
    Op::FirstTick(_) =>            "first_tick"       InTick    Inside      Total    Never  Once    Never  Lacks  Nothing OfState;
    Op::Persist =>                 "persist"          InTick    Inside      Same     Never  Inputs  Never  Lacks  Always  OfState;
    Op::First =>                   "first"            InTick    Inside      Same     Always Once    Never  Lacks  Nothing OfState;
    Op::Last =>                    "last"             InTick    Inside      Same     Always Once    Always Lacks  Nothing OfState;
    Op::Sort =>                    "sort"             InTick    Inside      Total    Never  Inputs  Never  Lacks  Nothing OfState;
    Op::Delta =>                   "delta"            InTick    Inside      None     Never  Inputs  Never  Lacks  Always  OfState;
    Op::AntiJoin =>                "anti_join"        InTick    Inside      Same     Never  First   Never  Lacks  Nothing OfState;
    Op::Enumerate =>               "enumerate"        InTick    Both        Same     Always Inputs  Always Needs  Outside OfState;
    Op::UnwrapOr =>                "unwrap_or"        InTick    Inside      Same     Never  Inputs  Never  Lacks  Nothing OfState;
    Op::DeferTick { .. } =>        "defer_tick"       InTick    Inside      Same     Never  Inputs  Never  Lacks  Always  Later;
    Op::CrossSingleton =>          "cross_singleton"  InTick    Inside      Same     Never  Inputs  Never  Lacks  Nothing OfState;
    Op::FilterIfSome =>            "filter_if_some"   InTick    Inside      Same     Never  First   Never  Lacks  Nothing OfState;
    Op::FilterIfNone =>            "filter_if_none"   InTick    Inside      Same     Never  First   Never  Lacks  Nothing OfState;
    Op::Read { .. } =>             "read_from"        Source    Outside     Total    Never  Once    Never  Lacks  Always  Later;
    Op::Write(_) =>                "write_to"         Effect    Inside      Same     Never  Inputs  Never  Lacks  Nothing AtOnce;
    Op::Window { .. } =>           "window"           Boundary  Enter       Same     Never  Inputs  Never  Lacks  Always  AtOnce;
    Op::Late =>                    "late"             Boundary  Leave       Same     Never  Inputs  Never  Lacks  Nothing OfState;
    Op::NextRound =>               "next_round"       InTick    Inside      Same     Never  Inputs  Never  Lacks  Always  Later;
    Op::Number { .. } =>           "number"           InTick    Inside      Total    Never  Once    Never  Lacks  Nothing OfState;
    Op::Exchange { .. } =>         "exchange"         Move      Outside     Exchange Never  Inputs  Never  Lacks  Nothing AtOnce;
    Op::Gather { .. } =>           "gather"           Move      Outside     Gather   Never  Inputs  Never  Lacks  Nothing AtOnce;
    Op::Replicate { .. } =>        "replicate"        Move      Outside     Replicate Never  Inputs  Never  Lacks  Nothing AtOnce;
    Op::Barrier(Step::Begin) =>    "barrier_begin"    Ordered   Outside     None     Never  Once    Never  Lacks  Nothing AtOnce;
    Op::Barrier(Step::End) =>      "barrier_end"      Ordered   Outside     None     Never  Once    Never  Lacks  Nothing AtOnce;
    Op::Barrier(Step::Raise) =>    "barrier_raise"    Ordered   Outside     None     Never  Once    Never  Lacks  Nothing AtOnce;
    Op::Barrier(Step::Version) =>  "barrier_version"  Ordered   Outside     None     Never  Once    Never  Lacks  Nothing Later;
    Op::Barrier(Step::Hold) =>     "barrier_hold"     Ordered   Outside     Same     Never  First   Never  Lacks  Nothing AtOnce;
    Op::Barrier(Step::Mute) =>     "barrier_mute"     Ordered   Outside     Same     Never  First   Never  Lacks  Nothing AtOnce;
    Op::Barrier(Step::Once) =>     "barrier_once"     Ordered   Outside     None     Never  First   Never  Lacks  Nothing AtOnce;
}

impl Op {
    /// The name in the text.
    pub fn name(&self) -> &'static str {
        self.properties().name
    }

    /// What sort of operator it is.
    pub fn kind(&self) -> Kind {
        self.properties().kind
    }
}
