//! Declarations for what rustc knows and the text of a program does not show.
//!
//! rustc has accepted every closure, so a type error of the optimizer means that the text lacks a type alias, an `impl Deref`, an
//! associated constant or the Rust name of a location. Each is declared only after such an error, because a stored plan fits only the
//! same text.

use super::items::is_standard;
use super::types::Types;
use std::collections::BTreeSet;
use suki_ir::check::{Memo, Vocabulary, infer_by};
use suki_ir::{Code, Diagnostic, Program};

/// The errors that rustc would have reported too, if they were real.
const CONTRADICTIONS: [Code; 11] = [
    Code::ClauseType,
    Code::ClosureParameterType,
    Code::ClosureResult,
    Code::DemuxWithoutMember,
    Code::JoinKeys,
    Code::JoinWithoutKey,
    Code::OutputWithoutClient,
    Code::QuorumWithoutMember,
    Code::TypeMismatch,
    Code::WatermarkType,
    Code::WrongAnnotation,
];

/// Adds the items that the errors of `program` call for, and returns whether there were any. They may reveal further errors.
pub(super) fn add_missing_items(program: &mut Program, types: &Types) -> bool {
    if types.has_only_library {
        return false;
    }
    let vocabulary = Vocabulary::of(program);
    let found = infer_by(program, &vocabulary, &mut Memo::default()).1;
    let texts = BTreeSet::from_iter(found.iter().flat_map(|error| missing_items(error, &vocabulary, types)));
    let mut items = Vec::from_iter(texts.iter().flat_map(|text| suki_ir::parse(text).0.items));
    items.retain(|item| !program.items.contains(item));
    let is_changed = !items.is_empty();
    program.items.extend(items);
    is_changed
}

fn missing_items(error: &Diagnostic, vocabulary: &Vocabulary, types: &Types) -> Vec<String> {
    let is_defined = |name: &&str| vocabulary.structs.contains_key(*name) || vocabulary.enums.contains_key(*name);
    let is_type = |name: &&str| {
        let is_known = is_standard(name) || *name == "UniqueIds" || types.standard.contains_key(*name);
        is_defined(name) || is_known || types.names.values().any(|known| known == name) && !types.is_place(name)
    };
    let (alias, deref) = (|name: &str| format!("type {name} = _;"), |name: &str| format!("impl Deref for {name} {{}}"));
    let quoted = Vec::from_iter(error.message.split('`').skip(1).step_by(2));
    match (error.code, error.word.as_deref()) {
        (Code::UnknownType, Some(word)) if error.message.starts_with("unknown location") => vec![alias(&word.text)],
        (Code::UnknownType | Code::UnknownValue, Some(word)) if types.is_place(&word.text) => {
            vec![format!("use crate::{};", word.text)]
        }
        (Code::UnknownVariant, Some(word)) => {
            Vec::from_iter(quoted.first().map(|of| format!("impl {of} {{ const {}: _ = _; }}", word.text)))
        }
        (Code::UnknownField, Some(word)) if word.is_field => {
            Vec::from_iter(quoted.first().copied().filter(is_defined).map(deref))
        }
        (code, _) if CONTRADICTIONS.contains(&code) => {
            let words =
                quoted.iter().flat_map(|ty| ty.split(|letter: char| !letter.is_alphanumeric() && letter != '_'));
            let is_alias = |name: &&str| {
                name.starts_with(char::is_uppercase) && !is_type(name) && !vocabulary.constant_types.contains_key(*name)
            };
            let aliases = Vec::from_iter(words.filter(is_alias).map(alias));
            // As in `let job: &Job = &signed;`.
            let coerced = quoted.last().filter(|ty| aliases.is_empty() && ty.starts_with('&'));
            let coerced = coerced.map(|ty| ty.trim_start_matches('&')).filter(is_defined).map(deref);
            aliases.into_iter().chain(coerced).collect()
        }
        _ => Vec::new(),
    }
}
