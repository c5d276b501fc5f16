//! Closure arguments of protocols, such as the user's state machine.
//!
//! The operators of a protocol must have the same text as in `ir/std`, so they cannot pass such a closure to the functions that
//! they call. Their state cannot hold it either, because it is serialized. The closures are therefore stored in a thread-local
//! variable while a step runs.

use crate::stream::{Keyed, Stream};
use crate::{Data, Key, Place, State};
use std::any::Any;
use std::cell::RefCell;
use std::sync::Arc;

/// The closures of one use of a protocol, each in its generated wrapper type.
pub(super) type Arguments = Arc<[Box<dyn Any + Send + Sync>]>;

thread_local! {
    /// The arguments of the running step.
    static CURRENT: RefCell<Option<Arguments>> = const { RefCell::new(None) };
}

/// Passes the running step's argument of type `A` to `call`.
///
/// # Panics
/// Panics if the step has no such argument, which is a bug in the protocol.
pub(super) fn given<A: 'static, T>(call: impl FnOnce(&A) -> T) -> T {
    CURRENT.with_borrow(|current| {
        let argument = current.as_deref().unwrap_or_default().iter().find_map(|argument| argument.downcast_ref());
        call(argument.expect("the protocol passes this argument to `scan_with`"))
    })
}

/// Wraps a step so that it can look up `arguments` with [`given`].
pub(super) fn step_with<S, T, U>(
    step: impl Fn(&mut S, T, &mut Vec<U>) + Send + Sync + 'static,
    arguments: Arguments,
) -> impl Fn(&mut S, T, &mut Vec<U>) + Send + Sync + 'static {
    move |state, element, out| with(&arguments, || step(state, element, out))
}

/// Calls `run`, which can look up `arguments` with [`given`].
pub(super) fn with<T>(arguments: &Arguments, run: impl FnOnce() -> T) -> T {
    let before = CURRENT.replace(Some(arguments.clone()));
    let result = run();
    CURRENT.set(before);
    result
}

/// Makes the closure of the calling operator differ from its copies in other uses of the protocol, which have other `arguments`.
#[track_caller]
fn identify(arguments: &Arguments) {
    crate::text::arguments(Arc::as_ptr(arguments).addr());
}

impl<T: Data, P: Place> Stream<T, P> {
    /// Builds a `key_by` whose closure can look up `arguments` with [`given`].
    #[track_caller]
    pub(super) fn key_by_with<K: Key>(
        self,
        key: impl Fn(&T) -> K + Send + Sync + 'static,
        arguments: Arguments,
    ) -> Keyed<K, T, P> {
        identify(&arguments);
        self.key_by(move |element| with(&arguments, || key(element)))
    }

    /// Builds a `scan` whose step can look up `arguments` with [`given`].
    #[track_caller]
    pub(super) fn scan_with<S: State, U: Data>(
        self,
        init: impl Fn() -> S + Send + Sync + 'static,
        step: impl Fn(&mut S, T, &mut Vec<U>) + Send + Sync + 'static,
        arguments: Arguments,
    ) -> Stream<U, P> {
        identify(&arguments);
        self.scan(init, step_with(step, arguments))
    }

    /// Builds a `filter` whose closure can look up `arguments` with [`given`].
    #[track_caller]
    pub(super) fn filter_with(self, f: impl Fn(&T) -> bool + Send + Sync + 'static, arguments: Arguments) -> Self {
        identify(&arguments);
        self.filter(move |element| with(&arguments, || f(element)))
    }

    /// Builds a `map` whose closure can look up `arguments` with [`given`].
    #[track_caller]
    pub(super) fn map_with<U: Data>(
        self,
        f: impl Fn(T) -> U + Send + Sync + 'static,
        arguments: Arguments,
    ) -> Stream<U, P> {
        identify(&arguments);
        self.map(move |element| with(&arguments, || f(element)))
    }
}

impl<K: Key, V: Data, P: Place> Keyed<K, V, P> {
    /// Builds a keyed `scan` whose step can look up `arguments` with [`given`].
    #[track_caller]
    pub(super) fn scan_with<S: State, U: Data>(
        self,
        init: impl Fn() -> S + Send + Sync + 'static,
        step: impl Fn(&mut S, V, &mut Vec<U>) + Send + Sync + 'static,
        arguments: Arguments,
    ) -> Keyed<K, U, P> {
        identify(&arguments);
        self.scan(init, step_with(step, arguments))
    }
}
