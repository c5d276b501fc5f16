//! Saves a node in an [`Image`], and restores it.

use crate::Node;
use crate::keep::loading::Loading;
use crate::keep::sections::Writer;
use crate::keep::{Image, KeepError, Parts};

impl Image {
    /// Saves a node.
    ///
    /// # Errors
    /// It has a part that cannot be saved.
    pub fn of(node: &mut dyn Node) -> Result<Image, KeepError> {
        let mut writer = Writer::in_memory();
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
        let mut streams = Vec::new();
        node.keep(&mut Parts::check(&mut streams))?;
        let mut files = all.iter().map(Image::saved).collect::<Result<_, _>>()?;
        crate::keep::handlers::assemble(&mut files, &[])?;
        let mut loading = Loading::take_over(files, part, &streams);
        node.keep(&mut Parts::load(&mut loading))?;
        loading.misfit().map_or(Ok(()), |why| Err(KeepError::new(why)))
    }
}
