//! The streams whose siblings may leave their process, because they can travel in one message.
//!
//! All siblings of an element must pass such a stream on their way to each observer.

use super::{Operators, Paths};
use crate::analyses::Encoded;
use crate::analyses::logs::reached;
use egg::Id;
use rustc_hash::FxHashSet;
use suki_ir::check::Closedness;
use suki_ir::{Kind, Op, OperatorId, Shape};

/// The classes of the streams that can be packed, with and without their order.
#[derive(Default)]
pub(in crate::analyses) struct Packing {
    /// The streams that may travel in one list for each batch.
    whole: FxHashSet<Id>,
    /// Those among them that may travel in one list for each key.
    by_key: FxHashSet<Id>,
    /// All streams on the paths through them.
    paths: FxHashSet<Id>,
}

impl Packing {
    fn of(encoded: &Encoded) -> Self {
        let (program, subset, siblings) =
            (encoded.program(), encoded.graph.analysis.lineage.subset(), &encoded.source_facts.siblings);
        let can_bind = || ["packed", "partial"].iter().all(|name| subset.can_bind(name));
        // A tick would hold back the end of the input.
        if siblings.origins.is_empty()
            || program.has_scopes()
            || !(can_bind() && subset.has_standard_vec() && subset.clones_exactly())
        {
            return Self::default();
        }
        let paths = Paths::of(encoded.source());
        // Inference does not follow the keys of a stream through a list.
        let freeing = program.operator_ids().filter(|id| paths.frees(*id));
        let mut barred = reached(freeing, |id| program.operator(id).inputs.clone());
        barred.extend(siblings.origins.iter().flat_map(|origin| &origin.bypassed));
        // Equal operators share their class.
        let barred: FxHashSet<Id> = encoded.bags_of(&barred).collect();
        let packable: Operators = siblings.streams.iter().copied().filter(|id| encoded.can_pack(*id)).collect();
        let whole: FxHashSet<Id> = encoded.bags_of(&packable).filter(|class| !barred.contains(class)).collect();
        let aggregated: FxHashSet<Id> = encoded.bags_of(&siblings.aggregated).collect();
        let by_key = if subset.can_bind("key") { &whole - &aggregated } else { FxHashSet::default() };
        let streams = siblings.origins.iter().map(|origin| &origin.streams);
        let used = streams.filter(|streams| encoded.bags_of(*streams).any(|class| whole.contains(&class)));
        Self { paths: encoded.bags_of(used.flatten()).collect(), whole, by_key }
    }
}

impl Encoded {
    /// Returns whether a plan can collect the results of an operator in a list, and move them without breaking another guarantee.
    fn can_pack(&self, id: OperatorId) -> bool {
        let stream = &self.streams()[id.index()];
        let may_move = |class: Id| {
            self.constraints(class).closedness != Closedness::Open
                && self.is_transparent(class)
                && !self.stays_with_log(class)
                && !self.is_sent_in_place(class)
                && !self.is_unmoved_for_delivery(class)
        };
        stream.group().is_none()
            && stream.shape == Shape::Collection
            && !self.program().is_lazy(stream.at)
            && self.can_name(&stream.element)
            && self.class(id).is_some_and(|class| self.with_forgotten(class).all(may_move))
    }

    fn packing(&self) -> &Packing {
        self.settled.packing.get_or_init(|| Packing::of(self))
    }

    /// Returns whether the siblings in a stream may be gathered, if they travel in one message.
    pub(crate) fn may_pack(&self, stream: Id) -> bool {
        self.packing().whole.contains(&stream)
    }

    /// Returns whether the siblings in a stream may be partitioned, if those with the same key travel in one message.
    pub(crate) fn may_pack_by_key(&self, stream: Id) -> bool {
        self.packing().by_key.contains(&stream)
    }

    /// Returns whether a stream is on a path of siblings on which some stream may be packed.
    pub(crate) fn is_beside_packing(&self, stream: Id) -> bool {
        self.packing().paths.contains(&stream)
    }

    /// Returns whether the partial results of a combiner need no packing to be partitioned, because it has merged the siblings of each
    /// key, and no later operator merges several keys. `stream` carries the results of the operator `exit`.
    pub(in crate::analyses) fn has_merged_siblings(&self, exit: OperatorId, stream: OperatorId) -> bool {
        let (paths, siblings) = (Paths::of(self.source()), &self.source_facts.siblings);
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
}
