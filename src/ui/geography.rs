//! The part of a summary that shows where members and clients are.

use super::number::time;
use super::paint::Paint;
use super::table::{section, table, untitled};
use crate::report::{Geography, LatencyBasis};
use std::fmt::Write;
use suki_cost_model::Estimate;

/// The number of members of a region that are named.
const MEMBERS_SHOWN_MAX: usize = 4;

/// Returns the remark beside a predicted latency. `can_trace` says whether a simulation could replace a guess.
pub fn latency_remark(basis: LatencyBasis, estimate: &Estimate, can_trace: bool) -> String {
    let slowest = estimate.clients.iter().max_by(|one, other| one.latency_ns_p50.total_cmp(&other.latency_ns_p50));
    let region = slowest.and_then(|it| it.region.as_ref()).filter(|_| estimate.clients.len() > 1);
    let basis = match basis {
        LatencyBasis::Derived => None,
        LatencyBasis::Guessed if can_trace => Some("a guess; `--rates counted` traces it"),
        LatencyBasis::Guessed => Some("a guess"),
        LatencyBasis::Traced => Some("traced"),
    };
    Vec::from_iter(region.map(|region| format!("in {region}")).into_iter().chain(basis.map(Into::into))).join(", ")
}

/// Appends the table of regions to `page`, followed by the remarks on them.
pub fn append(page: &mut String, geography: &Geography, estimate: &Estimate, paint: Paint) {
    let mut regions = table(&["region", "members", "median", "p99"], [2, 3]);
    for region in &geography.regions {
        let mut members = region.members[..region.members.len().min(MEMBERS_SHOWN_MAX)].join(", ");
        if region.members.len() > MEMBERS_SHOWN_MAX {
            let _ = write!(members, " and {} more", region.members.len() - MEMBERS_SHOWN_MAX);
        }
        members.extend(region.leads.then_some(" (leads)"));
        let latencies = region.clients.iter().flat_map(|it| [time(Some(it.latency_ns_p50)), time(it.latency_ns_p99)]);
        regions.add_row([region.name.clone(), members].into_iter().chain(latencies));
    }
    if estimate.clients.len() > 1 {
        regions.add_row(["average".into(), String::new(), time(Some(estimate.mean_latency_ns()))]);
    }
    section(page, regions, |row, line| if row == 0 { paint.bold(line) } else { line.to_string() });

    let mut remarks = untitled();
    if let Some(outage) = &geography.outage {
        let effect = outage
            .latency_ns_p50
            .map_or("requests stay unanswered".into(), |ns| format!("a median of {}", time(Some(ns))));
        remarks.add_row(["outage", &format!("without {}: {effect}", outage.place)]);
    }
    if let Some(region) = &geography.assumed_clients {
        remarks.add_row(["clients", &format!("assumed to be in {region}; give them a `#[region(..)]`")]);
    }
    if let Some(first) = geography.within_region.first() {
        remarks.add_row([
            "zones",
            &format!("members of `{first}` share a region; the delays and prices between its zones are left out"),
        ]);
    }
    if !remarks.is_empty() {
        section(page, remarks, |_, line| line.to_string());
    }
}
