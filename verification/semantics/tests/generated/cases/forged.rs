//! `[[forged]]` cases: a handwritten plan and certificate, and the checker's verdict on them.

use super::expand::{Edit, edited};
use crate::support::{Case, by, said};
use serde::Deserialize;
use std::collections::BTreeMap;
use suki_ir::{Closure, Code, Op, OperatorId, Span};
use suki_rewrites::{Distribution, HopKind, Key, Logical, Origin, Term};

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Forged {
    /// The source and the plan in one text. Only the source has `{-this-}`, and only the plan has `{+this+}`.
    program: String,
    edits: Vec<Edit>,
    /// Further edits of the plan alone.
    plan_edits: Vec<Edit>,
    /// Distributions in the certificate, as `"STREAM STREAM: DISTRIBUTION"`. Later entries win. Other streams are at one instance.
    spread: Vec<String>,
    /// By stream: the rule that the certificate names, where it is not the usual one for the operator.
    rules: BTreeMap<String, String>,
    /// By stream of the plan: another one, whose origin in the source it also claims.
    origins: BTreeMap<String, String>,
    /// The equalities in the certificate.
    instances: Vec<Instance>,
    /// Whether the checker must accept the plan. This overrides the next three fields.
    accepted: bool,
    /// A part of some refusal. `|` separates alternatives.
    refusal: Option<String>,
    /// A part of every refusal, of which there must be one.
    sole_refusal: Option<String>,
    /// A part of no refusal.
    no_refusal: Option<String>,
}

/// An instance of an equality. Its sides are chains of operators, as [`term`] reads them.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Instance {
    rule: String,
    left: String,
    right: String,
}

impl Forged {
    /// Builds the source, the plan and the certificate.
    pub fn case(&self) -> Case {
        let text = edited(&self.program, &self.edits);
        let source = without(&text, ["{+", "+}"]).replace("{-", "").replace("-}", "");
        let plan = without(&text, ["{-", "-}"]).replace("{+", "").replace("+}", "");
        let spread: Vec<_> = self.spread.iter().flat_map(|entry| distributions(entry)).collect();
        let mut case = Case::new(&source, &edited(&plan, &self.plan_edits), &spread);
        for (stream, _) in &spread {
            // This panics if the name is misspelled.
            case.named(stream);
        }
        for (stream, rule) in &self.rules {
            let index = case.named(stream);
            case.certificate.placements[index].rule.clone_from(rule);
        }
        for (copy, original) in &self.origins {
            let [plan, original] = [copy, original].map(|stream| OperatorId::new(case.named(stream)));
            let origins = &mut case.certificate.origins;
            let source = origins.iter().find(|origin| origin.plan == original).expect("it has an origin").source;
            origins.retain(|origin| origin.plan != plan);
            origins.push(Origin { plan, source });
            origins.sort_by_key(|origin| origin.plan);
        }
        for Instance { rule, left, right } in &self.instances {
            let [left, right] = [left, right].map(|side| term(&mut case, side));
            case.instance(rule, left, right);
        }
        case
    }

    pub fn check(&self) {
        let case = self.case();
        // The language refuses invalid key types too, but the checker must not rely on that.
        let mut errors = suki_ir::infer(&case.source).1;
        errors.retain(|found| found.is_error() && found.code != Code::NoKeyType);
        assert!(errors.is_empty(), "the source is invalid: {errors:#?}");
        let refusals = case.check().err().unwrap_or_default();
        let (all, plan) = (said(&refusals), &case.plan);
        if self.accepted {
            return assert!(refusals.is_empty(), "the plan is refused:\n{all}\n{plan}");
        }
        let expected = [&self.refusal, &self.sole_refusal, &self.no_refusal];
        assert!(expected.iter().any(|it| it.is_some()), "the case expects no verdict");
        if let Some(parts) = &self.refusal {
            let is_found = !refusals.is_empty() && parts.split('|').any(|part| all.contains(part));
            assert!(is_found, "no refusal has `{parts}`:\n{all}\n{plan}");
        }
        if let Some(part) = &self.sole_refusal {
            let is_sole = !refusals.is_empty() && refusals.iter().all(|it| it.to_string().contains(part));
            assert!(is_sole, "`{part}` is not the only refusal:\n{all}\n{plan}");
        }
        if let Some(part) = &self.no_refusal {
            assert!(!all.contains(part), "a refusal has `{part}`:\n{all}\n{plan}");
        }
    }
}

/// Removes the passages between two markers.
fn without(text: &str, [open, close]: [&str; 2]) -> String {
    let Some((before, rest)) = text.split_once(open) else { return text.to_string() };
    let (_, after) = rest.split_once(close).unwrap_or_else(|| panic!("`{open}` is not closed"));
    before.to_string() + &without(after, [open, close])
}

fn closure(text: &str) -> Closure {
    Closure::from_canonical(text, Span::NONE)
}

/// Parses an entry of `spread`. A distribution is `one`, `any`, `replicated`, or a key: `element`, a path such as `1.id`, or a closure.
fn distributions(entry: &str) -> Vec<(&str, Distribution)> {
    let (streams, distribution) = entry.split_once(": ").unwrap_or_else(|| panic!("`{entry}` has no colon"));
    let distribution = match distribution {
        "one" => Distribution::One,
        "any" => Distribution::Any,
        "replicated" => Distribution::Replicated,
        "element" => by(""),
        key if key.starts_with('|') => Distribution::Hash(Key::Closure(closure(key))),
        path => by(path),
    };
    streams.split(' ').map(|stream| (stream, distribution.clone())).collect()
}

/// Adds the terms of a chain such as `input.send(clients, a).map(|x| x.1)` to the certificate, and returns the last one.
///
/// A chain starts at `input`, the first input of the source, or at the `let` of another operator without inputs.
fn term(case: &mut Case, chain: &str) -> u32 {
    let mut depth = 0;
    let mut links = chain.split(|letter| {
        depth += i32::from(letter == '(') - i32::from(letter == ')');
        letter == '.' && depth == 0
    });
    let origin = source_operator(case, links.next().expect("a chain has a start"));
    let op = case.source.operator(origin).op.clone();
    let start = intern(case, Logical::Source { origin, op }, vec![]);
    links.fold(start, |input, link| {
        let call = link.trim().strip_suffix(')').and_then(|call| call.split_once('('));
        let (name, arguments) = call.unwrap_or_else(|| panic!("`{link}` is not a call"));
        let mut children = vec![input];
        if matches!(name, "join" | "union") && !arguments.is_empty() {
            children.push(term(case, arguments));
        }
        let head = head(case, name, arguments);
        intern(case, head, children)
    })
}

fn head(case: &Case, name: &str, arguments: &str) -> Logical {
    let stage = |op: fn(Closure) -> Op| Logical::Stateless(arguments.split("; ").map(closure).map(op).collect());
    let hop = |kind| {
        let (from, to) = arguments.split_once(", ").expect("a hop names its sender and its receiver");
        let [from, to] = [from, to].map(|name| case.source.location_named(name).expect("it is a location"));
        Logical::Hop { kind, from, to }
    };
    match name {
        "send" => hop(HopKind::Send),
        "broadcast" => hop(HopKind::Broadcast),
        "demux" => hop(HopKind::Demux),
        "map" => stage(Op::Map),
        "filter" => stage(Op::Filter),
        "filter_map" => stage(Op::FilterMap),
        "flat_map" => stage(Op::FlatMap),
        "key_by" => stage(Op::KeyBy),
        "values" => Logical::Stateless(vec![Op::Values]),
        "unordered" => Logical::Stateless(vec![Op::Unordered]),
        "forget" => Logical::Forget,
        "union" => Logical::Union,
        "join" => Logical::Keyed(Op::Join { until: None }),
        "unique" => Logical::Keyed(Op::Unique),
        "merge" => Logical::Whole(Op::Merge),
        "count" => Logical::Whole(Op::Count),
        "arrival_order" => Logical::ArrivalOrder { origin: source_operator(case, arguments), keyed: false },
        _ => panic!("`{name}` is not an operator of terms"),
    }
}

fn source_operator(case: &Case, name: &str) -> OperatorId {
    let is_it = |it: &suki_ir::Operator| it.name.as_deref() == Some(name) || name == "input" && it.op.name() == name;
    OperatorId::new(case.source.operators.iter().position(is_it).unwrap_or_else(|| panic!("no operator is `{name}`")))
}

fn intern(case: &mut Case, head: Logical, children: Vec<u32>) -> u32 {
    let term = Term { head, children };
    let known = case.certificate.terms.iter().position(|other| *other == term);
    known.map_or_else(|| case.term(term.head, &term.children), |index| index as u32)
}
