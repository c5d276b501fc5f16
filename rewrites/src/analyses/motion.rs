//! The stateless operators that may gain by moving across a `union` or a network operator, although they drop no data.
//!
//! These hints keep the e-graph small. No rule relies on them for its correctness.

use super::view::View;
use super::{live_fields, reached, variables};
use crate::Logical;
use crate::language::Node;
use crate::limits::WIDENING_BYTES_MIN;
use rustc_hash::FxHashSet;
use std::cell::LazyCell;
use suki_ir::check::{Vocabulary, may_disclose_input};
use suki_ir::{Kind, LocationKind, Op, OperatorId, Program, Stream, Ty};
use suki_subset::{Passed, Subset};

pub(crate) struct Motion {
    /// The operators before a network operator that have a declared cost or widen their elements, and those between the two.
    delayed: FxHashSet<Op>,
    /// The operators between a `union` and the `arrival_order` of a `scan`.
    before_scan: FxHashSet<Op>,
}

impl Motion {
    /// Finds the hints of a program. `is_variable` marks the network operators that no operator can cross.
    pub fn of(program: &Program, streams: &[Stream], vocabulary: &Vocabulary, is_variable: &[bool]) -> Self {
        let (op, inputs) = (|id: OperatorId| &program.operator(id).op, |id: OperatorId| &program.operator(id).inputs);
        let is_stateless = |id: &OperatorId| op(*id).kind() == Kind::Stateless && streams[id.index()].group().is_none();
        let is_hop =
            |id: &OperatorId| matches!(op(*id), Op::Send { .. } | Op::Broadcast { .. }) && !is_variable[id.index()];
        let passes = |id: &OperatorId| is_stateless(id) || is_hop(id);
        let sent =
            reached(program.operator_ids().filter(is_hop), |id| inputs(id).iter().copied().filter(passes).collect());
        let (widths, readers) = (live_fields::widths(program, streams, vocabulary), program.consumers());
        let is_heavy = |id: &OperatorId| {
            let arrays = |id: &OperatorId| unmeasured_arrays(&streams[id.index()].element);
            let widens = |input: &OperatorId| {
                widths[id.index()] >= widths[input.index()].saturating_add(WIDENING_BYTES_MIN)
                    || arrays(id) > arrays(input)
            };
            is_stateless(id) && *op(*id) != Op::Union && (op(*id).states_cost() || inputs(*id).iter().all(widens))
        };
        let heavy = program.operator_ids().filter(|id| sent.contains(id)).filter(is_heavy);
        let delayed = reached(heavy, |id| readers[id.index()].iter().copied().filter(|id| sent.contains(id)).collect());

        let mut before_scan = FxHashSet::default();
        let scans = program.operator_ids().filter(|id| matches!(op(*id), Op::Scan { .. }));
        for order in scans.map(|scan| inputs(scan)[0]).filter(|order| *op(*order) == Op::ArrivalOrder) {
            // An operand of a plan's union may still have its order, so an `unordered` on it would be another term.
            let is_stage =
                |id: &OperatorId| is_stateless(id) && !matches!(op(*id), Op::Union | Op::KeyBy(_) | Op::Unordered);
            let chain = std::iter::successors(Some(inputs(order)[0]), |id| is_stage(id).then(|| inputs(*id)[0]));
            if let [stages @ .., first] = &Vec::from_iter(chain)[..]
                && *op(*first) == Op::Union
            {
                before_scan.extend(stages.iter().map(|id| op(*id).clone()));
            }
        }
        Self { delayed: delayed.into_iter().filter(is_stateless).map(|id| op(id).clone()).collect(), before_scan }
    }

    /// Returns whether a node is one stateless operator that may be cheaper behind a network operator.
    pub(crate) fn may_gain_by_delay(&self, view: View<'_>, node: &Node) -> bool {
        is_among(view, &self.delayed, node)
    }

    /// Returns whether a node is one stateless operator that hides a `union` from a barrier.
    pub(crate) fn hides_union(&self, view: View<'_>, node: &Node) -> bool {
        is_among(view, &self.before_scan, node)
    }
}

/// Lists the operators that may gain by running at a receiver of their results, but whose input a plan may not send there.
pub fn private_stages(program: &Program, streams: &[Stream]) -> Vec<OperatorId> {
    let (vocabulary, subset) = (Vocabulary::of(program), LazyCell::new(|| Subset::of(program)));
    let delayed = Motion::of(program, streams, &vocabulary, &variables(program, streams)).delayed;
    let is_private = |id: &OperatorId| {
        let op = &program.operator(*id).op;
        let (closure, passed) = match op {
            Op::Map(closure) | Op::FilterMap(closure) => (closure, Passed::ByValue),
            Op::Filter(closure) => (closure, Passed::ByReference),
            _ => return false,
        };
        let input = &streams[program.operator(*id).inputs[0].index()];
        delayed.contains(op)
            && program.location(input.at).kind == LocationKind::Process
            && !may_disclose_input(&vocabulary, op, &input.element)
            && subset.over(&input.element).total(closure.text(), passed).is_ok()
    };
    program.operator_ids().filter(is_private).collect()
}

/// Counts the arrays of unknown length in a type. Each of them may be large.
fn unmeasured_arrays(ty: &Ty) -> usize {
    match ty {
        Ty::Array(item, length) => usize::from(length.is_none()) + unmeasured_arrays(item),
        Ty::Ref(item) => unmeasured_arrays(item),
        Ty::Tuple(items) | Ty::Path(_, items) => items.iter().map(unmeasured_arrays).sum(),
        Ty::Unknown => 0,
    }
}

fn is_among(view: View<'_>, ops: &FxHashSet<Op>, node: &Node) -> bool {
    !ops.is_empty()
        && matches!(view.logical(node), Some(Logical::Stateless(stages)) if stages.len() == 1 && ops.contains(&stages[0]))
}
