//! Leaderless replicated registers with quorum reads and writes.

#![allow(clippy::all, reason = "closures are written as in the language's library")]

use super::{Access, Members, Reply};
use crate::Data;
use crate::prelude::*;
use std::collections::BTreeMap;

include!("generated/register.rs");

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
    // ---- Each node stores the newest value that it has received for each key.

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
