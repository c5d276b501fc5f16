//! Ends the node of a service whose method does not return.
//!
//! A method cannot be interrupted. A read is in no log, so a restart gets rid of it. A write comes back after the restart, so it is
//! first recorded as [`overdue`].

pub mod overdue;

use crate::log::{Level, Logger};
use overdue::Write;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// The checks that a method may last. It exceeds the time for which clients retry by default, so that one restart is enough.
const CHECKS_MAX: u32 = 15;
/// The checks after which the return of a write is recorded, because a repetition of it might exceed the limit.
const CHECKS_SLOW: u32 = 2;
/// The time between two checks. Counting them keeps a suspended process from being taken for a stuck one.
const INTERVAL: Duration = Duration::from_secs(1);

/// The running call.
#[derive(Default)]
struct Call {
    /// The service and the method; `None` between calls.
    name: Option<[&'static str; 2]>,
    key: String,
    checks: u32,
    write: Option<Write>,
    folder: Option<PathBuf>,
}

#[derive(Default)]
struct Watchdog(Mutex<Call>);

thread_local! {
    static WATCHDOG: Arc<Watchdog> = Watchdog::start();
}

/// Runs a method under the time limit. A `write` has no limit during a replay, or in a process without a data directory.
#[inline]
pub fn watch<T>(name: [&'static str; 2], key: &str, write: Option<Write>, method: impl FnOnce() -> T) -> T {
    overdue::with_folder(|folder| match (write, folder) {
        (Some(_), None) => method(),
        _ => WATCHDOG.with(|watchdog| watchdog.watch(name, key, write.zip(folder), method)),
    })
}

fn exit(log: &Logger, why: &str) -> ! {
    log.line(Level::Warn, "ending", &[("why", &why)]);
    std::process::exit(1)
}

impl Watchdog {
    /// Starts the thread that checks. It ends when the result is dropped.
    fn start() -> Arc<Self> {
        let watchdog = Arc::<Self>::default();
        let (watched, log) = (Arc::downgrade(&watchdog), Logger::here());
        let started = std::thread::Builder::new().name("watchdog".into()).spawn(move || {
            while let Some(watchdog) = watched.upgrade() {
                // The lock keeps a write from returning once it is recorded as overdue.
                let mut call = watchdog.call();
                if let Some(why) = call.check() {
                    exit(&log, &why);
                }
                drop(call);
                std::thread::sleep(INTERVAL);
            }
        });
        if let Err(why) = started {
            Logger::here().line(Level::Warn, "no_watchdog", &[("why", &why)]);
        }
        watchdog
    }

    fn watch<T>(
        &self,
        name: [&'static str; 2],
        key: &str,
        write: Option<(Write, &Path)>,
        method: impl FnOnce() -> T,
    ) -> T {
        /// Ends the call, also if it panics.
        struct End<'a>(&'a Watchdog);
        impl Drop for End<'_> {
            fn drop(&mut self) {
                let call = &mut *self.0.call();
                call.name = None;
                if call.checks >= CHECKS_SLOW
                    && let Err(why) = call.record(true)
                {
                    exit(&Logger::here(), &why);
                }
            }
        }
        {
            let call = &mut *self.call();
            (call.name, call.checks, call.write) = (Some(name), 0, write.map(|(write, _)| write));
            call.key.clear();
            call.key.push_str(key);
            if call.folder.is_none() {
                call.folder = write.map(|(_, folder)| folder.into());
            }
        }
        let _end = End(self);
        method()
    }

    fn call(&self) -> MutexGuard<'_, Call> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Call {
    /// Returns the reason for ending the process, if the call has exceeded the limit.
    fn check(&mut self) -> Option<String> {
        let [service, method] = self.name?;
        self.checks += 1;
        (self.checks > CHECKS_MAX).then(|| {
            let (kind, key) = (if self.write.is_some() { "write" } else { "read" }, &self.key);
            let help = self.record(false).err().unwrap_or_else(|| "look for an endless loop".into());
            format!(
                "the {kind} `{service}::{method}` at the key {key:?} has not returned within {CHECKS_MAX} s: {help}"
            )
        })
    }

    fn record(&self, has_returned: bool) -> Result<(), String> {
        let Some((write, folder)) = self.write.zip(self.folder.as_ref()) else { return Ok(()) };
        overdue::record(folder, write, has_returned)
            .map_err(|error| format!("cannot record a slow write in {}: {error}", folder.display()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NAME: [&str; 2] = ["Ledger", "pages"];

    fn exceeds(watchdog: &Watchdog, checks: u32) -> bool {
        (0..checks).any(|_| watchdog.call().check().is_some())
    }

    #[test]
    fn only_a_single_long_read_exceeds_the_limit() {
        let watchdog = Watchdog::default();
        let read = |checks| watchdog.watch(NAME, "a", None, || exceeds(&watchdog, checks));
        assert_eq!([CHECKS_MAX, CHECKS_MAX, CHECKS_MAX + 1].map(read), [false, false, true]);
        assert!(crate::poison::catch(|| watchdog.watch::<()>(NAME, "a", None, || panic!("a bug"))).is_none());
        assert!(!exceeds(&watchdog, 2 * CHECKS_MAX));
    }

    #[test]
    fn the_next_start_knows_the_slow_and_the_overdue_writes() {
        let (watchdog, folder) =
            (Watchdog::default(), std::env::temp_dir().join(format!("suki-overdue-{}", std::process::id())));
        std::fs::create_dir_all(&folder).expect("it can be written");
        for (position, checks) in [(1, CHECKS_SLOW - 1), (2, CHECKS_SLOW), (3, CHECKS_MAX + 1)] {
            watchdog.watch(NAME, "a", Some((Write { shard: 7, start: 0, position }, &folder)), || {
                if exceeds(&watchdog, checks) {
                    // A real process ends here, so the write never returns.
                    watchdog.call().write = None;
                }
            });
        }
        overdue::open(&folder).expect("it can be read");
        std::fs::remove_dir_all(&folder).expect("it is ours");
        assert_eq!([1, 2, 3].map(|position| overdue::has_returned(7, position)), [false, true, false]);
        assert_eq!([6, 7].map(|shard| overdue::find(shard, 0, |_| true)), [None, Some(3)]);
        let logged = overdue::take_found().expect("the turn has found one");
        let replay = std::thread::spawn(move || overdue::replay(&logged).map(|()| overdue::find(7, 0, |_| true)));
        assert_eq!(replay.join().expect("no panic"), Ok(Some(3)));
    }
}
