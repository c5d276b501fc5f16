//! Rust items and facts of a program: their text is read by the optimizer's own parser.

use super::build::Part;
use super::closure::{Naming, printed};
use super::encoding;
use super::identity::Respellings;
use super::instances::{LIBRARY, is_generic};
use super::namesakes;
use super::places::Places;
use super::types::{Types, runtime_type};
use crate::problem::Problem;
use crate::text::Definition;
use proc_macro2::{TokenStream, TokenTree};
use quote::ToTokens;
use std::collections::BTreeSet;
use std::fmt::Write;
use suki_ir::membership::{CHANGE, INCARNATION, SELF_INCARNATION};
use suki_ir::syntax::identifiers;
use suki_ir::{Closure, OperatorId, Program};

/// Adds constants, types and facts.
pub(super) fn add(
    program: &mut Program,
    parts: &[Part],
    naming: &mut Naming,
    places: &Places,
    problems: &mut Vec<Problem>,
) {
    let mut text = String::new();
    let mut types = String::new();
    let mut declared: BTreeSet<String> = program.locations.iter().map(|location| location.name.clone()).collect();
    for definition in definitions(program, parts, &naming.types) {
        let path = (definition.path)();
        let name = naming.types.text(path).unwrap_or_default();
        let declaration = if encoding::is_declared(path) { encoding::DECLARATION } else { "" };
        let _ = writeln!(types, "{declaration}{}", defined(definition, &mut naming.types));
        if encoding::may_lose(definition) {
            types.push_str(&encoding::custom(&name));
        }
        if definition.is_partial {
            // So that nobody takes its equality for that of its fields.
            let _ = writeln!(types, "impl PartialEq for {name} {{}}");
        }
        if naming.lattices.contains(path) {
            let _ = writeln!(types, "impl Lattice for {name} {{}}");
        }
        declared.insert(name);
    }
    for definition in naming.types.instances.definitions() {
        let _ = writeln!(types, "{definition}");
    }
    declared.extend(naming.types.instances.names().cloned());
    let mut named = types_in(&types);
    for part in parts {
        named.extend(identifiers(naming.types.text(part.element).unwrap_or_default().parse().unwrap_or_default()));
    }
    named.retain(|word| word.starts_with(char::is_uppercase));
    naming.imported.extend(named);
    declared.extend(naming.constants.iter().map(|(name, ..)| name.to_string()));
    let types_of_places = &naming.types;
    let uses_membership = naming.types.standard.values().any(|path| runtime_type(path).is_some())
        || program.operators.iter().flat_map(|it| it.op.closures()).any(|it| it.mentions(SELF_INCARNATION));
    let is_membership = |name: &String| {
        let is_listed = [CHANGE, INCARNATION].iter().any(|ty| name == ty.name || name == ty.long_name);
        uses_membership && is_listed && !types_of_places.names.values().any(|own| own == name)
    };
    let is_elsewhere =
        |name: &&String| !declared.contains(*name) && !types_of_places.is_place(name) && !is_membership(name);
    // The text cannot tell these types from the standard types of their names.
    let namesakes = naming.types.names.iter().filter(|(_, name)| is_standard(name) && is_elsewhere(name));
    let (transparent, opaque): (Vec<_>, Vec<_>) = namesakes
        .filter(|(path, _)| !suki_ir::check::transparency::is_known_path(path))
        .partition(|(path, _)| encoding::is_declared(path));
    let others = naming.imported.iter().filter(|name| transparent.iter().all(|(_, other)| other != name));
    text.push_str(&imports(others.filter(is_elsewhere), &naming.types));
    text.extend(transparent.iter().map(|(_, name)| format!("{}use crate::{name};\n", encoding::DECLARATION)));
    types.extend(opaque.iter().map(|(_, name)| encoding::custom(name)));
    for (name, ty, value) in &naming.constants {
        let _ = writeln!(text, "const {name}: {ty} = {value};");
    }
    text.push_str(&types);
    text.push_str("process place;\n");
    let mut stated: Vec<(usize, usize)> = Vec::new();
    for (at, part) in parts.iter().enumerate().filter(|(_, part)| !part.facts.is_empty()) {
        stated.push((text.len(), at));
        let _ = writeln!(text, "{} let stated_{at} = place.interval(1s);", part.facts.join(" "));
    }
    let (read, found) = suki_ir::parse(&text);
    for error in found.into_iter().filter(suki_ir::Diagnostic::is_error) {
        let before = stated.partition_point(|(start, _)| *start <= error.span.start as usize);
        let at = before.checked_sub(1).map_or(0, |before| stated[before].1);
        if let Some(place) = places.place(places.of_operator(OperatorId::new(at))) {
            problems.push(Problem::new(place, error.message, error.help.unwrap_or_default()));
        }
    }
    program.items = read.items;
    for operator in read.operators {
        let at = operator.name.as_deref().and_then(|name| name.strip_prefix("stated_")?.parse::<usize>().ok());
        if let Some(stated) = at.and_then(|at| program.operators.get_mut(at)) {
            stated.facts = operator.facts;
        }
    }
    respell_types(program, parts, naming);
}

/// Gives the types in closures their final names, which depend on all types of the program.
fn respell_types(program: &mut Program, parts: &[Part], naming: &Naming) {
    let mut respellings = Respellings::new(&naming.identities);
    for (operator, part) in program.operators.iter_mut().zip(parts) {
        let renamed = naming.types.renamed(part.module);
        for closure in operator.op.closures_mut() {
            let (span, mut text) = (closure.span(), closure.text().to_string());
            if !renamed.is_empty() {
                text = renamed_in(text.parse().unwrap_or_default(), &renamed);
            }
            let signature = naming.signatures.get(&(span.start, span.end));
            let qualified = signature.and_then(|it| namesakes::qualified(&text, part.module, *it, &naming.types.names));
            *closure = respellings.keep_distinct(closure, Closure::from_canonical(qualified.unwrap_or(text), span));
        }
    }
}

/// Names that programs have without a declaration.
const EVERYWHERE: &[&str] = &[
    "ClientId",
    "MemberId",
    "Max",
    "Min",
    "SetUnion",
    "MapUnion",
    "Pair",
    "Lww",
    "Lattice",
    "Option",
    "Some",
    "None",
    "Vec",
    "String",
    "Box",
    "Result",
    "Ok",
    "Err",
    "Self",
    "Copy",
    "Clone",
    "Default",
    "PartialEq",
];
/// Types of the standard library with their modules.
const STANDARD: &[(&str, &[&str])] = &[
    ("collections", &["BTreeMap", "BTreeSet", "HashMap", "HashSet", "VecDeque", "BinaryHeap"]),
    ("cmp", &["Ordering", "Reverse"]),
    ("sync", &["Arc"]),
    ("rc", &["Rc"]),
    ("time", &["Duration"]),
];

/// Whether every module means the same by this name.
pub(super) fn is_standard(name: &str) -> bool {
    EVERYWHERE.contains(&name) || STANDARD.iter().any(|(_, names)| names.contains(&name))
}

/// `use` items for names that are declared elsewhere: in the standard library, or in the author's crate.
fn imports<'a>(names: impl Iterator<Item = &'a String>, types: &Types) -> String {
    let names: Vec<&String> = names.filter(|name| !EVERYWHERE.contains(&name.as_str())).collect();
    let mut text = String::new();
    for (module, known) in STANDARD {
        let used: Vec<&str> = names.iter().map(|name| name.as_str()).filter(|name| known.contains(name)).collect();
        match used.as_slice() {
            [] => {}
            [one] => drop(writeln!(text, "use std::{module}::{one};")),
            all => drop(writeln!(text, "use std::{module}::{{{}}};", all.join(", "))),
        }
    }
    for name in names.into_iter().filter(|name| !is_standard(name)) {
        let declaration = if encoding::is_transparent(name, types) { encoding::DECLARATION } else { "" };
        let _ = writeln!(text, "{declaration}use crate::{name};");
    }
    text
}

/// The words in the types of all fields.
fn types_in(items: &str) -> Vec<String> {
    let mut words = Vec::new();
    for item in syn::parse_file(items).map(|file| file.items).unwrap_or_default() {
        let fields: Vec<syn::Field> = match item {
            syn::Item::Struct(item) => item.fields.into_iter().collect(),
            syn::Item::Enum(item) => item.variants.into_iter().flat_map(|variant| variant.fields).collect(),
            _ => Vec::new(),
        };
        words.extend(fields.into_iter().flat_map(|field| identifiers(field.ty.into_token_stream())));
    }
    words
}

/// The definition of a type. Its fields have the types that rustc knows, without aliases.
fn defined(definition: &Definition, types: &mut Types) -> String {
    let tokens = types.places(definition.text.parse().unwrap_or_default());
    let (name, fields) = (types.text((definition.path)()), (definition.fields)());
    let Ok(mut item) = syn::parse2::<syn::Item>(tokens) else { return String::new() };
    let (ident, own): (_, Vec<&mut syn::Field>) = match &mut item {
        syn::Item::Struct(item) => (&mut item.ident, item.fields.iter_mut().collect()),
        syn::Item::Enum(item) => {
            (&mut item.ident, item.variants.iter_mut().flat_map(|variant| variant.fields.iter_mut()).collect())
        }
        _ => return String::new(),
    };
    if let Some(name) = name.and_then(|name| syn::parse_str(&name).ok()) {
        *ident = name;
    }
    // Of a generic type only some are known.
    if own.len() == fields.len() {
        for (field, path) in own.into_iter().zip(fields) {
            field.ty = types.text(path).and_then(|text| syn::parse_str(&text).ok()).unwrap_or_else(|| field.ty.clone());
        }
    }
    printed(item.to_token_stream())
}

/// The types that streams carry and closures name, with those in their fields.
fn definitions(program: &Program, parts: &[Part], types: &Types) -> Vec<&'static Definition> {
    let all: Vec<&'static Definition> = inventory::iter::<Definition>.into_iter().collect();
    let mut used: Vec<String> = parts.iter().map(|part| part.element.to_string()).collect();
    let closures = program.operators.iter().zip(parts).flat_map(|(operator, part)| {
        operator.op.closures().into_iter().map(|closure| (closure.text().to_string(), part.module))
    });
    used.extend(types.instances.paths().cloned());
    // A closure names types as its module does; types from elsewhere are found by their last name.
    for (text, module) in closures {
        for word in identifiers(text.parse().unwrap_or_default()) {
            let named: Vec<&str> =
                all.iter().map(|one| (one.path)()).filter(|path| path.rsplit("::").next() == Some(&word)).collect();
            let own = format!("{module}::{word}");
            let elsewhere = named.first().filter(|_| !module.starts_with(LIBRARY));
            used.extend(named.iter().find(|path| **path == own).or(elsewhere).map(ToString::to_string));
        }
    }
    let mut found = Vec::new();
    let mut paths = BTreeSet::new();
    used.reverse();
    while let Some(name) = used.pop() {
        for path in name.split(|letter: char| !letter.is_alphanumeric() && !"_:".contains(letter)) {
            if let Some(definition) = all.iter().find(|one| (one.path)() == path)
                && paths.insert(path.to_string())
            {
                if !is_generic(definition) {
                    found.push(*definition);
                }
                used.extend((definition.fields)().into_iter().rev().map(ToString::to_string));
            }
        }
    }
    found
}

/// The tokens with other names for some types.
fn renamed_in(tokens: TokenStream, names: &std::collections::BTreeMap<String, String>) -> String {
    fn renamed(tokens: TokenStream, names: &std::collections::BTreeMap<String, String>) -> TokenStream {
        let change = |tree| match tree {
            TokenTree::Ident(name) => match names.get(&name.to_string()) {
                Some(other) => TokenTree::Ident(quote::format_ident!("{other}")),
                None => TokenTree::Ident(name),
            },
            TokenTree::Group(group) => {
                TokenTree::Group(proc_macro2::Group::new(group.delimiter(), renamed(group.stream(), names)))
            }
            other => other,
        };
        tokens.into_iter().map(change).collect()
    }
    printed(renamed(tokens, names))
}
