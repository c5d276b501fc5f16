//! Keeps a core from sleeping, and measures its speed.

use crate::Error;
use crate::cgroup::Groups;
use crate::process::{Isolation, Process, Spec};
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Stdio;

/// Writes a byte after each few milliseconds of work; never ends.
const SPIN: &str = "while :; do i=0; while [ $i -lt 2000 ]; do i=$((i+1)); done; printf .; done";

/// A process that uses the idle time of a core, since waking a sleeping core costs more than most messages. Its
/// progress shows the speed of the core, which on a shared machine may halve for seconds.
#[derive(Debug)]
pub struct Spinner {
    process: Process,
    /// The file with a byte for each unit of work.
    done: PathBuf,
}

/// The progress of a spinner.
#[derive(Clone, Copy, Debug)]
pub struct Work {
    pieces: u64,
    cpu_ns: u64,
}

impl Spinner {
    /// Starts a spinner on `core`; a file in `folder` counts its work.
    ///
    /// # Errors
    /// It cannot be started, or the file cannot be created.
    pub fn start(groups: &Groups, core: usize, folder: &Path) -> Result<Self, Error> {
        let name = format!("spinner-{core}");
        fs::create_dir_all(folder).map_err(Error::file(folder))?;
        let done = folder.join(&name);
        let count = File::create(&done).map_err(Error::file(&done))?;
        let spec = Spec {
            name,
            role: "spinner".into(),
            program: PathBuf::from("sh"),
            args: vec!["-c".into(), SPIN.into()],
            quota: None,
            host: None,
            admin: None,
        };
        let isolation = Isolation::Group(groups.idle());
        let process = Process::start(spec, isolation, Some(core), [count.into(), Stdio::null()])?;
        Ok(Spinner { process, done })
    }

    /// Its progress so far.
    ///
    /// # Errors
    /// It has ended.
    pub fn work(&self) -> Result<Work, Error> {
        let pieces = fs::metadata(&self.done).map_err(Error::file(&self.done))?.len();
        Ok(Work { pieces, cpu_ns: self.process.time()?.0 })
    }
}

impl Work {
    /// Units of work per second of CPU time since `before`; none if there were too few.
    #[must_use]
    pub fn speed_since(&self, before: &Work) -> Option<f64> {
        let pieces = self.pieces.saturating_sub(before.pieces);
        let seconds = self.cpu_ns.saturating_sub(before.cpu_ns) as f64 / 1e9;
        (pieces >= PIECES_MIN).then(|| pieces as f64 / seconds)
    }
}

/// With fewer units the speed is less accurate than 2 %.
const PIECES_MIN: u64 = 50;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn speed_is_work_by_time() {
        let work = |pieces, cpu_ns| Work { pieces, cpu_ns };
        assert_eq!(work(150, 700_000_000).speed_since(&work(50, 200_000_000)), Some(200.0));
        assert_eq!(work(60, 700_000_000).speed_since(&work(50, 200_000_000)), None);
    }
}
