//! Every limit of the language, with its name. A text that exceeds one gets an error that names it.

/// Bytes of one source file.
pub const TEXT_BYTES_MAX: usize = 16 << 20;
/// Tokens of one source file.
pub(crate) const TEXT_TOKENS_MAX: usize = 8 << 20;
/// Nested delimiters, checked on tokens before any recursive parser sees them.
pub(crate) const NESTING_MAX: usize = 64;
/// Tokens of one statement or item.
pub(crate) const STATEMENT_TOKENS_MAX: usize = 20_000;
/// Bytes of a name: messages repeat names, and files are called after them.
pub(crate) const NAME_BYTES_MAX: usize = 200;
/// Consecutive prefix punctuation (`!!!!x`, `&&&&x`), which recursive parsers recurse on.
pub(crate) const PREFIX_RUN_MAX: usize = 64;
/// Operators in one method chain.
pub(crate) const CHAIN_OPERATORS_MAX: usize = 1_000;
/// How deep flows may use one another.
pub(crate) const FLOW_DEPTH_MAX: usize = 64;
/// Types that the aliases within one alias may add to it. A larger alias is left to rustc.
pub(crate) const ALIAS_GROWTH_MAX: usize = 256;
/// Operators that all uses of flows add up to, and likewise all uses of `recent`.
pub(crate) const EXPANDED_OPERATORS_MAX: usize = 200_000;
/// Bytes that all uses of flows add up to.
pub(crate) const EXPANDED_BYTES_MAX: usize = 16 << 20;
/// Bytes of a constant that is passed to a flow.
pub(crate) const CONSTANT_ARGUMENT_BYTES_MAX: usize = 1_024;
/// Bytes of a closure that is passed to a flow.
pub(crate) const CLOSURE_ARGUMENT_BYTES_MAX: usize = 16 << 10;
/// Files that one program is read from.
pub(crate) const FILES_MAX: usize = 256;
/// Bytes of all files of one program.
pub(crate) const FILES_BYTES_MAX: usize = 64 << 20;
/// Members of one cluster, and parts of one helper.
pub const MEMBERS_MAX: u64 = 10_000;
/// Epochs and loops of one program.
pub(crate) const SCOPES_MAX: usize = 256;
/// Epochs that one `recent` covers.
pub const RECENT_MAX: u64 = 1_000;
/// Cores that a location may wish for, in thousandths.
pub(crate) const CPU_MILLI_MAX: u32 = 1_000_000;
/// Diagnostics of one run; one more line says how many were left out.
pub const DIAGNOSTICS_MAX: usize = 100;
/// Stack that a recursive parser may need for one fragment of Rust, in KiB, as estimated from its tokens; threads have 2 MiB.
pub(crate) const RECURSION_KIB_MAX: usize = 1_200;
/// Operators in one card of a picture.
pub(crate) const CARD_OPERATORS_MAX: usize = 12;
/// Closures that a thread keeps parsed; more are forgotten all at once.
pub(crate) const CLOSURES_PARSED_MAX: usize = 4_096;
/// Rust items that a thread keeps parsed, likewise.
pub(crate) const ITEMS_PARSED_MAX: usize = 1_024;
/// The largest `#[weight]` of a `drive` clause.
pub(crate) const WEIGHT_MAX: u64 = 1_000_000;
