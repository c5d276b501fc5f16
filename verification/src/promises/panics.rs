//! A plan panics only where its source would.
//!
//! A closure that crosses a hop runs in another fault domain, and one that crosses a join sees more elements. Both must be total. The
//! other rules apply each closure to the same elements, or to fewer, in the same fault domain.

use super::{Compared, Instance};
use crate::algebra::{Equality, FilteredMap};
use crate::kernel::terms::TermId;
use crate::refusal::Refusal;
use rustc_hash::FxHashMap;
use std::cell::LazyCell;
use suki_certificate::{HopKind, Logical};
use suki_ir::check::{is_determined, stage_type};
use suki_ir::dataflow::Dataflow;
use suki_ir::{LocationKind, Op, Ty};
use suki_subset::{Passed, Subset, Value};

/// The largest number of passes that carry types from one term of a class to the readers of another.
const PASSES_MAX: usize = 16;

impl Compared<'_> {
    /// Returns the instances that move a closure which may panic, or whose other conditions on types fail.
    pub fn check_panics(&self, subset: &Subset) -> Vec<Refusal> {
        let types = LazyCell::new(|| self.types());
        let element = |term: TermId| types.get(&self.class(term)).cloned().unwrap_or(Ty::Unknown);
        let vocabulary = self.source.view.vocabulary;
        let live = LazyCell::new(|| Dataflow::of(self.source.view.program, self.source.view.streams).order);
        // One side has the stages behind the hop or join. The other computes the same function, and may end with a projection.
        let are_total = |side: TermId| {
            let (Logical::Stateless(stages), [input]) = (self.terms.head(side), self.terms.children(side)) else {
                return Ok(());
            };
            let result = stages.iter().try_fold(element(*input), |ty, stage| {
                let is_lent = matches!(stage, Op::Filter(_) | Op::KeyBy(_));
                let passed = if is_lent { Passed::ByReference } else { Passed::ByValue };
                let total = stage.closures().iter().try_for_each(|f| subset.over(&ty).total(f.text(), passed));
                total.map(|()| stage_type(vocabulary, stage, &ty))
            });
            result.map(drop)
        };
        let check = |instance: &Instance<'_>| -> Result<(), String> {
            let [left, right] = instance.sides;
            let verdict = match Equality::named(instance.rule)? {
                Equality::PushDown | Equality::PushDownTagged | Equality::FilterBeforeJoin => {
                    are_total(left).and_then(|()| are_total(right))
                }
                Equality::FilterBeforeMap => {
                    let found = FilteredMap::of(self.terms, left, right)
                        .or_else(|_| FilteredMap::of(self.terms, right, left))?;
                    found.filters_agree(subset, vocabulary, &element(found.input))?;
                    let is_computed =
                        self.source.members(self.class(found.unfiltered)).iter().any(|id| live.contains(id));
                    if is_computed {
                        Ok(())
                    } else {
                        subset.over(&element(found.input)).total(found.map.text(), Passed::ByValue)
                    }
                }
                // A result may take its key from another input.
                Equality::ReorderJoins => subset.over(&element(left)).hashable(&Value::Element.field("0")),
                Equality::CombineEarly
                    if *self.terms.head(left) == Logical::Whole(Op::Merge)
                        && vocabulary.has_own_merge(&element(left)) =>
                {
                    return Err("the program's own `merge` may panic".into());
                }
                // These move no code of the program.
                Equality::CombineEarly | Equality::UniqueEarly | Equality::UniqueElimination => Ok(()),
                Equality::ForgetEarly | Equality::ForgetBeforeHop => Ok(()),
                Equality::ProjectEarly | Equality::ProjectBeforeJoin => Ok(()),
                // These apply each closure to the same elements, in the same fault domain.
                Equality::FuseStateless | Equality::StatelessBeforeUnion | Equality::StatelessAcrossAllTicks => Ok(()),
                Equality::MapAcrossBatch | Equality::FilterAcrossBatch => Ok(()),
            };
            verdict.map_err(|unknown| unknown.to_string())
        };
        let refused = |instance: &Instance<'_>| {
            Some(instance.refusal(format!("the operator cannot move: {}", check(instance).err()?)))
        };
        self.instances.iter().filter_map(refused).collect()
    }

    /// Returns the element type of each class: that of its streams in either program, or else the one that follows from a term.
    pub(super) fn types(&self) -> FxHashMap<TermId, Ty> {
        let mut types: FxHashMap<TermId, Ty> = FxHashMap::default();
        for side in [&self.source, &self.plan] {
            for (class, stream) in side.classes.iter().zip(side.view.streams) {
                types.entry(*class).or_insert_with(|| stream.element.clone());
            }
        }
        for _ in 0..PASSES_MAX {
            let known = types.len();
            for term in self.terms.ids() {
                if !types.contains_key(&self.class(term)) {
                    let input = self.terms.children(term).first().and_then(|child| types.get(&self.class(*child)));
                    let ty = input.and_then(|input| self.result(self.terms.head(term), input)).filter(is_determined);
                    types.extend(ty.map(|ty| (self.class(term), ty)));
                }
            }
            if types.len() == known {
                break;
            }
        }
        types
    }

    /// Returns the result type of a head that rules derive, from the type of its first child.
    fn result(&self, head: &Logical, input: &Ty) -> Option<Ty> {
        let source = self.source.view;
        match head {
            Logical::Stateless(stages) => {
                Some(stages.iter().fold(input.clone(), |ty, stage| stage_type(source.vocabulary, stage, &ty)))
            }
            Logical::Hop { kind: HopKind::Send | HopKind::Broadcast, from, .. } => {
                let from = source.program.locations.get(from.index())?;
                let sender = match from.kind {
                    LocationKind::Cluster { .. } => Ty::Path("MemberId".into(), vec![Ty::path(&from.name)]),
                    LocationKind::External => Ty::path("ClientId"),
                    LocationKind::Process | LocationKind::Helper { .. } => return Some(input.clone()),
                };
                Some(Ty::Tuple(vec![sender, input.clone()]))
            }
            Logical::Union | Logical::Project { .. } | Logical::Keyed(Op::Unique) | Logical::Whole(Op::Merge) => {
                Some(input.clone())
            }
            _ => None,
        }
    }
}
