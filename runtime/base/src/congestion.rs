//! Selects the TCP congestion control of this process's sockets, so that a benchmark need not change the default of the host.
//!
//! The algorithm is set before a connection exists, because a connection that has begun with BBR keeps its pacing.

use std::io;
use std::net::SocketAddr;
use std::os::fd::AsFd;
use tokio::net::{TcpSocket, TcpStream};

/// The environment variable that names the algorithm. Without it, sockets have the default of the host.
pub const VARIABLE: &str = "SUKI_TCP_CONGESTION";

/// Connects with the algorithm that [`VARIABLE`] names.
///
/// # Errors
/// Fails if the algorithm is not permitted, or if the connection fails.
pub async fn connect(address: SocketAddr) -> io::Result<TcpStream> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
    configure(&socket)?;
    socket.connect(address).await
}

/// Sets the algorithm that [`VARIABLE`] names. The connections of a listener inherit it.
///
/// # Errors
/// Fails if the algorithm is not permitted.
pub fn configure(socket: impl AsFd) -> io::Result<()> {
    let Some(name) = std::env::var(VARIABLE).ok().filter(|name| !name.is_empty()) else { return Ok(()) };
    set(socket, &name).map_err(|error| {
        io::Error::new(error.kind(), format!("cannot use the congestion control `{name}` from {VARIABLE}: {error}"))
    })
}

/// Sets the algorithm of one socket.
///
/// # Errors
/// Fails if the algorithm is unknown or not permitted, and on other systems than Linux.
#[cfg_attr(not(target_os = "linux"), allow(unused_variables, reason = "only Linux has the option"))]
pub fn set(socket: impl AsFd, name: &str) -> io::Result<()> {
    #[cfg(target_os = "linux")]
    return Ok(rustix::net::sockopt::set_tcp_congestion(socket, name)?);
    #[cfg(not(target_os = "linux"))]
    Err(io::ErrorKind::Unsupported.into())
}
