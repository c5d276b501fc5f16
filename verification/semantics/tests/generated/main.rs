//! Generates programs and plans: every plan that the checker accepts must refine its source.

mod pipelines;
mod place;
mod program;
mod rows;
mod scopes;

use place::Plans;
use program::text;
use proptest::prelude::*;
use proptest::test_runner::{Config, RngAlgorithm, TestCaseError, TestRng, TestRunner};
use rows::{ROWS, TOTALS, native_closures};
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::Program;
use suki_meaning::{Bounds, Budget, EvalContext, Recorded, Value, Verdict, refines};

/// Plans drawn for each program.
const PLANS: usize = 6;
/// The members that may crash, in some of the programs.
const CRASHES: [(&str, u32); 3] = [("a", 0), ("b", 0), ("m", 1)];
const CRASH: f64 = 0.3;
/// The choices of a placement; beyond them the first alternative is taken.
const CHOICES_MAX: usize = 160;

fn read(text: &str) -> Result<Program, TestCaseError> {
    let (program, mut diagnostics) = suki_ir::parse(text);
    diagnostics.extend(suki_ir::check(&program));
    match diagnostics.iter().find(|diagnostic| diagnostic.is_error()) {
        Some(error) => Err(TestCaseError::fail(format!("{:?} {}\n{text}", error.code, error.message))),
        None => Ok(program),
    }
}

#[derive(Debug, Default)]
struct Counted {
    programs: usize,
    plans: usize,
    /// Plans of programs with crashes.
    crashes: usize,
    proven: usize,
    sampled: usize,
    undecided: usize,
    rules: BTreeMap<String, usize>,
}

/// The inputs and faults of a program.
#[derive(Clone, Debug)]
struct Outside {
    /// The elements of the input, each with a text if it `is_wide`.
    sent: Vec<(u64, u64)>,
    is_wide: bool,
    /// Position in `CRASHES`.
    crash: Option<usize>,
    /// The seed of the random schedules.
    seed: u64,
}

impl Outside {
    fn bounds(&self) -> Bounds {
        let element = |(i, (k, v)): (usize, &(u64, u64))| {
            // Some pairs of equal numbers have equal texts.
            let text = self.is_wide.then(|| Value::Text("a".repeat(i * *k as usize)));
            let element = [Value::number(*k), Value::number(*v)].into_iter().chain(text).collect();
            (String::from("in"), Value::Sequence(element))
        };
        let inputs = vec![self.sent.iter().enumerate().map(element).collect()];
        let crashes = self.crash.iter().map(|who| (CRASHES[*who].0.to_string(), CRASHES[*who].1)).collect();
        Bounds { inputs, beats_max: 1, randoms: vec![0, 2], crashes, crashes_max: 1, ..Bounds::default() }
    }
}

/// Draws plans of a program and checks each of them.
fn hold(text: &str, outside: &Outside, places: &[Vec<u16>], counted: &RefCell<Counted>) -> Result<(), TestCaseError> {
    let source = read(text)?;
    let mut counted = counted.borrow_mut();
    counted.programs += 1;
    let (streams, _) = suki_ir::infer(&source);
    if suki_rewrites::unsupported(&source, &streams).is_some() {
        return Ok(());
    }
    check(&source, &Plans::of(&source), outside, places, &mut counted)
}

/// Checks that the plan for each of `places` refines `source`.
fn check(
    source: &Program,
    plans: &Plans<'_>,
    outside: &Outside,
    places: &[Vec<u16>],
    counted: &mut Counted,
) -> Result<(), TestCaseError> {
    let bounds = outside.bounds();
    let budget =
        Budget { pairs_max: 1_500, source_states_max: 4_000, schedules: 4, steps_max: 300, seed: outside.seed };
    let mut native_closures = native_closures();
    let mut context = EvalContext::new(&mut native_closures);
    for placement in places {
        let Some(plan) = plans.draw(&mut Recorded::new(placement.clone())) else { continue };
        counted.plans += 1;
        counted.crashes += usize::from(outside.crash.is_some());
        for rule in plan.rules {
            *counted.rules.entry(rule).or_default() += 1;
        }
        let verdict = refines(source, &plan.program, &bounds, &budget, &mut context)
            .map_err(|error| TestCaseError::fail(format!("{error}\n{}", plan.program)))?;
        match verdict {
            Verdict::Proven { .. } => counted.proven += 1,
            Verdict::Sampled { undecided, .. } => {
                counted.sampled += 1;
                counted.undecided += usize::from(undecided > 0);
            }
            Verdict::Violated(violation) => {
                let program = &plan.program;
                return Err(TestCaseError::fail(format!("{violation}\n--- source\n{source}\n--- plan\n{program}")));
            }
        }
    }
    Ok(())
}

fn campaign(cases: u32, seed: [u8; 32]) -> Counted {
    let config = Config { cases, failure_persistence: None, max_shrink_iters: 400, ..Config::default() };
    let mut runner = TestRunner::new_with_rng(config, TestRng::from_seed(RngAlgorithm::ChaCha, &seed));
    let step = (0..ROWS.len(), 0u8..3, 0u8..4, any::<bool>());
    let sent = prop::collection::vec((0u64..3, 0u64..3), 1..3);
    let crash = prop::option::weighted(CRASH, 0..CRASHES.len());
    let outside = (sent, any::<bool>(), crash, any::<u64>());
    let outside = outside.prop_map(|(sent, is_wide, crash, seed)| Outside { sent, is_wide, crash, seed });
    let strategy = (
        prop::collection::vec(step, 1..6),
        outside,
        any::<bool>(),
        prop::collection::vec(prop::collection::vec(any::<u16>(), 0..CHOICES_MAX), PLANS),
    );
    let counted = RefCell::new(Counted::default());
    let result = runner.run(&strategy, |(steps, outside, colocated, places)| {
        hold(&text(&steps, outside.is_wide, colocated), &outside, &places, &counted)
    });
    if let Err(error) = result {
        panic!("{error}");
    }
    counted.into_inner()
}

/// Operators that occur only in plans, those that belong to other rows, and those that reach outside.
const OTHERS: [&str; 14] = [
    "ordered_by",
    "interleave",
    "ask",
    "members",
    "ready",
    "exchange",
    "gather",
    "replicate",
    "recover_part",
    "in_order",
    "round_robin",
    "until",
    "through",
    "recent",
];

#[test]
fn every_operator_is_generated() {
    let mut made = BTreeSet::from(OTHERS);
    made.extend(suki_ir::barrier::Step::ALL.map(|step| suki_ir::Op::Barrier(step).name()));
    // Some rows need an order.
    let orders = ROWS.iter().position(|row| row.text.ends_with("X.arrival_order();")).expect("there is one");
    for row in 0..ROWS.len() {
        let program =
            read(&text(&[(orders, 0, 0, false), (row, 0, 0, false)], false, false)).expect("it is well typed");
        made.extend(program.operators.iter().map(|operator| operator.op.name()));
    }
    made.extend(read(&scopes::with_all_steps()).expect("it is well typed").operators.iter().map(|it| it.op.name()));
    let missing: Vec<&str> = suki_ir::text::operator_names().filter(|name| !made.contains(name)).collect();
    assert!(missing.is_empty(), "{missing:?}");
}

/// Programs for rules that depend on all readers of a stream, whose conditions random statements hardly ever meet.
const SHAPES: [(&str, bool); 11] = [
    ("clients.output(\"out\", pairs.arrival_order().TOTALS.ordered_by(|x| x.0).map(|x| (0, x)));", false),
    (
        "let sums = pairs.arrival_order().TOTALS;
        clients.output(\"out\", sums.send(b).map(|x| (ClientId::new(0), x))); workload { observe(\"out\", bag); }",
        false,
    ),
    (
        "let sums = pairs.arrival_order().TOTALS;
        clients.output(\"out\", sums.send(b).unordered().map(|x| (ClientId::new(0), x)));",
        false,
    ),
    (
        "let sums = pairs.arrival_order().scan(|| 0, |sum, x, out| { *sum = (*sum * 3 + x.1) % 7; out.push((x.0, *sum)); });
        clients.output(\"out\", sums.send(b).unordered().map(|x| (0, x)));",
        false,
    ),
    (
        "let sets: SetUnion<(u64, u64)> = pairs.map(|x| SetUnion::from_one(x));
        clients.output(\"out\", sets.merge().map(#[monotone] |x| (ClientId::new(0), x))); workload { observe(\"out\", lattice); }",
        false,
    ),
    (
        "let sets: SetUnion<(u64, u64)> = pairs.map(|x| SetUnion::from_one(x)); let all = sets.merge().send(b).merge();
        clients.output(\"out\", all.map(#[monotone] |x| (ClientId::new(0), x))); workload { observe(\"out\", lattice); }",
        false,
    ),
    (
        "let sets: SetUnion<(u64, u64)> = pairs.map(|x| SetUnion::from_one(x)); let all = sets.merge().send(b).merge();
        tick t at b; clients.output(\"out\", all.snapshot(t).map(|x| (x.len() as u64, 0)).all_ticks().map(|x| (0, x)));",
        false,
    ),
    ("tick t at a; clients.output(\"out\", pairs.batch(t).persist().max().all_ticks().map(|x| (0, x)));", true),
    (
        "tick t at a; #[rate(0.001)] let sets = pairs.filter(|x| x.1 < 2);
        let seen = pairs.filter(|x| x.1 > 0).unordered().batch(t).cross_singleton(sets.batch(t).persist().count());
        clients.output(\"out\", seen.map(|x| (x.0.0, *x.1)).all_ticks().unordered().map(|x| (0, x)));",
        false, ),
("clients.output(\"out\", pairs.map(#[cost_ns(9)] |x| (x.1, x.0)).filter(|x| x.0 < 2).map(|x| (0, x)));", false),
("clients.output(\"out\", pairs.join(pairs).join(pairs.map(|x| (x.1, x.0))).map(|x| (0, x)));", false),
];

/// Checks random plans of [`SHAPES`], without and with a crash.
fn check_shapes(counted: &mut Counted) -> Result<(), TestCaseError> {
    let mut random = TestRng::from_seed(RngAlgorithm::ChaCha, &[7; 32]);
    for (shape, has_combiners) in SHAPES {
        let input = "let pairs = clients.input::<(u64, u64)>(\"in\").send(a).map(|x| x.1).unordered();";
        let shape = shape.replace("TOTALS", &format!("scan({}, {})", TOTALS[0], TOTALS[1]));
        let source = read(&format!("process a; process b; external clients; {input} {shape}"))?;
        let plans = if has_combiners { Plans::with_combiners(&source) } else { Plans::of(&source) };
        for crash in [None, Some(0)] {
            let outside = Outside { sent: vec![(1, 2), (2, 1)], is_wide: false, crash, seed: 7 };
            let mut placement = || (0..CHOICES_MAX).map(|_| random.next_u32() as u16).collect();
            check(&source, &plans, &outside, &[(); 4 * PLANS].map(|()| placement()), counted)?;
        }
    }
    Ok(())
}

#[test]
fn accepted_plans_refine_their_sources() {
    let mut counted = campaign(200, [7; 32]);
    check_shapes(&mut counted).unwrap_or_else(|error| panic!("{error}"));
    // The module `scopes` covers the rule for epochs. Locks are code of the runtime, so `tests/equivalence` runs their plans.
    let names = suki_rewrites::rules().iter().map(|rule| rule.name).filter(|name| {
        ![suki_rewrites::analyses::epochs::NAME, suki_rewrites::analyses::epochs::FILE_NAME, "lock-keys"].contains(name)
    });
    let missing: Vec<&str> = names.filter(|name| !counted.rules.contains_key(*name)).collect();
    assert!(missing.is_empty(), "rules in no plan: {missing:?}\n{counted:#?}");
    assert!(counted.proven * 2 > counted.plans, "{counted:#?}");
}

/// `SUKI_PROGRAMS=5000 SUKI_SEED=1 cargo test --release -p suki-meaning --test generated -- --ignored --nocapture`
#[test]
#[ignore = "campaign: runs as long as SUKI_PROGRAMS specifies"]
fn a_long_campaign_finds_that_accepted_plans_refine_their_sources() {
    let number = |name: &str| std::env::var(name).ok().and_then(|value| value.parse::<u32>().ok());
    let programs = number("SUKI_PROGRAMS").unwrap_or(5_000);
    let seed = number("SUKI_SEED").unwrap_or(1).to_le_bytes().repeat(8);
    let counted = campaign(programs, seed.try_into().expect("eight times four bytes"));
    assert!(counted.plans > programs as usize, "{counted:#?}");
    println!("{counted:#?}");
}
