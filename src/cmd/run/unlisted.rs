//! Refuses edits that may need a state which a plan of 0.1.5 or earlier has merged, removed or narrowed without listing it.
//!
//! Processes see only snapshots, in which such an edit looks like a change of plan. `plan.ir` also shows whether the program is edited,
//! whether it ran as written, and which rules its plan has used.

use super::stored::{Origin, hash, is_as_written};
use crate::cmd::recheck;
use crate::problem::Problem;
use std::cell::LazyCell;
use std::collections::BTreeSet;
use suki_ir::durability::has_state;
use suki_ir::omitted::{OmittedState, Premises, is_transport};
use suki_ir::state::{Items, Meanings, NARROWED_JOIN};
use suki_ir::{HASH_START, Kind, Op, OperatorId, Program, hash_text};
use suki_rewrites::analyses::handlers::state_names;
use suki_rewrites::{Certificate, Logical};
use suki_supervisor::StreamChanges;

/// The hashes of the stateless operators behind a join. If a plan has moved them before it, its state lacks what they discard.
pub type Stages = Vec<u64>;

/// Checks that `program` can continue the state of the stored plan `text`.
///
/// Returns the stages that later versions must keep too, because no migration restores the discarded elements.
pub fn check(text: &str, program: &Program, changes: &StreamChanges) -> Result<Vec<Stages>, Problem> {
    let Some(origin) = Origin::of(text) else { return Ok(Vec::new()) };
    let Some(plan) = recheck::valid(text) else { return Ok(origin.narrowed) };
    let old = OldPlan { is_edited: origin.program != hash(program), plan, origin };
    if old.is_edited && !old.origin.lists_states && !is_as_written(text) {
        old.check_omitted(program, changes)?;
    }
    old.check_narrowed(program, changes)
}

/// Returns whether `plan` has an operator or a `//!` line for each state of `program`.
pub fn lists_states(plan: &Program, program: &Program) -> bool {
    plan == program
        || plan.docs.iter().any(|line| OmittedState::parse(line).is_some())
        || pairs(&State::all(plan), &State::all(program)).iter().all(Option::is_some)
}

struct OldPlan {
    plan: Program,
    origin: Origin,
    is_edited: bool,
}

impl OldPlan {
    /// Refuses a state without an old operator, if it may be the edited form of a merged or removed one.
    fn check_omitted(&self, program: &Program, changes: &StreamChanges) -> Result<(), Problem> {
        let (old, new) = (State::all(&self.plan), State::all(program));
        let (found, streams) = (pairs(&old, &new), suki_ir::infer(program).0);
        let premises = LazyCell::new(|| Premises::of(program, &streams));
        let objection = |state: &State| {
            let name = &state.name;
            if program.operator(state.id).op == Op::Unique && premises.is_removable(state.id) {
                match self.has_removed(program, state.id, premises.hash(state.id)) {
                    Some(true) => return None,
                    Some(false) => return Some(format!("it may have removed `{name}` behind other operators")),
                    None => {}
                }
            }
            let stays_equal =
                |at| new.iter().zip(&found).any(|(it, to)| it.meaning == state.meaning && *to == Some(at));
            let may_hold =
                |at: &usize| old[*at].kind == state.kind && !stays_equal(*at) && forks(&self.plan, old[*at].id);
            (0..old.len()).find(may_hold).map(|at| format!("it may have merged `{name}` with `{}`", old[at].name))
        };
        let added = new.iter().zip(&found).filter(|(it, to)| to.is_none() && !changes.drop.contains(&it.name));
        let (reasons, flags): (Vec<_>, Vec<_>) =
            added.filter_map(|(it, _)| Some((objection(it)?, format!("--drop {}", it.name)))).unzip();
        if reasons.is_empty() {
            return Ok(());
        }
        Err(refusal(&reasons.join("; ")).help(format!(
            "first migrate the unedited program with `upgrade --plan source`. If the edit adds these states, confirm that with \
             `upgrade {}`",
            flags.join(" ")
        )))
    }

    /// Returns whether the plan has removed a `unique` with the same input as the operator `id` of `program`, which has this `premise`.
    /// Returns `None` if it has removed none at all.
    fn has_removed(&self, program: &Program, id: OperatorId, premise: u64) -> Option<bool> {
        if let Some(certificate) = &self.origin.certificate {
            let before = reached([id], |it| program.operator(it).inputs.clone());
            let is_kept = |op: &Op| is_transport(op) || before.iter().any(|it| program.operator(*it).op == *op);
            let keeps_stages = |term: u32| {
                let terms = reached([term], |it| {
                    certificate.terms.get(it as usize).map_or(Vec::new(), |it| it.children.clone())
                });
                terms.into_iter().flat_map(|it| stages_of(certificate, it)).all(is_kept)
            };
            if !rewritten(certificate, &["unique-elimination"]).into_iter().map(keeps_stages).max()? {
                return Some(false);
            }
        }
        let streams = suki_ir::infer(&self.plan).0;
        let premises = Premises::of(&self.plan, &streams);
        Some(self.plan.operator_ids().any(|reader| premises.hash(reader) == premise))
    }

    /// Refuses an edit of the stages that this plan or an earlier one has moved before a join. Returns those that remain necessary.
    fn check_narrowed(&self, program: &Program, changes: &StreamChanges) -> Result<Vec<Stages>, Problem> {
        let needed =
            if self.origin.narrowed.is_empty() { self.moved_stages(program) } else { self.origin.narrowed.clone() };
        if needed.is_empty() {
            return Ok(needed);
        }
        let present = stages_behind_joins(program);
        let (kept, lost): (Vec<_>, Vec<_>) =
            needed.into_iter().partition(|it| present.iter().any(|all| all.starts_with(it)));
        let joins =
            Vec::from_iter(State::all(&self.plan).into_iter().filter(|it| it.kind.0 == "join").map(|it| it.name));
        let is_confirmed = |join: &String| {
            changes.drop.contains(join) || changes.rename.iter().any(|it| it.starts_with(&format!("{join}=")))
        };
        if !self.is_edited {
            // Other rules may have rewritten the stages before they were moved.
            return Ok(if lost.is_empty() { kept } else { present });
        }
        if lost.is_empty() || present.is_empty() || joins.is_empty() || joins.iter().any(is_confirmed) {
            return Ok(kept);
        }
        let why = "it has moved a filter or projection before a join, and the edit may need the elements that this has discarded";
        Err(refusal(why).help(format!(
            "keep the operators behind the join, or accept the missing elements with `upgrade --rename OLD=NEW`, in which OLD is \
             `{}`, and NEW is the name of that join in the new version, which may be the same",
            joins.join("` or `")
        )))
    }

    /// Lists the stages that the plan has moved before a join without marking it, unless `program` is a copy of the plan itself.
    fn moved_stages(&self, program: &Program) -> Vec<Stages> {
        let operators = &self.plan.operators;
        let is_marked = operators.iter().filter_map(|it| it.name.as_ref()).any(|it| it.starts_with(NARROWED_JOIN));
        let is_copy = operators.iter().map(|it| it.op.name()).eq(program.operators.iter().map(|it| it.op.name()));
        let Some(certificate) = self.origin.certificate.as_ref().filter(|_| !is_marked && !is_copy) else {
            return Vec::new();
        };
        let items = Items::of(&self.plan);
        let hashes = |term| stages_of(certificate, term).iter().filter_map(|op| stage_hash(op, &items)).collect();
        rewritten(certificate, &["filter-before-join", "project-before-join"]).into_iter().map(hashes).collect()
    }
}

fn refusal(why: &str) -> Problem {
    Problem::failed(format!("cannot apply this edit to data that a plan of 0.1.5 or earlier has written: {why}"))
}

/// A stateful operator outside ticks and scopes whose result is read.
struct State {
    id: OperatorId,
    name: String,
    /// The names of its operator and of its fault domain.
    kind: (String, String),
    meaning: u64,
}

impl State {
    fn all(program: &Program) -> Vec<Self> {
        let (streams, names) = (suki_ir::infer(program).0, state_names(program));
        let meanings = Meanings::of(program, &streams);
        let describe = |id: OperatorId| {
            let (op, stream) = (&program.operator(id).op, &streams[id.index()]);
            (has_state(op, stream) && is_mergeable(op) && stream.clock.is_none() && stream.scope.is_none()).then(|| {
                let kind = (op.name().into(), program.location(program.family(stream.at)).name.clone());
                Self { id, name: names[id.index()].clone(), kind, meaning: meanings.get(id) }
            })
        };
        let ends =
            program.operator_ids().filter(|id| matches!(program.operator(*id).op.kind(), Kind::Sink | Kind::Effect));
        reached(ends, |id| program.operator(id).inputs.clone()).into_iter().filter_map(describe).collect()
    }
}

/// Assigns each `old` state to at most one `new` one of its kind. The processes decide whether it really continues there.
fn pairs(old: &[State], new: &[State]) -> Vec<Option<usize>> {
    let mut found = vec![None; new.len()];
    for (by_meaning, by_name) in [(true, true), (true, false), (false, true), (false, false)] {
        for (at, state) in new.iter().enumerate() {
            let fits = |it: &State| {
                it.kind == state.kind
                    && (!by_meaning || it.meaning == state.meaning)
                    && (!by_name || it.name == state.name)
            };
            let free = (0..old.len()).find(|it| fits(&old[*it]) && !found.contains(&Some(*it)));
            found[at] = found[at].or(free);
        }
    }
    found
}

/// Returns whether a plan may have one such operator in place of two.
fn is_mergeable(op: &Op) -> bool {
    !matches!(op.kind(), Kind::Source | Kind::Sink | Kind::Effect) && !matches!(op, Op::ArrivalOrder | Op::Deal { .. })
}

/// Lists the readers of a stream, once for each input that it feeds.
fn readers(program: &Program, id: OperatorId) -> Vec<OperatorId> {
    let uses = |reader| program.operator(reader).inputs.iter().filter(move |it| **it == id).map(move |_| reader);
    program.operator_ids().flat_map(uses).collect()
}

/// Returns whether the result of a state has several uses, as that of every merged state has.
fn forks(plan: &Program, state: OperatorId) -> bool {
    let shared = |id| readers(plan, id).into_iter().filter(|it| is_mergeable(&plan.operator(*it).op)).collect();
    reached([state], shared).into_iter().any(|id| readers(plan, id).len() > 1)
}

/// Lists the stages behind each join, depth first. A fork counts as a stage, because another reader may need other elements.
fn stages_behind_joins(program: &Program) -> Vec<Stages> {
    let (items, op) = (Items::of(program), |id: OperatorId| &program.operator(id).op);
    let is_join = |id: &OperatorId| matches!(op(*id), Op::Join { .. });
    let passes = |id: &OperatorId| matches!(op(*id).kind(), Kind::Stateless | Kind::Hop | Kind::Move);
    let behind = |join: OperatorId| {
        let (mut stages, mut seen, mut open) = (Stages::new(), BTreeSet::new(), vec![join]);
        while let Some(id) = open.pop() {
            let next = readers(program, id);
            stages.extend(stage_hash(op(id), &items));
            stages.extend((next.len() > 1).then_some(next.len() as u64));
            open.extend(next.into_iter().filter(|it| passes(it) && seen.insert(*it)));
        }
        stages
    };
    program.operator_ids().filter(is_join).map(behind).collect()
}

/// Hashes a stateless operator that changes elements, with the items that it uses. Data directories store the result.
fn stage_hash(op: &Op, items: &Items) -> Option<u64> {
    let closures = op.closures().into_iter().filter_map(|it| it.with_distinction(None).text().parse().ok());
    (op.kind() == Kind::Stateless && !is_transport(op) && *op != Op::Union)
        .then(|| closures.fold(hash_text(HASH_START, op.name()), |hash, tokens| items.hash(tokens, hash)))
}

/// Lists the terms to which a plan has applied one of these `rules`.
fn rewritten(certificate: &Certificate, rules: &[&str]) -> Vec<u32> {
    certificate.instances.iter().filter(|it| rules.contains(&it.rule.as_str())).map(|it| it.left).collect()
}

fn stages_of(certificate: &Certificate, term: u32) -> &[Op] {
    match certificate.terms.get(term as usize).map(|it| &it.head) {
        Some(Logical::Stateless(stages)) => stages,
        _ => &[],
    }
}

fn reached<T: Copy + Ord>(from: impl IntoIterator<Item = T>, next: impl Fn(T) -> Vec<T>) -> BTreeSet<T> {
    let mut open = Vec::from_iter(from);
    let mut found = BTreeSet::from_iter(open.iter().copied());
    while let Some(node) = open.pop() {
        open.extend(next(node).into_iter().filter(|it| found.insert(*it)));
    }
    found
}

#[cfg(test)]
mod tests;
