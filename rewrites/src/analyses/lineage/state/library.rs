//! The methods of strings and numbers in the standard library whose results depend only on their arguments.

use super::Functions;
use syn::parse::Parser;
use syn::punctuated::Punctuated;
use syn::{Expr, Lit, Token};

/// The methods that return a slice of their receiver, which must be copied to get an owned key.
const SLICES: [&str; 6] = ["trim", "trim_start", "trim_end", "trim_matches", "trim_start_matches", "trim_end_matches"];

const OTHERS: [&str; 18] = [
    "to_lowercase",
    "to_uppercase",
    "to_ascii_lowercase",
    "to_ascii_uppercase",
    "replace",
    "repeat",
    "to_string",
    "wrapping_add",
    "wrapping_sub",
    "wrapping_mul",
    "wrapping_neg",
    "wrapping_shl",
    "wrapping_shr",
    "saturating_add",
    "saturating_sub",
    "saturating_mul",
    "rotate_left",
    "rotate_right",
];

/// Returns whether `method` is listed here, and the program can redefine it neither directly nor through `Display`.
pub(super) fn computes(functions: &Functions, method: &str) -> bool {
    let is_shown = method != "to_string" || !functions.has_method("fmt");
    (SLICES.contains(&method) || OTHERS.contains(&method))
        && functions.is_read()
        && is_shown
        && !functions.has_method(method)
}

/// Returns whether the result of `method` borrows from its receiver.
pub(super) fn borrows(method: &str) -> bool {
    SLICES.contains(&method)
}

/// Returns whether `method` returns its receiver's string unchanged. `field` is the last field in the receiver's path.
pub(super) fn keeps(functions: &Functions, method: &str, field: Option<&str>) -> bool {
    let is_text = field.is_some_and(|field| functions.is_text(field));
    is_text && matches!(method, "to_string" | "as_str") && functions.is_read() && !functions.has_method(method)
}

/// Returns the template of a `format!` call with each placeholder as `{}`, and the arguments in order. Returns `None` for other
/// macros, and for placeholders with options such as a width or precision.
pub(super) fn formatted(call: &syn::Macro) -> Option<(String, Vec<Expr>)> {
    let arguments = Punctuated::<Expr, Token![,]>::parse_terminated.parse2(call.tokens.clone()).ok()?;
    let mut arguments = arguments.into_iter();
    let text = match arguments.next()? {
        Expr::Lit(syn::ExprLit { lit: Lit::Str(text), .. }) if call.path.is_ident("format") => text.value(),
        _ => return None,
    };
    let (mut plain, mut given, mut rest) = (String::new(), Vec::new(), text.as_str());
    while let Some((before, behind)) = rest.split_once('{') {
        let (name, after) = behind.split_once('}')?;
        given.push(if name.is_empty() { arguments.next()? } else { Expr::Path(syn::parse_str(name).ok()?) });
        plain.extend([before, "{}"]);
        rest = after;
    }
    let is_whole = arguments.next().is_none() && !plain.replace("{}", "").contains('}') && !rest.contains('}');
    plain.push_str(rest);
    (is_whole && !given.iter().any(|item| matches!(item, Expr::Assign(_)))).then(|| (format!("{plain:?}"), given))
}
