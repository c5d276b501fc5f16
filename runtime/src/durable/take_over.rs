//! Migrates the state of drained processes to another version or plan of their program. Their files stay unchanged.

use super::fleet::{self, Resting};
use super::locations::Locations;
use super::succession::{self, Succession};
use super::{callers, programs, snapshot};
use crate::block_file::{self, BlockError, BlockFile};
use crate::folder::Folder;
use crate::journal::Journal;
use crate::keep::epochs::{BLOCKS_IN_FLIGHT, PER_EPOCH};
use crate::keep::loading::{Loading, old_titles};
use crate::keep::{Parts, identity};
use crate::log::Logger;
use crate::net::{Net, SavedDetour};
use crate::rejoin::Layout;
use crate::stage::{self, Stage};
use crate::stored::origin::Origin;
use crate::stored::report::{Inspection, ProcessMigration, StoredProcess};
use crate::stored::service_log::ServiceLog;
use crate::turn_log::{Head, MAGIC, first_block, refused};
use crate::{Flush, JournalError, Node, Options, Place, Plan, Recovered, ServeError, disk};
use std::collections::BTreeMap;

/// The number of the first file of turns.
const FIRST: u64 = 1;

/// Looks what is in a folder, without changing it. For `is_opaque`, see [`Node::is_opaque`].
///
/// # Errors
/// A file cannot be used.
pub fn inspect(plan: &Plan, layout: &Layout, is_opaque: bool, from: &Origin) -> Result<Inspection, ServeError> {
    let processes = fleet::members(&from.folder, &from.domain)?;
    let places: Vec<String> = plan.places().map(|place| plan.name(place)).collect();
    // Taking over ends a change of plans that was interrupted.
    let is_changing = disk::exists(&from.folder.join(stage::FILE));
    for one in &processes {
        one.head.writer().check_codec().map_err(|why| ServeError::State { path: from.folder.clone(), why })?;
    }
    let needs_full_stop = processes.iter().any(|StoredProcess { head, .. }| {
        head.has_other_partitioning(plan)
            || (head.plan() == plan.hash && !head.has_shape_of(plan))
            || (is_opaque && !head.is_current(plan))
    });
    let is_own = !is_changing
        && !needs_full_stop
        && processes.iter().all(|one| one.plan == plan.hash && places.contains(&one.name));
    let has_other_writer = processes.iter().any(|one| !one.head.is_current(plan));
    let (mut restless, mut refused, mut locations) = (Vec::new(), Vec::new(), BTreeMap::new());
    let mut log = ServiceLog::default();
    if !is_own || has_other_writer {
        let unsettled = processes.iter().filter(|one| !one.is_settled);
        restless.extend(unsettled.map(|one| format!("{} has log entries that are not in a snapshot", one.name)));
        if restless.is_empty() {
            let mut all = processes.iter().map(Resting::read).collect::<Result<Vec<_>, _>>()?;
            for one in all.iter_mut().filter(|_| is_opaque) {
                log.read(one.member().unwrap_or(0), &mut one.file)
                    .map_err(|error| ServeError::State { path: from.folder.clone(), why: error.to_string() })?;
            }
            let (found, are_all) = (Locations::new(&from.folder, &all, plan, layout), from.domain.is_empty());
            restless = fleet::on_their_way(&all, are_all, |from, to| are_all && found.may_lose(from, to));
            let dealers = all.iter().filter(|one| one.file.find(|title| title.name == BLOCKS_IN_FLIGHT).is_some());
            restless.extend(dealers.map(|one| format!("{} has blocks of a split file in flight", one.name)));
            (refused, locations) = (found.conflicts(), found.old);
        }
    }
    Ok(Inspection {
        processes,
        is_own,
        has_other_writer,
        needs_full_stop,
        restless,
        refused,
        has_other_messages: false,
        locations,
        unapplied: log.unapplied(),
        retained: log.retained(),
    })
}

/// Returns whether the snapshot of a `stored` process of this plan has other keys, types or initial values than its `node`.
pub fn has_other_meanings(stored: &StoredProcess, node: &mut dyn Node) -> bool {
    let mut streams = Vec::new();
    let mut parts = Parts::check(&mut streams);
    // A process reports whatever keeps it from reading its own state.
    let list = node.keep(&mut parts).ok().and(parts.list.take());
    let file = stored.snapshot.and_then(|number| snapshot::open(&stored.folder.state(number)).ok());
    file.zip(list).is_some_and(|(mut file, list)| {
        crate::keep::initial::has_other_values(&mut file, &parts)
            || identity::has_other_meanings(file, &list) == Ok(true)
    })
}

/// Makes the first snapshot of a process in `options.data` from the states in `from`, which stay as they are.
///
/// # Errors
/// Fails if the old processes are not drained, or a file cannot be used. States that do not fit are in the report.
pub fn take_over(
    plan: &'static Plan,
    process: u16,
    options: &Options,
    mut node: Box<dyn Node>,
    from: &Origin,
) -> Result<ProcessMigration, ServeError> {
    let me = Place { process, member: options.member, part: options.part };
    let data = options.data.as_deref().ok_or(JournalError::NoFolder)?;
    let folder = Folder::new(data, &plan.name(me));
    let failed = |error: BlockError| refused(&folder.state(FIRST), error);
    let mut streams = Vec::new();
    node.keep(&mut Parts::check(&mut streams)).map_err(|error| failed(error.into()))?;
    let mut old = Vec::new();
    let stored = fleet::members(&from.folder, &from.domain)?;
    for member in &stored {
        let resting = Resting::read(member)?;
        resting.head.writer().check_codec().map_err(|why| failed(BlockError::Refused(why)))?;
        if resting.member() == Some(me.member) {
            old.push(resting);
        }
    }
    crate::keep::check_complete(|parts| node.keep(parts), || !old.is_empty()).map_err(|error| failed(error.into()))?;
    let mut net = Net::new(plan, me, 0, Flush::Turn, Journal::noted());
    net.cx.log = Logger::silent();
    net.members.join(&mut net.cx, &mut net.peers, node.layout(), true);
    net.make_durable();
    let identity = match node.layout().cluster_at(plan, me) {
        None => None,
        Some(cluster) => match succession::identity(plan, me, cluster, &old, &from.folder).map_err(failed)? {
            Succession::State(identity) => Some(identity),
            Succession::Unused(identity) => {
                identity.iter().try_for_each(|it| it.create(data, &plan.name(me))).map_err(|it| failed(it.into()))?;
                return Ok(ProcessMigration {
                    process: plan.name(me),
                    taken: Vec::new(),
                    before: Vec::new(),
                    clients: 0,
                    applied: Vec::new(),
                });
            }
        },
    };
    if let Some(identity) = identity {
        net.members.resume_as(&mut *node, identity.incarnation);
    }
    let mut head = Head::new(plan, me, &Recovered::default());
    if !from.domain.is_empty() {
        // If the change is interrupted before this process has started, only this program can receive what others have for it.
        programs::keep_program(plan, me, &from.folder, from.text.as_deref()).map_err(|error| failed(error.into()))?;
        head = go_on_apart(&old, head, &mut net).map_err(|why| failed(BlockError::Refused(why)))?;
    }
    let identities: Vec<_> = old.iter().map(|one| one.links.identities()).collect();
    let callers = callers::Callers::of(&mut old, &net);
    // Under the same plan, a process with epochs resumes from its own snapshot, even within an epoch.
    let resumed = old.iter().position(|one| one.name == plan.name(me)).filter(|_| {
        streams.contains(&&crate::keep::EPOCH_PROGRESS)
            && old.iter().all(|one| one.head.plan() == plan.hash && !one.head.has_other_partitioning(plan))
    });
    let is_same_plan = old.iter().all(|one| one.head.plan() == plan.hash);
    let mut files: Vec<_> = old.into_iter().map(|one| one.file).collect();
    for file in files.iter_mut().filter(|_| resumed.is_none()) {
        let names: Vec<String> = file.value(PER_EPOCH).unwrap_or_default();
        file.sections.retain(|section| !names.contains(&section.title.name));
    }
    crate::keep::old_data::handlers::assemble(&mut files).map_err(|error| failed(error.into()))?;
    let before = old_titles(&files).into_iter().map(|title| {
        let entries = files
            .iter()
            .flat_map(|file| &file.sections)
            .filter(|one| crate::keep::loading::is_same(&one.title, &title));
        let entries = entries.map(|section| section.entries).sum();
        (title, entries)
    });
    let mut before = Vec::from_iter(before);
    let mut loading = match resumed {
        Some(own) => {
            // Only the process that reads a snapshot knows the names of its states.
            before.retain(|(title, _)| files[own].find(|it| crate::keep::loading::is_same(it, title)).is_some());
            Loading::earlier(files.swap_remove(own), &streams)
        }
        None => Loading::take_over(files, me.part, &streams),
    };
    (loading.is_same_plan, loading.renamed) = (is_same_plan, from.renamed.clone());
    loading.dropped.clone_from(&from.dropped);
    node.keep(&mut Parts::load(&mut loading)).map_err(|error| failed(error.into()))?;
    net.incomplete_states = loading.incomplete.take().unwrap_or_default();
    callers::take_over(&callers, loading.clients_form, &mut net).map_err(|why| failed(BlockError::Refused(why)))?;
    // New clients are told that others have used the state.
    identities.into_iter().for_each(|found| net.clients.merge_identities(found));
    let mut write = || -> Result<(), BlockError> {
        // It makes the folder, and keeps others away.
        let _lock = block_file::lock(&folder.lock())?;
        identity.iter().try_for_each(|identity| identity.write(data, &plan.name(me)))?;
        snapshot::save(&folder, FIRST, &head, &mut *node, &net)?;
        let mut first = first_block(&head).map_err(|error| BlockError::Refused(error.to_string()))?;
        BlockFile::begin(&folder.turns(FIRST), MAGIC, &mut first)?;
        Ok(())
    };
    write().map_err(failed)?;
    let clients = net.clients.len();
    before.iter_mut().for_each(|(title, _)| title.name = loading.old_label(title));
    let applied = Vec::from_iter(std::mem::take(&mut loading.applied));
    Ok(ProcessMigration { process: plan.name(me), taken: loading.into_taken(), before, clients, applied })
}

/// Lets a process begin while fault domains are apart: a root process continues the sessions that it had with the others. Returns its head.
fn go_on_apart(old: &[Resting], head: Head, net: &mut Net) -> Result<Head, String> {
    if let Some(one) = old.iter().find(|one| one.detour.stage != Stage::Apart) {
        return Err(format!("{} still has direct sessions with other fault domains", one.name));
    }
    if !net.detour.roots().is_root() {
        return net.detour.restore(&net.cx, &mut net.peers, SavedDetour::apart()).map(|()| head);
    }
    let root = old.iter().find(|one| one.name == head.process()).ok_or("the old plan has a different root process")?;
    net.detour.restore(&net.cx, &mut net.peers, root.detour.clone())?;
    Ok(head.following(&root.head))
}

#[cfg(test)]
mod tests;
