//! The helper locations of a plan, and the keys that select their partitions.

use crate::analyses::epochs;
use crate::analyses::space::{Selection, Space};
use crate::{Distribution, Key, Role};
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::{Closure, Location, LocationId, LocationKind, Program};

/// The location of each role.
pub(super) struct Helpers(pub BTreeMap<Role, LocationId>);

impl Helpers {
    /// Declares a helper for every helper role that the selection uses outside scopes.
    pub fn declare(plan: &mut Program, space: &Space, selection: &Selection, parts: &BTreeMap<Role, u32>) -> Self {
        let used: BTreeSet<Role> = selection.sites().map(|site| space.sites[site].place.role).collect();
        let mut helpers = BTreeMap::new();
        for role in
            used.iter().copied().filter(|role| !matches!(role, Role::Root(_)) && *role != epochs::helper(role.domain()))
        {
            let domain = role.domain();
            let replaces = !used.contains(&Role::Root(domain));
            let name = fresh(plan, role, replaces);
            helpers.insert(role, LocationId::new(plan.locations.len()));
            let parts = parts.get(&role).copied().unwrap_or(1).max(1);
            plan.locations.push(Location::new(name, LocationKind::Helper { of: domain, parts }));
        }
        Self(helpers)
    }

    /// Returns the location of a role.
    pub fn location(&self, role: Role) -> LocationId {
        self.0.get(&role).copied().unwrap_or(role.domain())
    }
}

/// Returns an unused name for a helper, such as `leader_helper`, or `server_part` if it replaces the root process.
fn fresh(plan: &Program, role: Role, replaces: bool) -> String {
    let purpose = match role {
        Role::Split(..) if replaces => "part",
        Role::Split(..) => "helper",
        Role::Solo(..) | Role::Root(_) => "aside",
    };
    let stem = format!("{}_{purpose}", plan.location(role.domain()).name);
    let taken = |name: &str| {
        plan.locations.iter().any(|location| location.name == name) || plan.ticks.iter().any(|tick| tick.name == name)
    };
    suki_ir::syntax::unused_name(&stem, "", taken)
}

/// Returns the key by which a network operator selects a helper's partition, or `None` for a root process.
pub(super) fn hop_key(role: Role, distribution: &Distribution) -> Option<Closure> {
    match (role, distribution) {
        (Role::Root(_), _) => None,
        (_, Distribution::Hash(key)) => Some(closure(key)),
        // A helper with one partition receives everything, so any key will do.
        _ => Some(closure(&Key::Tuple(Vec::new()))),
    }
}

/// Writes a partitioning key as a closure.
pub(super) fn closure(key: &Key) -> Closure {
    suki_ir::locks::closure(&key.to_closure_text())
}
