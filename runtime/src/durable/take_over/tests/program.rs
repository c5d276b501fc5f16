//! A program in two plans, as generated code would be. A front counts the requests of each key and tells two stores, which check that
//! the counts arrive in their order, and answer.

use crate::keep::{KeepError, Parts, Share, Stream};
use crate::route::part_of;
use crate::tests::{channel, process};
use crate::wire::{WireError, decode};
use crate::{Channel, ClientId, Hop, Instance, Net, Node, Plan, Process, Role, Sender, keep_table};
use std::collections::BTreeMap;

const fn role(name: &'static str, process: Option<u16>, members: u32, parts: u32, domain: u16) -> Role {
    Role { name, process, members, parts, domain, restartable: false }
}

const fn hop(signature: u64, name: &'static str, from: u16, to: u16) -> Channel {
    Channel { hop: Some(Hop::new(signature)), ..channel(name, from, to) }
}

/// A plan, and the numbers of its channels.
pub struct Version {
    pub plan: Plan,
    pub requests: u16,
    counts: u16,
    pub replies: u16,
}

pub static WHOLE: Version = Version {
    plan: Plan {
        program: "counts",
        hash: 1,
        processes: &[process("front"), Process { name: "stores", members: 2, parts: 1 }],
        roles: &[role("front", Some(0), 1, 1, 0), role("stores", Some(1), 2, 1, 1), role("clients", None, 0, 1, 2)],
        channels: &[hop(11, "requests", 2, 0), hop(12, "counts", 0, 1), hop(13, "replies", 1, 2)],
        timers: &[],
        logs: &[],
    },
    requests: 0,
    counts: 1,
    replies: 2,
};

/// Its processes, locations and channels are in another order.
pub static SPLIT: Version = Version {
    plan: Plan {
        program: "counts",
        hash: 2,
        processes: &[
            Process { name: "stores", members: 2, parts: 1 },
            process("front"),
            Process { name: "front_part", members: 1, parts: 2 },
            Process { name: "stores_part", members: 2, parts: 3 },
        ],
        roles: &[
            role("clients", None, 0, 1, 0),
            role("stores", Some(0), 2, 1, 1),
            role("front", Some(1), 1, 1, 2),
            role("front_part", Some(2), 1, 2, 2),
            role("stores_part", Some(3), 2, 3, 1),
        ],
        channels: &[hop(13, "replies", 4, 0), hop(11, "requests", 0, 3), hop(12, "counts", 3, 4)],
        timers: &[],
        logs: &[],
    },
    requests: 1,
    counts: 2,
    replies: 0,
};

impl Version {
    /// The receiver of a key on a channel.
    pub fn receiver(&self, channel: u16, member: u32, key: u64) -> Instance {
        let role = self.plan.channels[channel as usize].to;
        Instance::new(role, member, part_of(&key, self.plan.roles[role as usize].parts))
    }
}

/// Any of its processes.
pub struct Counter {
    version: &'static Version,
    is_front: bool,
    arrived: Vec<(u64, ClientId, u64)>,
    counts: Vec<(u64, u64)>,
}

impl Counter {
    pub fn new(version: &'static Version, name: &str) -> Counter {
        Counter { version, is_front: name.starts_with("front"), arrived: Vec::new(), counts: Vec::new() }
    }
}

impl Node for Counter {
    fn receive(&mut self, _: u16, from: Sender, payload: &[u8]) -> Result<(), WireError> {
        self.arrived.push(match from {
            Sender::Client(client) => (decode(payload)?, client, 0),
            Sender::Peer(_) => decode(payload)?,
        });
        Ok(())
    }

    fn turn(&mut self, net: &mut Net) {
        let Version { counts: told, replies, .. } = *self.version;
        let mut counts: BTreeMap<u64, u64> = self.counts.drain(..).collect();
        for (key, client, said) in self.arrived.drain(..) {
            let count = counts.entry(key).or_default();
            *count += 1;
            if self.is_front {
                net.send_all(
                    told,
                    &[0, 1].map(|member| self.version.receiver(told, member, key)),
                    &(key, client, *count),
                );
            } else {
                assert_eq!(said, *count, "an element of key {key} is lost, doubled or late");
                net.reply(replies, client, &(key, said));
            }
        }
        self.counts = counts.into_iter().collect();
    }

    fn part(&self, channel: u16, _: Sender, payload: &[u8]) -> Result<u32, WireError> {
        Ok(self.version.receiver(channel, 0, decode(&payload[..8])?).part)
    }

    fn keep(&mut self, parts: &mut Parts<'_>) -> Result<(), KeepError> {
        const STREAM: Stream = crate::keep::tests::described("counts", "scan", "", "");
        parts.clients(self.version.plan.hash)?;
        let (version, channel) =
            (self.version, if self.is_front { self.version.requests } else { self.version.counts });
        parts.of(&STREAM);
        keep_table!(parts, self, counts, |(key, _): &(u64, u64)| Share::Part(version.receiver(channel, 0, *key).part));
        Ok(())
    }
}
