//! The classes of operators that plans add, and questions about the structure of closures.
//!
//! A plan consists of ordinary operators, some of which have fixed closures. Their text is stored in plan files and snapshots, so it
//! never changes. Later passes ask for an operator's [`Idiom`] instead of comparing that text. They read the author's closures only
//! as syntax trees, so that the name of a variable decides nothing.

use crate::combiner::{KEYED_SUM, LIFT, REKEY, SUM, ZERO};
use crate::syntax::member_name;
use crate::{Closure, Item, Op, packing};
use suki_names::{Code, Event, Name};
use syn::{Expr, Pat};

/// The key of an [`Idiom::LockChannel`].
pub(crate) const LOCK_ROUTE: &str = "|message| message.route()";

/// An operator with closures that the compiler has written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Idiom<'a> {
    /// The `flat_map` that turns a partial result into a collection.
    Lift,
    /// The `key_by` of pairs of a key and a partial result.
    Rekey,
    /// The `fold` that adds partial counts.
    Sum,
    /// The `fold` that adds the partial counts of each key.
    KeyedSum,
    /// Any other `fold` that merges partial results.
    Merge,
    /// The `fold` that collects a batch in a list. This is the field that holds the list, or empty if the message is the list itself.
    Pack(&'a str),
    /// The `flat_map` that yields the elements of the list in this field.
    Unpack(&'a str),
    /// The `flat_map` that yields the elements of a list that is paired with its key.
    UnpackPair,
    /// The `exchange` of such pairs.
    RoutePair,
    /// The `send` of the messages of locks.
    LockChannel,
}

impl Op {
    /// Returns the class of an operator that plans add.
    pub fn idiom(&self) -> Option<Idiom<'_>> {
        Some(match self {
            Op::FlatMap(closure) => match closure.text() {
                LIFT => Idiom::Lift,
                packing::UNPACK_PAIR => Idiom::UnpackPair,
                text => Idiom::Unpack(text.strip_prefix("|packed| packed")?),
            },
            Op::Fold { init, step } => match (init.text(), step.text()) {
                (ZERO, SUM) => Idiom::Sum,
                (ZERO, KEYED_SUM) => Idiom::KeyedSum,
                (_, step) if step.starts_with("#[commutative] |merged, ") => Idiom::Merge,
                (_, step) => {
                    Idiom::Pack(step.strip_prefix("|packed, partial| packed")?.strip_suffix(".push(partial)")?)
                }
            },
            Op::KeyBy(key) if key.text() == REKEY => Idiom::Rekey,
            Op::Exchange { key, .. } if key.text() == packing::ROUTE => Idiom::RoutePair,
            Op::Send { key: Some(key), .. } if key.text() == LOCK_ROUTE => Idiom::LockChannel,
            _ => return None,
        })
    }
}

impl Closure {
    /// Returns whether the closure may refer to a function, type or constant called `name`. Its own variables, and fields, do not count.
    pub fn mentions(&self, name: &str) -> bool {
        self.text().contains(name)
            && self.parsed().is_none_or(|closure| mentions(Code::Closure(&closure), self.text(), name))
    }

    /// Returns whether the closure may call one of these methods, on any receiver.
    pub(crate) fn may_call(&self, methods: &[&str]) -> bool {
        let Some(closure) = self.parsed() else { return true };
        let mut is_found = false;
        suki_names::walk(Code::Closure(&closure), &mut |event, _| {
            is_found |= match event {
                Event::Member(name) => methods.iter().any(|method| name == method),
                Event::UnknownMacro(_) => methods.iter().any(|method| self.text().contains(method)),
                Event::Name(_) | Event::Glob | Event::Argument(_) => false,
            };
        });
        is_found
    }

    /// Returns whether the body of the closure is `None`, whatever its parameters and attributes are.
    pub(crate) fn is_always_none(&self) -> bool {
        self.parsed().is_some_and(|closure| is_none(&closure.body))
    }

    /// Returns the path of the field that a closure of the form `|x| x.a.b.clone()` selects.
    pub fn cloned_field(&self) -> Option<Vec<String>> {
        // Most closures need not be parsed.
        let closure = self.text().ends_with(".clone()").then(|| self.parsed())??;
        let (Pat::Ident(parameter), Expr::MethodCall(call)) = (closure.inputs.first()?, &*closure.body) else {
            return None;
        };
        let (mut path, mut part) = (Vec::new(), &*call.receiver);
        while let Expr::Field(field) = part {
            path.push(member_name(&field.member));
            part = &field.base;
        }
        path.reverse();
        matches!(part, Expr::Path(base) if base.path.is_ident(&parameter.ident)).then_some(path)
    }
}

impl Item {
    /// Returns whether the item may refer to a function, type or constant called `name`, which it does not declare.
    pub fn mentions(&self, name: &str) -> bool {
        self.text.contains(name)
            && syn::parse_file(&self.text).ok().is_none_or(|file| mentions(Code::File(&file), &self.text, name))
    }
}

fn is_none(expr: &Expr) -> bool {
    match expr {
        Expr::Block(it) => matches!(&it.block.stmts[..], [syn::Stmt::Expr(result, None)] if is_none(result)),
        Expr::Path(it) => it.path.segments.last().is_some_and(|last| last.ident == "None"),
        _ => false,
    }
}

fn mentions(code: Code<'_>, text: &str, name: &str) -> bool {
    // The walk resolves only the first segment of a path, and cannot read every macro.
    let continues = |letter: char| letter.is_alphanumeric() || letter == '_';
    let mut is_found =
        text.split("::").skip(1).any(|it| it.strip_prefix(name).is_some_and(|rest| !rest.starts_with(continues)));
    suki_names::walk(code, &mut |event, _| {
        is_found |= match event {
            Event::Name(Name { ident, binding, role, .. }) => {
                ident == name && (binding.is_none() || matches!(role, suki_names::Role::ImportDeclaration))
            }
            Event::UnknownMacro(_) => text.split(|letter| !continues(letter)).any(|word| word == name),
            Event::Member(_) | Event::Glob | Event::Argument(_) => false,
        };
    });
    is_found
}

#[cfg(test)]
mod tests {
    use crate::locks::closure;

    #[test]
    fn only_free_names_are_mentioned() {
        for text in
            ["|x| (self_id(), x)", "|x| format!(\"{:?}\", self_id())", "|x| rt::self_id()", "|x| log!(at self_id())"]
        {
            assert!(closure(text).mentions("self_id"), "{text}");
        }
        for text in ["|myself_id| myself_id", "|self_id| self_id + 1", "|x| x.self_id", "|x| (x, \"self_id\")"] {
            assert!(!closure(text).mentions("self_id"), "{text}");
        }
    }

    #[test]
    fn a_call_of_a_program_is_found_in_any_spelling() {
        let calls = |text| crate::connectors::calls_program(&crate::Op::Map(closure(text)));
        assert!(calls(r#"|x| program("wc").call::<u64>(&x)"#));
        assert!(calls(r#"|x| { let counter = program("wc"); counter.call::<u64>(&x) }"#));
        assert!(!calls("|x| program(x).callers") && !calls("|program| program.call()"));
    }

    #[test]
    fn a_closure_that_drops_everything_is_found_in_any_spelling() {
        let texts = ["|()| None", "#[cost_ns(5)] |_beat| { None::<u8> }", "|x| x.or(None)", "|x| { return x; None }"];
        assert_eq!(texts.map(|text| closure(text).is_always_none()), [true, true, false, false]);
    }

    #[test]
    fn a_cloned_field_does_not_depend_on_the_parameter() {
        let path = |text| closure(text).cloned_field().map(|path| path.join("."));
        assert_eq!(path("|request| request.1.0.user.clone()").as_deref(), Some("1.0.user"));
        assert_eq!(path("|x| x.clone()").as_deref(), Some(""));
        assert_eq!(["|x| y.clone()", "|x| x.len().clone()", "|x| 1 + x.clone()"].map(path), [None, None, None]);
    }
}
