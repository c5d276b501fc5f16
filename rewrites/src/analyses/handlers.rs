//! The ways to split a *handler*, a `scan` for several kinds of events, into two scans that can be placed separately.
//!
//! A split replaces one choice of an order by two, so it is no equality of the e-graph. The optimizer plans the split program
//! beside the source, and keeps the better plan.

use super::siblings::Siblings;
use super::source::Source;
use crate::language::condition::Conditions;
use std::cell::LazyCell;
use std::collections::BTreeSet;
use suki_ir::check::unordered_watermarks;
use suki_ir::delivery::{Bundle, Delivery};
use suki_ir::guarantees::{Disturbance, Guarantees, restarting};
use suki_ir::handler_part::{HandlerSplit, SplitRule, pattern};
use suki_ir::state::{Meanings, identifier, names};
use suki_ir::{LocationKind, Op, OperatorId, Program, Stream};
use suki_subset::Subset;
pub use suki_subset::{Handler, SplitRates};

/// The condition on its streams that prevents every split of a handler.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StreamObstacle {
    /// Its location is no process or cluster, restarts or has a `source_iter`, or it is in a tick or in a program with epochs.
    Location,
    /// Its events have an order, are siblings, or have another reader.
    Events,
    /// A reader may observe the order of its results.
    Results,
}

/// Checks that the events of a `scan` may be handled in any order, and that its results may be delayed separately.
///
/// `program` must be the source. Once another handler is split, it no longer shows every order that the author relies on.
///
/// # Errors
/// Returns the first condition that fails.
pub fn check_streams(program: &Program, streams: &[Stream], scan: OperatorId) -> Result<(), StreamObstacle> {
    stream_checker(program, streams, Conditions::all())(scan)
}

/// Returns a function that runs [`check_streams`] for any `scan` of the program, and computes each analysis at most once. It leaves
/// a handler before an unordered watermark whole only if `conditions` require that.
pub fn stream_checker(
    program: &Program,
    streams: &[Stream],
    conditions: Conditions,
) -> impl Fn(OperatorId) -> Result<(), StreamObstacle> {
    let guarantees = LazyCell::new(|| Guarantees::of(program, streams, &|_| false));
    let delivery = LazyCell::new(|| Delivery::of(program, streams));
    let confined = LazyCell::new(|| unordered_watermarks(program));
    let siblings = LazyCell::new(|| {
        // Every operator counts as needed.
        let (subset, classes) = (&Subset::of(program), &vec![Some(egg::Id::from(0)); streams.len()]);
        Siblings::of(Source { program, streams, subset, conditions: Conditions::all(), classes })
    });
    move |scan| {
        check_location(program, &streams[scan.index()])?;
        let events = pattern::events(program, streams, scan).ok_or(StreamObstacle::Events)?;
        if !guarantees.tolerates(events, Disturbance::Reordering) {
            return Err(StreamObstacle::Events);
        }
        let results = pattern::results(program, streams, scan).ok_or(StreamObstacle::Results)?;
        // A handler between the fork and the watermark of a bundle runs in step with the data that it emits, even through `unordered()`.
        let is_in_step = |bundle: &Bundle| {
            let mut inputs = bundle.data().iter().flat_map(|id| &program.operator(*id).inputs);
            bundle.local.contains(&scan) && inputs.any(|input| results.contains(input))
        };
        let is_ordered = results.iter().any(|id| delivery.by_sender[id.index()]);
        let is_confined = conditions.protects_watermarks() && confined.contains(&scan);
        if is_confined || is_ordered || delivery.bundles.iter().any(is_in_step) {
            return Err(StreamObstacle::Results);
        }
        if siblings.is_observer(program.operator(scan).inputs[0]) { Err(StreamObstacle::Events) } else { Ok(()) }
    }
}

fn check_location(program: &Program, stream: &Stream) -> Result<(), StreamObstacle> {
    let is_preloaded = program.operators.iter().any(|it| matches!(it.op, Op::SourceIter { at, .. } if at == stream.at));
    if !matches!(program.location(stream.at).kind, LocationKind::Process | LocationKind::Cluster { .. })
        || stream.clock.is_some()
        || program.has_scopes()
        || is_preloaded
        || restarting(program).contains(&stream.at)
    {
        return Err(StreamObstacle::Location);
    }
    Ok(())
}

/// Returns whether each watermark that stays behind its data in the `source` still does so in the `split` program, which has other
/// operators in place of the `replaced` ones.
///
/// The two may have no common stream any more if they come from different parts.
pub fn keeps_watermarks(source: (&Program, &[Stream]), split: (&Program, &[Stream]), replaced: &[OperatorId]) -> bool {
    let [before, after] = [source, split].map(|(program, streams)| Delivery::of(program, streams).bundles);
    before.iter().all(|bundle| {
        let is_kept = |id| after.iter().any(|twin| twin.ends == bundle.ends && twin.data().contains(id));
        bundle.data().iter().all(|id| replaced.contains(id) || is_kept(id))
    })
}

/// Returns the smallest set of cases that `rule` can move together with `seed`, unless that would leave no case in the front.
pub fn movable(handler: &Handler<'_>, rule: SplitRule, seed: usize) -> Option<BTreeSet<usize>> {
    let (all, mut moved) = (handler.possible_cases(), BTreeSet::from([seed]));
    loop {
        let (uses, changes) = (handler.fields(&moved, |it| &it.uses), handler.fields(&moved, |it| &it.changes));
        let is_tied = |at: &usize| {
            let case = &handler.cases[*at];
            let (read, written) = (&case.uses & &changes, &case.changes & &uses);
            match rule {
                SplitRule::Independent => !read.is_empty() || !written.is_empty(),
                SplitRule::Counter => !(&read | &written).is_subset(&case.only_inserts),
                SplitRule::Copies => !read.is_empty(),
            }
        };
        let Some(tied) = (&all - &moved).into_iter().find(is_tied) else { break };
        moved.insert(tied);
    }
    // An operand needs no filter if its cases without any state move too.
    for (_, cases) in &handler.operands {
        if !cases.is_disjoint(&moved) && (cases - &moved).iter().all(|at| handler.cases[*at].uses.is_empty()) {
            moved.extend(cases);
        }
    }
    let front = &all - &moved;
    let shared = &handler.fields(&front, |it| &it.changes) & &handler.fields(&moved, |it| &it.uses);
    let is_allowed = match rule {
        SplitRule::Independent => !front.is_empty(),
        SplitRule::Counter => !shared.is_empty() && handler.entries_precede_events(&moved, &shared),
        SplitRule::Copies => !shared.is_empty() && shared.iter().all(|field| handler.is_bounded(*field)),
    };
    is_allowed.then_some(moved)
}

/// Lists the splits of the handler `scan` that move one of the cases `seeds`, in their order.
pub fn splits(
    (program, streams): (&Program, &[Stream]),
    (scan, handler): (OperatorId, &Handler<'_>),
    seeds: &[usize],
) -> Vec<HandlerSplit> {
    let mut found = Vec::new();
    for (seed, rule) in seeds.iter().flat_map(|seed| SplitRule::ALL.map(|rule| (*seed, rule))) {
        found.extend(movable(handler, rule, seed).map(|moved| (rule, moved)).filter(|it| !found.contains(it)));
    }
    if found.is_empty() {
        return Vec::new();
    }
    let (name, meaning) = (state_names(program).swap_remove(scan.index()), Meanings::of(program, streams).get(scan));
    let split = |(rule, moved): (SplitRule, BTreeSet<usize>)| {
        let moved = moved.iter().map(|at| handler.cases[*at].name.clone()).collect();
        HandlerSplit { rule, scan, moved, name: name.clone(), meaning }
    };
    found.into_iter().map(split).collect()
}

/// Returns for each operator the name under which a snapshot of the unchanged program holds its state.
pub fn state_names(program: &Program) -> Vec<String> {
    names(program, &[], identifier)
}
