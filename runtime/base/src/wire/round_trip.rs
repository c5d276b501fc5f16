//! Checks in simulations that values of a type that is declared `#[transparent]` survive encoding.

use super::{Codec, Wire, decode};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::fmt::Debug;

/// Checks that `written`, the wire form of `value`, decodes to `value` again. Does nothing outside a simulation.
///
/// Elements need not implement `PartialEq`, so their `Debug` texts are compared. The order of lines is ignored, since a decoded hash
/// table may have another order.
///
/// # Panics
/// Panics in a simulation if the value changes. `declared` names the types whose declaration is then false.
pub fn check_round_trip<Read: DeserializeOwned + Debug>(value: &dyn Debug, written: &impl Serialize, declared: &str) {
    if !is_due() {
        return;
    }
    let mut bytes = Vec::new();
    let decoded = Wire::encode(written, &mut bytes).and_then(|()| decode::<Read>(&bytes));
    let lines = |value: &dyn Debug| {
        let mut lines: Vec<String> = format!("{value:#?}").lines().map(str::to_string).collect();
        lines.sort();
        lines
    };
    let is_same = decoded.as_ref().is_ok_and(|decoded| lines(decoded) == lines(value));
    assert!(is_same, "#[transparent] does not hold for {declared}: {value:?} is decoded as {decoded:?}");
}

/// Returns whether to check the next value. Whole processes check a sample, because the texts would take much of their time.
fn is_due() -> bool {
    on_simulated_machine!(machine => return machine.world.below(16) == 0);
    crate::environment::is_simulated()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, Serialize, serde::Deserialize)]
    #[allow(dead_code, reason = "the check compares `Debug` texts")]
    struct Visit {
        page: u64,
        #[serde(skip)]
        nth: u64,
    }

    fn check(visit: &Visit) {
        check_round_trip::<Visit>(visit, visit, "`Visit`");
    }

    #[test]
    #[should_panic(expected = "for `Visit`: Visit { page: 1, nth: 2 } is decoded as Ok(Visit { page: 1, nth: 0 })")]
    fn a_simulation_reports_the_first_value_that_changes() {
        check(&Visit { page: 0, nth: 3 });
        crate::environment::simulate();
        check(&Visit { page: 1, nth: 0 });
        check(&Visit { page: 1, nth: 2 });
    }
}
