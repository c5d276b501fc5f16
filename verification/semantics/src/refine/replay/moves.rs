//! Lists the steps that the source may take in a phase, beginning with the one that the hints suggest.

use super::pair::{Choice, HOPS, Pair};
use super::phase::{Observation, Phase};
use crate::layout::{ChannelIx, InstanceIx};
use crate::machine::StepEvent;
use crate::{EvalContext, State, Step, Store};
use rustc_hash::FxHashMap;
use suki_ir::Op;

/// The priority of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    /// It decides nothing.
    Free,
    /// The plan has made no such choice, so the hinted ones may depend on it.
    Unhinted,
    /// The position of its hint, and of the hint for its delivery.
    Hinted(usize, usize),
    /// A step without a hint that can wait, such as a tick that collects whatever is left.
    Late,
    /// The plan has done something else.
    Contrary,
}

/// A set of positions of hints.
#[derive(Clone, Debug, Default)]
pub(super) struct UsedHints(Vec<u64>);

impl UsedHints {
    fn contains(&self, hint: usize) -> bool {
        self.0.get(hint / 64).is_some_and(|word| (word >> (hint % 64)) & 1 == 1)
    }

    fn insert(&mut self, hint: usize) {
        self.0.resize(self.0.len().max(hint / 64 + 1), 0);
        self.0[hint / 64] |= 1 << (hint % 64);
    }
}

/// The hints of one phase.
pub(super) struct Guide<'r> {
    phase: &'r Phase,
    /// The positions of the hints that fit each choice.
    positions: FxHashMap<Choice, Vec<usize>>,
    /// The instances of the source that crash in this phase.
    doomed: Vec<InstanceIx>,
    /// The queues that deliver nothing, because they share an outage with the plan.
    cut: Vec<ChannelIx>,
    /// Whether the results of an operator depend on the order of its input although it is no decider.
    has_hidden_order: bool,
}

impl<'r> Guide<'r> {
    pub fn new(phase: &'r Phase, pair: &Pair) -> Self {
        let layout = &pair.source.machine.layout;
        let mut positions = FxHashMap::<Choice, Vec<usize>>::default();
        phase.hints.iter().enumerate().for_each(|(at, hint)| positions.entry(*hint).or_default().push(at));
        let crashes =
            |instance: &InstanceIx| phase.crashes().any(|who| layout.instances[*instance].crashed_by.contains(&who));
        let doomed: Vec<InstanceIx> = (0..layout.instances.len()).filter(crashes).collect();
        let cut = if phase.cut.is_empty() { Vec::new() } else { pair.cut_channels(&phase.cut) };
        let has_hidden_order =
            layout.operators.iter().any(|it| matches!(it.op, Op::Merge | Op::Deal { .. }) && !it.joins_later);
        Guide { phase, positions, doomed, cut, has_hidden_order }
    }

    /// Returns the first unused hint that fits a choice of the source.
    ///
    /// A plan may send only some fields of an element, wrap it, or handle it at a new location. If the operator has no exact counterpart,
    /// a similar element therefore fits too.
    fn hint(&mut self, choice: Choice, used: &UsedHints, pair: &Pair, store: &Store) -> Option<usize> {
        let positions = self.positions.entry(choice).or_insert_with(|| {
            let (label, is_moved) = (&pair.labels[choice.label], !pair.plan.has(choice.label));
            if label.detail.is_some() && pair.has_same_items {
                return Vec::new();
            }
            let is_near = |hint: &Choice| {
                if !is_moved {
                    return *hint == Choice { element: hint.element, ..choice };
                }
                let is_same = |own, other| own == other || other >= pair.source_members || !HOPS.contains(&label.kind);
                (pair.labels[hint.label].kind, hint.position) == (label.kind, choice.position)
                    && is_same(choice.from, hint.from)
                    && is_same(choice.to, hint.to)
                    && !pair.source.has(hint.label)
            };
            let fits = |hint: &Choice| is_near(hint) && store.are_similar(hint.element, choice.element);
            (0..self.phase.hints.len()).filter(|at| fits(&self.phase.hints[*at])).collect()
        });
        positions.iter().copied().find(|at| !used.contains(*at))
    }

    /// Marks the hints that the parts of a step have followed.
    pub(crate) fn use_hints(&mut self, events: &[StepEvent], used: &mut UsedHints, pair: &Pair, store: &mut Store) {
        for event in events.iter().filter(|event| !matches!(event, StepEvent::Lose { .. })) {
            if let Some(hint) = pair.source.choice(event, store).and_then(|it| self.hint(it, used, pair, store)) {
                used.insert(hint);
            }
        }
    }

    /// Lists the steps of the source after `observed` observations of the phase, the best one first.
    pub fn moves(
        &mut self,
        state: &State,
        observed: usize,
        used: &UsedHints,
        pair: &mut Pair,
        context: &mut EvalContext,
    ) -> Vec<Step> {
        let (machine, channels) = (&pair.source.machine, &pair.source.machine.layout.channels);
        let may_lose = |ix: ChannelIx| {
            self.doomed.contains(&channels[ix].from) || channels[ix].lossy && !self.phase.lossy_links.is_empty()
        };
        let mut steps = machine.own_steps(state, context);
        steps.retain(|step| match step {
            Step::Take { channel, .. } => !self.cut.contains(channel),
            Step::Lose { channel, .. } => may_lose(*channel) || self.cut.contains(channel),
            _ => true,
        });
        // Such a delivery must take place, and commutes with all other steps.
        let is_forced = |ix: ChannelIx| {
            !(machine.leads_to_decider(ix)
                || may_lose(ix)
                || self.doomed.contains(&channels[ix].to)
                || self.has_hidden_order)
        };
        if let Some(step) = steps.iter().find(|step| matches!(step, Step::Take { channel, .. } if is_forced(*channel)))
        {
            return vec![step.clone()];
        }
        steps.extend(machine.lost_writes(state, context));
        let mut ranked = Vec::new();
        if let [(Observation::External(crash @ Step::Crash { .. }), _), later @ ..] =
            &self.phase.observations[observed..]
            && !machine.is_starting(state)
        {
            // The plan's other members may still do work that is this member's in the source, so it crashes as late as possible.
            let next = later.iter().find(|(it, _)| !matches!(it, Observation::Output(_)));
            ranked.push((Rank::Hinted(next.map_or(usize::MAX, |(_, hints)| *hints), 0), crash.clone()));
        }
        ranked.extend(steps.into_iter().map(|step| (self.rank(state, &step, used, pair, context), step)));
        ranked.sort_by_key(|(rank, _)| *rank);
        ranked.into_iter().map(|(_, step)| step).collect()
    }

    fn rank(
        &mut self,
        state: &State,
        step: &Step,
        used: &UsedHints,
        pair: &mut Pair,
        context: &mut EvalContext,
    ) -> Rank {
        let Some(opening) = pair.source.machine.opening(state, step, &context.store) else { return Rank::Late };
        let own = pair.source.choice(&opening, &mut context.store);
        let hint = own.and_then(|choice| self.hint(choice, used, pair, &context.store));
        let is_doomed = pair.source.machine.actor(step).is_some_and(|actor| self.doomed.contains(&actor));
        let is_lost = |channel| hint.is_none() && own.is_some() && self.is_broken(channel, pair);
        let may_decide = match *step {
            Step::Lose { channel, .. } if is_lost(channel) => return Rank::Free,
            Step::Lose { .. } if own.is_none() => return Rank::Late,
            Step::Lose { .. } => return Rank::Contrary,
            Step::Take { channel, .. } if is_lost(channel) => return Rank::Contrary,
            Step::Take { channel, .. } => pair.source.machine.leads_to_decider(channel),
            Step::Tick { .. } => return hint.map_or(Rank::Late, |hint| Rank::Hinted(hint, 0)),
            _ if hint.is_none() => return Rank::Late,
            _ => true,
        };
        let Some(decision) = may_decide.then(|| first_decision(state, step, opening, pair, context)).flatten() else {
            return match hint {
                Some(hint) if self.has_hidden_order || matches!(step, Step::Beat { .. }) => Rank::Hinted(hint, 0),
                None if is_doomed && own.is_some() => Rank::Contrary,
                _ => Rank::Free,
            };
        };
        match self.hint(decision, used, pair, &context.store) {
            Some(decided) => Rank::Hinted(decided, hint.unwrap_or(usize::MAX)),
            None if is_doomed => Rank::Contrary,
            None if pair.is_endless || pair.source.keeps_extremum(decision.label) => Rank::Late,
            None => Rank::Unhinted,
        }
    }

    /// Returns whether the plan may have lost messages on the way that a channel of the source stands for.
    fn is_broken(&self, channel: ChannelIx, pair: &Pair) -> bool {
        let (queue, (from, to)) = (&pair.source.machine.layout.channels[channel], pair.source.link(channel));
        let is_same = |own, other| own == other || other >= pair.source_members;
        self.doomed.contains(&queue.from)
            || queue.lossy && self.phase.lossy_links.iter().any(|link| is_same(from, link.0) && is_same(to, link.1))
    }
}

/// Returns the first decision of a step of the source. It seldom depends on the state, and only ranks the step, so it is cached.
fn first_decision(
    state: &State,
    step: &Step,
    opening: StepEvent,
    pair: &mut Pair,
    context: &mut EvalContext,
) -> Option<Choice> {
    if let Some(known) = pair.decisions.get(&opening) {
        return Some(*known);
    }
    let decided = pair.source.machine.first_decision(state, step, context)?;
    let choice = pair.source.choice(&decided, &mut context.store)?;
    pair.decisions.insert(opening, choice);
    Some(choice)
}
