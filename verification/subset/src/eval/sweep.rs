//! Sweeps: the ways in which a global event may use a partitioned table. Each treats every entry by itself.
//!
//! A sweep may also store its items in a variable, a *selection*, which nothing but a later sweep can read. The items keep a symbol for
//! the key of their entry, so that sweep may access the entries with this key, and no others.

use super::shared::Global;
use super::state::{Place, SELECTION, UNUSABLE};
use super::{Evaluated, Evaluator, Operand, Typed};
use crate::items::is_listed;
use crate::names::Resolved;
use crate::syntax::{Expr, Pattern};
use crate::types::{Container, Type};
use crate::unknown;
use crate::value::Value;

/// Methods of tables that return an iterator over all entries.
const ITERATORS: &str = "drain into_iter into_keys into_values iter iter_mut keys values values_mut";
/// Adapters that treat each item by itself.
const ADAPTERS: &str = "cloned copied filter filter_map flat_map map";

/// An iterator over all entries of a partitioned table, or over a selection.
struct Pass<'e> {
    /// An item before any adapter.
    item: Typed,
    /// The adapters with their arguments, the last one first.
    adapters: Vec<(&'e str, &'e [Expr])>,
}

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

impl Evaluator<'_> {
    /// Evaluates `expr` if it is a sweep of a global event, or emits elements. Returns whether it is.
    pub(super) fn sweep_or_output(&mut self, expr: &Expr) -> Evaluated<bool> {
        if self.global.is_none() {
            return Ok(false);
        }
        match expr {
            Expr::For(pattern, items, body) => {
                let Some(pass) = self.pass(items)? else { return Ok(false) };
                self.sweep(expr, |this| {
                    let item = this.adapted(pass, expr)?;
                    let exits = (this.exits.len(), this.jumps);
                    this.bind(pattern, Operand::Value(item))?;
                    this.value(body)?;
                    if exits == (this.exits.len(), this.jumps) { Ok(()) } else { Err(unknown::LEAVES_SWEEP.at(expr)) }
                })?;
            }
            Expr::Assign(None, target, value) => {
                let Some(table) = self
                    .place(target)?
                    .filter(|it| (it.is_table() || it.is_group() && !it.is_shared()) && !it.is_borrowed())
                else {
                    return Ok(false);
                };
                let new = self.value_as(value, table.ty())?.value;
                if !table.is_emptied_by(&new) {
                    return Err(table.misused(expr));
                }
                self.sweep(expr, |_| Ok(()))?;
            }
            Expr::Method { receiver, name, arguments, .. } if !self.items.implements(name) => {
                let place = self.place(receiver)?;
                let (is_table, is_output) =
                    (place.is_some_and(|it| it.is_table()), place.is_some_and(|it| it.is_output()));
                match (name.as_str(), arguments.as_slice()) {
                    ("clear", []) if is_table => self.sweep(expr, |_| Ok(()))?,
                    ("retain", [Expr::Closure(keeps)]) if is_table => {
                        let key = self.first_item(receiver, "keys")?;
                        let value = Typed::unknown(unknown::MUTABLE, "the parameter of a closure", Type::Other);
                        let entry =
                            key.into_iter().chain([value]).map(Operand::Value).take(keeps.parameters.len()).collect();
                        self.sweep(expr, |this| this.apply_closure(keeps, entry).map(drop))?
                    }
                    ("for_each", [body @ Expr::Closure(_)]) => {
                        let Some(pass) = self.pass(receiver)? else { return Ok(false) };
                        self.sweep(expr, |this| {
                            this.adapted(pass, expr)?;
                            this.value(body).map(drop)
                        })?;
                    }
                    ("push" | "extend", [emitted]) if is_output => {
                        match self.pass(emitted)?.filter(|_| name == "extend") {
                            Some(pass) => self.sweep(expr, |this| {
                                this.record_output();
                                this.adapted(pass, expr).map(drop)
                            })?,
                            None => {
                                self.record_output();
                                self.value(emitted)?;
                            }
                        }
                    }
                    ("push", [item]) if place.is_some_and(|it| it.is_selection()) && !self.may_write_shared() => {
                        let item = self.value(item)?;
                        // A coercion could turn the key of the entry into another value.
                        let is_exact = !self.items.implements("deref");
                        let open = self.selection_of(receiver).filter(|selection| is_exact && !selection.is_read);
                        let known = &mut open.ok_or_else(|| unknown::SELECTION_USE.at(expr))?.item;
                        let either = Value::from(unknown::VARIES.at(expr)).select(known.value.clone(), item.value);
                        *known = Typed { value: either, ty: known.ty.completed(&item.ty) };
                    }
                    _ => return Ok(false),
                }
            }
            _ => return Ok(false),
        }
        Ok(true)
    }

    /// Evaluates `let pattern = value` if it makes a selection: it collects a pass into a `Vec`, takes a whole table, or starts
    /// a list for sweeps to fill. Returns whether it does.
    pub(super) fn selection(&mut self, pattern: &Pattern, value: &Expr) -> Evaluated<bool> {
        let bare = if let Pattern::Typed(inner, _) = pattern { &**inner } else { pattern };
        let Pattern::Name { name, by_reference: false, inner: None, .. } = bare else { return Ok(false) };
        let item = match value {
            _ if !self.may_write_shared() => return Ok(false),
            _ if self.global.as_ref().is_some_and(|it| it.selects_into_lists) && self.is_empty_list(value) => {
                Typed::NEVER
            }
            Expr::Method { receiver, name, turbofish, .. } if name == "collect" => {
                // A set would merge the items of different entries.
                let is_list = matches!(turbofish.as_ref().unwrap_or(pattern.ty()), Type::Std(Container::Vec, _));
                let is_standard = !self.items.implements(name) && !self.items.implements("from_iter");
                let Some(pass) = self.pass(receiver)?.filter(|_| is_list && is_standard) else { return Ok(false) };
                self.sweep(value, |this| this.adapted(pass, value))?
            }
            Expr::Call(..) => match self.pass(value)? {
                Some(pass) => pass.item,
                None => return Ok(false),
            },
            _ => return Ok(false),
        };
        let Some(Global { selections, .. }) = &mut self.global else { return Ok(false) };
        let ty = Type::Int(Some("usize"));
        let number = Typed { value: Value::operation(&selections.len().to_string(), &ty, Vec::new()), ty };
        selections.push(Selection { item, is_read: false });
        self.scope.push((number_name(name), Operand::Value(number)));
        self.scope.push((name.clone(), Operand::State(Place::behind_reference(SELECTION))));
        Ok(true)
    }

    fn is_empty_list(&self, expr: &Expr) -> bool {
        match expr {
            Expr::List { is_array: false, items, .. } => items.is_empty(),
            _ => self.arguments_of("Vec::new", expr).is_some(),
        }
    }

    /// Returns the arguments of `expr` if it calls `function` of the standard library.
    fn arguments_of<'e>(&self, function: &str, expr: &'e Expr) -> Option<&'e [Expr]> {
        let Expr::Call(callee, arguments) = expr else { return None };
        let Expr::Path(path) = &**callee else { return None };
        let is_called =
            self.variable(path).is_none() && self.items.names.resolve(path) == Resolved::Std(function.into());
        is_called.then_some(arguments.as_slice())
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

    fn record_output(&mut self) {
        if let Some(Global { is_in_sweep, emits, .. }) = &mut self.global {
            *(if *is_in_sweep { &mut emits.per_entry } else { &mut emits.once }) = true;
        }
    }

    /// Returns the pass that `items` is, if it is one.
    fn pass<'e>(&mut self, mut items: &'e Expr) -> Evaluated<Option<Pass<'e>>> {
        let mut adapters = Vec::new();
        while let Expr::Method { receiver, name, arguments, .. } = items {
            if self.items.implements(name) || !arguments.iter().all(|it| matches!(it, Expr::Closure(_))) {
                return Ok(None);
            }
            if is_listed(ITERATORS, name) && arguments.is_empty() {
                return Ok(self.first_item(receiver, name)?.map(|item| Pass { item, adapters }));
            }
            if !is_listed(ADAPTERS, name) {
                return Ok(None);
            }
            adapters.push((name.as_str(), arguments.as_slice()));
            items = receiver;
        }
        Ok(self.first_item(items, "into_iter")?.filter(|_| adapters.is_empty()).map(|item| Pass { item, adapters }))
    }

    /// Returns an item of `source.iterator()`, if `source` is a partitioned table, `mem::take` of one, or a selection.
    fn first_item(&mut self, source: &Expr, iterator: &str) -> Evaluated<Option<Typed>> {
        let taken = self.arguments_of("take", source).and_then(<[Expr]>::first);
        let Some(place) = self.place(taken.unwrap_or(source))? else { return Ok(None) };
        let lent =
            |Typed { value, ty }: Typed, is_lent: bool| Typed { value, ty: if is_lent { ty.reference() } else { ty } };
        if place.is_selection() && is_listed("into_iter iter", iterator) {
            let Some(selection) = self.selection_of(source) else { return Ok(None) };
            selection.is_read = true;
            return Ok(Some(lent(selection.item.clone(), iterator == "iter" || matches!(source, Expr::Borrow { .. }))));
        }
        if !place.is_table() {
            return Ok(None);
        }
        let is_owned = iterator == "drain" || taken.is_some() && iterator.starts_with("into_");
        let (key, value) =
            (lent(place.swept_key(self.items), !is_owned), Typed::unknown(unknown::VARIES, source, Type::Other));
        Ok(Some(match place.ty().container().is_some_and(Container::is_map) {
            true if iterator.contains("values") => value,
            true if !iterator.contains("keys") => {
                Typed { value: Value::tuple(vec![key.value, value.value]), ty: Type::Tuple(vec![key.ty, value.ty]) }
            }
            _ => key,
        }))
    }

    /// Evaluates the closures of a pass, and returns one of its items.
    fn adapted(&mut self, Pass { item, adapters }: Pass, at: &Expr) -> Evaluated {
        adapters.into_iter().rev().try_fold(item, |item, (name, arguments)| match (name, arguments) {
            ("map", [Expr::Closure(closure)]) => self.apply_closure(closure, vec![Operand::Value(item)]),
            ("filter_map", [Expr::Closure(closure)]) => {
                let Typed { value, ty } = self.apply_closure(closure, vec![Operand::Value(item)])?;
                Ok(Typed { value: value.if_some(), ty: ty.argument(0) })
            }
            ("cloned" | "copied", []) => Ok(Typed { ty: item.ty.peeled().clone(), ..item }),
            _ => {
                arguments.iter().try_for_each(|closure| self.value(closure).map(drop))?;
                Ok(if name == "filter" { item } else { Typed::unknown(unknown::VARIES, at, Type::Other) })
            }
        })
    }

    /// Evaluates code that runs for each entry. It can use only those outer variables that cannot carry anything from one entry to
    /// another, or out of the sweep.
    fn sweep<T>(&mut self, at: &Expr, body: impl FnOnce(&mut Self) -> Evaluated<T>) -> Evaluated<T> {
        // A value of a scalar type may be a mutable reference, unless it is computed from the event and copies of the shared state.
        fn may_change(value: &Value) -> bool {
            matches!(value, Value::Unknown(why) if !unknown::VARIES.explains(why))
                || value.parts().into_iter().any(may_change)
        }
        if !self.may_write_shared() {
            return Err(unknown::NESTED_SWEEP.at(at));
        }
        let outer = self.scope.clone();
        for (_, operand) in &mut self.scope {
            if matches!(operand, Operand::Closure(_))
                || matches!(operand, Operand::Value(it) if !it.value.is_known() && (!it.ty.is_scalar() || may_change(&it.value)))
            {
                *operand = Operand::State(Place::behind_reference(UNUSABLE));
            }
        }
        self.global.iter_mut().for_each(|global| global.is_in_sweep = true);
        let result = body(self);
        self.global.iter_mut().for_each(|global| global.is_in_sweep = false);
        self.scope = outer;
        result
    }
}
