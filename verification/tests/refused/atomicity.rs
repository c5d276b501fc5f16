//! Plans that separate the effects of one input: on their way to a tick or a `scan`, or to the disk.

use crate::all_refused;
use crate::support::Case;

/// Returns a program at `store` and its plan, in which `MOVE` leads through a helper and back.
fn case(attributes: &str, statements: &str) -> Case {
    let text = |helper: &str, moved: &str| {
        format!(
            r#"enum Kind {{ Put(u64), Get }}
            enum Side {{ Left, Right }}
            struct Ask {{ n: u64, x: f64, kind: Kind, side: Side, note: Option<u64> }}
            process front; {attributes} cluster store[1]; external clients; {helper}
            let asked = clients.input::<Ask>("in").send(front).map(|(_, ask)| ask).unordered();
            let asks = asked.broadcast(store);
            {}
            clients.output("out", answers.map(|(_, n)| (ClientId::new(0), n)));"#,
            statements.replace("MOVE", moved).replace("SUM", SUM),
        )
    };
    Case::new(&text("", ""), &text("helper aside of store[1];", ".gather(aside).gather(store)"), &[])
}

const SUM: &str = ".arrival_order().scan(|| 0u64, |sum, n, out| { *sum += n; out.push(*sum); }).unordered()";
const LAZY: &str = "#[rejoin] #[durable(lazy)]";
const TORN: &str = "only some results of one element";

fn summed(numbers: &str) -> Case {
    case("", &format!("let numbers: u64 = {numbers}; let answers = numbers SUM.send(front);"))
}

fn filtered(one: &str, other: &str) -> Case {
    summed(&format!("asks.filter(|it| {one}).map(|it| it.n) MOVE.union(asks.filter(|it| {other}).map(|_| 1u64))"))
}

#[test]
fn the_results_of_one_element_stay_together() {
    summed("asks MOVE.flat_map(|it| [it.n, 1u64])").accepted();
    summed("asks.flat_map(|it| [it.n, 1u64]).unordered() MOVE").accepted();
    let twice = "asks.key_by(|it| it.n).arrival_order().scan(|| 0u64, |_, it, out| { out.push(it.n); out.push(1u64) })";
    all_refused(vec![
        ("of a flat_map", summed("asks.flat_map(|it| [it.n, 1u64]) MOVE"), TORN),
        ("of a scan", summed(&format!("{twice}.values() MOVE")), TORN),
        ("of a join", summed("asks.map(|it| (it.n, ())).join(asks.map(|it| (it.n, 1u64))).map(|(n, _)| n) MOVE"), TORN),
        ("of a fork", summed("asks.map(|it| it.n).union(asks.map(|_| 1u64)) MOVE"), TORN),
        ("of two copies of a fork", summed("asks.map(|it| it.n).union(asks MOVE.map(|_| 1u64))"), TORN),
    ]);
}

#[test]
fn exclusive_filters_yield_one_result() {
    for (one, other) in [
        ("it.n < 5", "it.n >= 5"),
        ("it.n == 1 || it.n == 2", "it.n == 3"),
        ("it.n > 0 && it.x < 1.0", "!(it.x < 1.0)"),
        ("matches!(it.kind, Kind::Put(_))", "matches!(it.kind, Kind::Get)"),
        ("it.side == Side::Left", "it.side == Side::Right"),
        ("it.note.is_some()", "it.note.is_none()"),
    ] {
        filtered(one, other).accepted();
    }
    all_refused(vec![
        ("both keep 5", filtered("it.n <= 5", "it.n >= 5"), TORN),
        ("both keep 2", filtered("it.n == 1 || it.n == 2", "it.n == 0x2"), TORN),
        ("both keep NaN", filtered("!(it.x < 1.0)", "!(it.x >= 1.0)"), TORN),
        ("both keep 3", filtered("{ if it.n == 3 { return true; } it.n == 1 }", "it.n == 3"), TORN),
        ("both are unknown", filtered("it.n.isqrt() == 1", "it.n.ilog2() != 1"), TORN),
    ]);
}

#[test]
fn a_commit_covers_all_state_of_its_input() {
    let stored = |numbers: &str, commit: &str| {
        let statements = format!("let numbers: u64 = {numbers}; let answers = numbers SUM.send(front); {commit}");
        case(LAZY, &statements)
    };
    let receipts = r#"#[synced] let receipts = asks.map(|_| 0u64).send(front);
        clients.output("receipts", receipts.map(|(_, n)| (ClientId::new(0), n)));"#;
    let synced = |sums: &str| case(LAZY, &format!("let sums: u64 = {sums}; #[synced] let answers = sums.send(front);"));
    stored("asks.map(|it| it.n)", &receipts.replace("asks", "asks MOVE")).accepted();
    synced("asks.map(|it| it.n) MOVE SUM MOVE").accepted();
    let (moved, early) = ("asks.map(|it| it.n) MOVE", "may leave before the state");
    let unrelated = receipts.replace("asks.map(|_| 0u64)", "asked.map(|it| it.n).broadcast(store)");
    let mut flushed = stored("asks.map(|it| it.n)", &unrelated);
    let aside = flushed.plan.to_string().replace("broadcast(store).send", "broadcast(store).gather(aside).send");
    flushed = Case::new(&flushed.source.to_string(), &aside, &[]);
    all_refused(vec![
        ("a receipt beside the state", stored(moved, receipts), early),
        ("`ready` beside the state", stored(moved, "let _ready = asks.map(|_| 0u64).ready();"), early),
        ("two rows of one input", synced("asks.flat_map(|it| [it.n, 1u64]).unordered() MOVE SUM"), early),
        ("a state behind a state", synced("asks.map(|it| it.n) SUM MOVE SUM"), early),
        ("a flush on a channel of its own", flushed, "relies on one log"),
    ]);
}
