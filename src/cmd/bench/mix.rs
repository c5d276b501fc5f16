//! Compares the mix of requests that a workload drives with the rates for which its program is planned.

use suki_cost_model::{Profile, rates};
use suki_ir::check::Vocabulary;
use suki_ir::{Clause, Op, Program};

/// The factor by which the two shares of an input may differ.
const RATIO_MAX: f64 = 2.0;

/// Describes the input whose share of the driven requests differs most from its share of the rates, if that is too much.
pub fn contradiction(program: &Program, profile: &Profile) -> Option<String> {
    let rates = rates(program, &suki_ir::infer(program).0, &Vocabulary::of(program), profile);
    let driven = program.operator_ids().filter_map(|id| {
        let Op::Input { port, .. } = &program.operator(id).op else { return None };
        let weight = |clause: &Clause| match clause {
            Clause::Drive { port: driven, make } if driven == port => make.weight(),
            _ => 0,
        };
        Some((port, program.clauses().map(weight).sum::<u64>() as f64, rates.of(id).total))
            .filter(|(_, weight, _)| *weight > 0.0)
    });
    let driven = Vec::from_iter(driven);
    let (weights, all) = driven.iter().fold((0.0, 0.0), |sums, (_, weight, rate)| (sums.0 + weight, sums.1 + rate));
    let shares = driven.iter().map(|(port, weight, rate)| (port, weight / weights, rate / all));
    let ratio = |(_, driven, declared): &(_, f64, f64)| (driven / declared).max(declared / driven);
    let (port, driven, declared) =
        shares.filter(|it| ratio(it) > RATIO_MAX).max_by(|a, b| ratio(a).total_cmp(&ratio(b)))?;
    let [driven, declared] = [driven, declared].map(|share| share * 100.0);
    Some(format!("{port:?} gets {driven:.1} % of the workload's requests, but the plan is chosen for {declared:.1} %"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_weight(attribute: &str) -> Option<String> {
        let (program, errors) = suki_ir::parse(&format!(
            r#"process p; external c;
            #[rate(0.1)] let writes = c.input::<u64>("writes").send(p);
            #[rate(0.9)] let reads = c.input::<u64>("reads").send(p);
            c.output("replies", writes.union(reads));
            workload {{ drive("writes", |i, _| i); drive("reads", {attribute} |i, _| i); }}"#
        ));
        assert_eq!(errors, []);
        contradiction(&program, &Profile::default())
    }

    #[test]
    fn equal_weights_contradict_unequal_rates() {
        let expected = "\"writes\" gets 50.0 % of the workload's requests, but the plan is chosen for 10.0 %";
        assert_eq!(with_weight("").as_deref(), Some(expected));
        assert_eq!(with_weight("#[weight(9)]"), None);
    }
}
