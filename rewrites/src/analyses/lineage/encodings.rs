//! The structs whose fields a program in Rust may be unable to select through serde.
//!
//! The text of such a program has no `serde` attributes. It has an empty `impl Serialize` for each type whose attributes do more than
//! rename. A plan routes that type only if it is declared `#[transparent]`, which promises nothing about the encoding of a single field.

use super::{Memo, fields, position_of};
use crate::Key;
use std::collections::BTreeSet;
use suki_ir::check::transparency::ATTRIBUTE;
use suki_ir::{Program, Ty};
use suki_subset::{Type, Value};

/// The names of the structs with a custom encoding, and of those that are declared transparent.
#[derive(Debug, Default)]
pub(super) struct Encodings {
    custom: BTreeSet<String>,
    declared: BTreeSet<String>,
    /// True if an imported type is declared transparent. Its definition is unknown.
    has_declared_import: bool,
}

impl Encodings {
    pub fn of(program: &Program) -> Self {
        let mut found = Self::default();
        let is_declared = |attributes: &[syn::Attribute]| attributes.iter().any(|it| it.path().is_ident(ATTRIBUTE));
        for item in suki_ir::check::parsed_items(program).iter().flatten().flat_map(|file| &file.items) {
            match item {
                syn::Item::Use(item) => found.has_declared_import |= is_declared(&item.attrs),
                syn::Item::Struct(item) if is_declared(&item.attrs) => {
                    found.declared.insert(item.ident.to_string());
                }
                syn::Item::Impl(syn::ItemImpl { trait_: Some((name, _)), self_ty, items, .. })
                    if name.is_ident("Serialize") && items.is_empty() =>
                {
                    let syn::Type::Path(ty) = &**self_ty else { continue };
                    found.custom.extend(ty.path.get_ident().map(ToString::to_string));
                }
                _ => {}
            }
        }
        found
    }
}

impl Memo {
    /// Returns whether `key` consists of fields, or of the block of one, that serde is known to encode unchanged.
    ///
    /// That excludes the fields of an unknown type, and those of a custom encoding that is transparent only by a declaration.
    pub(crate) fn selects_plain_fields(&self, key: &Key, element: &Ty) -> bool {
        let position = position_of(key);
        let Some(paths) = fields(position.as_ref().unwrap_or(key)) else { return false };
        let Encodings { custom, declared, has_declared_import } = &*self.encodings;
        // Without a declaration, plans route only types whose encoding is known.
        if declared.is_empty() && !has_declared_import {
            return true;
        }
        let reader = self.subset().over(element);
        paths.iter().all(|path| {
            let (mut owner, mut is_declared) = (Value::Element, false);
            path.iter().all(|field| {
                let ty = reader.type_of(&owner).owned();
                owner = owner.field(field);
                match ty {
                    Type::Tuple(_) => true,
                    Type::Own(name) => {
                        is_declared |= declared.contains(&name);
                        !(is_declared && custom.contains(&name))
                    }
                    _ => false,
                }
            })
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use suki_ir::{Closure, Span};

    fn selects(items: &str, key: &Key) -> bool {
        let (program, problems) = suki_ir::parse(&format!("{items} process p;"));
        assert_eq!(problems, []);
        Memo::of(&program).selects_plain_fields(key, &Ty::path("Visit"))
    }

    #[test]
    fn a_field_of_an_unknown_type_is_not_plain() {
        let path = |text: &str| Key::Path(text.split('.').map(String::from).collect());
        for (items, is_known) in [
            ("#[transparent] struct User { id: u64 } struct Visit { user: User }", true),
            ("#[transparent] use other::User; struct Visit { user: User }", false),
            ("#[transparent] struct Visit<T> { user: T }", false),
        ] {
            assert!(selects(items, &path("user")), "{items}");
            assert_eq!(selects(items, &path("user.id")), is_known, "{items}");
        }
    }

    #[test]
    fn a_computed_key_is_not_plain() {
        let key = Key::Closure(Closure::from_canonical("|x| x.user % 2".to_string(), Span::NONE));
        assert!(!selects("struct Visit { user: u64 }", &key));
    }
}
