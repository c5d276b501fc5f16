//! Limits of the subset. A closure that exceeds one is unknown.

/// Nesting of expressions, patterns and types, including those of called functions.
pub const DEPTH_MAX: u32 = 160;
/// Nested calls of the program's functions.
pub const CALLS_MAX: usize = 8;
/// Expressions and values that one reading of a closure may process.
pub const FUEL: usize = 400_000;
/// Nodes of one symbolic value or type.
pub const VALUE_MAX: usize = 1_024;
/// Combinations of enum variants that are tried for one access to a table.
pub const CASES_MAX: usize = 4_096;
/// Items that a total closure may allocate with `repeat`, `with_capacity` or `vec![..; n]`.
pub const LENGTH_MAX: u64 = 16_777_216;
/// Tables in a state that is partly shared. Every subset of them is tried.
pub(crate) const SHARING_TABLES_MAX: usize = 8;
/// Enums within one event whose variants are told apart to find its key.
pub(crate) const SHARING_CASES_MAX: usize = 16;
