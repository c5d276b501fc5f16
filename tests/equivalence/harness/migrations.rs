//! The oracle for migrations: a run that changes its plan must have the replies of an uninterrupted source.
//!
//! Each request is handled completely before the next one, so even a store has only one right answer, and every migration finds the
//! processes drained. Timers do not fire.

use crate::clients::Clients;
use crate::laws::{CLIENTS, Row};
use crate::{Properties, Subject, expect_same, fail, sorted_replies};
use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;
use suki_runtime::client::program::{Collected, Program};
use suki_runtime::client::workload::Workload;
use suki_runtime::host::{Host, Receiver};
use suki_runtime::keep::Image;
use suki_runtime::wire::WireError;
use suki_runtime::{ClientId, Instance, Net, Node, Place, Recovered, Sender};

/// The number of requests under each plan.
const REQUESTS: u64 = 16;

/// A node whose state can still be saved after a [`Host`] has taken it. It has already been started, or has loaded a state instead.
#[derive(Clone)]
struct SharedNode(Rc<RefCell<Box<dyn Node>>>);

impl Node for SharedNode {
    fn receive(&mut self, channel: u16, from: Sender, payload: &[u8]) -> Result<(), WireError> {
        self.0.borrow_mut().receive(channel, from, payload)
    }

    fn fire(&mut self, timer: u16) {
        self.0.borrow_mut().fire(timer);
    }

    fn turn(&mut self, net: &mut Net) {
        self.0.borrow_mut().turn(net);
    }

    fn persisted(&mut self) {
        self.0.borrow_mut().persisted();
    }
}

/// The processes of one plan, and the messages between them.
struct Deployment {
    clients: Clients,
    processes: Vec<(Place, SharedNode, Host)>,
    in_flight: VecDeque<(Place, u16, Sender, Vec<u8>)>,
}

impl Deployment {
    /// Starts the plan of `clients` with the `saved` state of another one, if there is any.
    fn start(clients: Clients, saved: &[(Place, Image)]) -> Self {
        let (plan, ids) = (clients.plan(), Vec::from_iter((0..CLIENTS).map(|it| (clients.role(), ClientId::new(it)))));
        let start = |place: Place| {
            let mut node = (clients.subject.program.node)(place);
            let images = Vec::from_iter(saved.iter().filter(|it| it.0.member == place.member).map(|it| it.1.clone()));
            let disk = Recovered::new(vec![Vec::new(); plan.logs.len()]);
            if images.is_empty() {
                node.start(&disk).expect("its logs are empty");
            } else {
                Image::take_over(&images, place.part, &mut *node)
                    .unwrap_or_else(|why| fail(&format!("migration refused: {}: {why}", plan.name(place))));
            }
            let node = SharedNode(Rc::new(node.into()));
            let host = Host::start(plan, place, 1, Box::new(node.clone()), &disk, &ids).expect("it reads no log");
            (place, node, host)
        };
        let mut started = Self { processes: plan.places().map(start).collect(), clients, in_flight: VecDeque::new() };
        (0..started.processes.len()).for_each(|process| started.turn(process));
        started.drain();
        started
    }

    /// Runs a process until it needs no further turn.
    fn turn(&mut self, process: usize) {
        let (place, _, host) = &mut self.processes[process];
        let again = host.turn(|to, frame| match to {
            Receiver::Place(to) => {
                let role = self.clients.plan().channels[usize::from(frame.channel)].from;
                let from = Sender::Peer(Instance::new(role, place.member, place.part));
                self.in_flight.push_back((to, frame.channel, from, frame.payload.to_vec()));
            }
            Receiver::Client(_) => {
                self.clients.meaning(&self.clients.receive(frame.channel, frame.payload).expect("it is a reply"));
            }
        });
        let has_logged = !host.take_records().is_empty();
        if has_logged {
            host.persisted();
        }
        if again || has_logged {
            self.turn(process);
        }
    }

    fn drain(&mut self) {
        while let Some((to, channel, from, payload)) = self.in_flight.pop_front() {
            let process = self.processes.iter().position(|it| it.0 == to).expect("the plan has the receiver");
            self.processes[process].2.receive(channel, from, &payload).expect("it is a message of the channel");
            self.turn(process);
        }
    }

    /// Handles `count` requests, from one client after another.
    fn serve(&mut self, count: u64) {
        for client in (0..count).map(|number| ClientId::new(number % CLIENTS)) {
            let mut sent = Collected::default();
            self.clients.send(client, &(), &mut sent);
            for (to, channel, payload) in sent.messages {
                let to = self.clients.plan().place(to).expect("clients send to processes");
                self.in_flight.push_back((to, channel, Sender::Client(client), payload));
            }
            self.drain();
        }
    }

    fn save(&self) -> Vec<(Place, Image)> {
        let image = |node: &SharedNode| {
            Image::of(&mut **node.0.borrow_mut()).unwrap_or_else(|why| fail(&format!("no snapshot: {why}")))
        };
        self.processes.iter().map(|(place, node, _)| (*place, image(node))).collect()
    }
}

/// Serves `count` requests under each of `plans`, and returns all replies.
fn replies(plans: &[&'static Subject], count: u64, properties: Properties, seed: u64) -> Vec<Row> {
    let (log, mut saved) = (std::sync::Arc::default(), Vec::new());
    for subject in plans {
        let clients = Clients { subject, properties, seed, crash: None, log: std::sync::Arc::clone(&log) };
        let mut deployment = Deployment::start(clients, &saved);
        deployment.serve(count);
        saved = deployment.save();
    }
    sorted_replies(&log.lock().unwrap(), properties)
}

/// Migrates from the source, which is the first of `subjects`, through all others and back.
pub fn compare(subjects: &'static [Subject], properties: Properties, seed: u64) {
    // A source whose types cannot be saved is never migrated.
    let source = &subjects[0].program;
    if source.plan.places().any(|place| Image::of(&mut *(source.node)(place)).is_err()) {
        return;
    }
    let plans = Vec::from_iter(subjects.iter().chain(&subjects[..1]));
    let expected = replies(&plans[..1], REQUESTS * plans.len() as u64, properties, seed);
    let actual = replies(&plans, REQUESTS, properties, seed);
    expect_same(expected, &actual, true, &format!("with migrations, in schedule {seed}"));
}
