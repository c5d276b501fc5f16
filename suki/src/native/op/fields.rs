//! Merges the partial results of a `fold` through serde, because the program has no compiled code for the merging step.

use crate::native::data::Element;
use crate::native::pick::Picks;
use std::collections::BTreeMap;
use suki_ir::combiner::{CONTENT, Combine, FieldPath, ITEMS};
use suki_ir::projection::VARIANT;
use suki_runtime::value::{Value, from_value, to_value};

/// The operation for each part of an accumulator, whose fields are named by their positions.
pub(in crate::native) type Parts = BTreeMap<FieldPath, Combine>;

/// Merges `partial` into `merged`.
///
/// # Panics
/// Panics if the type lacks one of the parts, which a plan for Rust rules out, or if a sum overflows.
pub(super) fn merge<A: Element>(parts: &Parts, merged: &mut A, partial: &A) {
    let bytes = |path: &[String]| Some(Picks::One(path.to_vec()).encoded(partial)?.len());
    let result = to_value(merged).ok().zip(to_value(partial).ok()).and_then(|(mut merged, partial)| {
        parts.iter().try_for_each(|(path, combine)| {
            Merge { combine: *combine, bytes: &bytes }.at(path, &[], &mut merged, &partial)
        })?;
        from_value(&merged).ok()
    });
    *merged = result.expect("cannot merge partial results of this type; plan again with `--for-rust`");
}

struct Merge<'a> {
    combine: Combine,
    /// Returns the size of the number at a path of the partial result, which an untyped value does not show.
    bytes: &'a dyn Fn(&[String]) -> Option<usize>,
}

impl Merge<'_> {
    /// Merges the parts at `path` of two values, which are themselves at the path `before`.
    fn at(&self, path: &[String], before: &[String], merged: &mut Value, partial: &Value) -> Option<()> {
        let Some((first, rest)) = path.split_first() else {
            return self.combined(before, merged, partial).map(|result| *merged = result);
        };
        let inner = |entered: &[String], merged: &mut Value, partial: &Value| {
            self.at(rest, &[before, entered].concat(), merged, partial)
        };
        match (first.as_str(), merged, partial) {
            (CONTENT, Value::Option(Some(a)), Value::Option(Some(b))) => {
                inner(&[format!("{VARIANT}1"), "0".into()], a, b)
            }
            (CONTENT, Value::Option(a), Value::Option(b)) => {
                *a = a.take().or_else(|| b.clone());
                Some(())
            }
            (ITEMS, Value::Sequence(a), Value::Sequence(b)) => {
                a.iter_mut().zip(b).enumerate().try_for_each(|(at, (a, b))| inner(&[at.to_string()], a, b))
            }
            (index, Value::Sequence(a), Value::Sequence(b)) => {
                let at: usize = index.trim_matches(['[', ']']).parse().ok()?;
                // An index may be out of bounds, in a branch that the step never takes.
                a.iter_mut().zip(b).nth(at).map_or(Some(()), |(a, b)| inner(&[at.to_string()], a, b))
            }
            (field, Value::Record(_, a), Value::Record(_, b)) => {
                let ((_, a), (_, b)) = a.iter_mut().zip(b).nth(field.parse().ok()?)?;
                inner(&[field.into()], a, b)
            }
            _ => None,
        }
    }

    fn combined(&self, path: &[String], merged: &Value, partial: &Value) -> Option<Value> {
        Some(match (self.combine, merged, partial) {
            (Combine::Max, ..) | (Combine::Or, Value::Bool(_), _) => merged.max(partial).clone(),
            (Combine::Min, ..) | (Combine::And, Value::Bool(_), _) => merged.min(partial).clone(),
            (_, Value::Unsigned(a), Value::Unsigned(b)) => {
                // In the highest bits, a number overflows exactly if its own type does.
                let shift = 128 - 8 * (self.bytes)(path)?;
                Value::Unsigned(self.bits(a << shift, b << shift)? >> shift)
            }
            _ => return None,
        })
    }

    fn bits(&self, a: u128, b: u128) -> Option<u128> {
        Some(match self.combine {
            Combine::Add => a.strict_add(b),
            Combine::WrappingAdd => a.wrapping_add(b),
            Combine::SaturatingAdd => a.saturating_add(b),
            Combine::Xor => a ^ b,
            Combine::Or => a | b,
            Combine::And => a & b,
            Combine::Max | Combine::Min | Combine::Union => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use suki_ir::combiner::{merged_parts, merging_step};
    use suki_ir::{Closure, Span, Ty};

    #[derive(Clone, Debug, PartialEq, serde::Serialize, serde::Deserialize)]
    struct Stats {
        small: (u8, u8),
        counts: [u16; 2],
        low: Option<i64>,
        r#type: [(i8, bool); 1],
    }

    #[test]
    fn a_merging_step_is_read_back_and_respects_the_width_of_numbers() {
        let parts = [
            ("small 0", Combine::WrappingAdd),
            ("small 1", Combine::SaturatingAdd),
            ("counts []", Combine::Add),
            ("low ?", Combine::Min),
            ("type [0]", Combine::Max),
            ("type [7]", Combine::Max),
        ];
        let parts = Parts::from(parts.map(|(path, combine)| (path.split(' ').map(String::from).collect(), combine)));
        let read = |text: &str| merged_parts(&Closure::from_canonical(text, Span::NONE), false);
        assert_eq!(read(&merging_step(&parts, false)).as_ref(), Some(&parts));
        assert_eq!(read("#[commutative] |merged, partial| { merged.0 += partial.1; }"), None);
        let items = "struct Stats { small: (u8, u8), counts: [u16; 2], low: Option<i64>, r#type: [(i8, bool); 1] }";
        let layouts = suki_ir::projection::Layouts::of(&suki_ir::parse(items).0);
        let parts = parts
            .iter()
            .map(|(path, combine)| (layouts.positions(&Ty::path("Stats"), path).unwrap(), *combine))
            .collect();
        let mut merged = Stats { small: (200, 200), counts: [1, 2], low: None, r#type: [(-1, true)] };
        for low in [Some(3), Some(-4), None] {
            merge(&parts, &mut merged, &Stats { small: (20, 20), counts: [100, 0], low, r#type: [(2, false)] });
        }
        assert_eq!(merged, Stats { small: (4, 255), counts: [301, 2], low: Some(-4), r#type: [(2, false)] });
    }
}
