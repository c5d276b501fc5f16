//! The HTTP gateway of a service.
//!
//! The supervisor owns the listening socket and passes it to each gateway process, so callers wait instead of being refused
//! while one gateway replaces another.

use crate::child::{self, ChildProcess};
use crate::restart::{Next, Restarts, was_killed};
use crate::{Context, Error, FAST_POLL, IoContext, ProcessGroup, Result, RunDirectory};
use rustix::net::{SendAncillaryBuffer, SendAncillaryMessage, SendFlags, sendmsg};
use std::io::{self, BufRead, BufReader, IoSlice};
use std::mem::MaybeUninit;
use std::net::TcpListener;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;
use suki_runtime_base::exposure::{self, PROXY_SECRET, Protection, WITHOUT_TLS};

/// The time that a gateway gets to answer its pending requests.
const STOP_TIMEOUT: Duration = Duration::from_secs(4);
/// The time that a gateway gets for them once another one serves. It exceeds the timeout of a request, so each gets a response.
const HANDOVER_TIMEOUT: Duration = Duration::from_secs(15);

/// Parses `PORT` or `HOST:PORT` into `HOST:PORT`. The default host accepts only local connections.
pub fn http_address(text: &str) -> Option<String> {
    let (host, port) = text.rsplit_once(':').unwrap_or(("127.0.0.1", text));
    port.parse::<u16>().ok().filter(|_| !host.is_empty()).map(|port| format!("{host}:{port}"))
}

/// Binds the address of a gateway, unless that would admit strangers. The gateway inherits its secret from this process.
pub fn bind(address: &str, without_tls: bool) -> Result<TcpListener> {
    let secret = exposure::secret(PROXY_SECRET).map_err(io::Error::other).context("serve HTTP at", address)?;
    let protection = Protection::of_gateway(secret.is_some(), without_tls);
    let listener = TcpListener::bind(address).map_err(|cause| Error::Listen { address: address.into(), cause })?;
    listener.local_addr().and_then(|bound| protection.check(bound)).context("serve HTTP at", address)?;
    Ok(listener)
}

pub struct Gateway {
    listener: TcpListener,
    process: Process,
    restarts: Restarts,
}

/// The command of a gateway.
#[derive(Clone)]
pub struct Launch {
    pub executable: PathBuf,
    /// The value of `--threads`, if the executable has that flag.
    pub threads: Option<u32>,
    /// Whether it may serve beyond loopback without a secret.
    pub without_tls: bool,
}

struct Process {
    launch: Launch,
    child: ChildProcess,
    /// Its standard input. It exits when this closes.
    _input: UnixStream,
}

impl Gateway {
    /// Starts the gateway, and waits until it serves. Also returns its URL.
    pub fn start(address: &str, launch: &Launch, group: &mut ProcessGroup<'_>) -> Result<(Gateway, String)> {
        let listener = bind(address, launch.without_tls)?;
        // Callers wait in the backlog during a restart. The system caps its length, and the default of 128 also works.
        let _ = rustix::net::listen(&listener, i32::MAX);
        let (process, url) = Process::start(&listener, launch, group)?;
        Ok((Gateway { listener, process, restarts: Restarts::after_serving() }, url))
    }

    /// Restarts the gateway if it has exited, as it does when the processes are unreachable for long.
    pub(crate) fn restart_if_crashed(&mut self, context: &Context) -> Result<()> {
        match self.restarts.next(&mut self.process.child, &*context.on_progress) {
            Next::Wait => {}
            Next::GiveUp => self.process.child.check_running()?,
            Next::Restart => match Process::spawn(&self.listener, &self.process.launch, &context.dir, true) {
                Ok(process) => {
                    self.process = process;
                    self.restarts.started();
                }
                Err(error) => self.restarts.failed_to_start(&error, &*context.on_progress),
            },
        }
        Ok(())
    }

    /// Stops the gateway once it has answered its pending requests. The socket stays open.
    pub fn stop(&mut self) {
        self.process.child.stop(STOP_TIMEOUT);
    }

    /// Starts a `new` gateway, or the current one again, and stops the previous gateway once that serves.
    pub fn replace(&mut self, new: Option<&Launch>, group: &mut ProcessGroup<'_>) -> Result<()> {
        let (process, _) = Process::start(&self.listener, new.unwrap_or(&self.process.launch), group)?;
        // The previous gateway may be waiting for a process that has just crashed.
        self.process.child.stop_while(HANDOVER_TIMEOUT, || group.restart_crashed().is_ok());
        self.process = process;
        Ok(())
    }
}

impl Process {
    /// Starts a gateway, and returns the URL that it prints once it has connected to the `group`.
    fn start(listener: &TcpListener, launch: &Launch, group: &mut ProcessGroup<'_>) -> Result<(Process, String)> {
        loop {
            let mut process = Process::spawn(listener, launch, &group.context.dir, false)?;
            let stdout = process.child.child.stdout.take();
            let first_line = std::thread::spawn(|| BufReader::new(stdout?).lines().next()?.ok());
            while !first_line.is_finished() {
                group.restart_crashed()?;
                std::thread::sleep(FAST_POLL);
            }
            if let Ok(Some(url)) = first_line.join() {
                return Ok((process, url.trim().into()));
            }
            if !was_killed(process.child.child.wait().context("wait for", &launch.executable)?) {
                process.child.check_running()?;
            }
        }
    }

    fn spawn(listener: &TcpListener, launch: &Launch, dir: &RunDirectory, is_restart: bool) -> Result<Process> {
        let Launch { executable, threads, without_tls } = launch;
        let name = executable.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let (suffix, output) = if is_restart { ("/again", Stdio::null()) } else { ("", Stdio::piped()) };
        let mut command = child::command(executable, None);
        command.args(["--listen", "-"]).arg("--membership").arg(dir.addresses());
        command.arg("--scratch").arg(dir.path()).stdout(output);
        command.args(threads.iter().flat_map(|threads| ["--threads".into(), threads.to_string()]));
        command.args(without_tls.then_some(WITHOUT_TLS));
        let spawned = UnixStream::pair().and_then(|(input, theirs)| {
            send_socket(listener, &input)?;
            let (log, theirs) = (dir.log(&format!("{name}{suffix}")), OwnedFd::from(theirs).into());
            let child = ChildProcess::spawn_with_input(name.clone(), command, log, theirs)?;
            Ok(Process { launch: launch.clone(), child, _input: input })
        });
        spawned.context("start", &name)
    }
}

/// Passes a duplicate of the listening socket to the other end of `to`.
fn send_socket(listener: &TcpListener, to: &UnixStream) -> io::Result<()> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut control = SendAncillaryBuffer::new(&mut space);
    let sockets = [listener.as_fd()];
    control.push(SendAncillaryMessage::ScmRights(&sockets));
    // A control message needs at least one byte of data.
    sendmsg(to, &[IoSlice::new(&[0])], &mut control, SendFlags::empty())?;
    Ok(())
}
