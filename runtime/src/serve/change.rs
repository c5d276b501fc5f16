//! A durable process in a change of plans: it follows the file with the stage, says how far it is, and lets its fault domain come to rest.

use super::{Core, turn};
use crate::control::{SessionPosition, StageStatus};
use crate::disk;
use crate::log::Level;
use crate::stage::{self, Stage};
use std::rc::Rc;
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::spawn_local;

/// Goes on to the stage that the file names, if there is one.
pub fn follow_file(core: &Core) {
    let Some(data) = core.options.data.as_deref().filter(|_| core.options.durable) else { return };
    // Rerouting needs sessions that never end.
    if core.net.borrow().members.exist() {
        return;
    }
    let named = disk::read_to_string(&data.join(stage::FILE)).ok().and_then(|name| Stage::named(name.trim()));
    let net = &mut *core.net.borrow_mut();
    if named.is_some_and(|stage| net.detour.ask_for_stage(&mut net.cx, stage)) {
        core.turn.notify_one();
    }
}

/// From SIGUSR1 on the process hears its fault domain only, and no client or timer.
pub fn isolate_when_asked(core: &Rc<Core>) {
    let can = core.net.borrow().detour.roots().exist();
    let Some(mut asked) = can.then(|| signal(SignalKind::user_defined1()).ok()).flatten() else { return };
    let core = core.clone();
    spawn_local(async move {
        asked.recv().await;
        isolate(&core);
    });
}

/// Makes the process ignore clients, timers and other fault domains.
pub fn isolate(core: &Core) {
    let mut net = core.net.borrow_mut();
    net.cx.is_isolated = true;
    net.cx.log.line(Level::Info, "isolated", &[]);
}

/// How far the process is, as one JSON object. All that it says is on disk.
pub fn status(core: &Core) -> String {
    turn::settle(core);
    let net = core.net.borrow();
    let sessions = |indices: &mut dyn Iterator<Item = usize>| {
        let sessions = indices.map(|index| {
            let peer = &net.peers[index];
            let position = SessionPosition { sent: peer.queue.outbox.end_position(), received: peer.received() };
            (net.cx.plan.name(peer.place), position)
        });
        sessions.collect()
    };
    let status = StageStatus {
        stage: net.detour.stage().name().into(),
        barriers: net.detour.barriers(),
        is_connected: net.peers.missing().next().is_none() && net.cx.ended.is_none(),
        is_isolated: net.cx.is_isolated,
        is_idle: !net.cx.wants_again(),
        domain: sessions(&mut net.detour.roots().inner()),
        roots: sessions(&mut net.detour.roots().links()),
    };
    serde_json::to_string(&status).unwrap_or_default()
}
