//! The numbers and tables of a state whose type is known only through serde.
//!
//! [`visit`] descends into structs and tuples. It reports numbers, the keys of collections, and other values as a whole.

use crate::untyped::{Value, ValueError, to_value};
use crate::{ser_compounds, ser_methods};
use serde::ser::{Serialize, Serializer};

/// A step from a value to one of its fields.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Step {
    /// A field with a name.
    Name(&'static str),
    /// A field of a tuple.
    Index(usize),
    /// The only field of a tuple struct, which a [`Value`] does not show.
    Newtype,
}

/// Returns a path as Rust writes it, such as `stats.0`.
pub fn path_text(path: &[Step]) -> String {
    let text = |step: &Step| match step {
        Step::Name(name) => (*name).to_string(),
        Step::Index(index) => index.to_string(),
        Step::Newtype => "0".into(),
    };
    path.iter().map(text).collect::<Vec<_>>().join(".")
}

/// Receives the numbers and tables of a state.
pub trait Visitor {
    /// Receives a number, a `bool` or a `char`.
    fn number(&mut self, _path: &[Step], _number: Value) {}

    /// Receives the last ID of a [`UniqueIds`](crate::UniqueIds), in which partitions differ.
    fn last_id(&mut self, _path: &[Step], _id: Value) {}

    /// Receives a value that is neither a number nor a collection, and has no such field: a text, an `Option` or an enum.
    fn other<T: Serialize + ?Sized>(&mut self, _path: &[Step], _value: &T) {}

    /// Receives a map, set or list. Returns whether to pass its keys to [`Visitor::key`]; otherwise it is skipped in constant time.
    fn table(&mut self, _path: &[Step]) -> bool {
        false
    }

    /// Receives a key of the last table.
    fn key<K: Serialize>(&mut self, _key: &K) {}

    /// Receives an entry of the last table, if that is a map. By default, passes its key to [`Visitor::key`].
    fn entry<K: Serialize, W: Serialize>(&mut self, key: &K, _value: &W) {
        self.key(key);
    }
}

/// Passes the numbers and tables of `state` to `visitor`, up to the first field that cannot be serialized.
pub fn visit<S: Serialize, V: Visitor>(state: &S, visitor: &mut V) {
    let _ = Walk { visitor, path: Vec::new(), is_other: false }.value(state);
}

/// Returns the numbers of `state` that are outside its tables, with their paths.
pub fn numbers<S: Serialize>(state: &S) -> Vec<(Vec<Step>, Value)> {
    struct Numbers(Vec<(Vec<Step>, Value)>);

    impl Visitor for Numbers {
        fn number(&mut self, path: &[Step], number: Value) {
            self.0.push((path.to_vec(), number));
        }
    }

    let mut numbers = Numbers(Vec::new());
    visit(state, &mut numbers);
    numbers.0
}

struct Walk<'a, V> {
    visitor: &'a mut V,
    path: Vec<Step>,
    /// Whether the value that was just serialized is one for [`Visitor::other`].
    is_other: bool,
}

type Done = Result<(), ValueError>;

impl<V: Visitor> Walk<'_, V> {
    fn field<T: Serialize + ?Sized>(&mut self, step: Step, value: &T) -> Done {
        self.path.push(step);
        let done = self.value(value);
        self.path.pop();
        done
    }

    fn value<T: Serialize + ?Sized>(&mut self, value: &T) -> Done {
        value.serialize(&mut *self)?;
        if std::mem::take(&mut self.is_other) {
            self.visitor.other(&self.path, value);
        }
        Ok(())
    }

    fn note_other<T>(&mut self, result: T) -> T {
        self.is_other = true;
        result
    }
}

/// The fields of a struct or tuple, with the position of the next one.
struct Fields<'a, 'v, V>(&'a mut Walk<'v, V>, usize);

/// The contents of an ignored value.
struct Ignored;

impl<'a, 'v, V: Visitor> Serializer for &'a mut Walk<'v, V> {
    type Ok = ();
    type Error = ValueError;
    type SerializeSeq = Ignored;
    type SerializeTuple = Fields<'a, 'v, V>;
    type SerializeTupleStruct = Fields<'a, 'v, V>;
    type SerializeTupleVariant = Ignored;
    type SerializeMap = Ignored;
    type SerializeStruct = Fields<'a, 'v, V>;
    type SerializeStructVariant = Ignored;

    ser_methods! {
        self;
        serialize_bool(x) | serialize_char(x) | serialize_f32(x) | serialize_f64(x)
            | serialize_i8(x) | serialize_i16(x) | serialize_i32(x) | serialize_i64(x) | serialize_i128(x)
            | serialize_u8(x) | serialize_u16(x) | serialize_u32(x) | serialize_u64(x) | serialize_u128(x)
            => to_value(&x).map(|number| self.visitor.number(&self.path, number));
        serialize_newtype_struct(name, value) => match name {
            crate::unique_ids::NAME => to_value(&value).map(|id| self.visitor.last_id(&self.path, id)),
            _ => self.field(Step::Newtype, value),
        };
        serialize_tuple(_) | serialize_tuple_struct(_, _) | serialize_struct(_, _) => Ok(Fields(self, 0));
        serialize_str(_) | serialize_bytes(_) | serialize_none() | serialize_some(_) | serialize_unit()
            | serialize_unit_struct(_) | serialize_unit_variant(_, _, _) | serialize_newtype_variant(_, _, _, _)
            => self.note_other(Ok(()));
        serialize_tuple_variant(_, _, _, _) | serialize_struct_variant(_, _, _, _) => self.note_other(Ok(Ignored));
        serialize_seq(_) | serialize_map(_) => Ok(Ignored);
    }

    fn collect_seq<I: IntoIterator<Item: Serialize>>(self, elements: I) -> Done {
        if self.visitor.table(&self.path) {
            elements.into_iter().for_each(|key| self.visitor.key(&key));
        }
        Ok(())
    }

    fn collect_map<K: Serialize, W: Serialize, I: IntoIterator<Item = (K, W)>>(self, entries: I) -> Done {
        if self.visitor.table(&self.path) {
            entries.into_iter().for_each(|(key, value)| self.visitor.entry(&key, &value));
        }
        Ok(())
    }
}

ser_compounds! {
    impl<V: Visitor> for Fields<'_, '_, V> => Result<(), ValueError>;
    end(self) => Ok(());
    SerializeTuple(value) | SerializeTupleStruct(value) => {
        self.1 += 1;
        self.0.field(Step::Index(self.1 - 1), value)
    };
    SerializeStruct(name, value) => self.0.field(Step::Name(name), value);
}

ser_compounds! {
    impl for Ignored => Result<(), ValueError>;
    end(self) => Ok(());
    SerializeSeq(_) | SerializeMap(_) | SerializeTupleVariant(_) | SerializeStructVariant(_, _) => Ok(());
}
