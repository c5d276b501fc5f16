//! Lowering of patterns.

use super::expression::literal;
use super::{Lowered, Lowering, is_mutable_reference, member, name, plain};
use crate::syntax::{Path, Pattern};
use crate::unknown;
use syn::Pat;
use syn::punctuated::Punctuated;

impl Lowering<'_> {
    pub(super) fn pattern(&self, pattern: &Pat) -> Lowered<Pattern> {
        self.nested(|| {
            let (attributes, lowered) = self.attributed_pattern(pattern)?;
            plain(attributes).map(|()| lowered)
        })
    }

    pub(super) fn typed_pattern(&self, typed: &syn::PatType) -> Lowered<Pattern> {
        let syn::PatType { attrs, pat, colon_token: _, ty } = typed;
        plain(attrs)?;
        let mut pattern = self.pattern(pat)?;
        if let Pattern::Name { name: _, is_mutable, by_reference: _, inner: _ } = &mut pattern {
            *is_mutable |= is_mutable_reference(ty);
        }
        Ok(Pattern::Typed(Box::new(pattern), self.ty(ty)))
    }

    /// Lowers a pattern, and returns its attributes for the caller to check.
    fn attributed_pattern<'p>(&self, pattern: &'p Pat) -> Lowered<(&'p [syn::Attribute], Pattern)> {
        Ok(match pattern {
            Pat::Wild(syn::PatWild { attrs, underscore_token: _ })
            | Pat::Rest(syn::PatRest { attrs, dot2_token: _ }) => (attrs, Pattern::Any),
            Pat::Ident(syn::PatIdent { attrs, by_ref, mutability, ident, subpat }) => {
                let inner = subpat.as_ref().map(|(_, inner)| self.pattern(inner).map(Box::new)).transpose()?;
                let (is_mutable, by_reference) = (mutability.is_some(), by_ref.is_some());
                let variant = self.local_pattern(name(ident))?;
                (attrs, variant.unwrap_or(Pattern::Name { name: name(ident), is_mutable, by_reference, inner }))
            }
            Pat::Lit(syn::ExprLit { attrs, lit }) => (attrs, Pattern::Compare(vec![("==", literal(lit)?)])),
            Pat::Range(syn::ExprRange { attrs, start, limits, end }) => {
                let below = if matches!(limits, syn::RangeLimits::Closed(_)) { "<=" } else { "<" };
                let bounds = start.iter().map(|start| (">=", start)).chain(end.iter().map(|end| (below, end)));
                (
                    attrs,
                    Pattern::Compare(
                        bounds.map(|(sign, bound)| Ok((sign, self.expr(bound)?))).collect::<Lowered<_>>()?,
                    ),
                )
            }
            Pat::Or(syn::PatOr { attrs, leading_vert: _, cases }) => (attrs, Pattern::Or(self.patterns(cases)?)),
            Pat::Paren(syn::PatParen { attrs, paren_token: _, pat }) => (attrs, self.pattern(pat)?),
            Pat::Path(syn::ExprPath { attrs, qself, path }) => {
                (attrs, Pattern::Fields(Some(self.path(qself, path)), Vec::new()))
            }
            // The value behind a `&mut` is unknown already.
            Pat::Reference(syn::PatReference { attrs, and_token: _, mutability: _, pat }) => {
                (attrs, Pattern::Reference(Box::new(self.pattern(pat)?)))
            }
            Pat::Slice(syn::PatSlice { attrs, bracket_token: _, elems }) => {
                (attrs, Pattern::Unplaced(self.patterns(elems)?))
            }
            Pat::Struct(syn::PatStruct { attrs, qself, path, brace_token: _, fields, rest }) => {
                rest.iter().try_for_each(|syn::PatRest { attrs, dot2_token: _ }| plain(attrs))?;
                let field = |syn::FieldPat { attrs, member: field, colon_token: _, pat }: &syn::FieldPat| {
                    plain(attrs).and_then(|()| Ok((member(field), self.pattern(pat)?)))
                };
                (
                    attrs,
                    Pattern::Fields(Some(self.path(qself, path)), fields.iter().map(field).collect::<Lowered<_>>()?),
                )
            }
            Pat::Tuple(syn::PatTuple { attrs, paren_token: _, elems }) => (attrs, self.positions(None, elems)?),
            Pat::TupleStruct(syn::PatTupleStruct { attrs, qself, path, paren_token: _, elems }) => {
                (attrs, self.positions(Some(self.path(qself, path)), elems)?)
            }
            Pat::Type(typed) => (&[], self.typed_pattern(typed)?),
            _ => return Err(unknown::SYNTAX.at("a macro in a pattern")),
        })
    }

    fn patterns<P>(&self, patterns: &Punctuated<Pat, P>) -> Lowered<Vec<Pattern>> {
        patterns.iter().map(|pattern| self.pattern(pattern)).collect()
    }

    fn positions<P>(&self, path: Option<Path>, patterns: &Punctuated<Pat, P>) -> Lowered<Pattern> {
        let mut lowered = self.patterns(patterns)?;
        match patterns.iter().position(|pattern| matches!(pattern, Pat::Rest(_))) {
            Some(rest) if rest + 1 < patterns.len() => return Ok(Pattern::Unplaced(lowered)),
            Some(rest) => lowered.truncate(rest),
            None => {}
        }
        Ok(Pattern::Fields(
            path,
            lowered.into_iter().enumerate().map(|(index, inner)| (index.to_string(), inner)).collect(),
        ))
    }
}
