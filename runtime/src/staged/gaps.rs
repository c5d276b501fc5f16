//! Windows without elements. After each window, processes report what their cycles carry, and the clock decides which outputs need
//! the next one. The others discard its results.

use super::clock::{Reach, View};
use super::gate::Marker;
use super::schedule::{Gaps, Query};
use super::steps::send;
use super::{Action, Carried, Handle, Staged, runs};
use crate::Net;
use crate::limits::GAP_WINDOWS_MAX;
use crate::log::Level;

impl Gaps {
    /// Returns whether the number of empty windows that run depends on the data.
    pub(super) fn are_requested(&self) -> bool {
        !self.carriers.is_empty() || self.queries.iter().any(|query| query.is_dense)
    }

    /// Extends the `reach` of a query after the window `gap` of a gap, which has changed the carriers from `old` to `new`.
    fn extend(&self, query: &Query, reach: &mut Reach, gap: u64, old: &[Carried], new: &[Carried]) {
        // A window with elements does not show whether an empty one would change a carrier.
        let changes = |at: &usize| gap == 0 || old.get(*at) != new.get(*at);
        let (holds, further) = (|at: &usize| new[*at].count > 0, gap + 1 + query.depth);
        if query.is_dense || query.carriers.iter().any(changes) || query.pending.iter().any(holds) {
            reach.within = further;
        }
        let filtered = || query.carriers.iter().filter(|at| self.carriers[**at].is_filtered);
        let may_release = filtered().any(holds) && filtered().any(changes)
            || filtered().any(|at| holds(at) && self.carriers[*at].is_timed);
        if may_release && gap <= reach.at_end.max(query.depth) && gap < self.requested_max {
            reach.at_end = further;
        }
    }
}

impl Staged {
    /// Tells the exits of a scope whether to discard the results of the current window. Returns all outputs that do.
    pub(super) fn mute_outputs(&mut self, scope: usize, net: &mut Net) -> Vec<u32> {
        let muted = self.state.positions[scope].muted.clone();
        for Query { output, .. } in &self.schedule.scopes[scope].gaps.queries {
            self.operators.perform(Action::Mute { operator: *output, is_muted: muted.contains(output) }, net);
        }
        muted
    }

    /// At the end of a window, sends the contents of this process's carriers to the clock.
    pub(super) fn report_carriers(&mut self, epoch: usize, net: &mut Net) {
        let (position, gaps) = (&mut self.state.positions[epoch], &self.schedule.scopes[epoch].gaps);
        position.carriers = vec![Carried::default(); gaps.carriers.len()];
        for (carrier, contents) in gaps.carriers.iter().zip(&mut position.carriers) {
            if runs(self.plan, self.me, carrier.role) {
                self.operators.visit(carrier.operator, &mut |handle| {
                    if let Handle::Carried(found) = handle {
                        *contents = found.at_member(self.me.member);
                    }
                });
            }
        }
        if !gaps.requests.is_empty() {
            send(&self.gate, &gaps.requests, Marker::Carried(position.number, position.carriers.clone()), net);
        }
    }

    /// Decides how many empty windows each output needs. Returns `None` while the report of a process is missing.
    pub(super) fn take_reports(&mut self, epoch: usize) -> Option<()> {
        let (position, gaps) = (&mut self.state.positions[epoch], &self.schedule.scopes[epoch].gaps);
        if !position.awaits_requests {
            return Some(());
        }
        let mut totals = position.carriers.clone();
        for link in self.gate.links_on(&gaps.requests) {
            let link = &mut self.state.links[link];
            loop {
                link.next_run();
                match link.marker.as_ref()? {
                    Marker::Carried(number, all) if *number == position.number => {
                        totals.iter_mut().zip(all).for_each(|(total, part)| total.add(*part));
                        break;
                    }
                    _ => link.marker = None,
                }
            }
        }
        position.clock.reaches.resize(gaps.queries.len(), Reach::default());
        for (query, reach) in gaps.queries.iter().zip(&mut position.clock.reaches) {
            gaps.extend(query, reach, position.gap, &position.totals, &totals);
        }
        (position.totals, position.awaits_requests) = (totals, false);
        Some(())
    }

    /// Returns the outputs that do not need the `window` that the clock has closed.
    ///
    /// # Errors
    /// Fails if an output shows no sign of a fixed point in a gap that is too long to run.
    pub(super) fn unneeded_outputs(&self, epoch: usize, window: u64, entries: &[View]) -> Result<Vec<u32>, String> {
        let (scope, clock) = (&self.schedule.scopes[epoch], &self.state.positions[epoch].clock);
        let left = entries.iter().filter_map(|entry| entry.first).min().map_or(0, |next| next.saturating_sub(window));
        let mut unneeded = Vec::new();
        for (index, query) in scope.gaps.queries.iter().enumerate().filter(|(_, query)| clock.gap > query.depth) {
            if clock.reaches.get(index).is_none_or(|reach| clock.gap > reach.get(entries)) {
                unneeded.push(query.output);
            } else if left > GAP_WINDOWS_MAX && (query.is_dense || clock.gap > scope.gaps.requested_max) {
                return Err(format!(
                    "`{}` needs every window of `{}`, but the next {left} have no elements, and the limit is {GAP_WINDOWS_MAX}; \
                     use longer windows, filter out wrong times, or give a table a time close to the first event",
                    query.name, scope.name
                ));
            }
        }
        Ok(unneeded)
    }

    /// Warns of the elements that cycles with a filter have carried out of the last window, and counts them if the limit ended it.
    pub(super) fn warn_of_carried(&mut self, epoch: usize, net: &Net) {
        let scope = &self.schedule.scopes[epoch];
        for (carrier, Carried { count, .. }) in scope.gaps.carriers.iter().zip(&self.state.positions[epoch].totals) {
            if carrier.is_filtered && *count > 0 {
                if self.state.positions[epoch].clock.gap >= scope.gaps.requested_max {
                    self.state.progress.abandoned += count;
                }
                let (name, scope, plural) = (&carrier.name, &scope.name, if *count == 1 { "" } else { "s" });
                let why = format!("`{name}` in `{scope}` still defers {count} element{plural} at the end of the input");
                net.log_unless_replayed(Level::Warn, "carried_elements", &why);
            }
        }
    }
}
