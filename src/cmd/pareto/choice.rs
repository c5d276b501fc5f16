//! The choice among several plans.

use crate::args::{Goal, Search};
use suki_driver::front::Point;

/// Marks the plans that keep to all that is asked for, and the best of them.
pub fn choose(search: &Search, points: &mut [Point]) {
    for point in points.iter_mut() {
        point.meets = is_met(search, point);
    }
    let best = points.iter_mut().filter(|point| point.meets).min_by(|one, other| {
        let (one, other) = (rank(search.objective, one), rank(search.objective, other));
        one[0].total_cmp(&other[0]).then(one[1].total_cmp(&other[1]))
    });
    if let Some(best) = best {
        best.chosen = true;
    }
}

fn is_met(search: &Search, point: &Point) -> bool {
    search.max_latency.is_none_or(|most| point.latency_ns_p50 <= most.as_nanos() as f64)
        && search.min_throughput.is_none_or(|least| point.per_s() >= least)
        && search.max_price.is_none_or(|most| point.price_per_hour.is_some_and(|price| price <= most))
}

/// Smaller is better, the first difference counts.
fn rank(objective: Goal, point: &Point) -> [f64; 2] {
    let (slow, machines) = (-point.per_s(), point.machines as f64);
    match objective {
        Goal::Throughput => [slow, machines],
        Goal::Latency => [point.latency_ns_p50, slow],
        Goal::Machines => [machines, slow],
        Goal::Price => [point.price_per_hour.unwrap_or(machines), slow],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn points() -> Vec<Point> {
        let point = |machines: u64, per_s: f64, latency_ns_p50: f64| Point {
            machines,
            throughput_per_s: Some(per_s),
            latency_ns_p50,
            price_per_hour: Some(machines as f64 / 5.0),
            bottleneck: String::new(),
            bound_throughput_per_s: None,
            meets: false,
            chosen: false,
            text: String::new(),
            certificate: None,
        };
        vec![point(4, 100.0, 2e6), point(8, 250.0, 3e6), point(12, 400.0, 3e6)]
    }

    #[test]
    fn the_best_of_what_is_allowed_is_chosen() {
        let check = |words: &[&str], expect: Option<u64>| {
            let mut points = points();
            choose(&Search::with(words), &mut points);
            let chosen: Vec<u64> = points.iter().filter(|point| point.chosen).map(|point| point.machines).collect();
            assert_eq!(chosen, expect.into_iter().collect::<Vec<_>>(), "{words:?}");
        };
        check(&[], Some(12));
        check(&["--max-latency", "2.5ms"], Some(4));
        check(&["--max-price", "2"], Some(8));
        check(&["--objective", "latency"], Some(4));
        check(&["--objective", "machines", "--min-throughput", "200"], Some(8));
        check(&["--objective", "price", "--min-throughput", "251"], Some(12));
        check(&["--min-throughput", "1e6"], None);
    }
}
