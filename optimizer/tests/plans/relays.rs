//! Elements with unread fields that are relayed from cluster to cluster.

use crate::support::plan::Ask;
use crate::support::read;
use suki_optimizer::Stop;
use suki_optimizer::saturate::saturate;
use suki_rewrites::encode;
use suki_rewrites::rules;

/// More than any of them needs, so that what grows without end is told soon.
const NODES: usize = 10_000;

/// What the last of `hops` relays reads by `ending`.
fn relays(hops: usize, ending: &str) -> String {
    let relay = |hop| format!(".broadcast(m).send({}).map(|x| x.1)", ["b", "a"][hop % 2]);
    let relays: String = (0..hops).map(relay).collect();
    format!(
        r#"process a; process b; cluster m[2]; external clients;
        let s0 = clients.input::<(u64, u64, String)>("in").send(a).map(|x| x.1);
        let s1 = s0{relays}{ending};
        clients.output("out", s1.map(|x| (0, x)));"#
    )
}

/// What is left of elements is not taken apart again at every hop, nor what is left of that.
#[test]
fn each_channel_adds_as_many_nodes_as_the_one_before() {
    for ending in [
        ".map(|x| x.0)",
        ".map(|x| (x.0, x.1))",
        ".map(|(k, v, _)| (v, k))",
        ".map(|x| x.0 + 1).map(|x| (x, x))",
        ".filter(|x| x.0 > 0).map(|x| x.1)",
    ] {
        let nodes = |hops| {
            let (program, streams) = read(&relays(hops, ending));
            let saturated = saturate(rules(), encode(&program, &streams, Default::default()), NODES);
            assert_eq!(saturated.stop, Stop::Saturated, "{ending}");
            saturated.nodes
        };
        let [one, two, three] = [2, 4, 6].map(nodes);
        assert_eq!(two - one, three - two, "{ending}");
        assert!(two - one < 1_500, "{ending}: {} for two hops", two - one);
    }
}

#[test]
fn relays_are_planned() {
    for ending in [".map(|x| x.0)", ".map(|x| (x.0, x.1))"] {
        Ask::machines(10).checked(&relays(2, ending));
    }
}
