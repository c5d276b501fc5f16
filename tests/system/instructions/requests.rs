//! Bounds the instructions for each request of `examples/paxos.ir` as written, in its processes and in the gateway.
//!
//! The executables are unoptimized, because an optimized build takes minutes. The counts therefore show added work, such as a
//! search, a copy or an allocation, but not its share of the time. Only functions that handle messages are counted, so that waiting
//! on a busy machine adds little.

use crate::support::run;
use crate::support::runs::runner;
use harness::{Child, Gateway, Service, Signal};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The last measured instructions for each request: of both proposers, one acceptor, one replica and the gateway.
const MEASURED: [(&str, u64); 4] =
    [("proposers", 77_000), ("acceptors", 27_000), ("replicas", 37_000), ("gateway", 148_000)];
/// The functions that count, with all that they call. None calls another.
const PROCESS_FUNCTIONS: [&str; 3] = ["*Node>::turn", "*screening::from_peer", "*screening::from_client"];
const GATEWAY_FUNCTIONS: [&str; 2] = ["<hyper::server::conn::http1::Connection<*Future>::poll", "*state::State*::take"];
const REQUESTS: u64 = 3_000;
const HTTP_REQUESTS: u64 = 200;

/// A process that ends with the test, and the file to which Callgrind writes its count.
struct Process(Child, PathBuf);

impl Process {
    /// Starts `program` in `folder`. It runs under Callgrind if there are `functions` to count.
    fn start(program: &Path, args: &[&str], functions: &[&str], folder: &Path) -> Process {
        let mut command = Command::new(if functions.is_empty() { program } else { Path::new("valgrind") });
        if !functions.is_empty() {
            command.args(["--tool=callgrind", "--callgrind-out-file=count.%p"]);
            command.args(functions.iter().map(|function| format!("--toggle-collect={function}"))).arg(program);
        }
        let command = command.args(args).current_dir(folder).stdout(Stdio::piped()).stderr(Stdio::null());
        let child = Child::start(command);
        let count = folder.join(format!("count.{}", child.id()));
        Process(child, count)
    }

    /// Stops the process, and returns its count.
    fn instructions(mut self) -> u64 {
        self.0.stop(Signal::TERM);
        let text = std::fs::read_to_string(&self.1).expect("Callgrind writes its file");
        text.lines().find_map(|line| line.strip_prefix("summary: ")?.parse().ok()).expect("the file has a summary")
    }
}

/// Runs another instance of the service under the workload. Returns the counts of its proposers, an acceptor and a replica.
fn count_processes(bin: &Path, folder: &Path) -> [u64; 3] {
    std::fs::create_dir(folder.join("counted")).expect("it is new");
    let start = |name: &str, member, functions: &[&str]| {
        Process::start(&bin.join(name), &["--member", member, "--membership", "counted"], functions, folder)
    };
    // Either proposer may lead.
    let counted = [("proposers", "0"), ("proposers", "1"), ("acceptors", "0"), ("replicas", "0")]
        .map(|(name, member)| start(name, member, &PROCESS_FUNCTIONS));
    let _others = ["acceptors", "replicas"].map(|name| ["1", "2"].map(|member| start(name, member, &[])));
    let mut client = Command::new(bin.join("client"));
    client.args(["--membership", "counted", "--outstanding", "50", "--settle", "120", "--json", "no"]);
    let report = run(client.args(["--requests", &REQUESTS.to_string()]).current_dir(folder)).succeeds().json();
    let attempts = REQUESTS + report["retried"].as_u64().unwrap_or_else(|| panic!("{report}"));
    let [one, other, acceptor, replica] = counted.map(Process::instructions);
    [one + other, acceptor, replica].map(|count| count / attempts)
}

/// Sends requests on one connection to another gateway of the running service, and returns its count.
fn count_gateway(bin: &Path, folder: &Path) -> u64 {
    let args = ["--membership", "at", "--listen", "127.0.0.1:0", "--timeout", "120"];
    let mut gateway = Process::start(&bin.join("paxos-http"), &args, &GATEWAY_FUNCTIONS, folder);
    let client = Gateway::new(&gateway.0.lines().next().expect("it prints its address")).with_one_connection();
    for key in 0..HTTP_REQUESTS {
        let response = client.send("POST /requests", &[], &format!(r#"{{"op":{{"Put":[{key},7]}}}}"#));
        assert_eq!(response.status, 200, "{response:?}");
    }
    gateway.instructions() / HTTP_REQUESTS
}

#[test]
#[ignore = "slow: runs Paxos and its gateway under Valgrind"]
fn the_instructions_per_request_do_not_regress() {
    Command::new("valgrind").arg("--version").output().expect("this test needs Valgrind");
    let mut service = Service::of(&mut runner(&["examples/paxos.ir", "--plan", "source", "--http", "0"]));
    let bin = service.run_path("bin");
    let gateway = count_gateway(&bin, &service.run_path(""));
    let [proposers, acceptor, replica] = count_processes(&bin, &service.folder);
    service.stop(Signal::INT);
    let found = [proposers, acceptor, replica, gateway];
    println!("instructions for each request: {found:?}");
    for ((name, measured), count) in MEASURED.into_iter().zip(found) {
        assert!(count < measured * 5 / 4, "{name} has become slower: {found:?} instead of {MEASURED:?}");
        assert!(count > measured / 2, "{name} has become faster, so update MEASURED to {found:?}");
    }
}
