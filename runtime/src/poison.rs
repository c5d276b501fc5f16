//! Containment of poison requests: a panic fails one request instead of the process.
//!
//! [`Guarded`] holds the state of a state machine and rolls back a request that panics. [`fail`] reports that request to its
//! caller. Both need a build in which panics unwind; with `panic = "abort"` the process ends as after any other panic.
//!
//! ```
//! use suki_runtime::poison::Guarded;
//!
//! fn share(shares: &mut Vec<u64>, people: u64) {
//!     shares.push(people);
//!     shares.push(100 / people);
//! }
//!
//! let mut shares = Guarded::new(Vec::new());
//! assert_eq!(shares.apply(4, share), Some(()));
//! assert_eq!(shares.apply(0, share), None);
//! assert_eq!(*shares, [4, 25]);
//! ```

mod checkpoint;
#[doc(hidden)]
pub mod keyed;
#[cfg(test)]
mod tests;

pub(crate) use checkpoint::expire_checkpoints;

use crate::ClientId;
use crate::notice::{self, Kind, Notice};
use checkpoint::Slot;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::any::Any;
use std::cell::{Cell, RefCell};
use std::cmp::Ordering;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::ops::Deref;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

thread_local! {
    /// Whether a panic on this thread would be caught by a guard.
    static IS_GUARDED: Cell<bool> = const { Cell::new(false) };
    /// Whether an external program or file is being used.
    static IS_EXTERNAL: Cell<bool> = const { Cell::new(false) };
    /// The number of calls to external programs and files so far.
    static EXTERNAL_CALLS: Cell<u64> = const { Cell::new(0) };
    /// The service and the method that are running.
    static METHOD: Cell<Option<[&'static str; 2]>> = const { Cell::new(None) };
    /// The key of that method.
    static KEY: RefCell<String> = const { RefCell::new(String::new()) };
    /// The argument of [`contained`], until the guard takes it.
    static CONTAINED: Cell<Option<bool>> = const { Cell::new(None) };
    /// Whether a guard has caught an arithmetic overflow.
    static HAS_OVERFLOWED: Cell<bool> = const { Cell::new(false) };
}

/// Names the running method of a service in the log of a panic on this thread, until it is dropped.
#[must_use]
pub struct MethodLabel(Option<[&'static str; 2]>);

impl MethodLabel {
    /// Sets the names.
    #[inline]
    pub fn new(service: &'static str, method: &'static str) -> Self {
        MethodLabel(METHOD.replace(Some([service, method])))
    }

    /// Adds the key.
    #[inline]
    pub fn at(self, key: &str) -> Self {
        KEY.with_borrow_mut(|own| {
            own.clear();
            own.push_str(key);
        });
        self
    }

    /// Returns the service and the method that are running on this thread, and their key.
    pub(crate) fn current() -> Option<([&'static str; 2], String)> {
        METHOD.get().map(|name| (name, KEY.with_borrow(String::clone)))
    }
}

impl Drop for MethodLabel {
    #[inline]
    fn drop(&mut self) {
        METHOD.set(self.0);
    }
}

/// A state that is rolled back when a request panics. It is serialized, compared and printed exactly as `S`.
///
/// The state is not copied for each request. Instead there is a checkpoint, which is the encoded state, and a journal of the
/// requests since. Rollback decodes the checkpoint and applies the journal again. The result therefore does not depend on when the
/// checkpoint was taken, provided that the state survives serialization, as snapshots require too.
#[derive(Default)]
pub struct Guarded<S> {
    state: S,
    checkpoint: Slot,
    /// Whether the machine has called [`contained`].
    contains_panics: bool,
}

impl<S> Guarded<S> {
    /// Guards `state`.
    pub fn new(state: S) -> Self {
        Guarded { state, checkpoint: Slot::default(), contains_panics: false }
    }

    /// Returns the state.
    pub fn into_inner(self) -> S {
        self.state
    }
}

impl<S: Serialize + DeserializeOwned> Guarded<S> {
    /// Applies `request` to the state. If `machine` panics, restores the previous state and returns `None`.
    ///
    /// `machine` must be deterministic, and the same function in every call, because rollback applies earlier requests again.
    ///
    /// # Panics
    /// Passes the panic on if it comes from an external program or file, which other replicas may not see, or if the state cannot
    /// be restored because it does not survive serialization.
    pub fn apply<R, T>(&mut self, request: R, machine: impl Fn(&mut S, R) -> T) -> Option<T>
    where
        R: Serialize + DeserializeOwned,
    {
        if self.contains_panics {
            let value = machine(&mut self.state, request);
            return (CONTAINED.take() != Some(true)).then_some(value);
        }
        let mut checkpoint = self.checkpoint.lock();
        checkpoint.record(&self.state, &request);
        let calls = EXTERNAL_CALLS.get();
        match attempt(|| machine(&mut self.state, request)) {
            Ok(value) => {
                if let Some(has_failed) = CONTAINED.take() {
                    self.contains_panics = true;
                    checkpoint.discard();
                    return (!has_failed).then_some(value);
                }
                // A rollback must not repeat an external call.
                if checkpoint.is_full() || EXTERNAL_CALLS.get() != calls {
                    checkpoint.clear();
                }
                Some(value)
            }
            Err(panic) => {
                let reported = notice::pending();
                self.state = checkpoint.restore(&machine).unwrap_or_else(|| resume_unwind(panic));
                notice::truncate(reported);
                None
            }
        }
    }
}

/// Calls a function that changes no state, such as one that finds the key of a request. Returns `None` if it panics.
pub fn catch<T>(function: impl FnOnce() -> T) -> Option<T> {
    attempt(function).ok()
}

/// Calls a function like [`catch`].
///
/// # Errors
/// Returns the message of its panic.
#[inline]
pub fn catch_message<T>(function: impl FnOnce() -> T) -> Result<T, String> {
    attempt(function).map_err(|panic| message(&*panic).into())
}

/// Calls a function like [`catch_message`]. Returns `None` if it overflows, even under a guard of its own.
pub(crate) fn unless_overflow<T>(function: impl FnOnce() -> T) -> Option<Result<T, String>> {
    HAS_OVERFLOWED.set(false);
    let result = catch_message(function);
    (!HAS_OVERFLOWED.get()).then_some(result)
}

/// Returns whether a panic is an overflow, which only its message shows.
pub(crate) fn is_overflow(payload: &dyn Any) -> bool {
    message(payload).ends_with(" with overflow")
}

/// Records a caught panic if it is an overflow.
#[cold]
fn note_overflow(payload: &dyn Any) {
    if is_overflow(payload) {
        HAS_OVERFLOWED.set(true);
    }
}

/// Returns the text in the payload of a panic.
pub(crate) fn message(payload: &dyn Any) -> &str {
    let text = payload.downcast_ref::<&str>().copied();
    text.or_else(|| payload.downcast_ref::<String>().map(String::as_str)).unwrap_or("a panic without a message")
}

/// Reports the outcome of a request to [`Guarded::apply`], as the last step of a machine that rolls back its own panics.
///
/// The guard then takes no further checkpoint, and no longer catches the panics that escape.
#[doc(hidden)]
#[inline]
pub fn contained(has_failed: bool) {
    CONTAINED.set(Some(has_failed));
}

/// Declares that the owner of this thread catches its panics, as a thread pool does. They are logged, and do not end the process.
pub fn guard_thread() {
    IS_GUARDED.set(true);
}

/// Reports to `client` that its request number `seq` has failed and had no effect.
///
/// The report needs no output port. It leaves with the messages of the current turn, if the location has a port to this client.
/// The protocol must fail every retry of the request as well.
pub fn fail(client: ClientId, seq: u64) {
    notice::post(Notice { kind: Kind::Failed, client, seq });
}

/// Whether a guard will catch a panic that begins now.
pub(crate) fn catches_panic() -> bool {
    cfg!(panic = "unwind") && IS_GUARDED.get()
}

/// Whether a panic that begins now comes from an external program or file.
pub(crate) fn is_external() -> bool {
    IS_EXTERNAL.get()
}

/// Calls an external program or reads a file. No guard catches a panic in `call`, since the request is not its cause.
pub(crate) fn external<T>(call: impl FnOnce() -> T) -> T {
    EXTERNAL_CALLS.set(EXTERNAL_CALLS.get() + 1);
    let was_guarded = IS_GUARDED.replace(false);
    IS_EXTERNAL.set(true);
    let result = call();
    IS_EXTERNAL.set(false);
    IS_GUARDED.set(was_guarded);
    result
}

/// Runs `function` under a guard. If it panics, the failures that it has reported are withdrawn.
#[inline]
fn attempt<T>(function: impl FnOnce() -> T) -> Result<T, Box<dyn Any + Send>> {
    let (was_guarded, reported) = (IS_GUARDED.replace(true), notice::pending());
    let result = match catch_unwind(AssertUnwindSafe(function)) {
        Err(panic) if !IS_GUARDED.get() => resume_unwind(panic),
        result => result,
    };
    IS_GUARDED.set(was_guarded);
    result.inspect_err(|panic| {
        note_overflow(&**panic);
        notice::truncate(reported);
    })
}

impl<S> Deref for Guarded<S> {
    type Target = S;

    fn deref(&self) -> &S {
        &self.state
    }
}

impl<S: Clone> Clone for Guarded<S> {
    fn clone(&self) -> Self {
        Guarded::new(self.state.clone())
    }
}

impl<S: fmt::Debug> fmt::Debug for Guarded<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.state.fmt(f)
    }
}

impl<S: PartialEq> PartialEq for Guarded<S> {
    fn eq(&self, other: &Self) -> bool {
        self.state == other.state
    }
}

impl<S: Eq> Eq for Guarded<S> {}

impl<S: PartialOrd> PartialOrd for Guarded<S> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        self.state.partial_cmp(&other.state)
    }
}

impl<S: Ord> Ord for Guarded<S> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.state.cmp(&other.state)
    }
}

impl<S: Hash> Hash for Guarded<S> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.state.hash(hasher);
    }
}

impl<S: Serialize> Serialize for Guarded<S> {
    fn serialize<To: Serializer>(&self, to: To) -> Result<To::Ok, To::Error> {
        self.state.serialize(to)
    }
}

impl<'de, S: Deserialize<'de>> Deserialize<'de> for Guarded<S> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        S::deserialize(from).map(Guarded::new)
    }
}
