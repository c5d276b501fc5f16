//! Filters of one stream whose conditions exclude each other, such as `a == b` and `a != b`.

use crate::variants::{drops, input_before_exchange};
use std::collections::{BTreeMap, HashMap};
use suki_ir::{Op, OperatorId, Program};
use syn::visit_mut::{self, VisitMut};
use syn::{BinOp, Expr, Pat, Stmt, UnOp};

/// A comparison or a method with its operands, in a form that a condition shares with its negation.
type Question = (&'static str, Vec<Expr>);

/// Returns pairs of lists of filters that read one stream. No element passes a filter of both lists.
pub(super) fn opposite_filters(program: &Program) -> Vec<[Vec<OperatorId>; 2]> {
    let mut by_input: BTreeMap<Option<OperatorId>, Vec<OperatorId>> = BTreeMap::new();
    for id in program.operator_ids().filter(|id| matches!(program.operator(*id).op, Op::Filter(_) | Op::FilterMap(_))) {
        by_input.entry(input_before_exchange(program, id)).or_default().push(id);
    }
    let mut pairs = Vec::new();
    for filters in by_input.values().filter(|filters| filters.len() > 1) {
        let mut sides: HashMap<Question, [Vec<OperatorId>; 2]> = HashMap::new();
        for id in filters {
            if let Some((question, answer)) = condition_of(&program.operator(*id).op) {
                sides.entry(question).or_default()[usize::from(answer)].push(*id);
            }
        }
        pairs.extend(sides.into_values().filter(|sides| sides.iter().all(|side| !side.is_empty())));
    }
    pairs.sort();
    pairs
}

fn condition_of(op: &Op) -> Option<(Question, bool)> {
    let closure = op.closures().first()?.parsed()?;
    let (mut parts, mut body) = (ElementParts::default(), (*closure.body).clone());
    parts.declare(closure.inputs.first()?, syn::parse_quote!(self));
    parts.visit_expr_mut(&mut body);
    Some(normalize(&body, true))
}

/// Returns the question that `condition` asks, and the answer for which the condition has the value `holds`.
fn normalize(condition: &Expr, holds: bool) -> (Question, bool) {
    let whole = || (("", vec![condition.clone()]), holds);
    match condition {
        Expr::Unary(it) if matches!(it.op, UnOp::Not(_)) => normalize(&it.expr, !holds),
        Expr::Block(it) => match &it.block.stmts[..] {
            [Stmt::Expr(result, None)] => normalize(result, holds),
            _ => whole(),
        },
        Expr::If(it) => match (&it.then_branch.stmts[..], &it.else_branch) {
            (_, Some((_, otherwise))) if drops(otherwise) => normalize(&it.cond, holds),
            ([Stmt::Expr(result, None)], _) if drops(result) => normalize(&it.cond, !holds),
            _ => whole(),
        },
        Expr::MethodCall(it) => match it.method.to_string().as_str() {
            "then" | "then_some" => normalize(&it.receiver, holds),
            "is_some" | "is_ok" => (("is_some", vec![(*it.receiver).clone()]), holds),
            "is_none" | "is_err" => (("is_some", vec![(*it.receiver).clone()]), !holds),
            _ => whole(),
        },
        Expr::Binary(it) => {
            let mut operands = vec![(*it.left).clone(), (*it.right).clone()];
            let relation = match it.op {
                BinOp::Eq(_) | BinOp::Ne(_) => "==",
                BinOp::Lt(_) | BinOp::Ge(_) | BinOp::Gt(_) | BinOp::Le(_) => "<",
                _ => return whole(),
            };
            if relation == "==" {
                operands.sort_by_cached_key(|operand| quote::quote!(#operand).to_string());
            } else if matches!(it.op, BinOp::Gt(_) | BinOp::Le(_)) {
                operands.reverse();
            }
            ((relation, operands), holds == matches!(it.op, BinOp::Eq(_) | BinOp::Lt(_) | BinOp::Gt(_)))
        }
        _ => whole(),
    }
}

/// Replaces the variables of a closure's parameter by paths into the element, so that their names do not matter.
#[derive(Default)]
struct ElementParts(Vec<(syn::Ident, Expr)>);

impl ElementParts {
    fn declare(&mut self, pattern: &Pat, part: Expr) {
        let field = |member: syn::Member| -> Expr {
            syn::ExprField { attrs: Vec::new(), base: part.clone().into(), dot_token: Default::default(), member }
                .into()
        };
        match pattern {
            Pat::Ident(it) => self.0.push((it.ident.clone(), part)),
            Pat::Reference(it) => self.declare(&it.pat, part),
            Pat::Type(it) => self.declare(&it.pat, part),
            Pat::Tuple(it) => it.elems.iter().enumerate().for_each(|(at, it)| self.declare(it, field(at.into()))),
            Pat::Struct(it) => it.fields.iter().for_each(|it| self.declare(&it.pat, field(it.member.clone()))),
            _ => {}
        }
    }
}

impl VisitMut for ElementParts {
    fn visit_expr_mut(&mut self, expr: &mut Expr) {
        if let Expr::Macro(it) = expr
            && it.mac.path.is_ident("matches")
            && let Ok(expanded) = it.mac.parse_body_with(crate::variants::expand_matches)
        {
            *expr = expanded;
        }
        visit_mut::visit_expr_mut(self, expr);
        let replacement = match &*expr {
            Expr::Path(it) => self.0.iter().find(|(name, _)| it.path.is_ident(name)).map(|(_, part)| part),
            Expr::Paren(it) => Some(&*it.expr),
            Expr::Unary(it) if matches!(it.op, UnOp::Deref(_)) => Some(&*it.expr),
            _ => None,
        };
        if let Some(replacement) = replacement.cloned() {
            *expr = replacement;
        }
    }
}
