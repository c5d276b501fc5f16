//! Reads a connection until it ends. Each read takes as much as is there, and frames are decoded in place.

use super::Core;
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
    let mut buffer = match target {
        Target::Peer(_) => ReadBuffer::new(None),
        Target::Client(_) => ReadBuffer::new(Some(core.client_buffers.clone())),
    };
    // The last turn, and what was read since.
    let (mut turn, mut read_bytes) = (0, 0);
    loop {
        admitted(&core, target).await;
        let bytes_max = core.pacing.admitted(&core, core.turn_bytes.get()).await;
        match buffer.fill(&mut reading, bytes_max).await {
            Ok(count) if count > 0 => {}
            Err(error) if error.kind() == io::ErrorKind::OutOfMemory => {
                let mut net = core.net.borrow_mut();
                net.counters.crowded += 1;
                return net.log.refusal("frames_too_large_at_once", &[]);
            }
            Ok(_) | Err(_) => return,
        }
        if core.net.borrow().is_shut_out(target) {
            // It was isolated meanwhile. These bytes come again with the next connection.
            continue;
        }
        if !arrived(&core, target, &connection, &mut buffer) {
            return;
        }
        // There may be more, but a turn comes first.
        let turns = core.net.borrow().counters.turns;
        read_bytes = if turns == turn { read_bytes } else { 0 } + buffer.fresh_bytes() as usize;
        turn = turns;
        if read_bytes >= core.turn_bytes.get() {
            tokio::task::yield_now().await;
        }
    }
}

/// Handles the bytes of a read. False: the connection must be closed.
fn arrived(core: &Core, target: Target, connection: &Rc<Connection>, buffer: &mut ReadBuffer) -> bool {
    let mut node = core.node.borrow_mut();
    let mut net = core.net.borrow_mut();
    if !net.queue(target).is_some_and(|queue| queue.uses(connection)) {
        return false;
    }
    net.counters.reads += 1;
    net.counters.read_bytes += buffer.fresh_bytes();
    let (taken, result) = net.arrived(&mut **node, target, buffer.bytes());
    buffer.consume(taken);
    core.turn.notify_one();
    let Err(error) = result else { return true };
    net.counters.bad_frames += 1;
    match target {
        Target::Peer(index) => net.crash(index, &error.to_string()),
        Target::Client(at) => {
            let number = net.clients.get(at).map_or(0, |client| client.id.number());
            net.log.refusal("bad_frame", &[("client", &number), ("why", &error)]);
            net.close_client(at);
        }
    }
    false
}

/// Waits until the connection may be read.
async fn admitted(core: &Core, target: Target) {
    loop {
        let admission = core.net.borrow_mut().admission(target);
        match admission {
            Admission::Open => return,
            Admission::Itself(capacity_available) => capacity_available.notified().await,
            Admission::Peers => {
                let capacity_available = core.net.borrow().capacity_available.clone();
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
        let mut net = core.net.borrow_mut();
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
        let mut net = self.core.net.borrow_mut();
        match self.target {
            Target::Peer(index) => net.peer_disconnected(index, &self.connection),
            Target::Client(at) => net.client_disconnected(at, &self.connection),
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
