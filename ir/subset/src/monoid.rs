//! The commutative monoids by which the partial values of several partitions are merged.

use crate::types::Type;
use crate::value::Value;

/// An associative and commutative operation on integers or, except for the sums, on booleans.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Monoid {
    /// Addition that wraps around.
    Sum,
    /// Saturating addition of unsigned integers.
    SaturatingSum,
    /// The larger value. It also applies to options, of which `None` is the least.
    Max,
    /// The smaller value.
    Min,
    /// The smaller one of those options that are `Some`.
    MinOfSome,
    /// Bitwise or.
    Or,
    /// Bitwise and.
    And,
}

impl Monoid {
    /// Returns the name under which snapshots record it.
    pub fn name(self) -> &'static str {
        match self {
            Monoid::Sum => "sum",
            Monoid::SaturatingSum => "saturating sum",
            Monoid::Max => "max",
            Monoid::Min => "min",
            Monoid::MinOfSome => "min of some",
            Monoid::Or => "or",
            Monoid::And => "and",
        }
    }

    /// Returns the monoid of an operator or method on values of type `ty`.
    pub(crate) fn of(operation: &str, ty: &Type) -> Option<Self> {
        Some(match operation {
            "+" | "-" | "wrapping_add" | "wrapping_sub" => Monoid::Sum,
            "saturating_add" if is_unsigned(ty) => Monoid::SaturatingSum,
            "max" => Monoid::Max,
            "min" => Monoid::Min,
            "|" => Monoid::Or,
            "&" => Monoid::And,
            _ => return None,
        })
    }

    /// Returns whether merging equal values yields that value.
    pub(crate) fn is_idempotent(self) -> bool {
        !matches!(self, Monoid::Sum | Monoid::SaturatingSum)
    }

    /// Returns whether `value` is the merge of its own copies, so that every partition may have it as its partial value.
    pub(crate) fn allows_copies_of(self, value: &Value) -> bool {
        self.is_idempotent() || is_zero(value)
    }

    /// Returns a statement that merges `*part` into `*merged`. A sum panics on overflow, unless it `wraps`.
    pub(crate) fn statement(self, wraps: bool) -> &'static str {
        match self {
            Monoid::Sum if wraps => "*merged = merged.wrapping_add(*part);",
            Monoid::Sum => "*merged += *part;",
            Monoid::SaturatingSum => "*merged = merged.saturating_add(*part);",
            Monoid::Max => "if *part > *merged { *merged = part.clone(); }",
            Monoid::Min => "if *part < *merged { *merged = part.clone(); }",
            Monoid::MinOfSome => {
                "if part.is_some() && (merged.is_none() || *part < *merged) { *merged = part.clone(); }"
            }
            Monoid::Or => "*merged |= *part;",
            Monoid::And => "*merged &= *part;",
        }
    }
}

/// Returns whether a value is the literal 0, or the default of an integer.
pub(crate) fn is_zero(value: &Value) -> bool {
    matches!(value, Value::Operation(name, Type::Int(_), none) if none.is_empty() && (name == "0" || name == crate::eval::EMPTY))
}

pub(crate) fn is_unsigned(ty: &Type) -> bool {
    matches!(ty, Type::Int(Some(name)) if name.starts_with('u'))
}
