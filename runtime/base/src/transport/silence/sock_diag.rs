//! Reads the `tcp_info` of a socket through Linux's netlink interface `sock_diag(7)`. The socket option `TCP_INFO` would need unsafe code.

use super::Unanswered;
use rustix::net::{AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType, netlink, recv, send, socket_with};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;
use tokio::net::TcpStream;

const SOCK_DIAG_BY_FAMILY: u16 = 20;
const NLM_F_REQUEST: u16 = 1;
const IPPROTO_TCP: u8 = 6;
/// The attribute that contains a `tcp_info`.
const INET_DIAG_INFO: u16 = 2;
/// The value of `idiag_timer` while a socket has data that it cannot send.
const WINDOW_PROBE_TIMER: u8 = 4;
/// The sizes of `nlmsghdr`, `inet_diag_req_v2` and `inet_diag_msg`.
const HEADER_BYTES: usize = 16;
const REQUEST_BYTES: usize = 56;
const MESSAGE_BYTES: usize = 72;

/// Asks the kernel for the state of a connection. It answers within the call that sends the request, so this never waits.
pub(super) fn unanswered(socket: &TcpStream) -> io::Result<Unanswered> {
    let kernel =
        socket_with(AddressFamily::NETLINK, SocketType::DGRAM, SocketFlags::CLOEXEC, Some(netlink::SOCK_DIAG))?;
    send(&kernel, &request(socket.local_addr()?, socket.peer_addr()?), SendFlags::DONTWAIT)?;
    let mut response = [0; 1024];
    let (length, _) = recv(&kernel, &mut response[..], RecvFlags::DONTWAIT)?;
    parse(&response[..length]).ok_or_else(|| io::Error::other("`sock_diag` does not report the connection"))
}

/// Encodes an `nlmsghdr` and an `inet_diag_req_v2` for one connection.
fn request(local: SocketAddr, peer: SocketAddr) -> Vec<u8> {
    let (domain, interface) = match (local, peer) {
        (SocketAddr::V6(local), SocketAddr::V6(peer)) => (AddressFamily::INET6, local.scope_id().max(peer.scope_id())),
        _ => (AddressFamily::INET, 0),
    };
    let octets = |address: SocketAddr| match address.ip() {
        IpAddr::V4(ip) => (u128::from(ip.to_bits()) << 96).to_be_bytes(),
        IpAddr::V6(ip) => ip.octets(),
    };
    let (no_sequence_or_port, all_states, no_cookie) = ([0; 8], [0xff; 4], [0xff; 8]);
    [
        &((HEADER_BYTES + REQUEST_BYTES) as u32).to_ne_bytes()[..],
        &SOCK_DIAG_BY_FAMILY.to_ne_bytes(),
        &NLM_F_REQUEST.to_ne_bytes(),
        &no_sequence_or_port,
        &[domain.as_raw() as u8, IPPROTO_TCP, 1 << (INET_DIAG_INFO - 1), 0],
        &all_states,
        &local.port().to_be_bytes(),
        &peer.port().to_be_bytes(),
        &octets(local),
        &octets(peer),
        &interface.to_ne_bytes(),
        &no_cookie,
    ]
    .concat()
}

/// Decodes an `nlmsghdr`, an `inet_diag_msg` and its attributes. Returns `None` for an error message.
fn parse(response: &[u8]) -> Option<Unanswered> {
    let short = |bytes: &[u8], at: usize| Some(u16::from_ne_bytes(*bytes.get(at..)?.first_chunk()?));
    if short(response, 4)? != SOCK_DIAG_BY_FAMILY {
        return None;
    }
    let (timer, mut attributes) = (*response.get(HEADER_BYTES + 2)?, response.get(HEADER_BYTES + MESSAGE_BYTES..)?);
    while short(attributes, 2)? != INET_DIAG_INFO {
        attributes = attributes.get(usize::from(short(attributes, 0)?).max(4).next_multiple_of(4)..)?;
    }
    let info = attributes.get(4..)?;
    let word = |at: usize| Some(u64::from(u32::from_ne_bytes(*info.get(at..)?.first_chunk()?)));
    let (retransmits, probes, rto_us) = (*info.get(2)?, *info.get(3)?, word(8)?);
    let (last_data_recv_ms, last_ack_recv_ms) = (word(52)?, word(56)?);
    Some(Unanswered {
        quiet: Duration::from_millis(last_data_recv_ms.min(last_ack_recv_ms)),
        retransmissions: retransmits,
        backoff: Duration::from_micros(rto_us),
        window_probes: if timer == WINDOW_PROBE_TIMER { probes } else { 0 },
    })
}
