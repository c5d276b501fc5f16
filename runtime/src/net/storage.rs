//! The storage of a process, which decides what is logged and when output may leave.

use super::{Lazy, SendQueue, Target};
use crate::turn_log::{Entry, Tail, TurnLog};

/// The way in which a process stores its turns.
#[derive(Debug)]
pub(crate) enum Storage {
    /// No turn is logged, and output leaves at once.
    None,
    /// A host takes the output.
    Hosted,
    /// Every input is logged, and output leaves when its turn is on disk.
    Durable(Box<Durable>),
    /// Some channels are logged, and only the output of synced channels waits for the disk.
    Lazy(Box<Lazy>),
}

/// The position of the log of a durable process, in blocks.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Blocks {
    /// The block that will contain the current turn.
    pub current: u64,
    /// The last block on disk.
    pub written: u64,
}

/// The log of a durable process, and the output that waits for it.
#[derive(Debug, Default)]
pub(crate) struct Durable {
    pub(super) log: TurnLog,
    /// The position of the log, except during replay.
    blocks: Option<Blocks>,
    /// The block that was begun last, and the targets of its turns.
    sealed: u64,
    leaving: Vec<Target>,
    /// Targets of turns that are on disk.
    pub(super) released: Vec<Target>,
}

/// The owners of the send queues.
pub(super) trait Queues {
    /// Returns the queue of a target that still exists.
    fn queue(&mut self, target: Target) -> Option<&mut SendQueue>;
}

impl Durable {
    /// Follows the writer: releases the output of blocks that are on disk, and assigns the `dirty` targets to a block that it has
    /// begun. Returns the number of new blocks.
    pub(super) fn follow(&mut self, tail: &Tail, dirty: &mut Vec<Target>, queues: &mut impl Queues) -> u64 {
        assert!(self.sealed <= tail.begun, "the position of the log never decreases");
        assert!((tail.written..=tail.written + 1).contains(&tail.begun), "one block is written at a time");
        self.blocks = Some(Blocks { current: tail.begun + 1, written: tail.written });
        let before = self.sealed;
        while self.sealed <= tail.written {
            for target in self.leaving.drain(..) {
                if let Some(queue) = queues.queue(target) {
                    queue.outbox.release();
                    self.released.push(target);
                }
            }
            if tail.begun == self.sealed {
                break;
            }
            self.sealed += 1;
            for target in dirty.drain(..) {
                if let Some(queue) = queues.queue(target) {
                    queue.dirty = false;
                    queue.outbox.seal();
                    self.leaving.push(target);
                }
            }
        }
        self.sealed - before
    }
}

impl Storage {
    #[inline]
    pub fn is_durable(&self) -> bool {
        matches!(self, Storage::Durable(_))
    }

    #[inline]
    pub fn is_lazy(&self) -> bool {
        matches!(self, Storage::Lazy(_))
    }

    pub fn is_hosted(&self) -> bool {
        matches!(self, Storage::Hosted)
    }

    /// Returns the log of a durable process.
    #[inline]
    pub fn durable(&self) -> Option<&TurnLog> {
        if let Storage::Durable(durable) = self { Some(&durable.log) } else { None }
    }

    #[inline]
    pub fn durable_mut(&mut self) -> Option<&mut TurnLog> {
        if let Storage::Durable(durable) = self { Some(&mut durable.log) } else { None }
    }

    #[inline]
    pub fn lazy(&self) -> Option<&Lazy> {
        if let Storage::Lazy(lazy) = self { Some(lazy) } else { None }
    }

    #[inline]
    pub fn lazy_mut(&mut self) -> Option<&mut Lazy> {
        if let Storage::Lazy(lazy) = self { Some(lazy) } else { None }
    }

    /// Returns the log of a durable or lazy process.
    pub fn log(&self) -> Option<&TurnLog> {
        self.durable().or(self.lazy().map(|lazy| &lazy.log))
    }

    pub fn log_mut(&mut self) -> Option<&mut TurnLog> {
        match self {
            Storage::None | Storage::Hosted => None,
            Storage::Durable(durable) => Some(&mut durable.log),
            Storage::Lazy(lazy) => Some(&mut lazy.log),
        }
    }

    /// Returns the position of the log of a durable process, except during replay.
    pub fn blocks(&self) -> Option<Blocks> {
        match self {
            Storage::None | Storage::Hosted | Storage::Lazy(_) => None,
            Storage::Durable(durable) => durable.blocks,
        }
    }

    /// Adds an entry for the next turn, if this process is durable.
    #[inline]
    pub fn note(&mut self, entry: Entry<'_>, is_due: bool) {
        if let Some(log) = self.durable_mut() {
            log.note(entry, is_due);
        }
    }

    /// In a durable process, adds the last `bytes` of `queue` to the checksum of the turn, and holds them until that is on disk.
    #[inline]
    pub(super) fn record_output(&mut self, to: u64, queue: &mut SendQueue, bytes: usize) {
        let Some(log) = self.durable_mut() else { return };
        log.say(to, queue.outbox.last_bytes(bytes));
        if log.is_live() {
            queue.outbox.hold(bytes);
        }
    }

    /// Returns whether so much waits for the disk that nothing more should be read.
    #[inline]
    pub fn is_behind(&self) -> bool {
        match self {
            Storage::None | Storage::Hosted => false,
            Storage::Durable(durable) => durable.log.is_behind(),
            Storage::Lazy(lazy) => lazy.is_behind(),
        }
    }

    /// Returns whether no output waits for the disk.
    pub fn is_idle(&self) -> bool {
        match self {
            Storage::None | Storage::Hosted => true,
            Storage::Durable(durable) => durable.log.is_idle(),
            Storage::Lazy(lazy) => lazy.is_idle(),
        }
    }

    /// Frees the memory that long messages have left in the buffers.
    pub fn trim(&mut self) {
        match self {
            Storage::None | Storage::Hosted => {}
            Storage::Durable(durable) => durable.log.trim(),
            Storage::Lazy(lazy) => lazy.trim(),
        }
    }
}
