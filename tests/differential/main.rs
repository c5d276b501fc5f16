//! Tests the analyses of closures and types against rustc: each plan is executed beside its source, in a model of the runtime.
//!
//! The model makes thousands of closures affordable, and counts retained entries. `tests/equivalence` runs the real back ends.
//!
//! A case fails if the plan has other outputs, panics where the source does not, does not compile, or retains more
//! entries. It also fails if the certificate checker refuses a plan that the optimizer has offered.
//!
//! | module | role |
//! | --- | --- |
//! | `grammar`, `grammar/` | generates the text of a case from a seed |
//! | `case` | adds the shared types, and hides what a program in Rust hides from the optimizer |
//! | `lowering` | gets that text from the `suki` crate itself, for a sample of the cases |
//! | `campaign` | plans the cases, and reports failures |
//! | `translate`, `rustc`, `harness/` | compile hundreds of cases as one crate, and run them |
//! | `summaries` | checks the claims of the analysis directly: divisions of a state, the number of results, exclusive filters |
//! | `coverage` | checks that the grammar is valid Rust, and covers the syntax of Rust |
//!
//! No case hides `clone` or `to_owned` behind a trait that the optimizer cannot see: the manual states this as an assumption.
//!
//! `SUKI_CASES=0..50000` replaces the fixed seeds. `SUKI_ONLY=NAME` keeps the cases that have a skeleton or a rare
//! production of that name. `--nocapture` shows the figures.

#[path = "../support/artifacts.rs"]
mod artifacts;
mod campaign;
mod case;
#[path = "../support/compiled.rs"]
mod compiled;
mod coverage;
mod grammar;
mod lowering;
#[path = "harness/random.rs"]
mod random;
mod rustc;
mod summaries;
mod translate;

use campaign::Report;
use case::{Case, Language, Tier};
use suki_rewrites::analyses::barrier;

/// Planning takes a quarter less time with it.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// The rules of partial aggregation.
const COMBINING: [&str; 2] = ["combine-before-send", "split-stateless-tick"];

/// Runs the cases of the first `count` seeds, and checks that at least `percent_min` of them have a plan to execute.
fn check(tier: Tier, language: Language, count: u64, percent_min: usize) -> Option<Report> {
    let seeds = case::seeds(count);
    let is_whole = seeds.end - seeds.start >= count;
    let cases = seeds.map(|seed| Case::new(tier, language, seed));
    if let Ok(name) = std::env::var("SUKI_ONLY") {
        // Small batches end at the first failure.
        let mut cases = cases.filter(|case| case.has(&name)).peekable();
        while cases.peek().is_some() {
            Report::of(cases.by_ref().take(6)).assert_no_failure();
        }
        return None;
    }
    let report = Report::of(cases);
    report.assert_no_failure();
    assert!(!is_whole || 100 * report.executed >= percent_min * report.cases, "too few plans: {}", report.summary());
    is_whole.then_some(report)
}

#[test]
fn closures_in_ir() {
    check(Tier::Closures, Language::Ir, 2_000, 10);
}

#[test]
fn closures_in_rust() {
    check(Tier::Closures, Language::Rust, 1_200, 5);
}

#[test]
fn programs_in_ir() {
    check(Tier::Programs, Language::Ir, 250, 50);
}

#[test]
fn programs_in_rust() {
    check(Tier::Programs, Language::Rust, 100, 50);
}

#[test]
fn aggregates() {
    for (language, count) in [(Language::Ir, 80), (Language::Rust, 40)] {
        let Some(report) = check(Tier::Aggregates, language, count, 30) else { continue };
        assert!(COMBINING.iter().all(|rule| report.rules.contains(*rule)), "{language:?}: {:?}", report.rules);
    }
}

#[test]
fn barriers() {
    for (language, count) in [(Language::Ir, 120), (Language::Rust, 60)] {
        let Some(report) = check(Tier::Barriers, language, count, 25) else { continue };
        assert!(report.rules.contains(barrier::NAME), "{language:?}: {:?}", report.rules);
    }
}

/// `closures_in_rust` imitates the text that the `suki` crate shows to the optimizer. This test uses the crate itself, which is
/// much slower, for some plain cases and for each production that hides an `impl`.
#[test]
fn closures_lowered_by_the_suki_crate() {
    let hides = |name: &&str| {
        ["own_deref", "own_operator", "trait_hides", "extension_trait", "foreign", "familiar"]
            .iter()
            .any(|word| name.contains(word))
    };
    let all: Vec<Case> = (0..600).map(|seed| Case::new(Tier::Closures, Language::Rust, seed)).collect();
    let mut wanted: Vec<&str> = grammar::rare_productions(Language::Rust).into_iter().filter(hides).collect();
    let mut plain = 0..8;
    // rustc cannot infer the type of a state that a step reborrows before it calls any method.
    let sample =
        all.into_iter().filter(|case| !case.statements.contains("&mut (*")).filter(|case| match case.rare[..] {
            [] => plain.next().is_some(),
            [name] => wanted.iter().position(|one| *one == name).map(|at| wanted.remove(at)).is_some(),
            _ => false,
        });
    let report = Report::of(lowering::lowered(sample.collect()).into_iter());
    report.assert_no_failure();
    assert!(report.cases >= 15 && report.executed >= 3, "too few plans: {}", report.summary());
}
