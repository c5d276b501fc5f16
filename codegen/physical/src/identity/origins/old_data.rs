//! The code that the hashes of 0.1.7 omit, so that an edit of it goes unnoticed in the first migration of such data.

use super::{CAST, Tracer, is_code};
use suki_names::definitions::{Definition, DefinitionKind};

impl<'a> Tracer<'a> {
    /// Returns whether the traced values depend on code that the hashes of 0.1.7 omit.
    pub fn has_unlisted_code(&self) -> bool {
        let counts = |it: &Definition| match it.kind {
            DefinitionKind::Variant => self.mentions.contains(CAST),
            DefinitionKind::Alias => false,
            _ => is_code(it),
        };
        self.reached().into_iter().any(|it| counts(it) && is_unlisted(it))
    }
}

/// Returns whether a definition may be missing from the hashes that 0.1.7 has stored.
fn is_unlisted(definition: &Definition) -> bool {
    definition.kind != DefinitionKind::Code || definition.names.iter().any(|name| name.contains("::"))
}
