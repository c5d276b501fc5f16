//! The attributes that decide the JSON form of a type: those of serde, `#[default]` and `#[was]`.

use quote::ToTokens;
use suki_ir::syntax::attribute_arguments as arguments;
use syn::ext::IdentExt;
use syn::{Attribute, Expr, ExprLit, Field, Ident, Lit, Meta, Type};

/// The attributes of a type, a variant or a field.
#[derive(Default)]
pub(crate) struct Attributes {
    /// The arguments of all `#[serde(..)]`.
    serde: Vec<Meta>,
    /// The attribute `#[default]`.
    default: Option<Attribute>,
    /// The names in `#[was(..)]`.
    former_names: Vec<String>,
    /// The doc comment.
    pub docs: String,
}

/// A setting that serde allows to differ between serialization and deserialization.
#[derive(Clone, Default)]
pub(crate) struct Directed {
    pub written: Option<String>,
    pub read: Option<String>,
}

impl Directed {
    /// Takes the directions that are not set from `other`.
    pub fn or(self, other: Directed) -> Directed {
        Directed { written: self.written.or(other.written), read: self.read.or(other.read) }
    }
}

impl Attributes {
    /// Parses attributes. Invalid ones are ignored, because rustc reports them.
    pub fn of(attributes: &[Attribute]) -> Self {
        let (mut found, mut docs) = (Self::default(), Vec::new());
        for attribute in attributes {
            match attribute.path().get_ident().map(Ident::to_string).as_deref() {
                Some("serde") => found.serde.extend(arguments(&attribute.meta)),
                Some("default") => found.default = Some(attribute.clone()),
                Some("was") => found.former_names.extend(attribute.parse_args::<Ident>().map(|name| name.to_string())),
                Some("doc") => docs.extend(text(&attribute.meta)),
                _ => {}
            }
        }
        let lines: Vec<&str> = docs.iter().map(|line| line.strip_prefix(' ').unwrap_or(line)).collect();
        Self { docs: lines.join("\n").trim().into(), ..found }
    }

    fn find(&self, name: &str) -> Option<&Meta> {
        self.serde.iter().find(|meta| meta.path().is_ident(name))
    }

    /// Checks for the argument `name`, with or without a value.
    pub fn has(&self, name: &str) -> bool {
        self.find(name).is_some()
    }

    /// Returns the value of `name = "value"`.
    pub fn value(&self, name: &str) -> Option<String> {
        text(self.find(name)?)
    }

    /// Returns the values of `name = "both"` or `name(serialize = "..", deserialize = "..")`.
    pub fn directed(&self, name: &str) -> Directed {
        let direction = |direction: &str| {
            let all = self.serde.iter().filter(|meta| meta.path().is_ident(name));
            let inner = all.flat_map(arguments).find(|meta| meta.path().is_ident(direction));
            inner.as_ref().and_then(text).or_else(|| self.value(name))
        };
        Directed { written: direction("serialize"), read: direction("deserialize") }
    }

    /// Returns the JSON names of a field under the `rename_all` rule of its owner. A skipped direction has none.
    pub fn field_names(&self, field: &Ident, rule: &Directed) -> Directed {
        self.names(field, rule, |name| name.split('_').map(String::from).collect(), false)
    }

    /// Returns the JSON names of a variant, like [`Self::field_names`].
    pub fn variant_names(&self, variant: &Ident, rule: &Directed) -> Directed {
        let words = |name: &str| {
            let starts = name.char_indices().filter(|(at, letter)| *at == 0 || letter.is_uppercase());
            let starts: Vec<usize> = starts.map(|(at, _)| at).chain([name.len()]).collect();
            starts.windows(2).map(|word| name[word[0]..word[1]].to_string()).collect()
        };
        self.names(variant, rule, words, true)
    }

    fn names(&self, ident: &Ident, rule: &Directed, words: fn(&str) -> Vec<String>, is_variant: bool) -> Directed {
        let (own, name) = (self.directed("rename"), ident.unraw().to_string());
        let pick = |own: Option<String>, rule: &Option<String>, skip: &str| {
            let ruled = || rule.as_deref().map_or(name.clone(), |rule| renamed(&name, words(&name), rule, is_variant));
            (!self.has("skip") && !self.has(skip)).then(|| own.unwrap_or_else(ruled))
        };
        Directed {
            written: pick(own.written, &rule.written, "skip_serializing"),
            read: pick(own.read, &rule.read, "skip_deserializing"),
        }
    }

    /// Returns the other names under which a field is read.
    pub fn aliases(&self) -> Vec<String> {
        let aliases = self.serde.iter().filter(|meta| meta.path().is_ident("alias")).filter_map(text);
        aliases.chain(self.former_names.iter().cloned()).collect()
    }

    /// Returns the attribute that gives a field its default, if it has one.
    pub fn default_attribute(&self) -> Option<Attribute> {
        let serde = self.find("default").map(|meta| syn::parse_quote!(#[serde(#meta)]));
        self.default.clone().or(serde)
    }

    /// Checks whether functions of the program replace the codec, so that the JSON form is unknown.
    pub fn has_own_codec(&self) -> bool {
        ["with", "serialize_with", "deserialize_with"].iter().any(|name| self.has(name))
    }
}

/// Checks whether serde reads a missing field of this type as `None`.
pub(crate) fn is_option(ty: &Type) -> bool {
    matches!(ty, Type::Path(path) if path.path.segments.last().is_some_and(|last| last.ident == "Option"))
}

/// Checks whether a field is absent in both directions.
pub(crate) fn is_skipped(field: &Field) -> bool {
    let attributes = Attributes::of(&field.attrs);
    attributes.has("skip") || attributes.has("skip_serializing") && attributes.has("skip_deserializing")
}

/// The place of a field in the serialized form of its struct.
#[derive(Debug)]
pub enum FieldEncoding {
    /// The struct is serialized as this field alone.
    Whole,
    /// The field is one of those that the struct passes to the serializer.
    Part {
        /// The name that the serializer sees, or the position of an unnamed field.
        name: String,
        /// That name if it is unique and not a number, and otherwise the position.
        selector: String,
    },
}

/// Returns where serde writes the field of `owner` with this `index`, or `None` if it may omit or convert that field.
pub fn field_encoding(owner: &syn::ItemStruct, index: usize) -> Option<FieldEncoding> {
    let (outer, fields) = (Attributes::of(&owner.attrs), Vec::from_iter(&owner.fields));
    let all = Vec::from_iter(fields.iter().map(|field| Attributes::of(&field.attrs)));
    let is_written = |it: &&Attributes| !it.has("skip") && !it.has("skip_serializing");
    let own = all.get(index).filter(is_written)?;
    // A macro sees the `cfg_attr` of a field before its condition is evaluated.
    let may_have = |at: usize, word: &str| {
        let conditional = fields[at].attrs.iter().filter(|it| it.path().is_ident("cfg_attr"));
        let mut attributes = conditional.flat_map(|it| arguments(&it.meta)).filter(|it| it.path().is_ident("serde"));
        attributes.any(|it| it.to_token_stream().to_string().contains(word))
    };
    let is_converted = outer.has("into") || own.has("with") || own.has("serialize_with");
    let is_uncertain = ["rename", "skip", "with"].iter().any(|word| may_have(index, word));
    if is_converted || is_uncertain || all.iter().any(|it| it.has("flatten")) {
        return None;
    }
    if outer.has("transparent") {
        return Some(FieldEncoding::Whole);
    }
    let name_at = |at: usize| all[at].field_names(fields[at].ident.as_ref()?, &outer.directed("rename_all")).written;
    let is_distinct = |name: &String| {
        name.parse::<usize>().is_err() && (0..all.len()).filter_map(name_at).filter(|it| it == name).count() == 1
    };
    let position = usize::from(outer.has("tag")) + all[..index].iter().filter(is_written).count();
    let is_fixed = (0..index).all(|at| !all[at].has("skip_serializing_if") && !may_have(at, "skip"));
    let selector = name_at(index).filter(is_distinct).or_else(|| is_fixed.then(|| position.to_string()))?;
    Some(FieldEncoding::Part { name: name_at(index).unwrap_or_else(|| selector.clone()), selector })
}

/// Returns the words of `tokens` in PascalCase, as in `VecU8` for `Vec<u8>`.
pub(crate) fn pascal_case(tokens: &dyn ToTokens) -> String {
    tokens.to_token_stream().to_string().split(|letter: char| !letter.is_alphanumeric()).map(capitalized).collect()
}

fn capitalized(word: &str) -> String {
    let mut letters = word.chars();
    letters.next().map(|first| first.to_ascii_uppercase()).into_iter().chain(letters).collect()
}

/// Applies a `rename_all` rule to a `name` that consists of `words`.
fn renamed(name: &str, words: Vec<String>, rule: &str, is_variant: bool) -> String {
    let lowered = |joined: String| if is_variant { joined.to_ascii_lowercase() } else { joined };
    let pascal = || words.iter().map(|word| capitalized(word)).collect::<String>();
    match rule {
        "lowercase" => lowered(name.into()),
        "UPPERCASE" => name.to_ascii_uppercase(),
        "PascalCase" => pascal(),
        "camelCase" => {
            let pascal = pascal();
            let mut letters = pascal.chars();
            letters.next().map(|first| first.to_ascii_lowercase()).into_iter().chain(letters).collect()
        }
        "snake_case" => lowered(words.join("_")),
        "SCREAMING_SNAKE_CASE" => words.join("_").to_ascii_uppercase(),
        "kebab-case" => lowered(words.join("_")).replace('_', "-"),
        "SCREAMING-KEBAB-CASE" => words.join("_").to_ascii_uppercase().replace('_', "-"),
        _ => name.into(),
    }
}

fn text(meta: &Meta) -> Option<String> {
    match &meta.require_name_value().ok()?.value {
        Expr::Lit(ExprLit { lit: Lit::Str(text), .. }) => Some(text.value()),
        _ => None,
    }
}
