//! Emulates the delays between regions on loopback, without privileges.
//!
//! Each region gets its own list of addresses. In it, a process of another region has the address of a relay, which holds each byte for
//! the delay of that link, and counts it. A relay has threads instead of timers, because those of an event loop are late by up to a millisecond.

use crate::Error;
use crate::ports::free_addresses;
use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, mpsc};
use std::time::{Duration, Instant};

/// The time in which the delays of a run grow to their full length. Its warm-up must be longer.
pub const RAMP: Duration = Duration::from_secs(2);
/// The most bytes that a relay reads at a time.
const READ_BYTES: usize = 64 << 10;
/// The number of reads that a relay holds before it lets its sender wait.
const HELD_READS_MAX: usize = 4_096;

/// The regions of the members and the clients of one run, by number.
#[derive(Clone, Debug)]
pub struct Geography {
    /// The region of each member, by the name of its location.
    pub members: BTreeMap<String, Vec<usize>>,
    /// The region of the clients and their gateways.
    pub clients: usize,
    /// By the regions of sender and receiver: the delay that is added to loopback.
    pub distances_us: Vec<Vec<u64>>,
}

/// The relays of one run. They stop accepting connections when this is dropped.
#[derive(Debug)]
pub struct Relays {
    addresses: Vec<SocketAddr>,
    shared: Arc<Shared>,
}

#[derive(Debug)]
struct Shared {
    began: Instant,
    ramp: Duration,
    bytes: AtomicU64,
    has_ended: AtomicBool,
}

impl Shared {
    /// Returns the time at which bytes that enter a link with this `delay` now are due.
    fn due(&self, delay: Duration) -> Instant {
        let elapsed = self.began.elapsed();
        self.began
            + elapsed
            + if elapsed < self.ramp { delay.mul_f64(elapsed.div_duration_f64(self.ramp)) } else { delay }
    }
}

impl Relays {
    /// Creates an empty set of relays, whose delays grow to their full length during `ramp`.
    ///
    /// With short timeouts, the order in which distant processes connect would otherwise decide the first election.
    #[must_use]
    pub fn new(ramp: Duration) -> Self {
        let shared =
            Shared { began: Instant::now(), ramp, bytes: AtomicU64::new(0), has_ended: AtomicBool::new(false) };
        Relays { addresses: Vec::new(), shared: shared.into() }
    }

    /// Starts a relay to `process`, and returns its address. `delays` are those towards the process and back.
    ///
    /// # Errors
    /// Fails if it cannot listen on loopback.
    pub fn add(&mut self, process: SocketAddr, delays: [Duration; 2]) -> Result<SocketAddr, Error> {
        let address = free_addresses(1)[0];
        let listener = TcpListener::bind(address).map_err(Error::file(address.to_string()))?;
        self.addresses.push(address);
        let shared = self.shared.clone();
        std::thread::spawn(move || {
            for caller in listener.incoming().take_while(|_| !shared.has_ended.load(Ordering::Relaxed)) {
                // A process that does not listen yet ends the connection, and its caller tries again.
                let _ = caller.and_then(|caller| connect(caller, process, delays, &shared));
            }
        });
        Ok(address)
    }

    /// Returns the bytes that have crossed regions so far.
    #[must_use]
    pub fn bytes(&self) -> u64 {
        self.shared.bytes.load(Ordering::Relaxed)
    }
}

impl Drop for Relays {
    fn drop(&mut self) {
        self.shared.has_ended.store(true, Ordering::Relaxed);
        // A last connection wakes each listener.
        self.addresses.iter().for_each(|address| drop(TcpStream::connect(address)));
    }
}

fn connect(
    caller: TcpStream,
    process: SocketAddr,
    [there, back]: [Duration; 2],
    shared: &Arc<Shared>,
) -> io::Result<()> {
    let callee = TcpStream::connect(process)?;
    forward(caller.try_clone()?, callee.try_clone()?, there, shared.clone())?;
    forward(callee, caller, back, shared.clone())
}

/// Copies bytes with a `delay` until either end closes.
fn forward(mut from: TcpStream, mut to: TcpStream, delay: Duration, shared: Arc<Shared>) -> io::Result<()> {
    to.set_nodelay(true)?;
    let (held, due) = mpsc::sync_channel::<(Instant, Vec<u8>)>(HELD_READS_MAX);
    std::thread::Builder::new().spawn(move || {
        let mut buffer = vec![0; READ_BYTES];
        while let Ok(count @ 1..) = from.read(&mut buffer)
            && held.send((shared.due(delay), buffer[..count].to_vec())).is_ok()
        {
            shared.bytes.fetch_add(count as u64, Ordering::Relaxed);
        }
    })?;
    std::thread::Builder::new().spawn(move || {
        let _ = due.into_iter().try_for_each(|(at, bytes)| {
            std::thread::sleep(at.saturating_duration_since(Instant::now()));
            to.write_all(&bytes)
        });
        let _ = to.shutdown(Shutdown::Both);
    })?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_relay_delays_and_counts_both_directions() {
        let process = TcpListener::bind("127.0.0.1:0").unwrap();
        let mut relays = Relays::new(Duration::ZERO);
        let address = relays.add(process.local_addr().unwrap(), [30, 10].map(Duration::from_millis)).unwrap();
        let mut caller = TcpStream::connect(address).unwrap();
        let mut callee = process.accept().unwrap().0;
        let began = Instant::now();
        caller.write_all(b"ping").unwrap();
        callee.read_exact(&mut [0; 4]).unwrap();
        assert!(began.elapsed() >= Duration::from_millis(30));
        callee.write_all(b"answer").unwrap();
        drop(callee);
        assert_eq!(io::read_to_string(caller).unwrap(), "answer");
        assert!(began.elapsed() >= Duration::from_millis(40));
        assert_eq!(relays.bytes(), 10);
    }
}
