//! The oracle of refinement: `suki-opt verify` checks in the reference interpreter that a plan does only what its source can do, even if
//! processes crash. It needs no laws, but a build of its own for each program.

use crate::build::Build;
use crate::campaign::Trial;
use std::path::Path;
use std::process::Command;

/// One of this many seeds is verified.
const EVERY: u64 = 16;
/// The inputs, each with the ID and the value of request number `n`.
const REQUESTS: [(&str, &str); 2] =
    [("requests", "id: 2 * n, value: 0"), ("writes", "id: 2 * n + 1, value: 1 << (n % 64)")];
/// The request of a program whose one input gets reads and writes.
const MIXED: &str = "id: n, value: (n % 2) << (n % 64)";

/// Verifies the plan of a trial, if its seed is selected and the interpreter can run it.
pub fn check(trial: &Trial) -> Result<(), String> {
    let case = &trial.case;
    if !case.seed.is_multiple_of(EVERY) || ["epoch", "members", "unsaved"].iter().any(|it| case.has(it)) {
        return Ok(());
    }
    let inputs: &[_] = if case.has("two-inputs") { &REQUESTS } else { &[("requests", MIXED)] };
    let drives = inputs.iter().map(|(port, fields)| {
        format!("drive({port:?}, |n, rng| Row {{ client: ClientId::new(0), key: rng.below(3), {fields} }});")
    });
    let (workload, build) = (format!("workload {{ {}", String::from_iter(drives)), Build::new());
    for (file, (_, text)) in ["source.ir", "plan.ir"].iter().zip(&trial.planned().versions) {
        build.write(file, &if text.contains("drive(") { text.clone() } else { text.replace("workload {", &workload) });
    }
    let mut verify = Command::new(crate::artifacts::executable("suki-opt"));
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
    // With the cache and the settings of the other tests, the runtime is compiled only once.
    verify.env("SUKI_CACHE", Path::new(env!("CARGO_TARGET_TMPDIR")).join("cache"));
    verify.env("CARGO_PROFILE_DEV_DEBUG", "0").env("CARGO_INCREMENTAL", "0");
    let ended = verify.output().expect("suki-opt starts");
    let printed = String::from_utf8_lossy(&ended.stderr) + String::from_utf8_lossy(&ended.stdout);
    if ended.status.success() { Ok(()) } else { Err(format!("not verified: {printed}")) }
}
