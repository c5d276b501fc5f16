//! The classes and effects of Rust expressions. A function is read again for each call, and references count as their targets.

mod calls;
mod patterns;

use super::Counter;
use super::classes::{Class, Classes, ITEM, Mark, ORDER};
use std::collections::BTreeMap;
use suki_ir::OperatorId;
use suki_subset::Type;
use suki_subset::code::{Arm, Code, Expr, Function, Statement};

/// The number of expressions that are read for one program.
const EXPRESSIONS_MAX: usize = 200_000;
/// The depth to which expressions are read, including those of called functions.
const DEPTH_MAX: usize = 500;
/// The field for the result of a closure. Its parameters are numbered.
const RESULT: &str = "[result]";

/// A way in which a step uses a value or a collection.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Action {
    /// An assignment. If it is to a field, this is the class of the struct.
    Assign(Option<Class>),
    /// `+= 1`.
    Count,
    /// Any other compound assignment.
    Update,
    /// A comparison by order.
    Compare,
    /// A test for equality with a sum, as in `number == last + 1`.
    Successor,
    Append,
    Insert,
    Entry,
    Lookup,
    Remove,
    /// An assignment of `Some`, which is also an `Assign`.
    Fill,
    /// An assignment of `None`, which is also an `Assign`.
    Clear,
    /// A test for equality or for a variant, or an insertion whose result is used.
    Test,
    /// An iteration over a collection.
    Sweep,
    /// A call that the analysis cannot read.
    Unknown,
}

pub struct Effect {
    pub action: Action,
    pub target: Class,
    /// The numbers of the enclosing `match` arms, the outermost first.
    pub arms: Vec<usize>,
    pub is_loop_condition: bool,
}

impl Effect {
    /// Returns whether no `match` separates the two effects, so that one element can have both.
    pub fn accompanies(&self, other: &Effect) -> bool {
        self.arms.starts_with(&other.arms) || other.arms.starts_with(&self.arms)
    }
}

/// An expression `place += 1`.
pub struct Increment {
    pub class: Class,
    pub counter: Option<Counter>,
    /// The operator that evaluates it, or `None` in the workload.
    pub operator: Option<OperatorId>,
}

pub struct Reader<'a> {
    pub code: &'a Code,
    pub classes: Classes,
    pub effects: Vec<Effect>,
    pub increments: Vec<Increment>,
    pub operator: Option<OperatorId>,
    types: BTreeMap<String, Class>,
    scope: Vec<(String, Class)>,
    calls: Vec<&'a Function>,
    position: Position,
}

/// The constructs around the current expression.
#[derive(Default)]
struct Position {
    /// The result of each function and closure.
    results: Vec<Class>,
    /// The values that order the iterations of each loop.
    loops: Vec<Class>,
    arms: Vec<usize>,
    is_loop_condition: bool,
    depth: usize,
    /// The number of expressions that have been read.
    count: usize,
}

impl<'a> Reader<'a> {
    pub fn new(code: &'a Code) -> Self {
        let (classes, effects, increments, types, scope, calls, position) = Default::default();
        Self { code, classes, effects, increments, operator: None, types, scope, calls, position }
    }

    pub fn is_complete(&self) -> bool {
        self.position.count < EXPRESSIONS_MAX
    }

    pub fn record(&mut self, action: Action, target: Class) {
        let (arms, is_loop_condition) = (self.position.arms.clone(), self.position.is_loop_condition);
        self.effects.push(Effect { action, target, arms, is_loop_condition });
    }

    /// Returns the result of unknown code that has access to `arguments`.
    pub fn unknown(&mut self, arguments: &[Class]) -> Class {
        for argument in arguments {
            self.classes.mark(*argument, Mark::Opaque);
            self.record(Action::Unknown, *argument);
        }
        self.classes.marked(Mark::Opaque)
    }

    /// Records a comparison by order, and returns the class of its operands.
    pub fn compare(&mut self, one: Class, other: Class) -> Class {
        self.classes.merge(one, other);
        self.record(Action::Compare, one);
        self.classes.mark(one, Mark::Ordered)
    }

    fn variable(&self, path: &[String]) -> Option<Class> {
        self.scope.iter().rev().find(|(known, _)| path == std::slice::from_ref(known)).map(|(_, class)| *class)
    }

    fn scoped(&mut self, read: impl FnOnce(&mut Self) -> Class) -> Class {
        let start = self.scope.len();
        let class = read(self);
        self.scope.truncate(start);
        class
    }

    pub fn all<'e>(&mut self, exprs: impl IntoIterator<Item = &'e Expr>) -> Vec<Class> {
        exprs.into_iter().map(|expr| self.expr(expr)).collect()
    }

    /// Merges `class` with that of `expr`, and returns the result.
    pub fn merge(&mut self, class: Class, expr: &Expr) -> Class {
        let other = self.expr(expr);
        self.classes.merge(class, other)
    }

    fn field(&mut self, expr: &Expr, name: &str) -> Class {
        let class = self.expr(expr);
        self.classes.field(class, name)
    }

    pub fn expr(&mut self, expr: &Expr) -> Class {
        self.position.count += if self.position.depth < DEPTH_MAX { 1 } else { EXPRESSIONS_MAX };
        if !self.is_complete() {
            return self.classes.fresh();
        }
        self.position.depth += 1;
        let class = self.value(expr);
        self.position.depth -= 1;
        class
    }

    fn value(&mut self, expr: &Expr) -> Class {
        match expr {
            // A counter starts at one of these.
            Expr::Literal(..) if matches!(integer(expr), Some(0 | 1)) => self.classes.fresh(),
            Expr::Literal(..) => self.classes.marked(Mark::Computed),
            Expr::Path(path) => {
                let known = self.variable(path).or_else(|| Some(self.constructor(path)?.0));
                known.unwrap_or_else(|| self.classes.marked(Mark::Computed))
            }
            Expr::Borrow { place: inner, .. } | Expr::Deref(inner) => self.expr(inner),
            // The core language states the type of a new collection in this way.
            Expr::Cast(inner, ty @ Type::Std(..)) => {
                let stated = self.typed(ty);
                self.merge(stated, inner)
            }
            Expr::Unary(_, inner) | Expr::Cast(inner, _) => {
                let class = self.expr(inner);
                self.classes.mark(class, Mark::Computed)
            }
            Expr::Field(base, name) => self.field(base, name),
            Expr::Try(inner) => self.field(inner, ITEM),
            Expr::Index(table, index) => {
                let table = self.expr(table);
                let value = self.access(Action::Lookup, table, index);
                if matches!(**index, Expr::Range(..)) { table } else { value }
            }
            Expr::Tuple(components) => {
                let components = self.all(components);
                self.classes.tuple(&components)
            }
            Expr::List { items, .. } => self.list(items),
            Expr::Range(start, end, _) => {
                let ordered = self.classes.marked(Mark::Ordered);
                let item = start.iter().chain(end).fold(ordered, |item, bound| self.merge(item, bound));
                self.classes.items(item)
            }
            Expr::Struct { path, fields, base } => {
                let class = self.classes.fresh();
                let prefix = self.construct(path, class);
                for (name, value) in fields {
                    let value = self.expr(value);
                    self.classes.store(class, &format!("{prefix}{name}"), value);
                }
                base.iter().fold(class, |class, base| self.merge(class, base))
            }
            Expr::Binary(sign, left, right) => self.binary(sign, left, right),
            Expr::Assign(sign, place, value) => self.assignment(*sign, place, value),
            Expr::Call(callee, arguments) => {
                let arguments = self.all(arguments);
                self.apply(callee, &arguments)
            }
            Expr::Method { receiver, name, turbofish, arguments } => {
                let (result, stated) = (self.method(receiver, name, arguments), turbofish.as_ref());
                let stated = self.typed(stated.unwrap_or(&Type::Infer));
                self.classes.merge(result, stated)
            }
            Expr::Closure(closure) => {
                let parameters = Vec::from_iter(closure.parameters.iter().map(|_| self.classes.fresh()));
                let (class, result) = (self.classes.tuple(&parameters), self.closure(closure, &parameters));
                self.classes.store(class, RESULT, result);
                class
            }
            Expr::Effect(name, operands) if name.ends_with("_eq") || name.ends_with("_ne") => {
                self.list(operands.iter().take(2))
            }
            Expr::Effect(_, arguments) | Expr::Format(_, arguments) => {
                self.all(arguments);
                self.classes.fresh()
            }
            _ => self.control(expr),
        }
    }

    fn control(&mut self, expr: &Expr) -> Class {
        let nothing = self.classes.fresh();
        match expr {
            Expr::Block(statements, tail) => {
                return self.scoped(|this| {
                    statements.iter().for_each(|statement| this.statement(statement));
                    tail.as_ref().map_or(nothing, |tail| this.expr(tail))
                });
            }
            Expr::Labelled(block) => return self.expr(block),
            Expr::If(condition, then, otherwise) => {
                let then = self.scoped(|this| {
                    this.expr(condition);
                    this.expr(then)
                });
                return otherwise.iter().fold(then, |class, otherwise| self.merge(class, otherwise));
            }
            Expr::Match(subject, arms) => {
                let subject = self.expr(subject);
                self.record(Action::Test, subject);
                return arms.iter().fold(nothing, |class, arm| self.scoped(|this| this.arm(subject, arm, class)));
            }
            Expr::Test(pattern, value) => {
                let class = self.expr(value);
                self.record(Action::Test, class);
                self.bind(pattern, class);
            }
            Expr::For(pattern, items, body) => {
                let items = self.expr(items);
                self.record(Action::Sweep, items);
                let [item, order] = [ITEM, ORDER].map(|name| self.classes.field(items, name));
                self.repeat(order, body, |this| this.bind(pattern, item));
            }
            Expr::Loop(condition, body) => self.repeat(nothing, body, |this| {
                let outer = std::mem::replace(&mut this.position.is_loop_condition, true);
                this.all(condition.as_deref());
                this.position.is_loop_condition = outer;
            }),
            Expr::Jump { value, .. } => {
                let value = self.all(value.as_deref());
                self.unknown(&value);
                self.leave_loops();
            }
            Expr::Return(value) => {
                if let Some((value, result)) = value.as_deref().zip(self.position.results.last().copied()) {
                    self.merge(result, value);
                }
                self.leave_loops();
            }
            Expr::Continue => {}
            // A macro may do anything with the variables in scope.
            _ => return self.unknown(&Vec::from_iter(self.scope.iter().map(|(_, class)| *class))),
        }
        nothing
    }

    /// Records that the enclosing loops may end early, so that the order of their items matters.
    fn leave_loops(&mut self) {
        self.position.loops.iter().for_each(|order| _ = self.classes.mark(*order, Mark::Ordered));
    }

    fn arm(&mut self, subject: Class, arm: &Arm, result: Class) -> Class {
        self.position.arms.push(self.position.count);
        self.bind(&arm.pattern, subject);
        self.all(&arm.guard);
        self.merge(result, &arm.body);
        self.position.arms.pop();
        result
    }

    fn repeat(&mut self, order: Class, body: &Expr, head: impl FnOnce(&mut Self)) {
        self.position.loops.push(order);
        self.scoped(|this| {
            head(this);
            this.expr(body)
        });
        self.position.loops.pop();
    }

    fn statement(&mut self, statement: &Statement) {
        match statement {
            Statement::Let { pattern, value, otherwise } => {
                let class = value.iter().fold(self.classes.fresh(), |class, value| self.merge(class, value));
                self.all(otherwise);
                self.bind(pattern, class);
            }
            Statement::Expr(expr) => {
                self.expr(expr);
                // The result of this insertion is not used.
                if matches!(expr, Expr::Method { name, .. } if name == "insert") {
                    self.effects.pop_if(|effect| effect.action == Action::Test);
                }
            }
        }
    }

    fn list<'e>(&mut self, items: impl IntoIterator<Item = &'e Expr>) -> Class {
        let item = items.into_iter().fold(self.classes.fresh(), |item, expr| self.merge(item, expr));
        self.classes.list(item)
    }

    /// Returns the class of the struct if `expr` is a field, and the class of `expr`.
    fn place(&mut self, expr: &Expr) -> (Option<Class>, Class) {
        let Expr::Field(base, name) = expr else { return (None, self.expr(expr)) };
        let holder = self.expr(base);
        (Some(holder), self.classes.field(holder, name))
    }

    /// Reads `left = right`, or a compound assignment with the operator `sign`.
    fn assignment(&mut self, sign: Option<&str>, left: &Expr, right: &Expr) -> Class {
        if let (None, Expr::Binary(sign, same, operand)) = (sign, right)
            && same.to_string() == left.to_string()
        {
            return self.assignment(Some(sign), left, operand);
        }
        let ((holder, place), value) = (self.place(left), self.expr(right));
        match (sign, right) {
            (Some("+"), _) if integer(right) == Some(1) => {
                let owner = holder.and_then(|holder| self.classes.type_name(holder)).map(String::from);
                let field = if let Expr::Field(_, name) = left { Some(name.clone()) } else { None };
                let counter = owner.zip(field).map(|(owner, field)| Counter { owner, field });
                self.increments.push(Increment { class: place, counter, operator: self.operator });
                self.classes.mark(place, Mark::Numbered);
                self.record(Action::Count, place);
            }
            (Some(sign), _) => {
                [place, value].into_iter().for_each(|class| _ = self.classes.mark(class, Mark::Computed));
                if matches!(sign, "+" | "-" | "*" | "/" | "^") {
                    self.record(Action::Update, place);
                }
            }
            (None, _) => {
                self.classes.merge(place, value);
                if !matches!(left, Expr::Path(_)) && !matches!(right, Expr::Literal(..)) {
                    self.record(Action::Assign(holder), place);
                    match right {
                        Expr::Call(callee, _) if callee.to_string() == "Some" => self.record(Action::Fill, place),
                        Expr::Path(path) if *path == ["None"] => self.record(Action::Clear, place),
                        _ => {}
                    }
                }
            }
        }
        self.classes.fresh()
    }

    fn binary(&mut self, sign: &str, left: &Expr, right: &Expr) -> Class {
        let (one, other) = (self.expr(left), self.expr(right));
        match sign {
            "&&" | "||" => {}
            "<" | "<=" | ">" | ">=" => _ = self.compare(one, other),
            "==" | "!=" if integer(left).or(integer(right)).is_none() => {
                self.classes.merge(one, other);
                self.record(Action::Test, one);
                if [left, right].iter().any(|it| matches!(it, Expr::Binary("+", ..))) {
                    self.record(Action::Successor, one);
                }
            }
            "+" | "-" => {
                self.classes.merge(one, other);
                return self.classes.mark(one, Mark::Computed);
            }
            _ => [one, other].into_iter().for_each(|class| _ = self.classes.mark(class, Mark::Computed)),
        }
        self.classes.marked(Mark::Computed)
    }
}

fn integer(expr: &Expr) -> Option<u64> {
    if let Expr::Literal(digits, Type::Int(_)) = expr { digits.parse().ok() } else { None }
}
