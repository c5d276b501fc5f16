//! Replays a [script](crate::script): its steps decide what happens next, instead of the event queue.

use super::Simulation;
use crate::event_queue::Event;
use crate::limits::REPLAY_WAITING_MAX;
use crate::oracle::Violation;
use crate::script::{Action, Ending, MessageId, Replay, Script};
use suki_runtime::client::check::Spec;
use suki_runtime::client::program::Program;

impl<P, S> Simulation<'_, P, S>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    /// Performs those steps of `replay` that are possible, and then its ending.
    pub(super) fn replay(&mut self, Replay { script, kept }: &Replay) -> Result<(), Violation> {
        self.clients.cancel_requests();
        let mut timers = Vec::new();
        for step in kept.iter().map(|at| &script.steps[*at]) {
            self.advance_to(step.at_us, script, &mut timers)?;
            self.record.choices.continue_with(&step.choices);
            self.perform(step.action, script)?;
        }
        if script.ending == Ending::Stop {
            self.advance_to(script.end_us, script, &mut timers)?;
            // The check is exponential in the number of unanswered requests.
            return if self.clients.all_waiting() > REPLAY_WAITING_MAX { Ok(()) } else { self.clients.finish() };
        }
        self.resume(timers);
        self.complete()
    }

    /// Handles the consequences that are due by `until_us`. Moves the events of timers to `timers`, and drops all others.
    fn advance_to(&mut self, until_us: u64, script: &Script, timers: &mut Vec<Event>) -> Result<(), Violation> {
        while self.event_queue.next_us().is_some_and(|at_us| at_us <= until_us)
            && let Some((at_us, event)) = self.event_queue.pop()
        {
            if event.is_consequence() {
                let choices = script.consequences.get(&(at_us, event));
                self.record.choices.continue_with(choices.map_or(&[], Vec::as_slice));
                self.handle(at_us, event)?;
                // A change of members asks for more requests, which have their own steps.
                self.clients.cancel_requests();
            } else if event.is_timer() {
                timers.push(event);
            }
        }
        self.now_us = self.now_us.max(until_us);
        Ok(())
    }

    fn perform(&mut self, action: Action, script: &Script) -> Result<(), Violation> {
        let now_us = self.now_us;
        match action {
            Action::Fault(number) => self.handle(now_us, Event::Fault(number))?,
            Action::Request { client, number } if !self.clients.is_gone(client) => {
                // A gap in the numbers stands for requests that are still in flight, so a run that settles must have none.
                if script.ending == Ending::Stop {
                    self.clients.skip_to(number);
                }
                self.record.steps += 1;
                self.clients.add_requests(client, 1);
                self.issue(client)?;
            }
            Action::Retry(client) if self.clients.is_busy(client) => {
                self.record.steps += 1;
                self.retry(client)?;
            }
            Action::Fire { place, timer } => {
                let process = &self.processes[place as usize];
                if process.host.is_some() && process.paused_until_us <= now_us {
                    self.record.steps += 1;
                    self.record.note(now_us, || action);
                    self.fire_now(place, timer);
                }
            }
            Action::Turn(place) if self.processes[place as usize].is_due => {
                self.handle(now_us, Event::Turn { place, epoch: self.processes[place as usize].epoch })?;
            }
            Action::Deliver(wanted) => {
                for arrival in self.arrivals_for(wanted, script) {
                    self.handle(now_us, arrival)?;
                }
            }
            Action::Request { .. } | Action::Retry(_) | Action::Turn(_) | Action::Consequence(_) => {}
        }
        Ok(())
    }

    /// Returns the events that deliver a message, after those before it on an ordered link.
    ///
    /// Removing one request may change a slot or a version in the messages of another. So a message with unknown content that was
    /// sent at the same time counts as the wanted one.
    fn arrivals_for(&self, wanted: MessageId, script: &Script) -> Vec<Event> {
        let in_flight = self.network.in_flight(wanted.channel, wanted.from, wanted.to);
        let difference = |found: MessageId| match (found.content == wanted.content, found.sent_us == wanted.sent_us) {
            (true, true) => Some(0),
            (true, false) => Some(1),
            (false, true) if !script.contents.contains(&found.content) => Some(2),
            (false, _) => None,
        };
        let ranked =
            in_flight.iter().enumerate().filter_map(|(at, (_, it))| Some((difference(MessageId::of(it))?, at)));
        match ranked.min().map(|(_, at)| (at, in_flight[at].0)) {
            Some((at, arrival @ Event::OrderedArrival(_))) => vec![arrival; at + 1],
            Some((_, arrival)) => vec![arrival],
            None => Vec::new(),
        }
    }

    /// Hands the run back to the event queue, with every message, turn and timer that the script has delayed.
    fn resume(&mut self, timers: Vec<Event>) {
        self.record.end_recording();
        self.record.trace.begin_calm();
        self.record.choices.continue_with(&[]);
        self.scenario.faults_end_us = self.scenario.faults_end_us.max(self.now_us);
        (self.scenario.lasting_partition, self.scenario.has_visitors) = (None, false);
        let later: Vec<_> = std::iter::from_fn(|| self.event_queue.pop()).collect();
        let due = (0..).zip(&self.processes).filter(|(_, process)| process.is_due);
        let turns = due.map(|(place, process)| Event::Turn { place, epoch: process.epoch });
        let delayed = turns.chain(self.network.arrivals()).chain(timers).map(|event| (self.now_us, event));
        let later = later.into_iter().filter(|(_, event)| event.is_consequence() || event.is_timer());
        delayed.chain(later).for_each(|(at_us, event)| self.event_queue.push(at_us, event));
    }
}
