//! The declarations that are visible at one point of a fragment.

use proc_macro2::Span;
use std::collections::HashMap;

/// A namespace of Rust. A value does not shadow a type of the same name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Namespace {
    /// Variables, constants, functions and constructors.
    Value,
    /// Types, traits and modules.
    Type,
}

/// The kind of a declaration.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A parameter of a function, or a variable that is a mere copy of the parameter with its name.
    Parameter,
    /// Any other variable.
    Variable,
    /// A type parameter or const parameter.
    Generic,
    /// An item or import in a block.
    Item,
}

/// The declarations of a fragment that are visible at one point.
#[derive(Clone, Debug, Default)]
pub struct Scope {
    /// The declarations of each name, innermost last.
    declarations: HashMap<String, Vec<(Namespace, Kind)>>,
    /// The names in the order of their declarations.
    order: Vec<String>,
    pub(crate) block_with_items: Option<Span>,
}

impl Scope {
    /// Returns the kind of the innermost declaration of a name.
    pub fn get(&self, name: &str, namespace: Namespace) -> Option<Kind> {
        let declarations = self.declarations.get(name.trim_start_matches("r#"))?;
        declarations.iter().rev().find(|(of, _)| *of == namespace).map(|(_, kind)| *kind)
    }

    /// Returns the opening brace of the innermost block that has items. They may change the meaning of names and methods.
    pub fn block_with_items(&self) -> Option<Span> {
        self.block_with_items
    }

    pub(crate) fn declare(&mut self, name: &str, namespace: Namespace, kind: Kind) {
        let name = name.trim_start_matches("r#");
        self.declarations.entry(name.into()).or_default().push((namespace, kind));
        self.order.push(name.into());
    }

    pub(crate) fn depth(&self) -> usize {
        self.order.len()
    }

    /// Removes the declarations that were made since the scope had this [`depth`](Self::depth).
    pub(crate) fn truncate(&mut self, depth: usize) {
        for name in self.order.drain(depth..) {
            self.declarations.get_mut(&name).and_then(Vec::pop);
        }
    }
}
