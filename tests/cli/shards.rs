//! The summary suggests shards only if the workload shows that keys are independent, and its edit brings the predicted gain.

use crate::advice::{report, summary};
use crate::support::sharded_raft;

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
