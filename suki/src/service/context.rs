//! The API within a method: time, random numbers, timers, messages and effects.

use super::agenda::{Delivery, Message};
use super::arguments::{self, Arguments, Names, Value};
use super::call::{Address, KeyTooLong, Metadata, MethodCall, Parts, shard_of};
use super::{AsKey, Destination, EffectHandler, Service, Services};
use crate::Rng;
use std::any::{TypeId, type_name};
use std::cell::RefCell;
use std::marker::PhantomData;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// The inputs of a call besides the state, and the calls that it has made.
pub(super) struct Scope<'a> {
    pub services: Services,
    pub call: Parts<'a>,
    pub metadata: Option<&'a Metadata>,
    pub now_ms: u64,
    pub position: u64,
    outputs: RefCell<Vec<(Delivery, Message)>>,
}

impl<'a> Scope<'a> {
    pub fn new(
        services: Services,
        call: Parts<'a>,
        metadata: Option<&'a Metadata>,
        now_ms: u64,
        position: u64,
    ) -> Self {
        Scope { services, call, metadata, now_ms, position, outputs: RefCell::default() }
    }

    pub fn into_outputs(self) -> Vec<(Delivery, Message)> {
        self.outputs.into_inner()
    }

    /// Enters a span for the method, if the call belongs to a trace.
    pub fn span(&self) -> Option<tracing::span::EnteredSpan> {
        let traceparent = self.traceparent()?;
        Some(tracing::info_span!("method", name = %self.call, key = self.call.key, traceparent).entered())
    }

    fn traceparent(&self) -> Option<&'a str> {
        self.metadata?.traceparent.as_deref()
    }

    /// Records a call, and returns its index.
    fn push(&self, delivery: Delivery, call: MethodCall) -> usize {
        let mut outputs = self.outputs.borrow_mut();
        outputs.push((delivery, Message { call, then: None, traceparent: self.traceparent().map(String::from) }));
        outputs.len() - 1
    }
}

/// The environment of a method of the service `S`. It is the same at every replica.
///
/// A method on `&mut self` may take a `&mut Context<Self>`, and one on `&self` a `&Context<Self>`. Timers, messages and effects are
/// stored together with the new state, so a method that panics leaves none of them behind.
pub struct Context<'a, S> {
    scope: &'a Scope<'a>,
    rng: Option<Rng>,
    service: PhantomData<fn() -> S>,
}

impl<'a, S: Service> Context<'a, S> {
    pub(super) fn new(scope: &'a Scope<'a>) -> Self {
        Context { scope, rng: None, service: PhantomData }
    }

    /// Returns the time at which the leader accepted the call. Unless an operator rewinds it, it never decreases between writes of a key.
    pub fn now(&self) -> SystemTime {
        UNIX_EPOCH + Duration::from_millis(self.now_ms())
    }

    /// Returns [`now`](Self::now) in milliseconds since 1970.
    pub fn now_ms(&self) -> u64 {
        self.scope.now_ms
    }

    /// Returns a generator that is seeded by the call. Its numbers are predictable, so they must not serve as secrets.
    pub fn random(&mut self) -> &mut Rng {
        let Scope { now_ms, call, position, .. } = self.scope;
        self.rng.get_or_insert_with(|| Rng::new(*now_ms, shard_of(call.key).into(), *position))
    }

    /// Returns the key whose state is `self`.
    ///
    /// # Panics
    /// Panics if `S::Key` cannot parse its own text.
    pub fn key(&self) -> S::Key {
        let text = self.scope.call.key;
        text.parse().unwrap_or_else(|error| panic!("invalid key {text:?}: {error}"))
    }

    /// Returns the identity that the client or the gateway's middleware has stated. Timers and messages have none.
    pub fn caller(&self) -> Option<&'a str> {
        self.scope.metadata?.caller.as_deref()
    }

    /// Sets a durable timer that calls a method of this key: `cx.after(delay).expire(id)`.
    ///
    /// The method runs once, and not before its time.
    pub fn after(&mut self, delay: Duration) -> S::Methods<Timer<'a>> {
        let delay_ms = u64::try_from(delay.as_nanos().div_ceil(1_000_000)).unwrap_or(u64::MAX);
        S::methods(Timer { scope: self.scope, own: self.own(), due_ms: self.now_ms().saturating_add(delay_ms) })
    }

    /// Cancels all timers that this key has set so far, also in this call. Its messages, its effects and their results are unaffected.
    pub fn cancel_timers(&mut self) {
        self.scope.push(Delivery::CancelTimers, self.own().checked("", Ok(Vec::new())));
    }

    /// Sends a message to a key of any service of the program: `cx.to::<Inventory>(item).reserve(2)`.
    ///
    /// It is applied exactly once, after this method. Messages from one key to another keep their order.
    ///
    /// # Panics
    /// Panics if `T` is not part of the program, or the key is too long. For a key from a caller, use [`try_to`](Self::try_to).
    #[track_caller]
    pub fn to<T: Service>(&mut self, key: impl AsKey<T::Key>) -> T::Methods<Outbox<'a, S>> {
        match self.try_to::<T>(key) {
            Ok(methods) => methods,
            Err(error) => {
                let name = T::descriptor().name;
                panic!("cannot send a message to `{name}`: {error}; `cx.try_to` returns this as an error")
            }
        }
    }

    /// Selects the receiver of a message like [`to`](Self::to): `cx.try_to::<Inventory>(item)?.reserve(2)`.
    ///
    /// # Errors
    /// Fails if the key is too long.
    ///
    /// # Panics
    /// Panics if `T` is not part of the program.
    #[track_caller]
    pub fn try_to<T: Service>(&mut self, key: impl AsKey<T::Key>) -> Result<T::Methods<Outbox<'a, S>>, KeyTooLong> {
        self.scope.services.assert_contains::<T>();
        Ok(T::methods(Outbox { scope: self.scope, to: Address::of::<T>(key).within_limit()?, sender: PhantomData }))
    }

    /// Runs `handler(attempt, value)` outside of the replicated state, until an attempt returns `Ok`.
    ///
    /// # Panics
    /// Panics if `handler` is not an `async fn` in the `impl` block of the service.
    #[track_caller]
    pub fn effect<F: EffectHandler<T, R>, T: Value, R>(&mut self, _handler: F, value: T) -> Sent<'a, S, R> {
        let Some(effect) = S::descriptor().effects.iter().find(|effect| effect.function == TypeId::of::<F>()) else {
            panic!("`{}` is not an effect in the `#[suki::service]` block of `{}`", type_name::<F>(), type_name::<S>());
        };
        let Scope { now_ms, call, position, outputs, .. } = self.scope;
        // The time keeps the IDs unique after a restore, which repeats positions.
        let id = format!("{now_ms:x}-{:x}-{position:x}-{:x}", shard_of(call.key), outputs.borrow().len());
        let index =
            self.scope.push(Delivery::Effect { id }, self.own().checked(effect.name, arguments::encode(&value)));
        Sent { scope: self.scope, index, types: PhantomData }
    }

    fn own(&self) -> Address {
        Address::of::<S>(self.scope.call.key)
    }
}

/// The destination of [`Context::after`].
pub struct Timer<'a> {
    scope: &'a Scope<'a>,
    own: Address,
    due_ms: u64,
}

impl Destination for Timer<'_> {
    type Call<R> = ();

    fn call<R: Value>(self, method: &'static str, parameters: Names, arguments: impl Arguments) {
        self.scope.push(Delivery::Timer { due_ms: self.due_ms }, self.own.call(method, parameters, &arguments));
    }
}

/// The destination of [`Context::to`].
pub struct Outbox<'a, S> {
    scope: &'a Scope<'a>,
    to: Address,
    sender: PhantomData<fn() -> S>,
}

impl<'a, S> Destination for Outbox<'a, S> {
    type Call<R> = Sent<'a, S, R>;

    fn call<R: Value>(self, method: &'static str, parameters: Names, arguments: impl Arguments) -> Sent<'a, S, R> {
        let index = self.scope.push(Delivery::Message, self.to.call(method, parameters, &arguments));
        Sent { scope: self.scope, index, types: PhantomData }
    }
}

/// A message or effect of the service `S`, with a result of type `R`. The result is dropped unless a method is chosen for it.
pub struct Sent<'a, S, R> {
    scope: &'a Scope<'a>,
    index: usize,
    types: PhantomData<fn(R) -> S>,
}

impl<S: Service, R> Sent<'_, S, R> {
    /// Passes the result to a method of the sending key, exactly once: `.then(Self::reserved)`.
    ///
    /// # Panics
    /// Panics if `method` is not in the `impl` block of the service.
    #[track_caller]
    pub fn then<F: Continuation<S, (R,), Shape>, Shape>(self, _method: F) {
        self.continue_with::<F>(&());
    }

    /// Passes `value` and the result to a method, like [`then`](Self::then): `.then_with(Self::reserved, item)`.
    #[track_caller]
    pub fn then_with<F: Continuation<S, (T, R), Shape>, T: Value, Shape>(self, _method: F, value: T) {
        self.continue_with::<F>(&(value,));
    }

    #[track_caller]
    fn continue_with<F: 'static>(self, arguments: &impl Arguments) {
        let Some(method) = S::descriptor().methods.iter().find(|method| method.function == TypeId::of::<F>()) else {
            panic!("`{}` is not a method in the `#[suki::service]` block of `{}`", type_name::<F>(), type_name::<S>());
        };
        let then = Address::of::<S>(self.scope.call.key).call(method.name, method.names, arguments);
        self.scope.outputs.borrow_mut()[self.index].1.then = Some(then);
    }
}

/// A method of `S` that takes `&mut self`, optionally a context, and the tuple of arguments `A`.
#[diagnostic::on_unimplemented(
    message = "this is not a method of `{S}` with the parameters `{A}`",
    note = "the method takes `&mut self`, then optionally `&mut Context<Self>`, then these parameters"
)]
pub trait Continuation<S, A, Shape>: 'static {}
impl<S, R, T, F: Fn(&mut S, R) -> T + 'static> Continuation<S, (R,), ()> for F {}
impl<S, R, T, F: Fn(&mut S, &mut Context<'_, S>, R) -> T + 'static> Continuation<S, (R,), ((),)> for F {}
impl<S, V, R, T, F: Fn(&mut S, V, R) -> T + 'static> Continuation<S, (V, R), ()> for F {}
impl<S, V, R, T, F: Fn(&mut S, &mut Context<'_, S>, V, R) -> T + 'static> Continuation<S, (V, R), ((),)> for F {}
