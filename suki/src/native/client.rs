//! What clients do: an input's elements go through the operators before the first hop, and to the instances behind it.

use super::Executable;
use super::builder::{Builder, Instance as Built, Queues};
use std::any::Any;
use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::rc::Rc;
use suki_ir::Op;
use suki_runtime::host::{Host, Receiver};
use suki_runtime::limits::READ_BYTES_MAX;
use suki_runtime::wire::WireError;
use suki_runtime::{ClientId, Instance, Net, Node, Place, Sender};

thread_local! {
    static SENDING: Cell<ClientId> = const { Cell::new(ClientId::new(0)) };
    /// By the address of its plan, which lives for ever: the clients' part of a program.
    static CLIENTS: RefCell<HashMap<usize, Clients>> = RefCell::default();
}

/// The client that sends an element on this thread.
pub(super) fn sending() -> ClientId {
    SENDING.get()
}

/// The clients' part of a program, with a network from which its messages are taken.
struct Clients {
    operators: Outside,
    host: Host,
}

/// The operators that run at clients. They keep nothing, so that all clients share them.
#[derive(Clone)]
struct Outside(Rc<[Built]>);

impl Node for Outside {
    fn receive(&mut self, channel: u16, _: Sender, _: &[u8]) -> Result<(), WireError> {
        Err(WireError::Channel(channel))
    }

    fn turn(&mut self, net: &mut Net) {
        self.0.iter().for_each(|instance| instance.step(net));
    }
}

impl Clients {
    fn new(executable: &Executable) -> Self {
        let (plan, queues, me) = (executable.physical(), Queues::default(), Place { process: 0, member: 0, part: 0 });
        let outside = plan.program.location_ids().filter(|at| plan.is_external(*at));
        let build = |at| Builder::new(executable.shared(), at, me, &queues).build();
        let operators = Outside(outside.map(build).collect());
        Clients { host: Host::for_client(executable.plan(), me, Box::new(operators.clone())), operators }
    }
}

impl Executable {
    /// What `client` sends when it puts `element` into an input: channel, receiver and encoded message. False if the input
    /// does not exist, or has elements of another type.
    pub fn send(
        &self,
        port: &str,
        client: ClientId,
        element: &dyn Any,
        mut sent: impl FnMut(u16, Instance, &[u8]),
    ) -> bool {
        let plan = self.plan();
        let is_port = |op: &Op| matches!(op, Op::Input { port: other, .. } if other == port);
        SENDING.set(client);
        CLIENTS.with_borrow_mut(|all| {
            let address = std::ptr::from_ref(plan).addr();
            let Clients { operators, host } = all.entry(address).or_insert_with(|| Clients::new(self));
            let entries = operators.0.iter().flat_map(|instance| &instance.entries);
            let mut inputs = entries.filter(|(id, _)| is_port(self.physical().op(*id)));
            if !inputs.next().is_some_and(|(_, input)| input.offer(element)) {
                return false;
            }
            let mut is_long = false;
            host.turn(|receiver, frame| {
                is_long |= frame.payload.len() > READ_BYTES_MAX;
                if let Receiver::Place(Place { member, part, .. }) = receiver {
                    let role = plan.channels[frame.channel as usize].to;
                    sent(frame.channel, Instance::new(role, member, part), frame.payload);
                }
            });
            if is_long {
                host.trim();
            }
            true
        })
    }

    /// The output whose elements a channel carries; none if it does not lead to clients.
    pub fn output(&self, channel: u16) -> Option<&str> {
        match self.physical().op(*self.channels().get(channel as usize)?) {
            Op::Output { port, .. } => Some(port),
            _ => None,
        }
    }
}
