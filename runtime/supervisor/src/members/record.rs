//! The lasting record of the occupied slots.

use super::Cluster;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use suki_runtime_base::rejoin::{Identity, Wanted};

/// The members of all `#[rejoin]` clusters of a service.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberRecord {
    /// The version of [`Wanted`].
    pub version: u64,
    /// The highest generation with which a member was created.
    #[serde(default)]
    pub(super) generation: u64,
    /// By the name of the location. Colocated locations have equal entries.
    clusters: BTreeMap<String, Entry>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Entry {
    founders: u32,
    slots: BTreeMap<u32, Slot>,
}

/// The member in one slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Slot {
    /// The ID of its storage; none without a disk.
    pub id: Option<u64>,
    /// Its progress in a change.
    pub phase: Phase,
    /// The identity with which it has yet to be created.
    ///
    /// It is cleared before the member first starts. An ID is therefore never given to empty folders once it has been used.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pending: Option<Identity>,
    /// Whether the version has risen because it is lost or failing, and it has not been ready since.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_down: bool,
}

/// The progress of a member in a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Phase {
    /// It is a replacement, and the version rises once its peers have met it. Earlier, they could complete it with the predecessor.
    Starting,
    /// The version that includes it is not complete.
    Joining,
    /// No change concerns it.
    Active,
    /// It is not wanted any more, and runs until the version is complete.
    Retiring,
}

impl Slot {
    /// Returns a member that has yet to be created.
    fn new(cluster: &Cluster, identity: Identity, phase: Phase) -> Slot {
        Slot { id: cluster.has_disk.then_some(identity.incarnation.id), phase, pending: Some(identity), is_down: false }
    }

    pub(super) fn active(id: Option<u64>) -> Slot {
        Slot { id, phase: Phase::Active, pending: None, is_down: false }
    }
}

impl MemberRecord {
    /// Returns the occupied slots of a cluster. Without `#[rejoin]`, these are all.
    pub fn slots(&self, cluster: &Cluster) -> BTreeMap<u32, Slot> {
        match cluster.names.iter().find_map(|name| self.clusters.get(name)) {
            Some(entry) => entry.slots.clone(),
            None => (0..cluster.founders.unwrap_or(cluster.slots)).map(|slot| (slot, Slot::active(None))).collect(),
        }
    }

    /// Returns the member in a slot of a `#[rejoin]` location.
    pub fn slot(&self, location: &str, slot: u32) -> Option<Slot> {
        self.clusters.get(location)?.slots.get(&slot).copied()
    }

    /// Returns a member that has yet to be created. Its generation exceeds all earlier ones even if the clock was set back, because
    /// peers refuse a member with a lower generation than its predecessor's.
    pub(super) fn successor(&self, cluster: &Cluster, mut identity: Identity, phase: Phase) -> Slot {
        let lowest = self.generation.saturating_add(Identity::GENERATIONS_PER_MEMBER);
        identity.incarnation.generation = identity.incarnation.generation.max(lowest);
        Slot::new(cluster, identity, phase)
    }

    /// Replaces the occupied slots of a `#[rejoin]` cluster.
    pub(super) fn set(&mut self, cluster: &Cluster, slots: BTreeMap<u32, Slot>) {
        let Some(founders) = cluster.founders else { return };
        let created = slots.values().filter_map(|slot| Some(slot.pending?.incarnation.generation));
        self.generation = created.fold(self.generation, u64::max);
        let entry = Entry { founders, slots };
        self.clusters.extend(cluster.names.iter().map(|name| (name.clone(), entry.clone())));
    }

    /// Returns the occupied slots of all `#[rejoin]` clusters.
    pub(super) fn all_slots(&mut self) -> impl Iterator<Item = &mut Slot> {
        self.clusters.values_mut().flat_map(|entry| entry.slots.values_mut())
    }

    /// Returns the file that processes read.
    pub fn wanted(&self) -> Wanted {
        let wanted = |entry: &Entry| {
            entry.slots.iter().filter(|(_, it)| it.phase != Phase::Retiring).map(|(slot, _)| *slot).collect()
        };
        let clusters = self.clusters.iter().map(|(name, entry)| (name.clone(), wanted(entry))).collect();
        Wanted { version: self.version, clusters }
    }

    /// Returns whether a change is in progress.
    pub fn is_changing(&self) -> bool {
        let mut slots = self.clusters.values().flat_map(|entry| entry.slots.values());
        slots.any(|slot| slot.phase != Phase::Active || slot.pending.is_some())
    }

    /// Returns whether a member [is down](Slot::is_down).
    pub(crate) fn has_failures(&self) -> bool {
        self.clusters.values().flat_map(|entry| entry.slots.values()).any(|slot| slot.is_down)
    }

    /// Describes the differences that keep a program with these clusters from continuing the service.
    pub fn conflicts(&self, clusters: &[Cluster]) -> Vec<String> {
        let mut conflicts = Vec::new();
        for cluster in clusters {
            let entries: Vec<_> = cluster.names.iter().filter_map(|name| self.clusters.get_key_value(name)).collect();
            let Some((name, entry)) = entries.first().copied() else { continue };
            let last = entry.slots.keys().next_back().filter(|last| **last >= cluster.slots);
            let other = entries.iter().find(|(_, other)| *other != entry);
            conflicts.extend(match (cluster.founders, last, other) {
                (None, ..) => Some(format!("`{name}` is `#[rejoin]`, and the attribute cannot be removed")),
                (Some(founders), ..) if founders != entry.founders => Some(format!(
                    "`{name}` was founded with {} members, and is declared with {founders} now",
                    entry.founders
                )),
                (_, Some(last), _) => {
                    Some(format!("`{name}/{last}` exists, but there are only {} slots now", cluster.slots))
                }
                (.., Some((other, _))) => {
                    Some(format!("`{name}` and `{other}` have different members, and are colocated now"))
                }
                _ => None,
            });
        }
        conflicts
    }

    /// Makes the record describe exactly the `#[rejoin]` ones among `clusters`, which must have no [`conflicts`](Self::conflicts).
    ///
    /// Founders are created only if the service `is_new`. Otherwise an unknown cluster has its founders and the members whose ID
    /// `stored` finds, so that a founder without a folder is lost. `draw` makes identities for members that have got a disk.
    pub fn adopt(
        &mut self,
        clusters: &[Cluster],
        is_new: bool,
        stored: impl Fn(&Cluster, u32) -> Option<u64>,
        draw: impl Fn() -> Identity,
    ) {
        self.clusters.retain(|name, _| clusters.iter().any(|cluster| cluster.is_called(name)));
        for cluster in clusters.iter().filter(|cluster| cluster.founders.is_some()) {
            let is_known = cluster.names.iter().any(|name| self.clusters.contains_key(name));
            let mut slots = self.slots(cluster);
            if !cluster.has_disk {
                slots.values_mut().for_each(|slot| slot.id = None);
            } else if is_known {
                slots.retain(|_, slot| slot.id.is_some() || slot.phase != Phase::Retiring);
                let diskless = slots.values_mut().filter(|slot| slot.id.is_none());
                diskless.for_each(|slot| *slot = self.successor(cluster, draw(), Phase::Starting));
            } else if is_new {
                slots.values_mut().for_each(|slot| *slot = Slot::new(cluster, Identity::founder(), Phase::Active));
            } else {
                slots.values_mut().for_each(|slot| slot.id = Some(Identity::founder().incarnation.id));
                slots.extend((0..cluster.slots).filter_map(|at| Some((at, Slot::active(Some(stored(cluster, at)?))))));
            }
            self.set(cluster, slots);
        }
    }

    /// Returns whether every member is a founder.
    pub(super) fn has_only_founders(&self) -> bool {
        let is_founder = |slot: &Slot| slot.id.is_none_or(|id| id == Identity::founder().incarnation.id);
        self.clusters.values().all(|entry| entry.slots.values().all(is_founder))
    }
}
