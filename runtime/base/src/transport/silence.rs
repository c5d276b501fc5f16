//! Detection of silent TCP connections: those whose packets the other host does not acknowledge.
//!
//! TCP doubles the pause between retransmissions, so a connection would stay unusable after an outage for as long again as the outage
//! lasted. The end that retransmits therefore resets it, and a new one is opened. The other end learns of the reset from its next packet.
//!
//! A receiver that is slow, frozen or applying backpressure must keep its connection. Neither a lack of messages nor `TCP_USER_TIMEOUT`,
//! which also ends a connection whose window stays full, tells it from an outage. The host of such a receiver still acknowledges
//! every packet, so this module reads the kernel's counts of unanswered ones.

#[cfg(target_os = "linux")]
mod sock_diag;

use super::{Reading, Writing};
use crate::limits::KEEP_ALIVE_S;
use rustix::net::sockopt;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::{AsyncRead, ReadBuf};
use tokio::net::TcpStream;
use tokio::time::{Instant, Interval, MissedTickBehavior, interval_at};

/// The time without a packet from the other host, after which a connection may be silent.
const SILENCE_MAX: Duration = Duration::from_secs(5);
/// The pause between retransmissions from which on a new connection recovers sooner.
const BACKOFF_MAX: Duration = Duration::from_secs(3);
/// The interval of the keep-alive probes of an idle connecting end, and of the checks of a [`Watched`] connection.
const PROBE_INTERVAL: Duration = Duration::from_secs(2);

/// The role of a socket in opening its connection.
#[derive(Clone, Copy)]
pub(super) enum End {
    Connecting,
    Accepting,
}

/// Enables keep-alive probes, which end an idle connection after a minute of silence, and keep networks from forgetting it.
///
/// The connecting end probes often, because it has to reconnect soon if the other end has reset the connection during an outage.
pub(super) fn keep_alive(socket: &TcpStream, end: End) -> io::Result<()> {
    let (idle_s, interval_s) = match end {
        End::Connecting => (PROBE_INTERVAL.as_secs(), PROBE_INTERVAL.as_secs()),
        End::Accepting => (KEEP_ALIVE_S, KEEP_ALIVE_S / 3),
    };
    sockopt::set_socket_keepalive(socket, true)?;
    sockopt::set_tcp_keepidle(socket, Duration::from_secs(idle_s))?;
    sockopt::set_tcp_keepintvl(socket, Duration::from_secs(interval_s))?;
    sockopt::set_tcp_keepcnt(socket, ((2 * KEEP_ALIVE_S - idle_s) / interval_s) as u32)?;
    Ok(())
}

/// The kernel's record of the packets that the other host has not answered.
#[derive(Clone, Copy, Debug, Default)]
struct Unanswered {
    /// The time since its last acknowledgement or data.
    quiet: Duration,
    /// The retransmissions since the last acknowledgement of new data.
    retransmissions: u8,
    /// The pause before the next retransmission.
    backoff: Duration,
    /// The probes for unsent data since the last acknowledgement. Keep-alive probes do not count, because they do not back off.
    window_probes: u8,
}

impl Unanswered {
    /// A single unanswered packet does not count, because its answer may be in flight.
    fn is_silence(self) -> bool {
        let retransmits = self.retransmissions > 1 && self.backoff >= BACKOFF_MAX;
        self.quiet >= SILENCE_MAX && (retransmits || self.window_probes > 1)
    }
}

/// Returns whether a connection is silent. If so, closing it resets it, and discards its unacknowledged data.
fn abandon_if_silent(socket: &TcpStream) -> io::Result<bool> {
    #[cfg(target_os = "linux")]
    let unanswered = sock_diag::unanswered(socket);
    #[cfg(not(target_os = "linux"))]
    let unanswered = io::Result::Ok(Unanswered::default());
    match unanswered {
        Ok(unanswered) if unanswered.is_silence() => {
            sockopt::set_socket_linger(socket, Some(Duration::ZERO))?;
            Ok(true)
        }
        // The kernel has no record of a connection that has ended, which its reader notices.
        Err(error) if socket.peer_addr().is_ok() => Err(error),
        Ok(_) | Err(_) => Ok(false),
    }
}

impl Writing {
    /// Returns whether the connection is silent. The caller must then drop both halves, which resets it.
    ///
    /// # Errors
    /// Fails if the kernel does not report the state of the connection, as in some sandboxes.
    pub fn abandon_if_silent(&self) -> io::Result<bool> {
        match self {
            Writing::Tcp(half) => abandon_if_silent(half.as_ref()),
            Writing::Tls(half) => abandon_if_silent(half.socket()),
            Writing::Unix(_) => Ok(false),
            #[cfg(any(test, feature = "simulation"))]
            Writing::Memory(_) => Ok(false),
        }
    }
}

impl Reading {
    fn socket(&self) -> Option<&TcpStream> {
        match self {
            Reading::Tcp(half) => Some(half.as_ref()),
            Reading::Tls(half) => Some(half.socket()),
            Reading::Unix(_) => None,
            #[cfg(any(test, feature = "simulation"))]
            Reading::Memory(_) => None,
        }
    }
}

/// A reading half whose reads fail with `TimedOut` if the connection is silent. The caller must then drop both halves.
pub struct Watched<'a> {
    reading: &'a mut Reading,
    /// The times of the checks. Only TCP needs them.
    checks: Option<Interval>,
    /// Whether a read has succeeded since the last check, which makes the next one unnecessary.
    has_read: bool,
}

impl<'a> Watched<'a> {
    /// Starts to watch the connection of `reading`.
    pub fn new(reading: &'a mut Reading) -> Self {
        let checks = reading.socket().map(|_| {
            let mut checks = interval_at(Instant::now() + PROBE_INTERVAL, PROBE_INTERVAL);
            checks.set_missed_tick_behavior(MissedTickBehavior::Delay);
            checks
        });
        Self { reading, checks, has_read: false }
    }
}

impl AsyncRead for Watched<'_> {
    fn poll_read(self: Pin<&mut Self>, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let Self { reading, checks, has_read } = self.get_mut();
        if let Poll::Ready(read) = Pin::new(&mut **reading).poll_read(context, buffer) {
            *has_read = true;
            return Poll::Ready(read);
        }
        let Some((checks, socket)) = checks.as_mut().zip(reading.socket()) else { return Poll::Pending };
        while checks.poll_tick(context).is_ready() {
            // If the check fails, the connection is left to the timeouts of TCP.
            if !std::mem::take(has_read) && abandon_if_silent(socket).unwrap_or(false) {
                return Poll::Ready(Err(io::Error::new(io::ErrorKind::TimedOut, "its host does not answer")));
            }
        }
        Poll::Pending
    }
}
