//! Retry timeouts while long messages are in flight.
//!
//! A workload's timeout is chosen for short messages. A request that waits behind megabytes is late but not lost, and each retry
//! would add to the traffic that delays it. Long messages therefore extend the timeout by the time that they may need.

/// Shorter messages do not count.
const LONG_BYTES: usize = 16 << 10;
/// The time granted to each byte of a long message: 4 MB per second.
const NS_PER_BYTE: u64 = 250;
/// The longest extension, which bounds the delay of a failover.
const EXTENSION_NS_MAX: u64 = 4_000_000_000;

/// The long messages that a client has sent and received recently.
#[derive(Debug, Default)]
pub(super) struct Transfers {
    /// The time by which all of them should have passed.
    until_ns: u64,
}

impl Transfers {
    /// Counts a request or reply.
    #[inline]
    pub fn count(&mut self, bytes: usize, now_ns: u64) {
        if bytes >= LONG_BYTES {
            self.until_ns = (self.until_ns.max(now_ns) + bytes as u64 * NS_PER_BYTE).min(now_ns + EXTENSION_NS_MAX);
        }
    }

    /// Returns the time to add to retry timeouts now.
    pub fn extension_ns(&self, now_ns: u64) -> u64 {
        if now_ns < self.until_ns { EXTENSION_NS_MAX } else { 0 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_long_messages_extend_timeouts_and_only_for_a_while() {
        let mut transfers = Transfers::default();
        (0..100_000).for_each(|_| transfers.count(1_000, 5));
        assert_eq!(transfers.extension_ns(5), 0);
        transfers.count(4_000_000, 0);
        assert_eq!([999_999_999, 1_000_000_000].map(|now| transfers.extension_ns(now)), [EXTENSION_NS_MAX, 0]);
        transfers.count(1 << 30, 0);
        assert_eq!(transfers.extension_ns(EXTENSION_NS_MAX), 0);
    }
}
