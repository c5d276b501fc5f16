//! Symbolic execution of a step that changes an accumulator.
//!
//! Code that mentions nothing that depends on the accumulator is *free*: it may be any Rust, and does the same whatever the
//! accumulator holds. All other code is executed here, and anything that is not listed ends the execution with `None`.

use super::store::{Comparison, Held, Place, Store, Symbol};
use crate::items::{Items, is_listed};
use crate::limits::{DEPTH_MAX, FUEL, VALUE_MAX};
use crate::names::Resolved;
use crate::syntax::{Expr, Function, Pattern, Statement};
use crate::{Type, Value};
use std::rc::Rc;

#[derive(Clone)]
pub(super) struct Variable<'a> {
    name: &'a str,
    symbol: Symbol<'a>,
    /// If free code could change the variable: a number of its own, and the generation in which it was bound.
    changing: Option<(usize, usize)>,
}

/// One execution of a step.
pub(super) struct Step<'a> {
    pub items: &'a Items,
    pub scope: Vec<Variable<'a>>,
    pub store: Store,
    /// The number of branches, loops and pieces of unanalyzed code so far. Within one generation, no variable changes.
    pub generation: usize,
    /// The comparison with the accumulator that decides whether the current code runs.
    pub guard: Option<Comparison>,
    /// The remaining work. It only decreases, so it also numbers the variables.
    fuel: usize,
    depth: u32,
}

/// Returns a free value that is known only by its name and operands.
fn term(name: &str, operands: Vec<Value>) -> Value {
    Value::operation(name, &Type::Other, operands)
}

impl<'a> Step<'a> {
    /// Executes `function` on an accumulator of type `ty`.
    pub fn run(items: &'a Items, function: &'a Function, ty: Type) -> Option<Store> {
        let (scope, store) = Default::default();
        let mut step = Step { items, scope, store, generation: 0, guard: None, fuel: FUEL, depth: 0 };
        let accumulator = Symbol::Reference(Place { path: Vec::new(), keys: Vec::new(), ty });
        step.apply(function, Vec::new(), vec![accumulator, Symbol::Free(Value::Element)])?;
        Some(step.store)
    }

    /// Executes a function or closure whose body sees the variables of `scope`.
    pub fn apply(
        &mut self,
        function: &'a Function,
        scope: Vec<Variable<'a>>,
        arguments: Vec<Symbol<'a>>,
    ) -> Option<Symbol<'a>> {
        (function.parameters.len() == arguments.len()).then_some(())?;
        let outer = std::mem::replace(&mut self.scope, scope);
        function.parameters.iter().zip(arguments).try_for_each(|(pattern, argument)| self.bind(pattern, argument))?;
        let result = self.value(&function.body)?;
        self.scope = outer;
        let exits_early = function.body.contains(&|expr| matches!(expr, Expr::Return(_) | Expr::Try(_)));
        Some(if exits_early || matches!(result, Symbol::Free(_)) { Symbol::Hidden } else { result })
    }

    pub fn variable(&self, expr: &Expr) -> Option<&Variable<'a>> {
        let Expr::Path(path) = expr else { return None };
        self.scope.iter().rev().find(|variable| *path == [variable.name])
    }

    /// Returns whether an expression may read or change the accumulator, or use a value that was computed from it.
    fn depends(&self, expr: &Expr) -> bool {
        let is_free = |it: &Variable| matches!(it.symbol, Symbol::Free(_) | Symbol::Closure { is_free: true, .. });
        expr.contains(&|expr| matches!(expr, Expr::Macro(..)) || self.variable(expr).is_some_and(|it| !is_free(it)))
    }

    /// Starts a generation, and returns a value that equals no other. Free code must not run under a guard.
    pub fn opaque(&mut self) -> Option<Value> {
        self.generation += 1;
        self.store.computes = true;
        self.guard.is_none().then(|| term(&format!("#{}", self.generation), Vec::new()))
    }

    /// Returns the value of a free expression that has no effects.
    fn pure(&self, expr: &Expr) -> Option<Value> {
        fn occurs(part: &Value, whole: &Value) -> bool {
            part == whole || whole.parts().into_iter().any(|inner| occurs(part, inner))
        }
        let computed = match expr {
            Expr::Literal(text, ty) => return Some(Value::operation(text, ty, Vec::new())),
            Expr::Path(path) => {
                return match self.variable(expr) {
                    Some(Variable { changing: Some((number, bound)), .. }) if *bound != self.generation => {
                        Some(term(&format!("#{number} in {}", self.generation), Vec::new()))
                    }
                    Some(variable) => variable.symbol.clone().free(),
                    // The generic arguments of a longer path have been dropped.
                    None => (path.len() == 1).then(|| term(&path[0], Vec::new())),
                };
            }
            Expr::Block(none, None) if none.is_empty() => return Some(Value::tuple(Vec::new())),
            Expr::Field(of, name) => return Some(self.pure(of)?.field(name)),
            Expr::Borrow { is_mutable: false, place } => return self.pure(place),
            Expr::Tuple(items) => {
                return items.iter().map(|item| self.pure(item)).collect::<Option<_>>().map(Value::tuple);
            }
            Expr::Method { receiver, name, .. } if name == "clone" && self.is_getter(expr) => {
                return self.pure(receiver);
            }
            Expr::Method { receiver, name, .. } if self.is_getter(expr) => term(name, vec![self.pure(receiver)?]),
            Expr::Deref(of) => term("*", vec![self.pure(of)?]),
            Expr::Cast(of, ty) if ty.is_scalar() => Value::operation("as", ty, vec![self.pure(of)?]),
            Expr::Binary(sign, left, right) => term(sign, vec![self.pure(left)?, self.pure(right)?]),
            _ => return None,
        };
        // It may panic, so the accumulator must not decide whether it is computed.
        self.guard.as_ref().is_none_or(|guard| occurs(&computed, &guard.other)).then_some(computed)
    }

    fn is_getter(&self, expr: &Expr) -> bool {
        matches!(expr, Expr::Method { name, arguments, .. }
            if arguments.is_empty() && is_listed("clone len", name) && !self.items.declares_method(name))
    }

    /// Returns whether it makes no difference if a condition is evaluated.
    fn is_simple(&self, expr: &Expr) -> bool {
        !self.items.implements("deref eq partial_cmp")
            && !expr.contains(&|expr| match expr {
                Expr::Binary(sign, ..) => !is_listed("== != < <= > >= && ||", sign),
                _ => !matches!(expr, Expr::Literal(..) | Expr::Path(_) | Expr::Field(..) | Expr::Deref(_)),
            })
    }

    /// Evaluates an expression that is moved or copied.
    pub fn value(&mut self, expr: &'a Expr) -> Option<Symbol<'a>> {
        Some(match self.evaluate(expr)? {
            place @ Symbol::Place(_) => self.load(place),
            other => other,
        })
    }

    pub fn values(&mut self, exprs: &'a [Expr]) -> Option<Vec<Symbol<'a>>> {
        exprs.iter().map(|expr| self.value(expr)).collect()
    }

    /// Evaluates an expression that may also be a place.
    pub fn evaluate(&mut self, expr: &'a Expr) -> Option<Symbol<'a>> {
        self.depth = Some(self.depth + 1).filter(|depth| *depth <= DEPTH_MAX)?;
        let result = match (expr, self.variable(expr)) {
            (Expr::Closure(function), _) => {
                // A `move` closure has its own copies of the variables.
                let mut scope = self.scope.clone();
                for variable in &mut scope {
                    self.fuel = self.fuel.checked_sub(1)?;
                    variable.changing = variable.changing.map(|(_, bound)| (self.fuel, bound));
                }
                Symbol::Closure { function, scope: Rc::new(scope), is_free: !self.depends(expr) }
            }
            (_, Some(variable)) if !matches!(variable.symbol, Symbol::Free(_)) => variable.symbol.clone(),
            _ if self.depends(expr) => self.dependent(expr)?,
            (Expr::Block(none, Some(only)), _) if none.is_empty() => self.value(only)?,
            _ => Symbol::Free(self.pure(expr).or_else(|| self.opaque())?),
        };
        let is_computed = |expr: &Expr| matches!(expr, Expr::Binary(..) | Expr::Deref(_));
        self.store.computes |= matches!(result, Symbol::Free(_)) && expr.contains(&is_computed);
        self.depth -= 1;
        self.fuel = self.fuel.checked_sub(Some(result.size()).filter(|size| *size <= VALUE_MAX)?)?;
        Some(result)
    }

    fn dependent(&mut self, expr: &'a Expr) -> Option<Symbol<'a>> {
        let outer = self.scope.len();
        let result = match expr {
            Expr::Field(of, name) => self.evaluate(of).and_then(|of| self.field(&of, name))?,
            Expr::Index(of, index) => {
                self.store.indexes = true;
                let list = self.evaluate(of)?.place()?;
                let compared = self.guard.as_ref().map(|guard| guard.held.place.clone());
                let item = list.item(self.value(index)?.free()?).filter(|_| !self.items.implements("index"))?;
                // Indexing may panic, so under a guard it may only repeat that of the guard.
                let repeats = |place: Place| place.path.starts_with(&item.path) && place.keys.starts_with(&item.keys);
                compared.is_none_or(repeats).then_some(Symbol::Place(item))?
            }
            Expr::Borrow { place, .. } => match self.evaluate(place)? {
                Symbol::Place(place) => Symbol::Reference(place),
                held @ Symbol::Held(_) => held,
                _ => return None,
            },
            Expr::Deref(of) => match self.evaluate(of)? {
                Symbol::Reference(place) => Symbol::Place(place),
                Symbol::Held(held) if held.place.ty.is_scalar() => Symbol::Held(held),
                _ => return None,
            },
            Expr::Tuple(items) => Symbol::tuple(self.values(items)?),
            Expr::Struct { path, fields, base } => self.structure(path, fields, base.as_deref())?,
            Expr::Binary("-", ..) if self.items.extends("sub") => return None,
            Expr::Binary("&&" | "||", _, right) if !self.is_simple(right) => return None,
            Expr::Binary(sign, left, right) => {
                let (left, right) = (self.value(left)?, self.value(right)?);
                self.operate(sign, left, right)?
            }
            Expr::Assign(sign, target, value) => {
                let value = self.value(value)?;
                self.assign(*sign, target, value).map(|()| Symbol::Hidden)?
            }
            Expr::Call(callee, arguments) => self.call(callee, arguments)?,
            Expr::Method { receiver, name, turbofish: None, arguments } => self.method(receiver, name, arguments)?,
            Expr::Block(statements, tail) => {
                statements.iter().try_for_each(|statement| self.statement(statement))?;
                tail.as_deref().map_or(Some(Symbol::Hidden), |tail| self.value(tail))?
            }
            Expr::If(condition, then, otherwise) if self.depends(condition) => {
                self.guarded(condition, then, otherwise.as_deref())?
            }
            Expr::If(condition, then, otherwise) => {
                self.assume(condition)?;
                let then = self.value(then)?;
                self.scope.truncate(outer);
                then.either(otherwise.as_deref().map_or(Some(Symbol::Hidden), |branch| self.value(branch))?)
            }
            Expr::Match(value, arms) if !self.depends(value) => {
                let results = arms.iter().map(|arm| {
                    self.scope.truncate(outer);
                    self.bind_opaque(&arm.pattern)?;
                    arm.guard.iter().try_for_each(|guard| self.assume(guard))?;
                    self.value(&arm.body)
                });
                results.collect::<Option<Vec<_>>>()?.into_iter().reduce(Symbol::either)?
            }
            Expr::For(pattern, items, body) if !self.depends(items) => {
                self.store.forget_reads();
                self.bind_opaque(pattern)?;
                self.value(body).map(|_| Symbol::Hidden)?
            }
            _ => return None,
        };
        self.scope.truncate(outer);
        Some(result)
    }

    fn statement(&mut self, statement: &'a Statement) -> Option<()> {
        match statement {
            Statement::Expr(expr) => self.value(expr).map(drop),
            Statement::Let { pattern, value: Some(value), otherwise: None } => {
                let value = self.evaluate(value)?;
                self.bind(pattern, value)
            }
            Statement::Let { pattern, value, otherwise } => {
                value.iter().try_for_each(|value| self.assume(value))?;
                otherwise.iter().try_for_each(|block| self.value(block).map(drop))?;
                self.bind_opaque(pattern)
            }
        }
    }

    /// Enters code that runs under a free condition, and binds the names of that condition.
    fn assume(&mut self, condition: &'a Expr) -> Option<()> {
        match condition {
            _ if self.depends(condition) => None,
            Expr::Binary("&&", left, right) => self.assume(left).and_then(|()| self.assume(right)),
            Expr::Test(pattern, _) => self.bind_opaque(pattern),
            _ => self.opaque().map(drop),
        }
    }

    /// Executes an `if` that compares a part of the accumulator with a free value. It may only choose between these two.
    fn guarded(&mut self, condition: &'a Expr, then: &'a Expr, otherwise: Option<&'a Expr>) -> Option<Symbol<'a>> {
        let Symbol::Comparison(guard) = self.value(condition).filter(|_| self.guard.is_none())? else { return None };
        let opposite = Comparison { is_other_larger: !guard.is_other_larger, ..guard.clone() };
        self.guard = Some(guard.clone());
        let then = self.value(then)?;
        self.guard = Some(opposite.clone());
        let otherwise = otherwise.map_or(Some(Symbol::Hidden), |branch| self.value(branch))?;
        self.guard = None;
        match ((then, guard), (otherwise, opposite)) {
            ((Symbol::Free(other), guard), (Symbol::Held(held), _))
            | ((Symbol::Held(held), _), (Symbol::Free(other), guard))
                if other == guard.other && held == guard.held =>
            {
                self.combine(guard.selects(), held, other).map(Symbol::Held)
            }
            _ => Some(Symbol::Hidden),
        }
    }

    fn structure(
        &mut self,
        path: &[String],
        given: &'a [(String, Expr)],
        base: Option<&'a Expr>,
    ) -> Option<Symbol<'a>> {
        let Resolved::Own(name) = self.items.names.resolve(path) else { return None };
        let (_, declared) = self.items.constructor(&name).filter(|_| self.is_plain_struct(&name))?;
        let fields = given.iter().map(|(name, value)| Some((name.clone(), self.value(value)?)));
        let mut fields: Vec<_> = fields.collect::<Option<_>>()?;
        if let Some(base) = base {
            let base = self.value(base)?;
            for (name, _) in declared.iter().filter(|(name, _)| given.iter().all(|(set, _)| set != name)) {
                fields.push((name.clone(), self.field(&base, name)?));
            }
        }
        Some(Symbol::Group(fields))
    }

    /// Returns whether `name` is a struct whose fields no destructor can observe.
    pub(crate) fn is_plain_struct(&self, name: &str) -> bool {
        self.items.constructor(name).is_some_and(|(ty, _)| !name.contains("::") && !self.items.has_drop(&ty))
    }

    pub fn field(&self, of: &Symbol<'a>, name: &str) -> Option<Symbol<'a>> {
        match of {
            Symbol::Place(place) | Symbol::Reference(place) => place.field(self.items, name).map(Symbol::Place),
            Symbol::Held(held) if held.operands.is_empty() => {
                Some(Symbol::Held(Held { place: held.place.field(self.items, name)?, ..held.clone() }))
            }
            // A free field could be changed through a reference that the group holds.
            Symbol::Group(fields) => fields.iter().find(|(field, _)| field == name).map(|(_, symbol)| match symbol {
                Symbol::Free(_) => Symbol::Hidden,
                other => other.clone(),
            }),
            _ => None,
        }
    }

    fn assign(&mut self, sign: Option<&str>, target: &'a Expr, mut value: Symbol<'a>) -> Option<()> {
        if let (None, Expr::Tuple(targets)) = (sign, target) {
            let mut targets = targets.iter().enumerate();
            return targets
                .try_for_each(|(at, target)| self.assign(None, target, self.field(&value, &at.to_string())?));
        }
        let Symbol::Place(place) = self.evaluate(target)? else { return None };
        if let (Some("+"), Some(function)) = (sign, self.items.add_assign(&place.ty)) {
            return self.inline(&function, vec![Symbol::Reference(place), value]).map(drop);
        }
        if let Some(sign) = sign {
            value = self.operate(sign, Symbol::Place(place.clone()), value)?;
        }
        self.write(&place, value)
    }

    fn bind_opaque(&mut self, pattern: &'a Pattern) -> Option<()> {
        self.opaque()?;
        self.bind_free(pattern, None)
    }

    /// Binds the names of a pattern to free values. `field` is set if the whole is the element or one of its fields.
    fn bind_free(&mut self, pattern: &'a Pattern, field: Option<Value>) -> Option<()> {
        match pattern {
            Pattern::Any | Pattern::Compare(_) => Some(()),
            Pattern::Name { name, is_mutable, inner, .. } => {
                self.fuel = self.fuel.checked_sub(1)?;
                let changing = (*is_mutable || field.is_none()).then_some((self.fuel, self.generation));
                let value = field.unwrap_or_else(|| term(&format!("#{} at first", self.fuel), Vec::new()));
                self.scope.push(Variable { name, symbol: Symbol::Free(value), changing });
                inner.iter().try_for_each(|inner| self.bind_free(inner, None))
            }
            Pattern::Fields(_, fields) => fields
                .iter()
                .try_for_each(|(name, inner)| self.bind_free(inner, field.as_ref().map(|of| of.field(name)))),
            Pattern::Typed(inner, Type::Ref(_)) if self.items.implements("deref") => self.bind_free(inner, None),
            Pattern::Typed(inner, _) | Pattern::Reference(inner) => self.bind_free(inner, field),
            Pattern::Or(all) | Pattern::Unplaced(_, all) => {
                all.iter().try_for_each(|inner| self.bind_free(inner, None))
            }
        }
    }

    /// Binds the names of an irrefutable pattern.
    fn bind(&mut self, pattern: &'a Pattern, symbol: Symbol<'a>) -> Option<()> {
        match (pattern, symbol) {
            (_, Symbol::Free(value)) => self.bind_free(pattern, super::fields_of(&value).map(|_| value)),
            (Pattern::Any, _) => Some(()),
            // The parameter of the step itself is not coerced.
            (Pattern::Typed(inner, _), symbol) if self.depth == 0 || !self.items.implements("deref") => {
                self.bind(inner, symbol)
            }
            // Free code could replace such a closure.
            (Pattern::Name { is_mutable: true, .. }, Symbol::Closure { is_free: true, .. }) => {
                self.bind_free(pattern, None)
            }
            (Pattern::Name { name, by_reference, inner: None, .. }, symbol) => {
                let symbol = match (symbol, by_reference) {
                    (Symbol::Place(place), true) => Symbol::Reference(place),
                    (_, true) => return None,
                    (place @ Symbol::Place(_), false) => self.load(place),
                    (other, false) => other,
                };
                self.scope.push(Variable { name, symbol, changing: None });
                Some(())
            }
            // Behind a reference, `mut` binds a copy.
            (Pattern::Fields(_, fields), Symbol::Reference(place)) if !pattern.binds_mutably() => fields
                .iter()
                .try_for_each(|(name, inner)| self.bind(inner, Symbol::Reference(place.field(self.items, name)?))),
            (Pattern::Fields(_, fields), whole @ (Symbol::Place(_) | Symbol::Held(_) | Symbol::Group(_))) => {
                fields.iter().try_for_each(|(name, inner)| self.bind(inner, self.field(&whole, name)?))
            }
            _ => None,
        }
    }
}
