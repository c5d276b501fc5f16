//! Migrates the sessions of clients to another plan.
//!
//! A session whose ports are routed as before continues with the process of the same name. A session of another plan continues with the
//! root process of that process, if the new plan has all of its ports.

use super::fleet::Resting;
use super::snapshot;
use crate::keep::CLIENTS_FORM;
use crate::limits::{CLIENTS_MAX, EARLIER_PLANS_MAX};
use crate::net::{Earlier, EarlierPlan, FIRST_ROLE, Links, Net};

/// The clients that an old process had.
pub struct Callers {
    name: String,
    links: Links,
    /// Its own plan, if it knows what clients depend on.
    own: Option<EarlierPlan>,
    earlier: Earlier,
    generation: u32,
}

impl Callers {
    /// Those of the `old` processes that had the name of `net`, or its root process.
    pub fn of(old: &mut [Resting], net: &Net) -> Vec<Callers> {
        let [me, root] = [net.cx.me, net.cx.plan.root_of(net.cx.me)].map(|place| net.cx.plan.name(place));
        let related = old.iter_mut().filter(|one| one.name == me || one.names.root_of(&one.name) == root);
        let callers = related.map(|old| {
            let own = old.file.value(CLIENTS_FORM).ok().map(|form| EarlierPlan {
                hashes: [snapshot::callers(&mut old.file), vec![old.head.plan()]].concat(),
                form,
                ports: old.file.value(snapshot::PORTS).unwrap_or_default(),
                places: old.names.domain_of(&old.name),
            });
            let earlier = old.file.value(snapshot::EARLIER).unwrap_or_default();
            let generation = old.file.value(snapshot::GENERATION).unwrap_or_default();
            if old.head.has_other_partitioning(net.cx.plan) {
                // Its clients would send keys to the wrong partitions, so their sessions end.
                let (links, generation) = (old.links.clone(), u32::wrapping_add(generation, 1));
                return Callers { name: old.name.clone(), links, own: None, earlier: Earlier::default(), generation };
            }
            Callers { name: old.name.clone(), links: old.links.clone(), own, earlier, generation }
        });
        callers.collect()
    }

    /// The form of the plan of a session with this role, and the process that the client takes it to be with.
    fn session(&self, role: u16) -> Option<(u64, &str)> {
        if role < FIRST_ROLE {
            return Some((self.own.as_ref()?.form, &self.name));
        }
        self.earlier.places().find(|(its, ..)| *its == role).map(|(_, plan, place)| (plan.form, place.name.as_str()))
    }
}

/// Gives `net` its sessions. `form` is what its own clients depend on.
///
/// # Errors
/// There are too many.
pub fn take_over(callers: &[Callers], form: Option<u64>, net: &mut Net) -> Result<(), String> {
    let [me, root] = [net.cx.me, net.cx.plan.root_of(net.cx.me)].map(|place| net.cx.plan.name(place));
    let (mut earlier, mut same_ports) = (Earlier::default(), Vec::new());
    for plan in callers.iter().flat_map(|one| one.earlier.0.iter().chain(&one.own)) {
        let hashes = match earlier.0.iter().position(|known| known.form == plan.form) {
            _ if Some(plan.form) == form => &mut same_ports,
            Some(at) => &mut earlier.0[at].hashes,
            None => {
                earlier.0.extend(net.detour.has_ports_of(plan).then(|| plan.clone()));
                continue;
            }
        };
        hashes.extend(&plan.hashes);
        hashes.sort_unstable();
        hashes.dedup();
    }
    net.clients.accept_callers(same_ports);
    earlier.0.drain(..earlier.0.len().saturating_sub(EARLIER_PLANS_MAX));
    // The root process keeps room for clients of its own plan. Those beyond it are told that their sessions have ended.
    let (mut room, mut has_dropped) = (0..CLIENTS_MAX / 2, false);
    net.clients.restore_generation(callers.iter().map(|old| old.generation).max().unwrap_or(0));
    for old in callers {
        let direct = net.cx.plan.clients();
        net.clients.restore_sessions(&mut net.cx, old.links.clients(), |role| match old.session(role)? {
            (its, name) if Some(its) == form => direct.filter(|_| name == me),
            (its, name) => {
                let found = earlier.places().find(|(_, plan, place)| plan.form == its && place.name == name);
                let role = found.map(|(role, ..)| role).filter(|_| me == root)?;
                has_dropped |= room.next().is_none();
                (!has_dropped).then_some(role)
            }
        })?;
    }
    net.clients.restore_generation(net.clients.generation().wrapping_add(u32::from(has_dropped)));
    net.detour.restore_earlier(earlier);
    Ok(())
}
