//! The network operator that defines a feedback variable appears exactly once in a plan.

use crate::support::example;
use crate::support::search::Search;
use suki_ir::Kind;
use suki_optimizer::extract::{Task, extract};

/// `forth`, on a cycle, and `other`, on none, are the same stream: half of what is sent, or what is sent of the half.
const SAME: &str = r#"
    process a; process b; external clients;
    let x = clients.input::<u64>("in").send(a);
    let y = x.map(|(client, n)| (client, n)).union(again);
    let forth = y.map(|(client, n)| (client, n / 2)).send(b);
    let other = y.send(b).map(|(client, n)| (client, n / 2));
    #[rate(0.5)]
    let back = forth.filter(|(_, n)| *n > 0).send(a);
    let again = back.map(|(client, n)| (client, n - 1));
    clients.output("out", forth);
    clients.output("other", other.filter(|(_, n)| *n > 3));
"#;

/// A definition that arrives at another place than where it is read is sent once all the same.
#[test]
#[ignore = "slow: plans Paxos twice for 30 machines"]
fn plans_have_no_unread_streams() {
    let paxos = example("paxos");
    let fused: &[&[&str]] = &[&["proposers", "replicas"]];
    for (text, machines, fused) in [(paxos.as_str(), 30, &[][..]), (&paxos, 30, fused), (SAME, 8, &[])] {
        let search = Search::of(text, "emulated-cluster", machines, fused);
        let plan = search.with(|relaxation, roles| {
            let found = extract(relaxation, &Task::THROUGHPUT).expect("a plan");
            search.plan(relaxation.problem, roles, (&found.plan, &found.score)).0
        });
        let consumers = plan.consumers();
        for id in plan.operator_ids() {
            let op = &plan.operator(id).op;
            let read = !consumers[id.index()].is_empty() || matches!(op.kind(), Kind::Sink | Kind::Effect);
            assert!(read, "nothing reads {} {id:?}\n{plan}", op.name());
        }
    }
}
