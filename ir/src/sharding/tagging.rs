//! Translates each operator into one for tagged elements.
//!
//! | in the source | in the expansion |
//! | --- | --- |
//! | an element `x` | `(shard, x)`; inputs and outputs have no tag |
//! | an element `(key, x)` of a keyed stream | `((shard, key), (shard, x))` |
//! | a sequence | a stream that is ordered by shard |
//! | a `scan` | a table with a state for each shard, and the unchanged step |
//! | a timer event | one event for each shard |

use super::code::{Parts, quoted, spelled};
use super::{Edition, Editor, groups, unsupported};
use crate::check::{Vocabulary, infer_whole};
use crate::connectors::{self, written_name};
use crate::key_order;
use crate::shards::{COUNT, MIX, SHARD, function_name};
use crate::text::Fragment;
use crate::{Closure, Diagnostic, Fact, Kind, LocationId, LocationKind, Op, OperatorId, Program, Shape, Stream, Ty};
use std::collections::BTreeSet;
use std::ops::Range;

/// The encoded size of a tag.
const TAG_BYTES: u64 = 8;

struct Tagger<'a> {
    source: &'a Program,
    streams: Vec<Stream>,
    vocabulary: Vocabulary,
    count: u32,
    edition: Edition,
    editor: Editor,
}

/// Returns the expansion of `source` for `count` shards. The results of each of the `distinct` operators are all different.
pub(super) fn tagged(
    mut source: Program,
    count: u32,
    distinct: &[OperatorId],
    edition: Edition,
) -> Result<Program, Diagnostic> {
    let unused = bypass_interleaves(&mut source);
    let (streams, vocabulary) = (infer_whole(&source).0, Vocabulary::of(&source));
    let editor = Editor::new(source.clone());
    let (mut tagger, mut keyed_locations) =
        (Tagger { source: &source, streams, vocabulary, count, edition, editor }, BTreeSet::new());
    for (id, operator) in source.operator_ids().zip(&source.operators) {
        if matches!(operator.op, Op::Input { .. }) || unused.contains(&id) {
            continue;
        }
        tagger.editor.begin(operator);
        let first = tagger.editor.program.operators.len();
        let main = tagger.translate(id)?;
        let mut facts = operator.facts.clone();
        // These keys are unique for the whole run, unless a migration forgets them but keeps the state of other locations.
        let stream = &tagger.streams[id.index()];
        if source.is_durable(stream.at) && stream.shape == Shape::Collection {
            facts.extend(crate::is_enumerate(&operator.op).then(|| Fact::Unique(vec!["0".into()])));
            facts.extend(distinct.contains(&id).then(|| Fact::Unique(Vec::new())));
        }
        facts.extend((facts.is_empty() && crate::slots::is_in_order(&operator.op)).then_some(Fact::Selectivity(1.0)));
        facts.retain(|fact| !matches!(fact, Fact::Keys(_)));
        if matches!(operator.op, Op::Scan { .. }) && keyed_locations.insert(tagger.streams[id.index()].at) {
            facts.push(Fact::Keys(count.into()));
        }
        tagger.finish(id, main, facts)?;
        // A stream needs a name for its facts. Stored plans have these names, so they never change.
        let operators = &mut tagger.editor.program.operators;
        for at in (first..operators.len()).chain([id.index()]) {
            let it = &mut operators[at];
            if it.name.is_none() && !it.facts.is_empty() && it.op.kind() != Kind::Sink {
                it.name = Some(format!("{}_{}", statement_name(&source, id), it.op.name()));
            }
        }
    }
    let mut program = tagger.editor.program;
    unused.iter().rev().for_each(|id| _ = program.operators.remove(id.index()));
    for input in program.operators.iter_mut().flat_map(|operator| &mut operator.inputs) {
        *input = OperatorId::new(input.index() - unused.range(..*input).count());
    }
    Ok(program)
}

/// Lets each `interleave` read an input directly if that will be ordered by shard, or has no order. Returns the operators in between.
fn bypass_interleaves(program: &mut Program) -> BTreeSet<OperatorId> {
    let (source, consumers, mut unused) = (program.clone(), program.consumers(), BTreeSet::new());
    let (op, input) = (|id: OperatorId| &source.operator(id).op, |id: OperatorId| source.operator(id).inputs[0]);
    let passes_order = |id: &OperatorId| passes_sequence(op(*id)) || op(*id).kind() == Kind::Hop;
    let is_internal = |id: &OperatorId| source.operator(*id).name.is_none() && consumers[id.index()].len() == 1;
    let is_interleave = |at: usize| {
        source.operators[at].op == Op::Union && matches!(consumers[at][..], [it] if *op(it) == Op::ArrivalOrder)
    };
    for (_, union) in program.operators.iter_mut().enumerate().filter(|(at, _)| is_interleave(*at)) {
        for values in &mut union.inputs {
            let Some(key_by) = key_order::start(&source, *values) else { continue };
            let between = [*values, key_by, input(key_by)];
            let keeps_all = key_order::keeps_all(op(key_by));
            if !keeps_all || *op(between[2]) != Op::ArrivalOrder || !between.iter().all(is_internal) {
                continue;
            }
            let earlier = std::iter::successors(Some(input(between[2])), |id| passes_order(id).then(|| input(*id)));
            let origin = earlier.take(consumers.len()).last().map(op);
            if matches!(
                origin,
                Some(Op::Scan { .. } | Op::Union | Op::Unordered | Op::Interval { .. } | Op::Random { .. })
            ) {
                *values = input(between[2]);
                unused.extend(between);
            }
        }
    }
    unused
}

/// Returns the name of the `let` that contains an operator.
pub(super) fn statement_name(program: &Program, id: OperatorId) -> String {
    let consumers = program.consumers();
    let mut readers =
        std::iter::successors(Some(id), |id| consumers[id.index()].first().copied()).take(consumers.len());
    readers.find_map(|id| program.operator(id).name.clone()).unwrap_or_else(|| "output".into())
}

fn passes_sequence(op: &Op) -> bool {
    matches!(op, Op::Map(_) | Op::Filter(_) | Op::FilterMap(_))
}

impl Tagger<'_> {
    /// Appends the operators that replace `id`, and returns the one that corresponds to it.
    fn translate(&mut self, id: OperatorId) -> Result<OperatorId, Diagnostic> {
        let (op, inputs) = (&self.source.operator(id).op, &self.source.operator(id).inputs);
        let refused = |what: &str| Err(unsupported(&format!("`{what}`"), self.source.operator(id).span));
        let is_keyed = inputs.first().is_some_and(|input| self.streams[input.index()].shape == Shape::Keyed);
        let wrapped = |closure: &Closure, result: &dyn Fn(String) -> String| {
            let parts = Parts::of(closure);
            let (parameter, value) = match parts.is_plain {
                true => (parts.parameters[0].as_str(), parts.body.clone()),
                false => ("suki_value", parts.applied("suki_value")),
            };
            self.editor.closure(&format!("{}|({SHARD}, {parameter})| {}", parts.attributes, result(value)))
        };
        let with_shard = |closure: &Closure| wrapped(closure, &|key| format!("(*{SHARD}, {key})"));
        let map = |text: &str| self.editor.map(text);
        let none = Vec::new;
        let (before, main, after): (Vec<Op>, Op, Vec<Op>) = match op {
            _ if crate::ask::is_ask(op) || written_name(op) == "read_from" => return refused(written_name(op)),
            _ if connectors::calls_program(op) || !connectors::uses_of(op).is_empty() => {
                return Err(unsupported("files or external programs", self.editor.span));
            }
            Op::Random { at, .. } if self.edition == Edition::Current => {
                (none(), op.clone(), self.timer(*at, &format!("{MIX}(suki_event, {SHARD})"))?)
            }
            Op::Interval { at, .. } | Op::Random { at, .. } => (none(), op.clone(), self.timer(*at, "suki_event")?),
            Op::Send { key: None, .. } | Op::Broadcast { key: None, .. } | Op::Demux { key: None, .. } if !is_keyed => {
                let (before, after) = self.around_hop(id)?;
                (before, op.clone(), after)
            }
            Op::Map(f) => (none(), Op::Map(wrapped(f, &|it| format!("({SHARD}, {it})"))?), none()),
            Op::Filter(f) => (none(), Op::Filter(wrapped(f, &|it| it)?), none()),
            Op::Inspect(f) => (none(), Op::Inspect(wrapped(f, &|it| it)?), none()),
            Op::FilterMap(f) => (none(), Op::FilterMap(wrapped(f, &|it| format!("Some(({SHARD}, ({it})?))"))?), none()),
            Op::FlatMap(f) => {
                let each = |items| format!("({items}).into_iter().map(move |suki_item| ({SHARD}, suki_item))");
                (none(), Op::FlatMap(wrapped(f, &each)?), none())
            }
            Op::KeyBy(key) if key_order::key(op).is_some() => {
                let key =
                    if key_order::keeps_all(op) { wrapped(key, &|_| format!("*{SHARD}")) } else { with_shard(key) };
                (self.sequence(inputs[0]), Op::KeyBy(key?), none())
            }
            Op::KeyBy(key) => (none(), Op::KeyBy(with_shard(key)?), none()),
            Op::Union | Op::Unordered | Op::ArrivalOrder | Op::Unique | Op::Values | Op::Keys => {
                (none(), op.clone(), none())
            }
            Op::Entries => (none(), Op::Entries, vec![map("|((shard, key), (_, value))| (shard, (key, value))")?]),
            Op::Scan { init, step } => (self.sequence(inputs[0]), self.scan(id, init, step, is_keyed)?, none()),
            Op::Join { until: None } => {
                let after = map("|((shard, key), pair)| (shard, (key, pair))")?;
                (vec![map("|(shard, (key, value))| ((shard, key), value)")?], op.clone(), vec![after])
            }
            Op::Quorum { key, count, members, until: None } => {
                let quorum = Op::Quorum { key: with_shard(key)?, count: count.clone(), members: *members, until: None };
                (vec![map("|(shard, (member, vote))| (member, (shard, vote))")?], quorum, none())
            }
            Op::Output { .. } if !is_keyed => (vec![map("|(_, value)| value")?], op.clone(), none()),
            Op::Send { .. } | Op::Broadcast { .. } | Op::Demux { .. } | Op::Output { .. } => {
                return Err(unsupported(&format!("`{}` of a keyed stream", op.name()), self.editor.span));
            }
            Op::Deal { .. } => return refused("round_robin"),
            Op::Input { .. } | Op::Join { until: Some(_) } | Op::Quorum { until: Some(_), .. } => {
                unreachable!("inputs stay as they are, and watermarks have been replaced")
            }
            Op::SourceIter { .. } | Op::Recover { .. } | Op::PersistTo { .. } | Op::CrossProduct | Op::Merge => {
                return refused(op.name());
            }
            Op::Fold { .. } | Op::Reduce(_) | Op::Count | Op::Max | Op::Min | Op::Members { .. } | Op::Ready => {
                return refused(op.name());
            }
            // These belong to ticks.
            Op::FirstTick(_) | Op::Batch(_) | Op::Snapshot(_) | Op::AllTicks | Op::AllTicksAtomic | Op::EndAtomic => {
                return refused(op.name());
            }
            Op::Persist | Op::First | Op::Last | Op::Sort | Op::Delta | Op::AntiJoin | Op::Enumerate | Op::UnwrapOr => {
                return refused(op.name());
            }
            Op::DeferTick { .. } | Op::CrossSingleton | Op::FilterIfSome | Op::FilterIfNone => {
                return refused(op.name());
            }
            // These belong to epochs and to plans.
            Op::Read { .. } | Op::Write(_) | Op::Window { .. } | Op::Late | Op::NextRound | Op::Number { .. } => {
                return refused(op.name());
            }
            Op::Exchange { .. }
            | Op::Gather { .. }
            | Op::Replicate { .. }
            | Op::RecoverPart { .. }
            | Op::Barrier(_) => {
                return refused(op.name());
            }
        };
        // The results of a `scan` stay one sequence up to a later `scan` in their process. Other readers get only each shard's order.
        let keeps_sequence =
            passes_sequence(op) || matches!(op, Op::Scan { .. } | Op::Unordered) || key_order::key(op).is_some();
        let mut connected = Vec::new();
        for input in inputs {
            let ordering =
                if self.is_sequence(*input) && !keeps_sequence { self.ordered_by_shard()? } else { Vec::new() };
            connected.push(self.editor.chain(*input, [ordering, before.clone()].concat()));
        }
        let main = self.editor.push(main, connected);
        self.editor.chain(main, after);
        Ok(main)
    }

    fn ordered_by_shard(&self) -> Result<Vec<Op>, Diagnostic> {
        Ok(vec![key_order::key_by(&self.editor.closure("|(shard, _)| *shard")?), Op::Values])
    }

    /// Returns the operators that turn the order of each shard in `input` into a sequence.
    fn sequence(&self, input: OperatorId) -> Vec<Op> {
        let is_ordered = self.is_sequence(input) || self.source.operator(input).op == Op::ArrivalOrder;
        Vec::from_iter((!is_ordered).then_some(Op::ArrivalOrder))
    }

    /// Returns whether the expansion of `id` has the results of an unkeyed `scan`, as one sequence for all shards.
    fn is_sequence(&self, id: OperatorId) -> bool {
        let before = |id: &OperatorId| {
            Some(self.source.operator(*id)).filter(|it| passes_sequence(&it.op)).map(|it| it.inputs[0])
        };
        let origin = std::iter::successors(Some(id), before).take(self.streams.len()).last().unwrap_or(id);
        matches!(self.source.operator(origin).op, Op::Scan { .. }) && self.streams[origin.index()].shape != Shape::Keyed
    }

    /// Returns the operators that give each shard the `value` of a timer event. The values pass a channel, because they would
    /// otherwise be results of one element, which a plan must keep together.
    fn timer(&self, at: LocationId, value: &str) -> Result<Vec<Op>, Diagnostic> {
        let copies =
            self.editor.closure(&format!("|suki_event| (0..{COUNT}).map(move |{SHARD}| ({SHARD}, {value}))"))?;
        let channel = match self.source.location(at).kind {
            LocationKind::Process => vec![Op::Send { to: at, key: None }],
            _ => vec![
                self.editor.map("|suki_event| (self_id(), suki_event)")?,
                Op::Demux { to: at, key: None },
                self.editor.map("|(_, event)| event")?,
            ],
        };
        Ok([vec![Op::FlatMap(copies)], self.ordered_by_shard()?, channel].concat())
    }

    /// Returns the operators before and after a network operator, which move the tag behind the receiver and before the sender.
    fn around_hop(&self, id: OperatorId) -> Result<(Vec<Op>, Vec<Op>), Diagnostic> {
        let (hop, map) = (self.source.operator(id), |text: &str| self.editor.map(text));
        if let Op::Input { port, .. } = &self.source.operator(hop.inputs[0]).op {
            let shard = format!("{}(&suki_request.1)", function_name(port));
            let tagging = match self.observes_senders(id) {
                true => vec![map(&format!("|suki_request| ({shard}, suki_request)"))?],
                false => vec![Op::KeyBy(self.editor.closure(&format!("|suki_request| {shard}"))?), Op::Entries],
            };
            return Ok((Vec::new(), tagging));
        }
        let before = matches!(hop.op, Op::Demux { .. }).then(|| map("|(shard, (to, value))| (to, (shard, value))"));
        let is_from_cluster =
            self.source.location(self.streams[hop.inputs[0].index()].at).kind != LocationKind::Process;
        let after = is_from_cluster.then(|| map("|(from, (shard, value))| (shard, (from, value))"));
        Ok((Vec::from_iter(before.transpose()?), Vec::from_iter(after.transpose()?)))
    }

    /// Returns whether the order in which each client has sent the elements of `hop` can reach an operator that observes it.
    fn observes_senders(&self, hop: OperatorId) -> bool {
        let (consumers, op) = (self.source.consumers(), |id: OperatorId| &self.source.operator(id).op);
        let ends = |id| matches!(op(id), Op::Union | Op::Unordered | Op::Join { .. } | Op::Quorum { .. } | Op::Unique);
        let reached =
            crate::reach::reached([hop], |id| if ends(id) { Vec::new() } else { consumers[id.index()].clone() });
        reached.into_iter().any(|id| matches!(op(id), Op::ArrivalOrder | Op::Scan { .. }))
    }

    fn scan(&self, id: OperatorId, init: &Closure, step: &Closure, is_keyed: bool) -> Result<Op, Diagnostic> {
        let Parts { attributes, parameters, body, .. } = Parts::of(step);
        let result = match &self.streams[id.index()].element {
            Ty::Tuple(pair) if is_keyed => spelled(&self.vocabulary, &pair[1]),
            element => spelled(&self.vocabulary, element),
        };
        let (init, state) = match is_keyed {
            true => (init.clone(), "suki_state".into()),
            false => {
                let initial = groups::initial_state(self.source, init, Parts::of(init).body);
                let state = format!("suki_state.entry({SHARD}).or_insert_with(|| {initial})");
                (self.editor.closure("|| std::collections::BTreeMap::<u64, _>::new()")?, state)
            }
        };
        let arguments = [state, "suki_value".into(), "&mut suki_results".into()];
        let bindings =
            String::from_iter(parameters.iter().zip(arguments).map(|(it, value)| format!("let {it} = {value}; ")));
        let step = self.editor.closure(&format!(
            "{attributes}|suki_state, ({SHARD}, suki_value), suki_out: &mut Vec<(u64, {result})>| {{
                let mut suki_results: Vec<{result}> = Vec::new();
                {{ {bindings} {body}; }}
                for suki_result in suki_results {{ suki_out.push(({SHARD}, suki_result)); }}
            }}"
        ))?;
        Ok(Op::Scan { init, step })
    }

    /// Puts the newest operators in the place of `id`, and translates its type and its `facts`. Those about the operation go to `main`.
    fn finish(&mut self, id: OperatorId, main: OperatorId, facts: Vec<Fact>) -> Result<(), Diagnostic> {
        let (stream, span) = (&self.streams[id.index()], self.editor.span);
        let is_about_fields = |fact: &Fact| fact.constrained().is_some();
        let (about_fields, others): (Vec<_>, Vec<_>) = facts.into_iter().partition(is_about_fields);
        let mut last = Vec::new();
        for fact in others {
            match fact {
                Fact::Bytes(bytes) => last.push(Fact::Bytes(bytes + TAG_BYTES)),
                Fact::InFlight(count) => last.push(Fact::InFlight(count.saturating_mul(self.count.into()))),
                Fact::Rate(_) | Fact::Keys(_) | Fact::HotKey(_) => last.push(fact),
                _ if main.index() + 1 == self.editor.program.operators.len() => last.push(fact),
                _ => self.editor.program.operators[main.index()].facts.push(fact),
            }
        }
        // A fact holds within each shard. Its fields are found by name, so positions need a tuple that has the tag at its end.
        let names = about_fields
            .iter()
            .filter_map(Fact::constrained)
            .flat_map(|it| it.determinant.iter().chain(it.dependent.into_iter().flatten()));
        let positions = Vec::from_iter(names.filter(|name| name.starts_with(|letter: char| letter.is_ascii_digit())));
        // Any other position names a field of a nested tuple, and could be mistaken for the tag.
        let are_within = |count: usize| positions.iter().all(|name| name.parse().is_ok_and(|at: usize| at < count));
        let has_positions = !positions.is_empty();
        match &stream.element {
            _ if about_fields.is_empty() => {}
            _ if self.source.operator(id).op.kind() == Kind::Sink => {
                let error = unsupported("a fact about the fields of an output", span);
                return Err(error.help("put it on the `let` before the output"));
            }
            Ty::Tuple(items) if has_positions && are_within(items.len()) && stream.shape == Shape::Collection => {
                let fields = String::from_iter((0..items.len()).map(|at| format!("field{at}, ")));
                let newest = OperatorId::new(self.editor.program.operators.len() - 1);
                let flat =
                    self.editor.push(self.editor.map(&format!("|(shard, ({fields}))| ({fields}shard)"))?, vec![newest]);
                self.editor.program.operators[flat.index()].facts =
                    within_shard(about_fields, items.len(), 0..items.len());
                self.editor.push(self.editor.map(&format!("|({fields}shard)| (shard, ({fields}))"))?, vec![flat]);
            }
            _ if has_positions || stream.shape != Shape::Collection => {
                return Err(unsupported(
                    "a fact about the fields of a keyed stream, or about a position that is not in the outermost tuple",
                    span,
                ));
            }
            _ => last.extend(within_shard(about_fields, 0, 1..2)),
        }
        self.editor.finish(id);
        let operator = &mut self.editor.program.operators[id.index()];
        let annotation = operator.annotation.take();
        if let Some(annotation) = annotation.as_ref().filter(|_| stream.shape != Shape::Collection) {
            return Err(unsupported("a type annotation on a keyed stream", annotation.span())
                .help("put it before the `key_by`"));
        }
        operator.annotation =
            annotation.map(|it| quoted(&format!("(u64, {it})"), Fragment::Type, it.span())).transpose()?;
        operator.facts = last;
        Ok(())
    }
}

/// Adds the tag at `position` to the determining fields of each fact. A `#[unique]` without fields concerns the whole `element`.
fn within_shard(mut facts: Vec<Fact>, position: usize, element: Range<usize>) -> Vec<Fact> {
    for fact in &mut facts {
        let is_whole = matches!(fact, Fact::Unique(fields) if fields.is_empty());
        if let Fact::Unique(fields) | Fact::Fd { determinant: fields, .. } | Fact::Agree { determinant: fields, .. } =
            fact
        {
            let whole = if is_whole { element.clone() } else { 0..0 };
            fields.extend(whole.chain([position]).map(|at| at.to_string()));
        }
    }
    facts
}
