//! Cuts the input of a finite program into epochs.

use super::{Epoch, Epochs, Streams};
use crate::{Choices, EvalContext, InterpretError, Value, ValueId};
use std::collections::BTreeMap;
use suki_ir::dataflow::inputs_first;
use suki_ir::scope::{Gaps, REQUESTED_WINDOWS_MAX, entries, is_elementwise, is_finite, split};
use suki_ir::{Op, OperatorId, Order, Program, TickId, TickKind};

/// The distance beyond the largest time, in windows, by which a single element can advance the watermark.
const JUMP_WINDOWS_MAX: u64 = 100;

/// The observable result of a finite program.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Evaluation {
    /// All epochs. Those of one scope are in order.
    pub epochs: Vec<Epoch>,
    /// The elements that each `window` refused, in order.
    pub late: BTreeMap<OperatorId, Vec<Value>>,
}

/// The number and the entering elements of each epoch of a scope.
type Cuts = BTreeMap<u64, Streams>;

/// Evaluates all epochs of a [finite](is_finite) program whose sources reach them through element-wise operators only.
///
/// `files` has the rows of each [`Op::Read`]. `choices` decides where `batches` are cut. No entry of `windows` is ever idle.
///
/// # Errors
/// Fails for any other program, if a file is missing from `files`, or as [`Epochs::run`] does.
pub fn evaluate(
    program: &Program,
    files: &BTreeMap<OperatorId, Vec<Value>>,
    choices: &mut dyn Choices,
    context: &mut EvalContext,
) -> Result<Evaluation, InterpretError> {
    let mut epochs = Epochs::new(program, context)?;
    if !is_finite(program, &epochs.layout.streams) {
        return Err(InterpretError::new("the program is not finite"));
    }
    let sources = epochs.sources(files, context)?;
    let mut evaluation = Evaluation::default();
    for scope in program.scopes() {
        if !program.tick_kind(scope).is_epoch() {
            continue;
        }
        let all = entries(program, scope).map(|id| Some((id, sources.get(&epochs.layout.input(id, 0))?.clone())));
        let all = all
            .collect::<Option<Streams>>()
            .ok_or_else(|| InterpretError::new("an epoch is not entered directly from its sources"))?;
        let cuts = match program.tick_kind(scope) {
            TickKind::Windows { size_ms, late_after_ms, .. } => {
                let cuts = epochs.windows((size_ms, late_after_ms), all, &mut evaluation.late, context)?;
                evaluation.epochs.extend(epochs.run_windows(scope, size_ms, cuts, context)?);
                continue;
            }
            TickKind::Batches { .. } => batches(all, choices),
            TickKind::Whole | TickKind::Local | TickKind::Rounds { .. } => Cuts::from([(0, all)]),
        };
        for (number, entered) in cuts {
            evaluation.epochs.push(epochs.epoch(scope, number, entered, context)?);
        }
    }
    Ok(evaluation)
}

impl Epochs<'_> {
    /// Evaluates the sources, and the element-wise operators that read only sources.
    fn sources(
        &mut self,
        files: &BTreeMap<OperatorId, Vec<Value>>,
        context: &mut EvalContext,
    ) -> Result<Streams, InterpretError> {
        let program = self.layout.program;
        let mut streams = Streams::default();
        for id in inputs_first(program, is_elementwise) {
            let operator = program.operator(id);
            let made = match &operator.op {
                Op::Read { source, .. } => {
                    let rows = files.get(&id).ok_or_else(|| InterpretError::new(format!("no rows for `{source}`")))?;
                    // The rows of a split file stay together until they have entered an epoch.
                    let copies = if split::is_marked(&operator.op) { 1 } else { self.instances(id).len() };
                    let mut made = vec![rows.iter().map(|row| context.store.keep(row)).collect(); copies];
                    made.resize(self.instances(id).len(), Vec::new());
                    made
                }
                Op::SourceIter { .. } => {
                    let items = |instance: &usize| {
                        let items = self.evaluator(id, *instance, context).result(0, &[])?;
                        Ok(context.store.items(items).to_vec())
                    };
                    self.instances(id).iter().map(items).collect::<Result<_, InterpretError>>()?
                }
                op if is_elementwise(op) && operator.inputs.iter().all(|input| streams.contains_key(input)) => {
                    self.apply(id, &streams, context)?
                }
                _ => continue,
            };
            streams.insert(id, made);
        }
        Ok(streams)
    }

    /// Assigns the elements of each entry to their windows, or to `late`.
    fn windows(
        &self,
        (size_ms, late_after_ms): (u64, u64),
        all: Streams,
        late: &mut BTreeMap<OperatorId, Vec<Value>>,
        context: &mut EvalContext,
    ) -> Result<Cuts, InterpretError> {
        let mut cuts = Cuts::new();
        for (entry, elements) in all {
            let (mut largest, mut unconfirmed, late) = (0_u64, None::<u64>, late.entry(entry).or_default());
            let horizon = |largest: u64| {
                largest.saturating_add(late_after_ms).saturating_add(size_ms.saturating_mul(JUMP_WINDOWS_MAX))
            };
            // The first instance has all elements.
            for x in elements.concat() {
                let time = self.evaluator(entry, self.instances(entry)[0], context).result(0, &[x])?;
                let time = context.store.as_number(time);
                let start = time - time % size_ms;
                let is_late = |largest: u64| {
                    start.checked_add(size_ms).is_some_and(|end| end <= largest.saturating_sub(late_after_ms))
                };
                if let Some(previous) = unconfirmed.take_if(|_| !is_late(largest)).filter(|_| time > horizon(largest)) {
                    largest = if previous <= horizon(time) { previous } else { time };
                }
                if is_late(largest) {
                    late.push(context.store.value(x));
                } else {
                    if time > horizon(largest) {
                        unconfirmed = Some(time);
                    } else {
                        largest = largest.max(time);
                    }
                    cuts.entry(start).or_default().entry(entry).or_insert_with(|| vec![Vec::new()])[0].push(x);
                }
            }
        }
        Ok(cuts)
    }

    /// Evaluates the windows with elements, and those of the gap behind each that the scope needs.
    fn run_windows(
        &mut self,
        scope: TickId,
        size_ms: u64,
        mut cuts: Cuts,
        context: &mut EvalContext,
    ) -> Result<Vec<Epoch>, InterpretError> {
        let (gaps, mut all) = (Gaps::of(self.layout.program, &self.layout.streams, scope), Vec::new());
        while let Some((mut start, mut entered)) = cuts.pop_first() {
            // By query: the last window of this gap that it needs.
            let mut needed: Vec<u64> = gaps.queries.iter().map(|query| query.depth).collect();
            let mut old = BTreeMap::new();
            for gap in 0.. {
                let mut epoch = self.epoch(scope, start, std::mem::take(&mut entered), context)?;
                let new: BTreeMap<_, _> = gaps.carriers.iter().map(|id| (*id, self.carried(*id, context))).collect();
                let (changes, holds) =
                    (|id: &OperatorId| old.get(id) != new.get(id), |id: &OperatorId| !new[id].is_empty());
                for (query, needed) in gaps.queries.iter().zip(&mut needed) {
                    let filtered = || query.carriers.iter().filter(|id| gaps.filtered.contains(id));
                    let continues = if cuts.is_empty() {
                        let is_timed = filtered().any(|id| holds(id) && gaps.timed.contains(id));
                        gap < REQUESTED_WINDOWS_MAX && (is_timed || filtered().any(holds) && filtered().any(changes))
                    } else {
                        query.is_dense || query.carriers.iter().any(changes) || query.pending.iter().any(holds)
                    };
                    if gap > *needed {
                        epoch.results.entry(query.output).and_modify(Vec::clear);
                    } else if continues {
                        *needed = gap + 1 + query.depth;
                    }
                }
                all.push(epoch);
                let last = needed.iter().copied().fold(gaps.trailing, u64::max);
                let Some(next) = start.checked_add(size_ms).filter(|next| gap < last && !cuts.contains_key(next))
                else {
                    break;
                };
                (start, old) = (next, new);
            }
        }
        Ok(all)
    }

    /// Returns the elements that a `defer_tick` has for the next window, each after its member. They are sorted unless they have an order.
    fn carried(&self, id: OperatorId, context: &EvalContext) -> Vec<(u32, ValueId)> {
        let mut all = Vec::new();
        for at in self.instances(id) {
            let elements = context.store.items(self.slots[&(id, *at)]);
            all.extend(elements.iter().map(|x| (self.layout.instances[*at].member, *x)));
        }
        if self.layout.streams[id.index()].order != Order::Total {
            all.sort_unstable();
        }
        all
    }
}

/// Cuts the elements of each entry into non-empty epochs. The first alternative of each choice takes all that are left.
fn batches(all: Streams, choices: &mut dyn Choices) -> Cuts {
    let mut left: BTreeMap<OperatorId, Vec<ValueId>> = all.into_iter().map(|(id, all)| (id, all.concat())).collect();
    let mut cuts = Cuts::new();
    for number in 0.. {
        left.retain(|_, elements| !elements.is_empty());
        if left.is_empty() {
            break;
        }
        let opener = choices.choose(left.len());
        let taken = left.iter_mut().enumerate().map(|(position, (id, elements))| {
            let count = elements.len() - choices.choose(elements.len() + usize::from(position != opener));
            (*id, vec![elements.drain(..count).collect()])
        });
        cuts.insert(number, taken.collect());
    }
    cuts
}
