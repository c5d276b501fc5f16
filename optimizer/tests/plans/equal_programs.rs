//! Programs that the rules prove equal get equally good plans.
//!
//! A generated program is a tree of sources, `union`, `send` and stateless stages before one stateful operator. Each step applies an
//! equality to the tree, in either direction: it moves a stage across a `send` or a `union`, or swaps a filter with a map.

use crate::support::plan::checked;
use crate::support::random::Random;

const HEAD: &str = "use std::collections::BTreeMap;
    enum Event { Use(ClientId, u64), Limit(u64) }
    struct Meter { limit: u64, used: BTreeMap<u64, u64> }
    process front; process back; external clients;";

/// The stages that keep the type of a request, `(ClientId, u64)`. The filter reads only a field that the maps copy.
const MAPS: [&str; 2] =
    ["map(#[public_input] |(c, n)| (c, n ^ 5))", "map(#[cost_ns(5_000)] #[public_input] |(c, n)| (c, n ^ 9))"];
const FILTER: &str = "filter(#[public_input] |(c, _)| *c != ClientId::new(7))";
/// A stage that makes a request much larger.
const WIDEN: &str = "map(#[public_input] |(c, n)| (c, [[n; 25]; 20]))";
const EVENT_STAGES: [&str; 4] = [
    "map(|event| match event { Event::Limit(limit) => Event::Limit(limit.min(99)), other => other })",
    "filter_map(|event| match event { Event::Limit(7) => None, other => Some(other) })",
    "filter(|event| !matches!(event, Event::Use(_, 0)))",
    "filter(#[cost_ns(2_000)] |event| !matches!(event, Event::Limit(0)))",
];

#[derive(Clone, PartialEq)]
enum Term {
    Source(&'static str),
    Stage(&'static str, Box<Term>),
    Send(Box<Term>),
    Union(Box<[Term; 2]>),
}

impl Term {
    fn stage(self, stage: &'static str) -> Term {
        Term::Stage(stage, Box::new(self))
    }

    fn send(self) -> Term {
        Term::Send(Box::new(self))
    }

    fn union(self, other: Term) -> Term {
        Term::Union(Box::new([self, other]))
    }

    fn text(&self) -> String {
        match self {
            Term::Source(name) => name.to_string(),
            Term::Stage(stage, input) => format!("{}.{stage}", input.text()),
            Term::Send(input) => format!("{}.send(back)", input.text()),
            Term::Union(inputs) => format!("{}.union({})", inputs[0].text(), inputs[1].text()),
        }
    }

    /// Lists the terms that one equality makes of this one.
    fn neighbors(&self) -> Vec<Term> {
        match self.clone() {
            Term::Source(_) => Vec::new(),
            Term::Stage(stage, input) => {
                let here = match *input.clone() {
                    Term::Send(sent) => Some(sent.stage(stage).send()),
                    Term::Union(inputs) => Some(Term::Union(Box::new(inputs.map(|it| it.stage(stage))))),
                    // A filter may pass a map only from behind, because the rule has that one direction.
                    Term::Stage(map, first) if stage == FILTER && map == MAPS[1] => Some(first.stage(stage).stage(map)),
                    _ => None,
                };
                here.into_iter().chain(input.neighbors().into_iter().map(|it| it.stage(stage))).collect()
            }
            Term::Send(input) => {
                let here =
                    if let Term::Stage(stage, first) = *input.clone() { Some(first.send().stage(stage)) } else { None };
                here.into_iter().chain(input.neighbors().into_iter().map(Term::send)).collect()
            }
            Term::Union(inputs) => {
                let here = match *inputs.clone() {
                    [Term::Stage(one, left), Term::Stage(other, right)] if one == other => {
                        Some(left.union(*right).stage(one))
                    }
                    _ => None,
                };
                let lefts = inputs[0].neighbors().into_iter().map(|it| it.union(inputs[1].clone()));
                let rights = inputs[1].neighbors().into_iter().map(|it| inputs[0].clone().union(it));
                here.into_iter().chain(lefts).chain(rights).collect()
            }
        }
    }
}

/// Returns the text of a program with `$` in place of a term, and that term.
fn program(random: &mut Random) -> (String, Term) {
    let some = |random: &mut Random, term: Term, stages: &[&'static str]| {
        (0..=random.below(2)).fold(term, |term, _| term.stage(stages[random.below(stages.len())]))
    };
    let requests = |random: &mut Random, term| some(random, term, &[MAPS[0], MAPS[1], FILTER]);
    let input = |port: &str| format!("clients.input::<u64>(\"{port}\").send(front)");
    let numbered =
        |port: &str| format!("let {port} = {}.arrival_order().enumerate().map(|(n, (c, _))| (c, n));", input(port));
    let (text, term) = match random.below(3) {
        // A barrier needs the union.
        0 => {
            let text = format!(
                "#[rate(0.0001)] let limits = {}.map(|(_, limit)| Event::Limit(limit));
                let uses = {}.map(|(client, user)| Event::Use(client, user));
                let out = $.arrival_order().scan(|| Meter {{ limit: 10, used: BTreeMap::new() }}, |meter, event, out| match event {{
                    Event::Limit(limit) => meter.limit = limit,
                    Event::Use(client, user) => {{ let used = meter.used.entry(user).or_insert(0); *used += 1; out.push((client, *used <= meter.limit)); }}
                }}).unordered();",
                input("limits"),
                input("uses")
            );
            (text, some(random, Term::Source("uses").union(Term::Source("limits")), &EVENT_STAGES))
        }
        // Two sequential processes share the stages, and the size of a message matters.
        1 => {
            let scan = "scan(|| 0u64, |last, (c, page), out| { *last = last.wrapping_mul(31) ^ page[0][0]; out.push((c, *last)); })";
            let (one, other) = (Term::Source("a"), Term::Source("b"));
            let (order, first) = if random.below(2) == 0 { ("", one) } else { (".arrival_order()", one.union(other)) };
            let second = if order.is_empty() { String::new() } else { numbered("b") };
            (
                format!("{} {second} let out = ${order}.{scan};", numbered("a")),
                requests(random, first).stage(WIDEN).send(),
            )
        }
        // The receiver is partitioned.
        _ => {
            let scan = "key_by(|(_, n)| *n).arrival_order().scan(|| 0u64, |count, (c, _), out| { *count += 1; out.push((c, *count)); }).values()";
            let both = Term::Source("a").union(Term::Source("b"));
            (
                format!("let a = {}; let b = {}; let out = $.{scan};", input("a"), input("b")),
                requests(random, both).send(),
            )
        }
    };
    (format!("{HEAD} {text} clients.output(\"out\", out);"), term)
}

fn check(seeds: std::ops::Range<u64>) {
    let mut failures = Vec::new();
    for seed in seeds {
        let random = &mut Random::of(seed);
        let (text, first) = program(random);
        let mut terms = vec![first];
        for _ in 0..4 {
            let next = (0..=random.below(3))
                .fold(terms[terms.len() - 1].clone(), |term, _| random.pick(&term.neighbors()).clone());
            terms.extend(Some(next).filter(|next| !terms.contains(next)));
        }
        let per_s = |term: &Term| checked(&text.replace('$', &term.text()), 8).after.throughput_per_s;
        let found: Vec<(f64, String)> = terms.iter().map(|term| (per_s(term), term.text())).collect();
        let best = found.iter().map(|(per_s, _)| *per_s).fold(0.0, f64::max);
        failures.extend(found.iter().any(|(per_s, _)| *per_s < 0.9 * best).then(|| format!("seed {seed}: {found:#?}")));
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn equalities_change_the_throughput_by_at_most_a_tenth() {
    check(0..12);
}

#[test]
#[ignore = "slow: plans many or large programs"]
fn equalities_change_the_throughput_of_many_programs_by_at_most_a_tenth() {
    check(12..150);
}
