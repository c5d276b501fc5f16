//! Decides which changes of members are allowed, and which steps carry them out.
//!
//! The rules know no protocol. They rely on `ready`: once all wanted members have completed a version, the program needs no other
//! member, and tolerates as many failures as it was designed for. So state is destroyed only then.
//!
//! A lost member may only be unmounted, and giving its slot away is final too. That is allowed while a majority has its state. With
//! fewer members, the version rises: if they complete it, the program can do without the others, whatever quorums it uses.

use super::{Cluster, Health, Member, MemberRecord, Phase, Slot};
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use suki_runtime_base::rejoin::Identity;

/// The reason why a change is not allowed. Nothing has changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "snake_case")]
#[allow(missing_docs, reason = "the messages document the variants")]
pub enum Refusal {
    #[error("the program has no cluster called `{name}`")]
    UnknownCluster { name: String, known: Vec<String> },
    #[error("`{cluster}` is not `#[rejoin]`, so its members are fixed")]
    Fixed { cluster: String },
    #[error("`{cluster}` can have 1 to {slots} members")]
    Size { cluster: String, count: u32, slots: u32 },
    #[error("slot {slot} of `{cluster}` has no member, or one that is retiring")]
    Vacant { cluster: String, slot: u32 },
    #[error("that destroys state, and another member is lost or not ready")]
    NotReady { others: Vec<Member> },
    #[error("that destroys state, and the other members of `{cluster}` are not a majority")]
    Minority { cluster: String },
    /// `members` are all that are down or not ready.
    #[error("the remaining members of `{cluster}` cannot complete a change")]
    Stalled { cluster: String, members: Vec<Member> },
}

/// An operation on one member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Action {
    /// Stop it, set its storage aside, and create empty storage with this identity. This must be repeatable.
    Create(Identity),
    /// Raise the version for it. This only changes the record.
    Announce,
    /// End its change. This only changes the record.
    Admit,
    /// Stop it, and set its storage aside. This must be repeatable.
    Remove,
}

/// An action that is due. The platform performs it, calls [`MemberRecord::complete`], and stores the record.
#[derive(Clone, Copy, Debug)]
pub struct Step<'a> {
    /// The cluster of the member.
    pub cluster: &'a Cluster,
    /// Its slot.
    pub slot: u32,
    /// The operation.
    pub action: Action,
}

/// Returns the lost member that keeps a change of `member` from completing, if there is one.
pub fn blocker<'a>(member: &'a Member, members: &'a [Member]) -> Option<&'a Member> {
    match member.phase {
        Phase::Active => None,
        Phase::Starting | Phase::Joining => Some(member).filter(|member| member.is_lost()),
        Phase::Retiring => members.iter().find(|other| other.is_wanted() && other.can_rejoin && other.is_lost()),
    }
}

/// Returns whether a member gives no reason to keep the state of others. One that can never be replaced must not block them.
fn is_settled(member: &Member) -> bool {
    let is_ready = member.phase == Phase::Active && member.health == Health::Ready;
    is_ready || !member.is_wanted() || (!member.can_rejoin && member.health.is_down())
}

/// Fails unless all members are settled, apart from the `slots` of `cluster`.
///
/// Other clusters count too, because they may report on this one: only the proposers know whether an acceptor has caught up.
fn check_others(cluster: &Cluster, slots: &[u32], members: &[Member]) -> Result<(), Refusal> {
    let is_other = |member: &&Member| member.cluster != cluster.name() || !slots.contains(&member.slot);
    let others: Vec<Member> = members.iter().filter(is_other).filter(|it| !is_settled(it)).cloned().collect();
    if others.is_empty() { Ok(()) } else { Err(Refusal::NotReady { others }) }
}

fn find<'a>(clusters: &'a [Cluster], name: &str) -> Result<&'a Cluster, Refusal> {
    let known = || clusters.iter().flat_map(|cluster| cluster.names.clone()).collect();
    match clusters.iter().find(|cluster| cluster.is_called(name)) {
        None => Err(Refusal::UnknownCluster { name: name.into(), known: known() }),
        Some(Cluster { founders: None, .. }) => Err(Refusal::Fixed { cluster: name.into() }),
        Some(cluster) => Ok(cluster),
    }
}

fn health<'a>(members: &'a [Member], cluster: &Cluster, slot: u32) -> &'a Health {
    let found = members.iter().find(|member| member.cluster == cluster.name() && member.slot == slot);
    found.map_or(&Health::Unreachable, |member| &member.health)
}

impl MemberRecord {
    /// Raises the version if a member has gone down, and a cluster lacks a majority. Returns whether it has, so that `members` are
    /// out of date.
    ///
    /// Call this with each observation, and before [`replace`](Self::replace) and [`scale`](Self::scale).
    pub fn note_failures(&mut self, clusters: &[Cluster], members: &[Member]) -> bool {
        let (is_in_doubt, mut has_new) = (!self.has_majorities(clusters, members), false);
        for cluster in clusters.iter().filter(|cluster| cluster.founders.is_some()) {
            let mut slots = self.slots(cluster);
            for (at, slot) in &mut slots {
                let health = health(members, cluster, *at);
                let is_new = is_in_doubt && health.is_down() && !slot.is_down;
                slot.is_down = is_new || (slot.is_down && *health != Health::Ready);
                has_new |= is_new;
            }
            self.set(cluster, slots);
        }
        self.version += u64::from(has_new);
        has_new
    }

    /// Makes the next [`note_failures`](Self::note_failures) start over. Call this after a time without observations, in which a
    /// member may have recovered and gone down again.
    pub fn forget_failures(&mut self) {
        self.all_slots().for_each(|slot| slot.is_down = false);
    }

    /// Returns whether, in each cluster that reports `ready`, most occupied slots have a member that runs and is not changing.
    ///
    /// An unreachable or stalled member does not count: it may turn out to be lost.
    fn has_majorities(&self, clusters: &[Cluster], members: &[Member]) -> bool {
        clusters.iter().filter(|cluster| cluster.reports_ready).all(|cluster| {
            let slots = self.slots(cluster);
            let active = slots.iter().filter(|(_, slot)| slot.phase == Phase::Active);
            let healths = active.map(|(at, _)| health(members, cluster, *at));
            2 * healths.filter(|health| matches!(health, Health::Connecting | Health::Behind | Health::Ready)).count()
                > slots.len()
        })
    }

    /// Fails unless the program can do without the members of `cluster` that are down.
    fn check_remaining(&self, clusters: &[Cluster], cluster: &Cluster, members: &[Member]) -> Result<(), Refusal> {
        if !cluster.reports_ready || self.has_majorities(clusters, members) {
            return Ok(());
        }
        // The running members must have completed a version since the others went down.
        let is_noted =
            self.slots(cluster).iter().all(|(at, it)| it.is_down || !health(members, cluster, *at).is_down());
        let has_witness = members.iter().any(|it| it.cluster == cluster.name() && it.is_wanted() && is_settled(it));
        let unsettled: Vec<Member> = members.iter().filter(|member| !is_settled(member)).cloned().collect();
        if is_noted && has_witness && unsettled.iter().all(|member| member.health.is_down()) {
            return Ok(());
        }
        Err(Refusal::Stalled { cluster: cluster.name().into(), members: unsettled })
    }

    /// Raises the version if [`replace`](Self::replace) would destroy state that the other members have to stand in for.
    ///
    /// They are ready again only after a write, so the replacement is refused even if a disk has hung unnoticed in an idle service.
    ///
    /// # Errors
    /// Fails as `replace` would.
    pub fn prepare_replacement(
        &mut self,
        clusters: &[Cluster],
        members: &[Member],
        (name, slot): (&str, u32),
    ) -> Result<(), Refusal> {
        let (cluster, mut trial) = (find(clusters, name)?, self.clone());
        trial.replace(clusters, members, (name, slot), Identity::founder())?;
        let has_state = !matches!(health(members, cluster, slot), Health::Lost(_));
        self.version += u64::from(trial != *self && has_state && cluster.reports_ready);
        Ok(())
    }

    /// Begins to replace a member by an empty one with a new `identity`. Does nothing if a new member is already joining there.
    ///
    /// # Errors
    /// Fails if there is no such member; if it is lost and the others cannot complete a change; or if it still has its state and the
    /// others are not all ready, or not a majority.
    pub fn replace(
        &mut self,
        clusters: &[Cluster],
        members: &[Member],
        (name, slot): (&str, u32),
        identity: Identity,
    ) -> Result<(), Refusal> {
        let cluster = find(clusters, name)?;
        let (mut slots, health) = (self.slots(cluster), health(members, cluster, slot));
        match slots.get(&slot).map(|it| it.phase) {
            None | Some(Phase::Retiring) => return Err(Refusal::Vacant { cluster: name.into(), slot }),
            Some(Phase::Starting | Phase::Joining) if !health.is_down() => return Ok(()),
            Some(_) if matches!(health, Health::Lost(_)) => self.check_remaining(clusters, cluster, members)?,
            Some(_) => {
                check_others(cluster, &[slot], members)?;
                let wanted = slots.values().filter(|it| it.phase != Phase::Retiring).count();
                if cluster.reports_ready && slots[&slot].id.is_some() && wanted <= 2 {
                    return Err(Refusal::Minority { cluster: name.into() });
                }
            }
        }
        slots.insert(slot, self.successor(cluster, identity, Phase::Starting));
        self.set(cluster, slots);
        Ok(())
    }

    /// Begins to change the number of members to `count`. `draw` makes the identities of new ones.
    ///
    /// New members take the lowest free slots. Members that are down retire first, then those that are joining, then the highest.
    ///
    /// # Errors
    /// Fails if there are too few slots, or if an active member would retire while a remaining one is not ready.
    pub fn scale(
        &mut self,
        clusters: &[Cluster],
        members: &[Member],
        (name, count): (&str, u32),
        draw: impl Fn() -> Identity,
    ) -> Result<(), Refusal> {
        let cluster = find(clusters, name)?;
        if !(1..=cluster.slots).contains(&count) {
            return Err(Refusal::Size { cluster: name.into(), count, slots: cluster.slots });
        }
        let (mut slots, count) = (self.slots(cluster), count as usize);
        let is_down = |slot: u32| health(members, cluster, slot).is_down();
        let (mut wanted, free): (Vec<u32>, Vec<u32>) =
            (0..cluster.slots).partition(|slot| slots.get(slot).is_some_and(|it| it.phase != Phase::Retiring));
        if wanted.len() == count {
            return Ok(());
        }
        for slot in free.into_iter().take(count.saturating_sub(wanted.len())) {
            // A retiring member may still hold state that the others need, even on a volume that is not mounted.
            let member = slots.get(&slot).copied().unwrap_or_else(|| self.successor(cluster, draw(), Phase::Joining));
            slots.insert(slot, Slot { phase: Phase::Joining, ..member });
        }
        wanted.sort_by_key(|slot| Reverse((is_down(*slot), slots[slot].phase != Phase::Active, *slot)));
        wanted.truncate(wanted.len().saturating_sub(count));
        // Members that have not finished joining can always leave, so that a change that is stuck can be undone.
        if wanted.iter().any(|slot| slots[slot].phase == Phase::Active) {
            if wanted.iter().any(|slot| is_down(*slot)) {
                self.check_remaining(clusters, cluster, members)?;
            }
            check_others(cluster, &wanted, members)?;
        }
        slots.iter_mut().filter(|(slot, _)| wanted.contains(slot)).for_each(|(_, it)| it.phase = Phase::Retiring);
        self.set(cluster, slots);
        self.version += 1;
        Ok(())
    }

    /// Returns the members that have to be created. None of them may start before that.
    pub fn creations<'a>(&self, clusters: &'a [Cluster]) -> Vec<Step<'a>> {
        self.select(clusters, |_, _, slot| slot.pending.map(Action::Create))
    }

    /// Returns the steps that are due after the [`creations`](Self::creations). `members` must be observed at the current version.
    pub fn steps<'a>(&self, clusters: &'a [Cluster], members: &[Member]) -> Vec<Step<'a>> {
        let announcements = self.select(clusters, |cluster, at, slot| {
            let is_met = matches!(health(members, cluster, at), Health::Behind | Health::Ready);
            (slot.phase == Phase::Starting && slot.pending.is_none() && is_met).then_some(Action::Announce)
        });
        if !announcements.is_empty() {
            return announcements;
        }
        // Several lost members are replaced one at a time, so a replacement does not wait for the others.
        let is_complete = members.iter().all(|it| !it.is_wanted() || it.health == Health::Ready || it.health.is_down());
        self.select(clusters, |cluster, at, slot| match slot.phase {
            Phase::Joining if is_complete && *health(members, cluster, at) == Health::Ready => Some(Action::Admit),
            Phase::Retiring if members.iter().all(is_settled) => Some(Action::Remove),
            _ => None,
        })
    }

    /// Records that a step has been performed.
    pub fn complete(&mut self, Step { cluster, slot, action }: Step<'_>) {
        let mut slots = self.slots(cluster);
        let Some(member) = slots.get_mut(&slot) else { return };
        match action {
            Action::Create(_) => member.pending = None,
            Action::Announce => (member.phase, self.version) = (Phase::Joining, self.version + 1),
            Action::Admit => member.phase = Phase::Active,
            Action::Remove => drop(slots.remove(&slot)),
        }
        self.set(cluster, slots);
    }

    fn select<'a>(
        &self,
        clusters: &'a [Cluster],
        due: impl Fn(&Cluster, u32, Slot) -> Option<Action>,
    ) -> Vec<Step<'a>> {
        let mut steps = Vec::new();
        for cluster in clusters.iter().filter(|cluster| cluster.founders.is_some()) {
            let slots = self.slots(cluster).into_iter();
            steps.extend(slots.filter_map(|(slot, it)| Some(Step { cluster, slot, action: due(cluster, slot, it)? })));
        }
        steps
    }
}
