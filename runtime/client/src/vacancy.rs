//! Spares the DNS the attempts to connect to vacant slots of `#[rejoin]` clusters.
//!
//! The name of a vacant slot does not resolve, so each attempt sends two queries for each search domain. A client therefore polls the
//! file [`Wanted`] beside its membership instead. That file may be outdated, so the client still makes a rare attempt, and more
//! frequent ones while a reply is overdue.

use crate::{Membership, Place, Plan};
use std::time::Duration;
use suki_runtime_base::rejoin::Wanted;

/// The average time between the attempts of an idle client at all vacant slots together.
const IDLE_INTERVAL: Duration = Duration::from_secs(20);
/// The time after which a reply is overdue, and between the attempts at one vacant slot meanwhile.
pub(super) const OVERDUE: Duration = Duration::from_secs(2);

/// Returns whether the file beside a list of addresses excludes the slot of `place`. Without a valid file, no slot is vacant.
pub(super) fn is_vacant(membership: &Membership, plan: &Plan, place: Place) -> bool {
    // A directory has no address for a vacant slot, so an attempt costs nothing.
    let Membership::Fixed(_) = membership else { return false };
    let wanted = Wanted::read(&membership.shared_file(Wanted::FILE)).unwrap_or_default();
    excludes(&wanted, plan.roles_at(plan.root_of(place)).map(|(_, role)| role.name), place.member)
}

/// Returns whether any of the `locations` of a root process is listed, and none with this `slot`.
fn excludes<'a>(wanted: &Wanted, locations: impl Iterator<Item = &'a str>, slot: u32) -> bool {
    let mut listed = locations.filter_map(|name| wanted.clusters.get(name)).peekable();
    listed.peek().is_some() && listed.all(|slots| !slots.contains(&slot))
}

/// Returns the time between two attempts at one vacant slot, for a client with so many `links`.
pub(super) fn interval(links: usize, is_overdue: bool) -> Duration {
    if is_overdue { OVERDUE } else { IDLE_INTERVAL.saturating_mul(u32::try_from(links).unwrap_or(u32::MAX)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_unlisted_slot_of_a_listed_cluster_is_vacant() {
        let clusters = [("nodes".into(), [0, 2].into()), ("caches".into(), [1].into())].into();
        let wanted = Wanted { version: 1, clusters };
        let vacant = |locations: &[&str]| [0, 1, 2, 3].map(|slot| excludes(&wanted, locations.iter().copied(), slot));
        assert_eq!(vacant(&["nodes"]), [false, true, false, true]);
        assert_eq!(vacant(&["nodes", "caches"]), [false, false, false, true]);
        assert_eq!(vacant(&["front"]), [false; 4]);
    }

    /// An attempt asks for two kinds of address, in at most six search domains and without one.
    #[test]
    fn an_idle_client_sends_less_than_one_query_per_second() {
        for links in [1, 7, 21, 500] {
            assert!(interval(links, false).as_secs() > 14 * links as u64, "{links}");
        }
    }
}
