//! Evaluates the closures of imported programs without compiling them. They use few forms of Rust, and call the real prelude.

use crate::batch::prelude;
use std::collections::BTreeMap;
use suki_ir::{Closure, OperatorId, Program};
use suki_meaning::{Closures, FunctionId, InterpretError, Value};
use syn::{BinOp, Expr, ExprClosure, Lit, Pat, Stmt, Token, UnOp, punctuated::Punctuated};

/// The closures that have been asked for.
#[derive(Default)]
pub struct Evaluated(Vec<ExprClosure>);

type Variables = BTreeMap<String, Value>;

impl Closures for Evaluated {
    fn function(
        &mut self,
        _: &Program,
        _: OperatorId,
        _: usize,
        closure: &Closure,
    ) -> Result<FunctionId, InterpretError> {
        self.0.push(closure.closure());
        Ok(FunctionId(self.0.len() as u32 - 1))
    }

    fn call(&mut self, function: FunctionId, arguments: &mut [Value]) -> Result<Value, InterpretError> {
        let (closure, mut variables) = (&self.0[function.0 as usize], Variables::new());
        if let Expr::Call(call) = &*closure.body
            && let Expr::Path(name) = &*call.func
            && update(&path(&name.path), arguments)
        {
            return Ok(Value::Unit);
        }
        closure.inputs.iter().zip(&*arguments).for_each(|(pattern, value)| bind(pattern, value, &mut variables));
        // Only the step of a `fold` assigns, and it assigns to its first argument.
        arguments[0] = match &*closure.body {
            Expr::Assign(step) => eval(&step.right, &variables),
            Expr::Binary(step) if matches!(step.op, BinOp::AddAssign(_)) => {
                Value::Text(text(&arguments[0]).to_string() + text(&eval(&step.right, &variables)))
            }
            Expr::MethodCall(step) if step.method == "push" => {
                Value::Sequence([arguments[0].items(), &[eval(&step.args[0], &variables)]].concat())
            }
            body => return Ok(eval(body, &variables)),
        };
        Ok(Value::Unit)
    }
}

/// Applies the function `name` if it changes a collection. A collection is represented by the list of the rows that were added to it.
fn update(name: &str, arguments: &mut [Value]) -> bool {
    let ("index_insert" | "unite_classes", [Value::Sequence(rows), row, out @ ..]) = (name, arguments) else {
        return false;
    };
    rows.push(row.clone());
    if let [out] = out {
        let (mut classes, mut changed) = (BTreeMap::new(), Vec::new());
        for link in rows.iter().map(Value::items) {
            changed.clear();
            prelude::unite_classes(&mut classes, (&link[0], &link[1]), &mut changed);
        }
        *out = pairs(changed);
    }
    true
}

fn pairs(all: Vec<(&Value, &Value)>) -> Value {
    Value::Sequence(all.into_iter().map(|(first, second)| Value::pair(first.clone(), second.clone())).collect())
}

fn bind(pattern: &Pat, value: &Value, variables: &mut Variables) {
    match pattern {
        Pat::Ident(name) => drop(variables.insert(name.ident.to_string(), value.clone())),
        Pat::Tuple(tuple) => {
            assert_eq!(tuple.elems.len(), value.items().len(), "{value} does not match its pattern");
            tuple.elems.iter().zip(value.items()).for_each(|(pattern, value)| bind(pattern, value, variables));
        }
        _ => {}
    }
}

fn text(value: &Value) -> &str {
    if let Value::Text(text) = value { text } else { panic!("{value} is not a string") }
}

fn integer(value: &Value) -> i128 {
    match value {
        Value::Signed(n) => *n,
        Value::Unsigned(n) => *n as i128,
        Value::Bool(truth) => (*truth).into(),
        _ => real(value) as i128,
    }
}

fn real(value: &Value) -> f64 {
    if let Value::Float(bits) = value { f64::from_bits(*bits) } else { panic!("{value} is not a float") }
}

fn from_real(value: f64) -> Value {
    Value::Float(value.to_bits())
}

/// Converts an integer as `as` does.
fn cast(value: i128, ty: &str) -> Value {
    match ty {
        "i64" => Value::Signed((value as i64).into()),
        "f64" => from_real(value as f64),
        "u32" => Value::number((value as u32).into()),
        _ => Value::number(value as u64),
    }
}

fn type_of(value: &Value) -> &'static str {
    if matches!(value, Value::Signed(_)) { "i64" } else { "u64" }
}

fn path(path: &syn::Path) -> String {
    path.segments.iter().map(|segment| segment.ident.to_string()).collect::<Vec<_>>().join("::")
}

fn eval(expression: &Expr, variables: &Variables) -> Value {
    let one = |inner: &Expr| eval(inner, variables);
    let all = |list: &Punctuated<Expr, Token![,]>| list.iter().map(one).collect::<Vec<Value>>();
    match expression {
        Expr::Path(name) if name.path.is_ident("None") => Value::Option(None),
        Expr::Path(name) => variables[&path(&name.path)].clone(),
        Expr::Lit(literal) => match &literal.lit {
            Lit::Int(number) => cast(number.base10_parse().expect("an integer"), number.suffix()),
            Lit::Float(number) => from_real(number.base10_parse().expect("a float")),
            Lit::Str(string) => Value::Text(string.value()),
            other => panic!("{other:?}"),
        },
        Expr::Paren(inner) => one(&inner.expr),
        Expr::Block(block) => match &block.block.stmts[..] {
            [Stmt::Expr(inner, None)] => one(inner),
            other => panic!("{other:?}"),
        },
        Expr::Tuple(tuple) if tuple.elems.is_empty() => Value::Unit,
        Expr::Tuple(tuple) => Value::Sequence(all(&tuple.elems)),
        Expr::Array(array) => Value::Sequence(all(&array.elems)),
        Expr::Macro(list) => {
            Value::Sequence(all(&list.mac.parse_body_with(Punctuated::parse_terminated).expect("`vec!`")))
        }
        Expr::Cast(to) => match (&*to.ty, one(&to.expr)) {
            (syn::Type::Path(ty), value) => cast(integer(&value), &path(&ty.path)),
            other => panic!("{other:?}"),
        },
        Expr::Unary(unary) => match (unary.op, one(&unary.expr)) {
            (UnOp::Deref(_), value) => value,
            (UnOp::Not(_), Value::Bool(truth)) => Value::Bool(!truth),
            (UnOp::Not(_), value) => cast(!integer(&value), type_of(&value)),
            (_, value @ Value::Float(_)) => from_real(-real(&value)),
            (_, value) => cast(-integer(&value), "i64"),
        },
        Expr::Binary(binary) => operator(binary.op, &one(&binary.left), &one(&binary.right)),
        Expr::MethodCall(call) => match (call.method.to_string().as_str(), one(&call.receiver)) {
            ("join", parts) => {
                Value::Text(parts.items().iter().map(text).collect::<Vec<_>>().join(text(&all(&call.args)[0])))
            }
            ("to_string", number) => Value::Text(integer(&number).to_string()),
            ("clone" | "as_str", value) => value,
            other => panic!("{other:?}"),
        },
        Expr::Call(call) => match &*call.func {
            Expr::Path(name) => function(&path(&name.path), &all(&call.args)),
            other => panic!("{other:?}"),
        },
        other => panic!("{other:?}"),
    }
}

fn operator(op: BinOp, x: &Value, y: &Value) -> Value {
    assert_eq!(std::mem::discriminant(x), std::mem::discriminant(y), "{x} and {y} have different types");
    let order = if matches!(x, Value::Float(_)) { real(x).partial_cmp(&real(y)) } else { Some(x.cmp(y)) };
    let holds = |test: fn(std::cmp::Ordering) -> bool| Value::Bool(order.is_some_and(test));
    match op {
        BinOp::Eq(_) => holds(|order| order.is_eq()),
        BinOp::Ne(_) => Value::Bool(!order.is_some_and(|order| order.is_eq())),
        BinOp::Lt(_) => holds(|order| order.is_lt()),
        BinOp::Le(_) => holds(|order| order.is_le()),
        BinOp::Gt(_) => holds(|order| order.is_gt()),
        BinOp::Ge(_) => holds(|order| order.is_ge()),
        BinOp::And(_) => x.min(y).clone(),
        BinOp::Or(_) => x.max(y).clone(),
        BinOp::BitAnd(_) => cast(integer(x) & integer(y), type_of(x)),
        BinOp::BitOr(_) => cast(integer(x) | integer(y), type_of(x)),
        BinOp::BitXor(_) => cast(integer(x) ^ integer(y), type_of(x)),
        BinOp::Add(_) => from_real(real(x) + real(y)),
        BinOp::Sub(_) => from_real(real(x) - real(y)),
        BinOp::Mul(_) => from_real(real(x) * real(y)),
        BinOp::Div(_) => from_real(real(x) / real(y)),
        other => panic!("{other:?}"),
    }
}

fn function(name: &str, arguments: &[Value]) -> Value {
    let (n, s, f) =
        (|at: usize| integer(&arguments[at]), |at: usize| text(&arguments[at]), |at: usize| real(&arguments[at]));
    let (i, u, signed) = (|at: usize| n(at) as i64, |at: usize| n(at) as u64, |value: i64| Value::Signed(value.into()));
    let step = || if let Value::Option(Some(step)) = &arguments[2] { Some(integer(step)) } else { None };
    if let Some((ty, operation)) = name.split_once("::wrapping_") {
        assert_eq!(type_of(&arguments[0]), ty, "the argument of {name}");
        let value = match operation {
            "add" => n(0) + n(1),
            "sub" => n(0) - n(1),
            "mul" => n(0).wrapping_mul(n(1)),
            "div" => n(0) / n(1),
            "rem" => n(0) % n(1),
            "neg" => -n(0),
            "shl" => n(0) << (n(1) % 64),
            _ => n(0) >> (n(1) % 64),
        };
        return cast(value, ty);
    }
    match name {
        "Some" => Value::some(arguments[0].clone()),
        "String::from" => arguments[0].clone(),
        "Ord::min" => Ord::min(&arguments[0], &arguments[1]).clone(),
        "Ord::max" => Ord::max(&arguments[0], &arguments[1]).clone(),
        "str::contains" => Value::Bool(s(0).contains(s(1))),
        "str::len" => Value::number(s(0).len() as u64),
        "f64::powf" => from_real(f(0).powf(f(1))),
        "float" => from_real(prelude::float(i(0))),
        "float_key" => signed(prelude::float_key(f(0))),
        "float_column" => Value::Text(prelude::float_column(i(0))),
        "float_symbol" => Value::Text(prelude::float_symbol(i(0))),
        "read_symbol" => Value::Text(prelude::read_symbol(s(0), s(1), u(2) as usize, s(3), u(4))),
        "read_number" => signed(prelude::read_number(s(0), s(1), u(2) as usize, s(3), u(4))),
        "read_unsigned" => Value::number(prelude::read_unsigned(s(0), s(1), u(2) as usize, s(3), u(4))),
        "read_float" => signed(prelude::read_float(s(0), s(1), u(2) as usize, s(3), u(4))),
        "symbol_to_integer" => Value::Signed(prelude::symbol_to_integer(s(0), u(1))),
        "symbol_to_float" => from_real(prelude::symbol_to_float(s(0), u(1))),
        "nonzero" => signed(prelude::nonzero(i(0), u(1))),
        "power" => signed(prelude::power(i(0), i(1))),
        "cat" => Value::Text(prelude::cat(s(0), s(1))),
        "substr" => Value::Text(prelude::substr(s(0), i(1), i(2), u(3))),
        "range_number" | "range_float" => {
            let range = if name == "range_float" { prelude::range_float } else { prelude::range_number };
            Value::Sequence(range(i(0), i(1), step().map(|step| step as i64)).into_iter().map(signed).collect())
        }
        "range_unsigned" => {
            let values = prelude::range_unsigned(u(0), u(1), step().map(|step| step as u64));
            Value::Sequence(values.into_iter().map(Value::number).collect())
        }
        "with_each" => {
            let pairs = prelude::with_each(arguments[0].clone(), arguments[1].items().to_vec());
            Value::Sequence(pairs.into_iter().map(|(row, value)| Value::pair(row, value)).collect())
        }
        "BTreeMap::new" => Value::Sequence(Vec::new()),
        "index_range" => {
            let mut index = BTreeMap::new();
            for row in arguments[0].items().iter().map(Value::items) {
                prelude::index_insert(&mut index, (&row[0], &row[1], &row[2]));
            }
            let limits = arguments[2].items().iter().map(Value::items).map(|limit| (text(&limit[0]), &limit[1]));
            pairs(prelude::index_range(&index, &arguments[1], limits.collect(), s(3)))
        }
        "is_match" => Value::Bool(prelude::is_match(s(0), s(1), u(2))),
        "record_of" => Value::Text(prelude::record_of(arguments[0].items().iter().map(|it| text(it).into()).collect())),
        "record_field" => Value::Text(prelude::record_field(s(0), u(1) as usize).into()),
        "record_column" => Value::Text(prelude::record_column(s(0))),
        "read_record" => Value::Text(prelude::read_record(s(0), s(1), u(2) as usize, s(3), u(4), s(5))),
        "pack_number" => Value::Text(prelude::pack_number(i(0))),
        "pack_unsigned" => Value::Text(prelude::pack_unsigned(u(0))),
        "pack_float" => Value::Text(prelude::pack_float(i(0))),
        "pack_symbol" => Value::Text(prelude::pack_symbol(s(0))),
        "unpack_number" => signed(prelude::unpack_number(s(0))),
        "unpack_unsigned" => Value::number(prelude::unpack_unsigned(s(0))),
        "unpack_symbol" => Value::Text(prelude::unpack_symbol(s(0))),
        "add_float" => {
            let total = arguments[0].items();
            let (sum, count) = prelude::add_float((integer(&total[0]) as i64, integer(&total[1]) as u64), f(1));
            Value::pair(signed(sum), Value::number(count))
        }
        other => panic!("unknown function `{other}`"),
    }
}
