//! Waits for conditions, and runs clients beside a scenario.

use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::time::{Duration, Instant};

/// The longest wait for a condition. It allows for a first build.
const PATIENCE: Duration = Duration::from_secs(600);

/// Polls a condition for up to `limit`, and returns whether it holds.
pub(crate) fn holds_within(limit: Duration, mut holds: impl FnMut() -> bool) -> bool {
    let deadline = Instant::now() + limit;
    while !holds() {
        if Instant::now() > deadline {
            return false;
        }
        std::thread::sleep(Duration::from_millis(10));
    }
    true
}

/// Waits until a condition holds, and panics with `what` after `limit`.
#[track_caller]
pub fn wait_within(limit: Duration, what: &str, holds: impl FnMut() -> bool) {
    assert!(holds_within(limit, holds), "{what}: it takes more than {limit:?}");
}

/// Waits until a condition holds, and panics with `what` after ten minutes.
#[track_caller]
pub fn wait_until(what: &str, holds: impl FnMut() -> bool) {
    wait_within(PATIENCE, what, holds);
}

/// Runs `scenario` beside `count` client threads, and returns the results of the clients and of the scenario.
///
/// Each client gets its number, and a function that returns true once the scenario has ended or panicked.
pub fn under_load<C: Send, T>(
    count: u64,
    client: impl Fn(u64, &dyn Fn() -> bool) -> C + Sync,
    scenario: impl FnOnce() -> T,
) -> (Vec<C>, T) {
    let (is_over, client) = (&AtomicBool::new(false), &client);
    std::thread::scope(|scope| {
        let end = OnDrop(|| is_over.store(true, SeqCst));
        let start = |number| scope.spawn(move || client(number, &|| is_over.load(SeqCst)));
        let clients = Vec::from_iter((0..count).map(start));
        let result = scenario();
        drop(end);
        (clients.into_iter().map(|client| client.join().expect("no client panics")).collect(), result)
    })
}

/// Calls a function when it is dropped, also during a panic.
pub struct OnDrop<F: Fn()>(pub F);

impl<F: Fn()> Drop for OnDrop<F> {
    fn drop(&mut self) {
        self.0();
    }
}
