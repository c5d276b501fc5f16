//! The regions and zones in which members and clients are.

use crate::location::listed_regions;
use crate::{AffinityKind, LocationId, LocationKind, Program, member_region};

/// Returns the region of a zone that is named as in a cloud, such as Google's `us-east1-b` or `us-east-1a` of AWS.
pub fn region_of_zone(name: &str) -> Option<&str> {
    let region = name.strip_suffix(|letter: char| letter.is_ascii_lowercase())?;
    let region = region.strip_suffix('-').unwrap_or(region);
    region.ends_with(|digit: char| digit.is_ascii_digit()).then_some(region)
}

impl Program {
    /// Returns the list of regions that the processes of `at` take in turn, as [`member_region`] reads it.
    ///
    /// A helper without a list of its own follows its root process. Fused locations share the list of the one with the most members.
    pub fn region_list(&self, at: LocationId) -> Option<&str> {
        let root = self.root_of(at);
        let own = |at: LocationId| self.location(at).wishes.region.as_deref();
        if root != at && own(at).is_some() {
            return own(at);
        }
        let fused = self.groups(AffinityKind::Fuse).into_iter().find(|group| group.contains(&root));
        let placed = fused.into_iter().flatten().chain([root]).filter(|at| own(*at).is_some());
        own(placed.min_by_key(|at| std::cmp::Reverse(self.members(*at)))?)
    }

    /// Returns the region of a member of `at`.
    pub fn region_of(&self, at: LocationId, member: u32) -> Option<&str> {
        member_region(self.region_list(at)?, member)
    }

    /// Lists the region of each member of `at`, including those that it can grow by. The result is empty if it has no region.
    pub fn member_regions(&self, at: LocationId) -> Vec<&str> {
        let listed = self.region_list(at).map_or_default(|list| Vec::from_iter(listed_regions(list)));
        listed.into_iter().cycle().take(self.slots(at) as usize).collect()
    }

    /// Returns whether no member of `one` is in another region than the member of `other` with the same number.
    pub fn regions_agree(&self, one: LocationId, other: LocationId) -> bool {
        let [one, other] = [one, other].map(|at| {
            let listed = Vec::from_iter(self.location(at).wishes.regions());
            listed.into_iter().cycle().take(self.slots(at) as usize)
        });
        one.zip(other).all(|(one, other)| one == other)
    }

    /// Lists the processes and clusters, without helpers and clients.
    pub fn root_locations(&self) -> impl Iterator<Item = LocationId> + '_ {
        self.location_ids()
            .filter(|at| matches!(self.location(*at).kind, LocationKind::Process | LocationKind::Cluster { .. }))
    }
}

#[cfg(test)]
mod tests {
    use crate::LocationId;

    const LOCATIONS: &str = r#"#[region("a, b")] cluster two[2]; #[region("a,b,c")] cluster three[3];
        #[region("a, b")] cluster other[3]; helper h of two[2];"#;

    #[test]
    fn regions_are_compared_member_by_member() {
        let program = crate::parse(LOCATIONS).0;
        let agree = |one, other| program.regions_agree(LocationId(one), LocationId(other));
        assert_eq!([agree(0, 1), agree(0, 2), agree(1, 2)], [true, true, false]);
    }

    #[test]
    fn a_fused_process_is_in_the_region_of_the_largest_cluster() {
        let program = crate::parse(&format!("{LOCATIONS} fuse(two, three);")).0;
        assert_eq!([0, 1, 2, 3].map(|at| program.region_of(LocationId(at), 2)), ["c", "c", "a", "c"].map(Some));
    }
}
