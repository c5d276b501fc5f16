//! Instances of rules that depend on what closures compute: those that are some, and those that are none.

use crate::support::Case;
use crate::{all_refused, changed};
use suki_ir::{Closure, Op, OperatorId, Span};
use suki_rewrites::HopKind::{Broadcast, Demux, Send};
use suki_rewrites::{HopKind, Logical};
use suki_verification::Refusal;

/// Makes a term over terms of the certificate, and says which it is.
type Term = fn(&mut Case) -> u32;

/// Streams that are there, whatever they are.
const X: u32 = 0;
const Y: u32 = 1;

fn run(case: &mut Case, stage: fn(Closure) -> Op, closure: &str, of: u32) -> u32 {
    case.term(Logical::Stateless(vec![stage(Closure::from_canonical(closure, Span::NONE))]), &[of])
}

fn map(case: &mut Case, closure: &str, of: u32) -> u32 {
    run(case, Op::Map, closure, of)
}

fn filter(case: &mut Case, closure: &str, of: u32) -> u32 {
    run(case, Op::Filter, closure, of)
}

fn hop(case: &mut Case, kind: HopKind, from: &str, of: u32) -> u32 {
    let [from, to] = [from, "leader"].map(|name| case.source.location_named(name).expect("a location"));
    case.term(Logical::Hop { kind, from, to }, &[of])
}

fn join(case: &mut Case, left: u32, right: u32) -> u32 {
    case.term(Logical::Keyed(Op::Join { until: None }), &[left, right])
}

fn unique(case: &mut Case, of: u32) -> u32 {
    case.term(Logical::Keyed(Op::Unique), &[of])
}

fn merge(case: &mut Case, of: u32) -> u32 {
    case.term(Logical::Whole(Op::Merge), &[of])
}

fn union(case: &mut Case, of: &[u32]) -> u32 {
    case.term(Logical::Union, of)
}

fn instance(rule: &'static str, left: Term, right: Term) -> Case {
    changed(crate::plans::push_down(), |case| {
        let (left, right) = (left(case), right(case));
        case.instance(rule, left, right);
    })
}

/// A right instance, though of nothing that the programs have: nothing else speaks against it.
#[track_caller]
fn holds(rule: &'static str, left: Term, right: Term) {
    let refusals = instance(rule, left, right).check().expect_err("it is about nothing");
    let stranger = |refusal: &Refusal| refusal.to_string().contains("it refers to a stream that is in neither program");
    assert!(refusals.iter().all(stranger), "{rule}: {refusals:#?}");
}

#[test]
fn instances_that_hold() {
    holds(
        "project-early",
        |case| map(case, "|(a, b)| (a.id, b)", X),
        |case| {
            let kept = map(case, "|x| (x.0.id, x.1)", X);
            map(case, "|y| (y.0, y.1)", kept)
        },
    );
    holds(
        "push-down-tagged",
        |case| {
            let arrived = hop(case, Send, "members", X);
            filter(case, "|(_, vote)| vote.yes", arrived)
        },
        |case| {
            let kept = filter(case, "|x| x.yes", X);
            hop(case, Send, "members", kept)
        },
    );
    holds(
        "push-down-tagged",
        |case| {
            let arrived = hop(case, Broadcast, "members", X);
            run(case, Op::FilterMap, "|(_, vote)| vote.yes.then_some(vote.id)", arrived)
        },
        |case| {
            let kept = run(case, Op::FilterMap, "|x| x.yes.then_some(x.id)", X);
            let arrived = hop(case, Broadcast, "members", kept);
            map(case, "|x| x.1", arrived)
        },
    );
    holds(
        "filter-before-join",
        |case| {
            let pairs = join(case, X, Y);
            filter(case, "|(_, (_, b))| b.id > 3", pairs)
        },
        |case| {
            let some = filter(case, "|x| x.1.id > 3", Y);
            join(case, X, some)
        },
    );
    holds(
        "project-before-join",
        |case| {
            let pairs = join(case, X, Y);
            map(case, "|x| (x.0, (x.1.0.id, x.1.1))", pairs)
        },
        |case| {
            let less = map(case, "|x| (x.0, x.1.id)", X);
            join(case, less, Y)
        },
    );
    holds(
        "unique-early",
        |case| {
            let arrived = hop(case, Send, "members", X);
            unique(case, arrived)
        },
        |case| {
            let once = unique(case, X);
            hop(case, Send, "members", once)
        },
    );
    holds(
        "combine-early",
        |case| {
            let arrived = hop(case, Send, "members", X);
            let votes = map(case, "|(_, vote)| vote", arrived);
            unique(case, votes)
        },
        |case| {
            let once = unique(case, X);
            let arrived = hop(case, Send, "members", once);
            let votes = map(case, "|(_, vote)| vote", arrived);
            unique(case, votes)
        },
    );
    holds(
        "combine-early",
        |case| {
            let arrived = hop(case, Send, "members", X);
            let points = map(case, "|(_, point)| point", arrived);
            merge(case, points)
        },
        |case| {
            let merged = merge(case, X);
            let arrived = hop(case, Send, "members", merged);
            let points = map(case, "#[monotone] |x| x.1", arrived);
            merge(case, points)
        },
    );
    holds(
        "combine-early",
        |case| {
            let arrived = hop(case, Send, "leader", X);
            merge(case, arrived)
        },
        |case| {
            let merged = merge(case, X);
            let arrived = hop(case, Send, "leader", merged);
            merge(case, arrived)
        },
    );
}

#[test]
fn instances_that_do_not() {
    all_refused(vec![
        (
            "what is read is dropped",
            instance(
                "project-early",
                |case| map(case, "|(a, b)| a + b", X),
                |case| {
                    let kept = map(case, "|x| x.0", X);
                    map(case, "|a| a + 1", kept)
                },
            ),
            "compute different results",
        ),
        (
            "the sender's id decides",
            instance(
                "push-down-tagged",
                |case| {
                    let arrived = hop(case, Send, "members", X);
                    filter(case, "|(from, vote)| from.index() < vote.id", arrived)
                },
                |case| {
                    let kept = filter(case, "|x| x.index() < x.id", X);
                    hop(case, Send, "members", kept)
                },
            ),
            "compute different results",
        ),
        (
            "no cluster",
            instance(
                "push-down-tagged",
                |case| {
                    let arrived = hop(case, Send, "leader", X);
                    filter(case, "|x| x.1.yes", arrived)
                },
                |case| {
                    let kept = filter(case, "|x| x.yes", X);
                    hop(case, Send, "leader", kept)
                },
            ),
            "is not a cluster",
        ),
        (
            "a member is named",
            instance(
                "push-down-tagged",
                |case| {
                    let arrived = hop(case, Demux, "members", X);
                    filter(case, "|x| x.1.yes", arrived)
                },
                |case| {
                    let kept = filter(case, "|x| x.yes", X);
                    hop(case, Demux, "members", kept)
                },
            ),
            "a demux consumes",
        ),
        (
            "both sides decide",
            instance(
                "filter-before-join",
                |case| {
                    let pairs = join(case, X, Y);
                    filter(case, "|(_, (a, b))| a > b", pairs)
                },
                |case| {
                    let some = filter(case, "|x| x.1 > 3", Y);
                    join(case, X, some)
                },
            ),
            "compute different results",
        ),
        (
            "the other side is another stream",
            instance(
                "filter-before-join",
                |case| {
                    let pairs = join(case, X, Y);
                    filter(case, "|(_, (a, _))| a.id > 3", pairs)
                },
                |case| {
                    let some = filter(case, "|x| x.1.id > 3", X);
                    join(case, some, X)
                },
            ),
            "the joins have different inputs",
        ),
        (
            "another key",
            instance(
                "project-before-join",
                |case| {
                    let pairs = join(case, X, Y);
                    map(case, "|x| (x.0, (x.1.0.id, x.1.1))", pairs)
                },
                |case| {
                    let less = map(case, "|x| (x.1.id, x.1.id)", X);
                    join(case, less, Y)
                },
            ),
            "joined by a different key",
        ),
        (
            "an input is left out",
            instance(
                "stateless-before-union",
                |case| {
                    let both = union(case, &[X, Y]);
                    filter(case, "|x| x.yes", both)
                },
                |case| {
                    let some = filter(case, "|x| x.yes", X);
                    union(case, &[some])
                },
            ),
            "the unions have different inputs",
        ),
        (
            "there may be copies",
            instance("unique-elimination", |case| unique(case, Y), |_| Y),
            "the stream may contain duplicates",
        ),
        (
            "a merge of sizes",
            instance(
                "combine-early",
                |case| {
                    let arrived = hop(case, Send, "members", X);
                    let sizes = map(case, "|(_, set)| Max::new(set.len())", arrived);
                    merge(case, sizes)
                },
                |case| {
                    let merged = merge(case, X);
                    let arrived = hop(case, Send, "members", merged);
                    let sizes = map(case, "|(_, set)| Max::new(set.len())", arrived);
                    merge(case, sizes)
                },
            ),
            "the merge does not commute with the map",
        ),
        (
            "senders keep every vote, and the receiver 16 numbers",
            instance(
                "combine-early",
                |case| {
                    let arrived = hop(case, Send, "members", X);
                    let levels = map(case, "|(_, vote)| vote % 16", arrived);
                    unique(case, levels)
                },
                |case| {
                    let once = unique(case, X);
                    let arrived = hop(case, Send, "members", once);
                    let levels = map(case, "|(_, vote)| vote % 16", arrived);
                    unique(case, levels)
                },
            ),
            "the senders would retain elements",
        ),
        (
            "a count of counts",
            instance(
                "combine-early",
                |case| {
                    let arrived = hop(case, Send, "members", X);
                    case.term(Logical::Whole(Op::Count), &[arrived])
                },
                |case| {
                    let counted = case.term(Logical::Whole(Op::Count), &[X]);
                    let arrived = hop(case, Send, "members", counted);
                    case.term(Logical::Whole(Op::Count), &[arrived])
                },
            ),
            "depends on how often",
        ),
        (
            "combined by its senders only",
            instance(
                "combine-early",
                |case| {
                    let arrived = hop(case, Send, "members", X);
                    unique(case, arrived)
                },
                |case| {
                    let once = unique(case, X);
                    hop(case, Send, "members", once)
                },
            ),
            "the two sides use different combiners",
        ),
        (
            "clients would look for copies",
            instance(
                "unique-early",
                |case| {
                    let arrived = hop(case, Send, "clients", X);
                    unique(case, arrived)
                },
                |case| {
                    let once = unique(case, X);
                    hop(case, Send, "clients", once)
                },
            ),
            "clients do not deduplicate",
        ),
    ]);
}

/// After a crash, a leader with a log is told again what it has been told, and tells it again.
#[test]
fn duplicates_are_not_removed_early_if_one_end_loses_its_state() {
    let text = "process front; process leader; external clients;
        let kept = clients.input::<u64>(\"asks\").send(front).send(leader).persist_to(\"log\");
        let old = leader.recover::<(ClientId, u64)>(\"log\");
        clients.output(\"kept\", kept.union(old));";
    let durable = "process front; #[durable] process leader; external clients;
        clients.output(\"kept\", clients.input::<u64>(\"asks\").send(front).send(leader));";
    const FUSION: &str = "fuse(front, leader);";
    let fused = &durable.replace("external", &format!("process cache; colocate(front, leader); {FUSION} external"));
    let moved = |text: &str, from: &str, to: &str, again: bool| {
        changed(Case::new(&text.replace(FUSION, ""), text, &[]), |case| {
            let [from, to] = [from, to].map(|name| case.source.location_named(name).expect("a location"));
            let hop = Logical::Hop { kind: Send, from, to };
            let (origin, op) = (OperatorId(0), case.source.operator(OperatorId(0)).op.clone());
            let x = case.term(Logical::Source { origin, op }, &[]);
            let arrived = case.term(hop.clone(), &[x]);
            let late = unique(case, arrived);
            let once = unique(case, x);
            let early = case.term(hop, &[once]);
            let rule = if again { "combine-early" } else { "unique-early" };
            let early = if again { unique(case, early) } else { early };
            case.instance(rule, late, early);
        })
    };
    let eliminated = |moved| {
        changed(moved, |case| {
            let sent = case.certificate.instances.pop().expect("it has an instance").right;
            let again = unique(case, sent);
            case.instance("unique-elimination", again, sent);
        })
    };
    let reason = "one end recovers";
    all_refused(vec![
        (
            "a second `unique` at the receiver",
            eliminated(moved(text, "leader", "front", false)),
            "may contain duplicates",
        ),
        ("the receiver", moved(text, "front", "leader", false), reason),
        ("the sender", moved(text, "leader", "front", false), reason),
        ("the receiver, which combines", moved(text, "front", "leader", true), reason),
        ("the sender, which combines", moved(text, "leader", "front", true), reason),
        ("a second, durable `unique`", eliminated(moved(durable, "front", "leader", false)), "may contain duplicates"),
        ("a durable receiver", moved(durable, "front", "leader", false), "only one end is durable"),
        ("a fused receiver", moved(fused, "cache", "front", false), "only one end is durable"),
        ("a fused sender, which combines", moved(fused, "front", "cache", true), "only one end is durable"),
        ("a durable sender", moved(durable, "leader", "front", false), "only one end is durable"),
        ("a durable sender, which combines", moved(durable, "leader", "front", true), "only one end is durable"),
    ]);
}
