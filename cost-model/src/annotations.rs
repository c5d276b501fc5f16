//! Propagates declared facts and profiled values from each `let` to the operators that they determine.

use crate::Profile;
use crate::variants::variant_shares;
use suki_ir::{Fact, Kind, Op, OperatorId, Program};

/// The quantity by which a rate is divided.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Unit {
    /// A unit of workload. Timers cause no elements.
    Workload,
    /// A millisecond without any requests. The rates of a whole second could be taken for those of a cycle that diverges.
    IdleMillisecond,
}

/// The measured or declared values of each operator.
///
/// An attribute describes the result of its whole `let`, so it propagates upstream within the `let`: a rate to the operator that
/// determines it, and a selectivity to the operator that filters or expands the stream.
pub(crate) struct Annotations {
    pub unit: Unit,
    /// The rate of the operator's result, in elements per unit.
    pub rate: Vec<Option<f64>>,
    /// True if the rate of the enclosing `let` is given, so that its operators need no assumptions.
    pub covered: Vec<bool>,
    /// True if the program itself declares the rate of the enclosing `let`.
    pub declared: Vec<bool>,
    /// The number of output elements per input element.
    pub selectivity: Vec<Option<f64>>,
    /// The encoded size of one element.
    pub bytes: Vec<Option<f64>>,
    /// True if all members get equal shares.
    pub balanced: Vec<bool>,
    /// The assumed selectivity of a filter for some variants of an enum, where nothing is declared or measured.
    pub variant_share: Vec<Option<f64>>,
}

impl Annotations {
    pub fn of(program: &Program, profile: &Profile, unit: Unit) -> Self {
        let count = program.operators.len();
        let mut stated = Annotations {
            unit,
            rate: vec![None; count],
            covered: vec![false; count],
            declared: vec![false; count],
            selectivity: vec![None; count],
            bytes: vec![None; count],
            balanced: vec![false; count],
            variant_share: Vec::new(),
        };
        for id in program.operator_ids() {
            let operator = program.operator(id);
            let measured = operator.name.as_ref().and_then(|name| profile.streams.get(name)).cloned();
            let measured = measured.unwrap_or_default();
            let declared = |pick: fn(&Fact) -> Option<f64>| operator.facts.iter().find_map(pick);
            let declared_rate = declared(|fact| if let Fact::Rate(rate) = fact { Some(*rate) } else { None });
            let rate = match unit {
                Unit::Workload => measured.rate.or(declared_rate),
                // The rate that the author has declared covers all elements of the stream.
                Unit::IdleMillisecond => declared_rate.map(|_| 0.0).or(measured.per_s.map(|per_s| per_s / 1e3)),
            };
            let bytes = measured
                .bytes
                .or(declared(|fact| if let Fact::Bytes(bytes) = fact { Some(*bytes as f64) } else { None }));
            let selectivity = declared(|fact| if let Fact::Selectivity(share) = fact { Some(*share) } else { None });
            if let Some(rate) = rate {
                stated.set_rate(program, id, rate);
                within_let(program, id).for_each(|at| stated.declared[at.index()] = measured.rate.is_none());
            }
            if let Some(bytes) = bytes {
                stated.set_bytes(program, id, bytes);
            }
            if let Some(selectivity) = selectivity {
                stated.selectivity[decides(program, id, selects).index()] = Some(selectivity);
            }
            if operator.facts.contains(&Fact::Balanced) {
                let demux = |op: &Op| matches!(op, Op::Demux { .. });
                stated.balanced[decides(program, id, demux).index()] = true;
            }
            stated.balanced[id.index()] |= is_dealt(program, id);
            // The timers of all members fire, so their messages have no single receiver.
            stated.balanced[id.index()] |= unit == Unit::IdleMillisecond && matches!(operator.op, Op::Demux { .. });
        }
        // A message is priced by the stream that is sent, so that stream needs the measured size even if it has its own `let`.
        for operator in program.operators.iter().filter(|operator| operator.op.kind() == Kind::Hop) {
            let measured = operator.name.as_ref().and_then(|name| profile.streams.get(name)?.bytes);
            let sent = operator.inputs.first().filter(|sent| stated.bytes[sent.index()].is_none());
            if let Some((sent, bytes)) = sent.zip(measured) {
                stated.set_bytes(program, *sent, bytes);
            }
        }
        stated.variant_share = variant_shares(program, |id| stated.is_stated(id));
        stated
    }

    /// Returns whether the rate of `id` needs no assumption.
    pub fn is_stated(&self, id: OperatorId) -> bool {
        self.covered[id.index()] || self.selectivity[id.index()].is_some()
    }

    fn set_rate(&mut self, program: &Program, id: OperatorId, mut rate: f64) {
        within_let(program, id).for_each(|at| self.covered[at.index()] = true);
        for at in within_let(program, id) {
            self.rate[at.index()] = Some(rate);
            match &program.operator(at).op {
                Op::Broadcast { to, .. } => rate /= f64::from(program.members(*to).max(1)),
                op if !keeps_rate(op) => break,
                _ => {}
            }
        }
    }

    fn set_bytes(&mut self, program: &Program, id: OperatorId, bytes: f64) {
        for at in within_let(program, id) {
            self.bytes[at.index()] = Some(bytes);
            if !keeps_elements(&program.operator(at).op) {
                break;
            }
        }
    }
}

/// Returns `id` and the unnamed operators upstream of it, following first inputs.
pub(crate) fn within_let(program: &Program, id: OperatorId) -> impl Iterator<Item = OperatorId> {
    let before = move |at: &OperatorId| {
        let input = *program.operator(*at).inputs.first()?;
        program.operator(input).name.is_none().then_some(input)
    };
    // The bound ensures termination on a cycle of unnamed operators.
    std::iter::successors(Some(id), before).take(program.operators.len())
}

/// Returns the last operator of the `let` for which `is` holds, if all later ones preserve the rate. Otherwise returns `id`.
fn decides(program: &Program, id: OperatorId, is: impl Fn(&Op) -> bool) -> OperatorId {
    let op = |id: OperatorId| &program.operator(id).op;
    within_let(program, id).find(|at| is(op(*at)) || !keeps_rate(op(*at))).filter(|at| is(op(*at))).unwrap_or(id)
}

/// Returns whether `id` is a `demux` whose destinations come from a `deal`, which assigns members round-robin.
fn is_dealt(program: &Program, id: OperatorId) -> bool {
    let Op::Demux { to, .. } = program.operator(id).op else { return false };
    let before = |at: &OperatorId| {
        let input = *program.operator(*at).inputs.first()?;
        (*at == id || keeps_elements(&program.operator(*at).op)).then_some(input)
    };
    let mut sent = std::iter::successors(Some(id), before).take(program.operators.len());
    sent.any(|at| matches!(program.operator(at).op, Op::Deal { among } if among == program.root_of(to)))
}

/// Returns whether the number of outputs per input depends on the data, so that it must be declared, measured or assumed.
pub(crate) fn selects(op: &Op) -> bool {
    matches!(
        op,
        Op::Filter(_)
            | Op::FilterMap(_)
            | Op::FlatMap(_)
            | Op::Scan { .. }
            | Op::Merge
            | Op::CrossProduct
            | Op::AntiJoin
            | Op::Delta
            | Op::FilterIfSome
            | Op::FilterIfNone
    )
}

/// Returns whether `op` emits every input element, unchanged except for the sender's or the receiver's id.
fn passes_all(op: &Op) -> bool {
    match op {
        Op::Entries | Op::Inspect(_) | Op::Unordered | Op::ArrivalOrder | Op::PersistTo { .. } | Op::Sort => true,
        Op::Batch(_) | Op::AllTicks | Op::AllTicksAtomic | Op::EndAtomic | Op::Persist | Op::Ready => true,
        Op::Window { .. } | Op::Write(_) | Op::NextRound => true,
        Op::Barrier(step) => step.passes_elements(),
        op => matches!(op.kind(), Kind::Hop | Kind::Move | Kind::Sink),
    }
}

/// Returns whether `op` emits as many elements as it receives, over all members.
pub(crate) fn keeps_rate(op: &Op) -> bool {
    match op {
        Op::Map(_) | Op::KeyBy(_) | Op::Values | Op::Keys | Op::Deal { .. } => true,
        Op::Enumerate | Op::CrossSingleton => true,
        op => passes_all(op),
    }
}

/// Returns whether the elements that `op` emits are unchanged, except for the sender's or the receiver's id.
pub(crate) fn keeps_elements(op: &Op) -> bool {
    match op {
        Op::Filter(_) | Op::Unique | Op::Delta | Op::AntiJoin | Op::FilterIfSome | Op::FilterIfNone => true,
        Op::Reduce(_) | Op::First | Op::Last | Op::UnwrapOr | Op::DeferTick { .. } => true,
        op => passes_all(op) || op.builtin_aggregate().is_some_and(|row| row.result.is_none()),
    }
}
