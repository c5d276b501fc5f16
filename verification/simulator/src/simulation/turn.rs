//! Turns of processes: a process handles the messages that have arrived, sends the results, and writes its log records.

use super::Simulation;

use super::lazy::Output;
use crate::event_queue::Event;
use crate::facts;
use crate::network::Message;
use crate::open_order;
use crate::oracle::{Oracle, Violation};
use crate::probe;
use crate::script::Action;
use crate::trace::{FIRES, Transfer};
use suki_runtime::client::check::Spec;
use suki_runtime::client::program::Program;
use suki_runtime::host::Receiver;
use suki_runtime::rejoin::Storage;

impl<P, S> Simulation<'_, P, S>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    /// Schedules a turn, which handles all messages that arrive until then.
    #[inline]
    pub(super) fn schedule_turn(&mut self, place: u32) {
        let process = &mut self.processes[place as usize];
        if process.is_due || process.is_syncing {
            return;
        }
        process.is_due = true;
        let epoch = process.epoch;
        let wait_us = if self.faults_have_ended() { 0 } else { self.record.choices.below(self.scenario.turn_us + 1) };
        let at_us = self.now_us.max(self.processes[place as usize].paused_until_us) + u64::from(wait_us);
        self.event_queue.push(at_us, Event::Turn { place, epoch });
    }

    pub(super) fn turn(&mut self, place: u32, epoch: u32) -> Result<(), Violation> {
        let setting = self.setting;
        let topology = setting.topology;
        let process = &mut self.processes[place as usize];
        if process.host.is_none() || process.epoch != epoch {
            return Ok(());
        }
        if process.paused_until_us > self.now_us {
            self.event_queue.push(process.paused_until_us, Event::Turn { place, epoch });
            return Ok(());
        }

        self.record.note(self.now_us, || Action::Turn(place));
        self.record.trace.push_turn(self.now_us, || topology.name(place));
        probe::set_clock(self.now_us, self.scenario.clock_permille[place as usize]);
        let incarnation = self.incarnation(place);
        let (network, outgoing) = (&mut self.network, &mut self.outgoing);
        let process = &mut self.processes[place as usize];
        let Some(host) = process.host.as_mut() else { return Ok(()) };

        let is_lazy = process.storage == Storage::Lazy;
        open_order::begin_turn((!is_lazy).then_some(self.now_us));
        // A lazy process loses turns in a crash, and a member without a disk loses everything.
        let forgets = is_lazy || topology.twin_of[place as usize] != place;
        let name = self.record.trace.is_kept().then(|| topology.name(place));
        facts::begin_turn(facts::Turn { life: (place, if forgets { epoch } else { 0 }), name });
        let again = host.turn(|receiver, frame| {
            let to = match receiver {
                Receiver::Place(place) => topology.number(place),
                Receiver::Client(client) => topology.client(client),
            };

            let payload = network.copy(frame.payload);
            outgoing.push(Message {
                channel: frame.channel,
                from: place,
                to,
                epoch: 0,
                sent_us: 0,
                number: 0,
                payload,
            });
        });
        facts::end_turn()?;
        if let Some(ended) = host.ended() {
            return Err(Violation::new(Oracle::Failed, format!("{}: {ended}", topology.name(place))));
        }
        if let Some(why) = probe::take_violation() {
            return Err(Violation::new(Oracle::Invariant, why));
        }
        host.failures().iter().try_for_each(|(client, seq)| self.clients.failed(*client, *seq))?;
        host.retained().into_iter().for_each(|(client, seq)| self.clients.retained(client, seq));
        let ready = host.take_ready();
        host.not_retained().into_iter().for_each(|(client, seq)| self.clients.not_retained(client, seq));
        process.pending = host.take_records();
        process.is_due = false;
        process.is_syncing = !process.pending.is_empty();
        let is_syncing = process.is_syncing;
        if is_lazy {
            process.lazy.log_turn(incarnation);
        }
        match ready {
            Some(version) if is_lazy => process.lazy.hold(Output::Ready(version)),
            Some(version) => self.report_ready(place, version),
            None => {}
        }
        let mut outgoing = std::mem::take(&mut self.outgoing);
        for mut message in outgoing.drain(..) {
            let Some(to) = self.route(place, message.to) else { continue };
            (message.to, message.epoch) = (to, self.processes.get(to as usize).map_or(0, |process| process.epoch));
            if is_lazy && topology.layout.synced.contains(&message.channel) {
                self.processes[place as usize].lazy.hold(Output::Message(message));
            } else {
                self.emit(message)?;
            }
        }
        self.outgoing = outgoing;

        if is_lazy {
            self.end_lazy_turn(place, epoch)?;
        }
        if is_syncing {
            let sync_us = self.record.choices.below(self.scenario.sync_us + 1);
            self.event_queue.push(self.now_us + u64::from(sync_us), Event::Synced { place, epoch });
        } else if again {
            self.schedule_turn(place);
        }
        Ok(())
    }

    /// Sends a message of a process.
    #[inline]
    pub(super) fn emit(&mut self, message: Message) -> Result<(), Violation> {
        let (topology, place) = (self.setting.topology, message.from);
        if let Some(client) = topology.as_client(message.to) {
            let (channel, payload) = (message.channel, message.payload.as_slice());
            self.latest_values.record(channel, place, client, payload, || self.clients.joins(channel, payload));
        }
        self.trace_message(Transfer::Sent, &message);
        self.send(message)
    }

    /// Records that a member has completed a version of the wanted slots.
    pub(super) fn report_ready(&mut self, place: u32, version: u64) {
        let topology = self.setting.topology;
        let ready = &mut self.members.domains[topology.domain_of[place as usize] as usize].ready;
        if *ready < Some(version) {
            *ready = Some(version);
            self.record
                .trace
                .push(self.now_us, || (topology.name(place), "is ready", format!("for version {version}")));
        }
    }

    pub(super) fn synced(&mut self, place: u32, epoch: u32) {
        let topology = self.setting.topology;
        let process = &mut self.processes[place as usize];
        let Some(host) = process.host.as_mut().filter(|_| process.epoch == epoch) else { return };
        for (log, records) in process.pending.drain(..) {
            self.record.trace.push(self.now_us, || {
                let name = topology.plan.logs[log as usize].name;
                (topology.name(place), "persists", format!("{} more in {name}", records.len()))
            });
            process.disk[log as usize].extend(records);
        }
        host.persisted();
        process.is_syncing = false;

        self.schedule_turn(place);
    }

    pub(super) fn fire(&mut self, place: u32, epoch: u32, timer: u16) {
        let process = &self.processes[place as usize];
        if process.host.is_none() || process.epoch != epoch || self.is_silent {
            return;
        }
        if process.paused_until_us > self.now_us {
            // Ticks during the pause are skipped.
            self.event_queue.push(process.paused_until_us, Event::Fire { place, epoch, timer });
            return;
        }
        self.record.note(self.now_us, || Action::Fire { place, timer });
        let period_us = self.period_us(place, timer);
        let late_us = u64::from(self.record.choices.below((period_us / 8) as u32));
        self.event_queue.push(self.now_us + period_us + late_us, Event::Fire { place, epoch, timer });
        self.fire_now(place, timer);
    }

    /// Fires a timer once, if its process is up.
    pub(super) fn fire_now(&mut self, place: u32, timer: u16) {
        let topology = self.setting.topology;
        let process = &mut self.processes[place as usize];
        let Some(host) = process.host.as_mut() else { return };
        self.record
            .trace
            .push(self.now_us, || (topology.name(place), FIRES, topology.plan.timers[timer as usize].name.to_string()));
        host.fire(timer);
        self.schedule_turn(place);
    }
}
