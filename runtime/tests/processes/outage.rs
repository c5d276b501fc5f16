//! A fault domain pauses while its processes cannot connect, and exits when one of them has ended.

use crate::cluster::{Cluster, Running, Socket, accept_as_peer, eventually};
use crate::domain::{ASKED, CLIENTS, PLAN, ROOT_PLACE, Root, helper, part};
use std::net::Shutdown;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use suki_runtime::limits::{DOMAIN_AWAY_ROUNDS_MAX, MAINTENANCE_MS};
use suki_runtime::wire::hello::{From, Hello, Refusal};
use suki_runtime::{Address, ExitReason, Membership, Options, Place, Plan, Role};

static RECOVERING: Plan = Plan {
    roles: &[
        Role { restartable: true, ..PLAN.roles[0] },
        Role { restartable: true, ..PLAN.roles[1] },
        Role { ..PLAN.roles[2] },
    ],
    ..PLAN
};

/// A fault domain whose processes reach one another through proxies.
struct Proxied {
    cluster: Cluster,
    connections: Arc<Mutex<Vec<UnixStream>>>,
}

impl Proxied {
    /// Starts the root process and both helpers, and waits until they are connected.
    fn start(plan: &'static Plan) -> (Self, [Running; 3]) {
        let domain = Proxied { cluster: Cluster::new(plan, false), connections: Arc::default() };
        let line = |place| format!("{:?} = \"unix:{}\"\n", plan.name(place), domain.path(place, "proxy").display());
        let lines: String = plan.places().map(line).collect();
        std::fs::write(domain.path(ROOT_PLACE, "toml"), format!("[addresses]\n{lines}")).expect("it can be written");
        plan.places().for_each(|place| domain.forward(place));
        let running = [ROOT_PLACE, part(0), part(1)].map(|place| domain.run(place));
        let mut client = domain.client();
        client.send(ASKED, &true);
        expect_replies(&mut client);
        (domain, running)
    }

    fn path(&self, place: Place, extension: &str) -> PathBuf {
        self.cluster.address_file(place).with_extension(extension)
    }

    fn run(&self, place: Place) -> Running {
        let list = self.path(ROOT_PLACE, "toml");
        let change =
            move |options: &mut Options| options.membership = Rc::new(Membership::read(&list).expect("it is valid"));
        match place == ROOT_PLACE {
            true => self.cluster.start_with(place, change, Root::default),
            false => self.cluster.start_with(place, change, move || helper(place)),
        }
    }

    fn client(&self) -> Socket {
        self.cluster.client_at(&Address::Unix(self.path(ROOT_PLACE, "sock")), ROOT_PLACE, CLIENTS, 1)
    }

    /// Replaces the socket of the proxy for `place`.
    fn listen(&self, place: Place) -> UnixListener {
        let listener = UnixListener::bind(self.path(place, "new")).expect("the name is free");
        std::fs::rename(self.path(place, "new"), self.path(place, "proxy")).expect("it can be renamed");
        listener
    }

    fn forward(&self, place: Place) {
        let (listener, target, connections) = (self.listen(place), self.path(place, "sock"), self.connections.clone());
        std::thread::spawn(move || {
            for caller in listener.incoming().flatten() {
                let Ok(callee) = UnixStream::connect(&target) else { continue };
                let copy = |stream: &UnixStream| stream.try_clone().expect("a descriptor");
                connections.lock().expect("no panic").push(copy(&caller));
                for (mut from, mut to) in [(copy(&caller), copy(&callee)), (callee, caller)] {
                    std::thread::spawn(move || {
                        let _ = std::io::copy(&mut from, &mut to);
                        let _ = to.shutdown(Shutdown::Both);
                    });
                }
            }
        });
    }

    /// Closes all connections, and refuses new ones.
    fn cut(&self) {
        PLAN.places().for_each(|place| drop(self.listen(place)));
        self.connections.lock().expect("no panic").drain(..).for_each(|it| drop(it.shutdown(Shutdown::Both)));
    }
}

/// Receives the replies of the root process and of both helpers to one request.
pub fn expect_replies(client: &mut Socket) {
    let mut replies = [(); 3].map(|()| client.receive::<u64>().expect("a reply").1);
    replies.sort_unstable();
    assert_eq!(replies[1..], [u64::MAX - 1, u64::MAX]);
}

#[track_caller]
fn assert_follows(process: Running) {
    eventually("its exit", || process.has_ended().then_some(()));
    assert!(matches!(process.ended(), ExitReason::DomainLost(_)));
}

#[test]
fn refused_connections_lose_no_process_and_no_request() {
    let (domain, running) = Proxied::start(&PLAN);
    let mut client = domain.client();
    domain.cut();
    client.send(ASKED, &true);
    std::thread::sleep(Duration::from_millis(MAINTENANCE_MS) * (2 * DOMAIN_AWAY_ROUNDS_MAX + 1));
    assert!(!running.iter().any(Running::has_ended));
    PLAN.places().for_each(|place| domain.forward(place));
    expect_replies(&mut client);
    client.send(ASKED, &true);
    expect_replies(&mut client);
}

#[test]
fn an_exit_is_announced_through_proxies() {
    let (_domain, [root, first, second]) = Proxied::start(&PLAN);
    second.stop();
    [root, first].into_iter().for_each(assert_follows);
}

/// Only one side can connect, so each side's handshake is tested alone.
#[test]
fn a_successor_ends_the_survivors_and_then_serves() {
    for reachable in [&[ROOT_PLACE][..], &[part(0), part(1)]] {
        let (domain, [root, first, second]) = Proxied::start(&RECOVERING);
        domain.cut();
        root.stop();
        let _root = domain.run(ROOT_PLACE);
        reachable.iter().for_each(|place| domain.forward(*place));
        [first, second].into_iter().for_each(assert_follows);
        PLAN.places().for_each(|place| domain.forward(place));
        let (_helpers, mut client) = ([part(0), part(1)].map(|place| domain.run(place)), domain.client());
        client.send(ASKED, &true);
        expect_replies(&mut client);
    }
}

/// The test plays a helper, which closes its sockets as a killed process does.
#[test]
fn a_killed_helper_on_this_host_ends_its_root_process() {
    let cluster = Cluster::new(&PLAN, false);
    let listener = cluster.listen_as(part(1));
    let root = cluster.start(ROOT_PLACE, Root::default);
    let (helper, _) = accept_as_peer(&listener);
    cluster.wait_health(ROOT_PLACE, r#""missing":["parts/0/0"]"#);

    // A second copy of a connected helper is no successor.
    let from = From::Peer { place: part(1), incarnation: 2, met: 0, received: 0, has_greeting: false };
    let hello = Hello { plan: PLAN.hash, to: ROOT_PLACE, from };
    assert_eq!(cluster.connect(ROOT_PLACE).hello(&hello), Err(Refusal::Incarnation));

    drop((listener, helper));
    assert_follows(root);
}
