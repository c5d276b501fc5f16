//! Corruptions: one field of a certificate, or of the plan that it is for, is something else.

mod damage;

use crate::support::{Case, example};
use suki_ir::{LocationKind, Op, OperatorId};
use suki_meaning::{Choices, Seeded};
use suki_optimizer::Goal;
use suki_rewrites::analyses::lineage::{key_of, pull_back};
use suki_rewrites::{Certificate, Distribution, Key, Placement};
use suki_verification::slice;

/// Returns the optimizer's plan for an example, with a certificate that has only the instances that its proof needs.
pub fn proof_of(name: &str) -> Case {
    let case = Case::optimized(&example(name), &Goal::default());
    let layouts = crate::checker::layouts(&case.plan);
    let (certificate, _) = slice(&case.source, &case.plan, case.certificate, &layouts, &case.permissions);
    Case { certificate, ..case }
}

/// A corrupted proof with what has been done to it; none when it came out as it was.
pub fn corrupted(proof: &Case, random: &mut Seeded) -> Option<(String, Case)> {
    let mut changed = proof.clone();
    let what = if random.choose(3) == 0 { plan(&mut changed, random)? } else { certificate(&mut changed, random)? };
    let differs = changed.certificate != proof.certificate || changed.plan != proof.plan;
    differs.then_some((what, changed))
}

fn pick<'a, T>(random: &mut Seeded, items: &'a [T]) -> Option<&'a T> {
    (!items.is_empty()).then(|| &items[random.choose(items.len())])
}

/// Draws a new distribution, or that of one of the `placements`.
fn any_distribution(placements: &[Placement], random: &mut Seeded) -> Distribution {
    let known = placements[random.choose(placements.len())].distribution.clone();
    let path = |random: &mut Seeded| Key::Path(vec![["0", "1", "id", "key"][random.choose(4)].into()]);
    match random.choose(6) {
        0 => Distribution::One,
        1 => Distribution::Any,
        2 => Distribution::Replicated,
        3 => Distribution::Hash(path(random)),
        4 => Distribution::Hash(Key::Tuple(vec![path(random), Key::whole()])),
        _ => known,
    }
}

const RULES: [&str; 9] = [
    "fuse-stateless",
    "push-down",
    "forget-early",
    "implement-stateless",
    "implement-join",
    "partition",
    "gather",
    "enter",
    "no-such-rule",
];

fn certificate(proof: &mut Case, random: &mut Seeded) -> Option<String> {
    let Certificate { terms, instances, variables, origins, placements, version } = &mut proof.certificate;
    let operators = placements.len();
    Some(match random.choose(13) {
        0 => {
            // The checker accepts the formats of all releases, so one of those would be no corruption.
            let drawn = random.choose(9) as u32;
            *version = if drawn == 0 { 0 } else { suki_rewrites::FORMAT_VERSION + drawn };
            format!("version {version}")
        }
        1 => {
            let head = pick(random, terms)?.head.clone();
            let index = random.choose(terms.len());
            terms[index].head = head;
            format!("head of term {index}")
        }
        2 => {
            let index = random.choose(terms.len());
            let child = random.choose(terms.len() + 2) as u32;
            let position = random.choose(terms.get(index)?.children.len());
            *terms[index].children.get_mut(position)? = child;
            format!("child {position} of term {index} is {child}")
        }
        3 => {
            let index = random.choose(terms.len());
            let _ = terms.get(index)?;
            terms.remove(index);
            format!("term {index} is gone")
        }
        4 => {
            let index = random.choose(instances.len());
            let side = random.choose(terms.len() + 2) as u32;
            let instance = instances.get_mut(index)?;
            if random.choose(2) == 0 {
                instance.left = side
            } else {
                instance.right = side
            }
            format!("a side of instance {index} is {side}")
        }
        5 => {
            let index = random.choose(instances.len());
            instances.get_mut(index)?.rule = pick(random, &RULES)?.to_string();
            format!("rule of instance {index}")
        }
        6 => {
            let index = random.choose(instances.len());
            let _ = instances.get(index)?;
            instances.remove(index);
            format!("instance {index} is gone")
        }
        7 => {
            if random.choose(2) == 0 {
                let index = random.choose(variables.len());
                let _ = variables.get(index)?;
                variables.remove(index);
                format!("variable {index} is gone")
            } else {
                variables.push(OperatorId(random.choose(operators) as u32));
                variables.sort();
                variables.dedup();
                "a variable more".to_string()
            }
        }
        8 => {
            let index = random.choose(origins.len());
            origins.get_mut(index)?.source = OperatorId(random.choose(proof.source.operators.len() + 2) as u32);
            format!("source of origin {index} is {}", origins[index].source.0)
        }
        9 => {
            let index = random.choose(origins.len());
            let _ = origins.get(index)?;
            origins.remove(index);
            format!("origin {index} is gone")
        }
        10 => {
            let index = random.choose(operators);
            placements[index].rule = pick(random, &RULES)?.to_string();
            format!("rule of placement {index} is {}", placements[index].rule)
        }
        _ => {
            let index = random.choose(operators);
            let was = placements[index].distribution.clone();
            placements[index].distribution = any_distribution(placements, random);
            // Anywhere is true of whatever a key spreads: it says less, and nothing wrong.
            if matches!((&was, &placements[index].distribution), (Distribution::Hash(_), Distribution::Any)) {
                return None;
            }
            // Whoever may be anywhere is where its input was spread to: that says more, and nothing wrong.
            if let (Distribution::Any, Distribution::Hash(key)) = (&was, &placements[index].distribution) {
                let operator = proof.plan.operator(OperatorId(index as u32));
                let came = pull_back(key, &operator.op).map(Distribution::Hash);
                if operator.inputs.iter().all(|input| came.as_ref() == Some(&placements[input.index()].distribution)) {
                    return None;
                }
            }
            format!("distribution of placement {index} is {:?}", placements[index].distribution)
        }
    })
}

fn plan(proof: &mut Case, random: &mut Seeded) -> Option<String> {
    let plan = &mut proof.plan;
    let count = plan.operators.len();
    let index = random.choose(count);
    Some(match random.choose(5) {
        0 => {
            let position = random.choose(plan.operators[index].inputs.len());
            let input = OperatorId(random.choose(count + 2) as u32);
            *plan.operators[index].inputs.get_mut(position)? = input;
            format!("operator {index} reads {}", input.0)
        }
        1 => {
            let op = pick(random, &plan.operators)?.op.clone();
            plan.operators[index].op = op;
            format!("operator {index} is {}", plan.operators[index].op.name())
        }
        2 => {
            // Another closure of the same plan, where one is.
            let other = plan.operators.iter().flat_map(|operator| operator.op.closures()).cloned().collect::<Vec<_>>();
            let other = pick(random, &other)?.clone();
            let op = &mut plan.operators[index].op;
            // The same fields in other words are the same key.
            if op.closures().first().is_some_and(|closure| key_of(closure) == key_of(&other)) {
                return None;
            }
            match op {
                Op::Map(f) | Op::Filter(f) | Op::FilterMap(f) | Op::FlatMap(f) | Op::KeyBy(f) => *f = other,
                Op::Exchange { key, .. } => *key = other,
                Op::Send { key: Some(key), .. } | Op::Broadcast { key: Some(key), .. } => *key = other,
                Op::Quorum { key, .. } => *key = other,
                Op::Scan { step, .. } => *step = other,
                _ => return None,
            }
            format!("closure of operator {index}")
        }
        3 => {
            drop(plan.operators.remove(index));
            format!("operator {index} is gone")
        }
        _ => {
            let roots: Vec<_> = plan
                .location_ids()
                .filter(|id| matches!(plan.location(*id).kind, LocationKind::Process | LocationKind::Cluster { .. }))
                .collect();
            let other = *pick(random, &roots)?;
            let location = random.choose(plan.locations.len());
            let LocationKind::Helper { of, .. } = &mut plan.locations[location].kind else { return None };
            *of = other;
            format!("helper {location} of {}", other.0)
        }
    })
}
