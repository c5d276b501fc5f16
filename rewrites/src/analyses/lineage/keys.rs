//! Follows a key backwards through stateless operators.
//!
//! A key of the output, applied to an operator's symbolic output, is a function of the input. It becomes a key of the input if it
//! only selects fields, possibly inside the variants of an enum, or if it is a computed key whose arguments the operator copies.

use super::confirm::compiles;
use super::{Memo, block_of, position_of, tables};
use crate::Key;
use std::rc::Rc;
use suki_ir::check::stage_type;
use suki_ir::projection::selects_by_variant;
use suki_ir::{Closure, Op, Span, Ty};
use suki_subset::{Passed, Reader, Unknown, Value};
use syn::{Expr, Pat, ReturnType};

/// Applies `key` to `element`.
pub(crate) fn apply(reader: &Reader<'_>, key: &Key, element: &Value) -> Value {
    match key {
        Key::Path(path) => path.iter().fold(element.clone(), |value, name| value.field(name)),
        Key::Tuple(keys) => Value::tuple(keys.iter().map(|key| apply(reader, key, element)).collect()),
        Key::Closure(closure) => reader.result(closure.text(), Passed::ByReference, element),
    }
}

/// Returns a value that no key can be followed through.
pub(super) fn unknown() -> Value {
    Unknown { expression: "the result".into(), reason: "is not a copy of a field", fix: "route by a field" }.into()
}

/// Makes the computed parts of a value unknown. Copies of fields, constructors and constants remain.
pub fn without_computations(value: &Value) -> Value {
    value.rewritten(&|part| matches!(part, Value::Operation(_, _, operands) if !operands.is_empty()).then(unknown))
}

impl Memo {
    /// Returns the output of a stateless operator as a function of its input, which has the type `element`.
    pub fn output(&self, stage: &Op, element: &Ty) -> Rc<Value> {
        self.outputs.get(&(stage.clone(), element.clone()), || {
            Rc::new(self.subset().over(element).yielded(stage, Value::Element).unwrap_or_else(unknown))
        })
    }

    /// Pulls `key` back like [`Memo::pull_back_typed`], through operators whose input has an unknown type.
    pub fn pull_back(&self, key: &Key, stages: &[Op]) -> Option<Key> {
        self.pull_back_typed(key, stages, &Ty::Unknown)
    }

    /// Returns a key of the input of `stages`, an `element`, that equals `key` of the output wherever there is one.
    ///
    /// The result may be the closure of a `key_by` that is outside the subset.
    pub fn pull_back_typed(&self, key: &Key, stages: &[Op], element: &Ty) -> Option<Key> {
        self.keys_before(key, stages, element)?.into_iter().next()
    }

    /// Pulls `key` back like [`Memo::pull_back_typed`], if the checker can read the result.
    pub(crate) fn routing_key(&self, key: &Key, stages: &[Op], element: &Ty) -> Option<Key> {
        let is_known = |before: &Key| apply(&self.subset().over(element), before, &Value::Element).is_known();
        self.pull_back_typed(key, stages, element).filter(is_known)
    }

    /// Pulls `key` back like [`Memo::routing_key`], unless the result uses substitute fields for variants that `stages` drop.
    pub(crate) fn pull_back_confirmed(&self, key: &Key, stages: &[Op], element: &Ty) -> Option<Key> {
        let reader = self.subset().over(element);
        let is_same = |before: &Key| {
            let output = stages.iter().try_fold(Value::Element, |input, stage| reader.yielded(stage, input));
            output.is_some_and(|output| apply(&reader, key, &output) == apply(&reader, before, &Value::Element))
        };
        self.routing_key(key, stages, element).filter(|before| super::fields(before).is_some() || is_same(before))
    }

    /// Lists the key of the input of each stage, and then `key` itself.
    pub(crate) fn keys_before(&self, key: &Key, stages: &[Op], element: &Ty) -> Option<Vec<Key>> {
        let Some((first, later)) = stages.split_first() else { return Some(vec![key.clone()]) };
        let mut keys = match later {
            [] => vec![key.clone()],
            _ => self.keys_before(key, later, &stage_type(&self.vocabulary, first, element))?,
        };
        keys.insert(0, self.key_before(&keys[0], first, element)?);
        Some(keys)
    }

    fn key_before(&self, key: &Key, stage: &Op, element: &Ty) -> Option<Key> {
        if matches!(stage, Op::Filter(_) | Op::Entries | Op::Unordered) {
            return Some(key.clone());
        }
        if let Some(position) = position_of(key) {
            return block_of(&self.key_before(&position, stage, element)?);
        }
        self.inputs.get(&(key.clone(), stage.clone(), element.clone()), || {
            let (reader, output) = (self.subset().over(element), self.output(stage, element));
            let value = apply(&reader, key, &output);
            tables::fields(&value).or_else(|| match (key, stage) {
                (Key::Path(path), Op::KeyBy(computed)) if *path == ["0"] => Some(Key::Closure(computed.clone())),
                (Key::Path(path), Op::Map(map))
                    if *path == ["0"]
                        && let Some(tag) = tag_of(map) =>
                {
                    Some(Key::Closure(tag))
                }
                (Key::Closure(_), _) if *output == Value::Element => Some(key.clone()),
                // The sender would repeat the operator's own computations, at a cost that no plan accounts for.
                (Key::Closure(_), _) => self.printed(&apply(&reader, key, &without_computations(&output)), element),
                _ if value.undecided(&[]).is_none() => None,
                _ => self
                    .printed(&value, element)
                    .filter(|key| matches!(key, Key::Closure(it) if selects_by_variant(it))),
            })
        })
    }

    /// Returns a key that equals `value` for each `element` for which that is defined.
    fn printed(&self, value: &Value, element: &Ty) -> Option<Key> {
        let key = tables::key_for((self.subset(), &self.functions), value, element)?;
        let reader = self.subset().over(element);
        let routed = apply(&reader, &key, &Value::Element);
        (compiles(&reader, &routed) && reader.is_copy(value, &routed)).then_some(key)
    }

    /// Returns the key of a `vote`, a `(MemberId, T)`, that equals `key` of the quorum key that `group` computes from `T`.
    pub(crate) fn vote_key(&self, key: &Key, group: &Closure, vote: &Ty) -> Option<Key> {
        if let Some(position) = position_of(key) {
            return block_of(&self.vote_key(&position, group, vote)?);
        }
        let reader = self.subset().over(vote);
        let group = reader.result(group.text(), Passed::ByReference, &Value::Element.field("1"));
        tables::fields(&apply(&reader, key, &group))
    }
}

/// Returns the key of a `map` of the form `|x| (key(&x.field), x)`, which is a `key_by` that keeps the order of each sender.
pub(crate) fn tag_of(map: &Closure) -> Option<Closure> {
    let closure = map.parsed().filter(|it| it.attrs.is_empty() && matches!(it.output, ReturnType::Default))?;
    let (Some(Pat::Ident(parameter)), Expr::Tuple(pair)) = (closure.inputs.first(), &*closure.body) else {
        return None;
    };
    let is_element = |it: &Expr| matches!(it, Expr::Path(it) if it.path.is_ident(&parameter.ident));
    let [Expr::Call(call), element] = Vec::from_iter(&pair.elems)[..] else { return None };
    let [Expr::Reference(argument)] = Vec::from_iter(&call.args)[..] else { return None };
    let is_of_field =
        matches!(&*argument.expr, Expr::Field(it) if is_element(&it.base)) && argument.mutability.is_none();
    (is_element(element) && is_of_field && matches!(*call.func, Expr::Path(_)))
        .then(|| Closure::from_canonical(suki_ir::text::tokens(quote::quote!(|#parameter| #call)), Span::NONE))
}
