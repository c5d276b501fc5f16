//! The places at which each operator may run, given the order of its input: the root process, an unpartitioned helper (`aside`),
//! partitions by key (`key`), arbitrary partitions (`any`), or all partitions (`all`). Processes and cluster members behave alike.

use crate::support::world::World;
use suki_ir::LocationKind;
use suki_rewrites::{Distribution, Role};

/// An operator, as text behind `x`, with what makes an output of its result.
struct Row {
    operator: &'static str,
    output: &'static str,
    /// For an input without order, in order per key, in one order. `-`: the language has no such program.
    places: [&'static str; 3],
    /// Why it is nowhere else.
    because: &'static str,
}

const fn row(operator: &'static str, output: &'static str, places: [&'static str; 3], because: &'static str) -> Row {
    Row { operator, output, places, because }
}

const EVERYWHERE: &str = "home aside key any all";
const SEQUENCE: &str = "a sequence is at one instance, in parts by a key, or all of it at every one";
const EFFECT: &str = "every one would do it again";
const WHOLE: &str = "it is made of all elements";

/// Elements are `(ClientId, (u64, u64))`; those of a keyed stream have the client as their key.
const ROWS: &[Row] = &[
    row(".map(|(c, (k, v))| (c, (v, k)))", "", [EVERYWHERE, "-", "home aside key all"], SEQUENCE),
    row(".filter(|(_, (k, v))| k > v)", "", [EVERYWHERE, "-", "home aside key all"], SEQUENCE),
    row(".filter_map(|(c, (k, v))| (k > v).then_some((c, k)))", "", [EVERYWHERE, "-", "home aside key all"], SEQUENCE),
    row(
        ".flat_map(|(c, (k, v))| vec![(c, k), (c, v)])",
        "",
        ["home aside any all", "-", "home aside all"],
        "keys are followed through single elements only",
    ),
    row(".key_by(|(_, (k, _))| *k)", ".values()", [EVERYWHERE, "-", "home aside key all"], SEQUENCE),
    row(".values()", "", ["-", "home aside any all", "-"], "an order per key is where the key says, not the value"),
    row(".keys()", ".map(|c| (c, 0u64))", ["-", EVERYWHERE, "-"], ""),
    row(".entries()", ".map(|(_, x)| x)", ["-", EVERYWHERE, "-"], ""),
    row(".unordered()", "", [EVERYWHERE, EVERYWHERE, "home aside key all"], SEQUENCE),
    row(".union(other)", "", [EVERYWHERE, "-", EVERYWHERE], ""),
    row(
        ".join(other)",
        ".map(|(c, (x, _))| (c, x))",
        ["home aside key any", "-", "home aside key any"],
        "it is copied behind",
    ),
    row(
        ".join(other).until(mark, |_| 0u64)",
        ".map(|(c, (x, _))| (c, x))",
        ["home aside key", "-", "home aside key"],
        "beside replicas each part would forget at another time",
    ),
    row(
        ".cross_product(other)",
        ".map(|(x, _)| x)",
        ["home aside any", "-", "home aside any"],
        "a pair has no key of its own",
    ),
    row(".unique()", "", ["home aside key", "-", "home aside key"], "copies meet only under a key"),
    row(".arrival_order()", "", ["home aside key"; 3], "an order that nothing reads as a whole is chosen for each key"),
    row(
        ".scan(|| 0u64, |n, x, out| { *n += 1; out.push(x); })",
        "",
        ["-", "home aside key", "home aside"],
        "the state is for the whole stream, or for a key",
    ),
    row(".deal(others)", ".map(|(_, x)| x)", ["-", "-", "home aside"], "turns are taken at one place"),
    row(
        ".map(|(_, (k, _))| Max::new(k)).merge()",
        ".snapshot(t).map(|top| (ClientId(0), top.clone())).all_ticks()",
        ["home aside", "-", "home aside"],
        WHOLE,
    ),
    row(".persist_to(\"log\")", "", ["home aside key any", "home aside key", "home aside key"], EFFECT),
    row(".inspect(|x| format!(\"{x:?}\"))", "", ["home aside key any", "home aside key", "home aside"], EFFECT),
    row(".batch(t).all_ticks()", "", ["home aside", "-", "home aside"], "a tick group is whole"),
    row(".count()", ".snapshot(t).map(|n| (ClientId(0), *n)).all_ticks()", ["home aside", "-", "home aside"], WHOLE),
];

fn program(row: &Row, order: usize, cluster: bool) -> String {
    let (place, input) = if cluster {
        ("cluster a[3];", ".input::<(MemberId<a>, (u64, u64))>(PORT).demux(a)")
    } else {
        ("process a;", ".input::<(u64, u64)>(PORT).send(a)")
    };
    let [from, other, mark] = ["in", "other", "mark"].map(|port| input.replace("PORT", &format!("{port:?}")));
    let ordered = ["", ".key_by(|(c, _)| *c).arrival_order()", ".arrival_order()"][order];
    let (operator, output) = (row.operator, row.output);
    let keyed = if order == 1 && !["values", "keys", "entries"].iter().any(|name| operator.contains(name)) {
        ".values()"
    } else {
        ""
    };
    format!(
        "{place} cluster others[2]; external clients; tick t at a;
        let x = clients{from}{ordered};
        let other = clients{other};
        let mark = clients{mark}.map(|(_, (k, _))| k);
        let y = x{operator};
        clients.output(\"out\", y{keyed}{output});
        clients.output(\"product\", other.cross_product(y{keyed}{output}).map(|(x, _)| x));
        clients.output(\"marks\", mark.map(|k| (ClientId(0), k)));
        workload {{ observe(\"out\", bag); observe(\"product\", bag); }}"
    )
}

/// Where some plan executes `y`.
fn places(text: &str) -> String {
    let (program, diagnostics) = suki_ir::parse(text);
    let (_, inferred) = suki_ir::infer(&program);
    if let Some(error) = diagnostics.iter().chain(&inferred).find(|found| found.is_error()) {
        return format!("- {}", error.message);
    }
    let world = World::of(text, &[]);
    let mut found: Vec<&str> = Vec::new();
    for (site, _) in world.executions("y") {
        assert!(!matches!(world.program.location(site.place.role.domain()).kind, LocationKind::External));
        found.push(match (&site.place.role, &site.place.distribution) {
            (Role::Root(_), _) => "1 home",
            (Role::Solo(..), _) => "2 aside",
            (_, Distribution::Hash(_)) => "3 key",
            (_, Distribution::Any | Distribution::One) => "4 any",
            (_, Distribution::Replicated) => "5 all",
        });
    }
    found.sort_unstable();
    found.dedup();
    found.iter().map(|place| &place[2..]).collect::<Vec<_>>().join(" ")
}

#[test]
fn operators_by_order_and_place() {
    let mut wrong = Vec::new();
    for row in ROWS {
        for (order, expect) in row.places.iter().enumerate() {
            for cluster in [false, true] {
                let found = places(&program(row, order, cluster));
                let same = if *expect == "-" { found.starts_with('-') } else { found == *expect };
                if !same {
                    let order = ["no order", "per key", "one order"][order];
                    let place = if cluster { "members" } else { "a process" };
                    let because = row.because;
                    wrong.push(format!("{} {order} at {place}: {found}; expected {expect}: {because}", row.operator));
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
