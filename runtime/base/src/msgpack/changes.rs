//! Finds the stored values that a new type accepts but changes: a rounded float, a duplicate in a set, or a variant that becomes `other`.
//!
//! The old type is unknown, so the stored encoding is compared with the new one. Hash tables have no order, so their elements cannot be
//! paired. Instead, all values at one path form a multiset, which the new values at that path must contain.

use super::{Error, Input, Observations, decode};
use serde::de::{Deserialize, Deserializer, MapAccess, SeqAccess, Visitor};
use std::collections::BTreeMap;
use std::fmt;

/// Changed values at one path.
#[derive(Debug)]
pub struct Change {
    /// The innermost declared field or variant, if any.
    pub field: Option<&'static str>,
    /// The number of values.
    pub count: usize,
    /// The first of these changes, as a clause.
    pub why: String,
}

/// Compares two encodings. `seen` describes the decoding of `stored`. Its unknown fields are reported elsewhere, and so may be missing.
///
/// # Errors
/// Fails if an encoding is invalid.
pub fn changes(stored: &[u8], recoded: &[u8], seen: &Observations) -> Result<Vec<Change>, Error> {
    let tree = |bytes| decode::<Node>(&mut Input::of_bytes(bytes, u32::MAX));
    Ok(compare(&[&tree(stored)?], &[&tree(recoded)?], None, seen))
}

/// A value without its type. Equal numbers have one form.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Node {
    Nil,
    Bool(bool),
    Unsigned(u128),
    Negative(i128),
    Float(u64),
    Text(Vec<u8>),
    List(Vec<Node>),
    Map(Vec<(Node, Node)>),
}

/// The components of the values at one path.
#[derive(Default)]
struct Components<'a> {
    scalars: BTreeMap<&'a Node, usize>,
    lists: usize,
    /// The elements of lists, and the keys and values of the entries without a name.
    unnamed: [Vec<&'a Node>; 3],
    named: BTreeMap<&'a [u8], Vec<&'a Node>>,
}

impl<'a> Components<'a> {
    fn of(nodes: &[&'a Node]) -> Self {
        let mut all = Components::default();
        for node in nodes {
            match node {
                Node::Nil => {}
                Node::List(elements) => {
                    all.lists += 1;
                    all.unnamed[0].extend(elements);
                }
                Node::Map(entries) => entries.iter().for_each(|(key, value)| all.add_entry(key, value)),
                scalar => *all.scalars.entry(scalar).or_default() += 1,
            }
        }
        all
    }

    fn add_entry(&mut self, key: &'a Node, value: &'a Node) {
        if let Node::Text(name) = key {
            self.named.entry(name).or_default().push(value);
        } else {
            self.unnamed[1].push(key);
            self.unnamed[2].push(value);
        }
    }

    fn values(&self, name: &[u8]) -> &[&'a Node] {
        self.named.get(name).map_or(&[], Vec::as_slice)
    }
}

fn compare(old: &[&Node], new: &[&Node], field: Option<&'static str>, seen: &Observations) -> Vec<Change> {
    if old.is_empty() || old == new {
        return Vec::new();
    }
    let (old, mut new, mut changes) = (Components::of(old), Components::of(new), Vec::new());
    for (scalar, count) in &old.scalars {
        let count = count.saturating_sub(new.scalars.get(scalar).copied().unwrap_or(0));
        let is_alias = |name| declared(name, seen).is_some_and(|name| !seen.unknown_variants.contains(name));
        if count > 0 && !matches!(scalar, Node::Text(name) if is_alias(name)) {
            changes.push(Change { field, count, why: format!("it does not keep {scalar}") });
        }
    }
    if new.lists < old.lists {
        // A struct can read a tuple.
        new.unnamed[0].extend(new.named.values().flatten());
    }
    for (at, (old, new)) in old.unnamed.iter().zip(&new.unnamed).enumerate() {
        if new.len() >= old.len() {
            changes.extend(compare(old, new, field, seen));
        } else if at < 2 {
            let why = format!("it keeps {} of {} elements", new.len(), old.len());
            changes.push(Change { field, count: old.len() - new.len(), why });
        }
    }
    changes.extend(old.named.keys().flat_map(|name| compare_named(name, [&old, &new], field, seen)));
    changes
}

/// Compares the values of a field, a variant or a map entry.
fn compare_named(
    name: &[u8],
    [old, new]: [&Components<'_>; 2],
    outer: Option<&'static str>,
    seen: &Observations,
) -> Vec<Change> {
    let (before, after, field) = (old.values(name), new.values(name), declared(name, seen));
    let count = before.iter().filter(|value| ***value != Node::Nil).count().saturating_sub(after.len());
    if after.len() >= before.len() || (count == 0 && field.is_none()) {
        return compare(before, after, field.or(outer), seen);
    }
    if seen.unknown_fields.keys().any(|(_, unknown)| unknown.as_bytes() == name) {
        return Vec::new();
    }
    if field.is_none() {
        return vec![Change { field: outer, count, why: format!("it does not keep {}", Node::Text(name.into())) }];
    }
    // The type has read this name. Either it writes another one, or it omits a default, which the check of the round trip covers.
    let gained = new.named.iter().filter(|(other, values)| values.len() > old.values(other).len());
    gained
        .map(|(_, values)| compare(before, &[after, values].concat(), field, seen))
        .min_by_key(Vec::len)
        .unwrap_or_default()
}

fn declared(name: &[u8], seen: &Observations) -> Option<&'static str> {
    seen.declared.get(str::from_utf8(name).ok()?).copied()
}

impl fmt::Display for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Node::Bool(value) => value.fmt(f),
            Node::Unsigned(value) => value.fmt(f),
            Node::Negative(value) => value.fmt(f),
            Node::Float(bits) => write!(f, "{:?}", f64::from_bits(*bits)),
            Node::Text(text) => write!(f, "{:?}", String::from_utf8_lossy(&text[..text.len().min(80)])),
            Node::Nil | Node::List(_) | Node::Map(_) => f.write_str("a value"),
        }
    }
}

impl<'de> Deserialize<'de> for Node {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Node, D::Error> {
        from.deserialize_any(AnyNode)
    }
}

struct AnyNode;

fn integer(value: i128) -> Node {
    u128::try_from(value).map_or(Node::Negative(value), Node::Unsigned)
}

macro_rules! leaves {
    ($($method:ident($($value:ident: $type:ty)?) => $node:expr;)*) => {
        $(fn $method<E>(self, $($value: $type)?) -> Result<Node, E> { Ok($node) })*
    };
}

impl<'de> Visitor<'de> for AnyNode {
    type Value = Node;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a stored value")
    }

    leaves! {
        visit_unit() => Node::Nil;
        visit_bool(x: bool) => Node::Bool(x);
        visit_u64(x: u64) => integer(x.into());
        visit_i64(x: i64) => integer(x.into());
        visit_u128(x: u128) => Node::Unsigned(x);
        visit_i128(x: i128) => integer(x);
        visit_f64(x: f64) => if x.fract() == 0.0 && x.abs() < 1e38 { integer(x as i128) } else { Node::Float(x.to_bits()) };
        visit_str(x: &str) => Node::Text(x.into());
        visit_bytes(x: &[u8]) => Node::Text(x.into());
    }

    fn visit_some<D: Deserializer<'de>>(self, inner: D) -> Result<Node, D::Error> {
        Node::deserialize(inner)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Node, A::Error> {
        std::iter::from_fn(|| list.next_element().transpose()).collect::<Result<_, _>>().map(Node::List)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Node, A::Error> {
        std::iter::from_fn(|| map.next_entry().transpose()).collect::<Result<_, _>>().map(Node::Map)
    }
}
