//! Keys that a plan adds, which select fields of an element through serde.

use super::client;
use super::serde_path::{HiddenField, SerdePath};
use serde::ser::{Serialize, Serializer};
use std::cell::RefCell;
// The only error is that the element has no such field.
use std::fmt::Error as Absent;
use suki_ir::Closure;
use suki_ir::blocks::{BLOCK, block_field};
use suki_ir::projection::{Projection, VARIANT};
use suki_physical::Partitions;
use suki_runtime::route::{part_of_encoded, striped_part_of_encoded};
use suki_runtime::{ser_compounds, ser_methods};

/// A key made of fields: `|x| (x.1.slot.clone(), x.0)`.
///
/// Once it is [resolved](Self::resolved) for a type, it has the encoding, and so the partition, of the compiled closure's key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Picks {
    /// One field, by its path; an empty path is the element itself.
    One(Vec<String>),
    /// Several.
    Tuple(Vec<Picks>),
    /// The block of a position, which is a `u64`.
    Block(Box<Picks>),
    /// Who sends the element.
    Sender(Sender),
    /// See [`Projection::Zeros`].
    Zeros(usize),
    /// Pairs of a variant, which adds nothing to the key, and the key of the elements that have it.
    Cases(Vec<Picks>),
}

impl From<Projection> for Picks {
    fn from(projection: Projection) -> Self {
        let case = |(variant, key): (_, Projection)| Picks::Tuple(vec![Picks::One(variant), key.into()]);
        match projection {
            Projection::Part(path) => Picks::One(path),
            Projection::Tuple(items) => Picks::Tuple(items.into_iter().map(Picks::from).collect()),
            Projection::Zeros(count) => Picks::Zeros(count),
            Projection::Cases(cases) => Picks::Cases(cases.into_iter().map(case).collect()),
        }
    }
}

/// What an element arrives with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Sender {
    /// This member.
    Member(u32),
    /// The client that sends now.
    Client,
    /// The client with this number.
    OtherClient(u64),
}

impl Picks {
    /// Reads a closure; none if it does anything else.
    ///
    /// Its text is canonical: one space at most between words.
    pub fn of(key: &Closure) -> Option<Picks> {
        if let Some(path) = block_field(key) {
            let path = path.iter().map(|field| field.trim_start_matches("r#").to_string());
            return Some(Picks::Block(Box::new(Picks::One(path.collect()))));
        }
        let (parameter, body) = key.text().strip_prefix('|')?.split_once('|')?;
        Self::read(parameter.trim(), body.trim())
    }

    fn read(parameter: &str, text: &str) -> Option<Picks> {
        if let Some(items) = text.strip_prefix('(').and_then(|text| text.strip_suffix(')')) {
            let items = split(items)?;
            let is_tuple = items.len() != 1 || text.ends_with(",)") || text.ends_with(", )");
            let mut read: Vec<Picks> =
                items.into_iter().map(|item| Self::read(parameter, item)).collect::<Option<_>>()?;
            return if is_tuple { Some(Picks::Tuple(read)) } else { read.pop() };
        }
        let text = text.trim_start_matches(['*', '&']);
        let text = text.strip_suffix(".clone()").unwrap_or(text);
        let mut path = text.split('.').map(|name| name.trim().trim_start_matches("r#"));
        let is_name =
            |part: &str| !part.is_empty() && part.chars().all(|letter| letter.is_alphanumeric() || letter == '_');
        if path.next() != Some(parameter) || !path.clone().all(is_name) {
            return None;
        }
        Some(Picks::One(path.map(String::from).collect()))
    }

    /// Translates the Rust fields in this key into those that serde shows of the type that rustc calls `ty`.
    pub fn resolved(&self, ty: &'static str) -> Result<Picks, HiddenField> {
        Ok(match self {
            Picks::One(path) => Picks::One(SerdePath::of(ty, path)?.segments),
            Picks::Tuple(items) => Picks::Tuple(items.iter().map(|item| item.resolved(ty)).collect::<Result<_, _>>()?),
            Picks::Block(position) => Picks::Block(Box::new(position.resolved(ty)?)),
            // The paths of cases consist of positions already.
            Picks::Cases(_) | Picks::Sender(_) | Picks::Zeros(_) => self.clone(),
        })
    }

    /// The same key of elements that do not have their sender yet.
    pub fn before(self, sender: Sender) -> Picks {
        match self {
            Picks::One(path) => match path.split_first() {
                Some((first, [])) if first == "0" => Picks::Sender(sender),
                Some((first, rest)) if first == "1" => Picks::One(rest.to_vec()),
                _ => Picks::Tuple(vec![Picks::Sender(sender), Picks::One(Vec::new())]),
            },
            Picks::Tuple(items) => Picks::Tuple(items.into_iter().map(|item| item.before(sender)).collect()),
            Picks::Cases(cases) => Picks::Cases(cases.into_iter().map(|case| case.before(sender)).collect()),
            Picks::Block(position) => Picks::Block(Box::new(position.before(sender))),
            Picks::Sender(_) | Picks::Zeros(_) => self,
        }
    }

    /// The same key of values that have the element behind these fields.
    pub fn behind(&self, fields: &[String]) -> Picks {
        match self {
            Picks::One(path) => Picks::One([fields, path].concat()),
            Picks::Tuple(items) => Picks::Tuple(items.iter().map(|item| item.behind(fields)).collect()),
            Picks::Cases(cases) => Picks::Cases(cases.iter().map(|case| case.behind(fields)).collect()),
            Picks::Block(position) => Picks::Block(Box::new(position.behind(fields))),
            Picks::Sender(_) | Picks::Zeros(_) => self.clone(),
        }
    }

    /// The key of an element as the wire has it; none if it lacks a field.
    pub fn encoded<T: Serialize + ?Sized>(&self, element: &T) -> Option<Vec<u8>> {
        let mut key = Vec::new();
        self.write(element, &mut key).ok()?;
        Some(key)
    }

    /// Returns the partition that handles an element.
    ///
    /// # Panics
    /// Panics if serde does not show the key, because any partition could be the wrong one.
    pub fn part<T: Serialize + ?Sized>(&self, element: &T, parts: Partitions) -> u32 {
        self.part_if_present(element, parts).unwrap_or_else(|| missing_key(std::any::type_name::<T>()))
    }

    /// Returns the partition that handles an element, unless the element lacks a field.
    #[inline]
    pub fn part_if_present<T: Serialize + ?Sized>(&self, element: &T, parts: Partitions) -> Option<u32> {
        thread_local!(static SCRATCH: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) });
        if parts.count <= 1 {
            return Some(0);
        }
        SCRATCH.with_borrow_mut(|key| {
            key.clear();
            self.write(element, key).ok().map(|()| owner(key, parts))
        })
    }

    fn write<T: Serialize + ?Sized>(&self, element: &T, key: &mut Vec<u8>) -> Result<(), Absent> {
        match self {
            Picks::One(path) => element.serialize(Field { path, key }),
            Picks::Tuple(items) => items.iter().try_for_each(|item| item.write(element, key)),
            Picks::Block(position) => {
                let start = key.len();
                position.write(element, key)?;
                let bytes: &mut [u8; 8] = (&mut key[start..]).try_into().map_err(|_| Absent)?;
                *bytes = (u64::from_le_bytes(*bytes) / BLOCK).to_le_bytes();
                Ok(())
            }
            Picks::Zeros(count) => {
                key.resize(key.len() + count, 0);
                Ok(())
            }
            Picks::Cases(cases) => cases.iter().find_map(|case| case.write(element, key).ok()).ok_or(Absent),
            Picks::Sender(Sender::Member(member)) => Field { path: &[], key }.leaf(&member.to_le_bytes()),
            Picks::Sender(Sender::OtherClient(client)) => Field { path: &[], key }.leaf(&client.to_le_bytes()),
            Picks::Sender(Sender::Client) => Field { path: &[], key }.leaf(&client::sending().number().to_le_bytes()),
        }
    }
}

#[cold]
fn missing_key(ty: &str) -> ! {
    panic!("cannot partition a `{ty}`: serde does not write the field of its key. Run the program with `--plan source`")
}

/// Returns the partition that handles a key with this encoding.
#[inline]
pub(super) fn owner(key: &[u8], parts: Partitions) -> u32 {
    if parts.is_striped { striped_part_of_encoded(key, parts.count) } else { part_of_encoded(key, parts.count) }
}

/// The items of a tuple's text.
fn split(text: &str) -> Option<Vec<&str>> {
    let (mut items, mut depth, mut start) = (Vec::new(), 0u32, 0);
    for (at, letter) in text.char_indices() {
        match letter {
            '(' => depth += 1,
            ')' => depth = depth.checked_sub(1)?,
            ',' if depth == 0 => {
                items.push(text[start..at].trim());
                start = at + 1;
            }
            _ => {}
        }
    }
    let last = text[start..].trim();
    items.extend((!last.is_empty()).then_some(last));
    Some(items)
}

/// On the way to a field, and then through all of it: it is written in the layout that messages have.
struct Field<'a> {
    path: &'a [String],
    key: &'a mut Vec<u8>,
}

impl<'a> Field<'a> {
    /// A value without fields.
    fn leaf(self, bytes: &[u8]) -> Result<(), Absent> {
        if !self.path.is_empty() {
            return Err(Absent);
        }
        self.key.extend_from_slice(bytes);
        Ok(())
    }

    /// The fields of a struct or tuple, of which the path names one.
    fn fields(self) -> Result<Fields<'a>, Absent> {
        Ok(Fields { is_found: self.path.is_empty(), field: self, next: 0, is_skipped: false })
    }

    /// Enters a variant whose encoding starts with `tag`. If the path leads into it, the tag is not written.
    fn variant(self, position: u32, tag: &[u8]) -> Result<Fields<'a>, Absent> {
        match self.path.split_first() {
            Some((first, path)) if first.strip_prefix(VARIANT).is_some_and(|it| it.parse() == Ok(position)) => {
                Ok(Fields { is_skipped: path.is_empty(), ..Field { path, key: self.key }.fields()? })
            }
            _ => self.items(tag),
        }
    }

    /// Enters a list, a map or a variant, after its length or number.
    fn items(self, before: &[u8]) -> Result<Fields<'a>, Absent> {
        Field { path: self.path, key: &mut *self.key }.leaf(before)?;
        self.fields()
    }
}

struct Fields<'a> {
    field: Field<'a>,
    next: usize,
    is_found: bool,
    /// Whether the path ends at the variant that has these fields.
    is_skipped: bool,
}

impl Fields<'_> {
    fn field<T: Serialize + ?Sized>(&mut self, name: Option<&str>, value: &T) -> Result<(), Absent> {
        let at = self.next;
        self.next += 1;
        let path = match self.field.path.split_first() {
            None if self.is_skipped => return Ok(()),
            None => &[],
            Some((first, rest))
                if first.parse().map_or_else(|_| name == Some(first), |position: usize| position == at) =>
            {
                rest
            }
            Some(_) => return Ok(()),
        };
        self.is_found = true;
        value.serialize(Field { path, key: self.field.key })
    }

    fn only<T: Serialize + ?Sized>(mut self, value: &T) -> Result<(), Absent> {
        self.field(None, value)?;
        self.done()
    }

    fn done(self) -> Result<(), Absent> {
        if self.is_found { Ok(()) } else { Err(Absent) }
    }
}

ser_compounds! {
    impl for Fields<'_> => Result<(), Absent>;
    end(self) => self.done();
    SerializeStruct(name, value) => self.field(Some(name), value);
    SerializeSeq(value) | SerializeTuple(value) | SerializeTupleStruct(value) | SerializeTupleVariant(value)
        | SerializeMap(value) | SerializeStructVariant(_, value) => self.field(None, value);
}

impl<'a> Serializer for Field<'a> {
    type Ok = ();
    type Error = Absent;
    type SerializeSeq = Fields<'a>;
    type SerializeTuple = Fields<'a>;
    type SerializeTupleStruct = Fields<'a>;
    type SerializeTupleVariant = Fields<'a>;
    type SerializeMap = Fields<'a>;
    type SerializeStruct = Fields<'a>;
    type SerializeStructVariant = Fields<'a>;

    ser_methods! {
        self;
        serialize_i8(x) | serialize_i16(x) | serialize_i32(x) | serialize_i64(x) | serialize_i128(x)
            | serialize_u8(x) | serialize_u16(x) | serialize_u32(x) | serialize_u64(x) | serialize_u128(x)
            | serialize_f32(x) | serialize_f64(x) => self.leaf(&x.to_le_bytes());
        serialize_bool(value) => self.leaf(&[value.into()]);
        serialize_char(value) => self.leaf(value.encode_utf8(&mut [0; 4]).as_bytes());
        serialize_str(value) => self.serialize_bytes(value.as_bytes());
        serialize_none() => self.variant(0, &[0])?.done();
        serialize_some(value) => self.variant(1, &[1])?.only(value);
        serialize_unit() | serialize_unit_struct(_) => self.leaf(&[]);
        serialize_unit_variant(_, at, _) => self.variant(at, &at.to_le_bytes())?.done();
        serialize_newtype_variant(_, at, _, value) => self.variant(at, &at.to_le_bytes())?.only(value);
        serialize_tuple(_) | serialize_tuple_struct(_, _) | serialize_struct(_, _) => self.fields();
        serialize_tuple_variant(_, at, _, _) | serialize_struct_variant(_, at, _, _)
            => self.variant(at, &at.to_le_bytes());
        serialize_map(length) => self.serialize_seq(length);
    }

    fn is_human_readable(&self) -> bool {
        false
    }
    fn serialize_bytes(self, value: &[u8]) -> Result<(), Absent> {
        let Field { path, key } = self;
        Field { path, key: &mut *key }.leaf(&(value.len() as u64).to_le_bytes())?;
        Field { path, key }.leaf(value)
    }
    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, _: &'static str, value: &T) -> Result<(), Absent> {
        self.fields()?.only(value)
    }
    fn serialize_seq(self, length: Option<usize>) -> Result<Fields<'a>, Absent> {
        // A path leads on to the first element, or to the first key of a map, by `0`.
        if self.path.is_empty() { self.items(&(length.ok_or(Absent)? as u64).to_le_bytes()) } else { self.fields() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde::{Deserialize, Serialize};
    use suki_ir::projection::Layouts;
    use suki_ir::{Quoted, Span, Ty};
    use suki_runtime::route::{part_of, striped_part_of};

    #[derive(Clone, Serialize, Deserialize)]
    struct Vote {
        slot: u64,
        text: String,
    }

    fn picks(text: &str) -> Option<Picks> {
        Picks::of(&Quoted::from_canonical(text, Span::NONE))
    }

    #[test]
    fn a_picked_key_has_the_part_of_the_compiled_one() {
        type Votes = (u32, Vote);
        type Part = fn(&Votes) -> u32;
        let parts = Partitions { count: 1_000, is_striped: false };
        let keys: [(&str, Part); 6] = [
            ("|x| x.1.slot / 64_u64", |x| part_of(&(x.1.slot / 64), 1_000)),
            ("|x| x.1.slot.clone()", |x| part_of(&x.1.slot, 1_000)),
            ("|x| x.0", |x| part_of(&x.0, 1_000)),
            ("|x| (x.1.text.clone(), x.0.clone())", |x| part_of(&(x.1.text.clone(), x.0), 1_000)),
            ("|x| ((x.1.slot,), x.1.clone())", |x| part_of(&((x.1.slot,), x.1.clone()), 1_000)),
            ("|x| x.clone()", |x| part_of(x, 1_000)),
        ];
        for (text, compiled) in keys {
            let picks = picks(text).expect(text);
            for slot in 0..200 {
                let vote = (7, Vote { slot, text: format!("number {slot}") });
                assert_eq!(picks.part(&vote, parts), compiled(&vote), "{text}");
            }
        }
    }

    #[test]
    fn a_picked_key_is_striped_like_the_compiled_one() {
        let (picks, parts) = (picks("|x| x.slot.clone()").unwrap(), Partitions { count: 7, is_striped: true });
        for slot in 0..20 {
            assert_eq!(picks.part(&Vote { slot, text: String::new() }, parts), striped_part_of(&slot, 7));
        }
    }

    #[test]
    fn a_key_by_variant_has_the_encoding_of_the_compiled_one() {
        #[derive(Serialize)]
        #[serde(rename_all = "lowercase", rename_all_fields = "UPPERCASE")]
        enum Op {
            Put { text: String, name: String },
            Cast(u8, Vote),
            Get(Option<String>),
            Ping,
        }
        let items = "struct Vote { slot: u64, text: String }
            enum Op { Put { text: String, name: String }, Cast(u8, Vote), Get(Option<String>), Ping }";
        let (layouts, element) =
            (Layouts::of(&suki_ir::parse(items).0), Ty::Tuple(vec![Ty::path("u32"), Ty::path("Op")]));
        let picks =
            |text: &str| layouts.key_by_variant(&Quoted::from_canonical(text, Span::NONE), &element).map(Picks::from);
        let text = "|x| match &x.1 { Op::Put { name: y, .. } => y.clone(), Op::Cast(_, y, ..) => y.text.clone(), \
            Op::Get(y) => match &y { Option::Some(y, ..) => y.clone(), Option::None { .. } => String::new() }, \
            Op::Ping { .. } => String::new() }";
        let (key, name) = (picks(text).unwrap(), || "name".to_string());
        for (op, expected) in [
            (Op::Put { text: "text".into(), name: name() }, "name"),
            (Op::Cast(1, Vote { slot: 2, text: name() }), "name"),
            (Op::Get(Some(name())), "name"),
            (Op::Get(None), ""),
            (Op::Ping, ""),
        ] {
            let parts = Partitions { count: 1_000, is_striped: false };
            assert_eq!(key.part_if_present(&(7, &op), parts), Some(part_of(&expected, 1_000)));
            assert_eq!(key.clone().before(Sender::Member(7)).encoded(&op), key.encoded(&(7, &op)));
        }
        for arm in [
            "Op::Get(y) if y.is_some() => y",
            "Op::Cast(0, y) => y",
            "Op::Cast(.., y) => y",
            "Op::Cast(ZERO, y) => y",
            "Op::Get(y) => y.is_some()",
        ] {
            assert_eq!(picks(&format!("|x| match &x.1 {{ {arm} }}")), None, "{arm}");
        }
    }

    #[test]
    #[should_panic(expected = "cannot partition")]
    fn an_absent_field_has_no_partition() {
        picks("|x| x.2").unwrap().part(&(1, 2), Partitions { count: 2, is_striped: false });
    }

    #[test]
    fn other_closures_are_no_picks() {
        for text in ["|x| x.0 + 1", "|x| f(x.0)", "|x| y.0", "|(a, b)| a", "x.0", "|x| x.0.abs()", "|x| 7"] {
            assert_eq!(picks(text), None, "{text}");
        }
    }
}
