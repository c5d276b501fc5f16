//! The explanation and the advice for a watermark that is not known to wait for earlier keys.

use crate::support::{read, scratch, suki_opt, with_stdin};

/// Returns the output of `command` for a program whose watermark trails its quorum by a fixed distance.
fn report(command: &str, vote_ns: u32, count_ns: u32) -> String {
    let text = format!(
        r#"process leader; cluster acceptors[3]; external clients;
        let numbered = clients.input::<u64>("requests").send(leader).arrival_order().enumerate();
        let accepts = numbered.map(|(slot, (client, _))| (slot, client)).broadcast(acceptors);
        let votes = accepts.map(#[cost_ns({vote_ns})] |it| it).send(leader);
        let chosen: (u64, ClientId) = votes.quorum(#[cost_ns({count_ns})] |vote| *vote, 2).until(done, |(slot, _)| *slot);
        #[rate(0.01)] let done: u64 = chosen.map(|(slot, _)| slot.saturating_sub(1_000)).send(leader);
        clients.output("replies", chosen.map(|(slot, client)| (client, slot)));
        workload {{ drive("requests", |i, _| i); }}"#
    );
    let file = scratch(&format!("trailing_{vote_ns}.ir"), text);
    let run = suki_opt(&[command, file.to_str().expect("the path is UTF-8")]);
    assert!(run.code == 0 && !run.stderr.contains("S0020") && !run.stderr.contains("S0116"), "{run:?}");
    Vec::from_iter(run.stdout.split_whitespace()).join(" ")
}

#[test]
fn a_watermark_that_drops_keys_is_planned_only_if_it_is_accepted() {
    let text = read("tests/errors/early_watermark.ir");
    with_stdin(&["plan", "-"], text.as_bytes()).exits(1, "#[accept(S0116)]");
    let accepted = text.replace("let finished", "#[accept(S0116)]\nlet finished");
    for form in ["ir", "json"] {
        let plan = with_stdin(&["plan", "-", "--emit", form], accepted.as_bytes()).succeeds().stdout;
        assert!(plan.contains("S0116"), "{plan}");
        with_stdin(&["check", "-"], plan.as_bytes()).succeeds();
    }
}

#[test]
fn a_quorum_without_partitions_is_explained() {
    let report = report("explain", 1, 20_000);
    assert!(report.contains("not known to wait for earlier keys") && report.contains("`.in_order("), "{report}");
}

#[test]
fn the_order_of_the_votes_is_explained_and_not_advised_away() {
    let report = report("plan", 500_000, 1);
    assert!(report.contains("`.in_order(") && !report.contains(".unordered()"), "{report}");
}
