//! Serde attributes and types that cannot work in messages and logs, whose encoding has neither field names nor type information.

use super::graph::Graph;
use super::vocabulary::{Vocabulary, parsed, ty};
use crate::serde_attribute::{arguments, holds_in_generated_code};
use crate::text::{Lexical, lexemes};
use crate::{Code, Diagnostic, Op, OperatorId, Span, Ty};
use std::collections::{BTreeMap, BTreeSet};
use syn::{Attribute, Item, Meta};

/// The fix for an attribute that selects a representation.
const DEFAULT_FORM: &str = "remove the attribute; if clients need this JSON, convert the value in the client";
/// The fix for an attribute that leaves a field out in one direction or for some values.
const ALWAYS: &str = "remove the attribute, or never send the field: `#[serde(skip)]`";
/// Crates of self-describing formats.
const FORMATS: [&str; 4] = ["serde_json", "serde_yaml", "serde_cbor", "serde_value"];
/// Their types that ask the encoding for the type of each value.
const DYNAMIC: [&str; 2] = ["Value", "Number"];

/// A struct, enum or type alias of the program, as its derived codec sees it.
struct Definition {
    span: Span,
    /// The first argument of `#[serde(..)]` that cannot work, with its fix.
    flaw: Option<(&'static str, &'static str)>,
    /// The types that the codec encodes.
    parts: Vec<Ty>,
}

/// Reports each type with such an attribute that is sent or logged.
pub(super) fn check(graph: &Graph, vocabulary: &Vocabulary, types: &[Ty]) -> Vec<Diagnostic> {
    if !graph.program.items.iter().any(|item| item.text.contains("serde")) {
        return Vec::new();
    }
    let mut definitions = BTreeMap::new();
    for item in &graph.program.items {
        let Some(file) = parsed(&item.text) else { continue };
        definitions.extend(file.items.iter().filter_map(|parsed| define(parsed, item.span, vocabulary)));
    }
    let (mut seen, mut diagnostics) = (BTreeSet::new(), Vec::new());
    for id in graph.program.operator_ids() {
        let is_logged = matches!(graph.op(id).op, Op::PersistTo { .. });
        let mut open =
            Vec::from_iter(super::message::message(graph, types, id).or(is_logged.then(|| &types[id.index()])));
        while let Some(ty) = open.pop() {
            match ty {
                Ty::Unknown => {}
                Ty::Ref(inner) | Ty::Array(inner, _) => open.push(inner),
                Ty::Tuple(items) => open.extend(items),
                Ty::Path(name, _) if name == "PhantomData" => {}
                Ty::Path(name, arguments) => {
                    open.extend(arguments);
                    if let Some(definition) = definitions.get(name).filter(|_| seen.insert(name)) {
                        open.extend(&definition.parts);
                        diagnostics.extend(report(graph, id, name, definition));
                    } else if DYNAMIC.contains(&name.as_str()) && seen.insert(name) {
                        diagnostics.extend(report_dynamic(graph, id, name));
                    }
                }
            }
        }
    }
    diagnostics
}

fn report(graph: &Graph, id: OperatorId, name: &str, definition: &Definition) -> Option<Diagnostic> {
    let (attribute, fix) = definition.flaw?;
    let message = format!("`{name}` cannot be sent or logged, because it has `#[serde({attribute})]`");
    Some(
        Diagnostic::new(Code::Unsendable, definition.span, message)
            .word(attribute)
            .label("the encoding between processes has no field names")
            .note(graph.span(id), format!("`{name}` is encoded here"))
            .help(fix),
    )
}

/// Reports the foreign type `name` if it can only be from one of the [`FORMATS`].
fn report_dynamic(graph: &Graph, id: OperatorId, name: &str) -> Option<Diagnostic> {
    let text = graph.program.to_string();
    let crates = crates_of(&text, name);
    let format = crates.first().filter(|_| crates.iter().all(|it| FORMATS.contains(it)))?;
    let message = format!("`{format}::{name}` cannot be sent or logged, because it needs a self-describing format");
    Some(
        Diagnostic::new(Code::Unsendable, graph.span(id), message)
            .label("the encoding between processes has no type information")
            .help("send a struct with the fields that you need, or the text of the value as a `String`"),
    )
}

/// Returns the crates from which the paths and imports in `text` take `name`. A [`Ty`] has only the last segment of its path.
fn crates_of<'t>(text: &'t str, name: &str) -> Vec<&'t str> {
    let tokens = lexemes(text).into_iter().filter(|it| !it.kind.is_comment());
    let tokens = Vec::from_iter(tokens.map(|it| (it.kind, &text[it.span.start as usize..it.span.end as usize])));
    let (mut named, mut globs, mut renamed) = (Vec::new(), Vec::new(), BTreeMap::new());
    let (mut root, mut is_import) = ("", false);
    for (at, &(kind, token)) in tokens.iter().enumerate() {
        let continues_path = matches!(tokens[..at], [.., (Lexical::Word, _), (_, ":"), (_, ":")]);
        match token {
            "use" | "extern" => (root, is_import) = ("", true),
            ";" => is_import = false,
            "*" if is_import && root != "std" => globs.push(root),
            "as" if is_import => renamed.extend(tokens.get(at + 1).map(|(_, alias)| (*alias, root))),
            _ if kind != Lexical::Word || token == "crate" => {}
            _ if root.is_empty() || !(is_import || continues_path) => root = token,
            // A path that begins with a type names a variant.
            _ if token == name && !root.starts_with(char::is_uppercase) => named.push(root),
            _ if is_import && matches!(tokens.get(at + 1), Some((_, ";" | "," | "}"))) => {
                renamed.insert(token, root);
            }
            _ => {}
        }
    }
    let roots = if named.is_empty() { globs } else { named };
    roots.into_iter().map(|root| renamed.get(root).copied().unwrap_or(root)).collect()
}

fn define(item: &Item, span: Span, vocabulary: &Vocabulary) -> Option<(String, Definition)> {
    // The vocabulary resolves renamed imports and aliases, but no generic ones.
    let readings = |written: &syn::Type| [vocabulary.ty(written), ty(written)];
    let (name, own) = match item {
        Item::Struct(item) => (&item.ident, Arguments::of(&item.attrs)),
        Item::Enum(item) => (&item.ident, Arguments::of(&item.attrs)),
        Item::Type(item) => {
            return Some((item.ident.to_string(), Definition { span, flaw: None, parts: readings(&item.ty).into() }));
        }
        _ => return None,
    };
    let mut definition = Definition { span, flaw: None, parts: Vec::new() };
    // A conversion replaces one direction of the derived codec, and may make up for what the other direction skips.
    let (has_encoder, has_decoder) = (own.has("into"), own.has("from") || own.has("try_from"));
    let is_converted = has_encoder || has_decoder;
    if has_encoder && has_decoder {
        definition.parts.extend(own.ty("into").iter().flat_map(readings));
        return Some((name.to_string(), definition));
    }
    let mut flaws = Vec::new();
    flaws.extend(["untagged", "tag"].into_iter().find(|name| own.has(name)).map(|name| (name, DEFAULT_FORM)));
    let mut fields: Vec<&syn::Field> = Vec::new();
    match item {
        Item::Struct(item) => fields.extend(&item.fields),
        Item::Enum(item) => {
            let mut skipped = None;
            for variant in &item.variants {
                let arguments = Arguments::of(&variant.attrs);
                if let Some(name) = ["skip", "skip_deserializing"].into_iter().find(|name| arguments.has(name)) {
                    skipped = Some(name);
                    continue;
                }
                flaws.extend(arguments.has("untagged").then_some(("untagged", DEFAULT_FORM)));
                if arguments.has("skip_serializing") {
                    continue;
                }
                // The sender counts a skipped variant when it numbers the later ones, and the receiver does not.
                let shifted = skipped.filter(|_| !is_converted);
                flaws.extend(shifted.map(|name| (name, "move the skipped variant to the end of the enum")));
                fields.extend(variant.fields.iter().filter(|_| !arguments.has_codec()));
            }
        }
        _ => {}
    }
    for field in fields {
        let arguments = Arguments::of(&field.attrs);
        let (is_unwritten, is_unread) = (arguments.has("skip_serializing"), arguments.has("skip_deserializing"));
        // The author's code for the other direction is trusted to skip the field too.
        let is_matched = (is_unwritten && (is_unread || is_converted || arguments.has("deserialize_with")))
            || (is_unread && (is_converted || arguments.has("serialize_with")));
        if arguments.has("skip") || is_matched {
            continue;
        }
        flaws.extend(
            arguments.has("flatten").then_some(("flatten", "remove the attribute, or declare the inner fields here")),
        );
        let partial = ["skip_serializing_if", "skip_serializing", "skip_deserializing"];
        flaws.extend(partial.into_iter().find(|name| arguments.has(name)).map(|name| (name, ALWAYS)));
        definition.parts.extend((!arguments.has_codec()).then(|| readings(&field.ty)).into_iter().flatten());
    }
    definition.flaw = flaws.first().copied();
    Some((name.to_string(), definition))
}

/// The arguments of the `#[serde(..)]` attributes of a type, variant or field.
struct Arguments(Vec<Meta>);

impl Arguments {
    fn of(attributes: &[Attribute]) -> Self {
        Arguments(attributes.iter().flat_map(|it| arguments(&it.meta, &holds_in_generated_code)).collect())
    }

    /// Returns the type in the string of an argument such as `into = "T"`.
    fn ty(&self, name: &str) -> Option<syn::Type> {
        match &self.0.iter().find(|argument| argument.path().is_ident(name))?.require_name_value().ok()?.value {
            syn::Expr::Lit(syn::ExprLit { lit: syn::Lit::Str(text), .. }) => text.parse().ok(),
            _ => None,
        }
    }

    fn has(&self, name: &str) -> bool {
        self.0.iter().any(|argument| argument.path().is_ident(name))
    }

    /// Returns whether functions of the author replace the derived codec.
    fn has_codec(&self) -> bool {
        self.has("with") || (self.has("serialize_with") && self.has("deserialize_with"))
    }
}
