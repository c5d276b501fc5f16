//! The smallest program with a command line of its own: `cargo run -p suki-examples --bin suki-begin -- run`.

use suki::prelude::*;

#[suki::data]
struct Request {
    id: u64,
}

#[suki::process]
struct Leader;
#[suki::cluster(2)]
struct Members;
#[suki::external]
struct Clients;

/// The client gets a reply only after every member has seen its request.
#[suki::flow]
fn begin(leader: Leader, members: Members, clients: Clients) {
    #[unique(id)]
    let requests = clients.input::<Request>("requests").send(leader);
    let seen = requests.map(|(_, request)| request.id).broadcast(members).send(leader);
    let ready = seen.quorum(|id| *id, 2).map(|id| (id, ()));
    let replies = requests.map(|(client, request)| (request.id, client)).join(ready);
    clients.output("replies", replies.map(|(id, (client, ()))| (client, id)));

    clients.drive("requests", |i, _| Request { id: i });
    clients.answer("requests", "replies", |request: &Request, id: &u64| request.id == *id);
}

fn main() -> std::process::ExitCode {
    suki::run(begin)
}
