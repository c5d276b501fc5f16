//! What a program costs, as a table.

use super::number::{bytes, count, grouped, per_s, percent, time};
use super::paint::Paint;
use super::table::{Table, section, table};
use super::{Render, json};
use suki_driver::costed::Cost;

/// What a program and its plan cost.
impl Render for [Cost; 2] {
    /// Both sides, for people.
    fn page(&self, paint: Paint) -> String {
        let mut page = String::new();
        for cost in self {
            let rate = per_s(cost.throughput_per_s);
            let network = cost.network_bytes_per_s.map_or("-".into(), |per_s| format!("{}/s", bytes(per_s)));
            let bound =
                if cost.bottleneck.is_empty() { "nothing".to_string() } else { format!("`{}`", cost.bottleneck) };
            let title = format!("the {}: {rate}, bottleneck {bound}, {network} on the network", cost.of);
            page.push_str(&format!("{}\n", paint.bold(&title)));
            let titled = |row: usize, line: &str| if row == 0 { paint.bold(line) } else { line.to_string() };
            section(&mut page, locations(cost), titled);
            section(&mut page, outputs(cost), titled);
            section(&mut page, streams(cost), titled);
            if !cost.assumptions.is_empty() {
                page.push('\n');
            }
            cost.assumptions.iter().for_each(|assumption| page.push_str(&format!("  assumed: {assumption}\n")));
            page.push('\n');
        }
        page + "Times are CPU time per unit of workload, over all instances; `hottest` is the busiest instance. `kept` is \
                the\nstate that operators retain permanently per unit.\n"
    }

    /// One line each.
    fn lines(&self) -> String {
        let line = |cost: &Cost| {
            let at = count(cost.locations.len(), "location", "locations");
            let network = cost.network_bytes_per_s.map_or("-".into(), |per_s| format!("{}/s", bytes(per_s)));
            format!("{}: {}, bottleneck {}, {at}, {network}\n", cost.of, per_s(cost.throughput_per_s), cost.bottleneck)
        };
        self.iter().map(line).collect()
    }

    fn json(&self) -> String {
        self.iter().map(json::object).collect()
    }
}

fn locations(cost: &Cost) -> Table {
    let mut table =
        table(&["location", "instances", "load", "hottest", "work", "sending", "receiving", "sent", "kept"], 1..=8);
    for location in &cost.locations {
        table.add_row([
            location.name.clone(),
            grouped(location.instances),
            percent(location.load),
            time(Some(location.hottest_ns)),
            time(Some(location.work_ns)),
            time(Some(location.send_ns)),
            time(Some(location.receive_ns)),
            bytes(location.sent_bytes),
            bytes(location.kept_bytes),
        ]);
    }
    table
}

fn outputs(cost: &Cost) -> Table {
    let mut table = table(&["output", "median latency"], [1]);
    for output in &cost.outputs {
        table.add_row([output.port.clone(), time(Some(output.latency_ns_p50))]);
    }
    table
}

fn streams(cost: &Cost) -> Table {
    let mut table = table(&["stream", "at", "per unit", "rate", "element", "source"], 2..=4);
    for stream in &cost.streams {
        let per_unit = format!("{:.4}", stream.rate);
        let per_unit = per_unit.trim_end_matches('0').trim_end_matches('.');
        table.add_row([
            stream.name.as_str(),
            stream.location.as_str(),
            per_unit,
            &per_s(stream.per_s),
            &bytes(stream.bytes),
            stream.says.as_str(),
        ]);
    }
    table
}
