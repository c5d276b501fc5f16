//! A program and its specification behind trait objects.
//!
//! Whatever is generic over a [`Program`] would be compiled again for each program, which takes longer than all that is
//! generated from it. With these types it is compiled once, with this crate.

use super::check::{Delivery, Invariant, NoSpec, Spec, View};
use super::program::{Outbox, Program};
use super::rng::Rng;
use super::workload::{Call, Meaning, Workload};
use crate::wire::{WireError, with_encoded};
use crate::{ClientId, Instance, Plan};
use serde::Serialize;
use std::any::Any;
use std::fmt::{self, Debug};
use std::hash::{Hash, Hasher};
use std::marker::PhantomData;
use std::sync::Arc;

/// Why a value has the type that it is read as: a program sees only its own values.
const SAME: &str = "the value is of the program that reads it";

/// A value whose type only its program knows.
trait Object: Any + Debug + Send {}

impl<T: Any + Debug + Send> Object for T {}

fn typed<T: Any>(value: &dyn Any) -> &T {
    value.downcast_ref().expect(SAME)
}

/// Implements methods by calling those of the wrapped value, `self.0`.
macro_rules! forward {
    ($(fn $method:ident(&self $(, $argument:ident: $type:ty)*) -> $output:ty;)*) => {
        $(fn $method(&self $(, $argument: $type)*) -> $output {
            self.0.$method($($argument),*)
        })*
    };
}

/// Declares a box for values whose types have more traits than [`Object`].
macro_rules! boxed {
    ($(#[$doc:meta])* $name:ident, $object:ident { $($method:tt)* }) => {
        trait $object: Object {
            fn copy(&self) -> $name;
            $($method)*
        }

        $(#[$doc])*
        pub struct $name(Box<dyn $object>);

        impl $name {
            fn new(value: impl $object) -> Self {
                Self(Box::new(value))
            }
        }

        impl Clone for $name {
            fn clone(&self) -> Self {
                self.0.copy()
            }
        }

        impl Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.0.fmt(f)
            }
        }
    };
}

boxed!(
    /// An element of an input.
    Request,
    RequestObject {}
);
boxed!(
    /// The result of an operation.
    Value, ValueObject { fn equals(&self, other: &dyn Any) -> bool; }
);
boxed!(
    /// A key or a state of a specification.
    State, StateObject {
        fn equals(&self, other: &dyn Any) -> bool;
        fn feed(&self, hasher: &mut dyn Hasher);
    }
);

impl Request {
    /// An element of an input.
    pub(super) fn of(element: impl Clone + Debug + Send + 'static) -> Self {
        Self::new(element)
    }

    fn get<T: Any>(&self) -> &T {
        typed(&*self.0)
    }
}

impl Value {
    /// A result of this type.
    pub fn of(value: impl Clone + Eq + Debug + Send + 'static) -> Self {
        Self::new(value)
    }
}

impl State {
    /// A key or a state of this type.
    pub fn of(value: impl Clone + Eq + Hash + Debug + Send + 'static) -> Self {
        Self::new(value)
    }

    /// The state, if it is a `T`.
    pub fn get_mut<T: Any>(&mut self) -> Option<&mut T> {
        (&mut *self.0 as &mut dyn Any).downcast_mut()
    }
}

impl<T: Clone + Debug + Send + 'static> RequestObject for T {
    fn copy(&self) -> Request {
        Request::new(self.clone())
    }
}

impl<T: Clone + Eq + Debug + Send + 'static> ValueObject for T {
    fn copy(&self) -> Value {
        Value::new(self.clone())
    }
    fn equals(&self, other: &dyn Any) -> bool {
        self == typed::<T>(other)
    }
}

impl<T: Clone + Eq + Hash + Debug + Send + 'static> StateObject for T {
    fn copy(&self) -> State {
        State::new(self.clone())
    }
    fn equals(&self, other: &dyn Any) -> bool {
        self == typed::<T>(other)
    }
    fn feed(&self, mut hasher: &mut dyn Hasher) {
        self.hash(&mut hasher);
    }
}

impl PartialEq for Value {
    fn eq(&self, other: &Self) -> bool {
        self.0.equals(&*other.0)
    }
}

impl Eq for Value {}

impl PartialEq for State {
    fn eq(&self, other: &Self) -> bool {
        self.0.equals(&*other.0)
    }
}

impl Eq for State {}

impl Hash for State {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.feed(state);
    }
}

/// An element of an output.
pub struct Reply(Box<dyn Object>);

impl Debug for Reply {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl Reply {
    /// The element, whose type its program knows.
    pub(super) fn get<T: Any>(&self) -> &T {
        typed(&*self.0)
    }

    /// The element itself.
    pub(super) fn take<T: Any>(self) -> T {
        *(self.0 as Box<dyn Any>).downcast().expect(SAME)
    }
}

/// Takes what a program sends, encoded.
pub trait EncodedOutbox {
    /// Sends a payload to one instance.
    fn put(&mut self, channel: u16, to: Instance, payload: &[u8]);
}

struct Forward<'a, O>(&'a mut O);

impl<O: Outbox> EncodedOutbox for Forward<'_, O> {
    fn put(&mut self, channel: u16, to: Instance, payload: &[u8]) {
        self.0.send_encoded(channel, to, payload);
    }
}

struct Encoding<'a> {
    out: &'a mut dyn EncodedOutbox,
}

impl Outbox for Encoding<'_> {
    fn send<T: Serialize + ?Sized>(&mut self, channel: u16, to: Instance, value: &T) {
        // A request without an encoding is not sent, and counts as lost.
        let _ = with_encoded(value, |payload| self.out.put(channel, to, payload));
    }

    fn send_encoded(&mut self, channel: u16, to: Instance, payload: &[u8]) {
        self.out.put(channel, to, payload);
    }
}

/// [`Program`] as an object: a workload of boxed elements, and the same methods.
#[allow(missing_docs, reason = "they are those of `Program`")]
pub trait ProgramObject: Workload<Request = Request, Reply = Reply> {
    fn plan(&self) -> &'static Plan;
    fn names_clients(&self) -> bool;
    fn can_rejoin(&self, process: u16) -> bool;
    fn role(&self) -> u16;
    fn send(&self, client: ClientId, request: &Request, out: &mut dyn EncodedOutbox);
    fn receive(&self, channel: u16, payload: &[u8]) -> Result<Reply, WireError>;
    fn atomic(&self) -> &'static [&'static [&'static str]];
    fn read_json(&self, port: &str, value: &str) -> Result<Request, String>;
    fn write_json(&self, reply: &Reply) -> (&'static str, String);
    fn accepts_idempotency_key(&self, _request: &Request) -> bool {
        false
    }
}

/// Gives a request the number and the target of an attempt.
pub type Number<Q> = fn(&Q, &Call) -> Q;

/// A program, with the specification that says that its elements can go to other threads. Requests of applications are not
/// drawn: they are numbered.
struct Typed<P: Program, S>(P, Option<Number<P::Request>>, PhantomData<fn(S)>);

impl<P, S> Workload for Typed<P, S>
where
    S: Spec,
    S::Request: 'static,
    S::Reply: Debug + 'static,
    P: Program<Request = S::Request, Reply = S::Reply>,
{
    type Request = Request;
    type Reply = Reply;

    fn request(&self, call: &Call, rng: &mut Rng) -> Request {
        Request::new(self.0.request(call, rng))
    }
    fn again(&self, request: &Request, call: &Call, rng: &mut Rng) -> Request {
        match self.1 {
            Some(number) => Request::new(number(request.get(), call)),
            None => Request::new(self.0.again(request.get(), call, rng)),
        }
    }
    fn meaning(&self, reply: &Reply) -> Meaning {
        self.0.meaning(reply.get())
    }
    fn key(&self, request: &Request) -> Option<u64> {
        self.0.key(request.get())
    }
    fn shard(&self, request: &Request) -> Option<u32> {
        self.0.shard(request.get())
    }
    fn answers(&self, request: &Request, reply: &Reply) -> bool {
        self.0.answers(request.get(), reply.get())
    }
    fn view(&self, reply: &Reply) -> View {
        self.0.view(reply.get())
    }
    fn expects_answer(&self, request: &Request) -> bool {
        self.0.expects_answer(request.get())
    }
    fn may_stay_open(&self, request: &Request) -> bool {
        self.0.may_stay_open(request.get())
    }
    fn invariants(&self) -> Vec<Invariant<Request, Reply>> {
        let all = self.0.invariants().into_iter();
        all.map(|invariant| invariant.within(Request::get, Reply::get)).collect()
    }
    fn deliveries(&self) -> Vec<Delivery<Request, Reply>> {
        let all = self.0.deliveries().into_iter();
        all.map(|delivery| delivery.within(Request::get, Reply::get)).collect()
    }

    forward! {
        fn targets(&self) -> u32;
        fn retry_after_ms(&self) -> Option<u64>;
        fn drives(&self) -> bool;
    }
}

impl<P, S> ProgramObject for Typed<P, S>
where
    S: Spec,
    S::Request: 'static,
    S::Reply: Debug + 'static,
    P: Program<Request = S::Request, Reply = S::Reply>,
{
    fn send(&self, client: ClientId, request: &Request, out: &mut dyn EncodedOutbox) {
        self.0.send(client, request.get(), &mut Encoding { out });
    }
    fn receive(&self, channel: u16, payload: &[u8]) -> Result<Reply, WireError> {
        Ok(Reply(Box::new(self.0.receive(channel, payload)?)))
    }
    fn read_json(&self, port: &str, value: &str) -> Result<Request, String> {
        self.0.read_json(port, value).map(Request::new)
    }
    fn write_json(&self, reply: &Reply) -> (&'static str, String) {
        self.0.write_json(reply.get())
    }
    fn accepts_idempotency_key(&self, request: &Request) -> bool {
        self.0.accepts_idempotency_key(request.get())
    }

    forward! {
        fn names_clients(&self) -> bool;
        fn can_rejoin(&self, process: u16) -> bool;
        fn plan(&self) -> &'static Plan;
        fn role(&self) -> u16;
        fn atomic(&self) -> &'static [&'static [&'static str]];
    }
}

/// Any program. `O` is `dyn ProgramObject`, with `Sync` where several threads use it.
pub struct ErasedProgram<O: ?Sized>(Box<O>);

/// `program`, whose elements are those of `S`.
pub fn program<P, S>(program: P) -> ErasedProgram<dyn ProgramObject>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
    P::Request: 'static,
    P::Reply: 'static,
{
    ErasedProgram(Box::new(Typed::<P, S>(program, None, PhantomData)))
}

/// The same for a program that several threads use.
pub fn shared_program<P, S>(program: P) -> ErasedProgram<dyn ProgramObject + Sync>
where
    P: Program + Sync,
    S: Spec<Request = P::Request, Reply = P::Reply>,
    P::Request: 'static,
    P::Reply: 'static,
{
    ErasedProgram(Box::new(Typed::<P, S>(program, None, PhantomData)))
}

/// The same for an application, whose requests `number` gives their numbers, or else the program itself.
pub(super) fn numbered_program<P>(
    program: P,
    number: Option<Number<P::Request>>,
) -> ErasedProgram<dyn ProgramObject + Send + Sync>
where
    P: Program + Send + Sync,
    P::Request: Send + 'static,
    P::Reply: Send + 'static,
{
    ErasedProgram(Box::new(Typed::<P, NoSpec<P::Request, P::Reply>>(program, number, PhantomData)))
}

impl<O: ProgramObject + ?Sized> Workload for ErasedProgram<O> {
    type Request = Request;
    type Reply = Reply;

    forward! {
        fn request(&self, call: &Call, rng: &mut Rng) -> Request;
        fn again(&self, request: &Request, call: &Call, rng: &mut Rng) -> Request;
        fn meaning(&self, reply: &Reply) -> Meaning;
        fn key(&self, request: &Request) -> Option<u64>;
        fn shard(&self, request: &Request) -> Option<u32>;
        fn answers(&self, request: &Request, reply: &Reply) -> bool;
        fn view(&self, reply: &Reply) -> View;
        fn targets(&self) -> u32;
        fn retry_after_ms(&self) -> Option<u64>;
        fn drives(&self) -> bool;
        fn expects_answer(&self, request: &Request) -> bool;
        fn may_stay_open(&self, request: &Request) -> bool;
        fn invariants(&self) -> Vec<Invariant<Request, Reply>>;
        fn deliveries(&self) -> Vec<Delivery<Request, Reply>>;
    }
}

impl<O: ProgramObject + ?Sized + 'static> Program for ErasedProgram<O> {
    fn send(&self, client: ClientId, request: &Request, out: &mut impl Outbox) {
        self.0.send(client, request, &mut Forward(out));
    }

    forward! {
        fn plan(&self) -> &'static Plan;
        fn role(&self) -> u16;
        fn names_clients(&self) -> bool;
        fn can_rejoin(&self, process: u16) -> bool;
        fn accepts_idempotency_key(&self, request: &Request) -> bool;
        fn receive(&self, channel: u16, payload: &[u8]) -> Result<Reply, WireError>;
        fn atomic(&self) -> &'static [&'static [&'static str]];
        fn read_json(&self, port: &str, value: &str) -> Result<Request, String>;
        fn write_json(&self, reply: &Reply) -> (&'static str, String);
    }
}

/// Any specification, for the elements of an [`ErasedProgram`] with its types.
pub type ErasedSpec = Arc<dyn Spec<Request = Request, Reply = Reply, Key = State, State = State, Value = Value>>;

struct TypedSpec<S>(S);

/// `spec`, whose types only itself knows.
pub fn spec<S: Spec>(spec: S) -> ErasedSpec
where
    S::Request: 'static,
    S::Reply: 'static,
    S::Key: 'static,
    S::State: 'static,
    S::Value: 'static,
{
    Arc::new(TypedSpec(spec))
}

impl<S: Spec> Spec for TypedSpec<S>
where
    S::Request: 'static,
    S::Reply: 'static,
    S::Key: 'static,
    S::State: 'static,
    S::Value: 'static,
{
    type Request = Request;
    type Reply = Reply;
    type Key = State;
    type State = State;
    type Value = Value;

    fn key(&self, request: &Request) -> Option<State> {
        self.0.key(request.get()).map(State::new)
    }
    fn init(&self) -> State {
        State::new(self.0.init())
    }
    fn apply(&self, state: &mut State, request: &Request) -> Value {
        Value::new(self.0.apply(state.get_mut().expect(SAME), request.get()))
    }
    fn value(&self, reply: &Reply) -> Option<Value> {
        self.0.value(reply.get()).map(Value::new)
    }
    fn has_places(&self) -> bool {
        self.0.has_places()
    }
    fn place(&self, reply: &Reply) -> Option<u64> {
        self.0.place(reply.get())
    }
}
