//! The workload of a program of services: the author's generator of calls, and the check of their order.

use super::arguments::{Arguments, Names, Value};
use super::call::{Address, Envelope, Metadata, MethodCall, SHARDS};
use super::command::{Nodes, Response, ServiceRequest};
use super::{AsKey, Destination, Phase, Service, Services};
use crate::clients::{At, Workload};
use crate::protocols::Reply;
use crate::{MemberId, Rng};
use std::sync::Arc;
use suki_runtime::client::check::{Invariant, Seen};
use suki_runtime::client::workload::Call;
use suki_runtime::sequence::SequenceMap;

/// The source of calls in [`Services::workload`].
#[derive(Clone, Copy, Debug)]
pub struct Generator(Services);

impl Generator {
    /// Selects a key, whose methods create calls.
    ///
    /// # Panics
    /// Panics if `S` is not part of the program.
    #[track_caller]
    pub fn to<S: Service>(self, key: impl AsKey<S::Key>) -> S::Methods<Generating> {
        self.0.assert_contains::<S>();
        S::methods(Generating(self.0, Address::of::<S>(key)))
    }
}

/// The destination of [`Generator::to`].
#[derive(Debug)]
pub struct Generating(Services, Address);

impl Destination for Generating {
    type Call<R> = Generated;

    fn call<R: Value>(self, method: &'static str, parameters: Names, arguments: impl Arguments) -> Generated {
        let call = self.1.call(method, parameters, &arguments);
        if let Err(why) = self.0.find_public(call.names()) {
            panic!("the workload makes a call that clients cannot: {why}");
        }
        Generated { call, metadata: Metadata::default() }
    }
}

/// A call of a workload.
#[derive(Debug)]
#[must_use]
pub struct Generated {
    call: MethodCall,
    metadata: Metadata,
}

impl Generated {
    /// Sets the identity that [`Context::caller`](super::Context::caller) returns.
    pub fn caller(mut self, caller: impl ToString) -> Self {
        self.metadata.caller = Some(caller.to_string());
        self
    }
}

/// Generates a call for the services of this thread.
pub(crate) fn generate(rng: &mut Rng) -> Envelope {
    let services = Services::current();
    let generator = services.generator().expect("a program without a generator has no load");
    let Generated { call, metadata } = generator(Generator(services), rng);
    Envelope::new(call, metadata)
}

/// Connects the `drive` clause of the flow to the generator of `services`, and adds the check.
pub(super) fn complete(services: Services, workload: &mut Workload) {
    workload.drives.retain(|_| services.generator().is_some());
    for (_, make) in &mut workload.drives {
        let inner = make.clone();
        *make = Arc::new(move |call: &Call, rng: &mut Rng| {
            services.enter(Phase::Turn);
            inner(call, rng)
        });
    }
    workload.invariants.push(Arc::new(|| {
        let mut order = Order::default();
        Invariant::new("linearizability", move |seen: Seen<'_, At, At>| match seen {
            Seen::Asked(asked) => {
                request(asked).into_iter().for_each(|request| order.asked(request));
                true
            }
            Seen::Answered(asked, reply) => {
                let call = request(asked).zip(reply.value.get::<Reply<Response>>());
                call.is_none_or(|(request, reply)| order.answered(request, &reply.value))
            }
            Seen::Told(_) => true,
        })
    }));
}

fn request(element: &At) -> Option<&ServiceRequest> {
    element.value.get::<(MemberId<Nodes>, ServiceRequest)>().map(|(_, request)| request)
}

/// Checks that a call takes effect after all calls that had ended when it began.
#[derive(Default)]
pub(super) struct Order {
    /// By shard: the highest position in any response.
    seen: [u64; SHARDS],
    /// By outstanding request: that position when it was sent.
    floors: SequenceMap<u64>,
}

impl Order {
    pub fn asked(&mut self, request: &ServiceRequest) {
        self.floors.insert(request.seq, self.seen[request.shard as usize]);
    }

    pub fn answered(&mut self, request: &ServiceRequest, response: &Response) -> bool {
        let seen = &mut self.seen[request.shard as usize];
        *seen = response.position.max(*seen);
        self.floors.remove(&request.seq).is_none_or(|floor| response.position >= floor + u64::from(response.is_write))
    }
}
