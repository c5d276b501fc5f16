//! Finds the parts of a state that a step evidently never restores to their initial values.

use crate::Ty;
use crate::check::Vocabulary;
use crate::check::closure::Reader;
use crate::check::closure::effects::{Change, branches, changes};
use crate::check::closure::lineage::{Path, parameter_names};
use crate::check::key::field_type;
use crate::check::transparency::has;
use quote::ToTokens;
use std::collections::BTreeSet;
use syn::{Expr, ExprClosure, Lit, Pat};

/// Changes of one step up to which it is analyzed.
const CHANGES_MAX: usize = 256;
const LISTS: &str = "Vec VecDeque LinkedList BinaryHeap String";
const SETS: &str = "BTreeSet HashSet";
const MAPS: &str = "BTreeMap HashMap";
const UNSIGNED: &str = "u8 u16 u32 u64 u128 usize";
/// Methods that add to a collection.
const ADDING: &str = "push push_back push_front push_str insert extend extend_from_slice append";
/// Methods that turn `None` into `Some`.
const FILLING: &str = "replace insert get_or_insert get_or_insert_with";
/// Methods of the standard library that neither shorten a collection nor change a number or empty an `Option`.
const PRESERVING: &str = "clone to_vec to_string len is_empty contains contains_key get first last iter keys values range peek \
    get_mut last_mut iter_mut values_mut sort sort_unstable sort_by_key join is_some is_none is_some_and is_none_or as_ref \
    unwrap unwrap_or min max";

/// The way in which a part of a state moves away from its initial value.
#[derive(Debug)]
pub(super) enum Growth {
    /// It takes its value from the elements, as a register, a balance or a maximum does.
    Stores,
    /// It counts elements, or records that one has come.
    Counts,
    /// It is a list that gets longer. `is_limited`: the step tests its length or contents first.
    Appends { is_limited: bool },
    /// It is a set or map that gets these keys, of this declared type.
    Inserts { is_map: bool, is_limited: bool, keys: Vec<Expr>, declared: Ty },
}

/// Returns the type of the state, as far as the initializer and the step's parameter state it.
pub(super) fn state_type(vocabulary: &Vocabulary, init: &ExprClosure, step: &ExprClosure) -> Ty {
    let made = Reader::new(vocabulary, Ty::Unknown).call(init, &[]);
    match step.inputs.first() {
        Some(Pat::Type(typed)) => vocabulary.ty(&typed.ty).peeled().merged(&made),
        _ => made,
    }
}

/// Returns each part of the state that `step` changes in one direction only.
pub(super) fn growing_parts(vocabulary: &Vocabulary, init: &ExprClosure, step: &ExprClosure) -> Vec<Growth> {
    let mut all = changes(step);
    all.retain(|(_, change)| !matches!(change, Change::Call(name, _) if name == "clone"));
    if all.len() > CHANGES_MAX || all.iter().all(|(_, change)| matches!(change, Change::Unknown)) {
        return Vec::new();
    }
    let state = state_type(vocabulary, init, step);
    let has_branch = branches(step);
    let counts = all.iter().any(|(_, change)| matches!(change, Change::Add(amount) if literal(amount).is_some()));
    let growth = |path: &Path| {
        let overlapping = all.iter().filter(|(other, _)| other.starts_with(path) || path.starts_with(other));
        let own: Vec<&Change> =
            overlapping.map(|(other, change)| (other == path).then_some(change)).collect::<Option<_>>()?;
        let ty = path.iter().fold(state.clone(), |ty, field| field_type(vocabulary, &ty, field));
        let initial = path.iter().try_fold(&*init.body, |whole, field| field_value(whole, field));
        match &ty {
            Ty::Path(name, arguments) if [LISTS, SETS, MAPS].iter().any(|list| has(list, name)) => {
                collection(name, arguments, &own, has_branch, counts).filter(|_| !vocabulary.structs.contains_key(name))
            }
            _ => value(vocabulary, step, &ty, initial, &own),
        }
    };
    all.iter().map(|(path, _)| path).collect::<BTreeSet<_>>().into_iter().filter_map(growth).collect()
}

fn field_value<'a>(whole: &'a Expr, field: &str) -> Option<&'a Expr> {
    match whole {
        Expr::Tuple(tuple) => tuple.elems.get(field.parse().ok()?),
        Expr::Struct(literal) => {
            literal.fields.iter().find(|one| one.member.to_token_stream().to_string() == field).map(|one| &one.expr)
        }
        _ => None,
    }
}

/// Classifies the changes of a collection. A step that `has_branch` may limit it by its length, or by a number that it `counts`.
fn collection(name: &str, arguments: &[Ty], changes: &[&Change], has_branch: bool, counts: bool) -> Option<Growth> {
    let (mut adds, mut is_measured, mut keys) = (false, counts, Vec::new());
    for change in changes {
        match change {
            Change::Call(method, argument) if has(ADDING, method) => {
                adds = true;
                keys.extend(argument.clone().filter(|_| method == "insert"));
            }
            Change::Call(method, _) if has(PRESERVING, method) => {
                is_measured |= has("len is_empty", method) || method == "contains" && has(LISTS, name);
            }
            Change::Add(_) if name == "String" => adds = true,
            _ => return None,
        }
    }
    let is_limited = has_branch && is_measured;
    let declared = arguments.first().cloned().unwrap_or(Ty::Unknown);
    adds.then(|| match has(LISTS, name) {
        true => Growth::Appends { is_limited },
        false => Growth::Inserts { is_map: has(MAPS, name), is_limited, keys, declared },
    })
}

/// Classifies the changes of a number, a flag or an `Option`.
fn value(
    vocabulary: &Vocabulary,
    step: &ExprClosure,
    ty: &Ty,
    initial: Option<&Expr>,
    changes: &[&Change],
) -> Option<Growth> {
    let is_none =
        matches!(initial, Some(Expr::Path(path)) if path.path.segments.last().is_some_and(|last| last.ident == "None"));
    let is_false = matches!(initial.and_then(literal), Some(Lit::Bool(flag)) if !flag.value);
    let is_number = matches!(initial.and_then(literal), Some(Lit::Int(_)));
    let is_unsigned = matches!(ty, Ty::Path(name, _) if has(UNSIGNED, name));
    let (mut stores, mut counts) = (false, false);
    for change in changes {
        match change {
            Change::Add(_) if vocabulary.own_arithmetic => return None,
            Change::Add(amount) if matches!(literal(amount), Some(Lit::Int(_))) => counts = true,
            Change::Add(_) if is_unsigned => stores = true,
            Change::Assign(new) if is_false && matches!(literal(new), Some(Lit::Bool(flag)) if flag.value) => {
                counts = true
            }
            Change::Assign(new) if is_none && is_some(new) || is_number && is_input(step, new) => stores = true,
            Change::Call(method, _) if is_none && has(FILLING, method) => stores = true,
            Change::Call(method, _) if has(PRESERVING, method) => {}
            _ => return None,
        }
    }
    if stores { Some(Growth::Stores) } else { counts.then_some(Growth::Counts) }
}

fn literal(expression: &Expr) -> Option<&Lit> {
    if let Expr::Lit(literal) = expression { Some(&literal.lit) } else { None }
}

fn is_some(expression: &Expr) -> bool {
    matches!(expression, Expr::Call(call) if matches!(&*call.func, Expr::Path(path) if path.path.is_ident("Some")))
}

/// Returns whether the expression is a part of the element, or a maximum with one.
fn is_input(step: &ExprClosure, expression: &Expr) -> bool {
    match expression {
        Expr::Field(field) => is_input(step, &field.base),
        Expr::MethodCall(call) if call.method == "max" => {
            call.args.iter().chain([&*call.receiver]).any(|operand| is_input(step, operand))
        }
        Expr::Path(path) => step
            .inputs
            .get(1)
            .is_some_and(|element| parameter_names(element).iter().any(|(name, _)| path.path.is_ident(name))),
        _ => false,
    }
}
