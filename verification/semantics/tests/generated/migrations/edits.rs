//! Compares plans with their source across edits, by their outputs.
//!
//! A history is a sequence of versions, each of which handles some requests. It runs once as written, without freeing any state, and once
//! with a random plan for each version. Each change must be refused, or else give the same outputs.

use super::HEAD;
use super::execution::Execution;
use crate::pipelines::for_each_seed;
use crate::place::Plans;
use crate::program::read;
use std::cell::RefCell;
use std::collections::BTreeMap;
use suki_ir::Program;
use suki_meaning::{Choices, Seeded, Value};

const INPUTS: [&str; 7] = ["x", "x", "x", "y", "x.union(y)", "once", "once"];
const STAGES: [&str; 6] =
    ["", "", "", ".filter(|x| x.1 > 0)", ".map(|x| (x.1, x.0))", ".map(|x| x.0).unique().map(|k| (k, k))"];
/// The kinds of state. Each has two forms, and a form has the operators up to the state and those behind it.
const STATES: [[[&str; 2]; 2]; 6] = [
    [[".unique()", ""], [".unique()", ".filter(|x| x.0 > 0)"]],
    [[".send(b).unique()", ""], [".send(b).unique()", ".filter(|x| x.0 > 0)"]],
    [[".unique()", ""], [".send(b).unique()", ""]],
    [[".join(z)", ".filter(|x| x.1.0 > 1)"], [".join(z)", ".filter(|x| x.1.1 > 1)"]],
    [[".join(keys)", ""], [".join(z)", ""]],
    [
        [".key_by(|x| x.0).arrival_order().scan(|| 0u64, |n, _, out| { *n += 1; out.push(*n); })", ".values()"],
        [".key_by(|x| x.0).arrival_order().scan(|| 0u64, |n, _, out| { *n += 2; out.push(*n); })", ".values()"],
    ],
];
const RULES: [&str; 3] = ["unique-early", "unique-elimination", "filter-before-join"];

/// One state with its own output: the positions of its input, its stage, its form and its name.
type Branch = [usize; 4];
const CHOICES: Branch = [INPUTS.len(), STAGES.len(), 2, 3];

fn source(kind: usize, branches: &[Branch]) -> Program {
    let branch = |(at, &[input, stage, form, name]): (usize, &Branch)| {
        let [state, behind] = STATES[kind][form];
        let state = format!("{}{}{state}", INPUTS[input], STAGES[stage]);
        let (named, state) = if name == 0 {
            (String::new(), state)
        } else {
            (format!("let s{at}v{name} = {state};"), format!("s{at}v{name}"))
        };
        format!("{named} clients.output(\"o{at}\", {state}{behind}.map(|x| (ClientId::new(0), x)));")
    };
    let head = HEAD.replace(".map(|x| x.1)", ".map(|x| x.1).unordered()");
    read(&format!(
        r#"{head} let once = z.unique(); let firsts = z.map(|x| x.0).unique(); let keys = firsts.map(|k| (k, k));
        clients.output("rest", once.union(keys).union(x).union(y).map(|x| (ClientId::new(0), x))); {}"#,
        String::from_iter(branches.iter().enumerate().map(branch))
    ))
}

/// Makes up to two changes to one branch, which may be an added copy of another.
fn edit(branches: &mut Vec<Branch>, is_added: bool, random: &mut Seeded) {
    let mut at = random.choose(branches.len());
    if is_added {
        branches.push(branches[at]);
        at = branches.len() - 1;
    }
    for _ in 0..random.choose(3) {
        let part = random.choose(CHOICES.len());
        branches[at][part] = random.choose(CHOICES[part]);
    }
}

/// Draws a plan, with the `rule` if it applies, and returns whether it does.
fn plan(source: &Program, rule: &str, random: &mut Seeded) -> (Program, bool) {
    let plans = Plans::of(source);
    let targets = Some(plans.choices_of(rule)).filter(|it| !it.is_empty());
    let plan =
        targets.and_then(|it| plans.draw_with(&it, random)).filter(|it| it.is_accepted).or_else(|| plans.draw(random));
    plan.map_or_else(|| (source.clone(), false), |it| (it.program, it.rules.contains(rule)))
}

fn requests(random: &mut Seeded) -> Vec<(&'static str, Value)> {
    let count = [3, 24, 24][random.choose(3)];
    let request = |at: usize| {
        (["x", "y", "z"][at % 3], Value::Sequence([3; 2].map(|it| Value::number(random.choose(it) as u64)).into()))
    };
    (0..count).map(request).collect()
}

/// Runs one history, in which `damage` is applied to each plan. Returns the kinds of the changes that were accepted or refused.
fn history(random: &mut Seeded, damage: fn(&mut Program)) -> Result<Vec<&'static str>, String> {
    let (kind, seed) = (random.choose(STATES.len()), random.choose(1 << 16) as u64);
    let rule = RULES[[1, 0, 0, 2, 1, 1][kind]];
    let mut branches = vec![CHOICES.map(|count| random.choose(count))];
    edit(&mut branches, true, random);
    let (mut events, mut log, mut current) = (Vec::new(), String::new(), None::<(Execution, Execution, bool)>);
    for _ in 0..5 {
        let mut edited = branches.clone();
        if current.is_some() {
            edit(&mut edited, random.choose(5) == 0, random);
        }
        let source = source(kind, &edited);
        let (mut plan, has_rule) = match random.choose(4) {
            0 => (source.clone(), false),
            1 => plan(&source, rule, random),
            _ => plan(&source, rule, &mut Seeded::new(seed)),
        };
        damage(&mut plan);
        let [mut written, mut planned] = [&source, &plan].map(Execution::of);
        written.frees = false;
        if let Some((old_written, old_planned, had_rule)) = &current {
            let is_restart = planned.can_restart_from(old_planned) && random.choose(4) > 0;
            if written.load(old_written, false).and_then(|()| planned.load(old_planned, is_restart)).is_err() {
                events.push("refusal");
                continue;
            }
            if edited != branches {
                events.push(if is_restart { "restart" } else { "migration" });
                events.extend(had_rule.then_some(rule));
            }
        }
        log = format!("{log}--- source, after {events:?}\n{source}--- plan\n{plan}");
        let requests = requests(random);
        let (expected, found) = (written.run(&requests), planned.run(&requests));
        if expected != found {
            return Err(format!("{expected:?} became {found:?}\n{log}"));
        }
        (branches, current) = (edited, Some((written, planned, has_rule)));
    }
    Ok(events)
}

#[test]
#[ignore = "slow: plans 1,000 versions"]
fn an_edit_under_any_plan_is_refused_or_has_the_results_of_the_source() {
    let counts = RefCell::new(BTreeMap::<_, usize>::new());
    for_each_seed(300, |random, _| {
        Some(
            history(random, |_| {})
                .map(|events| events.into_iter().for_each(|it| *counts.borrow_mut().entry(it).or_default() += 1)),
        )
    });
    let counts = counts.into_inner();
    println!("{counts:?}");
    assert!(2 * counts["migration"] > counts["refusal"], "{counts:?}");
    assert!(RULES.iter().chain(&["restart"]).all(|it| counts.get(it) >= Some(&3)), "{counts:?}");
}

/// Plans of 0.1.5 did not list their omitted states, which then started empty.
#[test]
#[ignore = "slow: plans versions until one fails"]
fn the_comparison_finds_a_plan_that_hides_its_omitted_states() {
    let fails = |seed, damage: fn(&mut Program)| history(&mut Seeded::new(seed), damage).is_err();
    let seed = (0..300).find(|seed| fails(*seed, |plan| plan.docs.clear())).expect("a state starts empty");
    assert!(!fails(seed, |_| {}));
    println!("found with seed {seed}");
}

/// Each refusal names an intermediate version, after which the edit must be accepted with all entries.
#[test]
fn the_advised_routes_keep_the_state() {
    let [near, far, edited_near, edited_far] = [[0, 0, 0, 1], [0, 0, 1, 1], [0, 3, 0, 1], [0, 3, 1, 1]];
    let cases: [([&[Branch]; 4], &str); 2] = [
        ([&[near, near], &[near, edited_near], &[near, near], &[near, edited_near]], "`--plan source`"),
        ([&[far], &[edited_far], &[near], &[edited_near]], "write the `unique` at `a`"),
    ];
    for (versions, advice) in cases {
        let [old, direct, between, new] = versions.map(|branches| source(2, branches));
        let plans = (0..20).map(|seed| plan(&old, RULES[0], &mut Seeded::new(seed)).0);
        let old = plans.into_iter().find(|it| !it.docs.is_empty()).expect("a plan omits a state");
        let [mut old, mut between, mut direct, mut new] = [&old, &between, &direct, &new].map(Execution::of);
        let requests = [("x", Value::pair(Value::number(1), Value::number(1)))];
        assert!(old.run(&requests).len() > 1);
        assert!(direct.load(&old, false).is_err_and(|why| why.contains(advice)));
        assert_eq!(between.load(&old, false).and_then(|()| new.load(&between, false)), Ok(()));
        assert_eq!(new.run(&requests).len(), 1, "only the port `rest` repeats the element");
    }
}

#[test]
fn an_edit_may_not_change_whether_a_used_join_frees_its_pairs() {
    for stages in [[0, 5], [5, 0]] {
        let [mut old, mut new] = stages.map(|stage| Execution::of(&source(4, &[[0, stage, 0, 1]])));
        old.run(&["x", "z"].map(|port| (port, Value::pair(Value::number(1), Value::number(1)))));
        let found = new.load(&old, false);
        assert!(found.as_ref().is_err_and(|why| why.contains("frees its completed keys")), "{found:?}");
    }
}

/// Returns a program with two joins at `site`. The first reads the elements of `x` and `y` once, and the second reads `joined`.
fn two_joins(site: &str, second: &str, joined: Option<&str>) -> Program {
    let output = |port, stream: &str| format!("clients.output(\"{port}\", {stream}.map(|x| (ClientId::new(0), x)));");
    let head = HEAD.replace(".map(|x| x.1)", ".map(|x| x.1).unordered()");
    let joins = joined.map(|joined| {
        format!("let left = one.join(keys); let right = {joined}.join(keys);")
            + &output("l", "left")
            + &output("r", "right")
    });
    read(&format!(
        "{head} let first = x.union(y).unique(); let second = {second};
        let one = first{site}; let two = second{site}; let keys = z{site}; {} {}",
        output("rest", "one.union(two).union(keys)"),
        joins.unwrap_or_default()
    ))
}

/// Two joins with equal lineages read separate states. An edit then gives both the same input, so that a plan can merge them.
#[test]
fn states_behind_different_states_are_not_merged() {
    let [equal, other, each] =
        ["x.union(y).unique()", "z.map(|x| (x.1, x.0)).unique()", "x.unique().union(y.unique())"];
    let [writes, reads] =
        [["x", "y"], ["z"; 2]].map(|it| it.map(|port| (port, Value::pair(Value::number(1), Value::number(1)))));
    let loaded = |plan: &Program, old: &Execution, is_restart| {
        let mut new = Execution::of(plan);
        new.load(old, is_restart).map(|()| new)
    };
    let mut wrong = Vec::new();
    for site in [".unordered()", ".send(b)"] {
        let rewired = two_joins(site, other, Some("one"));
        let mut plans = (0..20).map(|seed| plan(&rewired, RULES[1], &mut Seeded::new(seed)).0);
        let merged = plans.find(|it| it.to_string().matches(".join(").count() == 1).expect("a plan merges the joins");
        for (before, after, may_merge) in [(equal, equal, true), (other, equal, false), (each, each, false)] {
            let mut first = Execution::of(&two_joins(site, before, None));
            first.run(if before == after { &[] } else { &writes });
            let mut old = loaded(&two_joins(site, after, Some("two")), &first, false).expect("the joins are new");
            old.run(&writes);
            // Only the joins matter here, so the other states need not find a successor.
            old.clear_uniques();
            let mut accepted = vec![loaded(&merged, &old, false).is_ok()];
            for is_restart in [false, !may_merge] {
                let mut written = loaded(&rewired, &old, is_restart).expect("the source keeps both joins");
                accepted.push(loaded(&merged, &written, false).is_ok());
                let outputs = written.run(&reads);
                let [left, right] = ["l ", "r "].map(|port| outputs.iter().filter(|it| it.starts_with(port)).count());
                assert_eq!(left == right, may_merge, "{outputs:?}");
            }
            wrong.extend((accepted != [may_merge; 3]).then_some((site, before, accepted)));
        }
    }
    assert_eq!(wrong, []);
}
