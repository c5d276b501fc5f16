//! Saves a node in an [`Image`], and restores it.

use crate::Node;
use crate::control::StateMigration;
use crate::keep::loading::Loading;
use crate::keep::old_data::inexact::INCOMPLETE;
use crate::keep::sections::Writer;
use crate::keep::{Image, KeepError, Parts};

impl Image {
    /// Saves a node.
    ///
    /// # Errors
    /// It has a part that cannot be saved.
    pub fn of(node: &mut dyn Node) -> Result<Image, KeepError> {
        Self::with_record(node, &[])
    }

    /// Saves a node with the `record` that [`Image::load`] has returned.
    ///
    /// # Errors
    /// Fails like [`Image::of`].
    pub fn with_record(node: &mut dyn Node, record: &[String]) -> Result<Image, KeepError> {
        let mut writer = Writer::in_memory();
        if !record.is_empty() {
            writer.value(INCOMPLETE, &record)?;
        }
        node.keep(&mut Parts::save(&mut writer))?;
        Ok(Image::from_bytes(writer.into_bytes()))
    }

    /// Gives the state to a new node of the same process.
    ///
    /// # Errors
    /// That is another program.
    pub fn restore(&self, node: &mut dyn Node) -> Result<(), KeepError> {
        node.keep(&mut Parts::load(&mut Loading::own(self.saved()?)))
    }

    /// Gives a new node of another version or plan its share of `all` states of a member, as part `part`.
    ///
    /// # Errors
    /// A state does not fit.
    pub fn take_over(all: &[Image], part: u32, node: &mut dyn Node) -> Result<(), KeepError> {
        Self::load(all, Some(part), &[], node).map(drop)
    }

    /// Migrates like [`Image::take_over`], or restarts from the last image if there is no `part`. Returns the report, and the record of
    /// incomplete states for [`Image::with_record`].
    ///
    /// # Errors
    /// Fails if a state does not fit.
    pub fn load(
        all: &[Image],
        part: Option<u32>,
        renamed: &[(String, String)],
        node: &mut dyn Node,
    ) -> Result<(Vec<StateMigration>, Vec<String>), KeepError> {
        let mut streams = Vec::new();
        node.keep(&mut Parts::check(&mut streams))?;
        let mut files: Vec<_> = all.iter().map(Image::saved).collect::<Result<_, _>>()?;
        let mut loading = if let Some(part) = part {
            crate::keep::old_data::handlers::assemble(&mut files)?;
            Loading::take_over(files, part, &streams)
        } else {
            Loading::earlier(files.pop().ok_or_else(|| KeepError::new("there is no snapshot"))?, &streams)
        };
        loading.renamed = renamed.into();
        node.keep(&mut Parts::load(&mut loading))?;
        let record = loading.incomplete.take().unwrap_or_default();
        loading.misfit().map_or_else(|| Ok((loading.into_taken(), record)), |why| Err(KeepError::new(why)))
    }
}
