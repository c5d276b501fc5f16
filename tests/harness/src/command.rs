//! Runs commands, either to their end or in the background.

use crate::{Folder, Process, Signal, wait_until};
use serde_json::Value;
use std::io::{BufRead, BufReader, Read};
use std::process::{Command, ExitStatus, Output};

/// The beginning of the note that a command prints when it waits for a lock.
pub const WAITING: &str = "waiting for the lock on ";

/// Returns the message of a line of progress, such as `[0:02] planning`.
pub fn progress(line: &str) -> Option<&str> {
    let (time, message) = line.strip_prefix('[')?.split_once("] ")?;
    let (minutes, seconds) = time.split_once(':')?;
    (minutes.parse::<u32>().is_ok() && seconds.parse::<u32>().is_ok()).then_some(message)
}

/// The output and the exit code of a command.
#[derive(Debug)]
pub struct Run {
    /// The exit code, or -1 after a signal.
    pub code: i32,
    /// Standard output.
    pub stdout: String,
    /// Standard error, without the lines that depend on timing.
    pub stderr: String,
}

impl From<Output> for Run {
    fn from(output: Output) -> Run {
        let text = |bytes| String::from_utf8(bytes).expect("output is UTF-8");
        // Tests share a cache and the cores, so any of them may have to wait for another, or take long enough to show progress.
        let is_stable = |line: &&str| !line.starts_with(WAITING) && progress(line).is_none();
        let stderr = text(output.stderr).split_inclusive('\n').filter(is_stable).collect();
        Run { code: output.status.code().unwrap_or(-1), stdout: text(output.stdout), stderr }
    }
}

impl Run {
    /// Checks that the exit code is 0.
    #[track_caller]
    pub fn succeeds(self) -> Run {
        self.exits(0, "")
    }

    /// Checks that the exit code is 0, and that standard error is empty.
    #[track_caller]
    pub fn succeeds_quietly(self) -> Run {
        assert!(self.stderr.is_empty(), "expected no message: {self:?}");
        self.succeeds()
    }

    /// Checks that the exit code is not 0, and that standard error contains `words`.
    #[track_caller]
    pub fn fails(self, words: &str) -> Run {
        assert!(self.code != 0 && self.stderr.contains(words), "expected a failure with {words:?}: {self:?}");
        self
    }

    /// Checks the exit code, and that standard error contains `words`.
    #[track_caller]
    pub fn exits(self, code: i32, words: &str) -> Run {
        self.reports(code, &[words])
    }

    /// Checks the exit code, and that standard error contains all `phrases`.
    #[track_caller]
    pub fn reports(self, code: i32, phrases: &[&str]) -> Run {
        let missing = Vec::from_iter(phrases.iter().filter(|phrase| !self.stderr.contains(**phrase)));
        assert!(self.code == code && missing.is_empty(), "expected code {code} and {missing:?}: {self:?}");
        self
    }

    /// Checks the exit code, and that standard output contains all `phrases`.
    #[track_caller]
    pub fn prints(self, code: i32, phrases: &[&str]) -> Run {
        let missing = Vec::from_iter(phrases.iter().filter(|phrase| !self.stdout.contains(**phrase)));
        assert!(self.code == code && missing.is_empty(), "expected code {code} and the output {missing:?}: {self:?}");
        self
    }

    /// Checks like [`Run::reports`], and that standard output is empty.
    #[track_caller]
    pub fn refuses(self, code: i32, phrases: &[&str]) -> Run {
        assert!(self.stdout.is_empty(), "expected no output: {self:?}");
        self.reports(code, phrases)
    }

    /// Returns standard output, followed by standard error.
    pub fn text(&self) -> String {
        format!("{}{}", self.stdout, self.stderr)
    }

    /// Parses standard output.
    #[track_caller]
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.stdout).unwrap_or_else(|error| panic!("{error}: {self:?}"))
    }

    /// Parses the last line of standard output, which is the report of a load driver.
    #[track_caller]
    pub fn report(&self) -> Value {
        let line = self.stdout.lines().last().unwrap_or_default();
        serde_json::from_str(line).unwrap_or_else(|error| panic!("{error}: {self:?}"))
    }
}

/// Runs `command` to its end.
#[track_caller]
pub fn run(command: &mut Command) -> Run {
    command.output().unwrap_or_else(|error| panic!("cannot start {command:?}: {error}")).into()
}

/// Runs `command` to its end, and checks that it leaves no process and no temporary file behind, however it ends.
#[track_caller]
pub fn run_cleanly(command: &mut Command) -> Run {
    let temporary = Folder::new();
    let run = run(command.env("TMPDIR", &*temporary));
    temporary.assert_unused();
    run
}

/// A command in the background, which is killed on drop.
pub struct Child(std::process::Child);

impl Child {
    /// Starts `command`.
    #[track_caller]
    pub fn start(command: &mut Command) -> Child {
        Child(command.spawn().unwrap_or_else(|error| panic!("cannot start {command:?}: {error}")))
    }

    /// Returns the process ID.
    pub fn id(&self) -> u32 {
        self.0.id()
    }

    /// Returns the exit status, or `None` while the process runs.
    pub fn status(&mut self) -> Option<ExitStatus> {
        self.0.try_wait().expect("it is a child")
    }

    /// Sends a signal, unless the process has exited.
    pub fn signal(&mut self, signal: Signal) {
        if self.status().is_none() {
            assert!(Process { id: self.id(), line: String::new() }.signal(signal), "it is a child");
        }
    }

    /// Waits until the process exits.
    #[track_caller]
    pub fn wait(&mut self) -> ExitStatus {
        wait_until("the end of a process", || self.status().is_some());
        self.0.wait().expect("it is a child")
    }

    /// Sends a signal, and waits until the process exits.
    #[track_caller]
    pub fn stop(&mut self, signal: Signal) -> ExitStatus {
        self.signal(signal);
        self.wait()
    }

    /// Returns the lines of standard output, which must be piped. Dropping them discards what has been read ahead.
    pub fn lines(&mut self) -> impl Iterator<Item = String> {
        BufReader::new(self.0.stdout.as_mut().expect("it is piped")).lines().map_while(Result::ok)
    }

    /// Returns standard input, which must be piped.
    pub fn stdin(&mut self) -> &mut std::process::ChildStdin {
        self.0.stdin.as_mut().expect("it is piped")
    }

    /// Waits until the process exits, and returns what it has written to its pipes.
    pub fn finish(mut self) -> Run {
        fn drain(pipe: Option<impl Read>) -> Vec<u8> {
            let mut bytes = Vec::new();
            pipe.map(|mut pipe| pipe.read_to_end(&mut bytes)).transpose().expect("the pipe can be read");
            bytes
        }
        let (stdout, stderr) = (self.0.stdout.take(), self.0.stderr.take());
        let stderr = std::thread::spawn(|| drain(stderr));
        let (stdout, stderr) = (drain(stdout), stderr.join().expect("the pipe can be read"));
        Output { status: self.wait(), stdout, stderr }.into()
    }
}

impl Drop for Child {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}
