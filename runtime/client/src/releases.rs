//! The client's side of [releases](crate::release).

use super::limits::{RELEASE_AFTER_BYTES, RELEASE_BYTES_MAX, RELEASES_MAX};
use super::program::{Collected, Program};
use super::requests::Requests;
use crate::ClientId;
use crate::release::CLOSED;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// The releases that one client owes.
pub struct Releases<P: Program> {
    /// The channels of the inputs that expect releases.
    channels: BTreeSet<u16>,
    /// Whether an attempt on one of them is several messages.
    is_multicast: bool,
    /// The requests that have opened sessions, with their numbers. A copy takes the same route, so it reaches that session.
    openers: VecDeque<(u64, P::Request)>,
    /// Requests with long answers, by number. Each is released once all before it are over.
    due: BTreeMap<u64, P::Request>,
}

impl<P: Program> Default for Releases<P> {
    fn default() -> Self {
        Releases { channels: BTreeSet::new(), is_multicast: false, openers: VecDeque::new(), due: BTreeMap::new() }
    }
}

impl<P: Program> Releases<P> {
    /// Notes that the outstanding request `i` has opened a session that expects releases.
    pub fn expected(&mut self, program: &P, requests: &Requests<P>, i: u64) {
        let is_new = self.openers.iter().all(|(other, _)| *other != i);
        let Some(request) = requests.awaited(i).filter(|_| is_new) else { return };
        let encode = |acked| messages_of(program, &requests.copy(program, request, i, acked));
        let messages = encode(CLOSED);
        // If the workload does not pass `acked` on, a release would be an ordinary retry.
        let Some((channel, payload)) = messages.first().filter(|_| messages != encode(0)) else { return };
        self.channels.insert(*channel);
        self.is_multicast |= messages.len() > 1;
        if payload.len() <= RELEASE_BYTES_MAX {
            if self.openers.len() == RELEASES_MAX {
                self.openers.pop_front();
            }
            self.openers.push_back((i, request.clone()));
        }
    }

    /// Notes that request `i` has an answer of so many bytes.
    #[inline]
    pub fn answered(&mut self, program: &P, i: u64, request: P::Request, bytes: usize) {
        if bytes < RELEASE_AFTER_BYTES || self.channels.is_empty() || self.due.len() == RELEASES_MAX {
            return;
        }
        let fits =
            |(channel, payload): &(u16, Vec<u8>)| self.channels.contains(channel) && payload.len() <= RELEASE_BYTES_MAX;
        if messages_of(program, &request).first().is_some_and(fits) {
            self.due.insert(i, request);
        }
    }

    /// Returns the releases that are due because of long answers.
    #[inline]
    pub fn take_due(&mut self, program: &P, requests: &Requests<P>) -> Vec<P::Request> {
        let (acked, mut releases) = (requests.acked(), Vec::new());
        while let Some(first) = self.due.first_entry().filter(|first| *first.key() < acked) {
            releases.push(requests.copy(program, first.get(), *first.key(), acked));
            first.remove();
        }
        releases
    }

    /// Returns the releases of a client that closes. Its id `is_unique` if no later client can have it.
    ///
    /// They free its answers. They also end its sessions if no copy of a request can still arrive. That is known only if the client
    /// addresses one member itself, and each of its attempts was answered or redirected.
    pub fn closing(&self, program: &P, requests: &Requests<P>, is_unique: bool) -> Vec<P::Request> {
        let is_final = is_unique && program.targets() > 1 && !self.is_multicast && !requests.may_have_copies();
        let acked = if is_final { CLOSED } else { requests.end() };
        let all = self.openers.iter().map(|(i, request)| (i, request)).chain(&self.due);
        all.map(|(i, request)| requests.copy(program, request, *i, acked)).collect()
    }
}

/// Returns the channels and encodings of a request.
fn messages_of<P: Program>(program: &P, request: &P::Request) -> Vec<(u16, Vec<u8>)> {
    let all = Collected::of(program, ClientId::new(0), request).messages;
    all.into_iter().map(|(_, channel, payload)| (channel, payload)).collect()
}

#[cfg(test)]
mod tests;
