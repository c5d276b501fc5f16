//! Filters of one stream whose conditions exclude each other, such as `a == b` and `a != b`.

use crate::variants::{deciding, drops, input_before_exchange};
use std::collections::{BTreeMap, HashMap};
use suki_ir::{Op, OperatorId, Program};
use suki_subset::code::{Code, Expr, Pattern, Statement};

/// A comparison or a method with its operands, in a form that a condition shares with its negation.
type Question = (&'static str, Vec<String>);

/// Returns pairs of lists of filters that read one stream. No element passes a filter of both lists.
pub(super) fn opposite_filters(program: &Program, code: &Code) -> Vec<[Vec<OperatorId>; 2]> {
    let mut by_input: BTreeMap<Option<OperatorId>, Vec<OperatorId>> = BTreeMap::new();
    for id in program.operator_ids().filter(|id| matches!(program.operator(*id).op, Op::Filter(_) | Op::FilterMap(_))) {
        by_input.entry(input_before_exchange(program, id)).or_default().push(id);
    }
    let mut pairs = Vec::new();
    for filters in by_input.values().filter(|filters| filters.len() > 1) {
        let mut sides: HashMap<Question, [Vec<OperatorId>; 2]> = HashMap::new();
        for id in filters {
            if let Some((question, answer)) = condition_of(code, &program.operator(*id).op) {
                sides.entry(question).or_default()[usize::from(answer)].push(*id);
            }
        }
        pairs.extend(sides.into_values().filter(|sides| sides.iter().all(|side| !side.is_empty())));
    }
    pairs.sort();
    pairs
}

fn condition_of(code: &Code, op: &Op) -> Option<(Question, bool)> {
    let closure = code.closure(op.closures().first()?)?;
    let mut parts = ElementParts::default();
    parts.declare(closure.parameters.first()?, "self".into());
    Some(parts.question(&closure.body, true))
}

/// The variables of a closure's parameter, each with its path into the element.
#[derive(Default)]
struct ElementParts(BTreeMap<String, String>);

impl ElementParts {
    fn declare(&mut self, pattern: &Pattern, part: String) {
        match pattern {
            Pattern::Name { name, .. } => _ = self.0.insert(name.clone(), part),
            Pattern::Reference(inner) | Pattern::Typed(inner, _) => self.declare(inner, part),
            Pattern::Fields(_, fields) => {
                fields.iter().for_each(|(name, it)| self.declare(it, format!("{part}.{name}")))
            }
            _ => {}
        }
    }

    /// Returns the question that `condition` asks, and the answer for which the condition has the value `holds`.
    fn question(&mut self, condition: &Expr, holds: bool) -> (Question, bool) {
        match deciding(condition) {
            Expr::Unary("!", inner) => self.question(inner, !holds),
            Expr::Block(statements, Some(result))
                if statements.iter().all(|it| matches!(it, Statement::Let { otherwise: None, .. })) =>
            {
                for statement in statements {
                    if let Statement::Let { pattern, value: Some(value), .. } = statement {
                        self.declare(pattern, self.term(value));
                    }
                }
                self.question(result, holds)
            }
            Expr::If(test, _, Some(otherwise)) if drops(otherwise) => self.question(test, holds),
            Expr::If(test, then, _) if drops(then) => self.question(test, !holds),
            Expr::Method { receiver, name, .. } if name.starts_with("then") => self.question(receiver, holds),
            Expr::Method { receiver, name, .. } if ["is_some", "is_ok", "is_none", "is_err"].contains(&&**name) => {
                (("is_some", vec![self.term(receiver)]), holds == matches!(&**name, "is_some" | "is_ok"))
            }
            Expr::Binary(sign @ ("==" | "!=" | "<" | "<=" | ">" | ">="), left, right) => {
                let mut operands = vec![self.term(left), self.term(right)];
                let relation = if matches!(*sign, "==" | "!=") { "==" } else { "<" };
                match *sign {
                    "==" | "!=" => operands.sort(),
                    ">" | "<=" => operands.reverse(),
                    _ => {}
                }
                ((relation, operands), holds == matches!(*sign, "==" | "<" | ">"))
            }
            _ => (("", vec![self.term(condition)]), holds),
        }
    }

    /// Spells an expression without the names of the variables.
    fn term(&self, expr: &Expr) -> String {
        let all = |all: &[Expr]| Vec::from_iter(all.iter().map(|it| self.term(it))).join(", ");
        match expr {
            Expr::Path(path) => self.0.get(&path[0]).cloned().unwrap_or_else(|| path.join("::")),
            Expr::Deref(inner) | Expr::Borrow { place: inner, .. } => self.term(inner),
            Expr::Field(base, name) => format!("{}.{name}", self.term(base)),
            Expr::Cast(inner, ty) => format!("({} as {ty})", self.term(inner)),
            Expr::Binary(sign, left, right) => format!("({} {sign} {})", self.term(left), self.term(right)),
            Expr::Call(callee, arguments) => format!("{callee}({})", all(arguments)),
            Expr::Method { receiver, name, arguments, .. } => {
                format!("{}.{name}({})", self.term(receiver), all(arguments))
            }
            Expr::Match(value, arms) => format!("match {} {arms:?}", self.term(value)),
            other => format!("{other:?}"),
        }
    }
}
