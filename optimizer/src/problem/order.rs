//! The order in which sites are filled: a topological order of the strongly connected components of their dependency graph.

use super::{IdVec, Problem, SiteId};

/// The sentinel for an unvisited site in `seen`, and for a site whose component is complete in `low`.
const NONE: u32 = u32::MAX;

/// The sites, divided into strongly connected components, or *groups*. Each group comes after the groups that it can read.
#[derive(Clone, Debug, Default)]
pub struct Order {
    /// All sites, group by group.
    pub sites: Vec<SiteId>,
    /// The end offset of each group in `sites`.
    pub ends: Vec<u32>,
    /// The group of each site.
    pub group: IdVec<SiteId, u32>,
}

impl Order {
    /// Computes the order of a problem's sites.
    pub fn of(problem: &Problem) -> Self {
        Self::near(problem.sites.ids(), problem.sites.len(), |site, way| {
            problem.ways(site).nth(way).map(|way| problem.strong_needs(way).iter().copied())
        })
    }

    /// Orders the sites in `preferred` and those that they need, staying close to that list. The problem has `count` sites.
    ///
    /// This is Tarjan's algorithm over all ways, with an explicit stack. `needs(site, n)` returns the sites that the `n`th way of
    /// `site` reads, or `None` if there is no such way.
    pub(crate) fn near<N: Iterator<Item = SiteId>>(
        preferred: impl Iterator<Item = SiteId>,
        count: usize,
        needs: impl Fn(SiteId, usize) -> Option<N>,
    ) -> Self {
        let mut order = Order { sites: Vec::with_capacity(count), ends: Vec::new(), group: IdVec::filled(NONE, count) };
        let (mut seen, mut low) = (IdVec::filled(NONE, count), IdVec::filled(0u32, count));
        let (mut stack, mut clock) = (Vec::new(), 0);
        // Each frame has a site, and the positions of the way and the need to visit next.
        let mut path: Vec<(SiteId, usize, usize)> = Vec::new();
        for root in preferred {
            if seen[root] == NONE {
                path.push((root, 0, 0));
            }
            while let Some((site, way, need)) = path.last_mut() {
                let here = *site;
                if seen[here] == NONE {
                    (seen[here], low[here]) = (clock, clock);
                    clock += 1;
                    stack.push(*site);
                }
                if let Some(mut needs) = needs(*site, *way) {
                    match needs.nth(*need) {
                        None => (*way, *need) = (*way + 1, 0),
                        Some(other) => {
                            *need += 1;
                            match seen[other] {
                                NONE => path.push((other, 0, 0)),
                                // Sites of completed components have `low == NONE`, and are ignored.
                                time if low[other] != NONE => low[here] = low[here].min(time),
                                _ => {}
                            }
                        }
                    }
                    continue;
                }
                path.pop();
                if let Some((parent, ..)) = path.last() {
                    low[*parent] = low[*parent].min(low[here]);
                }
                if low[here] == seen[here] {
                    while let Some(member) = stack.pop() {
                        low[member] = NONE;
                        order.group[member] = order.ends.len() as u32;
                        order.sites.push(member);
                        if member == here {
                            break;
                        }
                    }
                    order.ends.push(order.sites.len() as u32);
                }
            }
        }
        order
    }

    /// Returns the sites of each group, in order.
    pub fn groups(&self) -> impl DoubleEndedIterator<Item = &[SiteId]> {
        let start = |position: usize| position.checked_sub(1).map_or(0, |before| self.ends[before]);
        (0..self.ends.len()).map(move |position| &self.sites[start(position) as usize..self.ends[position] as usize])
    }
}
