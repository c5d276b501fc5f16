//! Properties that hold for every plan, however its sites are filled.
//!
//! This is a must-analysis over bit sets. Each site of interest gets a bit, its *mark*. A site implies its own marks, and those that
//! all of its ways imply through their needs. The marks that the roots imply are *certain*: they occur in every plan.

use super::{HostId, IdVec, Implementation, Order, Problem, SiteId, StreamId, WayId};
use std::collections::BTreeMap;

impl Problem {
    /// Returns those of `definitions` that occur in every plan.
    pub(super) fn certain_definitions(&self, definitions: &[StreamId]) -> Vec<StreamId> {
        let (order, sites) = (Order::of(self), self.sites_of_streams());
        let mut certain = Vec::new();
        // Each definition gets one bit, so a pass handles 64 of them.
        for definitions in definitions.chunks(u64::BITS as usize) {
            let marked: Vec<(StreamId, u64)> =
                definitions.iter().copied().zip((0..u64::BITS).map(|bit| 1 << bit)).collect();
            let mut marks = IdVec::filled(0, self.sites.len());
            for (stream, mark) in &marked {
                sites[*stream].iter().for_each(|site| marks[*site] = *mark);
            }
            let found = self.certain(&order, &marks, &marked);
            certain.extend(marked.iter().filter(|(_, mark)| found & mark != 0).map(|(stream, _)| *stream));
        }
        certain
    }

    /// Returns a lower bound on the number of instances of unpartitioned hosts in any plan.
    pub(crate) fn machines_certain(&self, order: &Order) -> u64 {
        // For each location, its least number of members and its root process. Fused locations have the same root process.
        let mut domains: Vec<(u32, u32, HostId)> = Vec::new();
        for host in self.hosts.iter().filter(|host| !host.is_split) {
            match domains.iter_mut().find(|(domain, ..)| *domain == host.domain) {
                Some((_, members, process)) => {
                    *members = host.members.min(*members);
                    *process = if host.is_root { host.process } else { *process };
                }
                None => domains.push((host.domain, host.members, host.process)),
            }
        }
        let definitions: Vec<(StreamId, u64)> = self.definitions.iter().map(|stream| (*stream, 0)).collect();
        let mut machines: BTreeMap<HostId, u32> = BTreeMap::new();
        for domains in domains.chunks(u64::BITS as usize) {
            let mark = |site: &super::Site| {
                let host = self.hosts.find(site.host).filter(|host| !host.is_split);
                let position = host.and_then(|host| domains.iter().position(|(domain, ..)| *domain == host.domain));
                position.map_or(0, |position| 1 << position)
            };
            let found = self.certain(order, &self.sites.iter().map(mark).collect(), &definitions);
            let certain = domains.iter().enumerate().filter(|(position, _)| found >> position & 1 == 1);
            for (_, (_, members, process)) in certain {
                let most = machines.entry(*process).or_default();
                *most = (*most).max(*members);
            }
        }
        machines.into_values().map(u64::from).sum()
    }

    /// Returns the marks that occur in every plan. A definition whose own mark is among them is in every plan, and so are its inputs.
    fn certain(&self, order: &Order, marks: &IdVec<SiteId, u64>, definitions: &[(StreamId, u64)]) -> u64 {
        let always = self.always(order, marks);
        let mut of_definitions = IdVec::filled(u64::MAX, self.is_single.len());
        for (site, all) in self.sites.iter().zip(&always) {
            of_definitions[site.stream] &= all;
        }
        let mut found = self.roots.iter().fold(0, |found, root| found | always[*root]);
        loop {
            let certain = definitions.iter().filter(|(_, mark)| found & mark == *mark);
            let more = certain.fold(found, |found, (stream, _)| found | of_definitions[*stream]);
            if more == found {
                return found;
            }
            found = more;
        }
    }

    /// Returns for each site the marks that it implies, however it is filled.
    fn always(&self, order: &Order, marks: &IdVec<SiteId, u64>) -> IdVec<SiteId, u64> {
        let mut always = IdVec::filled(u64::MAX, self.sites.len());
        for group in order.groups() {
            let mut changed = true;
            while std::mem::take(&mut changed) {
                for site in group {
                    let here = *site;
                    let of_way = |way: WayId| {
                        let needs = self.needs(way).iter().copied();
                        // The inputs of a definition come later in the order, so only its own mark is certain.
                        let refers = self.means(way) == Implementation::Refer;
                        needs.fold(0, |all, need| all | if refers { marks[need] } else { always[need] })
                    };
                    let all = marks[here] | self.ways(*site).fold(u64::MAX, |all, way| all & of_way(way));
                    changed |= all != always[here];
                    always[here] = all;
                }
            }
        }
        always
    }
}
