//! Limits of the interpreter.

/// Instances of all locations together.
pub const INSTANCES_MAX: usize = 256;
/// Channels between instances.
pub(crate) const CHANNELS_MAX: usize = 20_000;
/// Elements that one step may push through operators. Beyond it the program is assumed not to terminate.
pub(crate) const PUSHES_MAX: usize = 1_000_000;
/// Rounds of one loop. Beyond it the loop is assumed not to terminate.
pub const ROUNDS_MAX: u32 = 100_000;
