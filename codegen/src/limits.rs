//! Limits of generated code.

/// Characters of an operator that a comment quotes.
pub(crate) const QUOTED_CHARS_MAX: usize = 80;
/// Members of a cluster whose votes fit into one machine word.
pub(crate) const WORD_MEMBERS_MAX: u32 = 64;

/// Unions in a row whose code is repeated for each of their arguments.
pub(crate) const UNIONS_REPEATED_MAX: usize = 8;

/// The number of elements for which a batch in a loop retains memory from one round to the next.
pub(crate) const BATCH_CAPACITY_RETAINED: usize = 1 << 16;
