//! All processes of a program as threads of the current process.

use super::kept::Kept;
use super::{Failure, as_written, processes, source};
use crate::native::Executable;
use crate::{Error, Flow, Problems, Protocol};
use std::hash::{BuildHasher, RandomState};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::mpsc;
use std::thread::JoinHandle;
use suki_runtime::file_lock::FileLock;
use suki_runtime::log::{self, Level};
use suki_runtime::{Address, ExitReason, Place, ProcessArgs, Stop, host};
use suki_supervisor::members::embedded::prepare;

/// The stack of a node, which equals that of the main thread of a process.
const STACK_BYTES: usize = 8 << 20;

/// A program that runs inside the current process, with one thread for each of its processes.
///
/// It suits tests and small deployments. The program runs as written, and nothing restarts a node that fails. Dropping the value
/// stops all nodes like [`Embedded::stop`]. A panic that the program does not catch ends the whole process, as it would end a node.
///
/// ```no_run
/// # use suki::prelude::*;
/// # #[suki::process] struct Leader;
/// # #[suki::external] struct Clients;
/// # #[suki::flow]
/// # fn program(leader: Leader, clients: Clients) {
/// #     clients.output("replies", clients.input::<u64>("requests").send(leader));
/// # }
/// # async fn used() -> Result<(), suki::Error> {
/// let nodes = suki::Embedded::start(program)?;
/// let client = suki::connect(program, nodes.addresses()).await?;
/// # Ok(())
/// # }
/// ```
#[derive(Debug)]
pub struct Embedded {
    /// The temporary directory with the sockets.
    scratch: PathBuf,
    /// Keeps systemd-tmpfiles from removing `scratch`.
    _lock: Option<FileLock>,
    addresses: PathBuf,
    nodes: Vec<(Stop, JoinHandle<Result<(), String>>)>,
}

impl Embedded {
    /// Starts a `program` that declares no storage, with its state in memory. Blocks until all nodes listen.
    ///
    /// # Errors
    /// Fails like [`Embedded::start_in_memory`], and if the program has a service, a `#[durable]` location or a log.
    pub fn start<Places>(program: impl Protocol<Places>) -> Result<Self, Error> {
        let built = crate::build(program);
        if let Some(why) = built.as_ref().ok().and_then(|flow| flow.program.declared_storage()) {
            let fix = "use `Embedded::start_durable` to keep its state, or `Embedded::start_in_memory` to lose it at the stop";
            return Err(Error::Program(format!("cannot start the program without a data directory: {why}\n{fix}")));
        }
        Self::open(built, None)
    }

    /// Starts `program` with its state in memory, even if it declares storage, as `run --in-memory` does. The state is lost when the
    /// nodes stop. Blocks until all nodes listen.
    ///
    /// # Errors
    /// Fails if the program is invalid, or if a node cannot start.
    pub fn start_in_memory<Places>(program: impl Protocol<Places>) -> Result<Self, Error> {
        Self::open(crate::build(program), None)
    }

    /// Starts `program` with its state in the directory `data`, as `run --plan source --data` does. Blocks until all nodes have
    /// recovered their state and listen.
    ///
    /// # Errors
    /// Fails like [`Embedded::start_in_memory`], and if `data` is in use or was written by another version or plan.
    pub fn start_durable<Places>(program: impl Protocol<Places>, data: impl AsRef<Path>) -> Result<Self, Error> {
        Self::open(crate::build(program), Some(data.as_ref()))
    }

    /// Returns the directory that clients and gateways connect to.
    pub fn addresses(&self) -> &Path {
        &self.addresses
    }

    /// Stops all nodes, and blocks until the durable ones have written their snapshots.
    ///
    /// # Errors
    /// Fails if a node has failed, now or earlier. Its log still has every acknowledged request.
    pub fn stop(mut self) -> Result<(), Error> {
        self.join().map_err(Error::Program)
    }

    fn open(built: Result<Flow, Problems>, data: Option<&Path>) -> Result<Self, Error> {
        let flow = built.map_err(|problems| Error::Program(problems.to_string()))?;
        let name = format!("suki-embedded-{:x}", RandomState::new().hash_one(std::process::id()));
        let scratch = suki_supervisor::socket_directory(std::env::temp_dir(), &name).join(name);
        let created = std::fs::DirBuilder::new().mode(0o700).create(&scratch);
        let locked = created.and_then(|()| std::fs::File::open(&scratch)).map(FileLock::where_supported);
        let _lock =
            locked.map_err(|error| Error::Program(format!("could not create {}: {error}", scratch.display())))?;
        let mut embedded = Embedded { addresses: scratch.join("at"), scratch, _lock, nodes: Vec::new() };
        let started = embedded.start_nodes(&flow, data);
        started.map_err(|Failure { message, help, .. }| Error::Program(format!("{message}\n{help}").trim().into()))?;
        Ok(embedded)
    }

    fn start_nodes(&mut self, flow: &Flow, data: Option<&Path>) -> Result<(), Failure> {
        let failed = |what: &str, error: std::io::Error| Failure::new(format!("could not {what}: {error}"), "");
        super::require_overflow_checks()?;
        let executable = as_written(flow)?;
        let (is_durable, data) = (data.is_some(), data.map_or_else(|| self.scratch.join("data"), Path::to_path_buf));
        let data = std::path::absolute(data).map_err(|error| failed("resolve the data directory", error))?;
        let not_created = |directory: &Path, error| failed(&format!("create {}", directory.display()), error);
        std::fs::create_dir_all(&self.addresses).map_err(|error| not_created(&self.addresses, error))?;
        suki_runtime::data_directory::create(&data).map_err(|error| not_created(&data, error))?;
        // Clients would otherwise use the plan beside the source.
        let published = std::fs::write(self.addresses.join(source::name(flow)), Kept::text_of(flow, &executable));
        published.map_err(|error| failed("publish the plan", error))?;
        let (manifest, plan) = (processes::manifest(&executable), executable.plan());
        let startable = prepare(&manifest, &data, is_durable, &self.addresses)?;
        startable.lost.iter().for_each(|lost| report(Level::Warn, lost));
        let (uses_connectors, (listens, started)) =
            (!suki_ir::connectors::uses(&flow.program).is_empty(), mpsc::channel());
        for place in plan.places().filter(|place| startable.processes.contains(&plan.name(*place))) {
            let kind = &manifest.processes[usize::from(place.process)];
            let args = ProcessArgs {
                member: place.member,
                part: place.part,
                membership: self.addresses.clone(),
                listen: Some(Address::Unix(self.scratch.join(format!("s{}", self.nodes.len())))),
                data: Some(data.clone()),
                durable: is_durable && (kind.durable || kind.rejoin.is_some()),
                ..ProcessArgs::default()
            };
            let node = Node { executable: executable.clone(), place, args, stop: Stop::default(), uses_connectors };
            let (stop, listens) = (node.stop.clone(), listens.clone());
            let thread = std::thread::Builder::new()
                .name(plan.name(place))
                .stack_size(STACK_BYTES)
                .spawn(move || node.run(listens));
            self.nodes.push((stop, thread.map_err(|error| failed("start a thread", error))?));
        }
        // Each node drops its sender once it listens or has failed.
        drop(listens);
        if started.iter().count() == self.nodes.len() {
            return Ok(());
        }
        Err(Failure::new(self.join().err().unwrap_or_default(), ""))
    }

    /// Stops all nodes together, and returns their failures.
    fn join(&mut self) -> Result<(), String> {
        self.nodes.iter().for_each(|(stop, _)| stop.ask());
        let ended = self.nodes.drain(..).map(|(_, thread)| thread.join().unwrap_or(Err("a node has panicked".into())));
        let failures: Vec<String> = ended.filter_map(Result::err).collect();
        if failures.is_empty() { Ok(()) } else { Err(failures.join("\n")) }
    }
}

impl Drop for Embedded {
    fn drop(&mut self) {
        if let Err(failures) = self.join() {
            report(Level::Warn, &failures);
        }
        // It holds only sockets and addresses.
        let _ = std::fs::remove_dir_all(&self.scratch);
    }
}

/// One process of the program.
struct Node {
    executable: Executable,
    place: Place,
    args: ProcessArgs,
    stop: Stop,
    uses_connectors: bool,
}

impl Node {
    /// Runs on the current thread until it is stopped, and reports when it `listens`.
    fn run(self, listens: mpsc::Sender<()>) -> Result<(), String> {
        let Node { executable, place, args, stop, uses_connectors } = self;
        let (plan, name) = (executable.plan(), executable.plan().name(place));
        log::redirect(report);
        if uses_connectors {
            suki_runtime::answers::expect();
        }
        let options = suki_runtime::Options { stop, ..args.into_options()? };
        let node = executable.node(place, host::random);
        match suki_runtime::run_embedded(plan, place.process, options, node, move || listens.send(()).unwrap_or(())) {
            Ok(ExitReason::Stopped) => Ok(()),
            Ok(reason) => Err(format!("{name} has failed: {reason}")),
            Err(error) => Err(format!("{name} could not start: {error}")),
        }
    }
}

/// Passes a log line to `tracing`. A warning that no subscriber takes goes to standard error.
fn report(level: Level, line: &str) {
    match level {
        Level::Info => tracing::info!(target: "suki", "{line}"),
        Level::Warn if tracing::enabled!(target: "suki", tracing::Level::WARN) => {
            tracing::warn!(target: "suki", "{line}")
        }
        Level::Warn => log::plain(line),
    }
}
