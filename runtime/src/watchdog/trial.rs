//! Keeps a read that never returns from stopping all nodes at once.
//!
//! Its first attempt blocks one node, and its retries go to all. So a retry first runs on another thread, with a copy of the key's state,
//! and the node ignores that call until this *trial* has ended. Only a restart ends an endless trial, so the members restart in turn.

use std::cell::RefCell;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, TryRecvError};
use std::time::{Duration, Instant};

/// The time for which the node waits for a trial.
const WAIT: Duration = Duration::from_millis(50);
/// The time that a node spends on trials in each second, at most. Further retries get none, so that an overload does not feed itself.
const BUDGET: Duration = Duration::from_millis(100);
/// The time between the restarts of two members.
const RESTART_INTERVAL: Duration = Duration::from_secs(15);
/// The stack of a trial, which is as large as that of a main thread.
const STACK_BYTES: usize = 8 << 20;

thread_local! {
    static TRIALS: RefCell<Trials> = RefCell::default();
}

#[derive(Default)]
struct Trials {
    /// Those that have outlasted the wait.
    slow: Vec<Trial>,
    /// The start of the current second, and the time that was spent in it.
    spent: Option<(Instant, Duration)>,
}

struct Trial {
    call: Vec<u8>,
    name: String,
    began: Instant,
    /// It is disconnected when the method returns or panics.
    end: Receiver<()>,
}

impl Trial {
    fn start(call: &[u8], (name, read): (String, impl FnOnce() + Send + 'static)) -> Option<Trial> {
        let (running, end) = mpsc::channel();
        let run = move || {
            let _running = running;
            crate::poison::guard_thread();
            read();
        };
        std::thread::Builder::new().name("trial".into()).stack_size(STACK_BYTES).spawn(run).ok()?;
        Some(Trial { call: call.into(), name, began: Instant::now(), end })
    }

    fn has_ended(&self) -> bool {
        self.end.try_recv() != Err(TryRecvError::Empty)
    }
}

/// Returns whether the encoded `call` of a read may run on the node's own thread. `copy` returns its name and its trial, if it can have one.
#[inline]
pub fn admits<F: FnOnce() + Send + 'static>(
    call: &[u8],
    is_retry: bool,
    copy: impl FnOnce() -> Option<(String, F)>,
) -> bool {
    TRIALS.with_borrow_mut(|Trials { slow, spent }| {
        if let Some(trial) = slow.iter().find(|trial| trial.call == call) {
            return trial.has_ended();
        }
        let Some(now) = is_retry.then(Instant::now) else { return true };
        spent.take_if(|(second, _)| now - *second >= Duration::from_secs(1));
        let (_, spent) = spent.get_or_insert((now, Duration::ZERO));
        let trial = (*spent < BUDGET).then(|| Trial::start(call, copy()?)).flatten();
        let running = trial.filter(|trial| trial.end.recv_timeout(WAIT) == Err(RecvTimeoutError::Timeout));
        *spent += now.elapsed();
        running.map(|trial| slow.push(trial)).is_none()
    })
}

/// Forgets old trials, and ends the process if one is endless and it is the turn of this `member`.
pub fn expire(member: u32) {
    TRIALS.with_borrow_mut(|Trials { slow, .. }| {
        slow.retain(|trial| !trial.has_ended() || trial.began.elapsed() < RESTART_INTERVAL);
        // The first turn is that of the node which the first attempt has blocked.
        if let Some(trial) = slow.iter().find(|trial| trial.began.elapsed() > RESTART_INTERVAL * (member + 2)) {
            super::exit(&format!("a retry of the read {} has not returned: look for an endless loop", trial.name));
        }
    });
}
