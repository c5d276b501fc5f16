//! The Rust items of a flow, once for each use: with the types and constants that it is given, and names that nothing else
//! has.

use super::{Expander, Meaning, Use, shifted};
use crate::membership::{CHANGE, INCARNATION};
use crate::text::flow::substitute::Substitution;
use crate::text::flow::{Definition, Part};
use crate::text::item_text::format;
use crate::text::items::item_key;
use crate::text::names::Entity;
use crate::{Code, Diagnostic, LocationKind, Quoted};

/// The names that every Rust module has, and that an item may hide.
const PRELUDE: &str = "Option Some None Result Ok Err Vec String Box drop size_of";

/// Glob imports from the standard library, each with the names that it brings.
const GLOBS: [(&str, &str); 5] = [
    ("cmp::*", "max min max_by min_by max_by_key min_by_key Ordering Reverse"),
    ("collections::*", "BTreeMap BTreeSet BinaryHeap HashMap HashSet LinkedList VecDeque"),
    ("convert::*", "identity Infallible"),
    ("iter::*", "empty from_fn once once_with repeat repeat_n repeat_with successors zip"),
    ("mem::*", "discriminant forget replace swap take"),
];

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_alphanumeric() && letter != '_').filter(|word| !word.is_empty())
}

impl Expander<'_, '_> {
    /// Says what types, sizes of locations and items are called at this use.
    pub(super) fn substitute_types(&mut self, one: &mut Use, types: &[Quoted]) {
        for (parameter, ty) in one.definition.signature.types.iter().zip(types) {
            self.bytes += ty.text().len();
            one.substitution.types.insert(parameter.text.clone(), ty.text().to_string());
        }
        for parameter in &one.definition.signature.parameters {
            let Some(Meaning::Name(name)) = one.meanings.get(&parameter.text) else { continue };
            let Some(Entity::Location(id)) = self.reader.names.get(name) else { continue };
            let members = self.reader.program.members(id);
            let count = match &self.reader.program.location(id).kind {
                LocationKind::Process => "1".to_string(),
                LocationKind::Cluster { count, .. } if is_word(count.text()) => count.text().to_string(),
                LocationKind::Cluster { count, .. } => format!("({count})"),
                LocationKind::Helper { .. } | LocationKind::External => continue,
            };
            let count = (count, members);
            let slots = self.reader.program.location(id).wishes.slots;
            let slots = slots.map_or(count.clone(), |slots| (slots.to_string(), slots));
            one.substitution.counts.insert(parameter.text.clone(), [count, slots]);
        }
        let constants = one.substitution.constants.iter();
        for (name, argument) in constants.filter(|(_, argument)| !matches!(argument.tree, syn::Expr::Closure(_))) {
            if let Some(value) = self.reader.constants.exact_integer(argument) {
                one.substitution.integers.insert(name.clone(), value);
            }
            let mentioned = words(argument.quoted.text()).chain([name.as_str()]);
            let importable = mentioned.filter(|word| self.may_be_imported(one.definition, word));
            one.substitution.importable.extend(importable.map(str::to_string));
            let is_type = self.reader.item_names.contains_key(&item_key(name, false));
            if is_type || self.reader.imports.declares(name) || one.definition.declares(name) {
                one.substitution.also_types.insert(name.clone());
            }
        }
        // The library means the types of the runtime, whatever the program calls by their names.
        for ty in [CHANGE, INCARNATION].into_iter().filter(|_| one.keeps_names) {
            let is_taken = self.reader.item_names.contains_key(&item_key(ty.name, false))
                || self.reader.names.get(ty.name).is_some_and(|entity| entity != Entity::Stream)
                || self.definitions.iter().flatten().any(|definition| definition.declares(ty.name));
            if is_taken && !one.definition.declares(ty.name) {
                one.substitution.type_names.insert(ty.name.to_string(), ty.long_name.to_string());
            }
        }
        self.rename_items(one);
    }

    /// Returns whether a glob import could bring `name`, from the standard library or from an enum of the program or the flow.
    fn may_be_imported(&self, flow: &Definition, name: &str) -> bool {
        let own =
            flow.body.iter().filter_map(|part| if let Part::Item { text, .. } = part { Some(&**text) } else { None });
        let mut items = self.reader.program.items.iter().map(|item| &*item.text).chain(own);
        let has_variant = |text: &str| {
            text.contains("enum ")
                && text.contains(name)
                && syn::parse_str(text).is_ok_and(|it: syn::ItemEnum| it.variants.iter().any(|it| it.ident == name))
        };
        GLOBS.iter().any(|(_, names)| words(names).any(|it| it == name)) || items.any(has_variant)
    }

    /// Renames the items whose names are taken. A constant keeps its name if the program has the same constant.
    fn rename_items(&self, one: &mut Use) {
        let items = one.definition.body.iter().filter_map(|part| match part {
            Part::Item { declared: Some(declared), text, span } => Some((declared, text, *span)),
            _ => None,
        });
        let mut open: Vec<_> = items.filter(|(it, ..)| self.is_item_name_taken(&it.name, it.is_value)).collect();
        let mut shared = Vec::new();
        while !open.is_empty() {
            let mut changed = Vec::new();
            for (declared, text, span) in open {
                let written = one.substitution.item(text, span);
                if written.is_ok_and(|text| syn::parse_str(&text).is_ok_and(|item| self.has_constant(&item))) {
                    shared.push((declared, text, span));
                    continue;
                }
                let name = self.item_name(one, &declared.name, declared.is_value);
                let Substitution { values, type_names, .. } = &mut one.substitution;
                let renamed = if declared.is_value { values } else { type_names };
                renamed.insert(declared.name.clone(), name);
                changed.push(declared.name.as_str());
            }
            // Renaming an item changes the constants that use it, which may precede it.
            (open, shared) =
                shared.into_iter().partition(|(_, text, _)| changed.iter().any(|name| text.contains(name)));
        }
    }

    fn is_item_name_taken(&self, name: &str, is_value: bool) -> bool {
        self.reader.names.get(name).is_some_and(|entity| entity != Entity::Stream)
            || self.reader.item_names.contains_key(&item_key(name, is_value))
            || self.reader.imports.declares(name)
            || words(PRELUDE).any(|it| it == name)
            || GLOBS.iter().any(|(glob, names)| {
                words(names).any(|it| it == name) && self.reader.program.items.iter().any(|it| it.text.contains(glob))
            })
    }

    /// Returns `wanted` with the first number that makes it a new name.
    fn item_name(&self, one: &Use, wanted: &str, is_value: bool) -> String {
        let Substitution { values, type_names, .. } = &one.substitution;
        let is_taken = |name: &str| {
            self.is_item_name_taken(name, is_value)
                || one.definition.declares(name)
                || values.values().chain(type_names.values()).any(|other| other == name)
        };
        let separator = if wanted.contains(char::is_lowercase) && !is_value { "" } else { "_" };
        let mut numbered = (2..).map(|number| format!("{wanted}{separator}{number}"));
        numbered.find(|name| !is_taken(name)).unwrap_or_default()
    }

    /// Whether another use has brought the same constant.
    fn has_constant(&self, item: &syn::Item) -> bool {
        let text = matches!(item, syn::Item::Const(_)).then(|| format(item)).flatten();
        text.is_some_and(|text| self.reader.program.items.iter().any(|item| item.text == text))
    }

    /// Takes the items of a flow into the program. `None` when an error has been reported.
    pub(super) fn take_items(&mut self, one: &Use) -> Option<()> {
        for part in &one.definition.body {
            let Part::Item { text, span, .. } = part else { continue };
            let span = shifted(*span, one.shift);
            let written = one.substitution.item(text, span);
            let written = self.reader.checked(written)?;
            self.bytes += written.len();
            let Ok(item) = syn::parse_str(&written) else {
                let message = format!("`{}` cannot be used with these arguments", one.definition.signature.name.text);
                self.reader.report(Diagnostic::new(Code::FlowArgumentKind, span, message));
                return None;
            };
            if !self.has_constant(&item) {
                self.reader.take_item(item, None, span)?;
            }
        }
        Some(())
    }
}

impl Definition<'_> {
    fn declares(&self, name: &str) -> bool {
        self.body
            .iter()
            .any(|part| matches!(part, Part::Item { declared: Some(declared), .. } if declared.name == name))
    }
}

fn is_word(text: &str) -> bool {
    text.chars().all(|letter| letter.is_alphanumeric() || letter == '_')
}
