//! Checks of the state machine that run only in simulations, where all replicas share a thread.
//!
//! Together with the order that `workload` checks, they amount to linearizability with the `impl` as its own specification: each call
//! has one position in its shard, every replica computes the same at that position, and positions agree with real time.

use super::agenda::{Delivery, Message};
use super::call::{MethodCall, Parts, shard_of};
use super::table::Table;
use std::any::Any;
use std::collections::BTreeMap;
use suki_simulator::probe;

const HELP: &str = "A method may depend only on its state, its arguments and its `Context`. Look for a clock, random numbers, a \
                    `static`, I/O, a field with `#[serde(skip)]`, or iteration over a `HashMap` or `HashSet`";

#[derive(Default)]
struct Audit {
    /// The position of each request of a client, by its number.
    positions: BTreeMap<u64, u64>,
    /// The first execution at each shard and position.
    executions: BTreeMap<(u8, u64), Execution>,
}

struct Execution {
    call: String,
    version: u64,
    state: Box<dyn Any>,
    result: Vec<u8>,
    outputs: Vec<(Delivery, Message)>,
}

#[inline]
pub(super) fn is_simulated() -> bool {
    probe::is_active()
}

/// Checks that a request has only one position, and that the time of its shard follows no wrong clock.
pub(super) fn applied_once(seq: u64, call: &MethodCall, position: u64, now_ms: u64) {
    if is_simulated() {
        probe::check_time(now_ms);
        probe::check(|audit: &mut Audit| match *audit.positions.entry(seq).or_insert(position) {
            first if first == position => Ok(()),
            first => Err(format!("{call:?} was applied at the positions {first} and {position} of its shard")),
        });
    }
}

/// Checks that a method has computed what it did at the first replica.
pub(super) fn replicas_agree(
    call: Parts<'_>,
    position: u64,
    table: &dyn Table,
    result: &[u8],
    outputs: &[(Delivery, Message)],
) {
    if !is_simulated() {
        return;
    }
    let name = format!("`{call}` at the key {:?}", call.key);
    probe::check(|audit: &mut Audit| {
        let first = audit.executions.entry((shard_of(call.key), position)).or_insert_with(|| Execution {
            call: name.clone(),
            version: probe::version(),
            state: table.save(call.key),
            result: result.to_vec(),
            outputs: outputs.to_vec(),
        });
        let difference = if first.call != name {
            return Err(format!("replicas disagree on position {position} of a shard: {} or {name}", first.call));
        } else if first.version != probe::version() {
            return Err(format!("{name} was applied by two versions of the code"));
        } else if !table.has(call.key, &*first.state) {
            "states"
        } else if first.result != result {
            "results"
        } else if first.outputs != outputs {
            "timers, messages or effects"
        } else {
            return Ok(());
        };
        Err(format!("{name} is not deterministic: two executions of one call gave different {difference}. {HELP}"))
    });
}
