//! Public paths for the types of the standard library.
//!
//! `std::any::type_name` prints the path at which a type is defined, which is often private: `core::num::error::ParseIntError`.
//! The standard library exports nearly every type from its top-level module; the exceptions are listed here.

/// Types that need no path.
const PRELUDE: [&str; 5] =
    ["alloc::vec::Vec", "alloc::string::String", "alloc::boxed::Box", "core::option::Option", "core::result::Result"];
/// The collections, which `std::collections` exports. Generated code has hash tables of its own.
const COLLECTIONS: [&str; 5] = ["BTreeMap", "BTreeSet", "VecDeque", "BinaryHeap", "LinkedList"];
/// Defining modules whose types are not exported from the top-level module, with the modules that export them.
const NESTED: [(&str, &str); 10] = [
    ("collections::btree::map", "collections::btree_map"),
    ("collections::btree::set", "collections::btree_set"),
    ("collections::hash::map", "collections::hash_map"),
    ("collections::hash::set", "collections::hash_set"),
    ("collections::vec_deque", "collections::vec_deque"),
    ("collections::binary_heap", "collections::binary_heap"),
    ("collections::linked_list", "collections::linked_list"),
    ("sync::atomic", "sync::atomic"),
    ("sync::mpsc", "sync::mpsc"),
    ("os::fd", "os::fd"),
];

/// Returns a path that generated code can use for a type whose printed path has these segments, the first of which is the crate.
pub(super) fn public_path(segments: &[String]) -> String {
    let [_, modules @ .., name] = segments else { return segments.join("::") };
    let Some(top) = modules.first() else { return format!("std::{name}") };
    let module = modules.join("::");
    match name.as_str() {
        _ if PRELUDE.contains(&segments.join("::").as_str()) => name.clone(),
        "HashMap" | "HashSet" => format!("suki_runtime::hashed::{name}"),
        name if COLLECTIONS.contains(&name) => format!("std::collections::{name}"),
        name => {
            let nested = NESTED.iter().find(|(defining, _)| module.starts_with(defining));
            format!("std::{}::{name}", nested.map_or(top.as_str(), |(_, public)| public))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each path is written as it is expected, so rustc confirms that it is public.
    macro_rules! check {
        ($($path:path $(|$($argument:ty),*|)?;)*) => {$({
            use $path as Named;
            let printed = std::any::type_name::<Named<$($($argument),*)?>>().split('<').next().unwrap_or_default();
            let segments: Vec<String> = printed.split("::").map(str::to_string).collect();
            assert_eq!(public_path(&segments), stringify!($path).replace(' ', ""));
        })*};
    }

    #[test]
    fn printed_paths_become_public_paths() {
        check! {
            std::num::ParseIntError; std::num::ParseFloatError; std::num::TryFromIntError; std::num::Saturating |u8|;
            std::str::Utf8Error; std::str::ParseBoolError; std::string::FromUtf8Error; std::char::ParseCharError;
            std::net::IpAddr; std::net::SocketAddr; std::net::AddrParseError; std::io::ErrorKind; std::ffi::CString;
            std::ops::Bound |u8|; std::ops::ControlFlow |u8|; std::ops::RangeFrom |u8|; std::cmp::Ordering;
            std::array::TryFromSliceError; std::cell::OnceCell |u8|; std::path::PathBuf;
            std::sync::Mutex |u8|; std::sync::atomic::Ordering; std::sync::mpsc::RecvError; std::time::Duration;
            std::collections::BTreeMap |u8, u8|; std::collections::btree_map::IntoIter |u8, u8|;
            std::collections::vec_deque::IntoIter |u8|; std::vec::IntoIter |u8|; std::hash::DefaultHasher;
        }
    }
}
