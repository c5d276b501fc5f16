//! Numbers of partitions, with few keys and with fused or aligned helpers.
//!
//! Each program is planned for a range of budgets. The plans are then priced again with other numbers of partitions, by the cost
//! model alone. No such variant may exceed the bound of a budget that it fits, or beat that budget's plan by more than the manual allows.

use crate::checker::optimize;
use crate::support::random::Random;
use crate::support::{EXAMPLES, example, generate, read};
use suki_cost_model::{Estimate, Flush, Profile, Target, estimate};
use suki_ir::check::Vocabulary;
use suki_ir::{AffinityKind, Fact, LocationId, LocationKind, Op, Program, barrier};
use suki_optimizer::{Failure, Goal, Outcome};

/// Returns a pipeline of keyed scans with 32 keys. Each stage names its location and the cost of its step.
pub fn pipeline(declarations: &str, stages: &[(&str, u64)]) -> String {
    let mut text = format!("external clients; {declarations}\nlet s0 = clients.input::<u64>(\"requests\");\n");
    for (stage, (at, cost_ns)) in stages.iter().enumerate() {
        text += &format!(
            "#[keys(32)] let at{stage} = s{stage}.send({at});
             let s{} = at{stage}.key_by(|(_, n)| *n % 32).arrival_order()
                 .scan(|| 0u64, #[cost_ns({cost_ns})] |sum, (client, n), out| {{ *sum += n; out.push((client, *sum)); }})
                 .values();\n",
            stage + 1
        );
    }
    text + &format!("clients.output(\"out\", s{}); workload {{ observe(\"out\", bag); }}", stages.len())
}

const COLOCATED: &str = "process front; process back; colocate(front, back);";

fn target(program: &Program) -> Target {
    let target = crate::support::target("emulated-cluster");
    if program.names_durable() { target.durable() } else { target }
}

fn plan(program: &Program, budget: u32) -> Result<Outcome, Failure> {
    let goal = Goal { flush: Flush::Turn, machines_max: Some(budget), ..Goal::default() };
    optimize(program, &Profile::default(), &target(program), &goal)
}

fn price(plan: &Program) -> Estimate {
    estimate(plan, &suki_ir::infer(plan).0, &Vocabulary::of(plan), &Profile::default(), &target(plan), Flush::Turn)
}

/// Restates the rate of the signals at a helper for `count` partitions. Each partition receives those of all.
fn scale_signals(plan: &mut Program, at: LocationId, count: u32) {
    let (factor, roles) = (f64::from(count) / f64::from(plan.parts(at)), barrier::roles(plan));
    let signals = plan
        .operators
        .iter_mut()
        .zip(roles)
        .filter(|(it, role)| *role == barrier::Role::Signal && it.op == Op::Replicate { to: at });
    for fact in signals.flat_map(|(it, _)| &mut it.facts) {
        if let Fact::Rate(rate) = fact {
            *rate *= factor;
        }
    }
}

/// Returns `plan` with `count` partitions for the helpers of one `process`.
fn with_parts(plan: &Program, process: &[LocationId], count: u32) -> Program {
    let mut plan = plan.clone();
    for at in process {
        scale_signals(&mut plan, *at, count);
        let of = plan.root_of(*at);
        plan.locations[at.index()].kind = LocationKind::Helper { of, parts: count };
    }
    plan
}

/// Returns `plan` with each combination of `counts` for its partitioned helpers. Fused helpers keep equal counts.
fn resized(plan: &Program, counts: &[u32]) -> Vec<Program> {
    let processes = suki_ir::dataflow::processes(plan).into_iter().filter(|process| plan.parts(process[0]) > 1);
    processes.fold(vec![plan.clone()], |plans, process| {
        plans.iter().flat_map(|plan| counts.iter().map(|count| with_parts(plan, &process, *count))).collect()
    })
}

/// Checks that throughput never falls over `budgets`, and that neither a plan nor its variants with `counts` partitions exceed a bound.
fn check_bounds(name: &str, program: &Program, budgets: impl IntoIterator<Item = u32>, counts: &[u32]) {
    let (mut bounds, mut priced, mut last) = (Vec::new(), Vec::new(), 0.0);
    for budget in budgets {
        let Outcome { plan, after, extraction, .. } = match plan(program, budget) {
            Err(Failure::Budget { .. }) if last == 0.0 => continue,
            planned => planned.expect("a plan"),
        };
        assert!(after.throughput_per_s >= last, "{name} with {budget}: {} after {last}", after.throughput_per_s);
        if after.throughput_per_s > last {
            priced.extend(resized(&plan, counts).into_iter().map(|plan| (price(&plan), plan)));
        }
        last = after.throughput_per_s;
        priced.push((after, plan));
        bounds.push((budget, extraction.bound));
    }
    assert!(last > 0.0, "{name} has no plan");
    for (budget, bound) in bounds {
        for (found, plan) in priced.iter().filter(|(found, _)| found.machines <= budget.into()) {
            let per_s = found.throughput_per_s;
            assert!(per_s <= bound * (1.0 + 1e-4), "{name} with {budget}: {per_s}/s exceeds {bound}/s\n{plan}");
        }
    }
}

/// The counts at which the hottest partition of 32 keys gets one key fewer.
const STEPS: [u32; 9] = [2, 3, 4, 5, 6, 7, 8, 11, 16];

#[test]
#[ignore = "slow: plans many or large programs"]
fn fused_pipelines_stay_below_their_bounds() {
    let durable = COLOCATED.replace("process back", "#[durable] process back");
    for (name, text) in [
        ("light", pipeline(COLOCATED, &[("front", 0), ("back", 0)])),
        ("round trip", pipeline(COLOCATED, &[("front", 100_000), ("back", 100_000), ("front", 100_000)])),
        ("durable", pipeline(&durable, &[("front", 0), ("back", 0)])),
    ] {
        check_bounds(name, &read(&text).0, [2, 3, 5, 8, 11, 15, 16, 17, 24, 32, 33], &[&STEPS[..], &[32]].concat());
    }
}

/// Equal counts save calls, so the faster location may be better off with more partitions than it needs.
#[test]
fn aligned_helpers_get_equal_counts_if_that_is_faster() {
    let text = pipeline("process front; process back;", &[("front", 0), ("back", 2)]).replace("32", "1000000");
    let Outcome { after, plan, .. } = plan(&read(&text).0, 22).expect("a plan");
    assert_eq!(after.roles.iter().map(|role| role.parts).collect::<Vec<_>>(), [11, 11], "{plan}");
}

#[test]
#[ignore = "slow: plans many or large programs"]
fn aligned_pipelines_stay_below_their_bounds() {
    for cost_ns in [0, 10, 30, 2_000] {
        let text = pipeline("process front; process back;", &[("front", 0), ("back", cost_ns)]);
        check_bounds(&format!("{cost_ns} ns"), &read(&text).0, [4, 8, 12, 14, 16, 19, 22, 27, 32], &STEPS);
    }
}

#[test]
fn a_fused_barrier_gets_one_partition_for_each_key() {
    let program = read(include_str!("../bounds/fused_barrier.ir")).0;
    let Outcome { plan, after, .. } = plan(&program, 33).expect("a plan");
    assert!(plan.location_ids().any(|at| plan.parts(at) == 32) && after.throughput_per_s > 14e6, "{after:?}\n{plan}");
    check_bounds("barrier", &program, [4, 9, 17, 32, 33], &STEPS);
}

#[test]
fn a_process_with_a_durable_location_logs_all_of_its_input() {
    let fastest = |front: &str, back: &str| {
        let declarations = format!("{front} process front; {back} process back; colocate(front, back);");
        let program = read(&pipeline(&declarations, &[("front", 0), ("back", 0)])).0;
        [1, 8].map(|budget| {
            let Outcome { after, extraction, .. } = plan(&program, budget).expect("a plan");
            assert_eq!((after.roles.len(), extraction.gap < 1e-3), (1, true), "{after:?} {extraction:?}");
            (after.throughput_per_s, after.latency_ns_p50)
        })
    };
    assert_eq!(fastest("", "#[durable]"), fastest("#[durable]", "#[durable]"));
}

#[test]
fn alignment_is_listed_as_an_assumption() {
    let is_listed = |text: &str| {
        let assumptions = plan(&read(text).0, 8).expect("a plan").assumptions;
        assumptions
            .iter()
            .any(|assumption| assumption.sentence.starts_with("send `at1`: its ends declare equal #[keys]"))
    };
    let text = pipeline(COLOCATED, &[("front", 0), ("back", 0)]);
    assert!(is_listed(&text) && !is_listed(&text.replace("#[keys(32)]", "")));
}

#[test]
#[ignore = "slow: plans every example with all of its locations colocated"]
fn colocated_examples_stay_below_their_bounds() {
    let colocated = include_str!("../../../tests/simulation/programs/colocated.ir");
    let examples = EXAMPLES.into_iter().chain(["documents"]).map(|name| (name, example(name)));
    let mut fusable = 0;
    for (name, text) in examples.chain([("colocated", colocated.into())]) {
        let mut program = read(&text).0;
        let is_inside = |at: &LocationId| program.location(*at).kind != LocationKind::External;
        let locations: Vec<LocationId> = program.location_ids().filter(is_inside).collect();
        if locations.len() > 1 {
            let (kind, span) = (AffinityKind::Colocate, suki_ir::Span::NONE);
            program.affinities.push(suki_ir::Affinity { kind, locations, span });
            check_bounds(name, &program, [3, 9, 16, 33], &[2, 3, 5, 8]);
            fusable += 1;
        }
    }
    assert!(fusable >= 6, "{fusable} examples have several locations");
}

/// Returns a chain of filters, each at its own location. Neighbors may share a process.
fn colocated_filters(stages: usize) -> String {
    let mut text = String::from("process p0; external clients; let s0 = clients.input::<u64>(\"in\").send(p0);");
    for (last, stage) in (0..).zip(1..=stages) {
        text += &format!(
            "process p{stage}; #[selectivity(0.5)] let s{stage} = s{last}.send(p{stage}).filter(|(_, n)| *n != {stage});"
        );
        text.extend((last > 0).then(|| format!("colocate(p{last}, p{stage});")));
    }
    text + &format!("clients.output(\"out\", s{stages});")
}

#[test]
fn colocated_filters_stay_below_their_bounds() {
    check_bounds("filters", &read(&colocated_filters(3)).0, [5, 8, 12], &[2, 3, 6]);
}

#[test]
fn a_helper_has_no_more_partitions_than_the_language_allows() {
    let plan = plan(&read(&example("echo")).0, 20_000).expect("a plan").plan;
    assert!(plan.location_ids().any(|at| plan.parts(at) > 9_000));
    assert_eq!(read(&plan.to_string()).0, plan);
}

/// Removes one partition after another from `plan`, each time where that costs least, and returns the plans on the way.
fn reductions(plan: Program) -> impl Iterator<Item = (Estimate, Program)> {
    std::iter::successors(Some((price(&plan), plan)), |(_, plan)| {
        let processes = suki_ir::dataflow::processes(plan).into_iter().filter(|process| plan.parts(process[0]) > 2);
        let smaller = processes.map(|process| with_parts(plan, &process, plan.parts(process[0]) - 1));
        smaller
            .map(|plan| (price(&plan), plan))
            .max_by(|one, other| one.0.throughput_per_s.total_cmp(&other.0.throughput_per_s))
    })
}

/// Lists the budgets whose plan loses more against the reduced plan of a larger budget than `book/src/choosing.md` allows.
fn beaten_budgets(name: &str, text: &str) -> Vec<String> {
    let program = read(text).0;
    let plans = Vec::from_iter([6, 9, 12, 16, 20, 40].into_iter().filter_map(|budget| plan(&program, budget).ok()));
    let reduced = Vec::from_iter(
        plans.iter().flat_map(|it| reductions(it.plan.clone()).map(|(found, _)| (it.machines_max, found))),
    );
    let beaten = plans.iter().filter_map(|Outcome { plan, after, machines_max, extraction, .. }| {
        let gain_max: f64 = match crate::support::plan::helpers(plan).is_empty() {
            true if plan.operators.iter().any(|it| matches!(it.op, Op::Demux { .. })) => 1.5,
            true => 1.25,
            false => 1.0 / 0.93,
        };
        let fitting = reduced.iter().filter(|(_, found)| found.machines <= u64::from(*machines_max));
        let (budget, best) =
            fitting.max_by(|one, other| one.1.throughput_per_s.total_cmp(&other.1.throughput_per_s))?;
        let (gain, bound) = (best.throughput_per_s / after.throughput_per_s, extraction.bound / after.throughput_per_s);
        (gain > gain_max.min(bound) * (1.0 + 1e-3)).then(|| {
            format!("{name} with {machines_max}: the plan for {budget} gains {gain:.3}x, and the bound is {bound:.3}x")
        })
    });
    beaten.collect()
}

fn check_generated_budgets(seeds: std::ops::Range<u64>) {
    let beaten = seeds.flat_map(|seed| {
        let text = generate::program(&mut Random::of(seed), 4) + if seed % 3 == 0 { "colocate(a, b);" } else { "" };
        let beaten = beaten_budgets(&format!("seed {seed}"), &text);
        (!beaten.is_empty()).then(|| format!("{}\n{text}\n", beaten.join("\n")))
    });
    let beaten = String::from_iter(beaten);
    assert!(beaten.is_empty(), "{beaten}");
}

#[test]
fn reduced_plans_of_larger_budgets_gain_little() {
    check_generated_budgets(0..2);
    assert_eq!(beaten_budgets("filters", &colocated_filters(2)), [""; 0]);
}

#[test]
#[ignore = "slow: plans many or large programs"]
fn reduced_plans_of_larger_budgets_gain_little_for_many_programs() {
    check_generated_budgets(2..80);
}

#[test]
#[ignore = "slow: plans many or large programs"]
fn reduced_plans_of_larger_budgets_gain_little_for_the_examples() {
    let names = EXAMPLES.into_iter().chain(["documents", "multipaxos"]);
    let beaten = Vec::from_iter(names.flat_map(|name| beaten_budgets(name, &example(name))));
    assert!(beaten.is_empty(), "{beaten:#?}");
}
