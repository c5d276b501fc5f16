//! Selections: lists in which sweeps store their items, and which nothing but a later sweep can read.
//!
//! The items keep a symbol for the key of their entry, so the later sweep may access the entries with this key, and no others.
//! A function may return a selection. Its *tails*, the expressions whose value it returns, then set their items aside and count as empty
//! lists, so a selection never becomes an ordinary value.

use super::shared::Global;
use super::state::{Place, SELECTION};
use super::{EMPTY, Evaluated, Evaluator, Operand, Typed};
use crate::names::Resolved;
use crate::syntax::{Expr, Function, Pattern};
use crate::types::{Container, Type};
use crate::unknown;
use crate::value::Value;
use std::cell::RefCell;

/// The items of a variable that sweeps have filled.
pub(super) struct Selection {
    item: Typed,
    /// Whether a sweep has read it. An item that is added later could reach that sweep in a loop, so none may be.
    is_read: bool,
}

/// Returns the name under which the scope holds the number of the selection `name`. No variable has such a name.
fn number_name(name: &str) -> String {
    format!("number of {name}")
}

/// The evaluation of a call that may return a selection.
#[derive(Default)]
pub(super) struct Returned {
    /// The addresses of the expressions whose value would be that of the call.
    tails: Vec<*const Expr>,
    /// Any item of the selections among them.
    item: Option<Typed>,
}

/// Lists the body of a function, and the operands of its own `return`s.
pub(super) fn tails(function: &Function) -> Vec<*const Expr> {
    fn returned(body: &Expr) -> Vec<*const Expr> {
        let found = RefCell::new(Vec::new());
        body.contains(&|expr| {
            if let Expr::Return(Some(value)) = expr {
                found.borrow_mut().push(&raw const **value);
            }
            false
        });
        found.into_inner()
    }
    let is_own = |value: &*const Expr| {
        !function.body.contains(&|expr| matches!(expr, Expr::Closure(inner) if returned(&inner.body).contains(value)))
    };
    returned(&function.body).into_iter().filter(is_own).chain([&raw const function.body]).collect()
}

/// Returns an item that may be either of two.
fn either(one: &Typed, other: Typed, at: &Expr) -> Typed {
    let value = Value::from(unknown::VARIES.at(at)).select(one.value.clone(), other.value);
    Typed { value, ty: one.ty.completed(&other.ty) }
}

/// Returns whether every branch of a value is an empty list.
fn is_empty(list: &Value) -> bool {
    match list {
        Value::If(parts) => parts[1..].iter().all(is_empty),
        Value::Operation(name, Type::Std(Container::Vec, _), items) => {
            items.is_empty() && (name == EMPTY || name == "[]")
        }
        _ => false,
    }
}

impl Evaluator<'_> {
    /// Evaluates `let pattern = value` if it makes a selection, takes a whole table, or starts a list for sweeps to fill. Returns
    /// whether it does.
    pub(super) fn selection(&mut self, pattern: &Pattern, value: &Expr) -> Evaluated<bool> {
        let bare = if let Pattern::Typed(inner, _) = pattern { &**inner } else { pattern };
        let Pattern::Name { name, by_reference: false, inner: None, .. } = bare else { return Ok(false) };
        let item = match value {
            _ if !self.may_write_shared() => None,
            _ if self.global.as_ref().is_some_and(|it| it.selects_into_lists) && self.is_empty_list(value) => {
                Some(Typed::NEVER)
            }
            _ if self.detached(value)?.is_some() => self.first_item(value, "into_iter")?,
            _ => self.selected(value, pattern.ty())?,
        };
        let (Some(item), Some(Global { selections, .. })) = (item, &mut self.global) else { return Ok(false) };
        let ty = Type::Int(Some("usize"));
        let number = Typed { value: Value::operation(&selections.len().to_string(), &ty, Vec::new()), ty };
        selections.push(Selection { item, is_read: false });
        self.scope.push((number_name(name), Operand::Value(number)));
        self.scope.push((name.clone(), Operand::State(Place::behind_reference(SELECTION))));
        Ok(true)
    }

    /// Returns an item of `list`, an expression of the type `hint`, if it collects a pass or is a call that returns a selection.
    pub(super) fn selected(&mut self, list: &Expr, hint: &Type) -> Evaluated<Option<Typed>> {
        if !self.may_write_shared() {
            return Ok(None);
        }
        if !self.returns_list(list)? {
            return self.collected(list, hint);
        }
        let replace = |this: &mut Self, new| this.global.as_mut().map(|it| std::mem::replace(&mut it.returned, new));
        let outer = replace(self, Returned { tails: vec![list], item: None });
        let rest = self.value(list);
        match (replace(self, outer.unwrap_or_default()).and_then(|returned| returned.item), rest?) {
            // Every partition would have the other items.
            (Some(_), rest) if !is_empty(&rest.value) => Err(unknown::SELECTION_USE.at(list)),
            (item, _) => Ok(item),
        }
    }

    /// Returns whether `call` calls a function of the program, or a method of the state, whose result is a `Vec`.
    fn returns_list(&mut self, call: &Expr) -> Evaluated<bool> {
        let path = match call {
            Expr::Method { receiver, name, .. } => {
                self.place(receiver)?.and_then(|it| self.items.method(it.ty(), name))
            }
            Expr::Call(callee, _) => match &**callee {
                Expr::Path(path) => match self.items.names.resolve(path) {
                    Resolved::Own(path) => Some(path),
                    _ => None,
                },
                _ => None,
            },
            _ => None,
        };
        let function = path.and_then(|path| self.items.function(&path)?.ok());
        Ok(function.is_some_and(|function| matches!(function.result, Type::Std(Container::Vec, _))))
    }

    fn collected(&mut self, list: &Expr, hint: &Type) -> Evaluated<Option<Typed>> {
        let Expr::Method { receiver, name, turbofish, .. } = list else { return Ok(None) };
        // A set would merge the items of different entries.
        let is_list = matches!(turbofish.as_ref().unwrap_or(hint), Type::Std(Container::Vec, _));
        if name != "collect" || !is_list || self.items.implements("collect from_iter") {
            return Ok(None);
        }
        self.pass(receiver)?.map(|pass| self.sweep(list, |this| this.adapted(pass, list))).transpose()
    }

    pub(super) fn is_tail(&self, expr: &Expr) -> bool {
        self.global.as_ref().is_some_and(|it| !it.is_in_sweep && it.returned.tails.contains(&std::ptr::from_ref(expr)))
    }

    /// Runs `inner` while `tails` are tails too.
    pub(super) fn with_tails(
        &mut self,
        tails: Vec<*const Expr>,
        inner: impl FnOnce(&mut Self) -> Evaluated,
    ) -> Evaluated {
        let Some(Global { returned, .. }) = &mut self.global else { return inner(self) };
        let outer = returned.tails.len();
        returned.tails.extend(tails);
        let result = inner(self);
        self.global.iter_mut().for_each(|global| global.returned.tails.truncate(outer));
        result
    }

    /// Evaluates a tail, which has the type `Vec`.
    pub(super) fn tail(&mut self, expr: &Expr, hint: &Type) -> Evaluated {
        let ty = Type::of(Container::Vec, Type::Infer);
        let item = match self.place(expr)? {
            Some(place) => Some(self.read_selection(expr).ok_or_else(|| place.misused(expr))?),
            None => self.collected(expr, &ty)?,
        };
        if let (Some(item), Some(Global { returned, .. })) = (item, &mut self.global) {
            returned.item = Some(either(returned.item.as_ref().unwrap_or(&Typed::NEVER), item, expr));
            return Ok(Typed { value: Value::operation(EMPTY, &ty, Vec::new()), ty });
        }
        let inner: Vec<&Expr> = match expr {
            Expr::Block(_, tail) => tail.as_deref().into_iter().collect(),
            Expr::If(_, then, otherwise) => otherwise.as_deref().into_iter().chain([&**then]).collect(),
            Expr::Match(_, arms) => arms.iter().map(|arm| &arm.body).collect(),
            _ => Vec::new(),
        };
        self.with_tails(inner.into_iter().map(std::ptr::from_ref).collect(), |this| this.compute(expr, hint))
    }

    /// Evaluates `list.push(item)` in a sweep.
    pub(super) fn select(&mut self, list: &Expr, item: &Expr, at: &Expr) -> Evaluated<()> {
        let item = self.value(item)?;
        // A coercion could turn the key of the entry into another value.
        let is_exact = !self.items.implements("deref");
        let open = self.selection_of(list).filter(|selection| is_exact && !selection.is_read);
        let known = &mut open.ok_or_else(|| unknown::SELECTION_USE.at(at))?.item;
        *known = either(known, item, at);
        Ok(())
    }

    /// Returns an item of the selection that `expr` names or borrows. None may be added afterwards.
    pub(super) fn read_selection(&mut self, expr: &Expr) -> Option<Typed> {
        let selection = self.selection_of(expr)?;
        selection.is_read = true;
        Some(selection.item.clone())
    }

    /// Returns the items of the variable that `expr` names or borrows, which must be a selection. A mutable borrow does not count,
    /// because the key in an item could be changed through it.
    fn selection_of(&mut self, expr: &Expr) -> Option<&mut Selection> {
        let Expr::Path(path) = (if let Expr::Borrow { place, is_mutable: false } = expr { &**place } else { expr })
        else {
            return None;
        };
        let Operand::Value(number) = self.variable(&vec![number_name(&path.join("::"))])? else { return None };
        let number: usize = number.value.as_constant()?.parse().ok()?;
        self.global.as_mut()?.selections.get_mut(number)
    }

    fn is_empty_list(&self, expr: &Expr) -> bool {
        match expr {
            Expr::List { is_array: false, items, .. } => items.is_empty(),
            Expr::Cast(list, _) => self.is_empty_list(list),
            _ => self.arguments_of("Vec::new", expr).is_some(),
        }
    }
}
