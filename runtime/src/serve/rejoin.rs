//! The start and the handshakes of a process in a program with `#[rejoin]`.

use super::{Core, divergence, turn};
use crate::durable::lazy;
use crate::folder::Folder;
use crate::ids::random_id;
use crate::log::Level;
use crate::net::{Bond, Net};
use crate::rejoin::{Identity, Incarnation, Layout, Storage, Wanted, set_self_incarnation};
use crate::transport::Reading;
use crate::wire::fields::Fields;
use crate::wire::greeting::{GREETING_BYTES, Greeting};
use crate::wire::hello::Refusal;
use crate::{ExitReason, Node, Options, Place, Plan, Recovered, ServeError};
use std::path::Path;
use tokio::io::AsyncReadExt;

/// Reads the identity of a process with a disk, and checks that its folder may be used.
fn identity(data: &Path, name: &str) -> Result<Identity, ServeError> {
    let folder = Folder::new(data, name);
    let refused = |why: &str| ServeError::State { path: folder.path().into(), why: why.into() };
    match Identity::read(data, name).map_err(|error| refused(&error.to_string()))? {
        None => Err(refused(
            "the folder is missing or empty, so this member may have lost its state. Mount its volume, replace the member with \
             `suki-opt member replace`, or create a new one with `suki-opt member init`",
        )),
        Some(found) if found.is_outdated => Err(refused(
            "the folder is an old copy: a peer has seen a later start of this process. Put back the latest folder, or replace \
             the member with `suki-opt member replace`",
        )),
        Some(found) if !divergence::may_start(&found) => Err(refused(Identity::DIVERGED)),
        Some(found) if found.starts > 0 && folder.check_unused().is_ok() => Err(refused(
            "the process has run before, but its log is missing. Replace the member with `suki-opt member replace`",
        )),
        Some(found) => Ok(found),
    }
}

/// Prepares a process before it opens its state: a diskless one ignores `--durable`, and one with a disk needs its identity.
/// Returns the stored incarnation.
///
/// # Errors
/// Fails if the folder has no identity, or must not be used.
pub fn prepare(plan: &Plan, me: Place, layout: &Layout, options: &mut Options) -> Result<Incarnation, ServeError> {
    let Some(cluster) = layout.cluster_at(plan, me) else { return Ok(Incarnation::FOUNDER) };
    options.durable &= cluster.storage != Storage::None;
    match options.data.as_deref().filter(|_| options.durable) {
        Some(data) => Ok(identity(data, &plan.name(me))?.incarnation),
        None => Ok(Incarnation::FOUNDER),
    }
}

/// Gives a process its incarnation after it has opened its state, and reads the wanted slots. `has_disks` is the flag `--durable`.
/// `known` is the generation of its predecessor, if it had to ask for that.
///
/// # Errors
/// Fails if the identity cannot be written, or if the file `wanted` is not valid.
pub fn start(
    node: &mut dyn Node,
    net: &mut Net,
    options: &Options,
    has_disks: bool,
    known: Option<u64>,
) -> Result<(), ServeError> {
    let (plan, me) = (net.cx.plan, net.cx.me);
    if !net.members.exist() {
        return Ok(());
    }
    let path = options.membership.shared_file(Wanted::FILE);
    let wanted = Wanted::read(&path).map_err(|error| failed(&path, &error))?;
    let (is_root, name) = (plan.root_of(me) == me, plan.name(me));
    let greeting = match (net.members.storage(), options.data.as_deref()) {
        (None, _) => Greeting { nonce: net.cx.incarnation, ..net.members.greeting() },
        (Some(storage @ (Storage::Durable | Storage::Lazy)), Some(data)) => {
            // The folder is locked by now.
            let mut identity = Identity::read(data, &name).map_err(|error| failed(data, &error))?.unwrap_or_default();
            identity.starts += 1;
            divergence::start(&mut identity);
            // This leaves room for restarts of the predecessor, and stays below a successor with the next version.
            let lowest = known.map_or(0, |known| known.saturating_add(Identity::GENERATIONS_PER_MEMBER / 2));
            identity.incarnation.generation = identity.incarnation.generation.max(lowest);
            identity.is_unordered = false;
            identity.incarnation.generation += u64::from(storage == Storage::Lazy && is_root);
            identity.write(data, &name).map_err(|error| failed(data, &error))?;
            let incarnation = (is_root || storage == Storage::Durable).then_some(identity.incarnation);
            Greeting { incarnation, starts: identity.starts, nonce: random_id() }
        }
        (Some(_), _) => {
            // A service without disks has founders too, but only the membership directory shows that this is a first start.
            let is_founder = node.layout().cluster_at(plan, me).is_some_and(|cluster| me.member < cluster.founders)
                && !has_disks
                && wanted.version == 0
                && options.membership.is_first_start(plan, me);
            let drawn = Identity::draw(known.unwrap_or(0)).incarnation;
            let incarnation = Incarnation { id: if is_founder { 0 } else { drawn.id }, ..drawn };
            Greeting { incarnation: is_root.then_some(incarnation), starts: 0, nonce: random_id() }
        }
    };
    net.members.set_greeting(greeting);
    net.members.want(&mut net.cx, &mut net.peers, wanted);
    if let Some(incarnation) = greeting.incarnation {
        incarnate(node, net, incarnation);
    }
    Ok(())
}

fn failed(path: &Path, error: &std::io::Error) -> ServeError {
    ServeError::State { path: path.into(), why: error.to_string() }
}

/// Prepares the node for the first turn of an incarnation.
fn incarnate(node: &mut dyn Node, net: &mut Net, incarnation: Incarnation) {
    net.members.set_greeting(Greeting { incarnation: Some(incarnation), ..net.members.greeting() });
    set_self_incarnation(incarnation);
    match net.members.storage() {
        None | Some(Storage::Durable) => {}
        Some(Storage::None) => {
            node.renew();
            if let Err(error) = node.start(&Recovered::default()) {
                net.fail(error.to_string());
            }
        }
        Some(Storage::Lazy) => {
            node.reset_volatile();
            lazy::turn(node, net);
        }
    }
}

/// Reads the file `wanted` in a maintenance round.
pub fn follow_wanted(core: &Core, net: &mut Net) {
    if net.members.exist() {
        match Wanted::read(&core.options.membership.shared_file(Wanted::FILE)) {
            Ok(wanted) => net.members.want(&mut net.cx, &mut net.peers, wanted),
            Err(error) => net.cx.log.once("wanted_ignored", &[("why", &error)]),
        }
    }
}

/// Returns the greeting that follows the hello or the welcome for a peer, if their handshake has one.
pub fn greeting(net: &Net, index: usize) -> Option<Greeting> {
    (net.peers[index].bond() != Bond::Fixed).then(|| net.members.greeting())
}

/// Reads the greeting that follows a hello or a welcome, if one `is_expected`.
pub async fn read_greeting(reading: &mut Reading, is_expected: bool) -> std::io::Result<Option<Greeting>> {
    if !is_expected {
        return Ok(None);
    }
    let mut bytes = [0; GREETING_BYTES];
    reading.read_exact(&mut bytes).await?;
    Ok(Greeting::decode(&mut Fields(&bytes)))
}

/// Returns whether this process or the peer at `index` is the root process of this member.
fn has_root(net: &Net, index: usize) -> bool {
    [net.cx.me, net.peers[index].place].contains(&net.cx.plan.root_of(net.cx.me))
}

/// Returns whether a handshake with a peer is possible yet. A member begins open sessions only while it has all its processes.
pub fn may_meet(net: &Net, index: usize) -> bool {
    match net.peers[index].bond() {
        Bond::Fixed => true,
        Bond::Inner => has_root(net, index) || !net.members.awaits_incarnation(),
        Bond::Open => net.peers.domain_stands(),
    }
}

/// Handles the greeting of a peer, before its session is resumed. `token` names its end of the session. `met` is the token of this
/// end that its hello names, or 0.
///
/// # Errors
/// [`Refusal::Stopping`] and [`Refusal::Resume`] ask the peer to try again; the latter without its session. Others are final.
pub fn meet(core: &Core, index: usize, greeting: Option<Greeting>, token: u64, met: u64) -> Result<(), Refusal> {
    let mut borrowed = core.net.borrow_mut();
    let net = &mut *borrowed;
    let greeting = match (net.peers[index].bond(), greeting) {
        (Bond::Fixed, None) => return Ok(()),
        (Bond::Fixed, Some(_)) | (_, None) => return Err(Refusal::Plan),
        _ if net.cx.stopping || net.cx.ended.is_some() || !may_meet(net, index) => return Err(Refusal::Stopping),
        (Bond::Inner, Some(greeting)) => return meet_inner(core, net, index, greeting, token, met),
        (Bond::Open, Some(greeting)) => greeting,
    };
    core.turn.notify_one();
    if let Err(refusal) = net.members.check_greeting(&net.cx, &net.peers, index, &greeting) {
        net.peers[index].pause_dialing();
        return Err(refusal);
    }
    let is_stale = |net: &Net| met != 0 && met != net.peers.token(&net.cx, index);
    if !is_stale(net) && net.peers[index].met().is_some_and(|known| known != token) {
        net.peers.end_open(&mut net.cx, index, "it has begun a new session");
    }
    if is_stale(net) {
        return Err(Refusal::Resume);
    }
    net.peers.begin_open(&mut net.cx, index, token, greeting);
    drop(borrowed);
    // After a crash, a durable process must not offer the same queue to another session.
    turn::settle(core);
    Ok(())
}

/// Handles the greeting of a process of the same member.
fn meet_inner(core: &Core, net: &mut Net, index: usize, other: Greeting, token: u64, met: u64) -> Result<(), Refusal> {
    let peer = &net.peers[index];
    let own = net.members.greeting().incarnation;
    if net.cx.storage.is_durable() || !has_root(net, index) {
        if own != other.incarnation && net.cx.storage.is_durable() {
            let name = peer.name.clone();
            net.cx.log.once("peer_refused", &[("peer", &name), ("why", &"its folder belongs to another member")]);
        }
        return if own == other.incarnation { Ok(()) } else { Err(Refusal::Stopping) };
    }
    // If one process has restarted, the older one exits. Were it the other way round, the two could take turns for ever.
    if peer.met().is_some_and(|known| known != token) {
        net.peers.give_up(&mut net.cx, index, "it has restarted");
        return Err(Refusal::Stopping);
    }
    if met != 0 && met != net.cx.incarnation {
        return Err(Refusal::Resume);
    }
    let (None, Some(incarnation)) = (own, other.incarnation) else { return Ok(()) };
    if let Some(data) = core.options.data.as_deref().filter(|_| net.cx.storage.is_lazy()) {
        let stored = Identity::read(data, &core.plan.name(core.me)).ok().flatten();
        if stored.is_none_or(|stored| stored.incarnation.id != incarnation.id) {
            net.fail("its folder belongs to another member than that of its root process: replace the member".into());
            return Err(Refusal::Stopping);
        }
    }
    incarnate(&mut **core.node.borrow_mut(), net, incarnation);
    core.turn.notify_one();
    Ok(())
}

/// Handles the refusal of an open session that this process has asked for. Returns false if it has no special meaning.
pub fn refused(core: &Core, net: &mut Net, index: usize, refusal: Refusal) -> bool {
    match refusal {
        Refusal::Stopping => {}
        Refusal::Resume => {
            net.peers.end_open(&mut net.cx, index, "it has ended the session");
            core.turn.notify_one();
        }
        Refusal::Incarnation => {
            let name = net.peers[index].name.clone();
            net.cx.log.line(
                Level::Warn,
                "fenced",
                &[("peer", &name), ("why", &"it knows another incarnation of this member")],
            );
            net.cx.finish(ExitReason::Fenced(name));
        }
        Refusal::Fenced => net.peers.fence_old_copy(&mut net.cx, index),
        _ => return false,
    }
    true
}

/// Records in the identity of a process that ends that its folder is an old copy, if a peer has shown that.
///
/// Otherwise each restart would bring the number of starts closer to the one that the peer knows.
pub fn finish(core: &Core, net: &Net) {
    let is_outdated = net.peers.is_outdated();
    let name = core.plan.name(core.me);
    if let Some(data) = core.options.data.as_deref().filter(|_| is_outdated && core.options.durable)
        && let Ok(Some(mut identity)) = Identity::read(data, &name)
    {
        identity.is_outdated = true;
        if let Err(error) = identity.write(data, &name) {
            net.cx.log.line(Level::Warn, "identity_not_written", &[("why", &error)]);
        }
    }
}
