//! A process without sockets, files and clock: the host delivers messages, runs turns and takes what is sent.
//!
//! The node and its [`Net`] are those of a real process, with the same encoding of messages. The simulator and the
//! interpreter's server are hosts.

use crate::counters::Progress;
pub use crate::environment::{random, wall_clock_ms};
use crate::keep::KeepError;
use crate::net::Net;
pub use crate::net::Receiver;
use crate::notice::{self, Kind, Notice};
use crate::rejoin::{Change, Incarnation, self_incarnation, set_self_incarnation};
use crate::turn::step;
use crate::wire::WireError;
use crate::wire::frame::Frame;
use crate::{ClientId, ExitReason, Node, Place, Plan, Recovered, Sender};

#[cfg(feature = "mutants")]
pub use crate::mutants::{choose_mutant, mutant};

/// The arguments of the host program.
pub fn arguments() -> impl Iterator<Item = String> {
    std::env::args().skip(1)
}

/// Prints a line of output.
pub fn say(line: &str) {
    crate::log::product(line);
}

/// A hosted process.
pub struct Host {
    node: Box<dyn Node>,
    net: Net,
    notices: Vec<Notice>,
    own: Incarnation,
}

impl Host {
    /// Starts a process at `me`, with sessions to all peers and to the `clients` of external locations. The process keeps
    /// the current [`self_incarnation`].
    ///
    /// # Errors
    /// The records on disk have another type than the program writes.
    pub fn start(
        plan: &'static Plan,
        me: Place,
        incarnation: u64,
        mut node: Box<dyn Node>,
        disk: &Recovered,
        clients: &[(u16, ClientId)],
    ) -> Result<Host, WireError> {
        crate::environment::simulate();
        node.start(disk)?;
        let mut net = Net::hosted(plan, me, incarnation);
        clients.iter().for_each(|(role, client)| net.clients.meet(*role, *client));
        net.members.join(&mut net.cx, &mut net.peers, node.layout(), true);
        net.cx.log = crate::log::Logger::of_client();
        Ok(Host { node, net, notices: Vec::new(), own: self_incarnation() })
    }

    /// Hosts the stateless operators of a real client. Unlike [`start`](Self::start), this does not make the thread a simulation.
    pub fn for_client(plan: &'static Plan, me: Place, node: Box<dyn Node>) -> Host {
        let mut net = Net::hosted(plan, me, 0);
        net.members.join(&mut net.cx, &mut net.peers, node.layout(), true);
        Host { node, net, notices: Vec::new(), own: self_incarnation() }
    }

    /// Changes the incarnation of the following turns, for the replay of a lazy process.
    pub fn set_incarnation(&mut self, incarnation: Incarnation) {
        self.own = incarnation;
    }

    /// Ends the replay of a lazy process, which continues as `incarnation`.
    pub fn end_replay(&mut self, incarnation: Incarnation) {
        self.own = incarnation;
        set_self_incarnation(incarnation);
        self.node.reset_volatile();
    }

    /// Passes on a change of the `#[rejoin]` cluster with this role, which the process observes. A turn should follow.
    pub fn observe(&mut self, cluster: u16, change: &Change<()>) {
        set_self_incarnation(self.own);
        self.node.observe(cluster, change);
    }

    /// Returns the highest version that was passed to [`Net::ready`] since the last call.
    pub fn take_ready(&mut self) -> Option<u64> {
        self.net.members.take_completed()
    }

    /// Receives a message; the next turn handles it.
    ///
    /// # Errors
    /// It is no message of this channel.
    #[inline]
    pub fn receive(&mut self, channel: u16, from: Sender, payload: &[u8]) -> Result<(), WireError> {
        set_self_incarnation(self.own);
        self.node.receive(channel, from, payload)
    }

    /// Fires a timer. A turn should follow.
    pub fn fire(&mut self, timer: u16) {
        set_self_incarnation(self.own);
        self.node.fire(timer);
    }

    /// Runs a turn and passes on the messages sent. Returns whether another turn is needed.
    #[inline]
    pub fn turn(&mut self, sent: impl FnMut(Receiver, Frame<'_>)) -> bool {
        set_self_incarnation(self.own);
        step(&mut *self.node, &mut self.net);
        self.notices = notice::take();
        self.net.take_sent(sent);
        self.net.cx.take_again()
    }

    /// Returns the progress of a process with scopes, from its first turn on.
    pub fn progress(&self) -> Option<Progress> {
        self.net.scopes.progress
    }

    /// Returns whether a timer has to fire.
    pub fn is_armed(&self, timer: u16) -> bool {
        self.node.is_armed(timer)
    }

    /// Frees the memory that long messages have left in buffers.
    pub fn trim(&mut self) {
        self.net.trim();
    }

    /// The requests that the last turn has reported with [`fail`](crate::poison::fail), by client and number.
    pub fn failures(&self) -> Vec<(ClientId, u64)> {
        self.noticed(Kind::Failed)
    }

    /// The requests for which the last turn has called [`release::expect`](crate::release::expect), by client and number.
    pub fn retained(&self) -> Vec<(ClientId, u64)> {
        self.noticed(Kind::Retained)
    }

    /// The requests for which the last turn has called [`release::not_retained`](crate::release::not_retained).
    pub fn not_retained(&self) -> Vec<(ClientId, u64)> {
        self.noticed(Kind::NotRetained)
    }

    fn noticed(&self, kind: Kind) -> Vec<(ClientId, u64)> {
        self.notices.iter().filter(|notice| notice.kind == kind).map(|notice| (notice.client, notice.seq)).collect()
    }

    /// The log records of the last turn, encoded, by log. The host stores them and then calls [`Self::persisted`].
    pub fn take_records(&mut self) -> Vec<(u16, Vec<Vec<u8>>)> {
        self.net.journal.take()
    }

    /// All records taken are stored; the next turn handles them.
    pub fn persisted(&mut self) {
        self.node.persisted();
    }

    /// Encodes the state of the process as a snapshot.
    ///
    /// # Errors
    /// Fails if a part of the state cannot be saved, or if the feature `durable` is off.
    pub fn snapshot(&mut self) -> Result<Vec<u8>, KeepError> {
        #[cfg(feature = "durable")]
        return crate::keep::Image::of(&mut *self.node).map(crate::keep::Image::into_bytes);
        #[cfg(not(feature = "durable"))]
        Err(KeepError::new("the program was built without `--features durable`"))
    }

    /// Why the process has ended, if it has.
    pub fn ended(&self) -> Option<&ExitReason> {
        self.net.cx.ended.as_ref()
    }
}
