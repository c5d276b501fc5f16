//! Keeps a core from sleeping, and measures its speed.

use crate::Error;
use crate::cgroup::Groups;
use crate::process::{Isolation, Process, Spec};
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Stdio;

/// Ends the process group of the spinner when its standard input closes, as it does if this process is killed.
const WATCH: &str = "exec 3<&0; { read -r _ <&3; kill -KILL -$$; } &";

/// Selects the policy `SCHED_IDLE`, which needs no privilege. Without it, a spinner would take CPU time from the servers.
const YIELD: &str = "chrt -i -p 0 $$ >&2 || exit;";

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
    /// Starts a spinner on `core`; a file in `folder` counts its work. Without `groups` it needs the program `chrt`, or it does no work.
    ///
    /// # Errors
    /// It cannot be started, or the file cannot be created.
    pub fn start<'g>(groups: impl Into<Option<&'g Groups>>, core: usize, folder: &Path) -> Result<Self, Error> {
        let name = format!("spinner-{core}");
        fs::create_dir_all(folder).map_err(Error::file(folder))?;
        let done = folder.join(&name);
        let count = File::create(&done).map_err(Error::file(&done))?;
        let (isolation, script) = match groups.into() {
            Some(groups) => (Isolation::Group(groups.idle()), SPIN.into()),
            None => (Isolation::SlowCpu, [WATCH, YIELD, SPIN].join(" ")),
        };
        let spec = Spec {
            name,
            role: "spinner".into(),
            program: PathBuf::from("sh"),
            args: vec!["-c".into(), script],
            quota: None,
            host: None,
            admin: None,
        };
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
    pub(crate) fn speed_since(&self, before: &Work) -> Option<f64> {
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
    #[cfg(target_os = "linux")]
    fn a_spinner_without_groups_yields_and_ends_with_its_input() {
        use std::os::unix::process::CommandExt;
        let mut command = std::process::Command::new("sh");
        command.args(["-c", &[WATCH, YIELD, "exec sleep 60"].join(" ")]).stdin(Stdio::piped());
        let mut child = command.process_group(0).spawn().expect("there is a shell");
        let policy = || {
            let stat = fs::read_to_string(format!("/proc/{}/stat", child.id())).expect("it runs");
            stat.split(' ').nth(40).map(String::from)
        };
        let is_idle = (0..3_000).any(|_| {
            std::thread::sleep(std::time::Duration::from_millis(10));
            policy().as_deref() == Some("5")
        });
        // Waiting closes its input.
        let status = child.wait().expect("it is a child");
        assert!(is_idle && !status.success(), "{status}");
    }

    #[test]
    fn start_accepts_groups_with_and_without_an_option() {
        let _plain = |groups: &Groups| Spinner::start(groups, 0, Path::new(""));
        let _optional = |groups: Option<&Groups>| Spinner::start(groups, 0, Path::new(""));
    }

    #[test]
    fn speed_is_work_by_time() {
        let work = |pieces, cpu_ns| Work { pieces, cpu_ns };
        assert_eq!(work(150, 700_000_000).speed_since(&work(50, 200_000_000)), Some(200.0));
        assert_eq!(work(60, 700_000_000).speed_since(&work(50, 200_000_000)), None);
    }
}
