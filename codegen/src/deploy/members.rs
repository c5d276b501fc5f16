//! The pods and volumes of `#[rejoin]` members.
//!
//! Only occupied slots have StatefulSets. The name of a volume claim contains the ID of its member, so a replacement gets a new claim
//! and never touches its predecessor's. Each process runs under `suki-opt pod start`, which checks the volume against the record
//! of members.

use super::DATA;
use super::kubernetes::Deployment;
use crate::manifest::{Instance, Manifest};

/// The annotation of a member's StatefulSets with its ID. It is empty if the member has none.
pub const STORAGE_ANNOTATION: &str = "suki-opt/storage";
/// The path of the record of members in a container.
pub const MEMBER_RECORD: &str = "/etc/suki/members";
/// The exit code of a container whose volume lacks the state of its member. No process uses it.
pub const LOST_EXIT_CODE: u8 = 7;
/// The name of the volume of a founder, of a process without `#[rejoin]`, and of one without a disk.
pub(super) const VOLUME: &str = "data";
/// The ID of all founders.
const FOUNDER: u64 = 0;

/// Returns an ID as `member list` prints it.
pub(super) fn storage_text(id: u64) -> String {
    format!("{id:016x}")
}

/// Returns the location that a process runs or helps.
fn location<'a>(manifest: &'a Manifest, it: &Instance) -> &'a str {
    manifest.roles.iter().find(|role| it.kind.roles.contains(&role.name)).map_or("", |role| &role.domain)
}

impl Deployment {
    /// Returns the processes of the occupied slots, in start order.
    pub fn instances<'a>(&'a self, manifest: &'a Manifest) -> impl Iterator<Item = Instance<'a>> {
        manifest.instances().filter(move |it| match it.kind.rejoin.and(self.slots.get(location(manifest, it))) {
            Some(slots) => slots.contains_key(&it.member),
            None => it.member < it.kind.founders(),
        })
    }

    /// Returns the names of the [`instances`](Self::instances).
    pub fn processes(&self, manifest: &Manifest) -> Vec<String> {
        self.instances(manifest).map(|it| it.name()).collect()
    }

    /// Returns the name that Kubernetes gives to the volume claim of a process, unless it has no disk.
    pub fn claim_name(&self, manifest: &Manifest, it: &Instance) -> Option<String> {
        Some(format!("{}-{}-0", self.claimed_volume(manifest, it)?, self.set_name(&it.name())))
    }

    /// Returns the flags of `suki-opt pod` that identify the process of a member with a disk.
    pub fn member_flags(&self, manifest: &Manifest, it: &Instance) -> Vec<String> {
        let storage = storage_text(self.storage(manifest, it).unwrap_or(FOUNDER));
        ["--cluster", location(manifest, it), "--process", &it.name(), "--storage", &storage].map(Into::into).to_vec()
    }

    /// Returns the ID of the member that a process belongs to, if it has one.
    pub(super) fn storage(&self, manifest: &Manifest, it: &Instance) -> Option<u64> {
        let listed = it.kind.rejoin.and(self.slots.get(location(manifest, it)));
        listed.and_then(|slots| *slots.get(&it.member)?).or(it.kind.durable.then_some(FOUNDER))
    }

    /// Returns the name of the volume for which a process gets a claim, unless it has no disk.
    pub(super) fn claimed_volume(&self, manifest: &Manifest, it: &Instance) -> Option<String> {
        (it.kind.durable || it.kind.rejoin.is_none()).then(|| match self.storage(manifest, it) {
            None | Some(FOUNDER) => VOLUME.into(),
            Some(id) => format!("{VOLUME}-{}", storage_text(id)),
        })
    }

    /// Returns the words that precede the command of a member's process.
    pub(super) fn start_command(&self, manifest: &Manifest, it: &Instance) -> Vec<String> {
        let mut words = ["suki-opt", "pod", "start", DATA].map(String::from).to_vec();
        if it.kind.durable {
            words.extend(self.member_flags(manifest, it));
        }
        words.extend(it.kind.rejoin.is_some_and(|rejoin| rejoin.lazy).then(|| "--lazy".into()));
        words.push("--".into());
        words
    }
}
