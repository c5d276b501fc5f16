//! The macros with which generated code passes its fields to [`Parts`], whether serde knows their types or not.

use super::{KeepError, Parts};
#[cfg(feature = "durable")]
use super::{Share, Table};
#[cfg(feature = "durable")]
use crate::wire::form::{Form, Read};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// A part of a state, for [`keep!`](crate::keep!).
#[derive(Debug)]
pub struct Part<'a, T>(pub &'a mut T);

/// A state of many entries, with what says where each belongs, for [`keep_table!`](crate::keep_table!).
#[cfg(feature = "durable")]
#[derive(Debug)]
pub struct Rows<'a, T, F>(pub &'a mut T, pub F);

/// A state of several tables, with what takes entries out of a saved one, for [`keep_tables!`](crate::keep_tables!).
#[cfg(feature = "durable")]
#[derive(Debug)]
pub struct Tables<'a, T, F>(pub &'a mut T, pub F);

/// Moves the entries of a table for whose keys `is_own` says so.
#[cfg(feature = "durable")]
pub fn take<T: Table + IntoIterator<Item = T::Entry>>(into: &mut T, from: T, mut is_own: impl FnMut(&T::Key) -> bool) {
    from.into_iter().filter(|entry| is_own(T::key(entry))).for_each(|entry| into.add(entry));
}

#[cfg(feature = "durable")]
impl Parts<'_> {
    /// Saves or loads a queue of messages that are serialized in the form `F`, as those with long arrays are.
    ///
    /// # Errors
    /// Fails like [`Parts::table`].
    pub fn queue<F: Form<T>, T>(&mut self, name: &str, queue: &mut Vec<T>, share: Share) -> Result<(), KeepError> {
        let mut wrapped = Vec::from_iter(queue.drain(..).map(Read::<F, T>::from));
        let result = self.table(name, &mut wrapped, &|_| share);
        queue.extend(wrapped.into_iter().map(|message| message.0));
        result
    }
}

/// Parts that serde can save.
pub trait Savable {
    /// See [`Parts::part`].
    ///
    /// # Errors
    /// See there.
    fn keep(self, name: &str, parts: &mut Parts<'_>) -> Result<(), KeepError>;
}

impl<T: Serialize + DeserializeOwned> Savable for Part<'_, T> {
    fn keep(self, name: &str, parts: &mut Parts<'_>) -> Result<(), KeepError> {
        parts.part(name, self.0)
    }
}

#[cfg(feature = "durable")]
impl<T: Table + Serialize + DeserializeOwned, F: Fn(&T::Key) -> Share> Savable for Rows<'_, T, F> {
    fn keep(self, name: &str, parts: &mut Parts<'_>) -> Result<(), KeepError> {
        parts.table(name, self.0, &self.1)
    }
}

#[cfg(feature = "durable")]
impl<T: Serialize + DeserializeOwned, F: Fn(&mut T, T, &mut dyn FnMut(Share) -> bool)> Savable for Tables<'_, T, F> {
    fn keep(self, name: &str, parts: &mut Parts<'_>) -> Result<(), KeepError> {
        parts.tables(name, self.0, self.1)
    }
}

/// All other parts. Method calls prefer [`Savable`], which needs no reference.
pub trait Unsavable {
    /// Says so.
    ///
    /// # Errors
    /// Always.
    fn keep(&self, name: &str, parts: &mut Parts<'_>) -> Result<(), KeepError>;
}

impl<T> Unsavable for Part<'_, T> {
    fn keep(&self, name: &str, _: &mut Parts<'_>) -> Result<(), KeepError> {
        Err(unsavable::<T>(name))
    }
}

#[cfg(feature = "durable")]
impl<T, F> Unsavable for Rows<'_, T, F> {
    fn keep(&self, name: &str, _: &mut Parts<'_>) -> Result<(), KeepError> {
        Err(unsavable::<T>(name))
    }
}

#[cfg(feature = "durable")]
impl<T, F> Unsavable for Tables<'_, T, F> {
    fn keep(&self, name: &str, _: &mut Parts<'_>) -> Result<(), KeepError> {
        Err(unsavable::<T>(name))
    }
}

pub(crate) fn unsavable<T>(name: &str) -> KeepError {
    KeepError::new(format!("`{name}` is a {}, which cannot be serialized", std::any::type_name::<T>()))
}

/// Passes fields to [`Parts`]: `keep!(parts, self, first, second)`. It returns from the function after an error.
#[macro_export]
macro_rules! keep {
    ($parts:expr, $of:expr $(, $field:tt)* $(,)?) => {{
        #[allow(unused_imports, reason = "most types can be saved")]
        use $crate::keep::{Savable as _, Unsavable as _};
        $($crate::keep::Part(&mut $of.$field).keep(stringify!($field), $parts)?;)*
    }};
}

/// The same for a field with many entries: `keep_table!(parts, self, counts, |key: &u64| Share::of(key, 4))`.
#[cfg(feature = "durable")]
#[macro_export]
macro_rules! keep_table {
    ($parts:expr, $of:expr, $field:tt, $share:expr) => {{
        #[allow(unused_imports, reason = "most types can be saved")]
        use $crate::keep::{Savable as _, Unsavable as _};
        $crate::keep::Rows(&mut $of.$field, $share).keep(stringify!($field), $parts)?;
    }};
}

/// The same for a field that has several tables: `keep_tables!(parts, self, store, |into: &mut Store, from: Store, is_own: &mut dyn
/// FnMut(Share) -> bool| take(&mut into.stock, from.stock, |key| is_own(Share::of(key, 4))))`.
#[cfg(feature = "durable")]
#[macro_export]
macro_rules! keep_tables {
    ($parts:expr, $of:expr, $field:tt, $take:expr) => {{
        #[allow(unused_imports, reason = "most types can be saved")]
        use $crate::keep::{Savable as _, Unsavable as _};
        $crate::keep::Tables(&mut $of.$field, $take).keep(stringify!($field), $parts)?;
    }};
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::rc::Rc;

    struct State<T> {
        count: u64,
        other: T,
    }

    #[test]
    fn types_that_cannot_be_saved_are_named() {
        fn check(mut state: State<Vec<u8>>) -> Result<(), KeepError> {
            let mut none = Vec::new();
            let parts = &mut Parts::check(&mut none);
            keep!(parts, state, count);
            keep_table!(parts, state, other, |_: &u8| Share::All);
            Ok(())
        }
        fn refuse(mut state: State<Vec<Rc<u8>>>) -> Result<(), KeepError> {
            keep!(&mut Parts::check(&mut Vec::new()), state, count, other);
            Ok(())
        }
        fn refuse_table(mut state: State<Vec<Rc<u8>>>) -> Result<(), KeepError> {
            keep_table!(&mut Parts::check(&mut Vec::new()), state, other, |_: &Rc<u8>| Share::All);
            Ok(())
        }
        assert_eq!(check(State { count: 1, other: vec![2] }), Ok(()));
        for refuse in [refuse, refuse_table] {
            let error = refuse(State { count: 1, other: vec![Rc::new(2)] }).expect_err("serde does not know it");
            assert!(error.to_string().starts_with("`other` is a alloc::vec::Vec<alloc::rc::Rc<u8>>"), "{error}");
        }
    }
}
