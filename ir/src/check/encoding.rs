//! Serde attributes that cannot work in messages and logs, whose encoding has neither field names nor type information.

use super::graph::Graph;
use super::vocabulary::{Vocabulary, parsed};
use crate::serde_attribute::{arguments, holds_in_generated_code};
use crate::{Code, Diagnostic, Op, OperatorId, Span, Ty};
use std::collections::{BTreeMap, BTreeSet};
use syn::{Attribute, Item, Meta};

/// The fix for an attribute that selects a representation.
const DEFAULT_FORM: &str = "remove the attribute; if clients need this JSON, convert the value in the client";
/// The fix for an attribute that leaves a field out in one direction or for some values.
const ALWAYS: &str = "remove the attribute, or never send the field: `#[serde(skip)]`";

/// A struct or enum of the program, as its derived codec sees it.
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

fn define(item: &Item, span: Span, vocabulary: &Vocabulary) -> Option<(String, Definition)> {
    let (name, own) = match item {
        Item::Struct(item) => (&item.ident, Arguments::of(&item.attrs)),
        Item::Enum(item) => (&item.ident, Arguments::of(&item.attrs)),
        _ => return None,
    };
    let mut definition = Definition { span, flaw: None, parts: Vec::new() };
    // Such a type is encoded as another one.
    if own.has("into") && (own.has("from") || own.has("try_from")) {
        definition.parts.extend(own.ty("into").map(|ty| vocabulary.ty(&ty)));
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
                // The sender counts a skipped variant when it numbers the later ones, and the receiver does not.
                flaws.extend(skipped.map(|name| (name, "move the skipped variant to the end of the enum")));
                flaws.extend(arguments.has("untagged").then_some(("untagged", DEFAULT_FORM)));
                fields.extend(variant.fields.iter().filter(|_| !arguments.has_codec()));
            }
        }
        _ => {}
    }
    for field in fields {
        let arguments = Arguments::of(&field.attrs);
        if arguments.has("skip") || (arguments.has("skip_serializing") && arguments.has("skip_deserializing")) {
            continue;
        }
        flaws.extend(
            arguments.has("flatten").then_some(("flatten", "remove the attribute, or declare the inner fields here")),
        );
        let partial = ["skip_serializing_if", "skip_serializing", "skip_deserializing"];
        flaws.extend(partial.into_iter().find(|name| arguments.has(name)).map(|name| (name, ALWAYS)));
        definition.parts.extend((!arguments.has_codec()).then(|| vocabulary.ty(&field.ty)));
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
