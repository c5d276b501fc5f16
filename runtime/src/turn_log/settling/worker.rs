//! The snapshot process, as a child process or as a step of a simulation.

use crate::turn_log::memory;
use std::io;
use std::path::Path;
use std::process::{Child, Command, Stdio};

/// A snapshot process that has started.
pub trait Worker: std::fmt::Debug {
    /// Returns its state without blocking.
    fn check(&mut self) -> Progress;

    /// Blocks until [`check`](Self::check) reports its end.
    fn finish(&mut self);
}

pub enum Progress {
    Running,
    /// Memory was running out.
    Killed,
    Ended(Result<(), String>),
}

/// Starts the process. Returns `None` without a `command`, or if a copy of the state does not fit into memory.
pub fn start(command: Option<fn() -> Command>) -> io::Result<Option<Box<dyn Worker>>> {
    on_simulated_machine!(machine => {
        let has_memory = machine.snapshot.borrow().is_some();
        return Ok(has_memory.then(|| Box::new(Simulated { is_awaited: false }) as _));
    });
    let Some(command) = command.filter(|_| memory::fits_copy(Path::new("/"))) else { return Ok(None) };
    // It continues if this process is killed: otherwise one that is killed often would never have a snapshot.
    Ok(Some(Box::new(command().stdin(Stdio::null()).stdout(Stdio::null()).spawn()?)))
}

impl Worker for Child {
    fn check(&mut self) -> Progress {
        Progress::Ended(match self.try_wait() {
            Ok(None) if memory::copy_still_fits(Path::new("/")) => return Progress::Running,
            Ok(None) => {
                // Both calls fail only if it has just exited.
                let _ = self.kill().and_then(|()| self.wait());
                return Progress::Killed;
            }
            Ok(Some(status)) if status.success() => Ok(()),
            Ok(Some(status)) => Err(format!("the snapshot process exited with {status}")),
            Err(error) => Err(error.to_string()),
        })
    }

    fn finish(&mut self) {
        // `check` reports any error.
        let _ = self.wait();
    }
}

/// Does all its work in a random one of the checks.
#[cfg(feature = "simulation")]
#[derive(Debug)]
struct Simulated {
    is_awaited: bool,
}

#[cfg(feature = "simulation")]
impl Worker for Simulated {
    fn check(&mut self) -> Progress {
        let machine = crate::environment::simulated::Machine::current().expect("it has started on one");
        let is_stalled = machine.stalled_until_ms.get() > machine.world.now_ms();
        match machine.world.below(8) {
            0 if !self.is_awaited => Progress::Killed,
            drawn if !self.is_awaited && (is_stalled || drawn < 3) => Progress::Running,
            _ => machine.snapshot.take().map_or(Progress::Killed, |job| Progress::Ended(job())),
        }
    }

    fn finish(&mut self) {
        self.is_awaited = true;
    }
}
