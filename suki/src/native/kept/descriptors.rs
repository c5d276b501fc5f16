//! The descriptors and fingerprints that identify state and channels to other versions and plans of the program.

use crate::native::make::Make;
use crate::native::serde_path::SerdePath;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Mutex, OnceLock, PoisonError};
use suki_ir::handler_part::HandlerPart;
use suki_ir::{OperatorId, hash_text};
use suki_physical::{Log, PhysicalPlan, State, StateLayout, WAITING, fingerprint};
use suki_runtime::keep::Stream;

/// The marker that distinguishes the fingerprints of a plan whose keys have other paths in serde than in Rust.
///
/// Releases up to 0.1.5 sent the elements of such a plan to other partitions. Their data must look like that of another plan, so that it is
/// migrated, and their clients are refused. One key affects all states and logs behind it, so the whole plan is marked.
#[derive(Clone, Copy)]
pub(in crate::native) struct RoutingMarker(pub &'static str);

impl RoutingMarker {
    pub fn of(makes: &[Option<Make>]) -> Self {
        Self(if makes.iter().flatten().any(|make| make.is_key_translated) { " translated keys" } else { "" })
    }

    /// Adds the marker, if there is one, to a fingerprint.
    pub fn apply(self, hash: u64) -> u64 {
        if self.0.is_empty() { hash } else { hash_text(hash, self.0) }
    }
}

/// The descriptors of a plan. They are leaked for the runtime, so each is created only once.
pub(in crate::native) struct Descriptors {
    names: Vec<String>,
    layout: StateLayout,
    state_lists: OnceLock<Vec<String>>,
    pub fingerprints: &'static fingerprint::Native,
    /// By log: the type of its elements; empty if it is never recovered.
    pub log_types: &'static [&'static str],
    /// See [`PhysicalPlan::log_issuers`].
    pub log_issuers: &'static [&'static str],
    streams: Mutex<BTreeMap<(OperatorId, &'static str, &'static str), &'static Stream>>,
}

impl Descriptors {
    pub fn of(plan: &PhysicalPlan, marker: RoutingMarker) -> Self {
        let mut fingerprints = fingerprint::Native::of(plan);
        fingerprints.channels.iter_mut().for_each(|hash| *hash = marker.apply(*hash));
        let fingerprints: &'static _ = Box::leak(Box::new(fingerprints));
        let log_type = |log: &Log| log.readers.first().map_or("", |id| fingerprints.elements[id].as_str());
        Descriptors {
            names: suki_ir::state::names(&plan.program, &[], suki_calls::identifier),
            layout: StateLayout::of(plan),
            state_lists: OnceLock::new(),
            fingerprints,
            log_types: Box::leak(plan.topology.logs.iter().map(log_type).collect()),
            log_issuers: Box::leak(plan.log_issuers().into_iter().map(|text| &*text.leak()).collect()),
            streams: Mutex::default(),
        }
    }

    /// Returns the list of the states in the fault domains of a process.
    pub fn state_list(&self, plan: &PhysicalPlan, process: u16) -> &str {
        &self.state_lists.get_or_init(|| self.layout.lists(plan, |id| &self.names[id.index()]))[usize::from(process)]
    }

    /// Returns the descriptor of a `section` of an operator's state, whose entries have the type `entry`.
    pub fn stream(
        &self,
        plan: &PhysicalPlan,
        make: Option<&Make>,
        (id, section): (OperatorId, &'static str),
        entry: &'static str,
    ) -> &'static Stream {
        let mut known = self.streams.lock().unwrap_or_else(PoisonError::into_inner);
        known.entry((id, section, entry)).or_insert_with(|| {
            let State { op, location, meaning, key, copied } = self.layout.state(plan, id, section);
            let key = HandlerPart::of(plan.op(id)).map_or(key, |part| share_in_serde(part, entry));
            let place = make
                .and_then(|make| make.at)
                .map(|at| format!("{}:{}", Path::new(at.file()).file_name().unwrap_or_default().display(), at.line()));
            Box::leak(Box::new(Stream {
                name: self.names[plan.saved_as(id).index()].clone().leak(),
                part: section,
                op,
                place: place.unwrap_or_else(|| "the plan".into()).leak(),
                location: location.to_string().leak(),
                meaning,
                // Waiting elements are saved in the wire encoding, which only their own type can read.
                key: if section == WAITING { self.fingerprints.elements[&id].as_str() } else { key.leak() },
                entry: without_modules(entry).leak(),
                copied,
            }))
        })
    }
}

/// Describes the share that a part of a split handler has of its `state`, with the names that snapshots give the fields.
fn share_in_serde(mut part: HandlerPart, state: &'static str) -> String {
    for path in [&mut part.tables, &mut part.values, &mut part.unused].into_iter().flatten() {
        if let Ok(translated) = SerdePath::of(state, &Vec::from_iter(path.split('.').map(String::from))) {
            *path = translated.names.join(".");
        }
    }
    part.share()
}

/// Removes the module paths from the name of a type.
fn without_modules(name: &str) -> String {
    let mut pieces: Vec<&str> = name.split("::").collect();
    let last = pieces.pop().unwrap_or_default();
    let is_word = |letter: char| letter.is_alphanumeric() || letter == '_';
    pieces.into_iter().map(|piece| piece.trim_end_matches(is_word)).chain([last]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[crate::data]
    #[serde(rename_all = "camelCase")]
    struct Shop {
        hit_counts: BTreeMap<u64, u64>,
        #[serde(rename = "total")]
        puts: u64,
    }

    #[test]
    fn a_part_of_a_handler_lists_its_fields_as_snapshots_name_them() {
        let mark = "version 1; handler shop; role back; tables hit_counts; unused puts; rule split-handler; moved E::Hit; \
                    operator 1; closures 1; meaning 1";
        let text = format!("process p; let x = p.interval(1s).scan(#[part({mark:?})] || 0, |_, x, out| out.push(x));");
        let part =
            suki_ir::parse(&text).0.operators.iter().find_map(|it| HandlerPart::of(&it.op)).expect("it has a mark");
        let share = share_in_serde(part, std::any::type_name::<Shop>());
        assert_eq!(share, "version 1; handler shop; role back; tables hitCounts; unused total");
    }

    #[test]
    fn types_are_named_without_their_modules() {
        assert_eq!(without_modules("(u64, alloc::vec::Vec<my_shop::stock::Item>)"), "(u64, Vec<Item>)");
        assert_eq!(without_modules("u8"), "u8");
    }
}
