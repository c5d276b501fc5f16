//! Calls of closures, of the program's functions, of constructors, and of the listed functions of the standard library.

use super::partial::has_partial;
use super::{Evaluated, Evaluator, Failures, Operand, Typed};
use crate::limits::CALLS_MAX;
use crate::names::Resolved;
use crate::syntax::{Expr, Function, Pattern};
use crate::types::{Container, Type};
use crate::unknown;
use crate::value::{NONE, SOME, Value};

/// The operation that creates an empty container.
pub(crate) const EMPTY: &str = "new";
/// The operation that creates an array or `Vec` of equal items.
pub(crate) const REPEATED: &str = "[;]";

/// Returns a list of copies of `item`. Its length is unknown.
pub(super) fn repeated(item: Value, ty: &Type, at: &Expr) -> Value {
    Value::Operation(REPEATED.into(), ty.owned(), vec![item, unknown::UNLISTED.at(at).into()])
}

impl<'a> Evaluator<'a> {
    /// Evaluates the closure of an operator, which rustc calls with exactly the types of `arguments`.
    pub(crate) fn run(&mut self, closure: &Function, arguments: Vec<Typed>) -> Evaluated {
        self.apply_closure(closure, arguments.into_iter().map(Operand::Value).collect())
    }

    /// Evaluates the initializer of a state of type `ty`.
    pub(crate) fn initial(&mut self, init: &Function, ty: &Type) -> Evaluated {
        let has_exit = init.body.contains(&|expr| matches!(expr, Expr::Return(_) | Expr::Try(_) | Expr::Macro(..)));
        if has_exit || init.result != Type::Infer { self.run(init, Vec::new()) } else { self.expecting(&init.body, ty) }
    }

    /// Evaluates an expression without variables, or else the default of `ty`. Fails unless it is known and total.
    pub(crate) fn constant_of(&mut self, expr: Option<&Expr>, ty: &Type) -> Option<Value> {
        let found = match expr {
            Some(expr) => self.value_as(expr, ty),
            None => self.default(ty, &Expr::Tuple(Vec::new())),
        };
        // The type of an array fixes its length, and zero has one spelling.
        let value = found.ok()?.value.rewritten(&|value| match value {
            Value::Operation(name, ty @ Type::Std(Container::Array, item), operands) if name == REPEATED => {
                let repeated = operands[0].clone().typed_as(&item[0].completed(&Type::Int(Some("u128"))));
                operands[0].parts().is_empty().then(|| Value::operation(name, ty, vec![repeated]))
            }
            Value::Operation(name, ty @ Type::Int(_), _) if name == EMPTY => {
                Some(Value::operation("0", ty, Vec::new()))
            }
            _ => None,
        });
        (value.is_known() && self.failures.partial.is_none() && self.failures.overflow.is_none()).then_some(value)
    }

    /// Evaluates the body of a closure in the current scope.
    pub(super) fn apply_closure(&mut self, closure: &Function, arguments: Vec<Operand<'a>>) -> Evaluated {
        if arguments.len() != closure.parameters.len() {
            return Err(unknown::SYNTAX.at("a call with the wrong number of arguments"));
        }
        let outer = (std::mem::take(&mut self.exits), std::mem::replace(&mut self.result, closure.result.clone()));
        let changes = self.changes.replace(closure.changes.clone());
        let result = self.scoped(|this| {
            for (parameter, argument) in closure.parameters.iter().zip(arguments) {
                let outer = this.scope.len();
                this.bind(parameter, argument)?;
                this.spend_on_variables(parameter, outer);
            }
            let last = this.value_as(&closure.body, &closure.result)?;
            std::mem::take(&mut this.exits).into_iter().try_fold(last, |later, (condition, early)| {
                this.bounded(|this| Ok(this.merge(&condition, early, later, "return")))
            })
        });
        (self.exits, self.result) = outer;
        self.changes = changes;
        result
    }

    /// Evaluates the function of the program at `path`.
    pub(super) fn apply(&mut self, path: &str, arguments: Vec<Operand<'a>>, at: &Expr) -> Evaluated {
        let values: Option<Vec<Typed>> = arguments.iter().map(Operand::value).collect();
        let function = match self.items.function(path) {
            _ if self.calls.iter().any(|caller| caller == path) => Err(unknown::MAY_NOT_END.at(at)),
            _ if self.calls.len() == CALLS_MAX => Err(unknown::TOO_LARGE.at(at)),
            found => found.unwrap_or_else(|| Err(unknown::UNLISTED.at(at))),
        };
        // A function that gets no state may use half of the remaining fuel, and then only its result is unknown.
        let reserve = if values.is_some() { self.fuel / 2 } else { 0 };
        self.fuel -= reserve;
        let outer = (std::mem::take(&mut self.scope), std::mem::take(&mut self.failures));
        self.calls.push(path.into());
        let result = function.clone().and_then(|function| {
            let arguments = self.uncoerced(function, arguments, at)?;
            let tails =
                if values.is_none() && self.is_tail(at) { super::selection::tails(function) } else { Vec::new() };
            self.with_tails(tails, |this| this.apply_closure(function, arguments))
        });
        self.calls.pop();
        self.fuel += reserve;
        let Failures { partial, overflow } = std::mem::replace(&mut self.failures, outer.1);
        self.scope = outer.0;
        let is_total = partial.is_none();
        self.failures.partial = self.failures.partial.take().or(partial);
        self.failures.overflow = self.failures.overflow.take().or(overflow);
        match (result, values, function) {
            (Ok(result), Some(values), Ok(function)) if is_total && !function.is_generic => {
                Ok(opaque(path, function, values, result))
            }
            // The function has spent the partial values among its arguments, and may have used them in any way.
            (Err(unknown), Some(values), function) if !values.iter().any(|it| has_partial(&it.value)) => {
                self.failures.partial.get_or_insert_with(|| unknown.clone());
                let ty = function.map_or(Type::Other, |function| function.result.clone());
                Ok(Typed { value: unknown.into(), ty })
            }
            (result, ..) => result,
        }
    }

    /// Evaluates the arguments of a function of the program, after its receiver if it has one.
    pub(super) fn arguments(
        &mut self,
        path: &str,
        mut found: Vec<Operand<'a>>,
        arguments: &[Expr],
    ) -> Evaluated<Vec<Operand<'a>>> {
        let parameters =
            self.items.function(path).and_then(Result::ok).map_or(&[][..], |function| &function.parameters);
        for argument in arguments {
            // A parameter of type `&T` borrows a mutable reference immutably.
            let is_lent = matches!(argument, Expr::Path(_)) && self.items.only_reads(path, found.len());
            found.push(match if is_lent { self.place(argument)? } else { None } {
                Some(place) if place.is_shared() && !place.is_group() => {
                    Operand::Value(self.shared(place, true, argument)?)
                }
                _ => self.argument(argument, parameters.get(found.len()).map_or(&Type::Infer, Pattern::ty))?,
            });
        }
        Ok(found)
    }

    pub(super) fn call(&mut self, callee: &Expr, arguments: &[Expr], hint: &Type, at: &Expr) -> Evaluated {
        if let Some(local) = self.local(callee) {
            let hints = local.function.parameters.iter().map(Pattern::ty).chain(std::iter::repeat(&Type::Infer));
            let arguments = arguments.iter().zip(hints).map(|(argument, hint)| self.argument(argument, hint));
            let arguments = arguments.collect::<Evaluated<_>>()?;
            return self.call_local(&local, arguments, at);
        }
        let resolved = match callee {
            Expr::Closure(closure) => {
                let arguments = arguments.iter().map(|argument| self.value(argument).map(Operand::Value));
                let arguments = arguments.collect::<Evaluated<_>>()?;
                return self.apply_closure(closure, arguments);
            }
            Expr::Path(path) if self.variable(path).is_none() => self.items.names.resolve(path),
            other => self.outside_state(other).map(|_| Resolved::Other)?,
        };
        match resolved {
            Resolved::Own(path) => {
                // A variant takes precedence over an associated function of the same name.
                let constructor = self
                    .items
                    .constructor(&path)
                    .filter(|_| path.contains("::") || self.items.function(&path).is_none());
                if let Some((ty, fields)) = constructor {
                    let field = |(index, argument): (usize, &Expr)| {
                        let ty = fields.get(index).map_or(&Type::Other, |(_, ty)| ty);
                        Ok((index.to_string(), self.value_as(argument, ty)?.value))
                    };
                    let fields = arguments.iter().enumerate().map(field).collect::<Evaluated<_>>()?;
                    return Ok(Typed { value: Value::made(&path, fields), ty });
                }
                if let Some(of) = path.strip_suffix("::default").filter(|_| arguments.is_empty()) {
                    return self.default(&Type::Own(of.into()), at);
                }
                if let (Some(of), [source], None) = (path.strip_suffix("::from"), arguments, self.items.function(&path))
                {
                    let source = self.value(source)?;
                    return self.convert(source, &Type::Own(of.into()), at);
                }
                let arguments = self.arguments(&path, Vec::new(), arguments)?;
                self.apply(&path, arguments, at)
            }
            Resolved::Std(path) if path == "route::stable_hash" => self.stable_hash(arguments, at),
            Resolved::Std(path) => {
                let hint = if path == "Some" { hint.argument(0) } else { hint.clone() };
                let inner = if path == "Some" && hint != Type::Other { &hint } else { &Type::Infer };
                let arguments =
                    arguments.iter().map(|argument| self.expecting(argument, inner)).collect::<Evaluated<_>>()?;
                self.standard(&path, arguments, &hint, at)
            }
            Resolved::Other => {
                arguments.iter().try_for_each(|argument| self.value(argument).map(drop))?;
                Ok(self.unlisted(unknown::UNLISTED, at))
            }
        }
    }

    /// Evaluates the conversion of `source` to the type `target` by `From` or `Into`.
    pub(super) fn convert(&mut self, source: Typed, target: &Type, at: &Expr) -> Evaluated {
        let value = match (source.ty.peeled(), target) {
            (Type::Text, Type::Text) => source.value,
            (from, Type::Int(Some(_))) if from == target => source.value,
            (Type::Int(Some(_)) | Type::Bool | Type::Char, Type::Int(Some(_))) => {
                Value::operation("as", target, vec![source.value])
            }
            (from, Type::Own(of)) => {
                let path = self.items.conversion(from, of).unwrap_or_default();
                return self.apply(&path, vec![Operand::Value(source)], at);
            }
            _ => return Ok(self.unlisted(unknown::UNLISTED, at)),
        };
        Ok(Typed { value, ty: target.clone() })
    }

    /// Evaluates `stable_hash(&value, key)` of the runtime. Its result is unknown, but it is total if `key` is total and yields a key.
    fn stable_hash(&mut self, arguments: &[Expr], at: &Expr) -> Evaluated {
        let [value, key] = arguments else { return Err(unknown::SYNTAX.at(at)) };
        let value = self.value(value)?;
        // Type arguments could make rustc convert the value, and `key` would then receive another type.
        let is_exact =
            matches!(&value.ty, Type::Ref(ty) if matches!(**ty, Type::Own(_))) && !self.items.declares_method("deref");
        let key = self.call_argument(key, vec![Operand::Value(value)])?;
        Ok(match is_exact && self.items.is_key(&key.ty) {
            true => Typed::unknown(unknown::UNLISTED, at, Type::Int(Some("u64"))),
            false => self.unlisted(unknown::UNLISTED, at),
        })
    }

    /// Evaluates a listed function of the standard library or the runtime.
    pub(super) fn standard(&mut self, path: &str, arguments: Vec<Typed>, hint: &Type, at: &Expr) -> Evaluated {
        let (of, name) = path.rsplit_once("::").unwrap_or(("", path));
        let ty = Type::standard(of, Vec::new());
        let opaque = |ty: Type| Typed::unknown(unknown::UNLISTED, at, ty);
        Ok(match (name, &ty, arguments.as_slice()) {
            _ if (path == "Some" || path == SOME) && arguments.len() == 1 => Typed {
                value: arguments[0].value.clone().some(),
                ty: Type::of(Container::Option, arguments[0].ty.clone()),
            },
            // The result has the encoding of the key, and can only be serialized.
            (_, _, [key]) if path == "route::any_key" && self.items.is_key(&key.ty) => {
                Typed { value: key.value.clone(), ty: Type::Other }
            }
            ("default", _, []) if of == "Default" => return self.default(hint, at),
            ("new" | "default", _, []) => return self.default(&ty, at),
            ("with_capacity", Type::Std(..) | Type::Text, [size]) if self.is_small(&size.value) => {
                return self.default(&ty, at);
            }
            ("from", Type::Text, [text]) if *text.ty.peeled() == Type::Text => Typed { value: text.value.clone(), ty },
            ("from", Type::Int(_) | Type::Float(_), [number]) if number.ty.is_scalar() => {
                Typed { value: Value::operation("as", &ty, vec![number.value.clone()]), ty }
            }
            ("min" | "max", _, [a, b]) if of.is_empty() => {
                return self.listed(a.clone(), name, hint, std::slice::from_ref(b), at);
            }
            (_, _, [number]) if path == "ClientId" || path == "ClientId::new" => {
                let (ty, number) = (Type::Id("ClientId"), number.value.clone().typed_as(&Type::Int(Some("u64"))));
                Typed { value: Value::operation("ClientId::new()", &ty, vec![number]), ty }
            }
            ("new", Type::Id(_), [_]) => opaque(ty),
            ("new", _, [_]) if of == "Box" => opaque(Type::Other),
            ("Ok" | "Err" | "Max" | "Min" | "Pair" | "drop", _, _) if of.is_empty() => opaque(Type::Other),
            // A method, called as a function.
            (_, _, [receiver, rest @ ..]) if (ty.is_scalar() || ty == Type::Text) && ty == *receiver.ty.peeled() => {
                return self.listed(receiver.clone(), name, &Type::Infer, rest, at);
            }
            _ => self.unlisted(unknown::UNLISTED, at),
        })
    }

    /// Evaluates `Default::default()` for a type.
    pub(super) fn default(&mut self, ty: &Type, at: &Expr) -> Evaluated {
        if self.items.has_drop(ty) {
            self.may_fail(unknown::DROPS, at);
        }
        self.bounded(|this| {
            let value = match ty {
                Type::Own(name) if this.items.function(&format!("{name}::default")).is_some() => {
                    // With a derived `Default` as well, this function is an inherent one, and the syntax decides between them.
                    if this.items.data.get(name).is_none_or(|data| data.derives_default) {
                        return Ok(this.unlisted(unknown::UNLISTED, at));
                    }
                    return this.apply(&format!("{name}::default"), Vec::new(), at);
                }
                Type::Own(name) if this.items.data.get(name).is_some_and(|data| data.derives_default) => {
                    let Some((_, fields)) = this.items.constructor(name) else {
                        return Ok(Typed::unknown(unknown::UNLISTED, at, ty.clone()));
                    };
                    let fields = fields.iter().map(|(field, ty)| Ok((field.clone(), this.default(ty, at)?.value)));
                    Value::made(name, fields.collect::<Evaluated<_>>()?)
                }
                Type::Tuple(items) => {
                    Value::tuple(items.iter().map(|ty| Ok(this.default(ty, at)?.value)).collect::<Evaluated<_>>()?)
                }
                Type::Std(Container::Option, _) => Value::made(NONE, Vec::new()),
                Type::Std(Container::Array, item) => repeated(this.default(&item[0], at)?.value, ty, at),
                Type::Std(..) => Value::operation(EMPTY, ty, Vec::new()),
                _ if ty.is_scalar() || [Type::Text, Type::IDS].contains(ty) => Value::operation(EMPTY, ty, Vec::new()),
                _ => return Ok(this.unlisted(unknown::UNLISTED, at)),
            };
            Ok(Typed { value, ty: ty.clone() })
        })
    }
}

impl Operand<'_> {
    pub(super) fn value(&self) -> Option<Typed> {
        match self {
            Operand::Value(value) => Some(value.clone()),
            Operand::State(_) | Operand::Closure(_) => None,
        }
    }
}

/// Replaces the unknown parts of a total function's result by the call itself: equal arguments give equal results.
fn opaque(path: &str, function: &Function, arguments: Vec<Typed>, result: Typed) -> Typed {
    fn filled(result: Value, call: &Value) -> Value {
        match result {
            known if known.is_known() => known,
            Value::Tuple(items) => Value::Tuple(
                items.into_iter().enumerate().map(|(at, item)| filled(item, &call.field(&at.to_string()))).collect(),
            ),
            Value::Made(name, fields) if !name.contains("::") => {
                let field = |(name, value): (String, Value)| (name.clone(), filled(value, &call.field(&name)));
                Value::Made(name, fields.into_iter().map(field).collect())
            }
            _ => call.clone(),
        }
    }
    let typed = |(argument, parameter): (Typed, &Pattern)| argument.value.typed_as(parameter.ty());
    let arguments: Vec<Value> = arguments.into_iter().zip(&function.parameters).map(typed).collect();
    if !arguments.iter().all(Value::is_known) {
        return result;
    }
    let call = Value::operation(&format!("{path}()"), &function.result, arguments);
    Typed { value: filled(result.value, &call), ty: function.result.clone() }
}
