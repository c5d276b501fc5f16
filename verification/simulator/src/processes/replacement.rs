//! The loss of a member's disks, and its replacement.

use super::Run;
use crate::oracle::Violation;
use suki_runtime::rejoin::{Identity, MembersStatus};

impl Run<'_, '_> {
    /// Replaces a `#[rejoin]` member by an empty one. Like `member replace`, it waits until all members are ready.
    pub(super) fn replace_member(&mut self) -> Result<(), Violation> {
        self.wait_until_ready()?;
        let members = Vec::from_iter(self.hosts.iter().filter(|host| host.domain.cluster.is_some() && host.is_root()));
        let root = members[self.world.below(members.len() as u64) as usize];
        let domain = root.domain;
        root.machine.trace("is wiped", String::new);
        // The operator's clock goes back with each replacement, which must not affect the order of the members.
        self.scheduler.outside.clock_error_ms.set(-3_600_000 * i64::from(self.wanted));
        let identity = Identity::joining(self.wanted + 1);
        for at in 0..self.hosts.len() {
            if self.hosts[at].is_in(domain) {
                self.hosts[at] = self.new_host(self.hosts[at].version, self.hosts[at].setup.place);
                self.hosts[at].create_member(identity);
            }
        }
        let has_met_all =
            |status: MembersStatus| status.clusters.values().flatten().all(|slot| slot.is_joined || !slot.is_wanted);
        self.wait_for("meet the replacement", |host| !host.is_root() || host.members().is_some_and(has_met_all))?;
        self.wanted += 1;
        self.hosts.iter_mut().for_each(|host| host.want(self.wanted));
        self.wait_until_ready()
    }
}
