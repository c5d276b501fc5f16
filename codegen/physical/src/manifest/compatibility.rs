//! Compatibility between two plans, which decides how a running service can switch from one to the other.

use super::{ChannelEntry, ChannelKind, HopEntry, Instance, Manifest, ProcessEntry, ResourceRequest, RoleEntry};
use std::collections::BTreeSet;

impl Manifest {
    /// Returns whether both plans have the same processes and messages. A process of one can then replace its counterpart in
    /// the other, provided that it can load the state.
    pub fn is_similar(&self, other: &Manifest) -> bool {
        let shape = |manifest: &Manifest| {
            let mut manifest = manifest.clone();
            manifest.hash.clear();
            manifest.hops.clear();
            manifest.channels.iter_mut().for_each(|channel| channel.place.clear());
            manifest.roles.iter_mut().for_each(|role| role.inspects = false);
            manifest.processes.iter_mut().for_each(|process| process.wishes = ResourceRequest::default());
            manifest
        };
        shape(self) == shape(other)
    }

    /// Returns the name of the root process of the fault domain of `instance`.
    pub fn root_of(&self, instance: &Instance<'_>) -> String {
        Instance { kind: self.root(instance.kind), member: instance.member, part: 0 }.name()
    }

    /// Returns the kind of the root process: the one with the location that `process` is or helps.
    pub(super) fn root<'a>(&'a self, process: &'a ProcessEntry) -> &'a ProcessEntry {
        let role = self.roles.iter().find(|role| process.roles.contains(&role.name));
        let root = role.and_then(|role| self.processes.iter().find(|root| root.roles.contains(&role.domain)));
        root.unwrap_or(process)
    }

    /// Checks that `new` has the same root processes, and can serve the clients of this plan.
    ///
    /// # Errors
    /// Describes the first incompatibility.
    pub fn check_clients(&self, new: &Manifest) -> Result<(), String> {
        if self.roots() != new.roots() {
            return Err("the plans have different locations, or colocate them differently".into());
        }
        if [self, new].iter().any(|one| one.hops.len() != one.channels.len()) {
            return Err("a program was built by an earlier version of suki-opt".into());
        }
        let role = |name: &String| self.roles.iter().find(|role| role.name == *name);
        for (channel, hop) in self.channels.iter().zip(&self.hops) {
            let is_port = [&channel.from, &channel.to].into_iter().filter_map(role).any(RoleEntry::is_external);
            if is_port && !new.hops.iter().any(|other| other.accepts(hop)) {
                return Err(channel.differs());
            }
            if hop.is_ordered && role(&channel.from).is_some_and(|role| role.parts > 1) {
                return Err(format!("several partitions send `{}`, and clients rely on its order", channel.name));
            }
        }
        Ok(())
    }

    /// Checks that fault domain `to` of this plan receives exactly the channels that fault domain `from` of the plan `sender`
    /// sends to it. Both are given as kinds of root processes.
    ///
    /// # Errors
    /// Describes the first incompatibility.
    pub fn check_hops(&self, sender: &Manifest, from: &str, to: &str) -> Result<(), String> {
        if self.hash == sender.hash {
            return Ok(());
        }
        let (sent, taken) = (sender.hops_between(from, to), self.hops_between(from, to));
        let unknown = sent.iter().find(|(_, hop)| !taken.iter().any(|(_, own)| own.accepts(hop)));
        let missing = taken.iter().find(|(_, own)| sent.iter().filter(|(_, hop)| own.accepts(hop)).count() != 1);
        unknown.or(missing).map_or(Ok(()), |(channel, _)| Err(channel.differs()))
    }

    /// Returns the channels between the fault domains with these two kinds of root processes.
    fn hops_between(&self, from: &str, to: &str) -> Vec<(&ChannelEntry, &HopEntry)> {
        let root =
            |role| self.processes.iter().find(|kind| kind.roles.contains(role)).map(|kind| &self.root(kind).name[..]);
        let hops = self.channels.iter().zip(&self.hops).filter(|(channel, _)| !channel.kind.is_exchange());
        hops.filter(|(channel, _)| (root(&channel.from), root(&channel.to)) == (Some(from), Some(to))).collect()
    }

    /// Returns the kinds of root processes, with their locations and member counts.
    fn roots(&self) -> BTreeSet<(&str, &[String], u32)> {
        let roots = self.processes.iter().map(|process| self.root(process));
        roots.map(|root| (root.name.as_str(), &root.roles[..], root.members)).collect()
    }
}

impl HopEntry {
    /// Returns whether its receiver accepts the elements of `sent`.
    fn accepts(&self, sent: &HopEntry) -> bool {
        !sent.signature.is_empty() && (self.signature == sent.signature || self.variants.contains(&sent.signature))
    }
}

impl ChannelEntry {
    fn differs(&self) -> String {
        format!("`{}` ({}) differs between the two plans", self.name, self.place)
    }
}

impl ChannelKind {
    /// Returns whether the channel stays within a fault domain.
    fn is_exchange(self) -> bool {
        matches!(self, ChannelKind::Exchange | ChannelKind::Gather | ChannelKind::Replicate)
    }
}
