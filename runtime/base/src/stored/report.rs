//! The reports of an executable about a data directory, and about the migration of its state.

use super::SectionHeader;
use super::head::Head;
use super::snapshot::{self, FORMS};
use crate::folder::Folder;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

/// The output of `--inspect`: the contents of a data directory, compared with the inspecting program.
#[derive(Debug, Serialize, Deserialize)]
pub struct Inspection {
    /// The processes that have state there.
    pub processes: Vec<StoredProcess>,
    /// Whether this plan wrote all of it, with the same shape and partition hash, so that its snapshots load without a migration.
    pub is_own: bool,
    /// Whether another executable wrote any of it. Generated code has one executable for each kind of process.
    #[serde(default)]
    pub has_other_writer: bool,
    /// Whether the writer cannot exchange messages with this program, although their manifests do not show it.
    #[serde(default)]
    pub needs_full_stop: bool,
    /// Descriptions of the log tails and the messages in flight, which must be drained before a migration.
    pub restless: Vec<String>,
    /// Descriptions of changed member counts, which rule out a migration.
    pub refused: Vec<String>,
    /// Whether a snapshot shows that messages in flight have other forms than the program's.
    #[serde(default)]
    pub has_other_messages: bool,
    /// The old locations by name. They are known only if the state may need a migration, and all of it is in snapshots.
    #[serde(default)]
    pub locations: BTreeMap<String, StoredLocation>,
    /// By member of a program of services: the calls in the replicated log that it has yet to apply. Known only if `locations` are.
    #[serde(default)]
    pub unapplied: BTreeMap<u32, usize>,
    /// The applied calls that are still in that log, where a member that misses the migration would find them.
    #[serde(default)]
    pub retained: usize,
}

impl Inspection {
    /// Returns whether another version of a service can start without applying a call that was chosen under this one.
    pub fn is_caught_up(&self, has_all_members: bool) -> bool {
        self.unapplied.is_empty() && (has_all_members || self.retained == 0)
    }

    /// Compares the snapshots with the `forms` of the program's channels.
    pub fn compared_with(self, forms: &[u64]) -> Self {
        let differs = |one: &StoredProcess| one.forms().is_some_and(|old| old.is_empty() || old != forms);
        // Processes with epochs state no forms, because they never run beside other code.
        let needs_full_stop = self.needs_full_stop || forms.is_empty() && (!self.is_own || self.has_other_writer);
        Inspection { needs_full_stop, has_other_messages: !self.is_own && self.processes.iter().any(differs), ..self }
    }
}

/// A process that has state in a data directory.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct StoredProcess {
    /// Its name in the membership.
    pub name: String,
    /// The hash of its plan.
    pub plan: u64,
    /// The executable that can replay its log.
    pub program: Option<PathBuf>,
    /// Whether the process runs.
    pub is_running: bool,
    /// Whether all turns are in its snapshot.
    pub is_settled: bool,
    /// The head of its last log file.
    #[serde(skip)]
    pub head: Head,
    /// The folder with its snapshots and logs.
    #[serde(skip)]
    pub folder: Folder,
    /// The number of its latest snapshot, if it has one.
    #[serde(skip)]
    pub snapshot: Option<u64>,
}

impl StoredProcess {
    /// Reads the forms of the channels from its last snapshot, if it has one. They are empty if it does not state them.
    fn forms(&self) -> Option<Vec<u64>> {
        let saved = snapshot::open(&self.folder.state(self.snapshot?));
        Some(saved.ok().and_then(|mut saved| saved.value(FORMS).ok()).unwrap_or_default())
    }
}

/// A location of the program that wrote a data directory.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct StoredLocation {
    /// The number of its members, or of its slots if it is `#[rejoin]`.
    pub members: u32,
    /// The members of which every process has its state there.
    pub stored: BTreeSet<u32>,
    /// Whether its folders show that it is `#[rejoin]`.
    pub can_rejoin: bool,
}

/// The output of `--take-over`: the migration of one new process.
#[derive(Debug, Serialize, Deserialize)]
pub struct ProcessMigration {
    /// Its name.
    pub process: String,
    /// Its states.
    pub taken: Vec<StateMigration>,
    /// The old states of its member, each with its number of entries.
    pub before: Vec<(SectionHeader, u64)>,
    /// The number of client sessions that are retained.
    pub clients: usize,
    /// The values of `--rename` that have decided something, each as `OLD=NEW`.
    #[serde(default)]
    pub applied: Vec<String>,
}

/// Returns the rest of the `name` of a state, if a `flag` names that state or a statement around it.
pub fn within<'a>(name: &'a str, flag: &str) -> Option<&'a str> {
    // A field is written as `Type::field`.
    name.strip_prefix(flag).filter(|rest| rest.is_empty() || rest.starts_with(['.', ':']) && !rest.starts_with("::"))
}

/// The migration of one state of the new program.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct StateMigration {
    /// The new state.
    pub stream: SectionHeader,
    /// The old state that it continues.
    pub before: Option<SectionHeader>,
    /// The effect on the state.
    pub outcome: Outcome,
    /// The reason for a refusal, or `converted` for such a service.
    pub why: String,
    /// The number of entries that this process has loaded.
    pub entries: u64,
    /// Whether `--drop` applies to it, because it is refused or is not known to continue its old state.
    #[serde(default)]
    pub has_conflicts: bool,
}

/// The effect of a migration on a state, ordered from the most harmless to the most severe.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// The old program has no such state.
    #[default]
    New,
    /// The stream is unchanged.
    Same,
    /// The state is retained, although the stream is computed differently.
    Changed,
    /// It starts empty, because the user has dropped the saved state.
    Dropped,
    /// The saved state is incompatible.
    Refused,
}
