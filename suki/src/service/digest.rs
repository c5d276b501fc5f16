//! A hash of any serializable value that is the same at all replicas.
//!
//! Equal hash tables serialize in different orders, so the elements of a collection are summed. Their order counts only in the
//! types that are known to have one.

use super::arguments::unordered_hash;
use serde::ser::{self, Serialize, Serializer};
use std::any::type_name;
use std::fmt::Error;
use suki_runtime::idempotency::hash;
use suki_runtime::{ser_compounds, ser_methods};

/// The size above which an encoded value is left out, because it would delay the comparison of states.
pub(super) const ENCODED_BYTES_MAX: usize = 4_096;

/// The hash of the values so far, and the work that it took in units of one small value.
#[derive(Clone, Copy, Default)]
pub(super) struct Digest {
    pub hash: u64,
    pub work: u64,
}

impl Digest {
    /// Appends a value. A value that fails to serialize counts up to its failure.
    pub fn add(&mut self, value: &(impl Serialize + ?Sized)) {
        let _ = value.serialize(self);
    }

    /// Appends the value at the start of `bytes`. Any of its lists may be a hash table, so their order does not count.
    pub fn add_encoded(&mut self, bytes: &[u8]) {
        if bytes.len() > ENCODED_BYTES_MAX {
            return;
        }
        self.add(&unordered_hash(bytes));
        self.work += 8 + bytes.len() as u64 / 2;
    }

    /// Hashes one value.
    pub fn of(value: &impl Serialize) -> u64 {
        let mut digest = Digest::default();
        digest.add(value);
        digest.hash
    }

    #[inline]
    fn mix(&mut self, bytes: &[u8]) {
        // A seed makes long inputs much slower.
        self.hash = scramble(self.hash ^ hash(0, bytes));
        self.work += 1 + bytes.len() as u64 / 64;
    }
}

/// A bijection that spreads each bit over the whole word.
#[inline]
fn scramble(word: u64) -> u64 {
    const ODD: u64 = 0x9e37_79b9_7f4a_7c15;
    let round = |word: u64| (word ^ word >> 32).wrapping_mul(ODD);
    round(round(word.wrapping_add(ODD))).rotate_left(29)
}

/// A collection without an order. Each element is hashed from zero.
pub(super) struct Unordered<'a> {
    digest: &'a mut Digest,
    sum: u64,
}

macro_rules! numbers {
    ($($method:ident($type:ty))*) => {
        $(#[inline] fn $method(self, value: $type) -> Result<(), Error> {
            let (bytes, mut word) = (value.to_le_bytes(), [0; 8]);
            let Some(low) = word.get_mut(..bytes.len()) else { return self.serialize_bytes(&bytes) };
            low.copy_from_slice(&bytes);
            *self = Digest { hash: scramble(self.hash ^ u64::from_le_bytes(word)), work: self.work + 1 };
            Ok(())
        })*
    };
}

impl<'a> Serializer for &'a mut Digest {
    type Ok = ();
    type Error = Error;
    type SerializeSeq = Unordered<'a>;
    type SerializeMap = Unordered<'a>;
    type SerializeTuple = Self;
    type SerializeTupleStruct = Self;
    type SerializeTupleVariant = Self;
    type SerializeStruct = Self;
    type SerializeStructVariant = Self;

    numbers! {
        serialize_i8(i8) serialize_i16(i16) serialize_i32(i32) serialize_i64(i64) serialize_i128(i128) serialize_f32(f32)
        serialize_u8(u8) serialize_u16(u16) serialize_u32(u32) serialize_u64(u64) serialize_u128(u128) serialize_f64(f64)
    }

    fn is_human_readable(&self) -> bool {
        false
    }

    fn serialize_bytes(self, bytes: &[u8]) -> Result<(), Error> {
        self.mix(bytes);
        Ok(())
    }

    ser_methods! {
        self;
        serialize_bool(value) => self.serialize_u8(value.into());
        serialize_char(value) => self.serialize_u32(value.into());
        serialize_str(text) => self.serialize_bytes(text.as_bytes());
        serialize_none() => self.serialize_bool(false);
        serialize_some(value) => (true, value).serialize(self);
        serialize_unit() | serialize_unit_struct(_) => self.serialize_bytes(&[]);
        serialize_unit_variant(_, index, _) => self.serialize_u32(index);
        serialize_newtype_struct(_, value) => value.serialize(self);
        serialize_newtype_variant(_, index, _, value) => (index, value).serialize(self);
        serialize_seq(_) | serialize_map(_)
            => Ok(Unordered { sum: scramble(!std::mem::take(&mut self.hash)), digest: self });
        serialize_tuple(_) | serialize_tuple_struct(_, _) | serialize_struct(_, _) => Ok(self);
        serialize_tuple_variant(_, index, _, _) | serialize_struct_variant(_, index, _, _) => {
            self.add(&index);
            Ok(self)
        };
    }

    fn collect_seq<I: IntoIterator<Item: Serialize>>(self, elements: I) -> Result<(), Error> {
        // A name that is not recognized only hides a difference in order.
        let is_ordered = ["&[", "&alloc::vec::", "&alloc::collections::vec_deque::"]
            .iter()
            .any(|it| type_name::<I>().starts_with(it));
        let mut all = self.serialize_seq(None)?;
        for (index, element) in elements.into_iter().enumerate() {
            all.digest.hash = if is_ordered { scramble(index as u64) } else { 0 };
            ser::SerializeSeq::serialize_element(&mut all, &element)?;
        }
        ser::SerializeSeq::end(all)
    }
}

ser_compounds! {
    impl for &mut Digest => Result<(), Error>;
    end(self) => Ok(());
    SerializeTuple(value) | SerializeTupleStruct(value) | SerializeTupleVariant(value) | SerializeStruct(_, value)
        | SerializeStructVariant(_, value) => value.serialize(&mut **self);
}

impl ser::SerializeSeq for Unordered<'_> {
    type Ok = ();
    type Error = Error;

    fn serialize_element<T: Serialize + ?Sized>(&mut self, element: &T) -> Result<(), Error> {
        self.digest.add(element);
        self.sum = self.sum.wrapping_add(std::mem::take(&mut self.digest.hash));
        Ok(())
    }

    fn end(self) -> Result<(), Error> {
        self.digest.serialize_u64(self.sum)
    }
}

impl ser::SerializeMap for Unordered<'_> {
    type Ok = ();
    type Error = Error;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Result<(), Error> {
        self.digest.add(key);
        Ok(())
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), Error> {
        ser::SerializeSeq::serialize_element(self, value)
    }

    fn end(self) -> Result<(), Error> {
        ser::SerializeSeq::end(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::{HashMap, HashSet, VecDeque};

    fn of(value: &impl Serialize) -> u64 {
        Digest::of(value)
    }

    #[test]
    fn order_counts_in_lists_but_not_in_hash_tables() {
        let tables = |end| (0..end).map(|key| (key, (0..50).collect())).collect::<HashMap<u8, HashSet<u8>>>();
        assert_eq!(of(&tables(50)), of(&tables(50)));
        assert_ne!(of(&tables(50)), of(&tables(51)));
        assert_ne!(of(&(1, tables(1))), of(&(2, tables(1))));
        assert_ne!(of(&HashMap::from([(1, 2), (3, 4)])), of(&HashMap::from([(1, 4), (3, 2)])));
        assert_ne!(of(&vec![1, 2]), of(&vec![2, 1]));
        assert_ne!(of(&VecDeque::from([1, 2])), of(&VecDeque::from([2, 1])));
    }
}
