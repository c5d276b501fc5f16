//! Elements as JSON.

mod strict;

use serde::Serialize;
use serde::de::{DeserializeOwned, DeserializeSeed};
use std::marker::PhantomData;

/// The start of the object that replaces an element without a JSON form. No Rust field has such a name.
const NO_JSON: &str = r#"{"not representable in JSON":"#;

/// Parses an element.
///
/// # Errors
/// Describes what is wrong.
pub fn read<T: DeserializeOwned>(text: &str) -> Result<T, String> {
    parse(text).map_err(|error| error.to_string())
}

/// Parses an element. A field that its struct does not have is an error at every depth, since it is probably misspelt.
///
/// # Errors
/// Describes what is wrong, with its line and column.
pub fn parse<T: DeserializeOwned>(text: &str) -> Result<T, serde_json::Error> {
    parse_seed(PhantomData, text)
}

/// Parses an element like [`parse`], with a `seed` that knows its structure.
///
/// # Errors
/// Describes what is wrong, with its line and column.
pub fn parse_seed<'de, S: DeserializeSeed<'de>>(seed: S, text: &'de str) -> Result<S::Value, serde_json::Error> {
    let mut json = serde_json::Deserializer::from_str(text);
    let element = seed.deserialize(strict::strict(&mut json))?;
    json.end().map(|()| element)
}

/// Formats an element. One without a JSON form, such as NaN or a map with compound keys, becomes an object with the cause: see [`failure`].
pub fn write<T: Serialize>(element: &T) -> String {
    suki_runtime_base::json::to_string(element)
        .unwrap_or_else(|error| format!("{NO_JSON}{}}}", write(&error.to_string())))
}

/// Returns the cause if `text` is the object that [`write()`] returns for an element without a JSON form.
pub fn failure(text: &str) -> Option<String> {
    read(text.strip_prefix(NO_JSON)?.strip_suffix('}')?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde::Deserialize;
    use std::collections::BTreeMap;

    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    enum Tree {
        Leaf { zip: Option<f64> },
        Place(Option<Place>),
        Branches(i128, Vec<Tree>, BTreeMap<u8, Tree>),
    }

    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    struct Place {
        zip: Option<(char, f32)>,
    }

    #[test]
    fn unknown_fields_are_errors_at_every_depth() {
        let check = |text: &str| {
            assert_eq!(write(&read::<Tree>(text).expect("it is a tree")), text);
            let error = read::<Tree>(&text.replace("zip", "zipp")).expect_err("a field is misspelt");
            assert!(error.starts_with("unknown field `zipp`, expected `zip` at line 1"), "{error}");
        };
        check(r#"{"Leaf":{"zip":945.2706955539223}}"#);
        check(r#"{"Branches":[-1,[{"Place":{"zip":["a",0.1]}}],{}]}"#);
        check(r#"{"Branches":[1,[],{"7":{"Leaf":{"zip":null}}}]}"#);
        assert!(read::<u8>("1 2").is_err());
    }
}
