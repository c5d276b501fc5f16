//! A burst of ten times its capacity slows a replicated service down, and does nothing else.
//!
//! The processes imitate slow cores, so that one load driver can overload them. `run` cannot start them that way, and only builds them.

use crate::support::runs::{assert_all_answered, runner};
use crate::support::{changed, root, run, scratch};
use harness::{Child, Folder, Process, Service, Signal, copy_folder};
use serde_json::Value;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

/// The share of a core that each process gets.
const CPU_SHARE: &str = "0.04";
/// The duration of the burst, in seconds.
const BURST_S: f64 = 3.0;
/// Two election timeouts of either example.
const RECOVERY: Duration = Duration::from_secs(2);
/// The bound on the memory of each process, in KiB. The queues that backpressure allows need a fraction of it.
const MEMORY_KIB_MAX: u64 = 256 << 10;

/// The processes of a program, each on a slow core.
struct SlowService {
    processes: Vec<Child>,
    folder: Folder,
}

impl SlowService {
    fn start(file: &Path, flags: &[&str]) -> SlowService {
        let folder = Folder::new();
        let mut built = Service::of(runner(flags).arg(file).arg("--serve").arg(folder.join("built")));
        copy_folder(&built.run_path("bin"), &folder.join("bin"));
        let originals = built.processes("--admin");
        assert!(built.stop(Signal::INT).success());
        std::fs::create_dir(folder.join("at")).expect("it is new");
        let start = |(number, original): (usize, &Process)| {
            let words = Vec::from_iter(original.line.split(' '));
            let value = |flag| words[words.iter().position(|word| *word == flag).expect("`run` passes it") + 1];
            let name = Path::new(words[0]).file_name().expect("it is an executable");
            let mut command = Command::new(folder.join("bin").join(name));
            command.args(["--member", value("--member"), "--part", value("--part"), "--slow-cpu", CPU_SHARE]);
            command.args(["--membership", &folder.at("at")]);
            command.args(["--listen", &format!("unix:{}", folder.at(&number.to_string()))]);
            Child::start(command.stderr(File::create(folder.join(format!("{number}.log"))).expect("it is new")))
        };
        let processes = originals.iter().enumerate().map(start).collect();
        SlowService { processes, folder }
    }

    /// Returns a load driver. Several of them share the keys, so none checks its history.
    fn driver(&self, flags: &[&str]) -> Command {
        let mut command = Command::new(self.folder.join("bin/client"));
        command.args(["--membership", &self.folder.at("at"), "--check-share", "0", "--connections", "10"]);
        command.args(flags).stdout(Stdio::piped()).stderr(Stdio::null());
        command
    }

    /// Runs a load driver, checks that all its requests are answered, and returns its report.
    #[track_caller]
    fn drive(&self, flags: &[&str]) -> Value {
        let output = run(&mut self.driver(flags)).stdout;
        let report: Value = serde_json::from_str(output.lines().last().unwrap_or_default()).expect("it has a result");
        assert_all_answered(&report, &format!("{flags:?}\n{}", self.logs()));
        report
    }

    fn logs(&self) -> String {
        let read = |number| std::fs::read_to_string(self.folder.join(format!("{number}.log"))).expect("it exists");
        (0..self.processes.len()).map(read).collect()
    }

    /// Returns the requests per second with enough of them in flight to keep the service busy.
    #[track_caller]
    fn throughput(&self) -> f64 {
        let report = self.drive(&["--outstanding", "50", "--warm-up", "0.5", "--seconds", "3"]);
        report["throughput_per_s"].as_f64().expect("it is a number")
    }
}

#[track_caller]
fn check_recovery(file: &Path, flags: &[&str]) {
    let mut service = SlowService::start(file, flags);
    let capacity = service.throughput();

    // This client stops with requests in flight, and never reads their replies.
    let mut deaf = Child::start(&mut service.driver(&["--outstanding", "200", "--warm-up", "0", "--seconds", "600"]));
    assert!(deaf.lines().any(|line| line.contains("progress")), "it has started");
    deaf.signal(Signal::STOP);

    let began = Instant::now();
    let rate = (10.0 * capacity).to_string();
    let burst = service.drive(&["--rate", &rate, "--warm-up", "0", "--seconds", &BURST_S.to_string()]);
    let requests = burst["requests"].as_f64().expect("it is a number");
    let drain_s = began.elapsed().as_secs_f64();
    assert!(
        requests > 9.0 * capacity * BURST_S,
        "the burst is too small for {capacity:.0} requests per second: {burst}"
    );
    std::thread::sleep(RECOVERY);
    let recovered = service.throughput();
    eprintln!("{capacity:.0}/s before, {:.0}/s in the burst, {recovered:.0}/s after it: {burst}", requests / drain_s);
    // The processes limit their own CPU time, so only a busy machine changes their speed, and by less than this.
    assert!(recovered > capacity / 2.0, "{recovered:.0} requests per second after {capacity:.0}\n{}", service.logs());

    let logs = service.logs();
    assert!(!logs.contains("peer_crashed"), "{logs}");
    for process in &mut service.processes {
        assert_eq!(process.status(), None, "{logs}");
        let peak_kib = Process { id: process.id(), line: String::new() }.memory_kib("VmHWM").expect("it runs");
        assert!(peak_kib < MEMORY_KIB_MAX, "a process has used {peak_kib} KiB");
    }
}

/// Returns Multi-Paxos with commands of 1 KB, in whose plan helpers receive the requests.
fn multipaxos_with_bodies(name: &str) -> PathBuf {
    let mut generator = Command::new("python3");
    generator.args(["benches/payload.py", "examples/multipaxos.ir", "vec", "1024"]).current_dir(root());
    let text = run(&mut generator).succeeds().stdout;
    scratch(name, changed(&text, &[("\nlet requests = ", "\n#[bytes(1070)]\nlet requests = ")]))
}

#[test]
#[ignore = "slow: builds its own program, and drains a backlog"]
fn multipaxos_recovers_from_a_burst() {
    check_recovery(&multipaxos_with_bodies("burst_source.ir"), &["--plan", "source"]);
}

#[test]
#[ignore = "slow: builds its own program, and drains a backlog"]
fn the_plan_of_multipaxos_recovers_from_a_burst() {
    check_recovery(&multipaxos_with_bodies("burst_plan.ir"), &[]);
}

#[test]
#[ignore = "slow: builds its own program, and drains a backlog"]
fn raft_recovers_from_a_burst() {
    check_recovery(&root().join("examples/raft.ir"), &["--plan", "source"]);
}
