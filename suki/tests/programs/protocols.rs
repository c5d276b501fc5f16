//! Protocols in programs of their own: with other types, and several in one program.

use crate::{Clients, locks, who_leads};
use suki::prelude::*;
use suki::protocols::{Redirect, Reply, replicated};

#[suki::data]
struct Add {
    seq: u64,
    acked: u64,
    attempt: u64,
    amount: u64,
}
#[suki::data]
struct Append {
    seq: u64,
    acked: u64,
    attempt: u64,
    word: Word,
}
#[suki::data]
struct Word(u64);

#[suki::cluster(2)]
struct Proposers;
#[suki::cluster(3)]
struct Acceptors;
#[suki::cluster(2)]
struct Replicas;

#[suki::flow]
fn two_machines(proposers: Proposers, acceptors: Acceptors, replicas: Replicas, clients: Clients) {
    let factor = 2;
    let adds = clients.input::<(MemberId<Proposers>, Add)>("adds").demux(proposers);
    let (sums, elsewhere) = replicated(adds, proposers, acceptors, replicas, |sum: &mut u64, add: Add| {
        *sum += factor * add.amount;
        *sum
    });
    clients.output("sums", sums);
    clients.output("elsewhere", elsewhere);
    let words = clients.input::<(MemberId<Proposers>, Append)>("words").demux(proposers);
    let (texts, others) = replicated(words, proposers, acceptors, replicas, |text: &mut Vec<Word>, append: Append| {
        text.push(append.word);
        text.clone()
    });
    clients.output("texts", texts);
    clients.output("others", others);

    clients.drive_again("adds", |i, acked, attempt, target: MemberId<Proposers>, _| {
        (target, Add { seq: i, acked, attempt, amount: 1 })
    });
    let answers =
        clients.answer("adds", "sums", |(_, add): &(MemberId<Proposers>, Add), sum: &Reply<u64>| add.seq == sum.seq);
    answers.linearizable(
        || 0,
        |sum, (_, add)| {
            *sum += 2 * add.amount;
            *sum
        },
        |sum| sum.value,
    );
    clients.redirect("elsewhere", |redirect: &Redirect<Proposers>| (redirect.seq, redirect.leader));
    clients.retry_after(Duration::from_millis(500));
}

#[test]
fn each_machine_has_types_of_its_own() {
    let flow = suki::build(two_machines).unwrap_or_else(|problems| panic!("{problems}"));
    let text = flow.program.to_string();
    for part in [
        "struct Command {\n    client: ClientId,\n    request: Option<Add>,\n",
        "struct Command_2 {\n    client: ClientId,\n    request: Option<Append>,\n",
        "Guarded<Vec<Word>>,",
        "struct Word(u64);",
        "if let Shift_2::Task(order, task) = shift",
        "if let Effect_2::Reply(client, reply) = effect",
        "let texts_replies_effects",
    ] {
        assert!(text.contains(part), "no `{part}` in\n{text}");
    }
    let (read, found) = suki_ir::parse(&text);
    assert!(!found.iter().any(suki_ir::Diagnostic::is_error) && read == flow.program, "{found:?}\n{text}");
}

#[test]
fn a_machine_is_one_whoever_crashes() {
    let simulation = suki::simulate(two_machines).seeds(30);
    simulation.survives(Proposers::given(), 1).survives(Acceptors::given(), 1).check();
}

#[test]
fn locks_survive_crashes() {
    let simulation = suki::simulate(locks::locks).seeds(30);
    simulation.survives(locks::Proposers::given(), 1).survives(locks::Acceptors::given(), 1).check();
}

#[test]
fn an_election_makes_progress_during_partial_partitions() {
    suki::simulate(who_leads::who_leads).faults("link").survives(who_leads::Nodes::given(), 1).seeds(1_000).check();
}
