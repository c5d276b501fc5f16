//! The transfer functions of the rate analysis: the output rate of each operator, given its input rates.

use crate::Rate;
use crate::annotations::{Annotations, Unit, selects};
use crate::assumption::UNDRIVEN;
use crate::cases::{Basis, SteadyState};
use crate::limits::{EPOCH_KEY_SHARE, LOOP_ROUNDS, RATE_TOLERANCE, UNDRIVEN_INPUT_RATE};
use crate::scopes::{groups_many, round_limit};
use suki_ir::scope::entries;
use suki_ir::{Clause, Kind, LocationId, LocationKind, Op, OperatorId, Program, Shape, Stream, Ty};

/// The context in which the transfer functions are evaluated.
pub(crate) struct Rules<'a> {
    pub program: &'a Program,
    pub streams: &'a [Stream],
    pub stated: &'a Annotations,
    /// The result of [`suki_ir::scope::histories`], or nothing for a program without scopes.
    pub histories: Vec<bool>,
    pub steady: SteadyState,
}

impl<'a> Rules<'a> {
    pub fn new(program: &'a Program, streams: &'a [Stream], stated: &'a Annotations) -> Self {
        let histories = if program.has_scopes() { suki_ir::scope::histories(program) } else { Vec::new() };
        Rules { program, streams, stated, histories, steady: SteadyState::of(program, streams, stated) }
    }

    /// Returns the rate of the replies to the requests that must be answered, minus the rate of these requests.
    pub(crate) fn excess_replies(&self, of: &dyn Fn(OperatorId) -> Rate) -> f64 {
        let sum = |ports: &[OperatorId]| ports.iter().map(|id| of(*id).total).sum::<f64>();
        sum(&self.steady.replies) - sum(&self.steady.requests)
    }

    /// Returns the operators on whose rates the rate of `id` depends.
    pub fn dependencies(&self, id: OperatorId) -> Vec<OperatorId> {
        let mut dependencies = self.program.operator(id).inputs.clone();
        dependencies.extend(self.ticking_batches(id));
        dependencies.extend(self.loop_entries(id));
        dependencies
    }

    /// Returns the entries of the loop that a `next_round` repeats. Other operators have none.
    fn loop_entries(&self, id: OperatorId) -> impl Iterator<Item = OperatorId> {
        let scope = self.streams[id.index()].scope.filter(|_| self.program.operator(id).op == Op::NextRound);
        scope.into_iter().flat_map(|scope| entries(self.program, scope))
    }

    /// Returns the highest rate of a `next_round`: each further round has as many elements as have entered the loop.
    pub(crate) fn feedback_max(&self, id: OperatorId, of: &dyn Fn(OperatorId) -> Rate) -> Option<Rate> {
        let limit = round_limit(self.program, &self.streams[id.index()])?;
        let entered = self.loop_entries(id).map(of).reduce(Rate::plus)?;
        Some(entered.times((limit.unwrap_or(LOOP_ROUNDS) - 1.0).max(0.0)))
    }

    /// Returns the rate at which an operator in a loop uses the history at `side`, if its other input is not a history.
    ///
    /// A loop with `at_most` is assumed to use all of it in each round, and one that runs to a fixed point each element once.
    fn reused(&self, id: OperatorId, side: usize, of: &dyn Fn(OperatorId) -> Rate) -> Option<Rate> {
        let limit = round_limit(self.program, &self.streams[id.index()])?;
        let input = *self.program.operator(id).inputs.get(side)?;
        (self.histories[input.index()] && !self.histories[id.index()]).then(|| of(input).times(limit.unwrap_or(1.0)))
    }

    /// Returns the rate of `id`'s result. `of` supplies the rates of other operators, and `by_cases` the sum of the
    /// rates of its cases, if they decide it.
    pub fn rate(&self, id: OperatorId, by_cases: Option<Rate>, of: &dyn Fn(OperatorId) -> Rate) -> Rate {
        // A declaration replaces the guesses about a closure, including those about its busiest member.
        let derived = self.derived(id, by_cases.filter(|_| !self.stated.declared[id.index()]), of);
        match self.stated.rate[id.index()] {
            Some(total) => Rate { total, hottest: total * self.hot_share(id, derived, of) },
            None => derived,
        }
    }

    /// Returns the text of the assumption that the rate of `id` rests on, if any. Most operators need none while their input is idle.
    ///
    /// `answers_once` states that sending every conditional reply answers each request exactly once, which confirms their rates.
    pub fn assumed(&self, id: OperatorId, of: &dyn Fn(OperatorId) -> Rate, answers_once: bool) -> Option<&'static str> {
        let op = &self.program.operator(id).op;
        let idle = || self.input(id, 0, of).total == 0.0;
        match op {
            _ if self.stated.is_stated(id) || self.is_value(id) => None,
            Op::Input { port, .. } if self.is_undriven(port) => Some(UNDRIVEN),
            op if groups_many(self.program, op, &self.streams[id.index()]) && !idle() => {
                Some("assumed to have 100 elements for each key of an epoch; set with #[rate]")
            }
            Op::NextRound if !idle() => match round_limit(self.program, &self.streams[id.index()])? {
                Some(_) => Some("its loop is assumed to run all rounds of `at_most`; set with #[rate]"),
                None => Some("its loop is assumed to run up to 10 rounds; set with #[rate]"),
            },
            Op::FilterIfSome if !idle() => {
                Some("assumed to pass all elements in steady state; set with #[selectivity]")
            }
            Op::FilterIfNone if !idle() => Some("assumed to pass no elements in steady state; set with #[selectivity]"),
            op if selects(op) && !idle() => match self.steady.basis[id.index()] {
                Some(Basis::Variants) => None,
                Some(Basis::Answer) if answers_once => None,
                Some(Basis::EvenShares) => Some(
                    "assumed to share its input evenly with the filters of other variants; set with #[selectivity]",
                ),
                Some(Basis::Opposite) => {
                    Some("assumed to share its input with the opposite filter; set with #[selectivity]")
                }
                basis
                    if basis != Some(Basis::Choice)
                        && (of(id).total / self.input(id, 0, of).total - 1.0).abs() < RATE_TOLERANCE =>
                {
                    Some("assumed to yield one output per input; set with #[selectivity] or #[rate]")
                }
                _ => Some("rate assumes no failure; set with #[rate]"),
            },
            Op::AllTicks | Op::AllTicksAtomic | Op::FlatMap(_)
                if !self.ticking_batches(id).is_empty() && of(id).total > 0.0 =>
            {
                Some("assumed to emit once per element that enters its tick; set with #[rate]")
            }
            Op::Quorum { .. } if self.sending_members(id).is_none() => {
                Some("assumed to count votes from one sender, because no cluster sends to it; set with #[rate]")
            }
            _ => None,
        }
    }

    /// Returns whether clients choose a member with `demux` and no distribution is declared, so that one member is charged for all requests.
    ///
    /// Returns `false` if the workload has a `redirect` clause, because redirects do send all clients to one member.
    pub(crate) fn is_charged_to_one(&self, id: OperatorId) -> bool {
        let operator = self.program.operator(id);
        let Op::Demux { to, .. } = &operator.op else { return false };
        let from_clients =
            operator.inputs.first().is_some_and(|input| matches!(self.program.operator(*input).op, Op::Input { .. }));
        from_clients
            && self.program.members(*to) > 1
            && !self.stated.balanced[id.index()]
            && !self.program.clauses().any(|clause| matches!(clause, Clause::Redirect { .. }))
    }

    /// Returns whether the program has a workload that drives other inputs, but not `port`.
    fn is_undriven(&self, port: &str) -> bool {
        let ports =
            self.program.clauses().filter_map(|it| if let Clause::Drive { port, .. } = it { Some(port) } else { None });
        let mut driven = ports.peekable();
        driven.peek().is_some() && driven.all(|driven| driven != port)
    }

    fn derived(&self, id: OperatorId, by_cases: Option<Rate>, of: &dyn Fn(OperatorId) -> Rate) -> Rate {
        if self.is_value(id) {
            return Rate::ZERO;
        }
        let first = self.input(id, 0, of);
        let members = |at: LocationId| f64::from(self.program.members(at).max(1));
        let rate = match &self.program.operator(id).op {
            Op::Interval { at, period_ms } | Op::Random { at, period_ms, .. }
                if self.stated.unit == Unit::IdleMillisecond =>
            {
                Rate { total: members(*at), hottest: 1.0 }.times(1.0 / (*period_ms).max(1) as f64)
            }
            op if op.kind() == Kind::Source && self.stated.unit == Unit::IdleMillisecond => Rate::ZERO,
            Op::Input { port, .. } if self.is_undriven(port) => {
                Rate { total: UNDRIVEN_INPUT_RATE, hottest: UNDRIVEN_INPUT_RATE }
            }
            Op::Input { .. } => Rate { total: 1.0, hottest: 1.0 },
            // A row of a file is a unit of workload, as a request is.
            Op::Read { at, .. } => Rate { total: members(*at), hottest: 1.0 },
            Op::Late if self.stated.selectivity[id.index()].is_none() => Rate::ZERO,
            // Timers and initial data do not grow with the workload, so their rate per unit is 0.
            op if op.kind() == Kind::Source => Rate::ZERO,
            Op::Send { .. } | Op::Demux { .. } => Rate { total: first.total, hottest: first.total },
            Op::Broadcast { to, .. } => Rate { total: first.total * members(*to), hottest: first.total },
            op if groups_many(self.program, op, &self.streams[id.index()]) => first.times(EPOCH_KEY_SHARE),
            Op::Union => {
                let side = |side| self.reused(id, side, of).unwrap_or_else(|| self.input(id, side, of));
                side(0).plus(side(1))
            }
            Op::NextRound => self.feedback_max(id, of).map_or(first, |most| first.min(most)),
            Op::Join { .. } => {
                let right = self.input(id, 1, of);
                match [0, 1].map(|side| self.is_table(id, side) || self.is_constant(id, side)) {
                    // Each element joins with the one value of its key.
                    [false, true] => first,
                    [true, false] => right,
                    _ => (0..2).find_map(|side| self.reused(id, side, of)).unwrap_or(first.min(right)),
                }
            }
            Op::Quorum { .. } => first.times(1.0 / f64::from(self.sending_members(id).unwrap_or(1).max(1))),
            Op::FilterIfNone if self.stated.selectivity[id.index()].is_none() => Rate::ZERO,
            Op::AllTicks | Op::AllTicksAtomic | Op::FlatMap(_) => {
                let once_per_tick = self.ticking_batches(id).into_iter().map(of).fold(Rate::ZERO, Rate::plus);
                first.plus(once_per_tick)
            }
            _ => first,
        };
        let rate = match self.stated.selectivity[id.index()] {
            Some(selectivity) => rate.times(selectivity),
            None => by_cases.unwrap_or(rate),
        };
        if self.stated.balanced[id.index()] {
            return Rate { total: rate.total, hottest: rate.total / members(self.streams[id.index()].at) };
        }
        rate
    }

    /// Returns the hottest member's share of the total rate.
    fn hot_share(&self, id: OperatorId, derived: Rate, of: &dyn Fn(OperatorId) -> Rate) -> f64 {
        let members = f64::from(self.program.members(self.streams[id.index()].at).max(1));
        let op = &self.program.operator(id).op;
        let input = self.input(id, 0, of);
        if derived.total > 0.0 {
            derived.hottest / derived.total
        } else if self.stated.balanced[id.index()] {
            1.0 / members
        } else if matches!(op, Op::Input { .. } | Op::Send { .. } | Op::Demux { .. }) {
            1.0
        } else if op.kind() != Kind::Hop && input.total > 0.0 {
            input.hottest / input.total
        } else {
            1.0 / members
        }
    }

    fn input(&self, id: OperatorId, index: usize, of: &dyn Fn(OperatorId) -> Rate) -> Rate {
        self.program.operator(id).inputs.get(index).map_or(Rate::ZERO, |input| of(*input))
    }

    /// Returns whether the result is a singleton or an optional, which has no rate.
    ///
    /// A keyed aggregate does have one: each input element updates the value of one key.
    pub fn is_value(&self, id: OperatorId) -> bool {
        let shape = self.streams[id.index()].shape;
        matches!(shape, Shape::Singleton | Shape::Optional | Shape::RunningSingleton | Shape::RunningOptional)
    }

    /// Returns whether an input of a join has one value for each key: a snapshot, or an aggregate in an epoch.
    fn is_table(&self, join: OperatorId, side: usize) -> bool {
        let mut at = self.program.operator(join).inputs.get(side).copied();
        for _ in 0..self.program.operators.len() {
            let Some(id) = at else { return false };
            let operator = self.program.operator(id);
            at = match operator.op {
                Op::Snapshot(_) => return self.streams[id.index()].shape == Shape::Keyed,
                _ if groups_many(self.program, &operator.op, &self.streams[id.index()]) => return true,
                Op::Entries | Op::Map(_) => operator.inputs.first().copied(),
                Op::Batch(_) | Op::Persist | Op::Send { .. } | Op::Exchange { .. } | Op::Gather { .. }
                    if self.streams[id.index()].scope.is_some() =>
                {
                    operator.inputs.first().copied()
                }
                _ => return false,
            };
        }
        false
    }

    /// Returns whether an input of a join derives only from a `source_iter`, and stays available to all later elements.
    fn is_constant(&self, join: OperatorId, side: usize) -> bool {
        let only_input =
            |id: &OperatorId| <[_; 1]>::try_from(&self.program.operator(*id).inputs[..]).ok().map(|[it]| it);
        let chain = std::iter::successors(self.program.operator(join).inputs.get(side).copied(), only_input);
        let mut ops = chain.take(self.program.operators.len()).map(|id| &self.program.operator(id).op);
        (self.streams[join.index()].group().is_none() || ops.any(|op| *op == Op::Persist))
            && ops.any(|op| matches!(op, Op::SourceIter { .. }))
    }

    /// If `id` turns a tick's value into a stream with one element per tick, returns the `batch` operators of that tick.
    fn ticking_batches(&self, id: OperatorId) -> Vec<OperatorId> {
        let operator = self.program.operator(id);
        let (Op::AllTicks | Op::AllTicksAtomic | Op::FlatMap(_), Some(input)) = (&operator.op, operator.inputs.first())
        else {
            return Vec::new();
        };
        let Some(tick) = self.streams[input.index()].clock.filter(|_| self.is_value(*input)) else { return Vec::new() };
        self.program.operator_ids().filter(|id| self.program.operator(*id).op == Op::Batch(tick)).collect()
    }

    /// Returns the size of the cluster whose votes a quorum counts, from the element type or else from the nearest network operator upstream.
    fn sending_members(&self, quorum: OperatorId) -> Option<u32> {
        let mut at = *self.program.operator(quorum).inputs.first()?;
        if let Some(cluster) = sender(&self.streams[at.index()].element) {
            return self.program.location_named(cluster).map(|id| self.program.members(id));
        }
        for _ in 0..self.program.operators.len() {
            let operator = self.program.operator(at);
            let input = *operator.inputs.first()?;
            if operator.op.kind() == Kind::Hop {
                let from = self.program.root_of(self.streams[input.index()].at);
                let cluster = matches!(self.program.location(from).kind, LocationKind::Cluster { .. });
                return cluster.then(|| self.program.members(from));
            }
            at = input;
        }
        None
    }
}

/// Returns the name of the cluster in the type `(MemberId<cluster>, T)`.
fn sender(element: &Ty) -> Option<&str> {
    let Ty::Tuple(items) = element.peeled() else { return None };
    match items.first()? {
        Ty::Path(name, arguments) if name == "MemberId" => match arguments.first()? {
            Ty::Path(cluster, _) => Some(cluster),
            _ => None,
        },
        _ => None,
    }
}
