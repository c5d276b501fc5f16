//! The schemas of structs and enums with serde's derived codec.
//!
//! One schema describes both directions. A field that exists in only one of them is `readOnly` or `writeOnly`, and a field is
//! required only if it is always written and must be read.

use super::{Schemas, described, tuple};
use crate::attributes::{Attributes, Directed, is_option, is_skipped};
use serde_json::{Value, json};
use syn::{Field, Fields, Item, ItemEnum, Type, Variant};

impl Schemas {
    /// Returns the schema of a definition without type parameters, whose component is called `name`.
    pub(super) fn of_item(&mut self, name: &str, item: &Item) -> Value {
        let attributes = Attributes::of(match item {
            Item::Struct(item) => &item.attrs,
            Item::Enum(item) => &item.attrs,
            Item::Type(item) => &item.attrs,
            _ => return json!({}),
        });
        let schema = match (self.of_conversions(&attributes), item) {
            (Some(converted), _) => converted,
            (None, Item::Struct(item)) if attributes.has("transparent") => {
                // Its other fields are skipped, or markers.
                let mut all = item.fields.iter().filter(|field| !is_skipped(field)).map(|field| self.of_field(field));
                all.find(|schema| schema["type"] != "null").unwrap_or(json!({ "type": "null" }))
            }
            (None, Item::Struct(item)) => {
                let fields =
                    self.of_fields(&item.fields, &attributes.directed("rename_all"), attributes.has("default"));
                let own = attributes.directed("rename").written.unwrap_or_else(|| item.ident.to_string());
                match attributes.value("tag") {
                    Some(tag) => self.merged(object([(tag.as_str(), constant(&[own]))]), &fields),
                    None => fields,
                }
            }
            (None, Item::Enum(item)) => self.of_enum(name, item, &attributes),
            (None, Item::Type(item)) => self.of_type(&item.ty),
            (None, _) => json!({}),
        };
        described(schema, &attributes.docs)
    }

    /// Returns the schema of a type with `from`, `try_from` or `into`. It allows everything unless both directions use one type.
    fn of_conversions(&mut self, attributes: &Attributes) -> Option<Value> {
        match (attributes.value("from").or_else(|| attributes.value("try_from")), attributes.value("into")) {
            (None, None) => None,
            (from, into) => {
                let both = into.filter(|into| Some(into) == from.as_ref());
                Some(both.and_then(|ty| syn::parse_str::<Type>(&ty).ok()).map_or(json!({}), |ty| self.of_type(&ty)))
            }
        }
    }

    fn of_enum(&mut self, name: &str, item: &ItemEnum, container: &Attributes) -> Value {
        let (mut variants, mut may_overlap) = (Vec::new(), false);
        for variant in &item.variants {
            let attributes = Attributes::of(&variant.attrs);
            let Directed { written, read } =
                attributes.variant_names(&variant.ident, &container.directed("rename_all"));
            let mut names: Vec<String> = written.into_iter().chain(read).collect();
            names.dedup();
            if names.is_empty() {
                continue;
            }
            let rule = attributes.directed("rename_all").or(container.directed("rename_all_fields"));
            let content =
                if attributes.has_own_codec() { json!({}) } else { self.of_fields(&variant.fields, &rule, false) };
            let is_untagged = container.has("untagged") || attributes.has("untagged");
            may_overlap |= is_untagged;
            for mut schema in if is_untagged { vec![content] } else { self.tagged(variant, &names, content, container) }
            {
                if schema.get("$ref").is_none() {
                    schema["title"] = self.invent(&format!("{name}{}", variant.ident)).into();
                }
                variants.push(described(schema, &attributes.docs));
            }
        }
        let constants: Option<Vec<Value>> = variants.iter().map(|variant| variant.get("const").cloned()).collect();
        match constants {
            _ if variants.is_empty() => json!({ "not": {} }),
            _ if may_overlap => json!({ "anyOf": variants }),
            Some(all) => json!({ "type": "string", "enum": all, "oneOf": variants }),
            None => json!({ "oneOf": variants }),
        }
    }

    /// Returns the forms of a variant with these `names` and this `content`, in the representation that its enum has.
    fn tagged(&mut self, variant: &Variant, names: &[String], content: Value, container: &Attributes) -> Vec<Value> {
        let is_unit = matches!(variant.fields, Fields::Unit);
        let Some(tag) = container.value("tag") else {
            let form = |name: &String| match is_unit {
                true => constant(std::slice::from_ref(name)),
                false => object([(name.as_str(), content.clone())]),
            };
            return names.iter().map(form).collect();
        };
        let mut schema = object([(tag.as_str(), constant(names))]);
        match container.value("content") {
            _ if is_unit => {}
            Some(key) => add_property(&mut schema, &key, content, true),
            None => schema = self.merged(schema, &content),
        }
        vec![schema]
    }

    /// Returns the schema of the fields of a struct or variant. `rule` is their `rename_all`.
    fn of_fields(&mut self, fields: &Fields, rule: &Directed, has_defaults: bool) -> Value {
        match fields {
            Fields::Unit => json!({ "type": "null" }),
            Fields::Unnamed(all) if all.unnamed.len() == 1 => self.of_field(&all.unnamed[0]),
            Fields::Unnamed(all) => {
                tuple(all.unnamed.iter().filter(|field| !is_skipped(field)).map(|field| self.of_field(field)).collect())
            }
            Fields::Named(all) => {
                let (mut schema, mut flattened) = (object([]), Vec::new());
                for field in all.named.iter().filter(|field| !is_skipped(field)) {
                    let (attributes, own) = (Attributes::of(&field.attrs), self.of_field(field));
                    let Some(ident) = field.ident.as_ref().filter(|_| !attributes.has("flatten")) else {
                        flattened.push(own);
                        continue;
                    };
                    let is_optional = has_defaults
                        || attributes.default_attribute().is_some()
                        || attributes.has("skip_serializing_if")
                        || is_option(&field.ty) && !attributes.has_own_codec();
                    add_field(&mut schema, attributes.field_names(ident, rule), own, is_optional);
                }
                flattened.iter().fold(schema, |schema, other| self.merged(schema, other))
            }
        }
    }

    fn of_field(&mut self, field: &Field) -> Value {
        let attributes = Attributes::of(&field.attrs);
        described(if attributes.has_own_codec() { json!({}) } else { self.of_type(&field.ty) }, &attributes.docs)
    }

    /// Returns the schema of an object with the fields of both. Unions are multiplied out, since few generators can intersect them.
    fn merged(&self, mut own: Value, flattened: &Value) -> Value {
        let other = self.resolved(flattened);
        if let Some([inner, _]) =
            other["anyOf"].as_array().filter(|all| all.last() == Some(&json!({ "type": "null" }))).map(Vec::as_slice)
        {
            // An `Option` contributes all of its fields, or none.
            return json!({ "anyOf": [self.merged(own.clone(), inner), own] });
        }
        for union in ["oneOf", "anyOf"] {
            if let Some(all) = own[union].as_array() {
                return json!({ union: all.iter().map(|one| self.merged(one.clone(), flattened)).collect::<Vec<_>>() });
            }
            if let Some(all) = other[union].as_array() {
                return json!({ union: all.iter().map(|one| self.merged(own.clone(), one)).collect::<Vec<_>>() });
            }
        }
        match (other["type"].as_str(), other["const"].as_str()) {
            (Some("null"), _) => {}
            _ if own["type"] != "object" => return json!({ "allOf": [own, flattened] }),
            (_, Some(variant)) => add_property(&mut own, variant, json!({ "type": "null" }), true),
            (Some("object"), _) => {
                for (name, schema) in other["properties"].as_object().into_iter().flatten() {
                    let is_required = other["required"].as_array().is_some_and(|all| all.iter().any(|it| it == name));
                    add_property(&mut own, name, schema.clone(), is_required);
                }
                if let Some(rest) = other.get("additionalProperties") {
                    own["additionalProperties"] = rest.clone();
                }
            }
            _ => return json!({ "allOf": [own, flattened] }),
        }
        own
    }
}

/// Returns the schema of an object with these required properties.
pub fn object<const N: usize>(properties: [(&str, Value); N]) -> Value {
    let mut object = json!({ "type": "object", "properties": {}, "required": [] });
    properties.into_iter().for_each(|(name, schema)| add_property(&mut object, name, schema, true));
    object
}

/// Adds a property to the result of [`object`].
pub(crate) fn add_property(object: &mut Value, name: &str, schema: Value, is_required: bool) {
    object["properties"][name] = schema;
    if let Some(required) = object["required"].as_array_mut().filter(|_| is_required) {
        required.push(name.into());
    }
}

/// Adds a field under the `names` that it has in each direction.
fn add_field(object: &mut Value, names: Directed, schema: Value, is_optional: bool) {
    if let Some(name) = names.written.as_ref().filter(|_| names.written == names.read) {
        return add_property(object, name, schema, !is_optional);
    }
    for (name, direction) in [(names.written, "readOnly"), (names.read, "writeOnly")] {
        let mut schema = schema.clone();
        schema[direction] = true.into();
        name.iter().for_each(|name| add_property(object, name, schema.clone(), false));
    }
}

/// Returns the schema of a string that is one of `names`. Several generators ignore a `const` without `type` and `enum`.
fn constant(names: &[String]) -> Value {
    match names {
        [name] => json!({ "type": "string", "enum": names, "const": name }),
        _ => json!({ "type": "string", "enum": names }),
    }
}
