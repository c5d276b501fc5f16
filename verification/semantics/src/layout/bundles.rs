//! Queues for paths that stay in step: one queue where they fork, and none on the paths.

use super::Reader;
use rustc_hash::{FxHashMap, FxHashSet};
use suki_ir::delivery::{Bundle, Delivery};
use suki_ir::reach::reached;
use suki_ir::{Kind, Op, OperatorId, Program, Stream};

/// By the reader and argument position that own a shared queue: the other readers that get each of its elements.
pub(crate) type Followers = FxHashMap<(OperatorId, usize), Vec<Reader>>;

/// Moves the queues of each bundle to its roots.
pub(super) fn share_queues(
    program: &Program,
    streams: &[Stream],
    delivery: &Delivery,
    readers: &mut [Vec<Reader>],
) -> Followers {
    let mut edges: FxHashSet<(OperatorId, OperatorId)> = FxHashSet::default();
    let is_outside = |id: &OperatorId| streams[id.index()].group().is_none();
    // A tick runs when it likes. It may delay a watermark, but data that passes one cannot stay in step.
    for bundle in delivery.bundles.iter().filter(|bundle| data_streams(program, bundle).iter().all(is_outside)) {
        // A partition applies a rare event in the step in which it signals it.
        if bundle.roots.iter().any(|root| suki_ir::barrier::is_announcement(program, *root)) {
            continue;
        }
        for id in bundle.local.iter().filter(|id| is_outside(id)) {
            let on_path = |reader: &OperatorId| bundle.streams.contains(reader) || bundle.ends.contains(reader);
            edges.extend(readers[id.index()].iter().map(|reader| reader.id).filter(on_path).map(|to| (*id, to)));
        }
    }
    let is_inner = |id: OperatorId| {
        let operator = program.operator(id);
        !matches!(operator.op.kind(), Kind::Hop | Kind::Move)
            && operator.inputs.iter().any(|input| edges.contains(&(*input, id)))
    };
    let mut followers = Followers::default();
    for id in program.operator_ids().filter(|_| !edges.is_empty()) {
        let mut head = None;
        readers[id.index()].retain_mut(|reader| {
            if !edges.contains(&(id, reader.id)) {
                // Elements that join a path from the side come when they like.
                reader.waits |= is_inner(reader.id);
                return true;
            }
            if matches!(program.operator(reader.id).op, Op::PersistTo { .. }) && is_inner(id) {
                return true;
            }
            reader.waits = !is_inner(id) && head.is_none();
            if reader.waits {
                head = Some((reader.id, reader.position));
                followers.insert((reader.id, reader.position), Vec::new());
            } else if let Some(head) = head {
                followers.entry(head).or_default().push(*reader);
                return false;
            }
            true
        });
    }
    followers
}

/// Lists the streams of a bundle that lead to its end otherwise than as a watermark.
fn data_streams(program: &Program, bundle: &Bundle) -> Vec<OperatorId> {
    let data_inputs = |id: OperatorId| -> Vec<OperatorId> {
        let operator = program.operator(id);
        let has_watermark = matches!(operator.op, Op::Join { until: Some(_) } | Op::Quorum { until: Some(_), .. });
        let is_last = has_watermark && bundle.ends.contains(&id);
        let inputs = &operator.inputs[..operator.inputs.len() - usize::from(is_last)];
        inputs.iter().copied().filter(|input| bundle.local.contains(input)).collect()
    };
    reached(bundle.ends.iter().flat_map(|end| data_inputs(*end)), data_inputs).into_iter().collect()
}
