//! The errors of backups and restores.

use std::path::PathBuf;

/// The reason why state cannot be copied, read or restored.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "the messages document the variants")]
pub enum Failure {
    #[error("cannot write to {}: it is not empty", .0.display())]
    NotEmpty(PathBuf),
    #[error("cannot use {}: a backup or restore into it has not finished", .0.display())]
    Unfinished(PathBuf),
    #[error("cannot copy the state: it needs about {} MiB, but only {} MiB are free in {}", .needed >> 20, .free >> 20, .dir.display())]
    NoSpace { dir: PathBuf, needed: u64, free: u64 },
    #[error("cannot copy the state in {}: an upgrade or a change of plan has not finished", .0.display())]
    Upgrading(PathBuf),
    #[error("cannot copy the state in {}: its logs were written without any gap for {seconds} s", .data.display())]
    NoInstant { data: PathBuf, seconds: u64 },
    #[error("cannot read the stored state: {0}")]
    Unreadable(String),
    #[error("cannot replay the log of {process}: {} is missing", .executable.display())]
    NoExecutable { process: String, executable: PathBuf },
    #[error("cannot replay the log of {process} into a snapshot")]
    Replay { process: String, log: Vec<String> },
    #[error("cannot take a backup: there is no state for {}", .0.join(", "))]
    MissingState(Vec<String>),
    #[error("cannot take a backup: the directory of {} is missing, outdated or that of another member", .0.join(" and "))]
    LostMembers(Vec<String>),
    #[error("cannot leave out `{0}`: it is not a member of a `#[rejoin]` cluster with a disk")]
    CannotOmit(String),
    #[error("cannot take a backup: the states of the processes do not belong together")]
    Inconsistent(Vec<String>),
    #[error("cannot take a backup: the replicas have diverged, so a method is not deterministic")]
    Diverged(Vec<String>),
    #[error("{} is not a backup: it has no `{}`", .0.display(), super::manifest::FILE)]
    NoBackup(PathBuf),
    #[error("cannot read the backup {}: it has format {format}, which a later version of suki-opt writes", .backup.display())]
    LaterFormat { backup: PathBuf, format: u64 },
    #[error("the backup {} is damaged", .backup.display())]
    Damaged { backup: PathBuf, problems: Vec<String> },
    #[error("cannot use {} as a data directory: it is a backup", .0.display())]
    NotStartable(PathBuf),
}

impl Failure {
    /// Returns the lines that support the message.
    pub(crate) fn details(&self) -> Vec<String> {
        match self {
            Failure::Replay { log: lines, .. }
            | Failure::Inconsistent(lines)
            | Failure::Diverged(lines)
            | Failure::Damaged { problems: lines, .. } => lines.clone(),
            _ => Vec::new(),
        }
    }
}
