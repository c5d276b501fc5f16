//! How the processes of one plan can be replaced by those of another.

use super::{ChannelEntry, ChannelKind, HopEntry, Instance, MachineWishes, Manifest, ProcessEntry, RoleEntry};
use std::collections::BTreeSet;

impl Manifest {
    /// Whether processes of both have the same names, and the same messages between them: then one may take the place of the other,
    /// unless a state has changed.
    pub fn is_similar(&self, other: &Manifest) -> bool {
        let shape = |manifest: &Manifest| {
            let mut manifest = manifest.clone();
            manifest.hash.clear();
            manifest.hops.clear();
            manifest.channels.iter_mut().for_each(|channel| channel.place.clear());
            manifest.roles.iter_mut().for_each(|role| role.inspects = false);
            manifest.processes.iter_mut().for_each(|process| process.wishes = MachineWishes::default());
            manifest
        };
        shape(self) == shape(other)
    }

    /// The name of the process that is the home of `instance`.
    pub fn home_of(&self, instance: &Instance<'_>) -> String {
        Instance { kind: self.home(instance.kind), member: instance.member, part: 0 }.name()
    }

    /// The kind of process that has the location which `process` is, or helps.
    fn home<'a>(&'a self, process: &'a ProcessEntry) -> &'a ProcessEntry {
        let role = self.roles.iter().find(|role| process.roles.contains(&role.name));
        let home = role.and_then(|role| self.processes.iter().find(|home| home.roles.contains(&role.family)));
        home.unwrap_or(process)
    }

    /// Whether `new` has the same homes, and can serve the clients of this plan.
    ///
    /// # Errors
    /// Why not.
    pub fn check_clients(&self, new: &Manifest) -> Result<(), String> {
        if self.homes() != new.homes() {
            return Err("the locations, or those that share a process, are others".into());
        }
        if [self, new].iter().any(|one| one.hops.len() != one.channels.len()) {
            return Err("a program was built by an earlier version of suki-opt".into());
        }
        let role = |name: &String| self.roles.iter().find(|role| role.name == *name);
        for (channel, hop) in self.channels.iter().zip(&self.hops) {
            let is_port = [&channel.from, &channel.to].into_iter().filter_map(role).any(RoleEntry::is_external);
            if is_port && !new.hops.iter().any(|other| other.takes(hop)) {
                return Err(channel.differs());
            }
            if hop.is_ordered && role(&channel.from).is_some_and(|role| role.parts > 1) {
                return Err(format!("several parts send `{}`, and clients rely on its order", channel.name));
            }
        }
        Ok(())
    }

    /// Whether a family of this plan gets all that it needs from one of the plan `sender`. They are named by the kinds of their
    /// homes.
    ///
    /// # Errors
    /// Why not.
    pub fn check_hops(&self, sender: &Manifest, from: &str, to: &str) -> Result<(), String> {
        if self.hash == sender.hash {
            return Ok(());
        }
        let (sent, taken) = (sender.hops_between(from, to), self.hops_between(from, to));
        let unknown = sent.iter().find(|(_, hop)| !taken.iter().any(|(_, own)| own.takes(hop)));
        let missing = taken.iter().find(|(_, own)| sent.iter().filter(|(_, hop)| own.takes(hop)).count() != 1);
        unknown.or(missing).map_or(Ok(()), |(channel, _)| Err(channel.differs()))
    }

    /// The hops from the families with one kind of home to those with another, or the same.
    fn hops_between(&self, from: &str, to: &str) -> Vec<(&ChannelEntry, &HopEntry)> {
        let home =
            |role| self.processes.iter().find(|kind| kind.roles.contains(role)).map(|kind| &self.home(kind).name[..]);
        let hops = self.channels.iter().zip(&self.hops).filter(|(channel, _)| !channel.kind.is_move());
        hops.filter(|(channel, _)| (home(&channel.from), home(&channel.to)) == (Some(from), Some(to))).collect()
    }

    /// The kinds of processes that are homes, with their locations and members.
    fn homes(&self) -> BTreeSet<(&str, &[String], u32)> {
        let homes = self.processes.iter().map(|process| self.home(process));
        homes.map(|home| (home.name.as_str(), &home.roles[..], home.members)).collect()
    }
}

impl HopEntry {
    /// Whether its receiver takes the elements of `sent`.
    fn takes(&self, sent: &HopEntry) -> bool {
        !sent.signature.is_empty() && (self.signature == sent.signature || self.variants.contains(&sent.signature))
    }
}

impl ChannelEntry {
    fn differs(&self) -> String {
        format!("`{}` ({}) is not the same message in both plans", self.name, self.place)
    }
}

impl ChannelKind {
    /// Whether it stays within a family.
    fn is_move(self) -> bool {
        matches!(self, ChannelKind::Exchange | ChannelKind::Gather | ChannelKind::Replicate)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Source;
    use crate::plan::Plan;
    use crate::types::Types;

    const TEXT: &str = "process p; process q; external clients;
        let told = clients.input::<u64>(\"a\").send(p).filter(|(_, number)| *number > 3).send(q);
        clients.output(\"b\", told.arrival_order());";
    const SPLIT: [(&str, &str); 2] =
        [("process q;", "process q; helper h of q[4];"), (".send(q)", ".send(h, |x| x.0.clone())")];

    fn manifest(changes: &[(&str, &str)]) -> Manifest {
        let text = &changes.iter().fold(TEXT.to_string(), |text, (from, to)| text.replace(from, to));
        let (program, diagnostics) = suki_ir::parse(text);
        assert!(diagnostics.iter().all(|diagnostic| !diagnostic.is_error()), "{diagnostics:?}");
        let types = Types::inferred(&program).expect("nothing in it needs rustc");
        Manifest::of(&Plan::new(&program, &types, Source { name: "a.ir", text }))
    }

    #[test]
    fn clients_are_served_by_plans_that_have_their_ports() {
        #[track_caller]
        fn check(old: &[(&str, &str)], new: &[(&str, &str)], expect: Result<(), &str>) {
            assert_eq!(manifest(old).check_clients(&manifest(new)), expect.map_err(str::to_string));
        }
        check(&[], &SPLIT, Ok(()));
        check(&[SPLIT[0], SPLIT[1], (".arrival_order()", ".unordered()")], &[], Ok(()));
        check(&SPLIT, &[], Err("several parts send `b`, and clients rely on its order"));
        check(&[], &[("<u64>", "<u32>")], Err("`told_send` (a.ir:2) is not the same message in both plans"));
        let others = Err("the locations, or those that share a process, are others");
        check(&[], &[("process q;", "process r;"), ("(q)", "(r)")], others);
    }

    #[test]
    fn receivers_make_up_for_what_senders_have_not_done() {
        #[track_caller]
        fn check(sender: &[(&str, &str)], receiver: &[(&str, &str)], is_fine: bool) {
            assert_eq!(manifest(receiver).check_hops(&manifest(sender), "p", "q").is_ok(), is_fine);
        }
        let later = [(".filter(|(_, number)| *number > 3).send(q)", ".send(q).filter(|(_, number)| *number > 3)")];
        check(&[], &SPLIT, true);
        check(&later, &SPLIT, true);
        check(&SPLIT, &later, false);
        check(&[], &[("> 3", "> 4")], false);
        let more = [
            ("told.arrival_order()", "told.union(asked.unique().send(q))"),
            ("let told = ", "let asked = "),
            (".filter(", "; let told = asked.filter("),
        ];
        check(&[], &more, false);
        check(&more, &[], false);
    }
}
