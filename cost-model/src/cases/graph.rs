//! The graph of cases: the kinds of elements in each stream, and those that each of them can cause in the next streams.

use super::items::Items;
use super::reader::Outcome;
use super::value::Value;
use crate::annotations::{Annotations, keeps_elements, selects};
use std::collections::BTreeMap;
use suki_ir::barrier::Role;
use suki_ir::slots::is_in_order;
use suki_ir::{Idiom, Kind, LocationKind, Op, OperatorId, Program, Stream};

/// The number of cases of one stream. Further ones are merged into an unknown case.
const CASES_MAX: usize = 64;

/// An index into [`CaseGraph::cases`].
pub(super) type CaseId = usize;

pub(super) struct Case {
    pub stream: OperatorId,
    pub value: Value,
    /// The effects of such an element on the operators that read it.
    pub steps: Vec<Step>,
}

/// The effect of one case on one operator.
pub(super) struct Step {
    pub reader: OperatorId,
    pub outcomes: Vec<Outcome<CaseId>>,
}

impl Step {
    pub fn targets(&self) -> impl Iterator<Item = CaseId> {
        self.outcomes.iter().flat_map(|outcome| &outcome.pushes).map(|(case, _)| *case)
    }
}

pub(super) struct CaseGraph {
    pub cases: Vec<Case>,
    /// The cases of each operator's result.
    pub by_stream: Vec<Vec<CaseId>>,
}

/// Returns whether the closure of `op` decides which elements it emits.
pub(super) fn has_outcomes(op: &Op) -> bool {
    matches!(op, Op::Map(_) | Op::Filter(_) | Op::FilterMap(_) | Op::FlatMap(_) | Op::Scan { .. })
}

impl CaseGraph {
    /// Finds all cases that the sources can cause. Without `items`, no closure is read.
    pub fn new(program: &Program, streams: &[Stream], stated: &Annotations, items: Option<&Items>) -> Self {
        let mut graph = CaseGraph { cases: Vec::new(), by_stream: vec![Vec::new(); program.operators.len()] };
        let mut readers = vec![Vec::new(); program.operators.len()];
        for (id, operator) in program.operator_ids().zip(&program.operators) {
            // The second input of other operators only controls them, as a watermark does.
            let is_symmetric = matches!(operator.op, Op::Union | Op::Join { .. } | Op::CrossProduct | Op::UnwrapOr);
            operator.inputs.iter().take(1 + usize::from(is_symmetric)).for_each(|it| readers[it.index()].push(id));
            if operator.inputs.is_empty() {
                graph.case(id, if let Op::Input { .. } = operator.op { Value::Request } else { Value::Unknown });
            }
        }
        // Plans state the rates of the operators of barriers and locks.
        let mut is_added = Vec::from_iter(suki_ir::barrier::roles(program).iter().map(|role| *role != Role::Ordinary));
        for wiring in suki_ir::locks::Wiring::all(program) {
            wiring.added().into_iter().chain([wiring.scan]).for_each(|id| is_added[id.index()] = true);
        }
        let mut next = 0;
        while let Some(Case { stream, value, .. }) = graph.cases.get(next) {
            let (stream, value) = (*stream, value.clone());
            let from = &program.location(program.root_of(streams[stream.index()].at)).kind;
            for &reader in &readers[stream.index()] {
                let op = &program.operator(reader).op;
                // The defaults of epochs presuppose one output per input. For example, their `unique` removes nothing.
                let items = items.filter(|_| streams[reader.index()].scope.is_none());
                let once = || Outcome { pushes: vec![(forwarded(op, &value, from), 1)], ..Outcome::default() };
                let mut outcomes = if let Some(key) = items.and_then(|items| quorum_key(items, op, &value)) {
                    vec![key]
                } else if !has_outcomes(op) || is_added[reader.index()] || is_in_order(op) || unpacks(op) {
                    vec![once()]
                } else if let Some(outcomes) = items.and_then(|items| items.outcomes(op, &value)) {
                    outcomes.to_vec()
                } else {
                    [once()].into_iter().chain(selects(op).then(Outcome::default)).collect()
                };
                // A declared rate may count other branches than a loop over the members, so the receivers become unknown.
                let branches = outcomes.iter().map(|outcome| outcome.pushes.len()).sum::<usize>();
                if stated.declared[reader.index()] && branches > 1 {
                    let pushes = outcomes.iter_mut().flat_map(|outcome| &mut outcome.pushes);
                    pushes.for_each(|(value, _)| *value = value.case(|leaf| *leaf == Value::Request));
                }
                let outcomes = outcomes.into_iter().map(|outcome| graph.intern(reader, outcome)).collect();
                graph.cases[next].steps.push(Step { reader, outcomes });
            }
            next += 1;
        }
        graph
    }

    fn intern(&mut self, stream: OperatorId, Outcome { pushes, members, request }: Outcome) -> Outcome<CaseId> {
        let mut counts: BTreeMap<CaseId, u32> = BTreeMap::new();
        for (value, count) in pushes {
            let sum = counts.entry(self.case(stream, value)).or_default();
            *sum = sum.saturating_add(count);
        }
        Outcome { pushes: counts.into_iter().collect(), members, request }
    }

    fn case(&mut self, stream: OperatorId, value: Value) -> CaseId {
        let known = &self.by_stream[stream.index()];
        if let Some(case) = known.iter().find(|case| self.cases[**case].value == value) {
            return *case;
        }
        if known.len() >= CASES_MAX && value != Value::Unknown {
            return self.case(stream, Value::Unknown);
        }
        self.by_stream[stream.index()].push(self.cases.len());
        self.cases.push(Case { stream, value, steps: Vec::new() });
        self.cases.len() - 1
    }

    pub(crate) fn cases_of(&self, streams: &[OperatorId]) -> Vec<CaseId> {
        streams.iter().flat_map(|stream| &self.by_stream[stream.index()]).copied().collect()
    }

    /// Returns for each case whether `starts` can cause it without any of the `blocked` cases.
    pub fn reachable(&self, starts: &[CaseId], blocked: &[CaseId]) -> Vec<bool> {
        let (mut is_reached, mut open) = (vec![false; self.cases.len()], starts.to_vec());
        while let Some(case) = open.pop() {
            if !is_reached[case] && !blocked.contains(&case) {
                is_reached[case] = true;
                open.extend(self.cases[case].steps.iter().flat_map(Step::targets));
            }
        }
        is_reached
    }

    /// Returns whether `starts` can cause one of `goals` without any of the `blocked` cases.
    pub fn leads_to(&self, starts: &[CaseId], goals: &[CaseId], blocked: &[CaseId]) -> bool {
        let is_reached = self.reachable(starts, blocked);
        goals.iter().any(|goal| is_reached[*goal])
    }
}

/// Returns the result of a `quorum` for one case of its votes, unless that depends on a condition.
fn quorum_key(items: &Items, op: &Op, vote: &Value) -> Option<Outcome> {
    let Op::Quorum { key, .. } = op else { return None };
    let outcomes = items.outcomes(&Op::Map(key.clone()), &vote.field("1"))?;
    (outcomes.len() == 1).then(|| outcomes[0].clone())
}

fn unpacks(op: &Op) -> bool {
    matches!(op.idiom(), Some(Idiom::Unpack(_) | Idiom::UnpackPair | Idiom::Lift))
}

/// Returns the case of the result of an operator whose closures are not read. Its input is at a location of the kind `from`.
///
/// The case of a keyed stream describes its values, and that of a packed list describes its items.
fn forwarded(op: &Op, input: &Value, from: &LocationKind) -> Value {
    let paired = |value: Value| Value::tuple([Value::Unknown, value]);
    let result = match op {
        _ if op.kind() == Kind::Hop => {
            let payload = if let Op::Demux { .. } = op { input.field("1") } else { input.clone() };
            let received = if *from == LocationKind::Process { payload } else { paired(payload) };
            return received.case(|leaf| *leaf == Value::Request);
        }
        Op::Entries | Op::Enumerate | Op::Deal { .. } => paired(input.clone()),
        Op::CrossSingleton => Value::tuple([input.clone()]),
        Op::Reduce(_) | Op::DeferTick { init: Some(_) } => Value::Unknown,
        Op::Union | Op::KeyBy(_) | Op::Values => return input.clone(),
        _ if keeps_elements(op) => return input.clone(),
        _ if is_in_order(op) => input.field("1"),
        _ => match op.idiom() {
            Some(Idiom::Pack(_) | Idiom::Unpack(_) | Idiom::Lift) => input.clone(),
            Some(Idiom::UnpackPair) => input.field("1"),
            _ => Value::Unknown,
        },
    };
    result.case(|leaf| matches!(leaf, Value::Request | Value::Index(_)))
}
