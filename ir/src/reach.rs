//! Reachability in a graph that is given by a function.

use crate::{Op, OperatorId, Program};
use std::collections::{BTreeSet, VecDeque};

/// Returns `from` and all items that `next` leads to.
pub fn reached<T: Copy + Ord, I: IntoIterator<Item = T>>(
    from: impl IntoIterator<Item = T>,
    next: impl Fn(T) -> I,
) -> BTreeSet<T> {
    let (mut found, mut open) = (BTreeSet::new(), Vec::from_iter(from));
    while let Some(item) = open.pop() {
        if found.insert(item) {
            open.extend(next(item));
        }
    }
    found
}

/// Returns for each operator of `program` whether [`reached`] would find it.
pub fn marked<I: IntoIterator<Item = OperatorId>>(
    program: &Program,
    from: impl IntoIterator<Item = OperatorId>,
    next: impl Fn(OperatorId) -> I,
) -> Vec<bool> {
    let (mut found, mut open) = (vec![false; program.operators.len()], Vec::from_iter(from));
    while let Some(id) = open.pop() {
        if !std::mem::replace(&mut found[id.index()], true) {
            open.extend(next(id));
        }
    }
    found
}

/// Lists the nodes in the order in which a depth-first search from `roots` leaves them. Nodes from `count` on are ignored.
///
/// It does not recurse, because chains may be longer than the machine's stack is deep.
pub(crate) fn post_order<I: Iterator<Item = usize>>(
    count: usize,
    roots: impl Iterator<Item = usize>,
    next: impl Fn(usize) -> I,
) -> Vec<usize> {
    let (mut order, mut seen, mut stack) = (Vec::with_capacity(count), vec![false; count], Vec::new());
    let mut is_new = |node: &usize| seen.get_mut(*node).is_some_and(|seen| !std::mem::replace(seen, true));
    for root in roots {
        stack.extend(is_new(&root).then(|| (root, next(root))));
        while let Some((_, rest)) = stack.last_mut() {
            match rest.find(&mut is_new) {
                Some(node) => stack.push((node, next(node))),
                None => order.extend(stack.pop().map(|(node, _)| node)),
            }
        }
    }
    order
}

/// Operators in post-order: those for which `waits` is true come after their arguments, unless they are in a cycle.
pub fn inputs_first(program: &Program, waits: impl Fn(&Op) -> bool) -> Vec<OperatorId> {
    let inputs = |at: usize| {
        let operator = &program.operators[at];
        operator.inputs.iter().filter(|_| waits(&operator.op)).map(|input| input.index())
    };
    let count = program.operators.len();
    post_order(count, 0..count, inputs).into_iter().map(OperatorId::new).collect()
}

/// Calls `update` for all operators in `order`, and again for the `readers` of each one that it reports as changed.
pub(crate) fn propagate(order: &[OperatorId], readers: &[Vec<OperatorId>], mut update: impl FnMut(OperatorId) -> bool) {
    let (mut open, mut is_open) = (VecDeque::from_iter(order.iter().copied()), vec![true; readers.len()]);
    while let Some(id) = open.pop_front() {
        is_open[id.index()] = false;
        if update(id) {
            open.extend(readers[id.index()].iter().filter(|it| !std::mem::replace(&mut is_open[it.index()], true)));
        }
    }
}
