//! Comparison of the replicas in the snapshots of a program of services.

use super::Snapshot;
use crate::idempotency::hash;
use crate::stored::service_log::{REPLICAS, each_shard};
use crate::wire::named;
use serde::de::{Error, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use std::collections::BTreeMap;
use std::fmt;
use std::marker::PhantomData;

#[derive(Deserialize)]
struct Replica {
    store: Store,
}

#[derive(Deserialize)]
struct Store {
    state: Shard,
}

#[derive(Deserialize)]
struct Shard {
    /// The number of calls so far.
    position: u64,
    /// By service and key.
    services: BTreeMap<String, BTreeMap<String, Digest>>,
    now_ms: u64,
    agenda: Agenda,
}

#[derive(Deserialize)]
struct Agenda {
    /// By due time and number.
    timers: BTreeMap<(u64, u64), Timer>,
}

#[derive(Deserialize)]
struct Timer {
    #[serde(deserialize_with = "hash_call")]
    call: u64,
}

fn hash_call<'de, D: Deserializer<'de>>(from: D) -> Result<u64, D::Error> {
    from.deserialize_any(CallHashing)
}

/// Hashes a `MethodCall` of the crate `suki`. It decodes the arguments, because they may contain hash tables.
struct CallHashing;

impl Visitor<'_> for CallHashing {
    type Value = u64;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an encoded call")
    }

    fn visit_bytes<E: Error>(self, call: &[u8]) -> Result<u64, E> {
        let &[service, method, low, high, ..] = call else { return Ok(0) };
        let length = 4 + usize::from(service) + usize::from(method) + usize::from(u16::from_le_bytes([low, high]));
        let (target, arguments) = call.split_at(length.min(call.len()));
        Ok(hash(named::decode(PhantomData::<Digest>, arguments).map_or(0, |digest| digest.0), target))
    }
}

impl Shard {
    /// Returns whether the future timers differ. At one position, a chore can still add a due timer, or move all with the time.
    fn has_other_timers(&self, other: &Shard) -> bool {
        self.now_ms == other.now_ms && self.future_timers().ne(other.future_timers())
    }

    fn future_timers(&self) -> impl Iterator<Item = (u64, u64)> {
        self.agenda.timers.range((self.now_ms, u64::MAX)..).map(|((due_ms, _), timer)| (*due_ms, timer.call))
    }

    /// Returns a service and a key whose state is not the same in `other`.
    fn first_difference(&self, other: &Shard) -> Option<(&String, &String)> {
        self.services.iter().find_map(|(service, keys)| {
            let theirs = other.services.get(service);
            let (key, _) = keys.iter().find(|(key, own)| theirs.and_then(|keys| keys.get(*key)) != Some(own))?;
            Some((service, key))
        })
    }
}

/// Describes each pair of replicas that have applied the same calls to a shard, and have different states or timers.
///
/// # Errors
/// Fails if a snapshot cannot be read.
pub fn compare_replicas(snapshots: &mut [Snapshot]) -> Result<Vec<String>, crate::ServeError> {
    // By shard and position: each distinct state, with the first process that has it.
    let mut seen: BTreeMap<(u32, u64), Vec<(String, Shard)>> = BTreeMap::new();
    let mut differences = Vec::new();
    for snapshot in snapshots {
        if !snapshot
            .streams()
            .iter()
            .any(|(_, it)| it.name == REPLICAS && it.entry.contains("ServiceCommand, Shard, Applied"))
        {
            continue;
        }
        let process = snapshot.process().to_string();
        let read = each_shard(&mut snapshot.file, REPLICAS, |number, Replica { store: Store { state } }| {
            let (others, before) = (seen.entry((number, state.position)).or_default(), differences.len());
            for (other, theirs) in &*others {
                if let Some((service, key)) = state.first_difference(theirs).or_else(|| theirs.first_difference(&state))
                {
                    differences.push(format!("{other} and {process} differ at the key {key:?} of `{service}`"));
                } else if state.has_other_timers(theirs) {
                    differences.push(format!("{other} and {process} differ in the timers of shard {number}"));
                }
            }
            if differences.len() - before == others.len() {
                others.push((process.clone(), state));
            }
        });
        read.map_err(|error| super::refused(&snapshot.path, error.into()))?;
    }
    Ok(differences)
}

/// The hash of a stored value. It ignores the order in maps and lists, because a snapshot does not show which of them are hash tables.
#[derive(Debug, PartialEq)]
struct Digest(u64);

impl<'de> Deserialize<'de> for Digest {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        from.deserialize_any(Hashing).map(Digest)
    }
}

struct Hashing;

macro_rules! numbers {
    ($($method:ident($type:ty))*) => {
        $(fn $method<E: Error>(self, value: $type) -> Result<u64, E> { self.visit_bytes(&value.to_le_bytes()) })*
    };
}

impl<'de> Visitor<'de> for Hashing {
    type Value = u64;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any value")
    }

    numbers! { visit_i64(i64) visit_u64(u64) visit_i128(i128) visit_u128(u128) visit_f64(f64) }

    fn visit_bool<E: Error>(self, value: bool) -> Result<u64, E> {
        self.visit_bytes(&[value.into()])
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<u64, E> {
        self.visit_bytes(text.as_bytes())
    }

    fn visit_bytes<E: Error>(self, bytes: &[u8]) -> Result<u64, E> {
        Ok(hash(0, bytes))
    }

    fn visit_unit<E: Error>(self) -> Result<u64, E> {
        Ok(hash(1, &[]))
    }

    fn visit_some<D: Deserializer<'de>>(self, from: D) -> Result<u64, D::Error> {
        Ok(hash(from.deserialize_any(self)?, b"some"))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<u64, A::Error> {
        let mut sum = 0_u64;
        while let Some(Digest(element)) = list.next_element()? {
            sum = sum.wrapping_add(element);
        }
        Ok(hash(sum, b"list"))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<u64, A::Error> {
        let mut sum = 0_u64;
        while let Some((Digest(key), Digest(value))) = map.next_entry()? {
            sum = sum.wrapping_add(hash(key, &value.to_le_bytes()));
        }
        Ok(hash(sum, b"map"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_digest_ignores_only_order() {
        let of = |json| serde_json::from_str::<Digest>(json).expect("it is valid");
        let plain = of(r#"{"a":[1,2],"b":null}"#);
        assert_eq!(plain, of(r#"{"b":null,"a":[2,1]}"#));
        let others = [r#"{"b":[1,2],"a":null}"#, r#"{"a":[0,3],"b":null}"#, r#"{"a":[1,2],"b":[]}"#];
        assert!(!others.map(of).contains(&plain));
    }

    #[test]
    fn only_the_future_timers_of_shards_with_one_time_are_compared() {
        let shard = |now_ms: u64, [first, second]: [u8; 2]| {
            let stored = [&b"\x81\xa4call\xc4\x0a\x01\x01\x01\x00Smk\x92"[..], &[first, second]].concat();
            let timer = named::decode(PhantomData::<Timer>, &stored).expect("it is valid");
            let agenda = Agenda { timers: BTreeMap::from([((10, 1), timer)]) };
            Shard { position: 1, services: BTreeMap::new(), now_ms, agenda }
        };
        assert!(shard(9, [1, 2]).has_other_timers(&shard(9, [1, 3])));
        assert!(!shard(9, [1, 2]).has_other_timers(&shard(9, [2, 1])));
        assert!(!shard(9, [1, 2]).has_other_timers(&shard(10, [1, 2])));
        assert!(!shard(10, [1, 2]).has_other_timers(&shard(10, [1, 3])));
    }
}
