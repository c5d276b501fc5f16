//! An evaluator for the small part of Rust in which the test programs are written.
//!
//! Rules compose and rewrite closures, so no table could list those of all plans. Numbers are `u64`, and references are copies. A
//! parameter, or a variable that is bound to `&mut place`, is copied back at its end. Any other construct fails the test.

use suki_meaning::Value;
use syn::spanned::Spanned;
use syn::{BinOp, Expr, ExprClosure, ExprMethodCall, Lit, Member, Pat, Stmt, UnOp};

/// A panic of the evaluated closure, such as a division by zero.
#[derive(Debug)]
pub struct Panic;

/// Calls `closure`, and changes its `arguments` in place. An extra first argument is the result of `self_id()`.
pub fn call(closure: &ExprClosure, arguments: &mut [Value]) -> Result<Value, Panic> {
    let (member, arguments) = arguments.split_at_mut(arguments.len() - closure.inputs.len());
    let mut scope = Scope(member.iter().map(|id| ("self_id".into(), id.clone())).collect(), false);
    closure.inputs.iter().zip(&*arguments).for_each(|(pattern, value)| scope.bind(pattern, value.clone()));
    let result = scope.body(closure)?;
    for (pattern, argument) in closure.inputs.iter().zip(arguments) {
        let untyped = if let Pat::Type(typed) = pattern { &*typed.pat } else { pattern };
        if let Pat::Ident(name) = untyped {
            argument.clone_from(scope.variable(&name.ident.to_string()));
        }
    }
    Ok(result)
}

/// The variables of a call, with the innermost last, and whether the error that is being passed up is a `return`.
struct Scope(Vec<(String, Value)>, bool);

impl Scope {
    fn variable(&mut self, name: &str) -> &mut Value {
        &mut self.0.iter_mut().rfind(|(bound, _)| bound == name).unwrap_or_else(|| panic!("`{name}` is not bound")).1
    }

    fn bind(&mut self, pattern: &Pat, value: Value) {
        assert!(self.matches(pattern, &value), "{value} does not match its pattern");
    }

    /// Returns whether a value matches a pattern, and binds its names.
    fn matches(&mut self, pattern: &Pat, value: &Value) -> bool {
        let (patterns, items) = match (pattern, value) {
            (Pat::Wild(_) | Pat::Rest(_), _) | (Pat::Tuple(_), Value::Unit) => return true,
            (Pat::Ident(name), _) if name.ident == "None" => return *value == Value::Option(None),
            (Pat::Ident(name), _) => {
                self.0.push((name.ident.to_string(), value.clone()));
                return true;
            }
            (Pat::Type(syn::PatType { pat, .. }) | Pat::Reference(syn::PatReference { pat, .. }), _) => {
                return self.matches(pat, value);
            }
            (Pat::Tuple(tuple), _) => (&tuple.elems, value.items()),
            (Pat::TupleStruct(some), Value::Option(held)) => {
                return held.as_ref().is_some_and(|it| self.matches(&some.elems[0], it));
            }
            (Pat::TupleStruct(variant), Value::Variant(_, name, _)) if path_name(&variant.path) != *name => {
                return false;
            }
            (Pat::TupleStruct(variant), Value::Variant(.., held)) => (&variant.elems, held.items()),
            (Pat::Path(variant), Value::Variant(_, name, _)) => return path_name(&variant.path) == *name,
            (Pat::Struct(variant), Value::Variant(_, name, _)) if variant.fields.is_empty() => {
                return path_name(&variant.path) == *name;
            }
            _ => unsupported(pattern),
        };
        let has_rest = matches!(patterns.last(), Some(Pat::Rest(_)));
        assert!(has_rest || patterns.len() == items.len(), "{value} does not match its pattern");
        patterns.iter().zip(items).all(|(pattern, item)| self.matches(pattern, item))
    }

    /// Evaluates the body of a closure, up to a `return`.
    fn body(&mut self, closure: &ExprClosure) -> Result<Value, Panic> {
        self.scoped(|this| this.value(&closure.body))
            .or_else(|it| std::mem::take(&mut self.1).then_some(Value::Unit).ok_or(it))
    }

    fn scoped<T>(&mut self, inner: impl FnOnce(&mut Self) -> T) -> T {
        let (outer, result) = (self.0.len(), inner(self));
        self.0.truncate(outer);
        result
    }

    /// Evaluates the target of an assignment.
    fn place(&mut self, expr: &Expr) -> Result<&mut Value, Panic> {
        match expr {
            Expr::Path(path) => Ok(self.variable(&path_name(&path.path))),
            Expr::Unary(syn::ExprUnary { op: UnOp::Deref(_), expr, .. }) => self.place(expr),
            Expr::Field(access) => Ok(field(self.place(&access.base)?, &access.member)),
            Expr::MethodCall(insert) if insert.method == "or_insert" => {
                let Expr::MethodCall(entry) = &*insert.receiver else { unsupported(expr) };
                let (key, initial) = (self.value(&entry.args[0])?, self.value(&insert.args[0])?);
                let Value::Map(entries) = self.place(&entry.receiver)? else { unsupported(expr) };
                let position = entries.partition_point(|(other, _)| *other < key);
                if entries.get(position).is_none_or(|(other, _)| *other != key) {
                    entries.insert(position, (key, initial));
                }
                Ok(&mut entries[position].1)
            }
            _ => unsupported(expr),
        }
    }

    fn values<'e>(&mut self, all: impl IntoIterator<Item = &'e Expr>) -> Result<Vec<Value>, Panic> {
        all.into_iter().map(|expr| self.value(expr)).collect()
    }

    fn value(&mut self, expr: &Expr) -> Result<Value, Panic> {
        Ok(match expr {
            Expr::Lit(syn::ExprLit { lit: Lit::Int(n), .. }) => Value::number(n.base10_parse().expect("it is a `u64`")),
            Expr::Lit(syn::ExprLit { lit: Lit::Bool(truth), .. }) => Value::Bool(truth.value),
            Expr::Path(path) if path.path.is_ident("None") => Value::Option(None),
            Expr::Path(path) if path.path.segments.len() > 1 => self.function(expr, Vec::new())?,
            Expr::If(_) | Expr::Let(_) | Expr::While(_) | Expr::ForLoop(_) | Expr::Return(_) => self.control(expr)?,
            Expr::Paren(syn::ExprParen { expr, .. })
            | Expr::Cast(syn::ExprCast { expr, .. })
            | Expr::Reference(syn::ExprReference { expr, .. })
            | Expr::Unary(syn::ExprUnary { op: UnOp::Deref(_), expr, .. }) => self.value(expr)?,
            Expr::Field(access) => field(&mut self.value(&access.base)?, &access.member).clone(),
            Expr::Tuple(tuple) if tuple.elems.is_empty() => Value::Unit,
            Expr::Tuple(syn::ExprTuple { elems, .. }) | Expr::Array(syn::ExprArray { elems, .. }) => {
                Value::Sequence(self.values(elems)?)
            }
            Expr::Macro(list) if list.mac.path.is_ident("vec") => {
                self.value(&syn::parse_str(&format!("[{}]", list.mac.tokens)).expect("it is a list"))?
            }
            Expr::Struct(record) => {
                let values = self.values(record.fields.iter().map(|field| &field.expr))?;
                let names = record.fields.iter().map(|field| member_name(&field.member));
                Value::Record(path_name(&record.path), names.zip(values).collect())
            }
            Expr::Block(block) => self.block(&block.block)?,
            Expr::Match(cases) => self.arm(cases)?,
            Expr::Assign(assignment) => {
                *self.place(&assignment.left)? = self.value(&assignment.right)?;
                Value::Unit
            }
            Expr::Binary(binary) => self.binary(binary)?,
            Expr::Call(call) => {
                let arguments = self.values(&call.args)?;
                self.function(&call.func, arguments)?
            }
            Expr::MethodCall(call) if call.method != "or_insert" => self.method(call)?,
            _ => self.place(expr)?.clone(),
        })
    }

    fn control(&mut self, expr: &Expr) -> Result<Value, Panic> {
        let mut guarded = |condition, block| {
            self.scoped(|this| (this.value(condition)? == Value::Bool(true)).then(|| this.block(block)).transpose())
        };
        match expr {
            Expr::If(it) => match (guarded(&it.cond, &it.then_branch)?, &it.else_branch) {
                (None, Some((_, otherwise))) => return self.value(otherwise),
                (result, _) => return Ok(result.unwrap_or(Value::Unit)),
            },
            Expr::While(it) => while guarded(&it.cond, &it.body)?.is_some() {},
            Expr::Let(test) => return self.value(&test.expr).map(|value| Value::Bool(self.matches(&test.pat, &value))),
            Expr::ForLoop(it) => {
                for item in self.value(&it.expr)?.items() {
                    self.scoped(|this| this.matches(&it.pat, item).then(|| this.block(&it.body)).transpose())?;
                }
            }
            Expr::Return(syn::ExprReturn { expr: None, .. }) => {
                self.1 = true;
                return Err(Panic);
            }
            _ => unsupported(expr),
        }
        Ok(Value::Unit)
    }

    fn block(&mut self, block: &syn::Block) -> Result<Value, Panic> {
        let (outer, mut borrowed) = (self.0.len(), Vec::new());
        let result = block.stmts.iter().try_fold(Value::Unit, |_, statement| match statement {
            Stmt::Local(syn::Local { pat, init: Some(init), .. }) => {
                let value = self.value(&init.expr)?;
                if let Expr::Reference(syn::ExprReference { mutability: Some(_), expr, .. }) = &*init.expr {
                    borrowed.push((self.0.len(), expr));
                }
                self.bind(pat, value);
                Ok(Value::Unit)
            }
            Stmt::Expr(expr, Some(_)) => self.value(expr).map(|_| Value::Unit),
            Stmt::Expr(expr, None) => self.value(expr),
            _ => unsupported(statement),
        });
        for (position, place) in borrowed.into_iter().rev() {
            *self.place(place)? = self.0.split_off(position).swap_remove(0).1;
        }
        self.0.truncate(outer);
        result
    }

    /// Evaluates a `match` without guards.
    fn arm(&mut self, cases: &syn::ExprMatch) -> Result<Value, Panic> {
        let value = self.value(&cases.expr)?;
        let mut arms = cases.arms.iter().take_while(|arm| !matches!(arm.pat, syn::Pat::Guard(_)));
        let result =
            arms.find_map(|arm| self.scoped(|this| this.matches(&arm.pat, &value).then(|| this.value(&arm.body))));
        result.unwrap_or_else(|| unsupported(cases))
    }

    fn binary(&mut self, binary: &syn::ExprBinary) -> Result<Value, Panic> {
        let (left, right) = (number(&self.value(&binary.left)?), number(&self.value(&binary.right)?));
        Ok(match binary.op {
            BinOp::Add(_) => Value::number(left + right),
            BinOp::Mul(_) => Value::number(left * right),
            BinOp::Div(_) => Value::number(left.checked_div(right).ok_or(Panic)?),
            BinOp::Rem(_) => Value::number(left.checked_rem(right).ok_or(Panic)?),
            BinOp::Eq(_) => Value::Bool(left == right),
            BinOp::Lt(_) => Value::Bool(left < right),
            BinOp::Gt(_) => Value::Bool(left > right),
            BinOp::AddAssign(_) => {
                *self.place(&binary.left)? = Value::number(left + right);
                Value::Unit
            }
            BinOp::SubAssign(_) => {
                *self.place(&binary.left)? = Value::number(left - right);
                Value::Unit
            }
            _ => unsupported(binary),
        })
    }

    fn function(&mut self, function: &Expr, mut arguments: Vec<Value>) -> Result<Value, Panic> {
        match function {
            Expr::Paren(inner) => self.function(&inner.expr, arguments),
            Expr::Closure(closure) if arguments.is_empty() => self.body(closure),
            Expr::Closure(closure) => call(closure, &mut arguments),
            Expr::Path(path) => Ok(match path_name(&path.path).as_str() {
                "self_id" => self.variable("self_id").clone(),
                "ClientId::new" | "MemberId::new" | "Max::new" => arguments.remove(0),
                "Some" => Value::some(arguments.remove(0)),
                "Vec::new" | "std::collections::VecDeque::new" | "SetUnion::from_one" => Value::Sequence(arguments),
                "std::collections::BTreeMap::new" => Value::Map(Vec::new()),
                name if name.rsplit_once("::").is_some_and(|(_, last)| last.starts_with(char::is_uppercase)) => {
                    Value::Variant(0, name.into(), Box::new(Value::Sequence(arguments)))
                }
                _ => unsupported(function),
            }),
            _ => unsupported(function),
        }
    }

    fn method(&mut self, call: &ExprMethodCall) -> Result<Value, Panic> {
        let (receiver, arguments) = (self.value(&call.receiver)?, self.values(&call.args)?);
        let appended = match (call.method.to_string().as_str(), &arguments[..]) {
            ("clone" | "get" | "index", []) => return Ok(receiver),
            ("len", []) => return Ok(Value::number(receiver.items().len() as u64)),
            ("wrapping_add", [other]) => return Ok(Value::number(number(&receiver).wrapping_add(number(other)))),
            ("max", [other]) => return Ok(receiver.max(other.clone())),
            ("then_some", [value]) if receiver == Value::Bool(true) => return Ok(Value::some(value.clone())),
            ("then_some", [_]) => return Ok(Value::Option(None)),
            ("is_none", []) => return Ok(Value::Bool(receiver == Value::Option(None))),
            ("insert" | "remove" | "push_front" | "pop_front", _) => {
                return Ok(Value::Option(exchange(self.place(&call.receiver)?, arguments).map(Box::new)));
            }
            ("push" | "push_back", [_]) => arguments,
            ("extend", [items]) => items.items().to_vec(),
            // A plan with locks calls `Keys::entry` to list an access.
            ("entry", [_, _, _]) => vec![Value::Sequence(arguments)],
            _ => unsupported(call),
        };
        *self.place(&call.receiver)? = Value::Sequence([receiver.items(), &appended].concat());
        Ok(Value::Unit)
    }
}

/// Replaces or removes an entry of a map, or adds or removes the first item of a list. Returns the removed value.
fn exchange(collection: &mut Value, mut arguments: Vec<Value>) -> Option<Value> {
    match collection {
        Value::Map(entries) => {
            let key = arguments.remove(0);
            let own = entries.partition_point(|it| it.0 < key)..entries.partition_point(|it| it.0 <= key);
            entries.splice(own, arguments.pop().map(|value| (key, value))).next().map(|(_, old)| old)
        }
        Value::Sequence(items) => items.splice(..items.len().min(1 - arguments.len()), arguments).next(),
        other => panic!("{other} is no collection"),
    }
}

pub fn number(value: &Value) -> u64 {
    value.as_number().unwrap_or_else(|| panic!("{value} is not a number"))
}

fn field<'v>(value: &'v mut Value, member: &Member) -> &'v mut Value {
    let found = match (value, member) {
        (Value::Sequence(items), Member::Unnamed(position)) => items.get_mut(position.index as usize),
        (Value::Record(_, fields), Member::Named(name)) => {
            fields.iter_mut().find(|it| *name == it.0).map(|it| &mut it.1)
        }
        _ => None,
    };
    found.unwrap_or_else(|| panic!("a closure reads the missing field `{}`", member_name(member)))
}

fn member_name(member: &Member) -> String {
    match member {
        Member::Named(name) => name.to_string(),
        Member::Unnamed(position) => position.index.to_string(),
    }
}

/// Returns a path without its type arguments.
fn path_name(path: &syn::Path) -> String {
    path.segments.iter().map(|segment| segment.ident.to_string()).collect::<Vec<_>>().join("::")
}

fn unsupported(syntax: &impl Spanned) -> ! {
    panic!("`{}` cannot be evaluated: add it to {}", syntax.span().source_text().unwrap_or_default(), file!())
}
