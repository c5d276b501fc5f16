//! Routing by blocks of positions, and the plans of the textbook Multi-Paxos at the shipped prices.

use crate::checker::optimize;
use crate::support::plan::{assert_accepted, helpers, named, runs_at};
use crate::support::{example, read};
use suki_cost_model::{Flush, Profile, Target, estimate};
use suki_ir::blocks::block_field;
use suki_ir::check::Vocabulary;
use suki_ir::{Op, Program};
use suki_optimizer::{Goal, Outcome};

fn multipaxos(clients: f64) -> (Outcome, Target) {
    let (text, mut target) = (example("multipaxos"), Target::shipped("emulated-cluster").unwrap());
    target.link.turn.clients = clients;
    let goal = Goal { flush: Flush::Turn, machines_max: Some(20), ..Goal::default() };
    let outcome = optimize(&read(&text).0, &Profile::default(), &target, &goal).unwrap();
    assert_accepted(&text, &outcome);
    (outcome, target)
}

/// Lists for each channel to partitions whether it routes by blocks.
fn are_blocks(plan: &Program) -> Vec<bool> {
    let channels = plan.operators.iter().filter(|it| it.op.target().is_some_and(|to| plan.parts(to) > 1));
    channels.flat_map(|it| it.op.closures()).map(|key| block_field(key).is_some()).collect()
}

#[test]
fn one_helper_of_multipaxos_broadcasts_and_counts_by_blocks() {
    let (Outcome { plan, streams, after, .. }, target) = multipaxos(10.0);
    let [helper] = helpers(&plan)[..] else { panic!("{plan}") };
    assert_eq!(["accepts", "majorities", "chosen"].map(|it| runs_at(&plan, &streams, named(&plan, it))), [helper; 3]);
    assert_eq!(are_blocks(&plan), [true; 2], "{plan}");
    assert!(plan.location(helper).wishes.striped);

    let (scattered, streams) = read(&plan.to_string().replace(" / 64_u64", ""));
    let slower = estimate(&scattered, &streams, &Vocabulary::of(&scattered), &Profile::default(), &target, Flush::Turn);
    assert!(slower.throughput_per_s < 0.9 * after.throughput_per_s);
}

#[test]
fn many_connections_get_batchers_and_unbatchers() {
    let (Outcome { plan, streams, .. }, _) = multipaxos(600.0);
    let is_reply = |op: &Op| matches!(op, Op::Output { port, .. } if port == "replies");
    let replies = plan.operators.iter().find(|it| is_reply(&it.op)).unwrap().inputs[0];
    for (op, at) in [named(&plan, "requests"), replies].map(|id| (&plan.operator(id).op, streams[id.index()].at)) {
        assert!(plan.parts(at) > 1 && op.closures()[0].text() == "|x| x.0.clone()", "{plan}");
    }
}
