//! The operators of the language, with their parameters. Each has a row of properties in `op/table.rs`, or at the end
//! of this file if it is a built-in aggregate.

mod aggregate;
mod table;

use crate::barrier::Step;
use crate::{Closure, Constant, ElementType, LocationId, TickId};
pub use aggregate::{BuiltinAggregate, Reads};
use serde::{Deserialize, Serialize};
pub use table::{Kind, Matters, OnLoss, Properties, ResultOrder, ResultRetries, State, Ticks, Timing};

/// One operator with its parameters, without its inputs.
///
/// Each has a row in the table of [`Op::properties`], which the passes over programs read.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Op {
    /// `clients.input::<T>("port")`: what clients send. No inputs.
    Input {
        /// The port's name, unique among inputs.
        port: String,
        /// The declared element type.
        element: ElementType,
        /// The external location.
        at: LocationId,
    },
    /// `loc.interval(20ms)`: a timer. No inputs.
    Interval {
        /// Milliseconds between beats.
        period_ms: u64,
        /// Where it beats.
        at: LocationId,
    },
    /// `loc.source_iter(|| vec![1, 2])`: the items, once, at start. No inputs.
    SourceIter {
        /// Makes the items.
        items: Closure,
        /// Where they arise.
        at: LocationId,
    },
    /// `loc.random(20ms)`: a fresh random `u64` with every beat, the only randomness. No inputs.
    Random {
        /// Milliseconds between beats.
        period_ms: u64,
        /// Where it beats.
        at: LocationId,
    },
    /// `loc.recover::<T>("log")`: at start, what an earlier incarnation wrote to the log here. No inputs.
    Recover {
        /// The log's element type.
        element: ElementType,
        /// The name that a `persist_to` at the same location gives.
        log: String,
        /// Where the log is.
        at: LocationId,
    },
    /// `t.first_tick()`: in a tick, an optional `()` that is some in the first tick only. No inputs.
    FirstTick(TickId),
    /// `x.send(loc)`: to a process, or with `key` to the part of a helper that the key's hash names.
    Send {
        /// A process, or a helper of one.
        to: LocationId,
        /// Given exactly when `to` is a helper: the key of an element as it arrives.
        key: Option<Closure>,
    },
    /// `x.broadcast(c)`: a copy to every member of a cluster; with `key`, to one part of each member's helper.
    Broadcast {
        /// A cluster, or a helper of one.
        to: LocationId,
        /// Given exactly when `to` is a helper: the key of an element as it arrives.
        key: Option<Closure>,
    },
    /// `x.demux(c)`: each `(MemberId<c>, T)` to its member; with `key`, to one part of the member's helper.
    Demux {
        /// A cluster, or a helper of one.
        to: LocationId,
        /// Given exactly when `to` is a helper: the key of an element as it arrives.
        key: Option<Closure>,
    },
    /// `x.map(f)`.
    Map(Closure),
    /// `x.filter(p)`; `p` takes a reference.
    Filter(Closure),
    /// `x.filter_map(f)`.
    FilterMap(Closure),
    /// `x.flat_map(f)`.
    FlatMap(Closure),
    /// `x.union(y)`: both, in no order.
    Union,
    /// `x.key_by(f)`: a keyed stream; `f` takes a reference and returns an owned key.
    KeyBy(Closure),
    /// `x.values()`: the values of a keyed stream, in no order.
    Values,
    /// `x.keys()`: the key of each element of a keyed stream, in no order.
    Keys,
    /// `x.entries()`: the pairs `(K, V)` of a keyed stream as a collection, in no order.
    Entries,
    /// `x.inspect(f)`: the same elements; the runtime logs what `f` says of a reference to each.
    Inspect(Closure),
    /// `x.unordered()`: the same elements; whatever order they had is given up.
    Unordered,
    /// `x.join(y)`: pairs of equal keys, each pair once. Inputs: left, right, and a watermark when `until` is given.
    Join {
        /// `.until(w, f)`: a key whose `f` is below the watermark is forgotten.
        until: Option<Closure>,
    },
    /// `x.quorum(f, n)`: each key once, when `n` distinct source members have sent it.
    /// Inputs: votes, and a watermark when `until` is given.
    Quorum {
        /// The key of a vote, without the member.
        key: Closure,
        /// The number of members as written.
        count: Constant,
        /// The number of members.
        members: u32,
        /// `.until(w, f)`: keys whose `f` is below the watermark are neither counted nor emitted.
        until: Option<Closure>,
    },
    /// `x.cross_product(y)`: all pairs `(T, U)`.
    CrossProduct,
    /// `x.unique()`: each element once.
    Unique,
    /// `x.arrival_order()`: an order in which elements arrive, decided by this operator's oracle; per key on a keyed stream.
    ArrivalOrder,
    /// `x.scan(init, step)`: state through an ordered stream or batch; per key on a keyed stream.
    Scan {
        /// Makes the first state.
        init: Closure,
        /// `|state, element, out|`.
        step: Closure,
    },
    /// `x.deal(c)`: `(MemberId<c>, T)`, members in turn. `x.round_robin(c)` is written for `x.deal(c).demux(c)`.
    Deal {
        /// The cluster whose members take turns.
        among: LocationId,
    },
    /// `x.merge()`: the join of all lattice points so far, each time it grows; a lattice stream.
    Merge,
    /// `x.persist_to("log")`: each element once it is on disk.
    PersistTo {
        /// The log's name, unique in its location.
        log: String,
    },
    /// `clients.output("port", x)`: what clients get; `x` carries `(ClientId, T)`.
    Output {
        /// The port's name, unique among outputs.
        port: String,
        /// The external location.
        to: LocationId,
    },
    /// `x.batch(t)`: enters a tick.
    Batch(TickId),
    /// `x.snapshot(t)`: enters a tick with the value that a running value has when the tick starts.
    Snapshot(TickId),
    /// `x.all_ticks()`: leaves a tick.
    AllTicks,
    /// `x.all_ticks_atomic()`: leaves a tick into an atomic region, which belongs to the tick's group.
    AllTicksAtomic,
    /// `x.end_atomic()`: leaves an atomic region.
    EndAtomic,
    /// In a tick, `x.persist()`: everything of all ticks so far.
    Persist,
    /// `x.fold(init, step)`: one accumulator; per key on a keyed stream. A running value outside ticks, a singleton inside.
    Fold {
        /// Makes the first accumulator.
        init: Closure,
        /// `|accumulator: &mut A, element: T|`.
        step: Closure,
    },
    /// `x.reduce(step)`: as a fold that starts with the first element, `|accumulator: &mut T, element: T|`; an optional.
    Reduce(Closure),
    /// `x.count()`: how many, a `u64`; per key on a keyed stream. A running value outside ticks, a singleton inside.
    Count,
    /// `x.max()`: the largest element; per key on a keyed stream. A running value outside ticks, an optional inside.
    Max,
    /// `x.min()`: the smallest element; per key on a keyed stream. A running value outside ticks, an optional inside.
    Min,
    /// In a tick, `x.first()`: an optional, of an ordered batch.
    First,
    /// In a tick, `x.last()`: an optional, of an ordered batch.
    Last,
    /// In a tick, `x.sort()`: an ordered batch, by `Ord`.
    Sort,
    /// In a tick, `x.delta()`: what is in `x` now and was not in the tick before, as a difference of bags.
    Delta,
    /// In a tick, `x.anti_join(keys)`: the pairs whose key is not in `keys`.
    AntiJoin,
    /// In a tick, `x.enumerate()`: pairs with positions, of an ordered batch.
    Enumerate,
    /// In a tick, `x.unwrap_or(y)`: a singleton from an optional and a singleton.
    UnwrapOr,
    /// In a tick, `x.defer_tick(init)`: the value of the tick before; `init` for singletons.
    DeferTick {
        /// Makes the value of the first tick; given exactly for singletons.
        init: Option<Closure>,
    },
    /// In a tick, `x.cross_singleton(s)`: pairs `(T, &S)`, none when `s` is none.
    CrossSingleton,
    /// In a tick, `x.filter_if_some(s)`: `x` when `s` is some.
    FilterIfSome,
    /// In a tick, `x.filter_if_none(s)`: `x` when `s` is none.
    FilterIfNone,
    /// In a plan, `x.exchange(helper, key)`: to the part that the key's hash names, within one fault domain.
    Exchange {
        /// A helper of the fault domain that `x` lives in.
        to: LocationId,
        /// The key of an element.
        key: Closure,
    },
    /// In a plan, `x.gather(loc)`: from all parts to one instance of the fault domain, the root process or a helper of one part.
    Gather {
        /// The root location, or a helper with one part.
        to: LocationId,
    },
    /// In a plan, `x.replicate(helper)`: to every part, within one fault domain.
    Replicate {
        /// A helper of the fault domain that `x` lives in.
        to: LocationId,
    },
    /// In a plan, `helper.recover_part::<T>("log", key)`: at start, the elements of the log whose key names this part. No inputs.
    RecoverPart {
        /// The log's element type.
        element: ElementType,
        /// The name that a `persist_to` at the same helper gives.
        log: String,
        /// The helper whose parts have the log.
        at: LocationId,
        /// The key of an element, by which the `persist_to` is spread, too.
        key: Closure,
    },
    /// `loc.members(c)`: the changes of `c`'s membership that `loc` observes, as `Change<c>`. No inputs.
    Members {
        /// The observer.
        at: LocationId,
        /// The observed cluster.
        of: LocationId,
    },
    /// `versions.ready()`: the same elements, each of which reports that this member has completed that version of its cluster.
    Ready,
    /// In a plan, an operator of a [barrier](crate::barrier).
    Barrier(Step),
    /// `loc.read_from::<T>(csv(..))` of a file that [feeds an epoch](crate::scope::origins): its rows, and then it ends.
    /// The stream is outside scopes. No inputs.
    #[serde(rename = "ReadFrom")]
    Read {
        /// The type of a row.
        element: ElementType,
        /// Makes the connector, as in `|| csv("orders.csv")`.
        source: Closure,
        /// The location that reads.
        at: LocationId,
    },
    /// In an epoch, `x.write_to(csv(..))` to a file or `stdout()`: the same elements, which are published once for each epoch.
    /// The closure makes the connector, as in `|| csv("totals.csv")`.
    #[serde(rename = "WriteTo")]
    Write(Closure),
    /// `x.window(pane, time)`: enters an epoch of `windows` by event time.
    Window {
        /// The epoch.
        tick: TickId,
        /// Takes a reference to an element, and returns its time as a `u64` of milliseconds.
        time: Closure,
    },
    /// `w.late()`: the elements that the `window` operator `w` refused, outside the scope.
    Late,
    /// In a loop, `x.next_round()`: the collection of the round before. There is another round if `x` has an element anywhere.
    NextRound,
    /// `scope.number()`: a `u64` singleton. It counts epochs or rounds from zero, or is the start of the window. No inputs.
    Number {
        /// The epoch or loop.
        tick: TickId,
        /// The location of the result. The text may omit it, and then means the location of the reader.
        at: LocationId,
    },
}

/// What an operator names besides its inputs.
enum Named {
    At(LocationId),
    To(LocationId),
    Among(LocationId),
    Tick(TickId),
    TickAt(TickId, LocationId),
    Nothing,
}

/// The closures of an operator, to read (`iter`) or to change (`iter_mut`).
macro_rules! closures {
    ($op:expr, $iter:ident) => {
        match $op {
            Op::Map(f) | Op::Filter(f) | Op::FilterMap(f) | Op::FlatMap(f) | Op::KeyBy(f) => vec![f],
            Op::Inspect(f) | Op::Reduce(f) | Op::SourceIter { items: f, .. } => vec![f],
            Op::Send { key, .. } | Op::Broadcast { key, .. } | Op::Demux { key, .. } => key.$iter().collect(),
            Op::Exchange { key, .. } | Op::RecoverPart { key, .. } => vec![key],
            Op::Scan { init, step } | Op::Fold { init, step } => vec![init, step],
            Op::Join { until } => until.$iter().collect(),
            Op::Quorum { key, until, .. } => std::iter::once(key).chain(until).collect(),
            Op::DeferTick { init } => init.$iter().collect(),
            Op::Input { .. } | Op::Interval { .. } | Op::Random { .. } | Op::Recover { .. } | Op::FirstTick(_) => {
                Vec::new()
            }
            Op::Union | Op::Values | Op::Keys | Op::Entries | Op::Unordered | Op::CrossProduct | Op::Unique => {
                Vec::new()
            }
            Op::ArrivalOrder | Op::Deal { .. } | Op::Merge | Op::PersistTo { .. } | Op::Output { .. } => Vec::new(),
            Op::Batch(_) | Op::Snapshot(_) | Op::AllTicks | Op::AllTicksAtomic | Op::EndAtomic => Vec::new(),
            Op::Persist | builtin_aggregate!() | Op::First | Op::Last | Op::Sort | Op::Delta => Vec::new(),
            Op::AntiJoin | Op::Enumerate | Op::UnwrapOr | Op::CrossSingleton | Op::Barrier(_) => Vec::new(),
            Op::FilterIfSome | Op::FilterIfNone | Op::Gather { .. } | Op::Replicate { .. } => Vec::new(),
            Op::Members { .. } | Op::Ready | Op::Late | Op::NextRound | Op::Number { .. } => Vec::new(),
            Op::Read { source: f, .. } | Op::Write(f) | Op::Window { time: f, .. } => vec![f],
        }
    };
}

impl Op {
    /// The location or tick that it names.
    fn named(&self) -> Named {
        match self {
            Op::Input { at, .. }
            | Op::Interval { at, .. }
            | Op::SourceIter { at, .. }
            | Op::Random { at, .. }
            | Op::Members { at, .. }
            | Op::Read { at, .. }
            | Op::Recover { at, .. }
            | Op::RecoverPart { at, .. }
            | Op::Output { to: at, .. } => Named::At(*at),
            Op::Send { to, .. }
            | Op::Broadcast { to, .. }
            | Op::Demux { to, .. }
            | Op::Exchange { to, .. }
            | Op::Gather { to }
            | Op::Replicate { to } => Named::To(*to),
            Op::Deal { among } => Named::Among(*among),
            Op::Batch(tick) | Op::Snapshot(tick) | Op::FirstTick(tick) | Op::Window { tick, .. } => Named::Tick(*tick),
            Op::Number { tick, at } => Named::TickAt(*tick, *at),
            Op::Write(_) | Op::Late | Op::NextRound => Named::Nothing,
            Op::Map(_) | Op::Filter(_) | Op::FilterMap(_) | Op::FlatMap(_) | Op::Union | Op::KeyBy(_) => Named::Nothing,
            Op::Values | Op::Keys | Op::Entries | Op::Inspect(_) | Op::Unordered | Op::PersistTo { .. } => {
                Named::Nothing
            }
            Op::Join { .. } | Op::Quorum { .. } | Op::CrossProduct | Op::Unique | Op::Merge => Named::Nothing,
            Op::ArrivalOrder | Op::Scan { .. } | Op::Fold { .. } | Op::Reduce(_) => Named::Nothing,
            builtin_aggregate!() | Op::First | Op::Last | Op::Sort | Op::Delta | Op::AntiJoin => Named::Nothing,
            Op::AllTicks | Op::AllTicksAtomic | Op::EndAtomic | Op::Persist | Op::Enumerate => Named::Nothing,
            Op::UnwrapOr | Op::DeferTick { .. } | Op::CrossSingleton => Named::Nothing,
            Op::FilterIfSome | Op::FilterIfNone | Op::Ready | Op::Barrier(_) => Named::Nothing,
        }
    }

    /// The location that a hop or a move leads to.
    pub fn target(&self) -> Option<LocationId> {
        if let Named::To(to) = self.named() { Some(to) } else { None }
    }

    /// The location at which a source or a `number` arises, or whose clients an output reaches.
    pub fn stands_at(&self) -> Option<LocationId> {
        if let Named::At(at) | Named::TickAt(_, at) = self.named() { Some(at) } else { None }
    }

    /// The cluster whose members it gives elements to, in turn.
    pub fn among(&self) -> Option<LocationId> {
        if let Named::Among(among) = self.named() { Some(among) } else { None }
    }

    /// The tick domain that it names.
    pub fn tick(&self) -> Option<TickId> {
        if let Named::Tick(tick) | Named::TickAt(tick, _) = self.named() { Some(tick) } else { None }
    }

    /// The log that it reads at a start, and where that is.
    pub fn recovers(&self) -> Option<(&str, LocationId)> {
        if let Op::Recover { log, at, .. } | Op::RecoverPart { log, at, .. } = self { Some((log, *at)) } else { None }
    }

    /// All closures, in textual order.
    pub fn closures(&self) -> Vec<&Closure> {
        closures!(self, iter)
    }

    /// [`closures`](Self::closures), to change them.
    pub fn closures_mut(&mut self) -> Vec<&mut Closure> {
        closures!(self, iter_mut)
    }

    /// Whether the author says of some closure what it costs.
    pub fn states_cost(&self) -> bool {
        self.closures().iter().any(|closure| closure.cost_ns().is_some())
    }

    /// Forgets what the author says of that.
    pub fn forget_cost(&mut self) {
        if self.states_cost() {
            self.closures_mut().into_iter().for_each(|closure| *closure = closure.with_cost_ns(None));
        }
    }
}

aggregate::aggregates! {
    //       name    shape     reads   counts loss  result
    Count => "count" Singleton Nothing Always Needs Some("u64");
    Max =>   "max"   Optional  Order   Never  Mends None;
    Min =>   "min"   Optional  Order   Never  Mends None;
}
