//! Asks the peers of a starting member for the generation of its predecessor, so that no clock decides their order.
//!
//! A diskless member has no other record of it. The time remains a lower bound, for the case that no reachable peer remembers.

use crate::net::{Bond, Net};
use crate::rejoin::{Identity, Storage};
use crate::tls::{Tls, connect};
use crate::wire::hello::{Answer, From, Hello, WELCOME_BYTES, decode_answer};
use crate::{Address, Options, Place, Plan};
use std::task::Poll;
use std::time::Duration;
use tokio::io::AsyncReadExt;

/// The peers that are asked, at most, and the time in which they must answer.
const PEERS_MAX: usize = 16;
const PATIENCE: Duration = Duration::from_millis(500);

/// The highest generation that a peer knows for the slot of the asker.
pub struct Generation(u64);

impl Answer for Generation {
    fn to_words(self) -> [u64; 2] {
        [self.0, 0]
    }

    fn from_words([generation, _]: [u64; 2]) -> Self {
        Self(generation)
    }
}

/// Returns the sender of the question. No session has the token 0.
fn question(place: Place) -> From {
    From::Peer { place, incarnation: 0, met: 0, received: u64::MAX, has_greeting: false }
}

pub fn is_question(from: From) -> bool {
    matches!(from, From::Peer { place, .. } if from == question(place))
}

/// Answers the question of the peer at `index`.
pub fn answer(net: &Net, index: usize) -> Generation {
    let known = net.peers[index].open().known.and_then(|known| known.incarnation);
    Generation(known.unwrap_or_default().generation)
}

/// Returns the highest generation that a peer knows for this slot, or 0. Returns `None` if the order of this process is settled.
pub async fn ask(net: &Net, options: &Options, tls: Option<&Tls>) -> Option<u64> {
    let (plan, me) = (net.cx.plan, net.cx.me);
    let is_unordered = match net.members.storage().filter(|_| plan.root_of(me) == me)? {
        Storage::None => true,
        Storage::Lazy => Identity::read(options.data.as_deref()?, &plan.name(me)).ok()??.is_unordered,
        // Its helpers have stored the generation too.
        Storage::Durable => false,
    };
    if !is_unordered {
        return None;
    }
    let questions = net.peers.iter().filter(|peer| peer.bond() == Bond::Open).filter_map(|peer| {
        let hello = Hello { plan: peer.agreement(), to: peer.place, from: question(me) };
        Some(Box::pin(ask_peer(plan, tls, options.membership.address(plan, peer.place).ok()??, hello)))
    });
    let (mut open, mut highest) = (Vec::from_iter(questions.take(PEERS_MAX)), 0);
    let all = std::future::poll_fn(|context| {
        open.retain_mut(|it| {
            it.as_mut().poll(context).map(|known| highest = highest.max(known.unwrap_or(0))).is_pending()
        });
        if open.is_empty() { Poll::Ready(()) } else { Poll::Pending }
    });
    // A peer that is starting too does not answer.
    let _ = tokio::time::timeout(PATIENCE, all).await;
    Some(highest)
}

async fn ask_peer(plan: &Plan, tls: Option<&Tls>, address: Address, hello: Hello) -> Option<u64> {
    let ((mut reading, writing), mut answer) = (connect(tls, plan, hello.to, &address).await.ok()?, [0; WELCOME_BYTES]);
    writing.write_all(&hello.encode()).await.ok()?;
    reading.read_exact(&mut answer).await.ok()?;
    Some(decode_answer::<Generation>(&answer).ok()?.0)
}
