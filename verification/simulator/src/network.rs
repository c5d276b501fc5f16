//! Messages under way. Those of ordered channels are queued by link, from a sender to a receiver; all others are
//! independent.

use crate::event_queue::Event;
use std::collections::VecDeque;

/// One message.
#[derive(Debug, Default)]
pub struct Message {
    /// The channel.
    pub channel: u16,
    /// The sender.
    pub from: u32,
    /// The receiver.
    pub to: u32,
    /// The incarnation of the receiver.
    pub epoch: u32,
    /// The time at which it entered the network.
    pub sent_us: u64,
    /// Its position among the messages of a traced run.
    pub number: u32,
    /// The element, encoded.
    pub payload: Vec<u8>,
}

#[derive(Debug, Default)]
struct Link {
    from: u32,
    to: u32,
    messages: VecDeque<Message>,
    /// When the last message will arrive.
    last_us: u64,
}

/// All messages under way.
#[derive(Debug, Default)]
pub struct Network {
    endpoints: usize,
    /// By channel, sender and receiver: the position of the link plus one; 0 if there is none.
    index: Vec<u32>,
    links: Vec<Link>,
    unordered: Vec<Option<Message>>,
    free: Vec<u32>,
    spare: Vec<Vec<u8>>,
}

impl Network {
    /// An empty network.
    pub fn new(channels: usize, endpoints: usize) -> Self {
        Network { endpoints, index: vec![0; channels * endpoints * endpoints], ..Network::default() }
    }

    /// Copies a payload into a recycled buffer.
    #[inline]
    pub fn copy(&mut self, payload: &[u8]) -> Vec<u8> {
        let mut copy = self.spare.pop().unwrap_or_default();
        copy.clear();
        copy.extend_from_slice(payload);
        copy
    }

    /// Keeps the buffer of a delivered message for the next one.
    #[inline]
    pub fn recycle(&mut self, message: Message) {
        self.spare.push(message.payload);
    }

    /// Adds an unordered message, and returns its number.
    pub fn insert_unordered(&mut self, message: Message) -> u32 {
        match self.free.pop() {
            Some(at) => {
                self.unordered[at as usize] = Some(message);
                at
            }
            None => {
                self.unordered.push(Some(message));
                self.unordered.len() as u32 - 1
            }
        }
    }

    /// Appends a message to its link. Returns the link and the time of arrival: `at_us`, or later behind a slow
    /// message.
    pub fn insert_ordered(&mut self, message: Message, at_us: u64) -> (u32, u64) {
        let (from, to) = (message.from, message.to);
        let place = self.place(message.channel, from, to);
        if self.index[place] == 0 {
            self.links.push(Link { from, to, ..Link::default() });
            self.index[place] = self.links.len() as u32;
        }
        let number = self.index[place] - 1;
        let link = &mut self.links[number as usize];
        link.last_us = link.last_us.max(at_us);
        link.messages.push_back(message);
        (number, link.last_us)
    }

    /// Lets new messages of ordered links arrive without waiting for the times at which earlier ones were due.
    pub fn forget_delays(&mut self) {
        self.links.iter_mut().for_each(|link| link.last_us = 0);
    }

    /// Returns the position of a link in `index`.
    fn place(&self, channel: u16, from: u32, to: u32) -> usize {
        (channel as usize * self.endpoints + from as usize) * self.endpoints + to as usize
    }

    /// Lists the messages of one channel between two endpoints, each with its event. Those of an ordered link are in order.
    pub fn in_flight(&self, channel: u16, from: u32, to: u32) -> Vec<(Event, &Message)> {
        match self.index[self.place(channel, from, to)].checked_sub(1) {
            Some(link) => {
                self.links[link as usize].messages.iter().map(|it| (Event::OrderedArrival(link), it)).collect()
            }
            None => {
                self.all_unordered().filter(|(_, it)| (it.channel, it.from, it.to) == (channel, from, to)).collect()
            }
        }
    }

    /// Returns an event for each message in flight, the oldest first.
    pub fn arrivals(&self) -> Vec<Event> {
        let links = (0..).zip(&self.links);
        let ordered = links.flat_map(|(link, it)| it.messages.iter().map(move |it| (Event::OrderedArrival(link), it)));
        let mut all: Vec<_> = ordered.chain(self.all_unordered()).collect();
        all.sort_by_key(|(_, message)| message.sent_us);
        all.into_iter().map(|(arrival, _)| arrival).collect()
    }

    fn all_unordered(&self) -> impl Iterator<Item = (Event, &Message)> {
        (0..).zip(&self.unordered).filter_map(|(number, message)| Some((Event::Arrival(number), message.as_ref()?)))
    }

    /// Sender and receiver of a message; none if it was dropped.
    pub fn ends_of_unordered(&self, number: u32) -> Option<(u32, u32)> {
        self.unordered[number as usize].as_ref().map(|message| (message.from, message.to))
    }

    /// Sender and receiver of a link; none if it is empty.
    pub fn ends_of_link(&self, number: u32) -> Option<(u32, u32)> {
        let link = &self.links[number as usize];
        (!link.messages.is_empty()).then_some((link.from, link.to))
    }

    /// Removes a message; its number may be reused.
    pub fn take_unordered(&mut self, number: u32) -> Option<Message> {
        let message = self.unordered[number as usize].take();
        self.free.push(number);
        message
    }

    /// Removes the first message of a link.
    pub fn take_ordered(&mut self, number: u32) -> Option<Message> {
        self.links[number as usize].messages.pop_front()
    }

    /// Drops messages between endpoints to which `applies` is true. `lost` gets the number of messages of a link and
    /// returns how many of the last ones are dropped; for an unordered message it gets 1.
    pub fn drop_some(&mut self, applies: impl Fn(u32, u32) -> bool, mut lost: impl FnMut(usize) -> usize) {
        for link in &mut self.links {
            if !link.messages.is_empty() && applies(link.from, link.to) {
                let count = link.messages.len();
                link.messages.truncate(count - lost(count).min(count));
            }
        }
        // The number of a dropped message stays in use until its event comes.
        for message in &mut self.unordered {
            if message.as_ref().is_some_and(|message| applies(message.from, message.to)) && lost(1) > 0 {
                *message = None;
            }
        }
    }
}
