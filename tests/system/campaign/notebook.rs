//! The durable notebook of the traffic campaign, from either back end.

use crate::support::runs::runner;
use crate::support::{in_rust, run};
use harness::Service;
use harness::raw::Pending;
use serde_json::Value;
use std::process::{Command, Stdio};

/// Selects the replicated service in `suki/examples/notebook.rs`.
const REPLICATED: &str = "NOTEBOOK_REPLICATED";

/// Makes glibc return freed memory. By default it keeps about as much as a process has needed at its peak, which would hide a leak.
const TUNABLES: &str =
    "glibc.malloc.mmap_threshold=16384:glibc.malloc.top_pad=0:glibc.malloc.tcache_count=0:glibc.malloc.mxfast=0";

/// The way in which a program is written and compiled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BackEnd {
    Generated,
    Rust,
}

/// A running notebook.
pub struct Notebook {
    pub service: Service,
    back_end: BackEnd,
    pub is_replicated: bool,
}

impl Notebook {
    pub fn start(back_end: BackEnd, is_replicated: bool) -> Notebook {
        let name = if is_replicated { "replicated_notebook" } else { "notebook" };
        let mut command = match back_end {
            BackEnd::Generated => runner(&[&format!("tests/system/campaign/{name}.ir"), "--plan", "source"]),
            BackEnd::Rust => rust_program(is_replicated, &["run", "--plan", "source"]),
        };
        let mut service = Service::stopped();
        command.args(["--http", "0", "--serve", &service.folder.at("at"), "--data", &service.folder.at("state")]);
        service.start(command.env("GLIBC_TUNABLES", TUNABLES));
        Notebook { service, back_end, is_replicated }
    }

    /// Sends a request to the gateway, without reading its response. `op` is JSON.
    pub fn send(&self, key: u64, op: &str) -> Pending {
        Pending::send(self.service.gateway(), "requests", &format!("{{\"key\": {key}, \"op\": {op}}}"))
    }

    /// Runs the load driver: `clients` connect, send `requests` in all, and exit.
    pub fn visit(&self, clients: u64, requests: u64) {
        let mut command = match self.back_end {
            BackEnd::Generated => Command::new(self.service.run_path("bin/client")),
            BackEnd::Rust => rust_program(self.is_replicated, &["drive"]),
        };
        command.args(["--connections", &clients.to_string(), "--requests", &requests.to_string()]);
        command.args(["--settle", "120", "--json", "no", "--membership", &self.service.folder.at("at")]);
        // With exit code 2 it has sent nothing, because a process was away for too long while its clients connected.
        let ended =
            (0..5).map(|_| run(&mut command)).find(|ended| ended.code != 2).expect("the load driver can connect");
        assert_eq!(ended.code, 0, "not every request has exactly one answer: {ended:?}");
    }

    /// Returns the resident memory of the processes and the gateway in MiB, in the order of their command lines.
    pub fn memory_mib(&self) -> Vec<u64> {
        let mut processes = self.service.processes("");
        processes.sort_by(|one, other| one.line.cmp(&other.line));
        processes.iter().filter_map(|process| process.memory_kib("RssAnon")).map(|kib| kib >> 10).collect()
    }
}

/// Waits for the value of a reply. Otherwise returns the HTTP status, which is 0 if the connection broke.
pub fn answer(request: Pending) -> Result<Value, u16> {
    let response = request.response().ok_or(0_u16)?;
    match response.status {
        200 => response.json().get_mut("value").map(Value::take).ok_or(0),
        status => Err(status),
    }
}

fn rust_program(is_replicated: bool, args: &[&str]) -> Command {
    let mut command = Command::new(in_rust("suki-notebook"));
    command.args(args).env("SUKI_OPT", env!("CARGO_BIN_EXE_suki-opt"));
    command.envs(is_replicated.then_some((REPLICATED, "yes"))).stdin(Stdio::null());
    command
}
