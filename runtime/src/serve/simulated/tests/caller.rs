//! A simulated client: the [`Link`] of applications and the load driver, with the checks of its replies.

use super::service::{MESSAGE_MIB, PLACE, PLAN, REPLIES, REQUESTS, ROLE, Reply, Request, Sizes, text};
use crate::ClientId;
use crate::client::link::{Greeting, Link};
use crate::serve::simulated::Server;
use crate::transport::Writing;
use crate::transport::memory::Pipe;
use crate::wire::hello::{HELLO_BYTES, Hello, WELCOME_BYTES, decode_answer};
use crate::wire::message::{self, Message, TooLong};
use crate::wire::{Codec, Wire, decode, frame};
use std::collections::BTreeMap;

/// Both directions of a connection.
pub struct Connection {
    pub requests: Pipe,
    pub replies: Pipe,
    /// The bytes of an incomplete message.
    unhandled: Vec<u8>,
    is_welcomed: bool,
}

impl Connection {
    pub fn close(&self) {
        self.requests.close();
        self.replies.close();
    }
}

/// A client.
pub struct Caller {
    pub id: ClientId,
    pub connection: Option<Connection>,
    link: Link,
    /// The number of requests so far.
    asked: u64,
    /// Requests below this number were outstanding when the session expired, so they may be lost.
    excused: u64,
    /// By request: the length of the expected reply.
    outstanding: BTreeMap<u64, usize>,
}

impl Caller {
    pub fn new(id: ClientId) -> Caller {
        Caller { id, connection: None, link: Link::new(), asked: 0, excused: 0, outstanding: BTreeMap::new() }
    }

    pub fn ask(&mut self, sizes: Sizes) {
        let (request, mut payload): (Request, _) =
            ((self.asked, sizes.reply, text(self.asked, sizes.request)), Vec::new());
        Wire::encode(&request, &mut payload).expect("it has an encoding");
        self.link.put(REQUESTS, &payload);
        self.outstanding.insert(self.asked, sizes.reply);
        self.asked += 1;
    }

    /// Returns a request that must still be answered.
    pub fn awaited(&self) -> Option<u64> {
        self.outstanding.range(self.excused..).next().map(|(seq, _)| *seq)
    }

    /// Allows all outstanding requests to be lost.
    pub fn excuse(&mut self) {
        self.excused = self.asked;
    }

    /// Starts a handshake if there is no connection; otherwise writes, and lets up to `count` bytes arrive. Returns their number.
    pub fn send(&mut self, server: &Server, capacity: usize, count: usize) -> usize {
        if let Some(connection) = &self.connection {
            self.link.write();
            return connection.requests.deliver(count);
        }
        let (requests, replies) = (Pipe::new(capacity), Pipe::new(capacity));
        let hello = Hello { plan: PLAN.hash, to: PLACE, from: self.link.hello(ROLE, self.id) };
        requests.try_write(&hello.encode()).expect("the pipe is empty");
        requests.deliver(HELLO_BYTES);
        server.accept(&requests, &replies);
        self.connection = Some(Connection { requests, replies, unhandled: Vec::new(), is_welcomed: false });
        HELLO_BYTES
    }

    /// Gives up the connection, and returns it.
    pub fn disconnect(&mut self) -> Option<Connection> {
        self.link.disconnect();
        self.connection.take()
    }

    /// Asks the process to end the session, and closes the connection.
    pub fn close(&mut self) {
        self.link.close();
        if let Some(connection) = self.connection.take() {
            connection.requests.deliver(usize::MAX);
            connection.close();
        }
    }

    /// Reads up to `count` bytes, and returns their number.
    ///
    /// # Errors
    /// Fails if a reply is wrong or repeated, or if the process has dropped the connection.
    pub fn read(&mut self, count: usize) -> Result<usize, String> {
        let Some(mut connection) = self.connection.take() else { return Ok(0) };
        let welcome_left = if connection.is_welcomed { usize::MAX } else { WELCOME_BYTES - connection.unhandled.len() };
        let count = connection.replies.deliver(count.min(welcome_left));
        connection.unhandled.extend_from_slice(&connection.replies.take(count));
        if connection.is_welcomed {
            let mut taken = 0;
            while let Some(message) =
                message::first(&connection.unhandled[taken..]).map_err(|error| error.to_string())?
            {
                taken += message.bytes;
                self.handle(&message)?;
            }
            self.link.acknowledge();
            if taken > 0 {
                connection.unhandled = connection.unhandled.split_off(taken);
            }
            if connection.replies.is_abandoned() {
                return Err("the process has dropped the connection".into());
            }
        } else if let Ok(answer) = <[u8; WELCOME_BYTES]>::try_from(connection.unhandled.as_slice()) {
            (connection.unhandled, connection.is_welcomed) = (Vec::new(), true);
            match self.link.greeted(Writing::Memory(connection.requests.clone()), decode_answer(&answer)) {
                Greeting::Connected => {}
                Greeting::Again => {
                    connection.close();
                    return Ok(count);
                }
                Greeting::Refused(refusal) => return Err(format!("the process refuses it: {refusal}")),
            }
        }
        self.connection = Some(connection);
        Ok(count)
    }

    fn handle(&mut self, message: &Message<'_>) -> Result<(), String> {
        self.link.received(message).map_err(|error| error.to_string())?;
        let is_too_long = message.channel == frame::TOO_LONG;
        let payload = match message.channel {
            frame::TOO_LONG => TooLong::decode(&message.payload).map_err(|error| error.to_string())?.excerpt,
            REPLIES => &message.payload,
            _ => return Ok(()),
        };
        let (seq, found): Reply = decode(payload).map_err(|error| error.to_string())?;
        let length = self.outstanding.remove(&seq).ok_or_else(|| format!("request {seq} is answered twice"))?;
        if is_too_long != (length >= MESSAGE_MIB << 20) || (!is_too_long && found != text(seq, length)) {
            return Err(format!("request {seq} for {length} bytes gets a wrong reply"));
        }
        Ok(())
    }
}
