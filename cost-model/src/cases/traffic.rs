//! The rates of the cases, and their transfer functions.

use super::graph::CaseId;
use super::reader::Members;
use super::steady::{Edge, Repeats, SteadyState};
use super::value::Value;
use crate::Rate;
use crate::annotations::selects;
use crate::rule::Rules;
use suki_ir::{Op, OperatorId};

/// The rate of one case, and the number of its elements that are copies of each other.
///
/// A proposal that is broadcast to three acceptors has one origin and three holders. Their three votes have one origin and, at the
/// leader, one holder. A handler that counts them therefore emits one element.
#[derive(Clone, Copy, Debug, Default)]
struct Flow {
    rate: Rate,
    /// The rate of the messages that these elements copy or respond to.
    origins: f64,
    /// The rate of pairs of such a message and a member that has elements for it.
    holders: f64,
    side: Side,
}

/// The members of a cluster that have the elements of a case.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
enum Side {
    #[default]
    Any,
    /// The one member to which a `demux` is assumed to send.
    Leader,
    /// The members to which that one sends in a loop that skips itself.
    Followers,
}

/// Returns the sum of the rates of the cases whose side is `wanted`.
fn sum_of(flows: &[Flow], wanted: impl Fn(Side) -> bool) -> Rate {
    flows.iter().filter(|flow| wanted(flow.side)).fold(Rate::ZERO, |sum, flow| sum.plus(flow.rate))
}

impl Flow {
    fn plus(self, other: Flow) -> Flow {
        let (origins, holders) = (self.origins + other.origins, self.holders + other.holders);
        let side = match (self.side, other.side) {
            (side, _) if other.rate.total == 0.0 => side,
            (own, side) if own == side || self.rate.total == 0.0 => side,
            _ => Side::Any,
        };
        Flow { rate: self.rate.plus(other.rate), origins, holders, side }
    }

    fn times(self, factor: f64) -> Flow {
        Flow { rate: self.rate.times(factor), origins: self.origins * factor, holders: self.holders * factor, ..self }
    }

    /// Returns the flow at another rate. A lower one removes copies before it removes origins.
    fn at(self, rate: Rate) -> Flow {
        let grown = self.times(ratio(rate.total, self.rate.total).max(1.0));
        Flow { rate, origins: grown.origins.min(rate.total), holders: grown.holders.min(rate.total), ..self }
    }

    /// Returns the part of the flow at some of its holders.
    fn among(self, members: Members) -> Flow {
        let holders = match members {
            Members::All => return self,
            Members::Periodically(period) => return self.times(1.0 / period as f64),
            Members::One | Members::InTurn => self.origins,
            Members::AllButOne => (self.holders - self.origins).max(self.origins),
        };
        let mut rate = self.rate.times(ratio(holders, self.holders));
        if members != Members::InTurn {
            rate.hottest = self.rate.hottest.min(rate.total);
        }
        Flow { rate, holders, ..self }
    }
}

fn ratio(part: f64, whole: f64) -> f64 {
    if whole > 0.0 { part / whole } else { 0.0 }
}

/// The rates of all streams and of their cases.
pub(crate) struct Traffic<'a> {
    rules: &'a Rules<'a>,
    steady: &'a SteadyState,
    /// The share of the conditional replies that are sent.
    reply_share: f64,
    /// For each stream, whether a `demux` sends it within its cluster.
    is_sent_within: Vec<bool>,
    flows: Vec<Flow>,
    pub rates: Vec<Rate>,
}

/// New rates for the result of one operator.
pub(crate) struct Update {
    id: OperatorId,
    rate: Rate,
    flows: Vec<Flow>,
}

impl<'a> Traffic<'a> {
    /// Creates the traffic of an idle program.
    pub fn new(rules: &'a Rules<'a>, reply_share: f64) -> Self {
        let steady = &rules.steady;
        let flows = vec![Flow::default(); steady.graph.cases.len()];
        let (program, mut is_sent_within) = (rules.program, vec![false; rules.program.operators.len()]);
        for operator in &program.operators {
            if let (Op::Demux { to, .. }, [sent]) = (&operator.op, &operator.inputs[..]) {
                is_sent_within[sent.index()] |= program.root_of(*to) == program.root_of(rules.streams[sent.index()].at);
            }
        }
        Traffic { rules, steady, reply_share, is_sent_within, flows, rates: vec![Rate::ZERO; program.operators.len()] }
    }

    pub fn of(&self, id: OperatorId) -> Rate {
        self.rates[id.index()]
    }

    fn cases(&self, id: OperatorId) -> &'a [CaseId] {
        &self.steady.graph.by_stream[id.index()]
    }

    /// Lists the cases of `id` that occur, each with its share of the elements.
    pub fn shares(&self, id: OperatorId) -> impl Iterator<Item = (&Value, f64)> {
        let share = move |case: CaseId| ratio(self.flows[case].rate.total, self.of(id).total);
        let all = self.cases(id).iter().map(move |case| (&self.steady.graph.cases[*case].value, share(*case)));
        all.filter(|(_, share)| *share > 0.0)
    }

    /// Computes the rates of `id` from those of its inputs. If the total is `fixed` or declared, the cases keep their proportions.
    pub fn evaluate(&self, id: OperatorId, fixed: Option<Rate>) -> Update {
        let mut flows = self.pushed(id);
        if self.rules.stated.balanced[id.index()] {
            flows.iter_mut().for_each(|flow| flow.side = Side::Any);
        }
        let mut sum = sum_of(&flows, |_| true);
        // No member sends both the messages of the leader and the responses to them. Other streams keep the sum, as an upper bound.
        let [leader, followers] = [Side::Leader, Side::Followers].map(|side| sum_of(&flows, |it| it == side).hottest);
        let unsent = if self.is_sent_within[id.index()] { leader.min(followers) } else { 0.0 };
        sum.hottest -= unsent;
        let operator = self.rules.program.operator(id);
        let decides = matches!(operator.op, Op::Demux { .. })
            || unsent > 0.0
            || selects(&operator.op) && self.steady.basis[id.index()].is_some();
        let has_cases = |input: &OperatorId| !self.cases(*input).is_empty() && !self.rules.is_value(*input);
        let by_cases = (decides && operator.inputs.iter().all(has_cases)).then_some(sum);
        let rate = fixed.unwrap_or_else(|| self.rules.rate(id, by_cases, &|id| self.of(id)));
        let even = rate.times(ratio(1.0, flows.len() as f64));
        for flow in &mut flows {
            *flow = match sum.total > 0.0 {
                true => flow.at(Rate {
                    total: rate.total * ratio(flow.rate.total, sum.total),
                    hottest: rate.hottest * ratio(flow.rate.hottest, sum.hottest),
                }),
                false => Flow { rate: even, origins: even.total, holders: even.total, side: Side::Any },
            };
        }
        Update { id, rate, flows }
    }

    /// Stores new rates. Returns the change of the stream's rate, and the sum of the changes of its cases.
    pub fn apply(&mut self, Update { id, rate, flows }: Update) -> (f64, f64) {
        let distance = |old: Rate, new: Rate| (new.total - old.total).abs() + (new.hottest - old.hottest).abs();
        let mut of_cases = 0.0;
        for (case, flow) in self.cases(id).iter().zip(flows) {
            of_cases += distance(std::mem::replace(&mut self.flows[*case], flow).rate, flow.rate);
        }
        (distance(std::mem::replace(&mut self.rates[id.index()], rate), rate), of_cases)
    }

    /// Returns the flow of each case that `id` emits, given the flows of the cases that reach it.
    fn pushed(&self, id: OperatorId) -> Vec<Flow> {
        let (cases, op) = (self.cases(id), &self.rules.program.operator(id).op);
        let mut pushed = vec![Flow::default(); cases.len()];
        for edge in &self.steady.edges[id.index()] {
            let sum = &mut pushed[cases.partition_point(|case| *case < edge.to)];
            *sum = sum.plus(self.along(edge, op, self.flows[edge.from]));
        }
        pushed
    }

    fn along(&self, edge: &Edge, op: &Op, input: Flow) -> Flow {
        let flow = input.among(edge.members);
        let thinned = |total: f64| flow.at(flow.rate.times(ratio(total, flow.rate.total)));
        let flow = match edge.repeats {
            Repeats::EachCopy => flow,
            Repeats::EachMember => thinned(flow.holders),
            Repeats::Never => thinned(flow.origins).times(self.reply_share),
        };
        let flow = flow.times(edge.weight);
        let (Rate { total, .. }, origins) = (flow.rate, flow.origins);
        let members = |at| f64::from(self.rules.program.members(at).max(1));
        let is_within = self.is_sent_within[self.steady.graph.cases[edge.from].stream.index()];
        let mut side = Side::Leader;
        let receivers = match op {
            Op::Broadcast { to, .. } => {
                let rate = Rate { total: total * members(*to), hottest: total };
                return Flow { rate, origins, holders: origins * members(*to), side: Side::Any };
            }
            // A loop over the members sends a copy to each.
            Op::Demux { to, .. } => match self.steady.graph.cases[edge.from].value.field("0") {
                Value::Index(count) => {
                    let skips_leader = flow.side == Side::Leader && is_within && f64::from(count) < members(*to);
                    side = if skips_leader { Side::Followers } else { Side::Any };
                    f64::from(count).clamp(1.0, members(*to))
                }
                _ => 1.0,
            },
            Op::Send { .. } => 1.0,
            // Each result consumes an element of both inputs.
            Op::Join { .. } => return flow.times(0.5),
            _ => return flow,
        };
        Flow { rate: Rate { total, hottest: total / receivers }, origins: origins / receivers, holders: origins, side }
    }
}
