//! The numbers and tables of a state whose type is known only through serde.
//!
//! [`visit`] descends into structs and tuples. It reports numbers and the keys of collections, and ignores all other values.

use crate::value::{Value, ValueError, to_value};
use serde::ser::{self, Serialize, Serializer};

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

    /// Receives a map, set or list. Returns whether to pass its keys to [`Visitor::key`]; otherwise it is skipped in constant time.
    fn table(&mut self, _path: &[Step]) -> bool {
        false
    }

    /// Receives a key of the last table.
    fn key<K: Serialize>(&mut self, _key: &K) {}
}

/// Passes the numbers and tables of `state` to `visitor`, up to the first field that cannot be serialized.
pub fn visit<S: Serialize, V: Visitor>(state: &S, visitor: &mut V) {
    let _ = state.serialize(&mut Walk { visitor, path: Vec::new() });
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
}

type Done = Result<(), ValueError>;

impl<V: Visitor> Walk<'_, V> {
    fn field<T: Serialize + ?Sized>(&mut self, step: Step, value: &T) -> Done {
        self.path.push(step);
        let done = value.serialize(&mut *self);
        self.path.pop();
        done
    }

    fn keys<K: Serialize>(&mut self, keys: impl Iterator<Item = K>) {
        if self.visitor.table(&self.path) {
            keys.for_each(|key| self.visitor.key(&key));
        }
    }
}

/// The fields of a struct or tuple, with the position of the next one.
struct Fields<'a, 'v, V>(&'a mut Walk<'v, V>, usize);

/// The contents of an ignored value.
struct Ignored;

macro_rules! numbers {
    ($($method:ident $ty:ty),*) => {$(
        fn $method(self, number: $ty) -> Done {
            self.visitor.number(&self.path, to_value(&number)?);
            Ok(())
        }
    )*};
}

macro_rules! ignored {
    ($($method:ident $(<$generic:ident>)? ($($ty:ty),*) -> $result:ty = $value:expr;)*) => {$(
        fn $method $(<$generic: Serialize + ?Sized>)? (self $(, _: $ty)*) -> Result<$result, ValueError> {
            Ok($value)
        }
    )*};
}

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

    numbers!(serialize_bool bool, serialize_char char, serialize_f32 f32, serialize_f64 f64, serialize_i8 i8, serialize_i16 i16,
        serialize_i32 i32, serialize_i64 i64, serialize_i128 i128, serialize_u8 u8, serialize_u16 u16, serialize_u32 u32,
        serialize_u64 u64, serialize_u128 u128);

    ignored! {
        serialize_str(&str) -> () = ();
        serialize_bytes(&[u8]) -> () = ();
        serialize_none() -> () = ();
        serialize_some<T>(&T) -> () = ();
        serialize_unit() -> () = ();
        serialize_unit_struct(&'static str) -> () = ();
        serialize_unit_variant(&'static str, u32, &'static str) -> () = ();
        serialize_newtype_variant<T>(&'static str, u32, &'static str, &T) -> () = ();
        serialize_seq(Option<usize>) -> Ignored = Ignored;
        serialize_map(Option<usize>) -> Ignored = Ignored;
        serialize_tuple_variant(&'static str, u32, &'static str, usize) -> Ignored = Ignored;
        serialize_struct_variant(&'static str, u32, &'static str, usize) -> Ignored = Ignored;
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, _: &'static str, value: &T) -> Done {
        self.field(Step::Newtype, value)
    }

    fn serialize_tuple(self, _: usize) -> Result<Fields<'a, 'v, V>, ValueError> {
        Ok(Fields(self, 0))
    }

    fn serialize_tuple_struct(self, _: &'static str, _: usize) -> Result<Fields<'a, 'v, V>, ValueError> {
        Ok(Fields(self, 0))
    }

    fn serialize_struct(self, _: &'static str, _: usize) -> Result<Fields<'a, 'v, V>, ValueError> {
        Ok(Fields(self, 0))
    }

    fn collect_seq<I: IntoIterator<Item: Serialize>>(self, elements: I) -> Done {
        self.keys(elements.into_iter());
        Ok(())
    }

    fn collect_map<K: Serialize, W: Serialize, I: IntoIterator<Item = (K, W)>>(self, entries: I) -> Done {
        self.keys(entries.into_iter().map(|(key, _)| key));
        Ok(())
    }
}

macro_rules! tuples {
    ($($name:ident $method:ident),*) => {$(
        impl<V: Visitor> ser::$name for Fields<'_, '_, V> {
            type Ok = ();
            type Error = ValueError;

            fn $method<T: Serialize + ?Sized>(&mut self, value: &T) -> Done {
                self.1 += 1;
                self.0.field(Step::Index(self.1 - 1), value)
            }

            fn end(self) -> Done {
                Ok(())
            }
        }
    )*};
}

tuples!(SerializeTuple serialize_element, SerializeTupleStruct serialize_field);

impl<V: Visitor> ser::SerializeStruct for Fields<'_, '_, V> {
    type Ok = ();
    type Error = ValueError;

    fn serialize_field<T: Serialize + ?Sized>(&mut self, name: &'static str, value: &T) -> Done {
        self.0.field(Step::Name(name), value)
    }

    fn end(self) -> Done {
        Ok(())
    }
}

macro_rules! ignored_contents {
    ($($name:ident: $($method:ident($($key:ty)?)),*;)*) => {$(
        impl ser::$name for Ignored {
            type Ok = ();
            type Error = ValueError;

            $(fn $method<T: Serialize + ?Sized>(&mut self, $(_: $key,)? _: &T) -> Done {
                Ok(())
            })*

            fn end(self) -> Done {
                Ok(())
            }
        }
    )*};
}

ignored_contents! {
    SerializeSeq: serialize_element();
    SerializeMap: serialize_key(), serialize_value();
    SerializeTupleVariant: serialize_field();
    SerializeStructVariant: serialize_field(&'static str);
}
