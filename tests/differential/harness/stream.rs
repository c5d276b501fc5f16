//! Typed streams: rustc infers and checks element types here, and each method adds an untyped node to the graph.

use crate::dataflow::{Data, Graph, Hop, Node, Position, Value};
use crate::{ClientId, MemberId, Wire};
use std::any::Any;
use std::fmt::Debug;
use std::marker::PhantomData;

/// The traits that the back ends derive for every element.
pub trait Element: Clone + Debug + PartialEq + 'static {}
impl<T: Clone + Debug + PartialEq + 'static> Element for T {}

/// The output of a node.
pub struct Stream<'g, T>(&'g Graph, usize, PhantomData<T>);

impl<T> Clone for Stream<'_, T> {
    fn clone(&self) -> Self {
        *self
    }
}
impl<T> Copy for Stream<'_, T> {}

fn put<T: Element>(element: T) -> Value {
    Box::new(element)
}

fn take<T: Element>(value: Value) -> T {
    view::<T>(&*value).clone()
}

fn view<T: Element>(value: &dyn Data) -> &T {
    (value as &dyn Any).downcast_ref().expect("rustc has checked the type")
}

fn all<T: Element>(elements: Vec<T>) -> Vec<Value> {
    let mut values = Vec::new();
    for element in elements {
        values.push(put(element));
    }
    values
}

fn first<K: Element, V: Element>(pair: &dyn Data) -> Value {
    put(view::<(K, V)>(pair).0.clone())
}

fn add<'g, T>(graph: &'g Graph, inputs: &[usize], node: Node) -> Stream<'g, T> {
    Stream(graph, graph.add(inputs, node), PhantomData)
}

/// Adds an input, to which clients send all `requests`.
pub fn input<'g, T: Element>(graph: &'g Graph, at: usize, port: &'static str, requests: &[(ClientId, T)]) -> Stream<'g, T> {
    let requests = requests.iter().map(|(client, request)| (client.0 as u32, put(request.clone())));
    add(graph, &[], Node::Input { at, port, requests: requests.collect() })
}

/// Adds a `source_iter`.
pub fn source_iter<T: Element>(graph: &Graph, at: usize, items: fn() -> Vec<T>) -> Stream<'_, T> {
    add(graph, &[], Node::Items { at, items: Box::new(move || all(items())) })
}

impl<'g, T: Element> Stream<'g, T> {
    fn then<U>(self, node: Node) -> Stream<'g, U> {
        add(self.0, &[self.1], node)
    }

    pub fn map<U: Element>(self, f: fn(T) -> U) -> Stream<'g, U> {
        self.then(Node::Each(Box::new(move |x, _| Some(put(f(take(x)))))))
    }

    pub fn filter(self, f: fn(&T) -> bool) -> Self {
        self.then(Node::Each(Box::new(move |x, _| if f(view(&*x)) { Some(x) } else { None })))
    }

    pub fn filter_map<U: Element>(self, f: fn(T) -> Option<U>) -> Stream<'g, U> {
        self.then(Node::Each(Box::new(move |x, _| Some(put(f(take(x))?)))))
    }

    pub fn flat_map<I: IntoIterator<Item: Element> + 'static>(self, f: fn(T) -> I) -> Stream<'g, I::Item> {
        self.then(Node::Many(Box::new(move |x| all(Vec::from_iter(f(take(x)))))))
    }

    pub fn key_by<K: Element>(self, f: fn(&T) -> K) -> Stream<'g, (K, T)> {
        self.then(Node::Each(Box::new(move |x, _| Some(put((f(view(&*x)), take::<T>(x)))))))
    }

    pub fn union(self, other: Self) -> Self {
        add(self.0, &[self.1, other.1], Node::Each(Box::new(|x, _| Some(x))))
    }

    pub fn unmute(self) -> Self {
        self.then(Node::Unmute)
    }

    pub fn mute(self) -> Self {
        self.then(Node::Mute)
    }

    pub fn unique(self) -> Self {
        self.then(Node::Unique)
    }

    pub fn scan<S: 'static, U: Element>(self, init: fn() -> S, step: fn(&mut S, T, &mut Vec<U>)) -> Stream<'g, U> {
        let step = move |state: &mut dyn Any, x| {
            let mut out = Vec::new();
            step(state.downcast_mut().expect("`init` has made it"), take(x), &mut out);
            all(out)
        };
        self.then(Node::Scan { key: |_| put(()), init: Box::new(move || Box::new(init())), step: Box::new(step) })
    }

    /// Adds an aggregate without keys, as a keyed one with a single key.
    pub fn unkeyed<A: Element>(self, aggregate: impl FnOnce(Stream<'g, ((), T)>) -> Stream<'g, ((), A)>) -> Stream<'g, A> {
        aggregate(self.key_by(|_| ())).values()
    }

    pub fn from_client(self) -> Stream<'g, (ClientId, T)> {
        self.then(Node::Each(Box::new(|x, member| Some(put((ClientId(member.into()), take::<T>(x)))))))
    }

    pub fn from_member<L: Element>(self) -> Stream<'g, (MemberId<L>, T)> {
        self.then(Node::Each(Box::new(|x, member| Some(put((MemberId::<L>::new(member), take::<T>(x)))))))
    }

    /// Sets the routing key of the hop that follows. The sender computes it.
    pub fn route<K: Debug + 'static>(self, key: fn(&T) -> K) -> Self {
        self.then(Node::Route(Box::new(move |x| format!("{:?}", key(view(x))))))
    }

    pub fn hop(self, to: usize, hop: Hop) -> Self
    where
        T: Wire,
    {
        self.then(Node::Hop { to, hop, codec: |x| put(take::<T>(x).received()) })
    }

    /// Adds a watermark to the `quorum` that yields this stream.
    pub fn until(self, watermark: Stream<'g, u64>, position: fn(&T) -> u64) -> Self {
        self.watermarked(watermark, Box::new(move |key| position(view(key))))
    }

    fn watermarked(self, watermark: Stream<'g, u64>, position: Position) -> Self {
        self.0.add_watermark(self.1, watermark.1, position);
        self
    }

    pub fn output(self, port: &'static str) {
        self.then::<()>(Node::Output(port));
    }
}

impl<'g, K: Element, V: Element> Stream<'g, (K, V)> {
    pub fn values(self) -> Stream<'g, V> {
        self.map(|(_, value)| value)
    }

    fn aggregate<A: Element>(self, is_partial: bool, add: impl Fn(Option<A>, V) -> A + 'static) -> Stream<'g, (K, A)> {
        let add = move |held: Option<Value>, x| {
            let (key, value) = take::<(K, V)>(x);
            put((key, add(held.map(|held| take::<(K, A)>(held).1), value)))
        };
        self.then(Node::Aggregate { key: first::<K, V>, add: Box::new(add), is_partial })
    }

    pub fn fold<A: Element>(self, is_partial: bool, init: fn() -> A, step: fn(&mut A, V)) -> Stream<'g, (K, A)> {
        self.aggregate(is_partial, move |held, value| {
            let mut held = held.unwrap_or_else(init);
            step(&mut held, value);
            held
        })
    }

    pub fn reduce(self, is_partial: bool, step: fn(&mut V, V)) -> Self {
        self.aggregate(is_partial, move |held, value| {
            let Some(mut held) = held else { return value };
            step(&mut held, value);
            held
        })
    }

    pub fn scan_keyed<S: 'static, U: Element>(
        self,
        init: fn() -> S,
        step: fn(&mut S, V, &mut Vec<U>),
    ) -> Stream<'g, (K, U)> {
        let step = move |state: &mut dyn Any, x| {
            let ((key, value), mut out, mut pairs) = (take::<(K, V)>(x), Vec::new(), Vec::new());
            step(state.downcast_mut().expect("`init` has made it"), value, &mut out);
            for element in out {
                pairs.push(put((key.clone(), element)));
            }
            pairs
        };
        self.then(Node::Scan { key: first::<K, V>, init: Box::new(move || Box::new(init())), step: Box::new(step) })
    }

    /// Adds a join, which retains all elements. `frees` is the claim that no key repeats, which each run checks.
    pub fn join<W: Element>(self, other: Stream<'g, (K, W)>, frees: bool) -> Stream<'g, (K, (V, W))> {
        let pair = |left: &dyn Data, right: &dyn Data| {
            let ((key, left), (_, right)) = (view::<(K, V)>(left), view::<(K, W)>(right));
            put((key.clone(), (left.clone(), right.clone())))
        };
        add(self.0, &[self.1, other.1], Node::Join { keys: [first::<K, V>, first::<K, W>], pair, frees })
    }

    /// Adds a watermark to the `join` that yields this stream.
    pub fn until_key(self, watermark: Stream<'g, u64>, position: fn(&K) -> u64) -> Self {
        self.watermarked(watermark, Box::new(move |key| position(view(key))))
    }
}

impl<'g, L: Element, T: Element> Stream<'g, (MemberId<L>, T)> {
    pub fn quorum<K: Element>(self, key: fn(&T) -> K, members: usize) -> Stream<'g, K> {
        let vote = move |x: &dyn Data| {
            let (member, vote) = view::<(MemberId<L>, T)>(x);
            (member.0, put(key(vote)))
        };
        self.then(Node::Quorum { vote: Box::new(vote), members })
    }
}
