//! Finds where code decides by the operator and has an answer for operators that it does not name.

use std::collections::BTreeMap;
use suki_ir::syntax::pattern_and_guard;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Arm, BinOp, Expr, Pat};

/// The functions of a file that decide by the operator with a default, with the lines of these decisions.
pub fn defaults(text: &str) -> BTreeMap<String, Vec<usize>> {
    let file = syn::parse_file(text).expect("sources are Rust");
    let mut finder = Finder::default();
    finder.visit_file(&file);
    finder.found
}

#[derive(Default)]
struct Finder {
    function: String,
    found: BTreeMap<String, Vec<usize>>,
}

impl Finder {
    fn report(&mut self, span: proc_macro2::Span) {
        self.found.entry(self.function.clone()).or_default().push(span.start().line);
    }

    fn within(&mut self, name: String, visit: impl FnOnce(&mut Self)) {
        let outer = std::mem::replace(&mut self.function, name);
        visit(self);
        self.function = outer;
    }
}

impl<'ast> Visit<'ast> for Finder {
    fn visit_item_mod(&mut self, module: &'ast syn::ItemMod) {
        if module.ident != "tests" {
            visit::visit_item_mod(self, module);
        }
    }

    fn visit_item_fn(&mut self, function: &'ast syn::ItemFn) {
        self.within(function.sig.ident.to_string(), |finder| visit::visit_item_fn(finder, function));
    }

    fn visit_impl_item_fn(&mut self, function: &'ast syn::ImplItemFn) {
        self.within(function.sig.ident.to_string(), |finder| visit::visit_impl_item_fn(finder, function));
    }

    fn visit_expr_match(&mut self, found: &'ast syn::ExprMatch) {
        let positions = found.arms.iter().map(|arm| parts(pattern_and_guard(arm).0).len()).max().unwrap_or(0);
        for position in 0..positions {
            let arms: Vec<(&Pat, &Arm)> =
                found.arms.iter().map(|arm| (part(pattern_and_guard(arm).0, position), arm)).collect();
            let decides = arms.iter().any(|(pattern, _)| names_operator(pattern));
            let default = arms.iter().find(|(pattern, arm)| {
                decides && pattern_and_guard(arm).1.is_none() && takes_all(pattern) && !refuses(&arm.body)
            });
            if let Some((pattern, _)) = default {
                self.report(pattern.span());
                break;
            }
        }
        visit::visit_expr_match(self, found);
    }

    fn visit_macro(&mut self, found: &'ast syn::Macro) {
        let tokens = format!(" {}", found.tokens);
        if found.path.is_ident("matches") && (tokens.contains(" Op ::") || tokens.contains("_aggregate !")) {
            self.report(found.path.span());
        }
    }

    fn visit_expr_let(&mut self, found: &'ast syn::ExprLet) {
        if names_operator(&found.pat) {
            self.report(found.let_token.span);
        }
        visit::visit_expr_let(self, found);
    }

    fn visit_local(&mut self, found: &'ast syn::Local) {
        let otherwise = found.init.as_ref().and_then(|init| init.diverge.as_ref());
        if otherwise.is_some_and(|(_, otherwise)| names_operator(&found.pat) && !refuses(otherwise)) {
            self.report(found.let_token.span);
        }
        visit::visit_local(self, found);
    }

    fn visit_expr_binary(&mut self, found: &'ast syn::ExprBinary) {
        let is_operator = |side: &Expr| matches!(side, Expr::Path(path) if is_variant(&path.path));
        if matches!(found.op, BinOp::Eq(_) | BinOp::Ne(_)) && (is_operator(&found.left) || is_operator(&found.right)) {
            self.report(found.span());
        }
        visit::visit_expr_binary(self, found);
    }
}

/// The parts of a pattern that are compared with parts of what is matched: those of a tuple, else the whole.
fn parts(pattern: &Pat) -> Vec<&Pat> {
    match pattern {
        Pat::Tuple(tuple) => tuple.elems.iter().collect(),
        pattern => vec![pattern],
    }
}

fn part(pattern: &Pat, position: usize) -> &Pat {
    parts(pattern).get(position).copied().unwrap_or(pattern)
}

/// Whether the pattern is of certain operators.
fn names_operator(pattern: &Pat) -> bool {
    struct Names(bool);
    impl<'ast> Visit<'ast> for Names {
        fn visit_path(&mut self, path: &'ast syn::Path) {
            self.0 |= is_variant(path) || path.is_ident("builtin_aggregate") || path.is_ident("any_aggregate");
            visit::visit_path(self, path);
        }
    }
    let mut names = Names(false);
    names.visit_pat(pattern);
    names.0
}

fn is_variant(path: &syn::Path) -> bool {
    path.segments.len() == 2 && path.segments[0].ident == "Op"
}

/// Whether the pattern takes whatever other arms leave.
fn takes_all(pattern: &Pat) -> bool {
    match pattern {
        Pat::Wild(_) => true,
        Pat::Ident(name) => name.subpat.is_none() && name.ident.to_string().starts_with(char::is_lowercase),
        Pat::Reference(inner) => takes_all(&inner.pat),
        Pat::Paren(inner) => takes_all(&inner.pat),
        _ => false,
    }
}

/// Whether the answer is a refusal, which is sound for every operator.
fn refuses(answer: &Expr) -> bool {
    match answer {
        Expr::Call(call) => matches!(&*call.func, Expr::Path(path) if path.path.is_ident("Err")),
        Expr::Return(returned) => returned.expr.as_deref().is_some_and(refuses),
        Expr::Block(block) => match &block.block.stmts[..] {
            [syn::Stmt::Expr(last, _)] => refuses(last),
            _ => false,
        },
        _ => false,
    }
}
