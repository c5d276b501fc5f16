//! The members of a service as a data directory stores them: the record, and a folder for each process.

use super::{Cluster, MemberRecord};
use crate::directory::{entries, entry, write_atomically};
use crate::{Error, IoContext, Manifest, Result};
use serde::{Deserialize, Serialize};
use std::io::{self, ErrorKind};
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};
use suki_runtime_base::data_directory;
use suki_runtime_base::data_directory::{MEMBERS, RETIRED};
use suki_runtime_base::disk;
use suki_runtime_base::folder::Folder;
use suki_runtime_base::rejoin::Identity;

/// The version of the record's format.
const FORMAT: u32 = 1;

#[derive(Serialize, Deserialize)]
struct Stored {
    format: u32,
    record: MemberRecord,
}

/// Returns the contents of the file [`MEMBERS`].
pub fn encode(record: &MemberRecord) -> String {
    let stored = Stored { format: FORMAT, record: record.clone() };
    serde_json::to_string_pretty(&stored).expect("its keys are strings and numbers") + "\n"
}

/// Parses the contents of the file [`MEMBERS`].
pub fn decode(bytes: &[u8]) -> io::Result<MemberRecord> {
    let value: serde_json::Value = serde_json::from_slice(bytes)?;
    if value["format"] != FORMAT {
        let why = format!("it has format {}, but this version reads format {FORMAT}", value["format"]);
        return Err(io::Error::other(why));
    }
    Ok(serde_json::from_value::<Stored>(value)?.record)
}

/// Reads the record of a data directory, if it has one.
pub(crate) fn read_record(data: &Path) -> Result<Option<MemberRecord>> {
    let path = data.join(MEMBERS);
    match disk::read(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        bytes => bytes.and_then(|bytes| decode(&bytes)).map(Some).context("read", &path),
    }
}

/// Replaces the record of a data directory atomically and durably.
pub fn write_record(data: &Path, record: &MemberRecord) -> Result<()> {
    let path = data.join(MEMBERS);
    data_directory::create(data).and_then(|()| write_atomically(&path, encode(record))).context("write", &path)
}

/// Reads the record like [`read_record`], and fails if a program with these `clusters` cannot continue it.
pub(crate) fn checked_record(data: &Path, program: &str, clusters: &[Cluster]) -> Result<Option<MemberRecord>> {
    let record = read_record(data)?;
    let changes = record.as_ref().map_or_else(Vec::new, |record| record.conflicts(clusters));
    if changes.is_empty() { Ok(record) } else { Err(Error::MembersChanged { program: program.into(), changes }) }
}

/// Returns the record with which a program starts on `data`, and stores it.
pub fn open_record(data: &Path, program: &str, clusters: &[Cluster]) -> Result<MemberRecord> {
    let before = checked_record(data, program, clusters)?;
    let mut record = before.clone().unwrap_or_default();
    let incarnation = |cluster: &Cluster, slot| Some(Identity::read(data, &cluster.root(slot)).ok()??.incarnation);
    if record.generation == 0 {
        // The record may be lost, or from a release that did not store this.
        let all = clusters.iter().flat_map(|it| (0..it.slots).filter_map(move |slot| incarnation(it, slot)));
        let drawn = all.filter(|it| it.id != Identity::founder().incarnation.id);
        record.generation = drawn.map(|it| it.generation).max().unwrap_or(0);
    }
    let stored = |cluster: &Cluster, slot| Some(incarnation(cluster, slot)?.id);
    record.adopt(clusters, !has_members(data)?, stored, || Identity::draw(0));
    if before.is_none() && !record.has_only_founders() {
        // The state has seen versions that are unknown now. They count changes, so the time in seconds exceeds them.
        record.version = SystemTime::now().duration_since(UNIX_EPOCH).map_or(1, |since| since.as_secs());
    }
    if record != before.unwrap_or_default() {
        write_record(data, &record)?;
    }
    Ok(record)
}

/// Returns whether any process has an identity or state in `data`.
pub(crate) fn has_members(data: &Path) -> Result<bool> {
    Ok(folder_names(data)?.iter().any(|name| !matches!(Identity::read(data, name), Ok(None))))
}

fn folder_names(data: &Path) -> Result<Vec<String>> {
    let all = if disk::exists(data) { entries(data)? } else { Vec::new() };
    let folders = all.iter().filter(|path| disk::is_dir(path) && !path.ends_with("lost+found"));
    Ok(folders.filter_map(|path| Some(path.file_name()?.to_str()?.into())).collect())
}

/// Returns whether the folder of a process is certainly missing or empty.
pub(crate) fn is_missing(data: &Path, process: &str) -> bool {
    matches!(Identity::read(data, process), Ok(None))
}

/// Returns whether a process has stopped because its replica differs from the others.
pub(crate) fn has_diverged(data: &Path, process: &str) -> bool {
    matches!(Identity::read(data, process), Ok(Some(identity)) if identity.has_diverged)
}

/// Returns the reason why a member with the storage `id` cannot start on its folders, if there is one.
pub(crate) fn defect(data: &Path, cluster: &Cluster, slot: u32, id: Option<u64>) -> Option<String> {
    cluster.processes(slot).iter().find_map(|process| process_defect(data, process, id))
}

/// Returns the reason why one process of a member with the storage `id` cannot start on its folder, if there is one.
pub fn process_defect(data: &Path, process: &str, id: Option<u64>) -> Option<String> {
    let what = match Identity::read(data, process) {
        Err(error) => return Some(format!("could not read {error}")),
        Ok(None) => "is missing or empty",
        Ok(Some(found)) if found.is_outdated => "is an old copy",
        Ok(Some(found)) if id.is_some_and(|id| id != found.incarnation.id) => "belongs to another member",
        Ok(Some(_)) => return None,
    };
    Some(format!("{} {what}", entry(data, process).display()))
}

/// Gives all processes of a member that has never started a folder with this `identity`. Other contents are set aside.
pub(crate) fn create(data: &Path, cluster: &Cluster, slot: u32, identity: Identity) -> Result<()> {
    for process in cluster.processes(slot) {
        if Identity::read(data, &process).ok().flatten() != Some(identity) {
            set_aside(data, &process)?;
            identity.create(data, &process).context("create the folder of", &process)?;
        }
    }
    Ok(())
}

/// Moves the contents of a stopped process's folder to [`RETIRED`].
pub(crate) fn set_aside(data: &Path, process: &str) -> Result<()> {
    let folder = entry(data, process);
    let moved = || -> io::Result<()> {
        let names = match disk::list(&folder) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
            names => names?,
        };
        // An empty folder may be a new volume, which has to stay where it is mounted.
        if names.iter().all(|name| name.ends_with("lost+found")) {
            return Ok(());
        }
        retire(data, &folder, process)
    };
    moved().context("set aside", &folder)
}

/// Moves a `folder` of `data` to [`RETIRED`]. If its new `name` is taken there, the first free number from 2 is appended.
pub(crate) fn retire(data: &Path, folder: &Path, name: &str) -> io::Result<()> {
    let retired = data.join(RETIRED);
    disk::create_dir_all(&retired)?;
    let taken = disk::list(&retired)?;
    let mut to = entry(&retired, name);
    let mut number = 1;
    while taken.contains(&to) {
        number += 1;
        to = entry(&retired, &format!("{name}.{number}"));
    }
    disk::rename(folder, &to)?;
    disk::sync_directory(data)
}

/// Creates the folders of members whose processes are started by hand. Returns the names of the members.
///
/// `named` selects members as cluster and slot; if it is empty, all founders are meant. With `joins`, each gets a new identity, as a
/// replacement or an addition to a running service. Folders that an earlier call has created stay as they are.
///
/// # Errors
/// Fails without a change if a member does not exist or has state, or if it would be a founder of a service that has already run.
pub fn init(data: &Path, manifest: &Manifest, named: &[(String, u32)], joins: bool) -> Result<Vec<String>> {
    init_as(data, manifest, named, joins.then_some(&Identity::unordered))
}

/// Creates members like [`init`] that join with this `version` of the wanted slots, which orders them after their predecessors.
///
/// # Errors
/// Fails without a change if a member does not exist or has state.
pub fn join(data: &Path, manifest: &Manifest, named: &[(String, u32)], version: u32) -> Result<Vec<String>> {
    init_as(data, manifest, named, Some(&|| Identity::joining(version)))
}

/// Creates members with the identities that `draw` makes, or else founders.
fn init_as(
    data: &Path,
    manifest: &Manifest,
    named: &[(String, u32)],
    draw: Option<&dyn Fn() -> Identity>,
) -> Result<Vec<String>> {
    let joins = draw.is_some();
    let refuse = |why: String| Err(Error::Init { data: data.into(), why });
    let all = Cluster::all(manifest, true);
    let clusters = || all.iter().filter(|cluster| cluster.has_disk).filter_map(|it| Some((it, it.founders?)));
    let mut members = Vec::new();
    for (name, slot) in named {
        match clusters().find(|(cluster, _)| cluster.is_called(name) && *slot < cluster.slots) {
            None => return refuse(format!("{name}/{slot} is not a slot of a `#[rejoin]` cluster with a disk")),
            Some((_, founders)) if !joins && *slot >= founders => {
                return refuse(format!("{name}/{slot} is no founder"));
            }
            Some((cluster, _)) => members.push((cluster, *slot)),
        }
    }
    if named.is_empty() {
        members.extend(clusters().flat_map(|(cluster, founders)| (0..founders).map(move |slot| (cluster, slot))));
    }
    if members.is_empty() {
        return refuse(
            "the program has no `#[rejoin]` cluster with a disk, so its processes need no preparation".into(),
        );
    }
    if read_record(data)?.is_some() {
        return refuse("`suki-opt run` manages its members".into());
    }
    let own: Vec<String> = members.iter().flat_map(|(cluster, slot)| cluster.processes(*slot)).collect();
    let checked = if joins { own } else { folder_names(data)? };
    // A process locks its folder when it starts.
    if let Some(used) = checked.iter().map(|name| entry(data, name)).find(|dir| disk::exists(&Folder::at(dir).lock())) {
        return refuse(format!("a process has already run on {}", used.display()));
    }
    // A backup needs it to tell vacant slots from lost members.
    crate::store_manifest(data, manifest)?;
    for (cluster, slot) in &members {
        let earlier = Identity::read(data, &cluster.root(*slot)).context("read the identity in", data)?;
        // A repeated call keeps the ID, unless it names another version.
        let repeat = |new: Identity| {
            let version = |it: &Identity| it.incarnation.generation.checked_sub(Identity::ABOVE_CLOCKS);
            earlier.filter(|it| *it != Identity::founder() && version(it) == version(&new)).unwrap_or(new)
        };
        create(data, cluster, *slot, draw.map_or_else(Identity::founder, |draw| repeat(draw())))?;
    }
    Ok(members.iter().map(|(cluster, slot)| cluster.member(*slot)).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use disk::simulated::scenario::*;

    #[test]
    fn a_second_replacement_keeps_the_folder_of_the_first() -> Outcome {
        disk::simulated::SimulatedDisk::default().enter(|| {
            for version in ["first", "second"] {
                disk::create_dir_all(Path::new("/a"))?;
                disk::write(Path::new("/a/state"), version)?;
                set_aside(Path::new("/"), "a")?;
            }
            assert_eq!(disk::read(Path::new("/retired/a/state"))?, b"first");
            assert_eq!(disk::read(Path::new("/retired/a.2/state"))?, b"second");
            Ok(())
        })
    }

    #[test]
    fn a_retired_folder_does_not_return_after_a_power_cut() {
        let scenario = Scenario {
            prepare: || Ok(disk::create_dir_all(Path::new("/a/state"))?),
            run: || Ok(set_aside(Path::new("/"), "a").map(|()| acknowledge(1))?),
            recover: || {
                let [is_current, is_retired] = ["/", RETIRED].map(|dir| disk::exists(&Path::new(dir).join("a/state")));
                ensure(is_current != is_retired && (is_retired || acknowledged() == 0), (is_current, is_retired))
            },
        };
        scenario.assert_recovers();
        assert_syncs_are_needed(&[scenario], &[(file!(), include_str!("folders.rs"))]);
    }
}
