//! Tests which releases a client sends, and when it may declare its sessions closed.

use super::*;
use crate::check::View;
use crate::program::Outbox;
use crate::requests::Outcome;
use crate::rng::Rng;
use crate::wire::WireError;
use crate::workload::{Call, Meaning, Workload};
use crate::{Instance, Plan};

/// The number of a request, its `acked`, and padding. Numbers from 100 on go to a second input.
type Request = (u64, u64, Vec<u8>);

#[derive(Clone, Copy)]
struct Service {
    passes_acked: bool,
    /// Messages for each attempt.
    receivers: u32,
    targets: u32,
}

const USUAL: Service = Service { passes_acked: true, receivers: 1, targets: 2 };

impl Workload for Service {
    type Request = Request;
    /// The number of a request, and the member that it is redirected to.
    type Reply = (u64, Option<u32>);

    fn request(&self, call: &Call, _: &mut Rng) -> Request {
        let padding = if call.i == 50 { RELEASE_BYTES_MAX } else { 0 };
        (call.i, if self.passes_acked { call.acked } else { 0 }, vec![0; padding])
    }
    fn meaning(&self, (i, member): &Self::Reply) -> Meaning {
        member.map_or(Meaning::Answer(Some(*i)), |member| Meaning::Redirect { i: *i, member })
    }
    fn key(&self, request: &Request) -> Option<u64> {
        Some(request.0)
    }
    fn answers(&self, request: &Request, reply: &Self::Reply) -> bool {
        request.0 == reply.0
    }
    fn view(&self, _: &Self::Reply) -> View {
        View::Bag
    }
    fn targets(&self) -> u32 {
        self.targets
    }
    fn retry_after_ms(&self) -> Option<u64> {
        Some(1)
    }
}

impl Program for Service {
    fn plan(&self) -> &'static Plan {
        unreachable!("releases need no plan")
    }
    fn role(&self) -> u16 {
        0
    }
    fn send(&self, _: ClientId, request: &Request, out: &mut impl Outbox) {
        (0..self.receivers).for_each(|member| out.send((request.0 / 100) as u16, Instance::new(1, member, 0), request));
    }
    fn receive(&self, channel: u16, _: &[u8]) -> Result<Self::Reply, WireError> {
        Err(WireError::Channel(channel))
    }
    fn read_json(&self, _: &str, _: &str) -> Result<Request, String> {
        Err("there are no scripts".into())
    }
    fn write_json(&self, _: &Self::Reply) -> (&'static str, String) {
        ("replies", String::new())
    }
}

struct Client {
    service: Service,
    requests: Requests<Service>,
    releases: Releases<Service>,
}

impl Client {
    /// Creates a client whose requests `opening` have opened sessions, and are outstanding like `others`.
    fn new(service: Service, opening: &[u64], others: &[u64]) -> Client {
        let mut client = Client { service, requests: Requests::new(0), releases: Releases::default() };
        opening.iter().chain(others).for_each(|i| assert!(client.requests.issue(&service, *i, 0, 0, 0).is_some()));
        opening.iter().for_each(|i| client.releases.expected(&service, &client.requests, *i));
        client
    }

    /// Answers a request with so many bytes. Returns the number and the `acked` of each release that is due then.
    fn answer(&mut self, i: u64, bytes: usize) -> Vec<(u64, u64)> {
        let Outcome::Answered(waiting) = self.requests.reply(&self.service, &(i, None), b"", 0) else {
            panic!("{i} is over")
        };
        self.releases.answered(&self.service, i, waiting.request, bytes);
        numbers(self.releases.take_due(&self.service, &self.requests))
    }

    fn close(&self, is_unique: bool) -> Vec<(u64, u64)> {
        numbers(self.releases.closing(&self.service, &self.requests, is_unique))
    }
}

fn numbers(releases: Vec<Request>) -> Vec<(u64, u64)> {
    releases.into_iter().map(|(i, acked, _)| (i, acked)).collect()
}

/// Closes a client after `before` and the answer to its only request, number 1.
fn closed_after(service: Service, is_unique: bool, before: impl FnOnce(&mut Requests<Service>)) -> Vec<(u64, u64)> {
    let mut client = Client::new(service, &[1], &[]);
    before(&mut client.requests);
    client.requests.reply(&service, &(1, None), b"", 0);
    client.close(is_unique)
}

#[test]
fn sessions_end_only_if_no_copy_can_arrive() {
    let (ended, retained) = ([(1, CLOSED)], [(1, 2)]);
    assert_eq!(closed_after(USUAL, true, |_| {}), ended);
    assert_eq!(closed_after(USUAL, true, |requests| drop(requests.reply(&USUAL, &(1, Some(1)), b"", 0))), ended);
    assert_eq!(closed_after(USUAL, true, |requests| drop(requests.overdue(&USUAL, |_| 0, 9))), retained);
    assert_eq!(closed_after(USUAL, true, |requests| drop(requests.repeat_early(&USUAL, 0, 9))), retained);
    assert_eq!(closed_after(USUAL, true, |requests| requests.forget(1)), retained);
    assert_eq!(closed_after(USUAL, false, |_| {}), retained);
    assert_eq!(closed_after(Service { receivers: 2, ..USUAL }, true, |_| {}), retained);
    assert_eq!(closed_after(Service { targets: 1, ..USUAL }, true, |_| {}), retained);
    assert_eq!(Client::new(USUAL, &[1], &[]).close(true), retained, "the request is outstanding");
}

#[test]
fn a_protocol_that_cannot_recognize_releases_gets_none() {
    let mut unasked = Client::new(USUAL, &[], &[1]);
    assert_eq!((unasked.answer(1, 1 << 20), unasked.close(true)), (vec![], vec![]));
    let mut without_acked = Client::new(Service { passes_acked: false, ..USUAL }, &[1], &[]);
    assert_eq!((without_acked.answer(1, 1 << 20), without_acked.close(true)), (vec![], vec![]));
    assert_eq!(Client::new(USUAL, &[101], &[]).answer(101, 1 << 20), [(101, 102)]);
    let mut other_input = Client::new(USUAL, &[1], &[101]);
    assert_eq!([other_input.answer(1, 0), other_input.answer(101, 1 << 20)], [[], []]);
}

#[test]
fn a_long_answer_is_released_once_earlier_requests_are_over() {
    let mut client = Client::new(USUAL, &[1], &[2, 3, 50]);
    assert_eq!(client.answer(2, RELEASE_AFTER_BYTES), []);
    assert_eq!(client.answer(1, RELEASE_AFTER_BYTES - 1), [(2, 3)]);
    assert_eq!(client.answer(3, 0), []);
    assert_eq!(client.answer(50, 1 << 20), [], "its request is too long to be sent again");
}
