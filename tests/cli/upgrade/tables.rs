//! A table whose keys are only partly known goes from one instance to hashed and striped partitions, and back.

use super::{played, states};
use crate::support::{command, run, scratch};
use serde_json::json;

const METERS: &str = r#"
use std::collections::BTreeMap;
struct Use { tenant: u64, hours: Vec<u32> }
struct Slot { hour: u32, tenant: u64 }
type Slots = BTreeMap<Slot, u64>;
process meter;
external clients;
let totals = clients.input::<Use>("uses").send(meter).arrival_order()
    .scan(|| Slots::new(), |slots, (client, used), out| {
        let mut total = 0;
        for hour in &used.hours {
            let count = slots.entry(Slot { hour: *hour, tenant: used.tenant }).or_insert(0);
            *count += 1;
            total += *count;
        }
        out.push((client, total));
    });
clients.output("totals", totals);
workload { observe("totals", bag); }
"#;

#[test]
#[ignore = "slow: builds its own programs"]
fn entries_with_partly_known_keys_follow_their_partitions() {
    let (data, one) = (states("meters"), scratch("meters.ir", METERS));
    let plan = run(&mut command(&[super::path(&one), "--emit", "ir", "--max-machines", "3"])).stdout;
    assert!(plan.contains("helper meter_part of meter["), "{plan}");
    let several = scratch("meters3.ir", &plan);
    let striped = scratch("meters3_striped.ir", plan.replace("helper meter_part", "#[striped] helper meter_part"));
    let input = |tenant: u64| json!({"port": "uses", "value": {"tenant": tenant, "hours": [1, 2]}, "wait": true});
    let inputs: Vec<_> = (0..12).map(input).collect();
    for (round, file) in (1_u64..).zip([&one, &several, &several, &striped, &striped, &several, &one]) {
        assert_eq!(played(file, &data, &inputs)["totals"], vec![json!(2 * round); 12], "round {round}");
    }
}
