//! Translates paths of Rust fields into the paths at which serde writes these fields.
//!
//! Plans name fields as Rust does, but this back end reads values through serde, which may rename fields, skip them, or omit the struct
//! around them. The translation follows the definitions that `#[suki::data]` records, from the name that rustc gives a type.

use crate::text::{Definition, Source};
use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use suki_calls::{FieldEncoding, field_encoding};
use syn::ext::IdentExt;
use syn::visit_mut::{self, VisitMut};
use syn::{GenericArgument, GenericParam, ItemStruct, PathArguments, Type};

/// The types that have the fields and the encoding of their argument.
const POINTERS: [&str; 5] =
    ["Box", "alloc::boxed::Box", "alloc::rc::Rc", "alloc::sync::Arc", "suki::native::data::Ref"];
/// The collections in which the segment `0` leads to the first key.
const TABLES: [&str; 4] = ["BTreeMap", "BTreeSet", "HashMap", "HashSet"];

/// The place of a field in the serialized form of a type.
#[derive(Clone, Debug, Default)]
pub(crate) struct SerdePath {
    /// The names that serde gives the fields on the way, or their positions if they have none.
    pub names: Vec<String>,
    /// The path for [`Picks`](super::Picks), which also has positions for names that are ambiguous or numeric.
    pub segments: Vec<String>,
    /// Whether the path enters a type without a recorded definition. It keeps its Rust names from there on.
    pub is_assumed: bool,
}

/// A field, as `Type::field`, whose own encoding is not a part of the encoding of its struct.
#[derive(Clone, Debug)]
pub(crate) struct HiddenField(pub String);

type Translation = Result<SerdePath, HiddenField>;

impl SerdePath {
    /// Translates a `path` into the type that rustc calls `ty`.
    ///
    /// Caches the result, because a simulation builds each node thousands of times.
    pub fn of(ty: &'static str, path: &[String]) -> Translation {
        static CACHE: Mutex<BTreeMap<(&str, Vec<String>), Translation>> = Mutex::new(BTreeMap::new());
        let mut cache = CACHE.lock().unwrap_or_else(PoisonError::into_inner);
        cache.entry((ty, path.to_vec())).or_insert_with(|| Self::translate(ty, path)).clone()
    }

    fn translate(ty: &str, path: &[String]) -> Translation {
        let (mut found, mut ty) = (Self::default(), syn::parse_str(ty).ok());
        for field in path {
            ty = found.enter(ty.as_ref(), field.trim_start_matches("r#"))?;
        }
        Ok(found)
    }

    /// Appends the step to a `field` of `owner`, and returns the type of that field if it is known.
    fn enter(&mut self, owner: Option<&Type>, field: &str) -> Result<Option<Type>, HiddenField> {
        let inner = match owner {
            Some(Type::Reference(reference)) => return self.enter(Some(&reference.elem), field),
            Some(Type::Tuple(tuple)) => field.parse().ok().and_then(|at| tuple.elems.get(at)),
            Some(Type::Path(syn::TypePath { path, .. })) => {
                let (name, arguments) = (name_of(path), arguments_of(path));
                let first = arguments.first().copied().flatten();
                if POINTERS.contains(&name.as_str()) {
                    return self.enter(first, field);
                }
                if let Some(definition) = Struct::named(&name) {
                    return self.enter_struct(&definition, &arguments, field);
                }
                first.filter(|_| field == "0" && TABLES.contains(&split_name(&name).1))
            }
            _ => None,
        };
        self.is_assumed |= inner.is_none();
        self.names.push(field.into());
        self.segments.push(field.into());
        Ok(inner.cloned())
    }

    fn enter_struct(
        &mut self,
        owner: &Struct,
        arguments: &[Option<&Type>],
        field: &str,
    ) -> Result<Option<Type>, HiddenField> {
        let hidden = || HiddenField(format!("{}::{field}", owner.item.ident));
        let is_meant = |member| match member {
            syn::Member::Named(name) => name.unraw() == field,
            syn::Member::Unnamed(position) => field.parse() == Ok(position.index),
        };
        // Rust reaches a field that the struct lacks through `Deref`, which may return anything.
        let at = owner.item.fields.members().position(is_meant).ok_or_else(hidden)?;
        if let FieldEncoding::Part { name, selector } = field_encoding(&owner.item, at).ok_or_else(hidden)? {
            self.names.push(name);
            self.segments.push(selector);
        }
        Ok(owner.field_type(at, arguments))
    }
}

/// The recorded definition of a struct.
struct Struct {
    path: &'static str,
    item: ItemStruct,
}

impl Struct {
    /// Finds the struct with this full name, unless there are several.
    fn named(name: &str) -> Option<Self> {
        let source = only(inventory::iter::<Source>.into_iter().filter(|it| (it.path)() == name))?;
        Some(Self { path: (source.path)(), item: syn::parse_str(source.text).ok()? })
    }

    /// Returns the type of the field at a position, for these generic `arguments`.
    fn field_type(&self, at: usize, arguments: &[Option<&Type>]) -> Option<Type> {
        let parameters = self.item.generics.params.iter().filter_map(|parameter| match parameter {
            GenericParam::Type(it) => Some(&it.ident),
            GenericParam::Const(it) => Some(&it.ident),
            GenericParam::Lifetime(_) => None,
        });
        let parameters = Vec::from_iter(parameters);
        let instantiate = |field: &syn::Field| {
            let module = split_name(self.path).0;
            let mut instance = Instance { module, parameters: &parameters, arguments, uses_parameter: false };
            let mut ty = field.ty.clone();
            instance.visit_type_mut(&mut ty);
            instance.uses_parameter.then_some(ty)
        };
        let mut generic = Vec::from_iter(self.item.fields.iter().take(at + 1).map(instantiate));
        // A definition has rustc's names for the types of the other fields.
        generic.pop()?.or_else(|| {
            let definition = Definition::at(self.path)?;
            syn::parse_str((definition.fields)().get(generic.iter().filter(|it| it.is_none()).count())?).ok()
        })
    }
}

/// Rewrites the declared type of a field: replaces generic parameters, and qualifies the names of recorded types.
struct Instance<'a> {
    module: &'a str,
    parameters: &'a [&'a syn::Ident],
    arguments: &'a [Option<&'a Type>],
    uses_parameter: bool,
}

impl VisitMut for Instance<'_> {
    fn visit_ident_mut(&mut self, name: &mut syn::Ident) {
        self.uses_parameter |= self.parameters.contains(&&*name);
    }

    fn visit_type_mut(&mut self, ty: &mut Type) {
        visit_mut::visit_type_mut(self, ty);
        let Type::Path(syn::TypePath { qself: None, path, .. }) = ty else { return };
        if let Some(at) = self.parameters.iter().position(|parameter| path.is_ident(*parameter)) {
            *ty = self.arguments.get(at).copied().flatten().cloned().unwrap_or_else(|| syn::parse_quote!(_));
        } else if let Some(full) = self.qualified(&name_of(path)) {
            let arguments = path.segments.last().map(|last| &last.arguments);
            *ty = syn::parse_quote!(#full #arguments);
        }
    }
}

impl Instance<'_> {
    /// Returns the path of the recorded type that the module declares under this name, or else of the only one with that name.
    fn qualified(&self, written: &str) -> Option<syn::Path> {
        let paths = || inventory::iter::<Source>.into_iter().map(|it| (it.path)());
        let local = format!("{}::{written}", self.module);
        let imported = || only(paths().filter(|path| split_name(path).1 == split_name(written).1));
        syn::parse_str(paths().find(|path| *path == local).or_else(imported)?).ok()
    }
}

fn only<T>(mut items: impl Iterator<Item = T>) -> Option<T> {
    items.next().filter(|_| items.next().is_none())
}

/// Splits the full name of a type into its module and its last segment.
fn split_name(name: &str) -> (&str, &str) {
    name.rsplit_once("::").unwrap_or(("", name))
}

fn name_of(path: &syn::Path) -> String {
    Vec::from_iter(path.segments.iter().map(|segment| segment.ident.to_string())).join("::")
}

/// Lists the generic arguments other than lifetimes, with `None` for a constant.
fn arguments_of(path: &syn::Path) -> Vec<Option<&Type>> {
    let Some(PathArguments::AngleBracketed(list)) = path.segments.last().map(|last| &last.arguments) else {
        return Vec::new();
    };
    let arguments = list.args.iter().filter(|it| !matches!(it, GenericArgument::Lifetime(_)));
    arguments.map(|it| if let GenericArgument::Type(ty) = it { Some(ty) } else { None }).collect()
}

#[cfg(test)]
mod tests {
    use super::SerdePath;
    use crate::native::Picks;
    use serde::{Serialize, Serializer};
    use std::any::{type_name, type_name_of_val};
    use suki_ir::{Closure, Span};

    #[crate::data]
    #[serde(rename_all = "camelCase")]
    struct Order {
        user_id: u8,
        #[serde(rename = "right")]
        left: u8,
        #[serde(rename(serialize = "left", deserialize = "other"))]
        right: u8,
        #[serde(rename = "0")]
        count: u8,
        r#type: u8,
        #[serde(rename(serialize = "type"))]
        kind: u8,
    }

    #[crate::data]
    #[serde(transparent)]
    struct Wrapper {
        order: Box<Order>,
    }

    #[crate::data]
    struct Cached(#[serde(skip)] u8, u8, u8, #[serde(serialize_with = "widened")] u8);

    #[crate::data]
    #[serde(rename_all = "UPPERCASE")]
    struct Inner<T> {
        value: T,
        order: Order,
    }

    #[crate::data]
    struct Outer<A, B> {
        first: A,
        inner: Box<Inner<(B, Order)>>,
    }

    const ORDER: Order = Order { user_id: 1, left: 2, right: 3, count: 4, r#type: 5, kind: 6 };

    fn widened<S: Serializer>(value: &u8, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_u64((*value).into())
    }

    /// Returns the bytes that a key selects, or the field that it cannot reach.
    fn select(element: &impl Serialize, key: &str) -> Result<Vec<u8>, String> {
        let picks = Picks::of(&Closure::from_canonical(format!("|x| {key}"), Span::NONE)).expect(key);
        Ok(picks.resolved(type_name_of_val(element)).map_err(|it| it.0)?.encoded(element).expect(key))
    }

    #[test]
    fn renamed_fields_are_selected_by_their_rust_names() {
        let key = "(x.user_id, x.left, x.right, x.count, x.r#type, x.kind)";
        assert_eq!(select(&ORDER, key), Ok(vec![1, 2, 3, 4, 5, 6]));
    }

    #[test]
    fn a_path_passes_wrappers_skipped_fields_and_generic_structs() {
        let wrapper = Wrapper { order: Box::new(ORDER) };
        assert_eq!(select(&(&wrapper, Cached(7, 8, 9, 0)), "(x.0.order.left, x.1.1, x.1.2)"), Ok(vec![2, 8, 9]));
        let outer = Outer { first: ORDER, inner: Box::new(Inner { value: (wrapper, ORDER), order: ORDER }) };
        let key = "(x.first.user_id, x.inner.value.0.order.left, x.inner.value.1.right, x.inner.order.count)";
        assert_eq!(select(&outer, key), Ok(vec![1, 2, 3, 4]));
    }

    #[test]
    fn skipped_converted_and_dereferenced_fields_are_hidden() {
        for field in ["0", "3", "of_target"] {
            assert_eq!(select(&Cached(1, 2, 3, 4), &format!("x.{field}")), Err(format!("Cached::{field}")));
        }
    }

    #[test]
    fn only_the_fields_of_foreign_types_are_assumed() {
        let ty = type_name::<Inner<std::ops::Range<u8>>>();
        assert!(!SerdePath::of(ty, &["value".into()]).unwrap().is_assumed);
        assert!(SerdePath::of(ty, &["value".into(), "end".into()]).unwrap().is_assumed);
    }
}
