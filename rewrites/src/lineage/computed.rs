//! Keys that are computed: whether the checker follows a closure whose result is no field and no tuple of fields.
//!
//! It follows literals, arithmetic, casts, constructors, functions of the program, and in the end an `if` or `match`.

use super::functions::{Function, Functions};
use super::pattern::Scope;
use super::statement::{changes_nothing, returns_early};
use super::{Absent, Value, library};
use crate::limits::CALLS_DEPTH_MAX;
use syn::{Expr, Pat, Stmt};

/// Whether all that a closure of one parameter yields is a function of its argument that the checker can read.
pub(super) fn is_followed(functions: &Functions, closure: &syn::ExprClosure) -> bool {
    let mut names = Vec::new();
    let readable = !functions.is_opaque() && !returns_early(&closure.body, Absent::Counts);
    let one = closure.inputs.len() == 1
        && closure.inputs.first().is_some_and(|pattern| binds(functions, pattern, &mut names));
    readable && one && Follower { functions, depth: 0 }.tail(&closure.body, &names)
}

/// Adds the names that a pattern binds; false where it is not followed.
fn binds(functions: &Functions, pattern: &Pat, names: &mut Vec<String>) -> bool {
    let mut all = |patterns: Vec<&Pat>| patterns.into_iter().all(|inner| binds(functions, inner, names));
    match pattern {
        Pat::Wild(_) | Pat::Rest(_) | Pat::Lit(_) | Pat::Range(_) => true,
        Pat::Ident(ident) if ident.ident.to_string().starts_with(char::is_uppercase) => false,
        Pat::Ident(ident) => {
            names.push(ident.ident.to_string());
            ident.mutability.is_none() && ident.subpat.is_none()
        }
        Pat::Paren(inner) => binds(functions, &inner.pat, names),
        Pat::Reference(inner) => binds(functions, &inner.pat, names),
        Pat::Type(inner) => binds(functions, &inner.pat, names),
        Pat::Tuple(tuple) => rest_is_last(&tuple.elems) && all(tuple.elems.iter().collect()),
        Pat::TupleStruct(made) => {
            functions.makes(&made.path) && rest_is_last(&made.elems) && all(made.elems.iter().collect())
        }
        Pat::Struct(made) => functions.makes(&made.path) && all(made.fields.iter().map(|field| &*field.pat).collect()),
        Pat::Path(path) => functions.makes(&path.path),
        Pat::Or(cases) => all(cases.cases.iter().collect()),
        _ => false,
    }
}

/// Behind a `..` positions are not known.
fn rest_is_last(items: &syn::punctuated::Punctuated<Pat, syn::Token![,]>) -> bool {
    items.iter().rev().skip(1).all(|item| !matches!(item, Pat::Rest(_)))
}

#[derive(Clone, Copy)]
struct Follower<'a> {
    functions: &'a Functions,
    depth: usize,
}

impl Follower<'_> {
    /// An expression whose value is the result: it may be one of several.
    fn tail(self, expression: &Expr, names: &[String]) -> bool {
        match expression {
            Expr::Paren(inner) => self.tail(&inner.expr, names),
            Expr::Block(block) if block.label.is_none() => self.block(&block.block, names),
            Expr::If(branch) => {
                let mut inner = names.to_vec();
                let condition = match &*branch.cond {
                    Expr::Let(binding) => {
                        self.value(&binding.expr, names) && binds(self.functions, &binding.pat, &mut inner)
                    }
                    condition => self.value(condition, names),
                };
                let otherwise = branch.else_branch.as_ref().is_some_and(|(_, other)| self.tail(other, names));
                condition && otherwise && self.block(&branch.then_branch, &inner)
            }
            Expr::Match(choice) => {
                let arm = |arm: &syn::Arm| {
                    let mut inner = names.to_vec();
                    arm.guard.is_none() && binds(self.functions, &arm.pat, &mut inner) && self.tail(&arm.body, &inner)
                };
                self.value(&choice.expr, names) && choice.arms.iter().all(arm)
            }
            Expr::Call(call) => self.call(call, names, true),
            other => self.value(other, names),
        }
    }

    /// An expression of one value.
    fn value(self, expression: &Expr, names: &[String]) -> bool {
        let inner = |expression: &Expr| self.value(expression, names);
        match expression {
            Expr::Paren(paren) => inner(&paren.expr),
            Expr::Reference(reference) => reference.mutability.is_none() && inner(&reference.expr),
            Expr::Unary(unary) => inner(&unary.expr),
            Expr::Cast(cast) => inner(&cast.expr),
            Expr::Lit(_) => true,
            Expr::Field(field) => inner(&field.base),
            Expr::Tuple(tuple) => tuple.elems.iter().all(inner),
            Expr::Binary(binary) => {
                use syn::BinOp::*;
                let computes = matches!(
                    binary.op,
                    Add(_)
                        | Sub(_)
                        | Mul(_)
                        | Div(_)
                        | Rem(_)
                        | And(_)
                        | Or(_)
                        | BitXor(_)
                        | BitAnd(_)
                        | BitOr(_)
                        | Shl(_)
                        | Shr(_)
                        | Eq(_)
                        | Lt(_)
                        | Le(_)
                        | Ne(_)
                        | Ge(_)
                        | Gt(_)
                );
                computes && inner(&binary.left) && inner(&binary.right)
            }
            Expr::Path(path) => match path.path.get_ident().map(ToString::to_string) {
                Some(name) if names.contains(&name) => true,
                Some(name) if self.functions.is_constant(&name) => true,
                _ => self.functions.makes(&path.path),
            },
            Expr::Struct(made) => {
                made.rest.is_none()
                    && self.functions.makes(&made.path)
                    && made.fields.iter().all(|field| inner(&field.expr))
            }
            Expr::MethodCall(call) if call.method == "clone" || call.method == "to_owned" => {
                call.args.is_empty() && inner(&call.receiver)
            }
            Expr::MethodCall(call) if library::computes(self.functions, &call.method.to_string()) => {
                call.turbofish.is_none() && inner(&call.receiver) && call.args.iter().all(inner)
            }
            Expr::MethodCall(call) => {
                let method = self.functions.method(&call.method.to_string());
                let arguments = std::iter::once(&*call.receiver).chain(&call.args);
                method.is_some_and(|method| self.apply(method, arguments.collect(), names, false))
            }
            Expr::Macro(call) => library::formatted(&call.mac).is_some_and(|(_, given)| given.iter().all(inner)),
            Expr::Call(call) => self.call(call, names, false),
            _ => false,
        }
    }

    fn call(self, call: &syn::ExprCall, names: &[String], tail: bool) -> bool {
        if let Some(key) = suki_ir::projection::erased_key(call) {
            return self.value(key, names);
        }
        let Expr::Path(path) = &*call.func else { return false };
        let hidden = path.path.get_ident().is_some_and(|name| names.contains(&name.to_string()));
        match self.functions.at(&path.path).filter(|_| !hidden) {
            Some(function) => {
                self.apply(function, call.args.iter().collect(), names, tail)
                    || call.args.iter().all(|argument| self.value(argument, names)) && self.functions.is_total(function)
            }
            None => self.functions.makes(&path.path) && call.args.iter().all(|argument| self.value(argument, names)),
        }
    }

    fn apply(self, function: &Function, arguments: Vec<&Expr>, names: &[String], tail: bool) -> bool {
        let mut inner = Vec::new();
        let inside = Self { depth: self.depth + 1, ..self };
        self.depth < CALLS_DEPTH_MAX
            && arguments.len() == function.parameters.len()
            && arguments.iter().all(|argument| self.value(argument, names))
            && function.parameters.iter().all(|pattern| binds(self.functions, pattern, &mut inner))
            && !returns_early(&function.body, Absent::Counts)
            && match (&function.body, tail) {
                (body, true) => inside.tail(body, &inner),
                (Expr::Block(block), false) => match block.block.stmts.as_slice() {
                    [Stmt::Expr(result, None)] => inside.value(result, &inner),
                    _ => false,
                },
                _ => false,
            }
    }

    fn block(self, block: &syn::Block, names: &[String]) -> bool {
        let Some((Stmt::Expr(result, None), statements)) = block.stmts.split_last() else { return false };
        let mut names = names.to_vec();
        for statement in statements {
            let followed = match statement {
                Stmt::Local(syn::Local { pat, init: Some(init), .. }) if init.diverge.is_none() => {
                    self.value(&init.expr, &names) && binds(self.functions, pat, &mut names)
                }
                other => {
                    let known = names.iter().map(|name| (name.clone(), Value::argument()));
                    changes_nothing(other, &known.collect::<Scope>())
                }
            };
            if !followed {
                return false;
            }
        }
        self.tail(result, &names)
    }
}
