//! Sweeps: the ways in which a global event may use a partitioned table. Each treats every entry by itself.

use super::shared::Global;
use super::state::{Place, UNUSABLE};
use super::{Evaluated, Evaluator, Operand, Typed};
use crate::items::is_listed;
use crate::names::Resolved;
use crate::syntax::{Expr, Pattern, Statement};
use crate::types::{Container, Type};
use crate::unknown;
use crate::value::{SOME, Value};

/// Methods of tables that return an iterator over all entries.
const ITERATORS: &str = "drain into_iter into_keys into_values iter iter_mut keys values values_mut";
/// Adapters that treat each item by itself.
const ADAPTERS: &str = "cloned copied filter filter_map flat_map map";

/// An iterator over all entries of a partitioned table, or over a selection.
pub(super) struct Pass<'e> {
    /// An item before any adapter.
    item: Typed,
    /// The adapters with their arguments, the last one first.
    adapters: Vec<(&'e str, &'e [Expr])>,
}

fn lent(Typed { value, ty }: Typed, is_lent: bool) -> Typed {
    Typed { value, ty: if is_lent { ty.reference() } else { ty } }
}

impl<'a> Evaluator<'a> {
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
                    this.bind(pattern, Operand::Value(item))?;
                    this.run_to_end(expr, |this| this.value(body))
                })?;
            }
            Expr::Loop(Some(condition), body) if self.may_write_shared() => return self.drain(condition, body, expr),
            Expr::If(condition, body, None) => {
                let Expr::Test(pattern, entry) = &**condition else { return Ok(false) };
                let Some(pattern) = self.content(pattern) else { return Ok(false) };
                if !self.existing_entry(entry)? {
                    return Ok(false);
                }
                self.sweep(expr, |this| {
                    this.bind(pattern, Operand::Value(Typed::unknown(unknown::MUTABLE, entry, Type::Other)))?;
                    // A `continue` would belong to a loop around the sweep.
                    match body.contains(&|inner| matches!(inner, Expr::Continue)) {
                        true => Err(unknown::LEAVES_SWEEP.at(expr)),
                        false => this.run_to_end(expr, |this| this.value(body)),
                    }
                })?;
            }
            Expr::Call(..) => {
                let Some([one, other]) = self.arguments_of("swap", expr) else { return Ok(false) };
                let (one, other) = (self.place(one)?, self.place(other)?);
                self.global.iter_mut().for_each(|global| global.moves_tables = true);
                // Swapping two references would change what their names mean.
                let are_tables = [one, other].iter().flatten().all(Place::is_borrowed_once);
                return Ok(self.may_write_shared() && are_tables && self.are_partitioned_alike(one, other));
            }
            Expr::Assign(None, target, value) => {
                let Some(table) = self
                    .place(target)?
                    .filter(|it| (it.is_table() || it.is_group() && !it.is_shared()) && !it.is_borrowed())
                else {
                    return Ok(false);
                };
                let source = self.detached(value)?;
                if !self.are_partitioned_alike(Some(table), source)
                    && !table.is_emptied_by(&self.value_as(value, table.ty())?.value)
                {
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
                    ("for_each", [Expr::Closure(body)]) => {
                        let Some(pass) = self.pass(receiver)? else { return Ok(false) };
                        self.sweep(expr, |this| {
                            let item = this.adapted(pass, expr)?;
                            this.apply_closure(body, vec![Operand::Value(item)]).map(drop)
                        })?;
                    }
                    ("push", [emitted]) if is_output => self.emit(None, emitted, expr)?,
                    ("extend", [emitted]) if is_output => self.emit(Some(emitted), emitted, expr)?,
                    ("push", [item]) if place.is_some_and(|it| it.is_selection()) && !self.may_write_shared() => {
                        self.select(receiver, item, expr)?;
                    }
                    // Sorting gives the items of one key the same order, whichever others the list has.
                    ("sort" | "sort_unstable", []) if place.is_some_and(|it| it.is_selection()) => {
                        return Ok(self.may_write_shared() && !self.items.implements("cmp lt partial_cmp"));
                    }
                    ("append", [list @ Expr::Borrow { place, is_mutable: true }]) if is_output => {
                        self.emit(Some(place), list, expr)?
                    }
                    _ => return Ok(false),
                }
            }
            _ => return Ok(false),
        }
        Ok(true)
    }

    /// Returns the arguments of `expr` if it calls `function` of the standard library.
    pub(super) fn arguments_of<'e>(&self, function: &str, expr: &'e Expr) -> Option<&'e [Expr]> {
        let Expr::Call(callee, arguments) = expr else { return None };
        let Expr::Path(path) = &**callee else { return None };
        let is_called =
            self.variable(path).is_none() && self.items.names.resolve(path) == Resolved::Std(function.into());
        is_called.then_some(arguments.as_slice())
    }

    fn record_output(&mut self) {
        if let Some(Global { is_in_sweep, emits, .. }) = &mut self.global {
            *(if *is_in_sweep { &mut emits.per_entry } else { &mut emits.once }) = true;
        }
    }

    /// Evaluates the `argument` of a method that appends to the output list: all of `items`, or else one element.
    fn emit(&mut self, items: Option<&Expr>, argument: &Expr, at: &Expr) -> Evaluated<()> {
        let Some(pass) = items.map(|items| self.pass(items)).transpose()?.flatten() else {
            self.record_output();
            let emitted = self.value(argument)?.value;
            self.record_results(emitted, items.is_some(), at);
            return Ok(());
        };
        self.sweep(at, |this| {
            this.record_output();
            this.adapted(pass, at).map(drop)
        })
    }

    /// Evaluates the body of the sweep `at`, which must not leave it.
    fn run_to_end(&mut self, at: &Expr, body: impl FnOnce(&mut Self) -> Evaluated) -> Evaluated<()> {
        let before = (self.exits.len(), self.jumps, self.breaks);
        body(self)?;
        if before == (self.exits.len(), self.jumps, self.breaks) { Ok(()) } else { Err(unknown::LEAVES_SWEEP.at(at)) }
    }

    /// Returns the pattern within `Some(..)`.
    fn content<'p>(&self, pattern: &'p Pattern) -> Option<&'p Pattern> {
        let Pattern::Fields(Some(path), fields) = pattern else { return None };
        let is_some = matches!(self.items.names.resolve(path), Resolved::Std(name) if name == "Some" || name == SOME);
        fields.first().map(|(_, inner)| inner).filter(|_| is_some)
    }

    /// Returns the partitioned table on which `call` calls one of `methods` outside a sweep, and evaluates the arguments.
    fn called_table(&mut self, call: &Expr, methods: &str) -> Evaluated<Option<Place<'a>>> {
        let Expr::Method { receiver, name, arguments, .. } = call else { return Ok(None) };
        if !self.may_write_shared() || !is_listed(methods, name) || self.items.implements(name) {
            return Ok(None);
        }
        let Some(table) = self.place(receiver)?.filter(Place::is_table) else { return Ok(None) };
        arguments.iter().try_for_each(|argument| self.value(argument).map(drop))?;
        Ok(Some(table))
    }

    /// Evaluates `access` if it has an effect and a result only at the partition that has its entry. Returns whether it is such an access.
    pub(super) fn existing_entry(&mut self, access: &Expr) -> Evaluated<bool> {
        Ok(self.called_table(access, "get get_mut remove")?.is_some())
    }

    /// Returns the partitioned table whose entries `expr` moves or copies into a new table.
    pub(super) fn detached(&mut self, expr: &Expr) -> Evaluated<Option<Place<'a>>> {
        let table = match self.arguments_of("take", expr) {
            Some([table]) => self.place(table)?.filter(Place::is_table),
            _ => self.called_table(expr, "clone split_off")?,
        };
        self.global.iter_mut().for_each(|global| global.moves_tables |= table.is_some());
        Ok(table)
    }

    fn are_partitioned_alike(&self, one: Option<Place<'a>>, other: Option<Place<'a>>) -> bool {
        let [one, other] = [one, other].map(|it| Some(it.filter(Place::is_table)?.swept_key(self.items).value));
        one.is_some() && one == other
    }

    /// Evaluates `while let Some(..) = table.pop_first()`, or the same with `first`, whose body may begin with
    /// `if time > limit { break; }` and then `table.pop_first();`. Returns whether the loop is one of these.
    ///
    /// Such a loop handles the first entry until none is within the limit, so the entries of other keys change nothing for a key.
    fn drain(&mut self, condition: &Expr, body: &Expr, at: &Expr) -> Evaluated<bool> {
        let (Expr::Test(pattern, first), Expr::Block(statements, tail)) = (condition, body) else { return Ok(false) };
        let table = self.called_table(first, "first first_key_value pop_first")?;
        let (Some(table), Some(pattern), Expr::Method { name, .. }) = (table, self.content(pattern), &**first) else {
            return Ok(false);
        };
        let (item, mut rest) = (self.entry_of(table, "iter", name == "pop_first", at), statements.as_slice());
        self.sweep(at, |this| {
            let outer = this.scope.len();
            if this.bind(pattern, Operand::Value(item))?.as_boolean() != Some(true) {
                return Err(unknown::LEAVES_SWEEP.at(at));
            }
            if let [Statement::Expr(test), after @ ..] = rest
                && name != "pop_first"
                && this.stops_at_limit(test, table, outer)?
            {
                rest = after;
                if let [Statement::Expr(Expr::Method { receiver, name, .. }), after @ ..] = rest
                    && name == "pop_first"
                    && !this.items.implements(name)
                    && this.place(receiver)?.is_some_and(|it| it.is_table() && it.name() == table.name())
                {
                    rest = after;
                }
            }
            this.run_to_end(at, |this| this.block(rest, tail.as_deref(), &Type::Infer)).map(|()| true)
        })
    }

    /// Returns whether `test` is `if time > limit { break; }`, where `table` is sorted by `time`, and `limit` is a part of one of
    /// the first `outer` variables.
    fn stops_at_limit(&mut self, test: &Expr, table: Place<'a>, outer: usize) -> Evaluated<bool> {
        let Expr::If(condition, then, None) = test else { return Ok(false) };
        let (
            Expr::Binary(">" | ">=", time, limit) | Expr::Binary("<" | "<=", limit, time),
            Expr::Block(statements, tail),
        ) = (&**condition, &**then)
        else {
            return Ok(false);
        };
        let (([Statement::Expr(only)], None) | ([], Some(only))) = (statements.as_slice(), tail.as_deref()) else {
            return Ok(false);
        };
        let is_computed = |expr: &Expr| !matches!(expr, Expr::Path(_) | Expr::Field(..) | Expr::Deref(_));
        let is_bound = |expr: &Expr| matches!(expr, Expr::Path(path) if self.scope[outer..].iter().any(|(name, _)| *name == path[0]));
        if !matches!(only, Expr::Jump { value: None, has_label: false })
            || time.contains(&is_computed)
            || limit.contains(&|expr| is_computed(expr) || is_bound(expr))
        {
            return Ok(false);
        }
        let (key, time, limit) = (table.swept_key(self.items), self.value(time)?, self.value(limit)?);
        let sorted_by = if matches!(key.ty, Type::Tuple(_)) { key.value.field("0") } else { key.value };
        Ok(time.value == sorted_by && [time, limit].iter().all(|it| matches!(it.ty.peeled(), Type::Int(_))))
    }

    /// Returns the pass that `items` is, if it is one.
    pub(super) fn pass<'e>(&mut self, mut items: &'e Expr) -> Evaluated<Option<Pass<'e>>> {
        let mut adapters = Vec::new();
        while let Expr::Method { receiver, name, arguments, .. } = items {
            if let Some(table) = self.called_table(items, "range range_mut")? {
                return Ok(Some(Pass { item: self.entry_of(table, "iter", false, items), adapters }));
            }
            if self.items.implements(name) || !arguments.iter().all(|it| matches!(it, Expr::Closure(_))) {
                break;
            }
            if is_listed(ITERATORS, name) && arguments.is_empty() {
                return Ok(self.first_item(receiver, name)?.map(|item| Pass { item, adapters }));
            }
            if !is_listed(ADAPTERS, name) {
                break;
            }
            adapters.push((name.as_str(), arguments.as_slice()));
            items = receiver;
        }
        Ok(self.first_item(items, "into_iter")?.filter(|_| adapters.is_empty()).map(|item| Pass { item, adapters }))
    }

    /// Returns an item of `source.iterator()`, if `source` has the entries of a partitioned table, or is a selection.
    pub(super) fn first_item(&mut self, source: &Expr, iterator: &str) -> Evaluated<Option<Typed>> {
        if let Some(table) = self.detached(source)? {
            return Ok(Some(self.entry_of(
                table,
                iterator,
                iterator == "drain" || iterator.starts_with("into_"),
                source,
            )));
        }
        let item = match self.place(source)? {
            Some(table) if table.is_table() => {
                return Ok(Some(self.entry_of(table, iterator, iterator == "drain", source)));
            }
            _ if !is_listed("into_iter iter", iterator) => None,
            Some(place) if place.is_selection() => self.read_selection(source),
            Some(_) => None,
            None => self.selected(source, &Type::Infer)?,
        };
        Ok(item.map(|item| lent(item, iterator == "iter" || matches!(source, Expr::Borrow { .. }))))
    }

    /// Returns an item of `table.iterator()`.
    fn entry_of(&mut self, table: Place<'a>, iterator: &str, is_owned: bool, at: &Expr) -> Typed {
        // Only aggregates need the type of the values.
        let is_typed = self.global.as_ref().is_some_and(|global| global.is_folding || global.has_counters);
        let ty = Some(table.ty().argument(1)).filter(|ty| is_typed && self.items.is_frozen(ty));
        let value = Typed::unknown(unknown::VARIES, at, ty.clone().unwrap_or(Type::Other));
        let (key, value) = (lent(table.swept_key(self.items), !is_owned), lent(value, !is_owned && ty.is_some()));
        if let Some(global) = &mut self.global {
            let tables = if table.has_stable_order(self.items) { &mut global.swept } else { &mut global.hashed };
            tables.push((table.name().into(), key.value.clone()));
        }
        match table.ty().container().is_some_and(Container::is_map) {
            true if iterator.contains("values") => value,
            true if !iterator.contains("keys") => {
                Typed { value: Value::tuple(vec![key.value, value.value]), ty: Type::Tuple(vec![key.ty, value.ty]) }
            }
            _ => key,
        }
    }

    /// Evaluates the closures of a pass, and returns one of its items.
    pub(super) fn adapted(&mut self, Pass { item, adapters }: Pass, at: &Expr) -> Evaluated {
        adapters.into_iter().rev().try_fold(item, |item, (name, arguments)| match (name, arguments) {
            ("map", [Expr::Closure(closure)]) => self.apply_closure(closure, vec![Operand::Value(item)]),
            ("filter_map", [Expr::Closure(closure)]) => {
                let Typed { value, ty } = self.apply_closure(closure, vec![Operand::Value(item)])?;
                Ok(Typed { value: value.if_some(), ty: ty.argument(0) })
            }
            ("filter", [Expr::Closure(closure)]) => {
                self.apply_closure(closure, vec![Operand::Value(lent(item.clone(), true))]).map(|_| item)
            }
            ("cloned" | "copied", []) => Ok(Typed { ty: item.ty.peeled().clone(), ..item }),
            _ => {
                arguments.iter().try_for_each(|closure| self.value(closure).map(drop))?;
                Ok(Typed::unknown(unknown::VARIES, at, Type::Other))
            }
        })
    }

    /// Evaluates code that runs for each entry. It can use only those outer variables that cannot carry anything from one entry to
    /// another, or out of the sweep.
    pub(super) fn sweep<T>(&mut self, at: &Expr, body: impl FnOnce(&mut Self) -> Evaluated<T>) -> Evaluated<T> {
        // A value may be a mutable reference, unless it is a result of arithmetic, or made of the event and copies of the shared state.
        fn may_change(value: &Value) -> bool {
            match value {
                Value::Unknown(why) => !unknown::VARIES.explains(why),
                Value::Operation(name, ..) if is_listed("+ - * / % as .saturating_add .saturating_sub", name) => false,
                other => other.parts().into_iter().any(may_change),
            }
        }
        let items = self.items;
        let is_owned = |ty: &Type| items.is_frozen(ty) && *ty == ty.owned();
        if !self.may_write_shared() {
            return Err(unknown::NESTED_SWEEP.at(at));
        }
        let outer = self.scope.clone();
        for (_, operand) in &mut self.scope {
            if matches!(operand, Operand::Closure(_))
                || matches!(operand, Operand::Value(it) if !it.value.is_known() && (!is_owned(&it.ty) || may_change(&it.value)))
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
