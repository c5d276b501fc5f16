//! The contents of a snapshot, as far as they can be read without the program.

use crate::ServeError;
use crate::block_file::BlockError;
use crate::ids::random_id;
use crate::msgpack::json;
use crate::stored::SectionHeader;
use crate::stored::head::Head;
use crate::stored::links::Links;
use crate::stored::log_file::refused;
use crate::stored::names::Names;
use crate::stored::sections::{Saved, Writer};
use crate::stored::snapshot::{GENERATION, HEAD, NAMES, NETWORK, open};
use std::path::{Path, PathBuf};

/// A snapshot whose checksum is correct.
#[derive(Debug)]
pub struct Snapshot {
    pub(super) path: PathBuf,
    pub(super) file: Saved,
    head: Head,
    names: Names,
    links: Links,
}

impl Snapshot {
    /// Opens the snapshot at `path`.
    ///
    /// # Errors
    /// Fails if it is damaged, or in the first format, which has no names.
    pub fn open(path: &Path) -> Result<Snapshot, ServeError> {
        let open = || -> Result<Snapshot, BlockError> {
            let mut file = open(path)?;
            let (head, names, links) = (file.value(HEAD)?, file.value(NAMES)?, file.value(NETWORK)?);
            Ok(Snapshot { path: path.into(), file, head, names, links })
        };
        open().map_err(|error| refused(path, error))
    }

    /// Returns the name of its process.
    pub fn process(&self) -> &str {
        self.head.process()
    }

    /// Returns the names of all processes of its plan, including those of vacant slots.
    pub fn plan_processes(&self) -> &[String] {
        &self.names.places
    }

    /// Returns the headers of the states of operators, each with its position for [`Snapshot::entries_as_json`].
    pub fn streams(&self) -> Vec<(usize, SectionHeader)> {
        let titles = self.file.sections.iter().map(|section| section.title.clone());
        titles.enumerate().filter(|(_, title)| title.is_stream()).collect()
    }

    /// Passes each entry of the state at `position` to `each`, as JSON without line breaks.
    ///
    /// # Errors
    /// Fails if the file cannot be read.
    pub fn entries_as_json(&mut self, position: usize, each: &mut dyn FnMut(&[u8])) -> Result<(), ServeError> {
        let mut text = Vec::new();
        let read = self.file.each(position, &mut |input| {
            text.clear();
            json::transcode(input, &mut text).map(|()| each(&text))
        });
        read.map_err(|error| refused(&self.path, error.into()))
    }

    /// Writes a copy that has no client sessions.
    pub(super) fn write_without_clients(&mut self, path: &Path) -> Result<(), BlockError> {
        let mut writer = Writer::new(path)?;
        for position in 0..self.file.sections.len() {
            let title = &self.file.sections[position].title;
            if title.is_stream() || ![NETWORK, GENERATION].contains(&title.name.as_str()) {
                writer.copy(&mut self.file, position)?;
            }
        }
        self.links.end_client_sessions();
        writer.value(NETWORK, &self.links)?;
        // Clients compare generations to detect a lost session. The original may have gone on counting after the snapshot.
        writer.value(GENERATION, &(random_id() as u32))?;
        // Redundant sync: a restore syncs the whole file system before it lets processes start.
        Ok(writer.finish()?.sync_with_metadata()?)
    }

    /// Returns this process's end of its session with `other`, unless it has given `other` up.
    fn session_with(&self, other: &Snapshot) -> Option<SessionEnd> {
        let link = self.links.peer(self.names.places.iter().position(|name| name == other.process())?)?;
        (!link.is_failed()).then(|| SessionEnd {
            knows_another: link.met().is_some_and(|met| met != other.head.incarnation),
            acknowledged: link.acknowledged(),
            sent: link.sent(),
            received: link.received(),
        })
    }
}

/// One end of a session. The numbers are positions in its two byte streams.
#[derive(Clone, Copy, Debug, Default)]
struct SessionEnd {
    /// Whether the session is with another incarnation of the peer.
    knows_another: bool,
    acknowledged: u64,
    sent: u64,
    received: u64,
}

/// Returns a description of each session between these snapshots that could not resume without losing or inventing messages.
pub fn check_sessions(all: &[&Snapshot]) -> Vec<String> {
    let pairs = all.iter().flat_map(|from| all.iter().map(move |to| (from, to)));
    let conflicts = pairs.filter_map(|(from, to)| {
        conflict((from.process(), from.session_with(to)?), (to.process(), to.session_with(from)?))
    });
    conflicts.collect()
}

/// Checks one direction of a session: acknowledged <= received <= sent.
fn conflict((from, sender): (&str, SessionEnd), (to, receiver): (&str, SessionEnd)) -> Option<String> {
    let (SessionEnd { acknowledged, sent, .. }, received) = (sender, receiver.received);
    if receiver.knows_another {
        Some(format!("{to} has a session with another incarnation of {from}"))
    } else if sender.knows_another {
        None
    } else if received > sent {
        Some(format!("{to} has received {received} bytes from {from}, which has sent only {sent}"))
    } else if received < acknowledged {
        Some(format!("{to} has acknowledged {acknowledged} bytes from {from}, but has received only {received}"))
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_session_resumes_only_between_the_acknowledged_and_the_sent_position() {
        let sender = SessionEnd { acknowledged: 10, sent: 20, ..SessionEnd::default() };
        let resumes = |received, knows_another| {
            conflict(("a", sender), ("b", SessionEnd { received, knows_another, ..SessionEnd::default() })).is_none()
        };
        assert_eq!([9, 10, 20, 21].map(|received| resumes(received, false)), [false, true, true, false]);
        assert!(!resumes(15, true));
    }
}
