//! The shapes of types, by which two programs compare their ports.

use quote::ToTokens;
use std::collections::BTreeMap;
use suki_ir::Program;
use suki_ir::check::Vocabulary;
use suki_ir::check::transparency::is_inert;
use suki_ir::syntax::type_arguments;

/// The limits beyond which the rest of a type is left out of its shape.
const BYTES_MAX: usize = 64 << 10;
const DEPTH_MAX: usize = 64;

/// The definitions of a program's types.
///
/// A shape has the names and types of all fields and variants, in their order. It does not have the names of declared types.
///
/// ```
/// let text = "const N: usize = 4; enum Op { Get, Put(Option<u8>) } struct Call<T> { id: u64, op: T, key: [u8; N] }";
/// let shapes = suki_calls::Shapes::of(&suki_ir::parse(text).0);
/// assert_eq!(shapes.text("Call<Op>"), "{ id: u64, op: enum { Get, Put(Option<u8>) }, key: [u8; 4] }");
/// ```
#[derive(Debug)]
pub struct Shapes {
    items: BTreeMap<String, syn::Item>,
    constants: BTreeMap<String, u64>,
}

/// The shapes of the type parameters in a definition.
type Bound = BTreeMap<String, String>;

impl Shapes {
    /// Reads the items of `program`.
    pub fn of(program: &Program) -> Self {
        let files = suki_ir::check::items(program).into_iter().flatten();
        let items = files.flat_map(|file| file.items).filter_map(|item| {
            let name = match &item {
                syn::Item::Struct(item) => item.ident.to_string(),
                syn::Item::Enum(item) => item.ident.to_string(),
                syn::Item::Type(item) => item.ident.to_string(),
                _ => return None,
            };
            Some((name, item))
        });
        Shapes { items: items.collect(), constants: Vocabulary::of(program).constants }
    }

    /// Returns the shape of the type that is written as `ty`.
    pub fn text(&self, ty: &str) -> String {
        let mut writer = Writer { shapes: self, bytes_left: BYTES_MAX, depth: 0 };
        syn::parse_str(ty).map_or_else(|_| ty.into(), |ty| writer.ty(&ty, &Bound::new()))
    }
}

struct Writer<'a> {
    shapes: &'a Shapes,
    bytes_left: usize,
    depth: usize,
}

impl Writer<'_> {
    fn ty(&mut self, ty: &syn::Type, bound: &Bound) -> String {
        if self.bytes_left == 0 || self.depth == DEPTH_MAX {
            return "..".into();
        }
        (self.bytes_left, self.depth) = (self.bytes_left - 1, self.depth + 1);
        let shape = match ty {
            syn::Type::Paren(inner) => self.ty(&inner.elem, bound),
            syn::Type::Reference(inner) => self.ty(&inner.elem, bound),
            syn::Type::Tuple(tuple) => {
                format!("({})", tuple.elems.iter().map(|item| self.ty(item, bound)).collect::<Vec<_>>().join(", "))
            }
            syn::Type::Array(array) => {
                let written = array.len.to_token_stream().to_string();
                let length = self.shapes.constants.get(&written).map_or(written, u64::to_string);
                format!("[{}; {length}]", self.ty(&array.elem, bound))
            }
            syn::Type::Path(path) => path.path.segments.last().map_or_else(String::new, |last| self.named(last, bound)),
            other => other.to_token_stream().to_string(),
        };
        self.depth -= 1;
        shape
    }

    fn named(&mut self, segment: &syn::PathSegment, bound: &Bound) -> String {
        let name = segment.ident.to_string();
        if let Some(shape) = bound.get(&name) {
            self.bytes_left = self.bytes_left.saturating_sub(shape.len());
            return shape.clone();
        }
        let mut arguments = Vec::from_iter(type_arguments(segment).map(|ty| self.ty(ty, bound)));
        let bind = |generics: &syn::Generics| -> Bound {
            generics.type_params().map(|parameter| parameter.ident.to_string()).zip(arguments.clone()).collect()
        };
        let shapes = self.shapes;
        match shapes.items.get(&name) {
            Some(syn::Item::Type(item)) => self.ty(&item.ty, &bind(&item.generics)),
            Some(syn::Item::Struct(item)) => {
                attributes(&item.attrs) + &self.fields(&item.fields, &bind(&item.generics))
            }
            Some(syn::Item::Enum(item)) => {
                let bound = bind(&item.generics);
                let variant = |variant: &syn::Variant| {
                    let fields =
                        if variant.fields.is_empty() { String::new() } else { self.fields(&variant.fields, &bound) };
                    format!("{}{}{fields}", attributes(&variant.attrs), variant.ident)
                };
                let variants: Vec<String> = item.variants.iter().map(variant).collect();
                format!("{}enum {{ {} }}", attributes(&item.attrs), variants.join(", "))
            }
            _ => {
                // Hashers and the names of clusters are not encoded.
                arguments.truncate(match name.as_str() {
                    "MemberId" => 0,
                    "HashSet" => 1,
                    "HashMap" => 2,
                    _ => usize::MAX,
                });
                if arguments.is_empty() { name } else { format!("{name}<{}>", arguments.join(", ")) }
            }
        }
    }

    fn fields(&mut self, fields: &syn::Fields, bound: &Bound) -> String {
        let field = |field: &syn::Field| {
            let name = field.ident.as_ref().map(|name| format!("{name}: ")).unwrap_or_default();
            self.bytes_left = self.bytes_left.saturating_sub(name.len());
            format!("{}{name}{}", attributes(&field.attrs), self.ty(&field.ty, bound))
        };
        let list = fields.iter().map(field).collect::<Vec<_>>().join(", ");
        if matches!(fields, syn::Fields::Named(_)) { format!("{{ {list} }}") } else { format!("({list})") }
    }
}

/// Returns the attributes that may change an encoding.
fn attributes(all: &[syn::Attribute]) -> String {
    all.iter()
        .filter(|attribute| !is_inert(attribute))
        .map(|attribute| attribute.to_token_stream().to_string() + " ")
        .collect()
}
