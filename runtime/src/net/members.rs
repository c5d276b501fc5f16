//! The view that a process has of the `#[rejoin]` clusters, and the [`Change`]s that it passes to its node.
//!
//! Two members may be connected by many sessions, because both can have helpers. Each helper reports the state of its sessions to its
//! root process, which emits `Joined` once all are established with one incarnation. In a durable process, the view changes only through
//! logged entries and in turns, so that a replay emits the same changes.

use super::open::{Bond, OpenSession};
use super::peers::is_linked;
use super::{Net, State};
use crate::durable::Entry;
use crate::rejoin::{
    Change, Cluster, Contact, FORMAT, Greeting, Incarnation, Layout, MembersStatus, SlotStatus, Storage, Wanted,
    set_self_incarnation,
};
use crate::wire::WireError;
use crate::wire::envelope::{self, Envelope};
use crate::{MemberId, Node, Place, Plan};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The state of a process in a program with `#[rejoin]`.
#[derive(Debug)]
pub(crate) struct Members {
    pub layout: Layout,
    /// Whether the service was started with a data directory. Without one, no member has a disk.
    has_disks: bool,
    /// The storage of this process; none if it belongs to no `#[rejoin]` member.
    pub storage: Option<Storage>,
    /// The identity that this process shows to its peers.
    pub greeting: Greeting,
    /// Whether a peer has shown that the folder of this process is an old copy.
    pub is_outdated: bool,
    /// By process: the position of its root process.
    roots: Vec<usize>,
    pub view: View,
}

/// The part of [`Members`] that a durable process restores. Members are named by the positions of their root processes.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct View {
    wanted: Option<Wanted>,
    /// The last version of `wanted` that the node has seen.
    announced: Option<u64>,
    /// By member and by helper of this root process: the last report.
    reports: BTreeMap<usize, BTreeMap<usize, Contact>>,
    /// The members whose sessions have changed since the last turn.
    changed: BTreeSet<usize>,
    /// By member: whether the last change was `Joined`, and the last incarnation that has joined.
    seen: BTreeMap<usize, (bool, Option<Incarnation>)>,
    /// Whether the state is older than this view, and may therefore refer to slots that are vacant by now.
    pub has_history: bool,
    /// The highest version that was passed to [`Net::ready`].
    pub completed: Option<u64>,
}

impl Members {
    /// Returns the storage of a process; none if it belongs to no `#[rejoin]` member.
    pub fn storage_at(&self, plan: &Plan, place: Place) -> Option<Storage> {
        self.layout.cluster_at(plan, place).map(|cluster| if self.has_disks { cluster.storage } else { Storage::None })
    }

    /// Returns the clusters whose location runs in a root process.
    fn clusters_at(&self, plan: &'static Plan, root: Place) -> impl Iterator<Item = Cluster> + use<> {
        self.layout.clusters.iter().copied().filter(move |it| plan.roles_at(root).any(|(role, _)| role == it.role))
    }

    fn is_wanted(&self, plan: &Plan, cluster: Cluster, slot: u32) -> bool {
        let listed = self.view.wanted.as_ref().and_then(|it| it.clusters.get(plan.roles[cluster.role as usize].name));
        listed.map_or(slot < cluster.founders, |slots| slots.contains(&slot))
    }

    /// Returns whether a root process belongs to a `#[rejoin]` member that is not wanted.
    pub fn is_vacant(&self, plan: &'static Plan, root: Place) -> bool {
        let mut clusters = self.clusters_at(plan, root).peekable();
        clusters.peek().is_some() && clusters.all(|cluster| !self.is_wanted(plan, cluster, root.member))
    }
}

impl Net {
    /// Gives this process its view of the clusters in `layout`, if there are any.
    pub(crate) fn join(&mut self, layout: Layout, has_disks: bool) {
        if layout.clusters.is_empty() {
            return;
        }
        let (plan, me, own) = (self.plan, self.me, self.peers.own);
        let places: Vec<Place> = plan.places().collect();
        let roots: Vec<usize> = places.iter().map(|it| places.binary_search(&plan.home(*it)).unwrap_or(own)).collect();
        let greeting = Greeting { incarnation: Some(Incarnation::FOUNDER), starts: 0, nonce: 0 };
        let mut members =
            Members { layout, has_disks, storage: None, greeting, is_outdated: false, roots, view: View::default() };
        members.storage = members.storage_at(plan, me);
        let observes = |one, other| members.clusters_at(plan, other).any(|it| layout.observes(plan, one, it.role));
        let helpers: Vec<usize> = (0..places.len()).filter(|at| *at != own && members.roots[*at] == own).collect();
        let mut reports: BTreeMap<usize, BTreeMap<usize, Contact>> = BTreeMap::new();
        for (index, place) in places.iter().copied().enumerate().filter(|(at, _)| *at != own && !self.is_hosted) {
            let (peer, root) = (&mut self.peers.all[index], members.roots[index]);
            let rejoins = layout.cluster_at(plan, place).is_some();
            if root == members.roots[own] {
                peer.bond = if rejoins { Bond::Inner } else { Bond::Fixed };
                continue;
            }
            if (rejoins || members.storage.is_some()) && (peer.wanted || observes(me, place) || observes(place, me)) {
                (peer.bond, peer.wanted) = (Bond::Open, true);
            }
            for helper in helpers.iter().filter(|helper| rejoins && is_linked(plan, places[**helper], place)) {
                reports.entry(root).or_default().insert(*helper, Contact::Pending);
            }
        }
        members.view.reports = reports;
        self.members = Some(Box::new(members));
    }

    /// Sets the incarnation under which a member with a disk creates its initial state and replays its log.
    pub(crate) fn resume_as(&mut self, node: &mut dyn Node, stored: Incarnation) {
        if let Some(Members { storage: Some(storage), greeting, .. }) = self.members.as_deref_mut() {
            greeting.incarnation = Some(stored);
            set_self_incarnation(stored.at_start(*storage));
            node.renew();
        }
    }

    /// Returns whether this process belongs to a lazy member.
    pub(crate) fn is_lazy(&self) -> bool {
        self.members.as_ref().is_some_and(|members| members.storage == Some(Storage::Lazy))
    }

    /// Returns whether this is a helper that has not learned its incarnation yet. It takes no turn until then.
    pub(crate) fn awaits_incarnation(&self) -> bool {
        self.members.as_ref().is_some_and(|members| members.greeting.incarnation.is_none())
    }

    /// Reports that this member has completed a version of [`Wanted`]. A lazy process first syncs its log.
    pub fn ready(&mut self, version: u64) {
        if self.durable.as_ref().is_none_or(|log| log.is_live()) {
            self.readiness.renew_lease();
        }
        let Some(members) = self.members.as_mut().filter(|members| members.view.completed < Some(version)) else {
            return;
        };
        match &mut self.lazy {
            Some(lazy) => lazy.hold_ready(version),
            None => members.view.completed = Some(version),
        }
    }

    /// Takes the contents of the file `wanted`, unless this process already has that version or a later one.
    pub(crate) fn want(&mut self, wanted: Wanted) {
        crate::watchdog::overdue::follow(&wanted);
        let Some(members) = &mut self.members else { return };
        let before = members.view.wanted.as_ref().map(|known| known.version);
        if before >= Some(wanted.version) {
            return;
        }
        let json = serde_json::to_vec(&wanted).unwrap_or_default();
        members.view.wanted = Some(wanted);
        self.note(Entry::Wanted { json: &json }, true);
        self.mark_vacant();
        // Until its first session, elements for a peer are queued, because processes do not start at the same time.
        for index in (0..self.peers.all.len()).filter(|_| before.is_none()) {
            let peer = &self.peers.all[index];
            if peer.open.is_vacant && peer.met.is_none() {
                self.end_open(index, "its slot is vacant");
            }
        }
    }

    fn mark_vacant(&mut self) {
        let Some(members) = &self.members else { return };
        let places: Vec<Place> = self.plan.places().collect();
        let is_vacant = |index: usize| members.is_vacant(self.plan, places[members.roots[index]]);
        // Members that are being retired still need one another.
        let is_retiring = is_vacant(self.peers.own);
        for (index, peer) in self.peers.all.iter_mut().enumerate().filter(|(_, peer)| peer.bond == Bond::Open) {
            peer.open.is_vacant = is_vacant(index) && !is_retiring;
        }
    }

    /// Records that an open session was confirmed or has ended. The next turn handles it.
    pub(super) fn contact_changed(&mut self, index: usize) {
        let Some(members) = &mut self.members else { return };
        members.view.changed.insert(members.roots[index]);
        match &mut self.durable {
            Some(log) => log.ask_for_turn(),
            None => self.again = true,
        }
    }

    /// Takes the report of a helper about its sessions with the member whose root process is at `root`.
    pub(super) fn contact_reported(&mut self, helper: u32, root: u32, contact: Contact) -> Result<(), WireError> {
        let view = self.members.as_mut().map(|members| &mut members.view);
        let report = view.and_then(|view| view.reports.get_mut(&(root as usize))?.get_mut(&(helper as usize)));
        *report.ok_or(WireError::Channel(envelope::CHANNEL))? = contact;
        self.contact_changed(root as usize);
        Ok(())
    }

    /// Returns whether a turn is needed to pass on changes.
    pub(crate) fn has_changes(&self) -> bool {
        self.members.as_deref().is_some_and(|Members { view, .. }| {
            !view.changed.is_empty() || view.announced != view.wanted.as_ref().map(|wanted| wanted.version)
        })
    }

    /// Begins a turn: passes changes to the node, or reports them to the root process.
    #[inline]
    pub(crate) fn announce(&mut self, node: &mut dyn Node) {
        if self.has_changes()
            && let Some(mut members) = self.members.take()
        {
            self.announce_wanted(&mut members, node);
            for root in std::mem::take(&mut members.view.changed) {
                self.announce_contact(&mut members, node, root);
            }
            self.members = Some(members);
        }
    }

    fn announce_wanted(&self, members: &mut Members, node: &mut dyn Node) {
        let Some(version) = members.view.wanted.as_ref().map(|wanted| wanted.version) else { return };
        let before = members.view.announced.replace(version);
        if before == Some(version) {
            return;
        }
        let (plan, layout) = (self.plan, members.layout);
        for cluster in layout.clusters.iter().filter(|cluster| layout.observes(plan, self.me, cluster.role)) {
            let slots = 0..plan.roles[cluster.role as usize].members;
            let slots = slots.filter(|slot| members.is_wanted(plan, *cluster, *slot)).map(MemberId::new).collect();
            node.observe(cluster.role, &Change::Wanted { version, slots });
        }
        if before.is_none() {
            let own = members.greeting.incarnation.unwrap_or_default();
            self.emit(members, node, self.me, &Change::Joined(MemberId::new(self.me.member), own));
        }
    }

    fn announce_contact(&mut self, members: &mut Members, node: &mut dyn Node, root: usize) {
        let (own, place) = (self.peers.own, self.peers.all[root].place);
        if members.clusters_at(self.plan, place).next().is_none() {
            return;
        }
        let peers = self.peers.all.iter().zip(&members.roots).filter(|(it, of)| **of == root && it.bond == Bond::Open);
        let reports = members.view.reports.get(&root).into_iter().flat_map(BTreeMap::values).copied();
        let Some(contact) = peers.map(|(peer, _)| peer.contact()).chain(reports).reduce(Contact::and) else { return };
        if members.roots[own] != own {
            self.send_envelope(members.roots[own], Envelope::Contact { from: own as u32, root: root as u32, contact });
        }
        let (slot, seen) = (MemberId::new(place.member), members.view.seen.get(&root).copied());
        let change = match (contact, seen) {
            (Contact::Up(incarnation), _) => {
                members.view.seen.insert(root, (true, Some(incarnation)));
                Change::Joined(slot, incarnation)
            }
            (_, Some((false, _))) | (Contact::Pending, None) => return,
            (_, Some((true, last))) => {
                members.view.seen.insert(root, (false, last));
                Change::Lost(slot)
            }
            (Contact::Down, None) => {
                members.view.seen.insert(root, (false, None));
                if members.is_vacant(self.plan, place) && !members.view.has_history {
                    return;
                }
                Change::Lost(slot)
            }
        };
        self.emit(members, node, place, &change);
    }

    /// Passes a change of the member in the root process `root` to the node, if that observes its cluster.
    fn emit(&self, members: &Members, node: &mut dyn Node, root: Place, change: &Change<()>) {
        for cluster in members.clusters_at(self.plan, root) {
            if members.layout.observes(self.plan, self.me, cluster.role) {
                node.observe(cluster.role, change);
            }
        }
    }

    /// Returns the response to `GET /members`.
    pub(crate) fn members_status(&self) -> MembersStatus {
        let mut status = MembersStatus { format: FORMAT, obstacle: self.obstacle(), ..MembersStatus::default() };
        let Some(members) = &self.members else { return status };
        let (plan, view) = (self.plan, &members.view);
        (status.incarnation, status.ready) = (members.greeting.incarnation, view.completed);
        status.wanted = view.announced.unwrap_or(0);
        status.reports_ready = members.layout.reports_ready(plan, self.me);
        let open = self.peers.all.iter().zip(&members.roots).filter(|(peer, _)| peer.bond == Bond::Open);
        let own = members.roots[self.peers.own];
        let roots: BTreeSet<usize> =
            open.map(|(_, root)| root).chain(view.reports.keys()).copied().chain([own]).collect();
        for root in roots {
            let place = self.peers.all[root].place;
            let (is_joined, incarnation) = match root == own {
                true => (self.peers.family_stands(), members.greeting.incarnation),
                false => view.seen.get(&root).copied().unwrap_or_default(),
            };
            for cluster in members.clusters_at(plan, place) {
                let is_wanted = members.is_wanted(plan, cluster, place.member);
                let slots = status.clusters.entry(plan.roles[cluster.role as usize].name.into()).or_default();
                slots.push(SlotStatus { slot: place.member, is_wanted, is_joined, incarnation });
            }
        }
        status
    }

    /// Returns the view and the open sessions for a snapshot. A lazy process saves neither.
    pub(crate) fn saved_members(&self) -> Option<(View, Vec<OpenSession>)> {
        let members = self.members.as_ref().filter(|members| !self.is_lazy() && members.view.wanted.is_some())?;
        Some((members.view.clone(), self.peers.all.iter().map(|peer| peer.open.clone()).collect()))
    }

    /// Continues with the members in a snapshot. If it has none, the next turns announce all of them anew.
    pub(crate) fn restore_members(&mut self, saved: Option<(View, Vec<OpenSession>)>) {
        let saved = saved.filter(|_| !self.is_lazy());
        let Some(members) = &mut self.members else { return };
        let Some((view, sessions)) = saved else { return members.view.has_history = true };
        members.view = view;
        self.peers.all.iter_mut().zip(sessions).for_each(|(peer, session)| peer.open = session);
        self.mark_vacant();
    }

    /// Drops or accepts all elements for other processes. A lazy process drops them while it replays its log.
    pub(crate) fn mute(&mut self, is_muted: bool) {
        let state = if is_muted { State::Failed } else { State::Disconnected };
        (0..self.peers.all.len()).for_each(|index| self.peers.set(index, state));
    }
}
