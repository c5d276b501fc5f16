//! Correct histories, and incorrect ones that must be rejected.

use super::{Linearizability, Operation, Sequential, Spec, Verdict, View, agree, same};
use crate::limits::{CONCURRENT_MAX, LATER_EFFECTS_MAX};
use crate::rng::Rng;
use proptest::prelude::*;

/// A register for each key: a request may write a number; the reply has the previous value.
type Request = (u8, Option<u64>);
type History = Vec<Operation<Request, u64>>;

fn registers() -> impl Spec<Request = Request, Reply = u64> {
    Sequential::new(
        |request: &Request| Some(request.0),
        || 0,
        |value: &mut u64, request: &Request| {
            let before = *value;
            *value = request.1.unwrap_or(before);
            before
        },
        |reply: &u64| Some(*reply),
    )
}

fn put(invoked: u64, value: u64, answer: Option<(u64, u64)>) -> Operation<Request, u64> {
    Operation { invoked, request: (0, Some(value)), answer }
}

fn get(invoked: u64, returned: u64, value: u64) -> Operation<Request, u64> {
    Operation { invoked, request: (0, None), answer: Some((returned, value)) }
}

fn verdict(history: History) -> Verdict {
    verdict_of(registers(), history)
}

#[test]
fn known_histories() {
    let check = |name: &str, history: History, expect: bool| {
        let verdict = verdict(history);
        assert_eq!(verdict.holds(), expect, "{name}: {verdict:?}");
    };
    check("nothing happens", vec![], true);
    check("one after the other", vec![put(0, 1, Some((1, 0))), get(2, 3, 1)], true);
    check("stale read", vec![put(0, 1, Some((1, 0))), get(2, 3, 0)], false);
    check("a read during the put may miss it", vec![put(0, 1, Some((9, 0))), get(1, 2, 0), get(3, 4, 1)], true);
    check("no way back", vec![put(0, 1, Some((9, 0))), get(1, 2, 1), get(3, 4, 0)], false);
    check("lost write", vec![put(0, 1, Some((1, 0))), put(2, 2, Some((3, 0)))], false);
    check("duplicated effect", vec![put(0, 1, Some((1, 0))), put(2, 2, Some((3, 1))), get(4, 5, 1)], false);
    check("out of thin air", vec![get(0, 1, 7)], false);
    check("an unanswered put may have happened", vec![put(0, 1, None), get(2, 3, 1)], true);
    check("or not", vec![put(0, 1, None), get(2, 3, 0)], true);
    check("but not both", vec![put(0, 1, None), get(2, 3, 1), get(4, 5, 0)], false);
    check("nor before it was asked for", vec![get(0, 1, 1), put(2, 1, None)], false);
    check("two puts saw the same", vec![put(0, 1, Some((9, 0))), put(0, 2, Some((9, 0)))], false);
    check("two puts in a row", vec![put(0, 1, Some((9, 2))), put(0, 2, Some((9, 0)))], true);
    check("a long put between reads", vec![put(0, 1, Some((99, 0))), get(50, 60, 0), get(70, 80, 1)], true);
    check("equal times overlap", vec![put(0, 1, Some((5, 0))), get(5, 6, 0)], true);
}

/// A flag that requests set, clear, or read; only a read is told what it is.
type Flag = Option<bool>;

fn flag_holds(history: &[Operation<Flag, u64>]) -> bool {
    let apply = |flag: &mut bool, request: &Flag| {
        let read = request.is_none() && *flag;
        *flag = request.unwrap_or(*flag);
        u64::from(read)
    };
    let spec = Sequential::new(|_: &Flag| Some(()), || false, apply, |reply: &u64| Some(*reply));
    verdict_of(spec, history.to_vec()).holds()
}

fn flag(invoked: u64, request: Flag, returned: u64, reply: u64) -> Operation<Flag, u64> {
    Operation { invoked, request, answer: Some((returned, reply)) }
}

#[test]
fn what_changes_nothing_at_first_may_change_something_later() {
    let (set, clear) = (Some(true), Some(false));
    let check = |name: &str, history: &[Operation<Flag, u64>], expect: bool| {
        assert_eq!(flag_holds(history), expect, "{name}");
    };
    let read = |at, reply| flag(at, None, at + 1, reply);
    check("set, then cleared", &[flag(0, clear, 9, 0), flag(1, set, 8, 0), read(10, 0)], true);
    check("cleared, then set", &[flag(0, clear, 9, 0), flag(1, set, 8, 0), read(10, 1)], true);
    check("cleared while it was set", &[flag(0, clear, 5, 0), flag(1, set, 8, 0), read(10, 0)], true);
    check("cleared before", &[flag(0, clear, 1, 0), flag(2, set, 8, 0), read(10, 0)], false);
    check("once only", &[flag(0, clear, 20, 0), flag(1, set, 8, 0), read(10, 0), read(12, 1)], false);
}

/// Decides linearizability by trying every order. Unanswered operations may be left out.
pub(super) fn has_order<S: Spec<Reply = u64>>(spec: &S, left: &[Operation<S::Request, u64>], state: &S::State) -> bool {
    let Some((first_end, _)) = left.iter().filter_map(|operation| operation.answer).min() else { return true };
    (0..left.len()).filter(|at| left[*at].invoked <= first_end).any(|at| {
        let mut state = state.clone();
        let value = spec.apply(&mut state, &left[at].request);
        left[at].answer.is_none_or(|(_, reply)| spec.value(&reply) == Some(value))
            && has_order(spec, &[&left[..at], &left[at + 1..]].concat(), &state)
    })
}

/// A number that requests read, swap, overwrite, increase, or reset if it equals their argument. Only the first two return it.
pub(super) fn number() -> impl Spec<Request = (u8, u64), Reply = u64, Value = u64, State = u64> {
    let apply = |number: &mut u64, &(kind, argument): &(u8, u64)| {
        let before = *number;
        *number = match kind {
            1 | 2 => argument,
            3 => before + argument,
            4 if before == argument => 0,
            _ => before,
        };
        if kind < 2 { before } else { 0 }
    };
    Sequential::new(|_: &(u8, u64)| Some(()), || 0, apply, |reply: &u64| Some(*reply))
}

pub(super) fn verdict_of<S: Spec>(spec: S, history: Vec<Operation<S::Request, S::Reply>>) -> Verdict {
    let mut check = Linearizability::new(spec);
    history.into_iter().for_each(|operation| check.over(operation));
    check.finish().verdict
}

/// Half of the histories are correct by construction. The others have one random reply, which may be correct too.
#[test]
fn verdicts_equal_those_of_brute_force() {
    let (spec, mut counts) = (number(), [0; 3]);
    for seed in 0..30_000 {
        let (mut rng, mut state) = (Rng::new(seed, 0, 0), spec.init());
        let (length, kinds) = (1 + rng.below(10), 2 + rng.below(4));
        let (spoiled, spread, values) = (rng.below(2 * length), 1 + rng.below(12), 2 + rng.below(3));
        let operation = |at: u64| {
            let request = (rng.below(kinds) as u8, rng.below(values));
            let value = spec.apply(&mut state, &request);
            let answer = (3 * at + spread + rng.below(spread), if at == spoiled { rng.below(4) } else { value });
            Operation {
                invoked: 3 * at + 1 + rng.below(spread),
                request,
                answer: (rng.below(10) > 0).then_some(answer),
            }
        };
        let history: Vec<_> = (0..length).map(operation).collect();
        let expected = has_order(&spec, &history, &spec.init());
        match verdict_of(number(), history.clone()) {
            Verdict::Unknown(_) => counts[2] += 1,
            verdict => {
                assert_eq!(verdict.holds(), expected, "seed {seed}: {history:?}");
                counts[usize::from(expected)] += 1;
            }
        }
    }
    let [violated, held, unknown] = counts;
    assert!(violated > 6_000 && held > 15_000 && unknown < 50, "{counts:?}");
}

/// The reset takes effect only after more concurrent swaps than the search for a later effect follows.
#[test]
fn a_truncated_search_reports_no_violation() {
    let swaps = LATER_EFFECTS_MAX as u64 + 10;
    let mut history: Vec<_> =
        (0..swaps).map(|i| Operation { invoked: 0, request: (1, i + 1), answer: Some((2, i)) }).collect();
    history.push(Operation { invoked: 0, request: (4, swaps), answer: Some((1, 0)) });
    history.push(Operation { invoked: 3, request: (0, 0), answer: Some((4, 0)) });
    assert!(!matches!(verdict_of(number(), history), Verdict::Violated(_)));
}

#[test]
fn a_saturated_register_is_decided() {
    let mut history = simulate(1, 1_000, 3_000, 1);
    assert_eq!(verdict(history.clone()), Verdict::Holds);
    let last_read = history.iter_mut().rfind(|it| it.request.1.is_none()).expect("half of them are reads");
    last_read.answer = last_read.answer.map(|(returned, _)| (returned, 0));
    assert!(matches!(verdict(history), Verdict::Violated(_)));
}

#[test]
fn a_violation_says_what_happened() {
    let Verdict::Violated(why) = verdict(vec![put(0, 1, Some((1, 0))), get(2, 3, 0)]) else { panic!("a stale read") };
    assert_eq!(why, "key 0: no linearization explains (0, None) -> 0; state before: 1");
}

/// Either unanswered put may have written the 1 that the first read returns.
#[test]
fn a_violation_names_each_possible_state_once() {
    let history = vec![put(0, 1, None), put(0, 1, None), get(1, 2, 1), get(3, 4, 0)];
    let Verdict::Violated(why) = verdict(history) else { panic!("a stale read") };
    assert!(why.contains("; state before: 1; "), "{why}");
}

#[test]
fn too_much_concurrency_is_unknown() {
    let history: History = (0..=CONCURRENT_MAX as u64).map(|i| put(0, i + 1, Some((1, i)))).collect();
    assert!(matches!(verdict(history), Verdict::Unknown(_)));
}

#[test]
fn ways_are_bounded() {
    // Each subset of these unanswered additions has another sum, and none has the one that is read.
    let mut history: Vec<_> = (0..40).map(|i| Operation { invoked: i, request: (3, 2 << i), answer: None }).collect();
    history.push(Operation { invoked: 50, request: (0, 0), answer: Some((51, 1)) });
    assert!(matches!(verdict_of(number(), history), Verdict::Unknown(_)));
}

/// Simulates a correct history: `clients` send requests to registers, and each takes effect at a random moment.
fn simulate(seed: u64, clients: u64, operations: u64, keys: u64) -> History {
    let mut rng = Rng::new(seed, 0, 0);
    let mut free_at = vec![0_u64; clients as usize];
    let mut planned: Vec<(u64, u64, u64, Request)> = (0..operations)
        .map(|i| {
            let client = rng.below(clients) as usize;
            let invoked = free_at[client] + rng.below(20);
            let effect = invoked + 1 + rng.below(50);
            let returned = effect + 1 + rng.below(50);
            free_at[client] = returned + 1;
            let request = (rng.below(keys) as u8, (rng.below(2) == 0).then_some(i + 1));
            (effect, invoked, returned, request)
        })
        .collect();
    planned.sort_unstable();
    let mut states: Vec<u64> = vec![0; keys as usize];
    let answer = |(_, invoked, returned, request): (u64, u64, u64, Request)| {
        let key = request.0 as usize;
        let before = states[key];
        states[key] = request.1.unwrap_or(before);
        Operation { invoked, request, answer: Some((returned, before)) }
    };
    planned.into_iter().map(answer).collect()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, ..ProptestConfig::default() })]

    #[test]
    fn right_histories_hold(seed in any::<u64>(), clients in 1..20_u64, keys in 1..5_u64) {
        prop_assert_eq!(verdict(simulate(seed, clients, 300, keys)), Verdict::Holds);
    }

    /// Replaces the result of a read by a value that was overwritten before the read began.
    #[test]
    fn stale_reads_are_caught(seed in any::<u64>(), clients in 1..8_u64) {
        let mut history = simulate(seed, clients, 300, 1);
        let first_put = history.iter().filter(|it| it.request.1.is_some()).filter_map(|it| it.answer).min();
        let overwritten = first_put.map_or(u64::MAX, |(returned, _)| returned);
        let stale = history.iter_mut().rev().find(|it| it.request.1.is_none() && it.invoked > overwritten);
        if let Some(operation) = stale {
            operation.answer = operation.answer.map(|(returned, _)| (returned, 0));
            prop_assert!(matches!(verdict(history), Verdict::Violated(_)));
        }
    }

    /// Incremental checks with watermarks must find the same as a check of the whole history.
    #[test]
    fn windows_do_not_matter(seed in any::<u64>(), clients in 1..20_u64, window in 1..40_usize, spoil in any::<bool>()) {
        let mut history = simulate(seed, clients, 300, 2);
        if spoil
            && let Some(operation) = history.iter_mut().rev().find(|it| it.request.1.is_none()) {
            operation.answer = operation.answer.map(|(returned, value)| (returned, value + 1_000_000));
        }
        let whole = verdict(history.clone());
        history.sort_by_key(|it| it.answer.map(|(returned, _)| returned));
        let mut check = Linearizability::new(registers());
        for (number, operation) in history.iter().enumerate() {
            check.over(operation.clone());
            if number % window == 0 {
                let open = history[number + 1..].iter().map(|it| it.invoked).min();
                check.advance(open.unwrap_or(u64::MAX));
            }
        }
        let tally = check.finish();
        prop_assert_eq!(tally.operations, 300);
        prop_assert_eq!(matches!(tally.verdict, Verdict::Violated(_)), matches!(whole, Verdict::Violated(_)));
        prop_assert_eq!(whole.holds(), !spoil || !history.iter().any(|it| it.request.1.is_none()));
    }
}

#[test]
fn views_see_what_they_say() {
    let check = |view, one: &[u32], other: &[u32], expect| {
        assert_eq!(same(view, one, other, |x| x % 2, |a, b| *a.max(b)), expect, "{view:?} {one:?} {other:?}");
    };
    check(View::Sequence, &[1, 2], &[2, 1], false);
    check(View::Sequence, &[1, 2], &[1, 2], true);
    check(View::PerKey, &[1, 2, 3], &[2, 1, 3], true);
    check(View::PerKey, &[1, 2, 3], &[3, 2, 1], false);
    check(View::Bag, &[1, 2, 3], &[3, 2, 1], true);
    check(View::Bag, &[1, 2, 2], &[2, 1], false);
    check(View::Set, &[1, 2, 2], &[2, 1], true);
    check(View::Set, &[1, 2, 2], &[1], false);
    check(View::Lattice, &[1, 3, 2], &[3], true);
    check(View::Lattice, &[1, 2], &[3], false);
    check(View::Lattice, &[], &[], true);
}

/// A log: the reply has the position of the operation and the sum before it.
fn log() -> impl Spec<Request = u64, Reply = (u64, u64)> {
    let sum = |sum: &mut u64, more: &u64| {
        *sum += more;
        *sum - more
    };
    Sequential::new(|_: &u64| Some(()), || 0, sum, |reply: &(u64, u64)| Some(reply.1)).placed(|reply| Some(reply.0))
}

#[test]
fn a_log_is_its_own_witness() {
    // Time of the request, the number added, and time and content of the answer: position and sum before.
    type Row = (u64, u64, Option<(u64, (u64, u64))>);
    let check = |name: &str, rows: &[Row], expect: bool| {
        let history = rows.iter().map(|&(invoked, request, answer)| Operation { invoked, request, answer });
        let verdict = verdict_of(log(), history.collect());
        assert_eq!(verdict.holds(), expect, "{name}: {verdict:?}");
    };
    check("in any order of answers", &[(0, 2, Some((9, (1, 5)))), (0, 5, Some((8, (0, 0))))], true);
    check("a wrong sum", &[(0, 2, Some((9, (1, 4)))), (0, 5, Some((8, (0, 0))))], false);
    check("one place for two", &[(0, 0, Some((1, (0, 0)))), (2, 0, Some((3, (0, 0))))], false);
    check("over before the one below began", &[(0, 0, Some((1, (1, 5)))), (2, 5, Some((3, (0, 0))))], false);
    let long_ago = [(5, 0, Some((6, (0, 0)))), (0, 0, Some((9, (1, 0)))), (0, 0, Some((3, (2, 0))))];
    check("over before one far below began", &long_ago, false);
    check("without an answer it may have its place", &[(0, 7, None), (0, 5, None), (2, 0, Some((3, (1, 5))))], true);
    check("or none", &[(0, 7, None), (2, 0, Some((3, (0, 0))))], true);
    check("but not this one", &[(0, 7, None), (2, 0, Some((3, (1, 5))))], false);
    check("nor a place that nobody has", &[(2, 0, Some((3, (1, 0))))], false);
    check(
        "two positions have no reply",
        &[(0, 7, None), (0, 5, None), (2, 1, Some((3, (1, 5)))), (2, 0, Some((3, (3, 13))))],
        true,
    );
}

#[test]
fn logs_agree_or_do_not() {
    let log = |name: &str, entries: &[u8]| (name.to_string(), entries.iter().map(|entry| vec![*entry]).collect());
    let lacks = |one: &[u8], other: &[u8]| agree(&[log("one", one), log("other", other)]).map(|found| found.lacks);
    assert_eq!(lacks(&[1, 2], &[2, 1]), None);
    assert_eq!(lacks(&[1, 2], &[2]).as_deref(), Some("other"));
    assert_eq!(lacks(&[2], &[2, 1]).as_deref(), Some("one"));
}

#[test]
fn a_witness_needs_no_search() {
    let history = (0..100_000).map(|place| Operation { invoked: 0, request: 1, answer: Some((1, (place, place))) });
    assert_eq!(verdict_of(log(), history.collect()), Verdict::Holds);
}
