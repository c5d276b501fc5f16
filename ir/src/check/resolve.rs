//! Names in Rust code: each is declared by the program, imported by it, or there for every program.

use super::vocabulary::{Vocabulary, aliases, parsed};
use crate::connectors::ALL_FUNCTIONS;
use crate::membership::CHANGE;
use crate::suggest::closest;
use crate::{Code, Diagnostic, Program, Span, Ty};
use std::collections::BTreeSet;
use suki_names::{Event, Namespace, Role, walk};
use syn::visit::{self, Visit};

/// Values that need no declaration.
const VALUES: [&str; 14] = [
    "None", "Some", "Ok", "Err", "drop", "self", "Self", "self_id", "ClientId", "Max", "Min", "SetUnion", "MapUnion",
    "Pair",
];
/// Types without fields that every program can name.
pub(super) const BASIC_TYPES: [&str; 23] = [
    "u8", "u16", "u32", "u64", "u128", "usize", "i8", "i16", "i32", "i64", "i128", "isize", "f32", "f64", "bool",
    "char", "str", "String", "Option", "Result", "Vec", "ClientId", "MemberId",
];
/// The other types that need no declaration.
const TYPES: [&str; 9] = ["Box", "Self", "Max", "Min", "SetUnion", "MapUnion", "Pair", "Lww", "UniqueIds"];
/// Types of the standard library that programs use, with their modules.
const IMPORTED: [(&str, &str); 10] = [
    ("BTreeMap", "collections"),
    ("BTreeSet", "collections"),
    ("HashMap", "collections"),
    ("HashSet", "collections"),
    ("VecDeque", "collections"),
    ("BinaryHeap", "collections"),
    ("Rc", "rc"),
    ("Arc", "sync"),
    ("Duration", "time"),
    ("Ordering", "cmp"),
];

/// A name that is nowhere.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Missing {
    /// Of a value or function.
    Value(String),
    /// Of a type.
    Type(String),
    /// Of a location, in `MemberId<..>`.
    Location(String),
    /// Of an enum's variant.
    Variant {
        /// The enum.
        of: String,
        /// The variant.
        name: String,
    },
}

/// The names in a closure that are nowhere.
pub(super) fn in_closure(vocabulary: &Vocabulary, closure: &syn::ExprClosure) -> Vec<Missing> {
    missing(vocabulary, suki_names::Code::Closure(closure), |finder| finder.visit_expr_closure(closure))
}

/// The names in a type that are nowhere.
pub(super) fn in_type(vocabulary: &Vocabulary, ty: &syn::Type) -> Vec<Missing> {
    missing(vocabulary, suki_names::Code::Type(ty), |finder| finder.visit_type(ty))
}

/// Reports the names in items that are nowhere, and a cycle of aliases.
pub(super) fn check(program: &Program, vocabulary: &Vocabulary) -> Vec<Diagnostic> {
    let mut diagnostics = Vec::from_iter(aliases::cycle(program));
    if vocabulary.is_open {
        return diagnostics;
    }
    for item in &program.items {
        let Some(file) = parsed(&item.text) else { continue };
        let missing = missing(vocabulary, suki_names::Code::File(&file), |finder| finder.visit_file(&file));
        diagnostics.extend(missing.iter().map(|missing| report(vocabulary, item.span, missing)));
    }
    diagnostics
}

/// Returns the free names of `code` that the program lacks. `visit` shows the same code to the finder.
fn missing(vocabulary: &Vocabulary, code: suki_names::Code, visit: impl FnOnce(&mut Finder)) -> Vec<Missing> {
    if vocabulary.is_open {
        return Vec::new();
    }
    let change = vocabulary.runtime_names().map(|names| [names.change, CHANGE.long_name]);
    let mut finder = Finder { change, ..Finder::default() };
    visit(&mut finder);
    let (mut free_values, mut free_types) = (BTreeSet::new(), BTreeSet::new());
    let (mut in_patterns, mut has_glob) = (BTreeSet::new(), false);
    // The other checks compare names as they are spelled, so `r#a` must not pass for `a`.
    let mut declared = BTreeSet::new();
    walk(code, &mut |event, _| match event {
        Event::Name(name) if name.role.is_declaration() => {
            declared.insert(name.ident.to_string());
        }
        Event::Name(name) if name.binding.is_none() && !name.is_in_macro => {
            let names = match (name.role, name.namespace) {
                // An unknown name in a pattern is a variable, despite its capitals.
                (Role::Pattern, _) => &mut in_patterns,
                (_, Namespace::Value) => &mut free_values,
                _ => &mut free_types,
            };
            names.insert(name.ident.to_string());
        }
        Event::Glob => has_glob = true,
        _ => {}
    });
    if has_glob {
        return Vec::new();
    }
    let is_local = |name: &String, free: &BTreeSet<String>| {
        declared.contains(name) && !free.contains(name) || in_patterns.contains(name)
    };
    let is_there = |missing: &Missing| match missing {
        Missing::Value(name) => is_local(name, &free_values) || vocabulary.has_value(name),
        Missing::Type(name) => is_local(name, &free_types) || vocabulary.has_type(name),
        Missing::Location(name) => {
            let is_unknown_alias = || vocabulary.expanded(Ty::path(name)) == Ty::Unknown;
            is_local(name, &free_types) || vocabulary.locations.contains(name) || is_unknown_alias()
        }
        Missing::Variant { of, name } => {
            is_local(of, &free_types)
                || !vocabulary.enums.contains_key(of)
                || vocabulary.variant(of, name).is_some()
                || vocabulary.associated.contains(&(of.clone(), name.clone()))
                || vocabulary.methods.get(of).is_some_and(|methods| methods.contains_key(name))
        }
    };
    finder.used.into_iter().filter(|missing| !is_there(missing)).collect()
}

impl Vocabulary {
    fn has_value(&self, name: &str) -> bool {
        VALUES.contains(&name)
            || ALL_FUNCTIONS.contains(&name)
            || self.constant_types.contains_key(name)
            || self.functions.contains_key(name)
            || self.structs.contains_key(name)
            || self.imported.contains(name)
    }

    fn has_type(&self, name: &str) -> bool {
        BASIC_TYPES.contains(&name) || TYPES.contains(&name) || self.declares(name) || self.imported.contains(name)
    }
}

/// Collects the names that must be declared, with the kind of each declaration.
#[derive(Default)]
struct Finder {
    used: BTreeSet<Missing>,
    /// The names of the runtime's `Change`, whose argument is a location like that of `MemberId`.
    change: Option<[&'static str; 2]>,
}

impl Finder {
    fn value(&mut self, path: &syn::Path) {
        let names: Vec<String> = path.segments.iter().map(|segment| segment.ident.to_string()).collect();
        match names.as_slice() {
            [name] => self.used.insert(Missing::Value(name.clone())),
            // Others are functions and constants of the type.
            [.., of, name]
                if name.starts_with(char::is_uppercase) && (name.len() == 1 || name.contains(char::is_lowercase)) =>
            {
                self.used.insert(Missing::Variant { of: of.clone(), name: name.clone() })
            }
            _ => false,
        };
    }
}

impl<'ast> Visit<'ast> for Finder {
    fn visit_pat_tuple_struct(&mut self, pattern: &'ast syn::PatTupleStruct) {
        self.value(&pattern.path);
        visit::visit_pat_tuple_struct(self, pattern);
    }

    fn visit_expr_path(&mut self, path: &'ast syn::ExprPath) {
        if path.qself.is_none() {
            self.value(&path.path);
        }
        visit::visit_expr_path(self, path);
    }

    fn visit_expr_struct(&mut self, literal: &'ast syn::ExprStruct) {
        match literal.path.get_ident() {
            Some(name) => self.used.insert(Missing::Type(name.to_string())),
            None => {
                self.value(&literal.path);
                false
            }
        };
        visit::visit_expr_struct(self, literal);
    }

    fn visit_type_path(&mut self, path: &'ast syn::TypePath) {
        if let (None, Some(last)) = (&path.qself, path.path.segments.last())
            && path.path.segments.len() == 1
        {
            self.used.insert(Missing::Type(last.ident.to_string()));
        }
        visit::visit_type_path(self, path);
    }

    fn visit_path_segment(&mut self, segment: &'ast syn::PathSegment) {
        let takes_location =
            segment.ident == "MemberId" || self.change.iter().flatten().any(|name| segment.ident == name);
        if let (true, syn::PathArguments::AngleBracketed(list)) = (takes_location, &segment.arguments) {
            for argument in &list.args {
                if let syn::GenericArgument::Type(syn::Type::Path(path)) = argument
                    && let Some(name) = path.path.get_ident().filter(|name| *name != "_")
                {
                    self.used.insert(Missing::Location(name.to_string()));
                }
            }
            return;
        }
        visit::visit_path_segment(self, segment);
    }

    /// What a macro makes of its tokens is its own affair.
    fn visit_macro(&mut self, _: &'ast syn::Macro) {}

    fn visit_attribute(&mut self, _: &'ast syn::Attribute) {}
}

/// The error about a name that is nowhere, in a piece of code at `span`.
pub(super) fn report(vocabulary: &Vocabulary, span: Span, missing: &Missing) -> Diagnostic {
    let near = |name: &str, known: Vec<&String>| {
        let near = closest(name, known.into_iter().map(String::as_str));
        near.map(|near| format!("did you mean `{near}`?"))
    };
    let (code, name, message, help) = match missing {
        Missing::Value(name) => {
            let known = vocabulary.constant_types.keys().chain(vocabulary.functions.keys()).collect();
            // The checks compare names as they are spelled.
            let raw = name.starts_with("r#").then(|| "write `r#` in every use of a name, or in none".to_string());
            let help = raw.or_else(|| near(name, known)).unwrap_or_else(|| {
                "a closure can only use its parameters and the program's items; to read a stream, use `join` or \
                 `cross_singleton`"
                    .into()
            });
            (Code::UnknownValue, name, format!("cannot find `{name}` in this scope"), help)
        }
        Missing::Type(name) => {
            let known = vocabulary.structs.keys().chain(vocabulary.enums.keys()).collect();
            let module = IMPORTED.iter().find(|(known, _)| known == name).map(|(_, module)| module);
            let import = module.map(|module| format!("add `use std::{module}::{name};` at the top"));
            let help =
                import.or_else(|| near(name, known)).unwrap_or_else(|| "declare it, or import it: `use ..;`".into());
            (Code::UnknownType, name, format!("unknown type `{name}`"), help)
        }
        Missing::Location(name) => {
            let help = near(name, vocabulary.locations.iter().collect())
                .unwrap_or_else(|| "`MemberId<..>` takes a location".into());
            (Code::UnknownType, name, format!("unknown location `{name}`"), help)
        }
        Missing::Variant { of, name } => {
            let variants = vocabulary.enums.get(of).into_iter().flatten().map(|(name, _)| name);
            let variants: Vec<&String> = variants.collect();
            let list = variants.iter().map(|name| format!("`{name}`")).collect::<Vec<_>>().join(", ");
            let help = near(name, variants).unwrap_or_else(|| format!("its variants are {list}"));
            (Code::UnknownVariant, name, format!("`{of}` has no variant `{name}`"), help)
        }
    };
    Diagnostic::new(code, span, message).word(name.as_str()).help(help)
}
