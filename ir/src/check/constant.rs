//! Values of integer constants.

use crate::constant::{Context, Number, Table};
use std::borrow::Cow;
use std::collections::BTreeMap;

/// How deep the evaluator may recurse, through expressions and the constants that they name.
const DEPTH_MAX: usize = 64;

/// Returns the constants among `items` whose values are known natural numbers.
pub fn constants(items: &[&syn::Item]) -> BTreeMap<String, u64> {
    let (mut table, mut order) = (Table::default(), Vec::new());
    for item in items {
        match item {
            syn::Item::Const(item) => {
                table.declare(item, Cow::Borrowed(&item.expr));
                order.push(item.ident.to_string());
            }
            syn::Item::Type(alias) => table.declare_alias(alias),
            syn::Item::Use(import) => table.declare_imports(import),
            _ => {}
        }
    }
    let context = Context::new(false, &|_| None).with_depth(DEPTH_MAX);
    let natural = |name: &String| match table.constant(name, context) {
        Ok(Number::Integer(value)) => Some((name.clone(), value.try_into().ok()?)),
        _ => None,
    };
    // The table caches values, so with both directions a long chain in either order needs no deep recursion.
    order.iter().chain(order.iter().rev()).filter_map(natural).collect()
}
