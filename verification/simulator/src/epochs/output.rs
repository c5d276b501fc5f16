//! Checks that each file of the run without faults is published once, with the same rows.

use super::Files;
use crate::oracle::{Oracle, Violation};
use crate::processes::{Host, Load};
use std::rc::Rc;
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
            let (path, rows) = (file.path.display().to_string(), String::from_utf8_lossy(&file.bytes).into_owned());
            trace(format!("{path}, {} lines", rows.lines().count()));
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
        }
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

    fn finish(self: Box<Self>) -> Result<(), Violation> {
        self.output.complete().map(drop)
    }
}
