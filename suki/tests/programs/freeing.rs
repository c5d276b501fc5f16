//! A keyed `scan` frees a key whose state is back at its initial value, and only then.

use super::take_over::{Ask, executable, go_on};
use super::{Clients, Shop};
use suki::Flow;
use suki::prelude::*;

#[suki::data]
struct Open {
    ids: Vec<u64>,
}

/// Its encoding never changes.
#[suki::data]
struct Hidden {
    #[serde(skip)]
    count: u64,
}

/// Answers every second request for an item with the ids of both.
#[suki::flow]
fn pairs(shop: Shop, clients: Clients) {
    let told = clients.input::<Ask>("asks").send(shop).key_by(|(_, ask)| ask.item).arrival_order().scan(
        || Open { ids: Vec::new() },
        |open, (client, ask), out| {
            open.ids.push(ask.id);
            if open.ids.len() == 2 {
                out.push((client, open.ids.drain(..).sum::<u64>()));
            }
        },
    );
    clients.output("told", told.values());
}

#[suki::flow]
fn hidden(shop: Shop, clients: Clients) {
    let told = clients.input::<Ask>("asks").send(shop).key_by(|(_, ask)| ask.item).arrival_order().scan(
        || Hidden { count: 0 },
        |hidden, (client, _), out| {
            hidden.count += 1;
            out.push((client, hidden.count));
        },
    );
    clients.output("told", told.values());
}

/// Returns the replies to requests for these items, and a measure of the snapshot's size afterwards.
fn run(flow: &Flow, items: impl IntoIterator<Item = u32>) -> (Vec<u64>, usize) {
    let asks: Vec<Ask> = (0..).zip(items).map(|(id, item)| Ask { id, item, buyer: 0 }).collect();
    let mut states = Vec::new();
    let replies = go_on(&executable(flow, &flow.program), &mut states, &asks);
    let mut replies: Vec<u64> =
        replies.into_iter().map(|reply| u64::from_le_bytes(reply.try_into().expect("it is a number"))).collect();
    replies.sort_unstable();
    (replies, format!("{states:?}").len())
}

#[test]
fn finished_keys_leave_no_state() {
    let flow = suki::build(pairs).expect("it is right");
    let empty = run(&flow, []).1;
    assert_eq!(run(&flow, (0..2_000).map(|i| i / 2)), ((0..1_000).map(|i| 4 * i + 1).collect(), empty));
    let (replies, size) = run(&flow, [7, 7, 7, 8, 7]);
    assert!(replies == [1, 6] && size > empty, "{replies:?}");
}

#[test]
fn a_state_with_a_skipped_field_is_retained() {
    let flow = suki::build(hidden).expect("it is right");
    assert_eq!(run(&flow, [7, 7, 7]).0, [1, 2, 3]);
    assert_eq!(flow.warnings[0].message, "`scan` never frees a key: no step restores the initial value");
}
