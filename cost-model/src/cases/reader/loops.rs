//! The evaluation of loops and iterator adapters.

use super::{Jump, Path, Reader};
use crate::cases::value::Value;
use suki_subset::code::{Expr, Pattern};

/// The body of a loop, as a function of the item.
type Body<'a> = &'a dyn Fn(Value, Path) -> Vec<Path>;

impl Reader<'_> {
    pub(super) fn for_loop(&self, pattern: &Pattern, items: &Expr, body: &Expr, path: Path) -> Vec<Path> {
        self.with_operands(&[items], path, &|collection, path| {
            self.for_each(&collection[0], path, &|item, mut path| {
                self.bind(pattern, &item, &mut path);
                self.eval(body, path)
            })
        })
    }

    pub(super) fn while_loop(&self, condition: &Expr, body: &Expr, path: Path) -> Vec<Path> {
        let body = |path: Path| if path.is_true() { self.eval(body, path) } else { path.yields(Value::Unknown) };
        self.leave_loop(self.scope(path, &|path| self.then(self.test(condition, path), &body)))
    }

    /// Ends the jumps of `break` and `continue`.
    pub(super) fn leave_loop(&self, mut paths: Vec<Path>) -> Vec<Path> {
        paths.iter_mut().for_each(|path| path.jump = path.jump.filter(|jump| *jump == Jump::Return));
        paths
    }

    pub(super) fn for_each(&self, collection: &Value, path: Path, body: Body) -> Vec<Path> {
        let mut all = Vec::new();
        for items in path.contents(collection) {
            let step = |paths, (item, count): (Value, u32)| self.then(paths, &|it| self.repeat(&item, count, it, body));
            all.extend(items.into_iter().fold(path.clone().yields(Value::Unknown), step));
        }
        self.leave_loop(all)
    }

    /// Runs `body` for `count` equal items.
    fn repeat(&self, item: &Value, count: u32, mut path: Path, body: Body) -> Vec<Path> {
        let (outer, lengths) = (path.locals.len(), Vec::from_iter(path.buffers.iter().map(Vec::len)));
        path.locals.push(("".into(), item.clone()));
        let mut paths = body(item.clone(), path);
        for path in &mut paths {
            path.jump = path.jump.filter(|jump| *jump != Jump::Continue);
            let count = match (item, &path.locals[outer].1) {
                _ if path.jump.is_some() => 1,
                (Value::Index(all), Value::Index(left)) if left < all => count.saturating_sub(1),
                _ => count,
            };
            let pushed = path.buffers.iter_mut().zip(&lengths).flat_map(|(items, old)| items.iter_mut().skip(*old));
            pushed.for_each(|(_, times)| *times = times.saturating_mul(count));
            path.locals.truncate(outer);
        }
        paths
    }

    /// Evaluates `map`, `filter`, or an adapter that flattens the results of `function`, on an iterator or an option.
    pub(super) fn adapt(&self, method: &str, receiver: &Value, function: &Value, mut path: Path) -> Vec<Path> {
        let (results, slot) = (path.buffers.len(), path.locals.len());
        path.new_buffer(Vec::new());
        // The length of an unknown collection stays unknown, so its empty case needs no path.
        let is_known = matches!(receiver, Value::List(_) | Value::Buffer(_) | Value::Variant(..));
        let items = if is_known { receiver.clone() } else { Value::option(Some(receiver.field(""))) };
        let paths = self.for_each(&items, path, &|item, path| {
            let applied = self.apply(function, vec![item], path);
            self.then(if method == "filter" { self.decide(applied) } else { applied }, &|path| {
                let emitted = match method {
                    "map" => Value::option(Some(path.value.clone())),
                    "filter" => Value::option(path.is_true().then(|| path.locals[slot].1.clone())),
                    _ => path.value.clone(),
                };
                path.extend(results, &emitted)
            })
        });
        self.then(paths, &|mut path| {
            let mut items = path.buffers.drain(results..).next().unwrap_or_default();
            path.yields(match receiver {
                Value::Variant(name, _) if matches!(&**name, "Some" | "None") && items.len() <= 1 => {
                    Value::option(items.pop().map(|(item, _)| item))
                }
                _ if is_known => Value::List(items),
                _ => match items.pop() {
                    Some((Value::Unknown, _)) => Value::Unknown,
                    Some((item, _)) => Value::Maybe(item.into()),
                    None => Value::List(items),
                },
            })
        })
    }
}
