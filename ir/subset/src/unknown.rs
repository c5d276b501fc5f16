//! Reasons why an expression is outside the subset.

use std::fmt;

/// An expression outside the subset, with the reason and a way to rewrite it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unknown {
    /// The expression, abbreviated. If the reason concerns two, [`expressions`](Self::expressions) separates them.
    pub expression: String,
    /// The reason, as a predicate of the expression.
    pub reason: &'static str,
    /// Advice on what to write instead.
    pub fix: &'static str,
}

/// The text between two expressions, which are quoted together.
pub(crate) const AND: &str = "` and `";

impl Unknown {
    /// Lists the expressions that the reason concerns.
    pub fn expressions(&self) -> impl Iterator<Item = &str> {
        self.expression.split(AND)
    }

    /// Returns whether the reason concerns a value that a rare event computes from all partitions.
    pub(crate) fn is_about_partial(&self) -> bool {
        [PARTIAL_USE, PARTIAL_BRANCH, PARTIAL_DROP, MIXED_MERGES, MIXED_UPDATES, REPEATED_UPDATE, INEXACT_FOLD]
            .iter()
            .any(|cause| cause.explains(self))
    }

    /// Returns whether the expression is in a sweep, or uses the result of one.
    pub(crate) fn is_within_sweep(&self) -> bool {
        let causes = [LEAVES_SWEEP, NESTED_SWEEP, OUTER_VARIABLE, SELECTION_USE, SHARED_IN_SWEEP];
        causes.iter().any(|cause| cause.explains(self))
    }
}

impl fmt::Display for Unknown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "`{}` {}", self.expression, self.reason)
    }
}

/// A reason and its fix.
#[derive(Clone, Copy)]
pub(crate) struct Cause(&'static str, &'static str);

impl Cause {
    pub fn at(self, expression: impl fmt::Display) -> Unknown {
        Unknown { expression: expression.to_string(), reason: self.0, fix: self.1 }
    }

    /// Returns whether this is the cause of `unknown`.
    pub fn explains(self, unknown: &Unknown) -> bool {
        unknown.reason == self.0
    }
}

const KEY_FIRST: &str = "use fields, operators and listed methods, or compute the value in an earlier `map`; if it is read from the state, no plan \
     can partition the step";

pub(crate) const SYNTAX: Cause =
    Cause("is not part of the subset", "move it out of the closure, or into a function that takes no state");
pub(crate) const ATTRIBUTE: Cause =
    Cause("may change which code is compiled", "move it into a function that takes no state and computes no key");
pub(crate) const MACRO: Cause =
    Cause("is a macro with unknown effects", "call it in a function that takes no state and computes no key");
pub(crate) const TOO_LARGE: Cause = Cause("exceeds a limit of the subset", KEY_FIRST);
pub(crate) const MUTABLE: Cause = Cause("may change after it is bound", "bind the key with an immutable `let`");
pub(crate) const VARIES: Cause = Cause("is not determined by the element alone", KEY_FIRST);
pub(crate) const UNTYPED: Cause =
    Cause("has an ambiguous type", "give the literal a suffix, as in `8u32`, or annotate its `let`");
pub(crate) const UNLISTED: Cause = Cause("is not a listed operation on a known type", KEY_FIRST);
pub(crate) const GENERIC: Cause =
    Cause("is generic", "use no const parameter, and only bounds such as `Ord`, `Hash` and `Clone`");
pub(crate) const DEREF: Cause = Cause("may call an `impl Deref`", "name the field, without `*` or a coercion");
pub(crate) const EARLY_EXIT: Cause =
    Cause("exits the function early", "use `if` or `match` with a value in each branch");
pub(crate) const MAY_PANIC: Cause = Cause("may panic", "use a `checked_` method or `get`, with `unwrap_or`");
pub(crate) const DROPS: Cause = Cause("has an `impl Drop`, which may panic", "use a type without one");
pub(crate) const MAY_OVERFLOW: Cause = Cause("may overflow", "use a `wrapping_` or `saturating_` method");
pub(crate) const MAY_NOT_END: Cause = Cause("may not terminate", "iterate over a collection or a constant range");
pub(crate) const NO_KEY: Cause = Cause(
    "is not a type whose equal values have equal encodings",
    "use integers, strings, and tuples, structs or enums of them with derived equality",
);
pub(crate) const FOREIGN_KEY: Cause = Cause(
    "has a type that is not known, is generic, comes from another crate, or has a hand-written `Clone`",
    "use integers, strings, and tuples, structs or enums of them, and annotate the `let` of the stream",
);
pub(crate) const WHOLE_TABLE: Cause = Cause(
    "uses the state other than through one entry of a table",
    "use `entry`, `get`, `get_mut`, `insert`, `remove` or `contains_key`, or use `key_by` with a keyed `scan`",
);
pub(crate) const WIDE_RANGE: Cause = Cause(
    "may cover the entries of several keys",
    "give both bounds as tuples that start with the same field of the element",
);
pub(crate) const SHARED_NUMBER: Cause = Cause(
    "may change a value that all keys share",
    "partitions can change only values in each entry of a table, and accumulators, which frequent events update in one way, such as \
     `+=` or `max`, and do not read",
);
pub(crate) const NO_TABLE: Cause = Cause(
    "is state that all keys share, and not a table that partitions could divide",
    "a table is a map or set of the standard library that starts empty; frequent events may only read other state",
);
pub(crate) const DERIVED_ID: Cause = Cause(
    "returns an ID that belongs to this partition only as it is",
    "use the ID unchanged in the key of the entry, and convert it only for the result",
);
pub(crate) const GLOBAL_ID: Cause =
    Cause("would return another ID at each partition", "issue IDs only for events that access one key");
pub(crate) const UNLISTED_KEY: Cause = Cause(
    "has a key that cannot be locked before the step runs",
    "build every key from fields of the element, or from the items of its lists",
);
pub(crate) const UNTYPED_TABLE: Cause =
    Cause("uses a table whose types are not known", "state the types of its keys and values in the initializer");
pub(crate) const NO_COMMON_KEY: Cause = Cause(
    "uses a different key than the other accesses of the step",
    "start the key of every entry with the same field of the element",
);
pub(crate) const TWO_ENTRIES: Cause = Cause(
    "access one table with different keys",
    "a plan locks both keys only under the conditions of \"Steps with several keys\" in the manual; if this step cannot meet them, \
     start both keys with a field that the two entries always share",
);
pub(crate) const TWO_TABLES: Cause = Cause(
    "access two tables with different keys",
    "a plan locks both keys only under the conditions of \"Steps with several keys\" in the manual; if this step cannot meet them, \
     start both keys with the same field of the element, if that keeps their meaning",
);
pub(crate) const NO_ELEMENT_KEY: Cause = Cause(
    "has a key that is not known to be determined by the element alone",
    "start the key with an integer or string from the element; a step that must search the entries of several keys, or read its \
     key from the state, cannot be partitioned",
);
pub(crate) const HASH_ORDER: Cause = Cause(
    "is in a sweep over a hash table with a compound key, whose order would change with the partitioning",
    "make the swept table a `BTreeMap` or `BTreeSet`",
);
pub(crate) const NO_SWEEP: Cause = Cause(
    "uses a partitioned table neither through one entry nor in a sweep, so it may need the entries of all partitions at once",
    "a list of all entries cannot be one result: emit one result for each entry with `out.extend(..)`; a rare event may also use \
     `retain`, `clear`, `len`, `sum`, `max`, a `for` loop over all entries, or `collect::<Vec<_>>()` for a later loop",
);
pub(crate) const OTHER_ENTRY: Cause = Cause(
    "may access another entry than the one that a sweep is at",
    "in a rare event, access a table only within a sweep over it, and with the unchanged key of the current entry",
);
pub(crate) const NESTED_SWEEP: Cause = Cause("is a sweep inside another sweep", "write the sweeps one after the other");
pub(crate) const LEAVES_SWEEP: Cause =
    Cause("may end a sweep before its last entry", "skip entries with `if` or `filter` instead");
pub(crate) const SHARED_IN_SWEEP: Cause =
    Cause("may change the shared state inside a sweep", "change it before or after the sweep");
pub(crate) const OUTER_VARIABLE: Cause = Cause(
    "is an outer variable that could carry a value from one entry of a sweep to another",
    "inside a sweep, read only the entry, the shared state, the event and immutable copies",
);
pub(crate) const SELECTION_USE: Cause = Cause(
    "uses a list of swept entries other than in a later sweep, but each partition has only its own part of that list",
    "the list or its top items cannot be one result: emit one result for each item with `out.extend(..)`, and let the receiver \
     select; otherwise read the list only with a `for` loop over all of its items",
);
pub(crate) const OUTPUT_USE: Cause =
    Cause("uses the output list of a rare event other than to append to it", "use only `push` and `extend`");
pub(crate) const PARTIAL_USE: Cause = Cause(
    "is computed from all partitions, but is used in a way that prevents merging its partial values, such as a widening cast, a \
     `mut` variable, a comparison or most arithmetic",
    "emit sums, counts, minima and maxima as they are, and compute the rest from them in a later `map`",
);
pub(crate) const PARTIAL_BRANCH: Cause = Cause(
    "decides which code runs, but depends on all partitions, and each one would decide by its own partial value",
    "emit the value as it is, and decide in a later `map`; to change the state, send the decision as another rare event, which \
     gives up the atomicity of the test and the change",
);
pub(crate) const PARTIAL_DROP: Cause = Cause(
    "holds a value that is computed from all partitions, and its `impl Drop` would see only the partial value of one",
    "keep the value in a type without an `impl Drop`",
);
pub(crate) const MIXED_MERGES: Cause = Cause(
    "emits results of one rare event that have different aggregates in the same field",
    "emit one result with a field for each aggregate, or use different variants of an enum",
);
pub(crate) const MIXED_UPDATES: Cause = Cause(
    "is changed by different operations, so the values of the partitions cannot be merged",
    "use a field of its own for each sum, minimum and maximum",
);
pub(crate) const REPEATED_UPDATE: Cause = Cause(
    "would add to a sum once at each partition",
    "start and reset a sum with `0`, and count rare events in a field of their own",
);
pub(crate) const INEXACT_FOLD: Cause = Cause(
    "folds items whose type is not known, or whose partial results cannot be merged exactly",
    "add integers and state their type, as in `sum::<u64>()`; compare integers, strings or tuples of them",
);
