//! The streams whose siblings may leave their process, because they can travel in one message.
//!
//! All siblings of an element must pass such a stream on their way to each observer.

use super::{Operators, Paths, Siblings};
use crate::analyses::reached;
use crate::analyses::types::Types;
use crate::analyses::view::View;
use egg::Id;
use rustc_hash::FxHashSet;
use suki_ir::check::Closedness;
use suki_ir::{Kind, Op, OperatorId, Retries, Shape};

/// The classes of the streams that can be packed, with and without their order.
#[derive(Default)]
pub(crate) struct Packing {
    /// The streams that may travel in one list for each batch.
    whole: FxHashSet<Id>,
    /// Those among them that may travel in one list for each key.
    by_key: FxHashSet<Id>,
    /// All streams on the paths through them.
    paths: FxHashSet<Id>,
}

impl Packing {
    /// Finds these streams. `is_unmoved` returns whether another guarantee forbids exchanging a class.
    pub(crate) fn of(view: View<'_>, types: Types<'_>, siblings: &Siblings, is_unmoved: &dyn Fn(Id) -> bool) -> Self {
        let (program, subset) = (view.program(), view.graph.analysis.lineage.subset());
        let can_bind = || ["packed", "partial"].iter().all(|name| subset.can_bind(name));
        // A tick would hold back the end of the input.
        if siblings.origins.is_empty()
            || program.has_scopes()
            || !(can_bind() && subset.has_standard_vec() && subset.clones_exactly())
        {
            return Self::default();
        }
        let paths = Paths::of(view.source());
        // Inference does not follow the keys of a stream through a list.
        let freeing = program.operator_ids().filter(|id| paths.frees(*id));
        let mut barred = reached(freeing, |id| program.operator(id).inputs.clone());
        barred.extend(siblings.origins.iter().flat_map(|origin| &origin.bypassed));
        // Equal operators share their class.
        let barred: FxHashSet<Id> = view.bags_of(&barred).collect();
        let packable: Operators =
            siblings.streams.iter().copied().filter(|id| can_pack(view, types, is_unmoved, *id)).collect();
        let whole: FxHashSet<Id> = view.bags_of(&packable).filter(|class| !barred.contains(class)).collect();
        let aggregated: FxHashSet<Id> = view.bags_of(&siblings.aggregated).collect();
        let by_key = if subset.can_bind("key") { &whole - &aggregated } else { FxHashSet::default() };
        let streams = siblings.origins.iter().map(|origin| &origin.streams);
        let used = streams.filter(|streams| view.bags_of(*streams).any(|class| whole.contains(&class)));
        Self { paths: view.bags_of(used.flatten()).collect(), whole, by_key }
    }

    /// Returns whether the siblings in a stream may be gathered, if they travel in one message.
    pub(crate) fn may_pack(&self, stream: Id) -> bool {
        self.whole.contains(&stream)
    }

    /// Returns whether the siblings in a stream may be partitioned, if those with the same key travel in one message.
    pub(crate) fn may_pack_by_key(&self, stream: Id) -> bool {
        self.by_key.contains(&stream)
    }

    /// Returns whether a stream is on a path of siblings on which some stream may be packed.
    pub(crate) fn is_beside_packing(&self, stream: Id) -> bool {
        self.paths.contains(&stream)
    }
}

/// Returns whether a plan can collect the results of an operator in a list, and move them without breaking another guarantee.
fn can_pack(view: View<'_>, types: Types<'_>, is_unmoved: &dyn Fn(Id) -> bool, id: OperatorId) -> bool {
    let stream = &view.streams()[id.index()];
    let may_move = |class: Id| {
        view.constraints(class).closedness != Closedness::Open && types.is_transparent(class) && !is_unmoved(class)
    };
    stream.group().is_none()
        && stream.shape == Shape::Collection
        && stream.retries == Retries::ExactlyOnce
        && !view.program().is_lazy(stream.at)
        && types.can_name(&stream.element)
        && view.class(id).is_some_and(|class| view.with_forgotten(class).all(may_move))
}

/// Returns whether the partial results of a combiner need no packing to be partitioned, because it has merged the siblings of each
/// key, and no later operator merges several keys. `stream` carries the results of the operator `exit`.
pub(in crate::analyses) fn has_merged_siblings(
    view: View<'_>,
    siblings: &Siblings,
    exit: OperatorId,
    stream: OperatorId,
) -> bool {
    let paths = Paths::of(view.source());
    let behind = reached([exit], |id| paths.next(id));
    let unkeyed = behind.into_iter().filter(|id| matches!(paths.op(*id), Op::Entries | Op::Values | Op::Keys));
    let regroups = |id: OperatorId| {
        matches!(paths.op(id), Op::KeyBy(_) | Op::Scan { .. }) || paths.op(id).kind() == Kind::Aggregate
    };
    (stream == exit || matches!(paths.op(stream), Op::KeyBy(_)) && paths.inputs(stream) == [exit])
        && !siblings.aggregated.contains(&stream)
        && siblings.origins.iter().all(|origin| !origin.bypassed.contains(&stream))
        && !reached(unkeyed, |id| paths.next(id)).into_iter().any(regroups)
}
