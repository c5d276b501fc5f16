//! The sections of a process with [epochs](crate::staged).

use super::{KeepError, Mode, Parts, Stream};
use serde::de::DeserializeOwned;

/// The name of the section that lists the streams of [`Parts::per_epoch`].
pub(crate) const PER_EPOCH: &str = "state within one epoch";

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

    /// Returns the values that all old processes have saved for `stream`.
    pub(crate) fn all_saved<T: DeserializeOwned>(&mut self, stream: &Stream) -> Result<Vec<T>, KeepError> {
        let mut all = Vec::new();
        if let Mode::Load(from) = &mut self.mode {
            from.each(&stream.into(), false, &mut |value, _| {
                all.push(value);
                true
            })?;
        }
        Ok(all)
    }

    /// Adds a refusal to the report of a migration.
    pub(crate) fn refuse(&mut self, stream: &Stream, why: String) {
        if let Mode::Load(from) = &mut self.mode {
            from.refuse(stream.into(), why);
        }
    }
}
