//! The type of the elements of a recovered log, as text in a file beside it. Elements have no names of fields, so another type might
//! read them as something else without an error. A second file describes the partitions that issue IDs when the log is replayed, and
//! a third records that a partition has had its file.

use super::JournalError;
use super::layout::{Layout, LogKey, Names, record_of_use};
use crate::block_file::FILE_HEADER_BYTES;
use crate::disk;
use crate::{Place, Plan};
use std::io;
use std::path::{Path, PathBuf};

/// The reason why a log whose replay issues IDs is refused.
const OTHER_ISSUERS: &str = "replaying this log issues `UniqueIds`, and this plan would give them to other records than the plan that \
                             wrote it. Start that plan again; `suki-opt upgrade --back` restores it if `run` has replaced it";

/// The reason why a type without its log is refused. The type is written after the log has been created, as is [`USED`].
const LOST: &str = "the process has run before, but the log that this file describes is missing. Put the log back. To start with an \
                    empty log, remove this file";

/// The content of the record that a partition has had its file: the name and version of that format.
const USED: &str = "suki-used-1";

/// The logs of a process whose files do not have its types yet.
#[derive(Debug, Default)]
pub struct NewTypes(Vec<(PathBuf, &'static str)>);

impl NewTypes {
    /// Compares the types of the logs at `place` with those in `folder`. A log of an earlier version has none.
    ///
    /// # Errors
    /// A log has elements of another type, or is missing although its type was recorded.
    pub fn find(plan: &Plan, place: Place, folder: &Path) -> Result<NewTypes, JournalError> {
        let is_here = |role: u16| plan.roles_at(place).any(|(here, _)| here == role);
        let mut new = Vec::new();
        for log in plan.logs.iter().filter(|log| is_here(log.role) && !log.element_type.is_empty()) {
            let now = &log.element_type;
            let names = Names::new(plan, place.member, log);
            let path = folder.join(format!("{}.log.type", names.stem));
            let was = disk::read_to_string(&path).unwrap_or_default().trim().to_string();
            let unreadable = |error| JournalError::Io { path: folder.into(), error };
            let files = if was.is_empty() { Vec::new() } else { names.found(folder).map_err(unreadable)? };
            // The files of a partitioned log may be in other folders, and `repartition` explains those of another fusion.
            if !was.is_empty()
                && files.is_empty()
                && !disk::exists(&folder.join(format!("{}.parts", names.stem)))
                && Names::of_other_fusions(plan, place.member, log, folder).map_err(unreadable)?.is_empty()
            {
                return Err(JournalError::Damaged { path, why: LOST });
            }
            if was == *now {
                continue;
            }
            if files.iter().any(|file| has_elements(&file.path)) {
                return Err(JournalError::OtherType { path, was, now });
            }
            new.push((path, *now));
        }
        Ok(NewTypes(new))
    }

    /// Compares the issuers of the logs at `place` with those in `folder`. If none are recorded, the files must have the plan's partitions.
    ///
    /// # Errors
    /// Fails if a log has elements for which this plan may issue other IDs.
    pub fn check_issuers(
        &mut self,
        plan: &Plan,
        place: Place,
        folder: &Path,
        keys: &[LogKey<'_>],
    ) -> Result<(), JournalError> {
        for (number, log) in (0..).zip(plan.logs) {
            let now = &log.issuers;
            if now.is_empty() || plan.roles_at(place).all(|(here, _)| here != log.role) {
                continue;
            }
            let names = Names::new(plan, place.member, log);
            let path = folder.join(format!("{}.log.ids", names.stem));
            let was = disk::read_to_string(&path).unwrap_or_default();
            if was.trim() == *now {
                continue;
            }
            let layout = keys.iter().find(|key| key.log == number).map_or(Layout::Whole, |key| key.layout(plan));
            let files = names.found(folder).map_err(|error| JournalError::Io { path: folder.into(), error })?;
            match files.into_iter().find(|file| has_elements(&file.path) && (!was.is_empty() || file.layout != layout))
            {
                Some(file) => return Err(JournalError::Damaged { path: file.path, why: OTHER_ISSUERS }),
                None => self.0.push((path, now)),
            }
        }
        Ok(())
    }

    /// Checks that the process at `place` still has its file of each partitioned log. It must have taken those of other plans.
    ///
    /// A durable process stores its logs with its state, so it records no use of a file.
    ///
    /// # Errors
    /// Fails if a file that the process has used is missing.
    pub fn check_partitions(
        &mut self,
        plan: &Plan,
        place: Place,
        folder: &Path,
        keys: &[LogKey<'_>],
        is_durable: bool,
    ) -> Result<(), JournalError> {
        for key in keys {
            let names = Names::new(plan, place.member, &plan.logs[usize::from(key.log)]);
            let file = folder.join(names.of(key.layout(plan), place.part));
            let path = record_of_use(&file);
            if !disk::exists(&path) {
                self.0.extend((!is_durable).then_some((path, USED)));
            } else if !disk::exists(&file) {
                return Err(JournalError::Damaged { path, why: LOST });
            }
        }
        Ok(())
    }

    /// Writes them, once the process has read its logs and before it appends to them.
    ///
    /// # Errors
    /// A file cannot be written.
    pub fn write(self) -> Result<(), JournalError> {
        self.0
            .into_iter()
            .try_for_each(|(path, text)| write(&path, text).map_err(|error| JournalError::Io { path, error }))
    }
}

fn has_elements(path: &Path) -> bool {
    disk::metadata(path).is_ok_and(|file| file.length > FILE_HEADER_BYTES as u64)
}

fn write(path: &Path, text: &str) -> io::Result<()> {
    // Several parts may do so at once.
    let beside = path.with_extension(format!("type-{:x}", crate::ids::random_id()));
    disk::replace(path, &beside, format!("{text}\n").as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::journal::Journal;
    use crate::{Log, Process, Role};
    use std::fs;

    static PLAN: Plan = Plan {
        program: "test",
        hash: 1,
        processes: &[Process { name: "store", members: 1, parts: 1 }],
        roles: &[Role { name: "store", process: Some(0), members: 1, parts: 1, domain: 0, restartable: true }],
        channels: &[],
        timers: &[],
        logs: &[Log::new("pairs", 0)],
    };
    const ME: Place = Place { process: 0, member: 0, part: 0 };

    /// Returns [`PLAN`] with this type and these issuers for its log.
    fn plan(element_type: &'static str, issuers: &'static str) -> Plan {
        Plan { logs: vec![Log { element_type, issuers, ..PLAN.logs[0] }].leak(), ..PLAN }
    }

    #[test]
    fn a_lost_log_is_refused_until_its_type_is_removed() {
        let folder = tempfile::tempdir().expect("a temporary directory");
        let start = || {
            let new = NewTypes::find(&plan("u8", ""), ME, folder.path())?;
            Journal::open(&PLAN, ME, Some(folder.path()), false, &[]).and_then(|_| new.write())
        };
        start().and_then(|()| start()).expect("it has its log");
        fs::remove_file(folder.path().join("store-0-0-pairs.log")).expect("it is there");
        let error = start().expect_err("its log is lost").to_string();
        assert!(error.contains("store-0-pairs.log.type: the process has run before"), "{error}");
        fs::remove_file(folder.path().join("store-0-pairs.log.type")).expect("it is there");
        start().expect("it starts empty");
    }

    #[test]
    fn a_log_that_issues_ids_is_refused_by_other_partitions() {
        let folder = tempfile::tempdir().expect("a temporary directory");
        let starts = |issuers: &'static str, keys: &[LogKey<'_>]| {
            let mut new = NewTypes::default();
            new.check_issuers(&plan("", issuers), ME, folder.path(), keys).and_then(|()| new.write()).is_ok()
        };
        assert!(starts("4", &[]) && starts("1", &[]), "an empty log fits any plan");
        let (mut journal, _) = Journal::open(&PLAN, ME, Some(folder.path()), false, &[]).expect("it is free");
        journal.append(0, &1_u8).expect("it fits");
        journal.sync().expect("it can be written");
        assert!(!starts("4", &[]) && starts("1", &[]) && starts("", &[]));
        fs::remove_file(folder.path().join("store-0-pairs.log.ids")).expect("it is there");
        assert!(
            !starts("4", &[LogKey::new(0, "|x| x", |_| Ok(0))]) && starts("1", &[]),
            "the files show the partitions"
        );
    }

    #[test]
    fn elements_of_another_type_are_refused() {
        let temporary = tempfile::tempdir().expect("a temporary directory");
        let folder = temporary.path().join("data");
        let start = |element: &'static str| {
            let types = NewTypes::find(&plan(element, ""), ME, &folder).map_err(|error| error.to_string())?;
            let (journal, recovered) = Journal::open(&PLAN, ME, Some(&folder), false, &[]).expect("it is free");
            types.write().expect("it can be written");
            Ok::<_, String>((journal, recovered))
        };
        drop(start("(b, a)").expect("it is new"));
        let (mut journal, _) = start("(a, b)").expect("it has no elements");
        journal.append(0, &(1_u8, 2_u8)).expect("it fits");
        journal.sync().expect("it can be written");
        drop(journal);
        let refused = start("(b, a)").expect_err("it has an element");
        assert!(refused.contains("store-0-pairs.log.type: ") && refused.contains("`(a, b)`"), "{refused}");
        let (_, recovered) = start("(a, b)").expect("nothing has changed");
        let unread = recovered.read::<u64>(0).expect_err("it is too short").to_string();
        assert!(unread.contains("store-0-0-pairs.log: "), "{unread}");
        fs::remove_file(folder.join("store-0-pairs.log.type")).expect("it is there");
        assert!(start("(b, a)").is_ok() && start("(a, b)").is_err(), "without the file the next type counts");
    }
}
