//! Programs that send, join or keep more than they read, and plans that do not.

use crate::support::microbenchmark;
use crate::support::plan::{Ask, gain, uses};
use suki_ir::{Op, OperatorId};
use suki_optimizer::optimize;

/// After an edit, the state at a sender could withhold elements that the receiver has never had.
#[test]
fn durable_plans_do_not_combine_early() {
    let (ask, source) = (Ask::machines(5), crate::support::read(&microbenchmark("bids")).0);
    // The exclusion does not depend on the time of a sync.
    let mut target = ask.target();
    target.operators.sync_us = Some(0.0);
    let outcome = optimize(&source, &Default::default(), &target.durable(), &ask.goal()).unwrap();
    assert_eq!(uses(&outcome, "combine-early"), 0, "{}", outcome.plan);
}

/// Each member sends an item once, and a price that is higher than all it has sent.
#[test]
fn members_combine_what_they_send() {
    let outcome = Ask::machines(5).checked(&microbenchmark("bids"));
    assert_eq!(uses(&outcome, "combine-early"), 2, "{}", outcome.plan);
    let combines = |op: &Op| matches!(op, Op::Unique | Op::Merge);
    let sends = |id: &OperatorId| matches!(outcome.plan.operator(*id).op, Op::Send { .. });
    let sent = outcome.plan.operator_ids().filter(sends).map(|id| outcome.plan.operator(id).inputs[0]);
    let combined: Vec<bool> = sent.map(|id| combines(&outcome.plan.operator(id).op)).collect();
    assert_eq!(combined, [true, true], "{}", outcome.plan);
    assert!(gain(&outcome) > 1.5, "{}\n{}", gain(&outcome), outcome.plan);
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
    let egraph = Ask::machines(4).checked(text).egraph;
    assert!(egraph.stop == suki_optimizer::Stop::Saturated && egraph.nodes < 20_000, "{egraph:?}");
}
