//! Finds the ways in which the step of a `scan` or `fold` may change its state.
//!
//! The analysis is syntactic, and does not enter functions. A use of the state that it does not recognize is [`Change::Unknown`].

use super::lineage::{Path, parameter_names};
use crate::syntax::{is_assignment, member_name};
use syn::punctuated::Punctuated;
use syn::visit::{self, Visit};
use syn::{BinOp, Expr, Token, UnOp};

/// One way to change a part of the state.
#[derive(Debug)]
pub(in crate::check) enum Change {
    /// `part += value`, `part = part + value`, or `part = part.saturating_add(value)`
    Add(Expr),
    /// `part = value`, or `mem::replace(part, value)`
    Assign(Expr),
    /// A method with its first argument. `entry(key).or_insert(..)` counts as `insert(key, ..)`.
    Call(String, Option<Expr>),
    /// Anything else.
    Unknown,
}

/// Returns the changes that `step` may make to its first parameter, each with the path of the part that it changes.
pub(in crate::check) fn changes(step: &syn::ExprClosure) -> Vec<(Path, Change)> {
    let names = step.inputs.first().map(parameter_names).unwrap_or_default();
    let mut finder = Finder { names, is_written: false, found: Vec::new() };
    finder.visit_expr(&step.body);
    finder.found
}

struct Finder {
    /// The variables that refer to the state or a part of it.
    names: Vec<(String, Path)>,
    /// Whether the current expression is assigned to, or borrowed mutably.
    is_written: bool,
    found: Vec<(Path, Change)>,
}

impl Finder {
    /// Returns the part of the state that the expression names.
    fn part(&self, expression: &Expr) -> Option<Path> {
        match expression {
            Expr::Path(path) => {
                self.names.iter().find(|(name, _)| path.path.is_ident(name)).map(|(_, path)| path.clone())
            }
            Expr::Paren(inner) => self.part(&inner.expr),
            Expr::Unary(unary) if matches!(unary.op, UnOp::Deref(_)) => self.part(&unary.expr),
            Expr::Field(field) => Some([self.part(&field.base)?, vec![member_name(&field.member)]].concat()),
            _ => None,
        }
    }

    fn within(&mut self, is_written: bool, expression: &Expr) {
        let outer = std::mem::replace(&mut self.is_written, is_written);
        self.visit_expr(expression);
        self.is_written = outer;
    }

    fn write(&mut self, target: &Expr, change: impl FnOnce() -> Change) {
        match self.part(target) {
            Some(path) => self.found.push((path, change())),
            None => self.within(true, target),
        }
    }

    fn method(&mut self, call: &syn::ExprMethodCall) {
        let name = call.method.to_string();
        let (name, call_on_state) = match &*call.receiver {
            Expr::MethodCall(entry) if entry.method == "entry" && (name.starts_with("or_") || name == "and_modify") => {
                entry.args.iter().for_each(|argument| self.within(false, argument));
                ("insert".into(), entry)
            }
            _ => (name, call),
        };
        self.write(&call_on_state.receiver, || Change::Call(name, call_on_state.args.first().cloned()));
        call.args.iter().for_each(|argument| self.within(false, argument));
    }

    fn give_up(&mut self) {
        self.found.push((Path::new(), Change::Unknown));
    }
}

impl Visit<'_> for Finder {
    fn visit_expr(&mut self, expression: &Expr) {
        if let Some(path) = self.part(expression) {
            // A bare name is a mutable reference, which may go anywhere.
            if self.is_written || matches!(expression, Expr::Path(_) | Expr::Paren(_)) {
                self.found.push((path, Change::Unknown));
            }
            return;
        }
        match expression {
            Expr::Assign(assign) => {
                let is_own = |operand| self.part(operand).is_some_and(|path| Some(path) == self.part(&assign.left));
                let amount = sum(&assign.right).filter(|(first, _)| is_own(first)).map(|(_, amount)| amount);
                let value = amount.unwrap_or(&assign.right);
                self.write(&assign.left, || {
                    if amount.is_some() { Change::Add(value.clone()) } else { Change::Assign(value.clone()) }
                });
                self.within(false, value);
            }
            Expr::Binary(binary) if is_assignment(binary.op) => {
                let adds = matches!(binary.op, BinOp::AddAssign(_));
                self.write(&binary.left, || if adds { Change::Add((*binary.right).clone()) } else { Change::Unknown });
                self.within(false, &binary.right);
            }
            Expr::Call(call) if call.args.len() == 2 && is_replace(&call.func) => {
                let target =
                    if let Expr::Reference(reference) = &call.args[0] { &reference.expr } else { &call.args[0] };
                self.write(target, || Change::Assign(call.args[1].clone()));
                self.within(false, &call.args[1]);
            }
            Expr::MethodCall(call) => self.method(call),
            Expr::Reference(reference) => self.within(reference.mutability.is_some(), &reference.expr),
            _ => visit::visit_expr(self, expression),
        }
    }

    fn visit_pat_ident(&mut self, pattern: &syn::PatIdent) {
        let borrows = pattern.by_ref.is_some() && pattern.mutability.is_some();
        if borrows || self.names.iter().any(|(name, _)| pattern.ident == name) {
            self.give_up();
        }
        visit::visit_pat_ident(self, pattern);
    }

    fn visit_macro(&mut self, call: &syn::Macro) {
        let is_standard = ["format", "vec", "assert", "assert_eq", "panic"].iter().any(|name| call.path.is_ident(name));
        match call.parse_body_with(Punctuated::<Expr, Token![,]>::parse_terminated) {
            Ok(arguments) if is_standard => arguments.iter().for_each(|argument| self.within(false, argument)),
            _ => {
                let text = call.tokens.to_string();
                let mut words = text.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
                if words.any(|word| self.names.iter().any(|(name, _)| name == word)) {
                    self.give_up();
                }
            }
        }
    }
}

/// Returns the operands of an addition.
fn sum(expression: &Expr) -> Option<(&Expr, &Expr)> {
    match expression {
        Expr::Binary(binary) if matches!(binary.op, BinOp::Add(_)) => Some((&binary.left, &binary.right)),
        Expr::MethodCall(call) if call.method == "saturating_add" => Some((&call.receiver, call.args.first()?)),
        _ => None,
    }
}

/// Returns whether the step has a condition, with which it may limit its state.
pub(in crate::check) fn branches(step: &syn::ExprClosure) -> bool {
    struct Branches(bool);
    impl Visit<'_> for Branches {
        fn visit_expr(&mut self, expression: &Expr) {
            self.0 |= matches!(expression, Expr::If(_) | Expr::Match(_) | Expr::While(_));
            visit::visit_expr(self, expression);
        }
    }
    let mut found = Branches(false);
    found.visit_expr(&step.body);
    found.0
}

fn is_replace(function: &Expr) -> bool {
    let Expr::Path(path) = function else { return false };
    path.path.segments.iter().rev().map(|segment| &segment.ident).take(2).eq(["replace", "mem"].iter())
}
