//! Ties child processes to this process, so that they end with it, even if it is killed.
//!
//! While there are such children, a *watchdog* shell reads their IDs from a pipe. The kernel closes that pipe when this process ends,
//! and the watchdog then ends the children. Unlike `PR_SET_PDEATHSIG`, this needs no unsafe code, does not depend on the thread that
//! has started a child, reaches a child's whole process group, and works on macOS.
//!
//! A child runs before its ID is known. If this process is killed in that moment, the watchdog finds the child by a mark in its
//! environment. That needs `/proc`, so such a child survives on macOS.

use std::io::{self, Write};
use std::os::unix::process::CommandExt;
use std::process::{Child, ChildStderr, ChildStdin, ChildStdout, Command, ExitStatus, Output, Stdio};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{SystemTime, UNIX_EPOCH};

/// The variable that holds the mark of a child.
const MARK_VARIABLE: &str = "SUKI_TIE";

/// The script of the watchdog. Each line of its input has the mark of the child that is being started, or `-`, and then the IDs of all
/// other children. They get one second to clean up.
const SCRIPT: &str = r#"while read -r first rest; do mark=$first children=$rest; done
marked() { [ "${mark:--}" = - ] || grep -lszxF "$mark" /proc/[0-9]*/environ | cut -d/ -f3; }
send() { for child in $children $(marked); do kill -s "$1" -- "-$child" || kill -s "$1" "$child"; done; }
send TERM; sleep 1; send KILL"#;

static WATCHDOG: Mutex<Watchdog> = Mutex::new(Watchdog { shell: None, children: Vec::new() });

struct Watchdog {
    shell: Option<Child>,
    /// The tied children that have not been reaped. Until then, no other process can get their IDs.
    children: Vec<u32>,
}

impl Watchdog {
    fn lock() -> MutexGuard<'static, Self> {
        WATCHDOG.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Starts the shell unless it is running.
    fn start(&mut self) -> io::Result<()> {
        if self.shell.as_mut().is_some_and(|shell| matches!(shell.try_wait(), Ok(None))) {
            return Ok(());
        }
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", SCRIPT]).env_clear().current_dir("/");
        // In its own process group, it survives Ctrl-C and a signal to the group of this process.
        shell.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).process_group(0);
        self.shell = match shell.spawn() {
            Ok(shell) => Some(shell),
            // The images of `deploy` may have no shell. All processes of a container end with its first one.
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            Err(error) => return Err(error),
        };
        Ok(())
    }

    /// Sends the list of children to the shell, or ends the shell if there are none.
    fn update(&mut self) {
        if let Some(mut shell) = self.shell.take_if(|_| self.children.is_empty()) {
            let _ = shell.kill().and_then(|()| shell.wait());
        }
        self.send("-");
    }

    /// Marks the child that `command` is about to start, and sends that mark to the shell.
    fn announce(&mut self, command: &mut Command) {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let mark = format!("{}.{}", std::process::id(), now.as_nanos());
        command.env(MARK_VARIABLE, &mark);
        self.send(&format!("{MARK_VARIABLE}={mark}"));
    }

    fn send(&mut self, mark: &str) {
        if let Some(input) = self.shell.as_mut().and_then(|shell| shell.stdin.as_mut()) {
            let children = String::from_iter(self.children.iter().map(|id| format!(" {id}")));
            let line = format!("{mark}{children}\n");
            // If the shell has been killed, the next child starts another one.
            let _ = input.write_all(line.as_bytes());
        }
    }
}

/// Starts commands whose processes end when this process does.
pub trait Tie {
    /// Starts the command like [`Command::spawn`].
    fn spawn_tied(&mut self) -> io::Result<TiedChild>;

    /// Runs the command without input, and collects both of its outputs.
    fn output_tied(&mut self) -> io::Result<Output>;
}

impl Tie for Command {
    fn spawn_tied(&mut self) -> io::Result<TiedChild> {
        let mut watchdog = Watchdog::lock();
        watchdog.start()?;
        watchdog.announce(self);
        let child = self.spawn();
        watchdog.children.extend(child.as_ref().ok().map(Child::id));
        watchdog.update();
        Ok(TiedChild::new(child?, true))
    }

    fn output_tied(&mut self) -> io::Result<Output> {
        self.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn_tied()?.wait_with_output()
    }
}

/// A child that ends with this process. Its fields and methods are those of [`Child`], and dropping it does not end it.
#[derive(Debug)]
pub struct TiedChild {
    /// The pipe to its standard input, if it has one.
    pub stdin: Option<ChildStdin>,
    /// The pipe from its standard output, if it has one.
    pub stdout: Option<ChildStdout>,
    /// The pipe from its standard error, if it has one.
    pub stderr: Option<ChildStderr>,
    child: Child,
    /// Whether the watchdog has its ID.
    is_watched: bool,
}

impl TiedChild {
    fn new(mut child: Child, is_watched: bool) -> Self {
        Self { stdin: child.stdin.take(), stdout: child.stdout.take(), stderr: child.stderr.take(), child, is_watched }
    }

    /// Wraps a child that cleans up and exits when its standard input closes. A signal would interrupt that.
    pub(crate) fn by_input(child: Child) -> Self {
        Self::new(child, false)
    }

    /// Returns its process ID.
    pub fn id(&self) -> u32 {
        self.child.id()
    }

    /// Returns its process ID, for sending signals.
    pub fn pid(&self) -> rustix::process::Pid {
        rustix::process::Pid::from_child(&self.child)
    }

    /// Sends SIGKILL, unless it has been reaped.
    pub fn kill(&mut self) -> io::Result<()> {
        self.child.kill()
    }

    /// Returns its exit status, if it has exited.
    pub fn try_wait(&mut self) -> io::Result<Option<ExitStatus>> {
        Ok(self.child.try_wait()?.inspect(|_| self.release()))
    }

    /// Closes its input, and waits for its exit.
    pub fn wait(&mut self) -> io::Result<ExitStatus> {
        self.stdin = None;
        self.child.wait().inspect(|_| self.release())
    }

    /// Closes its input, reads its pipes to their ends, and waits for its exit.
    pub fn wait_with_output(self) -> io::Result<Output> {
        let Self { stdin, stdout, stderr, mut child, .. } = self;
        let id = child.id();
        child.stdin = stdin;
        child.stdout = stdout;
        child.stderr = stderr;
        child.wait_with_output().inspect(|_| release(id))
    }

    fn release(&mut self) {
        if std::mem::take(&mut self.is_watched) {
            release(self.id());
        }
    }
}

/// Removes a reaped child from the list of the watchdog.
fn release(id: u32) {
    let mut watchdog = Watchdog::lock();
    watchdog.children.retain(|child| *child != id);
    watchdog.update();
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::{BufRead, BufReader};
    use std::sync::mpsc::channel;
    use std::time::Duration;

    /// Closing the input of the shell has the effect of killing this process before it has sent the ID.
    #[test]
    #[cfg(target_os = "linux")]
    fn a_child_ends_although_its_id_was_never_sent() {
        let mut watchdog = Watchdog { shell: None, children: Vec::new() };
        watchdog.start().expect("there is a shell");
        let mut other = Command::new("sleep").arg("20").spawn().expect("it starts");
        let mut command = Command::new("sleep");
        watchdog.announce(command.arg("20"));
        let mut child = command.spawn().expect("it starts");
        watchdog.shell.take().expect("it has started").wait().expect("it is a child");
        assert_eq!(other.try_wait().expect("it is a child"), None, "a process without the mark has ended");
        other.kill().and_then(|()| other.wait()).expect("it is a child");
        assert!(!child.wait().expect("it is a child").success(), "the child has run to its end");
    }

    /// The test runs itself again as the parent. The children share its output, which therefore closes only when all have ended.
    #[test]
    fn children_outlive_their_thread_but_not_their_process() {
        const PARENT: &str = "SUKI_TEST_TIES_CHILDREN";
        if std::env::var_os(PARENT).is_some() {
            let start = || {
                let plain = Command::new("sleep").arg("60").spawn_tied();
                // This one ignores SIGTERM, and has a child of its own.
                let script = "trap '' TERM; sleep 60 & sleep 0.5; echo alive; wait";
                plain.and(Command::new("sh").args(["-c", script]).process_group(0).spawn_tied())
            };
            let mut child = std::thread::spawn(start).join().expect("it does not panic").expect("both start");
            child.wait().expect("it is a child");
            return;
        }
        let mut parent = Command::new(std::env::current_exe().expect("it has a path"));
        parent.arg("children_outlive_their_thread").env(PARENT, "1").stdout(Stdio::piped());
        let mut parent = parent.spawn().expect("it starts");
        let mut lines = BufReader::new(parent.stdout.take().expect("it is a pipe")).lines().map_while(Result::ok);
        let was_alive = lines.any(|line| line.ends_with("alive"));
        parent.kill().expect("it is a child");
        parent.wait().expect("it is a child");
        assert!(was_alive, "the child has ended with its thread");
        let (sender, closed) = channel();
        std::thread::spawn(move || sender.send(lines.count()));
        closed.recv_timeout(Duration::from_secs(20)).expect("the children end with their parent");
    }
}
