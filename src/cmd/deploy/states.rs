//! States of processes as a stream: an archive that says at its end that it is complete.

use std::fs::{File, Metadata};
use std::io::{self, Read, Write};
use std::path::Path;
use suki_codegen::deploy::PLAN;
use tar::{Archive, Builder, Header};

/// The last entry. A connection that breaks between two files would not be noticed without it.
const END: &str = "end-of-states";

/// How often a folder is looked through whose files are removed meanwhile.
const LOOKS_MAX: usize = 100;

/// What stands beside the states in a folder, and is none: states that come and those that were there, the plan, and what a disk keeps.
const BESIDE: [&str; 7] = ["next", "before", "upgrading", "upgrading.part", "stage.part", PLAN, "lost+found"];
/// The programs that have written them.
const PROGRAMS: &str = "programs";

/// Copies the states of processes, which may go on meanwhile; `has_programs`: and the programs that have written them.
pub fn copy(data: &Path, to: &Path, has_programs: bool) -> io::Result<()> {
    let (reader, writer) = io::pipe()?;
    std::thread::scope(|scope| {
        let packed = scope.spawn(move || pack_all(data, writer, has_programs));
        let unpacked = unpack(reader, to);
        packed.join().expect("it does not panic").and(unpacked)
    })
}

/// Writes all states in a folder; `has_programs`: and the programs that have written them.
pub fn pack_all(data: &Path, to: impl Write, has_programs: bool) -> io::Result<()> {
    pack(data, to, |name| !BESIDE.contains(&name) && (has_programs || name != PROGRAMS))
}

/// What is to be packed: a folder, or a file as long as it was when it was found.
struct Found {
    name: String,
    metadata: Metadata,
    file: Option<File>,
}

/// Writes what is in `folder` and `is_wanted`, by its name. Processes may go on there: what arrives is what they had when this began.
pub fn pack(folder: &Path, to: impl Write, is_wanted: impl Fn(&str) -> bool) -> io::Result<()> {
    let mut archive = Builder::new(to);
    for Found { name, metadata, file } in found(folder, &is_wanted)? {
        match file {
            None => archive.append_dir(&name, folder.join(&name))?,
            Some(file) => {
                let mut header = Header::new_gnu();
                header.set_metadata(&metadata);
                archive.append_data(&mut header, &name, file.take(metadata.len()))?;
            }
        }
    }
    let mut header = Header::new_gnu();
    header.set_size(0);
    header.set_mode(0o644);
    archive.append_data(&mut header, END, io::empty())?;
    archive.into_inner()?.flush()
}

/// All that is there, and open: what is removed from now on is not lost. A snapshot and the log after it belong together, so where
/// one has gone in between, all is looked for again.
fn found(folder: &Path, is_wanted: &impl Fn(&str) -> bool) -> io::Result<Vec<Found>> {
    let mut looks = 1;
    loop {
        let mut all = Vec::new();
        match find(folder, "", is_wanted, &mut all) {
            Err(error) if error.kind() == io::ErrorKind::NotFound && looks < LOOKS_MAX => looks += 1,
            found => return found.map(|()| all),
        }
    }
}

fn find(folder: &Path, above: &str, is_wanted: &impl Fn(&str) -> bool, all: &mut Vec<Found>) -> io::Result<()> {
    let mut entries = std::fs::read_dir(folder)?.collect::<Result<Vec<_>, _>>()?;
    entries.sort_by_key(std::fs::DirEntry::file_name);
    for entry in entries {
        let own = entry.file_name().to_string_lossy().into_owned();
        if above.is_empty() && !is_wanted(&own) {
            continue;
        }
        let (path, name) = (entry.path(), format!("{above}{own}"));
        if path.is_dir() {
            all.push(Found { name: name.clone(), metadata: path.metadata()?, file: None });
            find(&path, &format!("{name}/"), is_wanted, all)?;
        } else {
            let file = File::open(&path)?;
            all.push(Found { name, metadata: file.metadata()?, file: Some(file) });
        }
    }
    Ok(())
}

/// Writes what was packed to `folder`, and waits until it is on disk.
pub fn unpack(from: impl Read, folder: &Path) -> io::Result<()> {
    std::fs::create_dir_all(folder)?;
    let mut archive = Archive::new(from);
    // It belongs to whoever runs the processes here.
    archive.set_preserve_permissions(false);
    archive.set_preserve_mtime(false);
    let mut is_complete = false;
    for entry in archive.entries()? {
        let mut entry = entry?;
        if entry.path()?.as_os_str() == END {
            is_complete = true;
        } else {
            entry.unpack_in(folder)?;
        }
    }
    if !is_complete {
        return Err(io::Error::new(io::ErrorKind::UnexpectedEof, "the states did not arrive in whole"));
    }
    sync_all(folder)
}

/// Waits until everything on the disk of `folder` is written.
#[cfg(target_os = "linux")]
fn sync_all(folder: &Path) -> io::Result<()> {
    Ok(rustix::fs::syncfs(File::open(folder)?)?)
}

/// The same for all disks, where one alone cannot be asked.
#[cfg(not(target_os = "linux"))]
fn sync_all(_: &Path) -> io::Result<()> {
    rustix::fs::sync();
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

    #[test]
    fn states_arrive_in_whole_or_not_at_all() {
        let folder = std::env::temp_dir().join(format!("suki-states-{}", std::process::id()));
        let (from, to) = (folder.join("from"), folder.join("to"));
        std::fs::create_dir_all(from.join("leader-0-0")).expect("a folder");
        std::fs::write(from.join("leader-0-0/turns.0"), [7; 10_000]).expect("a file");
        std::fs::write(from.join("other"), "").expect("a file");
        let mut bytes = Vec::new();
        pack(&from, &mut bytes, |name| name != "other").expect("it can be read");
        unpack(&bytes[..], &to).expect("it is complete");
        assert_eq!(std::fs::read(to.join("leader-0-0/turns.0")).expect("it is there"), [7; 10_000]);
        assert!(!to.join("other").exists() && !to.join(END).exists());
        // Others may write and remove meanwhile.
        let is_over = AtomicBool::new(false);
        std::thread::scope(|scope| {
            scope.spawn(|| {
                let turns = |number: usize| from.join(format!("leader-0-0/turns.{number}"));
                for number in (1..).take_while(|_| !is_over.load(Relaxed)) {
                    std::fs::write(turns(number), vec![7; number]).expect("a file");
                    std::fs::remove_file(turns(number - 1)).expect("it is there");
                }
            });
            for _ in 0..200 {
                let (mut bytes, copy) = (Vec::new(), folder.join("copy"));
                pack(&from, &mut bytes, |_| true).expect("it can be read");
                unpack(&bytes[..], &copy).expect("it is complete");
                assert!(std::fs::read_dir(copy.join("leader-0-0")).expect("it is there").next().is_some());
                std::fs::remove_dir_all(copy).expect("it is ours");
            }
            is_over.store(true, Relaxed);
        });
        // Between two files, and within one.
        for length in [512 + 512 + 10_240, 4_096] {
            unpack(&bytes[..length], &to).expect_err("the rest is missing");
        }
        std::fs::remove_dir_all(&folder).expect("it is ours");
    }
}
