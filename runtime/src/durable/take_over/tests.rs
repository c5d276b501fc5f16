//! Fault domains change to another plan and back, one at a time, while a client of the first plan asks. Each seed is another order of
//! arrivals, turns, snapshots and stages: all elements arrive once and in their order.

mod program;

use super::*;
use crate::client::rng::Rng;
use crate::net::Target;
use crate::session::Outbox;
use crate::turn::step;
use crate::wire::{decode, frame};
use crate::{ClientId, Membership};
use program::{Counter, SPLIT, Version, WHOLE};
use std::collections::BTreeMap;

const CLIENT: ClientId = ClientId::new(7);
const KEYS: u64 = 5;

/// A process without connections and log.
struct Process {
    version: &'static Version,
    node: Counter,
    net: Net,
}

impl Process {
    fn new(version: &'static Version, me: Place) -> Process {
        let node = Counter::new(version, &version.plan.name(me));
        let mut net = Net::new(&version.plan, me, 1, Flush::Turn, Journal::noted());
        net.cx.log = Logger::silent();
        net.make_durable();
        Process { version, node, net }
    }

    fn turn(&mut self) {
        step(&mut self.node, &mut self.net);
        assert_eq!((&self.net.cx.ended, self.net.cx.counters.dropped), (&None, 0));
    }

    /// Writes a snapshot and an empty log, as at a stop.
    fn save(&mut self, data: &std::path::Path) {
        self.turn();
        let folder = Folder::new(data, &self.net.cx.plan.name(self.net.cx.me));
        let head = Head::new(self.net.cx.plan, self.net.cx.me, &Recovered::default());
        drop(block_file::lock(&folder.lock()).expect("it is free"));
        snapshot::save(&folder, FIRST, &head, &mut self.node, &self.net).expect("it can be saved");
        BlockFile::begin(&folder.turns(FIRST), MAGIC, &mut first_block(&head).expect("it fits")).expect("it is new");
    }

    fn load(version: &'static Version, me: Place, data: &std::path::Path) -> Process {
        let mut process = Process::new(version, me);
        let path = Folder::new(data, &version.plan.name(me)).state(FIRST);
        snapshot::load(&path, &mut process.node, &mut process.net).expect("it was saved");
        process
    }
}

/// The session of the client with a process of its plan.
#[derive(Default)]
struct Session {
    requests: Outbox,
    received: u64,
}

struct World {
    processes: BTreeMap<String, Process>,
    /// The plan of the client.
    first: &'static Version,
    sessions: BTreeMap<Place, Session>,
    asked: BTreeMap<u64, u64>,
    replies: Vec<(u64, u64)>,
    rng: Rng,
}

/// The first of the frames that an outbox has from `position` on.
fn next_frame(outbox: &Outbox, position: u64) -> Option<Vec<u8>> {
    let rest = &outbox.kept()[(position - outbox.acknowledged()) as usize..];
    frame::first(rest).expect("it is a frame").map(|first| rest[..first.bytes()].to_vec())
}

impl World {
    fn new(first: &'static Version, seed: u64) -> World {
        let plan = &first.plan;
        let speaks = |place: &Place| [first.requests, first.replies].iter().any(|it| has_end(plan, *it, *place));
        let mut world = World {
            processes: plan.places().map(|place| (plan.name(place), Process::new(first, place))).collect(),
            first,
            sessions: plan.places().filter(speaks).map(|place| (place, Session::default())).collect(),
            asked: BTreeMap::new(),
            replies: Vec::new(),
            rng: Rng::new(seed, 0, 0),
        };
        for place in world.sessions.keys() {
            let net = &mut world.processes.get_mut(&plan.name(*place)).expect("it runs").net;
            net.client_resumed((plan.clients().expect("it has some"), CLIENT), 1, [0, 0], None).expect("it is new");
        }
        world
    }

    /// Passes on a frame from a process to a peer; whether there was one.
    fn carry(&mut self, from: &str, index: usize) -> bool {
        let net = &self.processes[from].net;
        let (peer, is_link) = (&net.peers[index], net.detour.roots().links().contains(&index));
        let to = net.cx.plan.name(peer.place);
        let Some(other) = self.processes.get(&to).map(|other| &other.net).filter(|_| peer.wanted()) else {
            return false;
        };
        let back =
            if is_link { other.detour.link_with(&other.peers, peer.agreement()) } else { other.peers.find(net.cx.me) };
        let Some(back) = back.filter(|back| other.peers[*back].wanted()) else { return false };
        assert!(is_link || net.cx.plan.hash == other.cx.plan.hash, "{from} and {to} have different plans");
        let Some(bytes) = next_frame(&peer.queue.outbox, other.peers[back].received()) else { return false };
        let Process { node, net, .. } = self.processes.get_mut(&to).expect("it runs");
        assert_eq!(net.arrived(node, Target::Peer(back), &bytes), (bytes.len(), Ok(())));
        true
    }

    /// Passes on a request and a reply in a session of the client; whether there was one.
    fn carry_for_client(&mut self, place: Place) -> bool {
        let plan = &self.first.plan;
        let is_direct = self.processes[&plan.name(plan.root_of(place))].version.plan.hash == plan.hash;
        let name = plan.name(if is_direct { place } else { plan.root_of(place) });
        let Process { node, net, .. } = self.processes.get_mut(&name).expect("it runs");
        let role = if is_direct { plan.clients() } else { net.detour.earlier_role(&net.cx, plan.hash, place) };
        let at = role.and_then(|role| net.clients.find(role, CLIENT)).expect("its session goes on");
        let (client, session) =
            (net.clients.get(at).expect("it was found"), self.sessions.get_mut(&place).expect("it has one"));
        let reply = next_frame(&client.queue.outbox, session.received);
        let request = next_frame(&session.requests, net.clients.received(at));
        if let Some(bytes) = &reply {
            session.received += bytes.len() as u64;
            let frame = frame::first(bytes).expect("it is a frame").expect("it is whole");
            assert_eq!(frame.channel, self.first.replies);
            self.replies.push(decode(frame.payload).expect("it is a reply"));
        }
        if let Some(bytes) = &request {
            assert_eq!(net.arrived(node, Target::Client(at), bytes), (bytes.len(), Ok(())));
        }
        reply.is_some() || request.is_some()
    }

    fn any_process(&mut self) -> String {
        let at = self.rng.below(self.processes.len() as u64) as usize;
        self.processes.keys().nth(at).expect("there are so many").clone()
    }

    /// Lets some things happen.
    fn pass(&mut self, events: u64) {
        for _ in 0..events {
            let name = self.any_process();
            match self.rng.below(40) {
                0 => {
                    let key = self.rng.below(KEYS);
                    *self.asked.entry(key).or_default() += 1;
                    let place = self.first.plan.place(self.first.receiver(self.first.requests, 0, key));
                    let session = place.and_then(|place| self.sessions.get_mut(&place)).expect("it has one");
                    frame::append(session.requests.end(), self.first.requests, &key).expect("it fits");
                }
                1..5 => {
                    let at = self.rng.below(self.sessions.len() as u64) as usize;
                    self.carry_for_client(*self.sessions.keys().nth(at).expect("there are so many"));
                }
                5..13 => self.processes.get_mut(&name).expect("it runs").turn(),
                _ => {
                    let index = self.rng.below(self.processes[&name].net.peers.len() as u64) as usize;
                    self.carry(&name, index);
                }
            }
        }
    }

    /// Lets these processes hear one another until nothing is on its way; `are_all`: and the client.
    fn drain(&mut self, names: &[String], are_all: bool) {
        let mut has_moved = true;
        while std::mem::take(&mut has_moved) {
            names.iter().for_each(|name| self.processes.get_mut(name).expect("it runs").turn());
            for name in names {
                let net = &self.processes[name].net;
                let peers: Vec<usize> =
                    (0..net.peers.len()).filter(|at| are_all || net.detour.roots().is_inner(*at)).collect();
                has_moved |= peers.into_iter().fold(false, |has_moved, index| self.carry(name, index) | has_moved);
            }
            for place in self.sessions.keys().copied().filter(|_| are_all).collect::<Vec<_>>() {
                has_moved |= self.carry_for_client(place);
            }
        }
    }

    fn go_to(&mut self, stage: Stage) {
        let is_there = |process: &Process| process.net.detour.stage() == stage && process.net.detour.barriers() == 0;
        let mut is_saved = !stage.is_detoured() && stage != Stage::Returned;
        while !self.processes.values().all(is_there) {
            let name = self.any_process();
            let process = self.processes.get_mut(&name).expect("it runs");
            if process.net.detour.barriers() > 0 && !std::mem::replace(&mut is_saved, true) {
                // It is stopped and started while it holds messages back.
                let folder = tempfile::tempdir().expect("a temporary directory");
                process.save(folder.path());
                *process = Process::load(process.version, process.net.cx.me, folder.path());
            }
            process.net.detour.ask_for_stage(&mut process.net.cx, stage);
            self.pass(20);
        }
    }

    fn change(&mut self, root: &str, new: &'static Version) {
        let is_of = |plan: &Plan, place| plan.name(plan.root_of(place)) == root;
        let domain = self.processes.iter().filter(|(_, process)| is_of(process.net.cx.plan, process.net.cx.me));
        let domain: Vec<String> = domain.map(|(name, _)| name.clone()).collect();
        self.drain(&domain, false);
        let folder = tempfile::tempdir().expect("a temporary directory");
        let (from, to) = (folder.path().join("from"), folder.path().join("to"));
        domain.iter().for_each(|name| self.processes.remove(name).expect("it runs").save(&from));
        let origin = Origin { text: None, folder: from, renamed: Vec::new(), dropped: Vec::new(), domain };
        assert_eq!(inspect(&new.plan, &Layout::NONE, false, &origin).expect("it can be read").restless, [""; 0]);
        for place in new.plan.places().filter(|place| is_of(&new.plan, *place)) {
            let membership = Membership::read(folder.path()).expect("it is a folder");
            let options = Options { data: Some(to.clone()), ..Options::new(place.member, place.part, membership) };
            let node = Box::new(Counter::new(new, &new.plan.name(place)));
            take_over(&new.plan, place.process, &options, node, &origin).expect("it fits");
            self.processes.insert(new.plan.name(place), Process::load(new, place, &to));
        }
    }
}

fn has_end(plan: &Plan, channel: u16, place: Place) -> bool {
    let channel = &plan.channels[channel as usize];
    plan.roles_at(place).any(|(role, _)| role == channel.from || role == channel.to)
}

#[test]
#[ignore = "slow: syncs many files"]
fn nothing_is_lost_doubled_or_overtaken() {
    for seed in 0..6 {
        let [first, second] = if seed % 2 == 0 { [&WHOLE, &SPLIT] } else { [&SPLIT, &WHOLE] };
        let mut world = World::new(first, seed);
        for new in [second, first] {
            world.pass(500);
            [Stage::Linked, Stage::Diverted, Stage::Apart].into_iter().for_each(|stage| world.go_to(stage));
            let mut roots = vec!["front/0/0", "stores/0/0", "stores/1/0"];
            while !roots.is_empty() {
                let next = world.rng.below(roots.len() as u64) as usize;
                world.change(roots.remove(next), new);
                world.pass(1_000);
            }
            [Stage::Reconnected, Stage::Returned, Stage::Direct].into_iter().for_each(|stage| world.go_to(stage));
        }
        world.drain(&world.processes.keys().cloned().collect::<Vec<_>>(), true);
        world.replies.sort_unstable();
        let expect = world.asked.iter().flat_map(|(key, count)| (1..=*count).flat_map(|number| [(*key, number); 2]));
        assert_eq!(world.replies, expect.collect::<Vec<_>>(), "seed {seed}");
    }
}
