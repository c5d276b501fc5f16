//! Routes an edge around the cards that its direct curve would pass behind.

use super::Rect;
use std::fmt::Write;

/// Larger pictures keep their direct curves, because routing takes more than linear time.
const CARDS_MAX: usize = 300;
/// The least distance between a route and a card.
const CLEARANCE_PX: f64 = 2.5;
/// The length over which a corner of a route is rounded, on each side.
const ROUNDING_PX: f64 = 6.0;
/// The number of straight segments that approximate a curve.
const SEGMENTS: u32 = 24;

type Point = (f64, f64);

/// Returns the SVG path of the Bézier `curve`, or of the shortest route between its ends that avoids `cards`.
///
/// A route leaves downwards, arrives from the direction `side`, and turns at `distance` from the corners of cards.
pub(super) fn path(curve: [Point; 4], side: Point, distance: f64, cards: &[Rect]) -> String {
    let text = |(x, y): Point| format!("{x:.0} {y:.0}");
    let (start, end) = (curve[0], curve[3]);
    let stubs = [(start.0, start.1 + distance), (end.0 + side.0 * 11.0, end.1 + side.1 * 11.0)];
    let is_blocked = cards.len() <= CARDS_MAX && passes_behind(curve, cards);
    let Some(turns) = is_blocked.then(|| around(stubs, distance, cards)).flatten() else {
        let [start, first, second, end] = curve.map(text);
        return format!("M{start}C{first} {second} {end}");
    };
    let mut path = format!("M{}", text(start));
    for corner in [&[start][..], &turns, &[end]].concat().windows(3) {
        let near = |other: Point| text(between(corner[1], other, (ROUNDING_PX / length(corner[1], other)).min(0.5)));
        let _ = write!(path, "L{}Q{} {}", near(corner[0]), text(corner[1]), near(corner[2]));
    }
    format!("{path}L{}", text(end))
}

fn passes_behind([a, b, c, d]: [Point; 4], cards: &[Rect]) -> bool {
    let at = |segment: u32| {
        let t = f64::from(segment) / f64::from(SEGMENTS);
        let middle = between(b, c, t);
        between(between(between(a, b, t), middle, t), between(middle, between(c, d, t), t), t)
    };
    (0..SEGMENTS)
        .map(|it| (at(it), at(it + 1)))
        .any(|(from, to)| cards.iter().any(|card| crosses(from, to, card, -0.1)))
}

/// Returns the shortest route between `ends`. A card is considered only once it has been in the way, which few are.
fn around(ends: [Point; 2], distance: f64, cards: &[Rect]) -> Option<Vec<Point>> {
    let mut obstacles = Vec::new();
    loop {
        let (route, known) = (shortest(ends, distance, &obstacles)?, obstacles.len());
        let is_hit = |card: &&Rect| route.windows(2).any(|leg| crosses(leg[0], leg[1], card, CLEARANCE_PX));
        obstacles.extend(cards.iter().filter(is_hit).copied());
        if obstacles.len() == known {
            return Some(route);
        }
    }
}

/// Searches the visibility graph of the corners of `obstacles` with A*.
fn shortest(ends: [Point; 2], distance: f64, obstacles: &[Rect]) -> Option<Vec<Point>> {
    let mut points = ends.to_vec();
    for card in obstacles {
        for x in [card.x - distance, card.x + card.width + distance] {
            points.extend([(x, card.y - distance), (x, card.y + card.height + distance)]);
        }
    }
    let (mut cost, mut previous) = (vec![f64::INFINITY; points.len()], vec![None; points.len()]);
    let mut open: Vec<usize> = (0..points.len()).collect();
    cost[0] = 0.0;
    loop {
        let estimate = |at: &usize| cost[*at] + length(points[*at], ends[1]);
        let reached = open.iter().copied().filter(|at| cost[*at].is_finite());
        let best = reached.min_by(|a, b| estimate(a).total_cmp(&estimate(b)))?;
        if best == 1 {
            let backwards: Vec<usize> = std::iter::successors(Some(best), |at| previous[*at]).collect();
            return Some(backwards.iter().rev().map(|at| points[*at]).collect());
        }
        open.retain(|at| *at != best);
        for &next in &open {
            let through = cost[best] + length(points[best], points[next]);
            if through < cost[next] && !obstacles.iter().any(|it| crosses(points[best], points[next], it, CLEARANCE_PX))
            {
                (cost[next], previous[next]) = (through, Some(best));
            }
        }
    }
}

/// Returns whether a segment enters `card`, which is enlarged by `margin`.
fn crosses(from: Point, to: Point, card: &Rect, margin: f64) -> bool {
    // The share of the segment that is within the card on one axis. A division by zero gives all of it or none.
    let within = |from: f64, to: f64, low: f64, size: f64| {
        let (a, b) = ((low - margin - from) / (to - from), (low + size + margin - from) / (to - from));
        (a.min(b), a.max(b))
    };
    let (x, y) = (within(from.0, to.0, card.x, card.width), within(from.1, to.1, card.y, card.height));
    x.0.max(y.0).max(0.0) < x.1.min(y.1).min(1.0)
}

fn between(from: Point, to: Point, share: f64) -> Point {
    (from.0 + (to.0 - from.0) * share, from.1 + (to.1 - from.1) * share)
}

fn length(from: Point, to: Point) -> f64 {
    let (x, y) = (to.0 - from.0, to.1 - from.1);
    (x * x + y * y).sqrt()
}
