//! The processes to which a client connects.

use super::limits::REJOIN_REDIAL_MAX;
use super::program::Program;
use crate::{Instance, Place, Plan};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use suki_runtime_base::log::Logger;

/// Maps instances to the connections of a client.
pub(super) struct Routes {
    plan: &'static Plan,
    /// By process: the first of its connections, when there are any.
    first: Vec<Option<usize>>,
    /// All processes to which clients are connected.
    pub places: Vec<Place>,
    /// By connection: whether its process belongs to a `#[rejoin]` cluster.
    pub can_rejoin: Vec<bool>,
    /// By connection: the [target](super::workload::Call::target) whose requests need it, if that is such a member.
    targets: Vec<Option<u32>>,
    log: Mutex<Logger>,
}

impl Routes {
    /// The connections to all processes that exchange messages with the clients of `program`.
    pub fn new(program: &impl Program) -> Self {
        let (plan, role) = (program.plan(), program.role());
        let spoken_with = |place: Place| {
            let at = |role: u16| plan.roles[role as usize].process == Some(place.process);
            let between = |from: u16, to: u16| (from == role && at(to)) || (to == role && at(from));
            plan.channels.iter().any(|channel| between(channel.from, channel.to))
        };
        let places: Vec<Place> = plan.places().filter(|place| spoken_with(*place)).collect();
        let first = |process| places.iter().position(|place| place.process == process);
        let first = (0..plan.processes.len() as u16).map(first).collect();
        let can_rejoin: Vec<bool> = places.iter().map(|place| program.can_rejoin(place.process)).collect();
        let receives = |place: &Place| {
            let mut inputs =
                plan.channels.iter().filter(|channel| channel.from == role).map(|it| &plan.roles[it.to as usize]);
            inputs.any(|to| to.process == Some(place.process) && to.members == program.targets())
        };
        let target = |(place, can_rejoin): (&Place, &bool)| (*can_rejoin && receives(place)).then_some(place.member);
        let targets = places.iter().zip(&can_rejoin).map(target).collect();
        Routes { plan, first, places, can_rejoin, targets, log: Mutex::new(Logger::of_client()) }
    }

    /// Returns for each of `count` targets whether it is a `#[rejoin]` member with a link for which `is_connected` fails.
    pub fn away(&self, count: u32, is_connected: impl Fn(usize) -> bool) -> Vec<bool> {
        let mut away = vec![false; count as usize];
        let missing = self.targets.iter().enumerate().filter(|(link, _)| !is_connected(*link));
        missing.filter_map(|(_, target)| *target).for_each(|target| away[target as usize] = true);
        away
    }

    /// Returns whether a process that is not `#[rejoin]` has no connection.
    pub fn lacks_fixed(&self, is_connected: impl Fn(usize) -> bool) -> bool {
        (0..self.places.len()).any(|link| !self.can_rejoin[link] && !is_connected(link))
    }

    /// Returns whether a process of the same kind as that of `link` is connected.
    pub fn has_kind_of(&self, link: usize, is_connected: impl Fn(usize) -> bool) -> bool {
        (0..self.places.len())
            .any(|other| self.places[other].process == self.places[link].process && is_connected(other))
    }

    /// Returns the longest time between two attempts to connect `link`, which is `usual` unless its member may come and go.
    pub fn redial_max(&self, link: usize, usual: Duration) -> Duration {
        if self.can_rejoin[link] { REJOIN_REDIAL_MAX } else { usual }
    }

    /// The position in `places` of the process in which an instance runs. Warns of a member that does not exist.
    #[inline]
    pub fn link(&self, to: Instance) -> Option<usize> {
        let Some(place) = self.plan.place(to) else {
            self.log.lock().unwrap_or_else(PoisonError::into_inner).missing_member(self.plan, to);
            return None;
        };
        let parts = self.plan.processes[place.process as usize].parts;
        Some(self.first[place.process as usize]? + (place.member * parts + place.part) as usize)
    }
}
