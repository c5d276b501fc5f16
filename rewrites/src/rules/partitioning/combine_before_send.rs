//! Adds a *combiner*: a tick that aggregates each batch of a stream where it is, so that only partial results are sent. The original
//! aggregate then merges them.
//!
//! ```text
//! before:
//!     let amounts = orders.map(|order| order.amount);
//!     let peak = amounts.max();
//! after:
//!     helper server_helper of server[4];
//!     tick combiner_1 at server_helper;
//!     let amounts = orders.exchange(server_helper, |x| x.clone()).map(|order| order.amount);
//!     let peak_partial = amounts.batch(combiner_1).max();
//!     let peak = peak_partial.flat_map(|partial| [partial]).unordered().all_ticks().gather(server).max();
//! ```

use super::split_epoch::Request;
use crate::Sort;
use crate::analyses::Encoded;
use crate::analyses::combiner::Alternative;
use crate::analyses::combiner::NAME;
use crate::language::{Demand, Offer};
use crate::rules::placement::{in_place, operators};
use crate::rules::{Apply, Rule, Strength};
use crate::{Distribution, Role};
use egg::Id;

pub(crate) const RULE: Rule = Rule {
    name: NAME,
    effect: Some("aggregates that merge partial results instead of elements"),
    strength: Strength::Refines,
    statement: "aggregate(x) => merge(all_ticks(aggregate(batch(x))))",
    condition: "x is unordered or a watermark; the aggregate is count, max, min, an associative reduce, or a fold whose results \
                can be merged; outside the theorem: only stateless operators, send, union, batch and persist lie between x and the \
                aggregate, and nothing else reads them; the partial results of a partition stay in order; no delivery \
                guarantee relates these paths to others",
    reason: "A partial result stands for a batch that the aggregate could have received at once.",
    counter_example: "A tick that also confirms each element: a client sees the confirmation, then a maximum without it.",
    theorem: "combine_before_send",
    conditions: &[],
    armed_by: &[Sort::Source],
    apply: Apply::Placement(|encoded, demand| match Request::of(encoded, demand) {
        Some(request) => request.merges(),
        None => Vec::from_iter(offer(encoded, demand)),
    }),
};

/// Offers to run a combiner at the demanded place.
fn offer(encoded: &Encoded, demand: &Demand) -> Option<Offer> {
    let exit_of = |it: &Alternative| it.exits.iter().position(|exit| it.partials.get(exit) == Some(&demand.stream));
    let (it, number) = encoded.combiners().iter().find_map(|it| Some((it, exit_of(it)?)))?;
    let fits = match demand.place.role {
        Role::Root(_) | Role::Solo(..) => true,
        Role::Split(..) => demand.place.distribution == Distribution::Any && it.is_stateless(number),
    };
    let (head, ..) = operators(encoded, demand).next().filter(|_| fits)?;
    let inputs: Option<Vec<Id>> = it.inputs(encoded.program())[number].iter().map(|id| encoded.class(*id)).collect();
    Some(in_place(demand, head, &inputs?))
}
