//! The identity of a `#[rejoin]` process after a migration.

use super::fleet::Resting;
use crate::block_file::BlockError;
use crate::rejoin::{Cluster, Identity, Storage};
use crate::{Place, Plan};
use std::path::Path;

/// The result of a migration for one process.
pub enum Succession {
    /// It gets the state of its member, and this identity.
    State(Identity),
    /// It gets no state. A member that was created but has never run keeps its identity; a lost, vacant or diskless one has none.
    Unused(Option<Identity>),
}

/// Finds the identity of the process `me`. `old` are the processes in the directory `from` that have its member number.
///
/// # Errors
/// Fails if an identity cannot be read, or if the member has lost one of its folders: the rest would be a state that it never had.
pub fn identity(
    plan: &Plan,
    me: Place,
    cluster: Cluster,
    old: &[Resting],
    from: &Path,
) -> Result<Succession, BlockError> {
    if cluster.storage == Storage::None {
        return Ok(Succession::Unused(None));
    }
    let root = plan.name(plan.root_of(me));
    let is_own = |one: &&Resting| one.names.root_of(&one.name) == root;
    let Some(first) = old.iter().find(is_own) else {
        let location = plan.roles[cluster.role as usize].name;
        let is_added = old.first().is_some_and(|one| one.names.members(location).is_none());
        let founder = (is_added && me.member < cluster.founders).then(Identity::founder);
        return Ok(Succession::Unused(Identity::read(from, &root)?.or(founder)));
    };
    let mut identity = Identity::read(from, &root)?.unwrap_or_default();
    for place in first.names.domain_of(&first.name) {
        let found = Identity::read(from, &place.name)?.filter(|_| old.iter().any(|one| one.name == place.name));
        let Some(found) = found.filter(|found| found.incarnation.id == identity.incarnation.id) else {
            let why =
                format!("the state of {} is missing: replace the member with `suki-opt member replace`", place.name);
            return Err(BlockError::Refused(why));
        };
        identity.starts = identity.starts.max(found.starts);
        identity.is_outdated |= found.is_outdated;
        identity.has_diverged |= found.has_diverged;
    }
    Ok(Succession::State(identity))
}
