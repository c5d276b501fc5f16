//! Choices and effects: one oracle, one machine; nothing dropped, nothing invented.

use crate::all_refused;
use crate::plans::{ORDERED, TICK, WATERMARK, voting_with};
use crate::support::{Case, by};
use suki_ir::{Op, OperatorId};
use suki_rewrites::Origin;

/// One stream, sent twice.
const SENT: &str = "
process p;
process q;
external clients;
let asks = clients.input::<u64>(\"asks\").send(p).map(|x| x.1);
let heard = asks.send(q);
let again = asks.send(q);
";

const HEARD: &str = "
let other = asks.map(|n| n + 1).send(q);
clients.output(\"heard\", heard.union(again).map(|n| (0, n)));
clients.output(\"other\", other.map(|n| (0, n)));
clients.output(\"third\", other.map(|n| (1, n)));
";

/// Whoever gets the first also gets the second, and perhaps not the third.
const SHARED: &str = "
clients.output(\"first\", heard.map(|n| (0, n)));
clients.output(\"second\", heard.map(|n| (0, n)));
clients.output(\"third\", again.map(|n| (0, n)));
";

/// Choices and effects: one oracle, one machine; nothing dropped, nothing invented.
#[test]
fn choices_and_effects() {
    let two_pc = include_str!("../programs/two_pc.ir");
    let persisted = two_pc.replace("acks.quorum(|id| *id, N).persist_to(\"ends\")", "acks.quorum(|id| *id, N)");
    let [heard, shared] = [HEARD, SHARED].map(|rest| [SENT, rest].concat());
    let copied = heard.replace("other.map(|n| (1, n))", "copy.map(|n| (1, n))").replace(
        "let other = asks.map(|n| n + 1).send(q);",
        "let other = asks.map(|n| n + 1).send(q);\nlet copy = asks.map(|n| n + 1).send(q);",
    );
    let mut dangling = Case::new(two_pc, two_pc, &[]);
    dangling.plan.operators[0].inputs.push(OperatorId(40_000));
    all_refused(vec![
        (
            "an oracle twice",
            Case::new(
                ORDERED,
                &ORDERED.replace("let left = queue.map(", "let again = items.arrival_order();\nlet left = again.map("),
                &[],
            )
            .doubled("queue", "again"),
            "appears 2 times in the plan",
        ),
        ("a fact of its own", voting_with("let votes = spread", "#[unique(id)]\nlet votes = spread"), "states a fact"),
        (
            "a watermark is read twice",
            {
                let twice = WATERMARK.replace("let counted = votes.quorum(|vote| vote.slot, 2).until(low, |slot| *slot);", "let counted = votes.quorum(|vote| vote.slot, 2).until(low, |slot| *slot);\nlet again = votes.quorum(|vote| vote.slot, 2).until(low, |slot| *slot);")
                    .replace("counted.map(|slot| (slot, ()))", "again.map(|slot| (slot, ()))");
                Case::new(WATERMARK, &twice, &[])
            },
            "oftener than in the source",
        ),
        ("a message is sent twice", Case::new(&heard, &copied, &[]), "of two copies one may be lost"),
        (
            "a message is sent twice, and another one not at all",
            Case::new(
                &heard,
                &copied.replace("let again = asks.send(q);\n", "").replace("heard.union(again)", "heard.union(heard)"),
                &[],
            ),
            "of two copies one may be lost",
        ),
        (
            "readers of one message get it from two",
            Case::new(&shared, &shared.replace("second\", heard", "second\", again"), &[]),
            "of two copies one may be lost",
        ),
        ("a log is dropped", Case::new(two_pc, &persisted, &[]), "appears 0 times in the plan"),
        ("an operator without input", dangling, "wrong number of inputs"),
        (
            "a deferred value begins otherwise",
            Case::new(TICK, &TICK.replace("total.defer_tick(|| 0u64)", "total.defer_tick(|| 1u64)"), &[]),
            "differs from its origin",
        ),
        (
            "a state begins otherwise",
            Case::new(TICK, &TICK.replace("fold(|| 0u64", "fold(|| 7u64"), &[]),
            "not proved equal",
        ),
        (
            "a timer at a helper",
            {
                let source = "process p; external clients; let beats = p.interval(5ms);\nlet asks = clients.input::<u64>(\"asks\").send(p);\nclients.output(\"out\", asks.map(|(c, n)| (n, c)).join(beats.map(|_| (1u64, ()))).map(|(n, (c, ()))| (c, n)));";
                let plan = source
                    .replace("external clients;", "external clients; helper h of p[1];")
                    .replace(".send(p);", ".send(p).exchange(h, |x| x.1.clone());");
                let mut case =
                    Case::new(source, &plan.replace("beats.map", "beats.exchange(h, |x| x.clone()).map"), &[]);
                let helper = case.plan.location_named("h").expect("a helper");
                let beats = case.named("beats");
                if let Op::Interval { at, .. } = &mut case.plan.operators[beats].op {
                    *at = helper;
                }
                case
            },
            "sources stay at the root|S0039",
        ),
    ]);
}

impl Case {
    /// Claims that `copy` is the same choice as `original`.
    fn doubled(mut self, original: &str, copy: &str) -> Case {
        let of = OperatorId::new(self.named(original));
        let plan = OperatorId::new(self.named(copy));
        let source = self.certificate.origins.iter().find(|origin| origin.plan == of).expect("an origin").source;
        self.certificate.origins.retain(|origin| origin.plan != plan);
        self.certificate.origins.push(Origin { plan, source });
        self.certificate.origins.sort_by_key(|origin| origin.plan);
        self
    }
}

/// Parts write what they have of a log, whose order nothing reads; a location that recovers looks for it on its own disk.
#[test]
fn logs_of_parts() {
    let logged = |recovers: &str| {
        let source = format!(
            "process bank;\nexternal clients;\nlet asks = clients.input::<(u64, u64)>(\"asks\").send(bank);\n{recovers}\
             let queue = asks.arrival_order();\nlet stored = queue.persist_to(\"log\");\nlet done = stored.unordered();\n\
             clients.output(\"done\", done);\n"
        );
        let plan = source
            .replace("external clients;", "external clients;\nhelper tills of bank[3];")
            .replace("let queue = asks.", "let moved = asks.exchange(tills, |x| x.1.0.clone());\nlet queue = moved.");
        let spread = ["moved", "queue", "stored", "done"].map(|name| (name, by("1.0")));
        Case::new(&source, &plan, &spread)
    };
    logged("").accepted();
    let recovers =
        "let before = bank.recover::<(ClientId, (u64, u64))>(\"log\");\nclients.output(\"before\", before);\n";
    all_refused(vec![("a log that is recovered elsewhere", logged(recovers), "S0028")]);
}

/// Parts recover a log by the key that they write it by, if it may have gaps, and before anything new comes.
#[test]
fn logs_by_key() {
    const RECOVER: &str = "::<(ClientId, (u64, u64))>(\"log\"";
    let case = |more: &str, written_by: &str, said: &str, moved: &str| {
        let source = format!(
            "process bank;\nexternal clients;\n\
             let queue = clients.input::<(u64, u64)>(\"asks\").send(bank).arrival_order();\n{more}\
             let stored = queue.persist_to(\"log\");\nlet old = bank.recover{RECOVER});\nlet bag = old.unordered();\n\
             let again = bag.arrival_order();\nlet done = again.unordered();\nclients.output(\"done\", done);\n"
        );
        let plan = source
            .replace("external clients;", "external clients;\nhelper tills of bank[3];")
            .replace(
                "let stored = queue.",
                &format!("let new = queue.exchange(tills, |x| x.{written_by}.clone());\nlet stored = new."),
            )
            .replace(&format!("bank.recover{RECOVER}"), &format!("tills.recover_part{RECOVER}, |x| x.{said}.clone()"))
            .replace("let again = bag.", moved);
        let written = ["new", "stored"].map(|name| (name, by(written_by)));
        let read = ["old", "bag", "moved", "again", "done"].map(|name| (name, by("1.0")));
        Case::new(&source, &plan, &[&written[..], &read].concat())
    };
    let (stays, moves) =
        ("let again = bag.", "let moved = bag.exchange(tills, |x| x.1.0.clone());\nlet again = moved.");
    case("", "1.0", "1.0", stays).accepted();
    all_refused(vec![
        ("written by another key", case("", "1.1", "1.0", stays), "on one side"),
        ("the plan says another key", case("", "1.0", "1.1", stays), "differs from the result of"),
        (
            "clients see the sequence",
            case("clients.output(\"seen\", queue);\n", "1.0", "1.0", stays),
            "order is observable",
        ),
        ("exchanged before an order", case("", "1.0", "1.0", moves), "may overtake"),
    ]);
}

/// Each plan passes the stream `it` through partitions, and back to the root process.
#[test]
fn orders_that_a_replay_depends_on() {
    let case = |before: &str, after: &str| {
        let text = |helper: &str, route: &str| {
            format!(
                r#"process bank; external clients; {helper}
                let asks = clients.input::<u64>("asks").send(bank); let old = bank.recover::<(ClientId, u64)>("log");
                let it = {before}; {route} {after} clients.output("done", done);"#
            )
        };
        let route = "let moved = it.exchange(tills, |x| x.1.clone()); let back = moved.gather(bank);";
        Case::new(&text("", "").replace("back", "it"), &text("helper tills of bank[3];", route), &[("moved", by("1"))])
    };
    let stored = r#"asks.persist_to("log")"#;
    let logged = r#"let _stored = back.persist_to("log"); let done = old.unordered();"#;
    let limited = format!("let _stored = {stored}; let done = asks.unique().until(back.map(|x| x.1), |x| x.1);");
    let joined = "let table: (ClientId, u64) = bank.source_iter(|| [(ClientId::new(0), 1)]);
        let done = old.union(back).join(table).arrival_order();";
    case(stored, "let done = old.union(back);").accepted();
    case("asks.unordered()", logged).accepted();
    all_refused(vec![
        ("new elements", case(stored, "let done = old.union(back).arrival_order();"), "another order than their log"),
        (
            "a sink",
            case(stored, r#"let done = old.union(back).write_to(csv("a.csv"));"#),
            "another order than their log",
        ),
        ("a table", case(stored, joined), "another order than their log"),
        ("a watermark", case("old.unordered()", &limited), "may overtake"),
        ("an order by key", case("asks.arrival_order().ordered_by(|x| x.0)", logged), "different routes"),
    ]);
}

#[test]
fn two_lists_of_items_keep_their_order() {
    let text = |[first, second]: [u64; 2], reader: &str| {
        format!(
            r#"process p; external clients;
            let x{first}: u64 = p.source_iter(|| [{first}]); let x{second}: u64 = p.source_iter(|| [{second}]);
            clients.output("out", x1.union(x2){reader}.map(|x| (ClientId::new(0), x)));"#
        )
    };
    let swapped = |reader| {
        let mut case = Case::new(&text([1, 2], reader), &text([2, 1], reader), &[]);
        let origins = &mut case.certificate.origins;
        (origins[0].source, origins[1].source) = (origins[1].source, origins[0].source);
        case
    };
    swapped("").accepted();
    all_refused(vec![("swapped", swapped(".arrival_order()"), "in the opposite order")]);
}

#[test]
fn the_branches_of_a_fork_behind_a_log_keep_their_order() {
    let text = |branches: [&str; 2], reader: &str| {
        let [first, second] = branches
            .map(|it| format!("let {it} = all.map(|x| (x.0, x.1 {}));", if it == "up" { "+ 1" } else { "/ 2" }));
        format!(
            r#"process p; external clients;
            let all = p.recover::<(ClientId, u64)>("log").union(clients.input::<u64>("in").send(p).persist_to("log"));
            {first} {second} clients.output("out", up.union(half){reader});"#
        )
    };
    let swapped = |reader| Case::new(&text(["up", "half"], reader), &text(["half", "up"], reader), &[]);
    swapped("").accepted();
    let halves = |lets: &str| {
        format!(
            r#"process p; external clients;
            let all = p.recover::<(ClientId, u64)>("log").union(clients.input::<u64>("in").send(p).persist_to("log"));
            let pairs = all.key_by(|x| (x.0, 0u64)); {lets} clients.output("out", keys.union(values).arrival_order());"#
        )
    };
    let [keys, values] = ["let keys = pairs.keys();", "let values = pairs.values();"];
    let without_closures = Case::new(&halves(&[keys, values].concat()), &halves(&[values, keys].concat()), &[]);
    all_refused(vec![
        ("swapped", swapped(".arrival_order()"), "branches of a fork"),
        ("without closures", without_closures, "branches of a fork"),
    ]);
}

#[test]
fn a_sink_that_is_a_program_is_not_partitioned() {
    let case = |sink: &str| {
        let text = |helper: &str, route: &str| {
            format!(
                r#"process p; external clients; {helper}
                let rows = clients.input::<u64>("in").send(p){route}; let _done = rows.write_to({sink});"#
            )
        };
        let plan = text("helper writers of p[3];", ".exchange(writers, |x| x.1.clone())");
        Case::new(&text("", ""), &plan, &[("rows", by("1")), ("_done", by("1"))])
    };
    case(r#"csv("rows.csv")"#).accepted();
    all_refused(vec![("three copies", case(r#"program("gzip")"#), "started by one process")]);
}

#[test]
fn a_log_is_not_partitioned_for_a_sink_or_for_remote_ids() {
    let case = |reader: &str, state: &str| {
        let text = |helper: &str, route: &str, recover: &str| {
            format!(
                r#"process p; process q; external clients; {helper}
                let rows = clients.input::<u64>("in").send(p){route}; let new = rows.persist_to("log"); let old = {recover};
                let all = old.union(new); let done = all.{reader};
                let seen: (ClientId, u64) = done.send(q).arrival_order().scan(|| {state}, #[idempotent] |_, x, out| out.push(x));
                clients.output("seen", seen);"#
            )
        };
        let recover = r#"parts.recover_part::<(ClientId, u64)>("log", |x| x.1.clone())"#;
        let plan = text("helper parts of p[3];", ".exchange(parts, |x| x.1.clone())", recover);
        let spread = ["rows", "new", "old", "all", "done"].map(|name| (name, by("1")));
        Case::new(&text("", "", r#"p.recover::<(ClientId, u64)>("log")"#), &plan, &spread)
    };
    case("inspect(|_| String::new())", "0u64").accepted();
    all_refused(vec![
        ("exported", case(r#"write_to(csv("rows.csv"))"#, "0u64"), "rows of a partitioned log"),
        ("numbered", case("inspect(|_| String::new())", "UniqueIds::new()"), "its IDs in another order"),
    ]);
}
