//! The state machine that a protocol runs for its user: a closure that steps of the protocol call.
//!
//! The text of such a step does not name the closure, and its state cannot hold it, since that is saved. So it is known while the
//! step runs.

use crate::stream::{Keyed, Stream};
use crate::{Data, Key, Place, State};
use std::any::Any;
use std::cell::RefCell;
use std::sync::Arc;

/// A closure of the user.
pub(super) type Machine<S, Q, V> = Arc<dyn Fn(&mut S, Q) -> V + Send + Sync>;

thread_local! {
    /// What the step that runs has been given.
    static CURRENT: RefCell<Option<Arc<dyn Any + Send + Sync>>> = const { RefCell::new(None) };
}

/// The same machine without its answers.
pub(super) fn silent<S: 'static, Q: 'static, V: 'static>(machine: Machine<S, Q, V>) -> Machine<S, Q, ()> {
    Arc::new(move |state, request| drop(machine(state, request)))
}

/// What the step that runs has been given.
pub(super) fn given<M: Clone + 'static>() -> M {
    let current = CURRENT.with_borrow(Clone::clone);
    let given = current.as_deref().and_then(|given| given.downcast_ref::<M>());
    given.cloned().expect("`scan_with` has set it, of the type that the protocol has")
}

/// What the machine of this step makes of a request.
pub(super) fn applied<S: 'static, Q: 'static, V: 'static>(state: &mut S, request: Q) -> V {
    given::<Machine<S, Q, V>>()(state, request)
}

/// A step that may ask for what it is [`given`].
pub(super) fn step_with<S, T, U>(
    step: impl Fn(&mut S, T, &mut Vec<U>) + Send + Sync + 'static,
    given: impl Any + Send + Sync,
) -> impl Fn(&mut S, T, &mut Vec<U>) + Send + Sync + 'static {
    let given: Arc<dyn Any + Send + Sync> = Arc::new(given);
    move |state, element, out| {
        let before = CURRENT.replace(Some(given.clone()));
        step(state, element, out);
        CURRENT.set(before);
    }
}

impl<T: Data, P: Place> Stream<T, P> {
    /// `x.scan(init, step)`, whose step may call [`given`] and [`applied`].
    #[track_caller]
    pub(super) fn scan_with<S: State, U: Data>(
        self,
        init: impl Fn() -> S + Send + Sync + 'static,
        step: impl Fn(&mut S, T, &mut Vec<U>) + Send + Sync + 'static,
        given: impl Any + Send + Sync,
    ) -> Stream<U, P> {
        self.scan(init, step_with(step, given))
    }
}

impl<K: Key, V: Data, P: Place> Keyed<K, V, P> {
    /// The same for each key.
    #[track_caller]
    pub(super) fn scan_with<S: State, U: Data>(
        self,
        init: impl Fn() -> S + Send + Sync + 'static,
        step: impl Fn(&mut S, V, &mut Vec<U>) + Send + Sync + 'static,
        given: impl Any + Send + Sync,
    ) -> Keyed<K, U, P> {
        self.scan(init, step_with(step, given))
    }
}
