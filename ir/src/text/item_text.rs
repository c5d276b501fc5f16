//! The canonical text of a Rust item.
//!
//! The hashes of programs, plans and states cover this text, so **its layout is a stored format**. It is that of prettyplease 0.2, which
//! needs syn 2. Version 0.3 breaks the lines of slice patterns in another way, so an unedited program would count as edited.

use quote::ToTokens;
use syn2::visit::Visit;

/// Formatting repeated until it changes nothing takes at most this many rounds.
const FORMAT_ROUNDS_MAX: usize = 4;

/// Returns the canonical text of an item, or `None` if the formatter does not know its syntax.
pub(crate) fn format(item: &syn::Item) -> Option<String> {
    let mut file: syn2::File = syn2::parse2(item.to_token_stream()).ok()?;
    let mut text = String::new();
    for _ in 0..FORMAT_ROUNDS_MAX {
        if HasVerbatim::find(&file) {
            return None;
        }
        let formatted = prettyplease2::unparse(&file);
        if formatted == text {
            break;
        }
        file = syn2::parse_str(&formatted).ok()?;
        text = formatted;
    }
    Some(text.trim().to_string())
}

/// Looks for syntax that syn keeps as bare tokens, on which the formatter would give up.
struct HasVerbatim(bool);

impl HasVerbatim {
    fn find(file: &syn2::File) -> bool {
        let mut visitor = HasVerbatim(false);
        visitor.visit_file(file);
        visitor.0
    }
}

macro_rules! flag_verbatim {
    ($($method:ident: $ty:ident),*) => {
        impl<'ast> Visit<'ast> for HasVerbatim {
            $(fn $method(&mut self, node: &'ast syn2::$ty) {
                self.0 |= matches!(node, syn2::$ty::Verbatim(_));
                syn2::visit::$method(self, node);
            })*
        }
    };
}

flag_verbatim!(
    visit_expr: Expr,
    visit_foreign_item: ForeignItem,
    visit_impl_item: ImplItem,
    visit_item: Item,
    visit_lit: Lit,
    visit_pat: Pat,
    visit_trait_item: TraitItem,
    visit_type: Type,
    visit_type_param_bound: TypeParamBound
);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slice_pattern_is_broken_with_the_line_around_it() {
        let stored = "\
fn g(
    [low,
    high,
    ]: [u64; 2],
    number_of_elements: u64,
    another_parameter: u64,
    the_last_parameter: u64,
) -> u64 {
    low ^ high
}";
        assert_eq!(format(&syn::parse_str(stored).unwrap()).as_deref(), Some(stored));
    }

    #[test]
    fn the_default_of_a_field_is_refused_instead_of_dropped() {
        assert_eq!(
            format(&syn::parse_quote!(
                struct A { x: u64 = 3 }
            )),
            None
        );
    }
}
