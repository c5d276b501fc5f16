//! Clusters whose members come and go, and lazy durability.

use crate::support::{Case, by};
use crate::{all_refused, changed};

const STORE: &str = r#"
process front;
#[rejoin] #[durable(lazy)] cluster nodes[3];
external clients;
let asked = clients.input::<u64>("in").send(front);
let writes = asked.broadcast(nodes);
#[volatile] let reads = asked.filter(|(_, n)| *n == 0).broadcast(nodes);
let keyed = writes.union(reads).key_by(|(client, _)| *client);
let sums: (ClientId, u64) = keyed.arrival_order()
    .scan(|| 0u64, |sum, (_, n), out| { *sum += n; out.push(*sum); })
    .entries();
#[synced] let votes = sums.send(front);
#[volatile] let recent: u64 = writes.arrival_order().scan(|| 0u64, |count, _, out| { *count += 1; out.push(*count); });
let _ready = recent.ready();
clients.output("out", votes.map(|(_, sum)| sum));
"#;

fn planned(find: &str, replace: &str) -> Case {
    assert_eq!(STORE.matches(find).count(), 1, "{find}");
    Case::new(STORE, &STORE.replace(find, replace), &[])
}

#[test]
fn plans_preserve_synced_and_volatile() {
    // A plan that differs from its source in a fact that means nothing to the checker.
    planned("let writes", "#[rate(2.0)] let writes").accepted();
    all_refused(vec![
        ("a vote leaves before the sync", planned("#[synced] ", ""), "the source declares #[synced]"),
        ("writes are not logged", planned("let writes", "#[volatile] let writes"), "is volatile, unlike"),
        ("a later stage is not logged", planned("let keyed", "#[volatile] let keyed"), "is volatile, unlike"),
        ("reads are logged", planned("#[volatile] let reads", "let reads"), "is volatile only in the source"),
        ("a count is restored", planned("#[volatile] let recent", "let recent"), "is volatile only in the source"),
    ]);
}

#[test]
fn plans_preserve_the_attributes_of_clusters() {
    all_refused(vec![
        ("the cluster syncs eagerly", planned("#[durable(lazy)]", "#[durable]"), "nodes"),
        ("the cluster has more slots", planned("#[rejoin]", "#[rejoin] #[slots(5)]"), "nodes"),
    ]);
}

#[test]
fn only_the_root_process_reports_readiness() {
    let plan = STORE
        .replace("external clients;", "external clients;\nhelper aside of nodes[1];")
        .replace("recent.ready()", "recent.gather(aside).ready()");
    all_refused(vec![("`ready` at a helper", Case::new(STORE, &plan, &[]), "cannot run at the helper")]);
}

const WORK: &str = r#"
process front;
#[rejoin] cluster workers[2];
external clients;
let asked = clients.input::<u64>("in").send(front);
let told = asked.broadcast(workers);
let fresh = told.unique();
clients.output("out", fresh);
"#;

fn with_helper(plan: &str) -> String {
    plan.replace("external clients;", "external clients;\nhelper parts of workers[2];")
}

/// Each element of a partitioned hop has one route, so it is lost or not as in the source.
#[test]
fn a_lossy_hop_may_arrive_partitioned() {
    let plan = with_helper(&WORK.replace("broadcast(workers)", "broadcast(parts, |x| x.0.clone())"));
    Case::new(WORK, &plan, &[("told", by("0")), ("fresh", by("0"))]).accepted();
}

#[test]
fn a_hop_to_a_member_that_may_leave_is_not_duplicated() {
    let plan = WORK.replace("let fresh = told", "let again = asked.broadcast(workers);\nlet fresh = told.union(again)");
    let duplicated = changed(Case::new(WORK, &plan, &[]), |case| {
        let (told, again) = (case.named("told"), case.named("again"));
        let origin = *case.certificate.origins.iter().find(|origin| origin.plan.index() == told).expect("an origin");
        case.certificate.origins.push(suki_rewrites::Origin { plan: suki_ir::OperatorId(again as u32), ..origin });
        case.certificate.origins.sort_by_key(|origin| origin.plan);
    });
    all_refused(vec![("each copy loses other elements", duplicated, "a lossy channel is duplicated")]);
}
