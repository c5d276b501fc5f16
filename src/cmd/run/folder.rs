//! The folder of one run: programs, sockets, addresses, logs. It is gone when the run is.
//!
//! Its path is short, since the path of a socket may have some hundred bytes only. When we are killed, the processes that
//! see it remove the folder; if there was none yet, the next run does.

use super::fleet::CLIENT;
use crate::cmd::read::reason;
use crate::problem::Problem;
use rustix::fs::{FlockOperation, flock};
use rustix::io::Errno;
use rustix::process::{Pid, test_kill_process};
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering::Relaxed};
use suki_codegen::Manifest;
use suki_codegen::deploy::PLAN;

const PREFIX: &str = "suki-run-";

/// The folder.
pub struct Folder {
    path: PathBuf,
    /// Another one, which outlives the run: processes are durable.
    state: Option<PathBuf>,
    /// How much log they keep.
    log_bytes: Option<u64>,
    /// Another one for addresses, which applications know.
    served: Option<PathBuf>,
    /// How often the run has changed over to other programs.
    changes: AtomicU32,
}

impl Folder {
    /// A new one, after those of runs that have been killed are removed.
    pub fn new() -> Result<Self, Problem> {
        Self::with_state(None, None)
    }

    /// The same, with a folder for the state of durable processes, and how much log each keeps there.
    pub fn with_state(state: Option<&Path>, log_bytes: Option<u64>) -> Result<Self, Problem> {
        let parent = std::env::temp_dir();
        sweep(&parent);
        let path = parent.join(format!("{PREFIX}{}", std::process::id()));
        let made = ["bin", "at", "log", "data"].iter().try_for_each(|name| std::fs::create_dir_all(path.join(name)));
        made.map_err(|error| Problem::could_not_run(format!("could not make {}: {}", path.display(), reason(&error))))?;
        let state = state.map(std::path::absolute).transpose();
        let state = state.map_err(|error| Problem::could_not_run(format!("--data: {}", reason(&error))))?;
        Ok(Self { path, state, log_bytes, served: None, changes: AtomicU32::new(0) })
    }

    /// The same, with addresses in a folder that applications know.
    pub fn serving(mut self, served: Option<&Path>) -> Result<Self, Problem> {
        let Some(folder) = served else { return Ok(self) };
        let made = std::fs::create_dir_all(folder).and_then(|()| std::path::absolute(folder));
        let folder = made.map_err(|error| {
            Problem::could_not_run(format!("could not make {}: {}", folder.display(), reason(&error)))
        })?;
        if self.state.as_ref() == Some(&folder) {
            return Err(Problem::could_not_run(format!(
                "--serve and --data have the same folder, {}",
                folder.display()
            ))
            .help("choose two: one is for the addresses of the processes, the other for their state"));
        }
        self.served = Some(folder);
        Ok(self)
    }

    /// Whether the processes called `names` can write their addresses: another program may run there.
    pub fn check_served(&self, names: impl Iterator<Item = String>) -> Result<(), Problem> {
        let Some(folder) = &self.served else { return Ok(()) };
        // Each process keeps the file with its address locked until it ends.
        let is_locked = |file| flock(file, FlockOperation::NonBlockingLockShared) == Err(Errno::WOULDBLOCK);
        let is_running = |name: &String| File::open(folder.join(name.replace('/', "-"))).is_ok_and(is_locked);
        match names.into_iter().find(is_running) {
            None => Ok(()),
            Some(name) => {
                let what = format!("{name} of another run uses {} for its address", folder.display());
                Err(Problem::could_not_run(what).help("end that run, or choose another folder for --serve"))
            }
        }
    }

    /// All of it.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Where processes write their addresses.
    pub fn addresses(&self) -> PathBuf {
        self.served.clone().unwrap_or_else(|| self.path.join("at"))
    }

    /// Where processes keep their logs.
    pub fn data(&self) -> PathBuf {
        self.state.clone().unwrap_or_else(|| self.path.join("data"))
    }

    /// Whether processes keep their state there.
    pub fn is_durable(&self) -> bool {
        self.state.is_some()
    }

    /// The flags of durable processes.
    pub fn durable_flags(&self) -> Vec<String> {
        let flag = |name: &str, value: String| [format!("--{name}"), value];
        let durable = self.is_durable().then(|| flag("durable", "yes".into()));
        let limit = self.log_bytes.map(|bytes| flag("log-bytes", bytes.to_string()));
        durable.into_iter().chain(limit).flatten().collect()
    }

    /// Where `name` writes what it has to say.
    pub fn log(&self, name: &str) -> PathBuf {
        self.path.join("log").join(name.replace('/', "-"))
    }

    /// Where the program `name` is.
    pub fn program(&self, name: &str) -> PathBuf {
        self.programs().join(name)
    }

    /// Where all programs are.
    pub fn programs(&self) -> PathBuf {
        let changes = self.changes.load(Relaxed);
        self.path.join(if changes == 0 { "bin".into() } else { format!("bin{changes}") })
    }

    /// Changes over to the programs called `names` in another folder. Those before stay where they are.
    pub fn change_over(&self, programs: &Path, names: &[String]) -> Result<(), Problem> {
        self.changes.fetch_add(1, Relaxed);
        let made = std::fs::create_dir_all(self.programs());
        let taken = made.map_err(|error| Problem::could_not_run(format!("no folder for programs: {}", reason(&error))));
        taken.and_then(|()| self.take(programs, names))
    }

    /// Keeps the text of the plan that runs beside its state, for `suki-opt profile`. A program in Rust has none.
    pub fn keep_plan(&self, text: &str) -> Result<(), Problem> {
        let path = self.data().join(PLAN);
        if text.is_empty() {
            return Ok(());
        }
        let kept = std::fs::create_dir_all(self.data()).and_then(|()| std::fs::write(&path, text));
        kept.map_err(|error| Problem::could_not_run(format!("could not write {}: {}", path.display(), reason(&error))))
    }

    /// Puts the plan file of a program in Rust beside its addresses, where applications read it.
    pub fn show_plan(&self, manifest: &Manifest) -> Result<(), Problem> {
        let (own, shown) = (plan_of(&self.program(CLIENT)), plan_of(&self.addresses().join(&manifest.program)));
        let beside = shown.with_extension("part");
        let copied = if own.exists() {
            std::fs::copy(own, &beside).and_then(|_| std::fs::rename(beside, &shown))
        } else {
            Ok(())
        };
        copied
            .map_err(|error| Problem::could_not_run(format!("could not write {}: {}", shown.display(), reason(&error))))
    }

    /// Removes it again.
    pub fn withdraw_plan(&self, manifest: &Manifest) {
        if plan_of(&self.program(CLIENT)).exists() {
            // Whoever has removed it before has done the same.
            let _ = std::fs::remove_file(plan_of(&self.addresses().join(&manifest.program)));
        }
    }

    /// Takes the programs called `names` from where they were built.
    pub fn take(&self, built: &Path, names: &[String]) -> Result<(), Problem> {
        take(built, names, &self.programs())
    }
}

/// Where the plan file is, if `program` is one in Rust.
pub fn plan_of(program: &Path) -> PathBuf {
    program.with_extension("plan")
}

/// Takes the programs called `names` from `built` to the folder `to`, with their plan files.
pub fn take(built: &Path, names: &[String], to: &Path) -> Result<(), Problem> {
    let plans = names.iter().map(|name| plan_of(name.as_ref())).filter(|plan| built.join(plan).exists());
    for name in &names.iter().map(PathBuf::from).chain(plans).collect::<Vec<_>>() {
        let (from, to) = (built.join(name), to.join(name));
        // What an earlier run has left may be this very file: nothing may be copied onto it.
        let _ = std::fs::remove_file(&to);
        std::fs::hard_link(&from, &to).or_else(|_| std::fs::copy(&from, &to).map(drop)).map_err(|error| {
            Problem::could_not_run(format!("could not take {}: {}", from.display(), reason(&error)))
        })?;
    }
    Ok(())
}

impl Drop for Folder {
    fn drop(&mut self) {
        // What cannot be removed now is swept by the next run.
        let _ = std::fs::remove_dir_all(&self.path);
    }
}

/// Removes folders whose run has ended without doing so.
fn sweep(parent: &Path) {
    for entry in std::fs::read_dir(parent).into_iter().flatten().flatten() {
        let name = entry.file_name();
        let pid = name.to_str().and_then(|name| name.strip_prefix(PREFIX)).and_then(|pid| pid.parse().ok());
        let is_over = pid.and_then(Pid::from_raw).is_some_and(|pid| test_kill_process(pid) == Err(Errno::SRCH));
        if is_over {
            let _ = std::fs::remove_dir_all(entry.path());
        }
    }
}
