//! The workload of a program, sent over the connections and sessions of real clients.

use super::{Host, Load, Start, Version};
use crate::clients::{Clients, ReplyEffect};
use crate::faults::FaultKinds;
use crate::limits::SETTLE_CRASHED_US_MAX;
use crate::oracle::Violation;
use crate::scenario::{Repertoire, Scenario};
use crate::topology::client_id;
use crate::trace::Trace;
use std::path::Path;
use std::rc::Rc;
use suki_runtime::client::check::Spec;
use suki_runtime::client::program::{Collected, Program};
use suki_runtime::rejoin::Storage;
use suki_runtime::simulation::{Client, Machine, Received};
use suki_runtime::{Membership, disk};

/// The requests of each client after all faults.
const FINAL_REQUESTS: u32 = 2;

/// The clients of one seed.
pub struct Requests<'a, P: Program, S: Spec> {
    version: &'a Version<'a>,
    machine: Rc<Machine>,
    clients: Clients<'a, P, S>,
    /// By client: its connections, and the time of its next request.
    connections: Vec<(Client, u64)>,
    think_ms: u64,
    retry_ms: Option<u64>,
    answered_ms: u64,
}

impl<'a, P: Program, S: Spec<Request = P::Request, Reply = P::Reply>> Requests<'a, P, S> {
    /// Draws clients whose requests last about as long as the faults.
    pub fn new(program: &'a P, spec: S, Start { version, outside, choices, calm_ms }: Start<'a, '_>) -> Self {
        let (retry_us, durable, drives, allows_churn, checks_retention, expendable) = Default::default();
        let none = Repertoire {
            kinds: &FaultKinds::NONE,
            retry_us,
            durable,
            drives,
            allows_churn,
            checks_retention,
            expendable,
        };
        let requests = choices.pick(&[2, 8, 16, 32]);
        let scenario = Scenario { requests, ..Scenario::draw(choices, &version.topology, &none) };
        let path = Path::new(program.plan().program);
        disk::write(path, version.membership("")).expect("the disk of the clients has no faults");
        let connect = |number| {
            let membership = Membership::read(path).expect("it has just been written");
            (
                Client::start(&outside.world, program, client_id(number), membership, |place| {
                    version.occupant(*place) == *place
                }),
                0,
            )
        };
        Requests {
            version,
            machine: outside.clone(),
            clients: Clients::new(program, spec, &scenario),
            connections: (0..scenario.clients).map(connect).collect(),
            // Every other request follows at once.
            think_ms: 4 * calm_ms / u64::from(requests),
            retry_ms: program.retry_after_ms(),
            answered_ms: 0,
        }
    }

    fn receive(
        &mut self,
        client: u32,
        received: Received,
        now_ms: u64,
        outbox: &mut Collected,
    ) -> Result<(), Violation> {
        match received {
            Received::Reply(channel, payload) => {
                self.machine.trace("receives", || {
                    format!("client {client}: {}", self.version.program.shown(channel, &payload))
                });
                if let ReplyEffect::Answered { .. } =
                    self.clients.reply(client, channel, &payload, now_ms * 1_000, outbox)?
                {
                    self.answered_ms = now_ms;
                }
            }
            Received::Failed(seq) => self.clients.failed(client_id(client), seq)?,
            Received::Retained(seq) => self.clients.retained(client_id(client), seq),
            Received::NotRetained(seq) => self.clients.not_retained(client_id(client), seq),
        }
        Ok(())
    }
}

impl<P: Program, S: Spec<Request = P::Request, Reply = P::Reply>> Load for Requests<'_, P, S> {
    fn step(&mut self, now_ms: u64) -> Result<[u64; 2], Violation> {
        // As in the load driver, requests begin when every process knows every client.
        let has_begun = self.connections.iter().all(|(client, _)| client.has_met_all());
        let mut due_ms = u64::MAX;
        for client in (0..self.connections.len() as u32).filter(|_| has_begun) {
            let mut outbox = Collected::default();
            for received in self.connections[client as usize].0.take_received() {
                self.receive(client, received, now_ms, &mut outbox)?;
            }
            let (connections, next_ms) = &mut self.connections[client as usize];
            while *next_ms <= now_ms
                && self.clients.may_issue(client)
                && self.clients.issue(client, now_ms * 1_000, &mut outbox)?
            {
                *next_ms = now_ms + self.machine.world.below(2) * self.machine.world.below(self.think_ms + 1);
            }
            if *next_ms > now_ms && self.clients.may_issue(client) {
                due_ms = due_ms.min(*next_ms);
            }
            if let Some(retry_ms) = self.retry_ms {
                self.clients.retry(client, retry_ms.max(1) * 1_000, now_ms * 1_000, &mut outbox);
            }
            let program = self.version.program;
            for (to, channel, payload) in outbox.messages {
                let Some(to) = program.plan.place(to).map(|place| self.version.occupant(place)) else { continue };
                self.machine.trace("asks", || {
                    format!("client {client} to {}: {}", program.plan.name(to), program.shown(channel, &payload))
                });
                connections.send(to, channel, &payload);
            }
            connections.flush();
        }
        Ok([self.answered_ms, due_ms])
    }

    fn pending(&self, hosts: &[Host<'_>]) -> Option<String> {
        // Without retries or sessions, a fault may lose a request.
        let may_lose = self.retry_ms.is_none()
            && hosts.iter().any(|host| host.domain.has_clients && host.storage() != Storage::Durable);
        let is_quiet = self.machine.world.now_ms() > self.answered_ms + SETTLE_CRASHED_US_MAX / 1_000;
        let is_over = self.clients.are_done() || (may_lose && is_quiet);
        (!is_over).then(|| self.clients.example_waiting().unwrap_or_else(|| "a client cannot connect".into()))
    }

    fn hurry(&mut self) {
        self.think_ms = 0;
        self.connections.iter_mut().for_each(|(_, next_ms)| *next_ms = 0);
    }

    fn extend(&mut self) {
        (0..self.connections.len() as u32)
            .filter(|_| self.answered_ms > 0)
            .for_each(|client| self.clients.add_requests(client, FINAL_REQUESTS));
    }

    fn finish(&mut self, _: &[Host<'_>]) -> Result<(), Violation> {
        self.clients.finish()
    }

    fn explain(&self, violation: Violation, trace: &mut Trace) -> Violation {
        self.clients.explain(violation, trace)
    }
}
