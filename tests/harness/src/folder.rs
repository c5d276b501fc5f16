//! Temporary directories, and files that several tests share.

use crate::Process;
use crate::wait::holds_within;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The time within which a killed process exits, also with much memory and on a busy machine.
const EXIT_MAX: Duration = Duration::from_secs(10);

/// A new directory whose path is short enough for Unix sockets. It is removed on drop, unless the test has failed.
pub struct Folder(PathBuf);

impl Folder {
    /// Creates the directory.
    #[allow(clippy::new_without_default, reason = "it changes the file system")]
    pub fn new() -> Folder {
        Folder(tempfile::TempDir::with_prefix("suki-").expect("a temporary directory").keep())
    }

    /// Returns a path in the directory as text, for a command line.
    pub fn at(&self, name: &str) -> String {
        self.0.join(name).display().to_string()
    }

    /// Gives the processes that mention the directory time to exit, and returns those that stay.
    pub(crate) fn remaining(&self) -> Vec<Process> {
        holds_within(EXIT_MAX, || Process::mentioning(self).is_empty());
        Process::mentioning(self)
    }

    /// Checks that no process uses the directory, and that it is empty.
    #[track_caller]
    pub fn assert_unused(&self) {
        let files = std::fs::read_dir(&self.0).expect("it exists").flatten().map(|entry| entry.path()).collect();
        assert_eq!((files, self.remaining()), (Vec::<PathBuf>::new(), Vec::new()), "something is left behind");
    }
}

impl std::ops::Deref for Folder {
    type Target = Path;

    fn deref(&self) -> &Path {
        &self.0
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        if !std::thread::panicking() {
            let _ = std::fs::remove_dir_all(&self.0);
        }
    }
}

/// Writes a file, after creating its directory if that is missing.
#[track_caller]
pub fn write(path: impl AsRef<Path>, contents: impl AsRef<[u8]>) {
    let path = path.as_ref();
    std::fs::create_dir_all(path.parent().expect("a file has a directory")).expect("the directory can be created");
    std::fs::write(path, contents).expect("the file can be written");
}

/// Replaces the folder `to` by a copy of the files in `from`. The copy of a running process is what a crash would leave.
pub fn copy_folder(from: &Path, to: &Path) {
    let _ = std::fs::remove_dir_all(to);
    std::fs::create_dir_all(to).expect("it can be created");
    for entry in std::fs::read_dir(from).expect("it exists").flatten() {
        std::fs::copy(entry.path(), to.join(entry.file_name())).expect("it can be copied");
    }
}

/// Waits until no other thread or process holds the lock on the file at `path`, and holds it until the result is dropped.
///
/// Creates the file and its directory if they are missing, and keeps its contents otherwise.
pub fn lock(path: &Path) -> File {
    std::fs::create_dir_all(path.parent().expect("a file has a directory")).expect("the directory can be created");
    let file = File::options().create(true).append(true).open(path).expect("the file can be written");
    file.lock().expect("the file can be locked");
    file
}

/// Calls `build` for files that several tests read, unless it has completed since the test or one of its `inputs` was last built.
///
/// The file `stamp` records that. Its lock makes the other tests wait, whether they are threads or processes.
pub fn build_once(stamp: &Path, inputs: &[&Path], build: impl FnOnce()) {
    let modified = |path: &Path| path.metadata().and_then(|it| it.modified()).expect("the input exists");
    let test = modified(&std::env::current_exe().expect("the test has a path"));
    let times = format!("{test:?} {:?}", Vec::from_iter(inputs.iter().copied().map(modified)));
    let lock = lock(stamp);
    if std::fs::read_to_string(stamp).is_ok_and(|stamped| stamped != times) {
        lock.set_len(0).expect("the stamp can be written");
        build();
        std::fs::write(stamp, times).expect("the stamp can be written");
    }
}
