//! Warnings about defaults that give a worse plan, and about flags that only affect planning.

use crate::support::runs::cached;
use crate::support::{fresh, run, suki_opt};

/// Generates code for an example, and returns the warnings.
#[track_caller]
fn emit(test: &str, example: &str, flags: &[&str]) -> String {
    let to = format!("rust={}", fresh(&format!("caveats-{test}")).display());
    run(cached(&[&format!("examples/{example}.ir"), "--emit", &to]).args(flags)).succeeds().stderr
}

#[test]
fn a_worse_default_plan_is_reported_with_both_gains_and_the_missing_flags() {
    for (flags, advice) in [(&[][..], "add `--flush turn --routed`"), (&["--flush", "turn"], "add `--routed`")] {
        let warning = emit("worse", "echo", flags);
        assert!(
            warning.contains("gain of 1.0") && warning.contains("x instead of 20.00x with `--flush turn`"),
            "{warning}"
        );
        assert!(warning.contains(advice), "{warning}");
    }
}

#[test]
fn plans_are_compared_by_the_objective() {
    let warning = emit("objective", "echo", &["--routed", "--objective", "machines", "--min-throughput", "30000"]);
    assert!(warning.contains("machines instead of 1") && warning.contains("add `--flush turn`"), "{warning}");
}

#[test]
fn explicit_flags_and_equally_good_plans_get_no_warning() {
    for flags in [&["--flush=turn", "--routed"][..], &["--flush=each", "--fixed-addresses"], &["--max-machines=1"]] {
        assert_eq!(emit("quiet", "echo", flags), "", "{flags:?}");
    }
}

/// The program does not exist, so each command ends after its warnings.
#[test]
fn planning_flags_without_their_feature_name_the_flag_to_use() {
    let data = fresh("caveats-data").display().to_string();
    let cases: [(&[&str], &[&str]); 6] = [
        (&["run", "--http", "0", "--durable", "--tls"], &["add `--data DIR`", "not encrypted"]),
        (&["run", "--gateway"], &["add `--http PORT`"]),
        (&["run", "--http", "0", "--gateway", "--durable", "--data", &data], &[]),
        (&["deploy", "--dry-run", "--gateway"], &["add `--http`"]),
        (&["deploy", "--dry-run", "--tls", "--without-tls"], &["remove `--without-tls`"]),
        (&["deploy", "--dry-run", "--http", "--gateway", "--durable", "--tls"], &[]),
    ];
    for (args, warnings) in cases {
        let said = suki_opt(&[args, &["nowhere.ir"]].concat()).stderr;
        assert!(said.contains("could not read nowhere.ir"), "{args:?}: {said}");
        assert_eq!(said.matches("warning:").count(), warnings.len(), "{args:?}: {said}");
        assert!(warnings.iter().all(|warning| said.contains(warning)), "{args:?}: {said}");
    }
}
