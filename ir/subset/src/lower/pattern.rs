//! Lowering of patterns.

use super::expression::literal;
use super::{Lowering, is_mutable_reference, member, name};
use crate::syntax::{Path, Pattern};
use crate::unknown::{self, Unknown};
use syn::Pat;
use syn::punctuated::Punctuated;

impl Lowering<'_> {
    pub(super) fn pattern(&self, pattern: &Pat) -> Pattern {
        let lowered = self.nested(|| self.attributed_pattern(pattern)).and_then(|lowered| lowered);
        let (attributes, lowered) = lowered.unwrap_or_else(|construct| {
            self.refuse(construct);
            (&[], Pattern::Unplaced(None, Vec::new()))
        });
        self.plain(attributes);
        lowered
    }

    pub(super) fn typed_pattern(&self, typed: &syn::PatType) -> Pattern {
        let syn::PatType { attrs, pat, colon_token: _, ty } = typed;
        self.plain(attrs);
        let mut pattern = self.pattern(pat);
        if let Pattern::Name { name: _, is_mutable, by_reference: _, inner: _ } = &mut pattern {
            *is_mutable |= is_mutable_reference(ty);
        }
        Pattern::Typed(Box::new(pattern), self.ty(ty))
    }

    /// Lowers a pattern, and returns its attributes for the caller to check.
    fn attributed_pattern<'p>(&self, pattern: &'p Pat) -> Result<(&'p [syn::Attribute], Pattern), Unknown> {
        Ok(match pattern {
            Pat::Wild(syn::PatWild { attrs, underscore_token: _ })
            | Pat::Rest(syn::PatRest { attrs, dot2_token: _ }) => (attrs, Pattern::Any),
            Pat::Ident(syn::PatIdent { attrs, by_ref, mutability, ident, subpat }) => {
                let inner = subpat.as_ref().map(|(_, inner)| Box::new(self.pattern(inner)));
                let (is_mutable, by_reference) = (mutability.is_some(), by_ref.is_some());
                let variant = self.local_pattern(name(ident));
                (attrs, variant.unwrap_or(Pattern::Name { name: name(ident), is_mutable, by_reference, inner }))
            }
            Pat::Lit(syn::ExprLit { attrs, lit }) => (attrs, Pattern::Compare(vec![("==", literal(lit)?)])),
            Pat::Range(syn::ExprRange { attrs, start, limits, end }) => {
                let below = if matches!(limits, syn::RangeLimits::Closed(_)) { "<=" } else { "<" };
                let bounds = start.iter().map(|start| (">=", start)).chain(end.iter().map(|end| (below, end)));
                (attrs, Pattern::Compare(bounds.map(|(sign, bound)| (sign, self.expr(bound))).collect()))
            }
            Pat::Or(syn::PatOr { attrs, leading_vert: _, cases }) => (attrs, Pattern::Or(self.patterns(cases))),
            Pat::Paren(syn::PatParen { attrs, paren_token: _, pat }) => (attrs, self.pattern(pat)),
            Pat::Path(syn::ExprPath { attrs, qself, path }) => {
                (attrs, Pattern::Fields(Some(self.path(qself, path)), Vec::new()))
            }
            // The value behind a `&mut` is unknown already.
            Pat::Reference(syn::PatReference { attrs, and_token: _, mutability: _, pat }) => {
                (attrs, Pattern::Reference(Box::new(self.pattern(pat))))
            }
            Pat::Slice(syn::PatSlice { attrs, bracket_token: _, elems }) => {
                (attrs, Pattern::Unplaced(None, self.patterns(elems)))
            }
            Pat::Struct(syn::PatStruct { attrs, qself, path, brace_token: _, fields, rest }) => {
                rest.iter().for_each(|syn::PatRest { attrs, dot2_token: _ }| self.plain(attrs));
                let field = |syn::FieldPat { attrs, member: field, colon_token: _, pat }: &syn::FieldPat| {
                    self.plain(attrs);
                    (member(field), self.pattern(pat))
                };
                (attrs, Pattern::Fields(Some(self.path(qself, path)), fields.iter().map(field).collect()))
            }
            Pat::Tuple(syn::PatTuple { attrs, paren_token: _, elems }) => (attrs, self.positions(None, elems)),
            Pat::TupleStruct(syn::PatTupleStruct { attrs, qself, path, paren_token: _, elems }) => {
                (attrs, self.positions(Some(self.path(qself, path)), elems))
            }
            Pat::Type(typed) => (&[], self.typed_pattern(typed)),
            _ => return Err(unknown::SYNTAX.at("a macro in a pattern")),
        })
    }

    pub(super) fn patterns<P>(&self, patterns: &Punctuated<Pat, P>) -> Vec<Pattern> {
        patterns.iter().map(|pattern| self.pattern(pattern)).collect()
    }

    fn positions<P>(&self, path: Option<Path>, patterns: &Punctuated<Pat, P>) -> Pattern {
        let mut lowered = self.patterns(patterns);
        match patterns.iter().position(|pattern| matches!(pattern, Pat::Rest(_))) {
            Some(rest) if rest + 1 < patterns.len() => return Pattern::Unplaced(path, lowered),
            Some(rest) => lowered.truncate(rest),
            None => {}
        }
        Pattern::Fields(path, lowered.into_iter().enumerate().map(|(at, inner)| (at.to_string(), inner)).collect())
    }
}
