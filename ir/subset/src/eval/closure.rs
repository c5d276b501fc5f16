//! Closures that are bound to a name, and functions that are passed as arguments.

use super::{Evaluated, Evaluator, Operand, Typed};
use crate::names::Resolved;
use crate::syntax::{Expr, Function};
use crate::types::{Container, Type};
use crate::unknown;
use std::rc::Rc;

/// A closure with the variables that were in scope at its definition. Its body is evaluated wherever its name is used.
#[derive(Debug)]
pub(super) struct Local<'a> {
    pub function: Rc<Function>,
    pub scope: Vec<(String, Operand<'a>)>,
}

impl<'a> Evaluator<'a> {
    pub(super) fn local(&self, expr: &Expr) -> Option<Rc<Local<'a>>> {
        let Expr::Path(path) = expr else { return None };
        if let Operand::Closure(local) = self.variable(path)? { Some(local.clone()) } else { None }
    }

    pub(super) fn call_local(&mut self, local: &Local<'a>, arguments: Vec<Operand<'a>>, at: &Expr) -> Evaluated {
        let arguments = self.uncoerced(&local.function, arguments, at)?;
        let outer = std::mem::replace(&mut self.scope, local.scope.clone());
        let result = self.apply_closure(&local.function, arguments);
        self.scope = outer;
        result
    }

    /// Evaluates a closure that unknown code may call. Its body runs, if at all, while this element is processed.
    pub(super) fn escape(&mut self, function: &Function, at: &Expr) -> Evaluated {
        let cause = if self.global.is_some() { unknown::MUTABLE } else { unknown::VARIES };
        let argument = Operand::Value(Typed::unknown(cause, "the parameter of a closure", Type::Other));
        let arguments = vec![argument; function.parameters.len()];
        match self.local(at) {
            Some(local) => self.call_local(&local, arguments, at)?,
            None => self.apply_closure(function, arguments)?,
        };
        Ok(Typed::unknown(unknown::UNLISTED, at, Type::Other))
    }

    /// Calls an argument that is a closure, or names a closure or a function. `arguments` are no parts of the state.
    pub(super) fn call_argument(&mut self, callee: &Expr, arguments: Vec<Operand<'a>>) -> Evaluated {
        match (callee, self.local(callee)) {
            (Expr::Closure(closure), _) => self.apply_closure(closure, arguments),
            (_, Some(local)) => self.call_local(&local, arguments, callee),
            (Expr::Path(path), _) if self.variable(path).is_none() => match self.items.names.resolve(path) {
                Resolved::Own(path) if self.items.constructor(&path).is_none() => self.apply(&path, arguments, callee),
                Resolved::Std(path) => {
                    self.standard(&path, arguments.iter().filter_map(Operand::value).collect(), &Type::Infer, callee)
                }
                _ => Ok(self.unlisted(unknown::UNLISTED, callee)),
            },
            _ => self.value(callee).map(|_| self.unlisted(unknown::UNLISTED, callee)),
        }
    }

    /// Forgets the arguments that rustc may convert to a parameter type which it infers from elsewhere.
    pub(super) fn uncoerced(
        &mut self,
        function: &Function,
        arguments: Vec<Operand<'a>>,
        at: &Expr,
    ) -> Evaluated<Vec<Operand<'a>>> {
        let has_deref = self.items.implements("deref");
        let converts = |ty: &Type| match ty {
            Type::Own(_) => has_deref,
            other => matches!(other, Type::Other | Type::Std(Container::Array, _)),
        };
        let is_inferred =
            |index: usize| function.parameters.get(index).is_some_and(|it| it.ty().contains(&|ty| *ty == Type::Infer));
        let checked = |(index, argument)| match argument {
            Operand::Value(value) if is_inferred(index) && value.ty.contains(&converts) => {
                Ok(Operand::Value(self.unlisted(unknown::DEREF, at)))
            }
            Operand::State(place) if is_inferred(index) && converts(place.ty()) => Err(place.misused(at)),
            exact => Ok(exact),
        };
        arguments.into_iter().enumerate().map(checked).collect()
    }
}
