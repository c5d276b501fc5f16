//! Moves a stateless operator across a network operator whose sender is a cluster, in either direction. Such elements arrive as
//! `(MemberId, T)`, so the closure is rewritten to drop or add the sender's ID.
//!
//! ```text
//! before:
//!     let votes = ballots.send(server);
//!     let recent = votes.filter(|(_, vote)| vote.id > 100);
//! after:
//!     let sent = ballots.filter(|vote| vote.id > 100);
//!     let recent = sent.send(server);
//! ```

use super::push_down::crosses;
use crate::analyses::Encoded;
use crate::analyses::lineage::Value;
use crate::analyses::lineage::remaining::{look, remaining, tagged, unused_name};
use crate::language::condition::Condition;
use crate::language::{Derived, Node, Side};
use crate::rules::algebra::equalities::{
    self, Patterns, is_closed, is_from_cluster, is_total, is_transparent, may_bypass, patterns,
};
use crate::rules::algebra::{Match, inherit_projected};
use crate::rules::{Apply, Rule, Strength, algebra};
use crate::{HopKind, Logical, Sort};
use suki_ir::check::PUBLIC_INPUT;
use suki_ir::{Closure, LocationKind, Op, Span};

pub(crate) const RULE: Rule = Rule {
    name: "push-down-tagged",
    effect: Some("stateless work moved to the sending cluster members"),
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
    armed_by: &[Sort::Stateless, Sort::Hop],
    apply: Apply::Algebra(apply),
};

static PATTERNS: Patterns = patterns! {
    "(stages (hop ?x))" => "(hop (sent ?x))"
        if is_from_cluster, is_closed, may_bypass, is_transparent, is_total, defines_sent::<true> => inherit_projected("sent");
    "(stages (hop ?x))" => "(payload (hop (sent ?x)))"
        if is_from_cluster, is_closed, may_bypass, is_transparent, is_total, defines_sent::<false>, defines_payload
        => inherit_projected("sent");
};

fn apply(encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    let Some(Logical::Hop { kind, from, .. }) = encoded.logical(node) else {
        return equalities::apply(&PATTERNS, encoded, node);
    };
    if *kind == HopKind::Demux || !matches!(encoded.program().location(*from).kind, LocationKind::Cluster { .. }) {
        return Vec::new();
    }
    algebra::delayable_across(encoded, node).into_iter().filter_map(|stage| delay(encoded, node, stage)).collect()
}

/// Derives the equality from right to left: the receiver runs the `stage` that the senders of `hop` run.
fn delay(encoded: &mut Encoded, hop: &Node, stage: Node) -> Option<Derived> {
    let [sent] = algebra::stages(encoded, &stage)? else { return None };
    let late = with_sender(sent, encoded.graph.analysis.lineage.subset())?;
    let holds = crosses(encoded, sent)
        && at_sender(std::slice::from_ref(&late)).is_some_and(|(_, keeps_id)| keeps_id)
        && algebra::is_transparent(encoded, &stage);
    let (early, arrived) = holds.then(|| algebra::send_instead(encoded, hop, stage.children[0]))??;
    encoded.types().are_total(std::slice::from_ref(&late), arrived).then_some(())?;
    let left = Node { head: encoded.intern(Logical::Stateless(vec![late])), children: [arrived].into_iter().collect() };
    Some(Derived { left: Side::over(left, Side::leaf(early)), right: Side::over(hop.clone(), Side::leaf(stage)) })
}

/// Lifts `stage` from `T` to the payload of a `(MemberId, T)`.
fn with_sender(stage: &Op, subset: &suki_subset::Subset) -> Option<Op> {
    let (Op::Map(f) | Op::Filter(f)) = stage else { return None };
    let is_permission = |attribute: &syn::Attribute| attribute.path().is_ident(PUBLIC_INPUT);
    let parsed =
        f.parsed().filter(|it| it.attrs.iter().all(is_permission) && matches!(it.output, syn::ReturnType::Default))?;
    let (pattern, body) = (parsed.inputs.first()?, &parsed.body);
    (!matches!(pattern, syn::Pat::Type(_) | syn::Pat::Reference(_))).then_some(())?;
    let sender = Some(unused_name("sender", f.text(), &[])).filter(|name| subset.can_bind(&name.to_string()))?;
    let closure = |tokens| Closure::from_canonical(suki_ir::text::tokens(tokens), Span::NONE);
    Some(match stage {
        Op::Map(_) => Op::Map(closure(quote::quote!(|(#sender, #pattern)| (#sender, #body)))),
        _ => Op::Filter(closure(quote::quote!(|(_, #pattern)| #body))),
    })
}

/// Defines the stages that the sender runs instead, if they send less. `KEEPS_ID` is set if the result has the sender's ID.
pub(crate) fn defines_sent<const KEEPS_ID: bool>(encoded: &Encoded, found: &mut Match) -> bool {
    let (stages, input) = (algebra::ops(encoded, found.root()).to_vec(), found.node("hop").children[0]);
    let Some((sent, keeps_id)) = encoded.graph.analysis.lineage.before_hop.get(&stages, || at_sender(&stages)) else {
        return false;
    };
    keeps_id == KEEPS_ID
        && sent.iter().all(|stage| crosses(encoded, stage))
        && sent.iter().any(|stage| algebra::sends_less(encoded, input, stage))
        && found.define("sent", sent)
}

pub(crate) fn defines_payload(encoded: &Encoded, found: &mut Match) -> bool {
    found.define("payload", encoded.graph.analysis.lineage.keep(&payload()).map(Op::Map))
}

/// Returns the payload `T` of a `(MemberId, T)`.
fn payload() -> Value {
    Value::argument().field("1")
}

/// Returns the stages that the sender can run instead, and whether the result still has the sender's ID.
fn at_sender(stages: &[Op]) -> Option<(Vec<Op>, bool)> {
    let found = match stages {
        [Op::Filter(f)] => (vec![Op::Filter(look(&payload(), f)?)], true),
        [Op::Map(f)] => match tagged(f) {
            Some(inner) => (remaining(&payload(), &[Op::Map(inner)])?, true),
            None => (remaining(&payload(), stages)?, false),
        },
        _ => (remaining(&payload(), stages)?, false),
    };
    Some(found).filter(|(sent, _)| !sent.is_empty())
}
