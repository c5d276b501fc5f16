//! Steps of `fold` and `reduce` whose partial results can be merged.
//!
//! `#[commutative]` does not suffice for that. It speaks of the elements that a stream has, and a partial result may be no such
//! element: `|a, b| { a.0 += 1; a.1 += b.1 }` ignores the order of pairs `(1, n)`, but miscounts a partial result. So the step
//! is executed symbolically (`step`, `call`), and each value that it writes is checked (`store`).

mod call;
mod step;
mod store;

use crate::eval::{EMPTY, Evaluator, REPEATED};
use crate::value::NONE;
use crate::{Container, Passed, Subset, Type, Value};
use std::collections::BTreeMap;
use store::{Store, is_signed, overlap};
use suki_ir::combiner::{CONTENT, ITEMS, VALUES};
use suki_ir::combiner::{Combine, FieldPath};
use suki_ir::{Op, Program, Quoted, Span, Stream, Ty};

/// The methods by which a program could give the accepted operators another meaning for integers.
const OVERLOADS: &str = "add add_assign sub_assign bitor bitor_assign bitand bitand_assign bitxor bitxor_assign";

/// The nesting of an accumulator that is merged through serde.
const RECORD_DEPTH_MAX: usize = 4;

impl Subset {
    /// Returns the operation that merges each part that a `fold` changes, if its partial results can be merged part by part.
    ///
    /// The step may only combine parts of the accumulator with values that do not depend on the accumulator, by one operation for
    /// each part. A part must start at zero unless its operation is idempotent, and a map must start empty.
    pub fn fold_merges(&self, init: &str, step: &str, accumulator: &Ty) -> Option<BTreeMap<FieldPath, Combine>> {
        let ty = self.items.inferred(accumulator);
        let initial = self.with(init, |init| Evaluator::new(&self.items).initial(init, &ty)).ok()?.value;
        let store = self.execute(step, accumulator)?;
        let is_neutral = |(path, combine): (&FieldPath, &Combine)| {
            let mut defaults = store.defaults.iter().filter(|(entry, _)| overlap(entry, path));
            self.is_neutral(&initial, path, *combine)
                && defaults.all(|(entry, start)| {
                    start.as_ref().is_none_or(|start| self.is_neutral(start, &path[entry.len()..], *combine))
                })
        };
        operations(&store).filter(|merges| merges.iter().all(is_neutral))
    }

    /// Returns whether a `fold` can panic only if a sum overflows, because it only combines fields of its accumulator with
    /// constants and with fields of the element.
    pub fn is_total_fold(&self, init: &str, step: &str, accumulator: &Ty) -> bool {
        let starts = self.with(init, |init| {
            let mut evaluator = Evaluator::new(&self.items);
            evaluator.initial(init, &self.items.inferred(accumulator))?;
            evaluator.failures.partial.map_or(Ok(()), Err)
        });
        let is_plain = |store: Store| {
            let is_field = |(place, _): &(store::Place, Combine)| place.keys.is_empty() && place.ty.is_scalar();
            !store.computes && !store.indexes && store.defaults.is_empty() && store.operations.iter().all(is_field)
        };
        starts.is_ok() && self.execute(step, accumulator).is_some_and(is_plain)
    }

    /// Returns the operations of [`fold_merges`](Self::fold_merges) without checking the initial values.
    pub fn fold_updates(&self, step: &str, accumulator: &Ty) -> Option<BTreeMap<FieldPath, Combine>> {
        operations(&self.execute(step, accumulator)?)
    }

    /// Returns whether the step of a `reduce` is associative, and leaves the result of the closure `key` unchanged.
    ///
    /// The step either selects one of its arguments by comparing them, or combines each field with the same field of the other
    /// argument.
    pub fn is_associative(&self, step: &str, element: &Ty, key: Option<&str>) -> bool {
        let Some(Store { operations, writes, defaults, selects, computes, .. }) = self.execute(step, element) else {
            return false;
        };
        // Free code would also run on partial results, and could panic on them.
        if computes || !defaults.is_empty() || operations.len() + usize::from(selects) != writes.len() {
            return false;
        }
        let key = key.map(|key| self.over(element).result(key, Passed::ByReference, &Value::Element));
        let is_lawful = |(place, combine): &(store::Place, Combine)| {
            let mut own = writes.iter().filter(|write| overlap(&write.path, &place.path));
            let is_choice = place.path.is_empty() && matches!(combine, Combine::Max | Combine::Min);
            own.next().and_then(|write| fields_of(write.operand.as_ref()?)).is_some_and(|operand| operand == place.path)
                && own.next().is_none()
                && (is_choice || key.as_ref().is_none_or(|key| ignores(key, &place.path)))
        };
        operations.iter().all(is_lawful)
    }

    /// Returns whether a partial result of a `fold` or `reduce` may overflow although the result of no prefix does.
    ///
    /// That needs `+` or `-` on a signed number. A partial sum of unsigned numbers is at most the whole sum.
    pub fn partial_result_may_overflow(&self, step: &str, accumulator: &Ty) -> bool {
        let is_signed_sum =
            |(place, combine): &(store::Place, Combine)| is_signed(&place.ty) && *combine == Combine::Add;
        !self.wraps && self.execute(step, accumulator).is_some_and(|store| store.operations.iter().any(is_signed_sum))
    }

    /// Returns whether a program in Rust can merge the partial results of a `fold`, which it does through serde.
    ///
    /// Each merge converts the whole accumulator, so its size must be fixed. Signed numbers may only be compared.
    pub fn merges_as_data(&self, step: &str, accumulator: &Ty) -> bool {
        let is_safe = |(place, combine): &(store::Place, Combine)| {
            !is_signed(&place.ty) || matches!(combine, Combine::Max | Combine::Min)
        };
        self.is_record(&self.items.inferred(accumulator), RECORD_DEPTH_MAX)
            && self.execute(step, accumulator).is_some_and(|store| store.operations.iter().all(is_safe))
    }

    /// Returns whether a type has a fixed size, and serde shows each of its fields. It hides that of a newtype, and packs bytes.
    fn is_record(&self, ty: &Type, depth: usize) -> bool {
        let is_record = |inner: &Type| depth > 0 && self.is_record(inner, depth - 1);
        match ty {
            Type::Std(Container::Array, item) if item[0] == Type::Int(Some("u8")) => false,
            Type::Tuple(items) | Type::Std(Container::Array | Container::Option, items) => items.iter().all(is_record),
            Type::Own(name) => self.items.constructor(name).is_some_and(|(_, fields)| {
                fields.iter().all(|(name, ty)| (name != "0" || fields.len() > 1) && is_record(ty))
            }),
            other => other.is_scalar(),
        }
    }

    /// Annotates each `fold` of `source` whose type only its step stated, in a program in which a merge has replaced that step.
    pub fn restore_fold_types(&self, (source, streams): (&Program, &[Stream]), rewritten: &mut Program) {
        let mut inferred = None;
        for (index, written) in source.operators.iter().enumerate() {
            let is_replaced = matches!(written.op, Op::Fold { .. }) && rewritten.operators[index].op != written.op;
            let ty = &streams[index].element;
            if is_replaced && inferred.get_or_insert_with(|| suki_ir::infer(rewritten).0)[index].element != *ty {
                let text = self.qualified(ty).to_string().parse().ok().map(suki_ir::text::tokens);
                rewritten.operators[index].annotation = text.map(|text| Quoted::from_canonical(text, Span::NONE));
            }
        }
    }

    fn execute(&self, step: &str, accumulator: &Ty) -> Option<Store> {
        let ty = self.items.inferred(accumulator);
        self.with(step, |step| Ok(step::Step::run(&self.items, step, ty)))
            .ok()?
            .filter(|_| !self.items.extends(OVERLOADS))
    }

    /// Returns whether it does no harm that every partial result includes the part of `start` at `path`.
    fn is_neutral(&self, start: &Value, path: &[String], combine: Combine) -> bool {
        let is_empty = matches!(start, Value::Operation(name, _, none) if name == EMPTY && none.is_empty());
        let Some((first, rest)) = path.split_first() else {
            let is_zero = |name: &str| name == "0" || self.items.numbers.get(name) == Some(&0);
            return combine.is_idempotent() || is_empty || start.as_constant().is_some_and(is_zero);
        };
        let is_neutral = |part: &Value| self.is_neutral(part, rest, combine);
        match (first.as_str(), start) {
            (VALUES, _) => is_empty,
            (CONTENT, _) => matches!(start, Value::Made(name, _) if name == NONE),
            (_, Value::Operation(name, Type::Std(..), items)) if name == REPEATED => is_neutral(&items[0]),
            (index, Value::Operation(name, Type::Std(..), items)) if name == "[]" => items
                .iter()
                .enumerate()
                .all(|(at, item)| index != ITEMS && index != format!("[{at}]") || is_neutral(item)),
            (field, _) => !field.starts_with('[') && is_neutral(&start.field(field)),
        }
    }
}

/// Returns the operation of each part, if there is one for each, the parts are disjoint, and all entries of a map start alike.
fn operations(store: &Store) -> Option<BTreeMap<FieldPath, Combine>> {
    let mut merges = BTreeMap::<FieldPath, Combine>::new();
    for (place, combine) in &store.operations {
        if merges.iter().any(|known| overlap(known.0, &place.path) && known != (&place.path, combine)) {
            return None;
        }
        merges.insert(place.path.clone(), *combine);
    }
    let starts_alike = |(entry, start): &(FieldPath, Option<Value>)| {
        let is_alike = |other: &(FieldPath, Option<Value>)| other.0 == *entry && other.1 == *start;
        let mut same = store.defaults.iter().filter(|(other, _)| other.len() == entry.len() && overlap(other, entry));
        merges.keys().any(|path| path.starts_with(entry))
            && merges.keys().all(|path| !overlap(path, entry) || path.starts_with(entry))
            && same.all(is_alike)
    };
    (!store.selects && !merges.is_empty() && store.defaults.iter().all(starts_alike)).then_some(merges)
}

/// Returns the path of a value that is the element or one of its fields.
fn fields_of(value: &Value) -> Option<FieldPath> {
    match value {
        Value::Field(of, name) => Some([fields_of(of)?, vec![name.clone()]].concat()),
        other => (*other == Value::Element).then(Vec::new),
    }
}

/// Returns whether a key consists of fields of the element that do not overlap `path`.
fn ignores(key: &Value, path: &[String]) -> bool {
    match key {
        Value::Tuple(items) => items.iter().all(|item| ignores(item, path)),
        field => fields_of(field).is_some_and(|field| !overlap(&field, path)),
    }
}
