//! The state that the tasks of a serving process share.

mod pacing;
mod pending;

use crate::limits::{CLIENT_BUFFERS_BYTES_MAX, READ_BYTES_MAX};
use crate::net::Net;
use crate::tls::Tls;
use crate::{CpuThrottle, Node, Options, Place, Plan};
use pacing::Pacing;
pub(crate) use pending::Pending;
use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use tokio::sync::{Notify, Semaphore};

/// The state shared by all tasks of a process. Borrows never last across an `await`.
pub(crate) struct Core {
    pub plan: &'static Plan,
    pub me: Place,
    pub options: Options,
    /// Its certificates.
    pub tls: Option<Tls>,
    pub node: RefCell<Box<dyn Node>>,
    pub net: RefCell<Net>,
    /// Notified when something has arrived, so that a turn is needed.
    pub turn: Notify,
    /// Connections without a completed handshake.
    pub handshakes: Pending,
    /// Bytes that are read from one connection before a turn handles them.
    pub turn_bytes: Cell<usize>,
    /// The limit on the input of a turn whose closures wait for other programs.
    pub pacing: Pacing,
    /// Bytes of the clients' read buffers.
    pub client_buffers: Arc<AtomicUsize>,
    /// Permits to receive a request that is longer than a frame. Clients wait for one, so that their buffers fit into memory.
    pub uploads: Semaphore,
    /// Permits to serve a connection on which another program looks up ports.
    pub lookups: Semaphore,
    /// The emulated CPU quota of `--slow-cpu`.
    throttle: Option<RefCell<CpuThrottle>>,
}

impl Core {
    pub fn new(options: Options, tls: Option<Tls>, node: Box<dyn Node>, net: Net) -> Rc<Core> {
        Rc::new(Core {
            plan: net.cx.plan,
            me: net.cx.me,
            uploads: Semaphore::new(CLIENT_BUFFERS_BYTES_MAX / 2 / options.message_bytes()),
            throttle: options.slow_cpu.map(|share| CpuThrottle::new(share).into()),
            options,
            tls,
            node: RefCell::new(node),
            net: RefCell::new(net),
            turn: Notify::new(),
            handshakes: Pending::default(),
            turn_bytes: Cell::new(READ_BYTES_MAX),
            pacing: Pacing::new(),
            client_buffers: Arc::default(),
            lookups: Semaphore::new(crate::limits::LOOKUPS_MAX),
        })
    }

    /// Sleeps if the process has used up its emulated CPU quota.
    ///
    /// Every task that uses much CPU time calls it. Otherwise the process would pay for all that time at once, and not respond meanwhile.
    #[inline]
    pub fn throttle(&self) {
        if let Some(throttle) = &self.throttle {
            throttle.borrow_mut().throttle();
        }
    }

    /// Sleeps before the writes of a turn, if the process emulates a slow core.
    #[inline]
    pub fn throttle_writes(&self) {
        if let Some(throttle) = &self.throttle {
            throttle.borrow_mut().before_write();
        }
    }

    /// Borrows the network for one call that needs several of its parts.
    #[inline]
    pub fn with_net<T>(&self, work: impl FnOnce(&mut Net) -> T) -> T {
        work(&mut self.net.borrow_mut())
    }
}
