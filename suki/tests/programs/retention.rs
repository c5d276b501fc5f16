//! The simulator finds state that grows with the number of departed clients.

use crate::Clients;
use std::collections::BTreeSet;
use suki::prelude::*;

#[suki::process]
struct Forgetful;
#[suki::process]
struct Hoarder;

/// One process counts requests, and the next remembers every client.
#[suki::flow]
fn visits(forgetful: Forgetful, hoarder: Hoarder, clients: Clients) {
    let requests = clients.input::<u64>("requests").send(forgetful).arrival_order();
    let counted = requests.scan::<u64, (ClientId, u64)>(
        || 0,
        |count, request, out| {
            *count += 1;
            out.push(request);
        },
    );
    let replies = counted.send(hoarder).scan::<BTreeSet<ClientId>, (ClientId, u64)>(
        || BTreeSet::new(),
        |known, (client, id), out| {
            known.insert(client);
            out.push((client, id));
        },
    );
    clients.output("replies", replies);
    clients.drive("requests", |i, _| i);
    clients.answer("requests", "replies", |id: &u64, reply: &u64| id == reply);
}

#[test]
fn a_location_without_client_state_is_bounded() {
    suki::simulate(visits).bounded(Forgetful::given()).check();
}

#[test]
#[should_panic(expected = "the state of hoarder/0/0 held the ids of")]
fn a_set_of_all_clients_is_not_bounded() {
    suki::simulate(visits).bounded(Hoarder::given()).check();
}
