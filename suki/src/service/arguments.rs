//! The arguments of a call, encoded as a struct whose fields are the parameters of the method.
//!
//! The encoding has names, so a call stays valid when parameters are reordered or removed, or an `Option` is added.

use super::describe::Type;
use serde::de::value::UnitDeserializer;
use serde::de::{DeserializeOwned, DeserializeSeed, Deserializer, Error, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Serialize};
use std::fmt::{self, Formatter};
use std::marker::PhantomData;
use suki_runtime::idempotency::hash;
use suki_runtime::wire::named;

/// The initial capacity of an encoding, which suffices for most.
pub(super) const CAPACITY: usize = 128;
/// The size of encoded arguments or of a result, at most. A message has up to three, and must fit into an element between processes.
const VALUE_MIB_MAX: usize = 128;

/// The names of the parameters of a method.
pub type Names = &'static [&'static str];

/// A type that a method of a service can take or return.
#[diagnostic::on_unimplemented(
    message = "a method of a service cannot take or return `{Self}`",
    label = "this type cannot be serialized",
    note = "add `#[suki::data]` to the type; for a type from another crate, enable that crate's `serde` feature",
    note = "if this method is only a helper, move it to an `impl` block without `#[suki::service]`"
)]
pub trait Value: Serialize + DeserializeOwned + 'static {}
#[diagnostic::do_not_recommend]
impl<T: Serialize + DeserializeOwned + 'static> Value for T {}

/// Encodes a result, or the value of an effect.
pub(super) fn encode(value: &impl Serialize) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::with_capacity(CAPACITY);
    named::encode(value, &mut bytes)?;
    check_size(bytes.len()).map(|()| bytes)
}

#[inline]
fn check_size(bytes: usize) -> Result<(), String> {
    if bytes > VALUE_MIB_MAX << 20 {
        return Err(format!("the encoding has {bytes} bytes, and the limit is {VALUE_MIB_MAX} MiB"));
    }
    Ok(())
}

/// Inverts [`encode`].
pub(super) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, String> {
    named::decode(PhantomData::<T>, bytes)
}

/// A tuple of arguments, which may be references.
pub trait Arguments {
    /// Appends the encoded arguments. If `names` has one more entry, the encoding lacks only the value of that last argument.
    fn append(&self, names: Names, out: &mut Vec<u8>) -> Result<(), String>;

    /// Encodes the arguments into a new buffer.
    fn encode(&self, names: Names) -> Result<Vec<u8>, String> {
        let mut out = Vec::with_capacity(CAPACITY);
        self.append(names, &mut out).map(|()| out)
    }
}

/// A tuple of the owned types of a method's parameters.
pub trait Parameters: Arguments + Sized + 'static {
    /// Describes the types.
    fn types() -> Vec<Type>;
    /// Reads the fields of a struct. Unknown fields are skipped, an absent `Option` is `None`, and a duplicate is an error.
    fn from_fields<'de, M: MapAccess<'de>>(names: Names, fields: M) -> Result<Self, M::Error>;
}

macro_rules! tuples {
    ($(($($ty:ident $at:tt)*))*) => { $(
        impl<$($ty: Serialize),*> Arguments for ($($ty,)*) {
            fn append(&self, names: Names, out: &mut Vec<u8>) -> Result<(), String> {
                let start = out.len();
                named::begin_struct(names.len(), out);
                $(
                    named::encode(names[$at], out)?;
                    named::encode(&self.$at, out)?;
                )*
                let given: &[usize] = &[$($at),*];
                names.get(given.len()).map_or(Ok(()), |open| named::encode(open, out))?;
                check_size(out.len() - start)
            }
        }

        impl<$($ty: Value),*> Parameters for ($($ty,)*) {
            fn types() -> Vec<Type> {
                vec![$(Type::of::<$ty>()),*]
            }

            #[allow(unused, clippy::all, reason = "short tuples need only a part of this")]
            fn from_fields<'de, M: MapAccess<'de>>(names: Names, mut fields: M) -> Result<Self, M::Error> {
                let mut found = ($(None::<$ty>,)*);
                while let Some(position) = fields.next_key_seed(Position(names))? {
                    match position {
                        $(Some($at) if found.$at.is_some() => return Err(M::Error::duplicate_field(names[$at])),)*
                        $(Some($at) => found.$at = Some(fields.next_value()?),)*
                        _ => _ = fields.next_value::<IgnoredAny>()?,
                    }
                }
                Ok(($(found.$at.map_or_else(|| absent::<$ty, M::Error>(names[$at]), Ok)?,)*))
            }
        }
    )* };
}

tuples! {
    () (A 0) (A 0 B 1) (A 0 B 1 C 2) (A 0 B 1 C 2 D 3) (A 0 B 1 C 2 D 3 E 4) (A 0 B 1 C 2 D 3 E 4 F 5)
    (A 0 B 1 C 2 D 3 E 4 F 5 G 6) (A 0 B 1 C 2 D 3 E 4 F 5 G 6 H 7) (A 0 B 1 C 2 D 3 E 4 F 5 G 6 H 7 I 8)
    (A 0 B 1 C 2 D 3 E 4 F 5 G 6 H 7 I 8 J 9) (A 0 B 1 C 2 D 3 E 4 F 5 G 6 H 7 I 8 J 9 K 10)
    (A 0 B 1 C 2 D 3 E 4 F 5 G 6 H 7 I 8 J 9 K 10 L 11)
}

fn absent<T: DeserializeOwned, E: Error>(name: &'static str) -> Result<T, E> {
    T::deserialize(UnitDeserializer::<E>::new()).map_err(|_| E::missing_field(name))
}

/// A seed that reads the parameters `P` from any self-describing format.
pub(super) struct Fields<P>(Names, PhantomData<P>);

impl<P> Fields<P> {
    pub fn new(names: Names) -> Self {
        Fields(names, PhantomData)
    }
}

impl<'de, P: Parameters> DeserializeSeed<'de> for Fields<P> {
    type Value = P;

    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<P, D::Error> {
        from.deserialize_struct("", self.0, self)
    }
}

impl<'de, P: Parameters> Visitor<'de> for Fields<P> {
    type Value = P;

    fn expecting(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str("an object with the parameters of the method")
    }

    fn visit_map<M: MapAccess<'de>>(self, fields: M) -> Result<P, M::Error> {
        P::from_fields(self.0, fields)
    }
}

/// A seed that finds a name among the parameters.
struct Position(Names);

impl<'de> DeserializeSeed<'de> for Position {
    type Value = Option<usize>;

    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<Self::Value, D::Error> {
        from.deserialize_identifier(self)
    }
}

impl Visitor<'_> for Position {
    type Value = Option<usize>;

    fn expecting(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str("the name of a parameter")
    }

    fn visit_str<E: Error>(self, name: &str) -> Result<Self::Value, E> {
        Ok(self.0.iter().position(|known| *known == name))
    }
}

/// Hashes a call for its idempotency key.
///
/// Retries must have the same hash, so it ignores the order of fields and map entries, and arguments that are `None`.
pub(super) fn fingerprint(method: &str, arguments: &[u8]) -> Result<u64, String> {
    Ok(hash(named::decode(Digest::Arguments, arguments)?, method.as_bytes()))
}

/// Hashes a call like [`fingerprint`], but ignores fields and map entries that are `None` at any depth.
pub(super) fn sparse_fingerprint(method: &str, arguments: &[u8]) -> Result<u64, String> {
    Ok(hash(named::decode(Digest::Sparse, arguments)?, method.as_bytes()))
}

/// Hashes a value without the order of its lists. A malformed one has the hash zero.
pub(super) fn unordered_hash(bytes: &[u8]) -> u64 {
    named::decode(Digest::Unordered, bytes).unwrap_or(0)
}

/// A seed that hashes any value.
#[derive(Clone, Copy, PartialEq)]
enum Digest {
    Exact,
    /// Skips `None` in the outermost struct.
    Arguments,
    /// Skips `None` in all structs and maps, which the encoding does not distinguish.
    Sparse,
    /// Also ignores the order in lists.
    Unordered,
}

impl Digest {
    fn nested(self) -> Self {
        if self == Digest::Arguments { Digest::Exact } else { self }
    }
}

const NONE: u64 = 0;

impl<'de> DeserializeSeed<'de> for Digest {
    type Value = u64;

    fn deserialize<D: Deserializer<'de>>(self, from: D) -> Result<u64, D::Error> {
        from.deserialize_any(self)
    }
}

macro_rules! numbers {
    ($($method:ident($ty:ty) $seed:literal)*) => { $(
        fn $method<E: Error>(self, number: $ty) -> Result<u64, E> {
            Ok(hash($seed, &number.to_le_bytes()))
        }
    )* };
}

impl<'de> Visitor<'de> for Digest {
    type Value = u64;

    fn expecting(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str("any value")
    }

    numbers! { visit_u64(u64) 1 visit_i64(i64) 2 visit_u128(u128) 3 visit_i128(i128) 4 visit_f64(f64) 5 }

    fn visit_bool<E: Error>(self, value: bool) -> Result<u64, E> {
        Ok(hash(6, &[value.into()]))
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<u64, E> {
        Ok(hash(7, text.as_bytes()))
    }

    fn visit_bytes<E: Error>(self, bytes: &[u8]) -> Result<u64, E> {
        Ok(hash(8, bytes))
    }

    fn visit_unit<E: Error>(self) -> Result<u64, E> {
        Ok(NONE)
    }

    fn visit_some<D: Deserializer<'de>>(self, inner: D) -> Result<u64, D::Error> {
        Ok(hash(9, &self.nested().deserialize(inner)?.to_le_bytes()))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<u64, A::Error> {
        let mut digest = 10_u64;
        while let Some(item) = items.next_element_seed(self.nested())? {
            let item = &item.to_le_bytes();
            digest = if self == Digest::Unordered { digest.wrapping_add(hash(0, item)) } else { hash(digest, item) };
        }
        Ok(digest)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<u64, A::Error> {
        let mut sum = 11_u64;
        while let Some((key, value)) = entries.next_entry_seed(self.nested(), self.nested())? {
            if self == Digest::Exact || value != NONE {
                sum = sum.wrapping_add(hash(key, &value.to_le_bytes()));
            }
        }
        Ok(sum)
    }
}

/// An encoded value. Traces show it as JSON.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Encoded(
    #[serde(serialize_with = "crate::form::write::<crate::form::Bytes, _, _>")]
    #[serde(deserialize_with = "crate::form::read::<crate::form::Bytes, _, _>")]
    pub Vec<u8>,
);

impl fmt::Debug for Encoded {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        show(&self.0, f)
    }
}

/// Formats an encoded value for people.
pub(super) fn show(bytes: &[u8], f: &mut Formatter<'_>) -> fmt::Result {
    match decode::<serde_json::Value>(bytes) {
        Ok(value) => write!(f, "{value}"),
        Err(_) => write!(f, "<{} bytes>", bytes.len()),
    }
}
