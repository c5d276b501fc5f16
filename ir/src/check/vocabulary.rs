//! The Rust items of a program, read as far as checks and costs need them.

pub(super) mod aliases;

use super::constant::constants;
use super::field::FieldSearch;
use super::signature::{Signature, erased, generics, read_functions};
use crate::limits::ITEMS_PARSED_MAX;
use crate::membership::RuntimeNames;
use crate::{Program, Ty};
use std::borrow::Borrow;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::rc::Rc;

/// Named fields with their types; tuple fields are called `0`, `1`, ..
pub type Fields = Vec<(String, Ty)>;

/// Structs, enums, constants and methods by name.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Vocabulary {
    /// Fields of each struct.
    pub structs: BTreeMap<String, Fields>,
    /// Variants of each enum with their fields.
    pub enums: BTreeMap<String, Vec<(String, Fields)>>,
    /// Integer constants.
    pub constants: BTreeMap<String, u64>,
    /// The declared type of each constant.
    pub constant_types: BTreeMap<String, Ty>,
    /// Functions outside `impl` blocks.
    pub functions: BTreeMap<String, Signature>,
    /// Methods and associated functions of each type.
    pub methods: BTreeMap<String, BTreeMap<String, Signature>>,
    /// Structs and enums with type parameters; what depends on those is unknown.
    pub generic: BTreeMap<String, usize>,
    /// Types that stand for others, and may have their fields: an `impl Deref` exists.
    pub transparent: BTreeSet<String>,
    /// Types with an `impl Lattice`.
    pub lattices: BTreeSet<String>,
    /// Types whose equality, order or hash is written by hand, which makes them no keys.
    pub own_equality: BTreeSet<String>,
    /// Whether the program gives `+`, `+=` and the like a meaning of its own for some type.
    pub own_arithmetic: bool,
    /// Associated constants, each after the name of its type.
    pub(super) associated: BTreeSet<(String, String)>,
    /// Names of locations, which `MemberId<..>` takes.
    pub(super) locations: BTreeSet<String>,
    /// Names that `use` and `type` items bring.
    pub(super) imported: BTreeSet<String>,
    /// Whether other names may be declared elsewhere: by a `use ..::*`, say.
    pub(super) is_open: bool,
    /// Whether inference is restricted by [`Vocabulary::basic`].
    pub(super) is_basic: bool,
    /// What `type` items and `use .. as ..` rename.
    aliases: BTreeMap<String, Ty>,
    runtime_names: Option<RuntimeNames>,
}

thread_local! {
    /// The items that this thread has parsed, by their text: syntax trees cannot be sent to other threads.
    static PARSED: RefCell<HashMap<Box<str>, Option<Rc<syn::File>>>> = RefCell::default();
}

/// The text of an item, parsed; none when it is no Rust. Each text is parsed once by a thread.
pub(super) fn parsed(text: &str) -> Option<Rc<syn::File>> {
    PARSED.with_borrow_mut(|known| {
        if let Some(file) = known.get(text) {
            return file.clone();
        }
        if known.len() >= ITEMS_PARSED_MAX {
            known.clear();
        }
        let file = syn::parse_file(text).ok().map(Rc::new);
        known.insert(text.into(), file.clone());
        file
    })
}

/// The Rust items of `program`, parsed; none for a text that is no Rust.
pub fn parsed_items(program: &Program) -> Vec<Option<Rc<syn::File>>> {
    program.items.iter().map(|item| parsed(&item.text)).collect()
}

/// Copies of [`parsed_items`], to change them.
pub fn items(program: &Program) -> Vec<Option<syn::File>> {
    parsed_items(program).into_iter().map(|file| file.as_deref().cloned()).collect()
}

/// Returns whether the runtime implements the `merge` of a type, and those of the lattices within it.
fn is_built_in_lattice(ty: &Ty) -> bool {
    let Ty::Path(name, arguments) = ty else { return true };
    match name.as_str() {
        "Max" | "Min" | "SetUnion" | "Lww" => true,
        "MapUnion" => arguments.last().is_none_or(is_built_in_lattice),
        "Pair" => arguments.iter().all(is_built_in_lattice),
        _ => false,
    }
}

impl Vocabulary {
    /// Reads the items of `program`.
    pub fn of(program: &Program) -> Self {
        Self::of_items(program, &parsed_items(program))
    }

    /// The same, where [`items`] have been parsed already.
    pub fn of_items(program: &Program, items: &[Option<impl Borrow<syn::File>>]) -> Self {
        let items: Vec<&syn::Item> = items.iter().flatten().flat_map(|file| &file.borrow().items).collect();
        let locations = program.locations.iter().map(|location| location.name.clone()).collect();
        let mut vocabulary = Self { locations, ..Self::default() };
        for item in &items {
            vocabulary.read_aliases(item);
        }
        vocabulary.read_runtime_types(program, &items);
        vocabulary.resolve_aliases();
        if crate::ask::is_used(program) {
            vocabulary.imported.extend([crate::ask::STATE, crate::ask::UNDECIDED].map(String::from));
        }
        if crate::locks::are_used(program) {
            vocabulary.imported.extend(crate::locks::TYPES.map(String::from));
        }
        for item in &items {
            vocabulary.read_type(item);
        }
        for item in &items {
            read_functions(&mut vocabulary, item);
            vocabulary.read_traits(item);
        }
        vocabulary.constants = constants(&items);
        vocabulary
    }

    /// Returns the program's names of the runtime's membership types, or `None` if it does not use them.
    pub fn runtime_names(&self) -> Option<RuntimeNames> {
        self.runtime_names
    }

    fn read_runtime_types(&mut self, program: &Program, items: &[&syn::Item]) {
        let is_declared = |name: &str| {
            let defines = |item: &&syn::Item| match item {
                syn::Item::Struct(syn::ItemStruct { ident, .. }) | syn::Item::Enum(syn::ItemEnum { ident, .. }) => {
                    ident == name
                }
                _ => false,
            };
            self.imported.contains(name) || self.locations.contains(name) || items.iter().any(defines)
        };
        let Some(names) = RuntimeNames::of(program, is_declared) else { return };
        self.runtime_names = Some(names);
        for (ty, name) in names.types().into_iter().filter(|(ty, name)| ty.long_name != *name) {
            self.imported.insert(ty.long_name.to_string());
            self.aliases.insert(ty.long_name.to_string(), Ty::path(name));
        }
        let Some(definitions) = parsed(&names.definitions()) else { return };
        for item in &definitions.items {
            self.read_type(item);
            read_functions(self, item);
        }
    }

    /// Returns whether merging points of a lattice type may call a `merge` or a comparison that the program implements, for the type
    /// itself or for any type within it.
    ///
    /// The text of a program in Rust has no `impl` blocks. An unknown lattice, or a field without an `Ord`, shows that there must be one.
    pub fn has_own_merge(&self, point: &Ty) -> bool {
        if !is_built_in_lattice(point) {
            return true;
        }
        let (mut seen, mut open) = (BTreeSet::new(), vec![point]);
        while let Some(ty) = open.pop() {
            match ty {
                Ty::Path(name, _) if self.lattices.contains(name) || self.own_equality.contains(name) => return true,
                Ty::Path(name, _) if ["f32", "f64", "HashMap", "HashSet", "BinaryHeap"].contains(&name.as_str()) => {
                    return true;
                }
                Ty::Path(name, arguments) => {
                    open.extend(arguments);
                    if seen.insert(name) {
                        let variants = self.enums.get(name).into_iter().flatten().flat_map(|(_, fields)| fields);
                        open.extend(self.structs.get(name).into_iter().flatten().chain(variants).map(|(_, ty)| ty));
                    }
                }
                Ty::Tuple(items) => open.extend(items),
                Ty::Array(item, _) | Ty::Ref(item) => open.push(item),
                Ty::Unknown => {}
            }
        }
        false
    }

    /// The items may name what is declared elsewhere.
    pub fn open(self) -> Self {
        Self { is_open: true, ..self }
    }

    /// Restricts inference to a fixed set of functions, which excludes `ClientId::new` and the `map` of arrays.
    ///
    /// The text of a program in Rust annotates the types that this set leaves unknown. A stored plan fits only the same text, so the
    /// set must not grow.
    pub fn basic(self) -> Self {
        Self { is_basic: true, ..self }
    }

    /// A type as written, with aliases replaced.
    pub fn ty(&self, written: &syn::Type) -> Ty {
        self.expanded(ty(written))
    }

    /// Returns the name of the struct or enum that a segment of a path refers to, directly or by an alias.
    pub(super) fn owner_name(&self, segment: &syn::PathSegment) -> String {
        let is_own = |name: &String| !self.is_basic && self.declares(name);
        match self.aliases.get(&segment.ident.to_string()) {
            Some(Ty::Path(name, _)) if is_own(name) => name.clone(),
            _ => segment.ident.to_string(),
        }
    }

    /// Returns the segments of the path of a struct or variant, with an alias of its type replaced.
    pub(super) fn constructor_names(&self, path: &syn::Path) -> Vec<String> {
        let owner = path.segments.len().saturating_sub(2);
        let name =
            |(at, it): (usize, &syn::PathSegment)| if at == owner { self.owner_name(it) } else { it.ident.to_string() };
        path.segments.iter().enumerate().map(name).collect()
    }

    /// Replaces aliases by their resolved types.
    pub(super) fn expanded(&self, ty: Ty) -> Ty {
        if self.aliases.is_empty() {
            return ty;
        }
        let all = |items: Vec<Ty>| items.into_iter().map(|item| self.expanded(item)).collect();
        match ty {
            Ty::Path(name, arguments) => match self.aliases.get(&name) {
                Some(Ty::Path(renamed, none)) if none.is_empty() => Ty::Path(renamed.clone(), all(arguments)),
                Some(alias) if arguments.is_empty() => alias.clone(),
                Some(_) => Ty::Unknown,
                None => Ty::Path(name, all(arguments)),
            },
            Ty::Tuple(items) => Ty::Tuple(all(items)),
            Ty::Array(item, length) => Ty::Array(Box::new(self.expanded(*item)), length),
            Ty::Ref(inner) => Ty::Ref(Box::new(self.expanded(*inner))),
            Ty::Unknown => Ty::Unknown,
        }
    }

    fn read_aliases(&mut self, item: &syn::Item) {
        match item {
            syn::Item::Type(alias) => {
                let plain = alias.generics.params.is_empty();
                let meaning = if plain { ty(&alias.ty) } else { Ty::Unknown };
                self.imported.insert(alias.ident.to_string());
                self.aliases.insert(alias.ident.to_string(), meaning);
            }
            syn::Item::Use(item) => self.read_use(&item.tree),
            syn::Item::ExternCrate(item) => {
                self.imported.insert(item.ident.to_string());
            }
            _ => {}
        }
    }

    fn read_use(&mut self, tree: &syn::UseTree) {
        let mut trees = vec![tree];
        while let Some(tree) = trees.pop() {
            match tree {
                syn::UseTree::Path(path) => trees.push(&path.tree),
                syn::UseTree::Group(group) => trees.extend(&group.items),
                syn::UseTree::Rename(rename) => {
                    self.imported.insert(rename.rename.to_string());
                    self.aliases.insert(rename.rename.to_string(), Ty::path(&rename.ident.to_string()));
                }
                syn::UseTree::Name(name) => {
                    self.imported.insert(name.ident.to_string());
                }
                syn::UseTree::Glob(_) => self.is_open = true,
            }
        }
    }

    fn read_traits(&mut self, item: &syn::Item) {
        let syn::Item::Impl(block) = item else { return };
        let Some(name) = block.trait_.as_ref().and_then(|(path, _)| path.segments.last()) else { return };
        self.own_arithmetic |= is_arithmetic(&name.ident.to_string());
        let Ty::Path(this, _) = self.ty(&block.self_ty) else { return };
        match name.ident.to_string().as_str() {
            "Lattice" => self.lattices.insert(this),
            "PartialEq" | "Eq" | "PartialOrd" | "Ord" | "Hash" => self.own_equality.insert(this),
            _ => false,
        };
    }

    fn read_type(&mut self, item: &syn::Item) {
        match item {
            syn::Item::Struct(item) => {
                let fields = self.fields(&item.fields, &item.generics);
                self.structs.insert(item.ident.to_string(), fields);
                self.note_generics(&item.ident, &item.generics);
            }
            syn::Item::Enum(item) => {
                let fields = |variant: &syn::Variant| self.fields(&variant.fields, &item.generics);
                let variants = item.variants.iter().map(|v| (v.ident.to_string(), fields(v))).collect();
                self.enums.insert(item.ident.to_string(), variants);
                self.note_generics(&item.ident, &item.generics);
            }
            syn::Item::Const(item) => {
                self.constant_types.insert(item.ident.to_string(), self.ty(&item.ty));
            }
            _ => {}
        }
    }

    fn note_generics(&mut self, name: &syn::Ident, generics: &syn::Generics) {
        let count = generics.type_params().count() + generics.const_params().count();
        if count > 0 {
            self.generic.insert(name.to_string(), count);
        }
    }

    fn fields(&self, fields: &syn::Fields, generic: &syn::Generics) -> Fields {
        let parameters = generics(generic);
        let name = |i: usize, field: &syn::Field| field.ident.as_ref().map_or(i.to_string(), ToString::to_string);
        let read = |(i, field)| (name(i, field), erased(self.ty(&field.ty), &parameters));
        fields.iter().enumerate().map(read).collect()
    }

    /// The path of a declared struct or enum as a type, its parameters unknown.
    pub(super) fn declared(&self, name: &str) -> Ty {
        Ty::Path(name.to_string(), vec![Ty::Unknown; self.generic.get(name).copied().unwrap_or(0)])
    }

    /// The fields of a variant.
    pub(super) fn variant(&self, name: &str, variant: &str) -> Option<&Fields> {
        self.enums.get(name)?.iter().find(|(candidate, _)| candidate == variant).map(|(_, fields)| fields)
    }

    /// Where the field called `name` is in an element of type `ty`: field names from the outside in,
    /// through tuples (`1`), structs and references; `None` when there is none or more than one at the least depth.
    pub fn field_path(&self, ty: &Ty, name: &str) -> Option<Vec<String>> {
        match self.find_field(ty, name) {
            FieldSearch::Found(path) => Some(path),
            _ => None,
        }
    }
}

/// Whether a trait is that of `+`, `+=` and the like.
fn is_arithmetic(name: &str) -> bool {
    matches!(name.strip_suffix("Assign").unwrap_or(name), "Add" | "Sub" | "Mul" | "Div")
}

/// A type as written; what the checks have no words for is unknown.
pub fn ty(written: &syn::Type) -> Ty {
    match written {
        syn::Type::Tuple(tuple) => Ty::Tuple(tuple.elems.iter().map(ty).collect()),
        syn::Type::Reference(reference) => Ty::Ref(Box::new(ty(&reference.elem))),
        syn::Type::Paren(inner) => ty(&inner.elem),
        syn::Type::Group(inner) => ty(&inner.elem),
        syn::Type::Array(array) => {
            let length = match &array.len {
                syn::Expr::Lit(syn::ExprLit { lit: syn::Lit::Int(number), .. }) => number.base10_parse().ok(),
                _ => None,
            };
            Ty::Array(Box::new(ty(&array.elem)), length)
        }
        syn::Type::Path(path) if path.qself.is_none() => path_type(&path.path),
        _ => Ty::Unknown,
    }
}

/// A path by its last segment; `Self::Item` and the like are unknown.
fn path_type(path: &syn::Path) -> Ty {
    let Some(last) = path.segments.last() else { return Ty::Unknown };
    if path.segments.len() > 1 && path.segments.first().is_some_and(|first| first.ident == "Self") {
        return Ty::Unknown;
    }
    let arguments = match &last.arguments {
        syn::PathArguments::None => Vec::new(),
        syn::PathArguments::AngleBracketed(list) => list.args.iter().filter_map(argument).collect(),
        syn::PathArguments::Parenthesized(_) => return Ty::Unknown,
    };
    Ty::Path(last.ident.to_string(), arguments)
}

fn argument(argument: &syn::GenericArgument) -> Option<Ty> {
    match argument {
        syn::GenericArgument::Type(written) => Some(ty(written)),
        syn::GenericArgument::Lifetime(_) => None,
        _ => Some(Ty::Unknown),
    }
}
