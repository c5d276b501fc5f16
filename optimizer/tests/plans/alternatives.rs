//! What-if analysis: the changes that would allow a better plan.

use crate::support::plan::Ask;
use crate::support::{microbenchmark, read};
use suki_cost_model::{Flush, Profile};
use suki_driver::alternatives::{Alternative, Change, alternative, changes, laws};
use suki_ir::{OperatorId, Program};
use suki_optimizer::Goal;
use suki_optimizer::Inputs;
use suki_rewrites::language::condition::Condition;

const COUNTER: &str = r#"
    struct Request { key: u64, by: u64 }
    process server; external clients;
    #[fixed_address] let requests = clients.input::<Request>("requests").send(server);
    let totals = requests.key_by(|(_, request)| request.key).arrival_order()
        .scan(|| 0u64, |total, (client, request), out| { *total += request.by; out.push((client, *total)); }).values();
    clients.output("totals", totals);
"#;

fn gains(program: &Program, changes: Vec<Change>) -> Vec<Alternative> {
    let (profile, target) = (Profile::default(), crate::support::target("emulated-cluster"));
    let goal = Goal { machines_max: Some(8), ..Goal::default() };
    let with = |change, base| alternative(Inputs::new(program, &profile, &target, &goal), change, base).unwrap();
    // The same budget is no change.
    let base = with(Change::Machines { machines_max: 8 }, 1.0).throughput_per_s;
    let all = changes.into_iter().map(|change| with(change, base));
    all.filter(|alternative| alternative.gain > 1.5).collect()
}

#[test]
fn advice_finds_a_fixed_address_and_the_condition_behind_it() {
    let (program, diagnostics) = suki_ir::parse(COUNTER);
    assert_eq!(diagnostics, []);
    let goal = Goal { flush: Flush::Turn, ..Goal::default() };
    let found = gains(&program, changes(&program, &goal, 8));
    let port = "requests".to_string();
    assert_eq!(found.len(), 1, "{found:?}");
    assert_eq!(found[0].change, Change::Routed { operator: OperatorId::new(1), port });
    assert!(found[0].gain > 7.0, "{found:?}");
    let laws: Vec<Change> = gains(&program, laws()).into_iter().map(|alternative| alternative.change).collect();
    assert_eq!(laws, [Change::Without { condition: Condition::ClientsDoNotChange }]);
}

#[test]
fn advice_has_the_throughput_of_the_plan_with_the_change() {
    let word_count = include_str!("../../../examples/epochs/word_count.ir");
    for text in [&microbenchmark("peak"), word_count] {
        let [few, many] = [3, 6].map(Ask::per_turn);
        let base_per_s = few.of(text).after.throughput_per_s;
        let change = Change::Machines { machines_max: 6 };
        let advice = alternative(
            Inputs::new(&read(text).0, &Profile::default(), &few.target(), &few.goal()),
            change,
            base_per_s,
        )
        .unwrap();
        assert!(advice.gain > 1.5, "{advice:?}");
        assert_eq!(advice.throughput_per_s, many.of(text).after.throughput_per_s);
    }
}

#[test]
fn the_exported_egraph_is_that_of_the_plan() {
    let (ask, text) = (Ask::per_turn(8), microbenchmark("peak"));
    let report = ask.of(&text).egraph;
    let graph = suki_optimizer::export::egraph(&read(&text).0, &Profile::default(), &ask.target(), &ask.goal());
    let graph = serde_json::to_value(graph.unwrap()).unwrap();
    let [nodes, classes] = ["nodes", "class_data"].map(|field| graph[field].as_object().unwrap());
    assert_eq!(classes.len(), report.classes);
    assert!(nodes.values().any(|node| node["op"] == "combine-before-send"));
    let mut children = nodes.values().flat_map(|node| node["children"].as_array().unwrap());
    assert!(children.all(|child| nodes.contains_key(child.as_str().unwrap())));
    assert!(classes.contains_key(graph["root_eclasses"][0].as_str().unwrap()));
}
