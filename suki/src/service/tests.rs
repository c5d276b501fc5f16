//! Tests of the state machine that need commands which no client sends.

use super::arguments::{Arguments, Encoded, decode, fingerprint};
use super::call::{Address, Envelope, Metadata, MethodCall};
use super::command::{Action, Chore, Poll, Response, ServiceCommand, ServiceRequest, ShardNews, ShardReport};
use super::scheduler::Dispatcher;
use super::workload::Order;
use super::{Phase, Shard, Test, agenda, command};
use crate::{Error, MemberId};
use std::time::Duration;
use suki_runtime::poison::Guarded;
use suki_runtime::wire::{self, named};

#[suki::data]
#[derive(Default)]
struct Sum(u64);

#[suki::service(idempotency_window = Duration::from_secs(60))]
impl Sum {
    pub fn add(&mut self, amount: u64) -> u64 {
        self.0 += amount;
        self.0
    }

    pub fn add_in_a_second(&mut self, cx: &mut crate::Context<Self>, amount: u64) {
        cx.after(Duration::from_secs(1)).add(amount);
    }

    pub fn add_too(&mut self, amount: u64) -> u64 {
        self.add(amount)
    }
}

fn call(key: &str, method: &str, amount: u64) -> MethodCall {
    Address::of::<Sum>(key).call(method, &["amount"], &(amount,))
}

/// Makes a call with the idempotency key `k`. Returns `None` if the key is reused.
fn keyed(test: &Test, call: MethodCall, caller: Option<&str>) -> Option<u64> {
    let metadata = Metadata { idempotency_key: Some("k".into()), caller: caller.map(String::from), traceparent: None };
    match test.call(call, metadata) {
        Err(Error::IdempotencyKeyReused) => None,
        result => Some(decode(&result.expect("a result")).expect("a number")),
    }
}

#[test]
fn an_idempotency_key_names_one_call_of_one_caller_for_its_window() {
    let test = crate::test(Sum::service());
    assert_eq!([1, 1, 2].map(|amount| keyed(&test, call("a", "add", amount), None)), [Some(1), Some(1), None]);
    assert_eq!(keyed(&test, call("a", "add_too", 1), None), None);
    assert_eq!(keyed(&test, call("a", "add", 1), Some("ada")), Some(2));
    assert_eq!(keyed(&test, call("b", "add", 5), None), Some(5));
    test.advance(Duration::from_millis(59_999));
    assert_eq!(keyed(&test, call("a", "add", 1), None), Some(1));
    test.advance(Duration::from_millis(1));
    assert_eq!(keyed(&test, call("a", "add", 1), None), Some(3));
}

#[test]
fn a_fingerprint_ignores_only_order_and_absent_arguments() {
    let of =
        |names, arguments: &dyn Arguments| fingerprint("m", &arguments.encode(names).expect("bytes")).expect("valid");
    let plain = of(&["a", "b"], &(1_u8, [2, 3]));
    assert_eq!(plain, of(&["b", "new", "a"], &([2_u64, 3], None::<u8>, 1_i64)));
    let others = [of(&["a", "b"], &(1, [3, 2])), of(&["a", "c"], &(1, [2, 3])), of(&["a", "b"], &(2, [2, 3]))];
    assert!(!others.contains(&plain));
    let set = |member: u8| of(&["set"], &(std::collections::BTreeMap::from([(member, ())]),));
    assert_ne!(set(1), set(2));
}

#[test]
fn malformed_calls_are_rejected() {
    let test = crate::test(Sum::service());
    let good = crate::service::arguments::encode(&call("a", "add", 1)).expect("bytes");
    let Encoded(good) = decode(&good).expect("bytes");
    for length in 0..good.len() {
        let mut bytes = Vec::new();
        named::encode(&Encoded(good[..length].to_vec()), &mut bytes).expect("bytes");
        let result = test.call(decode(&bytes).expect("a call"), Metadata::default());
        assert!(matches!(result, Err(Error::Rejected(_))), "{length}: {result:?}");
    }
    assert_eq!(test.state::<Sum>("a"), Sum(0));
}

#[test]
fn shards_never_change() {
    assert_eq!(["q121", "q199", "q147"].map(super::call::shard_of), [28, 29, 24]);
}

#[test]
fn a_call_that_precedes_an_earlier_answer_is_not_linearizable() {
    let holds = |position, is_write| {
        let envelope = Envelope::new(call("a", "add", 1), Metadata::default());
        let request = |seq| ServiceRequest { seq, acked: 0, attempt: 0, shard: 0, envelope: envelope.clone() };
        let response = |position, is_write| Response { position, is_write, outcome: command::Outcome::KeyReused };
        let mut order = Order::default();
        order.asked(&request(0));
        order.asked(&request(1));
        assert!(order.answered(&request(1), &response(5, true)));
        order.asked(&request(2));
        assert!(order.answered(&request(0), &response(4, true)), "it was concurrent");
        order.answered(&request(2), &response(position, is_write))
    };
    assert_eq!([holds(4, false), holds(5, false), holds(5, true), holds(6, true)], [false, true, false, true]);
}

#[test]
fn an_effect_runs_again_after_its_lease_or_under_another_leader() {
    let mut agenda = agenda::Agenda::default();
    let message = agenda::Message { call: call("a", "add", 1), then: Some(call("a", "add", 2)), traceparent: None };
    agenda.add(agenda::Delivery::Effect { id: "id".into() }, message, 0);
    let mut attempts =
        |scheduler, now_ms| agenda.start_effects(scheduler, now_ms).iter().map(|run| run.attempt).sum::<u32>();
    assert_eq!([attempts(1, 0), attempts(1, 34_999), attempts(1, 35_000), attempts(2, 35_000)], [1, 0, 2, 3]);
    agenda.finish_effect(1, 2, None, 35_000);
    assert_eq!(agenda.wake_ms(35_000), None, "the failure of an old attempt does not count");
    (1..=3).for_each(|attempt| agenda.finish_effect(1, attempt, Some(&[]), 35_000));
    assert_eq!([agenda.pop_timer(35_000).is_some(), agenda.pop_timer(35_000).is_some()], [true, false]);
}

fn message(key: &str, bytes: usize) -> agenda::Message {
    let call = MethodCall::new("Sum", key, "add", &vec![0; bytes]).expect("a short key");
    agenda::Message { call, then: None, traceparent: None }
}

#[test]
fn a_scheduler_runs_only_its_own_attempts() {
    let id = command::scheduler_id(MemberId::new(0), 1);
    let finishes = |scheduler| {
        let run = agenda::Run { effect: 1, id: "id".into(), attempt: 1, message: message("a", 1), error: None };
        let (news, mut out) = (Some(ShardNews::Started { scheduler, runs: vec![run] }), Vec::new());
        Dispatcher::new(Sum::service(), id, true).handle(ShardReport { shard: 0, wake_ms: None, news }, &mut out);
        out.len()
    };
    assert_eq!([id, command::scheduler_id(MemberId::new(0), 0)].map(|id| finishes(id.number())), [1, 0]);
}

/// A process exits if one element is too large, and so would each of its successors.
#[test]
fn large_messages_and_effects_are_reported_a_few_at_a_time() {
    let mut agenda = agenda::Agenda::default();
    for key in ["q121", "q199", "q147"] {
        agenda.add(agenda::Delivery::Message, message(key, 5 << 20), 0);
        agenda.add(agenda::Delivery::Effect { id: key.into() }, message(key, 5 << 20), 0);
    }
    assert_eq!([0, 0, 0].map(|now_ms| agenda.start_effects(1, now_ms).len()), [2, 1, 0]);
    let mut poll = Poll { scheduler: 1, in_flight: Vec::new(), wake_ms: None };
    for count in [2, 1, 0] {
        let due = agenda.due(0, &poll, 0);
        assert!(due.len() == count && due.iter().all(|due| matches!(due.chore, Chore::Deliver { .. })));
        poll.in_flight.extend(due.iter().map(|due| (due.lane, due.mark)));
    }
    let result = super::arguments::encode(&"x".repeat(128 << 20)).map(drop);
    assert_eq!(result, Err("the encoding has 134217733 bytes, and the limit is 128 MiB".into()));
}

#[suki::data(partial)]
#[serde(tag = "kind")]
enum Entry {
    Note {
        #[serde(skip_serializing_if = "Option::is_none")]
        title: Option<String>,
        #[serde(flatten)]
        rest: std::collections::BTreeMap<String, serde_json::Value>,
    },
}

#[suki::data(partial)]
#[derive(Default)]
struct Journal(Vec<Entry>);

#[suki::service]
impl Journal {
    pub fn append(&mut self, entry: Entry, fails: bool) -> usize {
        self.0.push(entry);
        assert!(!fails);
        self.0.len()
    }
}

/// The state uses the attributes of serde that need a format with names.
#[test]
fn any_serializable_state_can_be_copied_and_rolled_back() {
    let services = Journal::service();
    services.enter(Phase::Turn);
    let append = |shard: &mut Guarded<Shard>, fails: bool| {
        let entry = Entry::Note { title: None, rest: [("tags".into(), serde_json::json!([1, "two"]))].into() };
        let call = Address::of::<Journal>("a").call("append", &["entry", "fails"], &(entry, fails));
        let action = Action::Call(Envelope::new(call, Metadata::default()));
        let command = ServiceCommand { seq: 0, acked: 0, attempt: 0, now_ms: 0, shard: 0, action };
        let applied = shard.apply(command, |shard, command| shard.apply(services, command))?;
        decode::<usize>(&applied.response?.outcome.into_result().ok()?).ok()
    };
    let mut shard = Guarded::default();
    assert_eq!(append(&mut shard, false), Some(1));
    let mut copy = wire::whole(wire::pieces(&shard, 16)).expect("the copy can be decoded");
    assert_eq!([true, false].map(|fails| append(&mut copy, fails)), [None, Some(2)]);
}

#[test]
fn hanging_effects_leave_slots_for_other_keys_and_services() {
    let mut agenda = agenda::Agenda::default();
    let mut started = |service, keys: Vec<u32>| {
        for key in keys {
            let call = MethodCall::new(service, &key.to_string(), "notify", &[]).expect("a short key");
            agenda.add(
                agenda::Delivery::Effect { id: "id".into() },
                agenda::Message { call, then: None, traceparent: None },
                0,
            );
        }
        agenda = wire::whole(wire::pieces(&agenda, 1 << 20)).expect("the copy can be decoded");
        let is_due = !agenda.due(0, &Poll { scheduler: 1, in_flight: Vec::new(), wake_ms: None }, 0).is_empty();
        is_due.then(|| agenda.start_effects(1, 0).len())
    };
    assert_eq!(started("Mail", vec![0; 200]), Some(32));
    assert_eq!(started("Mail", vec![0]), None);
    assert_eq!(started("Mail", vec![1, 1, 2]), Some(2));
    assert_eq!(started("Mail", (3..200).collect()), Some(30));
    assert_eq!(started("Payments", vec![0; 5]), Some(5));
}

/// Applies a call of `Sum` to the shard 0, whatever its key.
fn apply_at(shard: &mut Shard, now_ms: u64, call: MethodCall) -> Option<u64> {
    let action = Action::Call(Envelope::new(call, Metadata::default()));
    let applied =
        shard.apply(Sum::service(), ServiceCommand { seq: 0, acked: 0, attempt: 0, now_ms, shard: 0, action });
    decode(&applied.response?.outcome.into_result().ok()?).ok()
}

#[test]
fn time_that_is_ahead_is_rewound_only_on_request_and_timers_keep_their_delay() {
    let (services, mut shard) = (Sum::service(), Shard::default());
    let mut dispatcher = Dispatcher::new(services, command::scheduler_id(MemberId::new(0), 0), true);
    apply_at(&mut shard, 1_000_000_000, call("a", "add_in_a_second", 7));
    let sums = [(0, false), (5_000, false), (6_000, true), (6_999, true), (7_000, true)].map(|(now_ms, may_rewind)| {
        (dispatcher.now_ms, dispatcher.may_rewind) = (now_ms, may_rewind);
        let mut out = Vec::new();
        dispatcher.handle(ShardReport { shard: 0, wake_ms: Some(0), news: None }, &mut out);
        while let Some((_, next)) = out.pop() {
            // A chore may be repeated.
            shard.apply(services, next.clone());
            let applied = if next.is_poll() { shard.read(services, &next) } else { shard.apply(services, next) };
            applied.report.into_iter().for_each(|report| dispatcher.handle(*report, &mut out));
        }
        apply_at(&mut shard, now_ms, call("a", "add", 0))
    });
    assert_eq!(sums, [0, 0, 0, 0, 7].map(Some));
}
