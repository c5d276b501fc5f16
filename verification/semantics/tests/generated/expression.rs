//! An evaluator for the small part of Rust in which the test programs are written.
//!
//! Rules compose and rewrite closures, so no table could list those of all plans. Numbers are `u64`, references are copies, and only
//! parameters can be changed. Any other construct fails the test.

use suki_meaning::Value;
use syn::spanned::Spanned;
use syn::{BinOp, Expr, ExprClosure, ExprMethodCall, Lit, Member, Pat, Stmt, UnOp};

/// A panic of the evaluated closure, such as a division by zero.
#[derive(Debug)]
pub struct Panic;

/// Calls `closure`, and changes its `arguments` in place. An extra first argument is the result of `self_id()`.
pub fn call(closure: &ExprClosure, arguments: &mut [Value]) -> Result<Value, Panic> {
    let (member, arguments) = arguments.split_at_mut(arguments.len() - closure.inputs.len());
    let mut scope = Scope(member.iter().map(|id| ("self_id".into(), id.clone())).collect());
    closure.inputs.iter().zip(&*arguments).for_each(|(pattern, value)| scope.bind(pattern, value.clone()));
    let result = scope.value(&closure.body)?;
    for (pattern, argument) in closure.inputs.iter().zip(arguments) {
        if let Pat::Ident(name) = pattern {
            argument.clone_from(scope.variable(&name.ident.to_string()));
        }
    }
    Ok(result)
}

/// The variables of a call, with the innermost last.
struct Scope(Vec<(String, Value)>);

impl Scope {
    fn variable(&mut self, name: &str) -> &mut Value {
        &mut self.0.iter_mut().rfind(|(bound, _)| bound == name).unwrap_or_else(|| panic!("`{name}` is not bound")).1
    }

    fn bind(&mut self, pattern: &Pat, value: Value) {
        match pattern {
            Pat::Wild(_) | Pat::Rest(_) => {}
            Pat::Ident(name) => self.0.push((name.ident.to_string(), value)),
            Pat::Type(syn::PatType { pat, .. }) | Pat::Reference(syn::PatReference { pat, .. }) => {
                self.bind(pat, value)
            }
            Pat::Tuple(tuple) => {
                assert_eq!(tuple.elems.len(), value.items().len(), "{value} does not match its pattern");
                tuple.elems.iter().zip(value.items()).for_each(|(pattern, item)| self.bind(pattern, item.clone()));
            }
            _ => unsupported(pattern),
        }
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

    fn block(&mut self, block: &syn::Block) -> Result<Value, Panic> {
        let (outer, mut result) = (self.0.len(), Value::Unit);
        for statement in &block.stmts {
            match statement {
                Stmt::Local(syn::Local { pat, init: Some(init), .. }) => {
                    let value = self.value(&init.expr)?;
                    self.bind(pat, value);
                }
                Stmt::Expr(expr, Some(_)) => drop(self.value(expr)?),
                Stmt::Expr(expr, None) => result = self.value(expr)?,
                _ => unsupported(statement),
            }
        }
        self.0.truncate(outer);
        Ok(result)
    }

    /// Evaluates a `match` whose arms are variants with one field.
    fn arm(&mut self, cases: &syn::ExprMatch) -> Result<Value, Panic> {
        let Value::Variant(_, name, held) = self.value(&cases.expr)? else { unsupported(cases) };
        let outer = self.0.len();
        for arm in &cases.arms {
            match (&arm.pat, &arm.guard) {
                (Pat::TupleStruct(variant), None) if path_name(&variant.path) != name => continue,
                (Pat::Struct(variant), None) if path_name(&variant.path) != name => continue,
                (Pat::TupleStruct(variant), None) => self.bind(&variant.elems[0], *held),
                (Pat::Struct(_) | Pat::Wild(_), None) => {}
                _ => unsupported(arm),
            }
            let result = self.value(&arm.body);
            self.0.truncate(outer);
            return result;
        }
        unsupported(cases)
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
            _ => unsupported(binary),
        })
    }

    fn function(&mut self, function: &Expr, mut arguments: Vec<Value>) -> Result<Value, Panic> {
        match function {
            Expr::Paren(inner) => self.function(&inner.expr, arguments),
            Expr::Closure(closure) => call(closure, &mut arguments),
            Expr::Path(path) => Ok(match path_name(&path.path).as_str() {
                "self_id" => self.variable("self_id").clone(),
                "ClientId::new" | "MemberId::new" | "Max::new" => arguments.remove(0),
                "Vec::new" | "SetUnion::from_one" => Value::Sequence(arguments),
                name @ "Event::Read" => Value::Variant(0, name.into(), Box::new(arguments.remove(0))),
                name @ "Event::Write" => Value::Variant(1, name.into(), Box::new(arguments.remove(0))),
                "std::collections::BTreeMap::new" => Value::Map(Vec::new()),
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
            ("max", [other]) => return Ok(receiver.max(other.clone())),
            ("then_some", [value]) if receiver == Value::Bool(true) => return Ok(Value::some(value.clone())),
            ("then_some", [_]) => return Ok(Value::Option(None)),
            ("push", [_]) => arguments,
            ("extend", [items]) => items.items().to_vec(),
            // A plan with locks calls `Keys::entry` to list an access.
            ("entry", [_, _, _]) => vec![Value::Sequence(arguments)],
            _ => unsupported(call),
        };
        *self.place(&call.receiver)? = Value::Sequence([receiver.items(), &appended].concat());
        Ok(Value::Unit)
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
