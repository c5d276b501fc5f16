//! Lowering from `syn` trees to the core language.
//!
//! Every accepted node is destructured without `..`, so that no field is overlooked and a new field in `syn` fails to compile. A
//! field that the core does not represent, such as an attribute, is *refused*: the lowering continues with an approximation, but
//! [`Lowered::exact`] then fails for the whole closure or function.

mod expression;
mod local;
mod macros;
mod pattern;

use crate::items::{Items, is_listed};
use crate::limits::{DEPTH_MAX, VALUE_MAX};
use crate::names::Resolved;
use crate::syntax::{Expr, Function, Path, Pattern, Statement};
use crate::types::{Container, Type};
use crate::unknown::{self, Unknown};
use std::cell::{Cell, OnceCell, RefCell};
use syn::ext::IdentExt;
use unicode_normalization::UnicodeNormalization;

/// Attributes that change neither which code is compiled nor what it computes. Encodings are checked separately.
const HARMLESS: &str = "allow cold default deny deprecated derive doc expect forbid inline must_use non_exhaustive repr \
    rustfmt serde track_caller transparent warn was";

/// A closure or function in the core language.
pub(crate) struct Lowered(Function, Option<Unknown>);

impl Lowered {
    /// Returns the function if it means exactly what its source does, and otherwise the first construct that was refused.
    pub fn exact(self) -> Result<Function, Unknown> {
        self.1.map_or(Ok(self.0), Err)
    }

    /// Returns the function, in which refused constructs are omitted or opaque.
    pub fn approximate(self) -> Function {
        self.0
    }
}

/// Returns an identifier as rustc compares it.
pub(crate) fn name(ident: &syn::Ident) -> String {
    normalized(ident.unraw().to_string())
}

/// Returns whether every identifier in `tokens` has its usual spelling, so that names may be compared and replaced as text.
///
/// rustc takes `r#id` for `id`, and equates the Unicode forms of one letter.
pub fn has_plain_names(tokens: proc_macro2::TokenStream) -> bool {
    let mut is_plain = true;
    macros::each_token(tokens, &mut |token| {
        if let proc_macro2::TokenTree::Ident(ident) = token {
            // A keyword has only the raw spelling.
            is_plain &= ident == name(&ident)
                || (name(&ident).is_ascii() && syn::parse_str::<syn::Ident>(&name(&ident)).is_err());
        }
    });
    is_plain
}

fn normalized(name: String) -> String {
    if name.is_ascii() { name } else { name.nfc().collect() }
}

pub(crate) fn is_harmless(attribute: &syn::Attribute) -> bool {
    attribute.path().segments.first().is_some_and(|first| is_listed(HARMLESS, &name(&first.ident)))
}

pub(crate) fn member(member: &syn::Member) -> String {
    normalized(suki_ir::syntax::plain_member_name(member))
}

/// The context in which one closure, function or type is lowered.
pub(crate) struct Lowering<'a> {
    items: &'a Items,
    /// The type that `Self` names.
    this: Option<String>,
    depth: Cell<u32>,
    /// Expansions of type aliases so far, which could otherwise double at each level.
    expansions: Cell<usize>,
    locals: RefCell<local::Locals>,
    /// The first construct that the core does not represent.
    refusal: OnceCell<Unknown>,
}

impl<'a> Lowering<'a> {
    pub fn new(items: &'a Items, this: Option<String>) -> Self {
        let (depth, expansions, locals, refusal) = Default::default();
        Self { items, this, depth, expansions, locals, refusal }
    }

    /// Lowers the closure of an operator. Its attributes are hints, which the parser has checked.
    pub fn of_closure(self, closure: &syn::ExprClosure) -> Lowered {
        Lowered(self.closure(closure), self.refusal.into_inner())
    }

    /// Lowers a function. `outer` are the generics of its `impl`.
    pub(crate) fn of_function(self, outer: &syn::Generics, signature: &syn::Signature, body: &syn::Block) -> Lowered {
        Lowered(self.function(outer, signature, body), self.refusal.into_inner())
    }

    fn refuse(&self, construct: Unknown) {
        self.refusal.get_or_init(|| construct);
    }

    /// Refuses an expression, and returns an opaque one in its place.
    fn opaque(&self, construct: Unknown) -> Expr {
        self.refuse(construct);
        Expr::Macro(String::new(), Vec::new())
    }

    /// Refuses all attributes that are not harmless.
    fn plain(&self, attributes: &[syn::Attribute]) {
        let others = attributes.iter().filter(|attribute| !is_harmless(attribute));
        for first in others.filter_map(|attribute| attribute.path().segments.first()) {
            self.refuse(unknown::ATTRIBUTE.at(format_args!("#[{}]", first.ident)));
        }
    }

    /// Runs `lower` one level deeper, unless that exceeds the limit.
    fn nested<T>(&self, lower: impl FnOnce() -> T) -> Result<T, Unknown> {
        if self.depth.get() == DEPTH_MAX {
            return Err(unknown::TOO_LARGE.at("the closure"));
        }
        self.depth.set(self.depth.get() + 1);
        let lowered = lower();
        self.depth.set(self.depth.get() - 1);
        Ok(lowered)
    }

    fn closure(&self, closure: &syn::ExprClosure) -> Function {
        let syn::ExprClosure {
            attrs: _,
            lifetimes,
            constness,
            modifiers,
            asyncness,
            capture: _,
            inputs_begin: _,
            inputs,
            inputs_end: _,
            output,
            body,
        } = closure;
        if lifetimes.is_some() || constness.is_some() || modifiers.require_empty().is_err() || asyncness.is_some() {
            self.refuse(unknown::SYNTAX.at("async |..| .."));
        }
        Function::new(self.patterns(inputs), self.result(output, Type::Infer), self.expr(body))
    }

    fn function(&self, outer: &syn::Generics, signature: &syn::Signature, body: &syn::Block) -> Function {
        let syn::Signature {
            constness: _,
            asyncness,
            safety,
            abi,
            fn_token: _,
            ident,
            generics,
            paren_token: _,
            inputs,
            variadic,
            output,
        } = signature;
        let is_special = asyncness.is_some() || *safety != syn::Safety::Default || abi.is_some() || variadic.is_some();
        // A parameter of type `impl Trait` needs no check: nothing is known of its type.
        if is_special || !self.is_parametric(outer) || !self.is_parametric(generics) {
            self.refuse(unknown::GENERIC.at(format_args!("fn {ident}")));
        }
        self.declare_parameters(outer, &Type::Infer);
        self.declare_parameters(generics, &Type::Infer);
        let is_generic = !self.locals.borrow().parameters.is_empty();
        let parameters = inputs.iter().map(|input| self.parameter(input)).collect();
        Function { is_generic, ..Function::new(parameters, self.result(output, Type::UNIT), self.block(body)) }
    }

    fn parameter(&self, parameter: &syn::FnArg) -> Pattern {
        match parameter {
            syn::FnArg::Typed(typed) => self.typed_pattern(typed),
            syn::FnArg::Receiver(receiver @ syn::Receiver { attrs, mutability, self_token: _, kind: _ }) => {
                self.plain(attrs);
                let ty = &suki_ir::syntax::receiver_type(receiver);
                // Both `mut self` and `&mut self` may change the receiver.
                let is_mutable = mutability.is_some() || is_mutable_reference(ty);
                let this = Pattern::Name { name: "self".into(), is_mutable, by_reference: false, inner: None };
                Pattern::Typed(Box::new(this), self.ty(ty))
            }
        }
    }

    fn result(&self, output: &syn::ReturnType, default: Type) -> Type {
        match output {
            syn::ReturnType::Default => default,
            syn::ReturnType::Type(_, ty) => self.ty(ty),
        }
    }

    fn block(&self, block: &syn::Block) -> Expr {
        let syn::Block { brace_token: _, stmts } = block;
        let outer = self.locals.borrow().items.len();
        let (mut statements, mut tail) = (self.local_items(stmts), None);
        for (index, statement) in stmts.iter().enumerate() {
            let (expr, semicolon) = match statement {
                syn::Stmt::Local(local) => {
                    statements.push(self.local(local));
                    continue;
                }
                syn::Stmt::Item(_) => continue,
                syn::Stmt::Expr(expr, semicolon) => (self.expr(expr), semicolon),
                syn::Stmt::Macro(syn::StmtMacro { attrs, mac, semi_token }) => {
                    self.plain(attrs);
                    let expr = self.invocation(mac);
                    // As a statement, a macro may declare variables and items.
                    if let Expr::Macro(_, _) = expr {
                        self.refuse(unknown::MACRO.at(&expr));
                    }
                    (expr, semi_token)
                }
            };
            if semicolon.is_none() && index + 1 == stmts.len() {
                tail = Some(Box::new(expr));
            } else {
                statements.push(Statement::Expr(expr));
            }
        }
        self.locals.borrow_mut().items.truncate(outer);
        Expr::Block(statements, tail)
    }

    fn local(&self, local: &syn::Local) -> Statement {
        let syn::Local { attrs, modifiers: _, let_token: _, pat, init, semi_token: _ } = local;
        self.plain(attrs);
        let (value, otherwise) = match init {
            Some(syn::LocalInit { eq_token: _, expr, diverge }) => {
                (Some(self.expr(expr)), diverge.as_ref().map(|(_, block)| self.expr(block)))
            }
            None => (None, None),
        };
        Statement::Let { pattern: self.pattern(pat), value, otherwise }
    }

    /// Lowers a path. Its generic arguments are dropped: the accepted items of the program and of the standard
    /// library mean the same for all arguments.
    fn path(&self, qualified: &Option<syn::QSelf>, path: &syn::Path) -> Path {
        let syn::Path { leading_colon, segments } = path;
        let mut names: Path = segments.iter().map(|syn::PathSegment { ident, arguments: _ }| name(ident)).collect();
        let is_parameter = self.type_parameter(&names[0]).is_some() && names.len() > 1;
        if let Some((_, path)) =
            self.locals.borrow().items.iter().find(|(local, _)| *local == names[0] && leading_colon.is_none())
        {
            names.splice(..1, path.clone());
        }
        if let (Some(this), Some(first)) = (&self.this, names.first_mut().filter(|first| *first == "Self")) {
            first.clone_from(this);
        }
        let is_standard = names.first().is_some_and(|root| root == "std" || root == "core");
        if is_parameter || qualified.is_some() || (leading_colon.is_some() && !is_standard) {
            names.insert(0, "<_>".into());
        }
        // An alias of a table or of a type of the program names its variants and functions, too.
        match names.first().filter(|_| names.len() > 1).and_then(|first| self.alias(first)) {
            Some(Type::Std(table, _)) if table.is_map() || table.is_set() => {
                names.splice(..1, ["std".to_string(), format!("{table:?}")]);
            }
            Some(alias) => names[0] = alias.to_string(),
            None => {}
        }
        names
    }

    fn alias(&self, name: &str) -> Option<Type> {
        let aliased = self.items.aliases.get(name)?;
        let is_certain = self.items.names.resolve(&[name.to_string()]) == Resolved::Own(name.to_string());
        self.expansions.set(self.expansions.get() + 1);
        let locals = self.locals.take();
        let ty = if is_certain && self.expansions.get() < VALUE_MAX { self.ty(aliased) } else { Type::Other };
        self.locals.replace(locals);
        Some(ty)
    }

    fn type_parameter(&self, name: &str) -> Option<Type> {
        self.locals.borrow().parameters.iter().find(|(parameter, _)| parameter == name).map(|(_, ty)| ty.clone())
    }

    /// Lowers a type. Lifetimes and mutability are dropped, and so are the lengths of arrays.
    pub fn ty(&self, ty: &syn::Type) -> Type {
        if let syn::Type::Path(syn::TypePath { attrs: _, qself: None, path }) = ty
            && let Some(parameter) = path.get_ident().and_then(|ident| self.type_parameter(&name(ident)))
        {
            return parameter;
        }
        let lower = || match ty {
            syn::Type::Paren(syn::TypeParen { attrs: _, paren_token: _, elem }) => self.ty(elem),
            syn::Type::Infer(_) => Type::Infer,
            syn::Type::Tuple(syn::TypeTuple { attrs: _, paren_token: _, elems }) => {
                Type::Tuple(elems.iter().map(|ty| self.ty(ty)).collect())
            }
            syn::Type::Reference(syn::TypeReference { attrs: _, and_token: _, lifetime: _, mutability: _, elem }) => {
                self.ty(elem).reference()
            }
            syn::Type::Slice(syn::TypeSlice { attrs: _, bracket_token: _, elem }) => {
                Type::of(Container::Vec, self.ty(elem))
            }
            syn::Type::Array(syn::TypeArray { attrs: _, bracket_token: _, elem, semi_token: _, len: _ }) => {
                Type::of(Container::Array, self.ty(elem))
            }
            syn::Type::Path(syn::TypePath { attrs: _, qself, path }) => {
                match self.items.names.resolve(&self.path(qself, path)) {
                    Resolved::Own(name) if self.items.data.contains_key(&name) => Type::Own(name),
                    Resolved::Own(name) => self.alias(&name).unwrap_or(Type::Other),
                    Resolved::Std(name) => match path.segments.last().map(|last| &last.arguments) {
                        Some(syn::PathArguments::AngleBracketed(list)) => {
                            self.items.standard(&name, self.arguments(list))
                        }
                        _ => self.items.standard(&name, Vec::new()),
                    },
                    Resolved::Other => Type::Other,
                }
            }
            _ => Type::Other,
        };
        self.nested(lower).unwrap_or(Type::Other)
    }

    fn arguments(&self, list: &syn::AngleBracketedGenericArguments) -> Vec<Type> {
        let syn::AngleBracketedGenericArguments { colon2_token: _, lt_token: _, args, gt_token: _ } = list;
        let argument = |argument: &syn::GenericArgument| match argument {
            syn::GenericArgument::Type(ty) => self.ty(ty),
            _ => Type::Other,
        };
        args.iter().map(argument).collect()
    }
}

fn is_mutable_reference(ty: &syn::Type) -> bool {
    matches!(ty, syn::Type::Reference(reference) if reference.mutability.is_some())
}
