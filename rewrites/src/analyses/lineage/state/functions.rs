//! The functions and methods of a program, as the untyped reader of states sees them.

use rustc_hash::{FxHashMap, FxHashSet};
use std::rc::Rc;
use suki_ir::Program;
use syn::visit::Visit;

/// The functions and types of a program, indexed by name.
#[derive(Clone, Debug, Default)]
pub struct Functions {
    /// The functions that mutate no argument, by type (`None` for a free function) and name.
    by_path: FxHashMap<(Option<String>, String), Rc<Function>>,
    /// The methods by name alone, because closures show no types. An entry is `None` if it is ambiguous or cannot be followed.
    methods: FxHashMap<String, Option<(String, Rc<Function>)>>,
    /// The types that may have further methods through traits.
    with_traits: FxHashSet<String>,
    /// Structs, and variants as `Event::Put`, without type parameters.
    constructors: FxHashSet<String>,
    constants: FxHashSet<String>,
    /// The constants whose type is in [`COPIED`].
    numbers: FxHashSet<String>,
    /// For each field name, whether all fields of that name are `String`s.
    texts: FxHashMap<String, bool>,
    /// Enums without type parameters, with their variants.
    enums: FxHashMap<String, Vec<String>>,
    /// All functions, including those that mutate arguments, by type and name.
    procedures: FxHashMap<(Option<String>, String), Rc<Procedure>>,
    /// Structs with a derived `Default`.
    by_default: FxHashMap<String, syn::Fields>,
    /// True if the items may redefine `clone` or a similar method. No step is analyzed then.
    is_opaque: bool,
    /// True if the items come from a program, and false for the default value.
    is_read: bool,
}

/// A function that mutates none of its arguments.
#[derive(Debug)]
pub(super) struct Function {
    /// The parameters, beginning with `self` for a method.
    pub parameters: Vec<syn::Pat>,
    /// For each parameter, whether it is a reference.
    pub borrows: Vec<bool>,
    pub body: syn::Expr,
}

/// A function that may mutate its arguments.
#[derive(Debug)]
pub(super) struct Procedure {
    /// The type of its `impl` block.
    pub of: Option<String>,
    /// The parameters, beginning with `self` for a method.
    pub parameters: Vec<syn::Pat>,
    pub body: syn::Block,
}

/// The primitive types that are known to be `Copy`.
pub(super) const COPIED: [&str; 14] =
    ["u8", "u16", "u32", "u64", "u128", "usize", "i8", "i16", "i32", "i64", "i128", "isize", "bool", "char"];
/// The methods that the reader assumes to be the identity, or to build an `Option`.
const TRUSTED: [&str; 4] = ["clone", "to_owned", "then_some", "then"];
/// The traits that define these methods and `*x`.
const TRUSTED_TRAITS: [&str; 4] = ["Clone", "ToOwned", "Deref", "DerefMut"];
/// Traits whose methods take references, so that a type's inherent methods take precedence.
const BY_REF_TRAITS: [&str; 10] =
    ["PartialEq", "Eq", "Hash", "PartialOrd", "Ord", "Debug", "Display", "Default", "From", "Lattice"];
/// Methods of prelude traits that take `self` by value, and so take precedence over an inherent method that takes a reference.
const PRELUDE_METHODS: [&str; 5] = ["into", "try_into", "max", "min", "clamp"];

impl Functions {
    /// Indexes the items of `program`.
    pub fn of(program: &Program) -> Self {
        let mut functions = Self { is_read: true, ..Self::default() };
        for item in suki_ir::check::parsed_items(program) {
            match item {
                Some(file) => file.items.iter().for_each(|item| functions.read(item)),
                None => functions.is_opaque = true,
            }
        }
        functions
    }

    /// Returns whether the items prevent the analysis of any closure.
    pub(super) fn is_opaque(&self) -> bool {
        self.is_opaque
    }

    /// Returns whether a path names a struct or variant of the program, or a variant of `Option`.
    pub(super) fn makes(&self, path: &syn::Path) -> bool {
        let names: Vec<String> = path.segments.iter().map(|segment| segment.ident.to_string()).collect();
        let name = names.join("::");
        self.constructors.contains(&name) || matches!(name.as_str(), "Some" | "None" | "Option::Some" | "Option::None")
    }

    /// Returns whether a path names a constant whose type is in [`COPIED`].
    pub(super) fn is_number(&self, name: &syn::Path) -> bool {
        name.get_ident().is_some_and(|name| self.numbers.contains(&name.to_string()))
    }

    /// Returns whether `name` is a constant of the program.
    pub(super) fn is_constant(&self, name: &str) -> bool {
        self.constants.contains(name)
    }

    /// Returns the function at a path, such as `of` or `Add::key`.
    pub(super) fn at(&self, path: &syn::Path) -> Option<&Rc<Function>> {
        let names: Vec<String> = path.segments.iter().map(|segment| segment.ident.to_string()).collect();
        match names.as_slice() {
            [name] => self.by_path.get(&(None, name.clone())),
            [of, name] => self.by_path.get(&(Some(of.clone()), name.clone())),
            _ => None,
        }
    }

    /// Returns for each parameter of the function at `path` whether it is a reference.
    pub(in crate::analyses::lineage) fn borrows(&self, path: &syn::Path) -> Option<&[bool]> {
        Some(&self.at(path)?.borrows)
    }

    /// Returns whether a function always returns a result that depends only on its arguments.
    pub(super) fn is_total(&self, function: &Function) -> bool {
        self.is_read && super::total::is_total(self, &function.body, 0)
    }

    /// Returns the method called `name`, if it is unambiguous and mutates no argument.
    pub(super) fn method(&self, name: &str) -> Option<&Rc<Function>> {
        let (of, function) = self.methods.get(name)?.as_ref()?;
        (!self.with_traits.contains(of)).then_some(function)
    }

    /// Returns a free function, or a function of the type `of`, even if it mutates its arguments.
    pub(super) fn procedure(&self, of: Option<&str>, name: &str) -> Option<&Rc<Procedure>> {
        let is_clear = of.is_none_or(|of| !self.with_traits.contains(of) && !PRELUDE_METHODS.contains(&name));
        self.procedures.get(&(of.map(str::to_string), name.to_string())).filter(|_| is_clear)
    }

    /// Returns the method called `name`, if exactly one type has it.
    pub(super) fn only_procedure(&self, name: &str) -> Option<&Rc<Procedure>> {
        let mut all = self.procedures.iter().filter(|((of, known), _)| of.is_some() && known == name);
        let ((of, _), _) = all.next().filter(|_| self.methods.contains_key(name))?;
        if all.next().is_some() { None } else { self.procedure(of.as_deref(), name) }
    }

    /// Returns whether some type of the program has a method called `name`.
    pub(super) fn has_method(&self, name: &str) -> bool {
        self.methods.contains_key(name)
    }

    /// Returns whether the items of a program are known.
    pub(super) fn is_read(&self) -> bool {
        self.is_read
    }

    /// Returns whether all fields called `name` are `String`s.
    pub(super) fn is_text(&self, name: &str) -> bool {
        self.texts.get(name).is_some_and(|is_text| *is_text)
    }

    /// Returns the variants of an enum.
    pub(super) fn variants(&self, of: &str) -> Option<&Vec<String>> {
        self.enums.get(of)
    }

    /// Returns whether `name` is a struct of the program.
    pub(super) fn is_struct(&self, name: &str) -> bool {
        self.constructors.contains(name)
    }

    /// Returns the fields of a struct, if it derives `Default`.
    pub(super) fn derives_default(&self, of: &str) -> Option<&syn::Fields> {
        self.by_default.get(of)
    }

    fn read(&mut self, item: &syn::Item) {
        match item {
            syn::Item::Type(_) => {}
            syn::Item::Const(item) => {
                let is_copied = |ty: &syn::Type| matches!(ty, syn::Type::Path(ty) if COPIED.iter().any(|name| ty.path.is_ident(name)));
                self.numbers.extend(is_copied(&item.ty).then(|| item.ident.to_string()));
                self.constants.insert(item.ident.to_string());
            }
            syn::Item::Struct(item) if item.generics.params.is_empty() => {
                self.note_texts(&item.fields);
                self.constructors.insert(item.ident.to_string());
                if derives_default(&item.attrs) {
                    self.by_default.insert(item.ident.to_string(), item.fields.clone());
                }
            }
            syn::Item::Enum(item) if item.generics.params.is_empty() => {
                let name = |variant: &syn::Variant| format!("{}::{}", item.ident, variant.ident);
                self.constructors.extend(item.variants.iter().map(name));
                let variants = item.variants.iter().map(|variant| variant.ident.to_string());
                self.enums.insert(item.ident.to_string(), variants.collect());
                item.variants.iter().for_each(|variant| self.note_texts(&variant.fields));
            }
            // An `extern crate` imports only its own name.
            syn::Item::Struct(_) | syn::Item::Enum(_) | syn::Item::ExternCrate(_) => {}
            syn::Item::Fn(item) => {
                let found = function(&item.sig, &item.block);
                self.add_procedure(None, &item.sig, &item.block);
                self.by_path.extend(found.map(|found| ((None, item.sig.ident.to_string()), found)));
            }
            syn::Item::Impl(block) => self.read_impl(block),
            syn::Item::Use(item) => self.is_opaque |= has_unknown_glob(&item.tree, true),
            syn::Item::Trait(item) => {
                for function in &item.items {
                    let syn::TraitItem::Fn(function) = function else { continue };
                    self.note_method(&function.sig.ident.to_string(), None);
                }
            }
            _ => self.is_opaque = true,
        }
    }

    fn note_texts(&mut self, fields: &syn::Fields) {
        for field in fields {
            let Some(name) = &field.ident else { continue };
            let is_text = matches!(&field.ty, syn::Type::Path(ty) if ty.path.is_ident("String"));
            *self.texts.entry(name.to_string()).or_insert(true) &= is_text;
        }
    }

    fn read_impl(&mut self, block: &syn::ItemImpl) {
        let last = |path: &syn::Path| path.segments.last().map(|segment| segment.ident.to_string());
        let implemented = block.trait_.as_ref().and_then(|(path, _)| last(path));
        self.is_opaque |= implemented.as_ref().is_some_and(|name| TRUSTED_TRAITS.contains(&name.as_str()));
        let of = match &*block.self_ty {
            syn::Type::Path(ty) => last(&ty.path),
            _ => None,
        };
        if let (Some(of), Some(name)) = (&of, &implemented) {
            let is_any = block.generics.type_params().any(|parameter| parameter.ident == of);
            self.is_opaque |= is_any;
            if !BY_REF_TRAITS.contains(&name.as_str()) {
                self.with_traits.insert(of.clone());
            }
        }
        for item in &block.items {
            let syn::ImplItem::Fn(item) = item else { continue };
            let name = item.sig.ident.to_string();
            let is_generic = block.generics.type_params().next().is_some();
            let own = of.as_ref().filter(|_| implemented.is_none() && !is_generic);
            let makes = implemented.as_ref().is_some_and(|name| name == "Default");
            if let Some(of) = of.as_ref().filter(|_| !is_generic && (implemented.is_none() || makes)) {
                self.add_procedure(Some(of), &item.sig, &item.block);
            }
            let found = own.and_then(|of| Some((of, function(&item.sig, &item.block)?)));
            let method = found.as_ref().filter(|_| item.sig.receiver().is_some());
            let method = method.map(|(of, found)| ((*of).clone(), found.clone()));
            self.note_method(&name, method);
            self.by_path.extend(found.map(|(of, found)| ((Some(of.clone()), name), found)));
        }
    }

    fn add_procedure(&mut self, of: Option<&String>, signature: &syn::Signature, body: &syn::Block) {
        if signature.asyncness.is_none() && signature.safety == syn::Safety::Default {
            let (of, name) = (of.cloned(), signature.ident.to_string());
            let procedure = Procedure { of: of.clone(), parameters: parameters(signature), body: body.clone() };
            self.procedures.insert((of, name), Rc::new(procedure));
        }
    }

    fn note_method(&mut self, name: &str, found: Option<(String, Rc<Function>)>) {
        self.is_opaque |= TRUSTED.contains(&name);
        let found = found.filter(|_| !PRELUDE_METHODS.contains(&name) && !self.methods.contains_key(name));
        self.methods.insert(name.to_string(), found);
    }
}

/// Returns whether a `use` has a glob import from outside the standard library, which may import unknown names.
fn has_unknown_glob(tree: &syn::UseTree, is_first: bool) -> bool {
    match tree {
        syn::UseTree::Path(path) => {
            let is_known = is_first && ["std", "core", "alloc"].iter().any(|name| path.ident == name);
            !is_known && has_unknown_glob(&path.tree, false)
        }
        syn::UseTree::Name(_) | syn::UseTree::Rename(_) => false,
        syn::UseTree::Glob(_) => true,
        syn::UseTree::Group(group) => group.items.iter().any(|tree| has_unknown_glob(tree, is_first)),
    }
}

/// Returns the function if it mutates no argument, and is simple enough to inline.
fn function(signature: &syn::Signature, body: &syn::Block) -> Option<Rc<Function>> {
    struct Mutable(bool);
    impl Visit<'_> for Mutable {
        fn visit_receiver(&mut self, receiver: &syn::Receiver) {
            self.0 |= receiver.mutability.is_some();
            self.visit_type(&suki_ir::syntax::receiver_type(receiver));
        }

        fn visit_type_impl_trait(&mut self, _: &syn::TypeImplTrait) {
            self.0 = true;
        }

        fn visit_type_trait_object(&mut self, _: &syn::TypeTraitObject) {
            self.0 = true;
        }

        fn visit_type_reference(&mut self, reference: &syn::TypeReference) {
            // A printed call borrows an argument at most once.
            self.0 |= reference.mutability.is_some() || matches!(*reference.elem, syn::Type::Reference(_));
            syn::visit::visit_type_reference(self, reference);
        }
    }
    // Methods of a type parameter are those of its traits.
    let is_generic = signature.generics.type_params().next().is_some();
    let mut mutable = Mutable(is_generic || signature.asyncness.is_some() || signature.safety != syn::Safety::Default);
    mutable.visit_signature(signature);
    // `Self` would name another type, or none, once the body is inlined.
    let names_self = |path: &syn::Path| path.segments.iter().any(|segment| segment.ident == "Self");
    if mutable.0 || mentions(body, &names_self) {
        return None;
    }
    let borrows = |argument: &syn::FnArg| match argument {
        syn::FnArg::Receiver(receiver) => matches!(receiver.kind, syn::ReceiverKind::Reference(..)),
        syn::FnArg::Typed(typed) => matches!(&*typed.ty, syn::Type::Reference(_)),
    };
    let (parameters, borrows) = (parameters(signature), signature.inputs.iter().map(borrows).collect());
    let body = syn::ExprBlock { attrs: Vec::new(), label: None, block: body.clone() };
    Some(Rc::new(Function { parameters, borrows, body: syn::Expr::Block(body) }))
}

fn parameters(signature: &syn::Signature) -> Vec<syn::Pat> {
    let parameter = |argument: &syn::FnArg| match argument {
        syn::FnArg::Receiver(_) => syn::parse_quote!(self),
        syn::FnArg::Typed(typed) => (*typed.pat).clone(),
    };
    signature.inputs.iter().map(parameter).collect()
}

fn derives_default(attributes: &[syn::Attribute]) -> bool {
    let derives = attributes.iter().filter(|attribute| attribute.path().is_ident("derive"));
    derives.flat_map(|it| suki_ir::syntax::attribute_arguments(&it.meta)).any(|it| it.path().is_ident("Default"))
}

/// Returns whether some path in `body` satisfies the predicate `is`.
fn mentions(body: &syn::Block, is: &dyn Fn(&syn::Path) -> bool) -> bool {
    struct Paths<'a>(&'a dyn Fn(&syn::Path) -> bool, bool);
    impl<'ast> Visit<'ast> for Paths<'_> {
        fn visit_path(&mut self, path: &'ast syn::Path) {
            self.1 |= (self.0)(path);
            syn::visit::visit_path(self, path);
        }
    }
    let mut paths = Paths(is, false);
    paths.visit_block(body);
    paths.1
}
