//! Partitions that each emit a share: a prefix of a sequence, or the join of some lattice values.

use crate::all_refused;
use crate::support::{Case, by};
use suki_ir::{Op, OperatorId};
use suki_rewrites::{Distribution, HopKind, Logical};

const TAGS: &str = r#"
process index; external clients;
let tags = clients.input::<u64>("tags").send(index);
let points: SetUnion<u64> = tags.map(|(_, tag)| SetUnion::from_one(tag));
let all: SetUnion<u64> = points.merge();
let told = all.map(#[monotone] |all| (ClientId::new(0), all));
clients.output("all", told);
workload { observe("all", lattice); }
"#;

const TOTALS: &str = r#"
use std::collections::BTreeMap;
process store; process front; external clients;
let adds = clients.input::<u64>("adds").send(store);
let ordered = adds.arrival_order();
let totals = ordered.scan(|| BTreeMap::<u64, u64>::new(), |totals, (client, key), out| {
    let total = totals.entry(key).or_default();
    *total += 1;
    out.push((client, *total));
});
clients.output("totals", totals.send(front));
workload { observe("totals", bag); }
"#;

fn changed(text: &str, (from, to): (&str, &str)) -> String {
    assert!(text.contains(from), "{from}");
    text.replace(from, to)
}

/// Returns `TAGS` with a change, and its plan with a partitioned `merge`.
fn tags(change: (&str, &str)) -> Case {
    let source = changed(TAGS, change);
    let moved = "helper parts of index[2]; let moved = tags.exchange(parts, |x| x.1.clone());
        let points: SetUnion<u64> = moved.";
    let plan = changed(&source, ("let points: SetUnion<u64> = tags.", moved));
    let any = ["points", "all", "told", "again"].map(|name| (name, Distribution::Any));
    let mut case = Case::new(&source, &plan, &[any.as_slice(), &[("moved", by("1"))]].concat());
    let merge = case.named("all");
    case.certificate.placements[merge].rule = "split-merge".into();
    case
}

/// Returns `TOTALS` with a change, and its plan with a partitioned `scan`.
fn totals(change: (&str, &str)) -> Case {
    let source = changed(TOTALS, change);
    let moved = "helper parts of store[2]; let moved = adds.exchange(parts, |x| x.1.clone()); let ordered = moved.";
    let plan = changed(&source, ("let ordered = adds.", moved));
    Case::new(&source, &plan, &[("moved", by("1")), ("ordered", by("1")), ("totals", Distribution::Any)])
}

#[test]
fn joins_of_partitions() {
    tags(("", "")).accepted();
    let again = r#"let again = all.map(#[monotone] |all| (ClientId::new(1), all));
        clients.output("again", again); workload { observe("again", lattice);"#;
    all_refused(vec![
        ("a size", tags(("(0), all)", "(0), Max::new(all.len() as u64))")), "is not a listed operation"),
        ("a tag that reads the value", tags(("new(0)", "new(all.len() as u64)")), "is not a listed operation"),
        ("a constant", tags(("(0), all)", "(0), 7u64)")), "may not preserve joins"),
        ("two readers", tags(("workload {", again)), "exactly one reader"),
    ]);
}

/// Returns a program that merges the values of the closure `point`, and its plan with a partitioned `merge`.
fn joins(items: &str, point: &str) -> Case {
    let text = |moved: &str| {
        format!(
            r#"{items} process index; external clients; let tags = clients.input::<u64>("tags").send(index);
            {moved}.map({point}); let all = points.merge();
            let told = all.map(#[monotone] |all| (ClientId::new(0), all));
            clients.output("all", told); workload {{ observe("all", lattice); }}"#
        )
    };
    let moved = "helper parts of index[2]; let moved = tags.exchange(parts, |x| x.1.clone()); let points = moved";
    let any = ["points", "all", "told"].map(|name| (name, Distribution::Any));
    let spread = [any.as_slice(), &[("moved", by("1"))]].concat();
    let mut case = Case::new(&text("let points = tags"), &text(moved), &spread);
    let merge = case.named("all");
    case.certificate.placements[merge].rule = "split-merge".into();
    case
}

#[test]
fn joins_of_partitions_need_a_transparent_library_lattice() {
    let bid = "|(_, amount)| Max::new(Bid { amount })";
    joins("struct Bid { amount: u64 }", bid).accepted();
    let own = "struct Seen(u64); impl Lattice for Seen { fn merge(&mut self, other: Self) -> bool { panic!() } }";
    all_refused(vec![
        ("a skipped field", joins("struct Bid { #[serde(skip)] amount: u64 }", bid), "after they are decoded"),
        ("an own lattice", joins(own, "|(_, bits)| Seen(bits)"), "own `merge` may panic"),
    ]);
}

/// Returns a program that sends `stream`, and a plan in which `push-down` has moved `stage` to the sender. `terms` adds the
/// term of the stream, given that of `arrived`.
fn pushed(stream: &str, stage: Op, terms: fn(&mut Case, u32) -> u32) -> Case {
    let text = |sent: String| {
        format!(
            r#"process a; process b; external clients; let input = clients.input::<u64>("in"); let arrived = input.send(a);
            {stream} clients.output("out", stream.{sent}.map(|_| (ClientId::new(0), 0u64)));"#
        )
    };
    let name = stage.name();
    let mut case = Case::new(&text(format!("send(b).{name}()")), &text(format!("{name}().send(b)")), &[]);
    let [a, b, clients] = ["a", "b", "clients"].map(|name| case.source.location_named(name).expect("it is declared"));
    let hop = |from, to| Logical::Hop { kind: HopKind::Send, from, to };
    let input = case.term(Logical::Source { origin: origin(&case, "input"), op: case.source_op("input") }, &[]);
    let arrived = case.term(hop(clients, a), &[input]);
    let (stream, stage) = (terms(&mut case, arrived), Logical::Stateless(vec![stage]));
    let (received, sent) = (case.term(hop(a, b), &[stream]), case.term(stage.clone(), &[stream]));
    let (left, right) = (case.term(stage, &[received]), case.term(hop(a, b), &[sent]));
    case.instance("push-down", left, right);
    case
}

fn origin(case: &Case, name: &str) -> OperatorId {
    let is_named = |id: &OperatorId| case.source.operator(*id).name.as_deref() == Some(name);
    case.source.operator_ids().find(is_named).expect("it is named")
}

#[test]
fn push_down_discards_only_free_orders() {
    fn ordered(case: &mut Case, arrived: u32) -> u32 {
        case.term(Logical::ArrivalOrder { origin: origin(case, "ordered"), keyed: false }, &[arrived])
    }
    fn stage(case: &mut Case, input: u32) -> u32 {
        case.term(Logical::Stateless(vec![case.source_op("stream")]), &[input])
    }
    let after_order = |stream: &str, op| {
        pushed(
            &format!("let ordered = arrived.arrival_order(); let stream = ordered.{stream};"),
            op,
            |case, arrived| {
                let input = ordered(case, arrived);
                stage(case, input)
            },
        )
    };
    pushed("let stream = arrived.key_by(|x| x.1);", Op::Values, stage).accepted();
    after_order("map(|x| x.1)", Op::Unordered).accepted();
    let items = pushed("let stream = a.source_iter(|| vec![1u64, 2]);", Op::Unordered, |case, _| {
        case.certificate.terms.clear();
        case.term(Logical::Source { origin: origin(case, "stream"), op: case.source_op("stream") }, &[])
    });
    all_refused(vec![
        ("a fixed order", items, "could leave gaps"),
        ("two results", after_order("flat_map(|x| [x.1, x.1])", Op::Unordered), "could leave gaps"),
        ("the order of each key", after_order("key_by(|x| x.1)", Op::Values), "could leave gaps"),
    ]);
}

#[test]
fn only_free_orders_are_sent_to_partitions() {
    let spread = |stage: &str, (receiver, hop): (&str, &str), key: &str| {
        let text = |helper: &str, target: &str| {
            format!(
                r#"process a; {receiver}; external clients; {helper}
                let got = clients.input::<u64>("in").send(a).{stage}.{hop}({target});
                clients.output("out", got); workload {{ observe("out", bag); }}"#
            )
        };
        let plan = text("helper parts of b[2];", &format!("parts, |x| x.{key}.clone()"));
        Case::new(&text("", "b"), &plan, &[("got", by(key))])
    };
    let (send, broadcast) = (("process b", "send"), ("cluster b[2]", "broadcast"));
    let (free, keyed) = ("arrival_order().map(|x| x)", "arrival_order().key_by(|x| x.0)");
    let numbered = "arrival_order().scan(|| 0u64, |n, x, out| { *n += 1; out.push((x.0, *n)); })";
    spread(free, send, "1").accepted();
    spread("map(|x| x)", broadcast, "1").accepted();
    spread(keyed, send, "0").accepted();
    all_refused(vec![
        ("two results", spread("arrival_order().flat_map(|x| [x, x])", send, "1"), "could leave gaps"),
        ("numbers", spread(numbered, send, "1"), "could leave gaps"),
        ("several receivers", spread(free, broadcast, "1"), "could leave gaps"),
        ("another key", spread(keyed, send, "1.1"), "could leave gaps"),
    ]);
}

#[test]
fn prefixes_of_partitions() {
    totals(("", "")).accepted();
    let recovers = r#"clients.output("old", front.recover::<(ClientId, u64)>("log"));
        clients.output("kept", clients.input::<u64>("more").send(front).persist_to("log"));
        workload {"#;
    all_refused(vec![
        ("two results", totals(("*total += 1;", "*total += 1; out.push((client, 0));")), "several elements"),
        ("a log", totals(("workload {", recovers)), "one end recovers"),
    ]);
}
