//! Lists and skips the messages that crash durable processes.
//!
//! A process saves such a message in its directory, as `quarantine.ID.held` or `quarantine.ID.skipped`. It reads these names when
//! it starts, so skipping a message means renaming its file.

use crate::directory::{entries, entry, process_directories};
use crate::{IoContext, Result};
use std::io;
use std::path::{Path, PathBuf};
use suki_runtime_base::control::quarantine::Record;
use suki_runtime_base::control::quarantine::{FORMAT, HELD, MARKER, SKIPPED};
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
        if self.record.holds_locks() && self.status == HELD {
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
    fn only_a_message_that_locks_keys_is_not_skipped() {
        let dir = tempfile::tempdir().expect("a temporary directory");
        let skip = |from: &str, channel: &str| {
            let (mut record, file) = (Record::default(), dir.path().join("a.held"));
            (record.process, record.from, record.channel) = ("bank_part/0/0".into(), from.into(), channel.into());
            std::fs::write(&file, "").expect("it can be written");
            Message { record, status: HELD.into(), file }.skip()
        };
        let error = skip("bank_part/0/1", "paid_send_key_locks").expect_err("it is refused");
        assert!(error.to_string().contains("deploy a fix"), "{error}");
        skip("bank_part/0/1", "paid").expect("it is another channel");
        for from in ["front/0/0", "bank/0/0", "bank_part/1/0"] {
            skip(from, "door_key_locks").expect("it is the program's own channel");
        }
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
