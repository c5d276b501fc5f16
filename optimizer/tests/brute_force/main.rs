//! The search against all plans of small random programs. A campaign checks a given number of programs, starting at a seed:
//!
//! `SUKI_PROGRAMS=10000 SUKI_SEED=1000 cargo test --release --test brute_force campaign -- --ignored --nocapture`
#![allow(missing_docs)]

#[path = "../../../tests/support/checker.rs"]
mod checker;
#[path = "../support/mod.rs"]
mod support;

mod driver;
mod enumerate;
mod mutants;
mod placements;
mod proved;
mod runner;

use enumerate::{All, enumerate};
use std::ops::Range;
use suki_cost_model::Flush;
use suki_optimizer::extract::{Extracted, Task, extract};
use suki_optimizer::limits::GAIN_MIN;
use suki_optimizer::relaxation::Relaxation;
use suki_optimizer::score::Score;
use suki_optimizer::{Constraints, Objective, Stop};
use suki_rewrites::limits::NODES_MAX;
use suki_rewrites::rules;
use support::campaign_seeds;
use support::generate::program;
use support::random::Random;
use support::search::Search;

/// Plans of one program that are looked at; programs with more are left out.
const PLANS_MAX: usize = 20_000;
const PROGRAMS: u64 = 60;

/// A random program on a random target.
fn random(seed: u64) -> Search {
    let mut random = Random::of(seed);
    let text = program(&mut random, 3);
    let target = random.pick(&["emulated-cluster", "emulated-cluster", "loopback"]);
    let machines_max = 2 + random.below(8) as u32;
    let mut search = Search::of(&text, target, machines_max, &[]);
    search.flush = *random.pick(&[Flush::Each, Flush::Turn]);
    search
}

/// What the search finds when it takes the bound of a plan's latency for the latency.
fn find(relaxation: &Relaxation, constraints: Constraints) -> Option<Extracted> {
    let latency_ns = |plan: &_, _: &_| relaxation.latency_least_ns(plan);
    extract(relaxation, &Task { constraints, latency_ns: &latency_ns, ..Task::THROUGHPUT })
}

/// The figure that counts, and whether `found` is as good as `best`, but for what helpers must gain to be worth it.
fn is_as_good(found: &Score, best: &Score, plain: Option<&Score>, constraints: &Constraints) -> bool {
    let figure = |score: &Score| match constraints.objective {
        Objective::Throughput => 1.0 / score.per_s,
        Objective::Latency => score.latency_ns,
        Objective::Machines | Objective::Price => score.machines as f64,
    };
    let enough = if constraints.objective == Objective::Machines { 1.0 } else { GAIN_MIN };
    let plain = plain.filter(|plain| plain.keeps(constraints) && figure(plain) < figure(best) * enough);
    figure(found) <= figure(plain.unwrap_or(best)) * (1.0 + 1e-5)
}

/// What is asked of a program whose best plan for throughput does `per_s` with `latency_ns`.
fn all_constraints(per_s: f64, latency_ns: f64) -> [Constraints; 5] {
    let all = Constraints::THROUGHPUT;
    [
        all,
        Constraints { latency_ns_max: latency_ns * 0.9, ..all },
        Constraints { objective: Objective::Latency, ..all },
        Constraints { objective: Objective::Latency, period_ns_max: 1e9 / per_s * 1.3, ..all },
        Constraints { objective: Objective::Machines, period_ns_max: 1e9 / per_s * 1.5, ..all },
    ]
}

/// On small programs nothing is better than what is found, and the search knows it.
#[test]
#[ignore = "slow: enumerates the plans of many programs"]
fn the_search_finds_the_best_plan() {
    search(0..PROGRAMS);
}

#[test]
#[ignore = "campaign: runs as long as SUKI_PROGRAMS specifies"]
fn a_long_campaign_of_programs() {
    search(campaign_seeds(0, 10_000));
}

fn search(seeds: Range<u64>) {
    let count = seeds.end - seeds.start;
    let (mut wrong, mut looked_at, mut proved, mut plans) = (Vec::new(), 0, 0, 0);
    for seed in seeds {
        let search = random(seed);
        search.with(|relaxation, _| {
            // Counting is quick; the search for a program that is left out takes longer than all others together.
            if enumerate(relaxation, &[], PLANS_MAX).is_none() {
                return;
            }
            let Some(first) = find(relaxation, Constraints::THROUGHPUT) else { return };
            let all_constraints = all_constraints(first.score.per_s, relaxation.latency_least_ns(&first.plan));
            let Some(all) = enumerate(relaxation, &all_constraints, PLANS_MAX) else { return };
            plans += all.plans;
            for (position, constraints) in all_constraints.iter().enumerate() {
                let found = find(relaxation, *constraints).expect("there is a plan");
                let Some((_, best)) = &all.best[position] else { panic!("seed {seed}: a plan that nobody has") };
                let plain = all.best_plain[position].as_ref().map(|(_, plain)| plain);
                looked_at += 1;
                proved += usize::from(matches!(found.stop, Stop::Optimal | Stop::GainTooSmall));
                if found.score.keeps(constraints) != best.keeps(constraints) {
                    wrong.push(format!(
                        "seed {seed}: {constraints:?} can be kept to: {}\n{}",
                        best.keeps(constraints),
                        search.program
                    ));
                }
                if best.keeps(constraints) && !is_as_good(&found.score, best, plain, constraints) {
                    wrong.push(format!(
                        "seed {seed}, {constraints:?}, {} machines, {} plans: {:?}\ninstead of {best:?}\n{}",
                        search.machines_max, all.plans, found.score, search.program
                    ));
                }
                if best.keeps(constraints) {
                    let (figure, is_bound): (f64, fn(f64, f64) -> bool) = match constraints.objective {
                        Objective::Throughput => (best.per_s, |best, bound| best <= bound * (1.0 + 1e-6)),
                        Objective::Latency => (best.latency_ns, |best, bound| best >= bound * (1.0 - 1e-6)),
                        Objective::Machines | Objective::Price => (best.machines as f64, |best, bound| best >= bound),
                    };
                    assert!(
                        is_bound(figure, found.bound),
                        "seed {seed}, {constraints:?}: some plan has {figure}, which is better than the bound {}\n{}",
                        found.bound,
                        search.program
                    );
                }
            }
        });
    }
    println!("{looked_at} searches, {proved} proved, {plans} plans");
    assert!(looked_at as u64 >= count, "{looked_at} searches: programs are too large");
    assert!(wrong.is_empty(), "{} of {looked_at} are not optimal\n{}", wrong.len(), wrong.join("\n"));
    assert!(proved * 100 >= looked_at * 90, "{proved} of {looked_at} are known to be optimal");
}

#[test]
fn scores_are_what_the_cost_model_says() {
    scored(0..PROGRAMS / 2);
}

#[test]
#[ignore = "slow: enumerates the plans of many programs"]
fn scores_of_more_programs_are_what_the_cost_model_says() {
    scored(PROGRAMS / 2..PROGRAMS);
}

/// Logs, syncs, the gateway and key distributions, on random programs and on the replicated store with and without fusion.
#[test]
fn scores_of_deployed_programs_are_what_the_cost_model_says() {
    let deployed = |mut search: Search, has_gateway: bool| {
        search.target = search.target.encrypted().durable();
        if has_gateway {
            (search.target, search.machines_max) = (search.target.with_gateway(), search.machines_max + 3);
            // As in planning, the space has no partitions by client behind a gateway.
            let mut encoded =
                suki_rewrites::encode(&search.program, &suki_ir::infer(&search.program).0, Default::default());
            encoded.has_gateway = true;
            search.saturated = suki_optimizer::saturate::saturate(rules(), encoded, NODES_MAX);
        }
        search
    };
    scored_by(0..8, |seed| deployed(random(seed), seed % 2 == 0));
    let all: &[&[&str]] = &[&["proposers", "acceptors", "replicas"]];
    for (fused, machines_max, has_gateway) in [(&[][..], 30, false), (&[][..], 17, true), (all, 3, false)] {
        let mut search =
            deployed(Search::of(&support::example("paxos"), "emulated-cluster", machines_max, fused), has_gateway);
        search.flush = Flush::Turn;
        search.with(|relaxation, roles| {
            let found = find(relaxation, Constraints::THROUGHPUT).expect("there is a plan");
            assert_eq!(search.difference(relaxation, roles, &found.plan), None);
        });
    }
}

fn scored(seeds: Range<u64>) {
    scored_by(seeds, random);
}

fn scored_by(seeds: Range<u64>, search_of: impl Fn(u64) -> Search) {
    for seed in seeds {
        let search = search_of(seed);
        search.with(|relaxation, roles| {
            let found = extract(relaxation, &Task { exact_work_max: 0, ..Task::THROUGHPUT }).map(|found| found.plan);
            let all: Option<All> = enumerate(relaxation, &[Constraints::THROUGHPUT], PLANS_MAX);
            for plan in found.iter().chain(all.iter().flat_map(|all| &all.sample)) {
                if let Some(difference) = search.difference(relaxation, roles, plan) {
                    panic!("seed {seed}: {difference}");
                }
            }
        });
    }
}
