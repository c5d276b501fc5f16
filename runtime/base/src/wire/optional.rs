//! Decodes a type of which generated code cannot tell whether serde knows it: no hop of its own plan carries it.

use super::{WireError, decode};
use serde::de::DeserializeOwned;
use std::marker::PhantomData;

/// A type, for [`decode_if_possible!`](crate::decode_if_possible!).
#[derive(Debug)]
pub struct Type<T>(pub PhantomData<T>);

/// Types that serde can read.
pub trait Decodable<T> {
    /// See [`decode`].
    ///
    /// # Errors
    /// See there.
    fn read(self, payload: &[u8]) -> Result<T, WireError>;
}

impl<T: DeserializeOwned> Decodable<T> for Type<T> {
    fn read(self, payload: &[u8]) -> Result<T, WireError> {
        decode(payload)
    }
}

/// All other types. Method calls prefer [`Decodable`], which needs no reference.
pub trait Undecodable<T> {
    /// Refuses the payload.
    ///
    /// # Errors
    /// Always: nobody can have sent it.
    fn read(&self, payload: &[u8]) -> Result<T, WireError>;
}

impl<T> Undecodable<T> for Type<T> {
    fn read(&self, _: &[u8]) -> Result<T, WireError> {
        Err(WireError::Control)
    }
}

/// Decodes a payload, or fails where the type has no encoding.
///
/// ```
/// use suki_runtime_base::decode_if_possible;
/// assert_eq!(decode_if_possible!(u8, &[7]), Ok(7));
/// assert!(decode_if_possible!(std::time::Instant, &[7]).is_err());
/// ```
#[macro_export]
macro_rules! decode_if_possible {
    ($type:ty, $payload:expr) => {{
        #[allow(unused_imports, reason = "one of them is used")]
        use $crate::wire::optional::{Decodable as _, Undecodable as _};
        $crate::wire::optional::Type::<$type>(::std::marker::PhantomData).read($payload)
    }};
}
