//! Stateless operators cross a hop from a cluster, whose elements arrive with the sender's id.

use super::push_down::crosses;
use crate::algebra::{Match, equalities};
use crate::condition::Condition;
use crate::encode::Encoded;
use crate::lineage::Value;
use crate::lineage::remaining::{look, remaining, tagged};
use crate::rule::{Apply, Rule, Strength};
use crate::{Sort, algebra};
use suki_ir::Op;

pub(crate) const RULE: Rule = Rule {
    name: "push-down-tagged",
    strength: Strength::Equal,
    statement: "stateless(p, hop(x)) = hop(stateless(q, x)), optionally without the sender's ID",
    condition: "the sender is a cluster; p applies q to the payload, and keeps or drops the sender's ID; otherwise as for \
                push-down",
    reason: "Each element from a member arrives separately, tagged with that member's ID regardless of its value.",
    counter_example: "filter(|(from, n)| from.index() < n): the tag that the filter reads does not exist at the sender.",
    theorem: "push_down_tagged",
    conditions: &[
        Condition::OneOutputPerInput,
        Condition::OwnIdStays,
        Condition::TransparentTypes,
        Condition::TotalClosures,
    ],
    armed_by: &[Sort::Stateless],
    apply: Apply::Algebra(|encoded, node| equalities::apply("push-down-tagged", encoded, node)),
};

/// Defines the stages that the sender runs instead, if they send less. `KEEPS_ID` is whether the result has the sender's ID.
pub(crate) fn defines_sent<const KEEPS_ID: bool>(encoded: &Encoded, found: &mut Match) -> bool {
    let (stages, input) = (algebra::ops(encoded, found.root()).to_vec(), found.node("hop").children[0]);
    let Some((sent, keeps_id)) = encoded.graph.analysis.lineage.before_hop.get(&stages, || before(&stages)) else {
        return false;
    };
    keeps_id == KEEPS_ID
        && sent.iter().all(|stage| crosses(encoded, stage))
        && sent.iter().any(|stage| algebra::sends_less(encoded, input, stage))
        && found.define("sent", sent)
}

pub(crate) fn defines_payload(encoded: &Encoded, found: &mut Match) -> bool {
    found.define("payload", encoded.graph.analysis.lineage.keep(&value()).map(Op::Map))
}

/// What has been sent, of `(MemberId, T)`.
fn value() -> Value {
    Value::argument().field("1")
}

/// What the sender may do instead, and whether the sender's id is still wanted behind it.
fn before(stages: &[Op]) -> Option<(Vec<Op>, bool)> {
    let found = match stages {
        [Op::Filter(f)] => (vec![Op::Filter(look(&value(), f)?)], true),
        [Op::Map(f)] => match tagged(f) {
            Some(inner) => (remaining(&value(), &[Op::Map(inner)])?, true),
            None => (remaining(&value(), stages)?, false),
        },
        _ => (remaining(&value(), stages)?, false),
    };
    Some(found).filter(|(sent, _)| !sent.is_empty())
}
