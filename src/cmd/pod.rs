//! What `suki-opt deploy` and `status` run in pods.

use super::deploy::states::{pack_all, unpack};
use super::read::reason;
use super::run::signals::Asked;
use super::upgrade::exchange;
use crate::problem::Problem;
use crate::ui::Ui;
use rustix::process::{Pid, Signal, kill_process};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::time::Duration;
use suki_codegen::deploy::{ADMIN_PORT, DATA, GATEWAY_PORT};

const BEAT: Duration = Duration::from_millis(100);
/// How long a process may take to answer.
const PATIENCE: Duration = Duration::from_secs(5);
/// How long requests may be under way: longer than a gateway waits for an answer.
const REST_MAX: Duration = Duration::from_secs(15);

/// Transfer the state in a pod's volume, or report on its process; `deploy` and `status` run this inside pods
#[derive(Debug, clap::Args)]
#[command(hide = true)]
pub struct Args {
    /// The operation
    action: Action,

    /// The data directory
    #[arg(default_value = DATA)]
    data: PathBuf,

    /// With `send`: include the executables that wrote the state
    #[arg(long)]
    programs: bool,
}

/// What is done.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum Action {
    /// Wait for a stop signal
    Wait,
    /// Write the state to standard output
    Send,
    /// Read a new state from standard input, and store it beside the current one
    Receive,
    /// Replace the current state with the received one
    Exchange,
    /// Make the gateway hold new requests, and wait for those in flight
    Hold,
    /// Make the gateway resume
    GoOn,
    /// Print the counters of the process, which remote callers can read only with a certificate
    Counters,
}

/// Does it.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let data = &args.data;
    let problem = |error: std::io::Error| Problem::could_not_run(format!("{}: {}", data.display(), reason(&error)));
    match args.action {
        Action::Wait => {
            let asked = Asked::listen()?;
            while asked.to_stop().is_none() {
                std::thread::sleep(BEAT);
            }
            Ok(())
        }
        Action::Send => {
            // What was interrupted is finished first.
            exchange::finish(data)?;
            pack_all(data, ui.stream(), args.programs).map_err(problem)
        }
        Action::Receive => {
            exchange::forget_next(data)?;
            let mut input = std::io::stdin().lock();
            unpack(&mut input, &exchange::next(data)).map_err(problem)?;
            // Whoever ends before the sender has closed the stream resets the connection.
            std::io::copy(&mut input, &mut std::io::sink()).map(drop).map_err(problem)
        }
        Action::Exchange => exchange_once(data),
        Action::Hold => {
            signal(Signal::USR1)?;
            // It answers when there is nothing under way.
            let answered = get(GATEWAY_PORT, "/.rest", REST_MAX);
            answered.map(drop).map_err(|error| {
                Problem::could_not_run(format!("requests are under way for too long: {}", reason(&error)))
            })
        }
        Action::GoOn => signal(Signal::USR2),
        Action::Counters => {
            let counters = get(ADMIN_PORT, "/counters", PATIENCE).map_err(|error| {
                Problem::could_not_run(format!("the process does not say what it counts: {}", reason(&error)))
            })?;
            ui.write(&format!("{counters}\n"))
        }
    }
}

/// Tells the gateway something. It is the first process of its pod.
fn signal(signal: Signal) -> Result<(), Problem> {
    let told = kill_process(Pid::INIT, signal);
    told.map_err(|error| Problem::could_not_run(format!("the gateway cannot be told: {}", reason(&error.into()))))
}

fn get(port: u16, path: &str, patience: Duration) -> std::io::Result<String> {
    let mut stream = TcpStream::connect(("127.0.0.1", port))?;
    stream.set_read_timeout(Some(patience))?;
    stream.write_all(format!("GET {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n").as_bytes())?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer)?;
    Ok(answer.split_once("\r\n\r\n").map(|(_, body)| body.to_string()).unwrap_or_default())
}

/// May be done again, however far it has come.
fn exchange_once(data: &Path) -> Result<(), Problem> {
    exchange::finish(data)?;
    if exchange::next(data).is_dir() { exchange::exchange(data) } else { Ok(()) }
}
