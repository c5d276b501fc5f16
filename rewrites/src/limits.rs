//! The limits of the rules and analyses. A search that a limit stops is reported as such, never as saturated.

/// The maximum number of functional dependencies of a stream.
pub const DEPENDENCIES_MAX: usize = 16;
/// The number of facts before joins that are tested for being implied by others. The rest stay on their streams, which no rule bypasses.
pub(crate) const IMPLIED_FACTS_MAX: usize = 8;
/// The number of network operators in one class beyond which no more operators are pushed across them.
pub(crate) const HOPS_PER_STREAM_MAX: usize = 32;
/// The maximum number of unique keys of a stream: sets of fields on which no two of its elements agree.
pub const KEYS_PER_STREAM_MAX: usize = 4;
/// The maximum number of operators through which the keys of a stream are traced back.
pub const KEYED_DEPTH_MAX: usize = 8;
/// The maximum number of stateless operators between a network operator and an operator that is also applied before it.
pub const COMBINED_DEPTH_MAX: usize = 8;
/// The maximum number of keys that are tried for one keyed operator: the whole key and its components.
pub(crate) const KEYS_PER_OPERATOR_MAX: usize = 8;
/// The nesting depth to which the fields of a group key are tried as partitioning keys.
pub const KEY_DEPTH_MAX: usize = 2;
/// The number of fields of a group key up to which their combinations are tried as partitioning keys.
pub(crate) const KEY_COMPONENTS_MAX: usize = 4;
/// The maximum number of e-nodes for one program.
pub const NODES_MAX: usize = 4_000_000;
/// The number of helpers of each kind, single and partitioned, that are tried for each fault domain.
pub(crate) const HELPERS_PER_DOMAIN: u8 = 1;
/// The maximum number of partitions of a helper in a scope. Each sends a marker to every partition of the next stage in each epoch.
pub(crate) const SCOPE_PARTS_MAX: u32 = 256;
/// The maximum number of ways to partition one tick group by a key.
pub(crate) const SPLITS_PER_TICK_MAX: usize = 4;
/// The number of combinations of keys that are tried for the connected parts of one tick group.
pub(crate) const KEY_COMBINATIONS_MAX: usize = 64;
/// The maximum number of fields that are tried as the key of a tick group, or of a channel between partitions.
pub const FIELDS_MAX: usize = 16;
/// The maximum number of operators that are traversed to decide whether most elements share a key.
pub(crate) const SHARED_DEPTH_MAX: usize = 64;
/// The bytes that a projection must save for each element before it is tried, because projecting has a cost too.
pub const SPARED_BYTES_MIN: u64 = 64;
/// The maximum number of live fields that are tracked for an element. Beyond it, the whole element counts as live.
pub(crate) const PARTS_READ_MAX: usize = 16;
/// The maximum number of inputs of a union before which a stateless operator is tried.
pub(crate) const UNION_INPUTS_MAX: usize = 8;
/// The maximum number of unions that one stateless operator is pushed through. Each push can enable further ones.
pub const UNIONS_PASSED_MAX: usize = 8;
/// The steps per unit in which plans state rates. A relative change of less than one step is not recorded as a fact.
pub const RATE_STEPS: f64 = 10_000.0;
/// The maximum size of a closure that is rewritten, in characters outside its names. The checker reads no larger ones.
pub(crate) const REWRITTEN_CLOSURE_MAX: usize = 2_048;
/// The maximum number of tables in a state that the untyped reader finds a key for.
pub(crate) const TABLES_MAX: usize = 4;
/// The maximum number of expressions that are visited in a step and the functions that it calls.
pub(crate) const STEP_EXPRESSIONS_MAX: usize = 20_000;
/// The nesting depth to which calls of the program's functions are followed in a closure.
pub(crate) const CALLS_DEPTH_MAX: usize = 4;

/// The maximum number of operators through which a field is traced back to the network operator that tags it with the sender.
pub(crate) const SENDER_DEPTH_MAX: usize = 64;
/// The maximum number of nodes of a variable's value that is inlined into the key of a table entry. Each `let` could double them.
pub(crate) const ENTRY_NODES_MAX: usize = 64;
/// The maximum number of distinct table accesses of one step that are searched for a common key.
pub(crate) const ACCESSES_MAX: usize = 256;
/// The maximum number of positions in the keys of a step's tables, and of their combinations, that are tried as the partitioning key.
pub(crate) const POSITIONS_MAX: usize = 32;
/// The nesting depth of tuples and structs to which positions in the key of a table are tried.
pub(crate) const POSITION_DEPTH_MAX: usize = 3;
/// The maximum number of combinations of enum variants that one partitioning key distinguishes.
pub(crate) const KEY_CASES_MAX: usize = 256;
/// The assumed changes of a shared maximum, such as an epoch, per unit of workload.
pub const RAISES_RATE: f64 = 0.0001;
/// The steps per unit in which plans state the rates of rare events and their signals.
pub const RARE_RATE_STEPS: f64 = 1e7;

/// The maximum number of maps that a filter passes in order to run before an expensive one.
pub(crate) const MAPS_PASSED_MAX: usize = 8;

/// The nesting depth to which the fields that a map copies are found.
pub(crate) const COPIED_DEPTH_MAX: usize = 4;

/// The streams of rare events that one tick may share. They travel as a tuple, and much longer ones lack the standard traits.
pub(crate) const SHARED_SOURCES_MAX: usize = 8;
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

/// The number of operators that the search for a key's route visits on all paths. Beyond it, only one path is followed.
pub(crate) const ROUTE_VISITS_MAX: usize = 500;
