//! Functional dependencies between fields: their propagation through closures, and the fields that a group determines.

use crate::analyses::lineage;
use crate::analyses::lineage::{Memo, Value};
use suki_ir::{Op, Ty};

/// A set of fields, each given by its path.
pub type Fields = Vec<Vec<String>>;

/// A functional dependency: elements that agree on `determinant` also agree on `dependent`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Dependency {
    /// The paths of the determining fields.
    pub determinant: Vec<Vec<String>>,
    /// The path of the determined field.
    pub dependent: Vec<String>,
}

/// Returns the dependencies of a stateless operator's output that follow from those of its input.
pub fn image(dependencies: &[Dependency], stage: &Op) -> Vec<Dependency> {
    if dependencies.is_empty() {
        return Vec::new();
    }
    moved(dependencies, &Places::of(&lineage::result(stage)))
}

/// Computes the [`image`] with the items of the program, for inputs of type `element`.
pub(crate) fn confirmed_image(
    dependencies: &[Dependency],
    stage: &Op,
    lineage: &Memo,
    element: &Ty,
) -> Vec<Dependency> {
    if dependencies.is_empty() {
        return Vec::new();
    }
    moved(dependencies, &Places::of(&Value::from(&*lineage.output(stage, element))))
}

fn moved(dependencies: &[Dependency], places: &Places) -> Vec<Dependency> {
    let image = |dependency: &Dependency| {
        let determinant = places.all(&dependency.determinant)?;
        Some(Dependency { determinant, dependent: places.one(&dependency.dependent)? })
    };
    dependencies.iter().filter_map(image).collect()
}

/// Returns the unique keys of a stateless operator's output that follow from those of its input.
///
/// Only filters, `unordered` and maps that merely select fields preserve keys.
pub fn keys_image(keys: Vec<Fields>, stage: &Op, lineage: &Memo) -> Vec<Fields> {
    match stage {
        _ if keys.is_empty() => keys,
        Op::Filter(_) | Op::Unordered => keys,
        Op::Map(f) => {
            let places = lineage.picks(f).map(|picked| Places::of(&picked));
            places.map_or_else(Vec::new, |places| keys.iter().filter_map(|key| places.all(key)).collect())
        }
        _ => Vec::new(),
    }
}

/// The positions of input fields in an operator's output, as pairs of output path and input path.
struct Places(Vec<(Vec<String>, Vec<String>)>);

impl Places {
    fn of(value: &Value) -> Self {
        let mut places = Vec::new();
        positions(value, &mut Vec::new(), &mut places);
        Self(places)
    }

    fn one(&self, path: &[String]) -> Option<Vec<String>> {
        let inside = |(out, field): &(Vec<String>, Vec<String>)| {
            path.strip_prefix(field.as_slice()).map(|rest| [out.as_slice(), rest].concat())
        };
        self.0.iter().find_map(inside)
    }

    fn all(&self, paths: &[Vec<String>]) -> Option<Fields> {
        paths.iter().map(|path| self.one(path)).collect()
    }
}

/// Appends a pair to `found` for each field of the closure's argument in `value`: its path in `value`, and its path in the argument.
fn positions(value: &Value, at: &mut Vec<String>, found: &mut Vec<(Vec<String>, Vec<String>)>) {
    let parts: Vec<(String, &Value)> = match value {
        Value::Field(path) => {
            found.push((at.clone(), path.clone()));
            return;
        }
        Value::Tuple(items) => items.iter().enumerate().map(|(i, item)| (i.to_string(), item)).collect(),
        Value::Made { fields, .. } => fields.iter().map(|(name, value)| (name.clone(), value)).collect(),
        Value::Unknown => return,
    };
    for (name, part) in parts {
        at.push(name);
        positions(part, at, found);
        at.pop();
    }
}

/// Returns whether `group` determines `path`: the path is a field of the group, lies inside one, or follows by `dependencies`.
pub fn determines(group: &[Vec<String>], path: &[String], dependencies: &[Dependency]) -> bool {
    let mut known = group.to_vec();
    loop {
        if known.iter().any(|field| path.starts_with(field)) {
            return true;
        }
        let follows = dependencies.iter().find(|dependency| {
            let determined = |field: &Vec<String>| known.iter().any(|known| field.starts_with(known));
            dependency.determinant.iter().all(determined) && !determined(&dependency.dependent)
        });
        match follows {
            Some(dependency) => known.push(dependency.dependent.clone()),
            None => return false,
        }
    }
}
