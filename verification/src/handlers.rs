//! The conditions of the rules that split a handler.
//!
//! The marks of a plan state which cases of which `scan` it has moved. The checker validates each of these claims, splits the source
//! in the same way, and checks the plan against the result.

use crate::conditions::splits::{check_events, is_order_read, keeps_watermarks};
use crate::encode::View;
use crate::refusal::{Refusal, Side};
use crate::well_formed;
use std::collections::BTreeSet;
use suki_certificate::{FieldLayout, Layouts};
use suki_ir::check::{Memo, Vocabulary};
use suki_ir::handler_part::{HandlerPart, HandlerSplit, PartRole, SplitRule, pattern, splits};
use suki_ir::{LocationKind, Op, OperatorId, Program, Stream};
use suki_subset::{Handler, SplitRates, Subset};

fn require(holds: bool, reason: &'static str) -> Result<(), &'static str> {
    if holds { Ok(()) } else { Err(reason) }
}

/// Returns the source with its handlers split as in the plan, and the operators that this has replaced.
pub fn apply(
    source: &Program,
    plan: &Program,
    layouts: Option<&Layouts>,
) -> Result<Option<(Program, Vec<OperatorId>)>, Vec<Refusal>> {
    let refusal = |split: &HandlerSplit, why: &str| {
        vec![Refusal::Declaration { reason: format!("`{}` cannot split `{}`: {why}", split.rule.name(), split.name) }]
    };
    let (mut new, earlier) = (splits(plan), splits(source));
    new.iter().try_for_each(|split| can_be_migrated(plan, split, layouts).map_err(|why| refusal(split, why)))?;
    new.retain(|split| !earlier.contains(split));
    if new.is_empty() {
        return Ok(None);
    }
    let infer = |program: &Program, vocabulary: &Vocabulary| {
        well_formed::streams(Side::Source, program, vocabulary, &mut Memo::default())
    };
    let vocabulary = Vocabulary::of(source).open();
    let written = infer(source, &vocabulary)?;
    // A split discards orders, so only the source shows all that the author relies on.
    let original = View::of_source(source, &vocabulary, &written);
    let (mut program, mut streams, mut replaced) = (source.clone(), written.clone(), Vec::new());
    for split in &new {
        let refuse = |why: &str| refusal(split, why);
        let subset = Subset::of(&program);
        // A part is no handler, so this is an operator of the source.
        let handler =
            subset.handler(&program, &streams, split.scan).ok_or_else(|| refuse("its step cannot be read"))?;
        check_location(source, &written[split.scan.index()])
            .and_then(|()| check_streams(&original, &subset, split.scan))
            .and_then(|()| check_fields(&handler, split))
            .map_err(refuse)?;
        // Estimates are no premise of a proof.
        let parts = handler.split(split, &SplitRates { stream: &|_| 1.0, case: &|_, _| 1.0 });
        let (next, own) = parts.ok_or_else(|| refuse("its parts cannot be written"))?;
        let vocabulary = Vocabulary::of(&next).open();
        (streams, program) = (infer(&next, &vocabulary)?, next);
        replaced.extend(own);
        if !keeps_watermarks(&original, &View::of_source(&program, &vocabulary, &streams), &replaced) {
            return Err(refuse("a watermark may overtake earlier data"));
        }
    }
    Ok(Some((program, replaced)))
}

/// Checks that a migration can assemble the state. It unites the tables of a part's partitions, and takes other fields from one.
fn can_be_migrated(plan: &Program, split: &HandlerSplit, layouts: Option<&Layouts>) -> Result<(), &'static str> {
    let parts = plan.operator_ids().filter_map(|id| Some((id, HandlerPart::of(&plan.operator(id).op)?)));
    let parts = Vec::from_iter(parts.filter(|(_, part)| part.split.name == split.name));
    let occurs_once = |role| parts.iter().filter(|(_, part)| part.role == role).count() == 1;
    require(occurs_once(PartRole::Front) && occurs_once(PartRole::Back), "the plan does not have each part once")?;
    let mut fields = parts.iter().flat_map(|(id, part)| {
        layouts
            .and_then(|all| all.get(id))
            .into_iter()
            .flat_map(|layout| &layout.fields)
            .map(move |field| (part, field))
    });
    let is_simple = fields.all(|(part, (name, layout))| {
        *layout == FieldLayout::Copied || matches!(layout, FieldLayout::Partitioned(_)) && part.tables.contains(name)
    });
    require(is_simple, "the partitions of a part divide another field than its own tables")
}

fn check_location(program: &Program, stream: &Stream) -> Result<(), &'static str> {
    let has_early_input =
        |op: &Op| matches!(op, Op::Recover { at, .. } | Op::SourceIter { at, .. } if *at == stream.at);
    let is_server = matches!(program.location(stream.at).kind, LocationKind::Process | LocationKind::Cluster { .. });
    require(is_server, "its location is no process or cluster")?;
    require(stream.clock.is_none() && !program.has_scopes(), "it is in a tick, or the program has epochs")?;
    require(!program.rejoins(stream.at) && !program.is_lazy(stream.at), "its location may lose state")?;
    require(!program.operators.iter().any(|it| has_early_input(&it.op)), "some events precede all messages")
}

/// Checks that the events may be handled in any order, and that nothing observes the order of the results.
fn check_streams(source: &View<'_>, subset: &Subset, scan: OperatorId) -> Result<(), &'static str> {
    let events = pattern::events(source.program, source.streams, scan)
        .ok_or("its events may have an order, or one element may cause several of them")?;
    check_events(source, subset, events, source.program.operator(scan).inputs[0])?;
    let results = pattern::results(source.program, source.streams, scan);
    require(results.is_some_and(|it| !is_order_read(source, scan, &it)), "the order of its results may be observed")
}

/// Checks each pair of a case that stays and one that moves.
fn check_fields(handler: &Handler<'_>, split: &HandlerSplit) -> Result<(), &'static str> {
    let moved = handler.moved_cases(split).ok_or("it has no such case")?;
    let mut tables = BTreeSet::new();
    for front in handler.possible_cases().difference(&moved).map(|at| &handler.cases[*at]) {
        for back in moved.iter().map(|at| &handler.cases[*at]) {
            for field in front.uses.intersection(&back.uses) {
                match (split.rule, front.changes.contains(field), back.changes.contains(field)) {
                    (_, false, false) => {}
                    (SplitRule::Copies, true, false) => {
                        require(handler.is_bounded(*field), "a copy may outgrow a message")?
                    }
                    (SplitRule::Counter, true, _) => tables.extend([*field]),
                    _ => return Err("one part uses a field that the other changes"),
                }
            }
        }
    }
    let is_in_time = split.rule != SplitRule::Counter || handler.entries_precede_events(&moved, &tables);
    require(is_in_time, "an event may access an entry that is in flight")
}
