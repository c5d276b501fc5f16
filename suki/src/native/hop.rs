//! Hops and moves: elements that leave for other instances, and arrive there.

use super::code::encode;
use super::data::Element;
use super::entry::{Arrival, Queue};
use super::graph::Graph;
use super::make::{Make, Type};
use super::pick::{self, Picks};
use super::push::Push;
use super::site::Site;
use serde::Serialize;
use std::marker::PhantomData;
use std::rc::Rc;
use suki_ir::{Kind, Op, OperatorId};
use suki_runtime::route::part_of_encoded;
use suki_runtime::wire::WireError;
use suki_runtime::{Instance, MemberId, Net, Sender};

/// Gives an element the form in which it arrives.
pub trait Arrives<T, S>: Fn(Sender, T) -> S + Copy + Send + Sync + 'static {}
impl<T, S, A: Fn(Sender, T) -> S + Copy + Send + Sync + 'static> Arrives<T, S> for A {}

/// `x.send(process)`; `arrived` gives an element the form in which it arrives: with its sender, unless that is a process.
pub fn send<T: Element, S: Element>(arrived: impl Arrives<T, S>) -> Make {
    let carried = Type::of::<T>();
    Make::hop([carried], carried, Type::of::<S>(), move |site| leave(site, arrived), move |site| arrive(site, arrived))
}

/// `x.broadcast(cluster)`.
pub fn broadcast<T: Element, S: Element>(arrived: impl Arrives<T, S>) -> Make {
    send(arrived)
}

/// `x.demux(cluster)` of pairs `(MemberId<C>, T)`, or of a stream with such keys.
pub fn demux<C: 'static, T: Element, S: Element>(arrived: impl Arrives<T, S>) -> Make {
    let leave = move |site: &mut Site<'_, '_>| leave_by_member::<C, T, S>(site, arrived);
    let (input, carried) = (Type::of::<(MemberId<C>, T)>(), Type::of::<T>());
    Make::hop([input], carried, Type::of::<S>(), leave, move |site| arrive(site, arrived))
}

/// Moves of a plan, and its hops that leave a process: elements arrive as they are.
pub(super) fn unchanged<T: Element>() -> Make {
    send::<T, T>(|_, element| element)
}

/// The receiving end.
fn arrive<T: Element, S: Element>(site: &mut Site<'_, '_>, arrived: impl Arrives<T, S>) {
    let (queue, next) = (site.queue::<S>(), site.readers::<S>());
    site.enters(Rc::new(Arrival { queue, arrived, next, of: PhantomData }));
}

/// The sending end of everything that does not name members.
fn leave<T: Element, S: Element>(site: &mut Site<'_, '_>, arrived: impl Arrives<T, S>) {
    let Some(way) = Way::of(site) else { return };
    let here = way.is_here.then(|| site.queue::<S>());
    site.inlet(0, Leave { way, arrived, here });
}

/// The sending end of elements that name the member that gets them.
fn leave_by_member<C: 'static, T: Element, S: Element>(site: &mut Site<'_, '_>, arrived: impl Arrives<T, S>) {
    let Some(way) = Way::of(site) else { return };
    let here = way.is_here.then(|| site.queue::<S>());
    site.inlet(0, ByMember(Leave { way, arrived, here }, PhantomData::<fn() -> C>));
}

/// Sends elements `T`, which arrive as `S`.
struct Leave<A, S> {
    way: Way,
    arrived: A,
    /// Elements for this process itself.
    here: Option<Rc<Queue<S>>>,
}

impl<A: Arrives<T, S>, T: Element, S: Element> Push<T> for Leave<A, S> {
    fn push(&self, element: T, net: &mut Net) {
        self.way.send(self.way.part(&element), &element, net);
        if let Some(here) = &self.here {
            here.push_own((self.arrived)(self.way.sender, element), net);
        }
    }

    fn lend(&self, element: &T, net: &mut Net) {
        match &self.here {
            Some(_) => self.push(element.clone(), net),
            None => self.way.send(self.way.part(element), element, net),
        }
    }
}

/// The same for elements with their receiver.
struct ByMember<C, A, S>(Leave<A, S>, PhantomData<fn() -> C>);

impl<C: 'static, A: Arrives<T, S>, T: Element, S: Element> Push<(MemberId<C>, T)> for ByMember<C, A, S> {
    fn push(&self, (member, element): (MemberId<C>, T), net: &mut Net) {
        let Leave { way, arrived, here } = &self.0;
        match here {
            Some(here) if member.index() == way.me => here.push_own(arrived(way.sender, element), net),
            _ => way.send_to(member.index(), way.part(&element), &element, net),
        }
    }

    fn lend(&self, element: &(MemberId<C>, T), net: &mut Net) {
        self.push(element.clone(), net);
    }
}

/// The key by which a plan chooses the part for an element that `sender` gives to a hop or move.
fn key(graph: &Graph, id: OperatorId, sender: pick::Sender) -> Option<Picks> {
    let key = match graph.op(id) {
        Op::Send { key, .. } | Op::Broadcast { key, .. } | Op::Demux { key, .. } => Picks::of(key.as_ref()?)?,
        Op::Exchange { key, .. } => Picks::of(key)?,
        _ => return None,
    };
    Some(if graph.op(id).kind() == Kind::Hop && graph.is_tagged(graph.from(id)) { key.before(sender) } else { key })
}

/// The part that gets an encoded element of a hop, which another process has not chosen.
///
/// # Errors
/// It is no such element.
pub(super) fn part(
    graph: &Graph,
    id: OperatorId,
    carried: Type,
    from: Sender,
    payload: &[u8],
) -> Result<u32, WireError> {
    let sender = match from {
        Sender::Peer(peer) => pick::Sender::Member(peer.member),
        Sender::Client(client) => pick::Sender::OtherClient(client.number()),
    };
    let key = key(graph, id, sender);
    let parts = key.as_ref().map_or(1, |_| graph.program.parts(graph.at(id)));
    match (carried.key)(payload, &key.unwrap_or(Picks::Tuple(Vec::new()))) {
        Some(key) => Ok(part_of_encoded(&key, parts)),
        None => Err(WireError::Message(format!("it is no `{}`", carried.name))),
    }
}

/// Where the elements of a hop or move go, whatever their type is.
struct Way {
    channel: u16,
    role: u16,
    /// The key by which a plan chooses a part.
    key: Option<Picks>,
    parts: u32,
    /// By part: who gets an element that does not name its member.
    to: Vec<Vec<Instance>>,
    /// The sending member.
    me: u32,
    sender: Sender,
    /// Whether this process itself may get elements, which are not sent then.
    is_here: bool,
    /// The types in the elements that are declared transparent, for a simulation to check.
    declared: Option<String>,
}

impl Way {
    fn of(site: &Site<'_, '_>) -> Option<Way> {
        let (graph, op, place) = (site.builder.graph, site.op(), site.builder.me);
        let (to, from, me) = (op.target()?, graph.from(site.id), place.member);
        let (role, members, parts) = (to.index() as u16, graph.program.members(to), graph.program.parts(to));
        let crosses = op.kind() == Kind::Hop;
        let key =
            key(graph, site.id, if graph.is_external(from) { pick::Sender::Client } else { pick::Sender::Member(me) });
        let is_near = crosses && key.is_none() && site.builder.locations.contains(&to);
        let is_here = is_near
            && match op {
                Op::Send { .. } => me == 0,
                _ => me < members,
            };
        let all = |part: u32| (0..members).map(move |member| Instance::new(role, member, part));
        let receivers = |part: u32| -> Vec<Instance> {
            match op {
                Op::Broadcast { .. } => all(part).filter(|to| !is_near || to.member != me).collect(),
                Op::Send { .. } if is_here => Vec::new(),
                Op::Send { .. } => vec![Instance::new(role, 0, part)],
                Op::Replicate { .. } => (0..parts).map(|part| Instance::new(role, me, part)).collect(),
                _ => vec![Instance::new(role, me, part)],
            }
        };
        let to = if key.is_some() { (0..parts).map(receivers).collect() } else { vec![receivers(0)] };
        let sender = Sender::Peer(Instance::new(from.index() as u16, me, place.part));
        let declared = graph.declared.get(&site.id).map(suki_ir::check::transparency::listed);
        Some(Way { channel: graph.channel(site.id), role, key, parts, to, me, sender, is_here, declared })
    }

    /// Returns the part that gets an element which is about to be sent.
    #[inline]
    fn part<T: Element>(&self, element: &T) -> u32 {
        if let Some(declared) = &self.declared {
            suki_runtime::wire::check_round_trip::<T>(element, element, declared);
        }
        self.key.as_ref().map_or(0, |key| key.part(element, self.parts))
    }

    #[inline]
    fn send<T: Serialize>(&self, part: u32, element: &T, net: &mut Net) {
        let to = &self.to[part as usize];
        if !to.is_empty() {
            net.send_encoded(self.channel, to, &|out| encode(element, out));
        }
    }

    fn send_to<T: Serialize>(&self, member: u32, part: u32, element: &T, net: &mut Net) {
        let to = Instance::new(self.role, member, part);
        net.send_encoded(self.channel, &[to], &|out| encode(element, out));
    }
}
