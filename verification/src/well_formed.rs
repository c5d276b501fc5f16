//! Whether a program is one: every id exists, every operator has its inputs, every stream one place and clock.
//!
//! The checker relies on `suki_ir::infer` for order, shape and type of a stream; where it is and what clock it has
//! is re-established here edge by edge, because placement rests on it.

use crate::operators::{Clock, TermKind, properties};
use crate::refusal::{Refusal, Side, Site};
use suki_ir::check::{Memo, Vocabulary, infer_by};
use suki_ir::{LocationId, LocationKind, Op, OperatorId, Program, Stream, TickId};

/// The streams of `program`, whose items `vocabulary` has, or why it is no program.
pub fn streams(
    side: Side,
    program: &Program,
    vocabulary: &Vocabulary,
    memo: &mut Memo,
) -> Result<Vec<Stream>, Vec<Refusal>> {
    let streams = inferred(side, program, vocabulary, memo)?;
    let wrong: Vec<Refusal> = program
        .operator_ids()
        .filter(|id| !suki_ir::scope::is_pinned(program, &streams, *id))
        .filter_map(|id| {
            let reason = edge(program, &streams, id).err()?;
            Some(operator(side, program, id, reason))
        })
        .collect();
    if wrong.is_empty() { Ok(streams) } else { Err(wrong) }
}

/// Returns the streams of a program with scopes. The rules for the clocks of edges do not apply to it.
pub(crate) fn streams_in_scopes(side: Side, program: &Program) -> Result<Vec<Stream>, Vec<Refusal>> {
    inferred(side, program, &Vocabulary::of(program).open(), &mut Memo::default())
}

fn inferred(
    side: Side,
    program: &Program,
    vocabulary: &Vocabulary,
    memo: &mut Memo,
) -> Result<Vec<Stream>, Vec<Refusal>> {
    let malformed = |reason: String| Refusal::Malformed { side, reason };
    tables(program).map_err(|reason| vec![malformed(reason)])?;
    for id in program.operator_ids() {
        shape(program, id).map_err(|reason| vec![operator(side, program, id, reason)])?;
    }
    let (streams, diagnostics) = infer_by(program, vocabulary, memo);
    let errors: Vec<Refusal> = diagnostics
        .iter()
        .filter(|diagnostic| diagnostic.is_error())
        .map(|diagnostic| malformed(format!("{} {}", diagnostic.code.as_str(), diagnostic.message)))
        .collect();
    if !errors.is_empty() {
        return Err(errors);
    }
    if streams.len() != program.operators.len() {
        return Err(vec![malformed("an operator has no stream".into())]);
    }
    Ok(streams)
}

fn operator(side: Side, program: &Program, id: OperatorId, reason: &str) -> Refusal {
    Refusal::Operator { site: Site::of(side, program, id), reason: reason.into() }
}

fn tables(program: &Program) -> Result<(), String> {
    let known = |at: LocationId| at.index() < program.locations.len();
    for location in &program.locations {
        if let LocationKind::Helper { of, parts } = location.kind {
            let root = program.locations.get(of.index()).map(|root| &root.kind);
            if !matches!(root, Some(LocationKind::Process | LocationKind::Cluster { .. })) || parts == 0 {
                return Err(format!("helper {} has no partitions, or no process or cluster", location.name));
            }
        }
    }
    let located = program.ticks.iter().all(|tick| known(tick.at));
    let wishes = program.affinities.iter().all(|wish| wish.locations.iter().all(|at| known(*at)));
    if located && wishes { Ok(()) } else { Err("a tick or constraint refers to an unknown location".into()) }
}

/// What can be said of an operator without streams.
fn shape(program: &Program, id: OperatorId) -> Result<(), &'static str> {
    let operator = program.operator(id);
    if operator.inputs.len() != properties(&operator.op).inputs {
        return Err("wrong number of inputs");
    }
    if operator.inputs.iter().any(|input| input.index() >= program.operators.len()) {
        return Err("unknown input");
    }
    let kind = |at: LocationId| program.locations.get(at.index()).map(|location| &location.kind);
    let is_helper = |at: LocationId| matches!(kind(at), Some(LocationKind::Helper { .. }));
    let op = &operator.op;
    if op.tick().is_some_and(|TickId(tick)| tick as usize >= program.ticks.len()) {
        return Err("unknown tick");
    }
    let at = op.stands_at().or(op.target()).or(op.among());
    if at.is_some_and(|at| at.index() >= program.locations.len()) {
        return Err("unknown location");
    }
    let root = |at: LocationId| kind(program.root_of(at));
    let fits = match op {
        Op::Input { at, .. } | Op::Output { to: at, .. } => kind(*at) == Some(&LocationKind::External),
        Op::Interval { at, .. } | Op::SourceIter { at, .. } | Op::Random { at, .. } | Op::Recover { at, .. } => {
            kind(*at) != Some(&LocationKind::External)
        }
        Op::Read { at, .. } | Op::Number { at, .. } => kind(*at) != Some(&LocationKind::External),
        Op::Members { at, of } => {
            kind(*at) != Some(&LocationKind::External) && matches!(kind(*of), Some(LocationKind::Cluster { .. }))
        }
        Op::Send { to, key } => root(*to) == Some(&LocationKind::Process) && key.is_some() == is_helper(*to),
        Op::Broadcast { to, key } | Op::Demux { to, key } => {
            matches!(root(*to), Some(LocationKind::Cluster { .. })) && key.is_some() == is_helper(*to)
        }
        Op::Exchange { to, .. } | Op::Replicate { to } | Op::RecoverPart { at: to, .. } => is_helper(*to),
        Op::Gather { .. } | Op::Deal { .. } => true,
        // Others name no location.
        other => other.stands_at().or(other.target()).or(other.among()).is_none(),
    };
    if fits { Ok(()) } else { Err("wrong kind of location, or a missing or unexpected key") }
}

/// Whether place and clock of a stream follow from those of its inputs.
fn edge(program: &Program, streams: &[Stream], id: OperatorId) -> Result<(), &'static str> {
    let operator = program.operator(id);
    let own = &streams[id.index()];
    let mut inputs = operator.inputs.iter().map(|input| &streams[input.index()]);
    let at_one_place = inputs.clone().all(|input| input.at == own.at);
    let (op, known) = (&operator.op, properties(&operator.op));
    let together = match known.term {
        // It runs where its input is, and its result is at the clients.
        TermKind::Sink => true,
        TermKind::Source => op.stands_at() == Some(own.at),
        TermKind::Hop | TermKind::Move => op.target() == Some(own.at),
        TermKind::InTick => at_one_place && op.tick().is_none_or(|tick| own.at == program.tick(tick).at),
        TermKind::Effect | TermKind::Deal | TermKind::ArrivalOrder | TermKind::Scan => at_one_place,
        TermKind::Entry | TermKind::Deferred | TermKind::Exit => at_one_place,
        TermKind::Stateless | TermKind::Union | TermKind::Keyed => at_one_place,
        TermKind::WholeBags | TermKind::Whole => at_one_place,
    };
    if !together {
        return Err("its inputs are at a different location");
    }
    let in_clock = match known.clock {
        Clock::Enter => own.clock == op.tick() && inputs.all(|input| input.group().is_none()),
        // Of a value of another tick's atomic region one has no part that is in both groups.
        Clock::Read => {
            own.clock == op.tick()
                && inputs.all(|input| input.clock.is_none() && input.atomic.is_none_or(|tick| Some(tick) == own.clock))
        }
        Clock::Leave => own.group().is_none() && inputs.all(|input| input.clock.is_some()),
        Clock::LeaveAtomic => {
            own.clock.is_none() && own.atomic.is_some() && inputs.all(|input| input.clock == own.atomic)
        }
        Clock::EndAtomic => own.group().is_none() && inputs.all(|input| input.atomic.is_some()),
        Clock::Inside => own.clock.is_some() && inputs.all(|input| input.clock == own.clock),
        Clock::Outside => own.group().is_none() && inputs.all(|input| input.group().is_none()),
        Clock::Same => inputs.all(|input| (input.clock, input.atomic) == (own.clock, own.atomic)),
    };
    if in_clock { Ok(()) } else { Err("its inputs have a different clock") }
}
