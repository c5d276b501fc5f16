//! Reads the arguments of `#[serde(..)]` attributes, also inside `cfg_attr`.

use crate::syntax::attribute_arguments as list;
use syn::Meta;

/// Returns the arguments that an attribute gives to serde. A `cfg_attr` counts if its condition `holds`.
pub(crate) fn arguments(attribute: &Meta, holds: &dyn Fn(&Meta) -> bool) -> Vec<Meta> {
    if attribute.path().is_ident("serde") {
        return list(attribute);
    }
    let parts = if attribute.path().is_ident("cfg_attr") { list(attribute) } else { Vec::new() };
    match parts.split_first() {
        Some((condition, inner)) if holds(condition) => inner.iter().flat_map(|it| arguments(it, holds)).collect(),
        _ => Vec::new(),
    }
}

/// Returns whether a `cfg` condition is known to hold in generated crates, which have no features and are no tests.
pub(crate) fn holds_in_generated_code(condition: &Meta) -> bool {
    match &list(condition)[..] {
        [] => condition.path().is_ident("all"),
        [negated] => {
            condition.path().is_ident("not") && ["test", "feature"].iter().any(|it| negated.path().is_ident(it))
        }
        _ => false,
    }
}
