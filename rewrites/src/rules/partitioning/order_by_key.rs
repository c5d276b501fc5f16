//! Runs an `ordered_by` at the partitions of the `scan` before it, if its key determines their routing key. The partitions then send their
//! results directly, although the source has one sequence.
//!
//! ```text
//! before:
//!     let effects = posts.arrival_order().scan(|| Channels::new(), |channels, post, out| ..);
//!     clients.output("pushes", effects.filter_map(|effect| effect.push()).ordered_by(|(_, message)| message.channel));
//! after:
//!     helper server_helper of server[4];
//!     let effects = posts.exchange(server_helper, |x| x.channel.clone()).arrival_order().scan(|| Channels::new(), ..);
//!     clients.output("pushes", effects.filter_map(|effect| effect.push()).ordered_by(|(_, message)| message.channel));
//! ```

use crate::analyses::Encoded;
use crate::language::condition::Condition;
use crate::language::{Demand, ORDER_BY_KEY, Offer};
use crate::rules::placement::{in_place, operators};
use crate::rules::{Apply, Rule, Strength};
use crate::{Distribution, Logical, Sort};

pub(crate) const RULE: Rule = Rule {
    name: ORDER_BY_KEY,
    effect: Some("results that partitions send in the order of each key"),
    strength: Strength::Refines,
    statement: "at(helpers, any, ordered_by(k, scan(x))) => ordered_by(k) at the helpers of at(helpers, any, scan(x))",
    condition: "k of a result determines the key by which the scan is partitioned; the results stay at their partition",
    reason: "All results with one key come from one partition, in the order of the whole sequence.",
    counter_example: "Messages are ordered by their author, but partitioned by their channel: two of one author overtake each other.",
    theorem: "order_by_key",
    conditions: &[Condition::KeyDetermined],
    armed_by: &[Sort::Stateless],
    apply: Apply::Placement(apply),
};

fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    if demand.place.distribution != Distribution::Any || !encoded.settled.key_orders.is_ordered_in_place(demand.stream)
    {
        return Vec::new();
    }
    let key_bys =
        operators(encoded, demand).filter(|(_, it, _)| matches!(it, Logical::Stateless(one) if one.len() == 1));
    key_bys.map(|(id, _, children)| in_place(demand, id, children)).collect()
}
