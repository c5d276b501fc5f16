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
use std::process::{Child, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::{Duration, Instant};
use suki_benches::Error;
use suki_benches::remote::{Connection, STORE};
use suki_supervisor::{POLL_INTERVAL, StopSignal};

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
    child: RefCell<Child>,
    lines: Receiver<String>,
    errors: File,
    asked: &'a StopSignal,
}

impl<'a> Ssh<'a> {
    /// Starts the agent, which is the `program` that the host has stored.
    pub fn agent(host: &'a str, program: &Upload, asked: &'a StopSignal) -> Result<Self, Error> {
        Self::start(host, &format!("exec {STORE}/{} pod bench", program.name), Stdio::piped(), asked)
    }

    /// Starts a `script`, which has no single quote.
    fn start(host: &'a str, script: &str, input: Stdio, asked: &'a StopSignal) -> Result<Self, Error> {
        let errors = tempfile::tempfile().map_err(Error::file(std::env::temp_dir()))?;
        // The login shell may have another syntax, and starts in `/` if the home directory is missing.
        let mut ssh = suki_deploy::hosts::ssh(host, &format!("exec sh -c 'cd && {script}'"));
        // Ctrl-C does not reach its process group, so this process can wait until the host has cleaned up.
        let child = errors.try_clone().and_then(|errors| ssh.stdin(input).stderr(errors).process_group(0).spawn());
        let mut child = child.map_err(|source| Error::Start { program: "ssh".into(), source })?;
        let (output, (sender, lines)) = (BufReader::new(child.stdout.take().expect("it is a pipe")), channel());
        let read = output.split(b'\n').map_while(Result::ok).map(|line| String::from_utf8_lossy(&line).into_owned());
        std::thread::spawn(move || { read }.try_for_each(|line| sender.send(line)));
        Ok(Self { host, child: child.into(), lines, errors, asked })
    }

    /// Runs a `script` that prints one line, and returns that line. Only a script with an `input` may take any time.
    fn ask(host: &str, script: &str, input: Option<File>, asked: &StopSignal) -> Result<String, Error> {
        // The startup files of the shell may print other lines.
        const MARK: &str = "suki-reply:";
        let limit = if input.is_some() { Duration::MAX } else { REPLY_TIME_MAX };
        let script = format!("reply=$({script}) && echo {MARK}$reply");
        let ssh = Ssh::start(host, &script, input.map_or_else(Stdio::null, Stdio::from), asked)?;
        loop {
            if let Some((_, reply)) = ssh.line_within(limit)?.split_once(MARK) {
                return Ok(reply.into());
            }
        }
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

/// Returns the operating system and the architecture of a host, as `uname -sm` prints them.
pub fn system(host: &str, asked: &StopSignal) -> Result<String, Error> {
    Ssh::ask(host, "uname -sm", None, asked)
}

/// Copies the `files` that a host lacks, and removes those that no measurement has used for some days.
pub fn copy(host: &str, files: &[&Upload], asked: &StopSignal) -> Result<(), Error> {
    let names = Vec::from_iter(files.iter().map(|it| it.name.as_str())).join(" ");
    let script = format!(
        "mkdir -p {STORE} && cd {STORE} && for name in {names}; do if test -x $name; then touch $name; else echo $name; fi; done \
         && find . -maxdepth 1 -type f -mtime +{UNUSED_DAYS_MAX} -exec rm -f {{}} +"
    );
    let missing = Ssh::ask(host, &script, None, asked)?;
    for Upload { path, bytes, name } in files.iter().filter(|it| missing.contains(&it.name)) {
        // An interrupted copy must not get the name of a complete one.
        let script = format!(
            "cd {STORE} && part=$(mktemp part.XXXXXX) && {{ cat >$part && test $(wc -c <$part) -eq {bytes} && chmod +x $part \
             && mv $part {name} || {{ rm -f $part; false; }}; }}"
        );
        Ssh::ask(host, &script, Some(File::open(path).map_err(Error::file(path))?), asked)?;
    }
    Ok(())
}
