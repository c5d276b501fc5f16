//! Computes the state of a process again from its files.

use super::{lazy, snapshot};
use crate::block_file::{self, BlockError};
use crate::disk::File;
use crate::environment::choose_random;
use crate::folder::Folder;
use crate::net::{Net, Target};
use crate::op::old_data::{SEMANTICS, Semantics};
use crate::quarantine::Screening;
use crate::turn::step;
use crate::turn_log::{Entry, Head, MAGIC, SAID_BYTES, refused};
use crate::{Node, Recovered, ServeError, answers, poison};
use std::path::Path;

/// The reason for refusing a log that was written under another `#[durable]` attribute.
pub const CHANGED_STORAGE: &str = "it was written with a different kind of durability. Migrate it with `suki-opt upgrade`, or start the program that wrote it";

/// The reason for refusing a log with an overflow that its writer may not have checked.
const WRAPPED: &str = "the program overflows, which the release that wrote this log let wrap. Migrate it with `suki-opt upgrade`, which \
                       replays it with the executable in DIR/programs; or start that release, and stop it with SIGTERM";

/// A process whose state is being computed.
pub struct Replay<'a> {
    pub node: &'a mut dyn Node,
    pub net: &'a mut Net,
    /// What logs of the program had before the first turn.
    pub recovered: &'a Recovered,
    /// The head of its first file.
    pub head: Option<Head>,
    /// Turns that were computed again.
    pub turns: u64,
    /// Whether all channels have the forms that they had in the snapshot.
    pub has_same_forms: bool,
    /// Whether another executable or plan has begun the last file.
    pub is_foreign: bool,
    /// Whether the writer of the last file may have let arithmetic wrap.
    pub may_have_wrapped: bool,
}

impl Replay<'_> {
    /// Begins with a snapshot.
    ///
    /// # Errors
    /// It cannot be used.
    pub fn snapshot(&mut self, path: &Path) -> Result<(), ServeError> {
        let (head, has_same_forms) = snapshot::load(path, self.node, self.net).map_err(|error| refused(path, error))?;
        self.has_same_forms = has_same_forms;
        self.net.cx.incarnation = head.incarnation;
        self.head = Some(head);
        Ok(())
    }

    /// Computes all turns of a file again to which none will be added.
    ///
    /// # Errors
    /// It is damaged, or the program does not do again what it has done.
    pub fn closed(&mut self, folder: &Folder, number: u64) -> Result<(), ServeError> {
        let path = folder.turns(number);
        let mut whole = || {
            let file = File::open(&path)?;
            let (mut is_first, length) = (true, file.length()?);
            let found = block_file::read(&file, MAGIC, false, &mut |block| {
                self.block(&block, std::mem::replace(&mut is_first, false))
            })?;
            // The next file was begun when all of this one was on disk.
            if found.is_some_and(|found| found.end == length) { Ok(()) } else { Err(BlockError::Damaged) }
        };
        whole().map_err(|error| refused(&path, error))
    }

    /// Handles a block of a file of turns.
    ///
    /// # Errors
    /// The file belongs to another process, or the program does not do again what it has done.
    pub fn block(&mut self, block: &[u8], is_first: bool) -> Result<(), BlockError> {
        if !is_first {
            // No checksum of their output would show that other code computes another state from these turns.
            if self.net.cx.storage.lazy().is_some_and(|lazy| lazy.has_other_plan) {
                let why = "another version of the program wrote it. Migrate it with `suki-opt upgrade`, or start and stop that version";
                return Err(BlockError::Refused(why.into()));
            }
            self.turns += 1;
            let replay = if self.net.cx.storage.is_lazy() { lazy::replay } else { replay };
            let mut run = || replay(self.node, self.net, block);
            // A guard would undo a request that the writer has acknowledged, and any other panic would recur at each start.
            let replayed = match self.may_have_wrapped {
                true => poison::unless_overflow(run).map_or_else(|| Err(WRAPPED.into()), Result::flatten),
                false => run(),
            };
            return replayed.map_err(|why| BlockError::Refused(format!("turn {}: {why}", self.turns)));
        }
        let head = Head::decode(block).map_err(BlockError::Refused)?;
        head.fits(self.net.cx.plan, self.net.cx.me, self.has_same_forms).map_err(BlockError::Refused)?;
        self.is_foreign = !head.is_current(self.net.cx.plan);
        self.may_have_wrapped = !head.writer().checks_overflow;
        // The releases without overflow checks are also those whose joins ignore a repeated key.
        if self.may_have_wrapped {
            Semantics::JoinsIgnoreRepeats.select();
        } else {
            SEMANTICS.set(Semantics::Current);
        }
        if let Some(lazy) = self.net.cx.storage.lazy_mut() {
            lazy.has_other_plan = head.plan() != self.net.cx.plan.hash || (self.is_foreign && self.node.is_opaque());
        }
        match &self.head {
            Some(known) if known.incarnation != head.incarnation => {
                Err(BlockError::Refused("it comes from a different folder than the preceding files".into()))
            }
            Some(_) => Ok(()),
            None => self.begin(head),
        }
    }

    /// Starts the node as at the first start.
    ///
    /// # Errors
    /// The program's logs have another type.
    pub fn begin(&mut self, head: Head) -> Result<(), BlockError> {
        self.net.cx.incarnation = head.incarnation;
        let recovered = self.recovered.first(&head.recovered);
        self.head = Some(head);
        self.node.start(&recovered).map_err(|error| BlockError::Refused(error.to_string()))
    }
}

/// Computes the turns of a block again.
fn replay(node: &mut dyn Node, net: &mut Net, block: &[u8]) -> Result<(), String> {
    let (said, mut entries) = block.split_first_chunk::<SAID_BYTES>().ok_or("it is incomplete")?;
    answers::begin_repeating();
    if let Some(log) = net.cx.storage.durable_mut() {
        log.take_checksum();
    }
    while !entries.is_empty() {
        let entry = Entry::take(&mut entries).ok_or("it has an unknown entry")?;
        match entry {
            Entry::Turn => step_again(node, net)?,
            entry => happen(node, net, entry)?,
        }
    }
    step_again(node, net)?;
    answers::repeated();
    if net.cx.storage.durable_mut().is_some_and(|log| log.take_checksum() != *said) {
        return Err("replaying the log produced different output from the original run. Either the code has changed, or a \
                    closure depends on more than its arguments, or on state that a snapshot lacks, as with `#[serde(skip)]`. \
                    `suki-opt upgrade` replays the log with the executable that wrote it, if that is in DIR/programs".into());
    }
    Ok(())
}

/// Computes one turn again.
fn step_again(node: &mut dyn Node, net: &mut Net) -> Result<(), String> {
    net.cx.take_again();
    step(node, net);
    answers::begin_repeating();
    net.cx.ended.take().map_or(Ok(()), |why| Err(why.to_string()))
}

fn happen(node: &mut dyn Node, net: &mut Net, entry: Entry<'_>) -> Result<(), String> {
    let gone = "it refers to an unknown process or client";
    let peer = |net: &Net, index: u32| Some(index as usize).filter(|at| *at < net.peers.len()).ok_or(gone);
    match entry {
        Entry::Peer { index, frames } => {
            let index = peer(net, index)?;
            arrive(node, net, Target::Peer(index), frames)?;
        }
        Entry::Client { role, client, frames } => {
            let known = net.clients.find(role, client);
            let at = known.map_or_else(|| net.clients.add(role, client, None), Ok).map_err(|why| why.to_string())?;
            arrive(node, net, Target::Client(at), frames)?;
            // Without a session nothing is kept for it.
            if known.is_none() {
                net.clients.remove(at);
            }
        }
        Entry::Timer { timer, number } => {
            choose_random(number);
            node.fire(timer);
        }
        Entry::Connected { index, incarnation, position } => {
            let index = peer(net, index)?;
            net.peers[index].queue.outbox.pretend_written();
            net.peers[index].resume(incarnation, position).map_err(|why| why.to_string())?;
        }
        Entry::Away { index, is_away } => {
            let index = peer(net, index)?;
            net.peers[index].set_drops_lossy(is_away);
        }
        Entry::Session { role, client, incarnation, position } => {
            if let Some(queue) = net.clients.find(role, client).and_then(|at| net.clients.queue(at)) {
                queue.outbox.pretend_written();
            }
            net.client_resumed((role, client), incarnation, [position, 0], None).map_err(|why| why.to_string())?;
        }
        Entry::Ended { role, client } => {
            let at = net.clients.find(role, client).ok_or(gone)?;
            net.clients.remove(at);
        }
        Entry::Answer { bytes } => answers::repeat(bytes),
        Entry::Stage { stage } => net.detour.replay_stage(stage),
        Entry::Limit { message_bytes } => net.cx.message_limit = Some(message_bytes as usize),
        Entry::GivenUp { index } => {
            let index = peer(net, index)?;
            net.peers.give_up(&mut net.cx, index, "its queue is full");
        }
        Entry::Skip => net.screening = Screening::SkipNext,
        Entry::Met { index, token, greeting } => {
            let index = peer(net, index)?;
            net.peers.begin_open(&mut net.cx, index, token, greeting);
        }
        Entry::Lost { index } => {
            let index = peer(net, index)?;
            net.peers.end_open(&mut net.cx, index, "");
        }
        Entry::Wanted { json } => net.members.want(
            &mut net.cx,
            &mut net.peers,
            serde_json::from_slice(json).map_err(|error| error.to_string())?,
        ),
        Entry::Incarnation(_) | Entry::Element { .. } => return Err(CHANGED_STORAGE.into()),
        // It is no event, but stands between them.
        Entry::Turn => {}
    }
    Ok(())
}

fn arrive(node: &mut dyn Node, net: &mut Net, from: Target, frames: &[u8]) -> Result<(), String> {
    if let Some(queue) = net.queue(from) {
        // What it acknowledges had been written.
        queue.outbox.pretend_written();
    }
    match net.arrived(node, from, frames) {
        (_, Err(error)) => Err(error.to_string()),
        (taken, Ok(())) if taken < frames.len() => Err("a message is incomplete".into()),
        (_, Ok(())) => Ok(()),
    }
}
