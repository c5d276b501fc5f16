//! Gives each arriving message a turn of its own while a process looks for one to [quarantine](crate::quarantine).

use super::{TURNS_AT_ONCE_MAX, lazy, settle_turns, turn};
use crate::Node;
use crate::net::{Net, Target};
use crate::quarantine::Origin;
use crate::wire::{WireError, frame};

/// The number of bytes that were taken, and the error that has stopped that.
type Taken = (usize, Result<(), WireError>);

/// Handles the complete frames of a peer like [`Net::arrived`], but with a turn for each while the process screens its input.
pub fn from_peer(node: &mut dyn Node, net: &mut Net, index: usize, bytes: &[u8]) -> Taken {
    let (from, mut taken) = (Target::Peer(index), 0);
    while net.screening.is_on()
        && let Ok(Some(frame)) = frame::first(&bytes[taken..])
    {
        let one = &bytes[taken..taken + frame.bytes()];
        if let (_, Err(error)) = alone(node, net, from, |node, net| net.arrived(node, from, one)) {
            return (taken, Err(error));
        }
        taken += one.len();
    }
    let (more, result) = net.arrived(node, from, &bytes[taken..]);
    (taken + more, result)
}

/// Takes up to `count` requests like [`Net::client_arrivals`], but only one, with its turn, while the process screens its input.
pub fn from_client(node: &mut dyn Node, net: &mut Net, at: usize, bytes: &[u8], count: usize) -> Taken {
    if !net.screening.is_on() {
        return net.client_arrivals(node, at, bytes, count);
    }
    alone(node, net, Target::Client(at), |node, net| net.client_arrivals(node, at, bytes, count.min(1)))
}

/// Lets one element `arrive`, and runs its turn.
fn alone(
    node: &mut dyn Node,
    net: &mut Net,
    from: Target,
    arrive: impl FnOnce(&mut dyn Node, &mut Net) -> Taken,
) -> Taken {
    // Timers and earlier messages must not cast suspicion on this one.
    run_turns(node, net);
    net.screening.set_origin(Some(origin(net, from)));
    let taken = arrive(node, net);
    net.screening.set_origin(None);
    run_turns(node, net);
    net.screening.acquit();
    taken
}

/// Runs the turns that are due, and waits for the disk if they have to.
fn run_turns(node: &mut dyn Node, net: &mut Net) {
    if net.cx.storage.is_lazy() {
        for _ in 0..TURNS_AT_ONCE_MAX {
            net.cx.take_again();
            lazy::turn(node, net);
            if !net.cx.wants_again() {
                break;
            }
        }
        return;
    }
    turn(node, net);
    if net.cx.storage.durable().is_some_and(|log| log.is_due()) {
        settle_turns(node, net);
    }
}

/// Describes the sender of the next frame from a peer or client.
fn origin(net: &Net, from: Target) -> Origin {
    let (name, position) = match from {
        Target::Peer(index) => (net.cx.plan.name(net.peers[index].place), net.peers[index].received()),
        Target::Client(at) => (format!("client {}", net.clients.number(at)), net.clients.received(at)),
    };
    // No session of a lazy process survives a crash. A message comes back only as a retry, at another position.
    let position = if net.cx.storage.is_lazy() { 0 } else { position };
    Origin { name, is_client: matches!(from, Target::Client(_)), position }
}
