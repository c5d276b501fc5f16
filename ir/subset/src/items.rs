//! The types, constants and functions that a program declares.

use crate::lower::{Lowering, is_harmless, name};
use crate::names::{Names, Resolved};
use crate::syntax::Function;
use crate::texts::{has_nested_impl, texts};
use crate::types::{Container, Type};
use crate::unknown::{self, Unknown};
use crate::value::{NONE, SOME, Value};
use rustc_hash::{FxHashMap, FxHashSet};
use std::cell::OnceCell;
use suki_ir::{Program, Ty};

/// Traits that make equality or order differ from those of the fields.
const EQUALITY: &str = "PartialEq Eq PartialOrd Ord Hash";
/// Other traits that add no method beyond [`UNIVERSAL`] and those in their `impl`.
const BENIGN: &str = "Debug Display Default From FromStr Lattice Serialize Deserialize Copy Drop Error";
/// Methods that traits provide for most types. Depending on references, rustc prefers them to a method of the type.
const UNIVERSAL: &str = "as_mut as_ref borrow borrow_mut clamp clone clone_from clone_into cmp deref deref_mut eq fmt ge \
    gt hash into le lt max min ne partial_cmp to_owned to_string try_into type_id";

pub(crate) fn is_listed(list: &str, word: &str) -> bool {
    list.split_whitespace().any(|listed| listed == word)
}

/// Fields with their types; tuple fields are called `0`, `1` and so on.
pub(crate) type Fields = Vec<(String, Type)>;

/// A struct or enum of the program.
#[derive(Debug, Default)]
pub(crate) struct Data {
    /// The constructors: the name of a struct, or `Enum::Variant` for each variant.
    pub constructors: Vec<(String, Fields)>,
    pub derives_default: bool,
    pub has_own_equality: bool,
    pub is_generic: bool,
    /// Whether a `serde` attribute, an `impl` or the derive of another crate may change its encoding.
    pub has_own_encoding: bool,
    /// Whether it has an `impl From` whose source type is not known.
    has_other_conversions: bool,
    /// Whether a trait may add methods that its `impl` does not show.
    has_other_methods: bool,
    /// The methods of its trait implementations.
    trait_methods: FxHashSet<String>,
}

/// A function of the program, lowered when it is first called.
#[derive(Debug)]
struct Declared {
    of: Option<String>,
    /// The generics of its `impl`.
    generics: syn::Generics,
    signature: syn::Signature,
    body: syn::Block,
    is_certain: bool,
    lowered: OnceCell<Result<Function, Unknown>>,
}

/// The items of a program.
#[derive(Debug, Default)]
pub(crate) struct Items {
    pub names: Names,
    pub data: FxHashMap<String, Data>,
    /// The names of all structs and enums, including those outside the subset.
    declared: FxHashSet<String>,
    /// The names of the functions in all `impl` blocks.
    methods: FxHashSet<String>,
    /// Those among them that implement a trait. Only these can apply to a type of the standard library.
    pub trait_methods: FxHashSet<String>,
    /// Those among them that may be implemented for a type that is not the program's.
    extensions: FxHashSet<String>,
    pub unit_variants: FxHashSet<String>,
    pub aliases: FxHashMap<String, syn::Type>,
    pub constants: FxHashMap<String, Type>,
    /// The values of constants that are natural numbers.
    pub numbers: FxHashMap<String, u64>,
    /// Functions by name, and those of types as `Type::name`.
    functions: FxHashMap<String, Declared>,
    /// Whether these items come from [`Items::approximate`].
    is_approximate: bool,
}

impl Items {
    pub fn of(program: &Program) -> Self {
        let files = suki_ir::check::parsed_items(program);
        let all: Vec<&syn::Item> = files.iter().flatten().flat_map(|file| &file.items).collect();
        let texts = texts(program);
        let mut items = Items { names: Names::of(&all, &texts), ..Items::default() };
        // An `impl` applies everywhere, even from inside a function, where its names may mean anything.
        if files.iter().any(Option::is_none) || texts.iter().any(|text| has_nested_impl(text.clone(), false)) {
            return items;
        }
        all.iter().for_each(|item| items.declare(item));
        for item in &all {
            if let syn::Item::Impl(block) = item {
                items.read_impl(block);
            }
        }
        // Instances of a generic type are not told apart, so no `Deref` may lead from one to another.
        if items.implements("deref") {
            items.data.retain(|_, data| !data.is_generic);
        }
        all.iter().for_each(|item| items.define(item));
        items.numbers.extend(suki_ir::check::constants(&all));
        items
    }

    /// Reads the names and types of `all`, as if no `impl` or glob import could change their meaning. No evaluator may use the result.
    pub fn approximate(all: &[&syn::Item]) -> Self {
        let mut items = Items { names: Names::of(all, &[]).closed(), is_approximate: true, ..Items::default() };
        all.iter().for_each(|item| items.declare(item));
        all.iter().for_each(|item| items.define(item));
        items
    }

    /// Returns the type that the standard library or the runtime calls `name`.
    pub fn standard(&self, name: &str, arguments: Vec<Type>) -> Type {
        if self.is_approximate { crate::code::similar_type(name, arguments) } else { Type::standard(name, arguments) }
    }

    fn declare(&mut self, item: &syn::Item) {
        let (ident, generics, attributes, mut inner): (_, _, _, Vec<&syn::Attribute>) = match item {
            syn::Item::Struct(item) => (&item.ident, &item.generics, &item.attrs, attributes(&item.fields).collect()),
            syn::Item::Enum(item) => {
                let units = item.variants.iter().filter(|variant| matches!(variant.fields, syn::Fields::Unit));
                self.unit_variants.extend(units.map(|unit| format!("{}::{}", name(&item.ident), name(&unit.ident))));
                let inner =
                    item.variants.iter().flat_map(|variant| variant.attrs.iter().chain(attributes(&variant.fields)));
                (&item.ident, &item.generics, &item.attrs, inner.collect())
            }
            syn::Item::Type(item) if item.generics.params.is_empty() => {
                return drop(self.aliases.insert(name(&item.ident), (*item.ty).clone()));
            }
            syn::Item::Fn(item) => {
                return self.add_function(name(&item.sig.ident), None, (&item.sig, &item.block), true);
            }
            _ => return,
        };
        self.declared.insert(name(ident));
        let has_serde_attribute = attributes.iter().chain(inner.clone()).any(|it| it.path().is_ident("serde"));
        inner.retain(|attribute| !is_harmless(attribute));
        let mut data = Data { is_generic: !generics.params.is_empty(), ..Data::default() };
        for derived in derives(attributes) {
            match self.names.resolve(&derived) {
                Resolved::Std(known) => data.derives_default |= known == "Default",
                _ => {
                    let last = derived.last().map_or("", String::as_str);
                    data.has_own_equality |= is_listed(EQUALITY, last);
                    data.has_other_methods |= !is_listed(BENIGN, last);
                    data.has_other_conversions |= last == "From";
                }
            }
        }
        data.has_own_encoding = has_serde_attribute || data.has_other_methods;
        if generics.type_params().count() == generics.params.len() && inner.is_empty() {
            self.data.insert(name(ident), data);
        }
    }

    fn read_impl(&mut self, block: &syn::ItemImpl) {
        let written = Lowering::new(self, None).ty(&block.self_ty);
        let last = |path: &syn::Path| match self
            .names
            .resolve(&path.segments.iter().map(|s| name(&s.ident)).collect::<Vec<_>>())
        {
            Resolved::Std(known) => known.rsplit("::").next().map(str::to_string),
            _ => None,
        };
        let implemented = block.trait_.as_ref().map(|(path, _)| last(path).unwrap_or_default());
        let functions = block.items.iter().filter_map(|item| match item {
            syn::ImplItem::Fn(function) => Some(function),
            _ => None,
        });
        let functions: Vec<&syn::ImplItemFn> = functions.collect();
        let methods = functions.iter().map(|function| name(&function.sig.ident));
        self.methods.extend(methods.clone());
        self.trait_methods.extend(methods.clone().filter(|_| implemented.is_some()));
        // A program in Rust marks a type with a custom encoding by an `impl` without functions.
        let written_trait = block.trait_.as_ref().and_then(|(path, _)| path.segments.last());
        let is_codec = written_trait.is_some_and(|it| is_listed("Serialize Deserialize", &name(&it.ident)));
        self.trait_methods.extend(is_codec.then(|| "serialize".into()));
        let Type::Own(of) = written.peeled() else {
            self.extensions.extend(methods);
            // A path such as `crate::Id`, or a generic alias, may name any type of the program.
            let is_declared = matches!(&*block.self_ty, syn::Type::Path(ty) if ty.path.segments.len() == 1
                && self.declared.contains(&name(&ty.path.segments[0].ident)));
            if *written.peeled() == Type::Other
                && !is_declared
                && implemented.is_none_or(|name| !is_listed(BENIGN, &name))
            {
                self.data.clear();
            }
            return;
        };
        // The subset takes a clone for the value itself.
        let has_macro = block.items.iter().any(|item| matches!(item, syn::ImplItem::Macro(_)));
        if has_macro || methods.clone().any(|method| is_listed("clone to_owned", &method)) {
            return drop(self.data.remove(of));
        }
        let Some(data) = self.data.get_mut(of) else { return };
        data.has_own_encoding |= is_codec;
        if let Some(implemented) = &implemented {
            data.has_own_equality |= is_listed(EQUALITY, implemented)
                || methods.clone().any(|method| is_listed("eq cmp partial_cmp hash", &method));
            data.has_other_methods |=
                ![EQUALITY, BENIGN, "Add AddAssign Sub SubAssign"].iter().any(|list| is_listed(list, implemented));
            data.trait_methods.extend(methods);
        }
        for function in functions.into_iter().filter(|_| written.references() == 0) {
            let path = match implemented.as_deref() {
                None | Some("Default") => Some(format!("{of}::{}", name(&function.sig.ident))),
                Some("AddAssign") => Some(format!("{of}::+=")),
                Some("From") => self.declare_conversion(of, block, &function.sig),
                Some(_) => None,
            };
            let is_certain = block.attrs.iter().chain(&function.attrs).all(is_harmless);
            if let Some(path) = path {
                self.add_function(path, Some((of, &block.generics)), (&function.sig, &function.block), is_certain);
            }
        }
    }

    /// Returns the path for the function of an `impl From`.
    fn declare_conversion(&mut self, of: &str, block: &syn::ItemImpl, from: &syn::Signature) -> Option<String> {
        let syn::FnArg::Typed(parameter) = from.inputs.first()? else { return None };
        let source = Lowering::new(self, None).ty(&parameter.ty).owned();
        self.data.get_mut(of)?.has_other_conversions |= source.has_other() || !block.generics.params.is_empty();
        Some(format!("{of}::from({source})"))
    }

    /// Returns the path of the `impl From` that certainly converts a value of type `source` to the type `of`.
    pub fn conversion(&self, source: &Type, of: &str) -> Option<String> {
        let (data, source) = (self.data.get(of)?, source.owned());
        let is_certain = !data.has_other_conversions && !data.is_generic && source != Type::Own(of.into());
        Some(format!("{of}::from({source})")).filter(|path| is_certain && self.functions.contains_key(path))
    }

    fn add_function(
        &mut self,
        path: String,
        of: Option<(&String, &syn::Generics)>,
        (signature, body): (&syn::Signature, &syn::Block),
        is_certain: bool,
    ) {
        let is_certain = is_certain && !self.functions.contains_key(&path);
        let (of, generics) = of.map(|(of, generics)| (Some(of.clone()), generics.clone())).unwrap_or_default();
        let (signature, body) = (signature.clone(), body.clone());
        self.functions.insert(path, Declared { of, generics, signature, body, is_certain, lowered: OnceCell::new() });
    }

    /// Reads the types of fields and constants, once it is known which types are in the subset.
    fn define(&mut self, item: &syn::Item) {
        let fields = |of: &syn::Ident, fields: &syn::Fields| -> Fields {
            let lowering = Lowering::new(self, Some(name(of)));
            if let syn::Item::Struct(syn::ItemStruct { generics, .. })
            | syn::Item::Enum(syn::ItemEnum { generics, .. }) = item
            {
                lowering.declare_parameters(generics, &Type::Other);
            }
            let field = |(index, field): (usize, &syn::Field)| {
                (field.ident.as_ref().map_or_else(|| index.to_string(), name), lowering.ty(&field.ty))
            };
            fields.iter().enumerate().map(field).collect()
        };
        let (ident, constructors) = match item {
            syn::Item::Struct(item) => (&item.ident, vec![(name(&item.ident), fields(&item.ident, &item.fields))]),
            syn::Item::Enum(item) => {
                let variant = |variant: &syn::Variant| {
                    (format!("{}::{}", name(&item.ident), name(&variant.ident)), fields(&item.ident, &variant.fields))
                };
                (&item.ident, item.variants.iter().map(variant).collect())
            }
            syn::Item::Impl(block) if block.trait_.is_none() => return self.define_constants(block),
            syn::Item::Const(item) => {
                let ty = Lowering::new(self, None).ty(&item.ty);
                return drop(self.constants.insert(name(&item.ident), ty));
            }
            _ => return,
        };
        if let Some(data) = self.data.get_mut(&name(ident)) {
            data.constructors = constructors;
        }
    }

    /// Reads the associated constants of an inherent `impl`.
    fn define_constants(&mut self, block: &syn::ItemImpl) {
        let Type::Own(of) = Lowering::new(self, None).ty(&block.self_ty) else { return };
        for item in &block.items {
            let syn::ImplItem::Const(item) = item else { continue };
            if !self.data[&of].is_generic && block.attrs.iter().chain(&item.attrs).all(is_harmless) {
                let (path, ty) = (format!("{of}::{}", name(&item.ident)), Lowering::new(self, None).ty(&item.ty));
                if let syn::Expr::Lit(syn::ExprLit { lit: syn::Lit::Int(number), .. }) = &item.expr {
                    self.numbers.extend(number.base10_parse().ok().map(|number| (path.clone(), number)));
                }
                self.constants.insert(path, ty);
            }
        }
    }

    /// Returns the function that a path resolves to, or the reason why it is outside the subset.
    pub fn function(&self, path: &str) -> Option<Result<&Function, Unknown>> {
        let declared = self.functions.get(path)?;
        let lowered = declared.lowered.get_or_init(|| match declared.is_certain {
            true => Lowering::new(self, declared.of.clone())
                .of_function(&declared.generics, &declared.signature, &declared.body)
                .exact(),
            false => Err(unknown::ATTRIBUTE.at(format_args!("fn {path}"))),
        });
        Some(lowered.as_ref().map_err(Unknown::clone))
    }

    /// Returns the path of the method that rustc certainly calls for `method` on a value of type `of`.
    pub fn method(&self, of: &Type, method: &str) -> Option<String> {
        let Type::Own(of) = of.peeled() else { return None };
        let (data, path) = (self.data.get(of)?, format!("{of}::{method}"));
        let is_certain =
            !data.has_other_methods && !data.trait_methods.contains(method) && !is_listed(UNIVERSAL, method);
        (is_certain && self.functions.get(&path)?.signature.receiver().is_some()).then_some(path)
    }

    /// Returns whether the parameter at `index` of a function is a shared reference, or a `self` that is copied.
    pub fn only_reads(&self, path: &str, index: usize) -> bool {
        let function = self.functions.get(path).filter(|function| function.is_certain);
        let ty = match function.and_then(|function| function.signature.inputs.iter().nth(index)) {
            Some(syn::FnArg::Receiver(it)) => {
                let is_shared = matches!(it.kind, syn::ReceiverKind::Value | syn::ReceiverKind::Reference(_, _, None));
                return is_shared && it.mutability.is_none();
            }
            Some(syn::FnArg::Typed(parameter)) => &*parameter.ty,
            None => return false,
        };
        matches!(ty, syn::Type::Reference(reference) if reference.mutability.is_none())
    }

    /// Returns whether any `impl` of the program has a function called `name`.
    pub(crate) fn declares_method(&self, name: &str) -> bool {
        self.methods.contains(name)
    }

    /// Returns whether a trait implementation of the program has one of the functions in the list `names`.
    pub fn implements(&self, names: &str) -> bool {
        names.split_whitespace().any(|name| self.trait_methods.contains(name))
    }

    /// Returns whether the program may implement one of the functions in the list `names` for a type that is not its own.
    pub fn extends(&self, names: &str) -> bool {
        names.split_whitespace().any(|name| self.extensions.contains(name))
    }

    /// Returns the path of the function that `+=` calls on a type, if the type has exactly one `impl AddAssign`.
    pub fn add_assign(&self, ty: &Type) -> Option<String> {
        let Type::Own(of) = ty else { return None };
        (!self.data.get(of)?.has_other_methods && !self.extends("add_assign")).then(|| format!("{of}::+="))
    }

    /// Returns whether a key of this type cannot be partitioned by anything but its whole value.
    pub(crate) fn is_atomic_key(&self, ty: &Type) -> bool {
        let is_atomic = |ty: &Type| matches!(ty, Type::Int(Some(_)) | Type::Text | Type::Id(_));
        let wraps = |name: &str| {
            self.constructor(name).is_some_and(|(_, fields)| matches!(fields.as_slice(), [(_, ty)] if is_atomic(ty)))
        };
        self.is_key(ty) && !self.implements("borrow") && (is_atomic(ty) || matches!(ty, Type::Own(name) if wraps(name)))
    }

    /// Returns whether dropping a value of a type runs an `impl Drop` of the program for that very type.
    pub fn has_drop(&self, ty: &Type) -> bool {
        matches!(ty, Type::Own(name) if self.data.get(name).is_some_and(|data| data.trait_methods.contains("drop")))
    }

    /// Returns the type that a constructor builds, and the constructor's fields.
    pub fn constructor(&self, path: &str) -> Option<(Type, &Fields)> {
        let of = path.split("::").next()?;
        let (_, fields) = self.data.get(of)?.constructors.iter().find(|(name, _)| name == path)?;
        Some((Type::Own(of.into()), fields))
    }

    /// Lists all variants of the enum that has `variant`.
    pub fn variants(&self, variant: &str) -> Vec<&str> {
        match variant.split("::").next().and_then(|of| self.data.get(of)) {
            Some(data) => data.constructors.iter().map(|(name, _)| name.as_str()).collect(),
            None => vec![SOME, NONE],
        }
    }

    /// Returns the type of a field of a struct or tuple, or of a variant if one is named.
    pub fn field(&self, of: &Type, variant: Option<&str>, field: &str) -> Type {
        let declared = |constructor: &str| self.constructor(constructor)?.1.iter().find(|(name, _)| name == field);
        let found = match (of.peeled(), variant) {
            (option, Some(SOME)) => return option.argument(0),
            (_, Some(variant)) => declared(variant).map(|(_, ty)| ty),
            (Type::Own(of), None) => declared(of).map(|(_, ty)| ty),
            (Type::Tuple(items), None) => field.parse().ok().and_then(|index: usize| items.get(index)),
            _ => None,
        };
        found.cloned().unwrap_or(Type::Other)
    }

    /// Converts the inferred type of a stream.
    pub fn inferred(&self, ty: &Ty) -> Type {
        let all = |items: &[Ty]| items.iter().map(|item| self.inferred(item)).collect();
        match ty {
            Ty::Unknown => Type::Other,
            Ty::Tuple(items) => Type::Tuple(all(items)),
            Ty::Array(item, _) => Type::of(Container::Array, self.inferred(item)),
            Ty::Ref(inner) => self.inferred(inner).reference(),
            Ty::Path(name, arguments) => match self.names.resolve_inferred(name) {
                Resolved::Own(name) if self.data.contains_key(&name) => Type::Own(name),
                Resolved::Std(name) => self.standard(&name, all(arguments)),
                _ => Type::Other,
            },
        }
    }

    /// Returns the type of a value, for elements of type `element`.
    pub fn type_of(&self, value: &Value, element: &Type) -> Type {
        let inner = |value: &Value| self.type_of(value, element);
        match value {
            Value::Element => element.clone(),
            Value::Field(of, name) => self.field(&inner(of), None, name),
            Value::Payload(of, variant, name) => self.field(&inner(of), Some(variant), name),
            Value::Is(..) => Type::Bool,
            Value::Tuple(items) => Type::Tuple(items.iter().map(inner).collect()),
            Value::Made(name, fields) if name == SOME || name == NONE => {
                Type::of(Container::Option, fields.first().map_or(Type::Infer, |(_, value)| inner(value)))
            }
            Value::Made(name, _) => self.constructor(name).map_or(Type::Other, |(ty, _)| ty),
            Value::Operation(_, ty, _) => ty.clone(),
            Value::If(parts) => inner(&parts[1]).owned().completed(&inner(&parts[2]).owned()),
            Value::Never | Value::Unknown(_) => Type::Other,
        }
    }

    /// Returns whether a type certainly has no interior mutability.
    pub fn is_frozen(&self, ty: &Type) -> bool {
        let is_opaque = |ty: &Type| match ty {
            Type::Own(name) => !self.data.contains_key(name),
            _ => matches!(ty, Type::Other | Type::Infer | Type::Std(Container::Iterator, _)),
        };
        !self.has_part(ty, |_| true, is_opaque)
    }

    /// Returns whether a type is known to contain a `UniqueIds`.
    pub fn has_ids(&self, ty: &Type) -> bool {
        self.has_part(ty, |_| true, |ty| *ty == Type::IDS)
    }

    /// Returns whether a type, one of its arguments or one of its fields satisfies `is`. It looks only into the types that it `enters`.
    pub(crate) fn has_part(&self, ty: &Type, enters: impl Fn(&Type) -> bool, is: impl Fn(&Type) -> bool) -> bool {
        let (mut open, mut seen) = (vec![ty], FxHashSet::default());
        while let Some(ty) = open.pop() {
            match ty {
                _ if is(ty) => return true,
                _ if !enters(ty) => {}
                Type::Own(name) if seen.insert(name) => {
                    let constructors = self.data.get(name).into_iter().flat_map(|data| &data.constructors);
                    open.extend(constructors.flat_map(|(_, fields)| fields).map(|(_, ty)| ty));
                }
                other => open.extend(other.children()),
            }
        }
        false
    }
}

fn attributes(fields: &syn::Fields) -> impl Iterator<Item = &syn::Attribute> {
    fields.iter().flat_map(|field| &field.attrs)
}

/// Lists the paths in `#[derive(..)]`.
fn derives(attributes: &[syn::Attribute]) -> Vec<Vec<String>> {
    let mut found = Vec::new();
    for attribute in attributes.iter().filter(|attribute| attribute.path().is_ident("derive")) {
        // rustc reports a malformed list.
        let _ = attribute.parse_nested_meta(|meta| {
            found.push(meta.path.segments.iter().map(|segment| name(&segment.ident)).collect());
            Ok(())
        });
    }
    found
}
