//! Calls: of constructors, of closures where they stand, and of the program's own functions.

use super::pattern::{Match, Names};
use super::{Lineage, Value};
use crate::items::Function;
use crate::limits;
use suki_ir::Ty;

impl Lineage<'_> {
    /// Everything that a call of a path or closure may yield.
    pub(super) fn call(&self, call: &syn::ExprCall, names: &Names, depth: u32) -> Vec<Value> {
        match unwrapped(&call.func) {
            syn::Expr::Closure(closure) if call.args.len() == 1 => {
                let argument = self.value(&call.args[0], names, depth);
                // The inner closure may read names of the outer one.
                let Some(parameter) = closure.inputs.first() else { return vec![Value::Unknown] };
                self.in_each_way(&self.bind(parameter, &argument, depth), names, &closure.body, depth)
            }
            syn::Expr::Path(path) => {
                let is_hidden = path.path.get_ident().is_some_and(|name| names.iter().any(|(known, _)| name == known));
                match self.items.function(&path.path).filter(|_| !is_hidden) {
                    Some(function) => {
                        let arguments: Vec<Value> =
                            call.args.iter().map(|argument| self.value(argument, names, depth)).collect();
                        self.yielded(&function, &path.path, arguments, depth)
                    }
                    None => vec![self.made(&path.path, call, names, depth)],
                }
            }
            _ => vec![Value::Unknown],
        }
    }

    /// Everything that a method of one of the program's types may yield. Of which type the receiver is must be known.
    pub(super) fn method(&self, call: &syn::ExprMethodCall, names: &Names, depth: u32) -> Vec<Value> {
        let receiver = self.value(&call.receiver, names, depth);
        let of = receiver.ty(self.items, &self.element.borrow());
        if call.turbofish.is_none() {
            let arguments: Vec<Value> = call.args.iter().map(|argument| self.value(argument, names, depth)).collect();
            if let Some(value) = self.computed(&call.method.to_string(), &of, &receiver, &arguments) {
                return vec![value];
            }
        }
        let function = match &of {
            Ty::Path(of, arguments) if arguments.is_empty() => self.items.method(of, &call.method.to_string()),
            _ => None,
        };
        let Some(function) = function else { return vec![Value::Unknown] };
        let arguments = call.args.iter().map(|argument| self.value(argument, names, depth));
        self.inside(&function, std::iter::once(receiver).chain(arguments).collect(), depth)
    }

    /// What a function yields, as far as its body is read; of some it is enough that equal arguments have equal results.
    fn yielded(&self, function: &Function, path: &syn::Path, arguments: Vec<Value>, depth: u32) -> Vec<Value> {
        let before = (self.fuel.get(), self.blind.get(), self.forks.borrow().len());
        let results = self.inside(function, arguments.clone(), depth);
        let is_read = results.iter().all(Value::is_known) && self.blind.get() == before.1;
        if is_read || !arguments.iter().all(Value::is_known) || !self.items.yields_always(function) {
            return results;
        }
        // What the body has cost is not paid, but cannot be had again and again.
        self.fuel.set(before.0 / 2);
        self.blind.set(before.1);
        self.forks.borrow_mut().truncate(before.2);
        let names: Vec<String> = path.segments.iter().map(|segment| segment.ident.to_string()).collect();
        vec![Value::Operation(format!("{}()", names.join("::")), arguments)]
    }

    /// The results of a function, which sees its arguments alone.
    fn inside(&self, function: &Function, arguments: Vec<Value>, depth: u32) -> Vec<Value> {
        let calls = self.calls.get();
        if calls == limits::LINEAGE_CALLS_MAX || arguments.len() != function.parameters.len() {
            return vec![Value::Unknown];
        }
        let pairs = function.parameters.iter().zip(&arguments);
        let bound = pairs.fold(Match::sure(Names::new()), |bound, (parameter, argument)| {
            bound.and(self.bind(parameter, argument, depth))
        });
        self.calls.set(calls + 1);
        let results = self.in_each_way(&bound, &Names::new(), &function.body, depth);
        self.calls.set(calls);
        results
    }

    /// A struct or variant; of any other function nothing is known.
    fn made(&self, path: &syn::Path, call: &syn::ExprCall, names: &Names, depth: u32) -> Value {
        let Some(name) = self.items.constructor(path) else { return Value::Unknown };
        let field = |(index, argument)| (usize::to_string(&index), self.value(argument, names, depth));
        Value::Made { name, fields: call.args.iter().enumerate().map(field).collect() }
    }
}

fn unwrapped(expression: &syn::Expr) -> &syn::Expr {
    match expression {
        syn::Expr::Paren(inner) => unwrapped(&inner.expr),
        syn::Expr::Group(inner) => unwrapped(&inner.expr),
        other => other,
    }
}
