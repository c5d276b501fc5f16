//! The simulated program: it records each request, and replies with a text of the requested length.

use crate::tests::{channel, process, role};
use crate::wire::{WireError, decode};
use crate::{ClientId, Net, Node, Place, Plan, Role, Sender};
use std::cell::RefCell;
use std::rc::Rc;

pub const ROLE: u16 = 1;
pub const REQUESTS: u16 = 0;
pub const REPLIES: u16 = 1;
pub const PLACE: Place = Place { process: 0, member: 0, part: 0 };
/// The size limit of requests and replies.
pub const MESSAGE_MIB: usize = 2;

pub static PLAN: Plan = Plan {
    program: "texts",
    hash: 1,
    processes: &[process("service")],
    roles: &[
        role("service", Some(0), 0),
        Role { name: "clients", process: None, members: 0, parts: 0, domain: ROLE, restartable: false },
    ],
    channels: &[channel("requests", ROLE, 0), channel("replies", 0, ROLE)],
    timers: &[],
    logs: &[],
};

/// The lengths of the texts in a request and in its reply.
#[derive(Clone, Copy, Debug)]
pub struct Sizes {
    pub request: usize,
    pub reply: usize,
}

/// A sequence number, the length of the reply, and a text.
pub type Request = (u64, usize, String);
/// A sequence number and a text.
pub type Reply = (u64, String);

/// Returns the text of request `seq`. Its period is odd, so that misplaced pieces show.
pub fn text(seq: u64, length: usize) -> String {
    let mut text = format!("{seq:06},").repeat(length / 7 + 1);
    text.truncate(length);
    text
}

/// The node. The test takes the requests from `received`.
#[derive(Default)]
pub struct Service {
    pub received: Rc<RefCell<Vec<(ClientId, Request)>>>,
    unanswered: Vec<(ClientId, u64, usize)>,
}

impl Node for Service {
    fn receive(&mut self, channel: u16, from: Sender, payload: &[u8]) -> Result<(), WireError> {
        let Sender::Client(client) = from else { return Err(WireError::Channel(channel)) };
        let request: Request = decode(payload)?;
        self.unanswered.push((client, request.0, request.1));
        self.received.borrow_mut().push((client, request));
        Ok(())
    }

    fn turn(&mut self, net: &mut Net) {
        for (client, seq, length) in self.unanswered.drain(..) {
            net.reply(REPLIES, client, &(seq, text(seq, length)));
        }
    }
}
