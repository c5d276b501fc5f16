//! Finds processes in `/proc`, and sends signals to them.

use rustix::process::{Pid, Signal, kill_process};
use std::path::Path;

/// A process that was running when it was found.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Process {
    /// The process ID.
    pub id: u32,
    /// The command line, with a space after each argument.
    pub line: String,
}

impl Process {
    fn with_id(id: &str) -> Option<Process> {
        let (id, line) = (id.parse().ok()?, std::fs::read(format!("/proc/{id}/cmdline")).ok()?);
        Some(Process { id, line: String::from_utf8_lossy(&line).replace('\0', " ") })
    }

    /// Returns the processes whose command line contains `path`, which must belong to the calling test alone.
    pub fn mentioning(path: &Path) -> Vec<Process> {
        let entries = std::fs::read_dir("/proc").into_iter().flatten().flatten();
        let all = entries.filter_map(|entry| Process::with_id(entry.file_name().to_str()?));
        all.filter(|process| process.line.contains(&*path.to_string_lossy())).collect()
    }

    /// Returns the children of all threads of the process `parent`, in the order of their IDs.
    pub(crate) fn children_of(parent: u32) -> Vec<Process> {
        let threads = std::fs::read_dir(format!("/proc/{parent}/task")).into_iter().flatten().flatten();
        let ids: String = threads.filter_map(|it| std::fs::read_to_string(it.path().join("children")).ok()).collect();
        let mut children = Vec::from_iter(ids.split_whitespace().filter_map(Process::with_id));
        children.sort();
        children
    }

    /// Sends a signal, and returns false if the process no longer exists.
    pub fn signal(&self, signal: Signal) -> bool {
        Pid::from_raw(self.id.cast_signed()).is_some_and(|pid| kill_process(pid, signal).is_ok())
    }

    /// Returns a file of the process in `/proc`, or `None` after its parent has collected its exit status.
    pub fn read(&self, file: &str) -> Option<String> {
        std::fs::read_to_string(format!("/proc/{}/{file}", self.id)).ok()
    }

    /// Returns a memory size from the status of the process, such as `RssAnon` or `VmHWM`.
    pub fn memory_kib(&self, field: &str) -> Option<u64> {
        self.read("status")?.split_once(&format!("\n{field}:"))?.1.split_whitespace().next()?.parse().ok()
    }
}
