//! Types whose equality is derived.
//!
//! A handwritten equality may ignore a field, so values with different fields may be equal. Windows and unique keys reason from fields
//! to whole values, and therefore ask this module. Both back ends derive the equality of every struct and enum in a program's text,
//! unless that text has an `impl`. The equality of any other type is unknown, except for the plain types of the standard library.

use super::{PRELUDE, STANDARD, STANDARD_CRATES, Transparency, has};
use crate::Ty;
use crate::check::Vocabulary;
use std::collections::BTreeSet;
use syn::punctuated::Punctuated;

/// Standard types whose equal values can be told apart, or that have no equality.
const INEXACT: &str = "f32 f64 HashMap HashSet BinaryHeap";
/// Standard types whose arguments are only markers.
const MARKED: &str = "MemberId PhantomData";
/// Types of the runtime that no glob import can hide.
const IDS: &str = "ClientId MemberId";

impl Transparency {
    /// Returns whether the equality of `ty` and of all its parts is known to be derived. A pure function then gives equal results for
    /// equal values.
    pub fn has_derived_equality(&self, vocabulary: &Vocabulary, ty: &Ty) -> bool {
        let (mut seen, mut open) = (BTreeSet::new(), vec![ty]);
        while let Some(ty) = open.pop() {
            match ty {
                Ty::Unknown => return false,
                Ty::Tuple(items) => open.extend(items),
                Ty::Array(item, _) | Ty::Ref(item) => open.push(item),
                Ty::Path(name, _) if !self.derives_equality(vocabulary, name) => return false,
                Ty::Path(name, arguments) => {
                    let named = self.names.get(name);
                    let is_marked = named.is_some_and(|it| it.takes_location)
                        || has(MARKED, name) && named.is_none_or(|it| it.parts.is_empty());
                    open.extend(arguments.iter().filter(|_| !is_marked));
                    open.extend(named.filter(|_| seen.insert(name)).into_iter().flat_map(|it| &it.parts));
                }
            }
        }
        true
    }

    /// Returns whether values of `ty` are known to differ if one of their fields does, whatever the equality of that field is.
    pub(in crate::check) fn compares_fields(&self, vocabulary: &Vocabulary, ty: &Ty) -> bool {
        match ty.peeled() {
            Ty::Unknown | Ty::Ref(_) => false,
            Ty::Tuple(_) | Ty::Array(..) => true,
            // A path leads through a `Box` to the fields of its content.
            Ty::Path(name, content) if name == "Box" => {
                self.derives_equality(vocabulary, name) && content.iter().all(|it| self.compares_fields(vocabulary, it))
            }
            ty @ Ty::Path(name, _) => vocabulary.fields_of(ty).is_some() && self.derives_equality(vocabulary, name),
        }
    }

    /// Returns whether every type that the program calls `name` compares exactly its parts. It is false for unknown types.
    fn derives_equality(&self, vocabulary: &Vocabulary, name: &str) -> bool {
        let named = self.names.get(name);
        if vocabulary.own_equality.contains(name) || named.is_some_and(|it| it.has_foreign_equality) {
            return false;
        }
        let is_alias = named.is_some_and(|it| !it.parts.is_empty());
        if is_alias || vocabulary.declares(name) {
            return true;
        }
        // A program in Rust gives a custom encoding to a type that only has the name of a standard one.
        let is_namesake = named.is_some_and(|it| it.flaw.is_some());
        let may_be_hidden = self.has_foreign_glob && name.starts_with(char::is_uppercase) && !has(IDS, name);
        (has(PRELUDE, name) || has(STANDARD, name)) && !has(INEXACT, name) && !is_namesake && !may_be_hidden
    }
}

/// Returns whether an attribute may derive `PartialEq` with the macro of another crate.
pub(super) fn is_foreign_derive(attribute: &syn::Attribute) -> bool {
    let is_foreign = |path: &syn::Path| {
        path.segments.len() > 1
            && path.segments.last().is_some_and(|last| last.ident == "PartialEq")
            && !has(STANDARD_CRATES, &path.segments[0].ident.to_string())
    };
    attribute.path().is_ident("derive")
        && attribute
            .parse_args_with(Punctuated::<syn::Path, syn::Token![,]>::parse_terminated)
            .map_or(true, |paths| paths.iter().any(is_foreign))
}
