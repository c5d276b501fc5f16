//! Evaluation of constant expressions. A result is the one that rustc computes, and any other expression is refused.

use proc_macro2::Span;
use std::borrow::Cow;
use std::cell::Cell;
use std::collections::HashMap;
use syn::spanned::Spanned;
use syn::{BinOp, Expr, Lit};

/// The longest chain of constants or type aliases that refer to one another.
pub(crate) const REFERENCES_MAX: usize = 64;

/// The value of a constant expression. An `f32` is represented exactly.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Number {
    Integer(i128),
    Float(f64),
}

impl Number {
    pub(crate) fn float(self) -> f64 {
        match self {
            Number::Integer(value) => value as f64,
            Number::Float(value) => value,
        }
    }
}

/// A numeric type. `usize` has 64 bits on all supported targets.
#[derive(Clone, Copy, PartialEq)]
enum Primitive {
    Signed(u32),
    Unsigned(u32),
    F32,
    F64,
}

impl Primitive {
    fn named(name: &str) -> Option<Self> {
        let bits = match name.get(1..)? {
            "size" => 64,
            bits @ ("8" | "16" | "32" | "64" | "128") => bits.parse().ok()?,
            _ => return Self::of_c(name),
        };
        match (&name[..1], name) {
            ("i", _) => Some(Primitive::Signed(bits)),
            ("u", _) => Some(Primitive::Unsigned(bits)),
            (_, "f32") => Some(Primitive::F32),
            (_, "f64") => Some(Primitive::F64),
            _ => None,
        }
    }

    /// Returns the type behind an alias of `std::ffi`.
    fn of_c(name: &str) -> Option<Self> {
        Self::named(match name.strip_prefix("c_")? {
            // Its sign depends on the target, and programs are built for the host.
            "char" => std::any::type_name::<std::ffi::c_char>(),
            "schar" => "i8",
            "uchar" => "u8",
            "short" => "i16",
            "ushort" => "u16",
            "int" => "i32",
            "uint" => "u32",
            "long" | "longlong" => "i64",
            "ulong" | "ulonglong" => "u64",
            "float" => "f32",
            "double" => "f64",
            _ => return None,
        })
    }

    /// Returns the least and the greatest value of an integer type, as far as an `i128` holds them.
    fn bounds(self) -> Option<(i128, i128)> {
        match self {
            Primitive::Signed(bits) => Some((i128::MIN >> (128 - bits), i128::MAX >> (128 - bits))),
            Primitive::Unsigned(bits) => Some((0, i128::MAX >> 127_u32.saturating_sub(bits))),
            Primitive::F32 | Primitive::F64 => None,
        }
    }

    fn is_float(self) -> bool {
        self.bounds().is_none()
    }

    /// Converts a number as `as` does. Returns none if the result exceeds an `i128`.
    fn cast(self, number: Number) -> Option<Number> {
        Some(match (self, number) {
            (Primitive::F32, Number::Integer(value)) => Number::Float(f64::from(value as f32)),
            (Primitive::F32, Number::Float(value)) => Number::Float(f64::from(value as f32)),
            (Primitive::F64, _) => Number::Float(number.float()),
            (Primitive::Unsigned(128), Number::Float(value)) => Number::Integer((value as u128).try_into().ok()?),
            (Primitive::Unsigned(128), Number::Integer(value)) => Number::Integer(Some(value).filter(|it| *it >= 0)?),
            (_, Number::Float(value)) => {
                let (min, max) = self.bounds()?;
                Number::Integer((value as i128).clamp(min, max))
            }
            (Primitive::Unsigned(_), Number::Integer(value)) => Number::Integer(value & self.bounds()?.1),
            (Primitive::Signed(bits), Number::Integer(value)) => Number::Integer(value << (128 - bits) >> (128 - bits)),
        })
    }
}

/// The reason why an expression has no value.
pub(crate) enum Fault {
    /// The evaluator does not support the expression.
    Unsupported,
    /// It overflows or divides by zero.
    Overflow,
    /// No constant has this name.
    Unknown(String),
    /// This constant depends on itself, or on too many others.
    Circular(String),
    /// A constant has a value that its type cannot hold.
    OutOfRange { name: String, value: i128, ty: String },
    /// The definition of this constant has a fault.
    Within(String, Box<Fault>),
    /// The declaration of a constant has an error of its own.
    Broken,
}

/// A fault with its position in the evaluated expression.
pub(crate) type Failure = (Fault, Span);

struct Entry<'a> {
    definition: Option<Cow<'a, Expr>>,
    /// The type as written, if it is a name.
    ty: String,
    /// The value, once it has been computed: constants may be used many times by one another.
    value: Cell<Option<Number>>,
}

/// The constants and type aliases of a program.
#[derive(Default)]
pub(crate) struct Table<'a> {
    constants: HashMap<String, Entry<'a>>,
    aliases: HashMap<String, String>,
}

/// The rules for one expression.
#[derive(Clone, Copy)]
pub(crate) struct Context<'a> {
    /// Whether integer literals are floats, as they are in `#[rate(1 / 1_000)]`.
    is_measure: bool,
    /// The values of names that shadow constants.
    parameters: &'a dyn Fn(&str) -> Option<Option<Number>>,
    /// The type of the expression, if it is known.
    ty: Option<Primitive>,
    /// The number of definitions that lead to the expression.
    references: usize,
    depth_left: usize,
}

impl<'a> Context<'a> {
    /// Creates the context of an expression outside any definition. `parameters` returns the value of a name that shadows the
    /// constants, which is none if its error has been reported.
    pub(crate) fn new(is_measure: bool, parameters: &'a dyn Fn(&str) -> Option<Option<Number>>) -> Self {
        Self { is_measure, parameters, ty: None, references: 0, depth_left: usize::MAX }
    }

    /// Limits the recursion of the evaluator, for a caller whose stack may be small.
    pub(crate) fn with_depth(self, depth_left: usize) -> Self {
        Self { depth_left, ..self }
    }
}

fn type_name(ty: &syn::Type) -> String {
    let syn::Type::Path(syn::TypePath { qself: None, path, .. }) = ty else { return String::new() };
    match Vec::from_iter(path.segments.iter().map(|segment| &segment.ident))[..] {
        [name] => name.to_string(),
        [_, module, name] if module == "primitive" => name.to_string(),
        [.., module, name]
            if ["ffi", "raw", "libc"].iter().any(|it| module == it) && name.to_string().starts_with("c_") =>
        {
            name.to_string()
        }
        _ => String::new(),
    }
}

impl<'a> Table<'a> {
    /// Adds a constant with the value `definition`, unless its name is taken.
    pub(crate) fn declare(&mut self, item: &syn::ItemConst, definition: Cow<'a, Expr>) {
        let entry = Entry { definition: Some(definition), ty: type_name(&item.ty), value: Cell::new(None) };
        self.constants.entry(item.ident.to_string()).or_insert(entry);
    }

    pub(crate) fn declare_alias(&mut self, item: &syn::ItemType) {
        self.aliases.entry(item.ident.to_string()).or_insert_with(|| type_name(&item.ty));
    }

    /// Adds the numeric types that a `use` renames.
    pub(crate) fn declare_imports(&mut self, item: &syn::ItemUse) {
        let mut trees = vec![&item.tree];
        while let Some(tree) = trees.pop() {
            match tree {
                syn::UseTree::Path(path) => trees.push(&path.tree),
                syn::UseTree::Group(group) => trees.extend(&group.items),
                syn::UseTree::Rename(it) if Primitive::named(&it.ident.to_string()).is_some() => {
                    self.aliases.entry(it.rename.to_string()).or_insert_with(|| it.ident.to_string());
                }
                _ => {}
            }
        }
    }

    /// Records that the declaration of a constant has an error.
    pub(crate) fn mark_broken(&mut self, name: String) {
        let broken = Entry { definition: None, ty: String::new(), value: Cell::new(None) };
        self.constants.entry(name).or_insert(broken).definition = None;
    }

    pub(crate) fn contains(&self, name: &str) -> bool {
        self.constants.contains_key(name)
    }

    pub(crate) fn names(&self) -> impl Iterator<Item = &str> {
        self.constants.keys().map(String::as_str)
    }

    /// Evaluates an expression.
    ///
    /// Outside a definition, integers of different types may be mixed and intermediate results may exceed them.
    pub(crate) fn evaluate(&self, expression: &Expr, context: Context) -> Result<Number, Failure> {
        let ty = if context.is_measure { None } else { self.type_of(expression, context) };
        self.value(expression, Context { ty, ..context })
    }

    fn primitive(&self, name: &str) -> Option<Primitive> {
        let names = std::iter::successors(Some(name), |name| self.aliases.get(*name).map(String::as_str));
        Primitive::named(names.take(REFERENCES_MAX).last()?)
    }

    /// Returns the type that an operand of the expression determines.
    fn type_of(&self, expression: &Expr, context: Context) -> Option<Primitive> {
        match expression {
            Expr::Paren(syn::ExprParen { expr, .. })
            | Expr::Group(syn::ExprGroup { expr, .. })
            | Expr::Unary(syn::ExprUnary { expr, .. }) => self.type_of(expr, context),
            Expr::Binary(both) => self.type_of(&both.right, context).or_else(|| self.type_of(&both.left, context)),
            Expr::Cast(cast) => self.primitive(&type_name(&cast.ty)),
            Expr::Lit(literal) => Primitive::named(literal.lit.suffix()),
            Expr::Path(path) => {
                let first = path.path.segments.first()?.ident.to_string();
                match path.path.get_ident() {
                    Some(_) if context.references == 0 && (context.parameters)(&first).is_some() => None,
                    Some(_) => self.primitive(&self.constants.get(&first)?.ty),
                    None => self.primitive(&first),
                }
            }
            _ => None,
        }
    }

    fn value(&self, expression: &Expr, context: Context) -> Result<Number, Failure> {
        let fail = |fault| (fault, expression.span());
        let depth_left = context.depth_left.checked_sub(1).ok_or_else(|| fail(Fault::Unsupported))?;
        let context = Context { depth_left, ..context };
        let operand = |operand: &Expr| match (self.value(operand, context)?, context.ty) {
            (Number::Integer(value), Some(ty)) if context.references > 0 && !fits(value, ty) => {
                Err(fail(Fault::Overflow))
            }
            (value, _) => Ok(value),
        };
        match expression {
            Expr::Paren(syn::ExprParen { expr, .. }) | Expr::Group(syn::ExprGroup { expr, .. }) => {
                self.value(expr, context)
            }
            Expr::Lit(literal) => literal_value(&literal.lit, context).ok_or_else(|| fail(Fault::Unsupported)),
            Expr::Unary(syn::ExprUnary { op: syn::UnOp::Neg(_), expr, .. }) => match self.value(expr, context)? {
                Number::Integer(value) => value.checked_neg().map(Number::Integer).ok_or_else(|| fail(Fault::Overflow)),
                Number::Float(value) => Ok(Number::Float(-value)),
            },
            Expr::Binary(both) => {
                combine(both.op, operand(&both.left)?, operand(&both.right)?, context.ty).map_err(fail)
            }
            Expr::Cast(cast) => {
                let inferred = context.ty.filter(|_| matches!(*cast.ty, syn::Type::Infer(_)));
                let target = inferred.or_else(|| self.primitive(&type_name(&cast.ty)));
                let target = target.ok_or_else(|| fail(Fault::Unsupported))?;
                // A float literal takes the type of its cast, and so is rounded only once.
                let of_literal = Some(target).filter(|ty| ty.is_float() && is_float_literal(&cast.expr));
                let ty = self.type_of(&cast.expr, context).or(of_literal);
                let value = self.value(&cast.expr, Context { ty, is_measure: false, ..context })?;
                match (value, ty) {
                    (Number::Integer(value), Some(ty)) if context.references > 0 && !fits(value, ty) => None,
                    _ => target.cast(value),
                }
                .ok_or_else(|| fail(Fault::Overflow))
            }
            Expr::Path(syn::ExprPath { qself: None, path, .. }) => self.path(path, context).map_err(fail),
            _ => Err(fail(Fault::Unsupported)),
        }
    }

    fn path(&self, path: &syn::Path, context: Context) -> Result<Number, Fault> {
        let names: Vec<String> = path.segments.iter().map(|segment| segment.ident.to_string()).collect();
        match names.as_slice() {
            [name] => match (context.parameters)(name).filter(|_| context.references == 0) {
                Some(value) => value.ok_or(Fault::Broken),
                None => self.constant(name, context),
            },
            [ty, bound] => match (self.primitive(ty), bound.as_str()) {
                (Some(Primitive::Unsigned(128)), "MAX") => Some(Err(Fault::Overflow)),
                (ty, "MIN") => ty.and_then(Primitive::bounds).map(|(min, _)| Ok(Number::Integer(min))),
                (ty, "MAX") => ty.and_then(Primitive::bounds).map(|(_, max)| Ok(Number::Integer(max))),
                _ => None,
            }
            .unwrap_or(Err(Fault::Unsupported)),
            _ => Err(Fault::Unsupported),
        }
    }

    /// Returns the value of a constant.
    pub(crate) fn constant(&self, name: &str, context: Context) -> Result<Number, Fault> {
        let entry = self.constants.get(name).ok_or_else(|| Fault::Unknown(name.into()))?;
        let ty = self.primitive(&entry.ty);
        let value = match entry.value.get() {
            Some(value) => value,
            None if entry.definition.is_some() && context.references >= REFERENCES_MAX => {
                return Err(Fault::Circular(name.into()));
            }
            None => {
                let inner = Context { ty, is_measure: false, references: context.references + 1, ..context };
                let value = self.value(entry.definition.as_ref().ok_or(Fault::Broken)?, inner);
                value.map_err(|(fault, _)| match fault {
                    fault @ Fault::Broken => fault,
                    fault if context.references > 0 => fault,
                    fault => Fault::Within(name.into(), Box::new(fault)),
                })?
            }
        };
        match (value, ty) {
            (Number::Integer(value), Some(ty)) if !fits(value, ty) => {
                return Err(Fault::OutOfRange { name: name.into(), value, ty: entry.ty.clone() });
            }
            // The precision is unknown.
            (Number::Float(_), None) => return Err(Fault::Unsupported),
            _ => entry.value.set(Some(value)),
        }
        Ok(match value {
            // A measure of `0.1f32` is 0.1.
            Number::Float(exact) if context.is_measure && ty == Some(Primitive::F32) => {
                Number::Float((exact as f32).to_string().parse().unwrap_or(exact))
            }
            value => value,
        })
    }
}

fn fits(value: i128, ty: Primitive) -> bool {
    ty.bounds().is_none_or(|(min, max)| (min..=max).contains(&value))
}

fn is_float_literal(expression: &Expr) -> bool {
    match expression {
        Expr::Paren(syn::ExprParen { expr, .. }) | Expr::Unary(syn::ExprUnary { expr, .. }) => is_float_literal(expr),
        other => matches!(other, Expr::Lit(syn::ExprLit { lit: Lit::Float(_), .. })),
    }
}

fn literal_value(literal: &Lit, context: Context) -> Option<Number> {
    let digits = match literal {
        Lit::Int(number) if context.is_measure || context.ty.is_some_and(Primitive::is_float) => number.base10_digits(),
        Lit::Int(number) => return number.base10_parse().ok().map(Number::Integer),
        Lit::Float(number) => number.base10_digits(),
        _ => return None,
    };
    let value = if context.ty == Some(Primitive::F32) { digits.parse::<f32>().map(f64::from) } else { digits.parse() };
    value.ok().map(Number::Float)
}

fn combine(op: BinOp, left: Number, right: Number, ty: Option<Primitive>) -> Result<Number, Fault> {
    if let (Number::Integer(a), Number::Integer(b)) = (left, right) {
        let value = match op {
            BinOp::Add(_) => a.checked_add(b),
            BinOp::Sub(_) => a.checked_sub(b),
            BinOp::Mul(_) => a.checked_mul(b),
            BinOp::Div(_) => a.checked_div(b),
            BinOp::Rem(_) => a.checked_rem(b),
            _ => return Err(Fault::Unsupported),
        };
        return value.map(Number::Integer).ok_or(Fault::Overflow);
    }
    let (a, b) = (left.float(), right.float());
    let value = match op {
        BinOp::Add(_) => a + b,
        BinOp::Sub(_) => a - b,
        BinOp::Mul(_) => a * b,
        BinOp::Div(_) => a / b,
        BinOp::Rem(_) => a % b,
        _ => return Err(Fault::Unsupported),
    };
    // An `f64` has more than twice the digits of an `f32`, so rounding twice gives the result of the `f32` operation.
    let value = if ty == Some(Primitive::F32) { f64::from(value as f32) } else { value };
    value.is_finite().then_some(Number::Float(value)).ok_or(Fault::Overflow)
}
