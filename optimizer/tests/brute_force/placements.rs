//! For up to ten operators that may run anywhere, the search finds the optimal placement and shows that it is optimal.

use crate::support::campaign_seeds;
use crate::support::placement::Placement;
use crate::support::random::Random;
use std::ops::Range;
use suki_optimizer::Stop;
use suki_optimizer::extract::{Task, extract};
use suki_optimizer::relaxation::Relaxation;

const PROGRAMS: u64 = 500;

#[test]
fn the_best_placement_is_found() {
    search(0..PROGRAMS);
}

#[test]
#[ignore = "campaign: runs as long as SUKI_PROGRAMS specifies"]
fn a_long_campaign_of_placements() {
    search(campaign_seeds(0, 10_000));
}

fn search(seeds: Range<u64>) {
    let count = seeds.end - seeds.start;
    let (mut wrong, mut proved) = (Vec::new(), 0);
    for seed in seeds {
        let mut random = Random::of(seed);
        let (operators, roots) = (2 + random.below(9), 1 + random.below(3));
        // So that there are at most some ten thousand placements.
        let candidates = if operators > 8 { 2 } else { 2 + random.below(2) };
        let placement = Placement::random(operators, roots, candidates, 0.3, seed + 1);
        let problem = placement.problem();
        let relaxation = Relaxation::of(&problem);
        let found = extract(&relaxation, &Task::THROUGHPUT).expect("there are enough locations");
        let (hottest, best) = (1e9 / found.score.per_s, placement.least_load());
        if hottest > best * (1.0 + 1e-6) {
            wrong.push(format!("seed {seed}: {hottest} instead of {best}, {operators} operators"));
        }
        assert!(
            1e9 / found.bound <= best * (1.0 + 1e-6),
            "seed {seed}: {best} is below the bound {}",
            1e9 / found.bound
        );
        proved += u64::from(found.stop == Stop::Optimal);
    }
    assert!(wrong.is_empty(), "{} are not the best\n{}", wrong.len(), wrong.join("\n"));
    println!("{count} programs, {proved} proved");
    assert!(proved * 100 >= count * 99, "{proved} of {count} are known to be the best");
}
