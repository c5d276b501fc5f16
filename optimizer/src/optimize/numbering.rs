//! Decoupling with several helpers for one location.
//!
//! The e-graph has one role for the unpartitioned helpers of a location, and a stream may move from that role to itself.
//! Interchangeable roles would multiply the states of the dynamic program, which therefore treats the role as one process. If a
//! location needs more, this module divides the operators of its root process into consecutive stages, and gives each stage after
//! the first a helper with its own number.

mod stages;

use crate::charge::Charge;
use crate::disjoint_sets::DisjointSets;
use crate::saturate::{Saturated, located_class};
use egg::Id;
use rustc_hash::FxHashMap;
use smallvec::smallvec;
use stages::{Chain, Edge, Stages};
use std::collections::BTreeMap;
use std::rc::Rc;
use suki_ir::{LocationId, LocationKind};
use suki_rewrites::analyses::space::{Choice, Needs, Selection, Site, SiteIndex, Space};
use suki_rewrites::language::{DECOUPLE, GATHER, Head, Implementation, Node};
use suki_rewrites::{Distribution, Place, Role};

/// Returns the charges of a choice, each with its role.
pub(super) type Price<'a> = &'a dyn Fn(&Site, &Choice) -> Vec<(Role, Charge)>;

/// A plan without unpartitioned helpers, whose root processes may be divided.
pub(super) struct Numbering<'a> {
    saturated: &'a Saturated,
    selection: &'a Selection,
    /// The sites of the plan, inputs first.
    order: Vec<SiteIndex>,
    readers: FxHashMap<SiteIndex, Vec<SiteIndex>>,
    /// The site of each stream at the unpartitioned helper.
    at_helper: FxHashMap<Id, SiteIndex>,
}

/// The possible divisions of one root process.
struct Root {
    members: u64,
    /// Each site of the process, with its position in the chain that `stages` divide.
    positions: Vec<(SiteIndex, usize)>,
    /// The divisions by increasing number of stages. Each has a lower load than the one before.
    stages: Vec<Stages>,
}

impl<'a> Numbering<'a> {
    pub fn new(saturated: &'a Saturated, selection: &'a Selection) -> Self {
        let space = &saturated.space;
        let helpers = space.sites.iter().enumerate().filter(|(_, site)| matches!(site.place.role, Role::Solo(..)));
        let at_helper = helpers.map(|(index, site)| (site.stream, index)).collect();
        let mut plan = Self { saturated, selection, order: Vec::new(), readers: FxHashMap::default(), at_helper };
        let mut is_seen = vec![false; space.sites.len()];
        // The definitions of feedback variables come last.
        let starts = space.roots.iter().copied().chain(selection.sites());
        let mut open: Vec<(SiteIndex, bool)> = starts.map(|site| (site, false)).collect();
        open.reverse();
        while let Some((site, has_inputs)) = open.pop() {
            if has_inputs {
                plan.order.push(site);
                plan.choice(site).needs.iter().for_each(|need| plan.readers.entry(*need).or_default().push(site));
            } else if !std::mem::replace(&mut is_seen[site], true) {
                open.push((site, true));
                open.extend(plan.choice(site).strong_needs().iter().rev().map(|need| (*need, false)));
            }
        }
        plan
    }

    /// Lists plans with more and more helpers, on at most `spare` further machines. Each is a space with one choice at every site.
    pub fn plans(&self, price: Price, spare: u64) -> Vec<Space> {
        let program = self.saturated.encoded.program();
        let locations = program.location_ids().filter(|at| program.location(*at).kind != LocationKind::External);
        let roots: Vec<Root> = locations.map(|at| self.root(at, price, spare)).collect();
        let (mut picks, mut plans) = (vec![0; roots.len()], Vec::new());
        loop {
            let load_ns = |root: &usize| roots[*root].stages[picks[*root]].load_ns;
            let busiest = (0..roots.len()).max_by(|one, other| load_ns(one).total_cmp(&load_ns(other)));
            let Some(busiest) = busiest.filter(|root| picks[*root] + 1 < roots[*root].stages.len()) else {
                return plans;
            };
            picks[busiest] += 1;
            let picked = || roots.iter().zip(&picks).map(|(root, pick)| (root, &root.stages[*pick]));
            if picked().map(|(root, stages)| root.members * stages.starts.len() as u64).sum::<u64>() > spare {
                return plans;
            }
            // The dynamic program has seen the plans with one helper for each location.
            if picked().any(|(_, stages)| stages.starts.len() > 1) {
                let numbers =
                    picked().flat_map(|(root, stages)| root.positions.iter().map(|(site, at)| (*site, stages.of(*at))));
                plans.extend(self.space(&numbers.collect()));
            }
        }
    }

    fn site(&self, site: SiteIndex) -> &'a Site {
        &self.saturated.space.sites[site]
    }

    fn choice(&self, site: SiteIndex) -> &'a Choice {
        self.selection.at(&self.saturated.space, site).expect("a plan fills all sites that it needs")
    }

    /// Returns whether `reader` takes `input` from its own process, without a message.
    fn is_local(&self, input: SiteIndex, reader: SiteIndex) -> bool {
        self.site(input).place.role == self.site(reader).place.role
            && !matches!(self.choice(reader).means, Implementation::Enter(_) | Implementation::Move)
    }

    /// Returns the choice that fills `site` as the plan does, if the sites that `is_moved` selects are at helpers instead.
    fn moved_choice(&self, site: SiteIndex, is_moved: &dyn Fn(SiteIndex) -> bool) -> Option<&'a Choice> {
        let target =
            |site, is_moved| if is_moved { self.at_helper.get(&self.site(site).stream).copied() } else { Some(site) };
        let choice = self.choice(site);
        let needs = choice
            .needs
            .iter()
            .map(|need| target(*need, is_moved(if self.is_local(*need, site) { site } else { *need })));
        let needs = needs.collect::<Option<Needs>>()?;
        let is_same = |other: &&Choice| other.means == choice.means && other.needs == needs;
        self.site(target(site, is_moved(site))?).choices.iter().find(is_same)
    }

    /// Returns whether a helper can fill a site of the root process, and serve its readers in other processes.
    fn is_movable(&self, site: SiteIndex) -> bool {
        let others = self.readers.get(&site).into_iter().flatten().filter(|reader| !self.is_local(site, **reader));
        !self.saturated.space.roots.contains(&site)
            && others.chain([&site]).all(|other| self.moved_choice(*other, &|it| it == site).is_some())
    }

    /// Returns the choice that moves the stream of a root process's site to a helper, if it may move among all such processes.
    fn exchange(&self, site: SiteIndex) -> Option<(&'a Site, &'a Choice)> {
        let (encoded, helper) = (&self.saturated.encoded, *self.at_helper.get(&self.site(site).stream)?);
        let moves = |to: SiteIndex, from: SiteIndex, rule: &str| {
            self.site(to)
                .choices
                .iter()
                .find(|it| it.means == Implementation::Move && it.rule == rule && it.needs[..] == [from])
        };
        let Site { place, stream, .. } = self.site(helper);
        let place = encoded.need(place.role, Distribution::One, *stream).place;
        let children = smallvec![*stream, located_class(encoded, self.site(helper))?];
        encoded.graph.lookup(Node { head: Head::Move(place, place), children })?;
        moves(site, helper, GATHER).and(moves(helper, site, DECOUPLE)).map(|choice| (self.site(helper), choice))
    }

    /// Divides the root process of the location `at`.
    fn root(&self, at: LocationId, price: Price, spare: u64) -> Root {
        let role = Role::Root(at);
        let sites: Vec<SiteIndex> =
            self.order.iter().copied().filter(|site| self.site(*site).place.role == role).collect();
        // The sites that must share a process form a group. Number 0 stands for those that stay at the root process.
        let numbers: FxHashMap<SiteIndex, usize> = sites.iter().copied().zip(1..).collect();
        let (mut groups, mut cuts) = (DisjointSets::new(sites.len() + 1), Vec::new());
        for site in sites.iter().copied() {
            let local =
                self.readers.get(&site).into_iter().flatten().copied().filter(|reader| self.is_local(site, *reader));
            let exchange = self.exchange(site);
            let (movable, tied): (Vec<_>, Vec<_>) = local.partition(|reader| {
                exchange.is_some() && !matches!(self.choice(*reader).means, Implementation::Refer(_))
            });
            let tied = tied.iter().map(|reader| numbers[reader]).chain((!self.is_movable(site)).then_some(0));
            tied.for_each(|other| groups.union(numbers[&site], other));
            cuts.extend(exchange.map(|exchange| (site, movable, exchange)));
        }
        // A group comes after its inputs.
        let last: BTreeMap<usize, usize> = (0..=sites.len()).map(|number| (groups.find(number), number)).collect();
        let mut sorted = Vec::from_iter(last.keys().copied());
        sorted[1..].sort_by_key(|group| last[group]);
        let ranks: FxHashMap<usize, usize> = sorted.into_iter().zip(0..).collect();
        let positions: Vec<(SiteIndex, usize)> =
            sites.iter().map(|site| (*site, ranks[&groups.find(numbers[site])])).collect();
        let position = |site: &SiteIndex| numbers.get(site).map_or(0, |number| positions[number - 1].1);

        let mut chain = Chain { loads_ns: vec![0.0; ranks.len()], edges: Vec::new() };
        // The calls that messages share cost little where the load is high.
        let own = |site, choice| price(site, choice).into_iter().filter(|(_, charge)| charge.shared.is_none());
        for site in self.order.iter().copied() {
            for (_, charge) in own(self.site(site), self.choice(site)).filter(|(of, _)| *of == role) {
                let owner = if charge.sends { self.choice(site).needs[0] } else { site };
                chain.loads_ns[position(&owner)] += charge.hottest_ns;
            }
        }
        for (site, readers, (helper, choice)) in cuts {
            let ns = |sends: bool| {
                own(helper, choice).filter(|(_, it)| it.sends == sends).map(|(_, it)| it.hottest_ns).sum()
            };
            let (from, to) = (position(&site), readers.iter().map(position).collect());
            chain.edges.push(Edge { from, to, send_ns: ns(true), receive_ns: ns(false) });
        }
        let members = u64::from(self.saturated.encoded.program().members(at)).max(1);
        Root { members, stages: chain.divide((spare / members) as usize + 1), positions }
    }

    /// Builds the plan in which the sites of root processes have these `stages`. Stage 0 stays at the root process.
    fn space(&self, stages: &FxHashMap<SiteIndex, u8>) -> Option<Space> {
        let helper = |site: SiteIndex| stages.get(&site).and_then(|stage| stage.checked_sub(1));
        let place = |site: SiteIndex| {
            let own = &self.site(site).place;
            let at_helper = |number| {
                Rc::new(Place { role: Role::Solo(own.role.domain(), number), distribution: Distribution::One })
            };
            helper(site).map_or_else(|| own.clone(), at_helper)
        };
        let index: FxHashMap<SiteIndex, SiteIndex> = self.order.iter().copied().zip(0..).collect();
        let (mut sites, mut exchanges, mut known) = (Vec::new(), Vec::new(), FxHashMap::default());
        for site in self.order.iter().copied() {
            let mut need = |input: SiteIndex| {
                if !self.is_local(input, site) || helper(input) == helper(site) {
                    return index[&input];
                }
                *known.entry((input, helper(site))).or_insert_with(|| {
                    let rule = if helper(site).is_some() { DECOUPLE } else { GATHER };
                    let choices = vec![Choice { means: Implementation::Move, needs: smallvec![index[&input]], rule }];
                    exchanges.push(Site { place: place(site), stream: self.site(input).stream, choices });
                    index.len() + exchanges.len() - 1
                })
            };
            let needs = self.choice(site).needs.iter().map(|input| need(*input)).collect();
            let choice = Choice { needs, ..self.moved_choice(site, &|it| helper(it).is_some())?.clone() };
            sites.push(Site { place: place(site), stream: self.site(site).stream, choices: vec![choice] });
        }
        sites.append(&mut exchanges);
        Some(Space { sites, roots: self.saturated.space.roots.iter().map(|root| index[root]).collect() })
    }
}
