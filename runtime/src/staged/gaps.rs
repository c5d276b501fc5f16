//! Windows without elements. Cycles that wait for a time request them, and outputs that do not need them discard their results.

use super::gate::Marker;
use super::steps::send;
use super::{Action, Staged, runs};
use crate::Net;
use crate::log::Level;

impl Staged {
    /// Tells the exits of a scope whether to discard the results of the current window. Returns all outputs that do.
    pub(super) fn mute_outputs(&mut self, scope: usize, net: &mut Net) -> Vec<u32> {
        let (outputs, gap) = (&self.schedule.scopes[scope].gaps.outputs, self.state.positions[scope].gap);
        for (operator, needed) in outputs.iter().copied() {
            self.operators.perform(Action::Mute { operator, is_muted: gap > needed }, net);
        }
        outputs.iter().filter(|(_, needed)| gap > *needed).map(|(operator, _)| *operator).collect()
    }

    /// At the end of a window, tells the clock whether this process needs the next one.
    pub(super) fn request_window(&mut self, epoch: usize, net: &mut Net) {
        let (mut carried, mut is_needed) = (Vec::new(), false);
        for index in 0..self.schedule.scopes[epoch].gaps.carriers.len() {
            let count = self.queued(self.schedule.scopes[epoch].gaps.carriers[index].operator);
            let carrier = &self.schedule.scopes[epoch].gaps.carriers[index];
            if count > 0 && runs(self.plan, self.me, carrier.role) {
                carried.push((carrier.name.clone(), count));
                is_needed |= carrier.is_timed;
            }
        }
        let (position, gaps) = (&mut self.state.positions[epoch], &self.schedule.scopes[epoch].gaps);
        (position.carried, position.vote) = (carried, is_needed && position.gap < gaps.requested_max);
        if !gaps.requests.is_empty() {
            send(&self.gate, &gaps.requests, Marker::Request(position.number, position.vote), net);
        }
        if is_needed && position.gap == gaps.requested_max {
            self.warn_of_carried(
                epoch,
                &format!("after {} empty windows, and further ones are skipped", gaps.requested_max),
                net,
            );
        }
    }

    /// Returns whether any process requests the next window, or `None` while an answer is missing.
    pub(super) fn take_requests(&mut self, epoch: usize) -> Option<bool> {
        let (position, channels) = (&mut self.state.positions[epoch], &self.schedule.scopes[epoch].gaps.requests);
        if !position.awaits_requests {
            return Some(false);
        }
        let mut is_requested = position.vote;
        for link in self.gate.links_on(channels) {
            let link = &mut self.state.links[link];
            is_requested |= loop {
                link.next_run();
                match link.marker? {
                    Marker::Request(number, is_needed) if number == position.number => break is_needed,
                    _ => link.marker = None,
                }
            };
        }
        position.awaits_requests = false;
        Some(is_requested)
    }

    /// Warns of the elements that cycles have carried out of the last window.
    pub(super) fn warn_of_carried(&self, epoch: usize, when: &str, net: &Net) {
        for (name, count) in &self.state.positions[epoch].carried {
            let (scope, plural) = (&self.schedule.scopes[epoch].name, if *count == 1 { "" } else { "s" });
            let why = format!("`{name}` in `{scope}` still defers {count} element{plural} {when}");
            net.log_unless_replayed(Level::Warn, "carried_elements", &why);
        }
    }
}
