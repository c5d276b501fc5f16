//! Tables with partly known keys, and shared state, go from one instance to partitions, and back.

use super::{input, plan_of, played, states};
use crate::support::scratch;
use serde_json::json;
use std::path::Path;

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
    let plan = plan_of(&one, "3", "helper meter_part of meter[");
    let several = scratch("meters3.ir", &plan);
    let striped = scratch("meters3_striped.ir", plan.replace("helper meter_part", "#[striped] helper meter_part"));
    let inputs = Vec::from_iter((0..12).map(|tenant| input("uses", json!({"tenant": tenant, "hours": [1, 2]}))));
    for (round, file) in (1_u64..).zip([&one, &several, &several, &striped, &striped, &several, &one]) {
        assert_eq!(played(file, &data, &inputs)["totals"], vec![json!(2 * round); 12], "round {round}");
    }
}

const LIMITS: &str = r#"
use std::collections::BTreeMap;
enum Event { Use(ClientId, u64), Raise(ClientId, u64) }
struct Meter { raises: u64, weights: BTreeMap<u64, u64>, used: BTreeMap<u64, u64> }
process meter;
external clients;
#[rate(0.0001)]
let raises = clients.input::<u64>("raises").send(meter).map(|(client, by)| Event::Raise(client, by));
let totals = clients.input::<u64>("uses").send(meter).map(|(client, user)| Event::Use(client, user)).union(raises).arrival_order()
    .scan(|| Meter { raises: 0, weights: BTreeMap::new(), used: BTreeMap::new() }, |meter, event, out| match event {
        Event::Raise(client, by) => {
            meter.raises += 1;
            *meter.weights.entry(0).or_insert(0) += by;
            out.push((client, meter.raises));
        }
        Event::Use(client, user) => {
            let used = meter.used.entry(user).or_insert(0);
            *used += meter.weights.get(&0).copied().unwrap_or(0);
            out.push((client, *used));
        }
    });
clients.output("totals", totals.unordered());
"#;

#[test]
#[ignore = "slow: builds its own programs"]
fn shared_state_is_copied_to_all_partitions_and_taken_from_one() {
    let (data, one) = (states("limits"), scratch("limits.ir", LIMITS));
    let several = scratch("limits3.ir", plan_of(&one, "3", "barrier_hold"));
    let inputs: Vec<_> = [input("raises", 10)].into_iter().chain((0..12).map(|user| input("uses", user))).collect();
    for (round, file) in (1_u64..).zip([&one, &several, &several, &one]) {
        let expected = [vec![json!(round)], vec![json!(5 * round * (round + 1)); 12]].concat();
        assert_eq!(played(file, &data, &inputs)["totals"], expected, "round {round}");
    }
}

/// Runs these versions of `totals.ir` in turn. Each gets twelve visits and an audit, which must count all earlier ones.
#[track_caller]
fn check_totals(data: &Path, files: [&Path; 4]) {
    let inputs: Vec<_> = (0..12).map(|page| input("visits", page)).chain([input("audits", 7)]).collect();
    for (round, file) in (1_u64..).zip(files) {
        let expected = json!({"id": 7, "visits": 12 * round, "recent": 12, "pages": 12, "busiest": round});
        assert_eq!(played(file, data, &inputs)["totals"], [expected], "round {round}");
    }
}

#[test]
#[ignore = "slow: builds its own programs"]
fn accumulators_are_neither_lost_nor_doubled() {
    let (data, one) =
        (states("totals"), scratch("totals.ir", include_str!("../../../optimizer/tests/cases/totals.ir")));
    let several = scratch("totals3.ir", plan_of(&one, "3", "barrier_partials"));
    check_totals(&data, [&one, &several, &several, &one]);
}

const TIMED: &str = r#"
use std::collections::BTreeMap;
enum Event { Use(ClientId, u64), Beat }
#[derive(Default)]
struct Meter { beats: u64, used: BTreeMap<u64, u64> }
process meter;
external clients;
let totals = clients.input::<u64>("uses").send(meter).map(|(client, user)| Event::Use(client, user))
    .union(meter.interval(1000ms).map(|_| Event::Beat)).arrival_order()
    .scan(|| Meter::default(), |meter, event, out| match event {
        Event::Beat => meter.beats += 1,
        Event::Use(client, user) => {
            let used = meter.used.entry(user).or_insert(0);
            *used += 1 + meter.beats / u64::MAX;
            out.push((client, *used));
        }
    });
clients.output("totals", totals.unordered());
"#;

/// With a period of a millisecond, the signals of some timer event are always in flight.
#[test]
#[ignore = "slow: builds its own programs"]
fn a_timer_behind_a_barrier_does_not_prevent_a_migration() {
    let (data, one) = (states("timed"), scratch("timed.ir", TIMED));
    let plan = plan_of(&one, "4", "barrier_hold");
    let (before, after) = plan.split_once(".interval(").expect("it has a timer");
    let several = scratch("timed4.ir", format!("{before}.interval(1ms{}", &after[after.find(')').unwrap_or(0)..]));
    let inputs = Vec::from_iter((0..12).map(|user| input("uses", user)));
    for (round, file) in (1_u64..).zip([&several, &one]) {
        assert_eq!(played(file, &data, &inputs)["totals"], vec![json!(round); 12], "round {round}");
    }
}

/// A process that iterates over a hash table takes no snapshots while it serves.
#[test]
#[ignore = "slow: builds its own programs"]
fn a_hash_table_that_is_iterated_over_is_migrated() {
    let text = include_str!("../../../optimizer/tests/cases/totals.ir").replace("BTreeMap", "HashMap");
    let (data, one) = (states("hashed"), scratch("hashed.ir", text));
    let plan = plan_of(&one, "3", "barrier_partials");
    assert!(plan.contains("HashMap"), "{plan}");
    let several = scratch("hashed3.ir", &plan);
    check_totals(&data, [&several, &one, &one, &several]);
}

const PRICES: &str = r#"
use std::collections::BTreeMap;
enum Event { Ask(ClientId, u64), Raise(ClientId, u64) }
process shop;
external clients;
#[rate(0.00001)]
let raises = clients.input::<u64>("raises").send(shop).map(|(client, item)| Event::Raise(client, item));
#[hot_key(0.5)]
let prices: (ClientId, u64) = clients.input::<u64>("asks").send(shop).map(|(client, item)| Event::Ask(client, item))
    .union(raises).arrival_order()
    .scan(|| BTreeMap::<u64, u64>::new(), |prices, event, out| match event {
        Event::Raise(client, item) => {
            *prices.entry(item).or_insert(0) += 1;
            out.push((client, prices[&item]));
        }
        Event::Ask(client, item) => out.push((client, prices.get(&item).copied().unwrap_or(0))),
    });
clients.output("prices", prices.unordered());
"#;

#[test]
#[ignore = "slow: builds its own programs"]
fn a_table_goes_from_partitions_to_copies_and_back() {
    let planned = |name: &str, text: &str| {
        let plan = plan_of(scratch(name, text), "3", "helper ");
        assert!(plan.contains("barrier_hold") == text.contains("hot_key"), "{plan}");
        scratch(&format!("planned_{name}"), plan)
    };
    let [copied, split] = [planned("hot.ir", PRICES), planned("even.ir", &PRICES.replace("#[hot_key(0.5)]", ""))];
    let (data, inputs) =
        (states("prices"), ["raises", "asks"].map(|port| Vec::from_iter((0..6).map(|item| input(port, item)))));
    for (round, file) in (1_u64..).zip([&split, &copied, &split]) {
        assert_eq!(played(file, &data, &inputs.concat())["prices"], vec![json!(round); 12], "round {round}");
    }
}
