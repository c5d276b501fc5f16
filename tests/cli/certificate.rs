//! `suki-opt verify` of certificates that were kept, and what rules say of themselves.

use crate::support::{empty_folder, suki_opt};

/// Plans an example into files of its own; their paths: certificate, plan.
fn planned(name: &str, example: &str) -> (String, String) {
    let folder = empty_folder(&format!("certificate-{name}"));
    let path = |kind: &str| folder.join(format!("{name}.{kind}")).display().to_string();
    let (certificate, plan) = (path("json"), path("ir"));
    suki_opt(&[example, "--emit", &format!("certificate={certificate},ir={plan}")]).succeeds_quietly();
    (certificate, plan)
}

#[test]
fn certificates_hold_for_their_source_and_plan() {
    for example in ["voting", "paxos"] {
        let source = format!("examples/{example}.ir");
        let (certificate, plan) = planned(example, &source);
        let bytes = std::fs::metadata(&certificate).expect("it is written").len();
        assert!(bytes < 100_000, "{example}: {bytes} bytes");
        let run = suki_opt(&["verify", &certificate, "--source", &source, "--plan", &plan]).succeeds_quietly();
        assert!(run.stdout.starts_with(&format!("{plan}: the certificate is valid: ")), "{}", run.stdout);
        let arguments = ["verify", &certificate, "--source", &source, "--plan", &plan, "--message-format", "json"];
        let verdict: serde_json::Value = serde_json::from_str(&suki_opt(&arguments).stdout).expect("JSON");
        assert_eq!(verdict["reason"], "verdict");
        assert!(verdict["placements"].as_u64() > Some(5), "{verdict}");
    }
}

#[test]
fn other_sources_and_plans_are_refused() {
    let (certificate, plan) = planned("other", "examples/voting.ir");
    suki_opt(&["verify", &certificate, "--source", "examples/kvs.ir", "--plan", &plan])
        .refuses(1, &["is not valid for this plan and source"]);
    let text = std::fs::read_to_string(&plan).expect("it is written");
    let changed =
        text.replace("|vote| vote.id, 3", "|vote| vote.id, 2").replace("|vote| vote.id, N", "|vote| vote.id, 2");
    assert_ne!(text, changed);
    let wrong = plan.replace("other.ir", "wrong.ir");
    std::fs::write(&wrong, changed).expect("a changed plan");
    suki_opt(&["verify", &certificate, "--source", "examples/voting.ir", "--plan", &wrong])
        .exits(1, "not proved equal");
    suki_opt(&["verify", "examples/voting.ir", "--source", "examples/voting.ir", "--plan", &plan])
        .exits(1, "examples/voting.ir is not a valid certificate");
    assert_eq!(suki_opt(&["verify", "nowhere.json", "--source", "a", "--plan", "b"]).code, 2);
}

#[test]
fn rules_are_explained() {
    let parts =
        ["partition: at(helpers of A, hash k, x)", "  because     ", "  otherwise   ", "  theorem     partition\n"];
    suki_opt(&["explain", "rule:partition"]).succeeds_quietly().prints(0, &parts);
    suki_opt(&["explain", "rule:partitoin"]).refuses(2, &["did you mean `partition`?"]);
}

#[test]
fn a_certificate_states_the_layout_of_state() {
    let source = "optimizer/tests/layouts/expiring_leases.ir";
    let (certificate, plan) = planned("layouts", source);
    let written = std::fs::read_to_string(&certificate).expect("it is written");
    let verify = |from: &str, to: &str| {
        assert!(written.contains(from), "{written}");
        std::fs::write(&certificate, written.replace(from, to)).expect("it is writable");
        suki_opt(&["verify", &certificate, "--source", source, "--plan", &plan])
    };
    assert_eq!([verify("layouts", "layouts").code, verify("layouts", "ignored").code], [0, 0]);
    verify(r#""expiry":{"partitioned":["1"]}"#, r#""expiry":{"partitioned":["0"]}"#).exits(1, "at another partition");
}
