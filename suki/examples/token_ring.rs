//! Mutual exclusion on a ring: the node that holds the token may use the resource, then passes it to the next node.

use suki::prelude::*;
use std::collections::VecDeque;

const N: usize = 3;

#[suki::data]
struct Enter { id: u64 }
#[suki::data]
struct Entered { id: u64, place: u64 }

/// The only token. `entries` is the number of entries so far.
#[suki::data]
struct Token { entries: u64 }

#[suki::data]
enum Event { Ask(ClientId, Enter), Token(Token), Beat }
#[suki::data]
enum Effect { Entered(ClientId, Entered), Pass(MemberId<Nodes>, Token) }

#[suki::data]
struct Node { me: MemberId<Nodes>, started: bool, waiting: VecDeque<(ClientId, Enter)> }

impl Node {
    fn new(me: MemberId<Nodes>) -> Self {
        Node { me, started: false, waiting: VecDeque::new() }
    }

    fn step(&mut self, event: Event, out: &mut Vec<Effect>) {
        match event {
            Event::Ask(client, enter) => self.waiting.push_back((client, enter)),
            Event::Token(token) => self.serve(token, out),
            Event::Beat => {
                if self.me.index() == 0 && !self.started {
                    self.serve(Token { entries: 0 }, out);
                }
                self.started = true;
            }
        }
    }

    /// Admits the clients that wait at this node, in order, and passes the token on.
    fn serve(&mut self, mut token: Token, out: &mut Vec<Effect>) {
        for (client, Enter { id }) in std::mem::take(&mut self.waiting) {
            token.entries += 1;
            out.push(Effect::Entered(client, Entered { id, place: token.entries }));
        }
        out.push(Effect::Pass(MemberId::new((self.me.index() + 1) % N as u32), token));
    }
}

#[suki::cluster(N)]
pub struct Nodes;
#[suki::external]
pub struct Clients;

/// Mutual exclusion on a ring: the node that holds the token may use the resource, then passes it to the next node.
///
/// There is one token. A client asks any node to enter, and the reply is its position in the order of all
/// entries. The count of entries travels with the token, so no two clients get the same position.
#[suki::flow]
pub fn token_ring(nodes: Nodes, clients: Clients) {
    let asked = clients.input::<(MemberId<Nodes>, Enter)>("enter").demux(nodes);
    let (tokens, define_tokens) = later::<Stream<(MemberId<Nodes>, Token), Nodes>>();
    let events = asked.map(|(client, enter)| Event::Ask(client, enter))
        .union(tokens.map(|(_, token)| Event::Token(token)))
        .union(nodes.interval(Duration::from_millis(10)).map(|_| Event::Beat));
    #[rate(1.0)]
    let effects = events.arrival_order()
        .scan(|| Node::new(self_id()), |node, event, out| node.step(event, out));

    #[rate(0.1)] #[in_flight(1)]
    let passes = effects.filter_map(|effect| {
        if let Effect::Pass(to, token) = effect { Some((to, token)) } else { None }
    });
    #[balanced]
    let tokens = define_tokens.is(passes.demux(nodes));
    #[rate(1.0)]
    let entered = effects.filter_map(|effect| {
        if let Effect::Entered(client, entered) = effect { Some((client, entered)) } else { None }
    });
    clients.output("entered", entered);

    clients.drive::<(MemberId<Nodes>, Enter)>("enter", |i, rng| (MemberId::new(rng.below(N as u64) as u32), Enter { id: i }));
    let answers = clients.answer("enter", "entered", |(_, enter): &(MemberId<Nodes>, Enter), entered: &Entered| enter.id == entered.id);
    clients.observe("entered", View::Bag);
    // The node that holds the token numbers the entries consecutively.
    answers
        .linearizable(
            || 0,
            |entries, _| { *entries += 1; *entries },
            |entered| entered.place,
        )
        .placed(|entered| entered.place - 1);
}
