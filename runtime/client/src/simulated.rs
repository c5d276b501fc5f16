//! The connections of a simulated client. They have the links, handshakes and sessions of real clients.

use super::dial::{LinkHandle, dial, stay_connected};
use super::link::{Greeting, Link};
use super::program::Program;
use super::routes::Routes;
use crate::environment::simulated::World;
use crate::handshake::Access;
use crate::transport::Writing;
use crate::wire::hello::{From, Refusal, Welcome};
use crate::wire::{WireError, decode, frame, message};
use crate::{ClientId, Membership, Place, Plan};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

/// A message for a client. Notices have the number of their request.
#[derive(Debug)]
pub enum Received {
    /// An element of this channel.
    Reply(u16, Vec<u8>),
    /// See `poison::fail`.
    Failed(u64),
    /// See [`release::expect`](crate::release::expect).
    Retained(u64),
    /// See [`release::not_retained`](crate::release::not_retained).
    NotRetained(u64),
}

struct Shared {
    world: Rc<World>,
    plan: &'static Plan,
    role: u16,
    id: ClientId,
    access: Access,
    links: BTreeMap<Place, RefCell<Link>>,
    inbox: RefCell<Vec<Received>>,
}

/// A client that stays connected until the simulation ends.
pub struct Client(Rc<Shared>);

impl Client {
    /// Starts to connect to each process that talks to clients, and for which `exists` holds.
    pub fn start(
        world: &Rc<World>,
        program: &impl Program,
        id: ClientId,
        membership: Membership,
        exists: impl Fn(&Place) -> bool,
    ) -> Client {
        let (plan, role) = (program.plan(), program.role());
        let access = Access::new(plan.program, membership, None).expect("it reads no certificates");
        let links =
            Routes::new(program).places.into_iter().filter(exists).map(|place| (place, RefCell::new(Link::new())));
        let shared = Rc::new(Shared {
            world: world.clone(),
            plan,
            role,
            id,
            access,
            links: links.collect(),
            inbox: RefCell::default(),
        });
        for place in shared.links.keys() {
            let handle = Handle(shared.clone(), *place);
            world.spawn(async move {
                let reading = dial(&handle).await.ok();
                stay_connected(handle, reading).await;
            });
        }
        Client(shared)
    }

    /// Returns whether every process has accepted a connection at some time.
    pub fn has_met_all(&self) -> bool {
        self.0.links.values().all(|link| link.borrow().message_bytes().is_some())
    }

    /// Queues an encoded request.
    pub fn send(&self, to: Place, channel: u16, payload: &[u8]) {
        self.0.links.get(&to).into_iter().for_each(|link| link.borrow_mut().put(channel, payload));
    }

    /// Writes as much as the connections accept.
    pub fn flush(&self) {
        self.0.links.values().for_each(|link| drop(link.borrow_mut().write()));
    }

    /// Takes the messages that have arrived.
    pub fn take_received(&self) -> Vec<Received> {
        self.0.inbox.take()
    }
}

struct Handle(Rc<Shared>, Place);

impl Handle {
    fn link(&self) -> std::cell::RefMut<'_, Link> {
        self.0.links[&self.1].borrow_mut()
    }
}

impl LinkHandle for Handle {
    fn target(&self) -> (&'static Plan, &Access, Place) {
        (self.0.plan, &self.0.access, self.1)
    }

    fn redial(&self) -> (Duration, Duration) {
        (Duration::from_millis(5), Duration::from_millis(250))
    }

    fn hello(&self) -> From {
        self.link().hello(self.0.role, self.0.id)
    }

    fn greeted(&self, writing: Writing, answer: Result<Welcome, Refusal>) -> Greeting {
        self.0.world.attention.notify_one();
        self.link().greeted(writing, answer)
    }

    fn take(&self, bytes: &[u8]) -> Result<usize, WireError> {
        let mut taken = 0;
        while let Some(message) = message::first(&bytes[taken..])? {
            taken += message.bytes;
            self.link().received(&message)?;
            self.0.inbox.borrow_mut().push(match message.channel {
                frame::FAILED => Received::Failed(decode(&message.payload)?),
                frame::RETAINED => Received::Retained(decode(&message.payload)?),
                frame::NOT_RETAINED => Received::NotRetained(decode(&message.payload)?),
                channel if channel < frame::CONTROL => Received::Reply(channel, message.payload.into_owned()),
                _ => continue,
            });
        }
        self.link().acknowledge();
        self.0.world.attention.notify_one();
        Ok(taken)
    }

    fn lost(&self, _: &std::io::Error) {
        self.link().disconnect();
    }
}
