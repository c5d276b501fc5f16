//! The rules that run an operator on many processes, and divide its input among them.

pub mod arrival_order;
pub mod combine_before_send;
pub mod cross_replicated;
pub mod gather;
pub mod gather_together;
pub mod join;
pub mod join_replicated;
pub mod lock_keys;
pub mod merge;
pub mod order_by_key;
pub mod partition;
pub mod partition_together;
pub mod quorum;
pub mod recover;
pub mod replicate;
pub mod running;
pub mod scan;
pub mod send_by_key;
pub mod split_behind_barrier;
pub mod split_by_key;
pub mod split_epoch;
pub mod split_file;
pub mod split_stateless_tick;
pub mod unique;
pub mod widen;
