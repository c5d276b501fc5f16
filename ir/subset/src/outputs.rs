//! The number of elements that the step of a `scan` emits for one input.

use crate::syntax::{Expr, Function, Pattern, Statement};

/// Returns whether a step uses its output list only for `push`, and at most once on each path.
pub(crate) fn pushes_at_most_once(step: &Function) -> bool {
    fn name(pattern: &Pattern) -> Option<&str> {
        match pattern {
            Pattern::Any => Some("_"),
            Pattern::Name { name, inner: None, .. } => Some(name),
            Pattern::Typed(inner, _) => name(inner),
            _ => None,
        }
    }
    step.parameters.get(2).and_then(name).is_some_and(|out| Output(out).after(&step.body, false).is_some())
}

/// The name of the output list. A variable that shadows it counts as the list, too.
struct Output<'a>(&'a str);

impl Output<'_> {
    /// Returns whether an element may have been pushed when `expr` completes; `None` if two may be.
    fn after(&self, expr: &Expr, has_pushed: bool) -> Option<bool> {
        let optional = |expr: Option<&Expr>, has_pushed| expr.map_or(Some(has_pushed), |it| self.after(it, has_pushed));
        match expr {
            Expr::Block(statements, tail) => {
                let has_pushed = statements.iter().try_fold(has_pushed, |has_pushed, statement| match statement {
                    Statement::Expr(expr) => self.after(expr, has_pushed),
                    // The `else` block never completes.
                    Statement::Let { value, otherwise, .. } => optional(value.as_ref(), has_pushed)
                        .filter(|has_pushed| optional(otherwise.as_ref(), *has_pushed).is_some()),
                });
                optional(tail.as_deref(), has_pushed?)
            }
            Expr::If(condition, then, otherwise) if !self.occurs_in(condition) => {
                Some(self.after(then, has_pushed)? | optional(otherwise.as_deref(), has_pushed)?)
            }
            Expr::Match(value, arms) if !self.occurs_in(value) => arms.iter().try_fold(false, |any, arm| {
                let is_guard_silent = !arm.guard.as_ref().is_some_and(|guard| self.occurs_in(guard));
                Some(any | self.after(&arm.body, has_pushed).filter(|_| is_guard_silent)?)
            }),
            Expr::Return(value) => optional(value.as_deref(), has_pushed).map(|_| false),
            Expr::Method { receiver, name, arguments, .. } if name == "push" && self.is(receiver) => {
                (!has_pushed && !arguments.iter().any(|argument| self.occurs_in(argument))).then_some(true)
            }
            other => (!self.occurs_in(other)).then_some(has_pushed),
        }
    }

    fn is(&self, expr: &Expr) -> bool {
        matches!(expr, Expr::Path(path) if *path == [self.0])
    }

    fn occurs_in(&self, expr: &Expr) -> bool {
        expr.contains(&|expr| {
            self.is(expr) || matches!(expr, Expr::Macro(_, words) if words.iter().any(|word| word == self.0))
        })
    }
}
