//! The states of the keys in one shard, for all services.
//!
//! Snapshots have these states with the names of their fields, so they migrate like the state of any operator. Copies
//! for other replicas have a format without names, which cannot decode a tagged enum or a JSON value. There the
//! states are therefore embedded as bytes in the format of snapshots.

use super::arguments::Encoded;
use super::conversion::{split_name, stored_name};
use super::describe::{Descriptor, Returned};
use super::digest::Digest;
use super::migration::{self, Loss};
use super::{Phase, Service, Services, compatibility};
use serde::de::{DeserializeSeed, Error, IgnoredAny, MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::any::Any;
use std::collections::BTreeMap;
use std::fmt;
use std::marker::PhantomData;
use std::ops::Bound;
use suki_runtime::wire::named;

/// The states of one service by key. A key whose state is the default has no entry.
pub(super) trait Table: erased_serde::Serialize {
    fn keys(&self) -> Box<dyn ExactSizeIterator<Item = &String> + '_>;
    /// Returns the keys in order, from `first` on.
    fn keys_from(&self, first: &str) -> Box<dyn Iterator<Item = &String> + '_>;
    /// Encodes the table with names. This avoids the dynamic call that [`erased_serde`] makes for each field.
    fn encode(&self) -> Result<Vec<u8>, String>;
    fn add_to(&self, digest: &mut Digest);
    fn read(&self, key: &str, read: &mut dyn FnMut(&dyn Any) -> Returned) -> Returned;
    fn update(&mut self, key: &str, update: &mut dyn FnMut(&mut dyn Any) -> Returned) -> Returned;
    /// Clones the state of a key.
    fn save(&self, key: &str) -> Box<dyn Any>;
    /// Replaces the state of a key by an encoded one.
    fn restore(&mut self, key: &str, encoded: &[u8]) -> Result<(), String>;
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

pub(super) fn is_default<S: Service>(state: &S) -> bool {
    let default = S::default();
    // `==` alone would take -0.0 for 0.0.
    *state == default && has_same_encoding(state, &default)
}

fn has_same_encoding<S: Service>(one: &S, other: &S) -> bool {
    encode(one) == encode(other)
}

pub(super) fn encode(state: &impl Serialize) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    named::encode(state, &mut bytes).map(|()| bytes)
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

    fn restore(&mut self, key: &str, encoded: &[u8]) -> Result<(), String> {
        self.remove(key);
        let state = named::decode_nested(PhantomData::<S>, encoded, u32::MAX)?;
        if !is_default(&state) {
            self.insert(key.into(), state);
        }
        Ok(())
    }

    fn has(&self, key: &str, saved: &dyn Any) -> bool {
        match (self.get(key), saved.downcast_ref::<Option<S>>()) {
            // A NaN is not equal to itself.
            (Some(own), Some(Some(other))) => own == other || has_same_encoding(own, other),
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
                (Ok(service), Phase::Migration) => found.push((service, migrate(service, version, &mut tables)?)),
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

/// Reads the next table, which another version has written, and reports it to the migration.
fn migrate<'de, M: MapAccess<'de>>(
    service: &'static Descriptor,
    version: u32,
    tables: &mut M,
) -> Result<Box<dyn Table>, M::Error> {
    let Descriptor { name, canonical_key, key: key_type, .. } = service;
    let (table, unknown) = named::count_unknown(|| tables.next_value_seed(TableOf(service, version)));
    let table = table?;
    if let Some(key) = table.keys().find(|key| canonical_key(key).as_ref() != Ok(*key)) {
        return Err(migration::refuse(
            name,
            format!("the key {key:?} of the service `{name}` is no `{}`", key_type.name),
        ));
    }
    compatibility::check_fields(name, unknown, || {
        named::decode_nested(TableOf(service, service.version), &table.encode()?, u32::MAX)
    });
    migration::count(name, table.keys().len());
    Ok(table)
}

/// A seed that reads the table of a service, which was stored in this version.
struct TableOf(&'static Descriptor, u32);

impl<'de> DeserializeSeed<'de> for TableOf {
    type Value = Box<dyn Table>;

    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<Self::Value, D::Error> {
        let TableOf(Descriptor { name, read_table, version, conversions, .. }, stored) = self;
        let from = &mut <dyn erased_serde::Deserializer>::erase(from);
        let table = match conversions.get(&stored) {
            _ if stored == *version => read_table(from),
            Some(convert) => convert(from),
            None => Err(Error::custom(format!(
                "it has version {stored}, not {version}; add `convert({stored} = function)` to `#[suki::service]`"
            ))),
        };
        table.map_err(|error| migration::refuse(name, format!("the state of the service `{name}`: {error}")))
    }
}
