//! Type aliases that refer to one another.

use super::{Vocabulary, parsed};
use crate::constant::REFERENCES_MAX;
use crate::limits::ALIAS_GROWTH_MAX;
use crate::{Code, Diagnostic, Program, Span, Ty};
use std::collections::{BTreeMap, BTreeSet};
use syn::visit::{self, Visit};

/// Lists a type and all types within it.
fn parts(ty: &Ty) -> Vec<&Ty> {
    let mut all = Vec::new();
    let mut open = vec![ty];
    while let Some(ty) = open.pop() {
        all.push(ty);
        match ty {
            Ty::Path(_, items) | Ty::Tuple(items) => open.extend(items),
            Ty::Array(item, _) | Ty::Ref(item) => open.push(item),
            Ty::Unknown => {}
        }
    }
    all
}

impl Vocabulary {
    /// Replaces the aliases within each alias. One that is too large, or in a cycle or a long chain, becomes an unknown type.
    pub(super) fn resolve_aliases(&mut self) {
        let mut open = std::mem::take(&mut self.aliases);
        for _ in 0..REFERENCES_MAX {
            // Its own name is the last segment of another path, as in `type Duration = std::time::Duration`.
            let waits = |own: &String, written: &Ty| {
                parts(written)
                    .iter()
                    .any(|part| matches!(part, Ty::Path(name, _) if name != own && open.contains_key(name)))
            };
            let ready = Vec::from_iter(
                open.iter().filter(|(name, written)| !waits(name, written)).map(|(name, _)| name.clone()),
            );
            for (name, written) in ready.iter().filter_map(|name| open.remove_entry(name)) {
                let size_max = parts(&written).len() + ALIAS_GROWTH_MAX;
                let resolved = Some(self.expanded(written)).filter(|resolved| parts(resolved).len() <= size_max);
                self.aliases.insert(name, resolved.unwrap_or(Ty::Unknown));
            }
        }
        self.aliases.extend(open.into_keys().map(|name| (name, Ty::Unknown)));
    }
}

/// The names of the types that a type mentions without a path.
#[derive(Default)]
struct Mentions(BTreeSet<String>);

impl<'ast> Visit<'ast> for Mentions {
    fn visit_type_path(&mut self, ty: &'ast syn::TypePath) {
        if ty.qself.is_none() && ty.path.segments.len() == 1 {
            self.0.insert(ty.path.segments[0].ident.to_string());
        }
        visit::visit_type_path(self, ty);
    }
}

/// Returns the place of each `type` item, and the names that it mentions.
fn declared(program: &Program) -> BTreeMap<String, (Span, BTreeSet<String>)> {
    let mut aliases = BTreeMap::new();
    for (span, file) in program.items.iter().filter_map(|item| Some((item.span, parsed(&item.text)?))) {
        for item in &file.items {
            let syn::Item::Type(alias) = item else { continue };
            let mut mentions = Mentions::default();
            mentions.visit_type(&alias.ty);
            mentions.0.retain(|name| alias.generics.type_params().all(|parameter| parameter.ident != name));
            aliases.insert(alias.ident.to_string(), (span, mentions.0));
        }
    }
    aliases
}

/// Reports an alias that contains itself, if there is one.
pub(in crate::check) fn cycle(program: &Program) -> Option<Diagnostic> {
    let aliases = declared(program);
    let mut is_finished: BTreeMap<&String, bool> = BTreeMap::new();
    // A depth-first search, in which each name is entered and then left.
    let mut steps = Vec::from_iter(aliases.keys().rev().map(|name| (name, false)));
    while let Some((name, is_leaving)) = steps.pop() {
        let Some((span, mentions)) = aliases.get(name) else { continue };
        match is_finished.get(name) {
            Some(true) => {}
            Some(false) if is_leaving => drop(is_finished.insert(name, true)),
            Some(false) => {
                let error =
                    Diagnostic::new(Code::UnknownType, *span, format!("the alias `{name}` is defined by itself"));
                return Some(error.help("declare a recursive type as a `struct` or an `enum`"));
            }
            None => {
                is_finished.insert(name, false);
                steps.push((name, true));
                steps.extend(mentions.iter().map(|mentioned| (mentioned, false)));
            }
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    fn resolved(items: &str, name: &str) -> String {
        Vocabulary::of(&crate::parse(items).0).expanded(Ty::path(name)).to_string()
    }

    fn cyclic(items: &str) -> Option<String> {
        let found = crate::check(&crate::parse(items).0).into_iter().find(|found| found.code == Code::UnknownType);
        found.map(|found| found.message)
    }

    #[test]
    fn aliases_are_resolved_in_any_order() {
        let items = "type Entries = Vec<Entry>; type Entry = (Key, u64); type Key = (Table, u8); type Table = u32;";
        assert_eq!(resolved(items, "Entries"), "Vec<((u32, u8), u64)>");
        assert_eq!(
            resolved("type Duration = std::time::Duration; type Both = (Duration, u8);", "Both"),
            "(Duration, u8)"
        );
    }

    #[test]
    fn an_alias_of_exponential_size_is_resolved_only_in_part() {
        let doubling = String::from_iter((1..60).map(|n| format!("type T{n} = (T{0}, T{0});", n - 1)));
        assert!(resolved(&format!("type T0 = u8; {doubling}"), "T59").len() < 10 * ALIAS_GROWTH_MAX);
    }

    #[test]
    fn a_cycle_is_refused() {
        assert_eq!(cyclic("type A = Vec<B>; type B = (A, u8);").as_deref(), Some("the alias `A` is defined by itself"));
        assert_eq!(cyclic("type A = (B, C); type B = C; type C = u8; type Duration = std::time::Duration;"), None);
        assert_eq!(cyclic("type T<T> = Vec<T>;"), None);
    }
}
