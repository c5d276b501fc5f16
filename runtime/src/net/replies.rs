//! Replies to clients.

use super::{Net, Target};
use crate::wire::message::{self, TooLong};
use crate::wire::{Codec, Wire, WireError};
use crate::{ClientId, Flush};
use serde::Serialize;

impl Net {
    /// Sends a reply to a client. It is dropped and counted if the client has neither a connection nor a session. A reply above
    /// the size limit is replaced by a notice, which fails the request at the client.
    #[inline]
    pub fn reply<T: Serialize>(&mut self, channel: u16, client: ClientId, value: &T) {
        self.reply_with(channel, client, value, Wire::encode);
    }

    /// Sends a reply like [`Net::reply`], in the encoding that `encode` appends.
    #[inline]
    pub fn reply_with<T: Serialize>(
        &mut self,
        channel: u16,
        client: ClientId,
        value: &T,
        encode: impl Fn(&T, &mut Vec<u8>) -> Result<(), WireError>,
    ) {
        // A notice about a request precedes its answer, after which the client forgets the request.
        self.send_notices();
        let role = self
            .cx
            .plan
            .channels
            .get(channel as usize)
            .map_or_else(|| self.clients.role_of(&self.cx, client), |channel| channel.to);
        let encode = |out: &mut Vec<u8>| encode(value, out);
        let Some(at) = self.clients.find(role, client) else {
            return self.cx.counters.dropped += u64::from(!self.detour.reply_to_earlier(
                &mut self.cx,
                &mut self.peers,
                &mut self.clients,
                (channel, client),
                &mut self.scratch,
                &encode,
            ));
        };
        let limit = self.cx.message_bytes();
        let Some(queue) = self.clients.queue(at) else { return self.cx.counters.dropped += 1 };
        let has_session = queue.has_session;
        let bytes = match message::append_encoded(queue.outbox.end(), channel, encode, limit) {
            Ok(bytes) => bytes,
            Err(WireError::TooLong(length)) => {
                let bytes = TooLong::append(queue.outbox.end(), channel, value, length, limit);
                self.cx.log_too_long(channel, length);
                bytes
            }
            Err(error) => return self.cx.unsendable(channel, &error),
        };
        self.cx.count_out(channel, bytes, 1);
        if self.holds(Some(Target::Client(at)), channel, bytes) {
            return;
        }
        self.clients.replied(&mut self.cx, at, bytes);
        match self.cx.flush {
            Flush::Each => self.flush_one(Target::Client(at)),
            Flush::Turn => self.clients.mark(&mut self.cx, at),
        }
        if !has_session && !self.detour.earlier().0.is_empty() {
            // When the turn is computed again, a client without a session is not known.
            self.detour.reply_to_earlier(
                &mut self.cx,
                &mut self.peers,
                &mut self.clients,
                (channel, client),
                &mut self.scratch,
                &encode,
            );
        }
    }

    /// Sends an element that answers no request, like [`Net::reply`]. If `client` is a gateway, every gateway gets it, because a
    /// subscriber may have reached any of them.
    ///
    /// An element for a gateway that has left is dropped. Otherwise a program that remembers its clients would repeat each event
    /// once for every gateway that it has ever had.
    #[inline]
    pub fn publish<T: Serialize>(&mut self, channel: u16, client: ClientId, value: &T) {
        // A replay must send the same bytes, and knows only the clients that have sessions.
        let gateways =
            if client.is_gateway() { self.clients.gateways(self.cx.storage.is_durable()) } else { Vec::new() };
        let receivers = if gateways.contains(&client) { &gateways[..] } else { std::slice::from_ref(&client) };
        receivers.iter().for_each(|receiver| self.reply(channel, *receiver, value));
    }
}
