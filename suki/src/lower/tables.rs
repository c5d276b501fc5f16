//! Tables in the state of a `scan`.
//!
//! The optimizer recognizes a table by its name in the text, but a module may call any type `HashMap`. The type that rustc reports
//! decides: any other type of that name is qualified, so that the state is not partitioned.

use super::closure::printed;
use quote::ToTokens;
use suki_ir::Closure;
use syn::{Expr, Stmt, Type};

/// Types whose methods and equality plans rely on. No other type has one of these names in the text.
pub(super) const TRUSTED: [&str; 9] =
    ["BTreeMap", "BTreeSet", "HashMap", "HashSet", "Box", "Option", "String", "Vec", "VecDeque"];

/// Qualifies the constructors in `init` that only look like those of the standard library. `state` is the name of its result type.
pub(crate) fn confirmed(init: Closure, state: &str) -> Closure {
    let Some(mut closure) = init.parsed().map(|parsed| (*parsed).clone()) else { return init };
    if qualify(&mut closure.body, syn::parse_str(state).ok().as_ref()) {
        return Closure::from_canonical(printed(closure.to_token_stream()), init.span());
    }
    init
}

/// Returns whether anything was changed. The fields of a struct need no check, because their types are those that rustc reports.
fn qualify(made: &mut Expr, ty: Option<&Type>) -> bool {
    match made {
        Expr::Paren(inner) => qualify(&mut inner.expr, ty),
        Expr::Block(block) => match block.block.stmts.last_mut() {
            Some(Stmt::Expr(result, None)) => qualify(result, ty),
            _ => false,
        },
        Expr::Tuple(tuple) => {
            let item = |index| if let Some(Type::Tuple(types)) = ty { types.elems.get(index) } else { None };
            tuple
                .elems
                .iter_mut()
                .enumerate()
                .filter_map(|(index, made)| qualify(made, item(index)).then_some(()))
                .count()
                > 0
        }
        Expr::Call(call) => {
            let Expr::Path(syn::ExprPath { path, .. }) = &mut *call.func else { return false };
            let Some(name) = path.segments.first().map(|first| first.ident.to_string()) else { return false };
            let is_standard = |ty: &syn::TypePath| {
                let whole = super::types::whole(&ty.path);
                (whole.starts_with("std::") || whole.starts_with("alloc::")) && whole.ends_with(&format!("::{name}"))
            };
            let is_other =
                TRUSTED[..4].contains(&name.as_str()) && !matches!(ty, Some(Type::Path(ty)) if is_standard(ty));
            if is_other {
                path.segments.insert(0, syn::parse_quote!(crate));
            }
            is_other
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::any::type_name;
    use std::collections::{BTreeSet, HashMap};

    #[test]
    fn only_a_table_of_the_standard_library_keeps_its_name() {
        let text =
            |init, state| confirmed(Closure::from_canonical(init, suki_ir::Span::NONE), state).text().to_string();
        assert_eq!(text("|| HashMap::new()", type_name::<HashMap<u8, u8>>()), "|| HashMap::new()");
        assert_eq!(text("|| HashMap::new()", "shop::Lru<u8>"), "|| crate::HashMap::new()");
        let pair = format!("({}, shop::HashMap)", type_name::<BTreeSet<u8>>());
        assert_eq!(text("|| (BTreeSet::new(), HashMap::new())", &pair), "|| (BTreeSet::new(), crate::HashMap::new())");
    }
}
