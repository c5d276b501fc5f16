//! Inlined codecs, which write and read the bytes of [`Bincode`] without a call for each field.
//!
//! Generated code implements [`Inlined`] for each type with plain serde derives, and encodes everything through [`CodecOf`]. That uses
//! serde for a type without the trait, so rustc selects the codec of each field, and the generator never has to resolve a type.

mod standard;
#[cfg(test)]
mod tests;

use super::{Bincode, Codec, Wire, WireError};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::marker::PhantomData;

/// The bound of a type whose encodings can have any length.
pub const UNBOUNDED: usize = usize::MAX;

/// The largest bound for which space is reserved at once.
const RESERVED_BYTES_MAX: usize = 256;

/// A type whose encoding equals that of its serde implementations.
pub trait Inlined: Serialize + DeserializeOwned {
    /// An upper bound on the length of an encoding.
    const BYTES_MAX: usize;

    /// Writes `value`. Only a field that uses serde can fail.
    fn put<S: Sink>(value: &Self, out: &mut S) -> Result<(), WireError>;

    /// Reads a value from the front of `bytes`.
    fn take(bytes: &mut &[u8]) -> Option<Self>;
}

/// The destination of an encoding: a vector, or reserved space that the value is known to fit.
pub trait Sink: Sized {
    /// Appends raw bytes.
    fn put_bytes(&mut self, bytes: &[u8]);

    /// Appends a value with its inlined codec.
    fn put_value<T: Inlined>(&mut self, value: &T) -> Result<(), WireError>;

    /// Appends a value through serde.
    fn put_with_serde<T: Serialize>(&mut self, value: &T) -> Result<(), WireError>;
}

impl Sink for Vec<u8> {
    #[inline]
    fn put_bytes(&mut self, bytes: &[u8]) {
        self.extend_from_slice(bytes);
    }

    /// Reserves the space for a short value, so that the compiler can remove the checks of its fields.
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn put_value<T: Inlined>(&mut self, value: &T) -> Result<(), WireError> {
        if const { T::BYTES_MAX <= size_of::<u64>() || T::BYTES_MAX > RESERVED_BYTES_MAX } {
            return T::put(value, self);
        }
        let start = self.len();
        self.extend_from_slice(&[0; RESERVED_BYTES_MAX][..T::BYTES_MAX]);
        let mut space = &mut self[start..][..T::BYTES_MAX];
        T::put(value, &mut space)?;
        let end = start + T::BYTES_MAX - space.len();
        self.truncate(end);
        Ok(())
    }

    #[inline]
    fn put_with_serde<T: Serialize>(&mut self, value: &T) -> Result<(), WireError> {
        Bincode::encode(value, self)
    }
}

impl Sink for &mut [u8] {
    #[inline(always)]
    fn put_bytes(&mut self, bytes: &[u8]) {
        self.split_off_mut(..bytes.len()).expect("no value exceeds its bound").copy_from_slice(bytes);
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn put_value<T: Inlined>(&mut self, value: &T) -> Result<(), WireError> {
        T::put(value, self)
    }

    fn put_with_serde<T: Serialize>(&mut self, _: &T) -> Result<(), WireError> {
        unreachable!("a type that uses serde has no bound")
    }
}

/// The fastest codec of `T`. A path finds the inherent items if `T` is [`Inlined`], and otherwise those of [`WithSerde`].
#[derive(Debug)]
pub struct CodecOf<T>(PhantomData<T>);

impl<T: Inlined> CodecOf<T> {
    /// The greatest length of an encoding.
    pub const BYTES_MAX: usize = T::BYTES_MAX;

    /// Appends the encoding of `value`.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub fn put(value: &T, out: &mut impl Sink) -> Result<(), WireError> {
        out.put_value(value)
    }

    /// Decodes a value from the front of `bytes`.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub fn take(bytes: &mut &[u8]) -> Option<T> {
        T::take(bytes)
    }

    /// Appends a message, as [`Codec::encode`] does.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub fn encode(value: &T, out: &mut Vec<u8>) -> Result<(), WireError> {
        if cfg!(feature = "postcard") { Wire::encode(value, out) } else { out.put_value(value) }
    }

    /// Reads a message, as [`Codec::decode`] does.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub fn decode(payload: &[u8]) -> Result<T, WireError> {
        if cfg!(feature = "postcard") {
            return Wire::decode(payload);
        }
        let mut rest = payload;
        match T::take(&mut rest) {
            Some(value) if rest.is_empty() => Ok(value),
            _ => Err(WireError::Message(mismatch(payload.len(), std::any::type_name::<T>()))),
        }
    }
}

#[cold]
fn mismatch(bytes: usize, name: &str) -> String {
    format!("its {bytes} bytes do not encode a `{name}`")
}

/// The items of [`CodecOf`] for all other types.
pub trait WithSerde<T: Serialize + DeserializeOwned> {
    /// The greatest length of an encoding, which serde does not know.
    const BYTES_MAX: usize = UNBOUNDED;

    /// Appends the encoding of `value`.
    #[inline]
    fn put(value: &T, out: &mut impl Sink) -> Result<(), WireError> {
        out.put_with_serde(value)
    }

    /// Decodes a value from the front of `bytes`.
    #[inline]
    fn take(bytes: &mut &[u8]) -> Option<T> {
        let (value, rest) = Bincode::decode_front(bytes)?;
        *bytes = rest;
        Some(value)
    }

    /// Encodes a whole message.
    #[inline]
    fn encode(value: &T, out: &mut Vec<u8>) -> Result<(), WireError> {
        Wire::encode(value, out)
    }

    /// Decodes a whole message.
    #[inline]
    fn decode(payload: &[u8]) -> Result<T, WireError> {
        Wire::decode(payload)
    }
}

impl<T: Serialize + DeserializeOwned> WithSerde<T> for CodecOf<T> {}

/// Returns the largest of `bounds`.
pub const fn largest(mut bounds: &[usize]) -> usize {
    let mut largest = 0;
    while let [first, rest @ ..] = bounds {
        (largest, bounds) = (if *first > largest { *first } else { largest }, rest);
    }
    largest
}

/// Implements [`Inlined`](crate::wire::inlined::Inlined) for a type, given the type of its tag, and the tag and fields of each variant.
///
/// A struct has one variant with the tag `()`. Each field has the form `member variable: type`.
#[macro_export]
macro_rules! inlined_codec {
    ($name:ident [$($parameter:ident)*] $tag_type:ty; $($tag:tt $($variant:ident)? { $($member:tt $variable:ident: $ty:ty),* })+) => {
        #[allow(unused, deprecated, clippy::all, reason = "one form serves all types")]
        const _: () = {
            use $crate::wire::inlined::{self as __codec, WithSerde as _};

            impl<$($parameter: __codec::Inlined),*> __codec::Inlined for $name<$($parameter),*> {
                const BYTES_MAX: usize = __codec::largest(&[$(
                    __codec::CodecOf::<$tag_type>::BYTES_MAX $(.saturating_add(__codec::CodecOf::<$ty>::BYTES_MAX))*
                ),+]);

                #[cfg_attr(not(debug_assertions), inline(always))]
                fn put<__S: __codec::Sink>(__value: &Self, __out: &mut __S) -> ::core::result::Result<(), $crate::wire::WireError> {
                    match __value {
                        $(Self $(::$variant)? { $($member: $variable),* } => {
                            __codec::CodecOf::<$tag_type>::put(&$tag, __out)?;
                            $(__codec::CodecOf::<$ty>::put($variable, __out)?;)*
                        })+
                    }
                    ::core::result::Result::Ok(())
                }

                #[cfg_attr(not(debug_assertions), inline(always))]
                #[cfg_attr(debug_assertions, inline)]
                fn take(__bytes: &mut &[u8]) -> ::core::option::Option<Self> {
                    ::core::option::Option::Some(match __codec::CodecOf::<$tag_type>::take(__bytes)? {
                        $($tag => Self $(::$variant)? { $($member: __codec::CodecOf::<$ty>::take(__bytes)?),* },)+
                        _ => return ::core::option::Option::None,
                    })
                }
            }
        };
    };
}
