//! A durable process for deterministic tests. Its connections are served by the usual tasks, over pipes in memory. The test runs its
//! turns and maintenance rounds, so neither a clock nor the speed of the disk influences it.

mod tests;

use super::{Core, accept, turn};
use crate::journal::Journal;
use crate::limits::FRAME_ROUNDS_MAX;
use crate::log::Logger;
use crate::net::Net;
use crate::transport::memory::Pipe;
use crate::transport::{Reading, Writing};
use crate::{ClientId, Membership, Node, Options, Place, Plan, durable};
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The process.
pub(crate) struct Server {
    core: Rc<Core>,
    folder: PathBuf,
}

impl Server {
    /// Starts `node` with an empty folder, and a limit of `message_mib` on requests and replies.
    pub fn start(plan: &'static Plan, me: Place, mut node: Box<dyn Node>, message_mib: usize) -> Server {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        // Every turn is synced, which costs nothing in memory.
        let root =
            Some(Path::new("/dev/shm")).filter(|path| path.is_dir()).map_or_else(std::env::temp_dir, Path::to_path_buf);
        let folder =
            root.join(format!("suki-sessions-{}-{}", std::process::id(), NEXT.fetch_add(1, Ordering::Relaxed)));
        std::fs::create_dir_all(&folder).expect("the folder can be created");
        let membership = Membership::read(&folder).expect("the folder exists");
        let options = Options { durable: true, message_mib, ..Options::new(me.member, me.part, membership) };
        let (journal, recovered) = Journal::open(plan, me, Some(&folder), true, &[]).expect("the folder is empty");
        let mut net = Net::new(plan, me, 1, options.flush, journal);
        net.cx.log = Logger::silent();
        durable::open(&mut *node, &mut net, &recovered, &folder, &options).expect("the folder is empty");
        Server { core: Core::new(options, None, node, net), folder }
    }

    /// Accepts a connection. Must be called within a `LocalSet`.
    pub fn accept(&self, requests: &Pipe, replies: &Pipe) {
        accept::admit(&self.core, (Reading::Memory(requests.clone()), Writing::Memory(replies.clone())));
    }

    /// Runs the turns that are due, logs them, and sends their replies.
    pub fn turn(&self) {
        turn::settle(&self.core);
    }

    /// Runs the part of a maintenance round that concerns clients.
    pub fn check_clients(&self) {
        let net = &mut *self.core.net.borrow_mut();
        net.clients.check(&mut net.cx, &net.peers, FRAME_ROUNDS_MAX);
    }

    /// Returns the clients that have a session, each with the bytes of its unwritten replies.
    pub fn sessions(&self) -> Vec<(ClientId, usize)> {
        let net = self.core.net.borrow();
        net.clients.all().map(|client| (client.id, client.queue.outbox.waiting_bytes())).collect()
    }

    /// Returns why the process has ended, if it has.
    pub fn ended(&self) -> Option<String> {
        self.core.net.borrow().cx.ended.as_ref().map(ToString::to_string)
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.folder);
    }
}
