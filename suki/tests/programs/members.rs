//! Clusters whose members come and go, and one cluster in several roles.

use crate::bare;
use suki::prelude::*;
use suki::protocols::{Redirect, Reply, replicated};

#[suki::process]
struct Front;
#[suki::cluster(3, rejoin, slots = 7, durable = lazy)]
struct Nodes;
#[suki::cluster(3)]
struct Fixed;
#[suki::external]
struct Clients;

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
        Change::Wanted { version, .. } => Some(version),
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
