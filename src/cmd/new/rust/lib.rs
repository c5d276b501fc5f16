//! PROGRAM_NAME: a leader forwards each request to every worker, and replies when all have acknowledged it.

use suki::prelude::*;

const WORKERS: usize = 3;

/// A request from a client.
#[suki::data]
pub struct Request {
    /// The request ID, which the client library assigns.
    pub id: u64,
    pub text: [u8; 16],
}

#[suki::process]
pub struct Leader;
#[suki::cluster(WORKERS)]
pub struct Workers;
#[suki::external]
pub struct Clients;

/// A leader forwards each request to every worker, and replies when all have acknowledged it.
#[suki::flow]
pub fn PROGRAM_NAME(leader: Leader, workers: Workers, clients: Clients) {
    #[unique(id)]
    let requests = clients.input::<Request>("requests").send(leader);
    let acks = requests.map(|(_, request)| request).broadcast(workers).map(|request| request.id).send(leader);
    let done = acks.quorum(|id| *id, WORKERS);
    let replies = requests.map(|(client, request)| (request.id, client)).join(done.map(|id| (id, ())));
    clients.output("replies", replies.map(|(id, (client, ()))| (client, id)));

    clients.drive("requests", |i, rng| Request { id: i, text: rng.bytes() });
    clients.answer("requests", "replies", |request: &Request, id: &u64| request.id == *id);
}

#[test]
fn a_request_is_answered() {
    let request = Request { id: 7, text: *b"from a unit test" };
    let replies = suki::simulate(PROGRAM_NAME).send("requests", [request]).replies::<u64>("replies");
    assert_eq!(replies, [7]);
}

#[test]
fn nothing_goes_wrong() {
    suki::simulate(PROGRAM_NAME).check();
}
