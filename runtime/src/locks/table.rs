//! Access to the maps and sets of a state, whatever their types are.

use super::encodings::{Encodings, decoded};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::hash::{BuildHasher, Hash};

/// A map or set whose entries are read and written as encodings. A value of `None` means that there is no entry.
pub trait Table {
    /// Appends the value for `key` to `copies`.
    fn copy(&self, key: &[u8], copies: &mut Encodings);

    /// Sets the value for `key`, and appends the old one to `replaced` if that is given.
    fn store(&mut self, key: &[u8], value: Option<&[u8]>, replaced: Option<&mut Encodings>);
}

macro_rules! tables {
    ($([$($parameters:tt)*] $map:ty, $set:ty;)*) => {$(
        impl<$($parameters)*, V: Serialize + DeserializeOwned> Table for $map {
            fn copy(&self, key: &[u8], copies: &mut Encodings) {
                copies.push(self.get(&decoded::<K>(key)));
            }

            fn store(&mut self, key: &[u8], value: Option<&[u8]>, replaced: Option<&mut Encodings>) {
                let old = match value {
                    Some(value) => self.insert(decoded(key), decoded(value)),
                    None => self.remove(&decoded::<K>(key)),
                };
                if let Some(replaced) = replaced {
                    replaced.push(old);
                }
            }
        }

        impl<$($parameters)*> Table for $set {
            fn copy(&self, key: &[u8], copies: &mut Encodings) {
                copies.push(self.contains(&decoded::<K>(key)).then_some(()));
            }

            fn store(&mut self, key: &[u8], value: Option<&[u8]>, replaced: Option<&mut Encodings>) {
                let was_present = match value {
                    Some(_) => !self.insert(decoded(key)),
                    None => self.remove(&decoded::<K>(key)),
                };
                if let Some(replaced) = replaced {
                    replaced.push(was_present.then_some(()));
                }
            }
        }
    )*};
}

tables! {
    [K: Ord + DeserializeOwned] BTreeMap<K, V>, BTreeSet<K>;
    [K: Eq + Hash + DeserializeOwned, S: BuildHasher] HashMap<K, V, S>, HashSet<K, S>;
}
