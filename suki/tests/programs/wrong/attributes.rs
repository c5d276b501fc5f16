//! Mistakes that the attributes find. What they say is in a comment on the line that they name.

#![allow(unused)]

use suki::prelude::*;

#[suki::process]
struct Leader;
#[suki::external]
struct Clients;

#[suki::flow]
fn misspelt_fact(leader: Leader, clients: Clients) {
    #[selectivty(0.5)] //~ unknown attribute `selectivty` on a stream; did you mean `selectivity`?
    let requests = clients.input::<u64>("requests").send(leader);
}

#[suki::flow]
fn misspelt_hint(leader: Leader, clients: Clients) {
    let requests = clients.input::<u64>("requests").send(leader);
    let sum = requests.fold(|| 0, #[commutativ] |sum, (_, n)| *sum += n); //~ unknown attribute `commutativ` on a closure; did you mean `commutative`?
}

#[suki::flow]
fn fact_of_two(leader: Leader, clients: Clients) {
    #[rate(1.0)] //~ a fact applies to a single stream: bind it in a separate `let`
    let (one, two) = (clients.input::<u64>("one").send(leader), clients.input::<u64>("two").send(leader));
}

#[suki::flow]
fn counted_in_a_variable(leader: Leader, clients: Clients) {
    let requests = clients.input::<u64>("requests").send(leader);
    let mut total = 0;
    requests.map(|(client, n)| { total += n; (client, total) }); //~ a closure in a flow cannot modify `total`
}

#[suki::flow]
fn waiting_in_a_closure(leader: Leader, clients: Clients) {
    let requests = clients.input::<u64>("requests").send(leader);
    requests.map(async |(client, url)| (client, fetch(url).await)); //~ a closure in a flow cannot `.await`
}

#[suki::flow]
fn pure_sink(leader: Leader, clients: Clients) {
    let requests = clients.input::<u64>("requests").send(leader);
    requests.write_to(#[pure] suki::csv("requests.csv")); //~ unknown attribute `pure` on a source or sink
}

#[suki::flow]
async fn waiting(leader: Leader) {} //~ a flow cannot be an `async fn`: it only describes a dataflow

#[suki::cluster]
struct Members; //~ missing number of members: write `#[suki::cluster(3)] struct Participants;`

#[suki::process(regoin = "us-east1")] //~ unknown option `regoin`; did you mean `region`?
struct Store;

#[suki::process]
struct Full { //~ this must be a unit struct: `#[suki::process] struct Leader;`
    state: u64,
}

#[suki::data]
type Alias = u64; //~ `#[suki::data]` applies only to structs and enums

fn main() {}

#[suki::cluster(3, rejoin, durable = eager)] //~ write `durable` or `durable = lazy`
struct Nodes;
