//! Compares plans with their source across edits, by their outputs.
//!
//! A history is a sequence of versions, each of which handles some requests. The oracle runs each version as written, and carries the
//! states over itself, because the generator knows which one each edit continues. The same history then runs with a random plan for each
//! version, and with the migrations of the runtime.

use super::HEAD;
use super::execution::Execution;
use crate::pipelines::for_each_seed;
use crate::place::Plans;
use crate::program::read;
use std::cell::RefCell;
use std::collections::BTreeMap;
use suki_ir::durability::has_state;
use suki_ir::{Op, OperatorId, Program};
use suki_meaning::{Choices, Seeded, Value};

const INPUTS: [&str; 7] = ["x", "x", "x", "y", "x.union(y)", "once", "once"];
const STAGES: [&str; 6] =
    ["", "", "", ".filter(|x| x.1 > 0)", ".map(|x| (x.1, x.0))", ".map(|x| x.0).unique().map(|k| (k, k))"];
/// The ways to the location of the states. Plans may replace the closures of the last one.
const SITES: [&str; 4] =
    ["", ".send(b)", ".broadcast(m)", ".map(#[cost_ns(9)] |x| (x.1, x.0)).filter(|x| x.0 < 2).send(b)"];
/// The kinds of state. Each has two forms, and a form has the operators up to the state and those behind it.
const STATES: [[[&str; 2]; 2]; 4] = [
    [[".unique()", ""], [".unique()", ".filter(|x| x.0 > 0)"]],
    [[".join(z SITE)", ".filter(|x| x.1.0 > 1)"], [".join(z SITE)", ".filter(|x| x.1.1 > 1)"]],
    [[".join(keys SITE)", ""], [".join(z SITE)", ""]],
    [
        [".key_by(|x| x.0).arrival_order().scan(|| 0u64, |n, _, out| { *n += 1; out.push(*n); })", ".values()"],
        [".key_by(|x| x.0).arrival_order().scan(|| 0u64, |n, _, out| { *n += 2; out.push(*n); })", ".values()"],
    ],
];
const RULES: [&str; 3] = ["unique-early", "unique-elimination", "filter-before-join"];

/// One state with its own output: the positions of its input, its stage, its form and its name.
type Branch = [usize; 4];
const CHOICES: Branch = [INPUTS.len(), STAGES.len(), 2, 3];

/// A version of a program: the positions of its kind of state and of its site, and its branches with their identities.
#[derive(Clone, PartialEq)]
struct Version {
    kind: usize,
    site: usize,
    branches: Vec<(usize, Branch)>,
}

impl Version {
    fn source(&self) -> Program {
        let branch = |&(at, [input, stage, form, name]): &(usize, Branch)| {
            let [state, behind] = STATES[self.kind][form];
            let state = format!("{}{} SITE{state}", INPUTS[input], STAGES[stage]).replace(" SITE", SITES[self.site]);
            let (named, state) = match name {
                0 => (String::new(), state),
                _ => (format!("let s{at}v{name} = {state};"), format!("s{at}v{name}")),
            };
            format!("{named} clients.output(\"o{at}\", {state}{behind}.map(|x| (ClientId::new(0), x)));")
        };
        let head = HEAD.replace(".map(|x| x.1)", ".map(|x| x.1).unordered()");
        read(&format!(
            r#"{head} let once = z.unique(); let firsts = z.map(|x| x.0).unique(); let keys = firsts.map(|k| (k, k));
            clients.output("rest", once.union(keys).union(x).union(y).map(|x| (ClientId::new(0), x))); {}"#,
            String::from_iter(self.branches.iter().map(branch))
        ))
    }

    /// Makes up to two changes to one branch, which may be an added copy of another, or removes a branch. `fresh` is an unused identity.
    fn edited(&self, fresh: usize, random: &mut Seeded) -> Self {
        let (mut branches, mut at) = (self.branches.clone(), random.choose(self.branches.len()));
        match random.choose(if branches.len() == 1 { 1 } else { 8 }) {
            0 => {
                branches.push((fresh, branches[at].1));
                at = branches.len() - 1;
            }
            1 => return Self { branches: [&branches[..at], &branches[at + 1..]].concat(), ..*self },
            2 => branches.reverse(),
            _ => {}
        }
        for _ in 0..random.choose(3) {
            let part = random.choose(CHOICES.len());
            branches[at].1[part] = random.choose(CHOICES[part]);
        }
        Self { branches, ..*self }
    }
}

/// Identifies each state of a source by the `let` of a shared state, or else by its output and its distance from that.
fn identities(source: &Program) -> BTreeMap<String, OperatorId> {
    let (streams, mut all) = (suki_ir::infer(source).0, BTreeMap::new());
    let shared =
        |id: &OperatorId| source.operator(*id).name.clone().filter(|name| ["once", "firsts"].contains(&name.as_str()));
    for id in source.operator_ids() {
        all.extend(shared(&id).map(|name| (name, id)));
        let Op::Output { port, .. } = &source.operator(id).op else { continue };
        let path = std::iter::successors(Some(id), |id| source.operator(*id).inputs.first().copied());
        let own = path.filter(|id| has_state(&source.operator(*id).op, &streams[id.index()]) && shared(id).is_none());
        all.extend(own.enumerate().map(|(distance, id)| (format!("{port} {distance}"), id)));
    }
    all
}

/// Draws a plan with one of the `RULES` that change states, if one applies.
fn inexact_plan(source: &Program, random: &mut Seeded) -> Option<Program> {
    let plans = Plans::of(source);
    let targets = Some(plans.choices_of(RULES[random.choose(RULES.len())])).filter(|it| !it.is_empty());
    let plan = targets.and_then(|it| plans.draw_with(&it, random)).filter(|it| it.is_accepted);
    let plan = plan.or_else(|| plans.draw(random))?;
    // Extraction never repeats a state, and the command line refuses a migration to a plan with `combine-early`.
    let is_state =
        |id: &OperatorId| matches!(plan.program.operator(*id).op, Op::Unique | Op::Join { .. } | Op::Scan { .. });
    let states = Vec::from_iter(plan.program.operator_ids().filter(is_state).map(|id| plan.classes[id.index()]));
    let is_repeated = (0..states.len()).any(|at| states[..at].contains(&states[at]));
    (!is_repeated && !plan.rules.contains("combine-early")).then_some(plan.program)
}

fn exact_plan(source: &Program, random: &mut Seeded) -> Option<Program> {
    let plans = Plans::exact(source);
    (0..4).find_map(|_| plans.draw_stored(random)).map(|it| it.program)
}

fn requests(random: &mut Seeded) -> Vec<(&'static str, Value)> {
    let count = [3, 24, 24][random.choose(3)];
    let request = |at: usize| {
        (["x", "y", "z"][at % 3], Value::Sequence([3; 2].map(|it| Value::number(random.choose(it) as u64)).into()))
    };
    (0..count).map(request).collect()
}

type Planner = fn(&Program, &mut Seeded) -> Option<Program>;

/// Runs one history with the plans of `planner`, and returns its events.
///
/// If these plans are `exact`, they must be refused only where the unplanned program is, and the flags must resolve each refusal.
fn history(random: &mut Seeded, planner: Planner, is_exact: bool) -> Result<Vec<&'static str>, String> {
    let [kind, site, seed] = [STATES.len(), SITES.len(), 1 << 16].map(|count| random.choose(count));
    let mut version = Version { kind, site, branches: vec![(0, CHOICES.map(|count| random.choose(count)))] };
    let (mut events, mut log, mut current) = (Vec::new(), String::new(), None::<(Execution, Execution)>);
    for step in 1..5 {
        let edited =
            if current.is_some() && random.choose(4) == 0 { version.clone() } else { version.edited(step, random) };
        let source = edited.source();
        let plan = match random.choose(5) {
            0 => None,
            1 => planner(&source, &mut Seeded::new(seed as u64)),
            _ => planner(&source, random),
        };
        let plan = plan.unwrap_or_else(|| source.clone());
        let next = format!("{log}--- source, after {events:?}\n{source}--- plan\n{plan}");
        let [mut written, mut planned] = [&source, &plan].map(Execution::of);
        written.frees = false;
        if let Some((old_written, old_planned)) = &current {
            let (mut renamed, mut dropped, new) = (Vec::new(), Vec::new(), identities(&source));
            for (identity, id) in identities(&version.source()) {
                let Some(successor) = new.get(&identity) else {
                    dropped.push(old_written.name(id));
                    continue;
                };
                written.copy_state(old_written, id, *successor);
                // One flag moves the state, and the other confirms its keys.
                renamed
                    .extend([old_written.name(id), written.name(*successor)].map(|it| (it, written.name(*successor))));
            }
            let is_restart = planned.can_restart_from(old_planned) && dropped.is_empty() && random.choose(2) == 0;
            if let Err(why) = planned.load(old_planned, is_restart, &[], &dropped) {
                // No flag can promise that a freed key stays away.
                if !is_exact || why.contains("unique, but") || why.contains("frees its") {
                    events.push("refusal");
                    continue;
                }
                if Execution::of(&source).load(old_written, false, &[], &dropped).is_ok() || edited == version {
                    return Err(format!("only the plan is refused: {why}\n{next}"));
                }
                let frees = |program: &Program| suki_ir::check::operators_that_free(program).contains(&true);
                if frees(&source) || frees(&version.source()) {
                    continue;
                }
                planned = Execution::of(&plan);
                planned.load(old_planned, false, &renamed, &dropped).map_err(|why| format!("{why}\n{next}"))?;
                events.push("flags");
            }
            events.push(if edited == version {
                "change of plan"
            } else if is_restart {
                "restart"
            } else {
                "edit"
            });
            events.extend(old_planned.has_partitioned_state().then_some("partitions"));
            events.extend(SITES[site].contains("broadcast").then_some("cluster"));
            events.extend((plan.metadata != Default::default()).then_some("records"));
        }
        log = next;
        let requests = requests(random);
        let (expected, found) = (written.run(&requests), planned.run(&requests));
        if expected != found {
            return Err(format!("{expected:?} became {found:?}\n{log}"));
        }
        (version, current) = (edited, Some((written, planned)));
    }
    Ok(events)
}

/// Runs `seeds` histories, and checks that each of the `expected` events has occurred several times.
fn check_histories(seeds: u64, planner: Planner, is_exact: bool, expected: &[&str]) {
    let counts = RefCell::new(BTreeMap::<_, usize>::new());
    let count = |events: Vec<_>| events.into_iter().for_each(|it| *counts.borrow_mut().entry(it).or_default() += 1);
    for_each_seed(seeds, |random, _| Some(history(random, planner, is_exact).map(count)));
    let counts = counts.into_inner();
    println!("{counts:?}");
    assert!(expected.iter().all(|it| counts.get(it) >= Some(&3)), "{counts:?}");
}

#[test]
#[ignore = "slow: plans 1,600 versions"]
fn an_edit_under_a_durable_plan_has_the_results_of_the_source() {
    check_histories(
        500,
        exact_plan,
        true,
        &["change of plan", "edit", "restart", "flags", "partitions", "cluster", "records"],
    );
}

#[test]
#[ignore = "slow: plans 1,000 versions"]
fn an_edit_under_any_other_plan_is_refused_or_has_the_results_of_the_source() {
    check_histories(300, inexact_plan, false, &["change of plan", "edit", "refusal", "records"]);
}

/// Plans of 0.1.5 did not list their omitted states, which then started empty.
#[test]
#[ignore = "slow: plans versions until one fails"]
fn the_comparison_finds_a_plan_that_hides_its_omitted_states() {
    let hiding: Planner =
        |source, random| inexact_plan(source, random).map(|plan| Program { metadata: Default::default(), ..plan });
    let fails = |seed, planner| history(&mut Seeded::new(seed), planner, false).is_err();
    let seed = (0..300).find(|seed| fails(*seed, hiding)).expect("a state starts empty");
    assert!(!fails(seed, inexact_plan));
}

fn one() -> Value {
    Value::pair(Value::number(1), Value::number(1))
}

/// Returns a program with one `unique`, which it sends to `b` before or after that.
fn relay(stages: &str) -> Program {
    read(&format!("{HEAD} clients.output(\"o\", x.unordered(){stages}.map(|x| (ClientId::new(0), x)));"))
}

#[test]
fn a_moved_unique_continues_once_the_program_has_it_at_the_sender() {
    let [far, near] = [".send(b).unique()", ".unique().send(b)"].map(relay);
    let moved = (0..40)
        .find_map(|seed| inexact_plan(&far, &mut Seeded::new(seed)).filter(|it| it.metadata != Default::default()));
    let [mut old, mut far, mut near] = [&moved.expect("a plan moves it"), &far, &near].map(Execution::of);
    assert_eq!(old.run(&[("x", one())]).len(), 1);
    assert!(far.load(&old, false, &[], &[]).is_err_and(|why| why.contains("before the `send`")));
    assert_eq!(near.load(&old, false, &[], &[]), Ok(()));
    assert_eq!(near.run(&[("x", one())]), [""; 0]);
}

#[test]
fn an_edit_may_not_change_whether_a_used_join_frees_its_pairs() {
    for stages in [[0, 5], [5, 0]] {
        let version = |stage| Version { kind: 2, site: 0, branches: vec![(0, [0, stage, 0, 1])] };
        let [mut old, mut new] = stages.map(|stage| Execution::of(&version(stage).source()));
        old.run(&[("x", one()), ("z", one())]);
        let found = new.load(&old, false, &[], &[]);
        assert!(found.as_ref().is_err_and(|why| why.contains("frees its completed keys")), "{found:?}");
    }
}
