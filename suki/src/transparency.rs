//! Decides which Rust types survive encoding unchanged, by the names that rustc gives them.

use crate::text::{Definition, Marker, Source, Transparent};
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, PoisonError};
use suki_ir::check::transparency::{is_inert, is_known_path};
use suki_runtime::keep::Omission;
use syn::parse::Parser;
use syn::visit::{self, Visit};

/// Transparent types that [`is_known_path`] does not list, if their arguments are transparent.
const PRELUDE: [&str; 8] = [
    "core::option::Option",
    "core::result::Result",
    "alloc::vec::Vec",
    "alloc::boxed::Box",
    "alloc::string::String",
    "std::hash::random::RandomState",
    "suki_runtime_base::ids::ClientId",
    "suki_runtime_base::rejoin::Incarnation",
];
/// Types whose arguments are only markers.
const MARKED: [&str; 3] =
    ["suki_runtime_base::ids::MemberId", "suki_runtime_base::rejoin::change::Change", "core::marker::PhantomData"];
/// The module of the built-in lattices.
const LATTICES: &str = "suki_runtime::lattice::";
/// The crates whose types either encode all that a restart needs, or are hashers.
const TRUSTED_CRATES: [&str; 10] = [
    "core",
    "alloc",
    "std",
    "suki",
    "suki_connectors",
    "suki_runtime",
    "suki_runtime_base",
    "suki_runtime_client",
    "rustc_hash",
    "foldhash",
];

thread_local! {
    static IGNORES_SKIPPED: Cell<bool> = const { Cell::new(false) };
}

/// Returns whether the `PartialEq` of a `#[suki::data]` must ignore the fields that serde skips.
#[inline]
pub fn ignores_skipped_fields() -> bool {
    IGNORES_SKIPPED.get()
}

/// Compares two values without the fields that serde skips, in all their parts with `#[suki::data]`.
#[inline]
pub(crate) fn is_stored_alike<T: PartialEq>(one: &T, other: &T) -> bool {
    /// Restores the flag, also after a panic.
    struct Restore(bool);
    impl Drop for Restore {
        #[inline]
        fn drop(&mut self) {
            IGNORES_SKIPPED.set(self.0);
        }
    }
    let _restore = Restore(IGNORES_SKIPPED.replace(true));
    one == other
}

/// Returns whether the author declares the type at `path` transparent.
pub(crate) fn is_declared(path: &str) -> bool {
    inventory::iter::<Transparent>.into_iter().any(|declared| (declared.0)().split('<').next() == Some(path))
}

/// Returns whether an attribute of the type may change its values in transit.
pub(crate) fn may_lose(definition: &Definition) -> bool {
    !syn::Attribute::parse_outer.parse_str(definition.attributes).is_ok_and(|all| all.iter().all(is_inert))
}

/// Returns whether the encoding of a `T` is known to determine its value.
pub(crate) fn is_transparent<T>() -> bool {
    search(std::any::type_name::<T>(), false)
}

/// Returns whether a `T` is also transparent in an encoding with names, where renamed fields may collide or be read differently.
pub(crate) fn is_transparent_with_names<T>() -> bool {
    search(std::any::type_name::<T>(), true)
}

/// Keeps its answers, because a search parses type definitions and a simulation builds each node thousands of times.
fn search(name: &'static str, has_names: bool) -> bool {
    static ANSWERS: Mutex<BTreeMap<(&str, bool), bool>> = Mutex::new(BTreeMap::new());
    *ANSWERS
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .entry((name, has_names))
        .or_insert_with(|| Search::run(name, has_names).is_transparent)
}

/// Returns the part of the type with this name that a snapshot omits, or else one that it may omit.
pub(crate) fn omission(name: &str) -> Option<Omission> {
    let mut paths = Search::run(name, false).seen;
    // Locations occur as type arguments, and have no value to lose.
    paths.retain(|path| inventory::iter::<Marker>.into_iter().all(|marker| (marker.0)() != path));
    let source = |path: &String| inventory::iter::<Source>.into_iter().find(|source| (source.path)() == path);
    let skipped = |source: &Source| suki_physical::skipped_member(&syn::parse_str(source.text).ok()?);
    let is_trusted = |path: &String| path.split("::").next().is_some_and(|root| TRUSTED_CRATES.contains(&root));
    let unknown = paths.iter().find(|path| source(path).is_none() && !is_trusted(path));
    paths.iter().filter_map(source).find_map(skipped).map(Omission::Skipped).or(unknown.cloned().map(Omission::Unknown))
}

/// Searches a type and its fields for a part that may not survive encoding.
struct Search {
    /// The paths of the parts that are neither standard nor declared transparent.
    seen: BTreeSet<String>,
    has_names: bool,
    is_transparent: bool,
}

impl Search {
    fn run(name: &str, has_names: bool) -> Self {
        let mut search = Search { seen: BTreeSet::new(), has_names, is_transparent: true };
        search.name(name);
        search
    }

    fn name(&mut self, name: &str) {
        match syn::parse_str::<syn::Type>(name) {
            Ok(ty) => self.visit_type(&ty),
            Err(_) => self.is_transparent = false,
        }
    }

    fn definition(&mut self, path: &str) {
        let all: Vec<_> = inventory::iter::<Definition>.into_iter().filter(|one| (one.path)() == path).collect();
        self.is_transparent &= !all.is_empty();
        for definition in all {
            // A definition does not list the fields that depend on its parameters.
            let is_generic = syn::parse_str::<syn::DeriveInput>(definition.text)
                .map_or(true, |item| !item.generics.params.is_empty());
            let mut words = definition.attributes.split(|sign: char| !sign.is_alphanumeric() && sign != '_');
            let renames =
                self.has_names && words.any(|word| ["rename", "alias", "serialize", "deserialize"].contains(&word));
            self.is_transparent &= !may_lose(definition) && !is_generic && !renames;
            (definition.fields)().into_iter().for_each(|field| self.name(field));
        }
    }
}

impl Visit<'_> for Search {
    fn visit_path(&mut self, path: &syn::Path) {
        let name = path.segments.iter().map(|segment| segment.ident.to_string()).collect::<Vec<_>>().join("::");
        if MARKED.contains(&name.as_str()) {
            return;
        }
        let is_primitive = path.segments.len() == 1;
        let is_standard = PRELUDE.contains(&name.as_str()) || name.starts_with(LATTICES) || is_known_path(&name);
        if !is_primitive && !is_standard && !is_declared(&name) && self.seen.insert(name.clone()) {
            self.definition(&name);
        }
        visit::visit_path(self, path);
    }
}

#[cfg(test)]
mod tests {
    use super::{Omission, is_transparent, omission};
    use crate::lattice::{Max, SetUnion};
    use crate::{ClientId, MemberId};
    use serde::{Deserialize, Serialize};
    use std::collections::{BTreeMap, HashMap, VecDeque};

    #[crate::data]
    enum Plain {
        Empty,
        Open(Vec<Plain>, ClientId),
    }
    #[crate::data]
    struct Lossy {
        #[serde(skip)]
        hits: u64,
    }
    #[crate::data]
    struct Outer(Option<Lossy>);
    #[crate::data]
    struct Generic<T>((T, Lossy));
    #[derive(Serialize, Deserialize)]
    struct Foreign(u8);
    #[derive(Serialize, Deserialize)]
    struct Declared(u8);
    crate::transparent!(Declared);

    #[test]
    fn standard_derived_and_declared_types_are_transparent() {
        assert!(is_transparent::<(bool, [f64; 2], Option<Box<String>>, Result<u8, ()>)>());
        assert!(is_transparent::<(HashMap<u8, VecDeque<u8>>, BTreeMap<MemberId<Foreign>, Max<u8>>, SetUnion<u8>)>());
        assert!(is_transparent::<(Plain, Declared)>());
    }

    #[test]
    fn a_skipped_field_is_named_before_a_type_with_unknown_attributes() {
        use std::any::type_name;
        assert_eq!(omission(type_name::<(Foreign, Vec<Outer>)>()), Some(Omission::Skipped("Lossy::hits".into())));
        // The types of this crate are trusted, so the unknown one needs a path in another crate.
        let unknown = type_name::<Max<Foreign>>().replace(type_name::<Foreign>(), "shop::Cart");
        assert_eq!(omission(&unknown), Some(Omission::Unknown("shop::Cart".into())));
        assert_eq!(omission(type_name::<(Plain, Declared, suki_runtime::hashed::HashMap<u8, u8>)>()), None);
        assert_eq!(omission("suki_connectors::table::CsvConnector"), None);
    }

    #[test]
    fn a_lossy_or_unknown_part_is_found_at_any_depth() {
        assert!(!is_transparent::<Vec<Outer>>());
        assert!(!is_transparent::<Generic<u8>>());
        assert!(!is_transparent::<Max<Foreign>>());
        // Its order is fixed, and depends on its capacity.
        assert!(!is_transparent::<suki_runtime::hashed::HashMap<u8, u8>>());
    }
}
