//! Plans of which none is better than another in everything.

use super::chart::{Chart, Line};
use super::number::{per_month, per_s, time};
use super::table::{table, text};
use super::{Paint, Render, json};
use crate::report::Front;
use suki_driver::front::Point;

impl Render for Front {
    fn page(&self, _: Paint) -> String {
        let Front { program, target, flush, points } = self;
        let write = if *flush == "each" { "message" } else { "turn" };
        let mut table = table(&["machines", "throughput", "median latency", "price", "bottleneck", ""], 0..4);
        for point in points {
            let price = per_month(point.price_per_hour);
            table.add_row([
                point.machines.to_string(),
                per_s(point.throughput_per_s),
                time(Some(point.latency_ns_p50)),
                price,
                point.bottleneck.clone(),
                mark(point).to_string(),
            ]);
        }
        format!("{program} on {target}, one write per {write}\n\n{}", text(&table, " "))
    }

    /// One line for each plan.
    fn lines(&self) -> String {
        let line = |point: &Point| {
            let (machines, latency) = (point.machines, time(Some(point.latency_ns_p50)));
            let mark = if point.chosen { ", chosen" } else { "" };
            format!("{}: {machines} machines, {}, {latency}{mark}\n", self.program, per_s(point.throughput_per_s))
        };
        self.points.iter().map(line).collect()
    }

    fn json(&self) -> String {
        json::object(self)
    }
}

/// Throughput over machines; those that keep to the wishes apart from the rest.
pub fn chart(front: &Front) -> String {
    let of = |meets: bool| {
        let points = front.points.iter().filter(move |point| point.meets == meets);
        points.map(|point| (point.machines as f64, point.throughput_per_s.unwrap_or(f64::NAN)))
    };
    let mut lines = vec![Line::new("plans".into(), of(true))];
    if front.points.iter().any(|point| !point.meets) {
        lines.push(Line::new("misses a constraint".into(), of(false)).dashed());
    }
    let title = format!("{} on {}: throughput by number of machines", front.program, front.target);
    Chart { title, x: "machines", y: "requests/s", lines }.svg()
}

fn mark(point: &Point) -> &'static str {
    match (point.chosen, point.meets) {
        (true, _) => "<- chosen",
        (false, true) => "",
        (false, false) => "misses a constraint",
    }
}
