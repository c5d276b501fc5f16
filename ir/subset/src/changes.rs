//! The fields of `mut` variables that a function may change. The others keep the value that they were bound to.

use crate::syntax::{Expr, Pattern, Statement};
use std::cell::RefCell;

/// Variables by name, each with a field that may change, or `None` if all of it may.
pub(crate) type Changes = Vec<(String, Option<String>)>;

/// Lists the places that `body` assigns to or may borrow mutably, explicitly or not.
pub(crate) fn of(body: &Expr) -> Changes {
    let found = RefCell::new(Changes::new());
    let matched = |pattern: &Pattern, value: &Expr| {
        if pattern.contains(&|it| matches!(it, Pattern::Name { is_mutable: true, by_reference: true, .. })) {
            add(value, None, &mut found.borrow_mut());
        }
    };
    body.contains(&|expr| {
        match expr {
            Expr::Method { name, .. } if name == "clone" => {}
            Expr::Method { receiver: place, .. }
            | Expr::Call(place, _)
            | Expr::Assign(_, place, _)
            | Expr::Borrow { is_mutable: true, place } => add(place, None, &mut found.borrow_mut()),
            Expr::Macro(_, words) => found.borrow_mut().extend(words.iter().map(|word| (word.clone(), None))),
            Expr::Test(pattern, value) => matched(pattern, value),
            Expr::Match(value, arms) => arms.iter().for_each(|arm| matched(&arm.pattern, value)),
            Expr::Block(statements, _) => statements.iter().for_each(|statement| {
                if let Statement::Let { pattern, value: Some(value), .. } = statement {
                    matched(pattern, value);
                }
            }),
            _ => {}
        }
        false
    });
    found.into_inner()
}

/// Adds a place, or the places of a destructuring assignment.
fn add(place: &Expr, field: Option<&String>, found: &mut Changes) {
    match place {
        Expr::Path(path) => found.push((path[0].clone(), field.cloned())),
        Expr::Field(of, name) => add(of, Some(name), found),
        Expr::Deref(of) | Expr::Index(of, _) => add(of, None, found),
        Expr::Tuple(parts) | Expr::List { items: parts, .. } | Expr::Call(_, parts) => {
            parts.iter().for_each(|part| add(part, None, found))
        }
        Expr::Struct { fields, .. } => fields.iter().for_each(|(_, part)| add(part, None, found)),
        _ => {}
    }
}
