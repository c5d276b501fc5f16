//! Plain hosts: the unit of `--emit rust` on three hosts, each with a network of its own, while processes are killed, a host is
//! lost, and another version takes over. It needs root, for the networks:
//!
//!     cargo test --workspace --test system hosts -- --ignored
//!
//! There is no systemd: a loop of the shell does what the unit asks of it. A host ends with its standard input.

use crate::emit::build_with;
use crate::support::runs::{assert_all_answered, wait_until};
use crate::support::{changed, copy_executable, fresh, read, run, suki_opt, utf8};
use harness::{Child, Signal, write};
use serde_json::Value;
use std::io::Write;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

/// The processes of the program, each on a host of its own: its address ends with the position, from 1.
const PROCESSES: [&str; 3] = ["primary/0/0", "backups/0/0", "backups/1/0"];
const NETWORK: &str = "10.77.0";

/// What connects the hosts, and where clients are.
struct Switch {
    process: Child,
    links: u32,
}

/// A host with one process.
struct Host {
    /// Its standard input takes the names of signals for the process of the unit.
    process: Child,
    /// Its place at the switch.
    link: String,
    log: PathBuf,
}

/// Ends with its standard input.
fn namespace(flags: &[&str], script: &str) -> Child {
    let mut command = Command::new("unshare");
    command.args(flags).args(["sh", "-c", script]).stdin(Stdio::piped());
    Child::start(command.process_group(0))
}

impl Switch {
    fn start() -> Self {
        let script = format!(
            "ip link set lo up && ip link add hosts type bridge && ip address add {NETWORK}.254/24 dev hosts \
             && ip link set hosts up && echo ready && read -r _"
        );
        let mut command = Command::new("unshare");
        command.args(["--net", "sh", "-c", &script]).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut process = Child::start(&mut command);
        assert_eq!(process.lines().next().as_deref(), Some("ready"), "only root may create networks");
        Switch { process, links: 0 }
    }

    /// A program that reaches the hosts.
    fn command(&self, program: &Path) -> Command {
        let mut command = Command::new("nsenter");
        command.arg(format!("--net=/proc/{}/ns/net", self.process.id())).arg(program);
        command
    }

    #[track_caller]
    fn ip(&self, words: &str) {
        run(self.command(Path::new("ip")).args(words.split(' '))).succeeds();
    }

    /// Starts the host of the process with this number; its files are below `folder`.
    fn host(&mut self, folder: &Path, number: usize) -> Host {
        let (name, home) = (PROCESSES[number], folder.join(format!("host-{number}")));
        let log = home.join("log");
        let (home, pid, out) = (home.display(), home.join("pid"), log.display());
        let unit = std::fs::read_to_string(format!("{home}/instance@.service")).expect("it was installed");
        let start =
            unit.lines().find_map(|line| line.strip_prefix("ExecStart=/bin/sh -c ")).expect("it starts something");
        let start = start.replace("%I", name).replace("%i", &name.replace('/', "-")).replace("$$", "$");
        let start = ["/usr/local/lib/", "/etc/", "/var/lib/"]
            .iter()
            .fold(start, |start, path| start.replace(path, &format!("{home}{path}")));
        let variables = Vec::from_iter(unit.lines().filter_map(|line| line.strip_prefix("Environment="))).join(" ");
        let script = format!(
            "cd {home}; export {variables}
             read -r _; ip link set lo up; ip address add {NETWORK}.{}/24 dev eth0; ip link set eth0 up
             (while :; do sh -c {start} 2>>{out} & echo $! >{pid}; wait $!; sleep 1; done) &
             while read -r signal; do kill -$signal $(cat {pid}); done",
            number + 1,
            pid = pid.display(),
        );
        let mut process = namespace(&["--net", "--pid", "--fork", "--kill-child"], &script);
        let of = |id: u32| std::fs::read_link(format!("/proc/{id}/ns/net")).ok();
        wait_until("the network of the host", || of(process.id()) != of(std::process::id()));
        self.links += 1;
        let link = format!("host{}", self.links);
        self.ip(&format!("link add {link} type veth peer name eth0 netns {}", process.id()));
        self.ip(&format!("link set {link} master hosts up"));
        writeln!(process.stdin(), "begin").expect("it reads");
        Host { process, link, log }
    }
}

impl Host {
    fn signal(&mut self, name: &str) {
        writeln!(self.process.stdin(), "{name}").expect("it reads");
    }

    /// All that runs there is gone at once, and nobody hears of it: its power has failed.
    fn lose(&mut self, switch: &Switch) {
        switch.ip(&format!("link set {} down", self.link));
        self.process.stop(Signal::KILL);
    }

    fn log(&self) -> String {
        std::fs::read_to_string(&self.log).unwrap_or_default()
    }
}

/// A workspace of `text` with its programs.
fn built(name: &str, text: &str) -> (PathBuf, PathBuf) {
    let folder = fresh(name);
    let file = folder.with_extension("d").join("primary_backup.ir");
    write(&file, text);
    let emit = format!("rust={}", folder.display());
    let file = utf8(&file);
    suki_opt(&[file, "--max-machines", "3", "--fixed-addresses", "--durable", "--tls", "--emit", &emit]).succeeds();
    let programs = build_with(&folder, &["--features", "durable,tls"]);
    (folder, programs)
}

/// Puts a program in the place of another, which may run.
fn install(program: &Path, to: &Path) {
    let next = to.with_extension("next");
    std::fs::create_dir_all(to.parent().expect("it has one")).expect("a folder");
    copy_executable(program, &next);
    std::fs::rename(next, to).expect("it is there");
}

#[test]
#[ignore = "slow: needs root for network namespaces"]
fn three_hosts_lose_nothing_and_let_in_nobody_else() {
    let source = read("examples/primary_backup.ir");
    let (workspace, programs) = built("hosts", &source);
    let changed = changed(&source, &[("store.get(&request.key).copied()", "store.get(&request.key).cloned()")]);
    let (_, next) = built("hosts-next", &changed);
    let tls = workspace.join("tls");
    let [at, out] = [&workspace, &tls].map(|path| path.to_str().expect("it is UTF-8"));
    assert_eq!(suki_opt(&["certificates", at, "--out", out]).code, 0);
    let lines = (1..).zip(PROCESSES).map(|(number, name)| format!("{name:?} = \"{NETWORK}.{number}:7000\"\n"));
    let members = workspace.join("membership.toml");
    std::fs::write(&members, format!("[addresses]\n{}", lines.collect::<String>())).expect("a file");
    let folder = fresh("hosts-run");
    let program = |number: usize| PROCESSES[number].split('/').next().expect("it has a name");
    let place =
        |number: usize| folder.join(format!("host-{number}/usr/local/lib/primary-backup")).join(program(number));
    for (number, name) in PROCESSES.iter().enumerate() {
        let (home, own) = (folder.join(format!("host-{number}")), name.replace('/', "-"));
        install(&programs.join(program(number)), &place(number));
        for file in ["ca.crt", "tls.crt", "tls.key"] {
            let to = home.join("etc/primary-backup/tls").join(&own).join(file);
            install(&tls.join(&own).join(file), &to);
        }
        install(&members, &home.join("etc/primary-backup/membership.toml"));
        install(&workspace.join("deploy/instance@.service"), &home.join("instance@.service"));
        std::fs::create_dir_all(home.join("var/lib/primary-backup")).expect("a folder");
    }
    let mut switch = Switch::start();
    let mut hosts: Vec<Host> = (0..PROCESSES.len()).map(|number| switch.host(&folder, number)).collect();
    let client = |switch: &Switch, tls: Option<&Path>, seconds: &str| {
        let mut client = switch.command(&programs.join("client"));
        client.arg("--membership").arg(&members).args(["--seconds", seconds, "--settle", "30", "--json", "yes"]);
        client.args(tls.into_iter().flat_map(|tls| [Path::new("--tls"), tls]));
        Child::start(client.stdout(Stdio::piped()).stderr(Stdio::piped()))
    };
    let own = tls.join("client");
    let load = client(&switch, Some(&own), "20");
    std::thread::sleep(Duration::from_secs(3));
    // Whoever has no certificate is told so, and the others notice nothing.
    let stranger = client(&switch, None, "1").finish();
    assert!(stranger.code != 0 && stranger.text().contains("--tls"), "{stranger:?}");
    for host in &mut hosts {
        host.signal("KILL");
        std::thread::sleep(Duration::from_secs(2));
    }
    hosts[1].lose(&switch);
    hosts[1] = switch.host(&folder, 1);
    std::thread::sleep(Duration::from_secs(2));
    // Another version, one process after the other.
    for (number, host) in hosts.iter_mut().enumerate() {
        install(&next.join(program(number)), &place(number));
        host.signal("TERM");
        std::thread::sleep(Duration::from_secs(2));
    }
    let ended = load.finish();
    let logs: String = hosts.iter().map(Host::log).collect();
    let lines = ended.text();
    let mut reports = lines.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
    let report = reports.rfind(|line| line["replies"].is_u64() && line["lost"].is_u64());
    let report = report.unwrap_or_else(|| panic!("{lines}\n{logs}"));
    assert_all_answered(&report, &logs);
    assert_eq!(report["linearizable"]["verdict"], "holds", "{report}");
    let refusals = hosts[0].log().lines().filter(|line| line.contains("_refused")).count();
    assert_eq!(refusals, 1, "{}", hosts[0].log());
    // Callers over HTTP come through the gateway, which has a certificate.
    let mut gateway = switch.command(&programs.join("primary-backup-http"));
    gateway.arg("--membership").arg(&members).arg("--tls").arg(&own).args(["--listen", "127.0.0.1:8080"]);
    let _gateway = Child::start(gateway.stdout(Stdio::null()));
    let mut curl = switch.command(Path::new("curl"));
    curl.args(["--silent", "--fail-with-body", "--retry", "20", "--retry-delay", "1", "--retry-connrefused"]);
    run(curl.args(["http://127.0.0.1:8080/requests", "-d", r#"{"key": 5000, "op": {"Put": 7}}"#])).succeeds();
}
