//! The number of values of a key type, which bounds the partitions that the key can keep busy.

use crate::limits::{KEY_VALUES_MAX, LATENCY_RATE_MIN, TYPE_DEPTH_MAX};
use crate::{KeySpread, Rates};
use suki_ir::check::{Vocabulary, stage_type};
use suki_ir::{Op, Program, Stream, Ty};

/// Returns the number of values of a type, or `None` if it has too many to limit a plan.
fn count(vocabulary: &Vocabulary, ty: &Ty, depth: usize) -> Option<u64> {
    let of = |ty: &Ty| if depth < TYPE_DEPTH_MAX { count(vocabulary, ty, depth + 1) } else { None };
    let product = |product: u64, ty: &Ty| product.checked_mul(of(ty)?);
    let of_fields = |fields: &[(String, Ty)]| fields.iter().map(|(_, ty)| ty).try_fold(1, product);
    let values = match ty.peeled() {
        Ty::Tuple(items) => items.iter().try_fold(1, product)?,
        Ty::Path(name, arguments) => match (name.as_str(), arguments.as_slice()) {
            _ if vocabulary.structs.contains_key(name) => of_fields(&vocabulary.structs[name])?,
            _ if vocabulary.enums.contains_key(name) => {
                let mut variants = vocabulary.enums[name].iter();
                variants.try_fold(0, |sum: u64, (_, fields)| sum.checked_add(of_fields(fields)?))?
            }
            ("bool", []) => 2,
            ("u8" | "i8", []) => 256,
            ("Option", [inner]) => of(inner)? + 1,
            _ => return None,
        },
        _ => return None,
    };
    (1..=KEY_VALUES_MAX).contains(&values).then_some(values)
}

/// Limits the `spreads` of a plan's helpers to the values of the keys by which frequent channels route to them.
pub(crate) fn limit_by_types(
    spreads: &mut [KeySpread],
    (plan, streams): (&Program, &[Stream]),
    vocabulary: &Vocabulary,
    rates: &Rates,
) {
    for (id, stream) in plan.operator_ids().zip(streams) {
        let op = &plan.operator(id).op;
        let is_partitioning = op.target().is_some() && plan.parts(stream.at) > 1;
        if is_partitioning
            && rates.of(id).total >= LATENCY_RATE_MIN
            && let Some(key) = op.closures().first()
            && let Ty::Tuple(keyed) = stage_type(vocabulary, &Op::KeyBy((*key).clone()), &stream.element)
            && let Some(values) = count(vocabulary, &keyed[0], 0)
        {
            spreads[stream.at.index()].limit_to(values);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_counted_through_structs_enums_and_options() {
        let (program, _) = suki_ir::parse(
            "enum Tier { Free, Paid(bool), Staff } struct Class { tier: Tier, is_new: Option<bool> }
            struct User { class: Class, id: u64 } enum List { End, More(Box<List>) } struct Pair { a: u8, b: u8 }",
        );
        let vocabulary = Vocabulary::of(&program);
        let values = ["bool", "u8", "Tier", "Class", "User", "List", "Pair", "String"];
        let values = values.map(|name| count(&vocabulary, &Ty::path(name), 0));
        assert_eq!(values, [Some(2), Some(256), Some(4), Some(12), None, None, None, None]);
    }
}
