//! The place of a located stream: a role in a fault domain, and the distribution over the role's partitions.

use serde::{Deserialize, Serialize};
use suki_certificate::Distribution;
use suki_ir::LocationId;

/// A role in the fault domain of a source location. Interchangeable roles are numbered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Role {
    /// The root process of the location, or the clients of an external location.
    Root(LocationId),
    /// A helper that always has one partition, so it can preserve order and hold unkeyed state.
    Solo(LocationId, u8),
    /// A helper whose number of partitions is chosen at extraction.
    Split(LocationId, u8),
}

impl Role {
    /// Returns the source location whose fault domain contains the role.
    pub fn domain(self) -> LocationId {
        match self {
            Role::Root(domain) | Role::Solo(domain, _) | Role::Split(domain, _) => domain,
        }
    }

    /// Returns whether the role may have more than one partition.
    pub fn is_split(self) -> bool {
        matches!(self, Role::Split(..))
    }
}

/// A role with a distribution.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Place {
    /// The role.
    pub role: Role,
    /// The distribution over the role's partitions.
    pub distribution: Distribution,
}
