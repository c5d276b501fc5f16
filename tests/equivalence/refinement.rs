//! The oracle of refinement: `suki-opt verify` checks in the reference interpreter that a plan does only what its source can do, even if
//! processes crash. It needs no laws, but a build of its own for each program.

use crate::artifacts::{cache, executable, with_quick_builds};
use crate::build::Build;
use crate::campaign::Trial;
use std::process::Command;
use suki_ir::check::with_losses_accepted;

/// One of this many seeds is verified.
const EVERY: u64 = 16;
/// The inputs, each with the ID and the value of request number `n`.
const REQUESTS: [(&str, &str); 2] =
    [("requests", "id: 2 * n, value: 0"), ("writes", "id: 2 * n + 1, value: 1 << (n % 64)")];
/// The request of a program whose one input gets reads and writes.
const MIXED: &str = "id: n, value: (n % 2) << (n % 64)";

/// Returns whether the seed of a trial is selected, and the interpreter can run its plan.
pub fn applies(Trial { case, planned, .. }: &Trial) -> bool {
    let is_interpreted = !["epoch", "members", "unsaved"].iter().any(|it| case.has(it));
    case.seed.is_multiple_of(EVERY) && is_interpreted && planned.is_some()
}

/// Verifies the plan of a trial to which the oracle [`applies`].
pub fn check(trial: &Trial) -> Result<(), String> {
    let case = &trial.case;
    let inputs: &[_] = if case.has("two-inputs") { &REQUESTS } else { &[("requests", MIXED)] };
    let drives = inputs.iter().map(|(port, fields)| {
        format!("drive({port:?}, |n, rng| Row {{ client: ClientId::new(0), key: rng.below(3), {fields} }});")
    });
    let (workload, build) = (format!("workload {{ {}", String::from_iter(drives)), Build::new());
    for (file, (_, text)) in ["source.ir", "plan.ir"].iter().zip(&trial.planned().versions) {
        let driven = if text.contains("drive(") { text.clone() } else { text.replace("workload {", &workload) };
        // The generator adds `#[lossy]` channels on purpose, and their losses are part of the refinement.
        build.write(file, &with_losses_accepted(&suki_ir::parse(&driven).0).to_string());
    }
    let mut verify = Command::new(executable("suki-opt"));
    verify.current_dir(build.path()).args([
        "verify",
        "source.ir",
        "--plan",
        "plan.ir",
        "--build",
        "dev",
        "--seeds",
        "0",
    ]);
    let ended = with_quick_builds(&mut verify).env("SUKI_CACHE", cache()).output().expect("suki-opt starts");
    let printed = String::from_utf8_lossy(&ended.stderr) + String::from_utf8_lossy(&ended.stdout);
    if ended.status.success() { Ok(()) } else { Err(format!("not verified: {printed}")) }
}

/// The first programs to which the oracle applies. Each needs a build, so the test of the other oracles leaves them to these tests.
mod fixed_seeds {
    use super::{EVERY, Trial, applies};

    cases!(check: program_0 program_1 program_2 program_3 program_4 program_5 program_6 program_7);

    fn check(name: &str) {
        let number = NAMES.iter().position(|it| *it == name).expect("it is listed");
        crate::with_large_stack(move || {
            let trials = (0..crate::SEARCHED_SEEDS).step_by(EVERY as usize).map(Trial::of_seed);
            let trial = trials.filter(applies).nth(number).expect("enough plans differ from their sources");
            super::check(&trial).unwrap_or_else(|why| panic!("seed {}: {why}\n{}", trial.case.seed, trial.case.text()));
        });
    }
}
