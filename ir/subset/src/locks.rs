//! The keys that a step must lock, if it accesses entries that no partitioning keeps together.
//!
//! The step may use its state only as a partitioned one does. The key of each entry must be made of fields of the element, or of items of its
//! lists, so that all keys can be listed before the step runs. A table is partitioned by its whole key, or else by its first component.

mod coverage;
mod print;
mod types;

use crate::eval::{Access, Evaluator, Part, Typed, is_fresh_id, list_of, with_numbered_items};
use crate::split::path_of;
use crate::{Passed, Reader, Type, Unknown, Value, unknown};
use std::collections::BTreeSet;

/// The largest number of cases of an element, and of the entries that a step with locks may name in each.
const ENTRIES_MAX: usize = 32;

/// The result of [`Reader::locking`].
#[derive(Clone, Debug)]
pub struct Locking {
    /// The closure that lists the keys of an event for the runtime's `KeyLocks`.
    pub keys: String,
    /// The closure that returns a table by its number.
    pub table: String,
    /// For each table, its path in the state, and the path in its keys by which it is partitioned.
    pub tables: Vec<(Vec<String>, Vec<String>)>,
    /// The keys for each variant of the element.
    pub cases: LockCases,
}

/// The keys that an event locks, by the variants of its enums.
#[derive(Clone, Debug)]
pub enum LockCases {
    /// The keys that occur once, and the number of those that occur for each item of a list.
    Keys(Vec<Value>, usize),
    /// An enum value, and the keys for each of its variants.
    Match(Value, Vec<(String, LockCases)>),
}

/// An entry that a step may access.
struct Entry {
    /// The enums of the element with their variants, for which it does so.
    variants: Variants,
    table: String,
    key: Value,
    /// The access, for messages.
    text: String,
}

type Variants = Vec<(Value, String)>;

/// A table, and the part of its keys by which it is partitioned.
type Position = (String, Vec<String>);

impl Entry {
    /// Returns the number of its table, and the key to lock. A new ID needs no lock: it belongs to the partition that runs the step, and
    /// that partition issues no ID that is locked.
    fn lock(&self, positions: &[Position]) -> Option<(usize, Value)> {
        let table = positions.iter().position(|(name, _)| *name == self.table)?;
        let lock = positions[table].1.iter().fold(self.key.clone(), |key, field| key.field(field));
        (!is_fresh_id(&lock)).then_some((table, lock))
    }
}

/// Lists the values that `value` may have without its conditions, or `None` if they are too many.
fn alternatives(value: &Value) -> Option<Vec<Value>> {
    let either = |parts: &[Value]| Some(parts.iter().map(alternatives).collect::<Option<Vec<_>>>()?.concat());
    let combinations = |parts: Vec<&Value>| {
        parts.into_iter().try_fold(vec![Vec::new()], |all: Vec<Vec<Value>>, part| {
            let part = alternatives(part).filter(|part| part.len() * all.len() <= ENTRIES_MAX)?;
            Some(
                all.iter()
                    .flat_map(|start| part.iter().map(|it| [&start[..], std::slice::from_ref(it)].concat()))
                    .collect(),
            )
        })
    };
    match value {
        Value::If(parts) => either(&parts[1..]),
        Value::Operation(name, Type::Int(_), operands) if name == ".min" || name == ".max" => either(operands),
        Value::Tuple(_) => Some(combinations(value.parts())?.into_iter().map(Value::tuple).collect()),
        Value::Made(name, fields) => {
            let made = |values| Value::made(name, fields.iter().map(|(name, _)| name.clone()).zip(values).collect());
            Some(combinations(value.parts())?.into_iter().map(made).collect())
        }
        other => Some(vec![other.clone()]),
    }
}

fn reads_item(value: &Value) -> bool {
    list_of(value).is_some() || value.parts().into_iter().any(reads_item)
}

impl Reader<'_> {
    /// Returns the locks with which a `scan` can be partitioned, although some steps access entries with different keys.
    ///
    /// # Errors
    /// Returns the first access whose key cannot be listed beforehand, or another use of the state.
    pub fn locking(&self, init: &str, step: &str) -> Result<Locking, Unknown> {
        let (items, mut state) = (&self.subset.items, self.subset.state(init, step)?);
        state.share_constants();
        let mut leaves = Vec::new();
        self.list_entries((&state, step), Variants::new(), &mut leaves)?;
        let entries = Vec::from_iter(leaves.iter().flat_map(|(_, entries)| entries));
        let (mut positions, mut tables) = (Vec::new(), Vec::new());
        for name in BTreeSet::from_iter(entries.iter().map(|entry| &entry.table)) {
            let own = Vec::from_iter(entries.iter().copied().filter(|entry| entry.table == *name));
            let path = path_of(name);
            let ty = state.type_at(&path).filter(|ty| items.is_key(&ty.argument(0)) && !items.implements("borrow"));
            let ty = ty
                .filter(|ty| types::stream_type(ty).is_some())
                .ok_or_else(|| unknown::UNTYPED_TABLE.at(&own[0].text))?;
            let position = self.position(&ty.argument(0), &own)?;
            positions.push((name.clone(), position.clone()));
            tables.push((path, position));
        }
        let cases = self.cases(&leaves, &positions, 0)?;
        let closures = print::keys(self, &entries, &positions).zip(print::table(&tables));
        let (keys, table) = closures.ok_or_else(|| unknown::UNLISTED_KEY.at("the step"))?;
        Ok(Locking { keys, table, tables, cases })
    }

    /// Lists the entries that a step may access for the elements that have these `variants`.
    fn entries(&self, (state, step): (&Part, &str), variants: &Variants) -> Result<Vec<Entry>, Unknown> {
        let accesses = self.subset.with(step, |step| {
            let mut evaluator = Evaluator::new(&self.subset.items).listing_items();
            let element = self.argument(&Value::Element, Passed::ByValue, step.parameters.get(1));
            evaluator.step(step, state, Typed { value: self.with_variants(Value::Element, variants), ..element })?;
            Ok(evaluator.accesses)
        })?;
        let mut entries: Vec<Entry> = Vec::new();
        for Access { table, entry, text, .. } in &accesses {
            for key in alternatives(&entry.value).ok_or_else(|| unknown::TOO_LARGE.at(text))? {
                let key = with_numbered_items(&key, &Default::default());
                if key != Value::Never && !entries.iter().any(|known| known.table == *table && known.key == key) {
                    entries.push(Entry { variants: variants.clone(), table: table.clone(), key, text: text.clone() });
                }
            }
        }
        Ok(entries)
    }

    /// Adds the entries for each case of the elements that have these `variants` to `leaves`.
    fn list_entries(
        &self,
        (state, step): (&Part, &str),
        variants: Variants,
        leaves: &mut Vec<(Variants, Vec<Entry>)>,
    ) -> Result<(), Unknown> {
        let entries = self.entries((state, step), &variants)?;
        if entries.len() > ENTRIES_MAX || leaves.len().max(variants.len()) > ENTRIES_MAX {
            return Err(unknown::TOO_LARGE.at("the step"));
        }
        let decided = Vec::from_iter(variants.iter().map(|(subject, _)| subject.clone()));
        let is_own_enum = |(subject, _): &(&Value, &str)| {
            !reads_item(subject) && print::is_printable(self, subject) && matches!(self.type_of(subject), Type::Own(_))
        };
        let undecided = entries.iter().filter_map(|entry| entry.key.undecided(&decided)).find(is_own_enum);
        let Some((subject, variant)) = undecided else {
            leaves.push((variants, entries));
            return Ok(());
        };
        self.subset.variants(variant).into_iter().try_for_each(|case| {
            self.list_entries((state, step), [&variants[..], &[(subject.clone(), case.into())]].concat(), leaves)
        })
    }

    /// Rebuilds `value`, a part of the element, so that its enums are known to have these `variants`.
    fn with_variants(&self, value: Value, variants: &Variants) -> Value {
        fn contains(value: &Value, part: &Value) -> bool {
            value == part || value.parts().into_iter().any(|inner| contains(inner, part))
        }
        let made = |name: &str, field: &dyn Fn(&str) -> Value| {
            let fields = self.subset.fields_of(name).into_iter();
            Value::made(name, fields.map(|name| (name.clone(), self.with_variants(field(&name), variants))).collect())
        };
        if let Some((_, variant)) = variants.iter().find(|(subject, _)| *subject == value) {
            return made(variant, &|field| value.payload(variant, field));
        }
        match self.type_of(&value).owned() {
            _ if !variants.iter().any(|(subject, _)| contains(subject, &value)) => value,
            Type::Tuple(items) => Value::tuple(
                (0..items.len()).map(|at| self.with_variants(value.field(&at.to_string()), variants)).collect(),
            ),
            Type::Own(name) if self.subset.items.constructor(&name).is_some() => {
                made(&name, &|field| value.field(field))
            }
            _ => value,
        }
    }

    /// Returns the part of a table's keys that is known for all of them.
    fn position(&self, ty: &Type, entries: &[&Entry]) -> Result<Vec<String>, Unknown> {
        let is_known = |lock: &Value| is_fresh_id(lock) || print::is_printable(self, lock);
        let Some(partial) = entries.iter().find(|entry| !is_known(&entry.key)) else { return Ok(Vec::new()) };
        let has_prefix = match ty {
            Type::Tuple(_) => true,
            Type::Own(name) => self
                .subset
                .fields_of(name)
                .first()
                .is_some_and(|field| field == "0" && print::can_serialize(self, name, field)),
            _ => false,
        };
        match has_prefix && entries.iter().all(|entry| is_known(&entry.key.field("0"))) {
            true => Ok(vec!["0".into()]),
            false => Err(unknown::UNLISTED_KEY.at(&partial.text)),
        }
    }

    /// Arranges `leaves`, which agree on their first `depth` variants. Checks that those with several keys name each entry completely.
    fn cases(
        &self,
        leaves: &[(Variants, Vec<Entry>)],
        positions: &[Position],
        depth: usize,
    ) -> Result<LockCases, Unknown> {
        let (variants, entries) = &leaves[0];
        if let Some((subject, _)) = variants.get(depth) {
            let arms = leaves.chunk_by(|one, other| one.0[depth] == other.0[depth]);
            let arms = arms.map(|arm| Ok((arm[0].0[depth].1.clone(), self.cases(arm, positions, depth + 1)?)));
            return Ok(LockCases::Match(subject.clone(), arms.collect::<Result<_, Unknown>>()?));
        }
        let (mut locks, mut partial) = (Vec::new(), None);
        for (entry, (_, lock)) in entries.iter().filter_map(|entry| Some((entry, entry.lock(positions)?))) {
            partial = partial.or((!print::is_printable(self, &entry.key)).then_some(entry));
            locks.extend((!locks.contains(&lock)).then_some(lock));
        }
        let (listed, fixed): (Vec<_>, Vec<_>) = locks.into_iter().partition(reads_item);
        match partial.filter(|_| fixed.len() > 1 || !listed.is_empty()) {
            Some(entry) => Err(unknown::UNLISTED_KEY.at(&entry.text)),
            None => Ok(LockCases::Keys(fixed, listed.len())),
        }
    }
}
