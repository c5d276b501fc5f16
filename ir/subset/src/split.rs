//! Partitioning of a `scan` by the entries of its tables.
//!
//! A step may run on several states, chosen by a key of the element, if elements with different keys never access the same entry.
//! That holds if, for each table, the key is at the same position in every entry that the step accesses. The rest
//! of an entry's key may be unknown. A new ID may stand for the key, because each partition issues the IDs that are routed to it.

use crate::eval::{Access, Typed, is_fresh_id};
use crate::items::Items;
use crate::limits::CASES_MAX;
use crate::types::Type;
use crate::unknown::{self, Unknown};
use crate::value::Value;
use std::collections::{BTreeMap, BTreeSet};

/// The fields that lead to a key inside an entry.
type Position = Vec<String>;

/// The fields that lead to a table inside a state, and the position in its keys by which it is partitioned.
pub(crate) type PartitionedTable = (Vec<String>, Position);

/// Splits the name of a table into the fields that lead to it.
pub(crate) fn path_of(table: &str) -> Vec<String> {
    table.split('.').filter(|field| !field.is_empty()).map(String::from).collect()
}

/// All accesses of a step to the tables of its state. The step uses the state in no other way.
#[derive(Debug)]
pub struct Accesses<'a> {
    items: &'a Items,
    accesses: Vec<Access>,
    links: Vec<Link>,
    /// Whether the state has a source of IDs. It can then be partitioned without any table.
    pub(crate) has_ids: bool,
}

/// An access in a sweep whose key contains a part of the swept key, as when an index of `(deadline, id)` expires a table of IDs.
#[derive(Debug)]
pub(crate) struct Link {
    access: Access,
    /// The swept table, and the symbol for the key of its entry.
    swept: (String, Value),
}

impl Link {
    /// Finds the one among the `swept` tables whose key `access` uses.
    pub fn of(access: Access, swept: &[(String, Value)]) -> Result<Self, Unknown> {
        fn copies(value: &Value, key: &Value) -> bool {
            let is_plain = matches!(value, Value::Tuple(_) | Value::Made(..) | Value::Field(..));
            value == key || is_plain && value.parts().into_iter().any(|part| copies(part, key))
        }
        let found = swept.iter().find(|(_, key)| copies(&access.entry.value, key));
        Ok(Link { swept: found.ok_or_else(|| unknown::OTHER_ENTRY.at(&access.text))?.clone(), access })
    }
}

/// Returns whether `value` is `key` for every variant of the enums that they read.
pub(crate) fn is_copy(items: &Items, value: &Value, key: &Value) -> bool {
    let (mut common, mut cases) = (Some(BTreeSet::from([Position::new()])), CASES_MAX);
    let none = Accesses { items, accesses: Vec::new(), links: Vec::new(), has_ids: false };
    none.narrow(&mut common, (value, key), positions, &mut Vec::new(), &mut cases).is_some()
        && common.is_some_and(|it| !it.is_empty())
}

/// Returns whether `part` is at one position in all `wholes`, or is a tuple of such values. Equal wholes then have equal parts.
///
/// Elements for which either is undefined do not count.
pub(crate) fn determines(items: &Items, wholes: &[Value], part: &Value) -> bool {
    let none = Accesses { items, accesses: Vec::new(), links: Vec::new(), has_ids: false };
    let (mut common, mut cases) = (None, CASES_MAX);
    // The pair is undefined if its second half is, and a position in it begins with that of its first half.
    let in_first = |pair: &Value, part: &Value| positions(&pair.field("0"), part);
    let is_inside = wholes.iter().all(|whole| {
        let pair = Value::tuple(vec![whole.clone(), part.clone()]);
        none.narrow(&mut common, (&pair, part), in_first, &mut Vec::new(), &mut cases).is_some()
    });
    *part == Value::Never
        || part.is_known() && is_inside && common.is_none_or(|it| !it.is_empty())
        || matches!(part, Value::Tuple(parts) if parts.iter().all(|part| determines(items, wholes, part)))
}

impl<'a> Accesses<'a> {
    /// Checks that each table is accessed with keys of one type, so that no `impl Borrow` takes part.
    pub(crate) fn new(items: &'a Items, mut accesses: Vec<Access>) -> Result<Self, Unknown> {
        let mut types: BTreeMap<&str, Type> = BTreeMap::new();
        for Access { table, entry, text, .. } in accesses.iter_mut().filter(|access| access.entry.value != Value::Never)
        {
            *entry = comparable(items, entry, text);
            let known = types.entry(table).or_insert_with(|| entry.ty.clone());
            if entry.ty == Type::Infer || !entry.ty.fits(known) {
                return Err(entry.value.known().err().unwrap_or_else(|| unknown::NO_KEY.at(text)));
            }
            *known = known.completed(&entry.ty);
        }
        Ok(Self { items, accesses, links: Vec::new(), has_ids: false })
    }

    /// Checks the types of `accesses` and `links` together, like [`Self::new`].
    pub(crate) fn with_links(items: &'a Items, mut accesses: Vec<Access>, links: Vec<Link>) -> Result<Self, Unknown> {
        let keyed = accesses.len();
        accesses.extend(links.iter().map(|link| link.access.clone()));
        let mut all = Self::new(items, accesses)?;
        all.links = all.accesses.drain(keyed..).zip(links).map(|(access, link)| Link { access, ..link }).collect();
        Ok(all)
    }

    /// Lists each access: the path to its table in the state, joined by dots; the key of its entry; and its expression.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &Value, &str)> {
        self.accesses.iter().map(|access| (access.table.as_str(), &access.entry.value, access.text.as_str()))
    }

    /// Returns whether the state has a source of IDs.
    pub fn has_ids(&self) -> bool {
        self.has_ids
    }

    /// Names two accesses that have no key in common, for messages.
    pub fn conflict(&self) -> Option<Unknown> {
        crate::sharing::conflict(self.items, &self.accesses)
    }

    /// Checks that two elements that access the same entry have the same `key`.
    ///
    /// # Errors
    /// Returns the first access for which this cannot be shown.
    pub fn are_separated_by(&self, key: &Value) -> Result<(), Unknown> {
        self.check_links(&self.common_positions(key)?)
    }

    /// Checks that every access finds its entry, if elements are routed by `key` and each table is partitioned at exactly one position.
    ///
    /// A step may put values of its partition at several positions, such as a key and a new ID. A migration preserves only one of them.
    ///
    /// # Errors
    /// Returns the first access whose entry may be at another partition.
    pub fn are_partitioned_at(&self, key: &Value, tables: &[PartitionedTable]) -> Result<(), Unknown> {
        let mut common = self.common_positions(key)?;
        for Access { table, text, .. } in &self.accesses {
            let Some(positions) = common.get_mut(table.as_str()) else { continue };
            let claimed = tables.iter().find(|(path, _)| path.join(".") == *table).map(|(_, position)| position);
            positions.retain(|position| Some(position) == claimed);
            if positions.is_empty() {
                return Err(unknown::NO_COMMON_KEY.at(text));
            }
        }
        self.check_links(&common)
    }

    /// Searches for positions that [`Self::are_partitioned_at`] accepts.
    pub fn partitioning(&self, key: &Value) -> Option<Vec<PartitionedTable>> {
        let mut choices = vec![Vec::new()];
        for (table, positions) in self.common_positions(key).ok()? {
            let extended = choices.iter().flat_map(|chosen: &Vec<PartitionedTable>| {
                positions.iter().map(move |position| [&chosen[..], &[(path_of(table), position.clone())]].concat())
            });
            choices = extended.take(CASES_MAX).collect();
        }
        choices.into_iter().find(|tables| self.are_partitioned_at(key, tables).is_ok())
    }

    /// Returns the positions at which all accessed entries of each table have a value that is routed like `key`.
    fn common_positions(&self, key: &Value) -> Result<BTreeMap<&str, BTreeSet<Position>>, Unknown> {
        key.known()?;
        if self.accesses.is_empty() && !self.has_ids || !key.reads_element() {
            return Err(unknown::NO_COMMON_KEY.at("the step"));
        }
        let mut common: BTreeMap<&str, Option<BTreeSet<Position>>> = BTreeMap::new();
        for Access { table, entry, text, .. } in &self.accesses {
            let (common, mut cases) = (common.entry(table).or_default(), CASES_MAX);
            self.narrow(common, (&entry.value, key), own_positions, &mut Vec::new(), &mut cases)
                .ok_or_else(|| unknown::TOO_LARGE.at(text))?;
            if common.as_ref().is_some_and(BTreeSet::is_empty) {
                let unknown = entry.value.known().err().filter(|_| entry.value.as_constant().is_none());
                return Err(unknown.unwrap_or_else(|| unknown::NO_COMMON_KEY.at(text)));
            }
        }
        Ok(common.into_iter().filter_map(|(table, positions)| Some((table, positions?))).collect())
    }

    /// Checks that sweeps stay at their partition, if each entry has a value of that partition at the `common` positions of its table.
    fn check_links(&self, common: &BTreeMap<&str, BTreeSet<Position>>) -> Result<(), Unknown> {
        for Link { access, swept: (table, symbol) } in &self.links {
            let of = |table: &str| common.get(table).ok_or_else(|| unknown::OTHER_ENTRY.at(&access.text));
            let keys =
                of(table)?.iter().map(|position| position.iter().fold(symbol.clone(), |key, name| key.field(name)));
            if !of(&access.table)?.is_subset(&keys.flat_map(|key| positions(&access.entry.value, &key)).collect()) {
                return Err(unknown::OTHER_ENTRY.at(&access.text));
            }
        }
        Ok(())
    }

    /// Keeps in `common` the positions at which `entry` contains `key` for every variant of the enums that they read.
    fn narrow(
        &self,
        common: &mut Option<BTreeSet<Position>>,
        (entry, key): (&Value, &Value),
        positions: fn(&Value, &Value) -> BTreeSet<Position>,
        decided: &mut Vec<Value>,
        cases: &mut usize,
    ) -> Option<()> {
        *cases = cases.checked_sub(1)?;
        // The entry reads a field of another variant, so this access does not happen in this case.
        if *entry == Value::Never {
            return Some(());
        }
        let Some((subject, variant)) = entry.undecided(decided).or_else(|| key.undecided(decided)) else {
            let found = positions(entry, key);
            *common = Some(common.as_ref().map_or(found.clone(), |common| common & &found));
            return Some(());
        };
        decided.push(subject.clone());
        for case in self.items.variants(variant) {
            self.narrow(
                common,
                (&entry.assuming(subject, case), &key.assuming(subject, case)),
                positions,
                decided,
                cases,
            )?;
        }
        decided.pop();
        Some(())
    }
}

/// Hides the parts of an entry's key that equal keys need not agree on.
///
/// Tuples are compared component by component, so one component of an unknown type, or with a hand-written equality, leaves the
/// others usable.
fn comparable(items: &Items, entry: &Typed, text: &str) -> Typed {
    match entry.ty.owned() {
        ty if items.is_key(&ty) => Typed { value: entry.value.clone(), ty },
        Type::Tuple(types) => {
            let component = |(index, ty): (usize, Type)| {
                let Typed { value, ty } =
                    comparable(items, &Typed { value: entry.value.field(&index.to_string()), ty }, text);
                (value, ty)
            };
            let (values, types) = types.into_iter().enumerate().map(component).unzip();
            Typed { value: Value::tuple(values), ty: Type::Tuple(types) }
        }
        _ => {
            let unknown = entry.value.known().err().unwrap_or_else(|| unknown::NO_KEY.at(text));
            Typed { value: unknown.into(), ty: Type::Infer }
        }
    }
}

/// Lists the positions in `entry` whose values are routed to the partition of `key`.
fn own_positions(entry: &Value, key: &Value) -> BTreeSet<Position> {
    fn fresh_ids(value: &Value) -> Vec<&Value> {
        if is_fresh_id(value) { vec![value] } else { value.parts().into_iter().flat_map(fresh_ids).collect() }
    }
    fresh_ids(entry).into_iter().chain([key]).flat_map(|own| positions(entry, own)).collect()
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
