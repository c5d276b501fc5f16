//! Calls of functions and methods in a [`Walk`].

use super::walk::{Operand, Place, Use, Walk, anything};
use crate::eval::{OF_MAPS, READS};
use crate::items::is_listed;
use crate::limits::CALLS_MAX;
use crate::names::Resolved;
use crate::syntax::Expr;
use crate::value::{NONE, SOME};
use crate::{Type, Value};

/// Methods of numbers and IDs that copy their receiver.
const COPIES: &str = "checked_add checked_sub cmp index max min saturating_add saturating_sub wrapping_add";

/// Returns whether a value is certainly an `Option`.
fn is_option(value: &Value) -> bool {
    match value {
        Value::If(parts) => is_option(&parts[1]) && is_option(&parts[2]),
        other => matches!(other, Value::Made(name, _) if name == SOME || name == NONE),
    }
}

impl Walk<'_> {
    pub fn call(&mut self, callee: &Expr, arguments: &[Expr]) -> Option<Value> {
        let path = match callee {
            Expr::Path(path) if self.variable(path).is_none() => path,
            other => return self.value(other).and_then(|_| self.values(arguments)).map(|_| self.unknown_call()),
        };
        match self.items.names.resolve(path) {
            Resolved::Own(name) if self.items.function(&name).is_some() => self.apply(&name, None, arguments),
            _ => {
                let fields = self.values(arguments)?.into_iter().enumerate().map(|(at, it)| (at.to_string(), it));
                self.trace.has_calls |= self.constructor(path).is_none();
                Some(self.constructed(path, fields.collect()))
            }
        }
    }

    fn unknown_call(&mut self) -> Value {
        self.trace.has_calls = true;
        anything()
    }

    /// Returns whether a method certainly leaves its receiver unchanged. Only for a standard type does that follow from its name.
    fn only_reads(&self, receiver: &Place, method: &str) -> bool {
        match self.plain_field(receiver).map(|at| &self.state.fields[at].ty) {
            _ if method == "clone" => true,
            Some(Type::Std(..) | Type::Text) => is_listed(READS, method),
            Some(Type::Int(_) | Type::Id(_)) => receiver.references == 0 && is_listed(COPIES, method),
            _ => false,
        }
    }

    /// Walks a call of the program's function `path`. If its body cannot be walked, it may use all of its arguments.
    fn apply(&mut self, path: &str, receiver: Option<Operand>, arguments: &[Expr]) -> Option<Value> {
        let mut operands = Vec::from_iter(receiver);
        for argument in arguments {
            operands.push(match self.operand(argument)? {
                Operand::State(place) if place.references == 0 => Operand::Value(self.consume(Operand::State(place))),
                other => other,
            });
        }
        for (index, operand) in operands.iter_mut().enumerate() {
            if let Operand::State(place) = operand {
                place.is_shared |= self.items.only_reads(path, index);
            }
        }
        let is_new = self.calls.len() < CALLS_MAX && self.calls.iter().all(|caller| caller != path);
        let function = self.items.function(path).and_then(Result::ok);
        let Some(function) = function.filter(|_| is_new && self.items.constructor(path).is_none()) else {
            operands.into_iter().for_each(|operand| drop(self.consume(operand)));
            return Some(self.unknown_call());
        };
        let outer = std::mem::take(&mut self.scope);
        self.calls.push(path.into());
        let result = self.function(function, operands);
        self.calls.pop();
        self.scope = outer;
        result
    }

    pub fn method(&mut self, receiver: &Expr, name: &str, arguments: &[Expr], is_statement: bool) -> Option<Value> {
        let receiver = self.operand(receiver)?;
        if let Operand::State(place @ Place { is_exact: true, .. }) = &receiver
            && let Some(path) = self.state.ty(&place.path).and_then(|ty| self.items.method(ty, name))
        {
            return self.apply(&path, Some(Operand::State(Place { references: 1, ..place.clone() })), arguments);
        }
        if let Operand::Value(Value::Made(constructor, _)) = &receiver
            && let Some(path) = self.items.constructor(constructor).and_then(|(ty, _)| self.items.method(&ty, name))
        {
            return self.apply(&path, Some(receiver), arguments);
        }
        if let (Operand::Output, "extend", [list]) = (&receiver, name, arguments) {
            let mut items = match list {
                Expr::List { items, length: None, .. } => self.values(items)?,
                other => vec![Some(self.value(other)?).filter(is_option).map_or_else(anything, |it| it.if_some())],
            };
            self.trace.pushed.append(&mut items);
            return Some(anything());
        }
        let (mut arguments, is_standard) = (self.values(arguments)?, !self.items.declares_method(name));
        match (receiver, name, arguments.len()) {
            (Operand::Output, "push", 1) => self.trace.pushed.append(&mut arguments),
            (Operand::Value(value), "clone", 0) => return Some(value),
            (Operand::Value(_), "then_some", 1) if is_standard => {
                return Some(anything().select(arguments.remove(0).some(), Value::made(NONE, Vec::new())));
            }
            (Operand::State(place), _, count) => {
                let table = self.plain_field(&place).filter(|at| self.state.fields[*at].is_table);
                let is_read = self.only_reads(&place, name);
                match table.filter(|_| count > 0 && is_listed(OF_MAPS, name)) {
                    Some(table) if is_statement && (name, count) == ("insert", 2) => {
                        self.trace.uses.push((table, Use::Insert(arguments.remove(0))));
                    }
                    Some(table) => {
                        self.trace.uses.push((table, Use::Entry { key: arguments.remove(0), may_change: !is_read }));
                    }
                    None => self.touch(&place, !is_read),
                }
            }
            (other, ..) => drop(self.consume(other)),
        }
        Some(self.unknown_call())
    }
}
