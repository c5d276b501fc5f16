//! Drains the executables of 0.1.4 and earlier, whose timers cannot be stopped by a variable.

use super::{Migration, POLL_INTERVAL, Running};
use crate::admin::{Statuses, is_quiescent};
use crate::{Result, admin};
use std::time::{Duration, Instant};

/// The time that an isolated fault domain gets to become quiescent.
const ISOLATION_TIMEOUT: Duration = Duration::from_secs(5);

impl Migration<'_> {
    /// Isolates one fault domain after another, and waits each time until its processes have handled all of their messages.
    ///
    /// This also stops the timers of executables that ignore [`TIMERS_STOPPED`](super::TIMERS_STOPPED). Stopping the processes would not suffice: each one
    /// exits after a short silence, while a message may still be on its way through the others.
    pub(super) fn isolate_domains(&self, running: &mut [Running]) -> Result<()> {
        for at in 0..running.len() {
            // A process that reports peers in its fault domain has installed its signal handler.
            let status = admin::stage(&running[at].1).filter(|it| !it.is_isolated && !it.domain.is_empty());
            let Some(status) = status else { continue };
            let first = running[at].0.name.clone();
            let is_member = |(child, _): &&mut Running| child.name == first || status.domain.contains_key(&child.name);
            let mut domain = Vec::from_iter(running.iter_mut().filter(is_member));
            domain.iter_mut().for_each(|(child, _)| child.isolate());
            let (began, mut before) = (Instant::now(), Statuses::new());
            while began.elapsed() < ISOLATION_TIMEOUT {
                self.context.stop.check()?;
                let now = Statuses::from_iter(domain.iter().map(|it| (it.0.name.clone(), admin::stage(&it.1))));
                // Processes are polled in sequence, so only an identical second round shows that nothing was sent in between.
                if now.values().any(Option::is_none) || (now == before && is_quiescent(&now)) {
                    break;
                }
                before = now;
                std::thread::sleep(POLL_INTERVAL);
            }
        }
        Ok(())
    }
}
