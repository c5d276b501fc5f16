//! Histories in which many operations have no answer.

use super::tests::{has_order, number, verdict_of};
use super::{Operation, Spec, Verdict};
use crate::rng::Rng;

type History = Vec<Operation<(u8, u64), u64>>;

/// The kinds of requests of [`number`].
const READ: u8 = 0;
const WRITE: u8 = 2;
const ADD: u8 = 3;
const RESET: u8 = 4;

/// Returns a linearizable history of overlapping operations. One in `loss` is unanswered, and half of those have no effect.
fn history(rng: &mut Rng, length: u64, kinds: &[u8], loss: u64) -> History {
    let (spec, mut state) = (number(), 0);
    let operation = |at: u64| {
        let request = (kinds[rng.below(kinds.len() as u64) as usize], rng.below(4));
        let is_answered = rng.below(loss) > 0;
        let value = (is_answered || rng.below(2) == 0).then(|| spec.apply(&mut state, &request));
        let answer = value.filter(|_| is_answered).map(|value| (3 * at + 8 + rng.below(8), value));
        Operation { invoked: 3 * at + rng.below(8), request, answer }
    };
    (0..length).map(operation).collect()
}

/// Appends an operation that begins after all others have ended.
fn then(history: &mut History, request: (u8, u64), reply: u64) {
    let invoked = 1_000_000 + 2 * history.len() as u64;
    history.push(Operation { invoked, request, answer: Some((invoked + 1, reply)) });
}

#[test]
fn verdicts_equal_those_of_brute_force() {
    let mut counts = [0; 2];
    for seed in 0..5_000 {
        let mut rng = Rng::new(seed, 0, 0);
        let kinds: &[u8] = if seed % 2 == 0 { &[READ, WRITE, RESET] } else { &[READ, 1, WRITE, ADD, RESET] };
        let (length, loss) = (2 + rng.below(7), 2 + rng.below(2));
        let mut history = history(&mut rng, length, kinds, loss);
        // Each of these reads may need other unanswered operations.
        (0..rng.below(4)).for_each(|_| then(&mut history, (READ, 0), rng.below(4)));
        let expected = has_order(&number(), &history, &0);
        let verdict = verdict_of(number(), history.clone());
        let is_right = if expected { verdict.holds() } else { matches!(verdict, Verdict::Violated(_)) };
        assert!(is_right, "seed {seed}: {verdict:?} for {history:?}");
        counts[usize::from(expected)] += 1;
    }
    assert!(counts.iter().all(|count| *count > 1_000), "{counts:?}");
}

#[test]
fn long_histories_are_decided() {
    for seed in 0..8 {
        let mut history = history(&mut Rng::new(seed, 0, 0), 150, &[READ, WRITE, RESET], 5);
        assert_eq!(verdict_of(number(), history.clone()), Verdict::Holds, "seed {seed}");
        then(&mut history, (READ, 0), 99);
        assert!(matches!(verdict_of(number(), history), Verdict::Violated(_)), "seed {seed}");
    }
}

/// Returns a history with twelve unanswered writes of 1 and one of 2, in which the number is then overwritten and read for each of
/// `reads`. Six reads of 1 have 924 explanations, which exceeds an exact search.
fn overwritten(reads: &[u64]) -> History {
    let writes = [1; 12].into_iter().chain([2]);
    let mut history = writes.map(|value| Operation { invoked: 0, request: (WRITE, value), answer: None }).collect();
    for read in reads {
        then(&mut history, (WRITE, 0), 0);
        then(&mut history, (READ, 0), *read);
    }
    history
}

#[test]
fn bounds_never_give_a_wrong_verdict() {
    let verdict = |ones: usize, more: &[u64]| verdict_of(number(), overwritten(&[&vec![1; ones], more].concat()));
    assert_eq!(verdict(12, &[2]), Verdict::Holds);
    assert!(matches!(verdict(12, &[2, 2]), Verdict::Violated(_)), "all configurations have spent the write of 2");
    assert!(matches!(verdict(13, &[]), Verdict::Unknown(_)), "the upper bound has lost count of the writes of 1");
    assert!(matches!(verdict(13, &[0, 3]), Verdict::Violated(_)), "the check continues after an undecided read");
}
