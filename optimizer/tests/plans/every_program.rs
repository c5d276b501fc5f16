//! Every valid program gets a plan that the checker accepts, and never one that is predicted to be slower than the program or faster
//! than its bound. The checker also accepts the program itself, which is the last resort of the optimizer.
//! A campaign checks a given number of programs, starting at a seed:
//!
//! `SUKI_PROGRAMS=10000 SUKI_SEED=1000 cargo test --test plans every_program -- --ignored --nocapture`

use crate::support::random::Random;
use crate::support::written::{ROWS, Step, text};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use suki_cost_model::{Flush, Profile, Target};
use suki_ir::Diagnostic;
use suki_optimizer::{Goal, certificate_as_written, optimize};
use suki_verification::{Permissions, check, slice};

/// Programs of the short campaign.
const PROGRAMS: u64 = 200;
/// What counts as the same throughput.
const SAME: f64 = 1e-6;

/// A random program.
struct Drawn {
    steps: Vec<Step>,
    is_routed: bool,
    is_retried: bool,
    is_colocated: bool,
    flush: Flush,
}

impl Drawn {
    fn of(seed: u64) -> Drawn {
        let mut random = Random::of(seed);
        let mut steps: Vec<Step> = (0..1 + random.below(4)).map(|_| Step::any(&mut random)).collect();
        steps[0].row = seed as usize % ROWS.len();
        Drawn {
            steps,
            is_routed: random.below(3) > 0,
            is_retried: random.below(8) == 0,
            flush: *random.pick(&[Flush::Each, Flush::Turn]),
            is_colocated: random.below(4) == 0,
        }
    }

    fn text(&self) -> String {
        let colocation = if self.is_colocated { "colocate(a, b);\n" } else { "" };
        text(&self.steps, self.is_routed, self.is_retried) + colocation
    }

    /// What is wrong with its plan; none where the program itself is not valid.
    fn flaw(&self, target: &Target) -> Option<Result<(), String>> {
        let (program, diagnostics) = suki_ir::parse(&self.text());
        let errors = diagnostics.into_iter().chain(suki_ir::check(&program));
        if errors.filter(Diagnostic::is_error).count() > 0 {
            return None;
        }
        if let Err(refusals) = check(&program, &program, &certificate_as_written(&program, &suki_ir::infer(&program).0))
        {
            return Some(Err(format!("refused as written: {}", refusals[0])));
        }
        let goal = Goal { flush: self.flush, ..Goal::default() };
        let found = match optimize(&program, &Profile::default(), target, &goal) {
            Ok(found) => found,
            Err(failure) => return Some(Err(failure.to_string())),
        };
        let certificate = slice(&program, &found.plan, found.certificate.clone(), &Permissions::default());
        if let Err(refusals) = check(&program, &found.plan, &certificate) {
            let said: Vec<String> = refusals.iter().map(ToString::to_string).collect();
            return Some(Err(format!("refused: {}\n{}", said.join("\n"), found.plan)));
        }
        let (before, after) = (found.before.throughput_per_s, found.after.throughput_per_s);
        let bound = found.extraction.bound_throughput_per_s;
        if after > bound {
            return Some(Err(format!("above its bound: {after} and {bound}\n{}", found.plan)));
        }
        let is_slower = after < before * (1.0 - SAME);
        Some(if is_slower { Err(format!("slower: {before} to {after}\n{}", found.plan)) } else { Ok(()) })
    }

    /// The same program without a step, where its plan is still wrong.
    fn smaller(&self, target: &Target) -> Option<Drawn> {
        let without = |index: usize| {
            let mut steps = self.steps.clone();
            steps.remove(index);
            Drawn { steps, ..*self }
        };
        (0..self.steps.len()).map(without).find(|drawn| matches!(drawn.flaw(target), Some(Err(_))))
    }
}

/// Looks at the programs of these seeds; which rows were in valid ones.
#[track_caller]
fn campaign(seeds: Range<u64>) -> BTreeSet<usize> {
    let target = Target::shipped("emulated-cluster").expect("it is shipped");
    let (mut rows, mut valid, count) = (BTreeSet::new(), 0, seeds.end - seeds.start);
    let mut flaws: BTreeMap<String, String> = BTreeMap::new();
    for seed in seeds {
        let mut drawn = Drawn::of(seed);
        let Some(found) = drawn.flaw(&target) else { continue };
        valid += 1;
        rows.extend(drawn.steps.iter().map(|step| step.row));
        let Err(mut flaw) = found else { continue };
        while let Some(smaller) = drawn.smaller(&target) {
            drawn = smaller;
            flaw = drawn.flaw(&target).and_then(Result::err).unwrap_or(flaw);
        }
        let kind: String = flaw.lines().next().unwrap_or_default().chars().filter(|c| !c.is_ascii_digit()).collect();
        let shown = format!("seed {seed}: {flaw}\n{}", drawn.text());
        let known = flaws.entry(kind).or_insert_with(|| shown.clone());
        if shown.len() < known.len() {
            *known = shown;
        }
    }
    let all: Vec<String> = flaws.into_values().collect();
    assert!(all.is_empty(), "{} kinds:\n{}", all.len(), all.join("\n========\n"));
    assert!(valid * 2 > count, "{valid} of {count} programs are valid");
    rows
}

#[test]
#[ignore = "slow: plans many or large programs"]
fn every_program_has_a_plan() {
    let rows = campaign(0..PROGRAMS);
    let missing: Vec<&str> = (0..ROWS.len()).filter(|row| !rows.contains(row)).map(|row| ROWS[row]).collect();
    assert!(missing.is_empty(), "in no valid program:\n{}", missing.join("\n"));
}

#[test]
#[ignore = "campaign: runs as long as SUKI_PROGRAMS specifies"]
fn a_long_campaign_finds_a_plan_for_every_program() {
    let number = |name: &str| std::env::var(name).ok().and_then(|number| number.parse().ok());
    let first = number("SUKI_SEED").unwrap_or(PROGRAMS);
    campaign(first..first + number("SUKI_PROGRAMS").unwrap_or(5_000));
}

/// Each row by itself is a valid program, and a plan of itself.
#[test]
fn rows_are_valid() {
    for (row, text) in ROWS.iter().enumerate() {
        let program = crate::support::written::single(row);
        let (program, diagnostics) = suki_ir::parse(&program);
        let errors: Vec<Diagnostic> =
            diagnostics.into_iter().chain(suki_ir::check(&program)).filter(Diagnostic::is_error).collect();
        assert!(errors.is_empty(), "{text}\n{errors:#?}");
        let certificate = certificate_as_written(&program, &suki_ir::infer(&program).0);
        assert_eq!(check(&program, &program, &certificate).err(), None, "{text}");
    }
}

/// Programs that once had no plan, with the least that their plans gain.
const PLANNED: &[(&str, &str, f64)] = &[
    (
        "a key is had by a function",
        "struct Add { seq: u64, counter: u64 }
        fn counter(add: &Add) -> u64 { add.counter }
        process server; external clients;
        #[routed] let asked = clients.input::<Add>(\"asked\").send(server);
        #[selectivity(1.0)]
        let totals = asked.key_by(|(_, add)| counter(add)).arrival_order()
            .scan(|| 0u64, |total, (client, add), out| { *total += 1; out.push((client, (add.seq, *total))); }).values();
        clients.output(\"totals\", totals);",
        9.0,
    ),
    (
        "a key is had by a method, after a statement",
        "struct Add { seq: u64, counter: u64 }
        impl Add { fn key(&self) -> u64 { self.counter } }
        process server; external clients;
        #[routed] let asked = clients.input::<Add>(\"asked\").send(server);
        #[selectivity(1.0)]
        let totals = asked.key_by(|(_, add)| { assert!(add.seq > 0); add.key() }).arrival_order()
            .scan(|| 0u64, |total, (client, add), out| { *total += 1; out.push((client, (add.seq, *total))); }).values();
        clients.output(\"totals\", totals);",
        9.0,
    ),
    (
        "a key is computed",
        "process server; external clients;
        #[routed] let asked = clients.input::<(u64, u64)>(\"asked\").send(server);
        #[selectivity(1.0)]
        let totals = asked.key_by(|(_, (counter, _))| *counter % 1024).arrival_order()
            .scan(|| 0u64, |total, (client, (_, seq)), out| { *total += 1; out.push((client, (seq, *total))); }).values();
        clients.output(\"totals\", totals);",
        9.0,
    ),
    (
        "a key that nobody can read stays where it is",
        "process server; external clients;
        #[routed] let asked = clients.input::<(u64, u64)>(\"asked\").send(server);
        #[selectivity(1.0)]
        let totals = asked.key_by(|(_, (counter, _))| counter.leading_zeros()).arrival_order()
            .scan(|| 0u64, |total, (client, (_, seq)), out| { *total += 1; out.push((client, (seq, *total))); }).values();
        clients.output(\"totals\", totals);",
        1.0,
    ),
    (
        "one value is deferred twice",
        "process server; external clients; tick t at server;
        let asked = clients.input::<u64>(\"asked\").send(server).batch(t);
        let sum = asked.count().cross_singleton(sum.defer_tick(|| 0)).map(|(n, old)| n + old);
        clients.output(\"sums\", asked.cross_singleton(sum.defer_tick(|| 0)).map(|((client, id), old)| (client, id + old))
            .all_ticks());",
        1.0,
    ),
    (
        "a lattice goes round",
        "cluster nodes[5]; external clients;
        let requests = clients.input::<(MemberId<nodes>, u64)>(\"broadcast\").demux(nodes);
        let said = requests.map(|(_, message)| SetUnion::from_one(message)).merge();
        let seen: SetUnion<u64> = said.union(heard.map(#[monotone] |(_, seen)| seen)).merge();
        let heard: (MemberId<nodes>, SetUnion<u64>) = seen.broadcast(nodes);
        clients.output(\"seen\", seen.map(#[monotone] |seen| (ClientId::new(0), seen)));
        workload { observe(\"seen\", lattice); }",
        1.0,
    ),
    (
        "there are more members than machines usually",
        "cluster m[30]; external clients;
        let asked = clients.input::<(MemberId<m>, u64)>(\"in\").demux(m);
        clients.output(\"out\", asked);",
        1.0,
    ),
    (
        "a stream is sent twice",
        "process front; process back; external clients;
        let asked = clients.input::<u64>(\"in\").send(front).map(|(client, n)| (client, n.to_string().parse().unwrap_or(0)));
        let first: (ClientId, u64) = asked.send(back);
        clients.output(\"first\", first);
        clients.output(\"second\", asked.send(back));",
        1.0,
    ),
    (
        "a hop may lose elements",
        "process a; process b; external clients;
        let requests = clients.input::<u64>(\"in\").send(a);
        #[lossy] let told = requests.map(|(client, id)| (id, client)).send(b);
        clients.output(\"out\", told.unique().map(|(id, client)| (client, id)));",
        1.0,
    ),
];

#[test]
fn programs_that_had_no_plan() {
    let target = Target::shipped("emulated-cluster").expect("it is shipped");
    for (name, text, least) in PLANNED {
        let (program, _) = crate::support::read(text);
        for flush in [Flush::Each, Flush::Turn] {
            let found = optimize(&program, &Profile::default(), &target, &Goal { flush, ..Goal::default() })
                .unwrap_or_else(|failure| panic!("{name}: {failure}"));
            let certificate = slice(&program, &found.plan, found.certificate.clone(), &Permissions::default());
            check(&program, &found.plan, &certificate).unwrap_or_else(|refusals| panic!("{name}: {refusals:#?}"));
            let gain = found.after.throughput_per_s / found.before.throughput_per_s;
            println!("{name} {flush}: {gain:.2}x");
            assert!(gain >= least * (1.0 - SAME), "{name} {flush}: {gain}x\n{}", found.plan);
        }
    }
}
