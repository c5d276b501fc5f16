//! Keys inside the variants of an enum.

use crate::sequences::planned;
use suki_ir::Op;
use suki_optimizer::Outcome;

/// Two readers of one stream, each for one variant, whose results are joined by the ID.
const ACKS: &str = r#"
    enum Ack { Seen { value: u64, id: u64 }, Stored { id: u64 } }
    process p; external clients;
    let acks = clients.input::<Ack>("acks").send(p);
    let seen = acks.filter_map(|(client, ack)| match ack { Ack::Seen { id, value } => Some((id, client)), _ => None });
    let stored = acks.filter_map(|(_, ack)| if let Ack::Stored { id } = ack { Some((id, ())) } else { None });
    clients.output("done", seen.join(stored).map(|(id, (client, ()))| (client, id)));"#;

/// Returns the keys by which clients choose a partition, and the number of exchanges between partitions.
fn routing(outcome: &Outcome) -> (Vec<&str>, usize) {
    let operators = || outcome.plan.operators.iter().map(|operator| &operator.op);
    let keys =
        operators().filter_map(|op| if let Op::Send { key, .. } = op { Some(key.as_ref()?.text()) } else { None });
    (keys.collect(), operators().filter(|op| matches!(op, Op::Exchange { .. })).count())
}

#[test]
fn readers_of_different_variants_share_one_key() {
    let key = "|x| match &x.1 { Ack::Seen { id: y0, .. } => y0.clone(), Ack::Stored { id: y1, .. } => y1.clone() }";
    for keeps_closures in [false, true] {
        let outcome = planned(ACKS, keeps_closures);
        assert_eq!(routing(&outcome), (vec![key], 0), "{}", outcome.plan);
    }
}

/// In each of these programs, the partition that receives a `Seen` by its ID would not have its partner.
#[test]
fn a_key_that_the_reader_changes_is_exchanged() {
    for key in ["id + value", "if value > 3 { value } else { id }", "{ let mut id = id; id /= 2; id }"] {
        let outcome = planned(&ACKS.replace("Some((id, client))", &format!("Some(({key}, client))")), false);
        assert!(routing(&outcome).1 > 0, "{}", outcome.plan);
    }
}

#[test]
fn a_variant_without_such_a_field_is_not_sent_to_one_partition() {
    let outcome = planned(&ACKS.replace("Stored { id: u64 } }", "Stored { id: u64 }, Busy }"), false);
    let (keys, exchanges) = routing(&outcome);
    assert!(exchanges > 0 && keys.iter().all(|key| !key.contains("match")), "{}", outcome.plan);
}
