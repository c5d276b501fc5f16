//! Programs that send, join or keep more than they read, and plans that do not.

use crate::sequences::{plan, program};
use crate::support::plan::{Ask, gain, uses};
use suki_ir::{Kind, Op, OperatorId};
use suki_optimizer::{Outcome, optimize};

/// The element types of all that is sent between processes, clients aside.
fn sent(outcome: &Outcome) -> Vec<String> {
    let sends = |id: &OperatorId| matches!(outcome.plan.operator(*id).op.kind(), Kind::Hop | Kind::Move);
    let of_clients = |id: &OperatorId| {
        let input = outcome.plan.operator(*id).inputs[0];
        matches!(outcome.plan.operator(input).op, Op::Input { .. })
    };
    let all = outcome.plan.operator_ids().filter(|id| sends(id) && !of_clients(id));
    all.map(|id| outcome.streams[outcome.plan.operator(id).inputs[0].index()].element.to_string()).collect()
}

/// A helper that broadcasts and joins gets what both read, once: the payload stays at home.
#[test]
fn an_unread_payload_is_not_sent() {
    let outcome = plan(&program("payload"), 20);
    assert!(
        sent(&outcome).iter().all(|element| !element.contains("Request")),
        "{:?}\n{}",
        sent(&outcome),
        outcome.plan
    );
    assert!(uses(&outcome, "project-early") > 0, "{}", outcome.plan);
    assert!(gain(&outcome) > 3.2, "{}\n{}", gain(&outcome), outcome.plan);
}

/// What is read as a whole is sent as a whole.
#[test]
fn a_payload_that_is_read_is_sent() {
    let text = program("payload").replace("Vote { id: request.id }", "Vote { id: digest(&request) }");
    let digest = "fn digest(request: &Request) -> u64 { u64::from(request.payload[0]) }";
    let outcome = plan(&(text + digest), 20);
    assert!(sent(&outcome).iter().any(|element| element.contains("Request")), "{:?}\n{}", sent(&outcome), outcome.plan);
}

/// A value that is joined and then not read is left out of the join, and of the message to it.
#[test]
fn unread_fields_are_dropped_before_a_join() {
    let outcome = plan(&program("papers"), 4);
    assert!(sent(&outcome).iter().all(|element| !element.contains("Order")), "{:?}\n{}", sent(&outcome), outcome.plan);
    assert!(uses(&outcome, "project-before-join") > 0, "{}", outcome.plan);
}

/// After an edit, the state at a sender could withhold elements that the receiver has never had.
#[test]
fn durable_plans_do_not_combine_early() {
    let (ask, source) = (Ask::machines(5), crate::support::read(&program("bids")).0);
    // The exclusion does not depend on the time of a sync.
    let mut target = ask.target();
    target.operators.sync_us = Some(0.0);
    let outcome = optimize(&source, &Default::default(), &target.durable(), &ask.goal()).unwrap();
    assert_eq!(uses(&outcome, "combine-early"), 0, "{}", outcome.plan);
}

/// Each member sends an item once, and a price that is higher than all it has sent.
#[test]
fn members_combine_what_they_send() {
    let outcome = plan(&program("bids"), 5);
    assert_eq!(uses(&outcome, "combine-early"), 2, "{}", outcome.plan);
    let combines = |op: &Op| matches!(op, Op::Unique | Op::Merge);
    let sends = |id: &OperatorId| matches!(outcome.plan.operator(*id).op, Op::Send { .. });
    let sent = outcome.plan.operator_ids().filter(sends).map(|id| outcome.plan.operator(id).inputs[0]);
    let combined: Vec<bool> = sent.map(|id| combines(&outcome.plan.operator(id).op)).collect();
    assert_eq!(combined, [true, true], "{}", outcome.plan);
    assert!(gain(&outcome) > 1.5, "{}\n{}", gain(&outcome), outcome.plan);
}

#[test]
fn a_filter_of_one_side_is_before_the_join() {
    let outcome = plan(&program("prices"), 3);
    assert!(uses(&outcome, "filter-before-join") > 0, "{}", outcome.plan);
    let cheap = outcome.plan.operator_ids().find(|id| matches!(outcome.plan.operator(*id).op, Op::Filter(_)));
    let store = outcome.plan.location_named("store").expect("a process");
    assert_eq!(cheap.map(|id| outcome.streams[id.index()].at), Some(store), "{}", outcome.plan);
}

/// Projecting `(id, ())` to `(id, ())` changes nothing, and could be pushed across the hop again and again.
#[test]
fn an_identity_projection_crosses_a_channel_once() {
    let text = r#"
        struct Order { id: u64, items: Vec<u64> }
        process shop; process auditor; external clients;
        #[unique(id)] let orders = clients.input::<Order>("orders").send(shop);
        let checked = orders.map(|(_, order)| order).send(auditor).filter(|order| !order.items.is_empty());
        let approved = checked.map(|order| (order.id, ())).send(shop);
        let pairs = approved.join(orders.map(|(client, order)| (order.id, (client, order))));
        clients.output("approved", pairs.map(|(id, ((), (client, _)))| (client, id)));
    "#;
    let egraph = plan(text, 4).egraph;
    assert!(egraph.stop == suki_optimizer::Stop::Saturated && egraph.nodes < 20_000, "{egraph:?}");
}
