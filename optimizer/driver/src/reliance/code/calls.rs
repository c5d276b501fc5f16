//! The classes and effects of calls of closures, functions, methods and macros.

use super::{RESULT, Reader};
use crate::reliance::classes::{Class, Mark};
use crate::reliance::items::Function;
use syn::parse::ParseStream;
use syn::punctuated::Punctuated;
use syn::{Expr, ExprClosure, FnArg, Pat, Path, ReturnType, Token};

impl<'a> Reader<'a> {
    /// Returns the result of calling `callee`, which may be a closure, a function or a constructor.
    pub fn apply(&mut self, callee: &Expr, arguments: &[Class]) -> Class {
        match callee {
            Expr::Paren(it) => self.apply(&it.expr, arguments),
            Expr::Closure(closure) => self.closure(closure, arguments),
            Expr::Path(it) if it.path.get_ident().is_none_or(|name| self.variable(&name.to_string()).is_none()) => {
                self.call_path(&it.path, arguments)
            }
            _ => {
                let class = self.classes.tuple(arguments);
                self.merge(class, callee);
                self.classes.known_field(class, RESULT).unwrap_or_else(|| self.unknown(arguments))
            }
        }
    }

    fn call_path(&mut self, path: &Path, arguments: &[Class]) -> Class {
        if let Some((class, prefix)) = self.constructor(path) {
            for (at, argument) in arguments.iter().enumerate() {
                self.classes.store(class, &format!("{prefix}{at}"), *argument);
            }
            return class;
        }
        let (name, owner) =
            (path.segments[path.segments.len() - 1].ident.to_string(), path.segments.iter().nth_back(1));
        if let Some(function) = self.items.function(owner.map(|owner| self.resolved(owner)).as_deref(), &name) {
            return self.call(function, arguments);
        }
        match (owner, name.as_str(), arguments) {
            (_, "self_id", []) => self.classes.marked(Mark::Member),
            (Some(owner), "new" | "default", []) => self.named(owner),
            (Some(owner), "new", [value]) if owner.ident == "Box" => *value,
            (_, "max" | "min", [one, other]) => self.compare(*one, *other),
            _ => self.unknown(arguments),
        }
    }

    pub(super) fn method(&mut self, call: &syn::ExprMethodCall) -> Class {
        let (items, receiver, name) = (self.items, self.expr(&call.receiver), call.method.to_string());
        let own = self.classes.type_name(receiver).and_then(|owner| items.function(Some(owner), &name));
        if let Some(result) = own.is_none().then(|| self.library_method(receiver, call)).flatten() {
            return result;
        }
        let arguments = [vec![receiver], self.all(&call.args)].concat();
        match (own, items.functions(&name)) {
            (Some(function), _) | (None, [function @ Function { owner: Some(_), .. }]) => {
                self.call(function, &arguments)
            }
            _ => self.unknown(&arguments),
        }
    }

    fn call(&mut self, function: &'a Function, arguments: &[Class]) -> Class {
        if self.calls.iter().any(|outer| std::ptr::eq(*outer, function)) {
            return self.unknown(arguments);
        }
        self.calls.push(function);
        let outer = std::mem::take(&mut self.scope);
        for (parameter, argument) in function.signature.inputs.iter().zip(arguments) {
            match parameter {
                FnArg::Typed(parameter) => self.bind_typed(parameter, *argument),
                FnArg::Receiver(receiver) => {
                    let owner = self.typed(&receiver.ty);
                    self.scope.push(("self".into(), self.classes.merge(*argument, owner)));
                }
            }
        }
        let result = self.body(&function.signature.output, |this| this.block(&function.body));
        self.scope = outer;
        self.calls.pop();
        result
    }

    pub fn closure(&mut self, closure: &ExprClosure, arguments: &[Class]) -> Class {
        self.scoped(|this| {
            closure.inputs.iter().zip(arguments).for_each(|(pattern, argument)| this.bind(pattern, *argument));
            this.body(&closure.output, |this| this.expr(&closure.body))
        })
    }

    fn body(&mut self, stated: &ReturnType, read: impl FnOnce(&mut Self) -> Class) -> Class {
        let result = if let ReturnType::Type(_, ty) = stated { self.typed(ty) } else { self.classes.fresh() };
        let loops = std::mem::take(&mut self.position.loops);
        self.position.results.push(result);
        let last = read(self);
        self.position.results.pop();
        self.position.loops = loops;
        self.classes.merge(result, last)
    }

    pub(super) fn invoke(&mut self, call: &syn::Macro) -> Class {
        let name = call.path.get_ident().map(ToString::to_string).unwrap_or_default();
        let arguments = call.parse_body_with(Punctuated::<Expr, Token![,]>::parse_terminated);
        match (name.trim_start_matches("debug_"), arguments) {
            ("vec", Ok(items)) => self.list(&items),
            ("vec", Err(_)) => match call.parse_body_with(Punctuated::<Expr, Token![;]>::parse_terminated) {
                Ok(item_and_length) => self.list(item_and_length.first()),
                Err(_) => self.unreadable(),
            },
            ("assert_eq" | "assert_ne", Ok(operands)) => self.list(operands.iter().take(2)),
            ("assert" | "format" | "panic" | "unreachable", Ok(arguments)) => {
                self.all(&arguments);
                self.classes.fresh()
            }
            ("matches", _) => self.scoped(|this| {
                let Ok((subject, pattern, guard)) = call.parse_body_with(matches_arguments) else {
                    return this.unreadable();
                };
                let subject = this.expr(&subject);
                this.bind(&pattern, subject);
                this.all(&guard);
                this.classes.fresh()
            }),
            _ => self.unreadable(),
        }
    }
}

fn matches_arguments(input: ParseStream<'_>) -> syn::Result<(Expr, Pat, Option<Expr>)> {
    let (subject, _, pattern) = (input.parse()?, input.parse::<Token![,]>()?, Pat::parse_multi(input)?);
    Ok((subject, pattern, input.parse::<Option<Token![if]>>()?.map(|_| input.parse()).transpose()?))
}
