//! `suki-opt bench --hosts`, against real `sshd` servers in network namespaces. The tests need root, and assert no speeds.

use crate::support::runs::{cache, wait_until};
use crate::support::{changed, command, fresh, read, root, run};
use harness::{Child, Process, Signal};
use serde_json::Value;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The hosts of `benches/hosts/testbed`, which end with this value. Each has two cores.
struct Testbed {
    dir: PathBuf,
    _script: Child,
}

impl Testbed {
    fn start(name: &str, servers: u32) -> Self {
        let (dir, mut command) = (fresh(name), Command::new(root().join("benches/hosts/testbed")));
        let mut script =
            Child::start(command.arg(&dir).arg(servers.to_string()).stdin(Stdio::piped()).stdout(Stdio::piped()));
        assert_eq!(script.lines().next().as_deref(), Some("ready"), "only root may create networks");
        Self { dir, _script: script }
    }

    /// Returns the command that measures on the hosts in `hosts.toml`.
    fn bench(&self, args: &[&str]) -> Command {
        let flags = ["bench", "--build", "dev", "--pairs", "1", "--warm-up", "2", "--rates", "derived"];
        let mut command = command(&[&flags, args, &["--hosts"]].concat());
        let path = format!("{}/bin:{}", self.dir.display(), std::env::var("PATH").expect("it is set"));
        command.arg(self.dir.join("hosts.toml")).env("PATH", path).env("SUKI_CACHE", cache());
        command
    }

    /// Lists the processes that run in the home directory of any host.
    fn processes(&self) -> Vec<Process> {
        let is_here =
            |it: &Process| fs::read_link(format!("/proc/{}/cwd", it.id)).is_ok_and(|cwd| cwd.starts_with(&self.dir));
        Process::mentioning(Path::new("")).into_iter().filter(is_here).collect()
    }

    /// Starts a measurement that would last a minute, and waits until its load driver runs.
    fn start_long_run(&self, args: &[&str]) -> Child {
        let mut command = self.bench(&[args, &["--seconds", "60"]].concat());
        let mut child = Child::start(command.stdout(Stdio::piped()).stderr(Stdio::piped()));
        wait_until("a load driver", || {
            child.status().is_some() || self.processes().iter().any(|it| it.line.contains("--connections"))
        });
        child
    }

    /// Returns the local end of the connection to `host`.
    fn connection(&self, host: &str) -> Process {
        let all = Process::mentioning(&self.dir.join("ssh_config"));
        all.into_iter().find(|it| it.line.contains(&format!("-- {host} "))).expect("the host is connected")
    }

    /// Waits until the hosts have neither processes nor the files of a run.
    fn assert_clean(&self) {
        wait_until("the end of all processes", || self.processes().is_empty());
        assert_eq!(Process::mentioning(&self.dir.join("ssh_config")), []);
        let stores = self.dir.read_dir().expect("it exists").flatten().map(|it| it.path().join(".cache/suki-bench"));
        let files = Vec::from_iter(
            stores.flat_map(|it| it.read_dir().into_iter().flatten().flatten()).map(|it| it.file_name()),
        );
        assert!(!files.is_empty() && files.iter().all(|name| name.to_string_lossy().starts_with("suki-")), "{files:?}");
    }
}

impl Drop for Testbed {
    fn drop(&mut self) {
        // The copies of the executables take a gigabyte.
        let _ = fs::remove_dir_all(&self.dir);
    }
}

const LIGHT: [&str; 3] = ["--clients", "4x8", "--keep-unsound"];

#[test]
#[ignore = "slow: builds its own programs"]
fn multipaxos_is_measured_on_hosts_and_leaves_no_process() {
    let hosts = Testbed::start("bench-hosts-multipaxos", 10);
    let kept = hosts.dir.join("kept").display().to_string();
    let args = [&["examples/multipaxos.ir", "--without-tls"][..], &LIGHT].concat();
    let flags = ["--seconds", "1", "--check-share", "1", "--keep", &kept, "--message-format", "json"];
    let report = run(hosts.bench(&args).args(flags)).succeeds().json();
    assert_eq!(report["tls"], false);
    let (server, cell) = (&report["hosts"]["servers"][2], &report["cells"][0]);
    assert_eq!(
        (&server["name"], &server["address"], &server["cores"]),
        (&"host3".into(), &"10.78.0.3".into(), &2.into())
    );
    assert_eq!((&cell["budget"], &cell["pairs"], &cell["load_drivers"]), (&10.into(), &1.into(), &2.into()), "{cell}");
    assert!(cell["cores"].as_u64() > Some(10) && cell["share"].is_null(), "{cell}");
    assert_eq!(cell["undecided"], Value::Array(Vec::new()));
    for side in [&cell["source"], &cell["optimised"]] {
        let roles = side["roles"].as_array().expect("it is a list");
        assert!(roles.iter().all(|role| role["cpu_ns_per_command"].as_f64() > Some(0.0)), "{roles:?}");
        assert!(side["per_s"]["median"].as_f64() > Some(0.0) && side["latency_ns"]["p50"].as_u64() > Some(0), "{side}");
    }
    hosts.assert_clean();

    let (source, plan) = (format!("{kept}/source"), format!("{kept}/plan-10-turn"));
    let args = [&args[..], &["--baseline", &source, "--plan", &plan]].concat();
    let measuring = hosts.start_long_run(&args);
    assert!(hosts.connection("host2").signal(Signal::KILL));
    measuring.finish().exits(2, "the ssh connection to host2 has ended");
    hosts.assert_clean();

    let mut measuring = hosts.start_long_run(&args);
    measuring.signal(Signal::INT);
    measuring.finish().exits(2, "interrupted");
    hosts.assert_clean();

    hosts.start_long_run(&args).stop(Signal::KILL);
    wait_until("the end of all connections", || Process::mentioning(&hosts.dir.join("ssh_config")).is_empty());
    hosts.assert_clean();
}

#[test]
#[ignore = "slow: builds its own programs"]
fn a_wrong_history_on_hosts_is_found_although_several_drivers_share_the_load() {
    let hosts = Testbed::start("bench-hosts-wrong", 1);
    let wrong = changed(&read("examples/kvs.ir"), &[("register.replace(new)", "Some(new)")]);
    let file = crate::support::scratch("forgetful_kvs.ir", wrong).display().to_string();
    run(hosts.bench(&[&file, "--seconds", "1", "--check-share", "1"]).args(LIGHT)).exits(1, "linearizable: violated");
    hosts.assert_clean();
}

#[test]
#[ignore = "slow: builds its own programs"]
fn durable_processes_with_tls_on_hosts_take_a_path_as_text() {
    let hosts = Testbed::start("bench-hosts-durable", 4);
    let data = "it's $(touch injected) here";
    let flags = ["examples/two_pc.ir", "--seconds", "1", "--data", data];
    run(hosts.bench(&flags).args(LIGHT)).prints(0, &[", with TLS", "NOT VERIFIED", "the logs are on different hosts"]);
    let home = hosts.dir.join("host1");
    assert_eq!(home.join(data).read_dir().expect("it was created").count(), 0);
    assert!(!home.join("injected").exists() && !root().join(data).exists());
    hosts.assert_clean();
}

#[test]
#[ignore = "slow: needs sshd"]
fn unusable_hosts_are_refused_before_the_build() {
    let hosts = Testbed::start("bench-hosts-refused", 2);
    let check = |file: &str, message: &str| {
        fs::write(hosts.dir.join("hosts.toml"), file).expect("it is ours");
        run(hosts.bench(&["examples/echo.ir"]).env("CARGO", "/bin/false")).exits(2, message);
    };
    let with = |server: &str| format!("servers = ['host1', {server}]\nclients = ['host3']\n");
    check(&with("'absent'"), "Connection refused");
    check(&with("{ ssh = 'host2', address = '10.78.0.1' }"), "host1 and host2 have the same address");
    check(&with("{ ssh = 'host2', address = '10.78.0.99' }"), "host2: cannot listen on 10.78.0.99:7000");
    check(&with("{ ssh = 'host2', address = '127.0.0.1' }"), "host1: cannot connect to 127.0.0.1:7000");
    check(&(with("'host2'") + "port = 21"), "cannot listen on 10.78.0.1:22");
    fs::write(hosts.dir.join("hosts.toml"), with("'host2'")).expect("it is ours");
    run(hosts.bench(&["examples/echo.ir", "--data", "/dev/null/data"]).env("CARGO", "/bin/false"))
        .exits(2, "--data must name a directory");
    hosts.assert_clean();
}
