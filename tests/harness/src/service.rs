//! A supervisor with its processes.

use crate::wait::holds_within;
use crate::{Child, Folder, Gateway, Process, Signal};
use serde_json::Value;
use std::fs::File;
use std::path::PathBuf;
use std::process::{Command, ExitStatus, Stdio};
use std::time::Duration;

/// The time within which an event appears in the log.
const LOG_MAX: Duration = Duration::from_secs(30);

/// A service or a job under the command `run` of either back end. It can be stopped and started again.
///
/// Dropping it kills all of its processes. If the test has failed, it prints the log and keeps the files.
pub struct Service {
    supervisor: Option<Child>,
    announced: Vec<String>,
    gateway: Option<Gateway>,
    /// The `TMPDIR` of the supervisor.
    temporary: Folder,
    /// A directory for the test's files, such as state and addresses. It also has the file `log`.
    pub folder: Folder,
}

impl Service {
    /// Creates the directories, and starts nothing.
    pub fn stopped() -> Service {
        let (temporary, folder) = (Folder::new(), Folder::new());
        Service { supervisor: None, announced: Vec::new(), gateway: None, temporary, folder }
    }

    /// Creates the directories, and calls [`Service::start`].
    #[track_caller]
    pub fn of(command: &mut Command) -> Service {
        let mut service = Service::stopped();
        service.start(command);
        service
    }

    /// Starts a supervisor with an empty log, and returns false if it exits instead of serving.
    ///
    /// Waits for the line that it prints for each of `--http` and `--serve`. Without these flags, it returns at once and leaves
    /// standard output to the caller.
    #[track_caller]
    pub fn try_start(&mut self, command: &mut Command) -> bool {
        assert!(self.supervisor.is_none(), "the service is running");
        let count = command.get_args().filter(|flag| *flag == "--http" || *flag == "--serve").count();
        File::create(self.folder.join("log")).expect("the log can be written");
        command.env("TMPDIR", &*self.temporary).stderr(self.log_file());
        let supervisor = self.supervisor.insert(Child::start(match count {
            0 => command,
            _ => command.stdout(Stdio::piped()),
        }));
        self.announced = if count == 0 { Vec::new() } else { supervisor.lines().take(count).collect() };
        self.gateway = self.announced.iter().find(|line| line.starts_with("http://")).map(|url| Gateway::new(url));
        self.announced.len() == count
    }

    /// Starts a supervisor like [`Service::try_start`], which must serve.
    #[track_caller]
    pub fn start(&mut self, command: &mut Command) {
        assert!(self.try_start(command), "the supervisor has exited");
    }

    /// Returns the lines that the supervisor has printed for `--http` and `--serve`.
    pub fn announced(&self) -> &[String] {
        &self.announced
    }

    /// Returns the client of the gateway.
    #[track_caller]
    pub fn gateway(&self) -> &Gateway {
        self.gateway.as_ref().expect("the service was started with --http")
    }

    /// Sends `body` to the input `requests`, and returns the reply.
    #[track_caller]
    pub fn call(&self, body: &Value) -> Value {
        self.gateway().call(body)
    }

    /// Sends `body` to an input, and waits for the reply without a time limit.
    #[track_caller]
    pub fn call_at(&self, input: &str, body: &Value) -> Value {
        let response = self.gateway().send(&format!("POST /{input}"), &[], &body.to_string());
        assert_eq!(response.status, 200, "{response:?}");
        serde_json::from_str(&response.body).expect("a reply is JSON")
    }

    /// Returns the standard error of the supervisor.
    pub fn log(&self) -> String {
        std::fs::read_to_string(self.folder.join("log")).unwrap_or_default()
    }

    /// Opens the log for appending, as the standard error of a process that the test starts by itself.
    pub fn log_file(&self) -> File {
        File::options().create(true).append(true).open(self.folder.join("log")).expect("the log can be written")
    }

    /// Waits until the log contains `text`.
    #[track_caller]
    pub fn await_log(&self, text: &str) {
        assert!(holds_within(LOG_MAX, || self.log().contains(text)), "the log has no `{text}`");
    }

    #[track_caller]
    fn id(&self) -> u32 {
        self.supervisor.as_ref().expect("the service is running").id()
    }

    /// Returns a path in the supervisor's own directory, which has the executables in `bin` and by default the addresses in `at`.
    pub fn run_path(&self, name: &str) -> PathBuf {
        self.temporary.join(format!("suki-run-{}", self.id())).join(name)
    }

    /// Returns the running processes whose command line contains `words`, in the order of their IDs.
    ///
    /// The gateway and the load driver are among them. `--admin` selects only the processes of the program.
    pub fn processes(&self, words: &str) -> Vec<Process> {
        let mut children = Process::children_of(self.id());
        children.retain(|child| child.line.contains("--membership") && child.line.contains(words));
        children
    }

    /// Sends a signal to the [`Service::processes`] with these `words`, and returns how many it has reached.
    pub fn signal(&self, signal: Signal, words: &str) -> usize {
        self.processes(words).iter().filter(|process| process.signal(signal)).count()
    }

    /// Waits for a process with these `words`, which may be restarting, and kills it.
    #[track_caller]
    pub fn kill(&self, words: &str) {
        crate::wait_until(words, || self.processes(words).iter().any(|process| process.signal(Signal::KILL)));
    }

    /// Returns whether the supervisor has exited.
    pub fn has_exited(&mut self) -> bool {
        self.supervisor.as_mut().is_none_or(|supervisor| supervisor.status().is_some())
    }

    /// Waits until the supervisor exits, and checks that its processes end too.
    #[track_caller]
    pub fn wait(&mut self) -> ExitStatus {
        let status = self.supervisor.take().expect("the service is running").wait();
        assert_eq!([self.temporary.remaining(), self.folder.remaining()].concat(), [], "processes stay");
        status
    }

    /// Sends a signal to the supervisor alone, and then calls [`Service::wait`].
    #[track_caller]
    pub fn stop(&mut self, signal: Signal) -> ExitStatus {
        self.supervisor.as_mut().expect("the service is running").signal(signal);
        self.wait()
    }

    /// Kills the supervisor and all processes at once, including frozen ones.
    #[track_caller]
    pub fn crash(&mut self) {
        self.kill_all();
        self.wait();
    }

    fn kill_all(&mut self) {
        if let Some(supervisor) = &mut self.supervisor {
            let processes = Process::mentioning(&self.temporary);
            supervisor.stop(Signal::KILL);
            for process in processes {
                process.signal(Signal::KILL);
            }
        }
    }

    /// Checks that the supervisor has left no process and no temporary file behind.
    #[track_caller]
    pub fn assert_clean(&self) {
        self.temporary.assert_unused();
    }
}

impl Drop for Service {
    fn drop(&mut self) {
        self.kill_all();
        self.temporary.remaining();
        if std::thread::panicking() {
            eprintln!("the log of the service in {}:\n{}", self.folder.display(), self.log());
        }
    }
}
