//! An application's client with a program of which only one member answers: the other one redirects.

use crate::application::block_on;
use crate::cluster::{Cluster, handler, stop};
use crate::plans::channel;
use std::time::Duration;
use suki_runtime::client::application::{Client, Options};
use suki_runtime::client::check::{NoSpec, View};
use suki_runtime::client::drive::play;
use suki_runtime::client::json;
use suki_runtime::client::load::Load;
use suki_runtime::client::program::{Outbox, Program};
use suki_runtime::client::rng::Rng;
use suki_runtime::client::workload::{Call, Meaning, Workload};
use suki_runtime::wire::{WireError, decode};
use suki_runtime::{ClientId, Instance, Node, Place, Plan, Process, Role};

const LEADER: u32 = 1;

static PLAN: Plan = Plan {
    program: "leaders",
    hash: 9,
    processes: &[Process { name: "members", members: 2, parts: 1 }],
    roles: &[
        Role { name: "members", process: Some(0), members: 2, parts: 1, domain: 0, restartable: false },
        Role { name: "clients", process: None, members: 0, parts: 1, domain: 1, restartable: false },
    ],
    channels: &[channel("requests", 1, 0), channel("replies", 0, 1), channel("redirects", 0, 1)],
    timers: &[],
    logs: &[],
};

/// Answers with how many requests it has had.
fn member(me: u32) -> impl Node {
    let mut count = 0_u64;
    handler(move |net, client, number: u64| {
        count += 1;
        match me == LEADER {
            true => net.reply(1, client, &(number, count)),
            false => net.reply(2, client, &(number, u64::from(LEADER))),
        }
    })
}

/// A request is its number, and the member that it goes to.
#[derive(Clone, Copy)]
struct Clients;

#[derive(Clone, Debug)]
enum Reply {
    Answer(u64, u64),
    Redirect(u64, u64),
}

impl Workload for Clients {
    type Request = (u64, u32);
    type Reply = Reply;

    fn request(&self, call: &Call, _: &mut Rng) -> (u64, u32) {
        (call.i, call.target)
    }
    fn meaning(&self, reply: &Reply) -> Meaning {
        match *reply {
            Reply::Answer(number, _) => Meaning::Answer(Some(number)),
            Reply::Redirect(i, member) => Meaning::Redirect { i, member: member as u32 },
        }
    }
    fn key(&self, request: &(u64, u32)) -> Option<u64> {
        Some(request.0)
    }
    fn answers(&self, request: &(u64, u32), reply: &Reply) -> bool {
        matches!(reply, Reply::Answer(number, _) if *number == request.0)
    }
    fn view(&self, _: &Reply) -> View {
        View::Bag
    }
    fn targets(&self) -> u32 {
        2
    }
    fn retry_after_ms(&self) -> Option<u64> {
        None
    }
}

impl Program for Clients {
    fn plan(&self) -> &'static Plan {
        &PLAN
    }
    fn role(&self) -> u16 {
        1
    }
    fn send(&self, _: ClientId, (number, member): &(u64, u32), out: &mut impl Outbox) {
        out.send(0, Instance::new(0, *member, 0), number);
    }
    fn receive(&self, channel: u16, payload: &[u8]) -> Result<Reply, WireError> {
        let (number, value) = decode(payload)?;
        Ok(if channel == 1 { Reply::Answer(number, value) } else { Reply::Redirect(number, value) })
    }
    fn read_json(&self, _: &str, value: &str) -> Result<(u64, u32), String> {
        json::read(value)
    }
    fn write_json(&self, _: &Reply) -> (&'static str, String) {
        ("replies", String::new())
    }
}

#[test]
fn a_send_to_a_member_that_does_not_exist_is_rejected() {
    let cluster = Cluster::new(&PLAN, false);
    let servers = [0, 1].map(|me| cluster.start(Place { process: 0, member: me, part: 0 }, move || member(me)));
    block_on(async {
        let client = Client::connect(Clients, |request, _| *request, cluster.folder.to_path_buf())
            .await
            .expect("both are there");
        let error = client.send((0, 2)).await.expect_err("no process gets it");
        assert_eq!(error.to_string(), "not applied: `members` has no member 2; use an ID below 2");
    });
    stop(servers);
}

/// The follower redirects the first line, which must not become request 0 of the workload, addressed to the leader.
#[test]
fn a_redirect_does_not_replace_a_line_of_a_script() {
    let cluster = Cluster::new(&PLAN, false);
    let servers = [0, 1].map(|me| cluster.start(Place { process: 0, member: me, part: 0 }, move || member(me)));
    let mut load = Load::new(cluster.folder.to_path_buf());
    (load.identity, load.settle) = (Some(0), Duration::from_millis(500));
    let outputs = play(Clients, NoSpec::new(), load, vec![(0, (0, 0))]).expect("it runs");
    assert_eq!(outputs.len(), 1, "only the redirect arrives");
    stop(servers);
}

#[test]
fn a_client_asks_the_member_that_answers() {
    let cluster = Cluster::new(&PLAN, false);
    let servers = [0, 1].map(|me| cluster.start(Place { process: 0, member: me, part: 0 }, move || member(me)));
    block_on(async {
        let options = Options { timeout: Duration::from_secs(20), ..Options::new(cluster.folder.to_path_buf()) };
        let number = |_: &(u64, u32), call: &Call| (call.i, call.target);
        let client = Client::connect(Clients, number, options).await.expect("both are there");
        for count in 1..=10 {
            // Nothing is sent again after a while, so whoever is not redirected gets no answer.
            let answer = client.call((0, 0)).await.expect("an answer");
            assert!(matches!(answer, Reply::Answer(_, found) if found == count), "{answer:?}");
        }
    });
    stop(servers);
}
