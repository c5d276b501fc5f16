//! Small programs.

use super::read;
use super::reference::same;
use super::run::replies;
use crate::native::{self, Executable, Make};
use serde::{Deserialize, Serialize};
use suki_ir::Program;
use suki_meaning::{Bounds, Value};
use suki_runtime::{ClientId, MemberId, Sender};

/// An example of the repository.
pub fn example(name: &str) -> Program {
    suki_ir::parse(&read(&format!("examples/{name}.ir"))).0
}

/// What arrives from a process, from a member and from a client.
pub fn plain<T>(_: Sender, element: T) -> T {
    element
}
pub fn of_member<C, T>(from: Sender, element: T) -> (MemberId<C>, T) {
    match from {
        Sender::Peer(peer) => (MemberId::new(peer.member), element),
        Sender::Client(_) => unreachable!("the runtime has checked it"),
    }
}
pub fn of_client<T>(from: Sender, element: T) -> (ClientId, T) {
    match from {
        Sender::Client(client) => (client, element),
        Sender::Peer(_) => unreachable!("the runtime has checked it"),
    }
}

/// Two clients with these elements for a port.
pub fn sends(port: &str, element: impl Fn(u64) -> Value) -> Bounds {
    let client = |client: u64| (0..6).map(|i| (port.to_string(), element(2 * i + client))).collect();
    Bounds { inputs: vec![client(0), client(1)], beats_max: 2, ..Bounds::default() }
}

pub fn record(fields: Vec<(&str, Value)>) -> Value {
    Value::Record("R".into(), fields.into_iter().map(|(name, value)| (name.into(), value)).collect())
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Request {
    id: u64,
    payload: [u8; 16],
}
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Vote {
    id: u64,
}
enum Participants {}

pub fn voting() -> Vec<Make> {
    vec![
        native::input::<Request>(),
        native::send(of_client::<Request>),
        native::map(|(_, request): (ClientId, Request)| request),
        native::broadcast(plain::<Request>),
        native::map(|request: Request| Vote { id: request.id }),
        native::send(of_member::<Participants, Vote>),
        native::quorum::<Participants, Vote, u64>(|vote| vote.id),
        native::map(|(client, request): (ClientId, Request)| (request.id, client)),
        native::map(|id: u64| (id, ())),
        native::join::<u64, ClientId, ()>(),
        native::map(|(id, (client, ())): (u64, (ClientId, ()))| (client, id)),
        native::output::<u64>(),
    ]
}

#[test]
fn voting_does_what_it_means() {
    let payload = Value::Sequence(vec![Value::number(7); 16]);
    let bounds = sends("requests", |id| record(vec![("id", Value::number(id)), ("payload", payload.clone())]));
    let letters = same("voting", &example("voting"), &voting(), &bounds, 50);
    assert!(letters > 2_000, "{letters}");
}

/// A plan of the goldens: the program and what `suki-opt` makes of it.
pub fn planned(name: &str, makes: &[Make]) -> [Executable; 2] {
    let plan = suki_ir::parse(&read(&format!("tests/golden/{name}.plan.ir"))).0;
    let source = example(name);
    [&source, &plan].map(|plan| Executable::planned(name, plan, &source, makes).expect("all code is there"))
}

#[test]
fn a_plan_answers_what_the_program_does() {
    let [written, planned] = planned("voting", &voting());
    assert!(planned.plan().processes.len() > written.plan().processes.len());
    let requests: Vec<Request> = (0..300).map(|id| Request { id, payload: [1; 16] }).collect();
    let expected: Vec<_> = (0..300u64).map(|id| (id, "replies".to_string(), id.to_le_bytes().to_vec())).collect();
    for seed in 0..10 {
        assert_eq!(replies(&written, "requests", &requests, seed), expected, "seed {seed}");
        assert_eq!(replies(&planned, "requests", &requests, seed), expected, "seed {seed}");
    }
}

#[test]
fn an_operator_without_code_is_named() {
    let source = example("voting");
    let text = read("examples/voting.ir");
    let other =
        suki_ir::parse(&text.replace("votes.quorum(|vote| vote.id, N)", "votes.quorum(|vote| vote.id + 1, N)")).0;
    let unbound = Executable::planned("voting", &other, &source, &voting()).err().expect("one closure is another");
    let lines: Vec<String> = unbound.iter().map(ToString::to_string).collect();
    assert_eq!(lines.len(), 1, "{lines:?}");
    assert!(lines[0].starts_with("`ready`: `quorum(|vote| vote.id + 1)` has no compiled code: "), "{lines:?}");
}

const VALUES: &str = "process a; external clients; tick t at a;
    let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1);
    let asked = x.batch(t);
    let most = x.max().snapshot(t);
    let value = most.map(|most| most + 1).unwrap_or(asked.count().map(|_| 0));
    clients.output(\"out\", asked.cross_singleton(value).map(|x| (ClientId::new(0), x.0 + x.1)).all_ticks());";

#[test]
fn a_value_may_stand_for_another() {
    let program = suki_ir::parse(VALUES).0;
    let makes = [
        native::input::<u64>(),
        native::send(of_client::<u64>),
        native::map(|x: (ClientId, u64)| x.1),
        native::batch::<u64>(),
        native::max::<u64>(),
        native::snapshot::<u64>(),
        native::map(|most: u64| most + 1),
        native::count::<u64>(),
        native::map(|_: u64| 0u64),
        native::unwrap_or::<u64>(),
        native::cross_singleton::<u64, u64>(),
        native::map(|x: (u64, native::Ref<u64>)| (ClientId::new(0), x.0 + *x.1)),
        native::all_ticks::<(ClientId, u64)>(),
        native::output::<u64>(),
    ];
    assert!(same("values", &program, &makes, &sends("in", Value::number), 20) > 200);
}

const TWO_EXTERNALS: &str = "process server; external admins; external users;
    admins.output(\"done\", admins.input::<u64>(\"orders\").send(server));
    users.output(\"replies\", users.input::<u64>(\"requests\").send(server));";

#[test]
fn one_client_reaches_every_external_location() {
    let port = || [native::input::<u64>(), native::send(of_client::<u64>), native::output::<u64>()];
    let makes: Vec<Make> = port().into_iter().chain(port()).collect();
    let executable = Executable::new("two", &suki_ir::parse(TWO_EXTERNALS).0, &makes).expect("all code is there");
    for (input, output) in [("orders", "done"), ("requests", "replies")] {
        assert_eq!(replies(&executable, input, &[7u64], 0), [(0, output.to_string(), 7u64.to_le_bytes().to_vec())]);
    }
}
