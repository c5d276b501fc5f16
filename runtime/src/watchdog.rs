//! Ends the node of a service whose read does not return.
//!
//! A method cannot be interrupted, and the retries of a read carry it to every node. A read is in no log, so a restart gets rid of it.
//! Writes have no limit: a restart would apply them again.

use crate::log::{Level, Logger};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// The checks that a read may last. It exceeds the time for which clients retry by default, so that one restart is enough.
const CHECKS_MAX: u32 = 15;
/// The time between two checks. Counting them keeps a suspended process from being taken for a stuck one.
const INTERVAL: Duration = Duration::from_secs(1);

/// The service and the method of the running read, and the checks that have seen it.
type Read = ([&'static str; 2], u32);

#[derive(Default)]
struct Watchdog(Mutex<Option<Read>>);

thread_local! {
    static WATCHDOG: Arc<Watchdog> = Watchdog::start();
}

/// Runs a read under the time limit.
pub fn watch<T>(service: &'static str, method: &'static str, read: impl FnOnce() -> T) -> T {
    WATCHDOG.with(|watchdog| watchdog.watch([service, method], read))
}

impl Watchdog {
    /// Starts the thread that checks. It ends when the result is dropped.
    fn start() -> Arc<Self> {
        let watchdog = Arc::<Self>::default();
        let (watched, log) = (Arc::downgrade(&watchdog), Logger::here());
        let started = std::thread::Builder::new().name("watchdog".into()).spawn(move || {
            while let Some(watchdog) = watched.upgrade() {
                if let Some([service, method]) = watchdog.check() {
                    let why = format!("the read `{service}::{method}` has not returned within {CHECKS_MAX} s: look for an endless loop");
                    log.line(Level::Warn, "ending", &[("why", &why)]);
                    std::process::exit(1);
                }
                std::thread::sleep(INTERVAL);
            }
        });
        if let Err(why) = started {
            Logger::here().line(Level::Warn, "no_watchdog", &[("why", &why)]);
        }
        watchdog
    }

    fn watch<T>(&self, name: [&'static str; 2], read: impl FnOnce() -> T) -> T {
        /// Ends the read, also if it panics.
        struct End<'a>(&'a Watchdog);
        impl Drop for End<'_> {
            fn drop(&mut self) {
                *self.0.running() = None;
            }
        }
        *self.running() = Some((name, 0));
        let _end = End(self);
        read()
    }

    /// Returns the name of the running read if it has exceeded the limit.
    fn check(&self) -> Option<[&'static str; 2]> {
        let mut running = self.running();
        let (name, checks) = running.as_mut()?;
        *checks += 1;
        (*checks > CHECKS_MAX).then_some(*name)
    }

    fn running(&self) -> MutexGuard<'_, Option<Read>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_single_long_read_exceeds_the_limit() {
        let (watchdog, name) = (Watchdog::default(), ["Ledger", "pages"]);
        let after = |checks| (0..checks).find_map(|_| watchdog.check());
        let reads = [CHECKS_MAX, CHECKS_MAX, CHECKS_MAX + 1].map(|checks| watchdog.watch(name, || after(checks)));
        assert_eq!(reads, [None, None, Some(name)]);
        assert!(crate::poison::catch(|| watchdog.watch::<()>(name, || panic!("a bug"))).is_none());
        assert_eq!(after(2 * CHECKS_MAX), None);
    }
}
