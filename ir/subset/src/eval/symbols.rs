//! Symbols for values that are no function of the element, but about which something is known: new IDs, and the items of lists.
//!
//! Each occurrence in the text gets a symbol of its own, so equal symbols stand for equal values.

use super::{Evaluated, Evaluator, Typed};
use crate::syntax::Expr;
use crate::types::Type;
use crate::unknown;
use crate::value::Value;
use std::cell::RefCell;

/// The prefixes of the symbols. No literal or path begins with one.
const FRESH_ID: &str = "new ID ::";
const ITEM: &str = "item of ::";
/// The methods whose result yields only items of their receiver.
const SAME_ITEMS: &str = ".iter .into_iter .rev .skip .take .filter .skip_while .take_while .cloned .copied";

/// Returns whether `value` is the result of `UniqueIds::next`. It is routed to the partition that runs the step.
pub(crate) fn is_fresh_id(value: &Value) -> bool {
    matches!(value, Value::Operation(name, ..) if name.starts_with(FRESH_ID))
}

/// Returns the list, if `value` is some item of it.
pub(crate) fn list_of(value: &Value) -> Option<&Value> {
    if let Value::Operation(name, _, list) = value { list.first().filter(|_| name.starts_with(ITEM)) } else { None }
}

/// Returns a symbol without a type for some item of `list`.
pub(crate) fn item(number: usize, list: Value) -> Value {
    Value::operation(&format!("{ITEM}{number}"), &Type::Other, vec![list])
}

/// Renumbers the items in `key` by their first occurrence. Keys from two loops over one list then become equal.
pub(crate) fn with_numbered_items(key: &Value, seen: &RefCell<Vec<String>>) -> Value {
    key.rewritten(&|value| {
        let (Value::Operation(name, ty, _), Some(list)) = (value, list_of(value)) else { return None };
        let list = with_numbered_items(list, seen);
        let mut seen = seen.borrow_mut();
        let number = seen.iter().position(|known| known == name).unwrap_or_else(|| {
            seen.push(name.clone());
            seen.len() - 1
        });
        Some(Value::operation(&format!("{ITEM}{number}"), ty, vec![list]))
    })
}

impl Evaluator<'_> {
    /// Makes the items of lists symbols instead of unknown values. Such values must not be taken for functions of the element.
    pub(crate) fn listing_items(self) -> Self {
        Self { lists_items: true, ..self }
    }

    fn symbol(&mut self, prefix: &str, ty: &Type, operand: Value) -> Value {
        self.symbols += 1;
        Value::operation(&format!("{prefix}{}", self.symbols), ty, vec![operand])
    }

    /// Evaluates `next()` on a `UniqueIds` of the state. The unknown operand keeps the symbol from being a routing key.
    pub(super) fn fresh_id(&mut self, at: &Expr) -> Evaluated {
        if self.global.is_some() {
            return Err(unknown::GLOBAL_ID.at(at));
        }
        self.issues_ids = true;
        let ty = Type::Int(Some("u64"));
        Ok(Typed { value: self.symbol(FRESH_ID, &ty, unknown::DERIVED_ID.at(at).into()), ty })
    }

    /// Returns an item of type `ty` that a loop or a method takes from `source`.
    pub(super) fn item_in(&mut self, source: &Value, ty: Type, at: &Expr) -> Typed {
        let value = match source {
            _ if !self.lists_items || ty == Type::Other => return self.item_of(source, ty, at),
            Value::Operation(name, _, operands) if crate::items::is_listed(SAME_ITEMS, name) => {
                return self.item_in(&operands[0], ty, at);
            }
            Value::Operation(name, _, operands) if name == ".enumerate" && ty.peeled().children().len() == 2 => {
                let item = self.item_in(&operands[0], ty.peeled().children()[1].clone(), at).value;
                Value::tuple(vec![unknown::VARIES.at(at).into(), item])
            }
            Value::Operation(name, _, items) if name == "[]" && !items.is_empty() => {
                let varies = Value::from(unknown::VARIES.at(at));
                items.iter().cloned().fold(Value::Never, |others, item| varies.select(item, others))
            }
            list => self.symbol(ITEM, &ty, list.clone()),
        };
        Typed { value, ty }
    }
}
