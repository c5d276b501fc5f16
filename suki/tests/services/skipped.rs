//! Flows whose state has a field that serde skips.

use suki::Embedded;
use suki::prelude::*;

#[suki::process]
struct Desk;
#[suki::external]
struct Clients;

#[suki::data]
struct Counter {
    #[serde(skip)]
    count: u64,
}

#[suki::flow]
fn tickets(desk: Desk, clients: Clients) {
    let numbers = clients.input::<u64>("asks").send(desk).arrival_order().scan(
        || Counter { count: 0 },
        |counter, (client, _), out| {
            counter.count += 1;
            out.push((client, counter.count));
        },
    );
    clients.output("numbers", numbers);
}

#[test]
fn only_a_durable_flow_is_refused_for_a_skipped_field() {
    let folder = harness::Folder::new();
    let why = Embedded::start_durable(tickets, folder.join("data")).expect_err("it is refused").to_string();
    assert!(why.contains("serde skips `Counter::count`") && why.contains("skipped.rs:"), "{why}");
    assert!(Embedded::start(tickets).and_then(Embedded::stop).is_ok());
}
