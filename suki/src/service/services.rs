//! A program that consists of services.

use super::arguments::{self, Value};
use super::call::{MethodCall, Parts};
use super::describe::{Descriptor, Effect, Method};
use super::workload::{self, Generated, Generator};
use super::{Attempt, EffectHandler, Service, admin};
use crate::problem::{Place, Problem};
use crate::{Nobody, Protocol, Rng, lower};
use std::any::{TypeId, type_name};
use std::cell::Cell;
use std::fmt::{self, Debug, Formatter};
use std::sync::Arc;

thread_local! {
    /// The services of the program on this thread. Deserializers and the closures of the flow have no other way to reach them.
    static CURRENT: Cell<Option<Services>> = const { Cell::new(None) };
    static PHASE: Cell<Phase> = const { Cell::new(Phase::Turn) };
    static TURN_MS: Cell<Option<u64>> = const { Cell::new(None) };
}

/// The activity of a process, which determines how the state of a shard is serialized.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Phase {
    /// It handles messages. The state is encoded for rollback, or for another replica, in a format without names.
    Turn,
    /// It saves or loads a snapshot.
    Snapshot,
    /// It loads the snapshot of another version, and checks that against its services.
    Migration,
}

type Workload = dyn Fn(Generator, &mut Rng) -> Generated + Send + Sync;
type Mock = dyn Fn(Attempt, &[u8]) -> Result<Vec<u8>, String> + Send + Sync;

/// A program of one or more services on three nodes. `Queue::service()` creates it.
///
/// Pass it to [`run`](crate::run), [`simulate`](crate::simulate()) or [`test`](super::test()). Each builder method allocates a few
/// bytes that are never freed.
#[derive(Clone, Copy)]
#[must_use]
pub struct Services(&'static Catalog);

#[derive(Clone)]
struct Catalog {
    name: String,
    services: Vec<&'static Descriptor>,
    workload: Option<Arc<Workload>>,
    mocks: Vec<(TypeId, Arc<Mock>)>,
}

impl Debug for Services {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter().map(|service| service.name)).finish()
    }
}

impl Services {
    /// Creates a program with the service `S`. It has the name of the crate that declares `S`.
    pub fn of<S: Service>() -> Self {
        let service = S::descriptor();
        let name = service.module.split("::").next().unwrap_or_default().into();
        Services(Box::leak(Box::new(Catalog { name, services: vec![service], workload: None, mocks: Vec::new() })))
    }

    fn changed(self, change: impl FnOnce(&mut Catalog)) -> Self {
        let mut catalog = self.0.clone();
        change(&mut catalog);
        Services(Box::leak(Box::new(catalog)))
    }

    /// Adds the service `S`.
    pub fn with<S: Service>(self) -> Self {
        if self.contains::<S>() { self } else { self.changed(|catalog| catalog.services.push(S::descriptor())) }
    }

    /// Sets the name of the program, which its plan file, certificates and deployment have.
    pub fn named(self, name: &str) -> Self {
        self.changed(|catalog| catalog.name = name.into())
    }

    /// Sets the generator of calls for simulations and benchmarks: `|calls, rng| calls.to::<Queue>("mail").list()`.
    ///
    /// A retry calls it again with the same numbers, so it must depend only on `rng`.
    pub fn workload(self, generate: impl Fn(Generator, &mut Rng) -> Generated + Send + Sync + 'static) -> Self {
        self.changed(|catalog| catalog.workload = Some(Arc::new(generate)))
    }

    /// Replaces the handler of an effect in unit tests and simulations, which never run handlers. Real processes ignore mocks.
    ///
    /// Every attempt at an effect without a mock fails there. A later mock replaces an earlier one.
    pub fn mock<F: EffectHandler<T, R>, T: Value, R: Value>(
        self,
        _handler: F,
        mock: impl Fn(Attempt, T) -> Result<R, String> + Send + Sync + 'static,
    ) -> Self {
        let mock = move |attempt, value: &[u8]| arguments::encode(&mock(attempt, arguments::decode(value)?)?);
        self.changed(|catalog| catalog.mocks.insert(0, (TypeId::of::<F>(), Arc::new(mock))))
    }

    /// Returns the descriptions of the services.
    #[doc(hidden)]
    pub fn iter(self) -> impl Iterator<Item = &'static Descriptor> {
        self.0.services.iter().copied()
    }

    pub(crate) fn name(self) -> &'static str {
        &self.0.name
    }

    /// Returns the position of the first service, beside which the plan is stored.
    pub(crate) fn place(self) -> Place {
        self.0.services[0].at
    }

    /// Makes these the services of this thread.
    pub(crate) fn enter(self, phase: Phase) {
        CURRENT.set(Some(self));
        PHASE.set(phase);
        TURN_MS.set(None);
    }

    /// Returns the agreed time, which is read once in each turn. All calls of the turn have arrived by then, and none is answered.
    pub(super) fn turn_ms() -> Option<u64> {
        let now_ms = TURN_MS.get().or_else(suki_runtime::clock::now_ms);
        TURN_MS.set(now_ms);
        now_ms
    }

    pub(crate) fn current() -> Self {
        CURRENT.get().expect("a process enters its services before it runs")
    }

    pub(super) fn phase() -> Phase {
        PHASE.get()
    }

    fn contains<S: Service>(self) -> bool {
        self.iter().any(|service| std::ptr::eq(service, S::descriptor()))
    }

    #[track_caller]
    pub(super) fn assert_contains<S: Service>(self) {
        let name = type_name::<S>().rsplit("::").next().unwrap_or_default();
        assert!(self.contains::<S>(), "the service `{name}` is not part of the program: add `.with::<{name}>()`");
    }

    pub(super) fn get(self, name: &[u8]) -> Option<&'static Descriptor> {
        self.iter().find(|service| service.name.as_bytes() == name)
    }

    /// Finds the method that a call names.
    pub(super) fn find(self, call: Parts<'_>) -> Result<(&'static Descriptor, &'static Method), String> {
        let service = self.get(call.service).ok_or_else(|| missing(call))?;
        let method = service.methods.iter().find(|method| method.name.as_bytes() == call.method);
        Ok((service, method.ok_or_else(|| missing(call))?))
    }

    /// Returns whether a call changes nothing.
    pub(super) fn is_read(self, call: &MethodCall) -> bool {
        let call = call.names();
        self.find(call).map_or_else(|_| admin::is_listing(call), |(_, method)| method.is_read)
    }

    /// Finds the method that a client calls.
    pub(super) fn find_public(self, call: Parts<'_>) -> Result<(&'static Descriptor, &'static Method), String> {
        let (service, method) = self.find(call)?;
        if method.is_public { Ok((service, method)) } else { Err(format!("`{call}` is not `pub`")) }
    }

    pub(super) fn find_effect(self, call: Parts<'_>) -> Result<(&'static Descriptor, &'static Effect), String> {
        let service = self.get(call.service).ok_or_else(|| missing(call))?;
        let effect = service.effects.iter().find(|effect| effect.name.as_bytes() == call.method);
        Ok((service, effect.ok_or_else(|| missing(call))?))
    }

    pub(super) fn mock_of(self, handler: TypeId) -> Option<&'static Mock> {
        self.0.mocks.iter().find(|(mocked, _)| *mocked == handler).map(|(_, mock)| &**mock)
    }

    pub(super) fn generator(self) -> Option<&'static Workload> {
        self.0.workload.as_deref()
    }

    /// Returns the errors in the services.
    pub(crate) fn problems(self) -> Vec<Problem> {
        let is_duplicate = |service: &&Descriptor| {
            self.get(service.name.as_bytes()).is_some_and(|first| !std::ptr::eq(first, *service))
        };
        let duplicates = self.iter().filter(is_duplicate).map(|service| {
            let help = "give one of them another name: `#[suki::service(name = \"..\")]`";
            Problem::new(service.at, format!("two services are named `{}`", service.name), help)
        });
        duplicates.chain(self.iter().flat_map(|service| service.problems.clone())).collect()
    }
}

fn missing(call: Parts<'_>) -> String {
    format!("this version of the program has no `{call}`")
}

impl Protocol<Services> for Services {
    type Clients = Nobody;

    fn flow(self) {
        lower::services(self);
        crate::protocols::services.flow();
        lower::workload(|clauses| workload::complete(self, clauses));
    }
}
