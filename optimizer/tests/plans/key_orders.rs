//! Programs that keep only the order of each key.

use crate::sequences::planned;
use crate::support::plan::gain;

const CHAT: &str = r#"
use std::collections::BTreeMap;
struct Post { channel: u64, author: u64 }
process chat; process archive; external clients;
let posts = clients.input::<Post>("in").send(chat).arrival_order();
let numbered: (ClientId, Post, u64) = posts.scan(|| BTreeMap::<u64, u64>::new(), |last, (client, post), out| {
    let number = last.entry(post.channel).or_insert(0);
    *number += 1;
    out.push((client, post, *number));
});
let kept = numbered.ordered_by(|entry| entry.1.channel);
clients.output("out", kept.map(|(client, _, number)| (client, number)));
"#;

/// Returns `CHAT` with an archive, whose table has the given key.
fn archived(key: &str) -> String {
    let archive = format!(
        "let stored: (ClientId, u64) = kept.send(archive).arrival_order()
            .scan(|| BTreeMap::<u64, u64>::new(), #[cost_ns(20_000)] |last, (client, post, number), out| {{
                out.push((client, last.insert({key}, number).unwrap_or(0))); }});
        clients.output(\"out\", stored.unordered());"
    );
    format!("{}{archive}", &CHAT[..CHAT.find("clients.output").expect("it has an output")])
}

#[test]
fn a_receiver_is_partitioned_only_by_the_order_key() {
    let [same, other] = ["post.channel", "post.author"].map(|key| planned(&archived(key), false));
    assert!(gain(&same) > 10.0, "{}x\n{}", gain(&same), same.plan);
    let receives = |id| matches!(other.plan.operator(id).op, suki_ir::Op::Send { to, .. } if other.plan.parts(to) > 1);
    let from_chat = other
        .plan
        .operator_ids()
        .filter(|id| other.plan.operator(*id).op.closures().iter().any(|it| it.text().contains("author")));
    assert!(!from_chat.into_iter().any(receives), "{}", other.plan);
}
