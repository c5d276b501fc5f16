//! Who may connect: mutual TLS between the processes of a program, and with its clients.
//!
//! The URI names of a certificate say whose it is: `suki://PROGRAM/LOCATION/MEMBER/PART` is an instance, and
//! `suki://PROGRAM/client` a client. `suki://PROGRAM/metrics` may only read metrics. A certificate may have several names. Unix
//! sockets need none.
//!
//! Deployments that share a certificate authority are separated by a further name, their scope: see [`scope_name`].

#[cfg(not(feature = "tls"))]
#[path = "tls/absent.rs"]
mod present;
#[cfg(feature = "tls")]
mod present;

pub use crate::transport::encrypted::{Reading, Writing};
pub use present::Tls;

use crate::limits::HELLO_MS_MAX;
use crate::transport::{self, Address};
use crate::wire::hello::{From, Refusal};
use crate::{Place, Plan};
use std::fmt;
use std::io;
use std::path::PathBuf;
use std::time::Duration;
use tokio::time::timeout;

/// The prefix of a [`scope_name`].
const SCOPE: &str = "suki-scope://";
/// The name with which the owner of a scoped certificate also accepts peers without a scope, while their certificates are replaced.
pub const ACCEPT_UNSCOPED: &str = "suki-accept://unscoped";

/// Why certificates cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// A file is missing or cannot be read.
    #[error("{}: {error}: `--tls` needs a readable folder with ca.crt, tls.crt and tls.key", path.display())]
    Io {
        /// Which one.
        path: PathBuf,
        /// What the system says.
        error: io::Error,
    },
    /// A file has something else than it should.
    #[error("{}: {why}", path.display())]
    Content {
        /// Which one.
        path: PathBuf,
        /// What is wrong.
        why: String,
    },
    /// The feature `tls` is off.
    #[error(
        "`--tls`: this program was built without TLS: build it with `--features tls`, or `--features suki/tls` for a Rust program"
    )]
    Absent,
}

/// The name of an instance in its certificate. `name` is that of the process: `LOCATION/MEMBER/PART`.
pub fn instance_name(program: &str, name: &str) -> String {
    format!("suki://{}/{name}", encoded(program))
}

/// The name of a client in its certificate.
pub fn client_name(program: &str) -> String {
    instance_name(program, "client")
}

/// Returns the name in the certificate of a metrics scraper.
pub fn metrics_name(program: &str) -> String {
    instance_name(program, "metrics")
}

/// Returns the name that restricts a certificate to one deployment. Its owner accepts only peers that have the same scope.
pub fn scope_name(namespace: &str, deployment: &str) -> String {
    format!("{SCOPE}{}/{}", encoded(namespace), encoded(deployment))
}

/// A program's name as part of a URI.
fn encoded(name: &str) -> String {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~".contains(&byte);
    name.bytes()
        .map(|byte| if is_plain(byte) { char::from(byte).to_string() } else { format!("%{byte:02X}") })
        .collect()
}

/// Who is at the other end of an accepted connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Guest {
    /// Nobody has to prove anything: this is a Unix socket, or the process has no certificates.
    Anyone,
    /// It has not shown a certificate, though the process has some.
    Stranger,
    /// The names in its certificate, which is valid.
    #[cfg_attr(not(feature = "tls"), allow(dead_code, reason = "only a handshake finds one"))]
    Named(Vec<String>),
    /// The names in its certificate, which is valid but outside the scope of this process.
    #[cfg_attr(not(feature = "tls"), allow(dead_code, reason = "only a handshake finds one"))]
    Foreign(Vec<String>),
}

impl fmt::Display for Guest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Guest::Anyone | Guest::Stranger => f.write_str("without a certificate"),
            Guest::Named(names) if names.is_empty() => f.write_str("with a certificate that has no name"),
            Guest::Named(names) => write!(f, "with the certificate of {}", names.join(" and ")),
            Guest::Foreign(names) => write!(f, "with a certificate of another deployment: {}", names.join(" and ")),
        }
    }
}

impl Guest {
    /// Whether it may introduce itself as `from`.
    ///
    /// # Errors
    /// [`Refusal::Plain`] without a certificate, [`Refusal::Certificate`] with that of somebody else.
    pub fn check(&self, plan: &Plan, from: &From) -> Result<(), Refusal> {
        match self {
            Guest::Anyone => Ok(()),
            Guest::Stranger => Err(Refusal::Plain),
            Guest::Named(names) if names.contains(&introduced(plan, from)) => Ok(()),
            Guest::Named(_) | Guest::Foreign(_) => Err(Refusal::Certificate),
        }
    }

    /// Returns whether it may see the response to an HTTP `request` on the admin port.
    ///
    /// The processes and clients of `program` may read everything, and its scrapers only the metrics.
    pub fn may_read(&self, program: &str, request: &[u8]) -> bool {
        let (prefix, scraper) = (instance_name(program, ""), metrics_name(program));
        let is_scrape = request.starts_with(b"GET /metrics ") || request.starts_with(b"GET /metrics?");
        match self {
            Guest::Anyone => true,
            Guest::Stranger | Guest::Foreign(_) => false,
            Guest::Named(names) => {
                names.iter().any(|name| name.starts_with(&prefix) && (is_scrape || *name != scraper))
            }
        }
    }
}

/// The name that the certificate of `from` has.
pub(crate) fn introduced(plan: &Plan, from: &From) -> String {
    match from {
        From::Peer { place, .. } => instance_name(plan.program, &plan.name(*place)),
        From::Client { .. } | From::Session { .. } | From::Asker(_) => client_name(plan.program),
    }
}

/// Connects to the process `to`, which proves that it is this one.
///
/// # Errors
/// What the system says; [`is_refusal`] where one side does not accept the other.
pub async fn connect(
    tls: Option<&Tls>,
    plan: &Plan,
    to: Place,
    address: &Address,
) -> io::Result<(transport::Reading, transport::Writing)> {
    connect_named(tls, || instance_name(plan.program, &plan.name(to)), address).await
}

/// Connects like [`connect`] to the process whose certificate has this [`instance_name`].
pub(crate) async fn connect_named(
    tls: Option<&Tls>,
    name: impl FnOnce() -> String,
    address: &Address,
) -> io::Result<(transport::Reading, transport::Writing)> {
    match (tls, address, transport::connect(address).await?) {
        (Some(tls), Address::Tcp(address), (transport::Reading::Tcp(reading), transport::Writing::Tcp(writing))) => {
            let name = name();
            let host = address.rsplit_once(':').map_or(address.as_str(), |(host, _)| host);
            let met = timeout(Duration::from_millis(HELLO_MS_MAX), tls.connect(reading, writing, host, name)).await;
            let (reading, writing) = met.map_err(|_| io::Error::from(io::ErrorKind::TimedOut))??;
            Ok((transport::Reading::Tls(reading), transport::Writing::Tls(writing)))
        }
        (_, _, halves) => Ok(halves),
    }
}

/// Whether one side has refused the other, which trying again does not change.
pub fn is_refusal(error: &io::Error) -> bool {
    error.kind() == io::ErrorKind::InvalidData
}

/// Who may connect to a listener.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Door {
    /// Whoever has a certificate.
    Members,
    /// Everybody; [`Guest`] says who has one.
    All,
}

/// Goes on with an accepted connection. Whoever does not speak TLS is told so in its own protocol, by the caller.
///
/// # Errors
/// What the system says; [`is_refusal`] where one side does not accept the other.
pub async fn accept(
    tls: Option<&Tls>,
    door: Door,
    (reading, writing): (transport::Reading, transport::Writing),
) -> io::Result<(transport::Reading, transport::Writing, Guest)> {
    /// The first byte of every TLS connection.
    const HANDSHAKE: u8 = 22;
    match (tls, reading, writing) {
        (Some(tls), transport::Reading::Tcp(mut reading), transport::Writing::Tcp(writing)) => {
            let mut first = [0];
            if reading.peek(&mut first).await? == 1 && first[0] != HANDSHAKE {
                return Ok((transport::Reading::Tcp(reading), transport::Writing::Tcp(writing), Guest::Stranger));
            }
            let (reading, writing, guest) = tls.accept(reading, writing, door).await?;
            Ok((transport::Reading::Tls(reading), transport::Writing::Tls(writing), guest))
        }
        (_, reading, writing) => Ok((reading, writing, Guest::Anyone)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_uris_whatever_the_program_is_called() {
        assert_eq!(instance_name("two_pc", "leader/0/1"), "suki://two_pc/leader/0/1");
        assert_eq!(client_name("ein/Früh stück"), "suki://ein%2FFr%C3%BCh%20st%C3%BCck/client");
    }

    #[test]
    fn a_scraper_reads_only_the_metrics() {
        let paths = ["/metrics", "/metrics?x=1", "/metricsx", "/counters", "/stage", "/health"];
        let readable = |guest: Guest| {
            paths
                .into_iter()
                .filter(|path| guest.may_read("kvs", format!("GET {path} HTTP/1.1").as_bytes()))
                .collect::<Vec<_>>()
        };
        assert_eq!(readable(Guest::Named(vec![metrics_name("kvs"), scope_name("a", "kvs")])), paths[..2]);
        assert_eq!(readable(Guest::Named(vec![client_name("kvs")])), paths);
        assert!(readable(Guest::Named(vec![metrics_name("other")])).is_empty());
        assert!(readable(Guest::Foreign(vec![metrics_name("kvs")])).is_empty());
    }
}
