//! Operators, casts and assignments.

use super::{Evaluated, Evaluator, Typed};
use crate::syntax::Expr;
use crate::types::{Container, Type};
use crate::unknown;
use crate::value::Value;
use std::fmt::Display;

impl Evaluator<'_> {
    pub(super) fn unary(&mut self, sign: &str, operand: &Expr, at: &Expr) -> Evaluated {
        let Typed { value, ty } = self.value(operand)?;
        let ty = ty.peeled().clone();
        if !ty.is_scalar() {
            return Ok(self.unlisted(unknown::UNLISTED, at));
        }
        if sign == "-" && matches!(ty, Type::Int(_)) && !matches!(operand, Expr::Literal(..)) {
            self.may_overflow(at);
        }
        let negated = value.as_boolean().map(|is_true| Value::boolean(!is_true));
        Ok(Typed { value: negated.unwrap_or_else(|| Value::operation(sign, &ty, vec![value])), ty })
    }

    pub(super) fn binary(&mut self, sign: &str, left: &Expr, right: &Expr, at: &Expr) -> Evaluated {
        let left = if matches!(sign, "&&" | "||") { self.condition(left)? } else { self.value(left)? };
        let right = self.value(right)?;
        Ok(match sign {
            "&&" => Typed { value: left.value.and(right.value), ty: Type::Bool },
            "||" => Typed { value: left.value.or(right.value), ty: Type::Bool },
            _ => self.operate(sign, left, right, at),
        })
    }

    /// Applies an operator. It must be one of the language or the standard library, so both types must be known.
    pub(super) fn operate(&mut self, sign: &str, left: Typed, right: Typed, at: impl Display) -> Typed {
        let (a, b) = (left.ty.owned(), right.ty.owned());
        let is_shift = sign == "<<" || sign == ">>";
        let is_comparison = matches!(sign, "==" | "!=" | "<" | "<=" | ">" | ">=");
        let common = if is_shift { a.clone() } else { a.completed(&b) };
        let is_listed = match (&a, &b) {
            (Type::Int(_), Type::Int(_)) if is_shift => true,
            (Type::Infer, _) | (_, Type::Infer) => false,
            _ if a.has_other() || b.has_other() || !a.fits(&b) => false,
            _ if is_comparison => self.items.is_comparable(&common),
            _ => common.is_scalar() || (sign == "+" && common == Type::Text),
        };
        if !is_listed {
            self.may_fail(unknown::UNLISTED, &at);
            return Typed::unknown(unknown::UNLISTED, at, if is_comparison { Type::Bool } else { Type::Other });
        }
        // The type of a literal makes no difference to a shift by it.
        let is_literal = right.value.as_constant().is_some();
        let amount = if is_literal { Type::Int(Some("u32")) } else { b };
        let operands =
            vec![left.value.typed_as(&common), right.value.typed_as(if is_shift { &amount } else { &common })];
        match (sign, &common) {
            ("/" | "%", Type::Int(_)) if self.positive(&operands[1]).is_none() => self.may_fail(unknown::MAY_PANIC, at),
            ("+" | "-" | "*", Type::Int(_)) if operands.iter().any(|operand| operand.as_constant().is_none()) => {
                self.may_overflow(at);
            }
            ("<<" | ">>", _) if self.positive(&operands[1]).is_none_or(|amount| amount >= bits(&common)) => {
                self.may_overflow(at)
            }
            _ => {}
        }
        let ty = if is_comparison { Type::Bool } else { common };
        Typed { value: Value::operation(sign, &ty, operands), ty }
    }

    /// Returns the value of an integer expression that is constant and greater than zero.
    pub(super) fn positive(&self, value: &Value) -> Option<u64> {
        let Value::Operation(name, ty @ Type::Int(_), operands) = value else { return None };
        let number = match (name.as_str(), operands.as_slice()) {
            (name, []) => name.parse().ok().or_else(|| self.items.numbers.get(name).copied())?,
            ("as", [operand]) => self.positive(operand)?,
            ("+", [a, b]) => self.positive(a)?.checked_add(self.positive(b)?)?,
            ("*", [a, b]) => self.positive(a)?.checked_mul(self.positive(b)?)?,
            ("<<", [a, b]) => self.positive(a)?.checked_mul(1u64.checked_shl(self.positive(b)?.try_into().ok()?)?)?,
            _ => return None,
        };
        let is_signed = !matches!(ty, Type::Int(Some(name)) if name.starts_with('u'));
        (number > 0 && u64::from(number.ilog2()) + u64::from(is_signed) < bits(ty)).then_some(number)
    }

    /// Returns whether two values are natural constants, of which the first is not larger.
    pub(super) fn are_ascending(&self, low: &Value, high: &Value) -> bool {
        let low = if low.as_constant() == Some("0") { Some(0) } else { self.positive(low) };
        low.zip(self.positive(high)).is_some_and(|(low, high)| low <= high)
    }

    /// Returns whether a value is a constant number of items that can certainly be allocated.
    pub(super) fn is_small(&self, length: &Value) -> bool {
        self.positive(length).is_some_and(|length| length <= crate::limits::LENGTH_MAX)
    }

    pub(super) fn assign(&mut self, sign: Option<&str>, place: &Expr, value: &Expr, at: &Expr) -> Evaluated {
        let (target, value) = (self.target(place)?, self.value(value)?);
        match sign {
            Some(sign) => drop(self.operate(sign, target, value, at)),
            None => drop(self.coerce(value, &target.ty, at)),
        }
        // In a `format!`, this is a named argument.
        Ok(Typed::unknown(unknown::MUTABLE, at, Type::UNIT))
    }

    /// Evaluates the left side of an assignment, which may take a tuple, an array or a struct apart.
    fn target(&mut self, place: &Expr) -> Evaluated {
        let parts: Vec<&Expr> = match place {
            Expr::Tuple(items) | Expr::List { items, .. } | Expr::Call(_, items) => items.iter().collect(),
            Expr::Struct { fields, .. } => fields.iter().map(|(_, part)| part).collect(),
            _ => return self.outside_state(place),
        };
        parts.into_iter().try_for_each(|part| self.bounded(|this| this.target(part)).map(drop))?;
        Ok(Typed::unknown(unknown::MUTABLE, place, Type::Infer))
    }

    pub(super) fn cast(&mut self, operand: &Expr, ty: &Type, at: &Expr) -> Evaluated {
        let found = self.value(operand)?;
        let is_list = matches!(ty, Type::Std(Container::Vec | Container::VecDeque, _));
        if is_list || matches!(ty, Type::Std(container, _) if container.is_map() || container.is_set()) {
            return Ok(self.coerce(found, ty, at));
        }
        if !ty.is_scalar() {
            return Ok(self.unlisted(unknown::UNLISTED, at));
        }
        // A function or a pointer would be cast to its address.
        if matches!(found.ty, Type::Other | Type::Infer) {
            self.may_fail(unknown::UNLISTED, at);
        }
        // A literal takes the type that it is cast to.
        let is_literal = matches!(operand, Expr::Literal(..)) && found.ty.fits(ty);
        let value = if is_literal { found.value.typed_as(ty) } else { found.value };
        Ok(Typed { value: Value::operation("as", ty, vec![value]), ty: ty.clone() })
    }
}

/// Returns the least width that an integer type may have.
fn bits(ty: &Type) -> u64 {
    match ty {
        Type::Int(Some(name)) => name[1..].parse().unwrap_or(32),
        // rustc refuses a literal that is too large for the type that it infers.
        _ => 64,
    }
}
