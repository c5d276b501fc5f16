//! *Partial values*: what a global event reads from accumulators and partitioned tables. Each partition gets another value, and the
//! merge of all is the value in the source.
//!
//! A partial value may only become a part of a result. The evaluator forgets operands freely, so it keeps
//! accounts: each read yields a new symbol, and the event is refused unless every symbol is *spent*. Only these uses spend one: a
//! result, an immutable variable (whose reads yield new symbols), an accumulator, and an operation that commutes with the merge.
//!
//! The accounts follow values, not control flow: `if c { effect(); true } else { false }` simplifies to `c`, which can then be
//! spent. Every construct that chooses which code runs must therefore call [`require_uniform`] on the value that it tests.

use super::state::{Kind, Part, Place};
use super::{Evaluated, Evaluator, Operand, Typed};
use crate::gather::{Merge, Selector};
use crate::monoid::{Monoid, is_unsigned, is_zero};
use crate::syntax::{Expr, Pattern};
use crate::types::{Container, Type};
use crate::unknown;
use crate::value::Value;

/// The prefixes of the symbols for partial values and for counters. No literal or path begins with them.
const PARTIAL: &str = "partial ::";
const COUNTER: &str = "counter ::";

/// The accounts of one global event.
#[derive(Default)]
pub(super) struct Partials {
    symbols: Vec<Symbol>,
    pub counters: Vec<Counter>,
    /// The elements that the event emits outside sweeps.
    results: Vec<Value>,
    /// Whether it subtracts a length of a table from an earlier one, which cannot overflow unless that table grows.
    pub subtracts_lengths: bool,
}

struct Symbol {
    monoid: Monoid,
    /// The expression that has read it, until it is spent.
    unspent: Option<String>,
    /// Set if it is the length of a partitioned table.
    length: Option<Length>,
}

#[derive(Clone)]
struct Length {
    table: String,
    /// The number of the symbol that the call of `len` has yielded. Later calls have larger ones.
    read: usize,
}

/// A `mut` variable that is an accumulator.
pub(super) struct Counter {
    /// Set by its first update.
    pub monoid: Option<Monoid>,
    pub start: Typed,
}

fn symbol(prefix: &str, number: usize, ty: &Type) -> Value {
    Value::operation(&format!("{prefix}{number}"), ty, Vec::new())
}

fn number_of(prefix: &str, value: &Value) -> Option<usize> {
    let Value::Operation(name, ..) = value else { return None };
    name.strip_prefix(prefix)?.parse().ok()
}

/// Returns whether a partial value or a counter occurs in `value`.
pub(super) fn has_partial(value: &Value) -> bool {
    number_of(PARTIAL, value).or(number_of(COUNTER, value)).is_some() || value.parts().into_iter().any(has_partial)
}

/// Checks that all partitions have the same `value`, because `at` chooses by it which code runs.
pub(super) fn require_uniform(value: &Value, at: &Expr) -> Evaluated<()> {
    if has_partial(value) { Err(unknown::PARTIAL_BRANCH.at(at)) } else { Ok(()) }
}

/// Lists the symbols that a value only contains as fields, each with its position.
fn leaves(value: &Value) -> Vec<(Vec<Selector>, usize)> {
    let within = |selector: Selector, inner: &Value| {
        leaves(inner).into_iter().map(move |(path, number)| ([vec![selector.clone()], path].concat(), number))
    };
    match value {
        Value::Tuple(items) => {
            let component = |(index, item)| within(Selector::Component { index, length: items.len() }, item);
            items.iter().enumerate().flat_map(component).collect()
        }
        Value::Made(constructor, fields) => {
            let field = |name: &String| Selector::Field { constructor: constructor.clone(), name: name.clone() };
            fields.iter().flat_map(|(name, inner)| within(field(name), inner)).collect()
        }
        Value::If(parts) => parts[1..].iter().flat_map(leaves).collect(),
        other => Vec::from_iter(number_of(PARTIAL, other).map(|number| (Vec::new(), number))),
    }
}

/// Returns the width of an integer type. Plans run only on machines with 64 bits.
fn bits(ty: &Type) -> Option<u32> {
    if let Type::Int(Some(name)) = ty { Some(name[1..].parse().unwrap_or(64)) } else { None }
}

impl Partials {
    /// Returns the merges that turn the results of all partitions into those of the source.
    ///
    /// The merges do not know which `push` has made a result, so each must suit all results of the event.
    pub fn merges(&self) -> Evaluated<Vec<Merge>> {
        if let Some(read) = self.symbols.iter().find_map(|symbol| symbol.unspent.as_ref()) {
            return Err(unknown::PARTIAL_USE.at(read));
        }
        let mut merges = Vec::new();
        for (path, number) in self.results.iter().flat_map(leaves) {
            let merge = Merge { path, monoid: self.symbols[number].monoid };
            let there = |result: &Value| merge.path.iter().fold(result.clone(), |value, step| step.select(&value));
            if !self.results.iter().all(|result| self.suits(merge.monoid, &there(result))) {
                return Err(unknown::MIXED_MERGES.at("out.push(..)"));
            }
            if !merges.contains(&merge) {
                merges.push(merge);
            }
        }
        Ok(merges)
    }

    fn suits(&self, monoid: Monoid, value: &Value) -> bool {
        match (value, number_of(PARTIAL, value)) {
            (Value::Never, _) => true,
            (Value::If(parts), _) => parts[1..].iter().all(|branch| self.suits(monoid, branch)),
            (_, Some(number)) => self.symbols[number].monoid == monoid,
            (_, None) => !has_partial(value) && monoid.allows_copies_of(value),
        }
    }
}

impl Place<'_> {
    /// Returns whether it is an accumulator, or a group with accumulators and without partitioned tables.
    pub fn is_partial(&self) -> bool {
        fn is_copyable(part: &Part) -> bool {
            match &part.kind {
                Kind::Group(fields) => fields.iter().all(|(_, part)| is_copyable(part)),
                kind => part.is_shared || matches!(kind, Kind::Accumulator(_)),
            }
        }
        !self.is_shared() && is_copyable(self.part())
    }
}

impl<'a> Evaluator<'a> {
    fn new_partial(&mut self, monoid: Monoid, ty: Type, at: impl ToString) -> Typed {
        self.new_symbol(Symbol { monoid, unspent: Some(at.to_string()), length: None }, ty)
    }

    fn new_symbol(&mut self, new: Symbol, ty: Type) -> Typed {
        let symbols = &mut self.global.get_or_insert_default().partials.symbols;
        symbols.push(new);
        Typed { value: symbol(PARTIAL, symbols.len() - 1, &ty), ty }
    }

    fn length_of(&self, value: &Value) -> Option<Length> {
        self.global.as_ref()?.partials.symbols[number_of(PARTIAL, value)?].length.clone()
    }

    /// Evaluates `source.len()`, if `source` has the entries of a partitioned table, or is a selection.
    fn length(&mut self, source: &Expr, at: &Expr) -> Evaluated<Option<Typed>> {
        if self.first_item(source, "iter")?.is_none() {
            return Ok(None);
        }
        let read = self.global.as_ref().map_or(0, |global| global.partials.symbols.len());
        let length = self.place(source)?.filter(Place::is_table).map(|it| Length { table: it.name().into(), read });
        let new = Symbol { monoid: Monoid::Sum, unspent: Some(at.to_string()), length };
        Ok(Some(self.new_symbol(new, Type::Int(Some("usize")))))
    }

    fn monoid_of(&self, value: &Value) -> Option<Monoid> {
        Some(self.global.as_ref()?.partials.symbols[number_of(PARTIAL, value)?].monoid)
    }

    /// Spends the symbols that `value` contains as fields.
    fn spend(&mut self, value: &Value) {
        if let Some(global) = &mut self.global {
            leaves(value).into_iter().for_each(|(_, number)| global.partials.symbols[number].unspent = None);
        }
    }

    /// Spends `value` if it is one partial value, and returns its monoid.
    pub(super) fn take_partial(&mut self, value: &Value) -> Option<Monoid> {
        self.monoid_of(value).inspect(|_| self.spend(value))
    }

    /// Records the `argument` of a method that appends to the output list: one element, or else a collection of them.
    pub(super) fn record_results(&mut self, argument: Value, is_collection: bool, at: &Expr) {
        let results = match argument {
            Value::Operation(name, _, items) if is_collection && name == "[]" => items,
            _ if is_collection => vec![unknown::VARIES.at(at).into()],
            element => vec![element],
        };
        results.iter().for_each(|result| self.spend(result));
        if let Some(global) = self.global.as_mut().filter(|global| !global.is_in_sweep) {
            global.partials.results.extend(results);
        }
    }

    /// Spends the symbols that an irrefutable `pattern` has bound to the variables from `first` on, if they keep their values.
    pub(super) fn spend_on_variables(&mut self, pattern: &Pattern, first: usize) {
        let may_change = |pattern: &Pattern| match pattern {
            Pattern::Name { is_mutable, inner, .. } => *is_mutable || inner.is_some(),
            other => matches!(other, Pattern::Compare(_) | Pattern::Or(_) | Pattern::Unplaced(..)),
        };
        if self.global.is_some() && !pattern.contains(&may_change) {
            let bound = Vec::from_iter(self.scope[first..].iter().filter_map(|(_, operand)| operand.value()));
            bound.iter().for_each(|variable| self.spend(&variable.value));
        }
    }

    /// Spends the symbols that are dropped when only the field `name` of `base` is used.
    pub(super) fn spend_other_fields(&mut self, base: &Value, name: &str) {
        let fields: Vec<(String, &Value)> = match base {
            _ if self.global.is_none() => return,
            Value::Tuple(items) => items.iter().enumerate().map(|(index, item)| (index.to_string(), item)).collect(),
            Value::Made(_, fields) => fields.iter().map(|(field, value)| (field.clone(), value)).collect(),
            _ => return,
        };
        if fields.iter().any(|(field, _)| field == name) {
            fields.into_iter().filter(|(field, _)| field != name).for_each(|(_, value)| self.spend(value));
        }
    }

    /// Returns the value of a variable, with new symbols for its partial values.
    pub(super) fn read_variable(&mut self, found: Typed, at: &Expr) -> Evaluated {
        if self.global.is_none() || !has_partial(&found.value) {
            return Ok(found);
        }
        if !self.may_write_shared() {
            return Err(unknown::OUTER_VARIABLE.at(at));
        }
        if let Some((monoid, ty)) = number_of(COUNTER, &found.value).map(|counter| self.counter(counter)) {
            return Ok(self.new_partial(monoid.ok_or_else(|| unknown::OUTER_VARIABLE.at(at))?, ty, at));
        }
        let (mut open, mut renamed) = (vec![&found.value], Vec::new());
        while let Some(value) = open.pop() {
            open.extend(value.parts());
            if let (Some(monoid), Value::Operation(_, ty, _)) = (self.monoid_of(value), value) {
                let copy = Symbol { monoid, unspent: Some(at.to_string()), length: self.length_of(value) };
                renamed.push((value, self.new_symbol(copy, ty.clone()).value));
            }
        }
        let new = |value: &Value| renamed.iter().find(|(old, _)| *old == value).map(|(_, new)| new.clone());
        Ok(Typed { value: found.value.rewritten(&new), ty: found.ty.clone() })
    }

    /// Makes the variable that `pattern` has just bound a counter, if this reading has counters and it starts as a constant.
    pub(super) fn declare_counter(&mut self, pattern: &Pattern, start: Option<Typed>) {
        let is_counter = self.may_write_shared() && pattern.is_plain() && pattern.binds_mutably();
        let global = self.global.as_mut().filter(|global| global.has_counters && is_counter);
        let (Some(global), Some(start), Some((_, Operand::Value(variable)))) = (global, start, self.scope.last_mut())
        else {
            return;
        };
        let is_constant = matches!(&start.value, Value::Operation(_, _, none) if none.is_empty());
        if is_constant && !has_partial(&start.value) && matches!(variable.ty, Type::Int(_) | Type::Bool) {
            variable.value = symbol(COUNTER, global.partials.counters.len(), &variable.ty);
            global.partials.counters.push(Counter { monoid: None, start: Typed { ty: variable.ty.clone(), ..start } });
        }
    }

    pub(super) fn counter_named(&self, variable: &Expr) -> Option<usize> {
        let Expr::Path(path) = variable else { return None };
        number_of(COUNTER, &self.variable(path)?.value()?.value)
    }

    /// Returns the monoid and the type of a counter.
    pub(super) fn counter(&self, number: usize) -> (Option<Monoid>, Type) {
        let counter = self.global.as_ref().map(|global| &global.partials.counters[number]);
        counter.map_or((None, Type::Other), |counter| (counter.monoid, counter.start.ty.clone()))
    }

    /// Returns a copy of a `place` that [is partial](Place::is_partial).
    pub(super) fn read_partial(&mut self, place: Place<'a>, at: &Expr) -> Evaluated {
        if !self.items.is_frozen(place.ty()) {
            return Err(place.misused(at));
        }
        Ok(Typed { value: self.copy_of(place.part(), at), ty: place.ty().clone() })
    }

    fn copy_of(&mut self, part: &Part, at: &Expr) -> Value {
        match (&part.kind, &part.ty) {
            (Kind::Accumulator(monoid), ty) => self.new_partial(*monoid, ty.clone(), at).value,
            (Kind::Group(fields), Type::Own(name)) => {
                Value::made(name, fields.iter().map(|(field, part)| (field.clone(), self.copy_of(part, at))).collect())
            }
            (Kind::Group(fields), _) => Value::tuple(fields.iter().map(|(_, part)| self.copy_of(part, at)).collect()),
            _ => unknown::VARIES.at(at).into(),
        }
    }

    /// Evaluates `expr` if it takes or clones accumulators, or folds all entries of a partitioned table.
    pub(super) fn aggregate(&mut self, expr: &Expr, hint: &Type) -> Evaluated<Option<Typed>> {
        if !self.may_write_shared() {
            return Ok(None);
        }
        if let Some([target, rest @ ..]) = self.arguments_of("take", expr).or(self.arguments_of("replace", expr)) {
            let Some(place) = self.place(target)?.filter(|it| it.is_borrowed_once() && it.is_partial()) else {
                return Ok(None);
            };
            let new = match rest {
                [value] => self.value_as(value, place.ty())?,
                _ => self.default(place.ty(), expr)?,
            };
            return match place.is_emptied_by(&new.value) {
                true => self.read_partial(place, expr).map(Some),
                false => Err(unknown::REPEATED_UPDATE.at(expr)),
            };
        }
        let Expr::Method { receiver, name, turbofish, arguments } = expr else { return Ok(None) };
        if !arguments.is_empty() || self.items.implements(name) {
            return Ok(None);
        }
        let found = match name.as_str() {
            "clone" if self.items.declares_method(name) => None,
            "clone" => {
                let place = self.place(receiver)?.filter(Place::is_partial);
                return place.map(|place| self.read_partial(place, expr)).transpose();
            }
            "len" => return self.length(receiver, expr),
            "is_empty" => self.first_item(receiver, "iter")?.map(|_| (Monoid::And, Type::Bool)),
            "count" | "sum" | "max" | "min" => self.fold(receiver, name, turbofish.as_ref().unwrap_or(hint), expr)?,
            _ => None,
        };
        Ok(found.map(|(monoid, ty)| self.new_partial(monoid, ty, expr)))
    }

    /// Evaluates `items.name()` if `items` is a pass. Returns the monoid and the type of the result, which may be `stated`.
    fn fold(&mut self, items: &Expr, name: &str, stated: &Type, at: &Expr) -> Evaluated<Option<(Monoid, Type)>> {
        self.global.iter_mut().for_each(|global| global.is_folding = true);
        let pass = self.pass(items);
        self.global.iter_mut().for_each(|global| global.is_folding = false);
        let Some(pass) = pass? else { return Ok(None) };
        let item = self.sweep(at, |this| this.adapted(pass, at))?.ty;
        let integer = [item.peeled(), stated].into_iter().find(|ty| bits(ty).is_some());
        Ok(Some(match (name, integer) {
            ("count", _) => (Monoid::Sum, Type::Int(Some("usize"))),
            ("sum", Some(ty)) => {
                if !is_unsigned(ty) {
                    self.note_overflow();
                }
                self.note_arithmetic("+");
                (Monoid::Sum, ty.clone())
            }
            // Of equal items, either may be the result.
            ("max" | "min", _) if self.items.is_key(&item) => {
                (if name == "max" { Monoid::Max } else { Monoid::MinOfSome }, Type::of(Container::Option, item.clone()))
            }
            _ => return Err(unknown::INEXACT_FOLD.at(at)),
        }))
    }

    /// Turns the `result` of an operation on partial values into a partial value, if the operation commutes with their merge.
    pub(super) fn propagate_partial(&mut self, result: Typed, at: &Expr) -> Typed {
        use Monoid::{Max, Min, MinOfSome, Sum};
        let (Value::Operation(name, ty, operands), Some(_)) = (&result.value, &self.global) else { return result };
        let monoids = Vec::from_iter(operands.iter().map(|operand| self.monoid_of(operand)));
        let from = if let Some(Value::Operation(_, from, _)) = operands.first() { from } else { &Type::Other };
        let widths = bits(from).zip(bits(ty));
        let is_greatest = |value: &Value| matches!(value, Value::Operation(name, ..) if *name == format!("{ty}::MAX"));
        let monoid = match (name.as_str(), monoids.as_slice()) {
            ("+" | "-", [Some(Sum), Some(Sum)]) | ("*", [Some(Sum), None] | [None, Some(Sum)]) => Sum,
            // A wider sum of the parts would not wrap around where the whole sum does.
            ("as", [Some(Sum)]) if widths.is_some_and(|(from, to)| to <= from) => Sum,
            ("as", [Some(monoid @ (Max | Min))])
                if is_unsigned(from) && is_unsigned(ty) && widths.is_some_and(|(from, to)| to >= from) =>
            {
                *monoid
            }
            (".cloned" | ".copied", [Some(monoid)]) => *monoid,
            // A partition without entries must contribute the neutral element.
            (".unwrap_or", [Some(Max), None]) if is_unsigned(ty) && is_zero(&operands[1]) => Max,
            (".unwrap_or", [Some(MinOfSome), None]) if is_greatest(&operands[1]) => Min,
            _ => return result,
        };
        let lengths = Vec::from_iter(operands.iter().map(|operand| self.length_of(operand)));
        let counts_removals = matches!(
            (name.as_str(), lengths.as_slice()),
            ("-", [Some(before), Some(after)]) if before.table == after.table && before.read <= after.read
        );
        self.global.iter_mut().for_each(|global| global.partials.subtracts_lengths |= counts_removals);
        let may_be_negative = name == "-" && !counts_removals;
        if monoid == Sum && (may_be_negative || !is_unsigned(ty) || widths.is_some_and(|(from, to)| to < from)) {
            self.note_overflow();
        }
        if monoid == Sum {
            self.note_arithmetic(name);
        }
        for operand in operands {
            self.take_partial(operand);
        }
        self.new_partial(monoid, result.ty.clone(), at)
    }
}
