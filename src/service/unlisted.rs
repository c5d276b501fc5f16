//! Refuses edits that may need a state which a plan of 0.1.5 or earlier has merged, removed or narrowed without listing it.
//!
//! Processes see only snapshots, in which such an edit looks like a change of plan. `plan.ir` also shows whether the program is edited,
//! whether it ran as written, and which rules its plan has used.
//!
//! No release lists the copies of states that `combine-early` adds at senders, so the certificate decides about those too.

use super::origin::{Narrowed, Origin, Stages, hash, is_as_written};
use crate::planning::recheck;
use crate::problem::Problem;
use std::cell::LazyCell;
use std::collections::BTreeSet;
use suki_ir::durability::has_state;
use suki_ir::omitted::{OmittedState, Premises, is_sequencer, is_transport};
use suki_ir::reach::reached;
use suki_ir::state::{Items, Meanings, NARROWED_JOIN, stem};
use suki_ir::{HASH_START, Kind, Op, OperatorId, Program, hash_text};
use suki_rewrites::analyses::handlers::state_names;
use suki_rewrites::{Certificate, Logical};
use suki_supervisor::StreamChanges;

/// Checks that `program` can continue the state of the stored plan `text`.
///
/// Returns the stages that later versions must keep too, because no migration restores the discarded elements.
pub fn check(text: &str, program: &Program, changes: &StreamChanges) -> Result<Vec<Narrowed>, Problem> {
    let Some(origin) = Origin::of(text) else { return Ok(Vec::new()) };
    let Some(plan) = recheck::valid(text) else { return Ok(origin.narrowed) };
    let old = OldPlan { is_edited: origin.program != hash(program), plan, origin };
    if old.is_edited && !old.origin.lists_states && !is_as_written(text) {
        old.check_omitted(program, changes)?;
    }
    if old.is_edited && old.origin.certificate.as_ref().is_some_and(combines_early) {
        old.check_copies(program, changes)?;
    }
    old.check_narrowed(program, changes)
}

/// Returns whether [`check`] can compare a program with the stored plan `text`.
pub fn is_comparable(text: &str) -> bool {
    Origin::of(text).is_some() && recheck::valid(text).is_some()
}

/// Refuses a migration to a plan whose senders withhold old elements, because an added or edited receiver may lack them.
///
/// Such a plan is accepted if the stored plan `text` shows that `program` is unedited.
pub fn check_new_plan(text: Option<&str>, program: &Program, certificate: &Certificate) -> Result<(), Problem> {
    if combines_early(certificate) && text.and_then(Origin::of).is_none_or(|origin| origin.program != hash(program)) {
        let why = "cannot migrate to a plan that uses `combine-early`: a sender could withhold elements that its receiver lacks";
        return Err(Problem::failed(why).help("add `--durable`, here and wherever you generate the code of this plan"));
    }
    Ok(())
}

fn combines_early(certificate: &Certificate) -> bool {
    !rewritten(certificate, &["combine-early"]).is_empty()
}

/// Returns whether `--rename` assigns a state to the new stream `name`, to which a plan may add the prefix of a narrowed join.
fn is_assigned(name: &str, changes: &StreamChanges) -> bool {
    changes.rename.iter().filter_map(|it| it.split_once('=')).any(|(_, new)| {
        new.strip_prefix(NARROWED_JOIN).and_then(|it| it.split_once('_')).map_or(new, |(_, own)| own) == name
    })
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
            if is_sequencer(program, state.id) {
                return None;
            }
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

    /// Refuses a state beside an unnamed one that may be a copy at a sender, whose entries the old source did not have there.
    fn check_copies(&self, program: &Program, changes: &StreamChanges) -> Result<(), Problem> {
        let op = |id: OperatorId| &self.plan.operator(id).op;
        let readers = self.plan.consumers();
        let transports = |id: OperatorId| readers[id.index()].iter().copied().filter(|it| is_transport(op(*it)));
        let is_copy = |it: &State| {
            matches!(op(it.id), Op::Unique | Op::Merge)
                && stem(&it.name).ends_with(&it.kind.0)
                && reached([it.id], transports).into_iter().any(|id| op(id).kind() == Kind::Hop)
        };
        let new = State::all(program);
        for copy in State::all(&self.plan).into_iter().filter(is_copy) {
            if let Some(State { name, .. }) =
                new.iter().find(|it| it.kind == copy.kind && !is_assigned(&it.name, changes))
            {
                let why = format!("`{name}` could start with the elements of `{}`", copy.name);
                return Err(Problem::failed(format!(
                    "cannot apply this edit to a plan that uses `combine-early`: {why}"
                ))
                .help(format!(
                    "first migrate the unedited program with `upgrade --plan source`, or choose its state with \
                     `upgrade --rename OLD={name}`"
                )));
            }
        }
        Ok(())
    }

    /// Refuses an edit of the stages that this plan or an earlier one has moved before a join. Returns those that remain necessary.
    ///
    /// Every join that could get the narrowed state must keep them. Unless one has the same inputs as before, that is any join.
    fn check_narrowed(&self, program: &Program, changes: &StreamChanges) -> Result<Vec<Narrowed>, Problem> {
        let mut needed = self.origin.narrowed.clone();
        if needed.is_empty() {
            needed.extend(
                self.moved_stages(program).into_iter().map(|stages| Narrowed { stages, ..Narrowed::default() }),
            );
        } else if !self.is_edited {
            return Ok(needed);
        }
        let (present, mut kept) = (LazyCell::new(|| stages_behind_joins(program)), BTreeSet::new());
        for old in &needed {
            let is_found = present.iter().any(|it| it.inputs == old.inputs);
            let is_moved = changes.rename.iter().any(|it| it.starts_with(&format!("{}=", old.name)));
            let may_be_any = old.inputs.is_none() || !is_found && !changes.drop.contains(&old.name);
            let heirs = present.iter().filter(|it| {
                may_be_any
                    || it.inputs == old.inputs
                    || it.name == old.name
                    || is_moved && is_assigned(&it.name, changes)
            });
            let (same, changed): (Vec<_>, Vec<_>) = heirs.partition(|it| it.stages.starts_with(&old.stages));
            let is_unconfirmed = |it: &&Narrowed| !changes.drop.contains(&it.name) && !is_assigned(&it.name, changes);
            if let Some(join) = changed.into_iter().find(is_unconfirmed).filter(|_| self.is_edited) {
                return Err(self.lacks_elements(&join.name));
            }
            if same.is_empty() && !self.is_edited {
                // Other rules may have rewritten the stages before they were moved.
                kept.extend(present.iter().cloned());
            }
            kept.extend(same.into_iter().map(|it| Narrowed { stages: old.stages.clone(), ..it.clone() }));
        }
        Ok(Vec::from_iter(kept))
    }

    /// Describes the refusal of the new join `name`.
    fn lacks_elements(&self, name: &str) -> Problem {
        let joins =
            Vec::from_iter(State::all(&self.plan).into_iter().filter(|it| it.kind.0 == "join").map(|it| it.name));
        let first = if self.origin.narrowed.is_empty() { "run the unedited program once, and " } else { "" };
        let why = format!(
            "it has moved a filter or projection before a join, and `{name}` may need the elements that this has discarded"
        );
        refusal(&why).help(format!(
            "{first}keep the operators behind that join. Otherwise accept the missing elements with `upgrade --rename OLD={name}`, \
             in which OLD is `{}`, or with `upgrade --drop {name}` if this join is new",
            joins.join("` or `")
        ))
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

/// Returns whether the result of a state has several uses, as that of every merged state has.
fn forks(plan: &Program, state: OperatorId) -> bool {
    let readers = plan.consumers();
    let shared = |id: OperatorId| readers[id.index()].iter().copied().filter(|it| is_mergeable(&plan.operator(*it).op));
    reached([state], shared).into_iter().any(|id| readers[id.index()].len() > 1)
}

/// Lists the stages behind each join, depth first. A fork counts as a stage, because another reader may need other elements.
fn stages_behind_joins(program: &Program) -> Vec<Narrowed> {
    let (streams, names) = (suki_ir::infer(program).0, state_names(program));
    let (premises, readers) = (Premises::of(program, &streams), program.consumers());
    let (items, op) = (Items::of(program), |id: OperatorId| &program.operator(id).op);
    let is_join = |id: &OperatorId| matches!(op(*id), Op::Join { .. });
    let passes = |id: &OperatorId| matches!(op(*id).kind(), Kind::Stateless | Kind::Hop | Kind::Move);
    let behind = |join: OperatorId| {
        let (mut stages, mut seen, mut open) = (Stages::new(), BTreeSet::new(), vec![join]);
        while let Some(id) = open.pop() {
            let next = &readers[id.index()];
            stages.extend(stage_hash(op(id), &items));
            stages.extend((next.len() > 1).then_some(next.len() as u64));
            open.extend(next.iter().copied().filter(|it| passes(it) && seen.insert(*it)));
        }
        Narrowed { name: names[join.index()].clone(), inputs: Some(premises.hash(join)), stages }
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

#[cfg(test)]
mod tests;
