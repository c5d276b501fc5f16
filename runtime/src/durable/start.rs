//! The start of a durable process: recomputes its state, and continues its log.

use super::lazy;
use super::replay::Replay;
use crate::block_file::{self, BlockFile};
use crate::control::is_draining;
use crate::disk::{self, File};
use crate::folder::Folder;
use crate::keep::{KeepError, Parts, check_complete};
use crate::log::Level;
use crate::net::Net;
use crate::op::old_data::{SEMANTICS, Semantics};
use crate::turn_log::{Head, LogWriter, MAGIC, Settling, TurnLog, first_block, refused};
use crate::{Node, Options, Recovered, ServeError, data_directory, quarantine, start_record};
use std::path::Path;
use tokio::time::Instant;

/// The file that is there while the states of other programs change places with those of this one.
const UPGRADING: &str = "upgrading";

/// Starts `node` with the state that it had, and continues its log below `data`. Only its first start begins one.
///
/// # Errors
/// The log is lost or cannot be used, or the program does not do again what it has done.
pub(crate) fn open(
    node: &mut dyn Node,
    net: &mut Net,
    recovered: &Recovered,
    data: &Path,
    options: &Options,
) -> Result<(), ServeError> {
    let upgrading = data.join(UPGRADING);
    if disk::exists(&upgrading) {
        let why =
            "an upgrade was interrupted: run `suki-opt upgrade` or `suki-opt run` with this --data to finish it".into();
        return Err(ServeError::State { path: upgrading, why });
    }
    let folder = Folder::new(data, &net.cx.plan.name(net.cx.me));
    let has_record = node.layout().cluster_at(net.cx.plan, net.cx.me).is_none();
    if has_record && start_record::is_lost(folder.path()) {
        return Err(ServeError::State { path: folder.path().into(), why: start_record::explain_loss(folder.path()) });
    }
    let incomplete = |why: KeepError| ServeError::State { path: folder.path().into(), why: why.to_string() };
    let mut streams = Vec::new();
    let mut parts = Parts::check(&mut streams);
    let (savable, hash_order) = (node.keep(&mut parts), parts.hash_order);
    let savable = hash_order.filter(|_| !is_draining()).map_or(savable, |why| Err(KeepError::new(why)));
    let has_data = || folder.extent().is_ok_and(|extent| disk::exists(&folder.turns(extent.last)));
    if savable.is_ok()
        && let Some(why) = check_complete(|parts| node.keep(parts), has_data).map_err(incomplete)?
    {
        net.cx.log.line(Level::Warn, "unchecked_state", &[("why", &why)]);
    }
    let lock = folder.lock();
    let lock = block_file::open_locked(&lock).map_err(|error| refused(&lock, error))?;
    data_directory::protect(data);
    let mut extent = folder.extent()?;
    net.make_durable();
    let started = Instant::now();
    let mut replay = Replay {
        node,
        net,
        recovered,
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
    let path = folder.turns(extent.last);
    let file = block_file::open_locked(&path).map_err(|error| refused(&path, error))?;
    let mut is_first = true;
    let opened = BlockFile::open(file, &path, MAGIC, false, &mut |block| {
        replay.block(&block, std::mem::replace(&mut is_first, false))
    });
    let (mut file, cut) = opened.map_err(|error| refused(&path, error))?;
    if is_first && extent.snapshot == Some(extent.last) {
        // It was begun before the snapshot was made.
        let why = "its header and contents are missing: replace the member, or restore the whole service".into();
        return Err(ServeError::State { path, why });
    }
    if is_first {
        let known = replay.head.as_ref().map(|head| head.next(replay.net.cx.plan));
        let head = known.unwrap_or_else(|| Head::new(replay.net.cx.plan, replay.net.cx.me, recovered));
        file.append(&mut first_block(&head)?).map_err(|error| refused(&path, error.into()))?;
        if replay.head.is_none() {
            replay.begin(head).map_err(|error| refused(&path, error))?;
        }
    }
    if has_record {
        start_record::write(replay.net.cx.plan, replay.net.cx.me, data)?;
    }
    let Replay { head, turns, is_foreign, .. } = replay;
    let head = head.unwrap_or_default().next(net.cx.plan);
    let was_earlier_release = SEMANTICS.replace(Semantics::Current) != Semantics::Current;
    if turns == 0 {
        net.again();
    }
    if turns > 0 || extent.snapshot.is_some() {
        let took_ms = started.elapsed().as_millis();
        net.cx.log.line(Level::Info, "state_is_back", &[("turns", &turns), ("took_ms", &took_ms)]);
    }
    net.journal.cuts.extend(cut);
    let unusable = |error: std::io::Error| refused(folder.path(), error.into());
    if node.is_opaque() && crate::watchdog::open(folder.path(), is_first && extent.last == 0).map_err(unusable)? {
        // The call of a service explains the crash, so no message is to blame.
        let _ = disk::remove_file(&folder.path().join(quarantine::MARKER));
    }
    net.screening = quarantine::open(&folder, &net.cx.log).map_err(unusable)?;
    if is_foreign || was_earlier_release {
        // Each file has one writer: the executable that began this one may be unable to replay the entries that follow.
        extent.last += 1;
        let path = folder.turns(extent.last);
        file =
            BlockFile::begin(&path, MAGIC, &mut first_block(&head)?).map_err(|error| refused(&path, error.into()))?;
    }
    let writer = LogWriter::new(file, File::open(folder.path()).ok()).map_err(|error| refused(&path, error.into()))?;
    let mut settling = match savable {
        // Its only snapshot is the final one. A second process could still be writing that after this one has restarted.
        Ok(()) if hash_order.is_some() => Settling::new(folder, extent, head, None, u64::MAX),
        Ok(()) => Settling::new(folder, extent, head, options.settle, options.log_bytes),
        Err(why) => {
            net.cx.log.line(Level::Warn, "log_only_grows", &[("why", &why)]);
            None
        }
    };
    // The snapshot of a closed file is missing after a change of the writer, or if a crash has interrupted it.
    let has_run = turns > 0 || extent.snapshot.is_some();
    if let Some(settling) = settling.as_mut().filter(|_| has_run && hash_order.is_none() && !extent.closed().is_empty())
    {
        settling.start(&net.cx.log);
    }
    writer.shared.lock().is_lazy = net.cx.storage.is_lazy();
    let log = TurnLog::new(writer, settling, lock);
    if net.cx.storage.is_lazy() {
        lazy::go_live(net, log, turns == 0 && extent.snapshot.is_none(), options.message_bytes());
    } else {
        net.go_on(log, options.message_bytes());
    }
    Ok(())
}
