//! Leaderless replicated registers with quorum reads and writes.

#![allow(clippy::all, reason = "closures are written as in the language's library")]

use super::{Access, Members, Reply, majority};
use crate::Data;
use crate::prelude::*;
use std::collections::BTreeMap;

/// Larger for later writes; no two writes have the same.
#[suki::data]
#[derive(Copy)]
struct Stamp<N> {
    number: u64,
    writer: Option<MemberId<N>>,
    turn: u64,
}

/// A value with its stamp, as one node knows it.
#[suki::data]
struct Kept<N, Value> {
    stamp: Stamp<N>,
    value: Option<Value>,
}

#[suki::data]
struct Question<N, Value> {
    turn: u64,
    key: u64,
    keep: Option<Kept<N, Value>>, // to keep something, or to tell what is kept
}
#[suki::data]
struct Answer<N, Value> {
    turn: u64,
    kept: Option<Kept<N, Value>>,
}

// ---- The node that a client speaks to asks twice.

#[suki::data]
enum Event<N, Request, Value> {
    Request(ClientId, Request),
    Answer(Answer<N, Value>),
}
#[suki::data]
enum Effect<N, Value> {
    Question(Question<N, Value>),
    Reply(ClientId, Reply<Option<Value>>),
}

#[suki::data]
struct Turn<N, Request, Value> {
    client: ClientId,
    request: Request,
    asks: bool,
    answers: usize,
    newest: Option<Kept<N, Value>>,
}
#[suki::data]
struct Node<N, Request, Value> {
    me: MemberId<N>,
    next: u64,
    open: BTreeMap<u64, Turn<N, Request, Value>>,
}

impl<N: Members, Request: Access<Option<Value>>, Value: Data> Node<N, Request, Value> {
    fn new(me: MemberId<N>) -> Self {
        Node { me, next: 0, open: BTreeMap::new() }
    }

    fn step(&mut self, event: Event<N, Request, Value>, out: &mut Vec<Effect<N, Value>>) {
        match event {
            Event::Request(client, request) => {
                let (turn, key) = (self.next, request.key());
                self.next += 1;
                self.open.insert(turn, Turn { client, request, asks: true, answers: 0, newest: None });
                out.push(Effect::Question(Question { turn, key, keep: None }));
            }
            Event::Answer(answer) => self.answer(answer, out),
        }
    }

    fn answer(&mut self, Answer { turn, kept }: Answer<N, Value>, out: &mut Vec<Effect<N, Value>>) {
        let Some(open) = self.open.get_mut(&turn) else { return };
        if open.asks != kept.is_some() {
            return; // late, about the first question
        }
        open.answers += 1;
        let stamp = |kept: &Option<Kept<N, Value>>| kept.as_ref().map(|kept| kept.stamp);
        if stamp(&kept) > stamp(&open.newest) {
            open.newest = kept;
        }
        if open.answers < majority::<N>() {
            return;
        }
        if !open.asks {
            if let Some(Turn { client, request, newest, .. }) = self.open.remove(&turn) {
                let value = newest.filter(|_| request.write().is_none()).and_then(|newest| newest.value);
                out.push(Effect::Reply(client, Reply { seq: request.seq(), value }));
            }
            return;
        }
        (open.asks, open.answers) = (false, 0);
        if let (Some(newest), Some(value)) = (&mut open.newest, open.request.write()) {
            let stamp = Stamp { number: newest.stamp.number + 1, writer: Some(self.me), turn };
            *newest = Kept { stamp, value: Some(value) };
        }
        out.push(Effect::Question(Question { turn, key: open.request.key(), keep: open.newest.clone() }));
    }
}

/// Replicates one register for each key, without a leader. A read that starts after a write completed returns that value or
/// a later one.
///
/// A client may contact any node. The reply contains the value that was read, if any. With 2f + 1 nodes, f may crash. If the
/// contacted node crashes, the request may get no reply and still take effect.
#[rustfmt::skip] // Closures are written as in the language's library.
#[suki::flow]
pub fn register<Request: Data + Access<Option<Value>>, Value: Data, N: Members>(
    requests: Stream<(ClientId, Request), N>,
    nodes: N,
) -> Stream<(ClientId, Reply<Option<Value>>), N> {
    // ---- Each node keeps the newest value of each key that it has heard of.

    let (questions, define_questions) = later::<Stream<(MemberId<N>, Question<N, Value>), N>>();
    #[selectivity(1.0)]
    let answered = questions.key_by(|(_, question)| question.key)
        .arrival_order()
        .scan::<Kept<N, Value>, (MemberId<N>, Answer<N, Value>)>(|| Kept { stamp: Stamp { number: 0, writer: None, turn: 0 }, value: None }, |kept, (from, question), out| {
            let kept: &mut Kept<_, _> = kept;
            let told = match question.keep {
                Some(newer) => {
                    if newer.stamp > kept.stamp {
                        *kept = newer;
                    }
                    None
                }
                None => Some(kept.clone()),
            };
            out.push((from, Answer { turn: question.turn, kept: told }));
        });
    let answers = answered.values().demux(nodes);

    #[rate(3.0)]                                     // two questions and a reply for each request
    let effects = requests.map(|(client, request)| Event::Request(client, request))
        .union(answers.map(|(_, answer)| Event::Answer(answer)))
        .arrival_order()
        .scan::<Node<N, Request, Value>, Effect<N, Value>>(|| Node::new(self_id()), |node, event, out| node.step(event, out));
    #[rate(2.0)]
    let asked = effects.filter_map(|effect| {
        if let Effect::Question(question) = effect { Some(question) } else { None }
    });
    let questions = define_questions.is(asked.broadcast(nodes));
    #[rate(1.0)]
    let replies = effects.filter_map(|effect| {
        if let Effect::Reply(client, reply) = effect { Some((client, reply)) } else { None }
    });
    replies
}
