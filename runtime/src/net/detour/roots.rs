//! The routes of a detour: from a helper to its root process, from there to the root process of the receiver, and on to one of its helpers.

use crate::net::{Context, Detour, Peer, Peers};
use crate::{Channel, Instance, Place, Plan};
use rustc_hash::FxHashMap;
use std::ops::Range;
use twox_hash::XxHash3_64;

/// What a process knows of root processes. Processes are named by their positions among the peers.
#[derive(Debug, Default)]
pub(crate) struct Roots {
    /// The channels of the plan; empty where there are no detours.
    hops: &'static [Channel],
    /// By signature.
    channels: FxHashMap<u64, u16>,
    /// By process of the plan: its root process.
    of: Vec<usize>,
    own: usize,
    /// In a root process, by other root process that its fault domain has hops with: the peer that is their link. Links follow the processes of the plan.
    links: FxHashMap<usize, usize>,
}

impl Roots {
    /// Whether the program can take detours.
    pub fn exist(&self) -> bool {
        !self.hops.is_empty()
    }

    /// Whether this process is a root process.
    pub fn is_root(&self) -> bool {
        self.of.get(self.own) == Some(&self.own)
    }

    /// The root process of this process.
    pub fn root_of(&self) -> usize {
        self.of[self.own]
    }

    /// Whether a peer is of the same fault domain, or shares its root process.
    pub fn is_inner(&self, index: usize) -> bool {
        self.of.get(index).is_some_and(|root| *root == self.root_of())
    }

    /// The other processes with the same root process.
    pub fn inner(&self) -> impl Iterator<Item = usize> + '_ {
        (0..self.of.len()).filter(|index| *index != self.own && self.is_inner(*index))
    }

    /// The processes of other fault domains.
    pub fn outer(&self) -> impl Iterator<Item = usize> + '_ {
        (0..self.of.len()).filter(|index| !self.is_inner(*index))
    }

    /// The links with other root processes.
    pub fn links(&self) -> Range<usize> {
        self.of.len()..self.of.len() + self.links.len()
    }

    /// The next process on the way to another one; none if there is no way.
    pub fn towards(&self, index: usize) -> Option<usize> {
        let root = self.of.get(index)?;
        match (self.is_root(), *root == self.own) {
            (false, _) => Some(self.root_of()),
            (true, true) => Some(index),
            (true, false) => self.links.get(root).copied(),
        }
    }

    /// What other plans know a channel by.
    pub fn signature(&self, channel: u16) -> Option<u64> {
        self.hops.get(channel as usize)?.hop?.signature()
    }

    /// The channel of this plan that has a signature.
    pub fn channel(&self, signature: u64) -> Option<u16> {
        self.channels.get(&signature).copied()
    }
}

/// Hashes the names of two root processes. Returns `None` if no channel connects their fault domains.
fn agreement(plan: &Plan, a: Place, b: Place) -> Option<u64> {
    let is_at = |place, role: u16| plan.roles_at(place).any(|(index, _)| index == plan.roles[role as usize].domain);
    let leads = |channel: &Channel, from, to| is_at(from, channel.from) && is_at(to, channel.to);
    let mut names = [a, b].map(|place| plan.name(place));
    names.sort();
    let has_hop = plan.channels.iter().any(|channel| leads(channel, a, b) || leads(channel, b, a));
    has_hop.then(|| XxHash3_64::oneshot(names.join(" ").as_bytes()))
}

impl Detour {
    /// Lets a durable process take detours, if its program knows its hops.
    pub fn find_roots(&mut self, cx: &Context, peers: &mut Peers) {
        let plan = cx.plan;
        let own = peers.own();
        let hops = plan.channels;
        if hops.iter().any(|channel| channel.hop.is_none()) || hops.is_empty() || own >= peers.len() {
            return;
        }
        let root = |(index, peer): (usize, &Peer)| {
            let root = plan.roles_at(plan.root_of(peer.place)).next();
            root.and_then(|(role, _)| peers.index(Instance::new(role, peer.place.member, 0))).unwrap_or(index)
        };
        let of: Vec<usize> = peers.iter().enumerate().map(root).collect();
        let channels =
            (0..).zip(hops).filter_map(|(number, channel)| Some((channel.hop?.signature()?, number))).collect();
        let mut links = FxHashMap::default();
        for other in (0..of.len()).filter(|other| of[own] == own && *other != own && of[*other] == *other) {
            let place = peers[other].place;
            if let Some(agreement) = agreement(plan, cx.me, place) {
                links.insert(other, peers.add_link(cx, place, agreement));
            }
        }
        self.roots = Roots { hops, channels, of, own, links };
        peers.iter_mut().enumerate().for_each(|(index, peer)| peer.allow_detours(self.roots.is_inner(index)));
    }

    /// The link whose hellos have this hash.
    pub fn link_with(&self, peers: &Peers, agreement: u64) -> Option<usize> {
        self.roots.links().find(|index| peers[*index].agreement() == agreement)
    }
}
