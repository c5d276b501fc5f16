//! The work that routing by a key adds: hashing a large key, and restoring the order of positions.

use crate::{Flush, Target, whole_key_ns};
use std::cell::LazyCell;
use suki_ir::blocks::{Positions, block_field};
use suki_ir::{OperatorId, Program, Stream, Ty};
use suki_subset::Subset;

/// The properties of a channel's key that have a price.
#[derive(Clone, Copy, Debug, Default)]
pub struct Routing {
    /// True if the key is all of the element, or all but its sender.
    is_whole: bool,
    /// True if consecutive positions go to different partitions.
    scatters: bool,
}

impl Routing {
    /// Describes a key, which may be one `field` of an `element`. It `scatters` if the elements have positions, and it is not their block.
    pub fn new(field: Option<&[String]>, element: &Ty, scatters: bool) -> Self {
        let has_sender =
            matches!(element, Ty::Tuple(items) if matches!(&items[..], [Ty::Path(name, _), _] if name == "MemberId"));
        // Without a block to offer instead, this price would push the search to a field that may have few values.
        let is_payload = |path: &[String]| scatters && has_sender && path == ["1"];
        Self { is_whole: field.is_some_and(|path| path.is_empty() || is_payload(path)), scatters }
    }

    /// Returns the routing of each operator of a plan.
    pub(crate) fn all(plan: &Program, streams: &[Stream]) -> Vec<Self> {
        let subset = LazyCell::new(|| Subset::of(plan));
        let positions =
            LazyCell::new(|| Positions::of(plan, streams, &|op, ty, path| subset.over(ty).copied_field(op, path)));
        let of = |id: OperatorId| {
            let (op, element) = (&plan.operator(id).op, &streams[id.index()].element);
            let (to, key) = (op.target()?, *op.closures().first()?);
            let scatters =
                plan.parts(to) > 1 && block_field(key).is_none() && positions.occur_in(plan.root_of(to), element);
            Some(Self::new(key.cloned_field().as_deref(), element, scatters))
        };
        plan.operator_ids().map(|id| of(id).unwrap_or_default()).collect()
    }

    /// Returns the sender's CPU time for hashing an element of `bytes`, beyond that for a small key.
    pub fn send_ns(self, target: &Target, flush: Flush, bytes: f64) -> f64 {
        if self.is_whole { whole_key_ns(target, flush, bytes) } else { 0.0 }
    }

    /// Returns the CPU time that an element costs its receiver: one more lookup if its position arrives apart from its neighbors.
    pub fn receive_ns(self, target: &Target) -> f64 {
        if self.scatters { target.factors().unwrap_or_default().operators * target.operators.hash_ns } else { 0.0 }
    }
}
