//! The routing key for the events of a `scan` with locks.
//!
//! Any key is correct, because an event that starts at another partition is forwarded to its first lock. That message is saved if the
//! routing key is the first lock: the only key, or the largest of several integers.

use super::{Cases, Search, print};
use crate::Key;
use crate::analyses::lineage::Memo;
use suki_ir::Ty;
use suki_subset::{Container, LockCases, Type, Value};

/// Returns the key by which events with these locks are routed.
pub(crate) fn first_lock(memo: &Memo, locks: &LockCases, element: &Ty) -> Option<Key> {
    let subset = memo.subset();
    let mut search = Search::new(subset, element);
    let mut types = Vec::new();
    let cases = search.first_locks(locks, &[], &mut types);
    search.mixes_types = types.iter().any(|ty| *ty != types[0]);
    print::key(&search, &memo.functions, &cases, types.first()?)
}

impl Search<'_> {
    /// Returns the first lock of each case within these `variants`, and adds its type to `types`.
    fn first_locks(&self, locks: &LockCases, variants: &[(Value, String)], types: &mut Vec<Type>) -> Cases {
        let keys = match locks {
            LockCases::Keys(keys, _) => keys,
            LockCases::Match(subject, arms) => {
                let arm = |(variant, locks): &(String, LockCases)| {
                    let variants = [variants, &[(subject.clone(), variant.clone())]].concat();
                    (variant.clone(), self.first_locks(locks, &variants, types))
                };
                return Cases::Match(subject.clone(), arms.iter().map(arm).collect());
            }
        };
        // A key within an `Option` is not always there.
        let is_total = |key: &&Value| key.undecided(&Vec::from_iter(variants.iter().map(|it| it.0.clone()))).is_none();
        let larger = |one: Value, other: Value| match self.reader.type_of(&one) {
            ty @ Type::Int(_) if ty == self.reader.type_of(&other) => {
                Value::Operation(".max".into(), ty, vec![one, other])
            }
            _ => one,
        };
        let is_number = |field: &Value| matches!(self.reader.type_of(field), Type::Int(Some("u64" | "u32")));
        let key = keys.iter().filter(is_total).cloned().reduce(larger);
        let key = key.or_else(|| self.fields_within(variants).find(is_number));
        let is_list = |field: &Value| {
            matches!(self.reader.type_of(field), Type::Std(Container::Vec, _)) && self.reader.hashable(field).is_ok()
        };
        let key = key.or_else(|| self.fields_within(variants).find(is_list));
        types.extend(key.iter().map(|key| self.reader.type_of(key).owned()));
        key.map_or(Cases::Free, Cases::Value)
    }
}
