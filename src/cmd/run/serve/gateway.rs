//! The gateway of a service. Its socket is ours and stays open: while one gateway ends and the next one starts, callers wait.

use crate::cmd::compiled;
use crate::cmd::read::reason;
use crate::cmd::run::child::Started;
use crate::cmd::run::folder::Folder;
use crate::cmd::run::restart::{Next, Restarts, was_killed};
use crate::problem::Problem;
use crate::ui::Ui;
use rustix::net::{SendAncillaryBuffer, SendAncillaryMessage, SendFlags, sendmsg};
use std::io::{self, BufRead, BufReader, IoSlice};
use std::mem::MaybeUninit;
use std::net::TcpListener;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;
use suki_codegen::Manifest;

/// How long it may take to answer what it has.
const STOP_MAX: Duration = Duration::from_secs(4);

/// Time between two looks whether it answers.
const MOMENT: Duration = Duration::from_millis(5);

/// Keeps the processes running that a gateway connects to before it answers.
type Meanwhile<'a> = &'a mut dyn FnMut() -> Result<(), Problem>;

/// What callers know by its address.
pub struct Gateway {
    listener: TcpListener,
    program: PathBuf,
    started: Started,
    /// Its standard input: it ends when this is closed.
    _input: UnixStream,
    restarts: Restarts,
}

/// The name of its program.
pub fn program(manifest: &Manifest) -> String {
    let [_, name] = suki_codegen::client_crates(&manifest.program);
    name
}

impl Gateway {
    /// Starts it, and waits until it answers; with its URL.
    pub fn start(
        address: &str,
        manifest: &Manifest,
        folder: &Folder,
        meanwhile: Meanwhile<'_>,
    ) -> Result<(Gateway, String), Problem> {
        let listener = TcpListener::bind(address).map_err(|error| {
            Problem::could_not_run(format!("could not serve HTTP at {address}: {}", reason(&error)))
        })?;
        // Callers wait in the backlog while the gateway restarts. The system caps its length, and the default of 128 works too.
        let _ = rustix::net::listen(&listener, i32::MAX);
        let program = folder.program(&program(manifest));
        let (started, input, url) = answering(&listener, &program, folder, meanwhile)?;
        let mut restarts = Restarts::default();
        restarts.has_served = true;
        Ok((Gateway { listener, program, started, _input: input, restarts }, url))
    }

    /// Restarts it if it has ended. It fails by itself while the processes are away for long.
    pub fn keep(&mut self, folder: &Folder, ui: &Ui) -> Result<(), Problem> {
        let mut notices = Vec::new();
        match self.restarts.next(&mut self.started, &mut notices) {
            Next::Wait => {}
            Next::GiveUp => return Err(failed(&self.started, "cannot continue")),
            Next::Restart => {
                // After an error there is another attempt.
                if let Ok(started) = spawned(&self.listener, &self.program, folder, "/again", Stdio::null()) {
                    (self.started, self._input) = started;
                    self.restarts.started();
                }
            }
        }
        notices.iter().for_each(|notice| ui.warning(&notice.message, notice.help));
        Ok(())
    }

    /// Lets it answer what it has.
    pub fn end(&mut self) {
        self.started.end(STOP_MAX);
    }

    /// Starts it again after its end, and waits until it answers.
    pub fn start_again(&mut self, folder: &Folder, meanwhile: Meanwhile<'_>) -> Result<(), Problem> {
        (self.started, self._input, _) = answering(&self.listener, &self.program, folder, meanwhile)?;
        Ok(())
    }

    /// Starts the one of another program. This one ends when that answers.
    pub fn replace(&mut self, manifest: &Manifest, folder: &Folder, meanwhile: Meanwhile<'_>) -> Result<(), Problem> {
        let program = folder.program(&program(manifest));
        let (started, input, _) = answering(&self.listener, &program, folder, meanwhile)?;
        self.end();
        (self.program, self.started, self._input) = (program, started, input);
        Ok(())
    }
}

fn answering(
    listener: &TcpListener,
    program: &Path,
    folder: &Folder,
    meanwhile: Meanwhile<'_>,
) -> Result<(Started, UnixStream, String), Problem> {
    let (mut started, input) = spawned(listener, program, folder, "", Stdio::piped())?;
    let stdout = started.child.stdout.take();
    // It says where it listens, or ends.
    let said = std::thread::spawn(|| BufReader::new(stdout?).lines().next()?.ok());
    while !said.is_finished() {
        meanwhile()?;
        std::thread::sleep(MOMENT);
    }
    let url = said.join().ok().flatten().unwrap_or_default();
    if url.is_empty() && started.child.wait().is_ok_and(was_killed) {
        return answering(listener, program, folder, meanwhile);
    }
    if url.is_empty() { Err(failed(&started, "did not start")) } else { Ok((started, input, url.trim().to_string())) }
}

fn spawned(
    listener: &TcpListener,
    program: &Path,
    folder: &Folder,
    again: &str,
    output: Stdio,
) -> Result<(Started, UnixStream), Problem> {
    let name = program.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let mut command = compiled::gateway(program);
    command.args(["--listen", "-"]).arg("--membership").arg(folder.addresses());
    command.arg("--scratch").arg(folder.path()).stdout(output);
    let start = || {
        let (input, its) = UnixStream::pair()?;
        hand(listener, &input)?;
        let log = folder.log(&format!("{name}{again}"));
        Ok((Started::with_input(name.clone(), command, log, OwnedFd::from(its).into())?, input))
    };
    start().map_err(|error: io::Error| Problem::could_not_run(format!("could not start {name}: {}", reason(&error))))
}

/// Gives a copy of a socket to whoever reads from the other end of `to`.
fn hand(listener: &TcpListener, to: &UnixStream) -> io::Result<()> {
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut control = SendAncillaryBuffer::new(&mut space);
    let sockets = [listener.as_fd()];
    control.push(SendAncillaryMessage::ScmRights(&sockets));
    // Something has to be sent with it.
    sendmsg(to, &[IoSlice::new(&[0])], &mut control, SendFlags::empty())?;
    Ok(())
}

fn failed(gateway: &Started, how: &str) -> Problem {
    Problem::could_not_run(format!("{} {how}", gateway.name)).notes(gateway.last_words())
}
