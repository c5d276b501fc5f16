//! Releases: how a client lets a protocol free the answers that it retains for retries.
//!
//! Each request carries `acked`, below which its client needs no answer. That frees all answers but the last ones. A *release* frees
//! those too: it is a copy of an earlier request whose `acked` is above its own number. Clients send one after a long reply and when
//! they close, but only to protocols that have called [`expect`]. Releases may be lost, so sessions must also expire.

use crate::ClientId;
use crate::notice::{self, Kind, Notice};

/// The `acked` of a client that has closed, and of whose requests no copy can arrive any more. Its sessions can be deleted.
pub const CLOSED: u64 = u64::MAX;

/// Notifies `client` that its request number `seq` has opened a session, to which it should send releases. Call it before the answer to
/// that request is sent.
///
/// The protocol must never apply a request whose number is below its `acked`.
pub fn expect(client: ClientId, seq: u64) {
    notice::post(Notice { kind: Kind::Retained, client, seq });
}

/// Notifies `client` that the answer to its request number `seq` is not retained, so that the answers to its attempts may differ.
///
/// That is correct for a read. Call it before the answer to a retry is sent, or else the checks of a workload report a wrong reply.
pub fn not_retained(client: ClientId, seq: u64) {
    notice::post(Notice { kind: Kind::NotRetained, client, seq });
}
