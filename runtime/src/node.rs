//! The interface between generated code and the runtime.

#[cfg(feature = "durable")]
mod image;

use crate::keep::{KeepError, Parts};
use crate::rejoin::{Change, Layout};
use crate::wire::{Run, WireError};
use crate::{LogKey, Net, Recovered, Sender};

/// One process of a program, as the runtime sees it. Generated code implements it with the `State`, `Inputs` and
/// `Outputs` of its locations.
pub trait Node {
    /// Decodes an arrived frame into the inputs of the next turn. The runtime has checked that `from` may send on
    /// `channel`.
    ///
    /// # Errors
    /// [`WireError::Message`] if the payload is no message of the channel. The connection is closed then.
    fn receive(&mut self, channel: u16, from: Sender, payload: &[u8]) -> Result<(), WireError>;

    /// Decodes all frames of a run, as [`receive`](Self::receive) does one after the other.
    fn receive_run(&mut self, from: Sender, run: &mut Run<'_>) -> Result<(), WireError> {
        let channel = run.channel();
        run.for_each(|payload| self.receive(channel, from, payload))
    }

    /// A timer has fired; a turn follows. A node without timers needs no implementation.
    fn fire(&mut self, _timer: u16) {}

    /// Returns whether a timer has to fire. The period of one that does not begins again when a turn has armed it.
    fn is_armed(&self, _timer: u16) -> bool {
        true
    }

    /// Passes on the log records of earlier incarnations, before the first turn. A node without logs needs no implementation.
    ///
    /// # Errors
    /// [`WireError::Message`] if a record has another type. The process does not start then.
    fn start(&mut self, _disk: &Recovered) -> Result<(), WireError> {
        Ok(())
    }

    /// The keys of those of its logs of which each part recovers its own.
    fn log_keys(&self) -> Vec<LogKey<'_>> {
        Vec::new()
    }

    /// Handles everything that has arrived, and sends the results through `net`.
    fn turn(&mut self, net: &mut Net);

    /// Everything that the last turn passed to [`Net::persist`] is on disk. The next turn follows at once and handles
    /// it.
    fn persisted(&mut self) {}

    /// Returns whether the plan leaves out the code and the types of the state. Every other executable then counts as another program:
    /// its state is migrated, and it never runs beside this one.
    fn is_opaque(&self) -> bool {
        false
    }

    /// Returns whether the program's `#[durable]` attributes make `--durable yes` the default of this process.
    fn is_declared_durable(&self) -> bool {
        false
    }

    /// In a root process: the part that gets an element which `from` has sent on a hop to this fault domain.
    ///
    /// # Errors
    /// [`WireError::Message`] if a client has sent a payload that is no message of the channel.
    fn part(&self, _channel: u16, _from: Sender, _payload: &[u8]) -> Result<u32, WireError> {
        Ok(0)
    }

    /// In a root process: takes an element of a hop that another plan sends before some stateless operators, and this one after them. Appends
    /// what these make of it to `out`, and returns the channel; none if they drop it.
    ///
    /// # Errors
    /// There is no such hop, or the payload is none of its elements.
    fn translate(&self, _signature: u64, _payload: &[u8], _out: &mut Vec<u8>) -> Result<Option<u16>, WireError> {
        Err(WireError::Control)
    }

    /// Returns the names, types and channels of the program's ports, and the ports that it [asks](crate::ask), as JSON.
    fn interface(&self) -> &'static str {
        ""
    }

    /// Returns the `#[rejoin]` clusters of the plan and their uses.
    fn layout(&self) -> Layout {
        Layout::NONE
    }

    /// Adds a change of the cluster with the role `cluster` to the inputs of the next turn, for each `members(..)` of it in this process.
    fn observe(&mut self, _cluster: u16, _change: &Change<()>) {}

    /// Creates the initial state again, because initializers may read [`self_incarnation`](crate::self_incarnation), which is not known
    /// yet when the node is created. The process of a `#[rejoin]` member calls it once, before it starts the node or loads its state.
    fn renew(&mut self) {}

    /// Resets the state of all volatile operators. A lazy process calls it after it has replayed its log, before its first turn.
    fn reset_volatile(&mut self) {}

    /// Passes everything that it remembers between two turns to `parts`, which saves it or replaces it by what was saved.
    ///
    /// # Errors
    /// A part cannot be saved, or what was saved does not fit. Without an implementation nothing can.
    fn keep(&mut self, _parts: &mut Parts<'_>) -> Result<(), KeepError> {
        Err(KeepError::new("the program was built without `--features durable`"))
    }
}

impl<N: Node + ?Sized> Node for Box<N> {
    #[inline]
    fn receive(&mut self, channel: u16, from: Sender, payload: &[u8]) -> Result<(), WireError> {
        (**self).receive(channel, from, payload)
    }
    #[inline]
    fn receive_run(&mut self, from: Sender, run: &mut Run<'_>) -> Result<(), WireError> {
        (**self).receive_run(from, run)
    }
    fn fire(&mut self, timer: u16) {
        (**self).fire(timer);
    }
    fn is_armed(&self, timer: u16) -> bool {
        (**self).is_armed(timer)
    }
    fn start(&mut self, disk: &Recovered) -> Result<(), WireError> {
        (**self).start(disk)
    }
    fn log_keys(&self) -> Vec<LogKey<'_>> {
        (**self).log_keys()
    }
    fn turn(&mut self, net: &mut Net) {
        (**self).turn(net);
    }
    fn persisted(&mut self) {
        (**self).persisted();
    }
    fn is_opaque(&self) -> bool {
        (**self).is_opaque()
    }
    fn is_declared_durable(&self) -> bool {
        (**self).is_declared_durable()
    }
    fn part(&self, channel: u16, from: Sender, payload: &[u8]) -> Result<u32, WireError> {
        (**self).part(channel, from, payload)
    }
    fn translate(&self, signature: u64, payload: &[u8], out: &mut Vec<u8>) -> Result<Option<u16>, WireError> {
        (**self).translate(signature, payload, out)
    }
    fn interface(&self) -> &'static str {
        (**self).interface()
    }
    fn layout(&self) -> Layout {
        (**self).layout()
    }
    fn observe(&mut self, cluster: u16, change: &Change<()>) {
        (**self).observe(cluster, change);
    }
    fn renew(&mut self) {
        (**self).renew();
    }
    fn reset_volatile(&mut self) {
        (**self).reset_volatile();
    }
    fn keep(&mut self, parts: &mut Parts<'_>) -> Result<(), KeepError> {
        (**self).keep(parts)
    }
}
