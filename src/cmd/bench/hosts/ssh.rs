//! Commands on a host, through the user's `ssh`.
//!
//! Every command line consists of fixed text, hashes and numbers. Names and paths of the user reach a host only as data.

use crate::problem::Problem;
use sha2::{Digest, Sha256};
use std::cell::RefCell;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek, Write};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::{Duration, Instant};
use suki_benches::Error;
use suki_benches::remote::{Connection, STORE};
use suki_supervisor::{POLL_INTERVAL, StopSignal, TiedChild};

/// The time within which a host must reply. It is shorter than the silence that ends an agent, so the other hosts outlast it.
const REPLY_TIME_MAX: Duration = Duration::from_secs(20);

/// The time that an agent gets to end its processes.
const EXIT_TIME_MAX: Duration = Duration::from_secs(3);

/// The number of days after which an unused file is removed from a host.
const UNUSED_DAYS_MAX: u32 = 7;

/// A local file, and the name that hosts store it under.
pub struct Upload {
    path: PathBuf,
    bytes: usize,
    /// A name that depends only on the contents.
    pub name: String,
}

impl Upload {
    /// Hashes the file at `path`.
    pub fn new(path: &Path) -> Result<Self, Problem> {
        let contents =
            std::fs::read(path).map_err(|error| Problem::could_not_run(Error::file(path)(error).to_string()))?;
        let hash = String::from_iter(Sha256::digest(&contents).iter().take(16).map(|byte| format!("{byte:02x}")));
        Ok(Self { path: path.into(), bytes: contents.len(), name: format!("suki-{hash}") })
    }
}

/// A running command on a host. Dropping it closes its input.
pub struct Ssh<'a> {
    host: &'a str,
    child: RefCell<TiedChild>,
    lines: Receiver<String>,
    errors: File,
    asked: &'a StopSignal,
}

impl<'a> Ssh<'a> {
    /// Starts the agent, which is the `program` that the host has stored.
    pub fn agent(host: &'a str, program: &Upload, asked: &'a StopSignal) -> Result<Self, Error> {
        Self::start(host, &format!("exec {STORE}/{} pod bench", program.name), asked)
    }

    /// Starts a `script`, which has no single quote.
    fn start(host: &'a str, script: &str, asked: &'a StopSignal) -> Result<Self, Error> {
        let errors = tempfile::tempfile().map_err(Error::file(std::env::temp_dir()))?;
        let redirected = errors.try_clone().map_err(Error::file(std::env::temp_dir()))?;
        // The login shell may have another syntax, and starts in `/` if the home directory is missing.
        let line = format!("sh -c 'cd && {script}'");
        let configure = |ssh: &mut Command| {
            // Ctrl-C does not reach its process group, so this process can wait until the host has cleaned up.
            ssh.stderr(redirected).process_group(0);
        };
        let started = suki_deploy::hosts::ssh::Ssh::start(host, &line, configure);
        let ssh = started.map_err(|source| Error::Start { program: "ssh".into(), source })?;
        let output = BufReader::new(ssh.output);
        let (sender, lines) = channel();
        let read = output.split(b'\n').map_while(Result::ok).map(|line| String::from_utf8_lossy(&line).into_owned());
        std::thread::spawn(move || { read }.try_for_each(|line| sender.send(line)));
        Ok(Self { host, child: ssh.process.into(), lines, errors, asked })
    }

    fn line_within(&self, limit: Duration) -> Result<String, Error> {
        let began = Instant::now();
        while began.elapsed() < limit {
            self.asked.received().map_or(Ok(()), |word| Err(Error::Stopped(word)))?;
            match self.lines.recv_timeout(POLL_INTERVAL) {
                Ok(line) => return Ok(line),
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return Err(self.ended()),
            }
        }
        Err(Error::Side(format!("{} has not replied for {} s", self.host, limit.as_secs())))
    }

    /// Describes the unexpected end of the command, with the messages of `ssh` and of the host.
    fn ended(&self) -> Error {
        self.finish();
        let (mut errors, mut text) = (&self.errors, Vec::new());
        // Without its messages, the error still names the host.
        let _ = errors.rewind().and_then(|()| errors.read_to_end(&mut text));
        let lines =
            String::from_iter(String::from_utf8_lossy(&text).lines().map(|line| format!("\n  {}", line.trim_end())));
        Error::Side(format!("the ssh connection to {} has ended{lines}", self.host))
    }

    /// Closes the input, and waits for the end of the command.
    fn finish(&self) {
        let (mut child, began) = (self.child.borrow_mut(), Instant::now());
        drop(child.stdin.take());
        while matches!(child.try_wait(), Ok(None)) && began.elapsed() < EXIT_TIME_MAX {
            std::thread::sleep(Duration::from_millis(2));
        }
        // It has usually exited by now.
        let _ = child.kill().and_then(|()| child.wait());
    }
}

impl Connection for Ssh<'_> {
    fn name(&self) -> &str {
        self.host
    }

    fn send(&self, line: &str) -> Result<(), Error> {
        let written = match &mut self.child.borrow_mut().stdin {
            Some(input) => input.write_all(format!("{line}\n").as_bytes()),
            None => Err(io::ErrorKind::BrokenPipe.into()),
        };
        written.map_err(|_| self.ended())
    }

    fn receive(&self) -> Result<String, Error> {
        self.line_within(REPLY_TIME_MAX)
    }
}

impl Drop for Ssh<'_> {
    fn drop(&mut self) {
        self.finish();
    }
}

/// One login that copies files to the [`STORE`] of a host.
///
/// The host requests each file that it lacks by name, and gets nothing else until it has stored that file. A `head` that reads ahead
/// therefore loses no bytes.
pub struct Transfer<'a> {
    ssh: Ssh<'a>,
    files: &'a [&'a Upload],
    /// The operating system and the architecture of the host, as `uname -sm` prints them.
    pub system: String,
}

impl<'a> Transfer<'a> {
    /// The line with which the host reports that it has all files.
    const COMPLETE: &'static str = "complete";

    /// Logs in, and reads the system of the host. Nothing changes there before [`Transfer::copy`].
    pub fn open(host: &'a str, files: &'a [&'a Upload], asked: &'a StopSignal) -> Result<Self, Error> {
        let entries = Vec::from_iter(files.iter().map(|it| format!("{}:{}", it.name, it.bytes))).join(" ");
        // An interrupted copy must not get the name of a complete one.
        let receive = "echo $name && part=$(mktemp part.XXXXXX) && head -c $bytes >$part && test $(wc -c <$part) -eq $bytes \
                       && chmod +x $part && mv $part $name || { rm -f $part; exit 1; }";
        let complete = Self::COMPLETE;
        let script = format!(
            "uname -sm && read -r start && mkdir -p {STORE} && cd {STORE} || exit 1; \
             for entry in {entries}; do name=${{entry%:*}}; bytes=${{entry#*:}}; \
             if test -x $name; then touch $name; else {receive}; fi; done; \
             find . -maxdepth 1 -type f -mtime +{UNUSED_DAYS_MAX} -exec rm -f {{}} + && echo {complete}"
        );
        let ssh = Ssh::start(host, &script, asked)?;
        let system = ssh.receive()?;
        Ok(Self { ssh, files, system })
    }

    /// Copies the files that the host lacks, and removes those that no measurement has used for some days.
    pub fn copy(self) -> Result<(), Error> {
        let Self { ssh, files, .. } = self;
        ssh.send("start")?;
        let mut input = ssh.child.borrow_mut().stdin.take().expect("it has just been written to");
        let (sender, queue) = channel::<Vec<u8>>();
        // A write may block for long, so another thread does it, and this one notices Ctrl-C.
        std::thread::spawn(move || queue.iter().try_for_each(|contents| input.write_all(&contents)));
        let mut limit = REPLY_TIME_MAX;
        loop {
            let line = ssh.line_within(limit)?;
            if line == Self::COMPLETE {
                return Ok(());
            }
            let unexpected = || Error::Side(format!("{} gave an unexpected reply: {line}", ssh.host));
            let Upload { path, bytes, .. } = files.iter().find(|it| it.name == line).ok_or_else(unexpected)?;
            let contents = std::fs::read(path).map_err(Error::file(path))?;
            if contents.len() != *bytes {
                return Err(Error::file(path)(io::Error::other("it has changed during the measurement")));
            }
            // If a write has failed, the connection has ended, and the next line reports that.
            let _ = sender.send(contents);
            limit = Duration::MAX;
        }
    }
}
