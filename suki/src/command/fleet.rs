//! All processes of a program on this machine: this very program, once for each.

use super::Failure;
use super::kept::Kept;
use super::source::{self, PLAN};
use crate::Flow;
use crate::native::Executable;
use rustix::process::{Pid, Signal, kill_process};
use std::ffi::OsString;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom};
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitCode, ExitStatus, Stdio};
use std::time::{Duration, Instant};
use suki_runtime::host;

/// Says which kind of process this one is; what follows are the flags of `suki-runtime`.
const PROCESS: &str = "SUKI_PROCESS";
/// How often it is looked whether all processes live.
pub(super) const BEAT: Duration = Duration::from_millis(50);
/// How much of a process's log is shown when it fails.
const LOG_LINES_MAX: usize = 12;
const LOG_BYTES_MAX: u64 = 16_384;
/// The time from the failure of a durable process to its restart.
const RESTART_DELAY: Duration = Duration::from_millis(500);
/// The time without a failure after which the next one is reported.
const WARNING_INTERVAL: Duration = Duration::from_secs(10);
/// How long durable processes may take to write their snapshots.
const STOP_MAX: Duration = Duration::from_secs(600);

/// The kind of process that somebody wants this one to be.
pub(super) fn role() -> Option<String> {
    std::env::var(PROCESS).ok()
}

/// Is that process until it ends.
pub(super) fn serve(flow: &Flow, role: &str) -> Result<ExitCode, Failure> {
    let kept = if std::env::var_os(PLAN).is_some() { Kept::read(flow)? } else { None };
    let executable = kept.as_ref().map_or_else(|| super::as_written(flow), |kept| kept.executable(flow))?;
    let text = Kept::text_of(flow, &executable);
    let plan = executable.plan();
    let Some(process) = plan.processes.iter().position(|process| process.name == role) else {
        let names: Vec<&str> = plan.processes.iter().map(|process| process.name).collect();
        return Err(Failure::new(format!("no process is called `{role}`"), format!("there are {}", names.join(", "))));
    };
    if !suki_ir::connectors::uses(&flow.program).is_empty() {
        suki_runtime::answers::expect();
    }
    Ok(suki_runtime::serve_compiled(plan, process as u16, &text, &|place| executable.node(place, host::random)))
}

/// What processes are given.
#[derive(Default)]
pub(super) struct Setting {
    /// The share of a core that each has.
    pub cpu: Option<f64>,
    /// Where they write their addresses, if others look for them.
    pub addresses: Option<PathBuf>,
    /// Where they keep their state, if it survives them.
    pub data: Option<PathBuf>,
}

/// A process that runs, and how it is started.
struct Process {
    name: String,
    child: Child,
    log: PathBuf,
    kind: &'static str,
    flags: Vec<OsString>,
    /// When it has last failed.
    failed: Option<Instant>,
    /// When it is restarted, while it is down.
    due: Option<Instant>,
}

impl Process {
    fn restart(&mut self, plan: &Path) -> Result<(), Failure> {
        self.child = start(&self.name, self.kind, &self.flags, plan, &self.log)?;
        Ok(())
    }

    /// Whether its log shows that it has once got through its start.
    fn has_listened(&self) -> bool {
        let Ok(log) = File::open(&self.log) else { return false };
        BufReader::new(log).lines().map_while(Result::ok).any(|line| line.contains(r#""event":"listening""#))
    }

    fn ask_to_stop(&mut self) {
        if matches!(self.child.try_wait(), Ok(None)) {
            // One that has just ended is as it should be.
            let _ = kill_process(Pid::from_child(&self.child), Signal::TERM);
        }
    }

    /// Waits for its end, but only until the deadline, or until `is_enough`.
    fn wait(&mut self, deadline: Instant, is_enough: impl Fn(&Process) -> bool) -> Option<ExitStatus> {
        while matches!(self.child.try_wait(), Ok(None)) && Instant::now() < deadline && !is_enough(self) {
            std::thread::sleep(BEAT);
        }
        self.child.try_wait().ok().flatten()
    }
}

/// Processes that run, with their folder.
pub(super) struct Fleet {
    processes: Vec<Process>,
    folder: PathBuf,
    addresses: PathBuf,
    /// The plan, which lies with the addresses.
    plan: PathBuf,
    /// The folder with the states of durable processes, until they have stopped.
    data: Option<PathBuf>,
}

fn failed(what: &str, error: &io::Error) -> Failure {
    Failure::new(format!("{what}: {error}"), "")
}

/// Starts this program once more, as one of its processes. It ends when this program does.
fn start(name: &str, kind: &str, flags: &[OsString], plan: &Path, log: &Path) -> Result<Child, Failure> {
    let own = std::env::current_exe().map_err(|error| failed("this program", &error))?;
    let output = File::options().create(true).append(true).open(log).map_err(|error| failed("a log", &error))?;
    let mut command = Command::new(own);
    command.env(PROCESS, kind).env(PLAN, plan).args(flags).stdin(Stdio::piped()).stderr(output).process_group(0);
    command.spawn().map_err(|error| failed(&format!("could not start {name}"), &error))
}

impl Fleet {
    /// Starts them all.
    pub fn start(flow: &Flow, executable: &Executable, setting: &Setting) -> Result<Self, Failure> {
        let folder = std::env::temp_dir().join(format!("suki-{}-{}", flow.name, std::process::id()));
        let addresses = setting.addresses.clone().unwrap_or_else(|| folder.join("addresses"));
        let data = setting.data.clone().unwrap_or_else(|| folder.join("data"));
        for part in [&addresses, &data, &folder.join("logs")] {
            let made = std::fs::create_dir_all(part);
            made.map_err(|error| failed(&format!("could not make the folder {}", part.display()), &error))?;
        }
        let plan = addresses.join(source::name(flow));
        let written = std::fs::write(&plan, Kept::text_of(flow, executable));
        written.map_err(|error| failed(&format!("could not write {}", plan.display()), &error))?;
        let is_durable = setting.data.is_some();
        let mut fleet = Self { processes: Vec::new(), folder, addresses, plan, data: setting.data.clone() };
        for process in executable.plan().processes {
            let each = (0..process.members).flat_map(|member| (0..process.parts).map(move |part| (member, part)));
            for (member, part) in each {
                let (name, number) = (format!("{}/{member}/{part}", process.name), fleet.processes.len());
                let log = fleet.folder.join("logs").join(number.to_string());
                let listen = format!("unix:{}/s{number}", fleet.folder.display());
                let (member, part) = (member.to_string(), part.to_string());
                let mut flags: Vec<OsString> =
                    ["--member", &member, "--part", &part, "--listen", &listen].map(Into::into).into();
                let folders = [("--membership", &fleet.addresses), ("--data", &data), ("--scratch", &fleet.folder)];
                flags.extend(folders.into_iter().flat_map(|(flag, folder)| [flag.into(), folder.into()]));
                if is_durable {
                    flags.extend(["--durable", "yes"].map(Into::into));
                }
                if let Some(cpu) = setting.cpu {
                    flags.extend(["--slow-cpu".into(), cpu.to_string().into()]);
                }
                let child = start(&name, process.name, &flags, &fleet.plan, &log)?;
                fleet.processes.push(Process { name, child, log, kind: process.name, flags, failed: None, due: None });
            }
        }
        Ok(fleet)
    }

    /// Where the processes write their addresses.
    pub fn addresses(&self) -> PathBuf {
        self.addresses.clone()
    }

    /// How many there are.
    pub fn len(&self) -> usize {
        self.processes.len()
    }

    /// Restarts durable processes that have ended: at once after a kill, and after [`RESTART_DELAY`] after a failure, because a full
    /// disk or a held message can be put right while the others continue.
    ///
    /// # Errors
    /// A process has ended that is not durable, or has failed without ever listening.
    pub fn keep(&mut self) -> Result<(), Failure> {
        for process in &mut self.processes {
            let Ok(Some(status)) = process.child.try_wait() else { continue };
            let is_abort = status.signal() == Some(Signal::ABORT.as_raw());
            let has_failed = is_abort || status.code().is_some_and(|code| code != 0);
            let Some(data) = self.data.as_ref().filter(|_| !has_failed || process.has_listened()) else {
                return Err(ended(process, status));
            };
            if has_failed && process.due.is_none() {
                if process.failed.replace(Instant::now()).is_none_or(|before| before.elapsed() > WARNING_INTERVAL) {
                    suki_runtime::log::plain(&format!("warning: restarting, since {}", ended(process, status).message));
                }
                process.due = Some(Instant::now() + RESTART_DELAY);
            }
            if process.due.is_some_and(|due| Instant::now() < due) {
                continue;
            }
            if is_abort {
                // A stack overflow runs no panic hook, which would leave this marker.
                let marker = data.join(process.name.replace('/', "-")).join("quarantine");
                let _ = File::options().create(true).append(true).open(marker);
            }
            // A full disk may prevent the start, too.
            process.due = process.restart(&self.plan).err().map(|_| Instant::now() + RESTART_DELAY);
        }
        Ok(())
    }

    /// Lets all durable processes end together and write their snapshots: another version cannot resume from a log alone.
    ///
    /// # Errors
    /// A process has ended without a final snapshot.
    pub fn stop(&mut self) -> Result<(), Failure> {
        if self.data.take().is_none() {
            return Ok(());
        }
        let deadline = Instant::now() + STOP_MAX;
        self.processes.iter_mut().for_each(Process::ask_to_stop);
        let mut failures = Vec::new();
        for process in &mut self.processes {
            let mut status = process.wait(deadline, |_| false);
            if status.is_some_and(|status| !status.success()) {
                // It may have been down, or still replaying its log.
                let _ = std::fs::remove_file(&process.log);
                process.restart(&self.plan)?;
                process.wait(deadline, Process::has_listened);
                // It installs its signal handlers just after that line.
                std::thread::sleep(BEAT);
                process.ask_to_stop();
                status = process.wait(deadline, |_| false);
            }
            match status {
                Some(status) if status.success() => {}
                Some(status) => failures.push(ended(process, status).message),
                None => failures.push(format!("{} has not ended within {STOP_MAX:?}", process.name)),
            }
        }
        if failures.is_empty() {
            return Ok(());
        }
        let help = "their logs have everything that was acknowledged: run this version once more before you upgrade";
        Err(Failure::new(format!("not all processes have a final snapshot:\n{}", failures.join("\n")), help))
    }

    /// Does `work` on another thread while all processes live.
    pub fn during<T: Send>(&mut self, work: impl FnOnce() -> T + Send) -> Result<T, Failure> {
        std::thread::scope(|scope| {
            let worker = scope.spawn(work);
            while !worker.is_finished() {
                for process in &mut self.processes {
                    if let Ok(Some(status)) = process.child.try_wait() {
                        // The worker waits for this process, maybe for long: the whole program ends.
                        suki_runtime::log::plain(&format!("error: {}", ended(process, status).message));
                        self.processes.clear();
                        std::process::exit(i32::from(super::COULD_NOT));
                    }
                }
                std::thread::sleep(BEAT);
            }
            worker.join().map_err(|_| Failure::new("the clients have panicked", ""))
        })
    }
}

fn ended(process: &Process, status: ExitStatus) -> Failure {
    Failure::new(format!("{} has ended: {status}\n{}", process.name, last_lines(&process.log)), "")
}

fn last_lines(log: &Path) -> String {
    let read = || {
        let mut file = File::open(log)?;
        let length = file.metadata()?.len();
        file.seek(SeekFrom::Start(length.saturating_sub(LOG_BYTES_MAX)))?;
        let mut bytes = Vec::new();
        file.read_to_end(&mut bytes).map(|_| bytes)
    };
    let bytes = read().unwrap_or_default();
    let text = String::from_utf8_lossy(&bytes);
    let lines: Vec<&str> = text.lines().collect();
    lines[lines.len().saturating_sub(LOG_LINES_MAX)..].join("\n")
}

impl Drop for Fleet {
    fn drop(&mut self) {
        // The error that has ended the run is reported instead.
        let _ = self.stop();
        for Process { name, child, .. } in &mut self.processes {
            // One that has ended already is as it should be.
            let _ = child.kill();
            let _ = child.wait();
            // Nobody shall look for it.
            let _ = std::fs::remove_file(self.addresses.join(name.replace('/', "-")));
        }
        let _ = std::fs::remove_file(&self.plan);
        let _ = std::fs::remove_dir_all(&self.folder);
    }
}
