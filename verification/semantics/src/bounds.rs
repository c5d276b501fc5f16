//! The bounds of an interpretation: inputs, timers and faults.

use crate::Value;
use suki_ir::View;

/// What happens from outside: inputs of clients, firings of timers, crashes.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Bounds {
    /// By client: the ports and elements that it sends, in this order. Clients send at any time.
    pub inputs: Vec<Vec<(String, Value)>>,
    /// How often each timer of each instance may fire.
    pub beats_max: u32,
    /// The numbers that a random source may yield.
    pub randoms: Vec<u64>,
    /// The members and clients that may crash, each once, by the name of their source location. A member may restart if its
    /// location recovers.
    pub crashes: Vec<(String, u32)>,
    /// How many of them may crash in one run.
    pub crashes_max: u32,
    /// Names of source locations that share a process, member by member, and crash together.
    pub fused: Vec<Vec<String>>,
    /// What is observed of outputs, if that differs from the program's workload.
    pub views: Vec<(String, View)>,
}
