//! The `merge` operators that may be partitioned, because each of their readers preserves joins.
//!
//! Each stream must have a single reader. Two readers would get incomparable values from different partitions, whereas the values of one
//! `merge` form a chain.

use super::encode::structure::variables;
use super::types::Types;
use super::view::View;
use crate::Key;
use crate::analyses::lineage;
use crate::language::condition::Condition;
use egg::Id;
use rustc_hash::{FxHashMap, FxHashSet};
use std::rc::Rc;
use suki_ir::{Closure, LocationKind, Op, OperatorId, Span};
use suki_subset::{Passed, Value};

#[derive(Default)]
pub(crate) struct Merges {
    /// The results of these operators, and the streams between them and their outputs.
    partial: FxHashSet<Id>,
    /// For a stream whose elements become singleton sets or maps of such a `merge`: the element or key of that value.
    members: FxHashMap<Id, Key>,
}

impl Merges {
    pub(super) fn of(view: View<'_>, types: Types<'_>, readers: &[Vec<OperatorId>]) -> Self {
        let (program, mut found) = (view.program(), Self::default());
        let class = |id| view.class(id);
        let is_merge = |id: &OperatorId| program.operator(*id).op == Op::Merge && view.is_needed(*id);
        let merges: Vec<OperatorId> = program.operator_ids().filter(is_merge).collect();
        if merges.is_empty() {
            return found;
        }
        let is_variable = variables(program, view.streams());
        // Equal operators become one, which has the readers of both.
        let is_single = |merge: OperatorId| merges.iter().all(|other| *other == merge || class(*other) != class(merge));
        for merge in merges.iter().copied().filter(|merge| may_join_in_parts(view, types, *merge)) {
            let path = match view.conditions.hold(Condition::ReadersDistribute) {
                true => path_to_output(view, (readers, &is_variable), merge),
                false => Some(vec![merge]),
            };
            let is_single = |id: &OperatorId| !is_merge(id) || is_single(*id);
            let Some(path) = path.filter(|path| path.iter().all(is_single)) else { continue };
            found.partial.extend(path.into_iter().filter_map(class));
            let points = program.operator(program.operator(merge).inputs[0]);
            if let Op::Map(make) = &points.op {
                found.members.extend(class(points.inputs[0]).zip(member(view, make, points.inputs[0])));
            }
        }
        found
    }

    /// Returns whether a stream of lattice values may consist of the joins of several partitions. No reader depends on which
    /// partition gets such a value, so it can be routed by its encoding, whatever its type.
    pub(crate) fn carries_partial_joins(&self, stream: Id) -> bool {
        self.partial.contains(&stream)
    }

    /// Returns the key by which the partitions of a later `merge` get disjoint sets or maps.
    pub(crate) fn member_key(&self, stream: Id) -> Option<Key> {
        self.members.get(&stream).cloned()
    }
}

/// Returns whether the observer can finish a `merge`: it joins decoded values, and a partition joins values that the program never
/// joins on their own.
fn may_join_in_parts(view: View<'_>, types: Types<'_>, merge: OperatorId) -> bool {
    let lattice = Rc::new(view.streams()[merge.index()].element.clone());
    let may_panic = view.conditions.hold(Condition::TotalClosures) && view.vocabulary.has_own_merge(&lattice);
    types.is_transparent_type(&lattice) && !may_panic
}

/// Returns the streams from `merge` to an output, if each has one reader and that reader preserves joins.
fn path_to_output(
    view: View<'_>,
    (readers, is_variable): (&[Vec<OperatorId>], &[bool]),
    merge: OperatorId,
) -> Option<Vec<OperatorId>> {
    let (program, streams) = (view.program(), view.streams());
    // A tagged element is a pair whose second component is the lattice value.
    let (mut path, mut id, mut is_tagged) = (Vec::new(), merge, false);
    loop {
        path.push(id);
        let [reader] = readers[id.index()][..] else { return None };
        let from_process = program.location(streams[id.index()].at).kind == LocationKind::Process;
        is_tagged = match &program.operator(reader).op {
            Op::Output { .. } => return is_tagged.then_some(path),
            Op::Union => is_tagged,
            Op::Merge if !is_tagged => false,
            // The loop terminates, because every cycle has a network operator that is a variable.
            Op::Send { .. } if !is_variable[reader.index()] && (from_process || !is_tagged) => {
                is_tagged || !from_process
            }
            Op::Map(f) => {
                let subset = view.graph.analysis.lineage.subset().over(&streams[id.index()].element);
                subset.total(f.text(), Passed::ByValue).ok()?;
                let value = if is_tagged { Value::Element.field("1") } else { Value::Element };
                let is_tag =
                    |tag: &Value| tag.is_known() && (!tag.reads_element() || is_tagged && tag.is_determined_by_first());
                match subset.result(f.text(), Passed::ByValue, &Value::Element) {
                    result if result == value => false,
                    Value::Tuple(pair) if pair.len() == 2 && is_tag(&pair[0]) && pair[1] == value => true,
                    _ => return None,
                }
            }
            _ => return None,
        };
        id = reader;
    }
}

/// Returns the fields that a closure such as `|(_, tag)| SetUnion::from_one(tag)` uses as the element or key.
fn member(view: View<'_>, make: &Closure, input: OperatorId) -> Option<Key> {
    let mut closure = syn::ExprClosure::clone(&*make.parsed()?);
    let syn::Expr::Call(made) = &*closure.body else { return None };
    let syn::Expr::Path(function) = &*made.func else { return None };
    let first = made.args.first().filter(|_| function.path.segments.last().is_some_and(|it| it.ident == "from_one"))?;
    *closure.body = first.clone();
    let member = Op::Map(Closure::from_canonical(suki_ir::text::tokens(quote::quote!(#closure)), Span::NONE));
    let element = &view.streams()[input.index()].element;
    lineage::Value::from(&*view.graph.analysis.lineage.output(&member, element)).to_key()
}
