//! The evaluation of expressions and statements.

use super::{DEPTH_MAX, Jump, Members, Path, Reader, WORK_MAX};
use crate::cases::value::{Callee, Value, numbered};
use suki_subset::Type;
use suki_subset::code::{Expr, Statement};

/// The length up to which a range counts exactly. Longer ones are usually searched, and not emitted.
const RANGE_MAX: u64 = 128;
/// The smallest divisor that is taken to be a period. Smaller ones usually choose a member.
const PERIOD_MIN: u64 = 8;

impl Reader<'_> {
    pub(super) fn eval(&self, expr: &Expr, path: Path) -> Vec<Path> {
        let (work, depth) = (self.work.get(), self.depth.get());
        if work >= WORK_MAX || depth >= DEPTH_MAX {
            return self.give_up();
        }
        self.work.set(work + 1);
        self.depth.set(depth + 1);
        let paths = self.eval_unlimited(expr, path);
        self.depth.set(depth);
        paths
    }

    /// Evaluates a condition. Each resulting path has a `Value::Bool`, unless it jumps.
    pub(super) fn test(&self, condition: &Expr, path: Path) -> Vec<Path> {
        self.decide(self.eval(condition, path))
    }

    /// Evaluates `operands` in order, and continues with their values.
    pub(super) fn with_operands(
        &self,
        operands: &[&Expr],
        path: Path,
        next: &dyn Fn(Vec<Value>, Path) -> Vec<Path>,
    ) -> Vec<Path> {
        let (outer, mut paths) = (path.locals.len(), vec![path]);
        for operand in operands {
            paths = self.then(paths, &|path| self.scope(path, &|path| self.eval(operand, path)));
            paths.iter_mut().for_each(|path| path.locals.push(("".into(), path.value.clone())));
        }
        self.then(paths, &|mut path| next(path.locals.drain(outer..).map(|(_, value)| value).collect(), path))
    }

    fn combine(&self, operands: &[&Expr], path: Path, result: &dyn Fn(Vec<Value>) -> Value) -> Vec<Path> {
        self.with_operands(operands, path, &|values, path| path.yields(result(values)))
    }

    fn eval_unlimited(&self, expr: &Expr, path: Path) -> Vec<Path> {
        match expr {
            Expr::Literal(text, ty) => path.yields(literal(text, ty)),
            Expr::Path(name) => {
                let value = self.named(name, &path);
                path.yields(value)
            }
            Expr::Borrow { place: inner, .. } | Expr::Deref(inner) | Expr::Cast(inner, _) => self.eval(inner, path),
            Expr::Unary("!", inner) => self.negated(self.test(inner, path)),
            Expr::Binary(sign, left, right) => self.binary(sign, left, right, path),
            Expr::Assign(sign, place, value) => self.then(self.eval(value, path), &|path| {
                self.assign(place, if sign.is_some() { path.with(Value::Unknown) } else { path })
            }),
            Expr::Field(base, name) => self.combine(&[base], path, &|base| self.field(&base[0], name)),
            Expr::Tuple(items) => self.combine(&Vec::from_iter(items), path, &Value::tuple),
            Expr::List { items, length: None, .. } => self.combine(&Vec::from_iter(items), path, &|values| {
                Value::List(values.into_iter().map(|value| (value, 1)).collect())
            }),
            Expr::Struct { path: name, fields, .. } => {
                self.combine(&Vec::from_iter(fields.iter().map(|(_, value)| value)), path, &|values| {
                    self.construct(name, fields.iter().map(|(field, _)| field.as_str().into()).zip(values).collect())
                })
            }
            Expr::Range(Some(start), Some(end), is_closed) => {
                self.combine(&[start, end], path, &|bounds| match bounds[..] {
                    [Value::Number(start), Value::Number(end)] if start <= end && end - start <= self.range_max() => {
                        let count = (end - start) as u32 + u32::from(*is_closed);
                        Value::List(vec![(Value::Index(count), count)])
                    }
                    _ => Value::Unknown,
                })
            }
            Expr::Closure(closure) => path.yields(Value::Closure(Callee(closure.clone()))),
            Expr::Call(callee, arguments) => self.call(callee, arguments, path),
            Expr::Method { receiver, name, arguments, .. } => self.method_call(receiver, name, arguments, path),
            Expr::Effect(name, _) if name == "panic" || name == "unreachable" => Vec::new(),
            Expr::Effect(_, all) => self.combine(&Vec::from_iter(all), path, &|_| Value::Unknown),
            Expr::Macro(_, words) => {
                self.call_unknown(&Vec::from_iter(words.iter().filter_map(|word| path.local(word).cloned())), path)
            }
            Expr::Block(statements, tail) => self.scope(path, &|path| {
                let step = |paths, statement| self.then(paths, &|path| self.statement(statement, path));
                let paths = statements.iter().fold(path.yields(Value::Unknown), step);
                tail.iter().fold(paths, |paths, tail| self.then(paths, &|path| self.eval(tail, path)))
            }),
            Expr::Test(pattern, value) => {
                self.with_operands(&[value], path, &|value, path| self.matches(pattern, &value[0], path))
            }
            Expr::If(condition, then, otherwise) => self.scope(path, &|path| {
                self.then(self.test(condition, path), &|path| match otherwise {
                    _ if path.is_true() => self.eval(then, path),
                    Some(otherwise) => self.eval(otherwise, path),
                    None => path.yields(Value::Unknown),
                })
            }),
            Expr::Match(value, arms) => self.with_operands(&[value], path, &|it, path| self.arms(arms, &it[0], path)),
            Expr::For(pattern, items, body) => self.for_loop(pattern, items, body, path),
            Expr::Loop(Some(condition), body) => self.while_loop(condition, body, path),
            Expr::Loop(None, body) | Expr::Labelled(body) => self.leave_loop(self.eval(body, path)),
            Expr::Return(value) => self.jump(Jump::Return, value.as_deref(), path),
            Expr::Jump { value, .. } => self.jump(Jump::Break, value.as_deref(), path),
            Expr::Continue => self.jump(Jump::Continue, None, path),
            Expr::Try(inner) => self.then(self.eval(inner, path), &|path| {
                let unwrapped = path.contents(&path.value).into_iter().map(|mut items| match items.pop() {
                    Some((item, _)) => path.clone().with(item),
                    None => Path { jump: Some(Jump::Return), ..path.clone() }.with(Value::option(None)),
                });
                unwrapped.collect()
            }),
            Expr::Unary(..) | Expr::List { .. } | Expr::Index(..) | Expr::Range(..) | Expr::Format(..) => {
                path.yields(Value::Unknown)
            }
        }
    }

    /// Returns the length up to which a range counts exactly. Each timer event is copied for all shards, however many there are.
    fn range_max(&self) -> u64 {
        self.items.vocabulary.constants.get(suki_ir::shards::COUNT).map_or(RANGE_MAX, |shards| RANGE_MAX.max(*shards))
    }

    /// Returns the value of a variable, a constant or a variant without fields.
    pub(super) fn named(&self, name: &[String], path: &Path) -> Value {
        if let Some(value) = path.local(&name[0]).filter(|_| name.len() == 1) {
            return value.clone();
        }
        let (owner, name) = self.items.code.resolve(name);
        match self.items.vocabulary.constants.get(&name) {
            _ if self.items.is_variant(&owner, &name) => Value::Variant(name.into(), numbered([])),
            constant => constant.map_or(Value::Unknown, |it| Value::Number(*it)),
        }
    }

    fn jump(&self, jump: Jump, result: Option<&Expr>, path: Path) -> Vec<Path> {
        self.with_operands(result.as_slice(), path, &|mut result, path| {
            Path { jump: Some(jump), ..path }.yields(result.pop().unwrap_or_default())
        })
    }

    fn statement(&self, statement: &Statement, path: Path) -> Vec<Path> {
        let paths = match statement {
            Statement::Expr(expr) => self.eval(expr, path),
            Statement::Let { pattern, value: None, .. } => self.matches(pattern, &Value::Unknown, path),
            Statement::Let { pattern, value: Some(value), otherwise } => {
                let bound = self.with_operands(&[value], path, &|value, path| self.matches(pattern, &value[0], path));
                self.then(bound, &|path| match otherwise {
                    _ if path.is_true() => vec![path],
                    Some(otherwise) => self.eval(otherwise, path),
                    None => Vec::new(),
                })
            }
        };
        self.then(paths, &|path| path.yields(Value::Unknown))
    }

    /// Stores the value of `path` in a variable or one of its fields. The state stays unknown.
    fn assign(&self, place: &Expr, mut path: Path) -> Vec<Path> {
        let value = std::mem::take(&mut path.value);
        match place {
            Expr::Deref(inner) => return self.assign(inner, path.with(value)),
            Expr::Field(base, name) => {
                return self.then(self.eval(base, path), &|mut path| {
                    let Value::Record(_, fields) = &mut path.value else { return path.yields(Value::Unknown) };
                    let others = fields.iter().filter(|(field, _)| **field != **name).cloned();
                    *fields = others.chain([(name.as_str().into(), value.clone())]).collect();
                    self.assign(base, path)
                });
            }
            Expr::Path(it) => match path.locals.iter_mut().rev().find(|(name, _)| *it == [&**name]) {
                Some((_, Value::Buffer(buffer))) => {
                    let buffer = *buffer;
                    return path.extend(buffer, &value);
                }
                Some((_, Value::State(_))) | None => {}
                Some((_, old)) => *old = value,
            },
            _ => {}
        }
        vec![path]
    }

    pub(super) fn is_period(&self, divisor: u64) -> bool {
        self.has_state && divisor >= PERIOD_MIN
    }

    fn negated(&self, paths: Vec<Path>) -> Vec<Path> {
        self.then(paths, &|path| match path.value {
            Value::Bool(holds) => path.yields(Value::Bool(!holds)),
            _ => vec![path],
        })
    }

    fn binary(&self, sign: &str, left: &Expr, right: &Expr, path: Path) -> Vec<Path> {
        let compare = |path| self.with_operands(&[left, right], path, &|it, path| equals(&it[0], &it[1], path));
        match sign {
            "&&" | "||" => self.then(self.test(left, path), &|path| {
                if path.is_true() == (sign == "||") { vec![path] } else { self.test(right, path) }
            }),
            "==" => compare(path),
            "!=" => self.negated(compare(path)),
            _ => self.combine(&[left, right], path, &|values| match (&values[0], &values[1]) {
                (Value::Number(left), Value::Number(right)) => arithmetic(sign, *left, *right).unwrap_or_default(),
                (_, Value::Number(divisor)) if sign == "%" && self.is_period(*divisor) => Value::Remainder(*divisor),
                (Value::State(_), Value::Number(_)) => Value::State("".into()),
                _ => Value::Unknown,
            }),
        }
    }
}

pub(super) fn literal(text: &str, ty: &Type) -> Value {
    match ty {
        Type::Bool => Value::Bool(text == "true"),
        Type::Int(_) => text.parse().map_or(Value::Unknown, Value::Number),
        _ => Value::Unknown,
    }
}

fn arithmetic(sign: &str, left: u64, right: u64) -> Option<Value> {
    Some(match sign {
        "+" => Value::Number(left.checked_add(right)?),
        "-" => Value::Number(left.checked_sub(right)?),
        "*" => Value::Number(left.checked_mul(right)?),
        "/" => Value::Number(left.checked_div(right)?),
        "<" => Value::Bool(left < right),
        "<=" => Value::Bool(left <= right),
        ">" => Value::Bool(left > right),
        ">=" => Value::Bool(left >= right),
        _ => return None,
    })
}

fn equals(left: &Value, right: &Value, mut path: Path) -> Vec<Path> {
    match (left, right) {
        (Value::OwnId, other) | (other, Value::OwnId) => match other {
            // A loop over the members skips the member itself.
            Value::Index(count) => {
                let variables = path.locals.iter_mut().filter(|(_, value)| value == other);
                variables.for_each(|(_, value)| *value = Value::Index(count.saturating_sub(1)));
                path.yields(Value::Bool(false))
            }
            Value::State(_) | Value::Number(_) | Value::OwnId => path.fork(Members::One, Members::AllButOne),
            _ => path.fork(Members::InTurn, Members::AllButOne),
        },
        (Value::Number(_), Value::Number(_)) | (Value::Bool(_), Value::Bool(_)) => {
            path.yields(Value::Bool(left == right))
        }
        (Value::Remainder(period), Value::Number(_)) => path.fork(Members::Periodically(*period), Members::All),
        _ if !left.overlaps(right) => path.yields(Value::Bool(false)),
        (Value::Variant(_, fields), Value::Variant(..)) if fields.is_empty() && left == right => {
            path.yields(Value::Bool(true))
        }
        _ => path.yields(Value::Unknown),
    }
}
