//! Moves a counter in front of the tables that it indexes. The front runs the step that creates an entry, and sends the entry to the
//! back together with the results of that step. The back stores the entry before it emits them.
//!
//! ```text
//! before:
//!     let effects = requests.union(votes).arrival_order().scan(|| Leader::new(), |leader, event, out| ..).unordered();
//! after:
//!     let effects_front = requests.unordered().arrival_order().scan(|| Leader::new(), |..| out.push(Input::Insert(slot, entry, results)));
//!     let events = votes.map(|event| Input::Event(event)).union(effects_front.unordered());
//!     let effects = events.arrival_order().scan(|| Leader::new(), |..| match event { Input::Event(..) => .., Input::Insert(..) => .. });
//! ```

use crate::rules::{Apply, Rule, Strength};
use suki_ir::handler_part::SplitRule;

pub(crate) const RULE: Rule = Rule {
    name: SplitRule::Counter.name(),
    effect: Some("handlers whose counter runs in front of its tables"),
    strength: Strength::Refines,
    statement: "scan(arrival_order(union(x, y))) => scan(arrival_order(union(entries of scan(arrival_order(x)), y)))",
    condition: "steps for x use the tables only to insert at a new number, and no step for y accesses a number whose entry is in \
                flight; outside the theorem: steps for y have their numbers from the results of steps for x; otherwise as for \
                split-handler",
    reason: "No step can tell that an entry is in flight, because its number is not known until the entry has arrived.",
    counter_example: "A cumulative acknowledgement of slot 5 reaches slot 4, whose entry is still in flight.",
    theorem: "split_counter",
    conditions: &[],
    armed_by: &[],
    apply: Apply::Process,
};
