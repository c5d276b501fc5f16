//! How generated code passes on the state of a process, to have it saved or loaded.
//!
//! Each operator's state is a section of a snapshot, with the [`Stream`] that it belongs to. So another version of the program,
//! or another plan of it, finds what it needs. A type that serde does not know is found when the code is compiled, and named
//! when the process starts.

#[cfg(feature = "durable")]
mod table;

#[cfg(feature = "durable")]
use crate::durable::{FirstReader, Loading, Writer};
#[cfg(feature = "durable")]
use crate::wire::WireError;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
#[cfg(feature = "durable")]
pub use table::{Entries, Share, Table};

/// The name of the section that [`Parts::clients`] writes.
pub(crate) const CLIENTS_FORM: &str = "what clients depend on";

/// Why a state cannot be saved or loaded.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct KeepError(String);

impl KeepError {
    /// An error with this message.
    pub fn new(message: impl Into<String>) -> Self {
        KeepError(message.into())
    }
}

/// What a state belongs to, in words that another version of the program has as well.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Stream {
    /// The stream that the operator defines, or leads to.
    pub name: &'static str,
    /// Which of the operator's states it is; empty for the only one, or the main one.
    pub part: &'static str,
    /// The operator: `join`.
    pub op: &'static str,
    /// Where it is written: `kvs.ir:16`.
    pub place: &'static str,
    /// The location of the source program.
    pub location: &'static str,
    /// The hash of what the stream is, whatever it is called and wherever it is computed.
    pub meaning: u64,
    /// What its keys are: a closure, or how many votes are a quorum.
    pub key: &'static str,
    /// The type of its entries.
    pub entry: &'static str,
}

/// A [`Stream`] as it was saved.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Title {
    pub name: String,
    pub part: String,
    pub op: String,
    pub place: String,
    pub location: String,
    pub meaning: u64,
    pub key: String,
    pub entry: String,
}

impl From<&Stream> for Title {
    fn from(stream: &Stream) -> Self {
        Title {
            name: stream.name.into(),
            part: stream.part.into(),
            op: stream.op.into(),
            place: stream.place.into(),
            location: stream.location.into(),
            meaning: stream.meaning,
            key: stream.key.into(),
            entry: stream.entry.into(),
        }
    }
}

impl Title {
    /// That of something that is no stream.
    pub fn plain(name: &str) -> Self {
        Title { name: name.into(), ..Title::default() }
    }

    /// Whether it belongs to an operator.
    pub fn is_stream(&self) -> bool {
        !self.op.is_empty()
    }
}

/// The parts of a state, which are saved or loaded one after the other.
#[derive(Debug)]
pub struct Parts<'a> {
    mode: Mode<'a>,
    /// What the next part belongs to.
    stream: Option<&'static Stream>,
    /// How many forms there were.
    forms: u32,
}

#[derive(Debug)]
enum Mode<'a> {
    /// Only finds out whether all parts can be saved, and which there are.
    Check(&'a mut Vec<&'static Stream>),
    #[cfg(feature = "durable")]
    Save(&'a mut Writer),
    #[cfg(feature = "durable")]
    Load(&'a mut Loading),
    /// A snapshot in the first form.
    #[cfg(feature = "durable")]
    LoadFirst(&'a mut FirstReader),
}

impl<'a> Parts<'a> {
    fn new(mode: Mode<'a>) -> Self {
        Parts { mode, stream: None, forms: 0 }
    }

    /// Adds all streams with a state to `found`.
    pub(crate) fn check(found: &'a mut Vec<&'static Stream>) -> Self {
        Parts::new(Mode::Check(found))
    }

    #[cfg(feature = "durable")]
    pub(crate) fn save(to: &'a mut Writer) -> Self {
        Parts::new(Mode::Save(to))
    }

    #[cfg(feature = "durable")]
    pub(crate) fn load(from: &'a mut Loading) -> Self {
        Parts::new(Mode::Load(from))
    }

    #[cfg(feature = "durable")]
    pub(crate) fn load_first(from: &'a mut FirstReader) -> Self {
        Parts::new(Mode::LoadFirst(from))
    }

    /// Says what the next part belongs to.
    pub fn of(&mut self, stream: &'static Stream) {
        match &mut self.mode {
            Mode::Check(found) => found.push(stream),
            #[cfg(feature = "durable")]
            Mode::Save(_) | Mode::Load(_) | Mode::LoadFirst(_) => {}
        }
        self.stream = Some(stream);
    }

    #[cfg(feature = "durable")]
    fn title(&mut self, name: &str) -> Title {
        self.stream.take().map_or_else(|| Title::plain(name), Title::from)
    }

    /// Saves `value`, or replaces it by what was saved.
    ///
    /// # Errors
    /// It cannot be written, or what was saved is no `T`.
    #[cfg_attr(not(feature = "durable"), allow(clippy::unnecessary_wraps, reason = "nothing is saved then"))]
    pub fn part<T: Serialize + DeserializeOwned>(&mut self, name: &str, value: &mut T) -> Result<(), KeepError> {
        #[cfg(feature = "durable")]
        {
            let title = self.title(name);
            match &mut self.mode {
                Mode::Check(_) => {}
                Mode::Save(to) => {
                    to.begin(&title)?;
                    to.entry(value)?;
                    to.end()?;
                }
                Mode::Load(from) => {
                    let mut found = None;
                    from.each(&title, true, &mut |entry: T| {
                        found.get_or_insert(entry);
                        true
                    })?;
                    if let Some(found) = found {
                        *value = found;
                    }
                }
                Mode::LoadFirst(from) => *value = from.part(name)?,
            }
        }
        Ok(())
    }

    /// The same for a state of many entries. Those are loaded that belong to this part of the location, which `share` says.
    ///
    /// # Errors
    /// An entry cannot be written, or what was saved is none.
    #[cfg(feature = "durable")]
    pub fn table<T: Table + Serialize + DeserializeOwned>(
        &mut self,
        name: &str,
        table: &mut T,
        share: impl Fn(&T::Key) -> Share,
    ) -> Result<(), KeepError> {
        let title = self.title(name);
        match &mut self.mode {
            Mode::Check(_) => {}
            Mode::Save(to) => {
                to.begin(&title)?;
                table.save(&mut table::Entries(to))?;
                to.end()?;
            }
            Mode::Load(from) => {
                let own = from.part;
                from.each(&title, false, &mut |entry: T::Entry| {
                    match own.map(|own| (own, share(T::key(&entry)))) {
                        Some((own, Share::Part(part))) if part != own => {}
                        Some((_, Share::Unknown)) => return false,
                        Some(_) | None => table.add(entry),
                    }
                    true
                })?;
            }
            Mode::LoadFirst(from) => *table = from.part(name)?,
        }
        Ok(())
    }

    /// The same for a state that has several tables, saved as a whole. `take` moves the entries of a saved one into it for which it
    /// is told that they belong to this part.
    ///
    /// # Errors
    /// It cannot be written, or what was saved is no `T`.
    #[cfg(feature = "durable")]
    pub fn tables<T: Serialize + DeserializeOwned>(
        &mut self,
        name: &str,
        state: &mut T,
        take: impl Fn(&mut T, T, &mut dyn FnMut(Share) -> bool),
    ) -> Result<(), KeepError> {
        if !matches!(&self.mode, Mode::Load(from) if from.part.is_some()) {
            return self.part(name, state);
        }
        let title = self.title(name);
        let Mode::Load(from) = &mut self.mode else { return Ok(()) };
        let own = from.part;
        from.each(&title, true, &mut |saved: T| {
            let mut is_known = true;
            take(state, saved, &mut |share| match share {
                Share::Part(part) => Some(part) == own,
                Share::All => true,
                Share::Unknown => {
                    is_known = false;
                    false
                }
            });
            is_known
        })
    }

    /// Says what clients depend on: their ports, and how these are reached. Where it is the same, clients of another version of
    /// the program go on.
    ///
    /// # Errors
    /// It cannot be written.
    pub fn clients(&mut self, form: u64) -> Result<(), KeepError> {
        #[cfg(feature = "durable")]
        match &mut self.mode {
            Mode::Save(to) => return to.value(CLIENTS_FORM, &form),
            Mode::Load(from) => from.clients_form = Some(form),
            Mode::Check(_) | Mode::LoadFirst(_) => {}
        }
        Ok(())
    }

    /// Saves what `encoded` writes, or returns what was saved: for code that is not compiled for each type.
    ///
    /// # Errors
    /// It cannot be written or read.
    #[cfg(feature = "durable")]
    pub fn encoded(
        &mut self,
        name: &str,
        encoded: &dyn Fn(&mut Vec<u8>) -> Result<(), WireError>,
    ) -> Result<Option<Vec<u8>>, KeepError> {
        let mut bytes = Vec::new();
        let loads = match &self.mode {
            Mode::Check(_) => return Ok(None),
            Mode::Save(_) => {
                encoded(&mut bytes).map_err(|error| KeepError(format!("`{name}`: {error}")))?;
                false
            }
            Mode::Load(_) | Mode::LoadFirst(_) => true,
        };
        self.part(name, &mut bytes)?;
        Ok(loads.then_some(bytes))
    }

    /// Compares the hash of what the parts after it are made of with the saved one.
    ///
    /// # Errors
    /// The program has other types, or other operators with state.
    pub fn form(&mut self, form: u64) -> Result<(), KeepError> {
        let mut saved = form;
        self.forms += 1;
        let name = format!("the form of location {}", self.forms);
        #[cfg(feature = "durable")]
        if let Mode::Load(from) = &self.mode
            && from.is_take_over()
        {
            return Ok(());
        }
        self.part(&name, &mut saved)?;
        if saved == form {
            return Ok(());
        }
        Err(KeepError::new(
            "it was saved by a version of the program with other types, keys or operators that keep state. `suki-opt \
             upgrade` takes it over; or start that version, or choose another --data",
        ))
    }
}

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
        parts.table(name, self.0, self.1)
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

fn unsavable<T>(name: &str) -> KeepError {
    KeepError(format!("`{name}` is a {}, which cannot be serialized", std::any::type_name::<T>()))
}

/// Passes fields to [`Parts`]: `keep!(parts, self, first, second)`. It returns from the function after an error.
#[macro_export]
macro_rules! keep {
    ($parts:expr, $of:expr $(, $field:ident)* $(,)?) => {{
        #[allow(unused_imports, reason = "most types can be saved")]
        use $crate::keep::{Savable as _, Unsavable as _};
        $($crate::keep::Part(&mut $of.$field).keep(stringify!($field), $parts)?;)*
    }};
}

/// The same for a field with many entries: `keep_table!(parts, self, counts, |key: &u64| Share::of(key, 4))`.
#[cfg(feature = "durable")]
#[macro_export]
macro_rules! keep_table {
    ($parts:expr, $of:expr, $field:ident, $share:expr) => {{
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
    ($parts:expr, $of:expr, $field:ident, $take:expr) => {{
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
