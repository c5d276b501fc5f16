//! Routing keys for values that only some variants of an enum have.
//!
//! An operator such as `filter_map(|ack| match ack { Ack::Seen { id } => Some(id), _ => None })` needs its input partitioned by `id`, but
//! the sender must route the other variants too. Any field can route them. One with the same name is preferred, so that the readers of
//! different variants demand the same key, and share one channel.

use super::{Cases, Search, print};
use crate::Key;
use crate::analyses::lineage::Functions;
use suki_ir::Ty;
use suki_subset::{Subset, Value};

/// Returns a key that equals `value` for each `element` for which that is defined.
///
/// Fails if another variant has no field of the right type. A constant would send all of its elements to one partition, and they
/// may well be most of the stream.
pub(in crate::analyses::lineage) fn key_for(
    (subset, functions): (&Subset, &Functions),
    value: &Value,
    element: &Ty,
) -> Option<Key> {
    let search = Search { accesses: vec![("", value)], ..Search::new(subset, element) };
    let (mut cases, ty) = search.key_at(&vec![("", Vec::new())])?;
    search.fill(&mut cases, value, &[])?;
    print::key(&search, functions, &cases, &ty)
}

fn last_field(value: &Value) -> Option<&str> {
    if let Value::Field(_, name) | Value::Payload(_, _, name) = value { Some(name) } else { None }
}

impl Search<'_> {
    /// Gives each free case a substitute for `value`. The enclosing cases have these `variants`.
    fn fill(&self, cases: &mut Cases, value: &Value, variants: &[(Value, String)]) -> Option<()> {
        match cases {
            Cases::Value(_) => {}
            Cases::Free => *cases = Cases::Value(self.substitute(value, variants)?),
            Cases::Match(subject, arms) => {
                for (variant, arm) in arms {
                    self.fill(arm, value, &[variants, &[(subject.clone(), variant.clone())]].concat())?;
                }
            }
        }
        Some(())
    }

    /// Returns fields of an element with these `variants` that have the type of `value`.
    fn substitute(&self, value: &Value, variants: &[(Value, String)]) -> Option<Value> {
        match value {
            Value::Tuple(items) => {
                items.iter().map(|item| self.substitute(item, variants)).collect::<Option<_>>().map(Value::Tuple)
            }
            // A field that several variants have.
            Value::If(parts) => self.substitute(&parts[1], variants),
            _ if print::fields(value).is_some() => Some(value.clone()),
            _ => {
                let ty = self.reader.type_of(value);
                let alike = self.fields_within(variants).filter(|field| self.reader.type_of(field) == ty);
                alike.min_by_key(|field| last_field(field) != last_field(value))
            }
        }
    }
}
