//! The limits, thresholds and default assumptions of the cost model.

/// The number of iterations after which the rates of a cycle are considered to diverge.
pub(crate) const CYCLE_ROUNDS_MAX: usize = 2_000;
/// The relative change of a rate below which a cycle has converged.
pub(crate) const CYCLE_CHANGE_MIN: f64 = 1e-7;
/// The number of iterations in which a cycle also waits for the rates of its variants. They may oscillate while their sum is constant.
pub(crate) const CASE_ROUNDS_MAX: usize = 200;
/// The difference below which two rates count as equal.
pub(crate) const RATE_TOLERANCE: f64 = 1e-4;
/// The rate, in elements per unit of workload, above which a cycle is considered to diverge.
pub(crate) const CYCLE_RATE_MAX: f64 = 1e6;
/// The depth up to which nested types are sized. Deeper ones count as [`UNKNOWN_BYTES`].
pub(crate) const TYPE_DEPTH_MAX: usize = 16;
/// The assumed encoded size of a type without a fixed size: a string, a vector, a map or an unknown type.
pub const UNKNOWN_BYTES: f64 = 32.0;
/// The encoded size up to which routing by a whole element costs no more than routing by a string.
pub(crate) const SMALL_KEY_BYTES_MAX: f64 = UNKNOWN_BYTES;
/// The rate below which an input or an output does not count for the median latency, relative to the most frequent one.
pub const LATENCY_RATE_MIN: f64 = 0.05;
/// The CPU time below which an operator does not delay other branches. A network message takes tens of times longer.
pub(crate) const BRANCH_WORK_NS_MIN: f64 = 1_000.0;
/// The rate of messages between two processes, per unit of workload, below which piggybacking saves too little to matter.
pub(crate) const PIGGYBACK_RATE_MIN: f64 = 0.05;
/// The maximum number of passes that correct the rate facts of a plan. Each pass corrects the streams whose inputs are right.
pub const RESTATED_MAX: usize = 16;
/// The precision of corrected rates: they are rounded to multiples of its inverse, and smaller relative differences are ignored.
pub const RESTATED_STEPS: f64 = 10_000.0;
/// The maximum length of a chain of `base` files.
pub(crate) const BASES_MAX: usize = 8;
/// The maximum number of iterations that compute the throughput from the sharing of system calls, and the sharing from the throughput.
pub(crate) const PACE_ROUNDS_MAX: usize = 16;
/// The measured CPU time below which a closure's cost is treated as noise and ignored.
pub const CLOSURE_NS_MIN: f64 = 20.0;
/// The assumed time for a call to an external program whose cost is neither declared nor measured: one line each way, and little work.
pub const PROGRAM_ANSWER_NS: f64 = 50_000.0;
/// The number of pings per second that each process sends to each other process of its fault domain.
pub(crate) const PINGS_PER_S: f64 = 4.0;
/// The message size that the codec prices cover. They were measured with messages of at most this size.
pub const SMALL_MESSAGE_BYTES: f64 = 128.0;
/// The assumed rate, in elements per unit of workload, of an input that the workload does not drive.
pub(crate) const UNDRIVEN_INPUT_RATE: f64 = 0.001;
/// The assumed maximum number of gateways that a process is connected to.
pub(crate) const GATEWAY_CONNECTIONS_MAX: f64 = 10.0;
/// The lowest rate of an operator's feedback, relative to its first input, at which the round trip counts for the median latency.
pub(crate) const ROUND_TRIP_SHARE_MIN: f64 = 0.5;
/// Assumed number of distinct keys for each element of a keyed aggregate in an epoch of `whole` or `windows`.
pub(crate) const EPOCH_KEY_SHARE: f64 = 0.01;
/// Assumed CPU time for reading or writing a line of `lines(..)` or `stdout()` in an epoch.
pub(crate) const LINE_NS: f64 = 60.0;
/// Assumed CPU time for parsing or formatting a row of any other format in an epoch.
pub(crate) const ROW_NS: f64 = 300.0;
/// Assumed CPU time of a root process for each row of a file that it deals to partitions, apart from sending its bytes.
pub(crate) const DEALT_ROW_NS: f64 = 10.0;
/// Assumed number of rounds of a loop without `at_most`.
pub(crate) const LOOP_ROUNDS: f64 = 10.0;
/// The number of values up to which the type of a key limits the partitions that it keeps busy.
pub(crate) const KEY_VALUES_MAX: u64 = 1_000;
/// The largest share of a machine that the model gives to timers and wake-ups, so that some throughput remains.
pub(crate) const FIXED_SHARE_MAX: f64 = 0.99;
/// The number of passes over a cycle that has a stated size. Each carries it one more step against the order of the text.
pub(crate) const CYCLE_SIZE_PASSES: usize = 3;
