//! Reads and writes the state in the volumes of a deployment, through the pods that mount them.

use crate::archive::{pack, unpack};
use crate::{Error, Kubectl, Result, pod_name};
use std::collections::BTreeSet;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;
use suki_codegen::Manifest;
use suki_codegen::deploy::{DATA, Deployment};
use suki_supervisor::in_parallel;
use suki_supervisor::migration::files;

const CONCURRENT_TRANSFERS: usize = 4;
/// The number of attempts at a transfer whose connection breaks, and the delay between them.
const ATTEMPTS: u32 = 5;
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// The volumes of a deployment.
pub struct Volumes<'a> {
    pub kubectl: &'a Kubectl,
    pub deployment: &'a Deployment,
}

impl Volumes<'_> {
    /// Copies the state of the `processes` to a local directory. The first process of each kind also sends its executables.
    pub fn download(&self, processes: &[String], to: &Path) -> Result<()> {
        let first = first_of_each_kind(processes);
        each(processes, RETRY_DELAY, |name| {
            // The remains of an earlier attempt may be inconsistent with this one.
            let _ = std::fs::remove_dir_all(to.join(name.replace('/', "-")));
            let mut action = vec!["send", DATA];
            action.extend(first.iter().any(|first| first == name).then_some("--programs"));
            self.fetch(name, &action, to)
        })
    }

    /// Copies the executables that have written the state of the `processes` to `programs` in a local directory.
    pub(crate) fn download_executables(&self, processes: &[String], to: &Path) -> Result<()> {
        each(&first_of_each_kind(processes), RETRY_DELAY, |name| self.fetch(name, &["programs", DATA], to))
    }

    /// Unpacks the output of an `action` to a local directory.
    fn fetch(&self, process: &str, action: &[&str], to: &Path) -> Result<()> {
        let (reader, writer) = std::io::pipe().map_err(broken(process))?;
        std::thread::scope(|scope| {
            let sent = scope.spawn(|| self.exec(process, action, None, writer.into()));
            let unpacked = unpack(reader, to);
            // The sender's error explains a truncated stream, so it comes first.
            sent.join().expect("it does not panic")?;
            unpacked.map_err(broken(process))
        })
    }

    /// Writes the identities of members that have yet to be created to the volumes of their `processes`. It can be repeated.
    pub fn create(&self, manifest: &Manifest, processes: &[String]) -> Result<()> {
        each(processes, RETRY_DELAY, |name| {
            let Some(instance) = manifest.instances().find(|it| it.name() == name) else { return Ok(()) };
            let flags = self.deployment.member_flags(manifest, &instance);
            let action: Vec<&str> = ["create", DATA].into_iter().chain(flags.iter().map(String::as_str)).collect();
            self.exec(name, &action, None, Stdio::null())
        })
    }

    /// Stages the state from a local directory in the volumes of the `processes`.
    pub fn upload(&self, processes: &[String], from: &Path) -> Result<()> {
        each(processes, RETRY_DELAY, |name| {
            let dir = name.replace('/', "-");
            let is_own = |entry: &str| entry == dir || entry.starts_with(&format!("{dir}-"));
            let entries = files::open(from, &is_own).map_err(broken(name))?;
            let (reader, writer) = std::io::pipe().map_err(broken(name))?;
            std::thread::scope(|scope| {
                let received =
                    scope.spawn(move || self.exec(name, &["receive", DATA], Some(reader.into()), Stdio::null()));
                let packed = pack(entries, writer);
                received.join().expect("it does not panic")?;
                packed.map_err(broken(name))
            })
        })
    }

    /// Installs the staged state. Like the two operations below, it can be repeated after an interruption.
    pub fn commit(&self, processes: &[String]) -> Result<()> {
        self.run(processes, &["exchange", DATA])
    }

    /// Restores the state from before the unconfirmed commit of the upgrade `id`.
    pub fn revert(&self, processes: &[String], id: &str) -> Result<()> {
        self.run(processes, &["revert", DATA, "--upgrade", id])
    }

    /// Confirms the last commit, so that the processes accept clients.
    pub fn confirm(&self, processes: &[String]) -> Result<()> {
        self.run(processes, &["confirm", DATA])
    }

    fn run(&self, processes: &[String], action: &[&str]) -> Result<()> {
        each(processes, RETRY_DELAY, |name| self.exec(name, action, None, Stdio::null()))
    }

    fn exec(&self, process: &str, action: &[&str], input: Option<Stdio>, output: Stdio) -> Result<()> {
        self.kubectl.exec(&pod_name(self.deployment, process), action, input, output)
    }
}

fn first_of_each_kind(processes: &[String]) -> Vec<String> {
    let mut kinds = BTreeSet::new();
    processes.iter().filter(|name| kinds.insert(name.split('/').next())).cloned().collect()
}

fn broken(process: &str) -> impl Fn(std::io::Error) -> Error {
    move |cause| Error::Transfer { process: process.into(), cause }
}

/// Runs `work` for several processes at a time. Retries after a `delay`, unless the command in the pod itself has failed.
fn each(processes: &[String], delay: Duration, work: impl Fn(&str) -> Result<()> + Sync) -> Result<()> {
    let is_final =
        |error: &Error| error.details().iter().any(|line| line.contains("command terminated with exit code"));
    let retried = |name: &String| {
        for _ in 1..ATTEMPTS {
            match work(name) {
                Err(error) if !is_final(&error) => std::thread::sleep(delay),
                done => return done,
            }
        }
        work(name)
    };
    in_parallel(processes, CONCURRENT_TRANSFERS, retried).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::{AtomicU32, Ordering::Relaxed};

    #[test]
    fn broken_connections_are_made_again() {
        let check = |failures: u32, said: &str, attempts: u32, is_done: bool| {
            let count = AtomicU32::new(0);
            let work = |_: &str| match count.fetch_add(1, Relaxed) {
                before if before < failures => {
                    Err(Error::Kubectl { command: "exec".into(), output: vec![said.to_string()] })
                }
                _ => Ok(()),
            };
            let done = each(&["leader/0/0".to_string()], Duration::ZERO, work);
            assert_eq!((count.load(Relaxed), done.is_ok()), (attempts, is_done), "{failures} times: {said}");
        };
        check(0, "", 1, true);
        check(2, "error reading from error stream: connection reset by peer", 3, true);
        check(9, "error reading from error stream: connection reset by peer", ATTEMPTS, false);
        check(2, "command terminated with exit code 2", 1, false);
    }
}
