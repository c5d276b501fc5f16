//! Transfer of process state as a tar stream that ends with a completion marker.

use std::io::{self, Read, Write};
use std::path::Path;
use suki_runtime_base::disk::sync_file_system;
use suki_supervisor::migration::files::Entry;
use tar::{Archive, Builder, Header};

/// The last entry. Without it, a connection that breaks between two files would go unnoticed.
const END: &str = "end-of-states";

/// Writes the `entries` of a data directory to a stream.
pub fn pack(entries: Vec<Entry>, to: impl Write) -> io::Result<()> {
    let mut archive = Builder::new(to);
    for Entry { name, metadata, contents } in entries {
        let mut header = Header::new_gnu();
        header.set_metadata(&metadata);
        match contents {
            None => archive.append_data(&mut header, name, io::empty())?,
            Some(contents) => {
                header.set_size(contents.limit());
                archive.append_data(&mut header, name, contents)?;
            }
        }
    }
    let mut header = Header::new_gnu();
    header.set_size(0);
    header.set_mode(0o644);
    archive.append_data(&mut header, END, io::empty())?;
    archive.into_inner()?.flush()
}

/// Extracts a stream to `folder`, and syncs it to disk. Fails if the stream is incomplete.
pub fn unpack(from: impl Read, folder: &Path) -> io::Result<()> {
    std::fs::create_dir_all(folder)?;
    let mut archive = Archive::new(from);
    // The files belong to the user who runs the processes here.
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
        return Err(io::Error::new(io::ErrorKind::UnexpectedEof, "the transfer is incomplete"));
    }
    sync_file_system(folder)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
    use suki_runtime_base::disk::simulated::{Fault, SimulatedDisk};
    use suki_supervisor::migration::files::{copy, open};

    #[test]
    fn states_arrive_in_whole_or_not_at_all() {
        let temporary = tempfile::tempdir().expect("a temporary directory");
        let folder = temporary.path();
        let (from, to) = (folder.join("from"), folder.join("to"));
        std::fs::create_dir_all(from.join("leader-0-0")).expect("a folder");
        std::fs::write(from.join("leader-0-0/turns.0"), [7; 10_000]).expect("a file");
        std::fs::write(from.join("other"), "").expect("a file");
        let mut bytes = Vec::new();
        pack(open(&from, &|name| name != "other").expect("it exists"), &mut bytes).expect("it can be read");
        unpack(&bytes[..], &to).expect("it is complete");
        assert_eq!(std::fs::read(to.join("leader-0-0/turns.0")).expect("it is there"), [7; 10_000]);
        assert!(!to.join("other").exists() && !to.join(END).exists());
        // The files are real, so only the sync reaches this disk.
        let failing = SimulatedDisk::default();
        failing.fail_after(0, Fault::Io);
        failing.enter(|| unpack(&bytes[..], &to)).expect_err("an unpacked archive is synced");
        failing.fail_after(0, Fault::Io);
        failing.enter(|| copy(&from, &to, false)).expect_err("a copy is synced");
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
                pack(open(&from, &|_| true).expect("it exists"), &mut bytes).expect("it can be read");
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
    }
}
