//! The shape of a scan's initial state: empty tables, literals, and structs and tuples of these.

use super::functions::COPIED;
use crate::analyses::lineage::{Functions, member_name};
use crate::limits::CALLS_DEPTH_MAX;
use syn::{Expr, Pat, Stmt};

/// The shape of a state, or of one of its fields.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Shape {
    /// An empty map or set of the standard library.
    Table,
    /// A value that is copied wherever it is read.
    Literal,
    /// A struct or tuple.
    Parts {
        /// The name of the struct.
        of: Option<String>,
        parts: Vec<(String, Shape)>,
    },
    /// Anything else.
    Other,
}

impl Shape {
    /// Returns the shape at a path of fields.
    pub fn at(&self, path: &[String]) -> &Shape {
        let Some((name, rest)) = path.split_first() else { return self };
        match self {
            Shape::Parts { parts, .. } => {
                parts.iter().find(|(field, _)| field == name).map_or(&Shape::Other, |(_, part)| part.at(rest))
            }
            Shape::Table | Shape::Literal | Shape::Other => &Shape::Other,
        }
    }
}

/// The map and set types of the standard library, which this module calls *tables*.
pub const TABLES: [&str; 4] = ["BTreeMap", "HashMap", "BTreeSet", "HashSet"];

/// Returns the shape of an expression's value.
pub(super) fn of(functions: &Functions, made: &Expr) -> Shape {
    Maker { functions, given: Vec::new(), this: None, depth: 0 }.made(made)
}

struct Maker<'a> {
    functions: &'a Functions,
    /// The parameters of the current function, with the shapes of their arguments.
    given: Vec<(String, Shape)>,
    /// The type that `Self` names.
    this: Option<String>,
    depth: usize,
}

impl Maker<'_> {
    fn made(&self, expression: &Expr) -> Shape {
        match expression {
            Expr::Paren(inner) => self.made(&inner.expr),
            Expr::Lit(_) => Shape::Literal,
            Expr::Block(block) => match block.block.stmts.as_slice() {
                [Stmt::Expr(result, None)] => self.made(result),
                _ => Shape::Other,
            },
            Expr::Path(path) => {
                let known = self.given.iter().find(|(name, _)| path.path.is_ident(name));
                let otherwise = if self.functions.is_number(&path.path) { Shape::Literal } else { Shape::Other };
                known.map_or(otherwise, |(_, shape)| shape.clone())
            }
            Expr::Tuple(tuple) => {
                let parts = tuple.elems.iter().enumerate().map(|(index, item)| (index.to_string(), self.made(item)));
                Shape::Parts { of: None, parts: parts.collect() }
            }
            Expr::Struct(made) if made.rest.is_none() => {
                let parts = made.fields.iter().map(|field| (member_name(&field.member), self.made(&field.expr)));
                Shape::Parts { of: self.names(&made.path).pop(), parts: parts.collect() }
            }
            Expr::Call(call) => self.called(call),
            _ => Shape::Other,
        }
    }

    /// Returns the segments of a path, with `Self` replaced by its type.
    fn names(&self, path: &syn::Path) -> Vec<String> {
        let name = |segment: &syn::PathSegment| match &self.this {
            Some(this) if segment.ident == "Self" => this.clone(),
            _ => segment.ident.to_string(),
        };
        path.segments.iter().map(name).collect()
    }

    fn called(&self, call: &syn::ExprCall) -> Shape {
        let Expr::Path(path) = &*call.func else { return Shape::Other };
        let names = self.names(&path.path);
        if let [.., table, make] = names.as_slice()
            && TABLES.contains(&table.as_str())
        {
            let is_empty = matches!(make.as_str(), "new" | "default" | "with_capacity");
            return if is_empty { Shape::Table } else { Shape::Other };
        }
        let (of, name) = match names.as_slice() {
            [name] => (None, name),
            [of, name] => (Some(of.clone()), name),
            _ => return Shape::Other,
        };
        let Some(procedure) = self.functions.procedure(of.as_deref(), name) else {
            return match of {
                Some(of) if name == "default" && call.args.is_empty() => self.by_default(&of, 0),
                _ => Shape::Other,
            };
        };
        if self.depth == CALLS_DEPTH_MAX || procedure.parameters.len() != call.args.len() {
            return Shape::Other;
        }
        let given = procedure.parameters.iter().zip(&call.args).filter_map(|(parameter, argument)| match parameter {
            Pat::Ident(name) => Some((name.ident.to_string(), self.made(argument))),
            _ => None,
        });
        let inside = Maker { functions: self.functions, given: given.collect(), this: of, depth: self.depth + 1 };
        match procedure.body.stmts.as_slice() {
            [Stmt::Expr(result, None)] => inside.made(result),
            _ => Shape::Other,
        }
    }

    /// Returns the shape that a derived `Default` creates.
    fn by_default(&self, of: &str, depth: usize) -> Shape {
        let Some(fields) = self.functions.derives_default(of).filter(|_| depth < CALLS_DEPTH_MAX) else {
            return Shape::Other;
        };
        let part = |(index, field): (usize, &syn::Field)| {
            let name = field.ident.as_ref().map_or_else(|| index.to_string(), ToString::to_string);
            let last = match &field.ty {
                syn::Type::Path(path) => path.path.segments.last().map(|segment| segment.ident.to_string()),
                _ => None,
            };
            let shape = match last.as_deref() {
                Some(name) if TABLES.contains(&name) => Shape::Table,
                Some(name) if COPIED.contains(&name) => Shape::Literal,
                Some(name) => self.by_default(name, depth + 1),
                None => Shape::Other,
            };
            (name, shape)
        };
        Shape::Parts { of: Some(of.to_string()), parts: fields.iter().enumerate().map(part).collect() }
    }
}
