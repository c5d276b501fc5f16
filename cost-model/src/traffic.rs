//! The traffic between regions, and its price.

use crate::charge::Costs;
use crate::region::crossing_bytes;
use crate::{LinkTraffic, Trace};
use serde::Serialize;

/// The hours in a month, as clouds bill them.
pub const HOURS_PER_MONTH: f64 = 730.0;

/// The traffic between regions, including that of clients.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Traffic {
    /// The bytes for one unit of workload.
    pub bytes: f64,
    /// The bytes per second that flow without requests. They are known only from a trace.
    pub idle_bytes_per_s: f64,
    /// The share of each link in `bytes`, if requests were traced.
    pub links: Vec<LinkTraffic>,
    /// The price in US dollars per hour at the requested load. It is 0 if none is requested.
    pub price_per_hour: f64,
}

impl Traffic {
    pub(crate) fn of(&Costs { program, streams, rates, target, .. }: &Costs, trace: Option<&Trace>) -> Traffic {
        let Some(regions) = &target.regions else { return Traffic::default() };
        let formula_bytes = crossing_bytes(program, streams, rates);
        let links = trace.map(|trace| trace.links(target, formula_bytes));
        let bytes = links.as_ref().map_or(formula_bytes, |links| links.iter().fold(0.0, |sum, link| sum + link.bytes));
        let idle_bytes_per_s = trace.map_or(0.0, |trace| trace.run.idle_bytes_per_s);
        let bytes_per_s = target.load_per_s.map_or(0.0, |load_per_s| load_per_s * bytes + idle_bytes_per_s);
        Traffic {
            bytes,
            idle_bytes_per_s,
            links: links.unwrap_or_default(),
            price_per_hour: bytes_per_s * 3_600.0 / 1e9 * regions.price_per_gb,
        }
    }
}
