//! Reports the elements that are still deferred when a `whole`, a loop, the last of the `batches` or the input of a local tick ends.

use super::schedule::{Holder, TickHolder};
use super::{Carried, Handle, Operators, Staged, runs};
use crate::Net;
use crate::log::Level;

impl Holder {
    fn count(&self, operators: &mut dyn Operators) -> u64 {
        let mut found = 0;
        operators.visit(self.operator, &mut |handle| match handle {
            Handle::Queue(count) => found = count as u64,
            Handle::Carried(Carried { count, .. }) => found = count,
            Handle::Window(..) | Handle::Rows(_) => {}
        });
        found
    }

    /// Logs that `count` elements in `scope` wait for a `next` epoch, round or tick.
    fn warn(&self, count: u64, scope: &str, next: &str, net: &Net) {
        let (name, plural) = (&self.name, if count == 1 { "" } else { "s" });
        let why = format!("`{name}` in `{scope}` still defers {count} element{plural}, but no {next} follows");
        net.log_unless_replayed(Level::Warn, if self.is_lost { "lost_elements" } else { "carried_elements" }, &why);
    }
}

impl Staged {
    /// Counts the elements that the holders at this process have for the next epoch or round.
    pub(super) fn count_held(&mut self, scope: usize) {
        let held = &mut self.state.positions[scope].held;
        held.clear();
        for holder in &self.schedule.scopes[scope].holders {
            held.push(if runs(self.plan, self.me, holder.role) { holder.count(&mut *self.operators) } else { 0 });
        }
    }

    /// Warns of the elements that were counted last, once for each operator, because a loop may end in every epoch.
    pub(super) fn warn_of_held(&mut self, scope: usize, net: &Net) {
        let (scope, held) = (&self.schedule.scopes[scope], &self.state.positions[scope].held);
        for (holder, count) in scope.holders.iter().zip(held) {
            if *count > 0 && self.reported_holders.insert(holder.operator) {
                holder.warn(*count, &scope.name, if scope.kind.is_epoch() { "epoch" } else { "round" }, net);
            }
        }
    }

    /// Warns of the elements in the local ticks whose inputs have just ended.
    pub(super) fn warn_of_ended_ticks(&mut self, net: &Net) {
        for TickHolder { holder, tick, upstream } in &self.schedule.tick_holders {
            let has_ended = runs(self.plan, self.me, holder.role) && self.has_upstream_ended(upstream);
            if has_ended && self.reported_holders.insert(holder.operator) {
                let count = holder.count(&mut *self.operators);
                if count > 0 {
                    holder.warn(count, tick, "tick", net);
                }
            }
        }
    }
}
