//! Locations, and the wishes that bind them together or keep them apart.

use crate::{Constant, LocationId, Span};
use serde::{Deserialize, Serialize};

/// A place where operators live.
#[derive(Clone, Debug)]
pub struct Location {
    /// The declared name.
    pub name: String,
    /// What it is.
    pub kind: LocationKind,
    /// What it should run on.
    pub wishes: Wishes,
    /// Where it is declared.
    pub span: Span,
}

impl Location {
    /// A location without wishes or text.
    pub fn new(name: impl Into<String>, kind: LocationKind) -> Self {
        Self { name: name.into(), kind, wishes: Wishes::default(), span: Span::NONE }
    }
}

/// What each instance of a location should run on, as its attributes say.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Wishes {
    /// `#[machine("n2-standard-4")]`: a type of machine.
    pub machine: Option<String>,
    /// `#[region("us-east1")]`: the region or zone. A cluster or the clients may list several, with commas; see [`member_region`].
    pub region: Option<String>,
    /// `#[cpu(2.0)]`: thousandths of a core.
    pub cpu_milli: Option<u32>,
    /// `#[memory_mib(512)]`: memory in MiB.
    pub memory_mib: Option<u64>,
    /// `#[durable]`: a disk that keeps the whole state, so that a crash is only a pause.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub durable: bool,
    /// `#[durable(lazy)]`: the log is synced in the background, so a crash may lose recent state. It implies `durable`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub lazy: bool,
    /// `#[rejoin]`: members of the cluster may leave, and come back with less state or none.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub rejoin: bool,
    /// `#[slots(7)]`: the number of members that a `#[rejoin]` cluster can grow to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub slots: Option<u32>,
    /// `#[striped]`, on a helper: consecutive integer keys go to different partitions, so that few keys spread evenly.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub striped: bool,
    /// `#[with_root]`, on a helper: its first partition shares a core with the root process.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub with_root: bool,
}

impl Wishes {
    /// Returns the regions that `#[region(..)]` lists.
    pub fn regions(&self) -> impl Iterator<Item = &str> {
        self.region.iter().flat_map(|list| listed_regions(list))
    }

    /// Returns the region of a member and its helpers, if the location has any.
    pub fn region_of(&self, member: u32) -> Option<&str> {
        member_region(self.region.as_deref()?, member)
    }
}

/// Returns the region of a member, given the text of `#[region(..)]`. Members take the listed regions in turn.
pub fn member_region(list: &str, member: u32) -> Option<&str> {
    listed_regions(list).nth(member as usize % listed_regions(list).count())
}

pub(crate) fn listed_regions(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').map(str::trim)
}

/// The kinds of location.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LocationKind {
    /// One instance; one fault domain.
    Process,
    /// Several members, each a fault domain of its own.
    Cluster {
        /// The count as written.
        count: Constant,
        /// The count as a number.
        members: u32,
    },
    /// Clients outside the system; their elements arrive as `(ClientId, T)`.
    External,
    /// Instances that a plan adds to the fault domain of `of`: `parts` for every member of it.
    Helper {
        /// The source location whose fault domain this is.
        of: LocationId,
        /// Instances for each member of `of`.
        parts: u32,
    },
}

impl PartialEq for Location {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name && self.kind == other.kind && self.wishes == other.wishes
    }
}
impl Eq for Location {}

/// A wish about which locations share a fault domain.
#[derive(Clone, Debug)]
pub struct Affinity {
    /// What is wished.
    pub kind: AffinityKind,
    /// The locations it speaks of, at least two, none external or helper.
    pub locations: Vec<LocationId>,
    /// Where it is declared.
    pub span: Span,
}

impl PartialEq for Affinity {
    fn eq(&self, other: &Self) -> bool {
        self.kind == other.kind && self.locations == other.locations
    }
}
impl Eq for Affinity {}

/// The kinds of affinity.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AffinityKind {
    /// The author allows these fault domains to be merged: `colocate(a, b);`.
    Colocate,
    /// The author forbids it: `separate(a, b);`.
    Separate,
    /// A plan has merged them, member by member, into one process: `fuse(a, b);`.
    Fuse,
}
