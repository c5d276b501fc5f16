//! Names that a function or block declares for itself: type parameters, imports, constants and functions.

use super::{Lowering, name};
use crate::items::is_listed;
use crate::names::Resolved;
use crate::syntax::{Expr, Path, Pattern, Statement};
use crate::types::Type;
use crate::unknown;

/// The bounds that a type parameter may have. Under these, generic code means what it would mean for the actual type.
const BOUNDS: &str = "Clone Copy Debug Default Display Eq Fn FnMut FnOnce Hash Ord PartialEq PartialOrd Send Sync";

#[derive(Default)]
pub(super) struct Locals {
    /// The type parameters, each with the type that it is lowered to.
    pub parameters: Vec<(String, Type)>,
    /// The names of the items in scope, each with the path that it stands for.
    pub items: Vec<(String, Path)>,
    /// All variables so far. Namespaces are not modeled, so no item may have the name of one.
    variables: Vec<String>,
}

impl Lowering<'_> {
    /// Lowers the type parameters of `generics` to `ty` from now on.
    pub(crate) fn declare_parameters(&self, generics: &syn::Generics, ty: &Type) {
        self.locals.borrow_mut().parameters.extend(generics.type_params().map(|it| (name(&it.ident), ty.clone())));
    }

    /// Returns whether `generics` has no const parameter, and only listed bounds.
    pub(super) fn is_parametric(&self, generics: &syn::Generics) -> bool {
        let is_listed = |bound: &syn::TypeParamBound| match bound {
            syn::TypeParamBound::Trait(bound) => matches!(self.items.names.resolve(&self.path(&None, &bound.path)),
                Resolved::Std(known) if known.rsplit("::").next().is_some_and(|last| is_listed(BOUNDS, last))),
            other => matches!(other, syn::TypeParamBound::Lifetime(_)),
        };
        let mut predicates = generics.where_clause.iter().flat_map(|clause| &clause.predicates);
        generics.const_params().next().is_none()
            && generics.type_params().all(|it| it.attrs.is_empty() && it.bounds.iter().all(is_listed))
            && predicates.all(|it| matches!(it, syn::WherePredicate::Type(it) if it.bounds.iter().all(is_listed)))
    }

    /// Refuses an item of a block unless it `is_supported`.
    fn require(&self, is_supported: bool) {
        if !is_supported {
            self.refuse(unknown::SYNTAX.at("an item inside a block"));
        }
    }

    /// Brings the items of a block into scope. Returns a `let` for each constant and function, which may only use earlier ones.
    pub(super) fn local_items(&self, block: &[syn::Stmt]) -> Vec<Statement> {
        let mut defined = Vec::new();
        for statement in block {
            match statement {
                syn::Stmt::Item(syn::Item::Use(item)) if item.leading_colon.is_none() => {
                    self.plain(&item.attrs);
                    self.import(&item.tree, &[]);
                }
                syn::Stmt::Item(item @ syn::Item::Const(it)) => defined.push((self.named(&it.attrs, &it.ident), item)),
                syn::Stmt::Item(item @ syn::Item::Fn(it)) => defined.push((self.named(&it.attrs, &it.sig.ident), item)),
                syn::Stmt::Item(syn::Item::Type(alias)) => {
                    self.require(false);
                    let path = vec![self.ty(&alias.ty).to_string()];
                    self.locals.borrow_mut().items.push((name(&alias.ident), path));
                }
                other => self.require(!matches!(other, syn::Stmt::Item(_))),
            }
        }
        let define = |(at, (name, item)): (usize, &(String, &syn::Item))| {
            let (pattern, value) = self.definition(name.clone(), item)?;
            let is_later = |expr: &Expr| matches!(expr, Expr::Path(path) if defined[at..].iter().any(|(name, _)| *name == path[0]));
            self.require(!value.contains(&is_later));
            Some(Statement::Let { pattern, value: Some(value), otherwise: None })
        };
        defined.iter().enumerate().filter_map(define).collect()
    }

    /// Declares a constant or a function, and returns its name.
    fn named(&self, attributes: &[syn::Attribute], ident: &syn::Ident) -> String {
        self.plain(attributes);
        self.declare(vec![name(ident)]);
        name(ident)
    }

    fn definition(&self, name: String, item: &syn::Item) -> Option<(Pattern, Expr)> {
        let name = Pattern::Name { name, is_mutable: false, by_reference: false, inner: None };
        match item {
            syn::Item::Const(item) => {
                let ty = self.ty(&item.ty);
                self.require(ty.is_scalar() || *ty.peeled() == Type::Text);
                Some((Pattern::Typed(Box::new(name), ty), self.expr(&item.expr)))
            }
            syn::Item::Fn(item) => {
                self.require(item.sig.generics.params.is_empty());
                let function = self.nested(|| self.function(&syn::Generics::default(), &item.sig, &item.block));
                Some((name, function.map_or_else(|construct| self.opaque(construct), |it| Expr::Closure(it.into()))))
            }
            _ => None,
        }
    }

    /// Imports variants of the program's enums, or named items of the standard library.
    fn import(&self, tree: &syn::UseTree, before: &[String]) {
        let within = |last: String| [before, &[last]].concat();
        match (tree, self.items.names.resolve(before)) {
            (syn::UseTree::Path(path), _) => self.import(&path.tree, &within(name(&path.ident))),
            (syn::UseTree::Group(group), _) => group.items.iter().for_each(|tree| self.import(tree, before)),
            (syn::UseTree::Name(last), Resolved::Own(_) | Resolved::Std(_)) if last.ident != "self" => {
                self.declare(within(name(&last.ident)))
            }
            (syn::UseTree::Glob(_), Resolved::Own(of)) if self.items.data.contains_key(&of) => {
                let variants = self.items.variants(&of).into_iter().filter_map(|variant| variant.split_once("::"));
                variants.for_each(|(_, variant)| self.declare(within(variant.into())))
            }
            _ => self.require(false),
        }
    }

    /// Declares the last name of `path`. It is refused if it has another meaning which might remain visible.
    fn declare(&self, path: Path) {
        let (names, mut locals) = (&self.items.names, self.locals.borrow_mut());
        let local = path.last().cloned().unwrap_or_default();
        let is_same = path.len() > 1 && names.resolve(&path) == names.resolve(std::slice::from_ref(&local));
        // A tuple variant hides both types and values.
        let hides_all = path.len() > 1
            && self
                .items
                .constructor(&path.join("::"))
                .is_some_and(|(_, fields)| fields.iter().any(|(name, _)| name == "0"));
        let is_global = names.is_declared(&local) || is_listed("Err None Ok Some", &local);
        let is_local = locals.variables.contains(&local)
            || locals.parameters.iter().any(|(name, _)| *name == local)
            || locals.items.iter().any(|(name, other)| *name == local || *name == path[0] || other[0] == local);
        self.require(!is_local && (!is_global || is_same || hides_all));
        locals.items.push((local, path));
    }

    /// Returns the variant that a name in a pattern refers to, or `None` if no local item has that name.
    pub(super) fn local_pattern(&self, name: String) -> Option<Pattern> {
        let mut locals = self.locals.borrow_mut();
        let Some((_, path)) = locals.items.iter().find(|(local, _)| *local == name) else {
            locals.variables.push(name);
            return None;
        };
        let is_unit = self.items.unit_variants.contains(&path.join("::"));
        self.require(is_unit);
        is_unit.then(|| Pattern::Fields(Some(path.clone()), Vec::new()))
    }
}
