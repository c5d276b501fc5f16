//! Outgoing connections: of two peers, the one that comes first in the plan connects. The other one does it too if it
//! has waited in vain, since it may have been refused and does not know.

use super::{Core, reader, rejoin, turn};
use crate::limits::{HELLO_MS_MAX, MAINTENANCE_MS, REDIAL_MS};
use crate::net::{Bond, Connection, Peer, Target};
use crate::tls::{connect, is_refusal};
use crate::transport::Reading;
use crate::wire::greeting::Greeting;
use crate::wire::hello::{From, Hello, PeerWelcome, Refusal, WELCOME_BYTES, decode_answer};
use crate::{Address, ExitReason, Membership};
use std::fmt::Display;
use std::io;
use std::rc::Rc;
use std::time::Duration;
use tokio::io::AsyncReadExt;
use tokio::task::{AbortHandle, spawn_local};

/// Starts a task for each peer that this process has to connect to.
pub fn dial_peers(core: &Rc<Core>) {
    let net = core.net.borrow();
    for index in 0..net.peers.len() {
        if net.peers[index].is_known() {
            spawn_local(dial(core.clone(), index));
        }
    }
}

/// Connects to a peer again and again, until it has failed for good.
async fn dial(core: Rc<Core>, index: usize) {
    let mut pause_ms = REDIAL_MS.0;
    while core.net.borrow().peers[index].may_come() {
        if !core.net.borrow().peers[index].is_missed() {
            tokio::time::sleep(Duration::from_millis(MAINTENANCE_MS)).await;
            continue;
        }
        let task = {
            let core = core.clone();
            let (sender, receiver) = tokio::sync::oneshot::channel();
            let task = spawn_local(async move {
                match receiver.await {
                    Ok(handle) => run_connection(core, index, handle).await,
                    Err(_) => false,
                }
            });
            let _ = sender.send(task.abort_handle());
            task
        };
        // An aborted task had a connection.
        if task.await.unwrap_or(true) {
            pause_ms = REDIAL_MS.0;
        }
        tokio::time::sleep(Duration::from_millis(pause_ms)).await;
        pause_ms = (pause_ms * 2).min(REDIAL_MS.1);
    }
}

/// Runs one connection from handshake to end; returns whether the next attempt should follow at once.
async fn run_connection(core: Rc<Core>, index: usize, handle: AbortHandle) -> bool {
    if !rejoin::may_meet(&core.net.borrow(), index) {
        return false;
    }
    let place = core.net.borrow().peers[index].place;
    let address = match core.options.membership.address(core.plan, place) {
        Ok(Some(address)) => address,
        Ok(None) => return false,
        Err(error) => {
            core.net.borrow_mut().cx.log.refusal("no_address", &[("why", &error)]);
            return false;
        }
    };
    let (mut reading, writing) = match connect(core.tls.as_ref(), core.plan, place, &address).await {
        Ok(halves) => halves,
        Err(error) if error.kind() == io::ErrorKind::ConnectionRefused && is_direct(&core, &address) => {
            core.net.borrow_mut().peers[index].note_end();
            return false;
        }
        Err(error) => return not_met(&core, index, &error),
    };
    turn::settle(&core);
    let (hello, greeting, before) = {
        let net = core.net.borrow();
        if net.cx.ended.is_some() || !net.peers[index].wanted() {
            return false;
        }
        let peer = &net.peers[index];
        let greeting = rejoin::greeting(&net, index);
        let from = From::Peer {
            place: core.me,
            incarnation: net.peers.token(&net.cx, index),
            met: peer.remembered(),
            received: peer.received(),
            has_greeting: greeting.is_some(),
        };
        (Hello { plan: peer.agreement(), to: place, from }, greeting, progress(peer))
    };
    core.net.borrow_mut().peers[index].awaits_answer = true;
    let bytes = Vec::from_iter(hello.encode().into_iter().chain(greeting.iter().flat_map(Greeting::encode)));
    let answer = match writing.write_all(&bytes).await {
        Ok(()) => answer(&mut reading, greeting.is_some()).await,
        Err(error) => Err(error),
    };
    core.net.borrow_mut().peers[index].awaits_answer = false;
    let answer = match answer {
        Ok(answer) => answer,
        Err(error) => return not_met(&core, index, &error),
    };
    let connection = Rc::new(Connection::new(writing, handle));
    // The other side has connected meanwhile, so the positions in the hello and in its answer are outdated.
    if progress(&core.net.borrow().peers[index]) != before {
        return false;
    }
    match answer {
        Ok((welcome, greeting)) => {
            if !welcomed(&core, index, welcome, greeting, &connection) {
                return false;
            }
            reader::read(core, Target::Peer(index), connection, reading).await;
            true
        }
        Err(refusal) => {
            refused(&core, index, refusal);
            // The peer is there, and accepts the next hello, which begins a new session.
            refusal == Refusal::Resume && core.net.borrow().peers[index].bond() == Bond::Open
        }
    }
}

/// Returns whether `address` is a peer's own socket on this host. Elsewhere, a firewall or a proxy may refuse in place of a live peer.
///
/// The peers are taken to be behind proxies if this process does not listen at its own address in the membership.
fn is_direct(core: &Core, address: &Address) -> bool {
    let membership = &*core.options.membership;
    let is_published = |own: &Address| {
        matches!(membership, Membership::Directory(_))
            || membership.address(core.plan, core.me).is_ok_and(|published| published.as_ref() == Some(own))
    };
    !address.is_public() && core.options.listen.as_ref().is_none_or(is_published)
}

/// Returns the positions in the session with a peer, and the number of open sessions with it that have ended.
fn progress(peer: &Peer) -> [u64; 3] {
    [peer.received(), peer.queue.outbox.acknowledged(), peer.open().ended]
}

/// Handles an accepted handshake; returns whether the connection is used.
fn welcomed(
    core: &Core,
    index: usize,
    welcome: PeerWelcome,
    greeting: Option<Greeting>,
    connection: &Rc<Connection>,
) -> bool {
    // The peer has accepted the token in the hello, so the session is stale if that changes.
    let token = core.with_net(|net| net.peers.token(&net.cx, index));
    if rejoin::meet(core, index, greeting, welcome.incarnation, token).is_err() {
        return false;
    }
    let net = &mut *core.net.borrow_mut();
    let met = net.peers.connected(&mut net.cx, index, welcome.incarnation, welcome.received, connection.clone());
    match met {
        Ok(()) => net.flush_one(Target::Peer(index)),
        Err(refusal) => net.peers.crash(&mut net.cx, index, &refusal.to_string()),
    }
    met.is_ok()
}

async fn answer(
    reading: &mut Reading,
    is_greeted: bool,
) -> io::Result<Result<(PeerWelcome, Option<Greeting>), Refusal>> {
    let read = async {
        let mut bytes = [0; WELCOME_BYTES];
        reading.read_exact(&mut bytes).await?;
        match decode_answer(&bytes) {
            Ok(welcome) => Ok(Ok((welcome, rejoin::read_greeting(reading, is_greeted).await?))),
            Err(refusal) => Ok(Err(refusal)),
        }
    };
    tokio::time::timeout(Duration::from_millis(HELLO_MS_MAX), read).await?
}

/// There is no connection: false. Whoever does not accept a certificate does so until somebody mends it.
fn not_met(core: &Core, index: usize, error: &io::Error) -> bool {
    if is_refusal(error) {
        let net = &mut *core.net.borrow_mut();
        let name = net.peers[index].name.clone();
        net.cx.log.once("refused", &[("peer", &name), ("why", error)]);
    }
    false
}

fn refused(core: &Core, index: usize, refusal: Refusal) {
    let net = &mut *core.net.borrow_mut();
    let bond = net.peers[index].bond();
    match bond {
        Bond::Open if rejoin::refused(core, net, index, refusal) => return,
        Bond::Inner if refusal == Refusal::Stopping => return,
        _ => {}
    }
    net.cx.counters.refuse(refusal);
    let name = net.peers[index].name.clone();
    let fields: [(&str, &dyn Display); 2] = [("peer", &name), ("why", &refusal)];
    if refusal.lasts() {
        net.cx.log.once("refused", &fields);
    } else if refusal != Refusal::Stage {
        net.cx.log.refusal("refused", &fields);
    }
    match refusal {
        // Another executable has taken its address.
        Refusal::Version | Refusal::Plan => net.peers[index].note_end(),
        // The other side may accept later: try again.
        Refusal::Full | Refusal::Stopping | Refusal::Magic | Refusal::Address => {}
        Refusal::Plain | Refusal::Certificate | Refusal::Tls | Refusal::Handshake | Refusal::Stage => {}
        Refusal::Stranger | Refusal::Resume => net.peers.crash(&mut net.cx, index, &refusal.to_string()),
        // Messages for this process are lost, which the program expects only of a crash.
        Refusal::Fenced | Refusal::Incarnation => net.cx.finish(ExitReason::Fenced(name)),
    }
}
