//! Budgets for which there is no plan.

use crate::support::example;
use crate::support::plan::Ask;
use suki_optimizer::Failure;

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
