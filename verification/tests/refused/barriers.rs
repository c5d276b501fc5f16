//! Plans with a barrier: the optimizer's plan is accepted, and refused after one change.

use super::{assert_refused, planned};
use crate::checker::check;
use crate::support::program;
use suki_ir::barrier::{Step, remove};
use suki_ir::{Op, OperatorId, Program};
use suki_rewrites::Origin;

const QUOTA: &str = include_str!("../../../optimizer/tests/programs/quota.ir");
const FLAGS: &str = include_str!("../../../optimizer/tests/programs/flags.ir");
const TARIFF: &str = include_str!("../../../optimizer/tests/programs/tariff.ir");
const SETTINGS: &str = include_str!("../../../optimizer/tests/programs/settings.ir");
const VOTERS: &str = include_str!("../../../optimizer/tests/programs/voters.ir");

fn find(plan: &Program, step: Step) -> OperatorId {
    plan.operator_ids().find(|id| plan.operator(*id).op == Op::Barrier(step)).expect("the plan has the step")
}

#[test]
fn copies_need_their_barrier() {
    for source in [QUOTA, FLAGS, TARIFF, VOTERS] {
        let (plan, mut certificate) = planned(source);
        let (plan, kept) = remove(&plan).expect("it is wired correctly");
        certificate.placements = kept.iter().map(|id| certificate.placements[id.index()].clone()).collect();
        for Origin { plan, .. } in &mut certificate.origins {
            *plan = OperatorId::new(kept.binary_search(plan).expect("barriers have no origins"));
        }
        assert!(check(&program(source), &plan, &certificate).is_err(), "{plan}");
    }
}

#[test]
fn results_must_wait_for_all_partitions() {
    for source in [QUOTA, TARIFF, VOTERS, SETTINGS] {
        let (plan, certificate) = planned(source);
        let hold = find(&plan, Step::Hold);
        let [held, signals] = plan.operator(hold).inputs[..] else { panic!("it has two inputs") };
        for half in &plan.operator(signals).inputs {
            let mut deaf = plan.clone();
            deaf.operators[hold.index()].inputs[1] = *half;
            assert_refused(&program(source), &deaf, &certificate, "not wired correctly");
        }
        let mut leaking = plan.clone();
        let inputs = leaking.operators.iter_mut().flat_map(|operator| &mut operator.inputs);
        inputs.filter(|input| **input == hold).for_each(|input| *input = held);
        assert_refused(&program(source), &leaking, &certificate, "not wired correctly");
    }
}

#[test]
fn requests_that_raise_a_maximum_must_have_no_order() {
    const OFFERS: &str = r#"
        process p; external clients; tick t at p;
        let asks = clients.input::<u64>("asks").send(p).unordered().batch(t);
        let highest = asks.map(|(_, offer)| offer).persist().max();
        let replies = asks.cross_singleton(highest).map(|((client, offer), highest)| (offer, (client, *highest)))
            .key_by(|(offer, _)| *offer).max().entries().map(|(offer, (_, (client, highest)))| (client, (offer, highest)));
        clients.output("replies", replies.all_ticks());"#;
    let (plan, certificate) = planned(OFFERS);
    let unordered = |program: &Program| {
        program.operator_ids().find(|id| program.operator(*id).op == Op::Unordered).expect("it discards the order")
    };
    let (planned, written) = (unordered(&plan), unordered(&program(OFFERS)));
    for ordered in [".filter(|_| true)", ".arrival_order()"] {
        let source = OFFERS.replace(".unordered()", ordered);
        let (mut plan, mut certificate) = (plan.clone(), certificate.clone());
        let op = program(&source).operator(written).op.clone();
        certificate.origins.extend((op == Op::ArrivalOrder).then_some(Origin { plan: planned, source: written }));
        certificate.origins.sort_by_key(|origin| (origin.plan, origin.source));
        plan.operators[planned.index()].op = op;
        assert_refused(&program(&source), &plan, &certificate, "contribute to the shared maximum have an order");
    }
}

#[test]
fn a_sequencer_must_not_swap_its_streams() {
    let (plan, certificate) = planned(SETTINGS);
    let [floors, fees] = ["floors", "fees"].map(|name| {
        let reads = |input: &OperatorId| plan.operator(*input).name.as_deref() == Some(name);
        plan.operators.iter().position(|it| it.inputs.iter().any(reads)).expect("it is packed")
    });
    let mut swapped = plan.clone();
    swapped.operators.swap(floors, fees);
    assert_refused(&program(SETTINGS), &swapped, &certificate, "not proved equal");
}

#[test]
fn settings_must_share_one_channel() {
    let (mut plan, certificate) = planned(SETTINGS);
    let named =
        |name: &str| plan.operator_ids().find(|id| plan.operator(*id).name.as_deref() == Some(name)).expect(name);
    let (channel, unpacked, fees) = (named("barrier_events"), named("barrier_events_2"), named("fees"));
    plan.operators[unpacked.index()] = suki_ir::Operator::new(plan.operator(channel).op.clone(), vec![fees]);
    assert_refused(&program(SETTINGS), &plan, &certificate, "sequencer is not wired");
}
