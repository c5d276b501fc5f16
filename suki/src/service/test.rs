//! Unit tests of services: one replica, no network, and virtual time.

use super::arguments::{self, Arguments, Names, Value};
use super::call::{Address, Envelope, Metadata, MethodCall, SHARDS, shard_of};
use super::command::{self, Action, ServiceCommand};
use super::scheduler::{Dispatcher, Submission};
use super::{AsKey, Destination, Service, Services, Shard};
use crate::{Error, MemberId, Problems};
use std::cell::RefCell;
use std::collections::VecDeque;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use suki_simulator::probe::START_MS;

/// The commands of the scheduler at one instant, at most.
const COMMANDS_MAX: usize = 1_000_000;

/// Starts a unit test of a program of services. Its clock begins on 2030-01-01, and only [`Test::advance`] moves it.
///
/// ```
/// # use std::time::Duration;
/// # #[suki::data] #[derive(Default)] pub struct Light { on: bool }
/// #[suki::service]
/// impl Light {
///     pub fn press(&mut self, cx: &mut suki::Context<Self>) {
///         self.on = true;
///         cx.after(Duration::from_secs(60)).switch_off();
///     }
///     fn switch_off(&mut self) {
///         self.on = false;
///     }
/// }
///
/// let test = suki::test(Light::service());
/// test.to::<Light>("hall").press();
/// assert!(test.state::<Light>("hall").on);
/// test.advance(Duration::from_secs(60));
/// assert!(!test.state::<Light>("hall").on);
/// ```
///
/// # Panics
/// Panics if `check` would report an error in the services.
#[track_caller]
pub fn test(services: Services) -> Test {
    let problems = Problems(services.problems());
    assert!(problems.0.is_empty(), "{problems}");
    let mut dispatcher = Dispatcher::new(services, command::scheduler_id(MemberId::new(0), 0), true);
    dispatcher.now_ms = START_MS;
    let shards = (0..SHARDS).map(|_| Shard::default()).collect();
    Test(RefCell::new(Replica { services, shards, dispatcher, caller: None }))
}

/// A program of services in a unit test, created by [`test()`].
///
/// Each call returns after its messages and [mocked](Services::mock) effects have run. A panic in any method fails the test.
pub struct Test(RefCell<Replica>);

impl Test {
    /// Selects a key, whose methods run at once and return their results.
    ///
    /// # Panics
    /// Panics if `S` is not part of the program. Its methods panic unless they are `pub`.
    #[track_caller]
    pub fn to<S: Service>(&self, key: impl AsKey<S::Key>) -> S::Methods<Direct<'_>> {
        self.0.borrow().services.assert_contains::<S>();
        S::methods(Direct { test: self, to: Address::of::<S>(key) })
    }

    /// Returns a copy of the state of a key.
    pub fn state<S: Service>(&self, key: impl AsKey<S::Key>) -> S {
        let (key, mut copy) = (key.to_string(), None);
        let _ = self.0.borrow().shards[usize::from(shard_of(&key))].look_up(S::descriptor(), &key, &mut |state| {
            copy = state.downcast_ref::<S>().cloned();
            Ok(Vec::new())
        });
        copy.unwrap_or_default()
    }

    /// Lets time pass. Each timer and each retry of an effect runs at its own time.
    pub fn advance(&self, duration: Duration) {
        let replica = &mut *self.0.borrow_mut();
        let end_ms = replica.dispatcher.now_ms.saturating_add(u64::try_from(duration.as_millis()).unwrap_or(u64::MAX));
        while let Some(wake_ms) = replica.dispatcher.wake_ms().filter(|wake_ms| *wake_ms <= end_ms) {
            let mut polls = Vec::new();
            replica.dispatcher.now_ms = wake_ms;
            replica.dispatcher.wake(&mut polls);
            replica.drain(polls);
        }
        replica.dispatcher.now_ms = end_ms;
    }

    /// Returns the virtual time.
    pub fn now(&self) -> SystemTime {
        UNIX_EPOCH + Duration::from_millis(self.0.borrow().dispatcher.now_ms)
    }

    /// Sets the identity that [`Context::caller`](super::Context::caller) returns in the following calls.
    pub fn set_caller(&self, caller: Option<&str>) {
        self.0.borrow_mut().caller = caller.map(String::from);
    }

    /// Applies a call as if it came from a client.
    pub(super) fn call(&self, call: MethodCall, metadata: Metadata) -> Result<Vec<u8>, Error> {
        let replica = &mut *self.0.borrow_mut();
        let is_read = replica.services.is_read(&call);
        let (shard, now_ms) = (call.shard(), replica.dispatcher.now_ms);
        let action = Action::Call(Envelope::new(call, metadata));
        let command = ServiceCommand { seq: 0, acked: 0, attempt: 0, now_ms, shard, action };
        let mut chores = Vec::new();
        let response = replica.execute(command, is_read, &mut chores);
        replica.drain(chores);
        response.expect("a call has a response").outcome.into_result()
    }
}

struct Replica {
    services: Services,
    shards: Vec<Shard>,
    dispatcher: Dispatcher,
    caller: Option<String>,
}

impl Replica {
    fn execute(
        &mut self,
        command: ServiceCommand,
        is_read: bool,
        out: &mut Vec<Submission>,
    ) -> Option<command::Response> {
        let shard = &mut self.shards[usize::from(command.shard)];
        let applied = if is_read { shard.read(self.services, &command) } else { shard.apply(self.services, command) };
        if let Some(report) = applied.report {
            self.dispatcher.handle(*report, out);
        }
        applied.response
    }

    /// Executes commands of the scheduler, and all that follow from them.
    fn drain(&mut self, mut new: Vec<Submission>) {
        let mut queue = VecDeque::new();
        for _ in 0..COMMANDS_MAX {
            queue.extend(new.drain(..));
            let Some((_, command)) = queue.pop_front() else { return };
            let is_read = command.is_poll();
            self.execute(command, is_read, &mut new);
        }
        panic!("the services never become idle: messages, or timers without a delay, form a cycle");
    }
}

/// The destination of [`Test::to`].
pub struct Direct<'a> {
    test: &'a Test,
    to: Address,
}

impl Destination for Direct<'_> {
    type Call<R> = R;

    fn call<R: Value>(self, method: &'static str, parameters: Names, arguments: impl Arguments) -> R {
        let metadata = Metadata { caller: self.test.0.borrow().caller.clone(), ..Metadata::default() };
        let result = self.test.call(self.to.call(method, parameters, &arguments), metadata);
        let result = result.and_then(|result| arguments::decode(&result).map_err(Error::UnreadableResult));
        // A closure would hide the location of the caller.
        match result {
            Ok(result) => result,
            Err(error) => panic!("{error}"),
        }
    }
}
