//! Runs commands on other hosts, through the user's `ssh`.
//!
//! The login shell of a host runs its startup files first, and these may print anything. Each command therefore begins by printing a
//! marker, and callers read only what follows it.

use std::io::{self, BufRead, BufReader, Read};
use std::process::{ChildStdout, Command, Output, Stdio};
use suki_supervisor::{Tie, TiedChild};

/// With these, a host that is gone or asks for a password causes an error instead of an endless wait.
const OPTIONS: [&str; 4] = ["-T", "-oBatchMode=yes", "-oConnectTimeout=10", "-oServerAliveInterval=10"];

/// The line that precedes the output of the command.
const MARKER: &str = "suki-output-begins";

/// The number of bytes before the marker that are held in memory at a time.
const SKIPPED_BYTES_MAX: u64 = 4096;

/// A command on another host.
pub struct Ssh {
    /// The local `ssh` process.
    pub process: TiedChild,
    /// The standard output of the command.
    pub output: AfterMarker<ChildStdout>,
}

impl Ssh {
    /// Starts `line` at a `destination`. It must be one simple command, in the syntax that all login shells share.
    ///
    /// All three streams of `ssh` are pipes. `configure` may redirect its input and its errors.
    ///
    /// # Errors
    /// Fails if `ssh` cannot be started.
    pub fn start(destination: &str, line: &str, configure: impl FnOnce(&mut Command)) -> io::Result<Self> {
        // The first `echo` ends a line that the startup files have left open.
        let line = format!("echo; echo {MARKER}; exec {line}");
        let mut ssh = Command::new("ssh");
        ssh.args(OPTIONS).args(["--", destination, &line]).stdin(Stdio::piped()).stderr(Stdio::piped());
        configure(&mut ssh);
        let mut process = ssh.stdout(Stdio::piped()).spawn_tied()?;
        let output = AfterMarker::new(process.stdout.take().expect("it is a pipe"));
        Ok(Self { process, output })
    }

    /// Closes the input of the command, and collects its outputs.
    ///
    /// # Errors
    /// Fails if a pipe cannot be read.
    pub fn wait_with_output(self) -> io::Result<Output> {
        let Self { process, mut output } = self;
        let reader = std::thread::spawn(move || {
            let mut bytes = Vec::new();
            output.read_to_end(&mut bytes).map(|_| bytes)
        });
        let ended = process.wait_with_output()?;
        Ok(Output { stdout: reader.join().expect("it does not panic")?, ..ended })
    }
}

/// A reader that skips everything up to the marker, at its first read. Without a marker, it is empty.
pub struct AfterMarker<R> {
    inner: BufReader<R>,
    has_skipped: bool,
}

impl<R: Read> AfterMarker<R> {
    fn new(inner: R) -> Self {
        Self { inner: BufReader::new(inner), has_skipped: false }
    }
}

impl<R: Read> Read for AfterMarker<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while !self.has_skipped {
            let mut line = Vec::new();
            self.inner.by_ref().take(SKIPPED_BYTES_MAX).read_until(b'\n', &mut line)?;
            self.has_skipped = line.is_empty() || line.trim_ascii_end() == MARKER.as_bytes();
        }
        self.inner.read(buffer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_follows_the_first_marker_is_read() {
        let output = format!("one\n{MARKER}\ntwo");
        for greeting in [&b""[..], b"welcome\n", b"no line break", b"\xff\0\r\n", &[b'x'; 10_000]] {
            let bytes = [greeting, format!("\n{MARKER}\n{output}").as_bytes()].concat();
            assert_eq!(io::read_to_string(AfterMarker::new(&bytes[..])).expect("it is text"), output);
            assert_eq!(io::read_to_string(AfterMarker::new(greeting)).expect("it is text"), "");
        }
    }
}
