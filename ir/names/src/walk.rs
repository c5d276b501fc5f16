//! The traversal of syntax trees, with Rust's rules for the extent of each declaration.

use crate::{Code, Event, Kind, Name, Namespace, Role, Scope, is_constant};
use syn::visit::{self, Visit};
use syn::{Expr, GenericArgument, GenericParam, Ident, Item, Pat, Path, PathArguments, Stmt, Type, UseTree};

/// Calls `report` for each finding in `code`, with the scope at that point.
pub fn walk(code: Code<'_>, report: &mut dyn FnMut(Event<'_>, &Scope)) {
    let mut walker = Walker { scope: Scope::default(), report, is_in_macro: false, pattern: None };
    match code {
        Code::Expression(expression) => walker.visit_expr(expression),
        Code::Closure(closure) => walker.visit_expr_closure(closure),
        Code::Type(ty) => walker.visit_type(ty),
        Code::Item(item) => walker.visit_item(item),
        Code::File(file) => {
            file.items.iter().for_each(|item| walker.declare_item(item));
            walker.visit_file(file);
        }
        Code::Function(function) => walker.visit_item_fn(function),
        Code::Tokens(tokens) => walker.unknown_tokens(tokens.clone(), false),
    }
}

/// The context of the pattern that is being visited.
#[derive(Clone, Copy)]
struct Pattern {
    kind: Kind,
    is_refutable: bool,
}

pub(crate) struct Walker<'a> {
    scope: Scope,
    report: &'a mut dyn FnMut(Event<'_>, &Scope),
    pub(crate) is_in_macro: bool,
    pattern: Option<Pattern>,
}

impl Walker<'_> {
    pub(crate) fn event(&mut self, event: Event<'_>) {
        (self.report)(event, &self.scope);
    }

    pub(crate) fn name(&mut self, ident: &Ident, namespace: Namespace, role: Role<'_>) {
        let binding = self.scope.get(&ident.to_string(), namespace);
        self.event(Event::Name(Name { ident, namespace, role, binding, is_in_macro: self.is_in_macro }));
    }

    /// Calls `visit`, and then ends the scope of what it has declared.
    pub(crate) fn scoped(&mut self, visit: impl FnOnce(&mut Self)) {
        let outer = (self.scope.depth(), self.scope.block_with_items, self.pattern.take());
        visit(self);
        self.scope.truncate(outer.0);
        (self.scope.block_with_items, self.pattern) = (outer.1, outer.2);
    }

    /// Visits a pattern, and declares its variables in the current scope.
    pub(crate) fn bind(&mut self, pattern: &Pat, kind: Kind, is_refutable: bool) {
        let outer = self.pattern.replace(Pattern { kind, is_refutable });
        self.visit_pat(pattern);
        self.pattern = outer;
    }

    fn variable(&mut self, ident: &Ident, role: Role<'_>) {
        let kind = self.pattern.map_or(Kind::Variable, |pattern| pattern.kind);
        self.scope.declare(&ident.to_string(), Namespace::Value, kind);
        self.name(ident, Namespace::Value, role);
    }

    /// Visits a path. `namespace` and `role` apply if it is a single name.
    fn path(&mut self, qself: Option<&syn::QSelf>, path: &Path, namespace: Namespace, role: Role<'_>) {
        qself.into_iter().for_each(|qself| self.visit_type(&qself.ty));
        let mut names = path.segments.iter().map(|segment| &segment.ident);
        match (names.next(), names.next()) {
            (Some(first), _) if path.leading_colon.is_some() => self.event(Event::Member(first)),
            (Some(first), _) if qself.is_some() => self.name(first, Namespace::Type, Role::Trait),
            (Some(first), Some(next)) => {
                self.name(first, Namespace::Type, Role::Prefix { next, is_pattern: matches!(role, Role::Pattern) });
            }
            (Some(first), None) => self.name(first, namespace, role),
            (None, _) => {}
        }
        path.segments.iter().for_each(|segment| self.generic_arguments(&segment.ident, &segment.arguments));
    }

    fn generic_arguments(&mut self, of: &Ident, arguments: &PathArguments) {
        match arguments {
            PathArguments::AngleBracketed(list) => list.args.iter().for_each(|it| self.generic_argument(of, it)),
            other => self.visit_path_arguments(other),
        }
    }

    fn generic_argument(&mut self, of: &Ident, argument: &GenericArgument) {
        if let GenericArgument::Type(Type::Path(syn::TypePath { qself: None, path, .. })) = argument
            && let Some(ident) = path.get_ident()
        {
            let declared = |namespace| self.scope.get(&ident.to_string(), namespace);
            let is_value = declared(Namespace::Type).is_none()
                && matches!(declared(Namespace::Value), Some(Kind::Generic | Kind::Item));
            self.name(ident, if is_value { Namespace::Value } else { Namespace::Type }, Role::GenericArgument(of));
        } else {
            self.scoped(|walker| walker.visit_generic_argument(argument));
        }
    }

    /// Visits an expression that has `role` if it is a single name.
    fn expression(&mut self, expression: &Expr, role: Role<'_>) {
        match single_name(expression) {
            Some(ident) => self.name(ident, Namespace::Value, role),
            None => self.visit_expr(expression),
        }
    }

    fn argument(&mut self, argument: &Expr) {
        self.event(Event::Argument(argument));
        self.visit_expr(argument);
    }

    /// Declares the names of an item, which are visible in its whole block.
    fn declare_item(&mut self, item: &Item) {
        if let Item::Use(import) = item {
            self.declare_imports(&import.tree, None);
        } else if let Some((ident, namespaces)) = declared(item) {
            namespaces.iter().for_each(|namespace| self.scope.declare(&ident.to_string(), *namespace, Kind::Item));
        }
    }

    fn declare_imports(&mut self, tree: &UseTree, parent: Option<&Ident>) {
        let ident = match tree {
            UseTree::Path(path) => return self.declare_imports(&path.tree, Some(&path.ident)),
            UseTree::Group(group) => return group.items.iter().for_each(|tree| self.declare_imports(tree, parent)),
            UseTree::Glob(_) => return,
            UseTree::Name(name) => parent.filter(|_| name.ident == "self").unwrap_or(&name.ident),
            UseTree::Rename(name) => &name.rename,
        };
        BOTH.iter().for_each(|namespace| self.scope.declare(&ident.to_string(), *namespace, Kind::Item));
    }

    fn import(&mut self, tree: &UseTree, is_root: bool) {
        match tree {
            UseTree::Path(path) => {
                if is_root {
                    self.name(&path.ident, Namespace::Type, Role::Import);
                }
                self.import(&path.tree, false);
            }
            UseTree::Group(group) => group.items.iter().for_each(|tree| self.import(tree, is_root)),
            UseTree::Glob(_) => self.event(Event::Glob),
            UseTree::Name(name) if name.ident == "self" => {}
            UseTree::Name(name) => self.name(&name.ident, Namespace::Type, Role::ImportDeclaration),
            UseTree::Rename(name) => {
                if is_root {
                    self.name(&name.ident, Namespace::Type, Role::Import);
                }
                self.name(&name.rename, Namespace::Type, Role::Declaration);
            }
        }
    }
}

const BOTH: &[Namespace] = &[Namespace::Type, Namespace::Value];

/// Returns the name of an item and its namespaces.
fn declared(item: &Item) -> Option<(&Ident, &'static [Namespace])> {
    let (ty, value) = BOTH.split_at(1);
    Some(match item {
        Item::Const(item) => (&item.ident, value),
        Item::Static(item) => (&item.ident, value),
        Item::Fn(item) => (&item.sig.ident, value),
        Item::Struct(item) => (&item.ident, if matches!(item.fields, syn::Fields::Named(_)) { ty } else { BOTH }),
        Item::Enum(item) => (&item.ident, ty),
        Item::Union(item) => (&item.ident, ty),
        Item::Type(item) => (&item.ident, ty),
        Item::Trait(item) => (&item.ident, ty),
        Item::Mod(item) => (&item.ident, ty),
        _ => return None,
    })
}

fn single_name(expression: &Expr) -> Option<&Ident> {
    match expression {
        Expr::Path(syn::ExprPath { qself: None, path, .. }) => path.get_ident(),
        _ => None,
    }
}

/// Returns `x` for the statements `let x = x;` and `let x = x.clone();`.
fn copied(local: &syn::Local) -> Option<&Ident> {
    let Pat::Ident(syn::PatIdent { ident, mutability: None, .. }) = &local.pat else { return None };
    let original = match &*local.init.as_ref()?.expr {
        Expr::MethodCall(call) if call.method == "clone" => &call.receiver,
        other => other,
    };
    single_name(original).filter(|original| *original == ident)
}

impl Visit<'_> for Walker<'_> {
    fn visit_block(&mut self, block: &syn::Block) {
        self.scoped(|walker| {
            for statement in &block.stmts {
                if let Stmt::Item(item) = statement {
                    walker.scope.block_with_items = Some(block.brace_token.span.open());
                    walker.declare_item(item);
                }
            }
            visit::visit_block(walker, block);
        });
    }

    fn visit_local(&mut self, local: &syn::Local) {
        let otherwise = local.init.as_ref().and_then(|init| init.diverge.as_ref());
        local.init.iter().for_each(|init| self.expression(&init.expr, Role::Initializer));
        otherwise.iter().for_each(|(_, block)| self.visit_expr(block));
        let original = copied(local).and_then(|name| self.scope.get(&name.to_string(), Namespace::Value));
        let kind = original.filter(|kind| *kind == Kind::Parameter).unwrap_or(Kind::Variable);
        self.bind(&local.pat, kind, otherwise.is_some());
    }

    fn visit_expr_closure(&mut self, closure: &syn::ExprClosure) {
        self.scoped(|walker| {
            closure.inputs.iter().for_each(|input| walker.bind(input, Kind::Variable, false));
            walker.visit_return_type(&closure.output);
            walker.visit_expr(&closure.body);
        });
    }

    fn visit_expr_let(&mut self, condition: &syn::ExprLet) {
        self.visit_expr(&condition.expr);
        self.bind(&condition.pat, Kind::Variable, true);
    }

    fn visit_expr_if(&mut self, branch: &syn::ExprIf) {
        self.scoped(|walker| {
            walker.visit_expr(&branch.cond);
            walker.visit_block(&branch.then_branch);
        });
        branch.else_branch.iter().for_each(|(_, otherwise)| self.visit_expr(otherwise));
    }

    fn visit_expr_while(&mut self, repeated: &syn::ExprWhile) {
        self.scoped(|walker| visit::visit_expr_while(walker, repeated));
    }

    fn visit_expr_for_loop(&mut self, repeated: &syn::ExprForLoop) {
        self.visit_expr(&repeated.expr);
        self.scoped(|walker| {
            walker.bind(&repeated.pat, Kind::Variable, false);
            walker.visit_block(&repeated.body);
        });
    }

    fn visit_arm(&mut self, arm: &syn::Arm) {
        self.scoped(|walker| {
            if let syn::Pat::Guard(guarded) = &arm.pat {
                walker.bind(&guarded.pat, Kind::Variable, true);
                walker.visit_expr(&guarded.guard);
            } else {
                walker.bind(&arm.pat, Kind::Variable, true);
            }
            walker.visit_expr(&arm.body);
        });
    }

    fn visit_expr_call(&mut self, call: &syn::ExprCall) {
        self.visit_expr(&call.func);
        call.args.iter().for_each(|argument| self.argument(argument));
    }

    fn visit_expr_method_call(&mut self, call: &syn::ExprMethodCall) {
        self.visit_expr(&call.receiver);
        self.event(Event::Member(&call.method));
        call.turbofish.iter().flat_map(|list| &list.args).for_each(|it| self.generic_argument(&call.method, it));
        call.args.iter().for_each(|argument| self.argument(argument));
    }

    fn visit_expr_path(&mut self, path: &syn::ExprPath) {
        let role = if self.pattern.is_some() { Role::Pattern } else { Role::Expression };
        self.path(path.qself.as_ref(), &path.path, Namespace::Value, role);
    }

    fn visit_expr_struct(&mut self, literal: &syn::ExprStruct) {
        self.path(literal.qself.as_ref(), &literal.path, Namespace::Type, Role::Type);
        for field in &literal.fields {
            self.expression(&field.expr, if field.colon_token.is_some() { Role::Expression } else { Role::Shorthand });
        }
        literal.rest.iter().for_each(|rest| self.visit_expr(rest));
    }

    fn visit_pat_ident(&mut self, pattern: &syn::PatIdent) {
        let is_plain = pattern.by_ref.is_none() && pattern.mutability.is_none() && pattern.subpat.is_none();
        // A constant cannot be an irrefutable pattern, but a unit struct can.
        let is_item = pattern.ident.to_string().starts_with(char::is_uppercase)
            && (self.pattern.is_some_and(|pattern| pattern.is_refutable) || !is_constant(&pattern.ident));
        if is_plain && is_item {
            return self.name(&pattern.ident, Namespace::Value, Role::Pattern);
        }
        pattern.subpat.iter().for_each(|(_, inner)| self.visit_pat(inner));
        self.variable(&pattern.ident, Role::Declaration);
    }

    fn visit_pat_tuple_struct(&mut self, pattern: &syn::PatTupleStruct) {
        self.path(pattern.qself.as_ref(), &pattern.path, Namespace::Value, Role::Type);
        pattern.elems.iter().for_each(|inner| self.visit_pat(inner));
    }

    fn visit_pat_struct(&mut self, pattern: &syn::PatStruct) {
        self.path(pattern.qself.as_ref(), &pattern.path, Namespace::Type, Role::Type);
        for field in &pattern.fields {
            match &*field.pat {
                Pat::Ident(name) if field.colon_token.is_none() => {
                    let modifier = name.by_ref.map(|word| word.span).or(name.mutability.map(|word| word.span));
                    self.variable(&name.ident, Role::FieldDeclaration(modifier.unwrap_or(name.ident.span())));
                }
                inner => self.visit_pat(inner),
            }
        }
    }

    fn visit_type(&mut self, ty: &Type) {
        // The length of an array is an expression, even in the annotation of a pattern.
        self.scoped(|walker| visit::visit_type(walker, ty));
    }

    fn visit_type_path(&mut self, path: &syn::TypePath) {
        self.path(path.qself.as_ref(), &path.path, Namespace::Type, Role::Type);
    }

    /// Visits the paths that have no method of their own, which are those of traits.
    fn visit_path(&mut self, path: &Path) {
        self.path(None, path, Namespace::Type, Role::Trait);
    }

    fn visit_item(&mut self, item: &Item) {
        if let Some((ident, namespaces)) = declared(item) {
            self.name(ident, namespaces[0], Role::Declaration);
        }
        self.scoped(|walker| visit::visit_item(walker, item));
    }

    fn visit_impl_item(&mut self, item: &syn::ImplItem) {
        self.scoped(|walker| visit::visit_impl_item(walker, item));
    }

    fn visit_trait_item(&mut self, item: &syn::TraitItem) {
        self.scoped(|walker| visit::visit_trait_item(walker, item));
    }

    fn visit_item_use(&mut self, import: &syn::ItemUse) {
        self.import(&import.tree, import.leading_colon.is_none());
    }

    fn visit_generics(&mut self, generics: &syn::Generics) {
        for parameter in &generics.params {
            let (ident, namespace) = match parameter {
                GenericParam::Type(parameter) => (&parameter.ident, Namespace::Type),
                GenericParam::Const(parameter) => (&parameter.ident, Namespace::Value),
                GenericParam::Lifetime(_) => continue,
            };
            self.scope.declare(&ident.to_string(), namespace, Kind::Generic);
            self.name(ident, namespace, Role::Declaration);
        }
        visit::visit_generics(self, generics);
    }

    fn visit_fn_arg(&mut self, parameter: &syn::FnArg) {
        match parameter {
            syn::FnArg::Receiver(receiver) => {
                self.scope.declare("self", Namespace::Value, Kind::Parameter);
                if let syn::ReceiverKind::Typed(_, ty) = &receiver.kind {
                    self.visit_type(ty);
                }
            }
            syn::FnArg::Typed(typed) => {
                self.visit_type(&typed.ty);
                self.bind(&typed.pat, Kind::Parameter, false);
            }
        }
    }

    /// Visits the value in `#[default(..)]`, and the messages of the derives for `Error` and `Display`.
    fn visit_attribute(&mut self, attribute: &syn::Attribute) {
        if attribute.path().is_ident("default")
            && let Ok(value) = attribute.parse_args()
        {
            self.visit_expr(&value);
        } else if let syn::Meta::List(list) = &attribute.meta
            && ["error", "display"].iter().any(|name| list.path.is_ident(name))
        {
            self.message(&list.tokens);
        }
    }

    fn visit_visibility(&mut self, _: &syn::Visibility) {}

    fn visit_macro(&mut self, call: &syn::Macro) {
        let outer = std::mem::replace(&mut self.is_in_macro, true);
        self.scoped(|walker| walker.macro_call(call));
        self.is_in_macro = outer;
    }
}
