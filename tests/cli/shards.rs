//! The summary suggests shards only if the workload shows that keys are independent, and its edit brings the predicted gain.

use crate::advice::{report, summary};
use crate::support::{scratch, sharded_raft, suki_opt};

const RAFT: &str = include_str!("../../examples/raft.ir");

#[test]
fn the_printed_edit_shards_raft() {
    let (written, start) = (report("shards", RAFT), "let requests =");
    let suggestion = &written["refused"];
    let line = suggestion["lines"][0]["text"].as_str().expect("there is an edit");
    assert!(line.starts_with("#[shards(60, |request| match request.op"), "{suggestion}");
    assert!(
        suggestion["words"].to_string().contains("no single log") && suggestion["test"].is_string(),
        "{suggestion}"
    );
    let edited = report("shards", &RAFT.replace(start, &format!("{line}\n{start}")));
    assert_eq!(edited["after"]["throughput_per_s"], suggestion["throughput_per_s"]);
    assert!(suggestion["gain"].as_f64() > Some(3.0), "{suggestion}");
}

#[test]
fn a_constant_key_prevents_the_suggestion() {
    let key = "|(_, request)| match request.op { Op::Get(key) | Op::Put(key, _) => key }";
    assert!(RAFT.contains(key) && report("one_key", &RAFT.replace(key, "|_| 0u64"))["refused"].is_null());
}

#[test]
fn an_invariant_over_all_keys_prevents_the_suggestion() {
    let invariant = r#"invariant("replies", || 0u64, |last, reply| { *last = reply.seq; true }); retry_after"#;
    let found = report("unsharded", &RAFT.replace("retry_after", invariant));
    assert!(found["refused"].is_null(), "{}", found["refused"]);
    assert!(found["obstacle"]["fix"].to_string().contains("this handler is sequential"), "{}", found["obstacle"]);
}

#[test]
fn a_key_that_the_state_makes_unique_prevents_the_suggestion() {
    let declared = RAFT.replace("let replies:", "#[unique((0, seq))]\nlet replies:");
    assert!(report("unique_replies", &declared)["refused"].is_null());
}

#[test]
fn the_summary_names_the_shard_as_the_key() {
    for (name, text) in [("raft", sharded_raft(RAFT).as_str()), ("chain", include_str!("../system/shards/ordered.ir"))]
    {
        let summary = summary(&format!("shard_key_{name}"), text, &[]);
        assert!(summary.contains("partitioned by `shard`\n"), "{summary}");
    }
}

#[test]
fn advice_shows_no_generated_operator() {
    let file = scratch("shards_explained.ir", sharded_raft(RAFT)).display().to_string();
    for machines in ["3", "20"] {
        for command in ["plan", "explain"] {
            let page = suki_opt(&[command, &file, "--max-machines", machines]).stdout;
            assert!(page.contains("`servers"), "{page}");
            assert_eq!(
                ["[ordered]", "ordered_by", "suki_", "SUKI_", "(shard", "key_by"].iter().find(|it| page.contains(**it)),
                None,
                "{page}"
            );
        }
    }
}

#[test]
fn the_heartbeats_of_many_shards_lower_the_prediction() {
    let page = |shards: &str| {
        let text = sharded_raft(RAFT).replace("#[shards(60,", &format!("#[shards({shards},"));
        let flags = ["--max-machines", "3", "--message-format", "json"];
        let report: serde_json::Value =
            serde_json::from_str(&summary("heartbeats", &text, &flags)).expect("it is JSON");
        let has_caveat = summary("heartbeats", &text, &flags[..2]).contains("or fewer shards");
        (report["after"]["throughput_per_s"].as_f64().expect("it is finite"), has_caveat)
    };
    let [(few, has_first_caveat), (many, has_second_caveat)] = ["60", "4096"].map(page);
    assert!(many < 0.9 * few && !has_first_caveat && has_second_caveat, "{many} and {few}");
}

#[test]
fn a_flag_that_gains_more_does_not_hide_the_edit() {
    let page = summary("edit_and_flag", RAFT, &["--flush", "each"]);
    assert!(page.contains("with --flush turn") && page.contains("+#[shards(60"), "{page}");
}

#[test]
fn too_few_shards_are_named_as_the_obstacle() {
    let found = report("two_shards", &sharded_raft(RAFT).replace("#[shards(60,", "#[shards(2,"));
    assert!(found["obstacle"]["fix"].to_string().contains("raise the number in `#[shards]`"), "{}", found["obstacle"]);
}
