//! Routes the arrows of a picture of machines through the gaps between its boxes.

use super::layout::{GAP_X_PX, GAP_Y_PX, HEIGHT_PX, Point, WIDTH_PX};
use suki_driver::machines::Messages;

/// The largest distance between two arrows at one side of a box.
const APART_PX: f64 = 20.0;

/// A cubic Bézier curve: its start, two control points, and its end.
pub struct Arrow(pub [Point; 4]);

impl Arrow {
    /// Returns the point at `t`, which runs from 0 to 1.
    pub fn at(&self, t: f64) -> Point {
        let s = 1.0 - t;
        let weights = [s * s * s, 3.0 * s * s * t, 3.0 * s * t * t, t * t * t];
        self.0.iter().zip(weights).fold((0.0, 0.0), |sum, ((x, y), weight)| (sum.0 + x * weight, sum.1 + y * weight))
    }
}

/// Returns an arrow for each of `messages`. The boxes that it connects must be in the same column, or in adjacent ones.
pub fn route(boxes: &[Point], messages: &[Messages]) -> Vec<Arrow> {
    let arrow = |(index, Messages { from, to, .. }): (usize, &Messages)| {
        let ((x, y), target) = (boxes[*from], boxes[*to]);
        if from == to {
            let (x, y) = (x + WIDTH_PX / 2.0 - 28.0, y + HEIGHT_PX / 2.0);
            return Arrow([(x - 18.0, y), (x - 18.0, y + 24.0), (x + 18.0, y + 24.0), (x + 18.0, y)]);
        }
        if side((x, y), target).is_none() {
            let down = (target.1 - y).signum();
            let has_reply = messages.iter().any(|other| (other.from, other.to) == (*to, *from));
            let x = if has_reply { x - down * APART_PX } else { x };
            return Arrow([0.0, 1.0, 2.0, 3.0].map(|third| (x, y + down * (HEIGHT_PX / 2.0 + GAP_Y_PX * third / 3.0))));
        }
        let (start, end) = (port(boxes, messages, index, *from), port(boxes, messages, index, *to));
        // Within a column, the arrow bends around the boxes between its ends. A longer one bends further.
        let bend = if x == target.0 { ((end.1 - start.1).abs() / 4.0).min(GAP_X_PX) } else { (end.0 - start.0) / 2.0 };
        Arrow([start, (start.0 + bend, start.1), (start.0 + bend, end.1), end])
    };
    messages.iter().enumerate().map(arrow).collect()
}

/// Returns the side of `own` that faces `other`: -1 for the left and 1 for the right. Neighbors in a column need neither.
fn side(own: Point, other: Point) -> Option<f64> {
    let is_neighbor = own.0 == other.0 && (own.1 - other.1).abs() < 1.5 * (HEIGHT_PX + GAP_Y_PX);
    (!is_neighbor).then_some(if other.0 < own.0 { -1.0 } else { 1.0 })
}

/// Returns the point at which the arrow `index` touches the box `kind`. The arrows of a side are sorted by their direction.
fn port(boxes: &[Point], messages: &[Messages], index: usize, kind: usize) -> Point {
    let own = boxes[kind];
    let other = |at: usize| boxes[if messages[at].from == kind { messages[at].to } else { messages[at].from }];
    let facing = side(own, other(index));
    let touches = |at: &usize| [messages[*at].from, messages[*at].to].contains(&kind);
    let mut sharing: Vec<usize> =
        (0..messages.len()).filter(touches).filter(|at| side(own, other(*at)) == facing).collect();
    let slope = |at: &usize| (other(*at).1 - own.1).atan2((other(*at).0 - own.0).abs());
    sharing.sort_by(|a, b| slope(a).total_cmp(&slope(b)));
    let (rank, count) = (sharing.iter().take_while(|at| **at != index).count() as f64, sharing.len() as f64);
    let apart = APART_PX.min((HEIGHT_PX - 8.0) / count);
    (own.0 + facing.unwrap_or(0.0) * WIDTH_PX / 2.0, own.1 + (rank - (count - 1.0) / 2.0) * apart)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use suki_driver::machines::{MachineKind, Machines};

    proptest! {
        #[test]
        fn arrows_connect_their_boxes_and_pass_behind_none(pairs in prop::collection::btree_set((0..8usize, 0..8usize), 1..24)) {
            let kind = |at| MachineKind { name: String::new(), count: (at > 0).then_some(1), load: 0.0, helps: None };
            let messages = pairs.iter().map(|&(from, to)| Messages { from, to, per_request: 1.0 }).collect();
            let machines = Machines { kinds: (0..8).map(kind).collect(), messages };
            let boxes = super::super::layout::boxes(&machines);
            let outside = |(x, y): Point, of: Point| ((x - of.0).abs() - WIDTH_PX / 2.0).max((y - of.1).abs() - HEIGHT_PX / 2.0);
            for (arrow, (from, to)) in route(&boxes, &machines.messages).iter().zip(pairs) {
                prop_assert!(outside(arrow.at(0.0), boxes[from]) < 0.1 && outside(arrow.at(1.0), boxes[to]) < 0.1);
                for point in (1..50).map(|step| arrow.at(f64::from(step) / 50.0)) {
                    prop_assert!(boxes.iter().all(|of| outside(point, *of) > 0.0), "{from} to {to} at {point:?}");
                }
            }
        }
    }
}
