//! Processes of ours. None of them outlives us: each has a group of its own, is killed when its owner drops it, and
//! ends by itself when the pipe to its standard input closes, as it does when we are killed.

use rustix::process::{Pid, Signal, kill_process, kill_process_group};
use std::fs::File;
use std::io;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

/// Lines of a log that an error shows.
const TAIL_LINES: usize = 12;

/// A panic that has ended a process.
#[derive(serde::Deserialize)]
struct Panic {
    why: String,
    at: String,
}

impl Panic {
    /// Reads a line of a log.
    fn of(line: &str) -> Option<Panic> {
        line.contains(r#""event":"panic""#).then(|| serde_json::from_str(line).ok())?
    }
}

/// One process that runs.
pub struct Started {
    /// What messages call it.
    pub name: String,
    /// The process itself.
    pub child: Child,
    log: PathBuf,
    since: Instant,
    ended: Option<ExitStatus>,
}

impl Started {
    /// Starts `command` in a group of its own, its standard error going to the file `log`.
    pub fn new(name: String, command: Command, log: PathBuf) -> io::Result<Self> {
        Self::with_input(name, command, log, Stdio::piped())
    }

    /// The same, with a standard input that has to end when we do.
    pub fn with_input(name: String, mut command: Command, log: PathBuf, input: Stdio) -> io::Result<Self> {
        let child = command.stdin(input).stderr(File::create(&log)?).process_group(0).spawn()?;
        Ok(Self { name, child, log, since: Instant::now(), ended: None })
    }

    /// How it ended, once it has.
    pub fn ended(&mut self) -> Option<ExitStatus> {
        if self.ended.is_none() {
            self.ended = self.child.try_wait().ok().flatten();
        }
        self.ended
    }

    /// The time since its start.
    pub fn age(&self) -> Duration {
        self.since.elapsed()
    }

    /// Asks it to finish.
    pub fn ask_to_stop(&mut self) {
        self.signal(Signal::TERM);
    }

    /// Asks it to finish, and ends it if it has not done so after `patience`.
    pub fn end(&mut self, patience: Duration) {
        self.ask_to_stop();
        let asked = Instant::now();
        while self.ended().is_none() && asked.elapsed() < patience {
            std::thread::sleep(Duration::from_millis(5));
        }
        if self.ended().is_none() {
            self.kill();
        }
    }

    /// Ends it, whatever it does.
    pub fn kill(&mut self) {
        self.signal(Signal::KILL);
        self.ended = self.child.wait().ok();
    }

    /// Has it hear its family only. The programs that it has started would be ended by this signal.
    pub fn isolate(&mut self) {
        if self.ended().is_none() {
            // It has ended just now: whoever asks finds that out.
            let _ = kill_process(Pid::from_child(&self.child), Signal::USR1);
        }
    }

    /// Stops it for ever: it does not end, and does nothing.
    pub fn freeze(&mut self) {
        self.signal(Signal::STOP);
    }

    /// The file that its standard error goes to.
    pub fn log(&self) -> &Path {
        &self.log
    }

    /// The last lines of its log, with a panic written out as text.
    pub fn last_words(&self) -> Vec<String> {
        let lines = self.last_lines();
        let shown = |line: &String| match Panic::of(line) {
            Some(Panic { why, at }) => format!("panicked at {at}:\n{why}"),
            None => line.clone(),
        };
        lines.iter().map(shown).collect::<Vec<_>>().join("\n").lines().map(Into::into).collect()
    }

    /// Why a program or file that it uses has ended it, if one has: that says itself what to do, and no trace helps.
    pub fn refusal(&self) -> Option<Vec<String>> {
        let Panic { why, at } = self.last_lines().iter().rev().find_map(|line| Panic::of(line))?;
        let (_, behind) = at.split_once("connectors")?;
        (behind.split('/').nth(1) == Some("src")).then(|| why.lines().map(Into::into).collect())
    }

    /// The reason for its end, from the last line of its log that is not mere information.
    pub fn cause(&self) -> String {
        // A process that ends logs the loss of each connection after the reason.
        let line = self.lines().into_iter().rfind(|line| !line.contains(r#""level":"info""#));
        let line = line.unwrap_or_else(|| "its log gives no reason".into());
        if let Some(Panic { why, at }) = Panic::of(&line) {
            return format!("panicked at {at}: {why}");
        }
        let Ok(event) = serde_json::from_str::<serde_json::Value>(&line) else { return line };
        event["why"].as_str().unwrap_or("its log gives no reason").into()
    }

    fn last_lines(&self) -> Vec<String> {
        let mut lines = self.lines();
        lines.split_off(lines.len().saturating_sub(TAIL_LINES))
    }

    fn lines(&self) -> Vec<String> {
        String::from_utf8_lossy(&std::fs::read(&self.log).unwrap_or_default()).lines().map(Into::into).collect()
    }

    fn signal(&mut self, signal: Signal) {
        // A process that has ended and been waited for may have left its number to another.
        if self.ended().is_none()
            && let Some(group) = i32::try_from(self.child.id()).ok().and_then(Pid::from_raw)
        {
            // It has ended just now: that is what was wanted.
            let _ = kill_process_group(group, signal);
        }
    }
}

impl Drop for Started {
    fn drop(&mut self) {
        if self.ended().is_none() {
            self.kill();
        }
    }
}

/// How a process ended, in words.
pub fn words(status: ExitStatus) -> String {
    match (status.code(), status.signal()) {
        (Some(code), _) => format!("ended with exit code {code}"),
        (None, Some(signal)) => format!("was ended by signal {signal}"),
        (None, None) => "ended".into(),
    }
}
