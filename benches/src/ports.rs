//! Free addresses for processes that will be started.
//!
//! A port stays unbound until its process starts, so two measurements could both find it free. Each therefore claims whole blocks of
//! ports, by binding a UDP socket to the first port of the block.

use std::collections::VecDeque;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, UdpSocket};
use std::ops::Range;
use std::sync::{Mutex, PoisonError};

/// Ports below the range of outgoing connections, which could take them before a server does.
const PORTS: Range<u16> = 10_000..32_000;

/// The number of ports in a block.
const BLOCK_PORTS: u16 = 100;

/// The most blocks that stay claimed. The processes of older ones have started long ago.
const CLAIMS_MAX: usize = 4;

/// Returns free addresses of this machine. Each is returned only once, so that processes that start later do not share one.
#[must_use]
pub fn free_addresses(count: usize) -> Vec<SocketAddr> {
    static SOURCE: Mutex<Option<FreeAddresses>> = Mutex::new(None);
    let mut source = SOURCE.lock().unwrap_or_else(PoisonError::into_inner);
    source.get_or_insert_with(|| FreeAddresses::from_block(std::process::id())).take(count).collect()
}

/// An endless sequence of free addresses from claimed blocks.
struct FreeAddresses {
    next_block: u32,
    /// The rest of the latest block.
    ports: Range<u16>,
    claims: VecDeque<UdpSocket>,
}

impl FreeAddresses {
    fn from_block(next_block: u32) -> Self {
        Self { next_block, ports: 0..0, claims: VecDeque::new() }
    }

    /// Moves to the next block, or skips it if another process has claimed it.
    fn advance(&mut self) {
        let block = self.next_block % (PORTS.len() as u32 / u32::from(BLOCK_PORTS));
        let first = PORTS.start + block as u16 * BLOCK_PORTS;
        self.next_block = block + 1;
        match UdpSocket::bind((Ipv4Addr::LOCALHOST, first)) {
            Err(error) if error.kind() == std::io::ErrorKind::AddrInUse => return,
            // A system without UDP still has free ports.
            claim => self.claims.extend(claim),
        }
        if self.claims.len() > CLAIMS_MAX {
            self.claims.pop_front();
        }
        self.ports = first..first + BLOCK_PORTS;
    }
}

impl Iterator for FreeAddresses {
    type Item = SocketAddr;

    fn next(&mut self) -> Option<SocketAddr> {
        loop {
            let mut addresses = self.ports.by_ref().map(|port| SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
            match addresses.find(|address| TcpListener::bind(address).is_ok()) {
                None => self.advance(),
                found => return found,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn two_measurements_that_begin_at_one_block_share_no_port() {
        let (one, other) = (FreeAddresses::from_block(7), FreeAddresses::from_block(7));
        let addresses = BTreeSet::from_iter(one.zip(other).take(150).flat_map(<[_; 2]>::from));
        assert_eq!(addresses.len(), 300);
    }
}
