//! The smallest service: it sends each message back to its client.

use suki::prelude::*;
#[suki::data]
struct Message { id: u64, text: [u8; 16] }

#[suki::process]
pub struct Server;
#[suki::external]
pub struct Clients;

/// The smallest service: it sends each message back to its client.
#[suki::flow]
pub fn echo(server: Server, clients: Clients) {
    #[unique(id)]
    let messages = clients.input::<Message>("messages").send(server);
    clients.output("echoes", messages);

    clients.drive("messages", |i, rng| Message { id: i, text: rng.bytes() });
    clients.answer("messages", "echoes", |message: &Message, echo: &Message| message == echo);
    clients.observe("echoes", View::Bag);
}
