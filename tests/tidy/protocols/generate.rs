//! Translates the types, constants and functions of an `.ir` module to generic Rust.
//!
//! The `.ir` compiler copies a flow's items for each use, and substitutes the arguments. Rust compiles them once, so four
//! rules apply:
//!
//! 1. The type parameters and clusters of a flow become generic parameters of the items that depend on them. A cluster is
//!    named by its initial.
//! 2. `acceptors::COUNT` becomes `A::members()`, and a constant that depends on it becomes a function. For a `#[rejoin]`
//!    parameter, it becomes `A::founders()`, and `acceptors::SLOTS` becomes `A::slots()`.
//! 3. A field of a `request` becomes an accessor: `request.seq` becomes `request.seq()`.
//! 4. A closure parameter, which an item binds with `let f: fn(..) -> .. = parameter;`, gets a wrapper type and is looked up
//!    with `given`.
//!
//! The rules edit the source text, so its layout and comments remain.

use super::parse::{Mention, Mentions, Role, Scope, range, scopes};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use syn::spanned::Spanned;
use syn::visit::Visit;
use syn::{Attribute, Ident, ImplItem, Item};

/// The facts about a module that only Rust needs. `settings.toml` describes the fields.
#[derive(Default, serde::Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Settings {
    bounds: BTreeMap<String, BTreeMap<String, String>>,
    shared: BTreeMap<String, String>,
    patches: Vec<Patch>,
    public: BTreeMap<String, String>,
}

#[derive(serde::Deserialize)]
#[serde(deny_unknown_fields)]
struct Patch {
    find: String,
    replace: String,
}

/// A range of the source with its replacement.
type Edit = (Range<usize>, String);

/// Returns the items of the module `source` in Rust.
///
/// # Errors
/// Fails if the source cannot be parsed, or the settings do not match it.
pub fn generate(source: &str, settings: &Settings) -> Result<String, String> {
    let mut source = source.to_string();
    for Patch { find, replace } in &settings.patches {
        match source.matches(find).count() {
            1 => source = source.replace(find, replace),
            count => return Err(format!("the patch `{find}` matches {count} times instead of once")),
        }
    }
    let (mut items, mut published) = (Vec::new(), BTreeSet::new());
    for scope in &scopes(&source).map_err(|error| error.to_string())? {
        let mut translator = Translator { source: &source, settings, scope, published: &mut published };
        for item in scope.items.iter().flat_map(|item| translator.item(item)) {
            // Several flows may declare the same type.
            if !items.contains(&item) {
                items.push(item);
            }
        }
    }
    if let Some(name) = settings.public.keys().find(|name| !published.contains(*name)) {
        return Err(format!("the public item `{name}` does not exist"));
    }
    let mut text = String::new();
    for (index, item) in items.iter().enumerate() {
        let is_adjacent = index == 0 || [&items[index - 1], item].iter().all(|item| item.starts_with("const "));
        text += &format!("{}{item}\n", if is_adjacent { "" } else { "\n" });
    }
    Ok(text)
}

/// Translates the items of one scope.
struct Translator<'a> {
    source: &'a str,
    settings: &'a Settings,
    scope: &'a Scope,
    /// The keys of `Settings::public` that have been used.
    published: &'a mut BTreeSet<String>,
}

impl Translator<'_> {
    /// Returns the translated item, preceded by the wrapper types of the closures that it calls.
    fn item(&mut self, item: &Item) -> Vec<String> {
        if name_of(item).is_some_and(|name| self.settings.shared.contains_key(&name.to_string())) {
            return Vec::new();
        }
        let mentions = Mentions::of(|mentions| mentions.visit_item(item));
        let mut edits = self.declaration(item, &self.generics(&mentions));
        edits.extend(mentions.iter().filter_map(|mention| self.translated(mention)));
        // A comment may follow on the last line.
        let Range { start, end } = range(item);
        let end = end + self.source[end..].find('\n').unwrap_or(0);
        let text = self.edited(start..end, edits).replace(&line_break(item), "\n");
        mentions.iter().filter_map(|mention| self.wrapper_definition(mention)).chain([text]).collect()
    }

    /// Returns the edits that give an item its attributes, visibility and generic parameters.
    fn declaration(&mut self, item: &Item, generics: &[String]) -> Vec<Edit> {
        let name = name_of(item).map(Ident::to_string).unwrap_or_default();
        let mut edits = Vec::new();
        match item {
            Item::Struct(item) => {
                edits.push(self.header(&name, &item.attrs, &item.struct_token, Some("#[suki::data]")));
                edits.push((range(&item.ident), name.clone() + &angled(generics)));
                let fields = item.fields.iter().filter_map(|field| Some((field.ident.as_ref()?, range(field))));
                edits.extend(self.members(&name, item, fields.collect(), "pub "));
            }
            Item::Enum(item) => {
                edits.push(self.header(&name, &item.attrs, &item.enum_token, Some("#[suki::data]")));
                edits.push((range(&item.ident), name.clone() + &angled(generics)));
                let variants = item.variants.iter().map(|variant| (&variant.ident, range(variant)));
                edits.extend(self.members(&name, item, variants.collect(), ""));
            }
            Item::Type(item) => {
                edits.push(self.header(&name, &item.attrs, &item.type_token, None));
                edits.push((range(&item.ident), name + &angled(generics)));
            }
            Item::Fn(item) => {
                edits.push(self.header(&name, &item.attrs, &item.sig, None));
                edits.push((range(&item.sig.ident), name + &self.bounded(generics)));
            }
            Item::Const(item) if !generics.is_empty() => {
                let signature = format!("fn {}{}() ->", name.to_lowercase(), self.bounded(generics));
                edits.push((range(&item.const_token).start..range(&item.colon_token).end, signature));
                edits.extend([(range(&item.eq_token), "{".into()), (range(&item.semi_token), " }".into())]);
            }
            Item::Impl(item) => {
                let outer = self.generics(&Mentions::of(|mentions| mentions.visit_type(&item.self_ty)));
                edits.push((range(&item.impl_token), format!("impl{}", self.bounded(&outer))));
                for method in &item.items {
                    let ImplItem::Fn(method) = method else { continue };
                    let mut own = self.generics(&Mentions::of(|mentions| mentions.visit_impl_item_fn(method)));
                    own.retain(|parameter| !outer.contains(parameter));
                    let (owner, name) = (&self.source[range(&item.self_ty)], &method.sig.ident);
                    edits.push(self.header(&format!("{owner}::{name}"), &method.attrs, &method.sig, None));
                    edits.push((range(name), format!("{name}{}", self.bounded(&own))));
                }
            }
            _ => {}
        }
        edits
    }

    /// Replaces the attributes before the `keyword` of an item: adds `extra`, and the documentation and `pub` if it is public.
    fn header(&mut self, name: &str, attributes: &[Attribute], keyword: &impl Spanned, extra: Option<&str>) -> Edit {
        let public = self.documentation(name);
        let visibility = if public.is_some() { "pub " } else { "" };
        let written = |is_doc: bool| {
            let chosen = attributes.iter().filter(move |attribute| attribute.path().is_ident("doc") == is_doc);
            chosen.map(|attribute| self.source[range(attribute)].to_string())
        };
        let mut lines = public.unwrap_or_else(|| written(true).collect());
        lines.extend(extra.map(String::from).into_iter().chain(written(false)).chain([visibility.into()]));
        let end = range(keyword).start;
        (attributes.first().map_or(end, |first| range(first).start)..end, lines.join(&line_break(keyword)))
    }

    /// Puts each public field or variant of `item` on a line of its own, below its documentation.
    fn members(
        &mut self,
        owner: &str,
        item: &impl Spanned,
        members: Vec<(&Ident, Range<usize>)>,
        visibility: &str,
    ) -> Vec<Edit> {
        let (mut edits, outer) = (Vec::new(), line_break(item));
        for (name, member) in &members {
            let Some(lines) = self.documentation(&format!("{owner}::{name}")) else { continue };
            let lines = lines.iter().map(String::as_str).chain([visibility]);
            let space = self.source[..member.start].trim_end().len()..member.start;
            edits.push((space, lines.flat_map(|line| [&outer, "    ", line]).collect()));
        }
        if let Some((_, last)) = members.last().filter(|_| !edits.is_empty()) {
            edits.push((last.end..range(item).end, format!(",{outer}}}")));
        }
        edits
    }

    /// Returns the doc comment of a public item, or `None` if the item is private.
    fn documentation(&mut self, name: &str) -> Option<Vec<String>> {
        let text = self.settings.public.get(name)?;
        self.published.insert(name.to_string());
        Some(text.lines().map(|line| format!("/// {line}").trim_end().to_string()).collect())
    }

    /// Applies the four rules to one occurrence of a name.
    fn translated(&self, mention: &Mention) -> Option<Edit> {
        let name = &mention.name;
        let text = match (&mention.role, self.generic(name)) {
            (Role::Type, Some(generic)) => generic,
            (Role::Count, Some(cluster)) if self.scope.rejoining.contains(name) => format!("{cluster}::founders()"),
            (Role::Slots, Some(cluster)) if self.scope.rejoining.contains(name) => format!("{cluster}::slots()"),
            (Role::Count | Role::Slots, Some(cluster)) => format!("{cluster}::members()"),
            (Role::RequestField, _) => format!("{name}()"),
            (Role::Closure(signature), Some(_)) => {
                let arguments: Vec<String> = (0..signature.inputs.len()).map(|index| format!("x{index}")).collect();
                format!("|{0}| given(|f: &{1}| f.0({0}))", arguments.join(", "), self.wrapper(name, signature))
            }
            (Role::Type, None) if self.settings.shared.contains_key(name) => self.settings.shared[name].clone(),
            (role, _) => {
                let item = self.definition(mention)?;
                let generics = angled(&self.generics(&Mentions::of(|mentions| mentions.visit_item(item))));
                match role {
                    _ if generics.is_empty() => return None,
                    Role::Type => format!("{name}{generics}"),
                    Role::Callee => format!("{name}::{generics}"),
                    _ => format!("{}::{generics}()", name.to_lowercase()),
                }
            }
        };
        Some((mention.range.clone(), text))
    }

    /// Returns the wrapper type of a closure parameter: `MultiPaxosApply<..>` for `apply` of `multi_paxos`.
    fn wrapper(&self, parameter: &str, signature: &syn::TypeFnPtr) -> String {
        let words = self.scope.name.split('_').chain(parameter.split('_'));
        let name: String = words.map(|word| word[..1].to_uppercase() + &word[1..]).collect();
        name + &angled(&self.generics(&Mentions::of(|mentions| mentions.visit_type_fn_ptr(signature))))
    }

    fn wrapper_definition(&self, mention: &Mention) -> Option<String> {
        let Mention { name, role: Role::Closure(signature), .. } = mention else { return None };
        let mentions = Mentions::of(|mentions| mentions.visit_type_fn_ptr(signature));
        let edits = mentions.iter().filter_map(|mention| self.translated(mention));
        let bound = self.edited(range(signature), edits.chain([(range(&signature.fn_token), "Fn".into())]).collect());
        let (flow, wrapper) = (&self.scope.name, self.wrapper(name, signature));
        let definition = format!("struct {wrapper}(Box<dyn {bound} + Send + Sync>);");
        self.scope.parameters.contains(name).then(|| format!("/// The argument `{name}` of `{flow}`.\n{definition}"))
    }

    /// Returns the generic parameter that stands for a parameter of the flow.
    fn generic(&self, name: &String) -> Option<String> {
        let cluster = self.scope.parameters.contains(name).then(|| name[..1].to_uppercase());
        cluster.or_else(|| self.scope.type_parameters.contains(name).then(|| name.clone()))
    }

    /// Returns the item of this scope that a name refers to.
    fn definition(&self, mention: &Mention) -> Option<&Item> {
        self.scope.items.iter().filter(|item| name_of(item).is_some_and(|name| *name == mention.name)).find(|item| {
            matches!(
                (&mention.role, item),
                (Role::Type, Item::Struct(_) | Item::Enum(_) | Item::Type(_))
                    | (Role::Callee, Item::Fn(_))
                    | (Role::Value, Item::Const(_))
            )
        })
    }

    /// Returns the generic parameters that code depends on, directly or through other items.
    ///
    /// Clusters come first, and both groups are in the flow's order. Public types and stored plans depend on this order.
    fn generics(&self, mentions: &[Mention]) -> Vec<String> {
        let mut reached = BTreeSet::new();
        self.reach(mentions, &mut reached);
        let parameters = self.scope.parameters.iter().chain(&self.scope.type_parameters);
        parameters.filter(|name| reached.contains(*name)).filter_map(|name| self.generic(name)).collect()
    }

    fn reach(&self, mentions: &[Mention], reached: &mut BTreeSet<String>) {
        for mention in mentions {
            let item = self.definition(mention);
            let is_dependency = item.is_some() || matches!(mention.role, Role::Type | Role::Count | Role::Slots);
            if is_dependency
                && reached.insert(mention.name.clone())
                && let Some(item) = item
            {
                self.reach(&Mentions::of(|mentions| mentions.visit_item(item)), reached);
            }
        }
    }

    /// Formats generic parameters with their bounds.
    fn bounded(&self, generics: &[String]) -> String {
        let listed = self.settings.bounds.get(&self.scope.name);
        let with_bound = |name: &String| {
            let rejoins = self.scope.rejoining.iter().any(|cluster| self.generic(cluster).as_ref() == Some(name));
            let cluster = if rejoins { "AnyMembers" } else { "Members" };
            let default = if self.scope.type_parameters.contains(name) { "'static" } else { cluster };
            format!("{name}: {}", listed.and_then(|bounds| bounds.get(name)).map_or(default, String::as_str))
        };
        angled(&generics.iter().map(with_bound).collect::<Vec<_>>())
    }

    /// Returns a range of the source after `edits`, which must not overlap.
    fn edited(&self, whole: Range<usize>, mut edits: Vec<Edit>) -> String {
        edits.sort_by_key(|(range, _)| (range.start, range.end));
        let (mut text, mut position) = (String::new(), whole.start);
        for (range, replacement) in edits {
            text.extend([&self.source[position..range.start], &replacement]);
            position = range.end;
        }
        text + &self.source[position..whole.end]
    }
}

fn name_of(item: &Item) -> Option<&Ident> {
    match item {
        Item::Struct(item) => Some(&item.ident),
        Item::Enum(item) => Some(&item.ident),
        Item::Type(item) => Some(&item.ident),
        Item::Const(item) => Some(&item.ident),
        Item::Fn(item) => Some(&item.sig.ident),
        _ => None,
    }
}

/// Returns a line break followed by the indentation of `node`.
fn line_break(node: &impl Spanned) -> String {
    format!("\n{}", " ".repeat(node.span().start().column))
}

fn angled(generics: &[String]) -> String {
    if generics.is_empty() { String::new() } else { format!("<{}>", generics.join(", ")) }
}
