//! What is on disk is answered only then, and is there at the next start.

use crate::cluster::{Cluster, eventually};
use crate::echo::{LEADER, LEADER_PLACE};
use crate::plans::{channel, process, role};
use std::path::Path;
use suki_runtime::wire::{WireError, decode};
use suki_runtime::{
    Address, ClientId, ExitReason, Log, Membership, Net, Node, Options, Plan, Recovered, Role, Sender, run,
};

static PLAN: Plan = Plan {
    program: "store",
    hash: 11,
    processes: &[process("leader")],
    roles: &[Role { restartable: true, ..role("leader", Some(0), LEADER) }, role("clients", None, 1)],
    channels: &[channel("requests", 1, LEADER), channel("replies", LEADER, 1)],
    timers: &[],
    logs: &[Log::new("values", LEADER)],
};

/// Stores values, and answers with the sum of all that are stored.
#[derive(Default)]
struct Store {
    requests: Vec<(ClientId, u64)>,
    waiting: Vec<(ClientId, u64)>,
    stored: Vec<(ClientId, u64)>,
    sum: u64,
}

impl Node for Store {
    fn receive(&mut self, _: u16, from: Sender, payload: &[u8]) -> Result<(), WireError> {
        let Sender::Client(client) = from else { return Err(WireError::Channel(0)) };
        self.requests.push((client, decode(payload)?));
        Ok(())
    }

    fn start(&mut self, disk: &Recovered) -> Result<(), WireError> {
        self.sum = disk.read::<u64>(0)?.iter().sum();
        Ok(())
    }

    fn turn(&mut self, net: &mut Net) {
        for (client, value) in self.stored.drain(..) {
            self.sum += value;
            net.reply(1, client, &self.sum);
        }
        for (client, value) in self.requests.drain(..) {
            net.persist(0, &value);
            self.waiting.push((client, value));
        }
    }

    fn persisted(&mut self) {
        self.stored.append(&mut self.waiting);
    }
}

#[test]
fn what_was_acknowledged_is_there_after_a_restart() {
    let cluster = Cluster::new(&PLAN, false);
    let data = cluster.folder.join("data");
    let mut sum = 0;
    for start in 0..3u64 {
        let data = data.clone();
        let store = cluster.start_with(LEADER_PLACE, |options| options.data = Some(data), Store::default);
        let mut client = cluster.client(LEADER_PLACE, 1, start);
        for value in 1..=10u64 {
            client.send(0, &(start * 100 + value));
        }
        for value in 1..=10u64 {
            sum += start * 100 + value;
            assert_eq!(client.receive::<u64>().expect("a reply"), (1, sum));
        }
        assert!(cluster.counter(LEADER_PLACE, "syncs") <= 10);
        assert_eq!(store.stop(), ExitReason::Stopped);
    }
}

#[test]
fn a_port_that_another_program_has_taken_is_left_to_it() {
    let cluster = Cluster::new(&PLAN, true);
    let other = std::net::TcpListener::bind("127.0.0.1:0").expect("there is a free port");
    let taken = other.local_addr().expect("it is bound").to_string();
    std::fs::write(cluster.folder.join("leader-0-0"), &taken).expect("it can be written");
    let data = cluster.folder.join("data");
    let store =
        cluster.start_with(LEADER_PLACE, |options| (options.data, options.listen) = (Some(data), None), Store::default);
    let file = cluster.folder.join("leader-0-0");
    let found = eventually("another address", || std::fs::read_to_string(&file).ok().filter(|found| *found != taken));
    assert!(found.starts_with("127.0.0.1:"), "{found}");
    let mut client = cluster.client(LEADER_PLACE, 1, 1);
    client.send(0, &7u64);
    assert_eq!(client.receive::<u64>().expect("a reply"), (1, 7));
    assert_eq!(store.stop(), ExitReason::Stopped);
}

#[test]
fn a_second_start_by_mistake_does_no_harm() {
    let cluster = Cluster::new(&PLAN, false);
    let data = cluster.folder.join("data");
    let given = data.clone();
    let store = cluster.start_with(LEADER_PLACE, |options| options.data = Some(given), Store::default);
    let mut client = cluster.client(LEADER_PLACE, 1, 1);
    let mut sum = 0;
    let mut more = |client: &mut crate::cluster::Socket| {
        for value in 1..=10u64 {
            sum += value;
            client.send(0, &value);
            assert_eq!(client.receive::<u64>().expect("a reply"), (1, sum));
        }
    };
    more(&mut client);
    let second = |change: fn(&mut Options, &Path)| {
        let mut options = cluster.options(LEADER_PLACE);
        options.data = Some(data.clone());
        options.admin = None;
        change(&mut options, &cluster.folder);
        run(&PLAN, 0, options, Box::new(Store::default())).expect_err("one is running").to_string()
    };
    let error = second(|_, _| {});
    assert!(error.contains("leader-0-0.sock: Address already in use"), "{error}");
    let other = |options: &mut Options, folder: &Path| options.listen = Some(Address::Unix(folder.join("other.sock")));
    let error = second(other);
    assert!(error.starts_with("leader/0/0 is already running at unix:"), "{error}");
    // Another program has a process of the same name.
    let mut options = cluster.options(LEADER_PLACE);
    options.admin = None;
    other(&mut options, &cluster.folder);
    static OTHER: Plan = Plan { hash: 12, logs: &[], ..PLAN };
    let error = run(&OTHER, 0, options, Box::new(Store::default())).expect_err("its address is taken").to_string();
    assert!(error.starts_with("leader/0/0 is already running at unix:"), "{error}");
    let error = second(|options, folder| {
        // With a fixed list of addresses only the log shows it.
        let list = folder.join("list.toml");
        std::fs::write(&list, "[addresses]\n\"leader/0/0\" = \"127.0.0.1:0\"\n").expect("it can be written");
        options.membership = Membership::read(&list).expect("it is a list").into();
        options.listen = None;
    });
    assert!(error.contains("leader-0-0-values.log: another process has locked it"), "{error}");
    more(&mut client);
    // New clients find the first one.
    more(&mut cluster.client(LEADER_PLACE, 1, 2));
    assert_eq!(store.stop(), ExitReason::Stopped);
    let given = data.clone();
    let store = cluster.start_with(LEADER_PLACE, |options| options.data = Some(given), Store::default);
    more(&mut cluster.client(LEADER_PLACE, 1, 3));
    assert_eq!(store.stop(), ExitReason::Stopped);
}
