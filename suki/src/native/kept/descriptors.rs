//! The descriptors and fingerprints that identify state and channels to other versions and plans of the program.

use crate::native::make::Make;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Mutex, OnceLock, PoisonError};
use suki_ir::{OperatorId, hash_text};
use suki_physical::{PhysicalPlan, State, StateLayout, WAITING, fingerprint};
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
    streams: Mutex<BTreeMap<(OperatorId, &'static str, &'static str), &'static Stream>>,
}

impl Descriptors {
    pub fn of(plan: &PhysicalPlan, marker: RoutingMarker) -> Self {
        let mut fingerprints = fingerprint::Native::of(plan);
        fingerprints.channels.iter_mut().for_each(|hash| *hash = marker.apply(*hash));
        let fingerprints: &'static _ = Box::leak(Box::new(fingerprints));
        Descriptors {
            names: suki_ir::state::names(&plan.program, &[], suki_calls::identifier),
            layout: StateLayout::of(plan),
            state_lists: OnceLock::new(),
            fingerprints,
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

    #[test]
    fn types_are_named_without_their_modules() {
        assert_eq!(without_modules("(u64, alloc::vec::Vec<my_shop::stock::Item>)"), "(u64, Vec<Item>)");
        assert_eq!(without_modules("u8"), "u8");
    }
}
