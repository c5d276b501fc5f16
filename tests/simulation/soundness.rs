//! Valid programs whose best plan would behave differently if one condition were missing.
//!
//! Each is simulated as written and as planned. `soundness/certified` holds the wrong plans and the certificates that an earlier
//! checker accepted for them: they show that the checker refuses such a plan by itself, whatever the optimizer offers.

use crate::support::{root, run, suki_opt};
use crate::{BUILDS, simulate};
use std::path::{Path, PathBuf};
use std::sync::PoisonError;

fn files(folder: &Path, extension: &str) -> Vec<PathBuf> {
    let entries =
        std::fs::read_dir(folder).expect("the folder exists").map(|entry| entry.expect("it is readable").path());
    let mut files: Vec<PathBuf> = entries.filter(|path| path.extension().is_some_and(|own| own == extension)).collect();
    files.sort();
    assert!(files.len() > 20, "{files:?}");
    files
}

#[test]
#[ignore = "slow: builds and simulates many programs"]
fn plans_pass_where_their_programs_pass() {
    let programs = files(&root().join("tests/simulation/soundness"), "ir");
    let _turn = BUILDS.lock().unwrap_or_else(PoisonError::into_inner);
    // These have a single member, whose acknowledged writes cannot survive the loss of its disk.
    let (lazy, others): (Vec<_>, Vec<_>) = programs
        .into_iter()
        .partition(|path| path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("synced_")));
    let restarts = ["--max-machines", "6", "--seeds", "1000", "--faults", "restart,delay,pause"];
    for (programs, flags) in [(others, &["--max-machines", "4", "--seeds", "100"][..]), (lazy, &restarts)] {
        let simulated = run(&mut simulate(&programs, flags));
        assert_eq!(simulated.code, 0, "{simulated:?}");
        assert!(!simulated.stderr.contains("could not prove"), "{}", simulated.stderr);
    }
}

#[test]
fn certificates_of_wrong_plans_are_refused() {
    let folder = root().join("tests/simulation/soundness");
    let accepted = files(&folder.join("certified"), "json").into_iter().filter_map(|certificate| {
        let plan = certificate.with_extension("ir");
        let source = folder.join(plan.file_name().expect("it is a file"));
        let [certificate, source, plan] = [certificate, source, plan].map(|path| path.display().to_string());
        let verdict = suki_opt(&["verify", &certificate, "--source", &source, "--plan", &plan]);
        let is_refused = verdict.code == 1 && verdict.stderr.contains("is not valid for this plan");
        (!is_refused).then(|| format!("{certificate}: {verdict:?}"))
    });
    assert_eq!(accepted.collect::<Vec<_>>(), [""; 0]);
}

#[test]
fn explain_names_the_expression_outside_the_subset() {
    for (program, expected) in [
        (
            "counter_helper",
            "`scan` in `ids`: `next` may change a value that all keys share\n    help: partitions can change only values",
        ),
        ("cfg_let", "`#[cfg]` may change which code is compiled"),
        ("const_generic", "`fn window` is generic"),
        ("mut_self", "`self` may change after it is bound"),
        ("key_div", "`sample.time / sample.width` may panic"),
        ("typed_mask", "has an ambiguous type\n    help: give the literal a suffix"),
    ] {
        let explained =
            suki_opt(&["explain", &format!("tests/simulation/soundness/{program}.ir"), "--max-machines", "4"]);
        assert!(explained.stdout.contains(expected), "{program}: {explained:?}");
    }
}
