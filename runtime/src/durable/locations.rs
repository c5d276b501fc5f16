//! The members whose state is in a data directory, compared with the clusters of the plan that is to migrate it.

use super::Names;
use super::fleet::Resting;
use crate::folder::Folder;
use crate::rejoin::{Cluster, Identity, Layout, Storage};
use crate::stored::report::StoredLocation;
use crate::{Plan, disk};
use std::collections::BTreeMap;
use std::path::Path;

/// The old locations by name, with the new plan.
pub(super) struct Locations<'a> {
    pub old: BTreeMap<String, StoredLocation>,
    plan: &'a Plan,
    layout: &'a Layout,
}

impl<'a> Locations<'a> {
    /// Finds the members among `all` processes in `data`.
    pub fn new(data: &Path, all: &[Resting], plan: &'a Plan, layout: &'a Layout) -> Self {
        let mut old = BTreeMap::<String, StoredLocation>::new();
        for one in all {
            let exists = |name: &str| all.iter().any(|other| other.name == name);
            for role in one.names.roles.iter().filter(|role| role.name == role.root) {
                let location = old.entry(role.name.clone()).or_default();
                location.members = role.members;
                let member =
                    one.member().filter(|at| *at < role.members && one.name == format!("{}/{at}/0", role.process));
                if member.is_some() && one.names.domain_of(&one.name).iter().all(|place| exists(&place.name)) {
                    location.stored.extend(member);
                    location.can_rejoin |= disk::exists(&Folder::new(data, &one.name).path().join(Identity::FILE));
                }
            }
        }
        Locations { old, plan, layout }
    }

    fn cluster(&self, name: &str) -> Option<&Cluster> {
        self.layout.clusters.iter().find(|cluster| self.plan.roles[cluster.role as usize].name == name)
    }

    /// Describes the changes of member counts that rule out a migration: a new member would not know what the others have promised.
    pub fn conflicts(&self) -> Vec<String> {
        let new = Names::of(self.plan);
        let conflict = |(name, old): (&String, &StoredLocation)| {
            let (slots, cluster) = (new.members(name)?, self.cluster(name));
            let now = cluster.map_or(slots, |cluster| cluster.founders);
            match old.stored.last() {
                _ if old.can_rejoin && cluster.is_none() => {
                    Some(format!("`{name}` is `#[rejoin]`, and the attribute cannot be removed"))
                }
                Some(last) if old.can_rejoin => {
                    (*last >= slots).then(|| format!("`{name}/{last}` exists, but there are only {slots} slots now"))
                }
                None if cluster.is_some() => None,
                _ => (now != old.members).then(|| format!("`{name}` had {} members and has {now} now", old.members)),
            }
        };
        self.old.iter().filter_map(conflict).collect()
    }

    /// Returns whether the migration may drop the messages that the old process `from` has for the process `to`.
    ///
    /// It may if one of them belongs to a lost member, or if the new program tolerates the loss.
    pub fn may_lose(&self, from: &Resting, to: &str) -> bool {
        let roots = [from.name.as_str(), to].map(|name| from.names.root_of(name));
        let is_internal = roots[0] == roots[1];
        roots.iter().any(|root| {
            let mut pieces = root.split('/');
            let (kind, member) = (pieces.next(), pieces.next().and_then(|member| member.parse::<u32>().ok()));
            let mut roles =
                from.names.roles.iter().filter(|role| role.name == role.root && Some(&*role.process) == kind);
            roles.any(|role| {
                let stored = self.old.get(&role.name).map(|old| &old.stored).filter(|stored| !stored.is_empty());
                let is_lost = stored.zip(member).is_some_and(|(stored, at)| at < role.members && !stored.contains(&at));
                is_lost || self.cluster(&role.name).is_some_and(|it| !is_internal || it.storage != Storage::Durable)
            })
        })
    }
}
