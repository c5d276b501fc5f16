//! Plans of programs that unite or separate streams answer as the programs do.

use crate::take_over::{executable, go_on_at, planned};
use crate::{Clients, Round, Shop};
use suki::prelude::*;
use suki::{Flow, Rng};
use suki_ir::{Op, Program};

#[suki::flow]
fn highest(shop: Shop, round: Round, clients: Clients) {
    let even = clients.input::<u64>("even").send(shop).map(|(_, bid)| bid);
    let odd = clients.input::<u64>("odd").send(shop).map(|(_, bid)| bid);
    let highest = even.batch(round).union(odd.batch(round)).persist().max();
    #[rate(0.0)]
    let told = highest.map(|bid| (ClientId::new(0), bid)).all_ticks();
    clients.output("told", told);
}

/// The tick merges the bids with its own result from the tick before.
#[suki::flow]
fn carried(shop: Shop, round: Round, clients: Clients) {
    let bids = clients.input::<u64>("even").send(shop).map(|(_, bid)| (bid, bid));
    let (earlier, definition) = later();
    let range = bids.batch(round).union(earlier).reduce(
        #[commutative]
        |range, other| *range = (range.0.min(other.0), range.1.max(other.1)),
    );
    let _ = definition.is(range.flat_map(|range| [range]).defer_tick());
    #[rate(0.0)]
    let told = range.flat_map(|range| [(ClientId::new(0), range)]).delta().all_ticks();
    clients.output("told", told);
}

#[suki::data]
enum Ack {
    Seen { value: u64, id: u64 },
    Stored { id: u64 },
}

#[suki::flow]
fn acknowledged(shop: Shop, clients: Clients) {
    let acks = clients.input::<Ack>("acks").send(shop);
    let seen = acks.filter_map(|(client, ack)| match ack {
        Ack::Seen { id, value } => Some((id, (client, value))),
        Ack::Stored { .. } => None,
    });
    let stored = acks.filter_map(|(_, ack)| if let Ack::Stored { id } = ack { Some((id, ())) } else { None });
    clients.output("told", seen.join(stored).map(|(id, ((client, value), ()))| (client, (id, value))));
}

/// Sends random requests to a program and to a sequence of its plans, each of which migrates the state of the one before.
#[track_caller]
fn check<T: suki::native::Element>(
    flow: &Flow,
    is_expected: fn(&Program) -> bool,
    request: fn(u64, &mut Rng) -> T,
    port: fn(&T) -> &'static str,
) {
    let (mut rng, mut unchanged, mut changed) = (Rng::new(7, 0, 0), Vec::new(), Vec::new());
    for (round, machines) in (0..).zip([1, 8, 5, 1]) {
        let (plan, requests) = (planned(flow, machines), Vec::from_iter((0..60).map(|_| request(round, &mut rng))));
        assert!(machines == 1 || is_expected(&plan), "{plan}");
        let expected = go_on_at(&executable(flow, &flow.program), &mut unchanged, &requests, port);
        assert!(!expected.is_empty());
        assert_eq!(go_on_at(&executable(flow, &plan), &mut changed, &requests, port), expected, "{plan}");
    }
}

#[test]
fn combiners_pass_a_union() {
    let bid = |round: u64, rng: &mut Rng| 1_000 * round + rng.below(1_000);
    let combines = |plan: &Program| plan.ticks.len() > 1;
    check(&suki::build(highest).expect("it is right"), combines, bid, |bid| if bid % 2 == 0 { "even" } else { "odd" });
    check(&suki::build(carried).expect("it is right"), combines, bid, |_| "even");
}

#[test]
fn clients_route_by_the_key_that_the_reader_of_each_variant_uses() {
    let ack = |_, rng: &mut Rng| match rng.below(2) {
        0 => Ack::Seen { value: rng.below(20), id: rng.below(20) },
        _ => Ack::Stored { id: rng.below(20) },
    };
    let is_routed = |plan: &Program| {
        plan.location_ids().any(|at| plan.parts(at) > 1)
            && plan.operators.iter().all(|operator| !matches!(operator.op, Op::Exchange { .. }))
    };
    check(&suki::build(acknowledged).expect("it is right"), is_routed, ack, |_| "acks");
}
