//! The restrictions that scopes put on a plan for the rest of their program.

use super::{ends, entered, is_finite, split, upstream};
use crate::{LocationId, Op, OperatorId, Program, Stream};
use std::collections::BTreeSet;

/// Returns whether an operator is in a scope, leaves one, or reads a file for one.
pub fn is_pinned(program: &Program, streams: &[Stream], id: OperatorId) -> bool {
    let operator = program.operator(id);
    matches!(operator.op, Op::Read { .. })
        || operator.inputs.iter().chain([&id]).any(|id| streams[id.index()].scope.is_some())
}

/// Returns by operator whether the rules for scopes place it: it is [pinned](is_pinned), belongs to the [feed](split::feed) of a file,
/// or gathers the late rows of a split file.
pub fn interior(program: &Program, streams: &[Stream]) -> Vec<bool> {
    let is_late_at_helper = |id: &OperatorId| {
        let at = streams[id.index()].at;
        program.operator(*id).op == Op::Late && program.root_of(at) != at
    };
    let is_inside = |id| is_pinned(program, streams, id) || program.operator(id).inputs.iter().any(is_late_at_helper);
    let (mut found, readers) = (Vec::from_iter(program.operator_ids().map(is_inside)), program.consumers());
    let feeds = program.operator_ids().filter_map(|id| split::feed(program, &readers, id));
    feeds.flatten().for_each(|id| found[id.index()] = true);
    found
}

/// Returns the operators outside scopes whose elements reach `entry` without passing a scope.
pub fn feeders(program: &Program, streams: &[Stream], entry: OperatorId) -> BTreeSet<OperatorId> {
    upstream(program, entry, |id| streams[id.index()].scope.is_none())
}

/// Returns the entries of epochs whose [`feeders`] must stay at root processes.
///
/// A new channel would make elements late for a `window`, separate a file from the epoch that paces it, or let the paths from one
/// stream to two entries overtake each other.
pub fn sensitive_entries(program: &Program, streams: &[Stream]) -> Vec<OperatorId> {
    let op = |id: OperatorId| &program.operator(id).op;
    let entry = |id: OperatorId| {
        let epoch = entered(op(id)).filter(|tick| program.tick_kind(*tick).is_epoch())?;
        Some((id, epoch, feeders(program, streams, id)))
    };
    let entries: Vec<_> = program.operator_ids().filter_map(entry).collect();
    let sensitive = entries.iter().filter(|(id, epoch, own)| {
        matches!(op(*id), Op::Window { .. })
            || own.iter().any(|id| matches!(op(*id), Op::Read { .. }))
            || entries.iter().any(|(other, tick, theirs)| other != id && tick == epoch && !own.is_disjoint(theirs))
    });
    sensitive.map(|(id, ..)| *id).collect()
}

/// Returns the locations that may exchange markers, which need a process of their own.
pub fn unfusable(program: &Program, streams: &[Stream]) -> BTreeSet<LocationId> {
    if !program.has_scopes() {
        return BTreeSet::new();
    }
    let marked = streams.iter().zip(ends(program)).filter(|(stream, ends)| *ends || stream.scope.is_some());
    marked.map(|(stream, _)| stream.at).chain(program.scopes().map(|scope| program.tick(scope).at)).collect()
}

/// Returns whether the end of the input reaches the same epochs in `plan` as in `source`, and ends both programs or neither.
///
/// `twins` pairs operators of the source with their copies in the plan, and includes all entries.
pub fn keeps_ends(source: &Program, plan: &Program, twins: impl Iterator<Item = (OperatorId, OperatorId)>) -> bool {
    if !source.has_scopes() {
        return true;
    }
    let (written, planned) = (ends(source), ends(plan));
    let is_entry = |id| entered(&source.operator(id).op).is_some_and(|tick| source.tick_kind(tick).is_epoch());
    let input = |program: &Program, id| program.operator(id).inputs[0].index();
    is_finite(source, &[]) == is_finite(plan, &[])
        && twins
            .filter(|(id, _)| is_entry(*id))
            .all(|(id, copy)| written[input(source, id)] == planned[input(plan, copy)])
}
