//! The table of operators: their names, what they are applied to, what they take, what they become.

use super::connectors;
use super::fragment::Parameters::{self, Exactly};
use crate::barrier::Step;
use crate::op::{BUILTIN_AGGREGATES, BuiltinAggregate};
use crate::suggest::closest;
use crate::{Closure, Constant, ElementType, LibraryModule, LocationId, Op, Span, TickId};
use std::sync::LazyLock;

/// One operator as the text writes it.
pub(super) struct Spec {
    pub(super) name: &'static str,
    /// What stands before its dot.
    pub(super) starts_at: StartsAt,
    /// The arguments in parentheses; a type in `::<..>` comes first.
    pub(super) arguments: &'static [Argument],
    /// How many of the last arguments may be missing.
    pub(super) optional: usize,
    pub(super) usage: &'static str,
    /// The operator made of its arguments; `None` for `until`, which is a part of another operator.
    pub(super) make: fn(&mut Values) -> Option<Op>,
}

/// What an operator is applied to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StartsAt {
    Stream,
    Location,
    Tick,
}

/// What stands in an argument's place.
#[derive(Clone, Copy)]
pub(super) enum Argument {
    /// A type in `::<..>`.
    Type,
    Chain,
    Closure(Parameters),
    /// A key of elements; given exactly when the location before is a helper.
    Key,
    Location,
    Tick,
    Text,
    Duration,
    Count,
    /// A program or file.
    Connector,
}

impl Argument {
    /// What it is called in errors.
    pub(super) fn noun(self) -> &'static str {
        match self {
            Argument::Type => "a type in `::<..>`",
            Argument::Chain => "a stream",
            Argument::Closure(_) => "a closure",
            Argument::Key => "a key closure",
            Argument::Location => "a location",
            Argument::Tick => "a tick",
            Argument::Text => "a name in quotes",
            Argument::Duration => "a duration such as `20ms`",
            Argument::Count => "a constant",
            Argument::Connector => "a program or file",
        }
    }
}

/// The arguments of one operator, resolved, in order; streams are kept elsewhere.
#[derive(Default)]
pub(super) struct Values {
    pub(super) operator: &'static str,
    pub(super) at: Option<LocationId>,
    pub(super) element: Option<ElementType>,
    pub(super) closures: std::collections::VecDeque<Closure>,
    pub(super) location: Option<LocationId>,
    pub(super) tick: Option<TickId>,
    pub(super) text: Option<String>,
    pub(super) duration_ms: Option<u64>,
    pub(super) count: Option<(Constant, u32)>,
}

impl Values {
    fn closure(&mut self) -> Option<Closure> {
        self.closures.pop_front()
    }
}

const KEY: Argument = Argument::Key;
const F0: Argument = Argument::Closure(Exactly(0));
const F1: Argument = Argument::Closure(Exactly(1));
const F2: Argument = Argument::Closure(Exactly(2));
const F3: Argument = Argument::Closure(Exactly(3));

macro_rules! row {
    ($name:expr, [$($argument:expr),*], $usage:expr, $make:expr) => {
        Spec {
            name: $name,
            starts_at: StartsAt::Stream,
            arguments: &[$($argument),*],
            optional: 0,
            usage: $usage,
            make: $make,
        }
    };
}

/// `x.round_robin(c)` is written for `x.deal(c).demux(c)`.
pub(super) const ROUND_ROBIN: &str = "round_robin";

/// `p.read_from::<T>(csv(..))` is written for an `interval` and a `scan`.
pub(super) const READ_FROM: &str = "read_from";
/// `x.in_order(slot)` is written for `x.key_by(slot).entries().arrival_order()` and a `scan`.
pub(super) const IN_ORDER: &str = "in_order";
/// `x.ordered_by(key)` is written for the operators in [`crate::key_order`].
pub(super) const ORDERED_BY: &str = "ordered_by";
/// `x.interleave(y)` is written for the operators in [`crate::key_order`].
pub(super) const INTERLEAVE: &str = "interleave";
/// `x.recent(n)` is written for a union of `x` and `n - 1` successive `defer_tick`s.
pub(super) const RECENT: &str = "recent";
/// `scope.number()`, whose location may be left out.
pub(super) const NUMBER: &str = "number";
/// `x.ask::<Request, Reply>(..)` is written for the operators in [`crate::ask`].
pub(super) const ASK: &str = "ask";
const RECOVER_PART: &str = "recover_part";
/// Operators that are newer than flows with their names, which are used where a program has them.
const YIELDING: [&str; 15] = [
    ORDERED_BY,
    INTERLEAVE,
    ASK,
    "through",
    READ_FROM,
    "write_to",
    IN_ORDER,
    RECOVER_PART,
    "members",
    "ready",
    "window",
    "late",
    "next_round",
    NUMBER,
    RECENT,
];
/// Operators that are written for others.
#[cfg(test)]
pub(super) const WRITTEN_OUT: [&str; 9] =
    [ASK, RECENT, ROUND_ROBIN, IN_ORDER, ORDERED_BY, INTERLEAVE, "through", READ_FROM, "write_to"];

/// Returns all operators, and `until`.
pub(super) fn all() -> impl Iterator<Item = &'static Spec> {
    OPERATORS.iter().chain(&*AGGREGATES)
}

static AGGREGATES: LazyLock<Vec<Spec>> = LazyLock::new(|| {
    let names = BUILTIN_AGGREGATES.iter().map(|row| row.properties.name);
    names
        .map(|name| row!(name, [], format!("x.{name}()").leak(), |v| Some(aggregate(v.operator)?.op.clone())))
        .collect()
});

fn aggregate(name: &str) -> Option<&'static BuiltinAggregate> {
    BUILTIN_AGGREGATES.iter().find(|row| row.properties.name == name)
}

static OPERATORS: &[Spec] = &[
    Spec {
        starts_at: StartsAt::Location,
        ..row!("input", [Argument::Type, Argument::Text], "clients.input::<Request>(\"requests\")", |v| {
            Some(Op::Input { port: v.text.take()?, element: v.element.take()?, at: v.at? })
        })
    },
    Spec {
        starts_at: StartsAt::Location,
        ..row!("interval", [Argument::Duration], "leader.interval(20ms)", |v| {
            Some(Op::Interval { period_ms: v.duration_ms?, at: v.at? })
        })
    },
    Spec {
        starts_at: StartsAt::Location,
        ..row!("source_iter", [F0], "leader.source_iter(|| vec![1, 2])", |v| {
            Some(Op::SourceIter { items: v.closure()?, at: v.at? })
        })
    },
    Spec {
        starts_at: StartsAt::Location,
        ..row!("random", [Argument::Duration], "leader.random(20ms)", |v| {
            Some(Op::Random { period_ms: v.duration_ms?, at: v.at? })
        })
    },
    Spec {
        starts_at: StartsAt::Location,
        ..row!("recover", [Argument::Type, Argument::Text], "leader.recover::<Entry>(\"log\")", |v| {
            Some(Op::Recover { log: v.text.take()?, element: v.element.take()?, at: v.at? })
        })
    },
    Spec {
        starts_at: StartsAt::Location,
        ..row!("members", [Argument::Location], "leader.members(workers)", |v| {
            Some(Op::Members { at: v.at?, of: v.location? })
        })
    },
    Spec {
        starts_at: StartsAt::Tick,
        ..row!("first_tick", [], "round.first_tick()", |v| Some(Op::FirstTick(v.tick?)))
    },
    Spec {
        starts_at: StartsAt::Location,
        ..row!("output", [Argument::Text, Argument::Chain], "clients.output(\"replies\", x)", |v| {
            Some(Op::Output { port: v.text.take()?, to: v.at? })
        })
    },
    Spec {
        optional: 1,
        ..row!("send", [Argument::Location, KEY], "x.send(leader)", |v| {
            Some(Op::Send { to: v.location?, key: v.closure() })
        })
    },
    Spec {
        optional: 1,
        ..row!("broadcast", [Argument::Location, KEY], "x.broadcast(acceptors)", |v| {
            Some(Op::Broadcast { to: v.location?, key: v.closure() })
        })
    },
    Spec {
        optional: 1,
        ..row!("demux", [Argument::Location, KEY], "x.demux(proposers)", |v| {
            Some(Op::Demux { to: v.location?, key: v.closure() })
        })
    },
    row!("map", [F1], "x.map(|element| ..)", |v| Some(Op::Map(v.closure()?))),
    row!("filter", [F1], "x.filter(|element| ..)", |v| Some(Op::Filter(v.closure()?))),
    row!("filter_map", [F1], "x.filter_map(|element| ..)", |v| Some(Op::FilterMap(v.closure()?))),
    row!("flat_map", [F1], "x.flat_map(|element| ..)", |v| Some(Op::FlatMap(v.closure()?))),
    row!("union", [Argument::Chain], "x.union(y)", |_| Some(Op::Union)),
    row!("key_by", [F1], "x.key_by(|element| ..)", |v| Some(Op::KeyBy(v.closure()?))),
    row!("values", [], "x.values()", |_| Some(Op::Values)),
    row!("keys", [], "x.keys()", |_| Some(Op::Keys)),
    row!("entries", [], "x.entries()", |_| Some(Op::Entries)),
    row!("inspect", [F1], "x.inspect(|element| format!(\"saw {element:?}\"))", |v| Some(Op::Inspect(v.closure()?))),
    row!("ready", [], "versions.ready()", |_| Some(Op::Ready)),
    row!("unordered", [], "x.unordered()", |_| Some(Op::Unordered)),
    row!("join", [Argument::Chain], "x.join(y)", |v| Some(Op::Join { until: v.closure() })),
    row!("quorum", [F1, Argument::Count], "votes.quorum(|vote| .., 2)", |v| {
        let key = v.closure()?;
        let (count, members) = v.count.take()?;
        Some(Op::Quorum { key, count, members, until: v.closure() })
    }),
    row!("until", [Argument::Chain, F1], "x.join(y).until(watermark, |key| ..)", |_| None),
    row!("cross_product", [Argument::Chain], "x.cross_product(y)", |_| Some(Op::CrossProduct)),
    row!("unique", [], "x.unique()", |_| Some(Op::Unique)),
    row!("arrival_order", [], "x.arrival_order()", |_| Some(Op::ArrivalOrder)),
    row!("scan", [F0, F3], "x.scan(|| init, |state, element, out| ..)", |v| {
        Some(Op::Scan { init: v.closure()?, step: v.closure()? })
    }),
    // Read as `key_by`, `entries`, `arrival_order` and `scan`.
    row!(IN_ORDER, [F1], "x.in_order(|element| slot)", |_| None),
    row!(ORDERED_BY, [F1], "x.ordered_by(|element| key)", |_| None),
    row!(INTERLEAVE, [Argument::Chain], "x.interleave(y)", |_| None),
    row!("deal", [Argument::Location], "x.deal(workers).demux(workers)", |v| Some(Op::Deal { among: v.location? })),
    // Read as `deal` and `demux`.
    row!(ROUND_ROBIN, [Argument::Location], "x.round_robin(workers)", |_| None),
    row!(
        "through",
        [Argument::Type, Argument::Connector],
        "x.through::<Label>(program(\"python3 classify.py\"))",
        |v| { Some(connectors::through(&v.element.take()?, &v.closure()?)) }
    ),
    // Read as `interval` and `scan`.
    Spec {
        starts_at: StartsAt::Location,
        ..row!(READ_FROM, [Argument::Type, Argument::Connector], "p.read_from::<Order>(csv(\"orders.csv\"))", |_| None)
    },
    row!("write_to", [Argument::Connector], "x.write_to(csv(\"labels.csv\"))", |v| {
        Some(connectors::write_to(&v.closure()?))
    }),
    row!(
        ASK,
        [Argument::Type, Argument::Type, Argument::Text, Argument::Text, Argument::Text, F2, F1],
        "x.ask::<Request, Reply>(\"program\", \"input\", \"output\", |id, element| request, |reply| id)",
        |_| None
    ),
    row!("merge", [], "x.merge()", |_| Some(Op::Merge)),
    row!("persist_to", [Argument::Text], "x.persist_to(\"log\")", |v| Some(Op::PersistTo { log: v.text.take()? })),
    row!("batch", [Argument::Tick], "x.batch(tick)", |v| Some(Op::Batch(v.tick?))),
    row!("snapshot", [Argument::Tick], "x.snapshot(tick)", |v| Some(Op::Snapshot(v.tick?))),
    row!("window", [Argument::Tick, F1], "x.window(pane, |element| milliseconds)", |v| {
        Some(Op::Window { tick: v.tick?, time: v.closure()? })
    }),
    row!("late", [], "windowed.late()", |_| Some(Op::Late)),
    row!("next_round", [], "x.next_round()", |_| Some(Op::NextRound)),
    row!(RECENT, [Argument::Count], "x.recent(5)", |_| None),
    Spec {
        starts_at: StartsAt::Tick,
        optional: 1,
        ..row!(NUMBER, [Argument::Location], "pane.number()", |v| Some(Op::Number { tick: v.tick?, at: v.location? }))
    },
    row!("all_ticks", [], "x.all_ticks()", |_| Some(Op::AllTicks)),
    row!("all_ticks_atomic", [], "x.all_ticks_atomic()", |_| Some(Op::AllTicksAtomic)),
    row!("end_atomic", [], "x.end_atomic()", |_| Some(Op::EndAtomic)),
    row!("persist", [], "x.persist()", |_| Some(Op::Persist)),
    row!("fold", [F0, F2], "x.fold(|| init, |accumulator, element| ..)", |v| {
        Some(Op::Fold { init: v.closure()?, step: v.closure()? })
    }),
    row!("reduce", [F2], "x.reduce(|accumulator, element| ..)", |v| Some(Op::Reduce(v.closure()?))),
    row!("first", [], "x.first()", |_| Some(Op::First)),
    row!("last", [], "x.last()", |_| Some(Op::Last)),
    row!("sort", [], "x.sort()", |_| Some(Op::Sort)),
    row!("delta", [], "x.delta()", |_| Some(Op::Delta)),
    row!("anti_join", [Argument::Chain], "x.anti_join(keys)", |_| Some(Op::AntiJoin)),
    row!("enumerate", [], "x.enumerate()", |_| Some(Op::Enumerate)),
    row!("unwrap_or", [Argument::Chain], "x.unwrap_or(y)", |_| Some(Op::UnwrapOr)),
    Spec { optional: 1, ..row!("defer_tick", [F0], "x.defer_tick()", |v| Some(Op::DeferTick { init: v.closure() })) },
    row!("cross_singleton", [Argument::Chain], "x.cross_singleton(s)", |_| Some(Op::CrossSingleton)),
    row!("filter_if_some", [Argument::Chain], "x.filter_if_some(s)", |_| Some(Op::FilterIfSome)),
    row!("filter_if_none", [Argument::Chain], "x.filter_if_none(s)", |_| Some(Op::FilterIfNone)),
    row!("exchange", [Argument::Location, KEY], "x.exchange(helper, |element| key)", |v| {
        Some(Op::Exchange { to: v.location?, key: v.closure()? })
    }),
    row!("gather", [Argument::Location], "x.gather(leader)", |v| Some(Op::Gather { to: v.location? })),
    row!("replicate", [Argument::Location], "x.replicate(helper)", |v| Some(Op::Replicate { to: v.location? })),
    row!("barrier_begin", [], "x.barrier_begin()", |_| Some(Op::Barrier(Step::Begin))),
    row!("barrier_end", [], "x.barrier_end()", |_| Some(Op::Barrier(Step::End))),
    row!("barrier_raise", [], "x.barrier_raise()", |_| Some(Op::Barrier(Step::Raise))),
    row!("barrier_version", [], "x.barrier_version()", |_| Some(Op::Barrier(Step::Version))),
    row!("barrier_hold", [Argument::Chain], "x.barrier_hold(signals)", |_| Some(Op::Barrier(Step::Hold))),
    row!("barrier_mute", [Argument::Chain], "x.barrier_mute(signals)", |_| Some(Op::Barrier(Step::Mute))),
    row!("barrier_once", [], "x.barrier_once()", |_| Some(Op::Barrier(Step::Once))),
    Spec {
        starts_at: StartsAt::Location,
        ..row!(
            RECOVER_PART,
            [Argument::Type, Argument::Text, KEY],
            "helper.recover_part::<Entry>(\"log\", |element| key)",
            |v| Some(Op::RecoverPart { log: v.text.take()?, element: v.element.take()?, at: v.at?, key: v.closure()? })
        )
    },
];

/// `x.unique().until(w, f)` is written for `x.map(vote).quorum(first_vote, 1).until(w, f)`: each element is a vote for itself,
/// and the first one counts.
pub(super) static VOTE: Spec =
    row!("map", [], "x.unique()", |_| Some(Op::Map(canonical("|element| (MemberId::<()>::new(0), element)"))));
/// The second half.
pub(super) static FIRST_VOTE: Spec = row!("quorum", [], "x.unique().until(watermark, |element| ..)", |v| {
    let (key, count) = (canonical("|element| element.clone()"), Constant::from_canonical("1", Span::NONE));
    Some(Op::Quorum { key, count, members: 1, until: v.closure() })
});

/// The beats at which a source is read.
pub(super) static READ_BEATS: Spec = Spec {
    starts_at: StartsAt::Location,
    ..row!("interval", [], "p.read_from::<Order>(csv(\"orders.csv\"))", |v| {
        Some(Op::Interval { period_ms: connectors::READ_MS, at: v.at? })
    })
};
/// What is read at each.
pub(super) static READ_PIECE: Spec = row!("scan", [], "p.read_from::<Order>(csv(\"orders.csv\"))", |v| {
    Some(connectors::read_from(&v.element.take()?, &v.closure()?))
});

/// The first step of `ordered_by`.
pub(super) static ORDER_KEY: Spec =
    row!("key_by", [F1], "x.ordered_by(|element| key)", |v| Some(crate::key_order::key_by(&v.closure()?)));

/// The last step of `in_order`.
pub(super) static RELEASE: Spec =
    row!("scan", [], "x.in_order(|element| slot)", |v| Some(crate::slots::in_order(v.closure()?.span())));

fn canonical(text: &str) -> Closure {
    Closure::from_canonical(text, Span::NONE)
}

/// Whether flows may have the name of an operator, and are meant by it.
pub(super) fn yields(name: &str) -> bool {
    // Only the three oldest aggregates have reserved names, so that a new one breaks no program.
    YIELDING.contains(&name) || aggregate(name).is_some() && !["count", "max", "min"].contains(&name)
}

/// The operator called `name`.
pub(super) fn find(name: &str) -> Option<&'static Spec> {
    all().find(|spec| spec.name == name)
}

/// Returns whether the operator called `name` accepts arguments.
pub(crate) fn takes_arguments(name: &str) -> bool {
    find(name).is_some_and(|spec| !spec.arguments.is_empty())
}

/// What somebody who writes `name` should write, with `flows` to choose from, too.
pub(super) fn meant<'a>(name: &str, flows: impl Iterator<Item = &'a str>) -> Option<String> {
    /// Names from other dataflow systems.
    const ELSEWHERE: [(&str, &str); 13] = [
        ("concat", "union"),
        ("difference", "anti_join"),
        ("weaken_ordering", "unordered"),
        ("chain", "union"),
        ("distinct", "unique"),
        ("dedup", "unique"),
        ("flatten", "flat_map"),
        ("group_by", "key_by"),
        ("into_keyed", "key_by"),
        ("defer", "defer_tick"),
        ("delay", "defer_tick"),
        ("send_partitioned", "demux"),
        ("for_each", "output"),
    ];
    if matches!(name, "sort_by" | "sort_by_key" | "order_by") {
        return Some("map the elements to `(key, value)`, then use `sort()`".into());
    }
    if matches!(name, "tee" | "clone" | "split") {
        return Some("use the stream's name several times: each use receives all elements".into());
    }
    if let Some(unused) = LibraryModule::use_of(name) {
        return Some(unused);
    }
    let elsewhere = ELSEWHERE.iter().find(|(theirs, _)| *theirs == name).map(|(_, ours)| *ours);
    let near = elsewhere.or_else(|| closest(name, all().map(|spec| spec.name).chain(flows)));
    near.map(|near| format!("did you mean `{near}`?"))
}
