//! A small reader of closures: from the types of the arguments to the type of the result.
//!
//! It knows patterns, literals of structs and tuples, fields, arithmetic, and calls of what the program declares.
//! Whatever else it meets is unknown, never a guess; rustc judges the generated code in the end.

//!
//! [`lineage`] reads the same closures for what they copy.
mod accumulator;
mod call;
pub(super) mod copies;
pub(super) mod effects;
mod flow;
mod library;
pub(super) mod lineage;
mod numbers;
mod operand;
mod pattern;
mod reader;

use super::Vocabulary;
use super::resolve::Missing;
use super::transfer::component;
use crate::{Closure, Op, Ty};
pub(super) use operand::{bounded, item_of};
pub(super) use pattern::same_but_references;
pub(super) use reader::Reader;

/// The type that a closure of one parameter yields for a reference to an argument of type `argument`; unknown where it
/// cannot be read.
pub fn result_type(vocabulary: &Vocabulary, closure: &Closure, argument: &Ty) -> Ty {
    let reference = Ty::Ref(Box::new(argument.clone()));
    let result = |closure: &syn::ExprClosure| Reader::new(vocabulary, Ty::Unknown).call(closure, &[reference]);
    closure.parsed().map_or(Ty::Unknown, |closure| result(&closure).peeled().clone())
}

/// The element type that a stateless operator with one input yields for elements of type `input`, as far as it is known.
pub fn stage_type(vocabulary: &Vocabulary, stage: &Op, input: &Ty) -> Ty {
    let call = |f: &Closure| {
        let result = |f: &syn::ExprClosure| Reader::new(vocabulary, Ty::Unknown).call(f, std::slice::from_ref(input));
        f.parsed().map_or(Ty::Unknown, |f| result(&f))
    };
    match stage {
        Op::Map(f) => call(f),
        Op::FilterMap(f) | Op::FlatMap(f) => item_of(&call(f)),
        Op::KeyBy(f) => Ty::Tuple(vec![result_type(vocabulary, f, input), input.clone()]),
        Op::Keys => component(input, 0),
        Op::Values => component(input, 1),
        Op::Filter(_) | Op::Entries | Op::Unordered => input.clone(),
        _ => Ty::Unknown,
    }
}

/// What a closure says that cannot be, given its arguments.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Flaw {
    /// A name that is nowhere.
    Missing(Missing),
    /// A field that a known type does not have.
    NoField {
        /// The type.
        of: Ty,
        /// The missing field.
        field: String,
    },
    /// A pattern that a known type cannot match.
    Pattern {
        /// What the pattern is for.
        pattern: String,
        /// The type.
        found: Ty,
    },
    /// A parameter whose annotation contradicts the argument.
    Parameter {
        /// As annotated.
        annotated: Ty,
        /// As passed.
        found: Ty,
    },
    /// A number of one type where a number of another is needed.
    Number {
        /// As written, if it is short.
        text: Option<String>,
        /// The type that is needed.
        expected: Ty,
        /// The type of the number.
        found: Ty,
    },
    /// A step that is said to be commutative, and computes the accumulator in a way that is not.
    OrderMatters {
        /// The arithmetic: `+=`, `saturating_add`.
        operation: String,
        /// The type that it computes with.
        of: Ty,
    },
}
