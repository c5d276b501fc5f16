//! The shared parts of a state, and sweeps over its partitioned tables. See [`crate::sharing`].

use super::state::{OUTPUT, Place, UNUSABLE};
use super::{Evaluated, Evaluator, Operand, Part, Typed};
use crate::items::is_listed;
use crate::sharing::Emits;
use crate::syntax::{Expr, Function, Pattern};
use crate::types::{Container, Type};
use crate::unknown;
use crate::value::Value;

/// Methods of standard types that cannot change their receiver.
const READS: &str = "as_deref as_ref as_slice as_str back chars contains contains_key copied ends_with first first_key_value front get \
                     get_key_value is_empty is_none is_none_or is_some is_some_and iter keys last last_key_value len map map_or \
                     range starts_with to_string to_vec unwrap unwrap_or unwrap_or_default values";
/// Methods of `Ord` that take a reference to a number as `self`, and return that reference instead of a copy.
const SELECTS: &str = "clamp max min";
/// Methods of tables that return an iterator over all entries.
const ITERATORS: &str = "drain iter iter_mut keys values values_mut";
/// Adapters that treat each item by itself.
const ADAPTERS: &str = "cloned copied filter filter_map flat_map map";

/// The evaluation of a global event.
#[derive(Default)]
pub(super) struct Global {
    is_in_sweep: bool,
    emits: Emits,
}

impl<'a> Evaluator<'a> {
    /// Evaluates the step of a `scan` for an event that every partition applies.
    pub(crate) fn global_step(mut self, step: &Function, state: &'a Part, event: Typed) -> Evaluated<Emits> {
        self.global = Some(Global::default());
        let [state, out] = [state, OUTPUT].map(|part| Operand::State(Place::behind_reference(part)));
        self.apply_closure(step, vec![state, Operand::Value(event), out])?;
        match self.accesses.first() {
            Some(access) => Err(unknown::WHOLE_TABLE.at(&access.text)),
            None => Ok(self.global.unwrap_or_default().emits),
        }
    }

    /// Returns whether the shared state may be changed here: by a global event, outside its sweeps.
    pub(super) fn may_write_shared(&self) -> bool {
        self.global.as_ref().is_some_and(|global| !global.is_in_sweep)
    }

    /// Returns an item that a loop or a method takes from `source`. Its type may lack a `&mut`, so a sweep can use it only if the
    /// source is known.
    pub(super) fn item_of(&self, source: &Value, ty: Type, at: &Expr) -> Typed {
        let may_be_mutable = self.global.is_some() && !source.is_known();
        Typed::unknown(if may_be_mutable { unknown::MUTABLE } else { unknown::VARIES }, at, ty)
    }

    /// Evaluates a use of a shared `place`. Unless it `is_read`, the use may change the place.
    pub(super) fn shared(&self, place: Place<'a>, is_read: bool, at: &Expr) -> Evaluated {
        // A type with interior mutability could change behind a shared reference.
        let is_plain = match place.ty() {
            Type::Std(Container::HashMap | Container::HashSet, of) => of.iter().all(|ty| self.items.is_comparable(ty)),
            // A mutable reference is borrowed again wherever it is passed.
            Type::Ref(target) if **target != Type::Text => false,
            ty => self.items.is_comparable(ty),
        };
        if !(is_read && is_plain || self.may_write_shared()) {
            return Err(unknown::SHARED_NUMBER.at(at));
        }
        Ok(match place.is_borrowed() {
            true => Typed::unknown(unknown::MUTABLE, at, place.ty().clone().reference()),
            false => Typed::unknown(unknown::VARIES, at, place.ty().clone()),
        })
    }

    /// Evaluates a shared `place` that is copied, compared, or passed on.
    pub(super) fn shared_value(&self, place: Place<'a>, at: &Expr) -> Evaluated {
        self.shared(place, !place.is_borrowed() || matches!(at, Expr::Borrow { is_mutable: false, .. }), at)
    }

    /// Evaluates a shared `place` as the receiver of a method that the program does not define for it.
    pub(super) fn shared_receiver(&self, place: Place<'a>, name: &str, at: &Expr) -> Evaluated {
        let is_read = match place.ty() {
            _ if name == "clone" => true,
            Type::Std(..) | Type::Text => is_listed(READS, name),
            _ if place.is_borrowed() && is_listed(SELECTS, name) => false,
            ty => ty.is_scalar() && super::library::find(ty, name).is_some(),
        };
        let is_read = is_read && !self.items.declares_method(name);
        self.shared(place, is_read, at)?;
        // The result of any other method may be a mutable reference.
        Ok(match is_read {
            true => Typed::unknown(unknown::VARIES, at, place.ty().clone()),
            false => Typed::unknown(unknown::MUTABLE, at, Type::Other),
        })
    }

    /// Evaluates an expression that is matched against `patterns`.
    pub(super) fn scrutinee<'p>(&mut self, expr: &Expr, mut patterns: impl Iterator<Item = &'p Pattern>) -> Evaluated {
        match self.place(expr)? {
            Some(place) if place.is_shared() && !patterns.any(Pattern::binds_mutably) => self.shared_value(place, expr),
            _ => self.outside_state(expr),
        }
    }

    /// Evaluates `expr` if it is a sweep of a global event, or emits elements. Returns whether it is.
    pub(super) fn sweep_or_output(&mut self, expr: &Expr) -> Evaluated<bool> {
        if self.global.is_none() {
            return Ok(false);
        }
        match expr {
            Expr::For(pattern, items, body) if self.is_over_entries(items)? => self.sweep(expr, |this| {
                this.adapters(items)?;
                let exits = (this.exits.len(), this.jumps);
                this.bind(pattern, Operand::Value(Typed::unknown(unknown::VARIES, expr, Type::Other)))?;
                this.value(body)?;
                if exits == (this.exits.len(), this.jumps) { Ok(()) } else { Err(unknown::EARLY_EXIT.at(expr)) }
            })?,
            Expr::Method { receiver, name, arguments, .. } if !self.items.declares_method(name) => {
                let place = self.place(receiver)?;
                let (is_table, is_output) =
                    (place.is_some_and(|it| it.is_table()), place.is_some_and(|it| it.is_output()));
                match (name.as_str(), arguments.as_slice()) {
                    ("clear", []) if is_table => self.sweep(expr, |_| Ok(()))?,
                    ("retain", [keeps @ Expr::Closure(_)]) if is_table => {
                        self.sweep(expr, |this| this.value(keeps).map(drop))?
                    }
                    ("for_each", [body @ Expr::Closure(_)]) if self.is_over_entries(receiver)? => {
                        self.sweep(expr, |this| {
                            this.adapters(receiver)?;
                            this.value(body).map(drop)
                        })?
                    }
                    ("extend", [items]) if is_output && self.is_over_entries(items)? => self.sweep(expr, |this| {
                        this.record_output();
                        this.adapters(items)
                    })?,
                    ("push" | "extend", [emitted]) if is_output => {
                        self.record_output();
                        self.value(emitted)?;
                    }
                    _ => return Ok(false),
                }
            }
            _ => return Ok(false),
        }
        Ok(true)
    }

    fn record_output(&mut self) {
        if let Some(Global { is_in_sweep, emits }) = &mut self.global {
            *(if *is_in_sweep { &mut emits.per_entry } else { &mut emits.once }) = true;
        }
    }

    /// Returns whether `items` iterates over all entries of a partitioned table, with adapters that treat each by itself.
    fn is_over_entries(&self, mut items: &Expr) -> Evaluated<bool> {
        while let Expr::Method { receiver, name, arguments, .. } = items {
            if self.items.declares_method(name)
                || !arguments.iter().all(|argument| matches!(argument, Expr::Closure(_)))
            {
                return Ok(false);
            }
            if let Some(place) = self.place(receiver)? {
                return Ok(place.is_table() && is_listed(ITERATORS, name) && arguments.is_empty());
            }
            if !is_listed(ADAPTERS, name) {
                return Ok(false);
            }
            items = receiver;
        }
        Ok(self.place(items)?.is_some_and(|place| place.is_table()))
    }

    /// Evaluates the closures in such an iterator.
    fn adapters(&mut self, mut items: &Expr) -> Evaluated<()> {
        while let Expr::Method { receiver, arguments, .. } = items {
            arguments.iter().try_for_each(|closure| self.value(closure).map(drop))?;
            items = receiver;
        }
        Ok(())
    }

    /// Evaluates code that runs for each entry. It can use only those outer variables that cannot carry anything from one entry to
    /// another, or out of the sweep.
    fn sweep(&mut self, at: &Expr, body: impl FnOnce(&mut Self) -> Evaluated<()>) -> Evaluated<()> {
        // A value of a scalar type may be a mutable reference, unless it is computed from the event and copies of the shared state.
        fn may_change(value: &Value) -> bool {
            matches!(value, Value::Unknown(why) if why.reason != unknown::VARIES.at("").reason)
                || value.parts().into_iter().any(may_change)
        }
        if !self.may_write_shared() {
            return Err(unknown::WHOLE_TABLE.at(at));
        }
        let outer = self.scope.clone();
        for (_, operand) in &mut self.scope {
            if matches!(operand, Operand::Value(it) if !it.value.is_known() && (!it.ty.is_scalar() || may_change(&it.value)))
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
