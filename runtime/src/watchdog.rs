//! Ends the node of a service whose method does not return.
//!
//! A method cannot be interrupted. A read is in no log, so a restart gets rid of it. A write comes back after the restart, so it is
//! first recorded as [`overdue`]. So is a write that [`crashes`] the process.

pub mod crashes;
mod history;
pub mod overdue;
pub mod trial;

pub use history::Fate;

use crate::log::{Level, Logger};
use crate::rejoin::{Incarnation, Wanted};
use history::History;
use overdue::Write;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// The checks that a method may last. It exceeds the time for which clients retry by default, so that one restart is enough.
const CHECKS_MAX: u32 = 15;
/// The time between two checks. Counting them keeps a suspended process from being taken for a stuck one.
const INTERVAL: Duration = Duration::from_secs(1);

/// The running call, and the state that the watchdog stores if that is overdue.
#[derive(Default)]
struct Call {
    /// The service and the method; `None` between calls.
    name: Option<[&'static str; 2]>,
    key: String,
    checks: u32,
    write: Option<Write>,
    /// The folder of the process, once it has replayed its log.
    folder: Option<PathBuf>,
    history: History,
    has_thread: bool,
}

type Watchdog = Arc<Mutex<Call>>;

thread_local! {
    static WATCHDOG: Watchdog = Watchdog::default();
}

fn lock(watchdog: &Watchdog) -> MutexGuard<'_, Call> {
    watchdog.lock().unwrap_or_else(PoisonError::into_inner)
}

fn with_call<T>(access: impl FnOnce(&mut Call) -> T) -> T {
    WATCHDOG.with(|watchdog| access(&mut lock(watchdog)))
}

/// Loads the overdue writes, and puts the writes on this thread under the time limit. `is_new`: no process has used the folder.
///
/// Returns whether the previous process is known to have ended during a call.
pub(crate) fn open(folder: &Path, is_new: bool) -> std::io::Result<bool> {
    let is_first = is_new && crate::self_incarnation().id == Incarnation::default().id;
    let history = overdue::load(folder)?.or(is_first.then(History::complete)).unwrap_or_default();
    with_call(|call| (call.folder, call.history) = (Some(folder.into()), history));
    if is_new || crate::environment::is_simulated() { Ok(false) } else { crashes::open(folder) }
}

/// Follows the membership and the time. Call it in each maintenance round.
pub(crate) fn follow(wanted: &Wanted) {
    overdue::follow(wanted);
    with_call(|call| call.history.follow(overdue::voters(0).0, crate::clock::now_ms()));
}

/// Returns what this process knows about a write whose command was accepted at this time.
pub fn fate(shard: u8, position: u64, accepted_ms: u64) -> Fate {
    with_call(|call| call.history.fate(shard, position, accepted_ms))
}

/// Ends the process between two calls, and passes its history on to the next start.
pub fn exit(why: &str) -> ! {
    // Without the history, the next start leaves more verdicts to the operator.
    let _ = with_call(|call| call.record());
    Logger::here().line(Level::Warn, "ending", &[("why", &why)]);
    std::process::exit(1)
}

/// Runs a method under the time limit. A `write` has no limit during a replay, or in a process without a data directory.
#[inline]
pub fn watch<T>(name: [&'static str; 2], key: &str, write: Option<Write>, method: impl FnOnce() -> T) -> T {
    /// Ends the call, also if it panics.
    struct End;
    impl Drop for End {
        fn drop(&mut self) {
            end_call();
        }
    }
    begin_call(name, key, write);
    let _end = End;
    method()
}

#[inline(never)] // `benches/service_checks.sh` finds it by name.
fn begin_call(name: [&'static str; 2], key: &str, write: Option<Write>) {
    with_call(|call| {
        if write.is_some() && call.folder.is_none() {
            return;
        }
        (call.name, call.checks, call.write) = (Some(name), 0, write);
        call.key.clear();
        call.key.push_str(key);
        if !std::mem::replace(&mut call.has_thread, true) {
            WATCHDOG.with(start_thread);
        }
    });
}

#[inline(never)] // `benches/service_checks.sh` finds it by name.
fn end_call() {
    with_call(|call| {
        call.name = None;
        if let Some(write) = call.write.take() {
            call.history.end(write.shard, write.position);
        }
    });
}

/// Starts the thread that checks. It ends with the watched thread.
#[cold]
fn start_thread(watchdog: &Watchdog) {
    let (watched, log) = (Arc::downgrade(watchdog), Logger::here());
    let started = std::thread::Builder::new().name("watchdog".into()).spawn(move || {
        while let Some(watchdog) = watched.upgrade() {
            // The lock keeps a write from returning once it is recorded as overdue.
            let mut call = lock(&watchdog);
            if let Some(why) = call.check() {
                log.line(Level::Warn, "ending", &[("why", &why)]);
                std::process::exit(1);
            }
            drop(call);
            std::thread::sleep(INTERVAL);
        }
    });
    if let Err(why) = started {
        Logger::here().line(Level::Warn, "no_watchdog", &[("why", &why)]);
    }
}

impl Call {
    /// Returns the reason for ending the process, if the call has exceeded the limit.
    fn check(&mut self) -> Option<String> {
        let [service, method] = self.name?;
        self.checks += 1;
        (self.checks > CHECKS_MAX).then(|| {
            let (kind, key) = (if self.write.is_some() { "write" } else { "read" }, &self.key);
            let help = self.record().err().unwrap_or_else(|| "look for an endless loop".into());
            format!(
                "the {kind} `{service}::{method}` at the key {key:?} has not returned within {CHECKS_MAX} s: {help}"
            )
        })
    }

    fn record(&self) -> Result<(), String> {
        let Some(folder) = &self.folder else { return Ok(()) };
        overdue::record(folder, self.write, &self.history)
            .map_err(|error| format!("cannot record that in {}: {error}", folder.display()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NAME: [&str; 2] = ["Ledger", "pages"];

    fn exceeds(checks: u32) -> bool {
        (0..checks).any(|_| with_call(Call::check).is_some())
    }

    /// Runs a call that lasts so many checks, without the thread that would end the test.
    fn run(position: Option<u64>, checks: u32) -> bool {
        with_call(|call| call.has_thread = true);
        watch(NAME, "a", position.map(|position| Write { shard: 7, start: 0, position }), || exceeds(checks))
    }

    #[test]
    fn only_a_single_long_read_exceeds_the_limit() {
        assert_eq!([CHECKS_MAX, CHECKS_MAX, CHECKS_MAX + 1].map(|checks| run(None, checks)), [false, false, true]);
        assert!(crate::poison::catch(|| watch::<()>(NAME, "a", None, || panic!("a bug"))).is_none());
        assert!(!exceeds(2 * CHECKS_MAX));
    }

    #[test]
    fn a_start_vouches_for_an_earlier_write_only_if_the_watchdog_has_caused_it() {
        let temporary = tempfile::tempdir().expect("a temporary directory");
        let folder = temporary.path();
        let start = |is_new| {
            open(folder, is_new).expect("it can be read");
            follow(&Wanted::default());
            [1, 3].map(|position| fate(7, position, 1))
        };
        assert_eq!(start(true), [Fate::Unfinished(0); 2]);
        assert!(!run(Some(1), 0) && run(Some(3), CHECKS_MAX + 1));
        assert_eq!(start(false), [Fate::Ended, Fate::Unfinished(0)]);
        follow(&Wanted { version: 1, ..Wanted::default() });
        assert_eq!([1, u64::MAX].map(|accepted_ms| fate(7, 3, accepted_ms)), [Fate::Unknown, Fate::Unfinished(1)]);
        assert_eq!(start(false), [Fate::Unknown; 2], "after a crash");
        crate::rejoin::set_self_incarnation(Incarnation { generation: 0, id: 9 });
        assert_eq!(start(true), [Fate::Unknown; 2], "on a new disk");
        assert_eq!([6, 7].map(|shard| overdue::find(shard, 0, |_| true)), [None, Some(3)]);
        let logged = overdue::take_found().expect("the turn has found one");
        let replay = std::thread::spawn(move || overdue::replay(&logged).map(|()| overdue::find(7, 0, |_| true)));
        assert_eq!(replay.join().expect("no panic"), Ok(Some(3)));
    }
}
