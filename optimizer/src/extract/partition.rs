//! The division of a problem into fault domains, which only network operators connect.

use crate::disjoint_sets::DisjointSets;
use crate::problem::{HostId, Id, IdVec, Implementation, Problem, SiteId, WayId};

/// The domain of each site and host. Fused locations form one domain. A stream at the clients is in a domain without hosts.
pub(super) struct Partition {
    /// The sites of each domain, ascending.
    pub sites: Vec<Vec<SiteId>>,
    /// The domain of each site, and its position there.
    pub of_site: IdVec<SiteId, (usize, u32)>,
    pub of_host: IdVec<HostId, usize>,
}

impl Partition {
    /// Divides the problem into fault domains, by cutting the network operators between them.
    pub fn by_domain(problem: &Problem) -> Self {
        Self::cut(problem, true)
    }

    /// Divides the problem into locations, and so separates fused ones as if each had its own processes.
    pub fn by_location(problem: &Problem) -> Self {
        Self::cut(problem, false)
    }

    fn cut(problem: &Problem, keeps_fused: bool) -> Self {
        let hosts = problem.hosts.len();
        let stream = |site: SiteId| hosts + problem.sites[site].stream.index();
        let mut sets = DisjointSets::new(hosts + problem.is_single.len());
        for (id, host) in problem.hosts.entries().filter(|_| keeps_fused) {
            sets.union(id.index(), host.process.index());
        }
        for (site, here) in problem.sites.entries() {
            if here.host != HostId::NONE {
                sets.union(stream(site), here.host.index());
            }
            for way in problem.ways(site).filter(|way| problem.means(*way) != Implementation::Hop) {
                problem.needs(way).iter().for_each(|need| sets.union(stream(site), stream(*need)));
                for amount in problem.amounts(way) {
                    sets.union(stream(site), problem.slots[amount.slot].host.index());
                }
            }
        }
        let of_hosts: Vec<usize> = (0..hosts).map(|host| sets.find(host)).collect();
        let of_sites: Vec<usize> = problem.sites.ids().map(|site| sets.find(stream(site))).collect();
        Self::numbered(&of_sites, &of_hosts)
    }

    /// Cuts nothing, so that the whole program is one domain.
    pub fn whole(problem: &Problem) -> Self {
        Self::numbered(&vec![0; problem.sites.len()], &vec![0; problem.hosts.len()])
    }

    fn numbered(of_sites: &[usize], of_hosts: &[usize]) -> Self {
        let mut names = [of_sites, of_hosts].concat();
        names.sort_unstable();
        names.dedup();
        let number = |name: &usize| names.partition_point(|other| other < name);
        let mut sites = vec![Vec::new(); names.len()];
        let place = |(site, name): (usize, &usize)| {
            let domain = number(name);
            sites[domain].push(SiteId::new(site));
            (domain, sites[domain].len() as u32 - 1)
        };
        let of_site = of_sites.iter().enumerate().map(place).collect();
        Self { sites, of_site, of_host: of_hosts.iter().map(number).collect() }
    }

    /// Returns the sending domain if `way` reads from another domain than that of `site`.
    pub fn sender(&self, problem: &Problem, site: SiteId, way: WayId) -> Option<usize> {
        let sender = self.of_site[*problem.needs(way).first()?].0;
        (sender != self.of_site[site].0).then_some(sender)
    }
}
