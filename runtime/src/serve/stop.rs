//! Graceful stop.

use super::Core;
use crate::ExitReason;
use crate::limits::{DRAIN_MS_MAX, DRAIN_QUIET_MS};
use std::rc::Rc;
use std::task::Poll;
use std::time::Duration;
use suki_runtime_base::signal::is_ignored;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::Instant;

/// Stops the process when `asked` is ready: refuses inputs, handles what has arrived, and ends.
pub async fn stop_when(core: Rc<Core>, asked: impl Future<Output = ()>) {
    asked.await;
    core.net.borrow_mut().cx.stopping = true;
    crate::answers::note_stop();
    drain(&core).await;
    core.net.borrow_mut().cx.finish(ExitReason::Stopped);
}

/// Waits until somebody asks the process to end: with SIGTERM, or with Ctrl-C at a terminal.
///
/// An ignored SIGINT stays ignored. SIGTERM does not, because a supervisor needs it to request the final snapshot.
pub async fn terminated() {
    let interrupt = Some(SignalKind::interrupt()).filter(|kind| !is_ignored(kind.as_raw_value()));
    let kinds = interrupt.into_iter().chain([SignalKind::terminate()]);
    let mut signals: Vec<_> = kinds.filter_map(|kind| signal(kind).ok()).collect();
    std::future::poll_fn(|context| match signals.iter_mut().any(|signal| signal.poll_recv(context).is_ready()) {
        true => Poll::Ready(()),
        false => Poll::Pending,
    })
    .await;
}

/// Waits until all queues are empty and no turn is taken, up to a time limit.
async fn drain(core: &Core) {
    let deadline = Instant::now() + Duration::from_millis(DRAIN_MS_MAX);
    let mut turns = None;
    while Instant::now() < deadline {
        let (now, drained) = {
            let net = core.net.borrow();
            (net.cx.counters.turns, net.is_drained())
        };
        if drained && turns == Some(now) {
            return;
        }
        turns = Some(now);
        tokio::time::sleep(Duration::from_millis(DRAIN_QUIET_MS)).await;
    }
}
