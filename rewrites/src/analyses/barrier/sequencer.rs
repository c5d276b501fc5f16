//! The conditions of a *sequencer*: a tick at the root process that puts several streams of rare events on one channel.
//!
//! On separate channels, two partitions could apply two events in opposite orders. A `union` would lose the order of each stream.
//! So each tick of a sequencer sends one tuple, with a list of the new events of each stream.

use crate::analyses::types::Types;
use crate::analyses::view::View;
use std::collections::BTreeSet;
use suki_ir::check::Closedness;
use suki_ir::{OperatorId, Program, Shape, Stream};

/// The start of the name of a sequencer's tick.
pub(crate) const SEQUENCER_PREFIX: &str = "sequencer_";

/// Returns whether a stream of a plan is inside the tick that orders the rare events of several inputs.
pub fn is_sequencer(plan: &Program, stream: &Stream) -> bool {
    stream.clock.is_some_and(|tick| plan.tick(tick).name.starts_with(SEQUENCER_PREFIX))
}

/// Returns whether a plan may add the closures that pack and unpack the streams `rare`. A single stream needs none.
pub(super) fn can_sequence(view: View<'_>, types: Types<'_>, rare: &[OperatorId]) -> bool {
    if rare.len() < 2 {
        return true;
    }
    let subset = view.graph.analysis.lineage.subset();
    let classes: BTreeSet<_> = rare.iter().filter_map(|id| view.classes[id.index()]).collect();
    let mut streams = rare.iter().map(|id| &view.streams()[id.index()]);
    !view.keeps_closures
        && subset.has_standard_vec()
        && subset.clones_exactly()
        && ["packed", "partial"].iter().all(|name| subset.can_bind(name))
        && classes.len() == rare.len()
        && classes.iter().all(|class| view.constraints(*class).closedness != Closedness::Open)
        && streams.all(|stream| stream.shape == Shape::Collection && types.can_name(&stream.element))
}
