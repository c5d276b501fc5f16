//! The evaluation of calls: of the program's functions, of closures, and of the common parts of the standard library.

use super::{Members, Path, Reader};
use crate::cases::items::is_capitalized;
use crate::cases::value::{Callee, Fields, Value, numbered};
use suki_subset::code::{Expr, Function};

/// The number of nested calls that are entered. It ends recursion.
const CALLS_MAX: usize = 8;

/// The name of a variable that marks an active call.
const CALL: &str = "()";

impl Reader<'_> {
    pub(super) fn construct(&self, name: &[String], fields: Fields) -> Value {
        let (owner, name) = self.items.code.resolve(name);
        let kind = if self.items.is_variant(&owner, &name) { Value::Variant } else { Value::Record };
        kind(name.into(), fields)
    }

    pub(super) fn call(&self, callee: &Expr, arguments: &[Expr], path: Path) -> Vec<Path> {
        self.with_operands(&Vec::from_iter(arguments), path, &|arguments, path| match callee {
            Expr::Path(callee) => self.call_named(callee, arguments, path),
            callee => self.with_operands(&[callee], path, &|it, path| self.apply(&it[0], arguments.clone(), path)),
        })
    }

    fn call_named(&self, callee: &[String], arguments: Vec<Value>, path: Path) -> Vec<Path> {
        if let Value::Closure(Callee(function)) = self.named(callee, &path) {
            return self.call_closure(&function, arguments, path);
        }
        let (owner, name) = self.items.code.resolve(callee);
        if let Some(function) = self.items.function(&name, arguments.len(), &|it| it == owner) {
            return self.enter(function, arguments, path);
        }
        let value = match (owner.as_str(), name.as_str(), arguments.as_slice()) {
            _ if is_capitalized(&name) => self.construct(callee, numbered(arguments)),
            (_, "self_id", []) => Value::OwnId,
            ("Vec" | "VecDeque", "new" | "with_capacity" | "default", _) => Value::List(Vec::new()),
            (_, "once", [item]) => Value::List(vec![(item.clone(), 1)]),
            ("MemberId" | "Box" | "Rc" | "Arc", "new", [inner]) => inner.clone(),
            ("Vec" | "u32" | "u64" | "usize", "from" | "from_iter", [inner]) => inner.clone(),
            (ty, "default" | "new", []) if !matches!(ty, "" | "Default") => Value::Record(ty.into(), numbered([])),
            _ => return self.call_unknown(&arguments, path),
        };
        path.yields(value)
    }

    /// Calls a value: a closure, or the constructor of a variant.
    pub(super) fn apply(&self, function: &Value, arguments: Vec<Value>, path: Path) -> Vec<Path> {
        match (function, arguments.as_slice()) {
            (Value::Closure(Callee(closure)), _) => self.call_closure(closure, arguments, path),
            (Value::Variant(name, _), _) => path.yields(Value::Variant(name.clone(), numbered(arguments))),
            // This is a conversion, such as `MemberId::new`.
            (_, [index @ Value::Index(_)]) => path.yields(index.clone()),
            _ => self.call_unknown(&arguments, path),
        }
    }

    pub(super) fn call_closure(&self, closure: &Function, arguments: Vec<Value>, path: Path) -> Vec<Path> {
        let mut paths = self.scope(path, &|mut path| {
            for (position, pattern) in closure.parameters.iter().enumerate() {
                self.bind(pattern, arguments.get(position).unwrap_or(&Value::Unknown), &mut path);
            }
            self.eval(&closure.body, path)
        });
        paths.iter_mut().for_each(|path| path.jump = None);
        paths
    }

    fn enter(&self, function: &Function, arguments: Vec<Value>, path: Path) -> Vec<Path> {
        if path.locals.iter().filter(|(name, _)| &**name == CALL).count() >= CALLS_MAX {
            return self.call_unknown(&arguments, path);
        }
        self.scope(path, &|mut path| {
            path.locals.push((CALL.into(), Value::Unknown));
            self.call_closure(function, arguments.clone(), path)
        })
    }

    /// Evaluates a function without a known body. It may call each closure among its arguments, and push to each buffer.
    pub(super) fn call_unknown(&self, arguments: &[Value], path: Path) -> Vec<Path> {
        let mut paths = vec![path];
        for argument in arguments {
            paths = self.then(paths, &|path| match argument {
                Value::Buffer(buffer) => path.extend(*buffer, &Value::Unknown),
                Value::Closure(it) => [self.call_closure(&it.0, Vec::new(), path.clone()), vec![path]].concat(),
                _ => vec![path],
            });
        }
        self.then(paths, &|path| path.yields(Value::Unknown))
    }

    pub(super) fn method_call(&self, receiver: &Expr, name: &str, arguments: &[Expr], path: Path) -> Vec<Path> {
        let operands = Vec::from_iter([receiver].into_iter().chain(arguments));
        self.with_operands(&operands, path, &|values, path| {
            let fits = |owner: &str| match &values[0] {
                Value::State(ty) | Value::Record(ty, _) if !ty.is_empty() => **ty == *owner,
                Value::Variant(name, _) => {
                    self.items.vocabulary.enums.get(owner).is_some_and(|all| all.iter().any(|it| it.0 == **name))
                }
                Value::Unknown | Value::Request | Value::State(_) => !owner.is_empty(),
                _ => false,
            };
            match self.items.function(name, values.len(), &fits) {
                Some(function) => self.enter(function, values, path),
                None => self.standard_method(name, &values, path),
            }
        })
    }

    /// Evaluates a method of the standard library. The first of `values` is the receiver.
    fn standard_method(&self, name: &str, values: &[Value], path: Path) -> Vec<Path> {
        match (name, values) {
            ("push" | "push_back" | "push_front" | "insert", [Value::Buffer(buffer), .., item]) => {
                path.extend(*buffer, &Value::option(Some(item.clone())))
            }
            ("extend" | "append" | "extend_from_slice", [Value::Buffer(buffer), items]) => path.extend(*buffer, items),
            ("clone" | "cloned" | "copied" | "to_owned" | "to_vec" | "as_ref" | "as_mut" | "index", [same])
            | ("iter" | "iter_mut" | "into_iter" | "rev" | "collect" | "drain", [same, ..])
            | ("into", [same @ (Value::List(_) | Value::OwnId | Value::Index(_))]) => path.yields(same.clone()),
            // A table of states has one for each key, which is read as the state of a `scan` is.
            ("entry", [table @ Value::State(_), _]) => path.yields(table.clone()),
            ("or_insert_with", [Value::State(_), init]) => self.then(self.apply(init, Vec::new(), path), &|path| {
                let state = self.state(&path.value);
                path.yields(state)
            }),
            ("unwrap" | "expect", [option, ..]) => path.yields(option.field("0")),
            ("is_some" | "is_none", [Value::Variant(variant, _)]) => {
                path.yields(Value::Bool((&**variant == "Some") == (name == "is_some")))
            }
            ("is_multiple_of", [_, Value::Number(period)]) if self.is_period(*period) => {
                path.fork(Members::Periodically(*period), Members::All)
            }
            ("then" | "then_some", [condition, result]) => {
                self.then(self.decide(path.yields(condition.clone())), &|path| match name {
                    _ if !path.is_true() => path.yields(Value::option(None)),
                    "then_some" => path.yields(Value::option(Some(result.clone()))),
                    _ => self.adapt("map", &Value::option(Some(Value::Unknown)), result, path),
                })
            }
            ("map" | "filter" | "filter_map" | "flat_map" | "and_then", [items, function]) => {
                self.adapt(name, items, function, path)
            }
            ("for_each", [items, function]) => {
                self.for_each(items, path, &|item, path| self.apply(function, vec![item], path))
            }
            ("chain", [first, second]) => {
                let mut paths = Vec::new();
                for first in path.contents(first) {
                    let chained = path.contents(second).into_iter().map(|second| [first.clone(), second].concat());
                    paths.extend(chained.map(|items| path.clone().with(Value::List(items))));
                }
                paths
            }
            _ => self.call_unknown(&values[1..], path),
        }
    }
}
