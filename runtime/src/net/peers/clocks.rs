//! The exchange of clocks in pings, from which the [agreed time](crate::clock) follows.
//!
//! Only the nodes of a service take part. They all have the same executable, so each receiver of such a ping knows it.

use super::{Bond, Peer, State};
use crate::clock::{self, AGREEMENT, Agreement, TOLERANCE_MS};
use crate::environment::wall_clock_ms;
use crate::net::{Context, Peers};
use crate::status::Status;
use crate::wire::frame;

const NO_MAJORITY: &str =
    "no majority of the clocks is within a minute. A node that starts now accepts no calls: correct the clocks";
const IGNORED: &str = "its clock differs from those of the other nodes by more than a second, so it uses their time";

impl Peers {
    /// Queues a ping with these `flags`. The root process of a service adds the time for its helpers, and its own clock for other members.
    pub(super) fn ping(&mut self, cx: &Context, index: usize, flags: &[u8]) {
        let shares_time = AGREEMENT.get() != Agreement::Unneeded && cx.is_root();
        let peer = &mut self.all[index];
        let time = shares_time.then(|| if peer.domain { clock::now_ms() } else { Some(wall_clock_ms()) }).flatten();
        let timed = time.map(|time| [flags, &time.to_le_bytes()].concat());
        peer.queue.outbox.append_control(frame::PING, timed.as_deref().unwrap_or(flags));
    }

    /// Records the time in a ping, if it has one. Returns the flags.
    pub(super) fn take_clock<'a>(&mut self, cx: &mut Context, index: usize, payload: &'a [u8]) -> &'a [u8] {
        let timed = payload.split_last_chunk().filter(|_| AGREEMENT.get() != Agreement::Unneeded);
        let Some((flags, time)) = timed else { return payload };
        self.clocks.entry(index).or_default().add(clock::offset(u64::from_le_bytes(*time)), clock::monotonic_ms());
        if AGREEMENT.get() == Agreement::Pending {
            self.agree_on_time(cx);
        }
        flags
    }

    /// Updates the agreed time. Without a majority, the last one continues.
    pub(super) fn agree_on_time(&mut self, cx: &mut Context) {
        if AGREEMENT.get() == Agreement::Unneeded {
            return;
        }
        let (is_root, own) = (cx.is_root(), clock::offset(wall_clock_ms()));
        let counts = |peer: &Peer| if is_root { peer.bond == Bond::Open && !peer.open.is_vacant } else { peer.domain };
        let heard = self.clocks.iter().filter(|(index, _)| counts(&self.all[**index]));
        let mut offsets: Vec<i64> = heard.filter_map(|(_, clock)| clock.offset()).collect();
        // A node that leads without having heard a peer is the only voter.
        let is_alone = || is_root && (!self.all.iter().any(counts) || Status::here().is_leader == Some(true));
        if offsets.is_empty() && !is_alone() {
            return;
        }
        offsets.extend(is_root.then_some(own));
        let Some(agreed) = clock::median(offsets) else {
            return cx.log.once("clocks_disagree", &[("why", &NO_MAJORITY)]);
        };
        if AGREEMENT.replace(Agreement::Offset(agreed)) == Agreement::Pending {
            self.ping_domain(cx);
        } else if own.abs_diff(agreed) > TOLERANCE_MS {
            cx.log.once("clock_ignored", &[("why", &IGNORED)]);
        }
    }

    /// Passes the time on without waiting for the next maintenance round.
    fn ping_domain(&mut self, cx: &mut Context) {
        for index in 0..self.all.len() {
            if self.all[index].domain && self.all[index].state == State::Connected {
                self.ping(cx, index, &[]);
                self.write(cx, index);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clock::PeerClock;
    use crate::net::tests::{EMPTY, FIRST, unconnected};
    use crate::{Plan, Process};

    const DAY_MS: i64 = 86_400_000;
    static PLAN: Plan = Plan { processes: &[Process { name: "nodes", members: 3, parts: 1 }], ..EMPTY };

    /// Passes pings to a node, each with its sender and the days by which that is ahead. Returns the days by which the agreed time is.
    fn agreed_days(pings: &[(usize, i64)]) -> Option<i64> {
        let mut net = unconnected(&PLAN, FIRST);
        net.peers[1..].iter_mut().for_each(|peer| peer.bond = Bond::Open);
        AGREEMENT.set(Agreement::Pending);
        net.peers.agree_on_time(&mut net.cx);
        for (index, days) in pings {
            let time_ms = wall_clock_ms().saturating_add_signed(days * DAY_MS);
            net.peers.take_clock(&mut net.cx, *index, &time_ms.to_le_bytes());
            net.peers.agree_on_time(&mut net.cx);
        }
        let agreed = clock::now_ms();
        AGREEMENT.set(Agreement::Unneeded);
        Some((agreed?.cast_signed() - wall_clock_ms().cast_signed() + DAY_MS / 2).div_euclid(DAY_MS))
    }

    #[test]
    fn one_wrong_clock_does_not_move_the_time() {
        assert_eq!(agreed_days(&[]), None);
        for days in [365, -365] {
            assert_eq!(agreed_days(&[(1, days), (2, days)]), Some(days), "its own clock is wrong");
            assert_eq!(agreed_days(&[(1, days), (2, 0)]), Some(0), "that of a peer is wrong");
            assert_eq!(agreed_days(&[(1, days)]), None, "either may be wrong");
            assert_eq!(agreed_days(&[(1, 0), (1, days)]), Some(0), "the earlier agreement continues");
        }
    }

    #[test]
    fn a_corrected_clock_counts_but_a_delayed_ping_does_not() {
        let mut peer = PeerClock::default();
        let offsets = [(0, 0), (-9_000, 9_000), (0, 9_001), (-50, 12_000), (-50, 15_000)].map(|(offset, at_ms)| {
            peer.add(offset, at_ms);
            peer.offset()
        });
        assert_eq!(offsets, [0, 0, 0, 0, -50].map(Some));
    }
}
