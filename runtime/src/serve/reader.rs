//! Reads a connection until it ends. Each read takes as much as is there, and frames are decoded in place.

use super::{Core, requests};
use crate::durable::screening;
use crate::net::{Admission, Connection, Target};
use crate::read_buffer::ReadBuffer;
use crate::transport::Reading;
use std::io;
use std::rc::Rc;
use tokio::task::{JoinHandle, spawn_local};

/// Reads `connection` until it ends, and then removes it.
pub async fn read(core: Rc<Core>, target: Target, connection: Rc<Connection>, mut reading: Reading) {
    let _leaving = Leaving { core: core.clone(), target, connection: connection.clone() };
    let _writer = Task(spawn_local(write_when_possible(core.clone(), target, connection.clone())));
    let index = match target {
        Target::Peer(index) => index,
        Target::Client(at) => return requests::read(&core, at, &connection, reading).await,
    };
    let mut buffer = ReadBuffer::new(None);
    // The last turn, and what was read since.
    let (mut turn, mut read_bytes) = (0, 0);
    loop {
        admitted(&core, target).await;
        let bytes_max = core.pacing.admitted(&core, core.turn_bytes.get()).await;
        if !filled(&core, buffer.fill(&mut reading, bytes_max).await) {
            return;
        }
        if core.with_net(|net| net.peers.is_shut_out(&net.cx, target)) {
            // It was isolated meanwhile. These bytes come again with the next connection.
            continue;
        }
        if !arrived(&core, index, &connection, &mut buffer) {
            return;
        }
        // There may be more, but a turn comes first.
        let turns = core.net.borrow().cx.counters.turns;
        read_bytes = if turns == turn { read_bytes } else { 0 } + buffer.fresh_bytes() as usize;
        turn = turns;
        if read_bytes >= core.turn_bytes.get() {
            tokio::task::yield_now().await;
        }
    }
}

/// Counts the result of a read. Returns false at the end of the connection.
pub fn filled(core: &Core, read: io::Result<usize>) -> bool {
    core.throttle();
    let net = &mut *core.net.borrow_mut();
    match read {
        Ok(count) if count > 0 => {
            net.cx.counters.reads += 1;
            net.cx.counters.read_bytes += count as u64;
            // Pacing grants more bytes only after a turn.
            core.turn.notify_one();
            return true;
        }
        Err(error) if error.kind() == io::ErrorKind::OutOfMemory => {
            net.cx.counters.crowded += 1;
            net.cx.log.refusal("frames_too_large_at_once", &[]);
        }
        Ok(_) | Err(_) => {}
    }
    false
}

/// Handles the bytes that a peer has sent. False: the connection must be closed.
fn arrived(core: &Core, index: usize, connection: &Rc<Connection>, buffer: &mut ReadBuffer) -> bool {
    let target = Target::Peer(index);
    let mut node = core.node.borrow_mut();
    let net = &mut *core.net.borrow_mut();
    if !net.queue(target).is_some_and(|queue| queue.uses(connection)) {
        return false;
    }
    let (taken, result) = screening::from_peer(&mut **node, net, index, buffer.bytes());
    buffer.consume(taken);
    let Err(error) = result else { return true };
    net.cx.counters.bad_frames += 1;
    net.peers.crash(&mut net.cx, index, &error.to_string());
    false
}

/// Waits until the connection may be read.
pub async fn admitted(core: &Core, target: Target) {
    loop {
        let admission = core.with_net(|net| net.peers.admission(&net.cx, target));
        match admission {
            Admission::Open => return,
            Admission::Peers => {
                let capacity_available = core.net.borrow().cx.capacity_available.clone();
                capacity_available.notified().await;
            }
            Admission::Never => std::future::pending().await,
        }
    }
}

/// Writes the rest whenever the connection becomes writable.
async fn write_when_possible(core: Rc<Core>, target: Target, connection: Rc<Connection>) {
    loop {
        connection.blocked.notified().await;
        if connection.writing.writable().await.is_err() {
            return;
        }
        let net = &mut *core.net.borrow_mut();
        if !net.queue(target).is_some_and(|queue| queue.uses(&connection)) {
            return;
        }
        net.flush_one(target);
    }
}

/// Removes the connection when its reader ends, for whatever reason.
struct Leaving {
    core: Rc<Core>,
    target: Target,
    connection: Rc<Connection>,
}

impl Drop for Leaving {
    fn drop(&mut self) {
        let net = &mut *self.core.net.borrow_mut();
        match self.target {
            Target::Peer(index) => net.peers.disconnected(&net.cx, index, &self.connection),
            Target::Client(at) => net.clients.disconnected(at, &self.connection),
        }
    }
}

/// A task that ends with its owner.
struct Task(JoinHandle<()>);

impl Drop for Task {
    fn drop(&mut self) {
        self.0.abort();
    }
}
