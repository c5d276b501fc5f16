//! The methods of the standard library. An `Option` counts as a collection, and a collection as its own iterator.

use super::classes::{Class, ITEM, KEY, Mark, ORDER, VALUE};
use super::code::{Action, Reader};
use suki_subset::code::Expr;

impl Reader<'_> {
    /// Records an access to one entry of a table, and returns the class of its value.
    pub fn access(&mut self, action: Action, table: Class, key: &Expr) -> Class {
        let key = self.expr(key);
        self.classes.store(table, KEY, key);
        self.record(action, table);
        self.classes.field(table, VALUE)
    }

    /// Returns the result of a call, or `None` if the method is not listed. Its arguments have then not been read.
    pub fn library_method(&mut self, receiver: Class, name: &str, arguments: &[Expr]) -> Option<Class> {
        let result = self
            .plain_method(receiver, name, arguments)
            .or_else(|| self.collection_method(receiver, name, arguments))
            .or_else(|| self.iterator_method(receiver, name, arguments))?;
        match name {
            "insert" | "is_some" | "is_none" | "is_some_and" | "is_none_or" => self.record(Action::Test, receiver),
            "iter" | "iter_mut" | "keys" | "values" | "values_mut" => self.record(Action::Sweep, receiver),
            _ => {}
        }
        Some(result)
    }

    fn plain_method(&mut self, receiver: Class, name: &str, arguments: &[Expr]) -> Option<Class> {
        Some(match (name, arguments) {
            ("clone" | "to_owned" | "to_vec" | "cloned" | "copied" | "as_ref" | "as_mut" | "as_slice", [])
            | ("iter" | "iter_mut" | "into_iter" | "index" | "ok", []) => receiver,
            ("len" | "count" | "is_empty" | "is_some" | "is_none" | "to_string" | "dedup", []) => {
                self.classes.marked(Mark::Computed)
            }
            ("max" | "min" | "cmp", [other]) => {
                let other = self.expr(other);
                self.compare(receiver, other)
            }
            ("or", [other]) => self.merge(receiver, other),
            ("then_some" | "then", [value]) => {
                let item = if name == "then" { self.apply(value, &[]) } else { self.expr(value) };
                self.classes.items(item)
            }
            ("next", []) if self.classes.type_name(receiver) == Some(suki_ir::unique_ids::TYPE) => {
                self.classes.marked(Mark::Numbered)
            }
            _ => return None,
        })
    }

    fn collection_method(&mut self, receiver: Class, name: &str, arguments: &[Expr]) -> Option<Class> {
        let item = match (name, arguments) {
            ("get" | "get_mut" | "contains_key", [key]) => self.access(Action::Lookup, receiver, key),
            ("entry", [key]) => self.access(Action::Entry, receiver, key),
            ("remove", [key]) => self.access(Action::Remove, receiver, key),
            ("insert", [key, value @ ..]) => {
                let stored = self.access(Action::Insert, receiver, key);
                value.iter().fold(stored, |stored, value| self.merge(stored, value))
            }
            ("push" | "push_back" | "push_front" | "contains" | "replace", [item]) => {
                let action = match name {
                    "contains" => Action::Lookup,
                    "replace" => Action::Assign(None),
                    _ => Action::Append,
                };
                let item = self.expr(item);
                self.record(action, receiver);
                self.classes.store(receiver, ITEM, item)
            }
            ("extend" | "append" | "chain", [more]) => {
                let more = self.expr(more);
                let item = self.classes.field(more, ITEM);
                if name != "chain" {
                    self.record(Action::Append, receiver);
                }
                self.classes.store(receiver, ITEM, item)
            }
            ("pop" | "pop_front" | "pop_back" | "take" | "clear", []) | ("drain" | "truncate", _) => {
                self.all(arguments);
                self.record(Action::Remove, receiver);
                self.classes.field(receiver, ITEM)
            }
            ("retain", [keeps]) => {
                let is_map = matches!(keeps, Expr::Closure(closure) if closure.parameters.len() == 2);
                let names: &[&str] = if is_map { &[KEY, VALUE] } else { &[ITEM] };
                let parameters = Vec::from_iter(names.iter().map(|name| self.classes.field(receiver, name)));
                self.record(Action::Remove, receiver);
                self.apply(keeps, &parameters)
            }
            ("range" | "range_mut", [bounds]) => {
                let bounds = self.expr(bounds);
                let bound = self.classes.field(bounds, ITEM);
                self.classes.store(receiver, KEY, bound);
                self.classes.mark(bound, Mark::Ordered);
                return Some(receiver);
            }
            ("keys" | "into_keys" | "values" | "values_mut" | "into_values", []) => {
                let [key, value] = [KEY, VALUE].map(|name| self.classes.field(receiver, name));
                return Some(
                    self.classes.record(&[(ITEM, if name.ends_with("keys") { key } else { value }), (ORDER, key)]),
                );
            }
            _ => return None,
        };
        // `Vec::remove` returns the item itself, and only tables have an order by key.
        let is_list = self.classes.known_field(receiver, ORDER) != self.classes.known_field(receiver, KEY);
        Some(if name == "remove" && is_list { self.classes.mark(item, Mark::Opaque) } else { self.classes.items(item) })
    }

    fn iterator_method(&mut self, receiver: Class, name: &str, arguments: &[Expr]) -> Option<Class> {
        // The receiver gets these fields only if the method is listed.
        let [item, order] =
            [ITEM, ORDER].map(|name| self.classes.known_field(receiver, name).unwrap_or_else(|| self.classes.fresh()));
        let result = match (name, arguments) {
            ("unwrap" | "expect" | "unwrap_or_default" | "or_default", _) => item,
            ("unwrap_or" | "or_insert" | "get_or_insert", [other]) => self.merge(item, other),
            ("unwrap_or_else" | "or_insert_with" | "get_or_insert_with", [make]) => {
                let other = self.apply(make, &[]);
                self.classes.merge(item, other)
            }
            ("collect", []) => self.classes.items(item),
            ("flatten", []) => self.classes.items_of(item, order),
            ("filter" | "find" | "and_modify", [closure]) => {
                self.apply(closure, &[item]);
                receiver
            }
            ("any" | "all" | "is_some_and" | "is_none_or" | "for_each", [closure]) => self.apply(closure, &[item]),
            ("map", [closure]) => {
                let item = self.apply(closure, &[item]);
                self.classes.record(&[(ITEM, item), (ORDER, order)])
            }
            ("filter_map" | "flat_map" | "and_then", [closure]) => {
                let inner = self.apply(closure, &[item]);
                self.classes.items_of(inner, order)
            }
            ("map_or", [default, closure]) => {
                let result = self.apply(closure, &[item]);
                self.merge(result, default)
            }
            ("max" | "min" | "sort" | "sort_unstable" | "max_by_key" | "min_by_key" | "sort_by_key", [] | [_]) => {
                let key = arguments.first().map_or(item, |key| self.apply(key, &[item]));
                self.classes.mark(key, Mark::Ordered);
                self.classes.items(item)
            }
            ("next" | "next_back" | "first" | "last" | "front" | "back" | "first_key_value" | "last_key_value", [])
            | ("rev" | "take" | "skip", _) => {
                self.all(arguments);
                self.classes.mark(order, Mark::Ordered);
                self.classes.items(item)
            }
            ("sum", []) => self.classes.mark(item, Mark::Computed),
            _ => return None,
        };
        self.classes.store(receiver, ITEM, item);
        self.classes.store(receiver, ORDER, order);
        Some(result)
    }
}
