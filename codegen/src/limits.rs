//! Limits of generated code.

/// Characters of an operator that a comment quotes.
pub const QUOTED_CHARS_MAX: usize = 80;
/// Members of a cluster whose votes fit into one machine word.
pub const WORD_MEMBERS_MAX: u32 = 64;

/// Unions in a row whose code is repeated for each of their arguments.
pub const UNIONS_REPEATED_MAX: usize = 8;

/// Operators that the search for the route of a guarded key visits. Beyond it the key is not checked.
pub const ROUTE_VISITS_MAX: usize = suki_rewrites::limits::ROUTE_VISITS_MAX;

/// The number of elements for which a batch in a loop retains memory from one round to the next.
pub const BATCH_CAPACITY_RETAINED: usize = 1 << 16;
