//! The conditions of a *sequencer*: a tick at the root process that puts several streams of rare events on one channel.
//!
//! On separate channels, two partitions could apply two events in opposite orders. A `union` would lose the order of each stream.
//! So each tick of a sequencer sends one tuple, with a list of the new events of each stream.

use crate::analyses::Encoded;
use std::collections::BTreeSet;
use suki_ir::check::{Closedness, Vocabulary};
use suki_ir::{OperatorId, Program, Shape, Stream, Ty};
use suki_subset::Value;

/// The start of the name of a sequencer's tick.
pub(crate) const SEQUENCER_PREFIX: &str = "sequencer_";

/// Returns whether a stream of a plan is inside the tick that orders the rare events of several inputs.
pub fn is_sequencer(plan: &Program, stream: &Stream) -> bool {
    stream.clock.is_some_and(|tick| plan.tick(tick).name.starts_with(SEQUENCER_PREFIX))
}

impl Encoded {
    /// Returns whether a plan may add the closures that pack and unpack the streams `rare`. A single stream needs none.
    pub(super) fn can_sequence(&self, rare: &[OperatorId]) -> bool {
        if rare.len() < 2 {
            return true;
        }
        let subset = self.graph.analysis.lineage.subset();
        let classes: BTreeSet<_> = rare.iter().filter_map(|id| self.classes[id.index()]).collect();
        let mut streams = rare.iter().map(|id| &self.streams()[id.index()]);
        !self.keeps_closures
            && subset.has_standard_vec()
            && subset.clones_exactly()
            && ["packed", "partial"].iter().all(|name| subset.can_bind(name))
            && classes.len() == rare.len()
            && classes.iter().all(|class| self.constraints(*class).closedness != Closedness::Open)
            && streams.all(|stream| stream.shape == Shape::Collection && self.can_name(&stream.element))
    }

    /// Returns whether new code can name a type. Inference keeps only the last segment of a path.
    pub(crate) fn can_name(&self, ty: &Ty) -> bool {
        let Vocabulary { structs, enums, .. } = &self.vocabulary;
        let is_known = |name: &String| {
            structs.contains_key(name)
                || enums.contains_key(name)
                || ["f32", "f64", "Option", "Vec"].contains(&name.as_str())
        };
        match ty {
            Ty::Tuple(items) => items.iter().all(|item| self.can_name(item)),
            Ty::Path(name, items) if is_known(name) => items.iter().all(|item| self.can_name(item)),
            _ => self.graph.analysis.lineage.subset().over(ty).hashable(&Value::Element).is_ok(),
        }
    }
}
