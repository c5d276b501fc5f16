//! Pictures and tables of costs: what they contain, whatever their layout.

use crate::support::{check_golden, suki_opt};
use serde_json::Value;

const VOTING: &str = "examples/voting.ir";

fn emit(product: &str, more: &[&str]) -> String {
    suki_opt(&[&[VOTING, "--emit", product], more].concat()).succeeds_quietly().stdout
}

#[test]
fn pictures_change_only_when_someone_means_it() {
    for product in ["dot", "machines", "mermaid", "svg", "cost"] {
        check_golden(&format!("tests/golden/voting.{product}"), &emit(product, &[]));
    }
}

#[test]
fn costs_add_up_for_tools() {
    let json = emit("cost", &["--message-format", "json"]);
    let costs: Vec<Value> = json.lines().map(|line| serde_json::from_str(line).expect("it is JSON")).collect();
    let of: Vec<&str> = costs.iter().filter_map(|cost| cost["of"].as_str()).collect();
    assert_eq!(of, ["program", "plan"]);
    for cost in &costs {
        let number = |value: &Value, field: &str| value[field].as_f64().unwrap_or_else(|| panic!("{field}: {value}"));
        for location in cost["locations"].as_array().expect("there are some") {
            let all_ns = number(location, "work_ns") + number(location, "send_ns") + number(location, "receive_ns");
            let hottest_ns = number(location, "hottest_ns");
            let instances = number(location, "instances");
            assert!(all_ns <= hottest_ns * instances * (1.0 + 1e-9) && all_ns > 0.0, "{location}");
        }
        let sent: f64 = cost["locations"].as_array().into_iter().flatten().map(|it| number(it, "sent_bytes")).sum();
        // Clients send too, so that the network carries more than what locations send.
        assert!(number(cost, "network_bytes_per_s") > sent * number(cost, "throughput_per_s"), "{cost}");
        let says: Vec<&str> =
            cost["streams"].as_array().into_iter().flatten().filter_map(|it| it["says"].as_str()).collect();
        assert!(says.contains(&"derived"), "{says:?}");
    }
}

#[test]
fn a_page_stands_alone() {
    let page = emit("html", &[]);
    for outside in ["http://", "https://", "src=", "@import", "{{"] {
        let found = page.replace("http://www.w3.org/2000/svg", "");
        assert!(!found.contains(outside), "{outside}");
    }
    let json = page.split("<script id=\"data\" type=\"application/json\">").nth(1).expect("it has data");
    let data: Value = serde_json::from_str(json.split("</script>").next().unwrap_or_default()).expect("it is JSON");
    let steps = data["steps"].as_array().expect("there are some");
    let operators = data["sides"][1]["operators"].as_array().expect("there are some");
    let places = steps.iter().filter(|step| step["places"] == true).count();
    assert_eq!(places, operators.len(), "each operator of the plan is placed by a step");
    let rules = data["rules"].as_array().expect("there are some");
    for step in steps {
        assert!(rules.iter().any(|rule| rule["name"] == step["rule"]), "{step}");
    }
    for operator in operators {
        assert!(operator["rule"].is_string() && operator["type"].is_string(), "{operator}");
    }
    let written = data["sides"][0]["operators"].as_array().expect("there are some");
    let quorum = written.iter().position(|it| it["call"].as_str().is_some_and(|call| call.starts_with("quorum(")));
    assert_eq!(
        data["lines"][quorum.expect("there is one")],
        serde_json::json!(["examples/voting.ir:18", "let ready = votes.quorum(|vote| vote.id, N);"])
    );
    let twins = operators.iter().filter(|operator| operator["twin"].is_u64()).count();
    assert_eq!(twins, written.len(), "all but moves have a twin");
}

/// Returns points along an SVG path of absolute `M`, `L`, `Q` and `C` commands.
fn points(path: &str) -> Vec<[f64; 2]> {
    let mut points: Vec<[f64; 2]> = Vec::new();
    for command in path.split(['M', 'L', 'Q', 'C']).skip(1) {
        let numbers: Vec<f64> = command.split(' ').map(|it| it.parse().expect("it is a number")).collect();
        let controls: Vec<_> =
            points.last().copied().into_iter().chain(numbers.chunks(2).map(|it| [it[0], it[1]])).collect();
        points.extend((0..=40).map(|step| {
            let (t, mut level) = (f64::from(step) / 40.0, controls.clone());
            while level.len() > 1 {
                level =
                    level.windows(2).map(|it| [0, 1].map(|axis| it[0][axis] * (1.0 - t) + it[1][axis] * t)).collect();
            }
            level[0]
        }));
    }
    points
}

#[test]
fn no_edge_passes_behind_a_box() {
    fn attribute<'a>(tag: &'a str, name: &str) -> &'a str {
        tag.split(&format!(" {name}=\"")).nth(1).and_then(|rest| rest.split('"').next()).expect("the tag has it")
    }
    for (example, product, class) in
        [("paxos", "machines", "box"), ("voting", "svg", "card"), ("multipaxos", "svg", "card")]
    {
        let svg = suki_opt(&[&format!("examples/{example}.ir"), "--emit", product]).stdout;
        // In a picture of machines, the last group is the plan.
        let tags = svg.rsplit("<g transform").next().unwrap_or_default().lines();
        let boxes = tags.clone().filter(|tag| tag.starts_with(&format!("<rect class=\"{class}")));
        let rectangle = |tag| ["x", "y", "width", "height"].map(|name| attribute(tag, name).parse().expect("a number"));
        let boxes: Vec<[f64; 4]> = boxes.map(rectangle).collect();
        let edges: Vec<&str> = tags.filter(|tag| tag.starts_with("<path")).collect();
        assert!(boxes.len() > 4 && edges.len() > 4, "{svg}");
        for edge in edges {
            // Coordinates are rounded to pixels.
            let is_within = |at: f64, low: f64, size: f64| low + 2.0 < at && at < low + size - 2.0;
            let is_hidden =
                |[x, y]: &[f64; 2]| boxes.iter().any(|it| is_within(*x, it[0], it[2]) && is_within(*y, it[1], it[3]));
            assert_eq!(points(attribute(edge, "d")).into_iter().find(is_hidden), None, "{example}: {edge}");
        }
    }
}
