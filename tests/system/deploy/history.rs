//! Concurrent clients of a counter, and the check that their history is linearizable.
//!
//! One client counts up, with a call that has no effect when it is repeated, and two others read. Each reply thus shows
//! the counter at some moment of its call. For such a register, the history is linearizable if no value precedes its write, and no
//! call shows a smaller value than one that had ended before it began.

use super::Endpoint;
use super::replacement::call;
use harness::under_load;
use serde_json::json;
use std::time::{Duration, Instant};

/// A call, with the value of the counter when it took effect.
#[derive(Clone, Copy, Debug)]
struct Call {
    began: Instant,
    ended: Instant,
    value: u64,
    is_write: bool,
}

/// Returns a call that no linearization explains.
fn violation(history: &[Call]) -> Option<&Call> {
    history.iter().find(|call| {
        let is_written = |write: &Call| write.is_write && write.value == call.value && write.began < call.ended;
        let is_newer = |earlier: &Call| earlier.ended < call.began && earlier.value > call.value;
        (call.value > 0 && !history.iter().any(is_written)) || history.iter().any(is_newer)
    })
}

/// Returns a counter in the store behind the gateway `address`.
pub(super) fn counter_in_store(address: Endpoint) -> impl Fn(Option<u64>) -> u64 + Sync {
    move |count| {
        let replace = |old: u64| json!({ "Replace": [(old > 0).then(|| old.to_string()), (old + 1).to_string()] });
        let reply = call(&address, &json!({ "key": "counter", "op": count.map_or(json!("Read"), replace) }));
        reply["value"].as_str().map_or(0, |text| text.parse().expect("it is a number"))
    }
}

/// Records a history during `scenario`, and checks it. Returns the longest call.
///
/// `counter(None)` reads the counter. `counter(Some(n))` raises it from `n`, and returns its old or new value.
pub(super) fn linearizable_during(counter: impl Fn(Option<u64>) -> u64 + Sync, scenario: impl FnOnce()) -> Duration {
    let client = |number: u64, is_over: &dyn Fn() -> bool| {
        let (is_write, mut history) = (number == 0, Vec::new());
        // The last call begins after the scenario.
        let mut is_last = false;
        while !std::mem::replace(&mut is_last, is_over()) {
            let (began, count) = (Instant::now(), history.len() as u64);
            let found = counter(is_write.then_some(count));
            assert!(!is_write || [count, count + 1].contains(&found), "found {found} after writing {count}");
            history.push(Call {
                began,
                ended: Instant::now(),
                value: if is_write { count + 1 } else { found },
                is_write,
            });
            std::thread::sleep(Duration::from_millis(200));
        }
        history
    };
    let history = under_load(3, client, scenario).0.concat();
    assert!(violation(&history).is_none(), "{:?}", violation(&history));
    let longest = history.iter().map(|call| call.ended - call.began).max().expect("there are calls");
    println!("{} calls are linearizable; the longest took {longest:.1?}", history.len());
    longest
}

#[test]
fn stale_and_premature_reads_are_violations() {
    let start = Instant::now();
    let at = |[began, ended]: [u64; 2], value, is_write| {
        let [began, ended] = [began, ended].map(|seconds| start + Duration::from_secs(seconds));
        Call { began, ended, value, is_write }
    };
    for (times, value, is_violation) in [([3, 5], 0, false), ([3, 5], 1, false), ([5, 6], 0, true), ([0, 1], 1, true)] {
        assert_eq!(violation(&[at([2, 4], 1, true), at(times, value, false)]).is_some(), is_violation, "{times:?}");
    }
}
