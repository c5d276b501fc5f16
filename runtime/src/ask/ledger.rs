//! The asker's side of its sessions, as deterministic state: the same events always give the same byte streams.

use super::interface::Contract;
use crate::ClientId;
use crate::wire::form::{Bytes, Form};
use crate::wire::hello::Welcome;
use crate::wire::message;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Bytes that are serialized in one piece.
#[derive(Clone, Debug, Default)]
pub(crate) struct Payload(pub Vec<u8>);

impl Serialize for Payload {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        <Bytes as Form<Vec<u8>>>::write(&self.0, to)
    }
}

impl<'de> Deserialize<'de> for Payload {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        <Bytes as Form<Vec<u8>>>::read(from).map(Payload)
    }
}

/// The part of the operator's state that does not depend on its types.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Ledger {
    pub session: Option<Session>,
    /// The timer events since the last element or event.
    pub quiet: u64,
}

/// The sessions with all processes of a contract, which begin and end together.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Session {
    pub contract: Contract,
    pub client: ClientId,
    pub incarnation: u64,
    /// One for each endpoint of the contract.
    pub links: Vec<Link>,
}

/// The two byte streams between the asker and one process.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Link {
    /// The generation in which the session began. A process that is not durable has none, and cannot resume.
    pub generation: Option<u32>,
    /// The position at which `frames` begin.
    pub acknowledged: u64,
    pub frames: Payload,
    /// The bytes from the process that have been handled.
    pub received: u64,
}

impl Link {
    /// Returns the position after the last request.
    pub fn end(&self) -> u64 {
        self.acknowledged + self.frames.0.len() as u64
    }

    /// Checks that the session which a process has welcomed is this one, so that resending repeats nothing.
    ///
    /// A process without any request cannot tell an ended session from a new one, but it has another generation then.
    pub fn can_resume(&self, welcome: Welcome, has_requests_in_flight: bool) -> bool {
        let is_same = self.generation == welcome.terms.map(|terms| terms.generation);
        let is_unused = self.end() == 0 && has_requests_in_flight;
        (self.acknowledged..=self.end()).contains(&welcome.received) && (welcome.received > 0 || is_same || is_unused)
    }
}

/// Something that has happened on the network. A durable process logs it.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Event {
    /// New sessions have begun, on which nothing has been sent.
    Opened(Box<Session>),
    /// A request is appended to the stream of one link for each inlet.
    Assigned { id: u64, payload: Payload, links: Vec<usize> },
    /// A request cannot be sent.
    Refused(u64),
    /// The process has all bytes before this position.
    Acknowledged { link: usize, position: u64 },
    /// A message of so many bytes has arrived.
    Received { link: usize, bytes: u64, outcome: Option<Outcome> },
    /// The sessions have ended.
    Lost,
}

/// The effect of an event on requests.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Outcome {
    /// The request with this ID belongs to the session.
    Sent(u64),
    /// The request with this ID will have no reply.
    Failed(u64),
    /// A reply, or an excerpt of one that exceeds the size limit.
    Reply { payload: Payload, is_whole: bool },
    /// No request of the session will have a reply.
    Lost,
}

impl Ledger {
    /// Applies an event.
    pub fn apply(&mut self, event: Event) -> Option<Outcome> {
        match event {
            Event::Opened(session) => {
                self.session = Some(*session);
                None
            }
            Event::Assigned { id, payload, links } => {
                let session = self.session.as_mut()?;
                for (inlet, link) in session.contract.inlets.iter().zip(links) {
                    message::append_payload(&mut session.links[link].frames.0, inlet.channel, &payload.0);
                }
                Some(Outcome::Sent(id))
            }
            Event::Refused(id) => Some(Outcome::Failed(id)),
            Event::Acknowledged { link, position } => {
                let link = &mut self.session.as_mut()?.links[link];
                let count = position.saturating_sub(link.acknowledged);
                link.frames.0.drain(..count as usize);
                link.acknowledged += count;
                None
            }
            Event::Received { link, bytes, outcome } => {
                self.session.as_mut()?.links[link].received += bytes;
                outcome
            }
            Event::Lost => self.session.take().map(|_| Outcome::Lost),
        }
    }

    /// Returns the length of the requests that are not acknowledged.
    pub fn unacknowledged_bytes(&self) -> usize {
        self.session.iter().flat_map(|session| &session.links).map(|link| link.frames.0.len()).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks whether a link of generation 5 with 10 bytes of requests resumes with a process that has `received` bytes.
    fn resumes(acknowledged: u64, generation: u32, received: u64) -> bool {
        let link = Link { generation: Some(5), acknowledged, frames: Payload(vec![0; 10]), received: 0 };
        link.can_resume(
            Welcome {
                terms: Some(crate::wire::hello::Terms { message_bytes: 1 << 20, generation, confirms: true }),
                received,
            },
            true,
        )
    }

    #[test]
    fn requests_are_resent_only_within_the_same_session() {
        assert!(resumes(0, 5, 0) && resumes(0, 6, 10) && resumes(40, 6, 40));
        assert!(!resumes(0, 6, 0), "the session may have ended after it had the requests");
        assert!(!resumes(40, 5, 39), "the callee was restored from a backup");
        assert!(!resumes(40, 5, 51), "the asker was restored from a backup");
    }
}
