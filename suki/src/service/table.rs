//! The states of the keys in one shard, for all services.
//!
//! Snapshots have these states with the names of their fields, so they migrate like the state of any operator. Copies
//! for other replicas have a format without names, which cannot decode a tagged enum or a JSON value. There the
//! states are therefore embedded as bytes in the format of snapshots.

use super::arguments::Encoded;
use super::conversion::{Conversion, split_name, stored_name};
use super::describe::{Descriptor, Returned};
use super::digest::Digest;
use super::migration::{self, Loss};
use super::round_trip::{self, encode, is_default, is_same};
use super::{Phase, Service, Services};
use serde::de::{DeserializeSeed, Error, IgnoredAny, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::any::Any;
use std::collections::BTreeMap;
use std::fmt;
use std::ops::Bound;
use suki_runtime::poison::keyed::SavedState;
use suki_runtime::wire::named::{self, SAVE_UNREADABLE};

/// The states of one service by key. A key whose state is the default has no entry.
pub(super) trait Table: erased_serde::Serialize {
    fn keys(&self) -> Box<dyn ExactSizeIterator<Item = &String> + '_>;
    /// Returns the keys in order, from `first` on.
    fn keys_from(&self, first: &str) -> Box<dyn Iterator<Item = &String> + '_>;
    /// Encodes the table with names. This avoids the dynamic call that [`erased_serde`] makes for each field.
    fn encode(&self) -> Result<Vec<u8>, String>;
    /// Encodes the state of a key.
    fn encode_key(&self, key: &str) -> Result<Vec<u8>, String>;
    fn add_to(&self, digest: &mut Digest);
    fn read(&self, key: &str, read: &mut dyn FnMut(&dyn Any) -> Returned) -> Returned;
    fn update(&mut self, key: &str, update: &mut dyn FnMut(&mut dyn Any) -> Returned) -> Returned;
    /// Clones the state of a key.
    fn save(&self, key: &str) -> Box<dyn Any>;
    /// Replaces the state of a key by a saved one.
    fn restore(&mut self, key: &str, saved: SavedState) -> Result<(), String>;
    /// Checks that all states survive their encoding.
    fn check(&self) -> Result<(), String>;
    /// Compares the state of a key with a result of [`save`](Self::save).
    fn has(&self, key: &str, saved: &dyn Any) -> bool;
}
erased_serde::serialize_trait_object!(Table);

pub(super) type ReadTable = fn(&mut dyn erased_serde::Deserializer<'_>) -> erased_serde::Result<Box<dyn Table>>;

pub(super) fn new<S: Service>() -> Box<dyn Table> {
    Box::new(BTreeMap::<String, S>::new())
}

pub(super) fn read<S: Service>(from: &mut dyn erased_serde::Deserializer<'_>) -> erased_serde::Result<Box<dyn Table>> {
    Ok(Box::new(erased_serde::deserialize::<BTreeMap<String, S>>(from)?))
}

impl<S: Service> Table for BTreeMap<String, S> {
    fn keys(&self) -> Box<dyn ExactSizeIterator<Item = &String> + '_> {
        Box::new(BTreeMap::keys(self))
    }

    fn keys_from(&self, first: &str) -> Box<dyn Iterator<Item = &String> + '_> {
        Box::new(self.range::<str, _>((Bound::Included(first), Bound::Unbounded)).map(|(key, _)| key))
    }

    fn encode(&self) -> Result<Vec<u8>, String> {
        encode(self)
    }

    fn encode_key(&self, key: &str) -> Result<Vec<u8>, String> {
        encode(self.get(key).unwrap_or(&S::default()))
    }

    fn add_to(&self, digest: &mut Digest) {
        digest.add(self);
    }

    fn read(&self, key: &str, read: &mut dyn FnMut(&dyn Any) -> Returned) -> Returned {
        match self.get(key) {
            Some(state) => read(state),
            None => read(&S::default()),
        }
    }

    fn update(&mut self, key: &str, update: &mut dyn FnMut(&mut dyn Any) -> Returned) -> Returned {
        let Some(state) = self.get_mut(key) else {
            let mut state = S::default();
            let result = update(&mut state);
            if !is_default(&state) {
                self.insert(key.into(), state);
            }
            return result;
        };
        let result = update(state);
        if is_default(state) {
            self.remove(key);
        }
        result
    }

    fn save(&self, key: &str) -> Box<dyn Any> {
        Box::new(self.get(key).cloned())
    }

    fn restore(&mut self, key: &str, SavedState { encoded, clone }: SavedState) -> Result<(), String> {
        self.remove(key);
        let state = match clone.and_then(|clone| clone.downcast::<S>().ok()) {
            // The failed call has changed a clone that shares an `Rc<RefCell<_>>`.
            Some(clone) if encode(&clone).is_ok_and(|now| now != encoded) => {
                round_trip::decode(&encoded).unwrap_or(*clone)
            }
            Some(clone) => *clone,
            None => round_trip::decode(&encoded)?,
        };
        if !is_default(&state) {
            self.insert(key.into(), state);
        }
        Ok(())
    }

    fn check(&self) -> Result<(), String> {
        let mut failed = self.iter().filter_map(|(key, state)| Some((key, round_trip::check(state).err()?)));
        let Some((key, why)) = failed.next() else { return Ok(()) };
        let (name, count) = (S::descriptor().name, 1 + failed.count());
        Err(format!(
            "cannot save the key {key:?} of `{name}` ({count} in its shard): {why}. Overwrite the key, or fix the type and run \
             `upgrade` with {SAVE_UNREADABLE}=1"
        ))
    }

    fn has(&self, key: &str, saved: &dyn Any) -> bool {
        match (self.get(key), saved.downcast_ref::<Option<S>>()) {
            (Some(own), Some(Some(other))) => is_same(own, other),
            (own, other) => own.is_none() && matches!(other, Some(None)),
        }
    }
}

/// The tables of all services. They are serialized as a map by the names of services, without the empty ones.
#[derive(Default)]
pub(super) struct Tables(Vec<(&'static Descriptor, Box<dyn Table>)>);

impl Tables {
    /// Returns the tables that have keys, by their stored names.
    fn used(&self) -> BTreeMap<String, &dyn Table> {
        let used = self.0.iter().filter(|(_, table)| table.keys().next().is_some());
        used.map(|(service, table)| (stored_name(service.name, service.version), &**table)).collect()
    }

    /// Counts the keys of all services.
    pub fn keys(&self) -> usize {
        self.0.iter().map(|(_, table)| table.keys().len()).sum()
    }

    /// Hashes the states of all keys.
    pub fn digest(&self) -> Digest {
        let mut digest = Digest::default();
        for (name, table) in self.used() {
            digest.add(&name);
            table.add_to(&mut digest);
        }
        digest
    }

    pub fn get(&self, service: &Descriptor) -> Option<&dyn Table> {
        self.0.iter().find(|(owner, _)| std::ptr::eq(*owner, service)).map(|(_, table)| &**table)
    }

    pub fn get_or_insert(&mut self, service: &'static Descriptor) -> &mut dyn Table {
        let at = self.0.iter().position(|(owner, _)| std::ptr::eq(*owner, service)).unwrap_or(self.0.len());
        if at == self.0.len() {
            self.0.push((service, (service.new_table)()));
        }
        &mut *self.0[at].1
    }
}

impl Serialize for Tables {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        if !named::may_save_unreadable() {
            let mut unproven = self.0.iter().filter(|(service, _)| !service.is_transparent);
            unproven.try_for_each(|(_, table)| table.check()).map_err(serde::ser::Error::custom)?;
        }
        let used = self.used();
        match Services::phase() {
            Phase::Turn => {
                let encoded = used.iter().map(|(name, table)| Ok((name, Encoded(table.encode()?))));
                encoded.collect::<Result<Vec<_>, String>>().map_err(serde::ser::Error::custom)?.serialize(to)
            }
            Phase::Snapshot | Phase::Migration => used.serialize(to),
        }
    }
}

impl<'de> Deserialize<'de> for Tables {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        named::checks_itself();
        match Services::phase() {
            Phase::Turn => {
                let decode = |(name, bytes): (String, Encoded)| -> Result<_, D::Error> {
                    let (name, version) = split_name(&name);
                    let service = stored_service::<D::Error>(name)?;
                    let table = named::decode_nested(TableOf(service, version), &bytes.0, u32::MAX);
                    Ok((service, table.map_err(D::Error::custom)?))
                };
                Vec::deserialize(from)?.into_iter().map(decode).collect::<Result<_, _>>().map(Tables)
            }
            Phase::Snapshot | Phase::Migration => ByName.deserialize(from),
        }
    }
}

/// A seed that reads the map of all tables.
struct ByName;

impl<'de> DeserializeSeed<'de> for ByName {
    type Value = Tables;

    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<Tables, D::Error> {
        from.deserialize_map(self)
    }
}

impl<'de> Visitor<'de> for ByName {
    type Value = Tables;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the states of services by name")
    }

    fn visit_map<M: MapAccess<'de>>(self, mut tables: M) -> Result<Tables, M::Error> {
        let mut found = Vec::new();
        while let Some(name) = tables.next_key::<String>()? {
            let (name, version) = split_name(&name);
            match (stored_service::<M::Error>(name), Services::phase()) {
                (Ok(service), _) => found.push((service, tables.next_value_seed(TableOf(service, version))?)),
                (Err(_), Phase::Migration) => {
                    Loss::Service
                        .record(name.into(), tables.next_value::<BTreeMap<String, IgnoredAny>>()?.len() as u64);
                }
                (Err(error), _) => return Err(error),
            }
        }
        Ok(Tables(found))
    }
}

/// Finds the service whose state is stored under `name`.
fn stored_service<E: Error>(name: &str) -> Result<&'static Descriptor, E> {
    Services::current()
        .get(name.as_bytes())
        .ok_or_else(|| E::custom(format!("this version lacks the service `{name}`")))
}

/// A seed that reads the table of a service, which was stored in this version.
struct TableOf(&'static Descriptor, u32);

impl<'de> DeserializeSeed<'de> for TableOf {
    type Value = Box<dyn Table>;

    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<Self::Value, D::Error> {
        let TableOf(service, stored) = self;
        if stored != service.version || Services::phase() == Phase::Migration {
            return from.deserialize_map(self);
        }
        (service.read_table)(&mut <dyn erased_serde::Deserializer>::erase(from))
            .map_err(|error| Error::custom(format!("the state of the service `{}`: {error}", service.name)))
    }
}

/// Reads the table of another executable key by key, so that a migration learns of all keys that do not fit.
impl<'de> Visitor<'de> for TableOf {
    type Value = Box<dyn Table>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the states of a service by key")
    }

    fn visit_map<M: MapAccess<'de>>(self, mut states: M) -> Result<Self::Value, M::Error> {
        let TableOf(service @ Descriptor { name, version, .. }, stored) = self;
        let missing: Conversion = Box::new(move |_, _, _| {
            Err(vec![format!(
                "it has version {stored}, not {version}; add `convert({stored} = function)` to `#[suki::service]`"
            )])
        });
        let (convert, mut table) = (service.conversions.get(&stored).unwrap_or(&missing), (service.new_table)());
        while let Some(key) = states.next_key::<String>()? {
            let read = states.next_value_seed(named::Raw(|state: &[u8]| convert(&key, state, &mut *table)))?;
            for why in read.err().into_iter().flatten().chain(service.check_key(&key).err()) {
                migration::refuse::<M::Error>(name, &key, why)?;
            }
        }
        migration::count(name, table.keys().len());
        Ok(table)
    }
}
