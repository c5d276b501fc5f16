//! The obstacles of a plan in words: where each one is, its cause, and the condition that a plan needs there.

use super::{expression, obstacles, words};
use serde::Serialize;
use std::cell::LazyCell;
use std::fmt;
use suki_cost_model::Bound;
use suki_driver::explain::{self, Cause, NewClosure};
use suki_driver::reliance::Reliance;
use suki_driver::{CheckedPlan, CostedProgram};
use suki_ir::check::unpartitioned_locations;
use suki_ir::compare::twins;
use suki_ir::connectors::written_name;
use suki_ir::old_data::handler_part::HandlerPart;
use suki_ir::reach::reached;
use suki_ir::shards::is_sharded;
use suki_ir::view::Picture;
use suki_ir::{Kind, Op, OperatorId, Program, Sources};
use suki_optimizer::{Objective, Stop};
use suki_rewrites::Rejection;
use suki_rewrites::analyses::lineage::Unknown;
use suki_rewrites::analyses::{barrier, combiner};
use suki_rewrites::language::condition::Condition;

/// The fix for a handler whose state ties all of its events together.
const SEQUENTIAL: &str = "this handler is sequential; if keys are independent, use `#[shards]`, and if clients rely on one order, \
                          count the votes with `quorum`; the manual's page \"Shards\" shows both";

/// The changes after which a barrier needs no new closure.
const BARRIER_IN_RUST: &str = "keep totals in a separate `fold` or `count`; bring all rare events in by one stream, and let all of \
                               them emit their results inside sweeps, or all outside them";

/// A reason why a plan does not gain from more machines.
#[derive(Debug, Serialize)]
pub struct Limit {
    /// The file of the operator. Null if no operator is the cause, or if the program is written in Rust.
    pub file: Option<String>,
    /// The line in that file, from 1: that of the quoted expression if it is unambiguous, or else that of the operator.
    pub line: Option<usize>,
    /// The cause, which names the operator and its statement.
    pub cause: String,
    /// The condition that a plan needs, or a change that may meet it. It has not been planned, so it promises no gain.
    pub fix: String,
}

impl fmt::Display for Limit {
    /// Writes the place and the cause.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.file.as_ref().zip(self.line) {
            Some((file, line)) => write!(f, "{file}:{line}: {}", self.cause),
            None => f.write_str(&self.cause),
        }
    }
}

impl Limit {
    /// Returns the limit for the summary: a rewrite that a program in Rust cannot get, or else the first of [`Limit::all`] if the plan
    /// leaves most of its budget unused or gains little.
    pub fn foremost(plan: &CheckedPlan, sources: &dyn Fn() -> Option<Sources>) -> Option<Limit> {
        match has_spare_budget(plan) || !explain::scales(plan) {
            true => Self::all(plan, sources).into_iter().next(),
            false => explain::new_closure(plan).map(|it| Writer::new(plan, sources).new_closure(&it)),
        }
    }

    /// Lists the limits of a plan, the most fundamental first. `sources` reads the files of its program.
    ///
    /// A plan for throughput that leaves most of its budget unused has at least one, unless its throughput is unbounded.
    pub fn all(plan: &CheckedPlan, sources: &dyn Fn() -> Option<Sources>) -> Vec<Limit> {
        let writer = LazyCell::new(|| Writer::new(plan, sources));
        let mut found = Vec::from_iter(explain::new_closure(plan).map(|it| writer.new_closure(&it)));
        found.extend(explain::obstacles(plan).into_iter().flat_map(|it| writer.limits(it)));
        let is_for_throughput = plan.goal().objective == Objective::Throughput;
        if found.is_empty() && has_spare_budget(plan) && is_for_throughput && plan.after().throughput_per_s.is_finite()
        {
            found.push(writer.cost());
        }
        found
    }
}

fn has_spare_budget(plan: &CheckedPlan) -> bool {
    plan.after().machines * 2 < u64::from(plan.outcome().machines_max)
}

struct Writer<'a> {
    plan: &'a CheckedPlan,
    sources: Option<Sources>,
    picture: Picture,
}

impl<'a> Writer<'a> {
    fn new(plan: &'a CheckedPlan, sources: &dyn Fn() -> Option<Sources>) -> Self {
        Self { plan, sources: sources(), picture: CostedProgram::source(plan).picture() }
    }

    fn op(&self, id: OperatorId) -> &Op {
        &self.plan.source().operator(id).op
    }

    /// Names an operator and its statement.
    fn named(&self, id: OperatorId) -> String {
        let own = || (written_name(self.op(id)), self.picture.cards[self.picture.card_of[id.index()]].title.clone());
        match self.plan.source().authored(id).map_or_else(own, |it| (it.name(), it.statement())) {
            ("output", title) => format!("`{title}`"),
            (name, title) => format!("`{name}` in `{title}`"),
        }
    }

    /// Returns whether the location of an operator leads to a watermark that is fed back without `in_order`.
    fn shares_location_with_watermark(&self, id: OperatorId) -> bool {
        let (source, streams) = (self.plan.source(), suki_ir::infer(self.plan.source()).0);
        unpartitioned_locations(source, &streams).contains(&source.root_of(streams[id.index()].at))
    }

    fn at(&self, id: Option<OperatorId>, cause: String, fix: impl Into<String>) -> Limit {
        let place = self
            .sources
            .as_ref()
            .zip(id)
            .and_then(|(sources, id)| sources.locate(self.plan.source().operator(id).span));
        let line_of = |text: &str, byte: usize| 1 + text.bytes().take(byte).filter(|byte| *byte == b'\n').count();
        let (file, line) =
            place.map(|(file, span)| (file.name.clone(), line_of(&file.text, span.start as usize))).unzip();
        Limit { file, line, cause, fix: fix.into() }
    }

    /// Describes an expression that the operator `id` evaluates, at its own line if that is in the file of the operator.
    fn at_expression(&self, id: OperatorId, detail: &Unknown) -> Limit {
        let limit = self.at(Some(id), format!("{}: {detail}", self.named(id)), detail.fix);
        let mut places = detail.expressions().filter_map(|text| expression::only_line(self.sources.as_ref()?, text));
        let line = places.find(|(file, _)| Some(*file) == limit.file.as_deref()).map(|(_, line)| line);
        Limit { line: line.or(limit.line), ..limit }
    }

    fn new_closure(&self, &NewClosure { rule, operator, gain, .. }: &NewClosure) -> Limit {
        let fix = match rule {
            "filter-before-map" => "filter before the `map`",
            "filter-before-join" => "filter the input of the `join` instead of its result",
            "project-early" | "project-before-join" => "drop the unused fields with a `map`, as early as possible",
            "reorder-joins" => "join the two streams with the fewest results first",
            "push-down-tagged" | "combine-early" => "run the operator before the `send`",
            combiner::NAME => {
                "aggregate at the sender, with one aggregate for each stream, no filter inside the tick, and only numbers and \
                 unsigned sums in a plain tuple or struct"
            }
            barrier::NAME => BARRIER_IN_RUST,
            _ => "compute the key in a `map` at the sender, and use that field as the key",
        };
        let place = operator.map_or(String::new(), |id| format!(" near {}", self.named(id)));
        let cause = format!(
            "`{rule}` would gain another {gain:.2}x, but needs a new closure{place}, which a program in Rust cannot get"
        );
        self.at(operator, cause, fix)
    }

    /// Describes an obstacle. If it is the state of a protocol's handler, the ways to restructure the protocol come first.
    fn limits(&self, obstacle: explain::Obstacle) -> Vec<Limit> {
        let id = obstacle.operator;
        let is_handler = obstacle.cause == Cause::Rejected(Rejection::State) && is_on_cycle(self.plan.source(), id);
        let sequential = is_handler.then(|| {
            let cause = format!("{} has one state for all of its events, and must see each of them", self.named(id));
            self.at(Some(id), cause, SEQUENTIAL)
        });
        sequential.into_iter().chain([self.obstacle(obstacle)]).collect()
    }

    fn obstacle(&self, explain::Obstacle { operator, cause, detail, .. }: explain::Obstacle) -> Limit {
        let (named, id) = (self.named(operator), Some(operator));
        match detail {
            Some(Unknown { expression, reason, fix }) if expression == self.op(operator).name() => {
                return self.at(id, format!("{named} {reason}"), fix);
            }
            Some(detail) => return self.with_counter(operator, self.at_expression(operator, &detail)),
            None => {}
        }
        let (reason, fix) = match cause {
            Cause::Rejected(Rejection::Order { observer }) => return self.order(operator, observer),
            Cause::Rejected(Rejection::Gaps) => {
                let (reason, fix) = in_words(cause);
                return self.at(id, format!("{named} {reason}"), self.order_use(operator).unwrap_or(fix.into()));
            }
            Cause::Rejected(Rejection::OpaqueType) => return self.opaque(operator),
            Cause::Rejected(Rejection::Promise(Condition::WatermarkBehindData))
                if self.shares_location_with_watermark(operator) =>
            {
                (
                    "stays in one process, because its location leads to an `until` whose watermark comes from that operator's own results, and is not known to wait for earlier keys",
                    "pass those results through `.in_order(|result| slot)` on every path to the watermark; no other code is known to restore their order",
                )
            }
            Cause::Rejected(Rejection::Promise(condition)) => {
                let (promise, fix) = words::condition(condition);
                return self.at(id, format!("{named} stays in one process, so that {promise}"), fix);
            }
            Cause::Rejected(Rejection::Aggregate) if matches!(self.op(operator), Op::Deal { .. }) => {
                ("chooses all members at one instance", "compute the member from the element in a `map` instead")
            }
            Cause::Unsupported if HandlerPart::of(self.op(operator)).is_some() => (
                "is marked with `#[part]` as a part of a split handler, so it gets no helpers",
                "plan the program from which this one was made",
            ),
            Cause::Skew if is_sharded(self.plan.source()) => {
                ("has too few shards to spread its work evenly", "raise the number in `#[shards]`")
            }
            cause => in_words(cause),
        };
        self.at(id, format!("{named} {reason}"), fix)
    }

    /// Mentions `UniqueIds` in the help for a `scan`, if it has a counter whose order and density are not used.
    fn with_counter(&self, scan: OperatorId, mut limit: Limit) -> Limit {
        let counters = Reliance::of(self.plan.source(), &CostedProgram::source(self.plan).streams).identifiers();
        if let Some((counter, _)) = counters.iter().find(|(_, issuer)| *issuer == scan) {
            limit.fix +=
                &format!("; if `{}` counts IDs that need only be unique, it can be a `UniqueIds`", counter.field);
        }
        limit
    }

    /// Explains why the order of `reader`'s input must stay, if the program relies on it.
    fn order_use(&self, reader: OperatorId) -> Option<String> {
        let found =
            Reliance::of(self.plan.source(), &CostedProgram::source(self.plan).streams).order_into(reader, &[])?;
        Some(format!("do not discard this order while {} {}", self.named(found.operator), found.reason))
    }

    fn order(&self, stream: OperatorId, observer: OperatorId) -> Limit {
        const BY_KEY: &str = "use `key_by` before `arrival_order` if only the order of each key matters";
        let producer = written_name(self.op(stream));
        let keep_keys = format!("add `.ordered_by(key)` after the `{producer}` if only the order of each key matters");
        let op = self.op(observer);
        let discard = format!("add `.unordered()` before `{}`", written_name(op));
        let (verb, fix) = match op.kind() {
            Kind::Sink => ("shows", format!("{keep_keys}, or {discard} if clients rely on no order")),
            Kind::Hop => ("sends", format!("{keep_keys}, or {discard} if neither order nor gaps after a crash matter")),
            _ if suki_ir::key_order::key(op).is_some() => {
                let fix = "order by the key of the state's entries, or replace `ordered_by` with `unordered()` if no order matters";
                ("reads", fix.to_string())
            }
            Kind::Ordered => ("reads", BY_KEY.to_string()),
            _ => ("reads", format!("{discard} if that order does not matter")),
        };
        let cause = format!("{} {verb} the results of {} as one sequence", self.named(observer), self.named(stream));
        let needed = (!matches!(op.kind(), Kind::Ordered) && suki_ir::key_order::key(op).is_none())
            .then(|| self.order_use(observer));
        self.at(Some(observer), cause, needed.flatten().unwrap_or(fix))
    }

    fn opaque(&self, id: OperatorId) -> Limit {
        let (program, named) = (self.plan.source(), self.named(id));
        let (cause, fix) = obstacles::opaque_types(program, self.plan.goal().keeps_closures).unwrap_or_else(|| {
            let general = || words::condition(Condition::ClosedTypes).1.to_string();
            ("their type is not known".into(), obstacles::annotations(program).unwrap_or_else(general))
        });
        self.at(Some(id), format!("{named} has results that a plan cannot send: {cause}"), fix)
    }

    /// Describes a bottleneck at which no rule was rejected.
    fn cost(&self) -> Limit {
        let (plan, goal) = (self.plan, self.plan.goal());
        let general = |cause: &str, fix| self.at(None, cause.into(), fix);
        match plan.outcome().extraction.stop {
            Stop::Time => return general("the search reached its time limit", "raise `--time-limit`"),
            Stop::Refused => return general("the checker rejected all other plans", "report this bug in suki-opt"),
            _ if plan.after().bound == Bound::Cores => {
                return general("all cores of the target are busy", "plan for several machines with `--target`");
            }
            _ if goal.latency_ns_max.is_some() || goal.price_per_hour_max.is_some() => {
                let cause = "no faster plan was found within the limit on latency or price";
                return general(cause, "raise `--max-latency` or `--max-price`");
            }
            _ => {}
        }
        let (costed, back) = (CostedProgram::plan(plan), twins(plan.source(), plan.program()).back);
        // An operator that the plan has added stands for the stream that it reads.
        let costliest = explain::costliest_operator(plan, &costed).map(|(id, _)| id);
        let inputs = std::iter::successors(costliest, |id| plan.program().operator(*id).inputs.first().copied());
        let written = inputs.take(back.len()).find_map(|id| back[id.index()]);
        let named = written.map_or_else(|| format!("`{}`", plan.after().bottleneck), |id| self.named(id));
        let cause = format!("{named} limits throughput, and spreading it further is not predicted to pay");
        self.at(written, cause, "send fewer or smaller elements through it, and check its `#[rate]` and `#[cost_ns]`")
    }
}

/// Returns whether the results of an operator lead to its own input, as in a protocol.
fn is_on_cycle(program: &Program, id: OperatorId) -> bool {
    let inputs = |id| program.operator(id).inputs.iter().copied();
    reached(inputs(id), inputs).contains(&id)
}

/// Returns a cause as a predicate of its operator, and a fix.
fn in_words(cause: Cause) -> (&'static str, &'static str) {
    match cause {
        Cause::Rejected(Rejection::NewClosure) => {
            ("needs a new closure to be partitioned, which a program in Rust cannot get", BARRIER_IN_RUST)
        }
        Cause::Rejected(Rejection::NewPacking) => (
            "stays in one process: sending all results of one element together needs a new closure, which a program in Rust \
             cannot get",
            words::condition(Condition::SiblingsTogether).1,
        ),
        Cause::Rejected(Rejection::State) => (
            "has one state for all of its elements",
            "if each element needs the state of only one key, keep one state per key, in a map or with `key_by` before \
             `arrival_order`; otherwise the step cannot be partitioned",
        ),
        Cause::Rejected(Rejection::Aggregate) => (
            "computes one result from all of its input",
            "keep one result per key, as a keyed aggregate or `scan` does",
        ),
        Cause::Rejected(Rejection::Membership) => (
            "depends on `members`, whose events stay at the root process",
            "handle requests in a tick or `scan` that does not read these events",
        ),
        Cause::Rejected(Rejection::Tick) => (
            "is in a tick whose operators have no common partitioning key",
            "give all state of the tick one key, and move work that needs no atomicity out of it",
        ),
        Cause::Rejected(Rejection::Key) => {
            ("has a key that is not known to hash consistently", words::condition(Condition::CanonicalKey).1)
        }
        Cause::Rejected(Rejection::FewKeys) => {
            ("has a key with too few values to spread its work", "add a field with many values to the key")
        }
        Cause::Rejected(Rejection::Gaps) => (
            "delivers a sequence to one process, because a crash of the sender must leave no gaps",
            "add `.ordered_by(key)` before it is sent if a prefix of each key suffices, or `.unordered()` if gaps do not matter",
        ),
        Cause::Rejected(Rejection::FixedAddress) => (
            "receives all requests at one address",
            "remove `#[fixed_address]` or `--fixed-addresses`, if clients may choose the instance by a key",
        ),
        Cause::Unsupported => (
            "is in a loop that no rule supports, so the program stays as written",
            "feed its elements back through a `send`, even to the same location",
        ),
        Cause::Cycle => (
            "is on a cycle that `#[in_flight]` limits, so its round trip bounds throughput",
            "allow more elements in flight, or handle more requests in each round",
        ),
        Cause::PrivateInput => (
            "stays at the sender, because the program never sends its input to the receiver",
            "if the receiver may see that input, mark the closure `#[public_input]`",
        ),
        Cause::Skew => (
            "declares few keys or a hot key, so one partition gets much of the work",
            "use a finer key, or split the hot key into several",
        ),
        _ => ("cannot be partitioned", "move work that does not depend on it to another location"),
    }
}
