//! Tests of failed calls and of the operator's requests, on one replica whose scheduler runs only on demand.

use super::*;
use crate::service::admin::{Admin, Kind, Query, Repair};
use crate::service::arguments::{decode, encode};
use crate::service::call::{Address, MethodCall, SHARDS, shard_of};
use crate::service::scheduler::Dispatcher;
use crate::service::suspension::{Progress, Votes};
use crate::service::{Attempt, Context, Phase, command};
use crate::{Error, MemberId};
use serde_json::{Value, json};
use std::cell::Cell;
use std::time::Duration;
use suki_runtime::poison::Guarded;
use suki_runtime::watchdog::Fate;

thread_local! {
    /// The number at which `push` panics.
    static UNLUCKY: Cell<u64> = const { Cell::new(13) };
    static ENCODED_ITEMS: Cell<usize> = const { Cell::new(0) };
}

static GATE: std::sync::Mutex<()> = std::sync::Mutex::new(());

fn is_trial() -> bool {
    std::thread::current().name() == Some("trial")
}

#[derive(Clone, Default, PartialEq, Deserialize)]
struct List(Vec<u64>);

impl Serialize for List {
    fn serialize<S: serde::Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        ENCODED_ITEMS.set(ENCODED_ITEMS.get() + self.0.len());
        self.0.serialize(to)
    }
}

#[suki::service]
impl List {
    pub fn push(&mut self, n: u64) -> u64 {
        self.0.push(n);
        assert!(n != UNLUCKY.get(), "unlucky");
        n + 100
    }

    pub fn fill(&mut self, cx: &mut Context<Self>, n: u64) {
        self.0.extend((0..n).map(|_| cx.random().next_u64()));
        cx.after(Duration::from_secs(60)).push(0);
    }

    pub fn all(&self) -> Vec<u64> {
        self.0.clone()
    }

    /// Waits for the `GATE` in a trial, unless `n` is odd.
    pub fn count(&self, n: u64) -> usize {
        drop((n.is_multiple_of(2) && is_trial()).then(|| GATE.lock()));
        self.0.len()
    }

    pub fn later(&mut self, cx: &mut Context<Self>, n: u64) {
        cx.after(Duration::from_secs(1)).push(n);
    }

    pub fn instead(&mut self, cx: &mut Context<Self>, n: u64) {
        self.later(cx, 0);
        cx.cancel_timers();
        self.later(cx, n);
        assert_ne!(n, UNLUCKY.get());
    }

    pub fn send(&mut self, cx: &mut Context<Self>, n: u64) {
        cx.to::<Self>("b").push(n).then(Self::push);
    }

    pub fn start(&mut self, cx: &mut Context<Self>, n: u64) {
        cx.effect(Self::echo, n).then(Self::push);
    }

    async fn echo(_: Attempt, n: u64) -> Result<u64, String> {
        Ok(n)
    }
}

struct Replica {
    shards: RefCell<Vec<Guarded<Shard>>>,
    now_ms: Cell<u64>,
}

impl Replica {
    fn new() -> Self {
        let second_succeeds = |attempt: Attempt, n| if attempt.number() < 2 { Err("busy".into()) } else { Ok(n) };
        List::service().mock(List::echo, second_succeeds).enter(Phase::Turn);
        Replica { shards: RefCell::new((0..SHARDS).map(|_| Guarded::default()).collect()), now_ms: Cell::new(1) }
    }

    fn execute(&self, shard: u8, action: Action) -> Option<Applied> {
        let command = ServiceCommand { seq: 0, acked: 0, attempt: 0, now_ms: self.now_ms.get(), shard, action };
        let shard = &mut self.shards.borrow_mut()[usize::from(shard)];
        if command.is_read() || command.is_poll() {
            return Some(shard.read(Services::current(), &command));
        }
        shard.apply(command, |shard, command| shard.apply_isolated(Services::current(), command))
    }

    fn send(&self, call: MethodCall) -> Result<Vec<u8>, Error> {
        let applied = self.execute(call.shard(), Action::Call(Envelope { call, metadata: None }));
        applied.ok_or(Error::Failed)?.response.ok_or(Error::Program("no response".into()))?.outcome.into_result()
    }

    fn call(&self, key: &str, method: &str, n: u64) -> Result<Vec<u8>, Error> {
        self.send(Address::of::<List>(key).call(method, &["n"], &(n,)))
    }

    fn calls(&self, key: &str, method: &str, numbers: &[u64]) {
        numbers.iter().for_each(|n| drop(self.call(key, method, *n).expect("it succeeds")));
    }

    fn chore(&self, chore: Chore) {
        self.execute(shard_of("a"), Action::Chore { chore: chore.into(), is_retry: false });
    }

    fn all(&self, key: &str) -> Vec<u64> {
        decode(&self.call(key, "all", 0).expect("an answer")).expect("a list")
    }

    /// Passes each shard through a snapshot and a copy for another replica.
    fn reload(&self) {
        for shard in self.shards.borrow_mut().iter_mut() {
            Services::current().enter(Phase::Snapshot);
            *shard = decode(&encode(shard).expect("bytes")).expect("it can be read");
            Services::current().enter(Phase::Turn);
            *shard = suki_runtime::wire::whole(suki_runtime::wire::pieces(shard, 1 << 20)).expect("it can be read");
        }
    }

    /// Runs all work that is due after `ms`.
    fn advance(&self, ms: u64) {
        self.now_ms.set(self.now_ms.get() + ms);
        let (id, mut out) = (command::scheduler_id(MemberId::new(0), 0), Vec::new());
        let mut dispatcher = Dispatcher::new(Services::current(), id, true);
        dispatcher.now_ms = self.now_ms.get();
        (0..SHARDS as u8)
            .for_each(|shard| dispatcher.handle(ShardReport { shard, wake_ms: Some(0), news: None }, &mut out));
        while let Some((_, command)) = out.pop() {
            let report = self.execute(command.shard, command.action).expect("no chore fails").report;
            report.into_iter().for_each(|report| dispatcher.handle(*report, &mut out));
        }
    }

    fn page(&self, query: &Query) -> Value {
        serde_json::from_str(&Admin(|call| self.send(call)).list(query).expect("a page")).expect("it is JSON")
    }

    fn list(&self, kind: Kind) -> Vec<Value> {
        self.page(&Query::new(kind))["items"].as_array().expect("a list").clone()
    }

    fn repair(&self, repair: Repair, item: &Value) -> bool {
        Admin(|call| self.send(call))
            .repair(repair, &item["id"].as_str().expect("an ID").parse().expect("it is valid"))
            .is_ok()
    }
}

/// Returns another key in the shard of `a`.
fn neighbor() -> String {
    (0..1_000).map(|n| format!("k{n}")).find(|key| shard_of(key) == shard_of("a")).expect("there are few shards")
}

#[test]
fn a_panic_encodes_no_other_key_and_leaves_no_key_behind() {
    let replica = Replica::new();
    replica.calls("a", "fill", &[1_000]);
    ENCODED_ITEMS.set(0);
    for _ in 0..3 {
        assert!(matches!(replica.call(&neighbor(), "push", 13), Err(Error::Failed)));
    }
    assert_eq!((ENCODED_ITEMS.get(), replica.list(Kind::Keys).len()), (0, 1));
}

#[test]
fn a_rollback_restores_small_and_large_keys_and_repeats_no_timer() {
    let replica = Replica::new();
    for size in [1, 20_000, 1] {
        replica.calls("a", "fill", &[size, 1, 2]);
        let before = (replica.all("a"), replica.list(Kind::Timers));
        assert!(replica.call("a", "push", 13).is_err() && replica.call("a", "instead", 13).is_err());
        assert!(before == (replica.all("a"), replica.list(Kind::Timers)));
    }
}

#[test]
fn a_failed_message_is_retained_with_its_continuation() {
    let replica = Replica::new();
    replica.calls("a", "send", &[13, 1, 13]);
    replica.advance(0);
    replica.reload();
    let format = || encode(&replica.shards.borrow()[usize::from(shard_of("b"))].format);
    let failed = replica.list(Kind::Failed);
    let then = json!({ "service": "List", "key": "a", "method": "push", "arguments": { "n": null } });
    let expected = json!({
        "id": failed[0]["id"], "service": "List", "key": "b", "method": "push", "arguments": { "n": 13 },
        "error": "unlucky", "failed_ms": 1, "then": then,
    });
    assert_eq!((&failed[0], format()), (&expected, encode(&"V2")));
    let mut metrics = String::new();
    suki_runtime::service_metrics::write(&mut metrics);
    assert!(
        metrics.contains("\nsuki_service_failed_calls 2\n") && metrics.contains("\nsuki_service_keys 2\n"),
        "{metrics}"
    );
    UNLUCKY.set(0);
    assert!(replica.repair(Repair::Retry, &failed[0]) && replica.repair(Repair::Cancel, &failed[1]));
    assert!(!replica.repair(Repair::Retry, &failed[0]));
    replica.advance(0);
    assert_eq!((replica.all("b"), replica.all("a"), format()), (vec![1, 13], vec![101, 113], encode(&"V1")));
}

#[test]
fn timers_and_effects_can_be_cancelled_or_run_early() {
    for (kind, method) in [(Kind::Timers, "later"), (Kind::Effects, "start")] {
        let replica = Replica::new();
        replica.calls("a", method, &[1, 2, 3]);
        replica.advance(0);
        let items = replica.list(kind);
        assert_eq!(items[0]["error"] == "busy", kind == Kind::Effects);
        assert!(replica.repair(Repair::Cancel, &items[0]) && replica.repair(Repair::Retry, &items[2]));
        replica.advance(0);
        assert_eq!(replica.all("a"), [3]);
        replica.advance(1_000);
        assert_eq!(replica.all("a"), [3, 2]);
        assert!(!replica.repair(Repair::Cancel, &items[1]));
    }
}

#[test]
fn only_a_message_that_is_sent_and_not_applied_can_be_cancelled() {
    let (replica, earlier) = (Replica::new(), Replica::new());
    replica.calls("a", "send", &[1, 2, 3]);
    let items = replica.list(Kind::Messages);
    assert!(!earlier.repair(Repair::Cancel, &items[0]));
    let first = replica.shards.borrow()[usize::from(shard_of("a"))]
        .agenda
        .work(Kind::Messages)
        .next()
        .map(|it| it.message.clone());
    let chore = Chore::Deliver { from: shard_of("a"), first: 0, messages: first.into_iter().collect() }.into();
    replica.execute(shard_of("b"), Action::Chore { chore, is_retry: false });
    assert_eq!([0, 1].map(|at| replica.repair(Repair::Cancel, &items[at])), [false, true]);
    replica.reload();
    replica.advance(0);
    assert_eq!((replica.all("b"), replica.all("a")), (vec![1, 3], vec![101, 103]));
}

#[test]
fn pages_list_each_item_once() {
    let replica = Replica::new();
    (0..90).for_each(|n| replica.calls(&"/\"\0%00".repeat(n), "fill", &[1]));
    for kind in [Kind::Keys, Kind::Timers] {
        let (mut query, mut items) = (Query { limit: 7, ..Query::new(kind) }, Vec::new());
        for _ in 0..13 {
            let page = replica.page(&query);
            items.extend(page["items"].as_array().expect("a list").clone());
            query.after =
                page["next"].as_str().filter(|id| !id.contains('\0')).map(|id| id.parse().expect("it is valid"));
        }
        assert!(query.after.is_none() && items.len() == 90 && items == replica.list(kind));
        let one = replica.page(&Query { key: Some(String::new()), ..query });
        assert!(one["items"][0]["key"] == "" && one["items"][1].is_null(), "{one}");
    }
}

#[test]
fn a_method_cancels_only_the_earlier_timers_of_its_key() {
    for is_from_earlier_release in [false, true] {
        let replica = Replica::new();
        replica.calls("a", "start", &[7]);
        replica.calls("a", "later", &[1]);
        replica.calls(&neighbor(), "later", &[2]);
        replica.chore(Chore::StartEffects { scheduler: 0 });
        replica.chore(Chore::FinishEffect { effect: 1, attempt: 1, result: encode(&7).ok().map(Encoded) });
        if is_from_earlier_release {
            let shard = &mut replica.shards.borrow_mut()[usize::from(shard_of("a"))];
            let mut bytes = encode(shard).expect("bytes");
            for field in ["immediate", "failed", "cancelled", "suspension"] {
                let at = bytes.windows(field.len()).position(|it| it == field.as_bytes()).expect("it is stored");
                bytes[at] = b'_';
            }
            *shard = decode(&bytes).expect("it needs none of these fields");
        }
        replica.calls("a", "instead", &[3, 4]);
        replica.advance(1_000);
        assert_eq!((replica.all("a"), replica.all(&neighbor())), (vec![7, 4], vec![2]));
    }
}

/// Three of the four timers of one command are overdue.
#[test]
fn a_suspended_shard_follows_the_first_verdict_on_each_call() {
    let replica = Replica::new();
    replica.calls("a", "later", &[5, 6, 7, 8]);
    (6..=8).for_each(|position| overdue::add(overdue::Write { shard: shard_of("a"), start: 4, position }));
    replica.advance(1_000);
    assert!(matches!(replica.call("a", "push", 9), Err(Error::Program(_))), "it is held, and has not failed");
    replica.calls("b", "push", &[1]);
    for (position, is_skipped) in [(7, false), (7, true), (6, true), (6, false), (8, true)] {
        assert!(replica.call("a", "all", 0).is_err(), "a read would be stale");
        replica.reload();
        replica.chore(Chore::Verdict { position, is_skipped });
    }
    assert_eq!(replica.all("a"), [5, 7, 9]);
    assert_eq!(replica.list(Kind::Failed).iter().map(|it| &it["arguments"]["n"]).collect::<Vec<_>>(), [6, 8]);
}

#[test]
fn an_operator_decides_on_an_overdue_write() {
    overdue::add(overdue::Write { shard: shard_of("a"), start: 0, position: 1 });
    for (repair, expected) in [(Repair::Cancel, &[2][..]), (Repair::Retry, &[1, 2])] {
        let replica = Replica::new();
        assert!(replica.call("a", "push", 1).is_err() && replica.call("a", "push", 2).is_err());
        let item = &replica.list(Kind::Overdue)[0];
        assert!(item["arguments"]["n"] == 1 && item["held"] == 2, "{item}");
        assert!(replica.repair(repair, item) && !replica.repair(repair, item));
        assert_eq!(replica.all("a"), expected);
    }
}

/// Returns the kind, the argument and the certainty of the overdue call.
fn overdue_call(replica: &Replica) -> Value {
    let item = &replica.list(Kind::Overdue)[0];
    assert_eq!(item["method"], "push", "{item}");
    json!([item["kind"], item["arguments"]["n"], item["certain"]])
}

#[test]
fn an_overdue_timer_is_listed_by_name() {
    let replica = Replica::new();
    replica.calls(&neighbor(), "later", &[5]);
    replica.calls("a", "later", &[6, 7]);
    (5..=6).for_each(|position| overdue::add(overdue::Write { shard: shard_of("a"), start: 3, position }));
    replica.chore(Chore::Acknowledge { to: 0, next: 0 });
    replica.now_ms.set(2_000);
    replica.chore(Chore::RunTimers);
    assert_eq!(overdue_call(&replica), json!(["timer", 6, true]));
    replica.chore(Chore::Verdict { position: 5, is_skipped: false });
    assert_eq!(overdue_call(&replica), json!(["timer", 7, false]), "the timer before it has the same key");
}

#[test]
fn an_overdue_message_is_listed_by_name() {
    let replica = Replica::new();
    replica.calls("a", "send", &[5, 6]);
    overdue::add(overdue::Write { shard: shard_of("b"), start: 0, position: 2 });
    replica.advance(0);
    assert_eq!(overdue_call(&replica), json!(["message", 6, true]));
}

#[test]
fn an_overdue_result_of_an_effect_is_listed_by_name() {
    let replica = Replica::new();
    replica.calls("a", "start", &[7]);
    replica.chore(Chore::StartEffects { scheduler: 0 });
    overdue::add(overdue::Write { shard: shard_of("a"), start: 1, position: 2 });
    replica.chore(Chore::FinishEffect { effect: 1, attempt: 1, result: encode(&7).ok().map(Encoded) });
    replica.chore(Chore::RunTimers);
    assert_eq!(overdue_call(&replica), json!(["timer", 7, true]));
}

#[test]
fn a_call_is_skipped_only_if_all_members_know_that_it_has_never_returned() {
    let verdict = |third: Option<(u64, Option<u64>)>, fate| {
        let (mut votes, overdue, voters) = (Votes::default(), (4, Some(5)), (2, [0, 1, 4].into()));
        let mut add =
            |member, (passed, awaited), fate| votes.add(0, member, Progress { passed, awaited, fate }, &voters);
        third.and_then(|third| add(4, third, fate));
        add(1, overdue, Fate::Unfinished(2));
        add(0, overdue, Fate::Unfinished(2)).map(|verdict| verdict == Chore::Verdict { position: 5, is_skipped: true })
    };
    let is_skipped = |third| verdict(third, Fate::Unfinished(2));
    assert_eq!([None, Some((4, None)), Some((3, Some(4)))].map(is_skipped), [None; 3]);
    assert_eq!([Some((5, None)), Some((5, Some(5))), Some((5, Some(6)))].map(is_skipped), [Some(false); 3]);
    assert_eq!(is_skipped(Some((4, Some(5)))), Some(true));
    assert_eq!([Fate::Unknown, Fate::Unfinished(1)].map(|fate| verdict(Some((4, Some(5))), fate)), [None; 2]);
}

#[test]
fn a_digest_covers_timers_and_stored_results() {
    let digest = |method, n: u64| {
        let (replica, call) = (Replica::new(), Address::of::<List>("a").call(method, &["n"], &(n,)));
        let metadata = Metadata { idempotency_key: Some("k".into()), ..Metadata::default() };
        replica.execute(0, Action::Call(Envelope::new(call, metadata)));
        let shard = replica.shards.take().remove(0).into_inner();
        Shard { services: Tables::default(), ..shard }.digest().hash
    };
    for method in ["later", "push"] {
        assert!(digest(method, 1) == digest(method, 1) && digest(method, 1) != digest(method, 2));
    }
    let unordered = |list: [u8; 2]| arguments::unordered_hash(&encode(&list).expect("bytes"));
    assert_eq!(unordered([1, 2]), unordered([2, 1]));
}

#[test]
fn no_retry_of_a_read_runs_without_a_trial_and_a_large_state_is_seldom_copied() {
    let (replica, _closed) = (Replica::new(), GATE.lock());
    let is_answered = |key, n: u64| {
        let (call, shard) = (Address::of::<List>(key).call("count", &["n"], &(n,)), shard_of(key));
        let action = Action::Call(Envelope { call, metadata: None });
        let command = ServiceCommand { seq: 0, acked: 0, attempt: 1, now_ms: 1, shard, action };
        std::thread::sleep(Duration::from_millis(10));
        replica.shards.borrow()[usize::from(shard)].read_within_limit(Services::current(), &command).response.is_some()
    };
    replica.calls("a", "fill", &[500_000]);
    ENCODED_ITEMS.set(0);
    assert!((0..20).all(|n| (0..6_000).any(|_| is_answered("a", 2 * n + 1))));
    // A trial that the machine delays gives up its copy.
    assert!(ENCODED_ITEMS.get() < 10 * 500_000);
    assert!((0..50).all(|_| !is_answered("a", 0)), "the state has more than 4 MiB");
    assert!((0..10).all(|n| !is_answered("b", 2 * n)), "these exceed the budget for trials");
}
