//! The classes and effects of calls of closures, functions and methods.

use super::{RESULT, Reader};
use crate::reliance::classes::{Class, Mark};
use suki_ir::Ty;
use suki_subset::code::{Expr, Function};

impl<'a> Reader<'a> {
    /// Returns the result of calling `callee`, which may be a closure, a function or a constructor.
    pub fn apply(&mut self, callee: &Expr, arguments: &[Class]) -> Class {
        match callee {
            Expr::Closure(closure) => self.closure(closure, arguments),
            Expr::Path(path) if self.variable(path).is_none() => self.call_path(path, arguments),
            _ => {
                let class = self.classes.tuple(arguments);
                self.merge(class, callee);
                self.classes.known_field(class, RESULT).unwrap_or_else(|| self.unknown(arguments))
            }
        }
    }

    fn function(&self, owner: &str, name: &str) -> Option<&'a Function> {
        self.code.functions(name).iter().find(|(of, _)| of == owner).map(|(_, function)| function)
    }

    fn call_path(&mut self, path: &[String], arguments: &[Class]) -> Class {
        if let Some((class, prefix)) = self.constructor(path) {
            for (at, argument) in arguments.iter().enumerate() {
                self.classes.store(class, &format!("{prefix}{at}"), *argument);
            }
            return class;
        }
        let (owner, name) = self.code.resolve(path);
        if let Some(function) = self.function(&owner, &name) {
            return self.call(function, arguments);
        }
        match (owner.as_str(), name.as_str(), arguments) {
            (_, "self_id", []) => self.classes.marked(Mark::Member),
            (owner, "new" | "default", []) => self.typed(&self.code.ty(&Ty::path(owner))),
            ("Box", "new", [value]) => *value,
            (_, "max" | "min", [one, other]) => self.compare(*one, *other),
            _ => self.unknown(arguments),
        }
    }

    pub(super) fn method(&mut self, receiver: &Expr, name: &str, arguments: &[Expr]) -> Class {
        let receiver = self.expr(receiver);
        let own = self.classes.type_name(receiver).and_then(|owner| self.function(owner, name));
        if let Some(result) = own.is_none().then(|| self.library_method(receiver, name, arguments)).flatten() {
            return result;
        }
        let arguments = [vec![receiver], self.all(arguments)].concat();
        match (own, self.code.functions(name)) {
            (Some(function), _) => self.call(function, &arguments),
            (None, [(owner, function)]) if !owner.is_empty() => self.call(function, &arguments),
            _ => self.unknown(&arguments),
        }
    }

    fn call(&mut self, function: &'a Function, arguments: &[Class]) -> Class {
        if self.calls.iter().any(|outer| std::ptr::eq(*outer, function)) {
            return self.unknown(arguments);
        }
        self.calls.push(function);
        let outer = std::mem::take(&mut self.scope);
        let result = self.closure(function, arguments);
        self.scope = outer;
        self.calls.pop();
        result
    }

    pub fn closure(&mut self, closure: &Function, arguments: &[Class]) -> Class {
        self.scoped(|this| {
            closure.parameters.iter().zip(arguments).for_each(|(pattern, argument)| this.bind(pattern, *argument));
            let (result, loops) = (this.typed(&closure.result), std::mem::take(&mut this.position.loops));
            this.position.results.push(result);
            this.merge(result, &closure.body);
            this.position.results.pop();
            this.position.loops = loops;
            result
        })
    }
}
