//! Compares the model with measurements of a handwritten Paxos, in which each process has a fraction of a core. Both flush policies are
//! covered.
//!
//! Each role specifies its messages per command, and all prices come from the target. The measurements are medians of three runs, which
//! differ by up to 17 %.

use suki_cost_model::{Flush, MessageCalls, Peer, RoleLoad, Target, edge, message_calls, throughput};

/// The encoded size of one command: client, sequence number, key and value.
const BYTES: f64 = 28.0;

/// The requests per turn with 1,000 in flight, which gives 0.06 system calls per message between a process and its 50 clients.
const REQUESTS_PER_TURN: f64 = 800.0;

/// The processes other than the leader.
#[derive(Clone, Copy, Debug)]
struct Deployment {
    /// The number of proxies that communicate with acceptors and replicas for the leader. With 0, the leader does so itself.
    proxies: u32,
    /// The number of acceptors that receive each command.
    acceptors_per_command: f64,
    replicas: u32,
}

/// The load of one process: its CPU time per command, and the share of a core for shared system calls.
#[derive(Clone, Copy)]
struct Work {
    ns: f64,
    calls: f64,
}

impl std::ops::Add for Work {
    type Output = Work;

    fn add(self, other: Work) -> Work {
        Work { ns: self.ns + other.ns, calls: self.calls + other.calls }
    }
}

impl Deployment {
    /// Returns the load of each role's hottest process for one command.
    fn loads(&self, target: &Target, flush: Flush) -> Vec<RoleLoad> {
        let operators = &target.operators;
        let clients = target.link.turn.clients;
        // The cost of sending or receiving `messages` per command over `connections` connections.
        let message = |with: Peer, messages: f64, connections: f64, sends: bool| {
            let MessageCalls { own, shared } = message_calls(target, flush, with, connections / messages, 1e6);
            let edge = edge(target, flush, own, BYTES, 1.0);
            let (ns, calls_ns) =
                if sends { (edge.send_ns, shared.write_ns) } else { (edge.receive_ns, shared.read_ns) };
            Work { ns: ns * messages, calls: calls_ns * messages / 1e9 }
        };
        let send = |messages: f64, connections| message(Peer::Process, messages, connections, true);
        let receive = |messages: f64, connections| message(Peer::Process, messages, connections, false);
        let work = |ns: f64| Work { ns, calls: 0.0 };
        let (acceptors_per_command, replicas) = (self.acceptors_per_command, f64::from(self.replicas));
        // A round trip to each acceptor, the counting of votes, and a message to each replica.
        let round = send(acceptors_per_command, acceptors_per_command)
            + receive(acceptors_per_command, acceptors_per_command)
            + work((acceptors_per_command + 1.0) * operators.hash_ns)
            + send(replicas, replicas);
        let requests = message(Peer::Client, 1.0, clients, false) + work(operators.scan_ns);
        let role = |name: &str, parts: u32, work: Work| RoleLoad {
            name: name.into(),
            members: 1,
            parts,
            fixed_ns: 0.0,
            divisible_ns: work.ns,
            total_ns: work.ns,
            calls: work.calls,
            total_calls: work.calls,
        };
        let proxies = f64::from(self.proxies.max(1));
        let replies = message(Peer::Client, 1.0 / replicas, clients, true);
        let replica = role("replicas", 1, receive(1.0, proxies) + work(2.0 * operators.scan_ns) + replies);
        if self.proxies == 0 {
            return vec![role("leader", 1, requests + round), replica];
        }
        vec![
            role("leader", 1, requests + send(1.0, proxies)),
            role("proxies", self.proxies, receive(1.0, 1.0) + round),
            replica,
        ]
    }
}

fn base(acceptors_per_command: f64) -> Deployment {
    Deployment { proxies: 0, acceptors_per_command, replicas: 3 }
}

fn apart(proxies: u32, replicas: u32) -> Deployment {
    Deployment { proxies, acceptors_per_command: 2.0, replicas }
}

/// Checks that predictions are within 25 %. Each cell has a process's share of a core, the deployment, and the measured commands per second.
fn check(flush: Flush, cells: &[(f64, Deployment, f64)]) {
    for (share, deployment, measured) in cells {
        // These cells and the constants of whole machines were measured on one box, under one load.
        let mut target = Target::shipped("gcp-n2-standard-4").expect("it is shipped");
        (target.machine.cores, target.machine.share) = (1.0, *share);
        // Higher throughput means more turns, which take more CPU time. Bisect for the highest feasible throughput.
        let (mut found, mut too_many) = (0.0, 1e7);
        while too_many > found + 1.0 {
            let per_s = f64::midpoint(found, too_many);
            target.link.turn.turns_per_s = per_s / REQUESTS_PER_TURN;
            let is_possible = throughput(&deployment.loads(&target, flush), &target).per_s >= per_s;
            *(if is_possible { &mut found } else { &mut too_many }) = per_s;
        }
        let error = found / measured - 1.0;
        println!("{flush} {share} {deployment:?}: {found:.0} instead of {measured}, {:+.0} %", error * 100.0);
        assert!(error.abs() <= 0.25, "{flush}, {share}, {deployment:?}: {found:.0} instead of {measured}");
    }
}

#[test]
fn predictions_match_measurements_with_one_write_per_message() {
    check(
        Flush::Each,
        &[
            (0.10, base(2.0), 9_580.0),
            (0.10, base(3.0), 8_687.0),
            (0.10, apart(2, 3), 19_271.0),
            (0.10, apart(3, 3), 24_656.0),
            (0.10, apart(4, 4), 36_340.0),
            (0.05, base(2.0), 5_199.0),
            (0.05, apart(2, 3), 9_316.0),
            (0.05, apart(3, 3), 10_618.0),
            (0.05, apart(4, 3), 19_638.0),
            (0.05, apart(6, 4), 21_943.0),
            (0.05, apart(8, 4), 21_392.0),
            (0.05, apart(10, 4), 19_659.0),
        ],
    );
}

#[test]
fn predictions_match_measurements_with_one_write_per_turn() {
    check(
        Flush::Turn,
        &[
            (0.05, base(2.0), 64_830.0),
            (0.05, apart(2, 3), 116_221.0),
            (0.05, apart(3, 3), 103_896.0),
            (0.05, apart(4, 4), 104_337.0),
            (0.05, apart(8, 4), 89_879.0),
        ],
    );
}
