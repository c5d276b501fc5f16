//! Places the boxes of a picture of machines: clients on the left, and the others by their distance from them.
//!
//! The columns are the layers of a breadth-first search, so no arrow has to cross one.

use std::collections::VecDeque;
use suki_driver::machines::Machines;

/// The width of a box.
pub const WIDTH_PX: f64 = 188.0;
/// The height of a box.
pub const HEIGHT_PX: f64 = 74.0;
/// The gap between two columns.
pub const GAP_X_PX: f64 = 136.0;
/// The gap between two boxes of a column.
pub const GAP_Y_PX: f64 = 40.0;
/// The margin of the picture.
pub const MARGIN_PX: f64 = 16.0;
/// How often the columns are sorted by the positions of their neighbors.
const PASSES: usize = 8;

/// A point in pixels, with the origin at the top left.
pub type Point = (f64, f64);

/// Returns the center of the box of each kind of machine.
pub fn boxes(machines: &Machines) -> Vec<Point> {
    let mut neighbors = vec![Vec::new(); machines.kinds.len()];
    for between in &machines.messages {
        if !neighbors[between.from].contains(&between.to) {
            neighbors[between.from].push(between.to);
            neighbors[between.to].push(between.from);
        }
    }
    let column = columns(machines, &neighbors);
    let x = |column: &usize| MARGIN_PX + WIDTH_PX / 2.0 + *column as f64 * (WIDTH_PX + GAP_X_PX);
    column.iter().map(x).zip(heights(&column, &neighbors)).collect()
}

/// Returns the distance of each kind from the clients, or 0 if they cannot reach it.
fn columns(machines: &Machines, neighbors: &[Vec<usize>]) -> Vec<usize> {
    let mut column: Vec<Option<usize>> = machines.kinds.iter().map(|kind| kind.count.is_none().then_some(0)).collect();
    let mut queue: VecDeque<usize> = (0..column.len()).filter(|kind| column[*kind].is_some()).collect();
    while let Some(kind) = queue.pop_front() {
        for next in &neighbors[kind] {
            if column[*next].is_none() {
                column[*next] = column[kind].map(|near| near + 1);
                queue.push_back(*next);
            }
        }
    }
    column.into_iter().map(|column| column.unwrap_or(0)).collect()
}

/// Sorts each column by the mean height of its neighbors in other columns, and centers it. Returns the height of each box.
fn heights(column: &[usize], neighbors: &[Vec<usize>]) -> Vec<f64> {
    let mut stacks = vec![Vec::new(); column.iter().max().map_or(0, |last| last + 1)];
    column.iter().enumerate().for_each(|(kind, at)| stacks[*at].push(kind));
    let tallest = stacks.iter().map(Vec::len).max().unwrap_or(0);
    let mut y = vec![0.0; column.len()];
    for _ in 0..PASSES {
        for stack in &mut stacks {
            let mean = |kind: &usize| {
                let others = neighbors[*kind].iter().filter(|other| column[**other] != column[*kind]);
                let (sum, count) = others.fold((0.0, 0), |(sum, count), other| (sum + y[*other], count + 1));
                if count == 0 { y[*kind] } else { sum / f64::from(count) }
            };
            stack.sort_by(|a, b| f64::total_cmp(&mean(a), &mean(b)));
            for (rank, kind) in stack.iter().enumerate() {
                let row = (tallest - stack.len()) as f64 / 2.0 + rank as f64;
                y[*kind] = MARGIN_PX + HEIGHT_PX / 2.0 + row * (HEIGHT_PX + GAP_Y_PX);
            }
        }
        stacks.reverse();
    }
    y
}
