//! The program that starts, samples and ends the processes of a measurement on one host.
//!
//! It leaves nothing running. It ends its processes when its input closes or stays silent, and they end by themselves if it is killed.

use super::STORE;
use super::protocol::{Command, Description, Launch, Output, Reply, Request, Sample};
use crate::Error;
use crate::backlog::Queues;
use crate::cluster::last_lines;
use crate::generated::Folders;
use crate::ports::free_addresses;
use crate::process::{Isolation, Process, Spec};
use crate::usage::Snapshot;
use std::fs::{self, DirBuilder, File};
use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::os::unix::fs::{DirBuilderExt, symlink};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::mpsc::channel;
use std::time::Duration;
use suki_runtime_base::rejoin::Identity;

/// The time without a request after which the connection counts as lost.
pub const SILENCE_MAX: Duration = Duration::from_secs(30);

/// The time after which a port counts as closed.
const CONNECT_TIME_MAX: Duration = Duration::from_secs(5);

/// Serves the requests on standard input, and writes the replies to `out`.
///
/// # Errors
/// Fails if a reply cannot be written.
pub fn serve(mut out: impl Write) -> io::Result<()> {
    let (lines, requests) = channel();
    std::thread::spawn(move || io::stdin().lines().map_while(Result::ok).try_for_each(|line| lines.send(line)));
    let mut agent = Agent::default();
    while let Ok(line) = requests.recv_timeout(SILENCE_MAX) {
        let reply = agent.handle(serde_json::from_str(&line)?).map_err(|error| error.to_string());
        writeln!(out, "{}", serde_json::to_string(&reply)?)?;
        out.flush()?;
    }
    Ok(())
}

/// Returns the model of this machine's CPU, or an empty string if it is unknown.
#[must_use]
pub fn cpu_model() -> String {
    let info = fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let model = info.lines().find_map(|line| line.strip_prefix("model name")?.split_once(": "));
    model.map_or_else(String::new, |(_, name)| name.trim().to_string())
}

#[derive(Default)]
struct Agent {
    listeners: Vec<TcpListener>,
    folders: Option<Folders>,
    servers: Vec<Process>,
    drivers: Vec<Driver>,
    sample: Option<Snapshot>,
    /// The logs of the run that was stopped last.
    last_logs: String,
}

/// A load driver, whose output goes to a file.
struct Driver {
    process: Process,
    output: File,
    /// The start of a line whose end has not been printed yet.
    unfinished: Vec<u8>,
}

impl Agent {
    fn handle(&mut self, request: Request) -> Result<Reply, Error> {
        match request {
            Request::Describe => return Ok(Reply::Description(describe())),
            Request::Listen(addresses) => self.listeners = addresses.iter().map(listen).collect::<Result<_, _>>()?,
            Request::Connect(hosts) => {
                suki_supervisor::in_parallel(&hosts, hosts.len().max(1), |host| host.iter().try_for_each(connect))?;
            }
            Request::Start(launch) => self.start(launch)?,
            Request::IsConnected => {
                self.check_servers()?;
                let is_connected = |it: &Process| it.counters().is_ok_and(|counters| counters.peers_missing == 0);
                return Ok(Reply::IsConnected(self.servers.iter().all(is_connected)));
            }
            Request::Poll => return self.poll(),
            Request::Sample => return self.sample(),
            Request::Stop => {
                let logs = self.logs();
                *self = Self::default();
                self.last_logs = logs;
            }
            Request::Logs if self.folders.is_some() => return Ok(Reply::Logs(self.logs())),
            Request::Logs => return Ok(Reply::Logs(std::mem::take(&mut self.last_logs))),
        }
        Ok(Reply::Done)
    }

    fn start(&mut self, Launch { folders, files, links, founders, servers, drivers }: Launch) -> Result<(), Error> {
        let Folders { folder, data } = self.folders.insert(folders).clone();
        [&folder, &data].into_iter().try_for_each(|path| create_private(path))?;
        for (path, text) in files {
            path.parent().map_or(Ok(()), create_private)?;
            fs::write(&path, text).map_err(Error::file(path))?;
        }
        for (path, name) in links {
            path.parent().map_or(Ok(()), create_private)?;
            let stored = Path::new(STORE).join(name);
            stored.canonicalize().and_then(|target| symlink(target, path)).map_err(Error::file(stored))?;
        }
        for founder in founders {
            Identity::founder().create(&data, &founder).map_err(Error::file(&data))?;
        }
        for (admin, mut command) in free_addresses(servers.len()).into_iter().zip(servers) {
            command.args.extend(["--admin".into(), admin.to_string()]);
            self.servers.push(self.spawn(command, Some(admin), Stdio::null())?);
        }
        for command in drivers {
            let path = folder.join(format!("{}.out", command.name));
            let written = File::create(&path).map_err(Error::file(&path))?;
            let (process, output) = (self.spawn(command, None, written.into())?, File::open(&path));
            self.drivers.push(Driver { process, output: output.map_err(Error::file(path))?, unfinished: Vec::new() });
        }
        Ok(())
    }

    fn spawn(
        &self,
        Command { name, program, args }: Command,
        admin: Option<SocketAddr>,
        out: Stdio,
    ) -> Result<Process, Error> {
        let log = log_path(self.folders.as_ref(), &name);
        let log = File::create(&log).map_err(Error::file(log))?;
        let spec = Spec { name, role: String::new(), program, args, quota: None, host: None, admin };
        Process::start(spec, Isolation::SlowCpu, None, [out, log.into()])
    }

    fn logs(&self) -> String {
        let processes = self.servers.iter().chain(self.drivers.iter().map(|driver| &driver.process));
        let names = processes.map(|process| process.spec.name.as_str());
        crate::logs::collect(names.map(|name| (name, log_path(self.folders.as_ref(), name))))
    }

    /// Fails if a server has exited.
    fn check_servers(&mut self) -> Result<(), Error> {
        let folders = self.folders.as_ref();
        let ended = |it: &mut Process| Some(Error::Ended { how: exit_of(it, folders)?, name: it.spec.label() });
        self.servers.iter_mut().find_map(ended).map_or(Ok(()), Err)
    }

    fn poll(&mut self) -> Result<Reply, Error> {
        self.check_servers()?;
        let mut outputs = Vec::new();
        for Driver { process, output, unfinished } in &mut self.drivers {
            // The exit is checked first, so that no line can follow it.
            let exit = exit_of(process, self.folders.as_ref());
            output.read_to_end(unfinished).map_err(Error::file("the output of a load driver"))?;
            let end = unfinished.iter().rposition(|byte| *byte == b'\n').map_or(0, |at| at + 1);
            let complete = Vec::from_iter(unfinished.drain(..end));
            outputs.push(Output { lines: String::from_utf8_lossy(&complete).lines().map(Into::into).collect(), exit });
        }
        Ok(Reply::Outputs(outputs))
    }

    fn sample(&mut self) -> Result<Reply, Error> {
        self.check_servers()?;
        let now = Snapshot::now(&Vec::from_iter(&self.servers))?;
        let (seconds, usages) = now.since(self.sample.as_ref().unwrap_or(&now));
        self.sample = Some(now);
        let queues = Queues::read(self.servers.iter().map(Process::id));
        let memory_bytes = self.servers.iter().map(Process::peak_memory_bytes).sum();
        Ok(Reply::Sample(Sample { seconds, usages, queues, memory_bytes }))
    }
}

impl Drop for Agent {
    fn drop(&mut self) {
        // The processes end first, so that they create no more files.
        self.drivers.clear();
        self.servers.clear();
        self.folders.iter().for_each(Folders::remove);
    }
}

fn describe() -> Description {
    // The server of `ssh` sets this to the address and port of the client, followed by its own.
    let connection = std::env::var("SSH_CONNECTION").unwrap_or_default();
    Description {
        cores: std::thread::available_parallelism().map_or(1, usize::from),
        cpu: cpu_model(),
        address: connection.split(' ').nth(2).and_then(|address| address.parse().ok()),
    }
}

fn listen(address: &SocketAddr) -> Result<TcpListener, Error> {
    TcpListener::bind(address).map_err(|error| Error::Side(format!("cannot listen on {address}: {error}")))
}

fn connect(address: &SocketAddr) -> Result<(), Error> {
    let connected = TcpStream::connect_timeout(address, CONNECT_TIME_MAX);
    connected.map(drop).map_err(|error| Error::Side(format!("cannot connect to {address}: {error}")))
}

/// Creates a directory that only this user can read, because a run may have private keys.
fn create_private(path: &Path) -> Result<(), Error> {
    DirBuilder::new().recursive(true).mode(0o700).create(path).map_err(Error::file(path))
}

fn log_path(folders: Option<&Folders>, name: &str) -> PathBuf {
    folders.map(|it| it.folder.join(format!("{name}.log"))).unwrap_or_default()
}

/// Returns the exit status of a process with the end of its log, if it has exited.
fn exit_of(process: &mut Process, folders: Option<&Folders>) -> Option<String> {
    Some(format!("{}{}", process.ended()?, last_lines(&log_path(folders, &process.spec.name))))
}
