//! The view that a process has of the `#[rejoin]` clusters, and the [`Change`]s that it passes to its node.
//!
//! Two members may be connected by many sessions, because both can have helpers. Each helper reports the state of its sessions to its
//! root process, which emits `Joined` once all are established with one incarnation. In a durable process, the view changes only through
//! logged entries and in turns, so that a replay emits the same changes.

use super::peers::{OpenSession, is_linked};
use super::readiness::is_replicated;
use super::{Bond, Context, Peer, Peers, State};
use crate::rejoin::{
    Change, Cluster, FORMAT, Incarnation, Layout, MembersStatus, Obstacle, SlotStatus, Storage, Wanted,
    set_self_incarnation,
};
use crate::turn_log::Entry;
use crate::wire::WireError;
use crate::wire::envelope::{self, Envelope};
use crate::wire::greeting::{Contact, Greeting};
use crate::wire::hello::Refusal;
use crate::{MemberId, Node, Place, Plan};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The view of the `#[rejoin]` clusters. It stays empty in a program without them.
#[derive(Debug)]
pub(crate) struct Members {
    layout: Layout,
    /// Whether the service was started with a data directory. Without one, no member has a disk.
    has_disks: bool,
    /// The storage of this process; none if it belongs to no `#[rejoin]` member.
    storage: Option<Storage>,
    /// The identity that this process shows to its peers.
    greeting: Greeting,

    /// By process: the position of its root process.
    roots: Vec<usize>,
    view: View,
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
    has_history: bool,
    /// The highest version that was passed to [`Net::ready`](super::Net::ready).
    completed: Option<u64>,
}

impl Members {
    /// Returns the view of a program without `#[rejoin]`.
    pub fn none() -> Members {
        let greeting = Greeting { incarnation: Some(Incarnation::FOUNDER), starts: 0, nonce: 0 };
        Members {
            layout: Layout::NONE,
            has_disks: false,
            storage: None,
            greeting,
            roots: Vec::new(),
            view: View::default(),
        }
    }

    /// Returns whether the program has `#[rejoin]` clusters.
    #[inline]
    pub fn exist(&self) -> bool {
        !self.layout.clusters.is_empty()
    }

    pub fn layout(&self) -> &Layout {
        &self.layout
    }

    pub fn storage(&self) -> Option<Storage> {
        self.storage
    }

    pub fn greeting(&self) -> Greeting {
        self.greeting
    }

    pub fn set_greeting(&mut self, greeting: Greeting) {
        self.greeting = greeting;
    }

    /// Returns whether this is a helper that has not learned its incarnation yet. It takes no turn until then.
    pub fn awaits_incarnation(&self) -> bool {
        self.greeting.incarnation.is_none()
    }

    /// Sets whether the state is older than this view.
    pub fn set_history(&mut self, has_history: bool) {
        self.view.has_history = has_history;
    }

    /// Returns whether completing `version` would be news.
    pub fn is_pending(&self, version: u64) -> bool {
        self.exist() && self.view.completed < Some(version)
    }

    /// Records that this member has completed a version of [`Wanted`].
    pub fn complete(&mut self, version: u64) {
        self.view.completed = self.view.completed.max(Some(version));
    }

    /// Takes the highest version that was completed since the last call.
    pub fn take_completed(&mut self) -> Option<u64> {
        self.view.completed.take()
    }

    /// Returns whether a turn is needed to pass on changes.
    #[inline]
    pub fn has_changes(&self, peers: &Peers) -> bool {
        let View { changed, announced, wanted, .. } = &self.view;
        self.exist()
            && (!changed.is_empty()
                || !peers.changed().is_empty()
                || *announced != wanted.as_ref().map(|wanted| wanted.version))
    }

    /// Begins a turn: passes changes to the node, or reports them to the root process.
    #[inline]
    pub fn announce(&mut self, cx: &mut Context, peers: &mut Peers, node: &mut dyn Node) {
        if self.has_changes(peers) {
            self.announce_wanted(cx, node);
            self.view.changed.extend(peers.take_changed().into_iter().map(|index| self.roots[index]));
            for root in std::mem::take(&mut self.view.changed) {
                self.announce_contact(cx, peers, node, root);
            }
        }
    }

    /// Returns the view and the open sessions for a snapshot. A lazy process saves neither.
    pub fn saved(&self, cx: &Context, peers: &Peers) -> Option<(View, Vec<OpenSession>)> {
        let mut view = (!cx.storage.is_lazy() && self.view.wanted.is_some()).then(|| self.view.clone())?;
        view.changed.extend(peers.changed().iter().map(|index| self.roots[*index]));
        Some((view, peers.iter().map(|peer| peer.open().clone()).collect()))
    }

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

    /// Gives this process its view of the clusters in `layout`, if there are any.
    pub fn join(&mut self, cx: &mut Context, peers: &mut Peers, layout: Layout, has_disks: bool) {
        if layout.clusters.is_empty() {
            return;
        }
        let (plan, me, own) = (cx.plan, cx.me, peers.own());
        let places: Vec<Place> = plan.places().collect();
        let roots: Vec<usize> =
            places.iter().map(|it| places.binary_search(&plan.root_of(*it)).unwrap_or(own)).collect();
        (self.layout, self.has_disks, self.roots) = (layout, has_disks, roots);
        self.storage = self.storage_at(plan, me);
        cx.rejoins = self.storage.is_some();
        let observes = |one, other| self.clusters_at(plan, other).any(|it| layout.observes(plan, one, it.role));
        let helpers: Vec<usize> = (0..places.len()).filter(|at| *at != own && self.roots[*at] == own).collect();
        let mut reports: BTreeMap<usize, BTreeMap<usize, Contact>> = BTreeMap::new();
        for (index, place) in places.iter().copied().enumerate().filter(|(at, _)| *at != own && !cx.storage.is_hosted())
        {
            let (peer, root) = (&mut peers[index], self.roots[index]);
            let rejoins = layout.cluster_at(plan, place).is_some();
            if root == self.roots[own] {
                peer.set_bond(if rejoins { Bond::Inner } else { Bond::Fixed });
                continue;
            }
            if (rejoins || self.storage.is_some()) && (peer.wanted() || observes(me, place) || observes(place, me)) {
                peer.set_bond(Bond::Open);
            }
            for helper in helpers.iter().filter(|helper| rejoins && is_linked(plan, places[**helper], place)) {
                reports.entry(root).or_default().insert(*helper, Contact::Pending);
            }
        }
        self.view.reports = reports;
    }

    /// Sets the incarnation under which a member with a disk creates its initial state and replays its log.
    pub fn resume_as(&mut self, node: &mut dyn Node, stored: Incarnation) {
        if let Some(storage) = self.storage {
            self.greeting.incarnation = Some(stored);
            set_self_incarnation(stored.at_start(storage));
            node.renew();
        }
    }

    /// Takes the contents of the file `wanted`, unless this process already has that version or a later one.
    pub fn want(&mut self, cx: &mut Context, peers: &mut Peers, wanted: Wanted) {
        crate::watchdog::follow(&wanted);
        if !self.exist() {
            return;
        }
        let before = self.view.wanted.as_ref().map(|known| known.version);
        if before >= Some(wanted.version) {
            return;
        }
        let json = serde_json::to_vec(&wanted).unwrap_or_default();
        self.view.wanted = Some(wanted);
        cx.storage.note(Entry::Wanted { json: &json }, true);
        self.mark_vacant(cx, peers);
        // Until its first session, elements for a peer are queued, because processes do not start at the same time.
        for index in (0..peers.len()).filter(|_| before.is_none()) {
            let peer = &peers[index];
            if peer.open().is_vacant && peer.met().is_none() {
                peers.end_open(cx, index, "its slot is vacant");
            }
        }
    }

    fn mark_vacant(&self, cx: &Context, peers: &mut Peers) {
        let places: Vec<Place> = cx.plan.places().collect();
        let is_vacant = |index: usize| self.is_vacant(cx.plan, places[self.roots[index]]);
        // Members that are being retired still need one another.
        let is_retiring = is_vacant(peers.own());
        for (index, peer) in peers.iter_mut().enumerate().filter(|(_, peer)| peer.bond() == Bond::Open) {
            peer.set_vacant(is_vacant(index) && !is_retiring);
        }
    }

    /// Checks that the process that sends `greeting` may have the open session at `index`.
    ///
    /// # Errors
    /// Refuses a process that has been replaced, has lost its state, or runs on an old copy of its folder.
    pub fn check_greeting(
        &self,
        cx: &Context,
        peers: &Peers,
        index: usize,
        greeting: &Greeting,
    ) -> Result<(), Refusal> {
        let peer = &peers[index];
        let Some(known) = &peer.open().known else { return Ok(()) };
        match self.storage_at(cx.plan, peer.place) {
            Some(storage) => greeting.may_follow(known, storage, peer.met().is_some()),
            None if greeting.nonce == known.nonce || cx.plan.is_restartable(peer.place) => Ok(()),
            None => Err(Refusal::Incarnation),
        }
    }

    /// Takes the report of a helper about its sessions with the member whose root process is at `root`.
    pub fn contact_reported(
        &mut self,
        cx: &mut Context,
        helper: u32,
        root: u32,
        contact: Contact,
    ) -> Result<(), WireError> {
        let report = self.view.reports.get_mut(&(root as usize)).and_then(|all| all.get_mut(&(helper as usize)));
        *report.ok_or(WireError::Channel(envelope::CHANNEL))? = contact;
        self.view.changed.insert(self.roots[root as usize]);
        cx.ask_for_turn();
        Ok(())
    }

    fn announce_wanted(&mut self, cx: &Context, node: &mut dyn Node) {
        let Some(version) = self.view.wanted.as_ref().map(|wanted| wanted.version) else { return };
        let before = self.view.announced.replace(version);
        if before == Some(version) {
            return;
        }
        let (plan, layout) = (cx.plan, self.layout);
        for cluster in layout.clusters.iter().filter(|cluster| layout.observes(plan, cx.me, cluster.role)) {
            let slots = 0..plan.roles[cluster.role as usize].members;
            let slots = slots.filter(|slot| self.is_wanted(plan, *cluster, *slot)).map(MemberId::new).collect();
            node.observe(cluster.role, &Change::Wanted { version, slots });
        }
        if before.is_none() {
            let own = self.greeting.incarnation.unwrap_or_default();
            self.emit(cx, node, cx.me, &Change::Joined(MemberId::new(cx.me.member), own));
        }
    }

    fn announce_contact(&mut self, cx: &mut Context, peers: &mut Peers, node: &mut dyn Node, root: usize) {
        let (own, place) = (peers.own(), peers[root].place);
        if self.clusters_at(cx.plan, place).next().is_none() {
            return;
        }
        let open = peers.iter().zip(&self.roots).filter(|(it, of)| **of == root && it.bond() == Bond::Open);
        let reports = self.view.reports.get(&root).into_iter().flat_map(BTreeMap::values).copied();
        let Some(contact) = open.map(|(peer, _)| peer.contact()).chain(reports).reduce(Contact::and) else { return };
        if self.roots[own] != own {
            peers.send_envelope(
                cx,
                self.roots[own],
                Envelope::Contact { from: own as u32, root: root as u32, contact },
            );
        }
        let (slot, seen) = (MemberId::new(place.member), self.view.seen.get(&root).copied());
        let change = match (contact, seen) {
            (Contact::Up(incarnation), _) => {
                self.view.seen.insert(root, (true, Some(incarnation)));
                Change::Joined(slot, incarnation)
            }
            (_, Some((false, _))) | (Contact::Pending, None) => return,
            (_, Some((true, last))) => {
                self.view.seen.insert(root, (false, last));
                Change::Lost(slot)
            }
            (Contact::Down, None) => {
                self.view.seen.insert(root, (false, None));
                if self.is_vacant(cx.plan, place) && !self.view.has_history {
                    return;
                }
                Change::Lost(slot)
            }
        };
        self.emit(cx, node, place, &change);
    }

    /// Passes a change of the member in the root process `root` to the node, if that observes its cluster.
    fn emit(&self, cx: &Context, node: &mut dyn Node, root: Place, change: &Change<()>) {
        for cluster in self.clusters_at(cx.plan, root) {
            if self.layout.observes(cx.plan, cx.me, cluster.role) {
                node.observe(cluster.role, change);
            }
        }
    }

    /// Returns the response to `GET /members`.
    pub fn status(&self, cx: &Context, peers: &Peers) -> MembersStatus {
        let mut status =
            MembersStatus { format: FORMAT, obstacle: self.obstacle(cx, peers), ..MembersStatus::default() };
        if !self.exist() {
            return status;
        }
        let (plan, view) = (cx.plan, &self.view);
        (status.incarnation, status.ready) = (self.greeting.incarnation, view.completed);
        status.wanted = view.announced.unwrap_or(0);
        status.reports_ready = self.layout.reports_ready(plan, cx.me);
        let open = peers.iter().zip(&self.roots).filter(|(peer, _)| peer.bond() == Bond::Open);
        let own = self.roots[peers.own()];
        let roots: BTreeSet<usize> =
            open.map(|(_, root)| root).chain(view.reports.keys()).copied().chain([own]).collect();
        for root in roots {
            let place = peers[root].place;
            let (is_joined, incarnation) = match root == own {
                true => (peers.domain_stands(), self.greeting.incarnation),
                false => view.seen.get(&root).copied().unwrap_or_default(),
            };
            for cluster in self.clusters_at(plan, place) {
                let is_wanted = self.is_wanted(plan, cluster, place.member);
                let slots = status.clusters.entry(plan.roles[cluster.role as usize].name.into()).or_default();
                slots.push(SlotStatus { slot: place.member, is_wanted, is_joined, incarnation });
            }
        }
        status
    }

    /// Returns the reason why the others cannot rely on this process, unless it is ready.
    pub fn obstacle(&self, cx: &Context, peers: &Peers) -> Option<Obstacle> {
        // A retiring member gets no reports, and must not block a rollout.
        let reports = self.layout.reports_ready(cx.plan, cx.me) && !self.is_vacant(cx.plan, cx.me);
        let has_reported = reports.then_some(self.view.completed.is_some());
        // Fixed peers that are away later change nothing.
        let has_met = |peer: &Peer| peer.met().is_some() || peer.state() == State::Failed || peer.bond() == Bond::Open;
        let is_connected = peers.domain_stands() && peers.iter().all(|it| !it.wanted() || has_met(it));
        let own = cx.readiness.obstacle(has_reported, reports && is_replicated(cx.plan, cx.me));
        own.or((cx.stopping || !is_connected).then_some(Obstacle::Disconnected))
    }

    /// Continues with the members in a snapshot. If it has none, the next turns announce all of them anew.
    pub fn restore(&mut self, cx: &Context, peers: &mut Peers, saved: Option<(View, Vec<OpenSession>)>) {
        let saved = saved.filter(|_| !cx.storage.is_lazy());
        if !self.exist() {
            return;
        }
        let Some((view, sessions)) = saved else { return self.view.has_history = true };
        self.view = view;
        peers.iter_mut().zip(sessions).for_each(|(peer, session)| peer.restore_open(session));
        self.mark_vacant(cx, peers);
    }
}
