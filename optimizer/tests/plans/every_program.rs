//! Every valid program gets a plan that the checker accepts, and never one that is predicted to be slower than the program or faster
//! than its bound. The checker also accepts the program itself, which is the last resort of the optimizer.
//! A campaign checks a given number of programs, starting at a seed:
//!
//! `SUKI_PROGRAMS=10000 SUKI_SEED=1000 cargo test --test plans every_program -- --ignored --nocapture`

use crate::checker::check;
use crate::checker::optimize;
use crate::support::random::Random;
use crate::support::written::{ROWS, Step, text};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use suki_cost_model::{Flush, Profile, Target};
use suki_ir::Diagnostic;
use suki_optimizer::{Goal, certificate_as_written};
use suki_verification::{Permissions, slice};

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
        let layouts = crate::checker::layouts(&found.plan);
        let (certificate, _) =
            slice(&program, &found.plan, found.certificate.clone(), &layouts, &Permissions::default());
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
    campaign(crate::support::campaign_seeds(PROGRAMS, 5_000));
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
