//! Every limit and threshold of the cost model, with its name.

/// Rounds over one cycle of streams before its rates count as growing without end.
pub const CYCLE_ROUNDS_MAX: usize = 2_000;
/// Change of a rate, relative to the rate, below which a cycle counts as settled.
pub const CYCLE_CHANGE_MIN: f64 = 1e-7;
/// Elements per unit of workload above which a cycle counts as growing without end.
pub const CYCLE_RATE_MAX: f64 = 1e6;
/// Nested types that the encoded size looks into; deeper ones get [`UNKNOWN_BYTES`].
pub const TYPE_DEPTH_MAX: usize = 16;
/// Assumed encoded size of what has no size in the text: strings, vectors, maps, unknown types.
pub const UNKNOWN_BYTES: f64 = 32.0;
/// Encoded size up to which routing by a whole element costs no more than routing by a string.
pub const SMALL_KEY_BYTES_MAX: f64 = UNKNOWN_BYTES;
/// Elements per unit of workload below which a stream is no part of the median latency.
pub const LATENCY_RATE_MIN: f64 = 0.05;
/// CPU time of an operator below which it does not delay other branches. A hop takes tens of times longer.
pub const BRANCH_WORK_NS_MIN: f64 = 1_000.0;
/// Messages from one process to another, per unit of workload, below which it does not matter who pays for their writes.
pub const PIGGYBACK_RATE_MIN: f64 = 0.05;
/// Times that facts of a plan are corrected, each with all those that nothing before them makes wrong.
pub const RESTATED_MAX: usize = 16;
/// Steps per unit in which corrected rates are stated; what differs by less than one in so many is the same.
pub const RESTATED_STEPS: f64 = 10_000.0;
/// Files that build on one another, from a target to its last base.
pub const BASES_MAX: usize = 8;
/// Times that the throughput is found from what messages share, and that from the throughput.
pub const PACE_ROUNDS_MAX: usize = 16;
/// Closures that were measured to take less take nothing: so much of it is chance.
pub const CLOSURE_NS_MIN: f64 = 20.0;
/// Time for a program's answer to an element, where nobody says or has measured it: a line to it and one back, with little work.
pub const PROGRAM_ANSWER_NS: f64 = 50_000.0;
/// The pings that each process sends to each other process of its fault domain in a second.
pub const PINGS_PER_S: f64 = 4.0;
/// Bytes of a message that the codec prices cover: they were measured with messages of at most this size.
pub const SMALL_MESSAGE_BYTES: f64 = 128.0;
/// Assumed elements per unit of workload at an input that the workload does not drive.
pub const UNDRIVEN_INPUT_RATE: f64 = 0.001;
/// Assumed number of gateways that a process has connections with, at most.
pub const GATEWAY_CONNECTIONS_MAX: f64 = 10.0;
/// Rate of an operator's feedback, relative to its first input, from which on the round trip counts in the median latency.
pub const ROUND_TRIP_SHARE_MIN: f64 = 0.5;
/// Assumed number of distinct keys for each element of a keyed aggregate in an epoch of `whole` or `windows`.
pub const EPOCH_KEY_SHARE: f64 = 0.01;
/// Assumed CPU time for reading or writing a line of `lines(..)` or `stdout()` in an epoch.
pub const LINE_NS: f64 = 60.0;
/// Assumed CPU time for parsing or formatting a row of any other format in an epoch.
pub const ROW_NS: f64 = 300.0;
/// Assumed CPU time of a root process for each row of a file that it deals to partitions, apart from sending its bytes.
pub const DEALT_ROW_NS: f64 = 10.0;
/// Assumed number of rounds of a loop without `at_most`.
pub const LOOP_ROUNDS: f64 = 10.0;
