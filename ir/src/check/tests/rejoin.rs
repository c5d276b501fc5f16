//! Clusters whose members come and go, and lazy durability.

use super::{described, said};

const PLACES: &str = r#"
process front; external clients;
#[rejoin] #[slots(5)] cluster workers[2];
#[rejoin] #[durable(lazy)] cluster nodes[3];
let asked = clients.input::<u64>("in").send(front).map(|(_, n)| n);
let _work = asked.broadcast(workers); let _kept = asked.broadcast(nodes);
clients.output("out", asked.map(|n| (ClientId::new(0), n)));
"#;

/// Asserts the messages about `text` after the declarations, apart from the warnings of unbounded state.
#[track_caller]
fn check(text: &str, expect: &[&str]) {
    let mut found = said(&format!("{PLACES}{text}"));
    found.retain(|line| line.starts_with("S0") && !line.starts_with("S0020"));
    let fits = found.len() == expect.len() && found.iter().zip(expect).all(|(found, part)| found.contains(part));
    assert!(fits, "\n{text}\n{}\n", found.join("\n"));
}

#[test]
fn attributes_need_a_rejoin_cluster() {
    let with = |location: &str| format!("{location}; let _used = c.interval(1s);");
    check(&with("#[rejoin] #[durable] #[slots(2)] cluster c[2]"), &[]);
    check(&with("#[slots(4)] cluster c[2]"), &["`c` has `#[slots]`, which needs `#[rejoin]`"]);
    check(&with("#[durable(lazy)] cluster c[2]"), &["`c` has `#[durable(lazy)]`, which needs `#[rejoin]`"]);
    check(&with("#[rejoin] process c"), &["`#[rejoin]` applies to clusters"]);
    check(&with("#[rejoin] #[slots(1)] cluster c[2]"), &["`c` has 2 members, so it cannot have 1 slots"]);
}

#[test]
fn only_clusters_with_equal_attributes_are_colocated() {
    check("colocate(workers, nodes);", &["`workers` and `nodes` cannot share processes"]);
    check("#[rejoin] #[slots(5)] cluster c[2]; colocate(workers, c); let _used = c.interval(1s);", &[]);
}

#[test]
fn members_and_ready_have_types() {
    let text = format!("{PLACES} let changes = front.members(workers); let versions = asked.ready();");
    described(
        &text,
        &[("changes", "front - collection ordered Change<workers>"), ("versions", "front - collection unordered u64")],
    );
    check("let _changes = nodes.members(front);", &["`members` observes a cluster, but `front` is a process"]);
    check("let _ready = front.members(workers).ready();", &["`ready` takes versions"]);
}

#[test]
fn a_program_may_have_its_own_type_named_change() {
    let text = format!("{PLACES} struct Change {{ n: u64 }} let changes = front.members(workers);");
    described(&text, &[("changes", "front - collection ordered MemberChange<workers>")]);
}

#[test]
fn losses_are_reported_unless_they_are_handled() {
    let joined = "let back = _work.send(front).map(|(_, n)| (n, ())); let _both = back.join(asked.map(|n| (n, ())));";
    check(joined, &["S0031"]);
    check(&format!("{joined} let _changes = front.members(workers);"), &[]);
    // Only a reading knows the flow that a hop comes from.
    let in_flow = format!(
        "{PLACES} flow echo(x, #[rejoin] c) {{ x.broadcast(c).send(front).map(|(_, n)| (n, ())).join(x.map(|n| (n, ()))) }}
        let _both = asked.echo(workers);"
    );
    let found = crate::read("main.ir", &in_flow, &mut |_| Err("no file".into())).diagnostics;
    assert!(found.iter().all(|found| found.code.as_str() == "S0020"), "{found:#?}");
}

#[test]
fn a_flow_must_declare_that_it_tolerates_such_members() {
    check("flow spread(x, c) { x.broadcast(c) } let _all = asked.spread(workers);", &["S0099"]);
    check(
        "flow spread(x, #[rejoin] c) { x.broadcast(c).map(|n| n + c::SLOTS as u64) } let _all = asked.spread(workers);",
        &[],
    );
}

#[test]
fn the_library_accepts_such_members_only_where_it_tolerates_them() {
    let accepted = [
        "use std::pool; let _done = asked.pool::<u64, u64>(front, workers, |n| n + 1);",
        "use std::gossip; let _known = _work.map(|n| Max::new(n)).gossip::<Max<u64>>(workers, 1s);",
        "use std::lattices; let _known = _kept.map(|n| (n, true)).set::<u64>(nodes, 1s);",
    ];
    accepted.iter().for_each(|text| check(text, &[]));
    let refused = [
        "use std::election; let _terms = election(workers, 1s);",
        "use std::lattices; let _known = _work.map(|_| 1).counter(workers, 1s);",
        "use std::lattices; let _known = _work.map(|n| (n, 1)).cart::<u64>(workers, 1s);",
    ];
    refused.iter().for_each(|text| check(text, &["S0099"]));
}

#[test]
fn derived_uniqueness_ends_at_a_hop_from_such_a_cluster() {
    let may_repeat = |attribute: &str| {
        let found = said(&format!(
            "struct Vote {{ id: u64 }} process front; external clients; {attribute} cluster c[2];
            #[unique(id)] let votes = c.random(1s).map(|id| Vote {{ id }});
            let keyed = votes.send(front).map(|(member, vote)| ((member, vote.id), ()));
            clients.output(\"out\", keyed.join(keyed).map(|_| (ClientId::new(0), 0)));"
        ));
        found.iter().any(|line| line.contains("may repeat a key"))
    };
    assert_eq!([may_repeat(""), may_repeat("#[rejoin]")], [false, true]);
}

#[test]
fn lazy_state_is_a_scan_or_volatile() {
    check("let _seen = _kept.unique();", &["`unique` cannot be restored at `nodes`"]);
    check("#[volatile] let _seen = _kept.unique();", &[]);
    check("let _beats = nodes.interval(1s).unique();", &[]);
    check("let _sum = _kept.arrival_order().scan(|| 0, |sum, n, out| { *sum += n; out.push(*sum); });", &["S0031"]);
    check(
        r#"let _log = _kept.arrival_order().persist_to("log");"#,
        &["`persist_to` cannot be restored at `nodes`", "S0031"],
    );
}
