//! The property test of equivalence: a generated program and its plan, both built by a real back end, behave alike in the
//! simulator. `README.md` describes the generator, the oracles and the long campaign.

#[macro_use]
#[path = "../support/cases.rs"]
mod cases;

#[path = "../support/artifacts.rs"]
mod artifacts;
mod build;
mod campaign;
#[path = "../support/compiled.rs"]
mod compiled;
mod coverage;
mod edits;
mod fragments;
mod generated;
mod generator;
mod hygiene;
#[path = "harness/laws.rs"]
mod laws;
mod names;
mod native;
mod pairs;
mod planning;
#[path = "../differential/harness/random.rs"]
mod random;
mod refinement;
mod workspace;

use campaign::{Campaign, Trial};
use std::collections::BTreeSet;
use std::path::Path;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// The number of seeds in one build.
const BATCH: u64 = 120;
/// The seeds below this are searched for features that the first batch lacks.
const SEARCHED_SEEDS: u64 = 3_000;
/// The programs of a campaign, unless `SUKI_PROGRAMS` is set.
const CAMPAIGN_PROGRAMS: u64 = 2_000;
/// A campaign runs each rule and each kind of barrier once for this many of its programs.
const PROGRAMS_PER_USE: u64 = 50;
/// It searches this many further seeds for each of its programs, to find the rare ones.
const SEEDS_PER_PROGRAM: u64 = 10;

fn read(file: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(file);
    std::fs::read_to_string(path).unwrap_or_else(|error| panic!("cannot read {file}: {error}"))
}

/// Runs a test on a stack that is large enough for the planner.
fn with_large_stack(test: impl FnOnce() + Send + 'static) {
    let thread = std::thread::Builder::new().stack_size(suki_driver::STACK_BYTES).spawn(test);
    thread.expect("a thread starts").join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
}

/// Runs the first batch, and then each later seed whose plan has a feature that has not run yet. A change of the cost model
/// therefore needs no new list of seeds.
#[test]
#[ignore = "slow: builds and simulates many programs"]
fn fixed_seeds_are_equivalent_and_execute_every_feature() {
    with_large_stack(|| {
        let mut campaign = Campaign::default();
        campaign.run((0..BATCH).map(Trial::of_seed).collect());
        let missing = campaign.cover(&coverage::required(), 1, BATCH..SEARCHED_SEEDS);
        campaign.assert_no_failure();
        assert!(missing.is_empty(), "no program executes {missing:?}: add a fragment to tests/equivalence/fragments");
        assert!(campaign.decided() >= 60 && campaign.native >= 4, "too few plans differ from their sources");
    });
}

#[test]
#[ignore = "campaign: SUKI_PROGRAMS programs from SUKI_FIRST_SEED on"]
fn long_campaign_of_equivalence() {
    with_large_stack(|| {
        let (count, mut next) = count_and_first_seed(CAMPAIGN_PROGRAMS);
        let mut campaign = Campaign::with_refinement();
        while let left @ 1.. = count.saturating_sub(campaign.decided() as u64) {
            // Some plans equal their sources, and do not count.
            let seeds = next..next + BATCH.min(left + left / 2);
            next = seeds.end;
            campaign.run(seeds.map(Trial::of_seed).collect());
        }
        let required =
            BTreeSet::from_iter(coverage::required().into_iter().filter(|it| coverage::is_transformation(it)));
        // The search for rare features comes afterwards, because it can take longer than the programs themselves.
        required.iter().for_each(|feature| println!("{:6} {feature}", campaign.features.get(feature).unwrap_or(&0)));
        let rare =
            campaign.cover(&required, (count / PROGRAMS_PER_USE) as usize, next..next + count * SEEDS_PER_PROGRAM);
        campaign.assert_no_failure();
        assert!(rare.is_empty(), "too few plans have {rare:?}: add a fragment to tests/equivalence/fragments");
    });
}

/// Plans and builds only the programs that have certain fragments or edits.
#[test]
#[ignore = "campaign: SUKI_PROGRAMS programs for each combination in SUKI_FRAGMENTS"]
fn long_campaign_of_fragments() {
    with_large_stack(|| {
        let ((count, first), mut campaign) = (count_and_first_seed(CAMPAIGN_PROGRAMS), Campaign::with_refinement());
        let wanted = std::env::var("SUKI_FRAGMENTS").expect("SUKI_FRAGMENTS names fragments and edits");
        let mut trials = wanted.split(' ').flat_map(|names| {
            let seeds = (first..first + count * SEARCHED_SEEDS).filter(move |seed| generator::uses(*seed, names));
            seeds.map(Trial::of_seed).filter(|trial| !trial.is_unchanged()).take(count as usize)
        });
        while let Some(trial) = trials.next() {
            campaign.run([trial].into_iter().chain(trials.by_ref().take(BATCH as usize - 1)).collect());
        }
        assert!(campaign.decided() > 0, "no changed plan has {wanted}");
        campaign.assert_no_failure();
    });
}

/// Compiles nothing, and so reaches many more programs on which the planner and the checker might disagree.
#[test]
#[ignore = "campaign: SUKI_PROGRAMS seeds from SUKI_FIRST_SEED on"]
fn long_campaign_of_certificates() {
    with_large_stack(|| {
        let ((count, first), mut campaign) = (count_and_first_seed(CAMPAIGN_PROGRAMS), Campaign::default());
        campaign.run((first..first + count).map(Trial::of_seed).filter(|trial| trial.failure().is_some()).collect());
        campaign.assert_no_failure();
    });
}

/// Returns `SUKI_PROGRAMS`, which is `count` by default, and `SUKI_FIRST_SEED`.
fn count_and_first_seed(count: u64) -> (u64, u64) {
    let setting = |name, default| std::env::var(name).map_or(default, |text| text.parse().expect(name));
    (setting("SUKI_PROGRAMS", count), setting("SUKI_FIRST_SEED", 0))
}
