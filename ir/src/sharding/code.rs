//! The Rust text of the expansion: the author's closures inside those that pass the tag on.

use crate::check::Vocabulary;
use crate::text::{Fragment, canonical_text, item_text};
use crate::{Closure, Diagnostic, Item, Quoted, Span, Ty};
use quote::ToTokens;

/// A closure of the author, in pieces of text.
pub(super) struct Parts {
    pub attributes: String,
    /// The patterns of the parameters, with their types.
    pub parameters: Vec<String>,
    /// An expression with the result, which does not leave the closure around it.
    pub body: String,
    /// Whether the parameters mean the same inside a tuple pattern, by value and by reference.
    pub is_plain: bool,
}

impl Parts {
    pub fn of(closure: &Closure) -> Self {
        let syn::ExprClosure { attrs, inputs, output, body, .. } = closure.closure();
        let text = |tokens: &dyn ToTokens| tokens.to_token_stream().to_string();
        let body = text(&body);
        let is_plain =
            |pattern: &str| !pattern.contains('&') && !words(pattern).any(|word| word == "ref" || word == "mut");
        let may_leave = body.contains('?') || words(&body).any(|word| word == "return");
        Parts {
            attributes: attrs.iter().map(|it| text(it) + " ").collect(),
            parameters: inputs.iter().map(|it| text(it)).collect(),
            body: match &output {
                _ if may_leave => format!("(|| {} {body})()", text(&output)),
                syn::ReturnType::Type(_, ty) => format!("{{ let suki_typed: {} = {body}; suki_typed }}", text(ty)),
                syn::ReturnType::Default => body,
            },
            is_plain: inputs.iter().all(|it| !matches!(it, syn::Pat::Type(_)) && is_plain(&text(it))),
        }
    }

    /// Returns an expression with the result of a closure of one parameter for `argument`.
    pub fn applied(&self, argument: &str) -> String {
        format!("{{ let {} = {argument}; {} }}", self.parameters[0], self.body)
    }
}

pub(super) fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_alphanumeric() && letter != '_')
}

/// Returns `text` in its canonical form. That fails only if it exceeds a limit of the language.
pub(super) fn quoted(text: &str, fragment: Fragment, span: Span) -> Result<Quoted, Diagnostic> {
    let canonical = canonical_text(text, fragment).map_err(|error| Diagnostic { span, ..error })?;
    Ok(Quoted::from_canonical(canonical, span))
}

pub(super) fn item(text: &str, span: Span) -> Result<Item, Diagnostic> {
    let text = syn::parse_str(text).ok().and_then(|item| item_text(&item));
    Ok(Item { text: text.ok_or_else(|| super::wrong(span, "this key cannot be written as a function"))?, span })
}

/// Spells an inferred type. Inference keeps only the last segment of a path, so a name that is not in scope is left to rustc.
pub(super) fn spelled(vocabulary: &Vocabulary, ty: &Ty) -> String {
    fn in_scope(vocabulary: &Vocabulary, ty: &Ty) -> Ty {
        let all = |items: &[Ty]| items.iter().map(|item| in_scope(vocabulary, item)).collect();
        match ty {
            Ty::Path(name, _) if name == "MemberId" => ty.clone(),
            Ty::Path(name, arguments) if vocabulary.is_type_in_scope(name) => Ty::Path(name.clone(), all(arguments)),
            Ty::Tuple(items) => Ty::Tuple(all(items)),
            Ty::Array(item, length @ Some(_)) => Ty::Array(Box::new(in_scope(vocabulary, item)), *length),
            Ty::Path(..) | Ty::Array(..) | Ty::Ref(_) | Ty::Unknown => Ty::Unknown,
        }
    }
    in_scope(vocabulary, ty).to_string()
}
