//! Reads the files in `rewrites/cases/`, and expands the variants and the placeholders of their cases.

use serde::de::DeserializeOwned;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use toml::{Table, Value};

/// A text, and the replacement for all its occurrences. An empty text stands for the end of the program.
pub type Edit = [String; 2];

/// The texts that placeholders stand for, by name.
pub type Texts = BTreeMap<String, String>;

fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

pub fn folder() -> PathBuf {
    repository().join("rewrites/cases")
}

/// Parses the file `rewrites/cases/{name}.toml`.
pub fn load<T: DeserializeOwned>(name: &str) -> T {
    let text = std::fs::read_to_string(folder().join(format!("{name}.toml")));
    let text = text.unwrap_or_else(|error| panic!("rewrites/cases/{name}.toml: {error}"));
    toml::from_str(&text).unwrap_or_else(|error| panic!("rewrites/cases/{name}.toml: {error}"))
}

/// Applies the edits in order. Panics if one of them finds nothing to replace.
pub fn edited(text: &str, edits: &[Edit]) -> String {
    edits.iter().fold(text.to_string(), |text, edit| {
        assert!(text.contains(&edit[0]), "`{}` does not occur in\n{text}", edit[0]);
        replaced(&text, edit)
    })
}

/// Applies one edit, if its text occurs.
pub fn replaced(text: &str, [from, to]: &Edit) -> String {
    if from.is_empty() { format!("{text}\n{to}") } else { text.replace(from, to) }
}

/// Returns each variant of a case for each combination of its `with` values, with a label for failure messages.
pub fn variants<T: DeserializeOwned>(case: &Table, texts: &Texts) -> Vec<(String, T)> {
    let mut common = case.clone();
    common.remove("name");
    let variants: Vec<Table> = take(&mut common, "variant").unwrap_or_else(|| vec![Table::new()]);
    let mut all = Vec::new();
    for (number, variant) in variants.into_iter().enumerate() {
        let mut fields = merged(common.clone(), variant);
        let name: String = take(&mut fields, "name").unwrap_or_else(|| format!("variant {}", number + 1));
        for with in combinations(take(&mut fields, "with").unwrap_or_default()) {
            let label = if with.is_empty() { name.clone() } else { format!("{name}, with {with:?}") };
            let mut scope = Scope { with: &with, texts, used: BTreeSet::new() };
            let mut fields = Value::Table(fields.clone());
            scope.fill(&mut fields);
            assert!(with.keys().all(|name| scope.used.contains(name)), "{label}: a value of `with` is not used");
            let case = fields.try_into().unwrap_or_else(|error| panic!("{label}: {error}"));
            all.push((label, case));
        }
    }
    assert!(!all.is_empty(), "a list of variants or values is empty");
    all
}

fn take<T: DeserializeOwned>(fields: &mut Table, name: &str) -> Option<T> {
    fields.remove(name).map(|value| value.try_into().unwrap_or_else(|error| panic!("`{name}`: {error}")))
}

/// Adds the fields of a variant to those of its case. Lists and tables are extended, and other values are replaced.
fn merged(mut fields: Table, variant: Table) -> Table {
    for (name, value) in variant {
        match (fields.get_mut(&name), value) {
            (Some(Value::Array(list)), Value::Array(more)) => list.extend(more),
            (Some(Value::Table(table)), Value::Table(more)) => table.extend(more),
            (_, value) => drop(fields.insert(name, value)),
        }
    }
    fields
}

/// Lists the ways to choose one value for each name.
fn combinations(with: Table) -> Vec<Texts> {
    with.into_iter().fold(vec![Texts::new()], |partial, (name, values)| {
        let values = if values.is_array() { values } else { Value::Array(vec![values]) };
        let values: Vec<String> = values.try_into().unwrap_or_else(|error| panic!("`with.{name}`: {error}"));
        let extended = |texts: &Texts, value: &String| {
            let mut texts = texts.clone();
            texts.insert(name.clone(), value.clone());
            texts
        };
        partial.iter().flat_map(|texts| values.iter().map(move |value| extended(texts, value))).collect()
    })
}

/// The placeholders of one combination, and the names of those that have been replaced.
struct Scope<'a> {
    with: &'a Texts,
    texts: &'a Texts,
    used: BTreeSet<String>,
}

impl Scope<'_> {
    fn fill(&mut self, value: &mut Value) {
        match value {
            Value::String(text) => *text = self.expand(text),
            Value::Array(list) => list.iter_mut().for_each(|value| self.fill(value)),
            Value::Table(table) => table.iter_mut().for_each(|(_, value)| self.fill(value)),
            _ => {}
        }
    }

    /// Replaces each `$name` by its text, and each `$(path)` by a file of the repository.
    fn expand(&mut self, text: &str) -> String {
        let Some((before, after)) = text.split_once('$') else { return text.to_string() };
        let (inserted, rest) = if let Some((path, rest)) = after.strip_prefix('(').and_then(|it| it.split_once(')')) {
            let file = std::fs::read_to_string(repository().join(path));
            (file.unwrap_or_else(|error| panic!("{path}: {error}")), rest)
        } else {
            let end = after.find(|letter: char| !letter.is_alphanumeric() && letter != '_');
            let (name, rest) = after.split_at(end.unwrap_or(after.len()));
            let value = self.with.get(name).or(self.texts.get(name));
            self.used.insert(name.to_string());
            (self.expand(value.unwrap_or_else(|| panic!("`${name}` is not defined"))), rest)
        };
        format!("{before}{inserted}{}", self.expand(rest))
    }
}
