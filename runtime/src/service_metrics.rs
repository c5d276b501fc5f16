//! The metrics of a program of services: sums over the shards in this process.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt::Write as _;

/// The name of a gauge, its description and its value.
pub type Gauge = (&'static str, &'static str, usize);

process_local! {
    static SHARDS: RefCell<BTreeMap<u8, Vec<Gauge>>> = const { RefCell::new(BTreeMap::new()) };
}

/// Replaces the gauges of a shard.
pub fn report(shard: u8, gauges: &[Gauge]) {
    SHARDS.with_borrow_mut(|shards| gauges.clone_into(shards.entry(shard).or_default()));
}

/// Appends the sums in the text format of Prometheus.
pub fn write(out: &mut String) {
    let mut sums = BTreeMap::new();
    SHARDS.with_borrow(|shards| {
        shards.values().flatten().for_each(|&(name, help, value)| *sums.entry((name, help)).or_insert(0) += value);
    });
    for ((name, help), sum) in sums {
        let name = format!("suki_service_{name}");
        let _ = writeln!(out, "# HELP {name} {help}\n# TYPE {name} gauge\n{name} {sum}");
    }
}
