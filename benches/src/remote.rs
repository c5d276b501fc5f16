//! Runs a cluster on other hosts.
//!
//! Each host runs an [`agent`], which starts, samples and ends the processes there. The caller provides the connections to the agents,
//! and has copied the executables to the [`STORE`] of each host. All paths are relative to the working directory of the agents. The
//! clocks of different hosts are never compared.

pub mod agent;
mod drivers;
mod launch;
mod protocol;
mod run;

use crate::Error;
use crate::generated::Generated;
pub use protocol::Description;
use protocol::{Launch, Reply, Request};
pub use run::HostRun;
use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::ops::RangeInclusive;
use std::path::Path;

/// The directory with the executables, and with the files of the current run.
pub const STORE: &str = ".cache/suki-bench";

/// The connection to the agent of one host. Both directions carry lines of text.
pub trait Connection {
    /// Returns the name of the host, for messages.
    fn name(&self) -> &str;

    /// Sends a line.
    ///
    /// # Errors
    /// Fails if the connection is lost.
    fn send(&self, line: &str) -> Result<(), Error>;

    /// Waits for the next line.
    ///
    /// # Errors
    /// Fails if the connection is lost or silent, or if the command is interrupted.
    fn receive(&self) -> Result<String, Error>;
}

/// A host with its agent.
pub struct Host<C> {
    /// The connection to the agent.
    pub connection: C,
    /// The address for the traffic of the cluster.
    pub address: IpAddr,
    /// The number of its cores.
    pub cores: usize,
}

/// The hosts of a measurement.
pub struct Hosts<C> {
    /// The hosts for the machines of a program.
    pub servers: Vec<Host<C>>,
    /// The hosts for the load drivers.
    pub clients: Vec<Host<C>>,
    /// The port of the first process of each server. The others have the following ports.
    pub port: u16,
}

/// One side of a comparison, whose executables the hosts have.
#[derive(Clone)]
pub struct Installed {
    /// The local workspace.
    pub generated: Generated,
    /// The name in the [`STORE`] of each file that its processes need.
    pub files: BTreeMap<String, String>,
    /// The names of the processes of each machine.
    pub machines: Vec<Vec<String>>,
}

/// Asks an agent about its host.
///
/// # Errors
/// Fails if the agent does not reply.
pub fn describe(connection: &impl Connection) -> Result<Description, Error> {
    match ask_all([(connection, Request::Describe)])?.pop() {
        Some(Reply::Description(description)) => Ok(description),
        _ => Err(unexpected(connection)),
    }
}

impl<C: Connection> Hosts<C> {
    /// Checks that each server can listen on the `ports`, and that all other hosts reach them there.
    ///
    /// # Errors
    /// Names the first port that is in use or cannot be reached.
    pub fn check_ports(&self, ports: &RangeInclusive<u16>) -> Result<(), Error> {
        let addresses = |host: &Host<C>| Vec::from_iter(ports.clone().map(|port| SocketAddr::new(host.address, port)));
        ask_all(self.servers.iter().map(|it| (&it.connection, Request::Listen(addresses(it)))))?;
        let others =
            |host: &Host<C>| self.servers.iter().filter(|it| it.address != host.address).map(addresses).collect();
        ask_all(self.all().map(|it| (&it.connection, Request::Connect(others(it)))))?;
        self.stop()
    }

    /// Checks that each server can keep its state below `data`.
    ///
    /// # Errors
    /// Names the first directory that cannot be created.
    pub fn check_data(&self, data: &Path) -> Result<(), Error> {
        ask_all(self.servers.iter().map(|it| (&it.connection, Request::Start(Launch::new(Some(data))))))?;
        self.stop()
    }

    /// Returns the logs of the latest run, from the hosts that still reply. That run may have ended with an error.
    #[must_use]
    pub fn read_logs(&self) -> String {
        let read = |connection: &C| {
            connection.send(&serde_json::to_string(&Request::Logs).ok()?).ok()?;
            loop {
                // After an error, the reply to an earlier request may still be unread.
                if let Ok(Reply::Logs(text)) =
                    serde_json::from_str::<Result<Reply, String>>(&connection.receive().ok()?).ok()?
                {
                    return Some(text);
                }
            }
        };
        self.all().filter_map(|host| read(&host.connection)).collect()
    }

    /// Ends the processes of all hosts, and removes their files.
    fn stop(&self) -> Result<(), Error> {
        ask_all(self.all().map(|it| (&it.connection, Request::Stop))).map(drop)
    }

    fn all(&self) -> impl Iterator<Item = &Host<C>> {
        self.servers.iter().chain(&self.clients)
    }
}

/// Sends each request, and then collects the replies, so that the hosts work at the same time.
fn ask_all<'a, C: Connection + 'a>(requests: impl IntoIterator<Item = (&'a C, Request)>) -> Result<Vec<Reply>, Error> {
    let mut asked = Vec::new();
    for (connection, request) in requests {
        connection.send(&serde_json::to_string(&request).map_err(|error| Error::Side(error.to_string()))?)?;
        asked.push(connection);
    }
    let reply = |connection: &C| {
        let reply: Result<Reply, String> =
            serde_json::from_str(&connection.receive()?).map_err(|_| unexpected(connection))?;
        reply.map_err(|why| Error::Side(format!("{}: {why}", connection.name())))
    };
    asked.into_iter().map(reply).collect()
}

fn unexpected(connection: &impl Connection) -> Error {
    Error::Side(format!("{} gave an unexpected reply", connection.name()))
}
