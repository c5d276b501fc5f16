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
}

impl Encodings {
    pub fn of(program: &Program) -> Self {
        let mut found = Self::default();
        for item in suki_ir::check::parsed_items(program).iter().flatten().flat_map(|file| &file.items) {
            match item {
                syn::Item::Struct(item) if item.attrs.iter().any(|it| it.path().is_ident(ATTRIBUTE)) => {
                    found.declared.insert(item.ident.to_string());
                }
                syn::Item::Impl(syn::ItemImpl { trait_: Some((_, name, _)), self_ty, items, .. })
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
    /// Returns whether `key` reads a field of a struct that has a custom encoding, and is transparent only by a declaration.
    pub(crate) fn enters_custom_encoding(&self, key: &Key, element: &Ty) -> bool {
        let Encodings { custom, declared } = &*self.encodings;
        if custom.is_empty() || declared.is_empty() {
            return false;
        }
        let (reader, position) = (self.subset().over(element), position_of(key));
        fields(position.as_ref().unwrap_or(key)).unwrap_or_default().iter().any(|path| {
            let owners = (0..path.len()).filter_map(|depth| {
                let owner = path[..depth].iter().fold(Value::Element, |value, field| value.field(field));
                if let Type::Own(name) = reader.type_of(&owner).owned() { Some(name) } else { None }
            });
            owners.skip_while(|name| !declared.contains(name)).any(|name| custom.contains(&name))
        })
    }
}
