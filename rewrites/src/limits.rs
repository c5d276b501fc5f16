//! Every limit of the rewriter, with its name. What a limit cuts off is reported, never called saturation.

#[allow(deprecated)]
pub use crate::deprecated::limit_names::HELPERS_PER_FAMILY;

/// Functional dependencies kept per stream.
pub const DEPENDENCIES_MAX: usize = 16;
/// Facts before joins that are tested for being implied by others. The rest stay on their streams, which no rule bypasses.
pub const IMPLIED_FACTS_MAX: usize = 8;
/// Equal hops of one stream, beyond which no more operators are pushed across them.
pub const HOPS_PER_STREAM_MAX: usize = 32;
/// Sets of fields kept per stream on which no two of its elements agree.
pub const KEYS_PER_STREAM_MAX: usize = 4;
/// Operators through which the keys of a stream are followed back.
pub const KEYED_DEPTH_MAX: usize = 8;
/// Stateless operators behind a hop that are passed to combine before it.
pub const COMBINED_DEPTH_MAX: usize = 8;
/// Keys tried for one keyed operator: the whole key and its parts.
pub const KEYS_PER_OPERATOR_MAX: usize = 8;
/// How deep in the group key of a keyed operator a field may be to be tried.
pub const KEY_DEPTH_MAX: usize = 2;
/// E-nodes of one program.
pub const NODES_MAX: usize = 4_000_000;
/// Helper roles of one instance, and of many, tried for each family.
pub const HELPERS_PER_DOMAIN: u8 = 1;
/// The partitions of a helper in a scope. Each sends a marker to every partition of the next stage in each epoch.
pub const SCOPE_PARTS_MAX: u32 = 256;
/// Ways to split one tick group by a key.
pub const SPLITS_PER_TICK_MAX: usize = 4;
/// Fields of an element that are tried as the key of a tick group, or of a channel between partitions.
pub const FIELDS_MAX: usize = 16;
/// Operators that are looked through to see whether a key is shared by most elements.
pub const SHARED_DEPTH_MAX: usize = 64;
/// Bytes that an element must be able to spare before only a part of it is sent: taking it apart is work as well.
pub const SPARED_BYTES_MIN: u64 = 64;
/// Parts of an element that are told apart; of more, all is taken to be read.
pub const PARTS_READ_MAX: usize = 16;
/// Inputs of a union before which a stateless operator is tried.
pub const UNION_INPUTS_MAX: usize = 8;
/// Unions before which one stateless operator is tried: behind many, each way up leads to further ones.
pub const UNIONS_PASSED_MAX: usize = 8;
/// Steps per unit in which plans state rates; a change by less than one in so many is not worth a fact.
pub const RATE_STEPS: f64 = 10_000.0;
/// Letters of a closure that is rewritten for parts of its argument: the checker reads no more.
pub const REWRITTEN_CLOSURE_MAX: usize = 2_048;
/// Tables in one state that it is cut by.
pub const TABLES_MAX: usize = 4;
/// Expressions that are looked at in a step and in what it calls.
pub const STEP_EXPRESSIONS_MAX: usize = 20_000;
/// Calls of the program's functions, one in the other, that are followed in a closure.
pub const CALLS_DEPTH_MAX: usize = 4;

/// Operators through which a field is traced back to the hop that tags it with the sender.
pub const SENDER_DEPTH_MAX: usize = 64;
/// Nodes of a variable's value that is inlined into the key of a table entry. Each `let` could double them.
pub const ENTRY_NODES_MAX: usize = 64;
/// Distinct table accesses of one step that are searched for a common key.
pub const ACCESSES_MAX: usize = 256;
/// Positions in the keys of a step's tables, and combinations of them, that are tried as the partitioning key.
pub const POSITIONS_MAX: usize = 32;
/// Nesting of tuples and structs in the key of a table down to which positions are tried.
pub const POSITION_DEPTH_MAX: usize = 3;
/// Combinations of enum variants that one partitioning key distinguishes.
pub const KEY_CASES_MAX: usize = 256;
/// The assumed changes of a shared maximum, such as an epoch, per unit of workload.
pub const RAISES_RATE: f64 = 0.0001;
/// The steps per unit in which plans state the rates of rare events and their signals.
pub const RARE_RATE_STEPS: f64 = 1e7;

/// The maps that a filter passes on its way before an expensive one.
pub const MAPS_PASSED_MAX: usize = 8;

/// The nesting depth to which the fields that a map copies are found.
pub const COPIED_DEPTH_MAX: usize = 4;

/// The streams of rare events that one tick may share. They travel as a tuple, and much longer ones lack the standard traits.
pub const SHARED_SOURCES_MAX: usize = 8;
/// The share of the events of a `scan` from which an input that only updates numbers is tried as a frequent one, with accumulators.
pub(crate) const ACCUMULATING_SHARE_MIN: f64 = 0.001;
/// The share of rare events whose signals cost about as much, at 20 partitions, as the operators that gather partial results.
pub(crate) const GATHERING_SHARE: f64 = 0.000_25;
/// The number of declared keys up to which a plan may copy a table that it could partition.
pub(crate) const FEW_KEYS_MAX: u64 = 1_000;
/// The bytes that an operator must add to each element before it is tried behind a network operator.
pub(crate) const WIDENING_BYTES_MIN: u64 = 32;
/// The stateless operators that may stand between a `union` and a `scan` with a barrier.
pub(crate) const BARRIER_STAGES_MAX: usize = 8;
