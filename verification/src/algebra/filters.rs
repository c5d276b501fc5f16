//! Instances of `filter-before-map`.
//!
//! The kernel checks their shape. That the two filters agree depends on types, so `promises` checks it once these are known.

use super::{COMPUTE_OTHERWISE, Function, Made, Verdict};
use crate::kernel::terms::{TermId, Terms};
use suki_certificate::Logical;
use suki_ir::check::{Vocabulary, is_determined, stage_type};
use suki_ir::{Closure, Op, Ty};
use suki_subset::{Passed, Subset, Value};

/// The nesting depth to which copied fields are found.
const DEPTH_MAX: usize = 4;

/// The parts of `Filter(late)(Map(map)(input)) = Map(map)(Filter(early)(input))`.
pub struct FilteredMap<'a> {
    pub map: &'a Closure,
    pub input: TermId,
    /// The result of the map for the whole input.
    pub unfiltered: TermId,
    late: &'a [Op],
    early: &'a [Op],
}

impl<'a> FilteredMap<'a> {
    /// Matches the sides of an instance.
    pub fn of(terms: &'a Terms, left: TermId, right: TermId) -> Result<Self, &'static str> {
        let stages = |term: TermId| match (terms.head(term), terms.children(term)) {
            (Logical::Stateless(stages), [input]) => Ok((stages.as_slice(), *input)),
            _ => Err("a side does not consist of stateless operators"),
        };
        let ((late, unfiltered), (same, filtered)) = (stages(left)?, stages(right)?);
        match (late, stages(unfiltered)?, same, stages(filtered)?) {
            ([Op::Filter(_)], ([Op::Map(map)], input), [Op::Map(same)], (early @ [Op::Filter(_)], other))
                if map == same && input == other =>
            {
                Ok(Self { map, input, unfiltered, late, early })
            }
            _ => Err("the sides are not a filter and the same map of one stream"),
        }
    }

    /// Checks that both filters compute the same condition of an input of type `element`.
    pub(crate) fn filters_agree(&self, subset: &Subset, vocabulary: &Vocabulary, element: &Ty) -> Verdict {
        let result = subset.over(element).result(self.map.text(), Passed::ByValue, &Value::Element);
        let ty = stage_type(vocabulary, &Op::Map(self.map.clone()), element);
        let late = Function::of(copies(vocabulary, element, (&result, &ty), DEPTH_MAX), self.late)?;
        if subset.clones_exactly() && late.conditions == Function::of(Made::element(), self.early)?.conditions {
            Ok(())
        } else {
            Err(COMPUTE_OTHERWISE)
        }
    }
}

/// Reduces a value to its fields that are copies. Symbolic values omit some conversions, so the types must be equal too.
fn copies(vocabulary: &Vocabulary, element: &Ty, (value, ty): (&Value, &Ty), depth: usize) -> Made {
    if let Some((path, _)) = original(vocabulary, element, value).filter(|(_, own)| own == ty && is_determined(ty)) {
        return Made::Part(path);
    }
    let fields = fields(vocabulary, ty).into_iter().filter(|_| depth > 0);
    Made::Record(
        fields
            .map(|(name, ty)| (name.clone(), copies(vocabulary, element, (&value.field(&name), &ty), depth - 1)))
            .collect(),
    )
}

/// Returns the path and the type of the field of the element that `value` is.
fn original(vocabulary: &Vocabulary, element: &Ty, value: &Value) -> Option<(Vec<String>, Ty)> {
    let Value::Field(of, name) = value else {
        return (*value == Value::Element).then(|| (Vec::new(), element.clone()));
    };
    let (path, ty) = original(vocabulary, element, of)?;
    let (name, ty) = fields(vocabulary, &ty).into_iter().find(|(field, _)| field == name)?;
    Some(([path, vec![name]].concat(), ty))
}

fn fields(vocabulary: &Vocabulary, ty: &Ty) -> Vec<(String, Ty)> {
    match ty {
        Ty::Tuple(items) => items.iter().enumerate().map(|(index, item)| (index.to_string(), item.clone())).collect(),
        Ty::Path(name, arguments) if arguments.is_empty() => vocabulary.structs.get(name).cloned().unwrap_or_default(),
        _ => Vec::new(),
    }
}
