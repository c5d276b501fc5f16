//! The Rust type of every element and of every state.

use crate::program_items::Declared;
use crate::stored_names::stored;
use quote::ToTokens;
use std::collections::{BTreeMap, BTreeSet};
pub(crate) use suki_ir::syntax::type_arguments as arguments;
use suki_ir::{Op, OperatorId, Program, Ty};
use syn::visit::Visit;
use syn::visit_mut::VisitMut;

/// The types of elements and states of a program, from [`Types::inferred`] or from the output of a
/// [`TypeProbe`](crate::TypeProbe).
#[derive(Clone, Debug)]
pub struct Types {
    elements: BTreeMap<OperatorId, syn::Type>,
    states: BTreeMap<OperatorId, syn::Type>,
    copies: BTreeSet<String>,
}

impl Types {
    /// The types, if the checks of `suki-ir` know all of them; else rustc is needed, see
    /// [`TypeProbe`](crate::TypeProbe).
    pub fn inferred(program: &Program) -> Option<Self> {
        if program.operators.iter().any(|operator| matches!(operator.op, Op::Scan { .. } | Op::Fold { .. })) {
            return None;
        }
        let declared = Declared::of(program);
        let streams = suki_ir::infer(program).0;
        let mut types = Self::empty(program);
        for (id, stream) in program.operator_ids().zip(&streams) {
            types.set_element(id, declared.qualified(nameable(&declared, &stream.element)?));
        }
        Some(types.with_static_references(program))
    }

    /// Gives `'static` to all references that cannot borrow from the value of a `cross_singleton`. Nothing else lends to a stream.
    pub(crate) fn with_static_references(mut self, program: &Program) -> Self {
        let (readers, mut borrowing) = (program.consumers(), BTreeSet::new());
        let mut open =
            Vec::from_iter(program.operator_ids().filter(|id| program.operator(*id).op == Op::CrossSingleton));
        while let Some(id) = open.pop() {
            if self.elements.get(&id).is_some_and(borrows) && borrowing.insert(id) {
                open.extend(&readers[id.index()]);
            }
        }
        for (_, ty) in self.elements.iter_mut().chain(&mut self.states).filter(|(id, _)| !borrowing.contains(*id)) {
            Lifetimes("'static").visit_type_mut(ty);
        }
        self
    }

    /// Compares the types of an operator with those of an operator of another program, and returns the first pair that differs.
    ///
    /// Both must be [`inferred`](Self::inferred), or both probed: the probe prints paths.
    pub fn difference(&self, id: OperatorId, other: &Types, other_id: OperatorId) -> Option<[String; 2]> {
        let pairs = [(&self.elements, &other.elements), (&self.states, &other.states)].into_iter();
        let mut pairs = pairs.filter_map(|(own, others)| Some([own.get(&id)?, others.get(&other_id)?]));
        let pair = pairs.find(|[own, other]| own != other)?;
        Some(pair.map(|ty| suki_ir::text::tokens(stored(ty))))
    }

    /// Returns whether the element or state type of an operator contains a type whose path ends with `name`.
    pub fn mentions(&self, id: OperatorId, name: &str) -> bool {
        let types = self.elements.get(&id).into_iter().chain(self.states.get(&id));
        let is_between = |letter: char| !letter.is_alphanumeric() && letter != '_';
        types.map(|ty| suki_ir::text::tokens(stored(ty))).any(|ty| ty.split(is_between).any(|word| word == name))
    }

    /// As much as a program says of the types in it, for its manifest: the rest only its own crate knows.
    pub(crate) fn said(program: &Program) -> Self {
        let (mut types, streams) = (Self::empty(program), suki_ir::infer(program).0);
        for (id, stream) in program.operator_ids().zip(&streams) {
            let read = syn::parse_str(&stream.element.to_string()).unwrap_or_else(|_| syn::parse_quote!(_));
            let is_pair = matches!(&read, syn::Type::Tuple(tuple) if tuple.elems.len() == 2);
            let is_sent = matches!(program.operator(id).op, Op::Output { .. });
            types.set_element(id, if is_sent && !is_pair { syn::parse_quote!((_, _)) } else { read });
        }
        types
    }

    pub(crate) fn empty(program: &Program) -> Self {
        Self { elements: BTreeMap::new(), states: BTreeMap::new(), copies: Declared::of(program).copies }
    }

    pub(crate) fn set_element(&mut self, id: OperatorId, ty: syn::Type) {
        self.elements.insert(id, ty);
    }

    /// Returns these types, extended so that the first operator of each pair has the element type of the second.
    pub(crate) fn with_copies(&self, pairs: impl Iterator<Item = (OperatorId, OperatorId)>) -> Self {
        let mut types = self.clone();
        types.elements.extend(pairs.filter_map(|(id, origin)| Some((id, self.elements.get(&origin)?.clone()))));
        types
    }

    pub(crate) fn set_state(&mut self, id: OperatorId, ty: syn::Type) {
        self.states.insert(id, ty);
    }

    pub(crate) fn is_complete(&self, program: &Program) -> bool {
        let stateful = |op: &Op| matches!(op, Op::Scan { .. } | Op::Fold { .. });
        program.operator_ids().all(|id| {
            let state = !stateful(&program.operator(id).op) || self.states.contains_key(&id);
            state && self.elements.contains_key(&id)
        })
    }

    /// The element type of the operator's result; `(K, V)` for keyed streams.
    pub(crate) fn element(&self, id: OperatorId) -> &syn::Type {
        &self.elements[&id]
    }

    /// The state of a scan or a fold.
    pub(crate) fn state(&self, id: OperatorId) -> &syn::Type {
        &self.states[&id]
    }

    /// Whether the type is `Copy`.
    pub(crate) fn is_copy(&self, ty: &syn::Type) -> bool {
        match ty {
            syn::Type::Tuple(tuple) => tuple.elems.iter().all(|item| self.is_copy(item)),
            syn::Type::Reference(reference) => reference.mutability.is_none(),
            syn::Type::Array(array) => self.is_copy(&array.elem),
            syn::Type::Path(path) => {
                let Some(last) = path.path.segments.last() else { return false };
                let has_copy_arguments = arguments(last).all(|item| self.is_copy(item));
                match (last.ident.to_string().as_str(), own_name(&path.path)) {
                    ("MemberId" | "ClientId", None) => true,
                    (name, Some(_)) if self.copies.contains(name) => has_copy_arguments,
                    ("Option" | "Reverse", _) => has_copy_arguments && !last.arguments.is_empty(),
                    (name, own) => own.is_none() && SCALARS.contains(&name),
                }
            }
            _ => false,
        }
    }
}

/// Returns the name of a type that the program defines or imports.
pub(crate) fn own_name(path: &syn::Path) -> Option<String> {
    match Vec::from_iter(&path.segments)[..] {
        [krate, name] if krate.ident == "messages" => Some(name.ident.to_string()),
        _ => None,
    }
}

/// Types without parts.
pub(crate) const SCALARS: &[&str] = &[
    "bool", "char", "u8", "u16", "u32", "u64", "u128", "usize", "i8", "i16", "i32", "i64", "i128", "isize", "f32",
    "f64",
];

/// The components of a tuple type; none when it is no tuple of `n`.
pub(crate) fn components(ty: &syn::Type, n: usize) -> Option<Vec<syn::Type>> {
    match ty {
        syn::Type::Tuple(tuple) if tuple.elems.len() == n => Some(tuple.elems.iter().cloned().collect()),
        _ => None,
    }
}

/// Both components of a pair.
///
/// # Panics
/// The type is no pair; in checked programs it always is.
pub(crate) fn pair(ty: &syn::Type) -> (syn::Type, syn::Type) {
    let mut items = components(ty, 2).unwrap_or_else(|| panic!("not a pair: {}", ty.to_token_stream())).into_iter();
    (items.next().expect("two"), items.next().expect("two"))
}

pub(crate) fn is_unit(ty: &syn::Type) -> bool {
    matches!(ty, syn::Type::Tuple(tuple) if tuple.elems.is_empty())
}

/// Returns whether the type has references that are not `'static`.
pub(crate) fn borrows(ty: &syn::Type) -> bool {
    struct Search(bool);
    impl Visit<'_> for Search {
        fn visit_type_reference(&mut self, reference: &syn::TypeReference) {
            self.0 |= reference.lifetime.is_none();
        }
    }
    let mut search = Search(false);
    search.visit_type(ty);
    search.0
}

/// Gives a lifetime to each reference that has none.
struct Lifetimes(&'static str);

impl VisitMut for Lifetimes {
    fn visit_type_reference_mut(&mut self, reference: &mut syn::TypeReference) {
        reference.lifetime.get_or_insert_with(|| syn::Lifetime::new(self.0, proc_macro2::Span::call_site()));
        syn::visit_mut::visit_type_reference_mut(self, reference);
    }
}

/// Returns the type with `'a` on every reference that is not `'static`.
pub(crate) fn with_lifetime(ty: &syn::Type) -> syn::Type {
    let mut ty = ty.clone();
    Lifetimes("'a").visit_type_mut(&mut ty);
    ty
}

/// The Rust type, if all of its parts are known and can be named in the generated crates.
fn nameable(declared: &Declared, ty: &Ty) -> Option<syn::Type> {
    fn is_nameable(declared: &Declared, ty: &Ty) -> bool {
        match ty {
            Ty::Unknown | Ty::Array(_, None) => false,
            // This is an alias, such as `fmt::Result`, whose path inference has dropped.
            Ty::Path(name, items) if name == "Result" && items.len() < 2 => false,
            Ty::Tuple(items) => items.iter().all(|item| is_nameable(declared, item)),
            Ty::Path(name, items) => {
                (SCALARS.contains(&name.as_str()) || declared.names.contains(name))
                    && items.iter().all(|item| is_nameable(declared, item))
            }
            Ty::Array(item, Some(_)) => is_nameable(declared, item),
            Ty::Ref(inner) => is_nameable(declared, inner),
        }
    }
    is_nameable(declared, ty).then(|| syn::parse_str(&ty.to_string()).ok()).flatten()
}
