//! The sections of a process with [epochs](crate::staged).

use super::{KeepError, Mode, Parts, SectionHeader, Stream};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The name of the section that lists the streams of [`Parts::per_epoch`].
pub(crate) const PER_EPOCH: &str = "state within one epoch";
/// The name of the section that marks a process with blocks of a split file in flight, which a migration has to drain.
pub(crate) const BLOCKS_IN_FLIGHT: &str = "blocks in flight";

impl Parts<'_> {
    /// Declares that the stream which [`Parts::of`] has announced has its initial state between two epochs. Returns whether it must be
    /// saved or loaded, which a migration does not do.
    pub fn per_epoch(&mut self) -> bool {
        self.per_epoch.extend(self.stream.map(|stream| stream.name));
        let is_migration = self.is_migration();
        if let (Some(stream), Mode::Load(from)) = (self.stream.take_if(|_| is_migration), &mut self.mode) {
            from.omit_if_new(&stream.into());
        }
        !is_migration
    }

    /// Saves the names of the streams of [`Parts::per_epoch`].
    pub(crate) fn save_per_epoch(&mut self) -> Result<(), KeepError> {
        if let Mode::Save(to) = &mut self.mode { to.value(PER_EPOCH, &self.per_epoch) } else { Ok(()) }
    }

    /// Saves the section [`BLOCKS_IN_FLIGHT`].
    pub(crate) fn save_blocks_in_flight(&mut self) -> Result<(), KeepError> {
        if let Mode::Save(to) = &mut self.mode { to.value(BLOCKS_IN_FLIGHT, &true) } else { Ok(()) }
    }

    /// Declares that the stream which [`Parts::of`] has announced is the `window` of a split file, whose clock is this process.
    pub fn split_window(&mut self, operator: u32) {
        self.split_windows.extend(self.stream.take().map(|stream| (operator, stream)));
    }

    /// Saves a value that only a migration reads.
    pub(crate) fn save_only(&mut self, stream: &'static Stream, value: &impl Serialize) -> Result<(), KeepError> {
        let Mode::Save(to) = &mut self.mode else { return Ok(()) };
        to.begin(&stream.into())?;
        to.entry(value)?;
        to.end()
    }

    /// In a migration, returns the partition that is being loaded.
    pub(crate) fn migrated_part(&self) -> Option<u32> {
        if let Mode::Load(from) = &self.mode { from.part } else { None }
    }

    /// Returns the values that all old processes have saved for `stream`.
    pub(crate) fn all_saved<T: DeserializeOwned>(&mut self, stream: &Stream) -> Result<Vec<T>, KeepError> {
        self.all_of(&stream.into())
    }

    /// Returns the values that all old processes have saved for the announced stream, or else under `name`.
    pub(crate) fn all_of_next<T: DeserializeOwned>(&mut self, name: &str) -> Result<Vec<T>, KeepError> {
        let title = self.title(name);
        self.all_of(&title)
    }

    fn all_of<T: DeserializeOwned>(&mut self, title: &SectionHeader) -> Result<Vec<T>, KeepError> {
        if let Mode::Load(from) = &mut self.mode { from.all(title) } else { Ok(Vec::new()) }
    }

    /// Adds a refusal to the report of a migration.
    pub(crate) fn refuse(&mut self, stream: &Stream, why: String) {
        if let Mode::Load(from) = &mut self.mode {
            from.refuse(stream.into(), why);
        }
    }
}
