//! `suki-opt FILE --as-placed`.

use crate::support::{scratch, suki_opt};
use serde_json::Value;

fn report(args: &[&str]) -> Value {
    suki_opt(&[args, &["--message-format", "json"]].concat()).succeeds().report()
}

#[test]
fn an_unedited_plan_has_the_figures_of_its_search() {
    for (example, flags) in [("paxos", &[][..]), ("kvs", &["--durable", "--tls"]), ("voting", &["--flush", "each"])] {
        let plan = scratch(&format!("{example}.placed.ir"), "").display().to_string();
        let (source, emit) = (format!("examples/{example}.ir"), format!("plan,ir={plan}"));
        let planned = report(&[&[&source, "--emit", &emit], flags].concat());
        let placed = report(&[&[&plan, "--as-placed"], flags].concat());
        for figure in ["throughput_per_s", "latency_ns_p50", "machines"] {
            let [planned, placed] = [&planned, &placed].map(|it| it["after"][figure].as_f64().expect("it is a number"));
            assert!((placed / planned - 1.0).abs() < 1e-9, "{example}, {figure}: {placed} instead of {planned}");
        }
    }
}

#[test]
fn an_edited_plan_is_priced_with_its_own_partitions() {
    let text = suki_opt(&["examples/kvs.ir", "--emit", "ir", "--max-machines", "4"]).stdout;
    assert!(text.contains("[4];"), "{text}");
    let four = scratch("kvs.four.ir", &text).display().to_string();
    let two = scratch("kvs.two.ir", text.replace("[4];", "[2];")).display().to_string();
    let page = suki_opt(&[&two, "--as-placed"]).stdout;
    assert!(page.contains("not checked") && page.contains("2.00x"), "{page}");
    let costs = suki_opt(&[&two, "--as-placed", "--emit", "cost", "--message-format", "json"]).stdout;
    assert!(costs.lines().last().is_some_and(|plan| plan.contains("\"instances\":2")), "{costs}");
    let diff = suki_opt(&["diff", &four, &two]).stdout;
    assert!(diff.contains("(0.50x), 4 -> 2 machines"), "{diff}");
}

#[test]
fn outputs_that_need_a_certificate_are_refused() {
    suki_opt(&["examples/kvs.ir", "--as-placed", "--emit", "certificate"]).refuses(2, &["remove --as-placed"]);
}
