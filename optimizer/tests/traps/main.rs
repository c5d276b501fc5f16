//! Counterexamples to unsound rewrites. Each rewrite is absent from the saturated e-graph, and appears if its side condition is
//! dropped.
#![allow(missing_docs)]

#[path = "../support/mod.rs"]
mod support;

mod clients;
mod delivery;
mod domains;
mod groups;
mod inventory;
mod keys;
mod logs;
mod order;
mod promises;
mod senders;
mod shares;
mod state;
mod ticks;

use suki_rewrites::language::condition::Condition;
use support::world::World;

/// A counter-example.
struct Trap {
    /// What goes wrong.
    name: &'static str,
    /// The program that it goes wrong in.
    text: &'static str,
    /// Conditions without which it goes wrong: all must be dropped, each of them alone prevents it.
    conditions: &'static [Condition],
    /// Whether the wrong rewrite is in a space.
    wrong: fn(&World) -> bool,
}

fn all() -> Vec<Trap> {
    [
        clients::traps(),
        delivery::traps(),
        domains::traps(),
        groups::traps(),
        keys::traps(),
        order::traps(),
        promises::traps(),
        senders::traps(),
        shares::traps(),
        state::traps(),
        ticks::traps(),
    ]
    .into_iter()
    .flatten()
    .collect()
}

#[test]
fn no_wrong_rewrite_is_in_the_space() {
    let wrong = all().into_iter().filter(|trap| (trap.wrong)(&World::of(trap.text, &[])));
    let wrong: Vec<&str> = wrong.map(|trap| trap.name).collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn every_wrong_rewrite_is_in_the_space_without_its_condition() {
    let missing = all().into_iter().filter(|trap| !(trap.wrong)(&World::of(trap.text, trap.conditions)));
    let missing: Vec<&str> = missing.map(|trap| trap.name).collect();
    assert!(missing.is_empty(), "{missing:#?}");
}

/// Where two conditions prevent the same thing, each of them does.
#[test]
fn each_condition_of_a_trap_prevents_it() {
    for trap in all() {
        for held in trap.conditions {
            let dropped: Vec<_> = trap.conditions.iter().copied().filter(|condition| condition != held).collect();
            assert!(!(trap.wrong)(&World::of(trap.text, &dropped)), "{}: {held:?} does not prevent it", trap.name);
        }
    }
}
