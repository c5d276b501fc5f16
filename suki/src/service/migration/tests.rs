//! Loads shards with data of earlier versions. JSON stands for their types, because it has the same encoding.

use super::FINDINGS;
use crate::service::agenda::{Agenda, Delivery, Message};
use crate::service::arguments::{Arguments, Encoded, Names, decode, encode};
use crate::service::call::{Address, Envelope, Metadata, MethodCall};
use crate::service::command::{Action, Chore, Outcome, Poll, ServiceCommand, ShardNews};
use crate::service::replies::{KeyedCall, Replies};
use crate::service::suspension::Suspension;
use crate::service::table::Tables;
use crate::service::{Attempt, Service, Shard};
use serde::Serialize;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet, HashSet};

#[suki::data]
struct Ticket {
    #[was(name)]
    holder: String,
    mail: Option<String>,
    #[default(20)]
    cents: u64,
}

#[suki::data]
#[serde(tag = "kind")]
enum Remark {
    Late { minutes: u32 },
}

#[suki::data]
#[derive(Default)]
struct Hall {
    #[default]
    tickets: BTreeMap<String, Ticket>,
    remark: Option<Remark>,
}

#[suki::service]
impl Hall {
    pub fn sell(&mut self, ticket: Ticket) -> usize {
        self.tickets.insert(ticket.holder.clone(), ticket);
        self.tickets.len()
    }

    async fn charge(_: Attempt, cents: u64) -> Result<String, String> {
        Ok(cents.to_string())
    }

    fn charged(&mut self, _seat: u32, _receipt: String) {}
}

/// The fields of a stored shard.
#[derive(Default, Serialize)]
struct Stored {
    format: &'static str,
    services: BTreeMap<&'static str, Value>,
    position: u64,
    now_ms: u64,
    replies: Replies,
    agenda: Agenda,
}

impl Stored {
    fn with(mut self, delivery: Delivery, call: MethodCall, then: Option<MethodCall>) -> Self {
        self.agenda.add(delivery, Message { call, then, traceparent: None }, 0);
        self
    }

    /// Returns a shard with the result of a sale for the idempotency key `k`.
    fn replied(ticket: &Value, result: &Value, expires_ms: u64) -> Self {
        let (mut stored, call) = (Stored::default(), sale(ticket));
        let (_, method) = Hall::service().find(call.parts()).expect("it exists");
        let keyed = KeyedCall::new(call.parts(), method, None, "k").expect("it is valid");
        stored.replies.insert(keyed, &encode(result).expect("bytes"), expires_ms);
        stored
    }

    /// Migrates the shard, and checks the names and counts of its losses. They are dropped, so a second migration must find none.
    #[track_caller]
    fn migrate(self, expected: &[(&str, u64)]) -> Shard {
        Hall::service().begin_migration(&expected.iter().map(|(name, _)| name.to_string()).collect::<Vec<_>>());
        let shard: Shard = decode(&encode(&Stored { format: "V1", ..self }).expect("bytes")).expect("it can be read");
        let losses = FINDINGS.take().losses;
        assert_eq!(losses.iter().map(|(name, (_, count))| (name.as_str(), *count)).collect::<Vec<_>>(), expected);
        let again = decode(&encode(&shard).expect("bytes")).expect("it can be read");
        assert_eq!(FINDINGS.take().losses.keys().next(), None);
        again
    }
}

fn call(method: &str, names: Names, arguments: impl Arguments) -> MethodCall {
    MethodCall::new("Hall", "a", method, &arguments.encode(names).expect("bytes")).expect("a short key")
}

fn sale(ticket: &Value) -> MethodCall {
    call("sell", &["ticket"], (ticket,))
}

fn charge(cents: &Value) -> MethodCall {
    MethodCall::new("Hall", "a", "charge", &encode(cents).expect("bytes")).expect("a short key")
}

fn effect() -> Delivery {
    Delivery::Effect { id: "id".into() }
}

fn command(action: Action) -> ServiceCommand {
    ServiceCommand { seq: 0, acked: 0, attempt: 0, now_ms: 0, shard: 0, action }
}

#[test]
fn discarded_fields_and_services_are_counted() {
    let check = |service, state: Value, expected: &[_]| {
        let services = [(service, json!({ "a": state, "b": state }))].into();
        Stored { services, ..Stored::default() }.migrate(expected);
    };
    check("Hall", json!({ "tickets": { "x": { "name": "x", "email": null } } }), &[]);
    check("Hall", json!({ "tickets": { "x": { "name": "x", "email": "x@a.test" } } }), &[("Ticket.email", 2)]);
    check("Hall", json!({ "owner": { "name": "x" } }), &[("Hall.owner", 2)]);
    check("Hall", json!({ "remark": { "kind": "Late", "minutes": 1 } }), &[]);
    check("Hall", json!({ "remark": { "kind": "Late", "minutes": 1, "cause": "rain" } }), &[("Hall.cause", 2)]);
    check("Bar", json!({ "open": true }), &[("Bar", 2)]);
}

#[test]
fn pending_calls_must_keep_all_their_arguments() {
    let check = |call: MethodCall, expected: &[_]| {
        let timer = Stored::default().with(Delivery::Timer { due_ms: 1 }, call.clone(), None);
        timer.with(Delivery::Message, call, None).migrate(expected);
    };
    let ticket = json!({ "name": "x" });
    check(call("sell", &["note", "ticket"], (None::<u8>, &ticket)), &[]);
    check(call("sell", &["note", "ticket"], (1, &ticket)), &[("Hall::sell.note", 2)]);
    check(sale(&json!({ "name": "x", "row": 1 })), &[("Ticket.row", 2)]);
    check(sale(&json!(1)), &[("Hall::sell", 2)]);
    check(call("sell", &[], ()), &[("Hall::sell", 2)]);
    Stored::default().with(effect(), charge(&json!("much")), None).migrate(&[("Hall::charge", 1)]);
}

#[test]
fn a_continuation_must_take_its_value_and_the_result() {
    let check =
        |then, expected: &[_]| Stored::default().with(effect(), charge(&json!(1)), Some(then)).migrate(expected);
    let refused = [("Hall::charged", 1)];
    check(call("charged", &["seat", "receipt"], (1,)), &[]);
    check(call("charged", &["seat", "receipt"], ("first",)), &refused);
    check(call("charged", &["place", "receipt"], (1,)), &refused);
    check(call("charged", &["seat", "proof"], (1,)), &refused);
    check(call("charged", &["receipt", "seat"], ("paid",)), &refused);
}

#[test]
fn dropped_calls_never_run_and_other_messages_keep_their_numbers() {
    let gone = || call("gone", &[], ());
    let mut shard = Stored::default()
        .with(Delivery::Timer { due_ms: 0 }, gone(), None)
        .with(effect(), gone(), None)
        .with(Delivery::Message, gone(), None)
        .with(Delivery::Message, sale(&json!({ "name": "x" })), Some(gone()))
        .migrate(&[("Hall::gone", 4)]);
    let poll = command(Action::Poll(Box::new(Poll { scheduler: 1, in_flight: Vec::new(), wake_ms: None })));
    let Some(ShardNews::Due(due)) = shard.read(Hall::service(), &poll).report.and_then(|it| it.news) else {
        panic!("no chore")
    };
    let [due] = &due[..] else { panic!("{due:?}") };
    assert!(matches!(&due.chore, Chore::Deliver { messages, .. } if messages[1].then.is_none()), "{due:?}");
    let applied =
        shard.apply(Hall::service(), command(Action::Chore { chore: due.chore.clone().into(), is_retry: false }));
    assert!(matches!(applied.report.and_then(|it| it.news), Some(ShardNews::Delivered { next: 2, .. })));
    let sold =
        shard.look_up(Hall::descriptor(), "a", &mut |it| encode(&it.downcast_ref::<Hall>().map(|it| it.tickets.len())));
    assert_eq!(sold, Ok(vec![1]));
}

#[test]
fn a_retry_gets_its_result_after_a_compatible_change_of_its_parameters() {
    let is_retry = |first: Value, second: Value| {
        let mut shard = Stored::replied(&first, &json!(7), u64::MAX).migrate(&[]);
        let metadata = Metadata { idempotency_key: Some("k".into()), ..Metadata::default() };
        let applied = shard.apply(Hall::service(), command(Action::Call(Envelope::new(sale(&second), metadata))));
        match applied.response.expect("a response").outcome {
            Outcome::Returned(Encoded(result)) if result == [7] => true,
            Outcome::KeyReused => false,
            outcome => panic!("{outcome:?}"),
        }
    };
    assert!(is_retry(json!({ "name": "x" }), json!({ "holder": "x", "mail": null, "cents": 20 })));
    assert!(!is_retry(json!({ "name": "x" }), json!({ "holder": "x", "mail": null, "cents": 21 })));
    let large = "x".repeat(2_000);
    assert!(is_retry(json!({ "holder": large, "note": null }), json!({ "holder": large, "mail": null })));
    assert!(!is_retry(json!({ "holder": large }), json!({ "holder": large, "mail": "x@a.test" })));
}

#[test]
fn stored_results_that_no_retry_could_get_are_counted_until_they_expire() {
    let (ticket, refused) = (json!({ "name": "x" }), [("Hall::sell/results", 1)]);
    Stored::replied(&ticket, &json!("sold"), u64::MAX).migrate(&refused);
    Stored::replied(&json!({}), &json!(1), u64::MAX).migrate(&refused);
    Stored::replied(&ticket, &json!("sold"), 1).migrate(&[]);
}

#[suki::data]
#[derive(Default)]
struct Price {
    amount: u64,
}

#[suki::service(version = 3, convert(1 = Self::from_text, 2 = |euros: Price| Price { amount: euros.amount * 100 }, 5 = Self::from_set))]
impl Price {
    fn from_set(digits: HashSet<u64>) -> Self {
        Price { amount: digits.iter().fold(0, |amount, digit| amount * 16 + digit) }
    }

    fn from_text(cents: String) -> Self {
        Price { amount: cents.parse().expect("a number") }
    }
}

#[test]
fn a_state_is_converted_once_or_refused() {
    let migrate = |stored: Value| {
        Price::service().begin_migration(&[]);
        decode::<Tables>(&encode(&stored).expect("bytes")).map(|tables| json!(tables))
    };
    let new = json!({ "Price@3": { "a": { "amount": 200 } } });
    for stored in
        [json!({ "Price": { "a": "200", "b": "0" } }), json!({ "Price@2": { "a": { "amount": 2 } } }), new.clone()]
    {
        assert_eq!(migrate(stored), Ok(new.clone()));
        assert!(FINDINGS.take().losses.is_empty());
    }
    assert!(migrate(json!({ "Price@2": { "a": { "amount": 2, "tax": 1 } } })).is_ok());
    assert!(FINDINGS.take().losses.keys().eq(["Price.tax"]));
    for (name, state, cause) in [
        ("Price", json!("much"), "at the key \"a\" (1 in all): its conversion panics: a number"),
        ("Price@4", json!(1), "`convert(4 = function)`"),
        ("Price@5", (0..16).collect(), "is not deterministic"),
    ] {
        assert_eq!(migrate(json!({ name: { "a": state } })), Ok(json!({})));
        let refusal = FINDINGS.take().services["Price"].refusal("Price");
        assert!(refusal.as_ref().is_some_and(|why| why.contains(cause)), "{refusal:?}");
    }
}

#[suki::data]
enum Tier {
    #[serde(alias = "Plain")]
    Basic,
    #[serde(other)]
    Unknown,
}

#[suki::data(partial)]
#[serde(untagged)]
enum Size {
    Rough(f32),
    Exact(u64),
}

#[suki::data(partial)]
#[derive(Default)]
#[serde(default)]
struct Depot {
    #[was(mass)]
    weight: f32,
    ids: BTreeSet<u32>,
    tickets: HashSet<Ticket>,
    tiers: Vec<Tier>,
    stock: BTreeMap<Tier, u32>,
    size: Option<Size>,
    #[serde(skip)]
    cache: u32,
    #[serde(skip_serializing)]
    secret: u32,
}

#[suki::service(key = u32)]
impl Depot {
    pub fn weigh(&mut self, weight: f32) -> f32 {
        weight
    }

    pub fn issue(&mut self) -> Option<Ticket> {
        None
    }

    pub fn peek(&self) {}
}

impl Stored {
    /// Migrates to `Depot`. Returns the names and counts of the losses, followed by the refusal.
    fn findings(self) -> String {
        Depot::service().begin_migration(&[]);
        decode::<Shard>(&encode(&Stored { format: "V1", ..self }).expect("bytes")).expect("it can be read");
        let all = FINDINGS.take();
        let losses = all.losses.iter().map(|(name, (_, count))| format!("{name} {count}"));
        losses.chain(all.services.get("Depot").and_then(|it| it.refusal("Depot"))).collect::<Vec<_>>().join(", ")
    }
}

fn depots(states: Value) -> String {
    Stored { services: [("Depot", states)].into(), ..Stored::default() }.findings()
}

#[test]
fn values_that_a_new_type_changes_are_counted() {
    let tickets: Value = (0..20).map(|n| json!({ "name": n.to_string(), "note": null })).collect();
    for (state, expected) in [
        (json!({ "mass": 0.5, "ids": [2, 1], "tiers": ["Plain"], "stock": { "Plain": 1 }, "size": 3 }), ""),
        (json!({ "tickets": tickets }), ""),
        (json!({ "tickets": [["x", null, 1]] }), ""),
        (json!({ "weight": 0.1 }), "Depot.weight/values 1"),
        (json!({ "mass": 0.1 }), "Depot.mass/values 1"),
        (json!({ "ids": [1, 2, 1, 1] }), "Depot.ids/values 2"),
        (json!({ "tiers": ["Gold", "Basic"] }), "Depot.tiers/values 1"),
        (json!({ "stock": { "Gold": 1 } }), "Depot.stock/values 1"),
        (json!({ "size": 16_777_217 }), "Depot.size/values 1"),
        (json!({ "cache": 1 }), "Depot.cache 1"),
    ] {
        assert_eq!(depots(json!({ "1": state })), expected, "{state}");
    }
    assert!(depots(json!({ "1": { "secret": 1 } })).contains("does not survive its own encoding"));
}

#[test]
fn a_type_error_hides_no_other_problem() {
    let state = json!({ "ids": "none", "owner": "x", "tickets": [{ "name": 1, "row": 1 }] });
    let found = depots(json!({ "1": state, "2": state, "3": { "weight": 0.1 }, "x": {} }));
    for expected in [
        "Depot.owner 2, Depot.weight/values 1, Ticket.row 2",
        "\"1\" (2 in all): field `ids`",
        "\"1\" (2 in all): field `tickets.name`",
        "\"x\" (1 in all): its key is no `u32`",
    ] {
        assert!(found.contains(expected) && !found.contains("missing"), "{found}");
    }
}

#[test]
fn pending_calls_and_stored_results_must_keep_their_keys_and_values() {
    let findings = |key, weight: f64| {
        let call =
            MethodCall::new("Depot", key, "weigh", &(weight,).encode(&["weight"]).expect("bytes")).expect("a call");
        let mut stored = Stored::default().with(Delivery::Timer { due_ms: 1 }, call.clone(), None);
        let keyed = KeyedCall::new(call.parts(), &Depot::descriptor().methods[0], None, "k").expect("it is valid");
        stored.replies.insert(keyed, &encode(&weight).expect("bytes"), u64::MAX);
        stored.with(Delivery::Message, call, None).findings()
    };
    assert_eq!(findings("7", 0.5), "");
    assert_eq!(["007", "x"].map(|key| findings(key, 0.5)), ["Depot/results 1, Depot::weigh 2"; 2]);
    assert_eq!(findings("7", 0.1), "Depot::weigh/results 1, Depot::weigh/values 2");
}

#[test]
fn failed_and_held_calls_are_checked() {
    let mut stored = Stored::default();
    stored.agenda.add_failed(Message { call: call("gone", &[], ()), then: None, traceparent: None }, "a bug", 0);
    stored.migrate(&[("Hall::gone", 1)]);
    let mut suspension = Suspension::default();
    suspension.hold(command(Action::Untimed));
    assert!(Suspension::deserialize_checked(json!(suspension)).is_ok());
    assert!(FINDINGS.take().losses.keys().eq(["previous-version"]));
}

#[test]
fn a_stored_result_needs_its_fields_and_a_method_that_writes() {
    for (name, result) in [("issue", json!({ "name": "x", "tax": 19 })), ("peek", Value::Null)] {
        let (mut stored, call) = (Stored::default(), Address::of::<Depot>(1).call(name, &[], &()));
        let (_, method) = Depot::service().find(call.parts()).expect("it exists");
        let keyed = KeyedCall::new(call.parts(), method, None, "k").expect("it is valid");
        stored.replies.insert(keyed, &encode(&result).expect("bytes"), u64::MAX);
        assert_eq!(stored.findings(), format!("Depot::{name}/results 1"));
    }
}
