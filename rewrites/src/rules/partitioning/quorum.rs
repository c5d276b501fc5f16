//! Runs a `quorum` at one instance, or partitions its votes by a value that the quorum key determines. All votes for one key then reach
//! the same partition.
//!
//! ```text
//! before:
//!     let votes = ballots.send(server);
//!     let decided = votes.quorum(|vote| vote.id, 2);
//! after:
//!     helper server_part of server[4];
//!     let votes = ballots.send(server_part, |x| x.1.id.clone());
//!     let decided = votes.quorum(|vote| vote.id, 2);
//! ```

use crate::analyses::dependency::determines;
use crate::analyses::facts::Dependency;
use crate::analyses::{Encoded, keys, lineage};
use crate::language::condition::Condition;
use crate::language::{Demand, Offer};
use crate::rules::partitioning::join::split;
use crate::rules::partitioning::widen;
use crate::rules::placement::{in_place, operators};
use crate::rules::{Apply, Rule, Strength};
use crate::{Distribution, Key, Logical, Sort};
use egg::Id;
use suki_ir::{Closure, Op};

pub(crate) const RULE: Rule = Rule {
    name: "implement-quorum",
    effect: None,
    strength: Strength::Equal,
    statement: "at(L, hash k, quorum(g, n, x)) => quorum(g, n) at L of at(L, hash (k . g), x)",
    condition: "the distribution is a function of the quorum key, by its fields or by a functional dependency; the \
                fields that it reads are canonical, within a derived equality; a watermark is replicated",
    reason: "All votes for one key reach one partition, which counts the same source members as before.",
    counter_example: "If votes are partitioned by a value that differs between members, no partition sees n of them.",
    theorem: "implement_quorum",
    conditions: &[Condition::KeyDetermined, Condition::WatermarkEverywhere, Condition::CanonicalKey],
    armed_by: &[Sort::Keyed],
    apply: Apply::Placement(apply),
};

fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let mut offers = Vec::new();
    for (id, logical, children) in operators(encoded, demand) {
        let Logical::Keyed(Op::Quorum { key: group, .. }) = logical else { continue };
        match &demand.place.distribution {
            Distribution::One => offers.push(in_place(demand, id, children)),
            Distribution::Hash(key) if !keys::keeps_groups(encoded.view(), demand.stream, &[], key) => {}
            Distribution::Hash(key) => offers.extend(
                vote_key(encoded, key, group, children[0]).map(|key| split(encoded, demand, id, children, &[&key])),
            ),
            Distribution::Any => {
                offers.extend(widen::by_group(encoded, demand, &[]));
                if keys::has_key_at(encoded.view(), demand.stream, &[]) {
                    let keys = determined(encoded, children[0], group);
                    offers.extend(keys.into_iter().map(|key| split(encoded, demand, id, children, &[&key])));
                }
            }
            Distribution::Replicated => {}
        }
    }
    offers
}

/// Translates `key`, a function of the quorum key, into a key of the vote `(MemberId, T)`. `group` computes the quorum key from `T`.
fn vote_key(encoded: &Encoded, key: &Key, group: &Closure, votes: Id) -> Option<Key> {
    encoded.graph.analysis.lineage.vote_key(key, group, &encoded.graph[votes].data.stream().element)
}

/// Returns the fields of a vote that are outside the quorum key, but functionally depend on it. If `KeyDetermined` is disabled,
/// the dependency is not required.
fn determined(encoded: &Encoded, votes: Id, group: &Closure) -> Vec<Key> {
    let facts = encoded.graph[votes].data.stream();
    let group = vote_key(encoded, &Key::whole(), group, votes);
    let Some(group) = group.as_ref().and_then(lineage::fields) else { return Vec::new() };
    let group: Vec<Vec<String>> = group.into_iter().map(<[String]>::to_vec).collect();
    let is_key = |path: &Vec<String>| {
        keys::type_at(encoded.view(), &facts.element, path).is_some_and(|ty| keys::is_key(encoded.view(), &ty))
    };
    let known =
        facts.dependencies.iter().filter(|known| known.determinant.iter().all(is_key) && is_key(&known.dependent));
    let known: Vec<Dependency> = known.cloned().collect();
    let mut found: Vec<Vec<String>> = if encoded.conditions.hold(Condition::KeyDetermined) {
        known.iter().map(|known| known.dependent.clone()).filter(|path| determines(&group, path, &known)).collect()
    } else {
        let fields = keys::candidates(encoded.view(), &facts.element, &["1"]);
        fields.iter().filter_map(lineage::fields).flatten().map(<[String]>::to_vec).collect()
    };
    found.retain(|path| is_key(path) && !group.iter().any(|field| path.starts_with(field)));
    found.into_iter().map(Key::Path).collect()
}
