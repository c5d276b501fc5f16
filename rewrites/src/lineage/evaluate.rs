//! Reading closures: what the result is made of.

use super::functions::{Function, Functions};
use super::pattern::{Kind, Match, Scope, bind, forget_lets};
use super::statement::{changes_nothing, returns_early};
use super::{Value, library, member_name};
use crate::limits::CALLS_DEPTH_MAX;
use syn::{Expr, Stmt};

/// Whether alternatives that yield `None` count: they do not where `None` means that no element leaves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Absent {
    /// Every alternative counts.
    Counts,
    /// Alternatives that yield `None` are left out.
    LeavesNothing,
}

/// The result of calling `closure` with `argument` as its first parameter. Of functions that it calls nothing is known.
pub fn call(closure: &syn::ExprClosure, argument: &Value, absent: Absent) -> Value {
    Reader::new(&Functions::default()).call(closure, argument, absent)
}

/// Reads closures over the functions of one program.
#[derive(Clone, Copy)]
pub(super) struct Reader<'a> {
    functions: &'a Functions,
    /// Calls of functions around what is being read.
    depth: usize,
}

impl<'a> Reader<'a> {
    pub(super) fn new(functions: &'a Functions) -> Self {
        Self { functions, depth: 0 }
    }

    /// The result of calling `closure` with `argument` as its first parameter.
    pub(super) fn call(self, closure: &syn::ExprClosure, argument: &Value, absent: Absent) -> Value {
        let mut scope = Scope::default();
        let Some(parameter) = closure.inputs.first() else { return Value::Unknown };
        if closure.inputs.len() != 1 || bind(parameter, argument, &mut scope, Kind::Irrefutable) != Match::Yes {
            return Value::Unknown;
        }
        if self.functions.is_opaque() || returns_early(&closure.body, absent) {
            return Value::Unknown;
        }
        self.evaluate(&closure.body, &scope, absent)
    }

    /// What a function of the program yields. It sees its parameters and nothing else.
    fn apply(self, function: &Function, arguments: &[Value]) -> Value {
        if self.depth == CALLS_DEPTH_MAX || function.parameters.len() != arguments.len() {
            return Value::Unknown;
        }
        let mut scope = Scope::default();
        for (parameter, argument) in function.parameters.iter().zip(arguments) {
            if bind(parameter, argument, &mut scope, Kind::Irrefutable) != Match::Yes {
                return Value::Unknown;
            }
        }
        if returns_early(&function.body, Absent::Counts) {
            return Value::Unknown;
        }
        Self { depth: self.depth + 1, ..self }.evaluate(&function.body, &scope, Absent::Counts)
    }

    fn evaluate(self, expression: &Expr, scope: &Scope, absent: Absent) -> Value {
        let inner = |expression: &Expr| self.evaluate(expression, scope, Absent::Counts);
        match expression {
            Expr::Path(path) => variable(&path.path, scope),
            Expr::Field(field) => inner(&field.base).field(&member_name(&field.member)),
            Expr::Tuple(tuple) => Value::Tuple(tuple.elems.iter().map(inner).collect()),
            Expr::Paren(paren) => self.evaluate(&paren.expr, scope, absent),
            Expr::Group(group) => self.evaluate(&group.expr, scope, absent),
            Expr::Reference(reference) => inner(&reference.expr),
            Expr::Unary(unary) if matches!(unary.op, syn::UnOp::Deref(_)) => inner(&unary.expr),
            Expr::Struct(made) => self.structure(made, scope),
            Expr::Call(call) => self.call_by_path(call, scope),
            Expr::MethodCall(call) => self.method(call, scope),
            Expr::Block(block) if block.label.is_none() => self.run(&block.block, scope, absent),
            Expr::If(branch) => self.conditional(branch, scope, absent),
            Expr::Match(choice) => self.choose(choice, scope, absent),
            _ => Value::Unknown,
        }
    }

    fn structure(self, made: &syn::ExprStruct, scope: &Scope) -> Value {
        let Some(last) = made.path.segments.last() else { return Value::Unknown };
        if made.rest.is_some() {
            return Value::Unknown;
        }
        let fields = made
            .fields
            .iter()
            .map(|field| (member_name(&field.member), self.evaluate(&field.expr, scope, Absent::Counts)));
        Value::Made { name: last.ident.to_string(), fields: fields.collect() }
    }

    fn call_by_path(self, call: &syn::ExprCall, scope: &Scope) -> Value {
        if let Some(key) = suki_ir::projection::erased_key(call) {
            return self.evaluate(key, scope, Absent::Counts);
        }
        let Expr::Path(path) = &*call.func else { return Value::Unknown };
        let Some(last) = path.path.segments.last() else { return Value::Unknown };
        let name = last.ident.to_string();
        let arguments: Vec<Value> =
            call.args.iter().map(|argument| self.evaluate(argument, scope, Absent::Counts)).collect();
        // A name of its own may hide a function.
        if let Some(function) = self.functions.at(&path.path).filter(|_| !scope.contains_key(&name)) {
            return self.apply(function, &arguments);
        }
        if !name.starts_with(char::is_uppercase) {
            return Value::Unknown;
        }
        let fields = arguments.into_iter().enumerate().map(|(i, argument)| (i.to_string(), argument));
        Value::Made { name, fields: fields.collect() }
    }

    fn method(self, call: &syn::ExprMethodCall, scope: &Scope) -> Value {
        let name = call.method.to_string();
        match (name.as_str(), call.args.first()) {
            ("clone" | "to_owned", None) => self.evaluate(&call.receiver, scope, Absent::Counts),
            ("to_string" | "as_str", None) if !self.functions.has_method(&name) => {
                match self.evaluate(&call.receiver, scope, Absent::Counts) {
                    Value::Field(path) if library::keeps(self.functions, &name, path.last().map(String::as_str)) => {
                        Value::Field(path)
                    }
                    _ => Value::Unknown,
                }
            }
            ("then_some", Some(value)) => made_some(self.evaluate(value, scope, Absent::Counts)),
            ("then", Some(Expr::Closure(closure))) if closure.inputs.is_empty() => {
                made_some(self.evaluate(&closure.body, scope, Absent::Counts))
            }
            _ => match self.functions.method(&name) {
                Some(function) => {
                    let arguments = std::iter::once(&*call.receiver).chain(&call.args);
                    let arguments: Vec<Value> =
                        arguments.map(|argument| self.evaluate(argument, scope, Absent::Counts)).collect();
                    self.apply(function, &arguments)
                }
                None => Value::Unknown,
            },
        }
    }

    fn run(self, block: &syn::Block, scope: &Scope, absent: Absent) -> Value {
        let mut scope = scope.clone();
        let Some((last, statements)) = block.stmts.split_last() else { return Value::Tuple(Vec::new()) };
        for statement in statements {
            let Stmt::Local(local) = statement else {
                if changes_nothing(statement, &scope) {
                    continue;
                }
                return Value::Unknown;
            };
            let value = match &local.init {
                Some(init) if init.diverge.is_none() => self.evaluate(&init.expr, &scope, Absent::Counts),
                _ => Value::Unknown,
            };
            let kind = match &local.init {
                Some(init) if init.diverge.is_some() => Kind::Refutable,
                _ => Kind::Irrefutable,
            };
            if bind(&local.pat, &value, &mut scope, kind) == Match::No {
                return Value::Unknown;
            }
        }
        match last {
            Stmt::Expr(expression, None) => self.evaluate(expression, &scope, absent),
            _ => Value::Unknown,
        }
    }

    fn conditional(self, branch: &syn::ExprIf, scope: &Scope, absent: Absent) -> Value {
        let Some((_, otherwise)) = &branch.else_branch else { return Value::Unknown };
        let mut inner = scope.clone();
        let fits = match &*branch.cond {
            Expr::Let(condition) => {
                let value = self.evaluate(&condition.expr, scope, Absent::Counts);
                bind(&condition.pat, &value, &mut inner, Kind::Refutable)
            }
            condition => {
                forget_lets(condition, &mut inner);
                Match::Maybe
            }
        };
        match fits {
            Match::Yes => self.run(&branch.then_branch, &inner, absent),
            Match::No => self.evaluate(otherwise, scope, absent),
            Match::Maybe => {
                merge([self.run(&branch.then_branch, &inner, absent), self.evaluate(otherwise, scope, absent)], absent)
            }
        }
    }

    fn choose(self, choice: &syn::ExprMatch, scope: &Scope, absent: Absent) -> Value {
        let value = self.evaluate(&choice.expr, scope, Absent::Counts);
        let kind = match choice.arms.as_slice() {
            [only] if only.guard.is_none() => Kind::Irrefutable,
            _ => Kind::Refutable,
        };
        let mut alternatives = Vec::new();
        for arm in &choice.arms {
            let mut inner = scope.clone();
            if let Some((_, guard)) = &arm.guard {
                forget_lets(guard, &mut inner);
            }
            let fits = match (bind(&arm.pat, &value, &mut inner, kind), &arm.guard) {
                (Match::Yes, Some(_)) => Match::Maybe,
                (fits, _) => fits,
            };
            if fits == Match::No {
                continue;
            }
            alternatives.push(self.evaluate(&arm.body, &inner, absent));
            if fits == Match::Yes {
                break;
            }
        }
        merge(alternatives, absent)
    }
}

fn variable(path: &syn::Path, scope: &Scope) -> Value {
    let Some(last) = path.segments.last() else { return Value::Unknown };
    let name = last.ident.to_string();
    match scope.get(&name) {
        Some(value) if path.segments.len() == 1 => value.clone(),
        // A constant is written in capitals and may be anything; a variant or unit struct is itself.
        _ if name.starts_with(char::is_uppercase) && name.contains(char::is_lowercase) => {
            Value::Made { name, fields: Vec::new() }
        }
        _ => Value::Unknown,
    }
}

fn made_some(value: Value) -> Value {
    Value::Made { name: "Some".to_string(), fields: vec![("0".to_string(), value)] }
}

fn is_none(value: &Value) -> bool {
    matches!(value, Value::Made { name, fields } if name == "None" && fields.is_empty())
}

fn merge(alternatives: impl IntoIterator<Item = Value>, absent: Absent) -> Value {
    let counted = alternatives.into_iter().filter(|value| absent == Absent::Counts || !is_none(value));
    counted.reduce(Value::or).unwrap_or(Value::Unknown)
}
