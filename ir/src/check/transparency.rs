//! Types whose values survive encoding and decoding unchanged.
//!
//! A hop is the identity only on such *transparent* types: a field with `#[serde(skip)]` arrives as its default. Plans add
//! channels, move operators across hops and compute routing keys at the sender for transparent types only. A type is *opaque*
//! unless it is known to be transparent, or the author declares it with `#[transparent]`.
//!
//! [`Ty`] has only the last segment of a path. A name is therefore transparent only if every type that the program calls by this
//! name is.

mod equality;

use super::data::Data;
use super::signature::generics;
use super::vocabulary::{self, Vocabulary, parsed_items};
use crate::membership::{CHANGE, RuntimeNames};
use crate::{Kind, OperatorId, Program, Stream, Ty, dependencies};
use quote::ToTokens;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// The attribute with which an author declares a type transparent, on a `use`, `type`, `struct` or `enum`.
pub const ATTRIBUTE: &str = "transparent";

/// Transparent types that need no import, if their arguments are transparent.
const PRELUDE: &str = "bool char u8 u16 u32 u64 u128 usize i8 i16 i32 i64 i128 isize f32 f64 str String Option Result Vec Box \
    ClientId MemberId Max Min SetUnion MapUnion Pair Lww UniqueIds";
/// The other transparent types of the standard library and the runtime.
const STANDARD: &str = "VecDeque LinkedList BinaryHeap BTreeMap BTreeSet HashMap HashSet Reverse Wrapping Duration Range Bound \
    PhantomData IpAddr Ipv4Addr Ipv6Addr NonZero NonZeroU8 NonZeroU16 NonZeroU32 NonZeroU64 NonZeroUsize Undecided";
/// Collections that cannot be decoded if their elements take no bytes.
const COLLECTIONS: &str = "Vec VecDeque LinkedList BinaryHeap BTreeMap BTreeSet HashMap HashSet";
/// Crates whose types are those of the two lists above.
const STANDARD_CRATES: &str = "std core alloc suki_runtime";
/// Transparent types of other crates: the crate, the feature that provides the codec, and the types.
const LISTED: [(&str, &str, &str); 5] = [
    ("uuid", "serde", "Uuid"),
    ("bytes", "serde", "Bytes"),
    ("rust_decimal", "serde-str", "Decimal"),
    ("chrono", "serde", "NaiveDate NaiveTime NaiveDateTime DateTime Utc"),
    ("time", "serde", "Date Time PrimitiveDateTime OffsetDateTime Duration"),
];
/// Attributes that do not affect the codec.
const INERT: &str = "doc derive default was allow expect warn deny repr non_exhaustive must_use deprecated transparent";
/// Arguments of `#[serde(..)]` that only concern names and missing fields, which messages do not have.
const INERT_SERDE: &str = "rename rename_all rename_all_fields alias default deny_unknown_fields bound crate";

pub(super) fn has(list: &str, word: &str) -> bool {
    list.split_ascii_whitespace().any(|listed| listed == word)
}

/// The part of a type that may not survive encoding.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Opaque {
    /// The name of the part.
    pub name: String,
    /// The cause.
    pub cause: Cause,
}

/// The reason why a type is opaque.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cause {
    /// Inference does not know the type.
    Unknown,
    /// It cannot be sent at all: a reference, a recursive type, or a collection of empty elements.
    Unsendable,
    /// Its definition has this attribute.
    Attribute(String),
    /// Its codec is not the derived one.
    OwnCodec,
    /// It is defined elsewhere, under this path, and is on no list.
    Foreign(String),
    /// It is a hash table. Decoding builds an equal table with another iteration order.
    IterationOrder,
}

impl fmt::Display for Opaque {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = &self.name;
        match &self.cause {
            Cause::Unknown => write!(f, "its type is not known"),
            Cause::Unsendable => write!(f, "`{name}` cannot be sent"),
            Cause::Attribute(attribute) => write!(f, "`{name}` has `{attribute}`"),
            Cause::IterationOrder => write!(f, "a channel changes the iteration order of a `{name}`"),
            Cause::OwnCodec => write!(f, "`{name}` has a custom encoding"),
            Cause::Foreign(_) => write!(f, "the encoding of `{name}` is not known"),
        }
    }
}

/// Everything that a program calls by one name.
#[derive(Clone, Debug, Default)]
struct Named {
    /// Whether the program defines or imports the name, which hides the prelude.
    is_bound: bool,
    is_declared: bool,
    is_empty: bool,
    /// Whether its argument is a location, which is only a marker.
    takes_location: bool,
    flaw: Option<Cause>,
    /// Whether another crate may define its equality: it names a type of that crate, or uses its derive.
    has_foreign_equality: bool,
    /// The types of fields, with `u8` in place of each type parameter.
    parts: Vec<Ty>,
    /// The fields of a struct whose encoding no attribute changes.
    plain_fields: Vec<String>,
}

/// The transparency of the types of one program.
#[derive(Clone, Debug, Default)]
pub struct Transparency {
    names: BTreeMap<String, Named>,
    /// Whether a glob imports from outside the standard library, so that `Duration` may be any type.
    has_foreign_glob: bool,
    /// The crates of [`LISTED`] that the program depends on, with the feature that provides the codec.
    crates: BTreeSet<&'static str>,
}

impl Transparency {
    /// Reads the items of `program`, which `vocabulary` is of.
    pub fn of(program: &Program, vocabulary: &Vocabulary) -> Self {
        let mut found = Self::default();
        for dependency in dependencies(program).0 {
            let is_usable = |feature: &str| {
                let is_other = ["path =", "git =", "package =", "serde-float"];
                dependency.requirement.contains(&format!("\"{feature}\""))
                    && !is_other.iter().any(|word| dependency.requirement.contains(word))
            };
            let listed = LISTED.iter().find(|(name, feature, _)| *name == dependency.name && is_usable(feature));
            found.crates.extend(listed.map(|(name, ..)| *name));
        }
        let files = parsed_items(program);
        let items = || files.iter().flatten().flat_map(|file| &file.items);
        items().for_each(|item| found.read_item(item));
        for (ty, name) in vocabulary.runtime_names().into_iter().flat_map(RuntimeNames::types) {
            for name in [name, ty.long_name] {
                let named = found.names.entry(name.to_string()).or_default();
                (named.is_bound, named.takes_location) = (true, ty == CHANGE);
            }
        }
        let data = Data::of(vocabulary);
        for name in vocabulary.structs.keys().chain(vocabulary.enums.keys()) {
            let traits = data.traits(&Ty::path(name));
            let named = found.names.entry(name.clone()).or_default();
            named.is_empty = traits.zero;
            if matches!(traits.message, Some(super::data::MessageFlaw::Recursive(_))) {
                named.flaw = Some(Cause::Unsendable);
            }
        }
        for (item, file) in program.items.iter().zip(&files) {
            if !matches!(file.as_deref().map(|file| &file.items[..]), Some([syn::Item::Use(_)])) {
                found.read_paths(&item.text);
            }
        }
        for operator in &program.operators {
            let element = match &operator.op {
                crate::Op::Input { element, .. } | crate::Op::Recover { element, .. } => Some(element),
                _ => None,
            };
            let texts = operator.op.closures().into_iter().chain(element).chain(&operator.annotation);
            texts.for_each(|quoted| found.read_paths(quoted.text()));
        }
        found
    }

    /// Checks that values of `ty` survive encoding, and returns the types whose declarations that relies on.
    ///
    /// # Errors
    /// Returns the first part that is not known to be transparent.
    pub fn check(&self, ty: &Ty) -> Result<BTreeSet<String>, Opaque> {
        self.check_without(ty, "")
    }

    /// Checks that a plan may add or remove a channel for `ty`. Unlike for routing, equal values do not suffice: no closure may
    /// be able to tell them apart.
    ///
    /// # Errors
    /// Fails like [`check`](Self::check), for hash tables, and for types that lack the traits of a message.
    pub fn check_channel(&self, ty: &Ty) -> Result<BTreeSet<String>, Opaque> {
        if lacks_traits(ty, false) {
            return Err(Opaque { name: ty.to_string(), cause: Cause::Unsendable });
        }
        self.check_without(ty, "HashMap HashSet")
    }

    /// Returns the reason why `ty` may not encode its `field` with the codec of that field's type.
    pub(super) fn flaw_at(&self, ty: &Ty, field: &String) -> Option<Opaque> {
        let Ty::Path(name, _) = ty else { return None };
        let named = self.names.get(name).filter(|named| !named.is_declared)?;
        let is_elsewhere = matches!(named.flaw, Some(Cause::Attribute(_))) && named.plain_fields.contains(field);
        Some(Opaque { name: name.clone(), cause: named.flaw.clone().filter(|_| !is_elsewhere)? })
    }

    fn check_without(&self, ty: &Ty, tables: &str) -> Result<BTreeSet<String>, Opaque> {
        let (mut declared, mut seen, mut open) = (BTreeSet::new(), BTreeSet::new(), vec![ty]);
        while let Some(ty) = open.pop() {
            let opaque = |cause| Err(Opaque { name: ty.to_string(), cause });
            let (name, arguments) = match ty {
                Ty::Unknown => return opaque(Cause::Unknown),
                Ty::Ref(_) => return opaque(Cause::Unsendable),
                // serde has no codec for longer tuples.
                Ty::Tuple(items) if items.len() > 16 => return opaque(Cause::Unsendable),
                Ty::Tuple(items) => {
                    open.extend(items);
                    continue;
                }
                Ty::Array(item, _) => {
                    open.push(item);
                    continue;
                }
                Ty::Path(name, arguments) => (name, arguments),
            };
            if has(COLLECTIONS, name) && !arguments.is_empty() && arguments.iter().all(|item| self.is_empty(item)) {
                return opaque(Cause::Unsendable);
            }
            // `fmt::Result` and `thread::Result` hide an error that has no codec.
            if name == "Result" && arguments.len() < 2 && self.names.get(name).is_none_or(|it| it.parts.is_empty()) {
                return opaque(Cause::Unsendable);
            }
            let takes_location = self.names.get(name).is_some_and(|named| named.takes_location);
            if !takes_location && !matches!(name.as_str(), "MemberId" | "PhantomData") {
                open.extend(arguments);
            }
            if !seen.insert(name) {
                continue;
            }
            let named = self.names.get(name);
            let is_standard = has(PRELUDE, name) || has(STANDARD, name) && !self.has_foreign_glob;
            match named {
                Some(Named { is_declared: true, .. }) => drop(declared.insert(name.clone())),
                Some(Named { flaw: Some(cause), .. }) => {
                    return Err(Opaque { name: name.clone(), cause: cause.clone() });
                }
                _ if has(tables, name) => return Err(Opaque { name: name.clone(), cause: Cause::IterationOrder }),
                Some(Named { is_bound: true, parts, .. }) => open.extend(parts),
                _ if is_standard => {}
                _ => return Err(Opaque { name: name.clone(), cause: Cause::Foreign(name.clone()) }),
            }
        }
        Ok(declared)
    }

    fn is_empty(&self, ty: &Ty) -> bool {
        match ty {
            Ty::Tuple(items) => items.iter().all(|item| self.is_empty(item)),
            Ty::Array(item, length) => *length == Some(0) || self.is_empty(item),
            Ty::Path(name, _) => name == "PhantomData" || self.names.get(name).is_some_and(|named| named.is_empty),
            Ty::Unknown | Ty::Ref(_) => false,
        }
    }

    fn read_item(&mut self, item: &syn::Item) {
        match item {
            syn::Item::Struct(item) => {
                let attributes = item.attrs.iter().chain(item.fields.iter().flat_map(|field| &field.attrs));
                let types = item.fields.iter().map(|field| &field.ty);
                self.define(&item.ident, &item.generics, &item.attrs, attributes, types);
                let members = item.fields.members().zip(&item.fields);
                let plain = members.filter(|(_, field)| item.attrs.iter().chain(&field.attrs).all(is_inert));
                let names = plain.map(|(member, _)| member.to_token_stream().to_string());
                self.names.entry(item.ident.to_string()).or_default().plain_fields.extend(names);
            }
            syn::Item::Enum(item) => {
                let fields = || item.variants.iter().flat_map(|variant| &variant.fields);
                let variants = item.variants.iter().flat_map(|variant| &variant.attrs);
                let attributes = item.attrs.iter().chain(variants).chain(fields().flat_map(|field| &field.attrs));
                self.define(&item.ident, &item.generics, &item.attrs, attributes, fields().map(|field| &field.ty));
            }
            syn::Item::Type(item) => {
                self.define(&item.ident, &item.generics, &item.attrs, item.attrs.iter(), [&*item.ty].into_iter());
                // Streams have the type that an alias stands for.
                if let (true, Ty::Path(name, _)) = (is_declaration(&item.attrs), vocabulary::ty(&item.ty))
                    && !has(PRELUDE, &name)
                    && !has(COLLECTIONS, &name)
                {
                    self.names.entry(name).or_default().is_declared = true;
                }
            }
            syn::Item::Use(item) => self.read_use(&item.tree, &mut Vec::new(), is_declaration(&item.attrs)),
            syn::Item::Impl(item) => {
                let name = item.trait_.as_ref().and_then(|(path, _)| path.segments.last());
                let is_codec = name.is_some_and(|name| name.ident == "Serialize" || name.ident == "Deserialize");
                if let (true, Ty::Path(name, _)) = (is_codec, vocabulary::ty(&item.self_ty)) {
                    self.names.entry(name).or_default().flaw = Some(Cause::OwnCodec);
                }
            }
            _ => {}
        }
    }

    fn define<'a>(
        &mut self,
        name: &syn::Ident,
        parameters: &syn::Generics,
        own: &[syn::Attribute],
        mut attributes: impl Iterator<Item = &'a syn::Attribute>,
        types: impl Iterator<Item = &'a syn::Type>,
    ) {
        let named = self.names.entry(name.to_string()).or_default();
        named.is_bound = true;
        named.is_declared |= is_declaration(own);
        named.has_foreign_equality |= own.iter().any(equality::is_foreign_derive);
        if let Some(attribute) = attributes.find(|attribute| !is_inert(attribute)) {
            named.flaw = Some(Cause::Attribute(crate::text::tokens(attribute.to_token_stream())));
        }
        // Arguments are checked where the type is used; defaults are not written there.
        let defaults = parameters.type_params().filter_map(|parameter| parameter.default.as_ref().map(|(_, ty)| ty));
        let types: Vec<Ty> = types.map(vocabulary::ty).chain(defaults.map(vocabulary::ty)).collect();
        let parameters = generics(parameters);
        let is_parameter = |name: &str| parameters.contains(name).then(|| Ty::path("u8"));
        named.parts.extend(types.into_iter().map(|ty| super::signature::replaced(ty, &is_parameter)));
    }

    /// Recursion is bounded by the limit on the nesting of items.
    fn read_use(&mut self, tree: &syn::UseTree, path: &mut Vec<String>, is_declared: bool) {
        let (name, alias) = match tree {
            syn::UseTree::Path(inner) => {
                path.push(inner.ident.to_string());
                self.read_use(&inner.tree, path, is_declared);
                path.pop();
                return;
            }
            syn::UseTree::Group(group) => {
                return group.items.iter().for_each(|tree| self.read_use(tree, path, is_declared));
            }
            syn::UseTree::Glob(_) => {
                let is_enum = |root: &String| root.starts_with(char::is_uppercase);
                self.has_foreign_glob |= !path.first().is_some_and(|root| has(STANDARD_CRATES, root) || is_enum(root));
                return;
            }
            syn::UseTree::Name(name) => (name.ident.to_string(), None),
            syn::UseTree::Rename(rename) => (rename.ident.to_string(), Some(rename.rename.to_string())),
        };
        let path: Vec<&str> = path.iter().chain([&name]).map(String::as_str).collect();
        self.refer(&path).is_declared |= is_declared;
        if let Some(alias) = alias {
            let named = self.names.entry(alias).or_default();
            named.is_bound = true;
            named.parts.push(Ty::path(&name));
        }
    }

    /// Notes the types that a text names by a path through modules, such as `std::cmp::Ordering`.
    fn read_paths(&mut self, mut text: &str) {
        let is_in_path = |letter: char| letter.is_alphanumeric() || matches!(letter, '_' | ':');
        while let Some(colon) = text.find(':') {
            let rest = text[colon..].trim_start_matches(is_in_path);
            let word = &text[text[..colon].trim_end_matches(is_in_path).len()..text.len() - rest.len()];
            text = rest;
            let path: Vec<&str> = word.split(':').filter(|segment| !segment.is_empty()).collect();
            let end = path.iter().position(|segment| segment.starts_with(char::is_uppercase));
            if let Some(end) = end.filter(|end| *end > 0 && !has("crate self super", path[0])) {
                self.refer(&path[..=end]);
            }
        }
    }

    /// Notes that the last segment of `path` may name the type at this path.
    fn refer(&mut self, path: &[&str]) -> &mut Named {
        let (root, name) = (path[0], path[path.len() - 1]);
        let is_known = if has(STANDARD_CRATES, root) {
            // `std::io::Result` hides an opaque error, and the `Range` of a collection is an iterator.
            (has(PRELUDE, name) || has(STANDARD, name))
                && !path.contains(&"io")
                && (name != "Range" || path.contains(&"ops"))
        } else {
            self.crates.contains(root) && is_listed(root, name)
        };
        let named = self.names.entry(name.to_string()).or_default();
        named.is_bound = true;
        named.has_foreign_equality |= !is_known || !has(STANDARD_CRATES, root);
        if !is_known && named.flaw.is_none() {
            named.flaw = Some(Cause::Foreign(path.join("::")));
        }
        named
    }
}

/// Returns whether a message of this type would not compile: it has a tuple without the standard traits, a bare `str`, or a long
/// array that `is_hidden` in a container other than a tuple, an array, `Option` or `Vec`.
fn lacks_traits(ty: &Ty, is_hidden: bool) -> bool {
    match ty {
        Ty::Array(item, length) => is_hidden && length.is_none_or(|it| it > 32) || lacks_traits(item, is_hidden),
        Ty::Tuple(items) => items.len() > 12 || items.iter().any(|item| lacks_traits(item, is_hidden)),
        Ty::Path(name, _) if name == "str" => !is_hidden,
        Ty::Path(name, items) => items.iter().any(|item| lacks_traits(item, is_hidden || !has("Option Vec", name))),
        Ty::Unknown | Ty::Ref(_) => false,
    }
}

/// Returns the hops and moves whose elements are transparent only by a declaration, each with the declared types.
///
/// Simulations check these declarations, and the plan page lists them.
pub fn declared_channels(program: &Program, streams: &[Stream]) -> BTreeMap<OperatorId, BTreeSet<String>> {
    if !program.items.iter().any(|item| item.text.contains("#[transparent]")) {
        return BTreeMap::new();
    }
    let transparency = Transparency::of(program, &Vocabulary::of(program));
    let channels =
        program.operator_ids().filter(|id| matches!(program.operator(*id).op.kind(), Kind::Hop | Kind::Move));
    let declared = channels.filter_map(|id| Some((id, transparency.check(&streams[id.index()].element).ok()?)));
    declared.filter(|(_, names)| !names.is_empty()).collect()
}

/// Formats the names of types for a message.
pub fn listed<'a>(names: impl IntoIterator<Item = &'a String>) -> String {
    names.into_iter().map(|name| format!("`{name}`")).collect::<Vec<_>>().join(", ")
}

/// Returns whether a type that is defined at `path`, as `std::any::type_name` prints it, is transparent with any features of its
/// crate.
pub fn is_known_path(path: &str) -> bool {
    let (Some((root, _)), Some((_, name))) = (path.split_once("::"), path.rsplit_once("::")) else { return false };
    if has(STANDARD_CRATES, root) { has(STANDARD, name) } else { root != "rust_decimal" && is_listed(root, name) }
}

fn is_listed(root: &str, name: &str) -> bool {
    LISTED.iter().any(|(listed, _, names)| *listed == root && has(names, name))
}

fn is_declaration(attributes: &[syn::Attribute]) -> bool {
    attributes.iter().any(|attribute| attribute.path().is_ident(ATTRIBUTE))
}

/// Returns whether a derived codec still preserves every value with this attribute.
pub fn is_inert(attribute: &syn::Attribute) -> bool {
    let Some(name) = attribute.path().get_ident() else { return false };
    if name != "serde" {
        return has(INERT, &name.to_string());
    }
    let list = attribute.parse_args_with(syn::punctuated::Punctuated::<syn::Meta, syn::Token![,]>::parse_terminated);
    let is_inert = |meta: &syn::Meta| meta.path().get_ident().is_some_and(|name| has(INERT_SERDE, &name.to_string()));
    list.is_ok_and(|list| list.iter().all(is_inert))
}

#[cfg(test)]
mod tests;
