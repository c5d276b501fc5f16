//! The examples with epochs are the programs of their `.ir` files, and the cart is atomic.

use crate::Clients;
use suki::prelude::*;
use suki_examples::epochs::cart::{self, Op, Reply, Request, STOCK};
use suki_examples::epochs::{bfs, nexmark, word_count};
use suki_ir::Program;

#[test]
fn each_example_has_the_operators_of_its_text() {
    let flows = [
        ("bfs", suki::build(bfs::bfs)),
        ("cart", suki::build(cart::cart)),
        ("nexmark", suki::build(nexmark::nexmark)),
        ("word_count", suki::build(word_count::word_count)),
    ];
    for (name, flow) in flows {
        let flow = flow.unwrap_or_else(|problems| panic!("{name}:\n{problems}"));
        let expected = super::written(&format!("epochs/{name}"));
        // Rust needs another order of statements for cycles.
        let operators = |program: &Program| {
            let with_inputs = |it: &suki_ir::Operator| {
                (it.op.clone(), it.inputs.iter().map(|id| program.operator(*id).op.clone()).collect())
            };
            let mut all: Vec<(suki_ir::Op, Vec<suki_ir::Op>)> = program.operators.iter().map(with_inputs).collect();
            all.sort();
            all
        };
        assert_eq!((&flow.program.locations, &flow.program.ticks), (&expected.locations, &expected.ticks), "{name}");
        assert_eq!(operators(&flow.program), operators(&expected), "{name}");
    }
}

#[test]
fn the_checkouts_of_one_epoch_get_all_of_their_items_or_none() {
    let refusals = |buyers: u64| {
        let requests =
            (0..buyers).flat_map(|user| [Op::Checkout, Op::Add(7)].map(|op| Request { seq: user, user, op }));
        let replies = suki::simulate(cart::cart).send("requests", requests).replies::<Reply>("replies");
        assert_eq!(replies.len() as u64, 2 * buyers);
        replies.iter().filter(|reply| reply.refused).count() as u64
    };
    assert_eq!((refusals(STOCK), refusals(STOCK + 1)), (0, STOCK + 1));
}

#[test]
fn the_cart_answers_every_request() {
    suki::simulate(cart::cart).seeds(30).check();
}

#[suki::process]
struct Front;
#[suki::process]
struct Back;
#[suki::epoch(Front, windows(10ms).idle_after(4ms))]
struct Pane;

#[suki::flow]
fn two_entries(front: Front, back: Back, clients: Clients, pane: Pane) {
    let busy = clients.input::<u64>("busy").send(front).window(pane, |x| x.1);
    let quiet = clients.input::<u64>("quiet").send(front).window(pane, |x| x.1);
    clients.output("late", busy.late().union(quiet.late()));
    clients.output("counts", busy.union(quiet).send(back).key_by(|x| x.0).count().entries().all_ticks());
}

#[test]
fn idle_entries_do_not_keep_windows_open() {
    let replies = |port| suki::simulate(two_entries).send("busy", [1_u64, 2, 15, 3, 31]).replies::<u64>(port);
    assert_eq!((replies("counts"), replies("late")), (vec![2, 1, 1], vec![3]));
}

#[suki::epoch(Front, batches(1ms))]
struct Atom;

#[suki::flow]
fn numbered(front: Front, back: Back, atom: Atom) {
    let _saved = front.source_iter(|| 0..5_u64).batch(atom).send(back).count().write_to(suki::csv("counts"));
}

#[test]
fn a_finite_source_ends_batches() {
    assert_eq!(suki::simulate(numbered).files(), [("counts/0.csv".to_string(), "5\n".to_string())].into());
    suki::simulate(numbered).seeds(30).check();
}
