//! The snapshot process, which replays the complete files of a log and saves the state after them.

use super::replay::Replay;
use super::snapshot;
use crate::folder::Folder;
use crate::journal::{self, Journal};
use crate::log::Logger;
use crate::net::Net;
use crate::rejoin::Identity;
use crate::turn_log::refused;
use crate::turn_log::settling::lock;
use crate::{Flush, JournalError, Node, Options, Place, Plan, Recovered, ServeError};
use rustix::process::{getppid, nice};

/// How much less important the second process is.
const NICENESS: i32 = 5;

/// Makes a snapshot for a durable process, which may be running. See [`Options::settle`].
///
/// # Errors
/// There is a part that cannot be saved, or the program does not do again what it has done.
pub fn settle(plan: &'static Plan, process: u16, options: &Options, mut node: Box<dyn Node>) -> Result<(), ServeError> {
    let me = Place { process, member: options.member, part: options.part };
    let data = options.data.as_deref().ok_or(JournalError::NoFolder)?;
    let folder = Folder::new(data, &plan.name(me));
    make_way();
    let parent = getppid();
    // Once the parent has exited, nobody waits for this snapshot.
    let Some(_lock) = lock(&folder, || getppid() == parent)? else { return Ok(()) };
    let extent = folder.extent()?;
    if extent.closed().is_empty() {
        return Ok(());
    }
    let recovered = match extent.snapshot {
        Some(_) => Recovered::default(),
        None => journal::read_all(plan, me, data)?,
    };
    let mut net = Net::new(plan, me, 0, Flush::Turn, Journal::noted());
    net.cx.log = Logger::silent();
    net.members.join(&mut net.cx, &mut net.peers, node.layout(), true);
    let identity = Identity::read(data, &plan.name(me)).map_err(|error| refused(folder.path(), error.into()))?;
    net.members.resume_as(&mut *node, identity.unwrap_or_default().incarnation);
    net.make_durable();
    let mut replay = Replay {
        node: &mut *node,
        net: &mut net,
        recovered: &recovered,
        head: None,
        turns: 0,
        has_same_forms: false,
        is_foreign: false,
        may_have_wrapped: false,
    };
    if let Some(number) = extent.snapshot {
        replay.snapshot(&folder.state(number))?;
    }
    for number in extent.closed() {
        replay.closed(&folder, number)?;
    }
    let head = replay.head.take().unwrap_or_default();
    snapshot::save(&folder, extent.last, &head.next(plan), &mut *node, &net)
        .map_err(|error| refused(&folder.state(extent.last), error))
}

/// Leaves processors and memory to those who need them more.
fn make_way() {
    on_simulated_machine!(_machine => return);
    // Where the system has no such thing, it goes on without.
    let _ = nice(NICENESS);
    let _ = std::fs::write("/proc/self/oom_score_adj", "1000");
}
