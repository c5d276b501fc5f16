//! Lists and skips the messages that crash durable processes.
//!
//! A process saves such a message in its directory, as `quarantine.ID.held` or `quarantine.ID.skipped`. It reads these names when
//! it starts, so skipping a message means renaming its file.

use crate::directory::{entries, entry, process_directories};
use crate::{IoContext, Result};
use std::io;
use std::path::{Path, PathBuf};
pub use suki_runtime_base::control::quarantine::Record;
use suki_runtime_base::control::quarantine::{FORMAT, HELD, LOCKS_SUFFIX, MARKER, SKIPPED};
use suki_runtime_base::disk::{self, Access, File};

/// A saved message.
#[derive(Debug)]
pub struct Message {
    /// The contents of its file.
    pub record: Record,
    /// `held` or `skipped`.
    pub status: String,
    /// Its file.
    pub file: PathBuf,
}

impl Message {
    /// Makes the process drop the message from its next start on. Refuses a message by which partitions lock keys.
    pub fn skip(&self) -> Result<()> {
        if self.record.channel.ends_with(LOCKS_SUFFIX) && self.status == HELD {
            let why = "its keys would stay locked, and a step might take effect only in part; deploy a fix instead";
            return Err(io::Error::other(why)).context("skip", &self.file);
        }
        let renamed = disk::rename(&self.file, &self.file.with_extension(SKIPPED));
        renamed.and_then(|()| disk::sync_name(&self.file)).context("rename", &self.file)
    }
}

/// Makes a process that has crashed without a panic look for the message that causes the crash.
pub(crate) fn request_screening(data: &Path, process: &str) {
    // If the file cannot be written, the next crash tries again.
    let _ = File::new(&entry(data, process).join(MARKER), Access::UpdateOrCreate);
}

/// Returns the saved messages of all processes in `data`, held ones first.
pub fn list(data: &Path) -> Result<Vec<Message>> {
    let mut messages = Vec::new();
    for dir in process_directories(data)? {
        for file in entries(&dir)? {
            let name = file.file_name().unwrap_or_default().to_string_lossy().into_owned();
            let [MARKER, _, status @ (HELD | SKIPPED)] = name.split('.').collect::<Vec<_>>()[..] else { continue };
            if status == HELD && disk::exists(&file.with_extension(SKIPPED)) {
                continue;
            }
            match read(&file) {
                // Its process has just handled the message.
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                record => {
                    messages.push(Message { record: record.context("read", &file)?, status: status.into(), file })
                }
            }
        }
    }
    messages.sort_by(|a, b| (&a.status, &a.file).cmp(&(&b.status, &b.file)));
    Ok(messages)
}

fn read(file: &Path) -> io::Result<Record> {
    let record: Record = serde_json::from_slice(&disk::read(file)?)?;
    match record.format {
        FORMAT => Ok(record),
        other => Err(io::Error::other(format!("it has format {other}, but this version reads format {FORMAT}"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use disk::simulated::scenario::*;

    #[test]
    fn a_message_that_locks_keys_is_not_skipped() {
        let mut record = Record::default();
        record.channel = format!("paid_send{LOCKS_SUFFIX}");
        let error = Message { record, status: HELD.into(), file: "a.held".into() }.skip().expect_err("it is refused");
        assert!(error.to_string().contains("deploy a fix"), "{error}");
    }

    #[test]
    fn skipping_survives_power_cuts() {
        let scenario = Scenario {
            prepare: || Ok(disk::write(Path::new("/a.held"), "")?),
            run: || {
                let message = Message { record: Record::default(), status: HELD.into(), file: "/a.held".into() };
                Ok(message.skip().map(|()| acknowledge(1))?)
            },
            recover: || ensure(acknowledged() == 0 || disk::exists(Path::new("/a.skipped")), "a held message"),
        };
        scenario.assert_recovers();
        assert_syncs_are_needed(&[scenario], &[(file!(), include_str!("quarantine.rs"))]);
    }
}
