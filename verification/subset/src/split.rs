//! Partitioning of a `scan` by the entries of its tables.
//!
//! A step may run on several states, chosen by a key of the element, if elements with different keys never access the same entry.
//! That holds if, for each table, the key is at the same position in every entry that the step accesses.

use crate::eval::Access;
use crate::items::Items;
use crate::limits::CASES_MAX;
use crate::types::Type;
use crate::unknown::{self, Unknown};
use crate::value::Value;
use std::collections::{BTreeMap, BTreeSet};

/// The fields that lead to a key inside an entry.
type Position = Vec<String>;

/// All accesses of a step to the tables of its state. The step uses the state in no other way.
#[derive(Debug)]
pub struct Accesses<'a> {
    items: &'a Items,
    accesses: Vec<Access>,
}

impl<'a> Accesses<'a> {
    /// Checks that each table is accessed with keys of one type, so that no `impl Borrow` takes part.
    pub(crate) fn new(items: &'a Items, accesses: Vec<Access>) -> Result<Self, Unknown> {
        let mut types: BTreeMap<&str, Type> = BTreeMap::new();
        for Access { table, entry, text } in accesses.iter().filter(|access| access.entry.value != Value::Never) {
            let ty = entry.ty.owned();
            let known = types.entry(table).or_insert_with(|| ty.clone());
            if !items.is_key(&ty) || !ty.fits(known) {
                return Err(entry.value.known().err().unwrap_or_else(|| unknown::NO_KEY.at(text)));
            }
            *known = known.completed(&ty);
        }
        Ok(Self { items, accesses })
    }

    /// Checks that the entries are functions of the element.
    ///
    /// # Errors
    /// Returns the first part of an entry that is unknown.
    pub fn known(&self) -> Result<(), Unknown> {
        self.accesses.iter().try_for_each(|access| access.entry.value.known())
    }

    /// Checks that two elements that access the same entry have the same `key`.
    ///
    /// # Errors
    /// Returns the first access for which this cannot be shown.
    pub fn are_separated_by(&self, key: &Value) -> Result<(), Unknown> {
        key.known()?;
        if self.accesses.is_empty() || !key.reads_element() {
            return Err(unknown::NO_COMMON_KEY.at("the step"));
        }
        let mut common: BTreeMap<&str, Option<BTreeSet<Position>>> = BTreeMap::new();
        for Access { table, entry, text } in &self.accesses {
            let (common, mut cases) = (common.entry(table).or_default(), CASES_MAX);
            self.narrow(common, (&entry.value, key), &mut Vec::new(), &mut cases)
                .ok_or_else(|| unknown::TOO_LARGE.at(text))?;
            if common.as_ref().is_some_and(BTreeSet::is_empty) {
                let unknown = entry.value.known().err().filter(|_| entry.value.as_constant().is_none());
                return Err(unknown.unwrap_or_else(|| unknown::NO_COMMON_KEY.at(text)));
            }
        }
        Ok(())
    }

    /// Keeps in `common` the positions at which `entry` contains `key` for every variant of the enums that they read.
    fn narrow(
        &self,
        common: &mut Option<BTreeSet<Position>>,
        (entry, key): (&Value, &Value),
        decided: &mut Vec<Value>,
        cases: &mut usize,
    ) -> Option<()> {
        *cases = cases.checked_sub(1)?;
        // The entry reads a field of another variant, so this access does not happen in this case.
        if *entry == Value::Never {
            return Some(());
        }
        let Some((subject, variant)) = undecided(entry, decided).or_else(|| undecided(key, decided)) else {
            let found = positions(entry, key);
            *common = Some(common.as_ref().map_or(found.clone(), |common| common & &found));
            return Some(());
        };
        decided.push(subject.clone());
        for case in self.items.variants(variant) {
            let assume = |value: &Value| match value {
                Value::Is(of, variant) if **of == *subject => Some(Value::boolean(variant == case)),
                Value::Payload(of, variant, _) if **of == *subject && variant != case => Some(Value::Never),
                _ => None,
            };
            self.narrow(common, (&entry.rewritten(&assume), &key.rewritten(&assume)), decided, cases)?;
        }
        decided.pop();
        Some(())
    }
}

/// Finds an innermost known enum value whose variant is not decided yet, with the name of one of its variants.
fn undecided<'v>(value: &'v Value, decided: &[Value]) -> Option<(&'v Value, &'v str)> {
    value.parts().into_iter().find_map(|part| undecided(part, decided)).or_else(|| match value {
        Value::Is(of, variant) | Value::Payload(of, variant, _) if of.is_known() && !decided.contains(of) => {
            Some((&**of, variant.as_str()))
        }
        _ => None,
    })
}

/// Lists the positions of `key` in `entry`. Equal entries have equal values at each position.
fn positions(entry: &Value, key: &Value) -> BTreeSet<Position> {
    let (mut whole, mut fields) = (key, Vec::new());
    while let (false, Value::Field(of, name)) = (whole == entry, whole) {
        fields.insert(0, name.clone());
        whole = of;
    }
    let components: Vec<(String, &Value)> = match entry {
        Value::Tuple(items) => items.iter().enumerate().map(|(index, item)| (index.to_string(), item)).collect(),
        Value::Made(name, fields) if !name.contains("::") => {
            fields.iter().map(|(name, value)| (name.clone(), value)).collect()
        }
        _ => Vec::new(),
    };
    let inside = components.into_iter().flat_map(|(name, component)| {
        positions(component, key).into_iter().map(move |position| [vec![name.clone()], position].concat())
    });
    inside.chain((whole == entry).then_some(fields)).collect()
}
