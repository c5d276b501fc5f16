//! The cases without a gain or without a plan.

use crate::support::plan::{Ask, gain, helpers};
use crate::support::{example, with_fixed_addresses};
use suki_optimizer::Failure;

#[test]
fn one_box_has_no_helpers() {
    for (name, text) in [("voting", with_fixed_addresses("voting")), ("paxos", example("paxos"))] {
        let outcome = Ask::loopback().of(&text);
        assert_eq!(helpers(&outcome.plan), [], "{name}:\n{}", outcome.plan);
        assert!((gain(&outcome) - 1.0).abs() < 1e-3, "{name}: {}", gain(&outcome));
    }
}

#[test]
fn a_budget_below_the_program_is_an_error() {
    for (name, machines) in [("voting", 4), ("two_pc", 4), ("kvs", 1), ("paxos", 8)] {
        assert!(Ask::machines(machines).try_of(&example(name)).is_ok(), "{name} fits {machines}");
        match Ask::machines(machines - 1).try_of(&example(name)).map(|_| ()) {
            Err(Failure::Budget { budget, needed }) => {
                assert_eq!((budget, needed), (machines - 1, u64::from(machines)), "{name}");
            }
            other => panic!("{name} with {}: {other:?}", machines - 1),
        }
    }
}
