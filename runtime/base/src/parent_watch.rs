//! Ends a process together with the program that has started it.

use std::io::Read;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Waits on its own thread until standard input ends, as a pipe does when the parent is gone for any reason. Then
/// removes `folder` and ends the process.
///
/// All processes of a folder do this at the same time, so files may vanish in between.
///
/// # Errors
/// There is no thread for it.
pub fn watch(folder: &Path) -> std::io::Result<()> {
    let folder: PathBuf = folder.into();
    std::thread::Builder::new().name("watch".into()).spawn(move || {
        let mut bytes = [0; 64];
        while !matches!(std::io::stdin().read(&mut bytes), Ok(0) | Err(_)) {}
        for _ in 0..ATTEMPTS_MAX {
            // This fails if another process has just created or removed a file.
            let _ = std::fs::remove_dir_all(&folder);
            if !folder.exists() {
                break;
            }
            std::thread::sleep(ATTEMPT);
        }
        std::process::exit(EXIT_ORPHANED);
    })?;
    Ok(())
}

/// Attempts to remove the folder, and the time between them.
const ATTEMPTS_MAX: u32 = 20;
const ATTEMPT: Duration = Duration::from_millis(5);
/// The exit code of a process whose standard input has ended.
const EXIT_ORPHANED: i32 = 5;
