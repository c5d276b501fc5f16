//! The keys of downstream states, propagated backwards across channels.
//!
//! A keyed state observes the order of a sender only among elements with the same key. If all readers of that order are such states,
//! an earlier stage may be partitioned by a field that each of their keys contains.

use super::Encoded;
use crate::limits::SENDER_DEPTH_MAX;
use crate::placement::keys;
use crate::{Key, lineage};
use egg::Id;
use rustc_hash::FxHashMap;
use suki_ir::{Kind, LocationKind, Op, OperatorId, Shape};

/// The fields within which the order of a stream is observed.
#[derive(Default)]
struct Observed {
    fields: Vec<Vec<String>>,
    /// Whether a state is at another location. A local state demands its key by itself.
    is_remote: bool,
}

impl Observed {
    fn and(mut self, other: Self) -> Self {
        self.fields.retain(|field| other.fields.contains(field));
        Self { is_remote: self.is_remote || other.is_remote, ..self }
    }
}

/// Returns the keys, other than the sender, that may partition each stream whose senders stay in order.
pub(super) fn state_keys(encoded: &Encoded) -> FxHashMap<Id, Vec<Key>> {
    let (readers, mut found) = (encoded.program().consumers(), FxHashMap::<Id, Observed>::default());
    for id in encoded.program().operator_ids().filter(|id| encoded.has_sender_order(*id)) {
        for class in encoded.classes_of(id) {
            let all =
                found.remove(&class).into_iter().fold(observed(encoded, &readers, id, SENDER_DEPTH_MAX), Observed::and);
            found.insert(class, all);
        }
    }
    let remote = found.into_iter().filter(|(_, observed)| observed.is_remote);
    remote.map(|(class, observed)| (class, observed.fields.into_iter().map(Key::Path).collect())).collect()
}

fn observed(encoded: &Encoded, readers: &[Vec<OperatorId>], id: OperatorId, depth: usize) -> Observed {
    if depth == 0 || encoded.delivery.bundles.iter().any(|bundle| bundle.streams.contains(&id)) {
        return Observed::default();
    }
    let (program, stream) = (encoded.program(), &encoded.streams()[id.index()]);
    let by_reader = |reader: &OperatorId| {
        let behind = || observed(encoded, readers, *reader, depth - 1);
        match &program.operator(*reader).op {
            Op::ArrivalOrder if stream.shape == Shape::Keyed => {
                let key = vec![String::from("0")];
                let is_canonical =
                    keys::type_at(encoded, &stream.element, &key).is_some_and(|ty| keys::is_key(encoded, &ty));
                Observed { fields: Vec::from_iter(is_canonical.then_some(key)), is_remote: false }
            }
            Op::Inspect(_) => behind(),
            stage @ (Op::Map(_) | Op::Filter(_) | Op::FilterMap(_) | Op::KeyBy(_)) => {
                let (Observed { fields, is_remote }, stages) = (behind(), std::slice::from_ref(stage));
                let before = |field| {
                    encoded.graph.analysis.lineage.pull_back_confirmed(&Key::Path(field), stages, &stream.element)
                };
                let keys: Vec<Key> = fields.into_iter().filter_map(before).collect();
                Observed {
                    fields: keys.iter().filter_map(lineage::fields).flatten().map(|path| path.to_vec()).collect(),
                    is_remote,
                }
            }
            hop if hop.kind() == Kind::Hop => {
                let payload = |is_pair: bool| Vec::from_iter(is_pair.then(|| String::from("1")));
                let received = payload(program.location(stream.at).kind != LocationKind::Process);
                let sent = payload(matches!(hop, Op::Demux { .. }));
                let before = |field: Vec<String>| Some([&sent[..], field.strip_prefix(&received[..])?].concat());
                Observed { fields: behind().fields.into_iter().filter_map(before).collect(), is_remote: true }
            }
            _ => Observed::default(),
        }
    };
    let in_order = readers[id.index()].iter().filter(|reader| encoded.delivery.takes_in_order[reader.index()]);
    // A log is recovered in the order in which it was written.
    let is_logged = matches!(program.operator(id).op, Op::PersistTo { .. });
    in_order.map(by_reader).reduce(Observed::and).filter(|_| !is_logged).unwrap_or_default()
}
