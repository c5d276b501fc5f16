//! Lexical scopes of Rust code.
//!
//! **Scope**: [`walk`] reports each name in a fragment of code together with the [`Scope`] at that point, which says whether the fragment itself
//! declares the name. Any other name is *free*. The expansion of flows, the checks of programs and `#[suki::flow]` all use this walk.
//! [`definitions`] follows the free names to the items that they may refer to.
//!
//! ```
//! use suki_names::{Code, free_names};
//!
//! let closure = syn::parse_str(r#"|n| { let weight = weight(n); format!("{weight} of {LIMIT}") }"#).unwrap();
//! assert_eq!(Vec::from_iter(free_names(Code::Expression(&closure))), ["LIMIT", "weight"]);
//! ```
//!
//! **Out of scope**: three things that cannot be decided from a fragment alone:
//!
//! - A name in a pattern may be a new variable or a constant. The walk follows Rust's naming conventions.
//! - A macro outside the standard library may do anything with its tokens. The walk reads them as expressions where it can.
//! - A glob import may declare any name. The walk assumes that it shadows none.
//!
//! This crate is an implementation detail of `suki-ir` and `suki`, and has no stable interface.

pub mod definitions;
mod hash;
mod macros;
mod scope;
#[cfg(test)]
mod tests;
mod walk;

pub use hash::{HASH_START, hash_text};
use proc_macro2::{Span, TokenStream};
pub use scope::{Kind, Namespace, Scope};
use std::collections::BTreeSet;
use std::ops::Range;
use syn::Ident;
pub use walk::walk;

/// A fragment of Rust code.
#[derive(Clone, Copy)]
pub enum Code<'a> {
    /// An expression.
    Expression(&'a syn::Expr),
    /// A closure.
    Closure(&'a syn::ExprClosure),
    /// A type.
    Type(&'a syn::Type),
    /// An item. Its own name is free, because it belongs to the enclosing module.
    Item(&'a syn::Item),
    /// The items of a file, whose names are not free.
    File(&'a syn::File),
    /// A function or method. Its name is not reported.
    Function(&'a syn::ItemFn),
    /// Tokens of unknown syntax, such as the arguments of an attribute.
    Tokens(&'a TokenStream),
}

/// A finding of [`walk`].
#[derive(Clone, Copy)]
pub enum Event<'a> {
    /// A name, or the first segment of a path.
    Name(Name<'a>),
    /// The name of a method, or of another item that is found through a type or a crate.
    Member(&'a Ident),
    /// The path of a macro whose syntax is unknown.
    UnknownMacro(&'a syn::Path),
    /// A glob import.
    Glob,
    /// An argument of a call, before the names in it.
    Argument(&'a syn::Expr),
}

/// An occurrence of a name.
#[derive(Clone, Copy)]
pub struct Name<'a> {
    /// The name. In a format string, its span is that of the string.
    pub ident: &'a Ident,
    /// The namespace in which it is looked up or declared.
    pub namespace: Namespace,
    /// Its syntactic position.
    pub role: Role<'a>,
    /// The kind of the declaration that it refers to, or none if it is free.
    pub binding: Option<Kind>,
    /// Whether it is among the arguments of a macro.
    pub is_in_macro: bool,
}

/// The syntactic position of a name, which determines what may replace it.
#[derive(Clone, Copy)]
pub enum Role<'a> {
    /// An expression.
    Expression,
    /// The whole initializer of a `let`.
    Initializer,
    /// A field and its value at once: `Vote { id }`.
    Shorthand,
    /// A constant, unit struct or unit variant in a pattern.
    Pattern,
    /// A type, or the struct or variant of a literal or pattern with fields.
    Type,
    /// A trait.
    Trait,
    /// A whole argument of this generic type or function. It may be a type or a constant.
    GenericArgument(&'a Ident),
    /// The first segment of a longer path.
    Prefix {
        /// The second segment.
        next: &'a Ident,
        /// Whether the path is a pattern without fields.
        is_pattern: bool,
    },
    /// The first segment of a path in a `use`.
    Import,
    /// A name that a format string captures: `"{id}"`.
    Format {
        /// The closing delimiter of the macro.
        end: Span,
        /// Whether a comma precedes that delimiter.
        has_comma: bool,
    },
    /// A name in braces in a string, which an unknown macro may or may not use as a format string.
    PossibleFormat,
    /// The declaration of a variable, item or generic parameter.
    Declaration,
    /// The declaration of a variable by a field pattern without a label, `Vote { ref id }`, with the first token of that pattern.
    FieldDeclaration(Span),
    /// The declaration of a name by a `use` without `as`.
    ImportDeclaration,
}

impl Role<'_> {
    /// Returns whether the occurrence declares its name.
    pub fn is_declaration(self) -> bool {
        matches!(self, Role::Declaration | Role::FieldDeclaration(_) | Role::ImportDeclaration)
    }
}

/// Returns the free names of a fragment.
pub fn free_names(code: Code<'_>) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    walk(code, &mut |event, _| {
        if let Event::Name(Name { ident, binding: None, .. }) = event {
            names.insert(ident.to_string());
        }
    });
    names
}

/// Returns whether a name is written in capitals, like that of a constant.
pub fn is_constant(name: &Ident) -> bool {
    let name = name.to_string();
    name.starts_with(char::is_uppercase) && !name.contains(char::is_lowercase)
}

/// Replacements in a text from which a fragment was parsed. They need byte positions, which a procedural macro does not have.
#[derive(Default)]
pub struct Edits(Vec<(Range<usize>, String)>);

impl Edits {
    /// Replaces the bytes in `range`, which overlaps no other edit.
    pub fn replace(&mut self, range: Range<usize>, text: String) {
        self.0.push((range, text));
    }

    /// Makes an occurrence of a name mean `text`, and preserves the field, import or placeholder that it also names.
    pub fn substitute(&mut self, name: Name<'_>, text: &str) {
        let (ident, range) = (name.ident, name.ident.span().byte_range());
        let before = |span: Span| span.byte_range().start..span.byte_range().start;
        match name.role {
            Role::Shorthand => self.replace(range, format!("{ident}: {text}")),
            Role::ImportDeclaration => self.replace(range, format!("{ident} as {text}")),
            Role::FieldDeclaration(first) => {
                self.replace(before(first), format!("{ident}: "));
                self.replace(range, text.into());
            }
            Role::Format { end, has_comma: true } => self.replace(before(end), format!(" {ident} = {text},")),
            Role::Format { end, has_comma: false } => self.replace(before(end), format!(", {ident} = {text}")),
            Role::PossibleFormat => {}
            _ => self.replace(range, text.into()),
        }
    }

    /// Returns `text` with the replacements.
    pub fn apply(mut self, text: &str) -> String {
        self.0.sort_by_key(|(range, _)| (range.start, range.end));
        let (mut edited, mut copied) = (String::new(), 0);
        for (range, replacement) in self.0 {
            edited.push_str(&text[copied..range.start]);
            edited.push_str(&replacement);
            copied = range.end;
        }
        edited + &text[copied..]
    }
}
