//! Sends messages with their delays and losses, and delivers them when their link works.

use super::{FOREVER, Simulation};
use crate::event_queue::Event;
use crate::faults::FaultKind;
use crate::network::Message;
use crate::oracle::{Oracle, Violation};
use crate::scenario::{BASE_JITTER_US, LATENCY_MIN_US};
use crate::script::{Action, MessageId};
use crate::trace::{Envelope, Transfer};
use suki_runtime::client::check::Spec;
use suki_runtime::client::program::Program;
use suki_runtime::rejoin::Storage;

impl<P, S> Simulation<'_, P, S>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    /// Adds an event of a message to the trace.
    #[inline]
    pub(super) fn trace_message(&mut self, transfer: Transfer, message: &Message) {
        let (topology, simulated) = (self.setting.topology, self.setting.simulated);
        self.record.trace.push_message(self.now_us, transfer, || Envelope {
            from: topology.name(message.from),
            to: topology.name(message.to),
            stream: topology.plan.channels[message.channel as usize].name,
            element: simulated.shown(message.channel, &message.payload),
        });
    }

    pub(super) fn deliver_unordered(&mut self, number: u32) -> Result<(), Violation> {
        if let Some((from, to)) = self.network.ends_of_unordered(number)
            && let Some(until_us) = self.blocked_until_us(from, to)
        {
            self.postpone(Event::Arrival(number), until_us);
            return Ok(());
        }
        self.network.take_unordered(number).map_or(Ok(()), |message| self.deliver(message))
    }

    pub(super) fn deliver_ordered(&mut self, number: u32) -> Result<(), Violation> {
        let Some((from, to)) = self.network.ends_of_link(number) else { return Ok(()) };
        if let Some(until_us) = self.blocked_until_us(from, to) {
            self.postpone(Event::OrderedArrival(number), until_us);
            return Ok(());
        }
        self.network.take_ordered(number).map_or(Ok(()), |message| self.deliver(message))
    }

    /// Holds back an arrival until its link works again.
    pub(super) fn postpone(&mut self, arrival: Event, until_us: u64) {
        if until_us == FOREVER {
            return self.parked.push(arrival);
        }
        self.event_queue.push(until_us + u64::from(self.record.choices.below(BASE_JITTER_US)), arrival);
    }

    /// Until when messages between two endpoints are blocked; none if they are not.
    pub(super) fn blocked_until_us(&self, from: u32, to: u32) -> Option<u64> {
        let paused_us = self.processes.get(to as usize).map_or(0, |process| process.paused_until_us);
        let blocking = self.partitions.iter().filter(|partition| partition.blocks(from, to));
        let cuts = self.cuts.iter().filter(|(cut, _)| cut.blocks(self.setting.topology, from, to));
        let ends_us = blocking.map(|partition| partition.until_us).chain(cuts.map(|(_, until_us)| *until_us));
        let until_us = ends_us.fold(paused_us, u64::max);
        (until_us > self.now_us).then_some(until_us)
    }

    /// Returns the time at which all current pauses, partitions and temporary cuts are over.
    pub(super) fn outages_end_us(&self) -> u64 {
        let pauses = self.processes.iter().map(|process| process.paused_until_us);
        let partitions = self.partitions.iter().map(|partition| partition.until_us);
        let cuts = self.cuts.iter().map(|(_, until_us)| *until_us);
        pauses.chain(partitions).chain(cuts).filter(|until_us| *until_us != FOREVER).fold(self.now_us, u64::max)
    }

    fn deliver(&mut self, message: Message) -> Result<(), Violation> {
        let topology = self.setting.topology;
        self.record.note(self.now_us, || Action::Deliver(MessageId::of(&message)));
        if let Some(tracing) = &mut self.tracing {
            tracing.deliver(&message);
        }
        if let Some(client) = topology.as_client(message.to) {
            if self.clients.is_gone(client) {
                return Ok(());
            }
            self.trace_message(Transfer::Answered, &message);
            return self.reply(client, message);
        }
        let process = &self.processes[message.to as usize];
        if process.host.is_none() || process.epoch != message.epoch {
            return Ok(());
        }
        self.trace_message(Transfer::Queued, &message);
        let process = &mut self.processes[message.to as usize];
        let Some(host) = process.host.as_mut() else { return Ok(()) };
        let sender = topology.sender(message.channel, message.from);
        host.receive(message.channel, sender, &message.payload)
            .map_err(|error| Violation::new(Oracle::Failed, format!("{}: {error}", topology.name(message.to))))?;
        let to = message.to;
        if process.storage == Storage::Lazy && topology.layout.logged.contains(&message.channel) {
            process.lazy.received.push((message.channel, sender, message.payload.clone()));
        }
        self.network.recycle(message);
        self.schedule_turn(to);
        Ok(())
    }

    /// Sends a message: checks its claims, and draws its delay or loss.
    #[inline]
    pub(super) fn send(&mut self, mut message: Message) -> Result<(), Violation> {
        message.sent_us = self.now_us;
        let channel = message.channel as usize;
        if self.setting.simulated.claimed[channel] {
            // Claims of one sender apply to all clients together.
            let domain = self.setting.topology.domain_of.get(message.from as usize).copied();
            for claim in (self.setting.simulated.claims)(message.channel, &message.payload) {
                crate::facts::check_claim(message.channel, domain, message.to, claim)?;
            }
        }
        let is_lossy = self.setting.topology.plan.channels[channel].lossy;
        let up_us = self.held_until_us(&message);
        // A link that is down holds its messages until it is up, and loses half of those that it may lose.
        let loses = up_us.is_some() && self.setting.kinds.has(FaultKind::Loss);
        let loss_permille = if loses { 500 } else { self.scenario.loss_permille };
        if is_lossy && !self.faults_have_ended() && self.record.choices.chance(loss_permille) {
            self.record.fault_counts.count(FaultKind::Loss);
            self.trace_message(Transfer::Lost, &message);
            return Ok(());
        }
        let lag_us = self.scenario.channel_lag_us.get(channel).filter(|_| !self.faults_have_ended());
        let lag_us = lag_us.map_or(0, |lag_us| u64::from(self.record.choices.below(*lag_us)));
        let is_from_client = self.setting.topology.as_client(message.from).is_some();
        let delay_us = match &mut self.tracing {
            Some(tracing) => tracing.send(&mut message, is_from_client),
            None => self.delay_us(message.to),
        };
        let at_us = up_us.unwrap_or(self.now_us) + delay_us + lag_us;
        if self.setting.simulated.ordered[channel] || self.scenario.keeps_order {
            let (stream, at_us) = self.network.insert_ordered(message, at_us);
            self.event_queue.push(at_us, Event::OrderedArrival(stream));
        } else {
            let number = self.network.insert_unordered(message);
            self.event_queue.push(at_us, Event::Arrival(number));
        }
        Ok(())
    }

    /// Returns the time until which a message is held, if a storm has taken its link down.
    #[inline]
    fn held_until_us(&mut self, message: &Message) -> Option<u64> {
        let storm = self.scenario.storm.as_ref().filter(|storm| storm.down_percent > 0 && !self.faults_have_ended())?;
        // Each client counts as a fault domain of its own.
        let domain =
            |endpoint: u32| self.setting.topology.domain_of.get(endpoint as usize).copied().unwrap_or(endpoint);
        let (from, to) = (domain(message.from), domain(message.to));
        let up_us = storm.down_until_us(from, to, self.now_us).filter(|_| from != to)?;
        self.record.fault_counts.count(FaultKind::Link);
        // Held messages arrive in any order, and some long after the link has recovered.
        let up_us = up_us + u64::from(self.record.choices.below(self.scenario.tail_us));
        Some(up_us.min(self.scenario.faults_end_us))
    }

    /// Ends the faults of a long run now, and releases the messages and requests that would come later.
    pub(super) fn end_storm(&mut self) {
        self.scenario.faults_end_us = self.now_us;
        self.network.forget_delays();
        for (at_us, event) in Vec::from_iter(std::iter::from_fn(|| self.event_queue.pop())) {
            let is_held = matches!(event, Event::Arrival(_) | Event::OrderedArrival(_) | Event::Request(_));
            self.event_queue.push(if is_held { self.now_us } else { at_us }, event);
        }
    }

    #[inline]
    pub(super) fn delay_us(&mut self, to: u32) -> u64 {
        if self.faults_have_ended() {
            return LATENCY_MIN_US + u64::from(self.record.choices.below(BASE_JITTER_US));
        }
        let mut delay_us = self.record.choices.below(self.scenario.jitter_us);
        if self.record.choices.chance(self.scenario.tail_permille) {
            self.record.fault_counts.count(FaultKind::Delay);
            delay_us += self.record.choices.below(self.scenario.tail_us);
        }
        let lag_us = self.scenario.lag_us.get(to as usize).copied().unwrap_or(0);
        delay_us += self.record.choices.below(lag_us);
        LATENCY_MIN_US + u64::from(delay_us)
    }
}
