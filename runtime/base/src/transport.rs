//! TCP, with and without TLS, and Unix sockets with a common interface.

#[cfg_attr(not(feature = "tls"), path = "transport/unencrypted.rs")]
pub mod encrypted;
#[cfg(any(test, feature = "simulation"))]
pub mod memory;
#[cfg(feature = "simulation")]
pub mod network;
mod silence;

pub use silence::Watched;

use crate::congestion;
use crate::exposure::{Protection, is_loopback};
use crate::limits::{CLIENTS_MAX, CONNECT_MS_MAX, SPARE_DESCRIPTORS};
use rustix::net::sockopt;
use rustix::process::{Resource, getrlimit, setrlimit};
use silence::End;
use std::fmt;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::str::FromStr;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::{AsyncRead, ReadBuf};
use tokio::net::{TcpListener, TcpSocket, TcpStream, UnixListener, UnixStream, lookup_host, tcp, unix};
use tokio::time::timeout;

/// Where a process listens.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Address {
    /// `host:port`; to listen on all interfaces, `*:port`.
    Tcp(String),
    /// `unix:PATH`.
    Unix(PathBuf),
}

/// A text that is no address.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid address `{0}`: expected host:port or unix:PATH")]
pub struct AddressError(String);

impl FromStr for Address {
    type Err = AddressError;

    fn from_str(text: &str) -> Result<Self, AddressError> {
        if let Some(path) = text.strip_prefix("unix:").filter(|path| !path.is_empty()) {
            return Ok(Address::Unix(path.into()));
        }
        let port = text.rsplit_once(':').filter(|(host, _)| !host.is_empty()).map(|(_, port)| port.parse::<u16>());
        if let Some(Ok(_)) = port { Ok(Address::Tcp(text.into())) } else { Err(AddressError(text.into())) }
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Address::Tcp(address) => f.write_str(address),
            Address::Unix(path) => write!(f, "unix:{}", path.display()),
        }
    }
}

/// Allows this process as many descriptors as the system lets it have: each client needs one. The usual limit of 1,024 is
/// for programs that cannot do with more.
pub fn raise_descriptors() {
    let mut limit = getrlimit(Resource::Nofile);
    limit.current = limit.maximum;
    // Where that is refused, fewer clients can connect.
    let _ = setrlimit(Resource::Nofile, limit);
}

/// How many clients can be connected at a time, so that enough descriptors are left for `peers` and everything else.
pub fn clients_max(peers: usize) -> usize {
    let allowed =
        getrlimit(Resource::Nofile).current.map_or(usize::MAX, |most| usize::try_from(most).unwrap_or(usize::MAX));
    allowed.saturating_sub(peers + SPARE_DESCRIPTORS).clamp(1, CLIENTS_MAX)
}

impl Address {
    /// Whether other machines reach it.
    pub fn is_public(&self) -> bool {
        match self {
            Address::Tcp(address) => !address.parse::<SocketAddr>().is_ok_and(|address| is_loopback(address.ip())),
            Address::Unix(_) => false,
        }
    }
}

/// A listening socket.
#[derive(Debug)]
pub enum Listener {
    /// A TCP socket.
    Tcp(TcpListener),
    /// A Unix domain socket.
    Unix(UnixListener),
    /// A socket of a simulated network.
    #[cfg(feature = "simulation")]
    Memory(network::Listener),
}

/// The reading half of a connection.
#[derive(Debug)]
pub enum Reading {
    /// Of a TCP connection.
    Tcp(tcp::OwnedReadHalf),
    /// Of a Unix socket.
    Unix(unix::OwnedReadHalf),
    /// Of an encrypted TCP connection.
    Tls(encrypted::Reading),
    /// Of a simulated connection.
    #[cfg(any(test, feature = "simulation"))]
    Memory(memory::Pipe),
}

/// The writing half of a connection.
#[derive(Debug)]
pub enum Writing {
    /// Of a TCP connection.
    Tcp(tcp::OwnedWriteHalf),
    /// Of a Unix socket.
    Unix(unix::OwnedWriteHalf),
    /// Of an encrypted TCP connection.
    Tls(encrypted::Writing),
    /// Of a simulated connection.
    #[cfg(any(test, feature = "simulation"))]
    Memory(memory::Pipe),
}

impl Listener {
    /// Binds an address. A socket file without a listener is replaced.
    pub async fn bind(address: &Address) -> io::Result<Listener> {
        on_simulated_machine!(machine => return network::Listener::bind(machine, address).map(Listener::Memory));
        match address {
            Address::Tcp(address) => bind_tcp(address).await.map(Listener::Tcp),
            Address::Unix(path) => match UnixListener::bind(path) {
                Err(error) if error.kind() == io::ErrorKind::AddrInUse && has_no_listener(path).await => {
                    std::fs::remove_file(path)?;
                    UnixListener::bind(path).map(Listener::Unix)
                }
                bound => bound.map(Listener::Unix),
            },
        }
    }

    /// Fails unless its `protection` suffices for the address that it is bound to.
    pub fn check(&self, protection: Protection) -> io::Result<()> {
        match self {
            Listener::Tcp(listener) => protection.check(listener.local_addr()?),
            Listener::Unix(_) => Ok(()),
            #[cfg(feature = "simulation")]
            Listener::Memory(_) => Ok(()),
        }
    }

    /// The actual address, with the port that the system has chosen for port 0.
    pub fn address(&self, asked: &Address) -> io::Result<Address> {
        match self {
            Listener::Tcp(listener) => Ok(Address::Tcp(listener.local_addr()?.to_string())),
            Listener::Unix(_) => Ok(asked.clone()),
            #[cfg(feature = "simulation")]
            Listener::Memory(_) => Ok(asked.clone()),
        }
    }

    /// The next connection.
    pub async fn accept(&self) -> io::Result<(Reading, Writing)> {
        match self {
            Listener::Tcp(listener) => split_tcp(listener.accept().await?.0, End::Accepting),
            Listener::Unix(listener) => Ok(split_unix(listener.accept().await?.0)),
            #[cfg(feature = "simulation")]
            Listener::Memory(listener) => Ok(listener.accept().await),
        }
    }
}

/// Binds `host:port`, or `*:port`: all interfaces, of both versions of IP where there are two.
///
/// # Errors
/// What the system says.
pub async fn bind_tcp(address: &str) -> io::Result<TcpListener> {
    let listener = match address.strip_prefix("*:") {
        None => TcpListener::bind(address).await,
        Some(port) => match bind_dual_stack(port) {
            Err(error) if error.kind() != io::ErrorKind::AddrInUse => {
                TcpListener::bind(format!("0.0.0.0:{port}")).await
            }
            bound => bound,
        },
    }?;
    congestion::configure(&listener)?;
    // The default backlog of 128 drops the rest of a burst, whose callers then wait for seconds. The system caps this value.
    rustix::net::listen(&listener, i32::MAX)?;
    Ok(listener)
}

/// Binds a port for IPv6 and IPv4, even if the system restricts such sockets to IPv6 by default.
fn bind_dual_stack(port: &str) -> io::Result<TcpListener> {
    let socket = TcpSocket::new_v6()?;
    sockopt::set_ipv6_v6only(&socket, false)?;
    socket.set_reuseaddr(true)?;
    socket.bind(format!("[::]:{port}").parse().map_err(io::Error::other)?)?;
    socket.listen(128)
}

/// Whether a socket file was left by a process that has ended. One that does not answer may be paused.
async fn has_no_listener(path: &Path) -> bool {
    UnixStream::connect(path).await.is_err_and(|error| error.kind() == io::ErrorKind::ConnectionRefused)
}

/// Connects.
///
/// # Errors
/// What the system says.
pub async fn connect(address: &Address) -> io::Result<(Reading, Writing)> {
    #[cfg(feature = "simulation")]
    if let Some(attempt) = network::connect(address) {
        return attempt.await.map_err(io::Error::other)?;
    }
    match address {
        Address::Tcp(address) => split_tcp(connect_tcp(address).await?, End::Connecting),
        Address::Unix(path) => Ok(split_unix(UnixStream::connect(path).await?)),
    }
}

/// Connects to `host:port`. A host that is silent is soon given up: the system would ask it again in ever longer pauses, and
/// its name may lead elsewhere by then.
async fn connect_tcp(address: &str) -> io::Result<TcpStream> {
    let mut last = io::Error::new(io::ErrorKind::NotFound, "its host name does not resolve");
    for address in lookup_host(address).await? {
        match timeout(Duration::from_millis(CONNECT_MS_MAX), congestion::connect(address)).await {
            Ok(Ok(stream)) => return Ok(stream),
            Ok(Err(error)) => last = error,
            Err(late) => last = late.into(),
        }
    }
    Err(last)
}

fn split_tcp(stream: TcpStream, end: End) -> io::Result<(Reading, Writing)> {
    stream.set_nodelay(true)?;
    silence::keep_alive(&stream, end)?;
    let (reading, writing) = stream.into_split();
    Ok((Reading::Tcp(reading), Writing::Tcp(writing)))
}

fn split_unix(stream: UnixStream) -> (Reading, Writing) {
    let (reading, writing) = stream.into_split();
    (Reading::Unix(reading), Writing::Unix(writing))
}

impl Reading {
    /// The machine at the other end. One that speaks the older IP to a socket for both has its older address.
    pub fn peer(&self) -> Option<IpAddr> {
        match self {
            Reading::Tcp(half) => half.peer_addr().ok().map(|address| address.ip().to_canonical()),
            Reading::Unix(_) | Reading::Tls(_) => None,
            #[cfg(any(test, feature = "simulation"))]
            Reading::Memory(_) => None,
        }
    }
}

// `try_read` is not used: after a short read, a poll knows without another system call that no more data is there.
impl AsyncRead for Reading {
    #[inline]
    fn poll_read(self: Pin<&mut Self>, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Reading::Tcp(half) => Pin::new(half).poll_read(context, buffer),
            Reading::Unix(half) => Pin::new(half).poll_read(context, buffer),
            Reading::Tls(half) => half.poll_read(context, buffer),
            #[cfg(any(test, feature = "simulation"))]
            Reading::Memory(pipe) => pipe.poll_read(context, buffer),
        }
    }
}

impl Writing {
    /// Writes what fits, without blocking. After `WouldBlock`, the next call must begin with the same bytes.
    ///
    /// # Errors
    /// `WouldBlock` where nothing fits, else what the system says.
    #[inline]
    pub fn try_write(&self, bytes: &[u8]) -> io::Result<usize> {
        match self {
            Writing::Tcp(half) => half.try_write(bytes),
            Writing::Unix(half) => half.try_write(bytes),
            Writing::Tls(half) => half.try_write(&[io::IoSlice::new(bytes)]),
            #[cfg(any(test, feature = "simulation"))]
            Writing::Memory(pipe) => pipe.try_write(bytes),
        }
    }

    /// Writes what fits of several slices, like [`try_write`](Self::try_write).
    ///
    /// # Errors
    /// Fails like `try_write`.
    pub fn try_write_vectored(&self, slices: &[io::IoSlice<'_>]) -> io::Result<usize> {
        match self {
            Writing::Tcp(half) => half.try_write_vectored(slices),
            Writing::Unix(half) => half.try_write_vectored(slices),
            Writing::Tls(half) => half.try_write(slices),
            #[cfg(any(test, feature = "simulation"))]
            Writing::Memory(pipe) => pipe.try_write(&Vec::from_iter(slices.iter().map(|slice| &**slice)).concat()),
        }
    }

    /// Waits until more may fit.
    ///
    /// # Errors
    /// What the system says.
    pub async fn writable(&self) -> io::Result<()> {
        match self {
            Writing::Tcp(half) => half.writable().await,
            Writing::Unix(half) => half.writable().await,
            Writing::Tls(half) => half.writable().await,
            #[cfg(any(test, feature = "simulation"))]
            Writing::Memory(pipe) => pipe.writable().await,
        }
    }

    /// Writes all of it.
    ///
    /// # Errors
    /// What the system says; `WriteZero` where the other side takes nothing more.
    pub async fn write_all(&self, mut bytes: &[u8]) -> io::Result<()> {
        while !bytes.is_empty() {
            match self.try_write(bytes) {
                Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                Ok(count) => bytes = &bytes[count..],
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => self.writable().await?,
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn descriptors_are_taken_as_far_as_allowed() {
        let limit = getrlimit(Resource::Nofile);
        assert!((1..=CLIENTS_MAX).contains(&clients_max(3)));
        assert_eq!(clients_max(usize::MAX - SPARE_DESCRIPTORS), 1, "somebody is served in any case");
        let lower = limit.maximum.map(|most| most - 1);
        setrlimit(Resource::Nofile, rustix::process::Rlimit { current: lower, ..limit }).expect("lower is allowed");
        raise_descriptors();
        assert_eq!(getrlimit(Resource::Nofile).current, limit.maximum);
    }

    #[test]
    fn a_burst_of_connections_waits_in_the_backlog() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("it can be built");
        let listener = runtime.block_on(bind_tcp("127.0.0.1:0")).expect("there is a free port");
        let at = listener.local_addr().expect("it is bound");
        let limit = std::fs::read_to_string("/proc/sys/net/core/somaxconn").unwrap_or_default();
        let count = limit.trim().parse().unwrap_or(100).min(300);
        let connect = |_| std::net::TcpStream::connect_timeout(&at, Duration::from_secs(5)).ok();
        assert_eq!((0..count).map_while(connect).collect::<Vec<_>>().len(), count);
    }

    #[test]
    fn silent_hosts_are_soon_given_up_and_tried_again() {
        // Nobody accepts, and once its queue is full, the system answers nothing more.
        let host = std::net::TcpListener::bind("127.0.0.1:0").expect("there is a free port");
        rustix::net::listen(&host, 0).expect("it is ours");
        let at = host.local_addr().expect("it is bound");
        let waits = || std::net::TcpStream::connect_timeout(&at, Duration::from_millis(200));
        // The first connection has room, so it needs no timeout that a busy machine could miss.
        let mut queue = vec![std::net::TcpStream::connect(at).expect("the queue has room")];
        queue.extend(std::iter::from_fn(|| waits().ok()));
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("it can be built");
        let address = Address::Tcp(at.to_string());
        // Timers fire in the order of their deadlines, however late this thread wakes.
        let limited = async { timeout(Duration::from_millis(2 * CONNECT_MS_MAX), connect(&address)).await };
        let error = runtime.block_on(limited).expect("it gives up in time").expect_err("no peer answers");
        assert_eq!(error.kind(), io::ErrorKind::TimedOut);
        for _ in queue {
            host.accept().expect("it waits");
        }
        let (reading, _writing) = runtime.block_on(connect(&address)).expect("it answers again");
        let Reading::Tcp(half) = reading else { panic!("{reading:?}") };
        assert!(sockopt::socket_keepalive(half.as_ref()).expect("it is open"), "its loss would not be noticed");
    }
}
