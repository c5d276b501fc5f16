//! What runs: each operator as rustc has compiled it.
//!
//! For each method of a stream there is a function that makes its operator from the same closures: `x.map(f)` is
//! [`map`]`(f)`. Whatever else the text says (ports, periods, logs, numbers, ticks, places) is read from the program's
//! [`Op`](suki_ir::Op). One [`Make`] serves an operator outside ticks and inside, over streams and over single values.
//! Keyed streams are streams of pairs; where an operator works for each key there is a second function, `keyed_..`.
//!
//! An [`Executable`] makes the processes of a program, or of a plan for it, out of these operators.

mod bind;
mod builder;
mod client;
mod code;
mod data;
mod entry;
mod executable;
mod facts;
mod guard;
mod hop;
mod kept;
mod make;
mod network;
mod op;
mod open_order;
mod pick;
mod process;
mod push;
mod serde_path;
mod simulated;
mod site;
mod staged;
mod store;
#[cfg(test)]
mod tests;
mod tick;
mod untyped;
mod watermark;
#[cfg(test)]
mod work;

pub use bind::Unbound;
pub use data::{Element, Key, Ref, State, self_id};
pub use executable::Executable;
pub use hop::{broadcast, demux, send};
pub use make::Make;
pub use op::*;
pub(crate) use pick::Picks;
pub(crate) use serde_path::SerdePath;
