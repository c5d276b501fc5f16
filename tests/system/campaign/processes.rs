//! Durable processes with a supervisor, and their load driver.

use super::proxies::{Proxies, socket};
use crate::support::copy_executable;
use crate::support::runs::runner;
use harness::{Child, Folder, Service, Signal};
use serde_json::Value;
use std::fs::File;
use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

/// How long the supervisor waits before it starts a process again.
const RESTART: Duration = Duration::from_millis(100);
/// Answers may come so long after the last fault, or after the last answer.
const BACK_SECONDS: &str = "10";
/// So little log that there are snapshots all the time.
const LOG_BYTES: &str = "100000";

/// The programs of a plan.
pub struct Programs {
    pub folder: Folder,
    /// Name, member and part of each process.
    pub places: Vec<[String; 3]>,
}

impl Programs {
    /// Builds what `suki-opt run` runs.
    pub fn build(program: &[&str]) -> Programs {
        let folder = Folder::new();
        let at = folder.join("at");
        let mut service = Service::of(runner(program).arg("--serve").arg(&at).arg("--data").arg(folder.join("state")));
        let files = |folder: &Path| std::fs::read_dir(folder).expect("it is there").flatten().map(|it| it.path());
        for program in files(&service.run_path("bin")) {
            copy_executable(&program, &folder.join(program.file_name().expect("it is a file")));
        }
        let mut places: Vec<[String; 3]> = files(&at)
            .filter(|path| path.extension().is_none())
            .map(|path| {
                let name = path.file_name().expect("it is a file").to_string_lossy().into_owned();
                let mut parts = name.rsplitn(3, '-').map(str::to_string);
                let mut next = || parts.next().expect("NAME-MEMBER-PART");
                let (part, member) = (next(), next());
                [next(), member, part]
            })
            .collect();
        places.sort();
        service.stop(Signal::INT);
        service.assert_clean();
        Programs { folder, places }
    }
}

struct Process {
    child: Child,
    ended: Option<Instant>,
}

/// The processes, their disk and their network.
pub struct Processes<'a> {
    programs: &'a Programs,
    all: Vec<Process>,
    pub proxies: Proxies,
    /// Whether the disk is one that can be filled.
    has_disk: bool,
    is_full: bool,
    /// Slow disks.
    tracers: Vec<Child>,
    /// This field is the last, because the others use the folder until they are dropped.
    folder: Folder,
}

impl<'a> Processes<'a> {
    /// Starts all processes with a new state. With `has_disk`, that is on a small disk of their own.
    pub fn start(programs: &'a Programs, has_disk: bool) -> Processes<'a> {
        let folder = Folder::new();
        let count = programs.places.len();
        std::fs::create_dir_all(folder.join("state")).expect("it can be written");
        let mut mount = Command::new("mount");
        mount.args(["-t", "tmpfs", "-o", "size=64m", "tmpfs"]).arg(folder.join("state")).stderr(Stdio::null());
        assert!(
            !has_disk || mount.status().is_ok_and(|status| status.success()),
            "a full disk needs root, to mount one"
        );
        let proxies = Proxies::new(&folder, count + 1);
        for one in 0..=count {
            // Each finds the others through proxies of its own.
            let address = |(other, [name, member, part]): (usize, &[String; 3])| {
                let path = if one == other { socket(&folder, one) } else { proxies.path(one, other) };
                format!("\"{name}/{member}/{part}\" = \"unix:{}\"\n", path.display())
            };
            let lines: String = programs.places.iter().enumerate().map(address).collect();
            std::fs::write(folder.join(format!("m{one}")), format!("[addresses]\n{lines}")).expect("it can be written");
        }
        let start = |one| Process { child: spawn(programs, &folder, one, None), ended: None };
        let all = (0..count).map(start).collect();
        Processes { programs, folder, all, proxies, has_disk, is_full: false, tracers: Vec::new() }
    }

    pub fn len(&self) -> usize {
        self.all.len()
    }

    pub fn name(&self, one: usize) -> String {
        self.programs.places[one].join("/")
    }

    /// Starts the load driver.
    pub fn drive(&self, time: Duration) -> Child {
        let mut command = Command::new(self.programs.folder.join("client"));
        command.arg("--membership").arg(self.folder.join(format!("m{}", self.len())));
        command.arg("--data").arg(self.folder.join("state"));
        command.args(["--connections", "4", "--outstanding", "8", "--settle", BACK_SECONDS]);
        command.args(["--warm-up", "0", "--seconds", &time.as_secs().to_string()]);
        let out = File::create(self.folder.join("client.out")).expect("it can be written");
        Child::start(command.stdin(Stdio::null()).stdout(out))
    }

    /// Lets `time` pass, and starts again whatever has ended.
    pub fn pass(&mut self, time: Duration) {
        let began = Instant::now();
        loop {
            for one in 0..self.len() {
                self.tend(one);
            }
            if began.elapsed() >= time {
                return;
            }
            std::thread::sleep(Duration::from_millis(10));
        }
    }

    fn tend(&mut self, one: usize) {
        let process = &mut self.all[one];
        let Some(status) = process.child.status() else { return };
        let ended = *process.ended.get_or_insert_with(Instant::now);
        if ended.elapsed() < RESTART {
            return;
        }
        // Only those whose disk was full end by themselves.
        if status.code().is_some() && !self.has_disk {
            let said = std::fs::read_to_string(self.folder.join(format!("l{one}"))).unwrap_or_default();
            panic!("{} has ended, {status}: {}", self.name(one), said.lines().last().unwrap_or_default());
        }
        self.all[one] = Process { child: spawn(self.programs, &self.folder, one, None), ended: None };
    }

    pub fn kill(&mut self, one: usize) {
        self.all[one].child.stop(Signal::KILL);
    }

    pub fn pause(&mut self, one: usize) {
        self.all[one].child.signal(Signal::STOP);
    }

    /// Starts a process that runs already, by mistake: it has to end, and to do no harm.
    pub fn start_twice(&mut self, one: usize, has_other_address: bool) {
        if self.all[one].child.status().is_some() {
            return;
        }
        let other = has_other_address.then(|| self.folder.join("second"));
        let status = spawn(self.programs, &self.folder, one, other.as_deref()).wait();
        assert_eq!(status.code(), Some(1), "{} runs twice", self.name(one));
    }

    pub fn fill_disk(&mut self) {
        if self.has_disk {
            self.is_full = true;
            let mut file = File::create(self.folder.join("state/full")).expect("it can be written");
            while file.write_all(&[1; 4 << 10]).is_ok() {}
        }
    }

    pub fn slow_disk(&mut self, one: usize) {
        let mut tracer = Command::new("strace");
        tracer.args(["-f", "-qq", "-o", "/dev/null", "-e", "trace=fdatasync"]);
        tracer.args(["-e", "inject=fdatasync:delay_exit=500000", "-p", &self.all[one].child.id().to_string()]);
        self.tracers.push(Child::start(tracer.stdin(Stdio::null()).stderr(Stdio::null())));
    }

    /// Ends all faults.
    pub fn heal(&mut self) {
        self.proxies.set(super::proxies::Link::Open, |_, _| true);
        for mut tracer in self.tracers.drain(..) {
            tracer.stop(Signal::TERM);
        }
        if std::mem::take(&mut self.is_full) {
            // It may not have had room for itself.
            let _ = std::fs::remove_file(self.folder.join("state/full"));
        }
        self.all.iter_mut().for_each(|process| process.child.signal(Signal::CONT));
    }

    /// Waits for the load driver, and returns its report.
    pub fn finish(&mut self, client: &mut Child) -> Value {
        while client.status().is_none() {
            self.pass(Duration::from_millis(50));
        }
        let said = std::fs::read_to_string(self.folder.join("client.out")).expect("it is there");
        let last = said.lines().last().unwrap_or_default();
        serde_json::from_str(last).unwrap_or_else(|_| panic!("the client has no report: {last}"))
    }
}

impl Drop for Processes<'_> {
    fn drop(&mut self) {
        self.tracers.clear();
        self.all.clear();
        if self.has_disk {
            // Makers of snapshots may still write there.
            let _ = Command::new("umount").arg("-l").arg(self.folder.join("state")).status();
        }
    }
}

/// Starts a process at its own address, or at another one.
fn spawn(programs: &Programs, folder: &Path, one: usize, other: Option<&Path>) -> Child {
    let [name, member, part] = &programs.places[one];
    let address = other.map_or_else(|| socket(folder, one), Path::to_path_buf);
    let mut command = Command::new(programs.folder.join(name));
    command.args(["--member", member, "--part", part, "--durable", "yes", "--log-bytes", LOG_BYTES]);
    command.arg("--membership").arg(folder.join(format!("m{one}"))).arg("--data").arg(folder.join("state"));
    command.arg("--listen").arg(format!("unix:{}", address.display()));
    let log = File::options().create(true).append(true).open(folder.join(format!("l{one}")));
    Child::start(command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(log.expect("it can be written")))
}
