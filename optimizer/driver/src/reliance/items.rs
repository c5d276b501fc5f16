//! The types and functions that a program declares.

use std::collections::BTreeMap;
use suki_ir::Program;
use syn::{Block, Fields, ImplItem, Item, Signature, Type};

pub struct Function {
    /// The type whose `impl` has the function.
    pub owner: Option<String>,
    pub signature: Signature,
    pub body: Block,
}

/// A struct or an enum.
pub struct Data {
    /// The variants of an enum.
    pub variants: Vec<String>,
    /// The fields in the order of their declaration. Those of an enum are named `Variant.field`.
    pub fields: Vec<(String, Type)>,
}

#[derive(Default)]
pub struct Items {
    pub data: BTreeMap<String, Data>,
    pub aliases: BTreeMap<String, Type>,
    functions: BTreeMap<String, Vec<Function>>,
}

impl Items {
    pub fn of(program: &Program) -> Self {
        let mut items = Self::default();
        let files = program.items.iter().filter_map(|item| syn::parse_file(&item.text).ok());
        files.flat_map(|file| file.items).for_each(|item| items.add(item));
        items
    }

    fn add(&mut self, item: Item) {
        match item {
            Item::Struct(item) => {
                self.data.insert(item.ident.to_string(), Data { variants: Vec::new(), fields: named("", item.fields) });
            }
            Item::Enum(item) => {
                let variants = item.variants.iter().map(|variant| variant.ident.to_string()).collect();
                let fields = item.variants.into_iter().flat_map(|it| named(&format!("{}.", it.ident), it.fields));
                self.data.insert(item.ident.to_string(), Data { variants, fields: fields.collect() });
            }
            Item::Type(item) => _ = self.aliases.insert(item.ident.to_string(), *item.ty),
            Item::Fn(item) => self.add_function(None, item.sig, *item.block),
            Item::Impl(item) => {
                let Type::Path(owner) = *item.self_ty else { return };
                let owner = owner.path.segments.last().map(|segment| segment.ident.to_string());
                for item in item.items {
                    if let ImplItem::Fn(item) = item {
                        self.add_function(owner.clone(), item.sig, item.block);
                    }
                }
            }
            _ => {}
        }
    }

    fn add_function(&mut self, owner: Option<String>, signature: Signature, body: Block) {
        self.functions.entry(signature.ident.to_string()).or_default().push(Function { owner, signature, body });
    }

    /// Lists the functions and methods called `name`.
    pub fn functions(&self, name: &str) -> &[Function] {
        self.functions.get(name).map_or(&[], Vec::as_slice)
    }

    pub fn function(&self, owner: Option<&str>, name: &str) -> Option<&Function> {
        self.functions(name).iter().find(|function| function.owner.as_deref() == owner)
    }

    /// Lists the fields of the type `name`, if it is a struct.
    pub fn struct_fields(&self, name: &str) -> Option<impl Iterator<Item = &str>> {
        let data = self.data.get(name).filter(|data| data.variants.is_empty())?;
        Some(data.fields.iter().map(|(name, _)| name.as_str()))
    }
}

fn named(prefix: &str, fields: Fields) -> Vec<(String, Type)> {
    let name = |at: usize, field: &syn::Field| field.ident.as_ref().map_or(at.to_string(), ToString::to_string);
    fields.into_iter().enumerate().map(|(at, field)| (format!("{prefix}{}", name(at, &field)), field.ty)).collect()
}
