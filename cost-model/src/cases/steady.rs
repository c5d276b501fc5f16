//! The choice of the outcomes that occur in steady state, where a closure's conditions depend on data.
//!
//! The workload's `answer` clauses promise a reply to each request, so the common outcomes are those that lead to one. Rejections,
//! retries and elections do not.

use super::graph::{CaseGraph, CaseId, Step, has_outcomes};
use super::items::Items;
use super::opposites::opposite_filters;
use super::reader::{Members, Outcome};
use crate::annotations::Annotations;
use crate::variants::selected_variants;
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::slots::is_in_order;
use suki_ir::{Clause, Kind, Op, OperatorId, Program, Stream};

/// The grounds for the rate of an operator with a closure, from the most certain to the least.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Basis {
    /// The variant of each input determines the results.
    Variants,
    /// The operator emits replies under a condition, and the workload expects one for each request.
    Answer,
    /// A condition or the length of a collection is unknown.
    OnePerInput,
    /// The operator selects variants whose frequencies are unknown.
    EvenShares,
    /// Another filter of the same stream has the opposite condition.
    Opposite,
    /// One of several outcomes was chosen.
    Choice,
}

/// The number of results that the copies of one message cause together.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Repeats {
    EachCopy,
    /// One at each member, as when a handler counts votes or drops duplicates.
    EachMember,
    /// One in all, because it is the reply.
    Never,
}

/// The elements of one case that the elements of another case cause.
#[derive(Clone, Copy, Debug)]
pub(super) struct Edge {
    pub from: CaseId,
    pub to: CaseId,
    pub weight: f64,
    pub members: Members,
    pub repeats: Repeats,
}

/// The cases of a program, and the weighted edges between them.
pub(crate) struct SteadyState {
    pub(super) graph: CaseGraph,
    /// The edges into the cases of each operator.
    pub(super) edges: Vec<Vec<Edge>>,
    /// The grounds for the rate of each operator whose closure decides it.
    pub basis: Vec<Option<Basis>>,
    /// The inputs whose elements must all be answered.
    pub requests: Vec<OperatorId>,
    /// The outputs that answer them.
    pub replies: Vec<OperatorId>,
}

impl SteadyState {
    pub fn of(program: &Program, streams: &[Stream], stated: &Annotations) -> Self {
        let (requests, replies) = answered_ports(program);
        let mut graph = CaseGraph::new(program, streams, stated, Some(&Items::of(program)));
        // If requests wait in a state until a timer sends them on, the cases would leave the rest of the program idle.
        if !replies.is_empty() && !graph.leads_to(&graph.cases_of(&requests), &graph.cases_of(&replies), &[]) {
            graph = CaseGraph::new(program, streams, stated, None);
        }
        let basis = program.operators.iter().map(|it| has_outcomes(&it.op).then_some(Basis::Variants)).collect();
        let edges = vec![Vec::new(); program.operators.len()];
        let mut state = SteadyState { graph, edges, basis, requests, replies };
        state.remove_retries(program);
        state.add_edges(program, stated);
        state
    }

    /// Removes each push of a variant that must already have been sent for the handler's input to arrive.
    ///
    /// These are the back edges of the graph, such as a proposal that is repeated after a rejection.
    fn remove_retries(&mut self, program: &Program) {
        let is_input = |id: &OperatorId| matches!(program.operator(*id).op, Op::Input { .. });
        let starts = self.graph.cases_of(&Vec::from_iter(program.operator_ids().filter(is_input)));
        let is_busy = self.graph.reachable(&starts, &[]);
        for scan in program.operator_ids().filter(|id| matches!(program.operator(*id).op, Op::Scan { .. })) {
            let events = self.graph.cases_of(&program.operator(scan).inputs);
            for pushed in self.graph.cases_of(&[scan]) {
                if events.len() < 2 || !self.graph.cases[pushed].value.has_variant(&|_| true) {
                    continue;
                }
                let is_independent = self.graph.reachable(&starts, &alike(program, &self.graph, pushed));
                for event in events.iter().filter(|event| is_busy[**event] && !is_independent[**event]) {
                    for outcome in self.graph.cases[*event].steps.iter_mut().flat_map(|step| &mut step.outcomes) {
                        if has(outcome, pushed) {
                            outcome.pushes.retain(|(case, _)| *case != pushed);
                            self.basis[scan.index()] = Some(Basis::Choice);
                        }
                    }
                }
            }
        }
    }

    fn add_edges(&mut self, program: &Program, stated: &Annotations) {
        let (graph, replies) = (&self.graph, self.graph.cases_of(&self.replies));
        let chooser = Chooser { program, graph, is_reply: certain_replies(program, graph, &replies), replies };
        let opposite_shares = chooser.opposite_shares(stated);
        // The results of a choice that no assumption reports. Their frequencies matter once a later operator distinguishes them.
        let mut guessed = Vec::new();
        for (from, case) in graph.cases.iter().enumerate() {
            for step in &case.steps {
                let (reader, op) = (step.reader.index(), &program.operator(step.reader).op);
                let (mut edges, mut basis) = chooser.edges(from, step);
                if basis != Basis::Variants {
                    let knows_variant = || {
                        let selected = selected_variants(program, op).unwrap_or_default();
                        case.value.has_variant(&|name| selected.iter().any(|it| it.rsplit("::").next() == Some(name)))
                    };
                    let even = stated.variant_share[reader].filter(|_| !knows_variant());
                    let opposite = opposite_shares.get(&step.reader).map(|share| (*share, Basis::Opposite));
                    if let Some((share, reason)) = even.map(|share| (share, Basis::EvenShares)).or(opposite) {
                        edges.iter_mut().for_each(|edge| edge.weight *= share);
                        basis = reason;
                    }
                }
                if basis == Basis::Choice && (matches!(op, Op::Map(_)) || stated.is_stated(step.reader)) {
                    guessed.extend(step.targets());
                }
                self.basis[reader] = self.basis[reader].map(|other| other.max(basis));
                self.edges[reader].extend(edges);
            }
        }
        for (case, _) in graph.cases.iter().zip(graph.reachable(&guessed, &[])).filter(|(_, is_guessed)| *is_guessed) {
            for step in case.steps.iter().filter(|step| step.targets().next().is_none()) {
                self.basis[step.reader.index()] = Some(Basis::Choice);
            }
        }
    }
}

/// Returns the inputs and the outputs of the `answer` clauses. Both are empty if some requests may stay unanswered.
fn answered_ports(program: &Program) -> (Vec<OperatorId>, Vec<OperatorId>) {
    if program.clauses().any(|clause| matches!(clause, Clause::Unanswered { .. })) {
        return Default::default();
    }
    let is_named = |id: &OperatorId| {
        program.clauses().any(|clause| match (clause, &program.operator(*id).op) {
            (Clause::Answer { input: name, .. }, Op::Input { port, .. })
            | (Clause::Answer { output: name, .. }, Op::Output { port, .. }) => name == port,
            _ => false,
        })
    };
    program.operator_ids().filter(is_named).partition(|id| program.operator(*id).inputs.is_empty())
}

/// Returns the cases that overlap with `case`, in its stream or in the copies of its `scan` that a plan has made.
fn alike(program: &Program, graph: &CaseGraph, case: CaseId) -> Vec<CaseId> {
    let (stream, value) = (graph.cases[case].stream, &graph.cases[case].value);
    let op = &program.operator(stream).op;
    let is_copy = |id: &OperatorId| *id == stream || matches!(op, Op::Scan { .. }) && program.operator(*id).op == *op;
    let mut cases = graph.cases_of(&Vec::from_iter(program.operator_ids().filter(is_copy)));
    cases.retain(|other| graph.cases[*other].value.overlaps(value));
    cases
}

/// Returns for each case whether its elements become replies and nothing else, without a condition, a state or another location.
fn certain_replies(program: &Program, graph: &CaseGraph, replies: &[CaseId]) -> Vec<bool> {
    let mut is_reply = vec![false; graph.cases.len()];
    let mut found = replies.to_vec();
    let is_used = |case: CaseId| !graph.cases[case].steps.is_empty() || replies.contains(&case);
    let mut causes = vec![Vec::new(); graph.cases.len()];
    for (from, case) in graph.cases.iter().enumerate() {
        let mut readers = case.steps.iter().filter(|step| step.targets().any(is_used));
        let (Some(step), None) = (readers.next(), readers.next()) else { continue };
        let op = &program.operator(step.reader).op;
        let reduces = matches!(op.kind(), Kind::Hop | Kind::Keyed | Kind::Aggregate) || matches!(op, Op::Scan { .. });
        let is_transport = *op == Op::ArrivalOrder || op.idiom().is_some();
        if (!reduces || is_transport) && step.outcomes.iter().all(|outcome| matches!(outcome.pushes[..], [(_, 1)])) {
            step.targets().for_each(|to| causes[to].push(from));
        }
    }
    while let Some(case) = found.pop() {
        is_reply[case] = true;
        found.append(&mut causes[case]);
    }
    is_reply
}

fn has(outcome: &Outcome<CaseId>, case: CaseId) -> bool {
    outcome.pushes.iter().any(|(pushed, _)| *pushed == case)
}

/// The cases that one call emits, in ascending order, each with its number of elements.
type Pushes = Vec<(CaseId, u32)>;

/// Keeps the candidates that are `preferred`, unless none is.
fn prefer(candidates: &mut BTreeSet<Pushes>, preferred: &dyn Fn(&Pushes) -> bool) {
    if candidates.iter().any(preferred) {
        candidates.retain(preferred);
    }
}

struct Chooser<'a> {
    program: &'a Program,
    graph: &'a CaseGraph,
    /// The cases of the outputs that answer requests.
    replies: Vec<CaseId>,
    /// The result of [`certain_replies`].
    is_reply: Vec<bool>,
}

impl Chooser<'_> {
    /// Returns the share of its input that each of two opposite filters passes: half, or all if only that one leads to a reply.
    fn opposite_shares(&self, stated: &Annotations) -> BTreeMap<OperatorId, f64> {
        let mut shares = BTreeMap::new();
        for sides in opposite_filters(self.program, &Items::of(self.program).code) {
            let answers = sides.each_ref().map(|side| {
                let input = self.graph.cases_of(&self.program.operator(side[0]).inputs);
                self.graph.leads_to(&self.graph.cases_of(side), &self.replies, &input)
            });
            for (own, other) in [(0, 1), (1, 0)] {
                let share = match sides[other]
                    .iter()
                    .find(|id| stated.rate[id.index()].or(stated.selectivity[id.index()]).is_some())
                {
                    Some(id) => (1.0 - stated.selectivity[id.index()].unwrap_or(0.0)).max(0.0),
                    None if answers[own] == answers[other] => 0.5,
                    None => f64::from(answers[own]),
                };
                shares.extend(sides[own].iter().map(|id| (*id, share)));
            }
        }
        shares
    }

    /// Returns the edges of one step of the case `from`, and their grounds.
    fn edges(&self, from: CaseId, step: &Step) -> (Vec<Edge>, Basis) {
        let op = &self.program.operator(step.reader).op;
        if step.outcomes.iter().all(|outcome| outcome.pushes == step.outcomes[0].pushes) {
            let repeats = if is_in_order(op) { Repeats::EachMember } else { Repeats::EachCopy };
            let pushes = step.outcomes[0].pushes.iter();
            let edges = pushes.map(|&(to, n)| Edge { from, to, weight: n.into(), members: Members::All, repeats });
            return (edges.collect(), Basis::Variants);
        }
        // Each variant of a request that has a result is taken to be equally frequent.
        let emitting = || step.outcomes.iter().filter(|outcome| !outcome.pushes.is_empty());
        let requests = BTreeSet::from_iter(emitting().map(|outcome| &outcome.request));
        let mut edges = Vec::new();
        for request in &requests {
            let mut outcomes = Vec::from_iter(emitting().filter(|outcome| outcome.request == **request));
            for (to, count, members) in self.take_periodic(from, &mut outcomes) {
                let repeats =
                    if emitting().count() < step.outcomes.len() { Repeats::EachMember } else { Repeats::EachCopy };
                edges.push(Edge { from, to, weight: f64::from(count) / requests.len() as f64, members, repeats });
            }
            let chosen = self.choose(from, &outcomes);
            for pushes in &chosen {
                for &(to, count) in pushes {
                    let is_part = |other: &Outcome<CaseId>| other.pushes.iter().all(|push| pushes.contains(push));
                    let is_optional = step.outcomes.iter().any(|other| !has(other, to) && is_part(other));
                    let repeats = match op {
                        _ if is_optional && self.is_reply[to] => Repeats::Never,
                        Op::Scan { .. } if is_optional => Repeats::EachMember,
                        _ => Repeats::EachCopy,
                    };
                    let senders = outcomes.iter().filter(|it| has(it, to)).map(|it| it.members);
                    let members = senders.reduce(|one, other| if one == other { one } else { Members::All });
                    // A periodic push that leads to the replies is a batch, whose contents are not followed.
                    let is_batch = || {
                        matches!(members, Some(Members::Periodically(_)))
                            && self.graph.leads_to(&[to], &self.replies, &[from])
                    };
                    let members = members.filter(|_| is_optional && !is_batch()).unwrap_or_default();
                    let weight = f64::from(count) / (requests.len() * chosen.len()) as f64;
                    edges.push(Edge { from, to, weight, members, repeats });
                }
            }
        }
        let distinct = BTreeSet::from_iter(emitting().map(|outcome| &outcome.pushes));
        let is_single = distinct.iter().all(|pushes| matches!(pushes[..], [(_, 1)]));
        let basis = match is_single {
            true if step.targets().all(|to| self.is_reply[to]) => Basis::Answer,
            true if distinct.len() == 1 => Basis::OnePerInput,
            _ => Basis::Choice,
        };
        (edges, basis)
    }

    /// Removes the periodic outcomes that accompany ordinary ones, and lists the additional elements with their periods.
    ///
    /// They stay if only they lead to a reply, as batches do.
    fn take_periodic(&self, from: CaseId, outcomes: &mut Vec<&Outcome<CaseId>>) -> Vec<(CaseId, u32, Members)> {
        let (mut periodic, ordinary): (Vec<_>, Vec<_>) =
            outcomes.iter().copied().partition(|it| matches!(it.members, Members::Periodically(_)));
        let answers = |outcomes: &[&Outcome<CaseId>]| {
            let pushed = Vec::from_iter(outcomes.iter().flat_map(|it| &it.pushes).map(|(case, _)| *case));
            self.graph.leads_to(&pushed, &self.replies, &[from])
        };
        if periodic.is_empty() || ordinary.is_empty() || answers(&periodic) && !answers(&ordinary) {
            return Vec::new();
        }
        // Each element belongs to the shortest period that pushes it.
        periodic.sort_by_key(|it| it.members);
        let (mut counts, mut additional) = (BTreeMap::new(), Vec::new());
        for outcome in ordinary.iter().chain(&periodic) {
            for &(to, count) in &outcome.pushes {
                let known = counts.entry(to).or_insert(0);
                if count > *known && matches!(outcome.members, Members::Periodically(_)) {
                    additional.push((to, count - *known, outcome.members));
                }
                *known = count.max(*known);
            }
        }
        *outcomes = ordinary;
        additional
    }

    /// Returns the outcomes of the case `from` that occur in steady state. They are taken to be equally frequent.
    fn choose(&self, from: CaseId, outcomes: &[&Outcome<CaseId>]) -> BTreeSet<Pushes> {
        let Chooser { program, graph, .. } = *self;
        let mut candidates = BTreeSet::from_iter(outcomes.iter().map(|outcome| outcome.pushes.clone()));
        if candidates.len() == 1 {
            return candidates;
        }
        let (input, pushed) =
            (alike(program, graph, from), BTreeSet::from_iter(candidates.iter().flatten().map(|it| it.0)));
        let causes = BTreeMap::from_iter(pushed.iter().map(|case| (*case, graph.reachable(&[*case], &input))));
        let answers = |case: CaseId| self.replies.iter().any(|reply| causes[&case][*reply]);
        prefer(&mut candidates, &|pushes| pushes.iter().any(|(case, _)| answers(*case)));
        // A handler that replies at once instead of running its protocol has recognized a repeated request.
        if program.clauses().any(|clause| matches!(clause, Clause::RetryAfter { .. })) {
            prefer(&mut candidates, &|pushes| pushes.iter().any(|(case, _)| answers(*case) && !self.is_reply[*case]));
        }
        // A handler that tests for a quorum after every event does not find one in the step that asks for the votes.
        let overlapping = BTreeMap::from_iter(pushed.iter().map(|case| (*case, alike(program, graph, *case))));
        let precedes = |early: CaseId, late: CaseId| {
            !overlapping[&late].contains(&early) && overlapping[&late].iter().any(|case| causes[&early][*case])
        };
        let is_premature = |pushes: &Pushes, late: CaseId| pushes.iter().any(|(early, _)| precedes(*early, late));
        let premature = BTreeSet::from_iter(
            candidates.iter().flat_map(|pushes| pushes.iter().map(|it| it.0).filter(|it| is_premature(pushes, *it))),
        );
        prefer(&mut candidates, &|pushes| pushes.iter().all(|(case, _)| !premature.contains(case)));
        // Any other condition is taken to hold.
        let includes =
            |all: &Pushes, part: &Pushes| part.iter().all(|it| all.iter().any(|of| of.0 == it.0 && of.1 >= it.1));
        let is_maximal = |pushes: &&Pushes| !candidates.iter().any(|other| other != *pushes && includes(other, pushes));
        candidates.iter().filter(is_maximal).cloned().collect()
    }
}
