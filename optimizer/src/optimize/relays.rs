//! Recognizes *relays*: single processes that pass the requests of clients unchanged to partitions, or their replies back.
//!
//! A relay saves the partitions some system calls, so it often wins by a little. But it limits the whole location if those messages are
//! larger or more frequent than assumed.

use crate::saturate::Saturated;
use crate::volume::Volumes;
use egg::Id;
use std::collections::BTreeSet;
use suki_ir::LocationKind;
use suki_rewrites::analyses::space::{Choice, Selection, Site, Space};
use suki_rewrites::language::Implementation;

/// The number of elements per request below which a relay is harmless.
const RATE_MIN: f64 = 0.01;

/// The frequent streams that come from clients, and those that go to them.
#[derive(Clone, Default)]
pub(super) struct Relays {
    requests: BTreeSet<Id>,
    replies: BTreeSet<Id>,
}

impl Relays {
    pub fn of(Saturated { encoded, space, .. }: &Saturated, volumes: &Volumes) -> Self {
        let needs = |at: usize| space.sites[at].choices.iter().flat_map(|it| &it.needs).map(|need| &space.sites[*need]);
        let is_client =
            |site: &Site| encoded.program().location(site.place.role.domain()).kind == LocationKind::External;
        let requests = (0..space.sites.len()).filter(|at| needs(*at).any(is_client)).map(|at| space.sites[at].stream);
        let replies = space.roots.iter().flat_map(|sink| needs(*sink)).map(|site| site.stream);
        let is_frequent = |stream: &Id| volumes.get(*stream).rate.total >= RATE_MIN;
        Self { requests: requests.filter(is_frequent).collect(), replies: replies.filter(is_frequent).collect() }
    }

    /// Returns whether filling `site` by `choice` makes a process a relay.
    pub fn include(&self, space: &Space, site: &Site, choice: &Choice) -> bool {
        choice.means == Implementation::Move
            && match [&space.sites[choice.needs[0]], site].map(|end| end.place.role.is_split()) {
                [false, true] => self.requests.contains(&site.stream),
                [true, false] => self.replies.contains(&site.stream),
                _ => false,
            }
    }

    /// Returns whether a plan has a relay.
    pub fn occur_in(&self, space: &Space, plan: &Selection) -> bool {
        plan.sites().any(|at| plan.at(space, at).is_some_and(|choice| self.include(space, &space.sites[at], choice)))
    }
}
