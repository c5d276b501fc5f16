//! The layout of the state of a finished plan.
//!
//! [`layouts`] is the only place that derives it. The certificate states its result, the checker validates that statement, and the guards,
//! snapshots and migrations of both back ends follow it. It reads nothing but the plan, because a plan can be stored and run without its
//! certificate.

mod traced;
mod tracer;

pub use tracer::{Route, Tracer};

use super::barrier::planned_division;
use super::lineage::{EntryKey, Memo, unescaped};
use crate::{FieldLayout, Key, Layout, Layouts};
use std::borrow::Cow;
use std::collections::BTreeMap;
use suki_ir::barrier::{Role, is_behind_barrier, roles};
use suki_ir::locks::{Wiring, is_locked};
use suki_ir::{Op, OperatorId, Program, Shape, Stream};
use suki_subset::FieldKind;

fn is_keyed(stream: &Stream) -> bool {
    matches!(stream.shape, Shape::Keyed | Shape::RunningKeyed)
}

/// Derives the layout of each unkeyed `scan` that `plan` partitions. `streams` are the inferred streams of that plan.
///
/// A `scan` whose state cannot be analyzed gets no layout, and the checker then refuses the plan.
pub fn layouts(plan: &Program, streams: &[Stream]) -> Layouts {
    let roles = roles(plan);
    let scans = Vec::from_iter(plan.operator_ids().filter(|id| {
        matches!(plan.operator(*id).op, Op::Scan { .. })
            && roles[id.index()] == Role::Ordinary
            && !is_keyed(&streams[id.index()])
            && suki_ir::state::is_spread(plan, streams, *id)
    }));
    if scans.is_empty() {
        return Layouts::new();
    }
    // The messages of locks hide the events and results of their `scan`.
    let (mut plain, mut streams) = (Cow::Borrowed(plan), Cow::Borrowed(streams));
    for wiring in Wiring::all(plan) {
        wiring.bypass(plain.to_mut());
        for (wrapped, own) in [(wiring.order, wiring.events), (wiring.scan, wiring.results)] {
            streams.to_mut()[wrapped.index()].element = streams[own.index()].element.clone();
        }
    }
    let memo = Memo::read(plan);
    let tracers = [true, false].map(|is_exact| Tracer::new(&plain, &streams, memo.clone(), is_exact));
    scans.into_iter().filter_map(|id| Some((id, layout(&tracers, id, is_locked(&plan.operator(id).op))?))).collect()
}

fn layout(tracers: &[Tracer<'_>; 2], scan: OperatorId, has_locks: bool) -> Option<Layout> {
    let tracer @ Tracer { plan, streams, memo, .. } = &tracers[0];
    let Op::Scan { init, step } = &plan.operator(scan).op else { return None };
    let (input, mut accumulators) = (tracer.input(scan), Vec::new());
    let (tables, hashed) = if has_locks {
        (memo.subset().over(tracer.element(input)).locking(init.text(), step.text()).ok()?.tables, Some(Key::whole()))
    } else {
        let candidates = if is_behind_barrier(plan, scan) {
            let (sharing, keys) = planned_division(plan, streams, scan, memo)?;
            accumulators.extend_from_slice(sharing.accumulators());
            keys
        } else {
            memo.state_keys(init, step, tracer.element(input))
        };
        let (entry, hashed) = tracers.iter().find_map(|tracer| routed(tracer, input, &candidates.keys)).unzip();
        (entry.or(candidates.keys.first())?.tables.clone(), hashed)
    };
    let mut fields = BTreeMap::new();
    for (name, kind) in memo.subset().state_fields(init.text(), step.text()).into_iter().flatten() {
        fields.insert(name, if kind == FieldKind::Ids { FieldLayout::Ids } else { FieldLayout::Copied });
    }
    fields.extend(unescaped(&tables).into_iter().map(|(table, at)| (table.join("."), FieldLayout::Partitioned(at))));
    for number in accumulators {
        let layout = FieldLayout::Accumulated { merge: number.merge().into(), ty: number.ty.to_string() };
        fields.insert(number.field, layout);
    }
    Some(Layout { fields, hashed })
}

/// Returns the candidate by which the elements of `input` are routed, with the part of it that is hashed.
fn routed<'a>(tracer: &Tracer<'_>, input: OperatorId, candidates: &'a [EntryKey]) -> Option<(&'a EntryKey, Key)> {
    let found = candidates.iter().filter_map(|entry| match tracer.route(input, &entry.key)? {
        Route::Hashed(hashed) => Some((entry, hashed)),
        Route::Copies => None,
    });
    // The plan's own key comes before a key that contains it.
    found.min_by_key(|(_, hashed)| *hashed != Key::whole())
}
