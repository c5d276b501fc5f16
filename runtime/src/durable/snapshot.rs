//! The state of a process between two turns, as a file. Its sections are the [`Head`], the names of the plan, the network, and
//! one for each operator that keeps a state.

use super::Names;
use crate::Node;
use crate::block_file::BlockError;
use crate::disk::{self, File};
use crate::folder::{Folder, PART};
use crate::keep::loading::Loading;
use crate::keep::old_data::inexact::{INCOMPLETE, incomplete_states};
use crate::keep::sections::{Saved, Writer};
use crate::keep::{CLIENTS_FORM, Parts};
use crate::net::{Net, Port};
use crate::stored::service_log::ServiceLog;
pub use crate::stored::snapshot::*;
use crate::turn_log::Head;
use std::path::Path;

/// The reason why a node does not start on the snapshot of another version. It cannot see which calls its peers have applied.
const OLD_CALLS: &str = "it has calls that only the previous version may apply. Run that version on all nodes until they have been \
                         idle for ten seconds, and stop them; or migrate all folders together with `upgrade`; or replace this member";

/// Writes the snapshot with this number: first beside its place, then it is complete and moved there.
///
/// # Errors
/// It cannot be written, or the program has a part that cannot be saved.
pub fn save(folder: &Folder, number: u64, head: &Head, node: &mut dyn Node, net: &Net) -> Result<(), BlockError> {
    let path = folder.state(number);
    let beside = path.with_extension(format!("{number}{PART}"));
    disk::replace_with(&path, &beside, || write(&beside, head, node, net))
}

fn write(path: &Path, head: &Head, node: &mut dyn Node, net: &Net) -> Result<File, BlockError> {
    let mut writer = Writer::new(path)?;
    writer.value(HEAD, head)?;
    writer.value(NAMES, &Names::of(net.cx.plan))?;
    writer.value(NETWORK, &net.links())?;
    writer.value(CALLERS, &net.clients.callers())?;
    writer.value(FORMS, &net.cx.plan.forms())?;
    writer.value(PORTS, &Port::all(net.cx.plan))?;
    writer.value(EARLIER, &net.detour.earlier())?;
    writer.value(DETOUR, &net.detour.saved(&net.cx, &net.peers))?;
    writer.value(LIMIT, &net.cx.message_limit)?;
    writer.value(GENERATION, &net.clients.generation())?;
    if let Some(members) = net.members.saved(&net.cx, &net.peers) {
        writer.value(MEMBERS, &members)?;
    }
    if !net.incomplete_states.is_empty() {
        writer.value(INCOMPLETE, &net.incomplete_states)?;
    }
    node.keep(&mut Parts::save(&mut writer))?;
    Ok(writer.finish()?)
}

/// Gives `node` and `net` the state in a snapshot. Returns its head, and whether all channels have the forms that they had.
///
/// # Errors
/// The file is damaged, or belongs to another program.
pub fn load(path: &Path, node: &mut dyn Node, net: &mut Net) -> Result<(Head, bool), BlockError> {
    let mut saved = open(path)?;
    let head: Head = saved.value(HEAD)?;
    let forms: Vec<u64> = saved.value(FORMS).unwrap_or_default();
    let has_same_forms = !forms.is_empty() && forms == net.cx.plan.forms();
    head.fits(net.cx.plan, net.cx.me, has_same_forms).map_err(BlockError::Refused)?;
    net.cx.message_limit = saved.value(LIMIT).unwrap_or_default();
    net.clients.restore_generation(saved.value(GENERATION).unwrap_or_default());
    net.restore(saved.value(NETWORK)?).map_err(BlockError::Refused)?;
    net.detour
        .restore(&net.cx, &mut net.peers, saved.value(DETOUR).unwrap_or_default())
        .map_err(BlockError::Refused)?;
    net.members.restore(&net.cx, &mut net.peers, saved.value(MEMBERS).ok());
    net.detour.restore_earlier(saved.value(EARLIER).unwrap_or_default());
    let callers = callers(&mut saved);
    let clients_form = saved.value(CLIENTS_FORM).ok();
    // Where messages are the same, states may change. Other code for the same plan may also name or lay them out differently.
    let may_differ = if head.plan() == net.cx.plan.hash { !head.is_current(net.cx.plan) } else { has_same_forms };
    let mut old_log = ServiceLog::default();
    if may_differ && node.is_opaque() {
        old_log.read(net.cx.me.member, &mut saved)?;
    }
    let incomplete = incomplete_states(&mut saved)?;
    let mut loading = if may_differ {
        let mut streams = Vec::new();
        node.keep(&mut Parts::check(&mut streams))?;
        Loading::earlier(saved, &streams)
    } else {
        Loading::own(saved)
    };
    loading.is_same_plan = head.plan() == net.cx.plan.hash;
    let is_partitioned = net.cx.plan.processes[usize::from(net.cx.me.process)].parts > 1;
    loading.restarted = (is_partitioned && !loading.is_same_plan).then_some(net.cx.me.part);
    node.keep(&mut Parts::load(&mut loading))?;
    net.incomplete_states = loading.incomplete.take().unwrap_or(incomplete);
    if let Some(why) = loading.refused().or_else(|| old_log.has_calls().then(|| OLD_CALLS.into())) {
        return Err(BlockError::Refused(why));
    }
    if clients_form.is_some() && clients_form == loading.clients_form {
        net.clients.accept_callers(callers);
        // Clients of another version of the program keep their sessions.
        if head.plan() != net.cx.plan.hash && !net.clients.callers().contains(&head.plan()) {
            net.clients.accept_callers([head.plan()]);
        }
    }
    Ok((head, has_same_forms))
}

/// Other plans whose clients the process had.
pub fn callers(saved: &mut Saved) -> Vec<u64> {
    saved.value(CALLERS).unwrap_or_default()
}
