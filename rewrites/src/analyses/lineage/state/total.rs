//! Recognizes total, deterministic functions. Their results can be keys even if their bodies cannot be inlined.
//!
//! Totality matters because a routing key is also computed for elements that the program never passes to the function.

use super::Functions;
use crate::limits::{CALLS_DEPTH_MAX, STEP_EXPRESSIONS_MAX};
use quote::ToTokens;
use syn::visit::{self, Visit};
use syn::{BinOp, Expr};

/// Methods of the standard library that cannot fail, and depend only on their arguments.
const SAFE: [&str; 66] = [
    "all",
    "any",
    "as_bytes",
    "as_str",
    "bytes",
    "chain",
    "char_indices",
    "chars",
    "clone",
    "cloned",
    "collect",
    "concat",
    "contains",
    "copied",
    "count",
    "ends_with",
    "enumerate",
    "extend",
    "filter",
    "filter_map",
    "first",
    "flat_map",
    "fold",
    "get",
    "into_iter",
    "is_empty",
    "iter",
    "join",
    "last",
    "len",
    "map",
    "map_or",
    "next",
    "position",
    "push",
    "push_str",
    "replace",
    "rev",
    "rotate_left",
    "rotate_right",
    "saturating_add",
    "saturating_mul",
    "saturating_sub",
    "skip",
    "skip_while",
    "split",
    "split_whitespace",
    "starts_with",
    "strip_prefix",
    "strip_suffix",
    "take",
    "take_while",
    "to_ascii_lowercase",
    "to_ascii_uppercase",
    "to_lowercase",
    "to_owned",
    "to_string",
    "to_uppercase",
    "trim",
    "trim_end",
    "trim_end_matches",
    "trim_matches",
    "unwrap_or",
    "wrapping_add",
    "wrapping_mul",
    "zip",
];

/// Returns whether a function body is total and deterministic. `depth` is the number of enclosing calls.
pub(super) fn is_total(functions: &Functions, body: &Expr, depth: usize) -> bool {
    let left = std::cell::Cell::new(STEP_EXPRESSIONS_MAX);
    !branches(body) && terminates(functions, body, depth, &left)
}

/// Returns whether a body ends in an `if` or a `match`, whose branches the checker evaluates separately.
fn branches(body: &Expr) -> bool {
    match body {
        Expr::Block(block) => matches!(block.block.stmts.last(), Some(syn::Stmt::Expr(last, None)) if branches(last)),
        other => matches!(other, Expr::If(_) | Expr::Match(_)),
    }
}

fn terminates(functions: &Functions, body: &Expr, depth: usize, left: &std::cell::Cell<usize>) -> bool {
    let mut steps = Steps { functions, depth, left, is_safe: true };
    steps.visit_expr(body);
    steps.is_safe
}

struct Steps<'a> {
    functions: &'a Functions,
    depth: usize,
    /// The number of expressions that may still be visited.
    left: &'a std::cell::Cell<usize>,
    is_safe: bool,
}

impl Steps<'_> {
    fn is_called(&self, path: &syn::Path) -> bool {
        let is_new =
            |of: &str| path.segments.len() == 2 && path.segments[0].ident == of && path.segments[1].ident == "new";
        match self.functions.at(path) {
            Some(function) => {
                self.depth < CALLS_DEPTH_MAX && terminates(self.functions, &function.body, self.depth + 1, self.left)
            }
            None if path.segments.last().is_some_and(|last| last.ident == "stable_hash") => true,
            None => self.functions.makes(path) || is_new("String") || is_new("Vec"),
        }
    }
}

impl<'ast> Visit<'ast> for Steps<'_> {
    fn visit_expr(&mut self, expression: &'ast Expr) {
        let left = self.left.get().checked_sub(1);
        self.left.set(left.unwrap_or(0));
        self.is_safe &= left.is_some();
        if !self.is_safe {
            return;
        }
        self.is_safe &= match expression {
            Expr::MethodCall(call) => {
                let name = call.method.to_string();
                SAFE.contains(&name.as_str()) && !self.functions.has_method(&name)
            }
            Expr::Call(call) => matches!(&*call.func, Expr::Path(path) if self.is_called(&path.path)),
            // A divisor must be a nonzero literal or a named constant.
            Expr::Binary(binary) => match binary.op {
                BinOp::Div(_) | BinOp::Rem(_) | BinOp::DivAssign(_) | BinOp::RemAssign(_) => match &*binary.right {
                    Expr::Lit(literal) => !literal.to_token_stream().to_string().starts_with('0'),
                    Expr::Path(name) => {
                        name.path.get_ident().is_some_and(|name| self.functions.is_constant(&name.to_string()))
                    }
                    _ => false,
                },
                _ => true,
            },
            Expr::Index(_) | Expr::While(_) | Expr::Loop(_) | Expr::Macro(_) | Expr::Unsafe(_) | Expr::Async(_) => {
                false
            }
            _ => true,
        };
        visit::visit_expr(self, expression);
    }

    fn visit_macro(&mut self, _: &'ast syn::Macro) {
        self.is_safe = false;
    }

    fn visit_item(&mut self, _: &'ast syn::Item) {
        self.is_safe = false;
    }
}
