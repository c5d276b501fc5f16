//! `suki-opt pareto`: the front of voting.

use crate::support::{names_in, scratch, suki_opt};
use serde_json::Value;

const ARGS: [&str; 5] = ["pareto", "examples/voting.ir", "--target", "gcp-n2-standard-4", "--max-machines"];

fn front(machines_max: &str, more: &[&str]) -> Vec<Value> {
    let front =
        suki_opt(&[&ARGS, &[machines_max, "--message-format", "json"][..], more].concat()).succeeds_quietly().json();
    front["points"].as_array().expect("there are points").clone()
}

fn machines(points: &[Value], which: &str) -> Vec<u64> {
    points.iter().filter(|point| point[which] == true).filter_map(|point| point["machines"].as_u64()).collect()
}

#[test]
fn no_plan_of_the_front_beats_another() {
    let (svg, ir) = (scratch("front.svg", ""), scratch("chosen.ir", ""));
    let folder = svg.with_file_name("front");
    let [svg_word, ir_word, folder_word] = [&svg, &ir, &folder].map(|path| path.to_str().expect("it is UTF-8"));
    let points = front("8", &["--svg", svg_word, "--ir", ir_word, "--plans", folder_word]);
    assert!(points.len() > 2, "{points:?}");
    let number = |point: &Value, name: &str| point[name].as_f64().expect("it is a number");
    for pair in points.windows(2) {
        assert!(number(&pair[0], "machines") <= number(&pair[1], "machines"));
        let faster = number(&pair[0], "throughput_per_s") < number(&pair[1], "throughput_per_s");
        assert!(faster || number(&pair[0], "latency_ns_p50") > number(&pair[1], "latency_ns_p50"), "{pair:?}");
    }
    let (first, last) = (&points[0], &points[points.len() - 1]);
    let each = number(first, "price_per_hour") / 4.0;
    assert!((number(last, "price_per_hour") - each * number(last, "machines")).abs() < 1e-9);
    assert_eq!((&first["machines"], machines(&points, "chosen")), (&4.into(), vec![8]));
    // Each has its proof beside it, but for the program itself where no plan is as good.
    let proofs = names_in(&folder, ".certificate");
    assert!(proofs.len() + 1 >= points.len(), "{proofs:?}");
    for proof in proofs {
        let [proof, plan] = ["certificate", "ir"].map(|kind| format!("{folder_word}/{proof}.{kind}"));
        suki_opt(&["verify", &proof, "--source", "examples/voting.ir", "--plan", &plan]).succeeds();
    }
    assert!(std::fs::read_to_string(svg).is_ok_and(|text| text.contains("<circle")));
    assert_eq!(suki_opt(&["check", ir.to_str().expect("it is UTF-8")]).code, 0);
}

#[test]
#[ignore = "slow: plans many times"]
fn wishes_are_kept() {
    let source_ns = front("4", &[])[0]["latency_ns_p50"].as_f64().expect("it is a number");
    let most = format!("{}ns", source_ns + 1.0);
    let points = front("7", &["--max-latency", &most, "--fixed-addresses"]);
    // The helpers that add no hop fit on the leader's machine, and all faster plans add one.
    assert_eq!((machines(&points, "chosen"), machines(&points, "meets")), (vec![4], vec![4]));
    assert!(points.len() > 1 && points[0]["throughput_per_s"].as_f64() > Some(3e6), "{points:?}");
    let run = suki_opt(&[&ARGS, &["5", "--min-throughput", "1e12"][..]].concat());
    assert!(run.code == 1 && run.stdout.contains("misses a constraint"), "{run:?}");
    assert!(run.stderr.contains("no plan for voting meets all constraints"), "{run:?}");
    assert_eq!(suki_opt(&[&ARGS, &["5", "--max-latency", "2"][..]].concat()).code, 2);
    for verb in [&["pareto"][..], &[]] {
        let run = suki_opt(&[verb, &["examples/voting.ir", "--max-price", "1"]].concat());
        assert!(run.code == 2 && run.stderr.contains("target `emulated-cluster` has no prices"), "{run:?}");
    }
}
