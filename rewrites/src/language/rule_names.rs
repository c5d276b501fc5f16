//! The names of the rules that extraction and decoding treat specially.

/// The name of the rule that replaces a channel between colocated locations by a queue.
pub const FUSE: &str = "fuse";

/// The name of the rule that sends a sequence between helpers with the same key.
pub const SEND_BY_KEY: &str = "send-by-key";

/// The name of the rule that gathers the results of one element in one message.
pub const GATHER_TOGETHER: &str = "gather-together";

/// The name of the rule that partitions the results of one element with one message for each key.
pub const PARTITION_TOGETHER: &str = "partition-together";

/// The name of the rule that implements a channel between two locations.
pub const ENTER: &str = "enter";

/// The name of the rule that moves a stream to an unpartitioned helper.
pub const DECOUPLE: &str = "decouple";

/// The name of the rule that divides a stream among the partitions of a helper.
pub const PARTITION: &str = "partition";

/// The name of the rule that brings a stream from a helper to the root process.
pub const GATHER: &str = "gather";

/// The name of the rule that keeps the results of a partitioned `scan` at their partitions through an `ordered_by`.
pub const ORDER_BY_KEY: &str = "order-by-key";

/// The name of the rule that partitions a `scan` whose steps have several keys.
pub const LOCK_KEYS: &str = "lock-keys";
