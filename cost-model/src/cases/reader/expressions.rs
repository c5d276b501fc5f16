//! The evaluation of expressions and statements.

use super::patterns::member_name;
use super::{DEPTH_MAX, Jump, Members, Path, Reader, WORK_MAX};
use crate::cases::value::{Value, numbered};
use syn::{BinOp, Block, Expr, Lit, Stmt, UnOp};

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

    pub(super) fn list(&self, items: &[&Expr], path: Path) -> Vec<Path> {
        self.combine(items, path, &|values| Value::List(values.into_iter().map(|value| (value, 1)).collect()))
    }

    fn eval_unlimited(&self, expr: &Expr, path: Path) -> Vec<Path> {
        match expr {
            Expr::Lit(it) => path.yields(literal(&it.lit)),
            Expr::Path(it) => {
                let value = self.named(&it.path, &path);
                path.yields(value)
            }
            Expr::Paren(it) => self.eval(&it.expr, path),
            Expr::Reference(it) => self.eval(&it.expr, path),
            Expr::Cast(it) => self.eval(&it.expr, path),
            Expr::Unary(it) => match it.op {
                UnOp::Not(_) => self.negated(self.test(&it.expr, path)),
                UnOp::Deref(_) => self.eval(&it.expr, path),
                _ => path.yields(Value::Unknown),
            },
            Expr::Binary(it) => self.binary(it, path),
            Expr::Assign(it) => self.then(self.eval(&it.right, path), &|path| self.assign(&it.left, path)),
            Expr::Field(it) => self.combine(&[&it.base], path, &|base| self.field(&base[0], &member_name(&it.member))),
            Expr::Tuple(it) => self.combine(&Vec::from_iter(&it.elems), path, &Value::tuple),
            Expr::Array(it) => self.list(&Vec::from_iter(&it.elems), path),
            Expr::Struct(it) => {
                self.with_operands(&Vec::from_iter(it.fields.iter().map(|it| &it.expr)), path, &|values, path| {
                    let fields = it.fields.iter().map(|field| member_name(&field.member).into()).zip(values);
                    let value = self.construct(&it.path, fields.collect(), &path);
                    path.yields(value)
                })
            }
            Expr::Range(syn::ExprRange { start: Some(start), end: Some(end), limits, .. }) => {
                self.combine(&[start, end], path, &|bounds| match bounds[..] {
                    [Value::Number(start), Value::Number(end)] if start <= end && end - start <= RANGE_MAX => {
                        let count = (end - start) as u32 + u32::from(matches!(limits, syn::RangeLimits::Closed(_)));
                        Value::List(vec![(Value::Index(count), count)])
                    }
                    _ => Value::Unknown,
                })
            }
            Expr::Closure(it) => path.yields(Value::Closure(it.clone().into())),
            Expr::Call(it) => self.call(it, path),
            Expr::MethodCall(it) => self.method_call(it, path),
            Expr::Macro(it) => self.macro_call(&it.mac, path),
            Expr::Block(it) if it.label.is_some() => self.leave_loop(self.block(&it.block, path)),
            Expr::Block(it) => self.block(&it.block, path),
            Expr::Let(it) => {
                self.with_operands(&[&it.expr], path, &|value, path| self.matches(&it.pat, &value[0], path))
            }
            Expr::If(it) => self.scope(path, &|path| {
                self.then(self.test(&it.cond, path), &|path| match &it.else_branch {
                    _ if path.is_true() => self.block(&it.then_branch, path),
                    Some((_, otherwise)) => self.eval(otherwise, path),
                    None => path.yields(Value::Unknown),
                })
            }),
            Expr::Match(it) => {
                self.with_operands(&[&it.expr], path, &|value, path| self.arms(&it.arms, &value[0], path))
            }
            Expr::ForLoop(it) => self.for_loop(it, path),
            Expr::While(it) => self.while_loop(it, path),
            Expr::Loop(it) => self.leave_loop(self.block(&it.body, path)),
            Expr::Return(it) => self.jump(Jump::Return, it.expr.as_deref(), path),
            Expr::Break(it) => self.jump(Jump::Break, it.expr.as_deref(), path),
            Expr::Continue(_) => self.jump(Jump::Continue, None, path),
            Expr::Try(it) => self.then(self.eval(&it.expr, path), &|path| {
                let unwrapped = path.contents(&path.value).into_iter().map(|mut items| match items.pop() {
                    Some((item, _)) => path.clone().with(item),
                    None => Path { jump: Some(Jump::Return), ..path.clone() }.with(Value::option(None)),
                });
                unwrapped.collect()
            }),
            _ => path.yields(Value::Unknown),
        }
    }

    /// Returns the value of a variable, a constant or a variant without fields.
    pub(super) fn named(&self, name: &syn::Path, path: &Path) -> Value {
        let (owner, name) = path.resolve(name);
        match path.local(&name).filter(|_| owner.is_empty()) {
            Some(value) => value.clone(),
            None if self.items.is_variant(&owner, &name) => Value::Variant(name.into(), numbered([])),
            None => self.items.vocabulary.constants.get(&name).map_or(Value::Unknown, |it| Value::Number(*it)),
        }
    }

    fn jump(&self, jump: Jump, result: Option<&Expr>, path: Path) -> Vec<Path> {
        self.with_operands(result.as_slice(), path, &|mut result, path| {
            Path { jump: Some(jump), ..path }.yields(result.pop().unwrap_or_default())
        })
    }

    pub(super) fn block(&self, block: &Block, path: Path) -> Vec<Path> {
        self.scope(path, &|path| {
            let step = |paths, statement| self.then(paths, &|path| self.statement(statement, path));
            block.stmts.iter().fold(path.yields(Value::Unknown), step)
        })
    }

    fn statement(&self, statement: &Stmt, path: Path) -> Vec<Path> {
        let paths = match statement {
            Stmt::Expr(expr, None) => return self.eval(expr, path),
            Stmt::Macro(it) => return self.macro_call(&it.mac, path),
            Stmt::Expr(expr, Some(_)) => self.eval(expr, path),
            Stmt::Item(_) => vec![path],
            Stmt::Local(syn::Local { pat, init: None, .. }) => self.matches(pat, &Value::Unknown, path),
            Stmt::Local(syn::Local { pat, init: Some(init), .. }) => {
                let bound = self.with_operands(&[&init.expr], path, &|value, path| self.matches(pat, &value[0], path));
                self.then(bound, &|path| match &init.diverge {
                    _ if path.is_true() => vec![path],
                    Some((_, otherwise)) => self.eval(otherwise, path),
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
            Expr::Unary(it) => return self.assign(&it.expr, path.with(value)),
            Expr::Field(it) => {
                return self.then(self.eval(&it.base, path), &|mut path| {
                    let (Value::Record(_, fields), name) = (&mut path.value, member_name(&it.member)) else {
                        return path.yields(Value::Unknown);
                    };
                    let others = fields.iter().filter(|(field, _)| **field != *name).cloned();
                    *fields = others.chain([(name.as_str().into(), value.clone())]).collect();
                    self.assign(&it.base, path)
                });
            }
            Expr::Path(it) => match path.locals.iter_mut().rev().find(|(name, _)| it.path.is_ident(&**name)) {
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

    fn binary(&self, expr: &syn::ExprBinary, path: Path) -> Vec<Path> {
        let operands = [&*expr.left, &*expr.right];
        let compare = |path| self.with_operands(&operands, path, &|values, path| equals(&values[0], &values[1], path));
        match expr.op {
            BinOp::And(_) | BinOp::Or(_) => self.then(self.test(&expr.left, path), &|path| {
                if path.is_true() == matches!(expr.op, BinOp::Or(_)) {
                    vec![path]
                } else {
                    self.test(&expr.right, path)
                }
            }),
            BinOp::Eq(_) => compare(path),
            BinOp::Ne(_) => self.negated(compare(path)),
            BinOp::AddAssign(_) | BinOp::SubAssign(_) | BinOp::BitOrAssign(_) | BinOp::BitAndAssign(_) => {
                self.then(self.eval(&expr.right, path), &|path| self.assign(&expr.left, path.with(Value::Unknown)))
            }
            op => self.combine(&operands, path, &|values| match (&values[0], &values[1]) {
                (Value::Number(left), Value::Number(right)) => arithmetic(op, *left, *right).unwrap_or_default(),
                (_, Value::Number(divisor)) if matches!(op, BinOp::Rem(_)) && self.is_period(*divisor) => {
                    Value::Remainder(*divisor)
                }
                (Value::State(_), Value::Number(_)) => Value::State("".into()),
                _ => Value::Unknown,
            }),
        }
    }
}

pub(super) fn literal(literal: &Lit) -> Value {
    match literal {
        Lit::Bool(it) => Value::Bool(it.value),
        Lit::Int(it) => it.base10_parse().map_or(Value::Unknown, Value::Number),
        _ => Value::Unknown,
    }
}

fn arithmetic(op: BinOp, left: u64, right: u64) -> Option<Value> {
    Some(match op {
        BinOp::Add(_) => Value::Number(left.checked_add(right)?),
        BinOp::Sub(_) => Value::Number(left.checked_sub(right)?),
        BinOp::Mul(_) => Value::Number(left.checked_mul(right)?),
        BinOp::Div(_) => Value::Number(left.checked_div(right)?),
        BinOp::Lt(_) => Value::Bool(left < right),
        BinOp::Le(_) => Value::Bool(left <= right),
        BinOp::Gt(_) => Value::Bool(left > right),
        BinOp::Ge(_) => Value::Bool(left >= right),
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
