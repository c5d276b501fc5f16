//! The identity of a state, and hashes of what it is computed from.
//!
//! Each process lists the states of its fault domains, so all processes of a domain find the same [pairs](super::pairing). The list is
//! also a section of each snapshot.

use super::sections::Saved;
use super::{KeepError, SectionHeader};
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};

/// The name of the section with the list, as JSON.
pub(super) const SECTION: &str = "the states of the source, version 1";

/// One state of a program.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct State {
    /// The name of its sections, which expansions may have generated.
    pub name: String,
    pub location: String,
    pub op: String,
    /// The hash of its nearest operators, which is also in its headers.
    pub meaning: u64,
    /// `None` for a state that is known only by its headers.
    pub hashes: Option<Hashes>,
    /// The hash of all operators behind it.
    pub readers: Option<u64>,
    /// Whether it is a join or quorum that frees its completed keys.
    pub frees: bool,
    /// `None` in the data of 0.1.7 and earlier, and for a section that holds no state of the source.
    pub identity: Option<Identity>,
    /// Whether it belongs to the plan of an earlier release, which has been built again.
    pub is_rebuilt: bool,
    /// Whether it is stored with the hashes of its source, which no change of plan or release affects.
    #[serde(skip)]
    pub has_source_hashes: bool,
    /// The hash of the number and the key of the shards, for each input that has shards. It is equal for all states of a program.
    pub shards: BTreeMap<String, u64>,
    /// The way from a key to its shard. It is `None` without shards, and in the data of 0.1.7.
    pub shard_function: Option<ShardFunction>,
    /// Its differences from the state of the source, which no durable plan has.
    #[serde(flatten)]
    pub inexact: super::old_data::inexact::Marks,
    /// The name of the sections with its entries, if there are any.
    #[serde(skip)]
    pub section: Option<String>,
    /// The number of saved entries.
    #[serde(skip)]
    pub entries: u64,
}

/// The function that maps a key to its shard.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq)]
pub(super) struct ShardFunction {
    /// It is 1 for remainders, as in release 0.1.7.
    pub version: u32,
    /// The hash of the function, the fields of the key and the number of shards.
    pub layout: u64,
}

/// The description of a state in terms of the program as it was written. `suki_physical` computes it, and explains its fields.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Identity {
    pub statement: Vec<String>,
    pub op: String,
    pub among: Option<(u64, usize, usize)>,
    pub label: String,
    pub content: u64,
    pub meanings: BTreeMap<String, BTreeSet<u64>>,
    pub roles: Roles,
    pub ports: BTreeSet<String>,
    pub votes: u32,
    pub types: u64,
    pub is_library: bool,
    pub is_plan: bool,
    pub has_unlisted_code: bool,
}

/// The roles of the streams that lead to a state. Those that one version requires must be present in the next.
#[derive(Clone, Debug, Default, Deserialize, PartialEq)]
pub(super) struct Roles {
    pub present: BTreeSet<u64>,
    pub required: BTreeSet<u64>,
}

#[derive(Clone, Copy, Debug, Deserialize, PartialEq)]
pub(super) struct Hashes {
    /// The operator with its closures.
    pub own: u64,
    /// All operators before it, with their closures.
    pub inputs: u64,
}

impl State {
    /// Reads a list.
    pub fn parse(list: &str) -> Result<Vec<Self>, KeepError> {
        serde_json::from_str(list).map_err(|error| KeepError::new(format!("`{SECTION}`: {error}")))
    }

    /// Reads the lists that `files` have in the section with this `name`. Returns `None` if no file has that section.
    pub fn saved(files: &mut [Saved], name: &str) -> Result<Option<Vec<Self>>, KeepError> {
        let mut all: Option<Vec<Self>> = None;
        for file in files.iter_mut().filter(|file| file.find(|title| title.name == name).is_some()) {
            all.get_or_insert_default().extend(Self::parse(&file.value::<String>(name)?)?);
        }
        Ok(all)
    }

    /// Describes the state of each of the `sections` once, with the details that `listed` has. Each section has its number of entries.
    pub fn of_sections<'a>(sections: impl Iterator<Item = (&'a SectionHeader, u64)>, listed: &[Self]) -> Vec<Self> {
        let mut all: Vec<Self> = Vec::new();
        for (title, entries) in sections.filter(|(title, _)| title.is_stream()) {
            if let Some(known) = all.iter_mut().find(|it| it.is_stored_in(title)) {
                known.entries += entries;
                continue;
            }
            let SectionHeader { name, location, op, meaning, .. } = title.clone();
            let state = Self { section: Some(name.clone()), name, location, op, meaning, entries, ..Self::default() };
            let found = listed.iter().find(|it| it.name == state.name && it.has_kind_of(&state) && it.has_operator());
            all.push(found.map_or(state.clone(), |it| Self { section: state.section, entries, ..it.clone() }));
        }
        all
    }

    /// Returns whether the section with this `title` has entries of the state.
    pub fn is_stored_in(&self, title: &SectionHeader) -> bool {
        self.section.as_ref() == Some(&title.name) && self.location == title.location && self.op == title.op
    }

    /// Returns whether both have the same operator and fault domain, as a state and its successor must.
    pub fn has_kind_of(&self, other: &Self) -> bool {
        self.location == other.location && self.op == other.op
    }

    /// Returns whether both apply the same operators to the same sources.
    pub fn has_content_of(&self, other: &Self) -> bool {
        self.identities(other).is_some_and(|(own, other)| own.content == other.content)
            || self.hashes.zip(other.hashes).map_or(self.meaning == other.meaning, |(own, other)| own == other)
    }

    /// Returns whether both are known to have the same operators behind them.
    pub fn has_readers_of(&self, other: &Self) -> bool {
        self.readers.is_some() && self.readers == other.readers
    }

    /// Returns whether both are known to have the same `hash`.
    pub fn shares(&self, other: &Self, hash: fn(Hashes) -> u64) -> bool {
        self.hashes.zip(other.hashes).is_some_and(|(own, other)| hash(own) == hash(other))
    }

    /// Returns the identities of both, if both have one.
    pub fn identities<'a>(&'a self, other: &'a Self) -> Option<(&'a Identity, &'a Identity)> {
        self.identity.as_ref().zip(other.identity.as_ref())
    }

    /// Returns its name in reports and flags.
    pub fn label(&self) -> &str {
        self.identity.as_ref().map_or(&self.name, |it| &it.label)
    }

    /// Returns its location and the name of its sections with its label, if it has an identity.
    pub fn labeled(&self) -> Option<([String; 2], String)> {
        Some(([self.location.clone(), self.section.clone()?], self.identity.as_ref()?.label.clone()))
    }
}

/// Returns whether the states in a snapshot have other keys or types than those in the `list` of the same plan.
///
/// The plan of a program in Rust does not show the functions that its closures call.
pub(crate) fn has_other_meanings(file: Saved, list: &str) -> Result<bool, KeepError> {
    let listed = State::parse(list)?;
    let differs = |old: &State| {
        let namesakes = listed.iter().filter(|new| new.name == old.name).filter_map(|new| old.identities(new));
        namesakes
            .into_iter()
            .any(|(old, new)| old.meanings != new.meanings || old.roles != new.roles || old.types != new.types)
    };
    Ok(State::saved(&mut [file], SECTION)?.unwrap_or_default().iter().any(differs))
}
