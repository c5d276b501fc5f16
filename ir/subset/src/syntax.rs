//! The core language. Closures and functions are lowered to it, and nothing else is evaluated.

use crate::changes::{self, Changes};
use crate::types::Type;
use std::fmt;
use std::rc::Rc;

/// A path without generic arguments, with `Self` replaced.
pub type Path = Vec<String>;

#[derive(Debug)]
pub enum Expr {
    /// A literal in canonical spelling.
    Literal(String, Type),
    Path(Path),
    Field(Box<Expr>, String),
    Tuple(Vec<Expr>),
    /// An array or a `vec![..]`; with a length if its item is repeated.
    List {
        is_array: bool,
        items: Vec<Expr>,
        length: Option<Box<Expr>>,
    },
    Struct {
        path: Path,
        fields: Vec<(String, Expr)>,
        base: Option<Box<Expr>>,
    },
    Borrow {
        is_mutable: bool,
        place: Box<Expr>,
    },
    Deref(Box<Expr>),
    Unary(&'static str, Box<Expr>),
    Binary(&'static str, Box<Expr>, Box<Expr>),
    /// An assignment; with an operator for `+=` and the like.
    Assign(Option<&'static str>, Box<Expr>, Box<Expr>),
    Cast(Box<Expr>, Type),
    Index(Box<Expr>, Box<Expr>),
    /// A range, and whether it includes its end.
    Range(Option<Box<Expr>>, Option<Box<Expr>>, bool),
    Call(Box<Expr>, Vec<Expr>),
    Method {
        receiver: Box<Expr>,
        name: String,
        turbofish: Option<Type>,
        arguments: Vec<Expr>,
    },
    Closure(Rc<Function>),
    Block(Vec<Statement>, Option<Box<Expr>>),
    /// A block that a `break` may leave.
    Labelled(Box<Expr>),
    If(Box<Expr>, Box<Expr>, Option<Box<Expr>>),
    /// A `let` in a condition.
    Test(Pattern, Box<Expr>),
    Match(Box<Expr>, Vec<Arm>),
    For(Pattern, Box<Expr>, Box<Expr>),
    /// A `while`, or a `loop` if it has no condition.
    Loop(Option<Box<Expr>>, Box<Expr>),
    Return(Option<Box<Expr>>),
    /// A `break`, or a `continue` with a label.
    Jump {
        value: Option<Box<Expr>>,
        has_label: bool,
    },
    /// A `continue` of the innermost loop.
    Continue,
    Try(Box<Expr>),
    /// A `format!` whose placeholders are all positional and in order.
    Format(String, Vec<Expr>),
    /// A macro of the standard library that only reads its arguments, and may panic or print.
    Effect(String, Vec<Expr>),
    /// Any other macro, with the words in its tokens. An opaque expression is a macro without a name.
    Macro(String, Vec<String>),
}

#[derive(Debug)]
pub enum Statement {
    Let { pattern: Pattern, value: Option<Expr>, otherwise: Option<Expr> },
    Expr(Expr),
}

#[derive(Debug)]
pub struct Arm {
    pub pattern: Pattern,
    pub guard: Option<Expr>,
    pub body: Expr,
}

/// A closure or a function. The first parameter of a method is `self`.
#[derive(Debug)]
pub struct Function {
    /// Whether it has type parameters, which are lowered to [`Type::Infer`].
    pub is_generic: bool,
    pub parameters: Vec<Pattern>,
    pub result: Type,
    pub body: Expr,
    pub(crate) changes: Rc<Changes>,
}

impl Function {
    pub fn new(parameters: Vec<Pattern>, result: Type, body: Expr) -> Self {
        let changes = changes::of(&body).into();
        Function { is_generic: false, parameters, result, body, changes }
    }
}

#[derive(Debug)]
pub enum Pattern {
    Any,
    Name {
        name: String,
        is_mutable: bool,
        by_reference: bool,
        inner: Option<Box<Pattern>>,
    },
    /// A literal, or a range with optional bounds: comparisons that must all hold.
    Compare(Vec<(&'static str, Expr)>),
    /// A tuple if it has no path, otherwise a struct, a variant or a constant.
    Fields(Option<Path>, Vec<(String, Pattern)>),
    Reference(Box<Pattern>),
    Typed(Box<Pattern>, Type),
    Or(Vec<Pattern>),
    /// Patterns whose positions are not known, as in a slice or behind `..`; with the path of their struct or variant.
    Unplaced(Option<Path>, Vec<Pattern>),
}

impl Pattern {
    /// Returns the type that the pattern is annotated with.
    pub fn ty(&self) -> &Type {
        if let Pattern::Typed(_, ty) = self { ty } else { &Type::Infer }
    }

    /// Returns whether the pattern is one name that takes its value by copy or move.
    pub fn is_plain(&self) -> bool {
        match self {
            Pattern::Typed(inner, _) => inner.is_plain(),
            other => matches!(other, Pattern::Any | Pattern::Name { by_reference: false, inner: None, .. }),
        }
    }

    /// Returns whether the pattern or a part of it satisfies `is`.
    pub fn contains(&self, is: &dyn Fn(&Pattern) -> bool) -> bool {
        is(self)
            || match self {
                Pattern::Any | Pattern::Compare(_) => false,
                Pattern::Name { inner, .. } => inner.as_ref().is_some_and(|inner| inner.contains(is)),
                Pattern::Fields(_, fields) => fields.iter().any(|(_, pattern)| pattern.contains(is)),
                Pattern::Reference(inner) | Pattern::Typed(inner, _) => inner.contains(is),
                Pattern::Or(all) | Pattern::Unplaced(_, all) => all.iter().any(|pattern| pattern.contains(is)),
            }
    }

    /// Returns whether the pattern has alternatives that may both match and bind a name differently.
    pub(crate) fn has_overlapping_cases(&self) -> bool {
        let binds = |pattern: &Pattern| pattern.contains(&|inner| matches!(inner, Pattern::Name { .. }));
        let variant =
            |case: &Pattern| if let Pattern::Fields(path, _) = case { path.as_ref()?.last().cloned() } else { None };
        self.contains(&|pattern| match pattern {
            Pattern::Or(cases) if binds(pattern) => {
                let variants: Option<std::collections::BTreeSet<String>> = cases.iter().map(variant).collect();
                let is_qualified =
                    cases.iter().all(|case| matches!(case, Pattern::Fields(Some(path), _) if path.len() > 1));
                !is_qualified || variants.is_none_or(|variants| variants.len() < cases.len())
            }
            _ => false,
        })
    }

    /// Returns whether the pattern binds a name with `mut` or `ref mut`.
    pub(crate) fn binds_mutably(&self) -> bool {
        self.contains(&|pattern| matches!(pattern, Pattern::Name { is_mutable: true, .. }))
    }
}

impl Expr {
    /// Returns whether the expression or a part of it satisfies `is`.
    pub fn contains(&self, is: &dyn Fn(&Expr) -> bool) -> bool {
        let inside = |expr: &Expr| expr.contains(is);
        match self {
            _ if is(self) => true,
            Expr::Field(inner, _) | Expr::Borrow { place: inner, .. } | Expr::Deref(inner) => inside(inner),
            Expr::Unary(_, inner) | Expr::Cast(inner, _) | Expr::Labelled(inner) => inside(inner),
            Expr::Test(_, inner) | Expr::Try(inner) => inside(inner),
            Expr::Binary(_, a, b) | Expr::Assign(_, a, b) | Expr::Index(a, b) | Expr::For(_, a, b) => {
                inside(a) || inside(b)
            }
            Expr::Tuple(items) | Expr::Format(_, items) | Expr::Effect(_, items) => items.iter().any(inside),
            Expr::List { items, length, .. } => items.iter().chain(length.as_deref()).any(inside),
            Expr::Struct { fields, base, .. } => {
                fields.iter().map(|(_, value)| value).chain(base.as_deref()).any(inside)
            }
            Expr::Range(start, end, _) => start.as_deref().into_iter().chain(end.as_deref()).any(inside),
            Expr::Call(first, arguments) | Expr::Method { receiver: first, arguments, .. } => {
                inside(first) || arguments.iter().any(inside)
            }
            Expr::Closure(closure) => inside(&closure.body),
            Expr::Block(statements, tail) => {
                let has_it = |statement: &Statement| match statement {
                    Statement::Expr(expr) => inside(expr),
                    Statement::Let { value, otherwise, .. } => value.iter().chain(otherwise).any(inside),
                };
                statements.iter().any(has_it) || tail.as_deref().is_some_and(inside)
            }
            Expr::If(condition, then, otherwise) => {
                inside(condition) || inside(then) || otherwise.as_deref().is_some_and(inside)
            }
            Expr::Match(value, arms) => {
                inside(value) || arms.iter().any(|arm| arm.guard.iter().chain([&arm.body]).any(inside))
            }
            Expr::Loop(condition, body) => condition.as_deref().is_some_and(inside) || inside(body),
            Expr::Return(value) | Expr::Jump { value, .. } => value.as_deref().is_some_and(inside),
            Expr::Literal(..) | Expr::Path(_) | Expr::Macro(..) | Expr::Continue => false,
        }
    }
}

/// Prints an abbreviation by which the author can find the expression.
impl fmt::Display for Expr {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let dots = |arguments: &[Expr]| if arguments.is_empty() { "" } else { ".." };
        let operand = |expr: &Expr| match expr {
            Expr::Binary(..) | Expr::Cast(..) => format!("({expr})"),
            _ => expr.to_string(),
        };
        match self {
            Expr::Literal(text, _) => f.write_str(text),
            Expr::Path(path) => f.write_str(&path.join("::")),
            Expr::Field(base, name) => write!(f, "{base}.{name}"),
            Expr::Tuple(items) => write!(f, "({})", items.iter().map(Expr::to_string).collect::<Vec<_>>().join(", ")),
            Expr::List { .. } => f.write_str("[..]"),
            Expr::Struct { path, .. } => write!(f, "{} {{ .. }}", path.join("::")),
            Expr::Borrow { is_mutable, place } => {
                write!(f, "&{}{}", if *is_mutable { "mut " } else { "" }, operand(place))
            }
            Expr::Deref(inner) => write!(f, "*{}", operand(inner)),
            Expr::Unary(sign, inner) => write!(f, "{sign}{}", operand(inner)),
            Expr::Binary(sign, left, right) => write!(f, "{} {sign} {}", operand(left), operand(right)),
            Expr::Assign(sign, place, _) => write!(f, "{place} {}= ..", sign.unwrap_or_default()),
            Expr::Cast(inner, ty) => write!(f, "{} as {ty}", operand(inner)),
            Expr::Index(base, index) => write!(f, "{base}[{index}]"),
            Expr::Range(start, end, _) => {
                let bound = |bound: &Option<Box<Expr>>| bound.as_deref().map(operand).unwrap_or_default();
                write!(f, "{}..{}", bound(start), bound(end))
            }
            Expr::Call(callee, arguments) => write!(f, "{callee}({})", dots(arguments)),
            Expr::Method { receiver, name, arguments, .. } => {
                write!(f, "{}.{name}({})", operand(receiver), dots(arguments))
            }
            Expr::Closure(_) => f.write_str("|..| .."),
            Expr::Block(..) | Expr::Labelled(_) => f.write_str("{ .. }"),
            Expr::If(condition, ..) => write!(f, "if {condition} {{ .. }}"),
            Expr::Test(_, value) => write!(f, "let .. = {value}"),
            Expr::Match(value, _) => write!(f, "match {value} {{ .. }}"),
            Expr::For(_, items, _) => write!(f, "for .. in {items}"),
            Expr::Loop(Some(condition), _) => write!(f, "while {condition}"),
            Expr::Loop(None, _) => f.write_str("loop"),
            Expr::Return(_) => f.write_str("return"),
            Expr::Jump { .. } => f.write_str("break"),
            Expr::Continue => f.write_str("continue"),
            Expr::Try(inner) => write!(f, "{inner}?"),
            Expr::Format(..) => f.write_str("format!(..)"),
            Expr::Effect(name, _) | Expr::Macro(name, _) => write!(f, "{name}!(..)"),
        }
    }
}
