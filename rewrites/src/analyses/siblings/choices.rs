//! Removes the choices that would separate siblings, although each of them is valid by itself.
//!
//! A rule sees one site, but whether siblings are still together there depends on all sites between it and their origin:
//!
//! - The branches of a fork must read the same copy of it. Two copies would arrive in different messages.
//! - Siblings must not arise at several partitions, as they do at a join with a replicated input or behind a barrier.
//! - Once siblings have been partitioned by a key, they must stay there. No later channel could put them together again.

use super::Origin;
use crate::analyses::space::{Choice, Site, SiteIndex, Space};
use crate::analyses::{Encoded, Rejection};
use crate::language::Implementation;
use crate::language::condition::Condition;
use crate::{Distribution, Logical};
use egg::Id;
use rustc_hash::{FxHashMap, FxHashSet};
use suki_ir::Op;

/// Removes these choices from a space in which every choice can be filled. Returns whether some were removed, so that others may
/// have lost their inputs.
pub(crate) fn keep_together(encoded: &Encoded, space: &mut Space) -> bool {
    if encoded.source_facts.siblings.origins.is_empty() {
        return false;
    }
    let mut sites: FxHashMap<Id, Vec<SiteIndex>> = FxHashMap::default();
    for (index, site) in space.sites.iter().enumerate().filter(|(_, site)| may_carry_siblings(encoded, site.stream)) {
        sites.entry(site.stream).or_default().push(index);
    }
    let mut all: Vec<SiteIndex> = sites.values().flatten().copied().collect();
    all.sort_unstable_by(|one, other| other.cmp(one));
    let before: Vec<usize> = all.iter().map(|site| space.sites[*site].choices.len()).collect();
    for origin in encoded.source_facts.siblings.origins.iter().filter(|origin| is_fork_outside_ticks(encoded, origin)) {
        Copies::new(encoded, origin).unify(space, origin, &sites);
    }
    keep_at_one_partition(encoded, space, &all);
    let mut has_changed = false;
    for (site, before) in all.iter().map(|site| &space.sites[*site]).zip(before) {
        has_changed |= site.choices.len() < before;
        if site.choices.is_empty() && before > 0 {
            encoded
                .progress
                .rejected
                .borrow_mut()
                .insert((site.stream, Rejection::Promise(Condition::SiblingsTogether)));
        }
    }
    has_changed
}

fn is_fork_outside_ticks(encoded: &Encoded, origin: &Origin) -> bool {
    let cause = origin.cause.index();
    origin.branches.len() > 1 && encoded.streams()[cause].group().is_none() && !encoded.is_inside[cause]
}

/// Returns whether a class is on a path of siblings, or belongs to a tick or a combiner through which one may lead. Epochs and loops
/// have their own rules.
fn may_carry_siblings(encoded: &Encoded, stream: Id) -> bool {
    (encoded.settled.restricted.has_siblings(stream) || is_of_tick(encoded, stream) || encoded.is_partial(stream))
        && encoded.scoped(stream).is_none()
}

/// Returns whether a class stands for a tick or for one of its entries.
fn is_of_tick(encoded: &Encoded, stream: Id) -> bool {
    encoded.graph[stream].data.stream().clock.is_some()
}

/// Keeps the siblings of each of `sites` at one instance if it has such a choice, and otherwise at the partitions of their keys.
fn keep_at_one_partition(encoded: &Encoded, space: &mut Space, sites: &[SiteIndex]) {
    // The sites that have no choice yet under which all siblings are at one instance.
    let mut divided: FxHashSet<SiteIndex> = sites.iter().copied().collect();
    let is_whole = |space: &Space, site: &Site, choice: &Choice, divided: &FxHashSet<SiteIndex>| {
        !(encoded.settled.restricted.has_siblings(site.stream)
            && (divides(site, choice) || scatters(encoded, space, site, choice)))
            && !choice.strong_needs().iter().any(|need| divided.contains(need))
    };
    let mut known = 0;
    while std::mem::replace(&mut known, divided.len()) != divided.len() {
        for (index, site) in sites.iter().map(|index| (index, &space.sites[*index])) {
            if divided.contains(index) && site.choices.iter().any(|choice| is_whole(space, site, choice, &divided)) {
                divided.remove(index);
            }
        }
    }
    for index in sites
        .iter()
        .filter(|index| encoded.settled.restricted.has_siblings(space.sites[**index].stream))
        .collect::<Vec<_>>()
    {
        let mut choices = std::mem::take(&mut space.sites[*index].choices);
        let site = &space.sites[*index];
        choices.retain(|choice| match choice.means {
            _ if !divided.contains(index) => is_whole(space, site, choice, &divided),
            _ if !matches!(site.place.distribution, Distribution::Hash(_)) => false,
            Implementation::Execute(_) => !scatters(encoded, space, site, choice),
            _ => divides(site, choice) && !divided.contains(&choice.needs[0]),
        });
        space.sites[*index].choices = choices;
    }
}

/// Returns whether a choice may yield the results of one element at several partitions.
fn scatters(encoded: &Encoded, space: &Space, site: &Site, choice: &Choice) -> bool {
    let Implementation::Execute(id) = choice.means else { return false };
    let is_copied = |need: &SiteIndex| space.sites[*need].place.distribution == Distribution::Replicated;
    match encoded.graph.analysis.payloads.logical(id) {
        Logical::Keyed(Op::Join { .. }) | Logical::Whole(Op::CrossProduct) => choice.needs[..2].iter().any(is_copied),
        // Its copied input consists of the rare events of a barrier.
        Logical::Scan { .. } => choice.needs.iter().any(is_copied),
        exit @ Logical::Project { .. } => encoded.barrier_of(site, choice, exit).is_some(),
        _ => false,
    }
}

/// Returns whether a choice on a path of siblings sends them to the partitions of their keys.
fn divides(site: &Site, choice: &Choice) -> bool {
    choice.means == Implementation::Move && matches!(site.place.distribution, Distribution::Hash(_))
}

/// The copy of one fork that each site on its paths reads.
struct Copies<'a> {
    encoded: &'a Encoded,
    /// The class of the fork, and that of the same elements without their order.
    fork: Id,
    unordered: Id,
    /// The streams that only some of the siblings pass.
    bypassed: FxHashSet<Id>,
    /// For each site on a branch, the site of the fork that it reads.
    known: FxHashMap<SiteIndex, Option<SiteIndex>>,
}

impl<'a> Copies<'a> {
    fn new(encoded: &'a Encoded, origin: &Origin) -> Self {
        let fork = encoded.class(origin.cause).expect("an output needs the observer");
        let bypassed = encoded.view().bags_of(&origin.bypassed).collect();
        Self { encoded, fork, unordered: encoded.view().without_order(fork), bypassed, known: FxHashMap::default() }
    }

    /// Removes the choices at which the branches meet with different copies.
    fn unify(mut self, space: &mut Space, origin: &Origin, sites: &FxHashMap<Id, Vec<SiteIndex>>) {
        let encoded = self.encoded;
        let ticks = Vec::from_iter(origin.ends.iter().filter_map(|end| encoded.streams()[end.index()].group()));
        let is_end = |class: &Id| encoded.graph[*class].data.stream().clock.is_some_and(|tick| ticks.contains(&tick));
        let classes = encoded.view().bags_of(&origin.streams).chain(sites.keys().copied().filter(is_end));
        for site in classes.filter_map(|class| sites.get(&class)).flatten() {
            self.decide(space, *site);
        }
    }

    /// Returns the copy that a site passes on to its readers. Behind the last meeting of the branches there is none.
    fn passed_on(&mut self, space: &mut Space, site: SiteIndex) -> Option<SiteIndex> {
        match space.sites[site].stream {
            stream if stream == self.fork => Some(site),
            stream if self.is_on_branch(stream) => self.decide(space, site),
            _ => None,
        }
    }

    fn is_on_branch(&self, stream: Id) -> bool {
        // Partial results are on no branch: a plan can move them only if their combiner reads all branches.
        (stream == self.unordered || self.bypassed.contains(&stream) || is_of_tick(self.encoded, stream))
            && self.encoded.scoped(stream).is_none()
    }

    /// Removes the choices of a site that read several copies. On a branch, all choices must also read the same copy as the first.
    fn decide(&mut self, space: &mut Space, site: SiteIndex) -> Option<SiteIndex> {
        if let Some(copy) = self.known.get(&site) {
            return *copy;
        }
        self.known.insert(site, None);
        let (stream, mut own) = (space.sites[site].stream, None);
        let mut choices = std::mem::take(&mut space.sites[site].choices);
        choices.sort_by_key(|choice| !matches!(choice.means, Implementation::Execute(_)));
        choices.retain(|choice| {
            // Discarding the order leaves the fork where it is, but a channel makes a copy.
            if stream == self.unordered && !matches!(choice.means, Implementation::Execute(_)) {
                return *own.get_or_insert(site) == site;
            }
            let mut copies = Vec::from_iter(choice.strong_needs().iter().filter_map(|it| self.passed_on(space, *it)));
            copies.dedup();
            match copies[..] {
                [copy] if self.is_on_branch(stream) => *own.get_or_insert(copy) == copy,
                [] | [_] => true,
                _ => false,
            }
        });
        space.sites[site].choices = choices;
        self.known.insert(site, own);
        own
    }
}
