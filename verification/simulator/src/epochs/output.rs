//! Checks that each file of the run without faults is published once, with the same rows.

use super::Files;
use crate::oracle::{Oracle, Violation};
use crate::processes::{Host, Load};
use std::rc::Rc;
use suki_runtime::disk::{self, simulated::Loss};
use suki_runtime::simulation::Machine;
use suki_runtime::staged::Disk;

/// Returns whether a timer can end a batch. The other timers of a finite program only poll.
pub fn is_clock(timer: &str) -> bool {
    !timer.ends_with("_poll")
}

/// The files of one run.
pub struct Output<'a> {
    /// None once a clock has fired early, which cuts batches differently.
    pub expected: Option<&'a Files>,
    pub published: Files,
}

impl<'a> Output<'a> {
    pub fn new(expected: Option<&'a Files>) -> Self {
        Disk::install();
        Output { expected, published: Files::new() }
    }

    /// Checks the files that have appeared since the last call, and describes each to `trace`.
    pub fn collect(&mut self, mut trace: impl FnMut(String)) -> Result<(), Violation> {
        for file in Disk::take_published() {
            trace(format!("{}, {} bytes", file.path.display(), file.bytes.len()));
            self.add(file.path.display().to_string(), &file.bytes)?;
        }
        Ok(())
    }

    fn add(&mut self, path: String, bytes: &[u8]) -> Result<(), Violation> {
        let rows = String::from_utf8_lossy(bytes).into_owned();
        if self.published.contains_key(&path) {
            return Err(Violation::new(Oracle::Duplicated, format!("{path} is published twice")));
        }
        if let Some(expected) = self.expected.map(|files| files.get(&path))
            && expected.is_none_or(|expected| sorted(expected) != sorted(&rows))
        {
            return Err(Violation::new(
                Oracle::Wrong,
                format!("{path} has {rows:?}, but without faults it has {expected:?}"),
            ));
        }
        self.published.insert(path, rows);
        Ok(())
    }

    pub fn complete(self) -> Result<Files, Violation> {
        match self.expected.into_iter().flat_map(Files::keys).find(|path| !self.published.contains_key(*path)) {
            Some(path) => Err(Violation::new(Oracle::Lost, format!("{path} is never published"))),
            None => Ok(self.published),
        }
    }
}

fn sorted(rows: &str) -> Vec<&str> {
    let mut lines: Vec<&str> = rows.lines().collect();
    lines.sort_unstable();
    lines
}

/// The consumer of the files of whole processes.
pub struct Consumer<'a> {
    pub output: Output<'a>,
    pub machine: Rc<Machine>,
    pub published_ms: u64,
}

impl Load for Consumer<'_> {
    fn step(&mut self, now_ms: u64) -> Result<[u64; 2], Violation> {
        self.output.expected.take_if(|_| self.machine.world.fired.borrow().iter().any(|timer| is_clock(timer)));
        self.output.collect(|file| {
            self.published_ms = now_ms;
            self.machine.trace("receives", || file);
        })?;
        Ok([self.published_ms, u64::MAX])
    }

    fn pending(&self, hosts: &[Host<'_>]) -> Option<String> {
        let waiting = hosts.iter().find(|host| host.health().is_none_or(|health| !health.is_finished));
        waiting.map(|host| format!("{} cannot finish", host.machine.name))
    }

    /// Reads the files after a last power cut. A process may also have crashed between a rename and its record.
    fn finish(&mut self, hosts: &[Host<'_>]) -> Result<(), Violation> {
        let recorded = std::mem::take(&mut self.output.published);
        let expected = self.output.expected.unwrap_or(&recorded);
        let mut stored = Output::new(Some(expected));
        for surviving in hosts.iter().map(|host| host.disk.restart(Loss::Everything)) {
            for path in expected.keys() {
                if let Ok(bytes) = surviving.enter(|| disk::read(path.as_ref())) {
                    stored.add(path.clone(), &bytes)?;
                }
            }
        }
        stored.complete().map(drop)
    }
}
