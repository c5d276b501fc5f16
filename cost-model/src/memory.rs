//! Estimates the growth of state that a program never frees.

use crate::Rates;
use suki_ir::{Op, Program, check};

/// Returns the encoded bytes that each operator retains forever, per unit of workload and over all members.
///
/// The state of `scan` and `fold` is not counted, because their closures manage it.
pub fn kept_bytes(program: &Program, rates: &Rates) -> Vec<f64> {
    let keeps = check::keeps_all(program);
    let kept = program.operator_ids().map(|id| {
        let operator = program.operator(id);
        let bytes = |input: &suki_ir::OperatorId| rates.bytes[input.index()];
        match operator.op {
            _ if !keeps[id.index()] => 0.0,
            // These store each distinct element once, however often it arrives.
            Op::Unique | Op::Quorum { .. } => rates.of(id).total * operator.inputs.first().map_or(0.0, bytes),
            _ => operator.inputs.iter().map(|input| rates.of(*input).total * bytes(input)).sum(),
        }
    });
    kept.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::Fixture;

    #[test]
    fn retained_bytes_count_unique_and_join_state() {
        let check = |chain: &str, expect: f64| {
            let fixture = Fixture::of(&format!(
                "process p; external clients;
                #[bytes(10)] let all = clients.input::<(u64, u64)>(\"in\").send(p).map(|(_, pair)| pair);
                clients.output(\"out\", {chain}.map(|x| (ClientId::new(0), x)));"
            ));
            assert_eq!(kept_bytes(&fixture.program, &fixture.rates()).iter().sum::<f64>(), expect, "{chain}");
        };
        check("all.map(|x| x)", 0.0);
        check("all.unique()", 10.0);
        check("all.join(all)", 20.0);
    }
}
