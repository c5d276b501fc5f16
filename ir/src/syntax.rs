//! Reads names and arguments from Rust syntax, without resolving them.

use proc_macro2::{TokenStream, TokenTree};
use syn::punctuated::Punctuated;
use syn::visit::{self, Visit};
use syn::{BinOp, GenericArgument, Member, Meta, Pat, PathArguments, PathSegment, Token, Type};

/// Returns the pattern of a `match` arm, and its guard.
pub fn pattern_and_guard(arm: &syn::Arm) -> (&Pat, Option<&syn::Expr>) {
    match &arm.pat {
        Pat::Guard(guarded) => (&guarded.pat, Some(&guarded.guard)),
        pattern => (pattern, None),
    }
}

/// Returns the type of a receiver, such as `&mut Self`. A kind that is not known counts as `&mut self`.
pub fn receiver_type(receiver: &syn::Receiver) -> Type {
    match &receiver.kind {
        syn::ReceiverKind::Value => syn::parse_quote!(Self),
        syn::ReceiverKind::Reference(_, lifetime, mutability) => syn::parse_quote!(&#lifetime #mutability Self),
        syn::ReceiverKind::Typed(_, ty) => (**ty).clone(),
        _ => syn::parse_quote!(&mut Self),
    }
}

/// Returns the name or the position of a field.
pub fn member_name(member: &Member) -> String {
    match member {
        Member::Named(name) => name.to_string(),
        Member::Unnamed(index) => index.index.to_string(),
    }
}

/// Returns the [`member_name`] without the prefix of a raw identifier.
pub fn plain_member_name(member: &Member) -> String {
    member_name(member).trim_start_matches("r#").into()
}

/// Returns a field or variant as Rust code, in which a keyword must be a raw identifier.
pub fn spelled(name: &str) -> String {
    if syn::parse_str::<Member>(name).is_ok() { name.into() } else { format!("r#{name}") }
}

/// Returns whether an operator is a compound assignment, such as `+=`.
pub fn is_assignment(sign: BinOp) -> bool {
    use BinOp::*;
    matches!(sign, AddAssign(_) | SubAssign(_) | MulAssign(_) | DivAssign(_) | RemAssign(_))
        || matches!(sign, BitXorAssign(_) | BitAndAssign(_) | BitOrAssign(_) | ShlAssign(_) | ShrAssign(_))
}

/// Lists the variables that a pattern binds.
pub fn bound_names(pattern: &Pat) -> Vec<String> {
    struct Names(Vec<String>);
    impl Visit<'_> for Names {
        fn visit_pat_ident(&mut self, pattern: &syn::PatIdent) {
            self.0.push(pattern.ident.to_string());
            visit::visit_pat_ident(self, pattern);
        }
    }
    let mut names = Names(Vec::new());
    names.visit_pat(pattern);
    names.0
}

/// Lists the identifiers in `tokens` and in their groups, in the order of the text.
pub fn identifiers(tokens: TokenStream) -> Vec<String> {
    let of_token = |token| match token {
        TokenTree::Ident(name) => vec![name.to_string()],
        TokenTree::Group(group) => identifiers(group.stream()),
        TokenTree::Punct(_) | TokenTree::Literal(_) => Vec::new(),
    };
    tokens.into_iter().flat_map(of_token).collect()
}

/// Returns the type arguments of a path segment.
pub fn type_arguments(segment: &PathSegment) -> impl Iterator<Item = &Type> {
    let list = match &segment.arguments {
        PathArguments::AngleBracketed(list) => Some(&list.args),
        _ => None,
    };
    list.into_iter().flatten().filter_map(|argument| match argument {
        GenericArgument::Type(ty) => Some(ty),
        _ => None,
    })
}

/// Returns the comma-separated contents of an attribute's parentheses.
pub fn attribute_arguments(meta: &Meta) -> Vec<Meta> {
    let parsed = meta.require_list().and_then(|it| it.parse_args_with(Punctuated::<Meta, Token![,]>::parse_terminated));
    parsed.into_iter().flatten().collect()
}

/// Returns the size of a piece of Rust for the limits of analyses. Names do not count, so that their length decides nothing.
pub fn text_size(text: &str) -> usize {
    text.chars().filter(|letter| !letter.is_alphanumeric() && *letter != '_').count()
}

/// Returns `wanted` if it is not taken, and otherwise appends `separator` and the smallest number from 2 that gives a new name.
pub fn unused_name(wanted: &str, separator: &str, is_taken: impl Fn(&str) -> bool) -> String {
    let numbered = (2..).map(|number| format!("{wanted}{separator}{number}"));
    std::iter::once(wanted.to_string()).chain(numbered).find(|name| !is_taken(name)).expect("the numbers do not end")
}
