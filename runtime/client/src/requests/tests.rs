//! Tests how a client matches replies to its requests.

use super::*;
use crate::check::View;
use crate::limits::{ANSWERED_MAX, OPTIONAL_MAX};

/// The request that nothing answers.
const ONE_WAY: u64 = u64::MAX;
/// Requests from here on may stay without an answer.
const OPTIONAL: u64 = 1 << 32;

/// Requests are numbers; a reply names one of them, and may be a redirect.
struct Numbers {
    keyed: bool,
    view: View,
    /// Whether the last digit of a request is its shard.
    sharded: bool,
}

const KEYED: Numbers = Numbers { keyed: true, view: View::Bag, sharded: false };
const SHARDED: Numbers = Numbers { sharded: true, ..KEYED };

impl Workload for Numbers {
    type Request = (u32, u64, u64);
    type Reply = (u64, Option<u32>);

    fn request(&self, call: &Call, _: &mut Rng) -> (u32, u64, u64) {
        (call.target, call.i, call.acked)
    }
    fn meaning(&self, reply: &Self::Reply) -> Meaning {
        match reply.1 {
            Some(member) => Meaning::Redirect { i: reply.0, member },
            None => Meaning::Answer(self.keyed.then_some(reply.0)),
        }
    }
    fn key(&self, request: &Self::Request) -> Option<u64> {
        self.keyed.then_some(request.1)
    }
    fn shard(&self, request: &Self::Request) -> Option<u32> {
        self.sharded.then_some((request.1 % 10) as u32)
    }
    fn answers(&self, request: &Self::Request, reply: &Self::Reply) -> bool {
        request.1 == reply.0
    }
    fn view(&self, _: &Self::Reply) -> View {
        self.view
    }
    fn targets(&self) -> u32 {
        3
    }
    fn retry_after_ms(&self) -> Option<u64> {
        Some(1)
    }
    fn expects_answer(&self, request: &Self::Request) -> bool {
        request.1 != ONE_WAY
    }
    fn may_stay_open(&self, request: &Self::Request) -> bool {
        request.1 >= OPTIONAL
    }
}

fn word(outcome: &Outcome<(u32, u64, u64)>) -> String {
    match outcome {
        Outcome::Answered(waiting) => format!("answered {}", waiting.i),
        Outcome::Redirected(_) => "redirected".into(),
        Outcome::Duplicated => "duplicated".into(),
        Outcome::Repeated => "repeated".into(),
        Outcome::Wrong => "wrong".into(),
        Outcome::Notice => "notice".into(),
        Outcome::Stale => "ignored".into(),
    }
}

/// A client sends the requests 1, 11 and 21, and gets `replies`.
fn check(keyed: bool, view: View, replies: &[u64], expect: &[&str]) {
    let workload = Numbers { keyed, view, ..KEYED };
    let mut requests = Requests::new(0);
    [1, 11, 21].iter().for_each(|i| assert!(requests.issue(&workload, *i, 0, 0, 0).is_some()));
    let outcome = |reply: &u64| word(&requests.reply(&workload, &(*reply, None), b"payload", 9));
    assert_eq!(replies.iter().map(outcome).collect::<Vec<_>>(), expect, "{replies:?}");
}

#[test]
fn replies_find_their_requests() {
    for keyed in [true, false] {
        check(keyed, View::Bag, &[11, 1, 21], &["answered 11", "answered 1", "answered 21"]);
        check(keyed, View::Bag, &[1, 1], &["answered 1", "duplicated"]);
        check(keyed, View::Set, &[1, 1], &["answered 1", "repeated"]);
        check(keyed, View::Bag, &[2, 31], &["wrong", "wrong"]);
    }
}

#[test]
fn acked_is_below_everything_that_waits() {
    let mut requests = Requests::new(0);
    let acked = |requests: &mut Requests<Numbers>, i| requests.issue(&KEYED, i, 0, 0, 0).map(|request| request.2);
    assert_eq!([1, 11, 21].map(|i| acked(&mut requests, i)), [Some(1); 3]);
    requests.reply(&KEYED, &(11, None), b"", 0);
    assert_eq!(acked(&mut requests, 31), Some(1));
    requests.reply(&KEYED, &(1, None), b"", 0);
    assert_eq!(acked(&mut requests, 41), Some(21));
    for i in [21, 31, 41] {
        let _ = requests.reply(&KEYED, &(i, None), b"", 0);
    }
    assert_eq!(acked(&mut requests, 51), Some(51), "nothing waits but itself");
}

#[test]
fn redirects_are_followed_and_retries_try_the_next() {
    let mut requests = Requests::new(0);
    assert_eq!(requests.issue(&KEYED, 0, 0, 0, 0), Some(&(0, 0, 0)));
    let mut redirect = |member| word(&requests.reply(&KEYED, &(0, Some(member)), b"", 1));
    assert_eq!(["redirected", "ignored", "redirected", "ignored"].map(String::from), [2, 2, 1, 2].map(&mut redirect));
    assert_eq!(requests.overdue(&KEYED, |_| 5, 5), [] as [usize; 0], "it was sent at 1");
    assert_eq!(requests.overdue(&KEYED, |_| 4, 5), [0]);
    assert_eq!(requests.request(0), Some(&(2, 0, 0)));
    let outcome = requests.reply(&KEYED, &(0, None), b"same", 1);
    assert_eq!(word(&outcome), "answered 0");
    assert_eq!(word(&requests.reply(&KEYED, &(0, None), b"same", 1)), "repeated");
    assert_eq!(word(&requests.reply(&KEYED, &(0, None), b"other", 1)), "wrong", "attempts have one answer");
}

#[test]
fn a_very_late_answer_to_a_retry_is_not_wrong() {
    let mut requests = Requests::new(0);
    requests.issue(&KEYED, 0, 0, 0, 0);
    assert_eq!(requests.overdue(&KEYED, |_| 4, 5), [0]);
    for i in 0..=ANSWERED_MAX as u64 {
        requests.reply(&KEYED, &(i, None), b"", 6);
        requests.issue(&KEYED, i + 1, 0, 0, 6);
    }
    let late = [(0, ""), (0, ""), (0, ""), (0, "other"), (1 << 20, "")];
    let late = late.map(|(i, payload)| word(&requests.reply(&KEYED, &(i, None), payload.as_bytes(), 7)));
    assert_eq!(late, ["repeated", "repeated", "repeated", "wrong", "wrong"]);
    for i in 1 << 21..(1 << 21) + 2 * ANSWERED_MAX as u64 {
        requests.issue(&KEYED, i, 0, 0, 0);
        requests.overdue(&KEYED, |_| 4, 5);
        requests.reply(&KEYED, &(i, None), b"", 6);
    }
    assert_eq!(word(&requests.reply(&KEYED, &(0, None), b"", 7)), "ignored");
}

#[test]
fn the_attempts_at_a_read_may_have_different_answers() {
    for answers_before_notice in [0, 1] {
        let mut requests = Requests::new(0);
        requests.issue(&KEYED, 0, 0, 0, 0);
        requests.issue(&KEYED, 1, 0, 0, 0);
        assert_eq!(requests.overdue(&KEYED, |_| 4, 5), [0, 1]);
        let mut outcomes = Vec::new();
        for (nth, (i, payload)) in [(0, b"one"), (0, b"two"), (1, b"one"), (1, b"two")].into_iter().enumerate() {
            if nth == answers_before_notice {
                requests.allow_other_answers(0);
            }
            outcomes.push(word(&requests.reply(&KEYED, &(i, None), payload, 6)));
        }
        assert_eq!(outcomes, ["answered 0", "repeated", "answered 1", "wrong"]);
    }
}

#[test]
fn where_repetitions_do_not_count_each_attempt_may_have_its_answer() {
    let workload = Numbers { view: View::Set, ..KEYED };
    let mut requests = Requests::new(0);
    requests.issue(&workload, 0, 0, 0, 0);
    assert_eq!(requests.overdue(&workload, |_| 4, 5), [0]);
    let mut reply = |payload: &[u8]| word(&requests.reply(&workload, &(0, None), payload, 6));
    assert_eq!([reply(b"one"), reply(b"other")], ["answered 0", "repeated"]);
}

#[test]
fn what_nothing_answers_is_sent_and_not_waited_for() {
    let mut requests = Requests::new(0);
    assert_eq!(requests.issue(&KEYED, ONE_WAY, 0, 0, 0), Some(&(0, ONE_WAY, ONE_WAY)));
    assert_eq!(requests.waiting(), 0);
    assert_eq!(requests.overdue(&KEYED, |_| 0, 9), [] as [usize; 0]);
}

#[test]
fn what_may_stay_open_is_recognised_and_not_waited_for() {
    for keyed in [true, false] {
        let workload = Numbers { keyed, ..KEYED };
        let mut requests = Requests::new(0);
        let [first, last] = [OPTIONAL, OPTIONAL + OPTIONAL_MAX as u64];
        (first..=last).for_each(|i| assert_eq!(requests.issue(&workload, i, i, 0, 0), Some(&(0, i, i))));
        assert_eq!((requests.waiting(), requests.overdue(&workload, |_| 0, 9)), (0, Vec::new()));
        let mut reply = |i: u64| word(&requests.reply(&workload, &(i, None), b"", 1));
        assert_eq!(
            [last, last, first].map(&mut reply),
            [format!("answered {last}"), "duplicated".into(), "ignored".into()]
        );
        assert_eq!(requests.waiting(), 0);
        // What had to make room may have taken effect, too.
        let given_up: Vec<u64> = requests.give_up(u64::MAX).into_iter().map(|(invoked, _)| invoked).collect();
        assert_eq!((given_up.len(), given_up[0]), (OPTIONAL_MAX, first));
    }
}

#[test]
fn who_waits_in_vain_asks_ever_later() {
    let mut requests = Requests::new(0);
    requests.issue(&KEYED, 0, 0, 0, 0);
    let asked: Vec<u64> =
        (0..70).filter(|now| !requests.overdue(&KEYED, |retries| 2 << retries, *now).is_empty()).collect();
    assert_eq!(asked, [2, 6, 14, 30, 62]);
}

#[test]
fn too_many_do_not_wait() {
    let mut requests = Requests::new(0);
    let issued = (0..OUTSTANDING_MAX as u64 + 5).filter(|now| requests.issue(&KEYED, *now, 0, 0, 0).is_some());
    assert_eq!(issued.count(), OUTSTANDING_MAX);
}

#[test]
fn who_is_missed_is_not_waited_for() {
    let mut requests = Requests::new(0);
    requests.issue(&KEYED, 0, 0, 0, 0);
    assert_eq!(requests.repeat_early(&KEYED, 5, 4), [] as [usize; 0]);
    assert_eq!(requests.repeat_early(&KEYED, 5, 5), [0]);
    assert_eq!(requests.request(0), Some(&(0, 0, 0)), "the same member is asked");
    assert_eq!(requests.repeat_early(&KEYED, 5, 50), [] as [usize; 0], "once");
    assert_eq!(word(&requests.reply(&KEYED, &(0, None), b"same", 60)), "answered 0");
    assert_eq!(word(&requests.reply(&KEYED, &(0, None), b"same", 70)), "repeated");
}

/// Returns the targets of the requests in `slots`.
fn targets(requests: &Requests<Numbers>, slots: &[usize]) -> Vec<u32> {
    slots.iter().filter_map(|slot| requests.request(*slot)).map(|request| request.0).collect()
}

#[test]
fn requests_avoid_members_without_a_connection() {
    let mut requests = Requests::new(0);
    assert!(requests.members_changed(&KEYED, vec![true, true, false], 0).is_empty());
    assert!(requests.members_changed(&KEYED, vec![false, true, false], 0).is_empty());
    assert!(!requests.is_failing_over(1), "the first connections are no failover");
    assert_eq!(requests.issue(&KEYED, 1, 0, 0, 0).map(|request| request.0), Some(0));
    assert_eq!(word(&requests.reply(&KEYED, &(1, Some(1)), b"", 1)), "ignored");
    let late = requests.overdue(&KEYED, |_| 1, 2);
    assert_eq!(targets(&requests, &late), [2], "a timeout skips the vacant slot");
    let stranded = requests.members_changed(&KEYED, vec![false, true, true], 3);
    assert_eq!(targets(&requests, &stranded), [0], "a request does not wait for a member that has gone");
    let patience = |now_ns| requests.is_failing_over(now_ns);
    assert_eq!([patience(4), patience(60_000_000_000)], [true, false]);
}

/// Returns a client that has learned that member 1 leads shard 1, and then that member 2 leads shard 2.
fn with_two_leaders() -> Requests<Numbers> {
    let mut requests = Requests::new(0);
    for leader in [1_u32, 2] {
        let i = u64::from(leader);
        requests.issue(&SHARDED, i, 0, 0, 0);
        requests.reply(&SHARDED, &(i, Some(leader)), b"", 0);
        assert_eq!(requests.awaited(i), Some(&(leader, i, i)));
        requests.reply(&SHARDED, &(i, None), b"", 0);
    }
    requests
}

/// Issues request `i` at the time `i`, and returns its target.
fn issue(requests: &mut Requests<Numbers>, i: u64) -> u32 {
    requests.issue(&SHARDED, i, 0, i, i).expect("few requests are outstanding").0
}

#[test]
fn a_shard_keeps_its_leader_and_a_new_one_begins_with_the_latest() {
    let mut requests = with_two_leaders();
    assert_eq!([11, 12, 13].map(|i| issue(&mut requests, i)), [1, 2, 2]);
}

#[test]
fn timeouts_move_their_own_shard_by_one_member() {
    let mut requests = with_two_leaders();
    assert_eq!([12, 22, 31].map(|i| issue(&mut requests, i)), [2, 2, 1]);
    assert_eq!(requests.overdue(&SHARDED, |_| 10, 35).len(), 2);
    assert_eq!([12, 22, 31].map(|i| requests.awaited(i).map(|request| request.0)), [Some(0), Some(0), Some(1)]);
    assert_eq!([41, 42].map(|i| issue(&mut requests, i)), [1, 0]);
}

#[test]
fn one_timeout_moves_all_shards_of_a_silent_member() {
    for (answers_meanwhile, target) in [(false, 0), (true, 2)] {
        let mut requests = with_two_leaders();
        assert_eq!([13, 22].map(|i| issue(&mut requests, i)), [2, 2]);
        requests.reply(&SHARDED, &(if answers_meanwhile { 22 } else { 13 }, None), b"", 23);
        // Either request remains, and only that of shard 3 is older than the answered one.
        assert_eq!(requests.overdue(&SHARDED, |_| 10, 40).len(), 1);
        assert_eq!(issue(&mut requests, if answers_meanwhile { 42 } else { 43 }), target);
    }
}

#[test]
fn a_shard_leaves_a_member_that_is_away() {
    let mut requests = with_two_leaders();
    assert_eq!(issue(&mut requests, 11), 1);
    assert_eq!(requests.members_changed(&SHARDED, vec![false, true, false], 12).len(), 1);
    assert_eq!(requests.awaited(11), Some(&(2, 11, 11)));
}
