//! The events of clients: requests, retries, replies, bursts and departures.

use super::Simulation;
use crate::clients::ReplyEffect;
use crate::event_queue::Event;
use crate::faults::FaultKind;
use crate::limits::{BURST_REQUESTS, SETTLE_CRASHED_US_MAX};
use crate::network::Message;
use crate::oracle::Violation;
use crate::scenario::Fault;
use crate::script::Action;
use crate::trace::Transfer;
use suki_runtime::client::check::Spec;
use suki_runtime::client::program::Program;

impl<P, S> Simulation<'_, P, S>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    /// Gives each present client `count` more requests to make.
    pub(super) fn add_requests(&mut self, count: u32) {
        for client in self.clients.present().to_vec() {
            self.clients.add_requests(client, count);
            self.schedule_request(client);
        }
    }

    /// Schedules the next request of a client after its think time.
    pub(super) fn schedule_request(&mut self, client: u32) {
        if self.clients.has_more(client) && self.tracing.is_some() {
            // The think time keeps the clients out of step with each other and with timers.
            let think_us = self.record.choices.below(self.scenario.think_us);
            self.event_queue.push(self.now_us + 1 + u64::from(think_us), Event::Request(client));
        } else if self.clients.has_more(client) {
            let think_us = if self.faults_have_ended() { 0 } else { self.scenario.think_us };
            let at_us = self.now_us + u64::from(self.record.choices.below(think_us + 1));
            // A long think time must not look like a lost request.
            self.event_queue.push(
                at_us.min(self.scenario.faults_end_us + SETTLE_CRASHED_US_MAX / 2).max(self.now_us),
                Event::Request(client),
            );
        }
    }

    pub(super) fn request(&mut self, client: u32) -> Result<(), Violation> {
        if self.clients.may_issue(client) && self.issue(client)? {
            self.schedule_request(client);
        }
        Ok(())
    }

    /// Sends the next request of a client. Returns false if it has none.
    pub(super) fn issue(&mut self, client: u32) -> Result<bool, Violation> {
        self.record.note(self.now_us, || Action::Request { client, number: self.clients.next_number() });
        let is_issued = self.clients.issue(client, self.now_us, &mut self.outbox)?;
        if let Some(retry_us) = self.setting.retry_us()
            && !std::mem::replace(&mut self.checks_retries[client as usize], true)
        {
            self.event_queue.push(self.now_us + retry_us, Event::RetryCheck(client));
        }
        self.send_requests(client)?;
        Ok(is_issued)
    }

    pub(super) fn check_retries(&mut self, client: u32) -> Result<(), Violation> {
        let Some(retry_us) = self.setting.retry_us().filter(|_| self.clients.is_busy(client)) else {
            self.checks_retries[client as usize] = false;
            return Ok(());
        };
        self.event_queue.push(self.now_us + retry_us / 4 + 1, Event::RetryCheck(client));
        self.retry(client)
    }

    /// Sends the overdue requests of a client again.
    pub(super) fn retry(&mut self, client: u32) -> Result<(), Violation> {
        let Some(retry_us) = self.setting.retry_us() else { return Ok(()) };
        self.clients.retry(client, retry_us, self.now_us, &mut self.outbox);
        if !self.outbox.messages.is_empty() {
            self.record.note(self.now_us, || Action::Retry(client));
        }
        self.send_requests(client)
    }

    /// Delivers a message to a client.
    pub(super) fn reply(&mut self, client: u32, message: Message) -> Result<(), Violation> {
        let replied = self.clients.reply(client, message.channel, &message.payload, self.now_us, &mut self.outbox)?;
        let number = message.number;
        self.network.recycle(message);
        self.send_requests(client)?;
        let ReplyEffect::Answered { asked_us } = replied else { return Ok(()) };
        if let Some(tracing) = &mut self.tracing {
            tracing.answer(client, number, asked_us, self.now_us);
        }
        self.answered_us = self.now_us;
        let may_leave =
            |position: &usize| self.clients.present()[*position] == client && self.clients.waiting(client) == 0;
        match self.leaving.iter().position(may_leave).filter(|_| !self.faults_have_ended()) {
            Some(at) => {
                let position = self.leaving.swap_remove(at);
                self.replace_client(position, true)?;
            }
            None => self.schedule_request(client),
        }
        Ok(())
    }

    /// Makes a client send a burst of requests. It reads no reply for the duration of the fault.
    pub(super) fn burst(&mut self, fault: Fault) -> Result<(), Violation> {
        let client = self.clients.present()[fault.selector as usize % self.clients.present().len()];
        let (least, most) = BURST_REQUESTS;
        let count = least + fault.selector / 4 % (most - least + 1);
        self.record.fault_counts.count(FaultKind::Burst);
        let details = format!("{count} requests, and reads nothing {}", Self::duration(fault));
        self.trace(format!("client {client}"), "bursts", details);
        self.block_inbound(self.setting.topology.places.len() + client as usize, fault.duration_us);
        // A script has a step for each of these requests.
        let count = if self.record.replay.is_some() { 0 } else { count };
        self.clients.add_requests(client, count);
        (0..count).try_for_each(|_| self.issue(client).map(drop))
    }

    /// Makes a client leave: at once, or when it has its answers.
    pub(super) fn churn(&mut self, fault: Fault) -> Result<(), Violation> {
        let position = fault.selector as usize / 4 % self.clients.present().len();
        let client = self.clients.present()[position];
        let is_abrupt = fault.selector % 2 == 1 && self.clients.may_abandon(client);
        if is_abrupt || self.clients.waiting(client) == 0 {
            return self.replace_client(position, fault.selector & 2 == 0);
        }
        self.leaving.push(position);
        Ok(())
    }

    /// Replaces the present client at `position` by one with a new id. The old client `closes` its sessions, or vanishes.
    pub(super) fn replace_client(&mut self, position: usize, closes: bool) -> Result<(), Violation> {
        let old = self.clients.present()[position];
        if closes {
            self.clients.close(old, &mut self.outbox);
            self.send_requests(old)?;
        }
        let (unanswered, new) = (self.clients.waiting(old), self.clients.replace(position));
        self.record.fault_counts.count(FaultKind::Churn);
        self.trace(
            format!("client {old}"),
            if closes { "leaves" } else { "vanishes" },
            format!("with {unanswered} unanswered; client {new} arrives"),
        );
        self.schedule_request(new);
        Ok(())
    }

    /// Returns the process that a client reaches for `place`. Like the client library, it skips vacant slots.
    fn connected(&self, place: u32) -> u32 {
        let topology = self.setting.topology;
        let domain = topology.domain_of[place as usize];
        let [asked, reached] = [domain, self.occupant(domain)].map(|it| &topology.domains[it as usize].places);
        asked.iter().position(|it| *it == place).and_then(|at| reached.get(at)).copied().unwrap_or(place)
    }

    /// Sends the requests in the outbox of a client.
    fn send_requests(&mut self, client: u32) -> Result<(), Violation> {
        let setting = self.setting;
        let from = setting.topology.places.len() as u32 + client;
        // A request without an encoding is not sent, and is reported as lost.
        for (to, channel, payload) in std::mem::take(&mut self.outbox).messages {
            let Some(to) = setting.topology.endpoint(to) else { continue };
            let to = self.connected(to);
            let epoch = self.processes[to as usize].epoch;
            let message = Message { channel, from, to, epoch, sent_us: 0, number: 0, payload };
            self.trace_message(Transfer::Asked, &message);
            self.send(message)?;
        }
        Ok(())
    }
}
