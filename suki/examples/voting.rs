//! The client gets a reply only after every participant has seen its request.

use suki::prelude::*;
const N: usize = 3;

#[suki::data]
struct Request { id: u64, payload: [u8; 16] }
#[suki::data]
struct Vote { id: u64 }

#[suki::process]
pub struct Leader;
#[suki::cluster(N)]
pub struct Participants;
#[suki::external]
pub struct Clients;

/// The client gets a reply only after every participant has seen its request.
#[suki::flow]
pub fn voting(leader: Leader, participants: Participants, clients: Clients) {
    #[unique(id)]
    let requests = clients.input::<Request>("requests").send(leader);
    let votes = requests.map(|(_, request)| request)
        .broadcast(participants)
        .map(|request| Vote { id: request.id })
        .send(leader);
    let ready = votes.quorum(|vote| vote.id, N);
    let replies = requests.map(|(client, request)| (request.id, client))
        .join(ready.map(|id| (id, ())))
        .map(|(id, (client, ()))| (client, id));
    clients.output("replies", replies);

    clients.drive("requests", |i, rng| Request { id: i, payload: rng.bytes() });
    clients.answer("requests", "replies", |request: &Request, id: &u64| request.id == *id);
    clients.observe("replies", View::Bag);
}
