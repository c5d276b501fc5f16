//! Flows that exist only for these campaigns.

use crate::inventory::{Reserve, Reserved, inventory};
use suki::prelude::*;
use suki::protocols::{Redirect, Reply, replicated_by_key};

#[suki::external]
pub struct Clients;
#[suki::process(durable)]
pub struct Desk;

/// Passes requests on to the inventory. Their serial numbers show a request that is lost, repeated or undecided.
#[suki::flow]
pub fn tickets(desk: Desk, clients: Clients) {
    let answers = clients.input::<(u64, u64)>("wishes").send(desk).ask::<Reserve, Reserved>(
        "inventory",
        "reserve",
        "reserved",
        |id, (_, wish)| Reserve { id, item: wish.1.to_string() },
        |reserved| reserved.id,
    );
    clients.output(
        "tickets",
        answers.map(|((client, wish), answer)| (client, (wish.0, answer.ok().and_then(|it| it.serial)))),
    );
    clients.drive::<(u64, u64)>("wishes", |i, rng| (i, rng.below(4)));
    clients.observe("tickets", View::Bag);
    let answers =
        clients.answer("wishes", "tickets", |wish: &(u64, u64), ticket: &(u64, Option<u64>)| wish.0 == ticket.0);
    answers
        .linearizable(|| 0_u64, |sold, _| Some(std::mem::replace(sold, *sold + 1)), |ticket| ticket.1)
        .per_key(|wish| wish.1);
}

#[test]
fn a_program_is_simulated_with_its_callee() {
    suki::simulate(tickets).callee(inventory).seeds(3).check();
}

#[test]
#[should_panic(expected = "cannot simulate tickets without `inventory`")]
fn a_missing_callee_is_named() {
    suki::simulate(tickets).check();
}

#[test]
fn a_program_that_is_declared_durable_loses_power_by_default() {
    let crate::Subject { flow, executable, .. } = crate::Subject::new(inventory, None);
    let report = suki::campaign(&flow, &executable, Default::default(), ["--seeds=50".into()].into_iter())
        .map(|(report, _)| report);
    assert!(report.as_ref().is_ok_and(|it| it.violations.is_empty() && it.faults["power"] > 0), "{report:?}");
}

#[suki::data]
pub struct Swap {
    pub seq: u64,
    pub acked: u64,
    pub attempt: u64,
    pub key: u64,
}

#[suki::cluster(2, rejoin)]
pub struct Proposers;
#[suki::cluster(3, rejoin, durable)]
pub struct Acceptors;
#[suki::cluster(3, rejoin, durable = lazy)]
pub struct Replicas;

/// Replicated registers with a cluster for each role, each with another kind of storage.
#[suki::flow]
pub fn roles(proposers: Proposers, acceptors: Acceptors, replicas: Replicas, clients: Clients) {
    let swaps = clients.input::<(MemberId<Proposers>, Swap)>("swaps").demux(proposers);
    let (replies, redirects) = replicated_by_key(
        swaps,
        proposers,
        acceptors,
        replicas,
        |swap: &Swap| swap.key,
        |last: &mut Option<u64>, swap| last.replace(swap.seq),
    );
    clients.output("replies", replies);
    clients.output("redirects", redirects);
    clients.drive_again("swaps", |seq, acked, attempt, target: MemberId<Proposers>, rng| {
        (target, Swap { seq, acked, attempt, key: rng.below(10) })
    });
    clients.redirect("redirects", |redirect: &Redirect<Proposers>| (redirect.seq, redirect.leader));
    clients.retry_after(Duration::from_millis(500));
    let answers =
        clients.answer("swaps", "replies", |(_, swap): &(MemberId<Proposers>, Swap), reply: &Reply<Option<u64>>| {
            swap.seq == reply.seq
        });
    answers
        .linearizable(|| None, |last, (_, swap)| last.replace(swap.seq), |reply| reply.value)
        .per_key(|(_, swap)| swap.key);
}

/// This seed isolates an acceptor for longer than its lease. It runs no replica and no proposer, so it reports no status.
#[test]
fn an_isolated_acceptor_is_not_ready() {
    let report = crate::Subject::new(roles, None).run("--first-seed 8 --seeds 1 --faults partition");
    assert_eq!(report.violations, []);
}

#[suki::epoch(Desk, windows(1s))]
pub struct Pane;

/// A state that every snapshot loses.
#[derive(Clone, Debug, Default, PartialEq, serde::Serialize, serde::Deserialize)]
struct Forgetful {
    #[serde(skip)]
    count: u64,
}

impl Forgetful {
    fn next(&mut self) -> String {
        self.count += 1;
        self.count.to_string()
    }
}

#[suki::flow]
pub fn numbered(desk: Desk, pane: Pane) {
    #[accept(S0110)]
    let rows =
        desk.read_from::<String>(suki::lines("../tests/faults/times.txt")).window(pane, |it| it.parse().unwrap_or(0));
    let _numbers =
        rows.sort().scan(|| Forgetful::default(), |state, _, out| out.push(state.next())).write_to(suki::lines("out"));
}

#[test]
fn a_short_job_is_restored_from_snapshots_between_its_windows() {
    let report = crate::Subject::new(numbered, None).run("--seeds 100 --shrink no");
    let is_found = |why: &str| why.contains("out/") || why.contains("`#[serde(skip)]`");
    assert!(report.violations.iter().any(|it| it.seed > 0 && is_found(&it.why)), "{report:?}");
}
