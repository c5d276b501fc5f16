//! The threads that serve connections.
//!
//! All threads share one client of the program, and so one connection to each process.

use crate::{Server, connection};
use std::io;
use std::sync::Arc;
use tokio::net::TcpStream;
use tokio::runtime::{Builder, Handle};
use tokio::sync::OwnedSemaphorePermit;

/// The event loops of the current thread and of the others.
pub struct Workers {
    all: Vec<Handle>,
    next: usize,
}

impl Workers {
    /// Starts as many threads as are needed for a total of `threads`. They end with the process.
    pub fn start(threads: usize) -> io::Result<Self> {
        let mut all = vec![Handle::current()];
        while all.len() < threads {
            let runtime = Builder::new_current_thread().enable_all().build()?;
            all.push(runtime.handle().clone());
            std::thread::Builder::new()
                .name("http".into())
                .spawn(move || runtime.block_on(std::future::pending::<()>()))?;
        }
        Ok(Workers { all, next: 0 })
    }

    /// Serves a connection on the next thread in turn, and holds `permit` until it ends.
    pub fn serve(&mut self, server: Arc<Server>, stream: TcpStream, permit: OwnedSemaphorePermit) {
        // Otherwise a response waits for the delayed ACK of the previous one. This fails only if the caller has left.
        let _ = stream.set_nodelay(true);
        // A socket belongs to one event loop. If it cannot move, the caller sees a closed connection.
        let stream = stream.into_std();
        self.all[self.next].spawn(async move {
            if let Ok(stream) = stream.and_then(TcpStream::from_std) {
                connection::serve(server, stream).await;
            }
            drop(permit);
        });
        self.next = (self.next + 1) % self.all.len();
    }
}
