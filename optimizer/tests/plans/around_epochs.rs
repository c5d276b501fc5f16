//! Plans that change the operators before, behind and beside epochs.

use crate::composition::assert_gains;
use crate::sequences::{planned, program};
use crate::support::plan::{assert_refused, gain, named};
use crate::support::{example, read};
use suki_optimizer::Outcome;

const BATCHES: &str = r#"
    process p; external clients; epoch e at p: batches(2ms);
    let checked = clients.input::<u64>("in").send(p).map(#[cost_ns(5_000)] |(client, n)| (client, n / 7));
    let entered = checked.batch(e); let distinct = entered.unique(); let left = distinct.all_ticks();
    clients.output("out", left);"#;

#[test]
fn an_unrelated_epoch_costs_no_throughput() {
    let job = "process side; epoch job at side: whole; rounds level in job;
        let found: u64 = side.source_iter(|| vec![8u64]).batch(job).batch(level).union(halves.next_round());
        let halves: u64 = found.filter(|n| *n > 0).map(|n| n / 2).send(side);
        let _printed = found.all_ticks().count().write_to(stdout());";
    for text in [example("kvs"), program("peak")] {
        assert_gains(&format!("{text} {job}"), 0.9 * gain(&planned(&text, false)));
    }
}

#[test]
fn the_operators_of_an_epoch_must_keep_their_inputs() {
    let Outcome { mut plan, certificate, .. } = planned(BATCHES, false);
    let (left, entered) = (named(&plan, "left"), named(&plan, "entered"));
    plan.operators[left.index()].inputs = vec![entered];
    assert_refused(&read(BATCHES).0, &plan, &certificate, "reads another stream");
}
