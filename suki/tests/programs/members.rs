//! Clusters whose members come and go, and one cluster in several roles.

use crate::{Clients, bare, jobs};
use suki::prelude::*;
use suki::protocols::{Redirect, Reply, gossip, pool, replicated};

#[suki::process]
struct Front;
#[suki::cluster(3, rejoin, slots = 7, durable = lazy)]
struct Nodes;
#[suki::cluster(3)]
struct Fixed;

/// `Change` is qualified, because the example `shop` in this executable has a data type of that name.
const STORE: &str = r#"
    process front;
    #[rejoin] #[slots(7)] #[durable(lazy)] cluster nodes[3];
    external clients;
    let asked = clients.input::<u64>("in").send(front).arrival_order();
    let writes = asked.round_robin(nodes);
    #[volatile] let reads = asked.map(|(client, _)| (client, 0u64)).broadcast(nodes);
    let sums: (ClientId, u64) = writes.union(reads).arrival_order().scan(|| 0u64, |sum, (client, n), out| {
        *sum += n;
        out.push((client, *sum + self_incarnation().id));
    });
    #[synced] let votes = sums.send(front);
    clients.output("out", votes.map(|(_, sum)| sum));
    let _ready = nodes.members(nodes).filter_map(|change| match change {
        crate::__unconfirmed::Change::Wanted { version, .. } => Some(version),
        _ => None,
    }).ready();"#;

#[rustfmt::skip] // Closures are written as in the text.
#[suki::flow]
fn store(front: Front, nodes: Nodes, clients: Clients) {
    let asked = clients.input::<u64>("in").send(front).arrival_order();
    let writes = asked.round_robin(nodes);
    #[volatile] let reads = asked.map(|(client, _)| (client, 0u64)).broadcast(nodes);
    let sums = writes.union(reads).arrival_order().scan(|| 0u64, |sum, (client, n), out| {
        *sum += n;
        out.push((client, *sum + self_incarnation().id));
    });
    #[synced] let votes = sums.send(front);
    clients.output("out", votes.map(|(_, sum)| sum));
    let _ready = nodes.members(nodes).filter_map(|change| match change {
        Change::Wanted { version, .. } => Some(version),
        _ => None,
    }).ready();
}

#[test]
fn both_languages_declare_the_same_program() {
    let found = suki::build(store).unwrap_or_else(|problems| panic!("{problems}")).program;
    let (expect, errors) = suki_ir::parse(STORE);
    assert_eq!(errors, []);
    assert_eq!(found.locations, expect.locations);
    let operators = |program: &suki_ir::Program| program.operators.iter().map(bare).collect::<Vec<_>>();
    assert_eq!(operators(&found), operators(&expect), "{found}");
    let (read, errors) = suki_ir::parse(&found.to_string());
    assert!(!errors.iter().any(suki_ir::Diagnostic::is_error) && read == found, "{errors:?}\n{found}");
}

#[test]
fn clusters_know_their_sizes() {
    assert_eq!([Nodes::founders(), Nodes::slots()], [3, 7]);
    assert_eq!([Fixed::members(), Fixed::founders(), Fixed::slots()], [3; 3]);
}

#[suki::flow]
fn incarnations(front: Front, nodes: Nodes, clients: Clients) {
    let asked = clients.input::<u64>("asked").send(front);
    #[accept(S0031)]
    let checked = asked.broadcast(nodes).arrival_order().scan(
        || self_incarnation().id,
        |id, asked, out| {
            assert_eq!(*id, self_incarnation().id);
            out.push(asked);
        },
    );
    clients.output("checked", checked);
    clients.output("answers", asked);
    clients.drive("asked", |i, _| i);
    clients.answer("asked", "answers", |asked: &u64, answer: &u64| asked == answer);
    clients.observe("answers", View::Set);
    clients.retry_after(Duration::from_millis(200));
}

#[test]
fn initial_state_sees_the_incarnation_of_its_member() {
    suki::simulate(incarnations).faults("wipe,resize").seeds(50).check();
}

#[suki::data]
struct Add {
    seq: u64,
    acked: u64,
    attempt: u64,
    amount: u64,
}

#[suki::flow]
fn all_roles(nodes: Fixed, clients: Clients) {
    let adds = clients.input::<(MemberId<Fixed>, Add)>("adds").demux(nodes);
    let (sums, elsewhere) = replicated(adds, nodes, nodes, nodes, |sum: &mut u64, add: Add| {
        *sum += add.amount;
        *sum
    });
    clients.output("sums", sums);
    clients.output("elsewhere", elsewhere);

    clients.drive_again("adds", |i, acked, attempt, target: MemberId<Fixed>, _| {
        (target, Add { seq: i, acked, attempt, amount: 1 })
    });
    let answers =
        clients.answer("adds", "sums", |(_, add): &(MemberId<Fixed>, Add), sum: &Reply<u64>| add.seq == sum.seq);
    answers.linearizable(
        || 0,
        |sum, (_, add)| {
            *sum += add.amount;
            *sum
        },
        |sum| sum.value,
    );
    clients.redirect("elsewhere", |redirect: &Redirect<Fixed>| (redirect.seq, redirect.leader));
    clients.retry_after(Duration::from_millis(500));
}

#[test]
fn one_cluster_plays_all_roles_of_a_protocol() {
    let program = suki::build(all_roles).unwrap_or_else(|problems| panic!("{problems}")).program;
    let (read, errors) = suki_ir::parse(&program.to_string());
    assert!(!errors.iter().any(suki_ir::Diagnostic::is_error) && read == program, "{errors:?}\n{program}");
    suki::simulate(all_roles).seeds(20).survives(Fixed::given(), 1).check();
}

#[test]
fn a_pool_has_one_result_for_each_job() {
    suki::simulate(jobs::jobs).seeds(300).check();
}

#[suki::cluster(2, rejoin, slots = 16)]
struct Workers;

#[suki::flow]
fn dealt(front: Front, workers: Workers, clients: Clients) {
    let jobs = clients.input::<u64>("jobs").send(front).arrival_order();
    #[accept(S0031)]
    clients.output("results", jobs.round_robin(workers).send(front).map(|(_, result)| result));
    clients.drive("jobs", |i, _| i);
    clients.answer("jobs", "results", |job: &u64, result: &u64| job == result);
}

#[test]
fn round_robin_skips_vacant_slots() {
    suki::simulate(dealt).faults("none").seeds(20).check();
}

/// The faults that the pool survives do lose jobs.
#[test]
#[should_panic(expected = "lost")]
fn round_robin_alone_loses_jobs() {
    suki::simulate(dealt).seeds(300).check();
}

#[suki::flow]
fn doubled(front: Front, workers: Fixed, clients: Clients) {
    let jobs = clients.input::<u64>("jobs").send(front);
    clients.output("results", pool(jobs, front, workers, |(client, n): (ClientId, u64)| (client, 2 * n)));
}

/// There are more jobs than the workers take at once.
#[test]
fn a_pool_works_with_fixed_members() {
    let mut results = suki::simulate(doubled).send("jobs", 0..200_u64).replies::<u64>("results");
    results.sort_unstable();
    assert_eq!(results, (0..200).map(|n| 2 * n).collect::<Vec<_>>());
}

#[suki::cluster(2, rejoin, slots = 4)]
struct Peers;

#[suki::flow]
fn largest(front: Front, peers: Peers, clients: Clients) {
    let numbers = clients.input::<u64>("numbers").send(front);
    let points = numbers.arrival_order().round_robin(peers).map(|(_, n)| Max::new(n));
    let known = gossip(points, peers, Duration::from_millis(50));
    clients.output(
        "largest",
        known.map(
            #[monotone]
            |largest| (ClientId::new(0), largest),
        ),
    );
    clients.output("taken", numbers);
    clients.drive("numbers", |i, _| i);
    clients.answer("numbers", "taken", |n: &u64, taken: &u64| n == taken);
    clients.observe("taken", View::Bag);
    clients.observe("largest", View::Lattice);
}

#[test]
fn gossip_converges_among_members_that_come_and_go() {
    suki::simulate(largest).seeds(100).check();
}
