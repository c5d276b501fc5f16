//! Sends the lines of a script, which the workload has not made.

use super::links::ClientOutbox;
use super::{Client, Driver};
use crate::check::Spec;
use crate::program::{Collected, Program};

impl<P, S> Driver<P, S>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    /// Sends a request of a script; returns false if too many are outstanding.
    ///
    /// A request that need not be answered has to be acknowledged instead.
    pub fn ask_for(&mut self, client: u32, request: P::Request) -> bool {
        let now_ns = self.now_ns();
        self.events += 1;
        let Client { id, requests, links, .. } = &mut self.clients[client as usize];
        let (i, events) = (self.first + self.figures.counts.requests, self.events);
        let Some(request) = requests.submit(&self.program, request, i, events, now_ns, now_ns) else { return false };
        self.figures.counts.requests += 1;
        self.figures.note(self.shared.asked(request));
        let mut out =
            ClientOutbox::new(&self.routes, links, self.load.flush, &mut self.dirty, client, self.message_bytes);
        self.program.send(*id, request, &mut out);
        let ClientOutbox { link: destination, position, longest: bytes, dropped, .. } = out;
        let mut is_lost = false;
        if !self.program.expects_answer(request) || self.program.may_stay_open(request) {
            let messages = Collected::of(&self.program, *id, request).messages;
            // A broadcast may skip vacant slots.
            is_lost = dropped > 0 && dropped == messages.len();
            for place in messages.iter().filter_map(|(to, ..)| self.routes.link(*to)) {
                links[place].link.request_acknowledgement();
                if links[place].touch() {
                    self.dirty.push((client, place as u32));
                }
            }
        }
        requests.set_first_destination(i, destination, position);
        requests.set_verbatim(i);
        self.sent(client, Some(i), bytes, now_ns);
        if is_lost && self.transfer_error.is_none() {
            self.failed_with(
                &"a line of the script was not sent: the member that it addresses does not exist, or is down",
            );
        }
        true
    }

    /// Lists the links that await an acknowledgement: the position of each one's process, and the bytes that it lacks.
    pub fn unacknowledged(&self) -> impl Iterator<Item = (usize, u64)> {
        let links = self.clients.iter().flat_map(|client| client.links.iter().enumerate());
        links.map(|(place, batched)| (place, batched.link.unacknowledged_bytes())).filter(|(_, bytes)| *bytes > 0)
    }
}
