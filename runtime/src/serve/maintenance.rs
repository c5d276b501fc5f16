//! Periodic maintenance, independent of arriving messages.

use super::{Core, change, divergence, rejoin};
use crate::durable::{TurnLog, lazy};
use crate::limits::{FRAME_ROUNDS_MAX, MAINTENANCE_MS};
use crate::log::Level;
use crate::tls::Tls;
use std::rc::Rc;
use std::time::Duration;
use tokio::time::{MissedTickBehavior, interval};

/// Runs maintenance rounds forever. Timeouts count rounds, not time: a process that was suspended does not declare its
/// peers late.
pub async fn maintain(core: Rc<Core>) {
    let mut interval = interval(Duration::from_millis(MAINTENANCE_MS));
    interval.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        interval.tick().await;
        // Reads what has arrived meanwhile before looking for silent peers.
        tokio::task::yield_now().await;
        change::follow_file(&core);
        let mut net = core.net.borrow_mut();
        match core.tls.as_ref().map(Tls::refresh) {
            None | Some(Ok(false)) => {}
            Some(Ok(true)) => {
                net.log.forget();
                net.log.line(Level::Info, "new_certificates", &[]);
            }
            Some(Err(why)) => net.log.line(Level::Warn, "old_certificates_stay_in_use", &[("why", &why)]),
        }
        if let Some(why) = core.tls.as_ref().and_then(Tls::warning) {
            net.log.once("certificate", &[("why", &why)]);
        }
        rejoin::follow_wanted(&core, &mut net);
        divergence::enforce(&core, &mut net);
        net.check_readiness();
        net.check_peers();
        net.check_clients(FRAME_ROUNDS_MAX);
        net.check_settling();
        lazy::maintain(&mut **core.node.borrow_mut(), &mut net);
        crate::poison::expire_checkpoints();
        net.trim();
        if net.durable.as_ref().is_some_and(TurnLog::is_due)
            || net.has_changes()
            || (net.is_lazy() && net.wants_again())
        {
            core.turn.notify_one();
        }
        net.log.end_round();
    }
}
