//! The summary of a plan that was priced without a search.

use super::number::{count, grouped, per_s, percent, time};
use super::paint::Paint;
use super::table::{section, table};
use super::{Render, geography, json};
use crate::report::{Geography, LatencyBasis};
use serde::Serialize;
use suki_cost_model::{Estimate, Gateway};
use suki_driver::PlacedProgram;

/// A priced plan and the name of its file.
pub struct PlacedPage<'a> {
    /// The name of the file.
    pub name: &'a str,
    /// The plan.
    pub placed: &'a PlacedProgram,
}

/// The JSON form.
#[derive(Serialize)]
struct Object<'a> {
    reason: &'static str,
    version: u32,
    program: &'a str,
    before: &'a Estimate,
    after: &'a Estimate,
    latency_basis: LatencyBasis,
}

/// Describes the change of throughput and machines between two estimates.
pub fn change(before: &Estimate, after: &Estimate) -> String {
    let machines = count(after.machines as usize, "machine", "machines");
    let (from, to) = (throughput(before), throughput(after));
    format!("{from} -> {to} ({}), {} -> {machines}", gain(before, after), before.machines)
}

fn throughput(estimate: &Estimate) -> String {
    per_s(Some(estimate.throughput_per_s).filter(|per_s| per_s.is_finite()))
}

fn gain(before: &Estimate, after: &Estimate) -> String {
    let gain = after.throughput_per_s / before.throughput_per_s;
    if gain.is_finite() { format!("{gain:.2}x") } else { "-".into() }
}

impl PlacedPage<'_> {
    fn estimates(&self) -> (&Estimate, &Estimate) {
        (self.placed.source().estimate, self.placed.placed().estimate)
    }
}

impl Render for PlacedPage<'_> {
    fn page(&self, paint: Paint) -> String {
        let (before, after) = self.estimates();
        let target = &self.placed.options().target.name;
        let mut page = format!("{} on {target}, as placed; not checked against a source\n", paint.bold(self.name));
        let titled = |row: usize, line: &str| if row == 0 { paint.bold(line) } else { line.to_string() };
        let mut locations = table(&["location", "machines", "load"], [1, 2]);
        for role in &after.roles {
            let machines = if role.machines == 0 { "shared".into() } else { grouped(role.machines) };
            locations.add_row([role.name.clone(), machines, percent(role.load)]);
        }
        if let Some(gateway) = after.gateway {
            locations.add_row([Gateway::NAME.into(), grouped(gateway.instances.into()), percent(gateway.load)]);
        }
        section(&mut page, locations, titled);
        let mut figures = table(&["predicted", "without helpers", "as placed", ""], 1..=3);
        figures.add_row(["throughput".into(), throughput(before), throughput(after), gain(before, after)]);
        let basis = geography::latency_remark(LatencyBasis::of(self.placed.request()), after, false);
        figures.add_row([
            "median latency".into(),
            time(Some(before.latency_ns_p50)),
            time(Some(after.latency_ns_p50)),
            basis,
        ]);
        figures.add_row(["machines".into(), grouped(before.machines), grouped(after.machines)]);
        figures.add_row(["bottleneck", &before.bottleneck, &after.bottleneck]);
        section(&mut page, figures, titled);
        Geography::of(self.placed.request(), after).inspect(|it| geography::append(&mut page, it, after, paint));
        page
    }

    fn lines(&self) -> String {
        let (before, after) = self.estimates();
        format!("{}: predicted {}, as placed\n", self.name, change(before, after))
    }

    fn json(&self) -> String {
        let (before, after) = self.estimates();
        let latency_basis = LatencyBasis::of(self.placed.request());
        json::object(&Object { reason: "as-placed", version: 1, program: self.name, before, after, latency_basis })
    }
}
