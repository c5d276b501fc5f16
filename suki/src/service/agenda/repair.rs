//! The operator's access to an agenda. Lookups scan their queue, because an index would slow down every call.

use super::{Agenda, Message, Run};
use crate::service::admin::{Kind, Repair};
use crate::service::call::SHARDS;
use serde::Serialize;

/// A timer, message, effect or failed call.
pub(in crate::service) struct Work<'a> {
    /// It is unique among the work of one kind in one shard.
    pub number: u64,
    pub message: &'a Message,
    pub details: Details<'a>,
}

/// The fields of a listing that depend on the kind of work.
#[derive(Serialize)]
#[serde(untagged)]
pub(in crate::service) enum Details<'a> {
    Timer { due_ms: u64 },
    Message {},
    Effect { effect_id: &'a str, attempts: u32, running: bool, due_ms: Option<u64>, error: Option<&'a str> },
    Failed { failed_ms: u64, error: &'a str },
}

/// Combines the number of a message in its channel with the shard at the other end.
pub(in crate::service) fn message_number(in_channel: u64, peer: u8) -> u64 {
    in_channel * SHARDS as u64 + u64::from(peer)
}

/// Inverts [`message_number`].
pub(in crate::service) fn split_message_number(number: u64) -> (u64, u8) {
    (number / SHARDS as u64, (number % SHARDS as u64) as u8)
}

fn effect(run: &Run, due_ms: Option<u64>) -> Work<'_> {
    let details = Details::Effect {
        effect_id: &run.id,
        attempts: run.attempt,
        running: due_ms.is_none(),
        due_ms,
        error: run.error.as_deref(),
    };
    Work { number: run.effect, message: &run.message, details }
}

impl Agenda {
    /// Returns the work of one kind, in no particular order.
    pub fn work(&self, kind: Kind) -> Box<dyn Iterator<Item = Work<'_>> + '_> {
        match kind {
            Kind::Keys | Kind::Overdue => Box::new(std::iter::empty()),
            Kind::Timers => Box::new(self.timers.all().iter().map(|(&(due_ms, number), message)| Work {
                number,
                message,
                details: Details::Timer { due_ms },
            })),
            Kind::Messages => Box::new(self.outgoing.iter().flat_map(|(to, channel)| {
                let queue = (channel.first..).zip(&channel.queue).filter(|(_, message)| !message.is_dropped());
                queue.map(|(at, message)| Work {
                    number: message_number(at, *to),
                    message,
                    details: Details::Message {},
                })
            })),
            Kind::Effects => {
                let waiting = self.waiting.all().iter().map(|((due_ms, _), run)| effect(run, Some(*due_ms)));
                Box::new(waiting.chain(self.running.values().map(|lease| effect(&lease.run, None))))
            }
            Kind::Failed => Box::new(self.failed.iter().map(|(&number, failed)| Work {
                number,
                message: &failed.message,
                details: Details::Failed { failed_ms: failed.at_ms, error: &failed.why },
            })),
        }
    }

    /// Counts the timers, messages, effects and failed calls.
    pub fn counts(&self) -> [usize; 4] {
        let messages = self.outgoing.values().map(|channel| channel.queue.len()).sum();
        [self.timers.all().len(), messages, self.waiting.all().len() + self.running.len(), self.failed.len()]
    }

    /// Cancels work, or makes it due. A message is cancelled at its receiver, because its sender may have a copy in flight.
    pub fn repair(&mut self, repair: Repair, kind: Kind, number: u64, now_ms: u64) -> Result<(), &'static str> {
        const GONE: &str = "it is not pending";
        let is_retry = repair == Repair::Retry;
        match kind {
            Kind::Keys => return Err("only its methods can change a key"),
            // A suspended replica has followed this verdict already.
            Kind::Overdue => {}
            Kind::Timers => {
                let position = *self.timers.all().keys().find(|at| at.1 == number).ok_or(GONE)?;
                if !is_retry {
                    self.remove_timer(position);
                } else if let Some(timer) = self.timers.remove(position) {
                    self.timers.insert((position.0.min(now_ms), number), timer);
                }
            }
            Kind::Messages if is_retry => return Err("a message is already being delivered"),
            Kind::Messages => {
                let (at, from) = split_message_number(number);
                if at < *self.expected(from) || !self.cancelled.insert((from, at)) {
                    return Err(GONE);
                }
            }
            Kind::Effects if is_retry && self.running.contains_key(&number) => return Err("an attempt is running"),
            Kind::Effects => {
                if self.running.remove(&number).is_none() {
                    let position = *self.waiting.all().keys().find(|at| at.1 == number).ok_or(GONE)?;
                    if let Some(run) = self.waiting.remove(position).filter(|_| is_retry) {
                        self.waiting.insert((position.0.min(now_ms), number), run);
                    }
                }
            }
            Kind::Failed => {
                let failed = self.failed.remove(&number).ok_or(GONE)?;
                if is_retry {
                    self.add_immediate(failed.message, now_ms);
                }
            }
        }
        Ok(())
    }
}
