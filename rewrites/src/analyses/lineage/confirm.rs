//! The keys that may route elements, and those that may partition the state of a `scan`.
//!
//! Candidates come from the modules `state` and `tables`. One is offered only if `suki-subset` agrees, so the checker has no reason to
//! refuse the plan.

use super::keys::apply;
use super::state::{PartitionedTable, unescaped};
use super::{Entries, EntryKey, Known, Memo, tables};
use crate::Key;
use std::rc::Rc;
use suki_ir::{Closure, Ty};
use suki_subset::{Accesses, Passed, Reader, Sharing, Type, Unknown, Value};

/// The initializer, the step and the element type of a `scan`.
type Scan = (Closure, Closure, Ty);

/// The cached results of the subset's checks.
#[derive(Clone, Debug, Default)]
pub(super) struct Confirmed {
    keys: Known<Ty, bool>,
    routes: Known<(Closure, Ty), bool>,
    splits: Known<(Closure, Closure, Ty, Key), bool>,
    tables: Known<Scan, Rc<Entries>>,
    copies: Known<Scan, Rc<[(Key, Key)]>>,
    shared: Known<Scan, Option<Rc<Entries>>>,
}

/// Returns whether the key that [`super::Entries`] prints for `value` compiles. That text clones each field and omits every `&`, `*`
/// and coercion, and its inlined constants are visible to rustc's overflow lint.
pub(super) fn compiles(reader: &Reader<'_>, value: &Value) -> bool {
    let is_boxed = |operand: &Value| matches!(reader.type_of(operand), Type::Ref(_));
    let is_number =
        |operand: &Value| matches!(reader.type_of(operand), Type::Int(_) | Type::Float(_) | Type::Bool | Type::Char);
    let is_constant = |operand: &Value| matches!(operand, Value::Operation(_, _, none) if none.is_empty());
    let literal =
        |operand: &Value| if let Value::Operation(text, ..) = operand { text.parse::<u128>().ok() } else { None };
    let fits = match value {
        Value::Is(subject, _) | Value::Payload(subject, ..) => !is_boxed(subject),
        Value::Operation(_, _, operands) if operands.iter().any(is_boxed) => false,
        Value::Operation(name, _, operands) if name.starts_with('.') => {
            operands.iter().skip(1).all(|argument| is_number(argument) || is_constant(argument))
        }
        Value::Operation(name, _, operands) if name.ends_with("()") => operands
            .iter()
            .all(|argument| is_number(argument) || !(is_constant(argument) || matches!(argument, Value::Tuple(_)))),
        Value::Operation(name, ty, operands) if operands.len() == 2 && !name.starts_with(char::is_alphabetic) => {
            let bits = ty.to_string().get(1..).and_then(|bits| bits.parse().ok()).unwrap_or(64);
            let overflows = match name.as_str() {
                "<<" | ">>" => literal(&operands[1]).is_some_and(|amount| amount >= bits),
                "+" | "-" | "*" => operands.iter().all(|operand| literal(operand).is_some()),
                _ => false,
            };
            operands.iter().all(is_number) && !overflows
        }
        _ => true,
    };
    fits && value.parts().into_iter().all(|part| compiles(reader, part))
}

/// Returns the positions at which `key` partitions the accessed tables, if there are any and `stated` is wrong.
fn corrected(accesses: &Accesses<'_>, key: &Value, stated: &[PartitionedTable]) -> Option<Vec<PartitionedTable>> {
    accesses.are_partitioned_at(key, stated).err().and_then(|_| accesses.partitioning(key))
}

/// Corrects the tables of a key of the untyped reader, and returns whether they then cover all `accesses`.
///
/// That reader must not change, and it overlooks accesses through an alias with a raw or capitalized name.
fn cover_accesses(reader: &Reader<'_>, accesses: &Accesses<'_>, entry: &mut EntryKey) -> bool {
    let stated = unescaped(&entry.tables);
    let Some(found) = corrected(accesses, &apply(reader, &entry.key, &Value::Element), &stated) else {
        return accesses.iter().all(|(accessed, ..)| stated.iter().any(|(table, _)| table.join(".") == accessed));
    };
    entry.tables = found;
    entry.tables.iter().flat_map(|(table, position)| table.iter().chain(position)).all(|it| tables::is_member(it))
}

impl Memo {
    /// Returns whether equal values of a type have equal encodings.
    pub(crate) fn is_key(&self, ty: &Ty) -> bool {
        self.confirmed.keys.get(ty, || self.subset().over(ty).hashable(&Value::Element).is_ok())
    }

    /// Returns whether elements whose fields at `group` are equal have the same `key`.
    pub(crate) fn follows_from_equality(&self, element: &Ty, group: &[&str], key: &Key) -> bool {
        let reader = self.subset().over(element);
        let group = group.iter().fold(Value::Element, |value, name| value.field(name));
        reader.follows_from_equality(&group, &apply(&reader, key, &Value::Element))
    }

    /// Returns whether `key` is a known function of the element with a hashable result, and cannot panic.
    pub(crate) fn can_route(&self, key: &Key, element: &Ty) -> bool {
        let is_hashable = || {
            let reader = self.subset().over(element);
            reader.hashable(&apply(&reader, key, &Value::Element)).is_ok()
        };
        match key {
            Key::Path(_) => is_hashable(),
            Key::Tuple(keys) => keys.iter().all(|key| self.can_route(key, element)),
            Key::Closure(closure) => self.confirmed.routes.get(&(closure.clone(), element.clone()), || {
                // A stored plan may have a key that can overflow, and its layout must stay known. New plans avoid such keys.
                let reader = self.subset().over(element);
                is_hashable() && reader.total_except_overflow(closure.text(), Passed::ByReference).is_ok()
            }),
        }
    }

    /// Returns whether elements with different values of `key` access different entries of a scan's state, and the key compiles.
    pub(crate) fn separates(&self, key: &Key, init: &Closure, step: &Closure, element: &Ty) -> bool {
        self.confirmed.splits.get(&(init.clone(), step.clone(), element.clone(), key.clone()), || {
            let reader = self.subset().over(element);
            let accesses = reader.accesses(init.text(), step.text());
            let value = apply(&reader, key, &Value::Element);
            compiles(&reader, &value) && accesses.and_then(|accesses| accesses.are_separated_by(&value)).is_ok()
        })
    }

    /// Returns the candidate keys of a scan whose state consists of tables, for elements of type `element`.
    ///
    /// These are the keys of [`Memo::entries`] that cover all accesses and, if none of them is confirmed, those that types reveal.
    pub fn table_keys(&self, init: &Closure, step: &Closure, element: &Ty) -> Rc<Entries> {
        self.confirmed.tables.get(&(init.clone(), step.clone(), element.clone()), || {
            let is_confirmed = |key: &Key| self.can_route(key, element) && self.separates(key, init, step, element);
            let (mut keys, reader) = (self.entries(init, step).keys.clone(), self.subset().over(element));
            if !keys.is_empty()
                && let Ok(accesses) = reader.accesses(init.text(), step.text())
            {
                keys.retain_mut(|entry| cover_accesses(&reader, &accesses, entry));
            }
            if !keys.iter().any(|entry| is_confirmed(&entry.key))
                && self.subset().scan_has_table(init.text(), step.text())
            {
                let found = tables::keys((self.subset(), &self.functions), (init, step), element).unwrap_or_default();
                keys.extend(found.into_iter().filter(|entry| is_confirmed(&entry.key)));
            }
            Rc::new(Entries { keys })
        })
    }

    /// Returns the keys of a scan that can be partitioned only behind a barrier, because its partitions share a part of its state.
    ///
    /// If they share all of it, the result is one placeholder key without tables.
    pub fn shared_keys(&self, init: &Closure, step: &Closure, element: &Ty) -> Option<Rc<Entries>> {
        self.confirmed.shared.get(&(init.clone(), step.clone(), element.clone()), || {
            let needs_none =
                |it: &EntryKey| self.can_route(&it.key, element) && self.separates(&it.key, init, step, element);
            if self.table_keys(init, step, element).keys.iter().any(needs_none) {
                return None;
            }
            let first = |frequent: &[Value]| self.divisions(init, step, element, frequent).next().map(|(_, keys)| keys);
            let accumulating = || self.subset().over(element).accumulating_variants(init.text(), step.text());
            first(&[]).or_else(|| accumulating().chunks(1).find_map(first))
        })
    }

    /// Lists the ways to divide the state of a scan behind a barrier, each with its keys. See [`Reader::sharings_for`].
    pub(crate) fn divisions<'a>(
        &'a self,
        init: &Closure,
        step: &'a Closure,
        element: &'a Ty,
        frequent: &[Value],
    ) -> impl Iterator<Item = (Sharing<'a>, Rc<Entries>)> + use<'a> {
        // Snapshots hold such a table entry by entry, and would hold a shared one as a whole.
        let is_saved_by_entry =
            self.entries(init, step).keys.iter().flat_map(|it| &it.tables).any(|(table, _)| table.is_empty())
                && !self.subset().has_comparable_entries(init.text(), step.text());
        let reader = self.subset().over(element);
        reader.sharings_for(init.text(), step.text(), frequent).filter_map(move |sharing| {
            let mut keys = Vec::new();
            if !sharing.copies_all_tables() {
                keys = tables::keys_of((self.subset(), &self.functions), &sharing.accesses, element).ok()?;
                keys.retain_mut(|entry| {
                    let value = apply(&reader, &entry.key, &Value::Element);
                    // The search for keys ignores sweeps, which may rely on another position.
                    if let Some(tables) = corrected(&sharing.accesses, &value, &entry.tables) {
                        entry.tables = tables;
                    }
                    self.can_route(&entry.key, element)
                        && compiles(&reader, &value)
                        && sharing.accesses.are_separated_by(&value).is_ok()
                });
            } else if !is_saved_by_entry {
                keys.push(EntryKey { key: Key::whole(), tables: Vec::new() });
            }
            (!keys.is_empty()).then(|| (sharing, Rc::new(Entries { keys })))
        })
    }

    /// Lists the fields of a scan's results that always copy a key by which it can be partitioned, each with that key.
    pub(crate) fn copied_keys(&self, init: &Closure, step: &Closure, element: &Ty) -> Rc<[(Key, Key)]> {
        self.confirmed.copies.get(&(init.clone(), step.clone(), element.clone()), || {
            let (reader, entries) = (self.subset().over(element), self.table_keys(init, step, element));
            let results = reader.pushed(init.text(), step.text()).unwrap_or_default();
            let copied = |(path, value): (Vec<String>, Value)| {
                let field = Key::Path(path);
                let mut keys = tables::fields(&value).into_iter().chain(entries.keys.iter().map(|it| it.key.clone()));
                let key = keys.find(|key| {
                    let expected = apply(&reader, key, &Value::Element);
                    results.iter().all(|result| reader.is_copy(&apply(&reader, &field, result), &expected))
                        && self.separates(key, init, step, element)
                })?;
                Some((field, key))
            };
            results
                .iter()
                .take(1)
                .flat_map(|first| tables::components(self.subset(), &reader, first))
                .filter_map(copied)
                .collect()
        })
    }

    /// Returns the keys by which any plan may have partitioned the state of a scan, with or without a barrier.
    pub fn state_keys(&self, init: &Closure, step: &Closure, element: &Ty) -> Rc<Entries> {
        self.shared_keys(init, step, element).unwrap_or_else(|| self.table_keys(init, step, element))
    }

    /// Returns the reason why elements cannot be routed by the closure `key`.
    pub fn why_not_routed(&self, key: &Closure, element: &Ty) -> Option<Unknown> {
        let reader = self.subset().over(element);
        let hashable = reader.hashable(&reader.result(key.text(), Passed::ByReference, &Value::Element));
        hashable.and_then(|()| reader.total(key.text(), Passed::ByReference)).err()
    }

    /// Returns the reason why a `scan` that has tables cannot be partitioned. With `by_fields`, only projections can route.
    pub fn why_whole(&self, init: &Closure, step: &Closure, element: &Ty, by_fields: bool) -> Option<Unknown> {
        if !self.subset().scan_has_table(init.text(), step.text())
            && !super::TABLES.iter().any(|table| init.mentions(table))
        {
            return None;
        }
        let selects = |key: &Key| match key {
            Key::Closure(key) => suki_ir::projection::selects_by_variant(key),
            other => super::fields(other).is_some(),
        };
        let entries = self.table_keys(init, step, element);
        let keys = || entries.keys.iter().map(|entry| &entry.key).filter(|key| !by_fields || selects(key));
        if keys().any(|key| self.can_route(key, element) && self.separates(key, init, step, element)) {
            return None;
        }
        let partial =
            keys().find_map(|key| if let Key::Closure(key) = key { self.why_not_routed(key, element) } else { None });
        let accesses = self.subset().over(element).accesses(init.text(), step.text());
        let searched = || {
            let why = tables::keys((self.subset(), &self.functions), (init, step), element).err()?;
            accesses.as_ref().ok()?.conflict().or(Some(why))
        };
        let outside = accesses.as_ref().err().cloned();
        Some(outside.or(partial).or_else(searched).unwrap_or_else(|| tables::not_routable("the step")))
    }
}
