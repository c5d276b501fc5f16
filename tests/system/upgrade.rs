//! Durable processes are replaced by another version of their program, or by another plan of it, and go on with their state.

mod compiled;
mod domains;
mod examples;
mod keys;
pub mod poison;
mod tables;
mod versions;
mod wrong_plans;

use crate::program::serve;
use crate::support::runs::{cache, runner, wait_until};
use crate::support::{Run, changed, command, fresh, names_in, read, run, scratch, suki_opt, utf8};
use harness::{Gateway, Signal, run_cleanly, under_load};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use suki_cost_model::Profile;

/// A shop counts what it has sold.
const SHOP: &str = "
use std::collections::BTreeSet;
struct Order { id: u64, item: u32, count: u32 }
struct Stock { sold: u32, last: Size }
enum Size { Small, Large(u32) }
process shop;
external clients;
let orders = clients.input::<Order>(\"orders\").send(shop);
let sold = orders.key_by(|(_, order)| order.item)
    .arrival_order()
    .scan(|| Stock { sold: 0, last: Size::Small }, |stock, (client, order), out| {
        stock.sold += order.count;
        stock.last = if order.count > 5 { Size::Large(order.count) } else { Size::Small };
        out.push((client, (order.id, stock.sold)));
    });
clients.output(\"totals\", sold.values());
let firsts = orders.arrival_order().scan(|| BTreeSet::<u32>::new(), |items, (client, order), out| {
    if items.insert(order.item) { out.push((client, order.item)); }
});
clients.output(\"firsts\", firsts);
let seen = orders.map(|(_, order)| order.id).unique();
clients.output(\"new\", seen.map(|id| (ClientId::new(0), id)));
";

/// The next version of it. Fields are wider, called otherwise, and new; so is the first variant, and a stream.
const CHANGES: [(&str, &str); 7] = [
    ("Stock { sold: u32,", "Stock { #[default(3)] spare: u8, #[was(sold)] total: u64, returned: Option<u64>,"),
    ("{ Small, Large(u32) }", "{ Huge, Large(u64), Small }"),
    ("Stock { sold: 0,", "Stock { spare: 0, total: 0, returned: None,"),
    ("stock.sold += order.count;", "stock.total += order.count as u64;"),
    ("Size::Large(order.count)", "Size::Large(order.count as u64)"),
    ("stock.sold)", "stock.total + stock.spare as u64 * 100)"),
    (
        "let seen",
        "let items = orders.map(|(_, order)| order.item).unique();
clients.output(\"items\", items.map(|item| (ClientId::new(0), item)));
let seen",
    ),
];

/// An empty folder for states.
fn states(name: &str) -> PathBuf {
    fresh(&format!("upgrade-{name}"))
}

/// Returns the text of the plan of `file` for so many machines, which must contain `mark`.
#[track_caller]
fn plan_of(file: impl AsRef<Path>, machines: &str, mark: &str) -> String {
    suki_opt(&[utf8(file.as_ref()), "--emit", "ir", "--max-machines", machines]).prints(0, &[mark]).stdout
}

/// Returns an input of a script, which waits for its answer.
fn input(port: &str, value: impl Into<Value>) -> Value {
    json!({"port": port, "value": value.into(), "wait": true})
}

/// Plays inputs to a program that goes on with `data`; what came, by port.
#[track_caller]
fn played(file: &Path, data: &Path, inputs: &[Value]) -> BTreeMap<String, Vec<Value>> {
    let lines: Vec<String> = inputs.iter().map(ToString::to_string).collect();
    let name = file.file_stem().expect("it has a name").to_string_lossy().into_owned();
    let script = scratch(&format!("{name}-{}.jsonl", inputs.len()), lines.join("\n"));
    let args = [utf8(file), "--plan", "source", "--data", utf8(data), "--script", utf8(&script)];
    let run = run_cleanly(&mut runner(&args)).succeeds();
    let mut outputs: BTreeMap<String, Vec<Value>> = BTreeMap::new();
    for line in run.stdout.lines() {
        let line: Value = serde_json::from_str(line).expect("it is JSON");
        outputs.entry(line["port"].as_str().unwrap_or_default().into()).or_default().push(line["value"].clone());
    }
    outputs
}

fn order(id: u64, item: u32, count: u32) -> Value {
    input("orders", json!({"id": id, "item": item, "count": count}))
}

/// `suki-opt upgrade` and `migrate`, with the cache of all tests.
fn asked(args: &[&str]) -> Run {
    run(command(&[args, &["--message-format", "json"]].concat()).env("SUKI_CACHE", cache()))
}

/// Returns the flags that select a file as written, and the quickest build.
fn as_written(file: &Path) -> [&str; 5] {
    [utf8(file), "--plan", "source", "--build", "dev"]
}

/// Runs `suki-opt upgrade` to a file as written.
fn upgraded(data: &Path, file: &Path, flags: &[&str]) -> Run {
    asked(&[&["upgrade", utf8(data)], &as_written(file)[..], flags].concat())
}

/// Runs `suki-opt migrate` to a file as written.
fn migrated(data: &Path, file: &Path, flags: &[&str]) -> Run {
    asked(&[&["migrate", utf8(data), "--to"], &as_written(file)[..], flags].concat())
}

/// What becomes of each stream.
fn outcomes(run: &Run) -> BTreeMap<String, (String, String)> {
    let said = run.json();
    let streams = said["streams"].as_array().into_iter().flatten();
    let text = |value: &Value| value.as_str().unwrap_or_default().to_string();
    streams.map(|row| (text(&row["name"]), (text(&row["outcome"]), text(&row["why"])))).collect()
}

/// States that are a `Vec` with initial elements, in each operator that can have one.
const LISTS: &str = "
process server;
external clients;
tick round at server;
let numbers = clients.input::<u64>(\"numbers\").send(server).arrival_order();
let sums = numbers.scan(|| vec![0u64; 2], |sums: &mut Vec<u64>, (client, n), out| {
    sums[0] += n;
    out.push((client, sums.clone()));
});
clients.output(\"sums\", sums);
let batch = numbers.batch(round);
let all = batch.persist().fold(|| vec![9u64], |all: &mut Vec<u64>, (_, n)| all.push(n));
let before = all.defer_tick(|| vec![8u64]);
let lists = batch.cross_singleton(all).cross_singleton(before);
clients.output(\"lists\", lists.map(|(((client, _), all), before)| (client, (all.clone(), before.clone()))).all_ticks());
";

#[test]
#[ignore = "slow: builds its own programs"]
fn saved_lists_replace_their_initial_elements() {
    let data = states("lists");
    let check = |name: &str, text: &str, number: u64, expected: Value| {
        let outputs = played(&scratch(name, text), &data, &[input("numbers", number)]);
        assert_eq!(json!([outputs["sums"][0], outputs["lists"][0]]), expected);
    };
    check("lists.ir", LISTS, 1, json!([[1, 0], [[9, 1], [8]]]));
    check("lists.ir", LISTS, 2, json!([[3, 0], [[9, 1, 2], [9, 1]]]));
    let renamed = changed(LISTS, &[("let sums", "let totals"), ("\", sums)", "\", totals)")]);
    check("lists2.ir", &renamed, 4, json!([[7, 0], [[9, 1, 2, 4], [9, 1, 2]]]));
    // Another operator under the same name must not discard the state silently.
    let fold = "fold(|| vec![9u64], |all: &mut Vec<u64>, (_, n)| all.push(n))";
    let counted = scratch("lists3.ir", changed(&renamed, &[(fold, "count()"), ("|| vec![8u64]", "|| 0")]));
    let refused = upgraded(&data, &counted, &["--dry-run"]);
    assert!(
        refused.code == 1 && outcomes(&refused)["all:fold"].1.contains("`--drop all:fold` discards it"),
        "{refused:?}"
    );
}

#[test]
fn a_folder_without_states_is_refused_before_anything_is_built() {
    let data = states("no-states");
    std::fs::create_dir_all(data.join("other")).expect("a folder");
    // Nothing can be built without cargo.
    run(command(&["upgrade", utf8(&data), "examples/kvs.ir", "--dry-run"]).env("PATH", ""))
        .exits(2, "contains no state of durable processes");
}

#[test]
fn a_shop_gets_new_versions() {
    let data = states("shop");
    let first = scratch("shop.ir", SHOP);
    let outputs = played(&first, &data, &[order(1, 7, 3), order(2, 8, 9)]);
    assert_eq!(outputs["totals"], [json!([1, 3]), json!([2, 9])]);
    let second = scratch("shop2.ir", changed(SHOP, &CHANGES));
    let outputs = played(&second, &data, &[order(1, 7, 2), order(3, 8, 1)]);
    assert_eq!(outputs["totals"], [json!([1, 305]), json!([3, 310])]);
    assert_eq!((&outputs["new"][..], &outputs["items"][..]), (&[Value::from(3)][..], &[7, 8].map(Value::from)[..]));
    assert!(!outputs.contains_key("firsts"), "a set is a state, too: {outputs:?}");
    // A stream is gone, and another one is called otherwise.
    let gone = changed(
        &read(&second),
        &[
            ("let seen = orders.map(|(_, order)| order.id).unique();\n", ""),
            ("clients.output(\"new\", seen.map(|id| (ClientId::new(0), id)));\n", ""),
            ("let sold", "let totals"),
            ("\"totals\", sold.values()", "\"totals\", totals.values()"),
        ],
    );
    let other = changed(
        &gone,
        &[
            ("order.item).unique()", "order.item.to_string()).unique()"),
            ("(ClientId::new(0), item)", "(ClientId::new(0), item.len())"),
        ],
    );
    let (third, other) = (scratch("shop3.ir", gone), scratch("shop4.ir", other));
    let upgrade = |file: &Path, more: &[&str]| upgraded(&data, file, more);
    let refused = upgrade(&other, &[]);
    let found = outcomes(&refused);
    assert_eq!(
        (refused.code, found["totals"].0.as_str(), found["seen"].0.as_str()),
        (1, "same", "refused"),
        "{found:?}"
    );
    assert!(found["seen"].1.contains("--drop seen"), "{found:?}");
    assert!(found["items"].1.starts_with("`u32` is now `String`: invalid type: integer `"), "{found:?}");
    assert_eq!(upgrade(&third, &[]).code, 1);
    // Renamed and changed at once.
    let sums = changed(
        &read(&third),
        &[("let totals", "let sums"), ("totals.values()", "sums.values()"), ("* 100)", "* 1000)")],
    );
    let more = ["--dry-run", "--drop", "seen"];
    let sums = scratch("shop5.ir", sums);
    let refused = upgrade(&sums, &more);
    assert!(refused.code == 1 && outcomes(&refused)["sold"].1.contains("--rename sold=NEW"), "{refused:?}");
    let renamed = upgrade(&sums, &[&more[..], &["--rename", "sold=sums"]].concat());
    assert_eq!((renamed.code, outcomes(&renamed)["sums"].0.as_str()), (0, "changed"), "{renamed:?}");
    let unknown = upgrade(&sums, &[&more[..], &["--rename", "sold=sums", "--rename", "cold=heat"]].concat());
    assert_eq!((unknown.code, outcomes(&unknown)["cold"].0.as_str()), (1, "refused"), "{unknown:?}");
    let dropped = upgrade(&third, &["--drop", "seen"]);
    assert_eq!((dropped.code, outcomes(&dropped)["seen"].0.as_str()), (0, "dropped"), "{dropped:?}");
    let outputs = played(&third, &data, &[order(4, 7, 1)]);
    assert_eq!(outputs["totals"], [json!([4, 306])]);
    // What was dropped is there again, and what has happened since is not.
    run(&mut command(&["upgrade", utf8(&data), "--back"])).exits(0, "rolled back");
    let outputs = played(&second, &data, &[order(3, 7, 1), order(5, 7, 1)]);
    assert_eq!(outputs["totals"], [json!([3, 306]), json!([5, 307])]);
    assert_eq!(outputs["new"], [Value::from(5)]);
}

#[test]
#[ignore = "slow: builds its own programs"]
fn registers_are_divided_over_parts_and_put_together_again() {
    let data = states("kvs");
    let plan = plan_of("examples/kvs.ir", "4", "helper server_part of server[4];");
    let (one, several) = (scratch("registers.ir", read("examples/kvs.ir")), scratch("registers4.ir", &plan));
    let request = |seq: u64, key: u64, op: Value| json!({"port": "requests", "client": key % 3, "value": {"seq": seq, "key": key, "op": op}, "wait": key.is_multiple_of(9)});
    let puts: Vec<Value> = (0..200).map(|key| request(key, key, json!({"Put": key * 7}))).collect();
    assert_eq!(played(&one, &data, &puts)["replies"].len(), 200);
    // Reading a missing key leaves its register at the initial value, which needs no entry.
    let misses: Vec<Value> = (200..500).map(|key| request(key, key, "Get".into())).collect();
    assert_eq!(played(&one, &data, &misses)["replies"].len(), 300);
    let shown = upgraded(&data, &several, &["--dry-run"]).json();
    assert_eq!(shown["streams"][0]["entries"], 200, "{shown}");
    let gets: Vec<Value> = (0..200).map(|key| request(1_000 + key, key, "Get".into())).collect();
    for file in [&several, &one] {
        let mut replies = played(file, &data, &gets).remove("replies").expect("there are some");
        replies.sort_by_key(|reply| reply["seq"].as_u64());
        let values: Vec<Option<u64>> = replies.iter().map(|reply| reply["value"].as_u64()).collect();
        assert_eq!(values, (0..200).map(|key| Some(key * 7)).collect::<Vec<_>>());
    }
    // The same into another folder.
    let out = states("kvs4");
    let migrate = migrated(&data, &several, &["--out", utf8(&out)]);
    assert_eq!((migrate.code, outcomes(&migrate)["answered"].0.as_str()), (0, "same"), "{migrate:?}");
    assert_eq!(played(&several, &out, &gets)["replies"].len(), 200);
}

/// Callers write all the time, and remember what was acknowledged. The service gets four parts after a crash, then one again; and
/// both once more while it runs, and a version with the same messages: then nobody is refused.
#[test]
#[ignore = "slow: builds its own programs"]
fn a_service_grows_and_shrinks_under_load() {
    const WRITERS: u64 = 4;
    const KEYS: u64 = 25;
    let data = states("service");
    let plan = plan_of("examples/kvs.ir", "4", "helper server_part of server[4];");
    let (one, several) = (scratch("store.ir", read("examples/kvs.ir")), scratch("store4.ir", &plan));
    let closure = changed(&plan, &[("Op::Get => *register,", "Op::Get => register.clone(),")]);
    let next = scratch("store4b.ir", closure);
    let mut service = serve(&one, &data);
    let gateway: Mutex<Gateway> = Mutex::new(service.gateway().clone());
    let (refused, answered) = (AtomicU64::new(0), [0; WRITERS as usize].map(AtomicU64::new));
    // Waits until each writer has written all its keys again.
    let progress = || {
        for (count, before) in answered.each_ref().map(|count| (count, count.load(Ordering::Relaxed))) {
            wait_until("writes", || count.load(Ordering::Relaxed) > before + KEYS);
        }
    };
    let write = |writer: u64, is_over: &dyn Fn() -> bool| {
        // By key: the last value that was acknowledged, and the last that was sent.
        let mut written = vec![(0, 0); KEYS as usize];
        for value in (1..).take_while(|_| !is_over()) {
            let key = value % KEYS;
            written[key as usize].1 = value;
            let gateway = gateway.lock().expect("no thread panics").clone();
            match gateway.try_call(&json!({"key": writer * KEYS + key, "op": {"Put": value}})) {
                Some(_) => {
                    written[key as usize].0 = value;
                    answered[writer as usize].fetch_add(1, Ordering::Relaxed);
                }
                None => {
                    refused.fetch_add(1, Ordering::Relaxed);
                    std::thread::sleep(Duration::from_millis(10));
                }
            }
        }
        written
    };
    let (all_written, ()) = under_load(WRITERS, write, || {
        for (file, signal) in [(&several, Signal::KILL), (&one, Signal::INT), (&several, Signal::INT)] {
            progress();
            service.stop(signal);
            service = serve(file, &data);
            *gateway.lock().expect("no thread panics") = service.gateway().clone();
        }
        let live = |file: &Path| migrated(&data, file, &["--live"]);
        progress();
        refused.store(0, Ordering::Relaxed);
        let other = live(&scratch("other.ir", SHOP));
        assert_eq!((other.code, outcomes(&other)["answered"].0.as_str()), (1, "refused"), "{other:?}");
        for (file, outcome) in [(&one, "same"), (&next, "changed"), (&several, "changed")] {
            let changed = live(file);
            assert_eq!((changed.code, outcomes(&changed)["answered"].0.as_str()), (0, outcome), "{changed:?}");
            progress();
        }
        assert_eq!(refused.load(Ordering::Relaxed), 0, "callers wait");
        let profile = scratch("service.profile.toml", "");
        let of_service = ["profile", utf8(&one), "--data", utf8(&data), "--build", "dev", "--out", utf8(&profile)];
        asked(&of_service).succeeds();
        // Each request has one reply, whichever part gives it.
        let measured = Profile::parse(&std::fs::read_to_string(&profile).expect("it was written")).expect("a profile");
        let rate = |name: &str| measured.streams.get(name).and_then(|stream| stream.rate);
        assert_eq!(["requests", "answered", "replies"].map(rate), [Some(1.0); 3], "{measured:?}");
    });
    for (writer, written) in (0..).zip(all_written) {
        for (key, (acknowledged, sent)) in (0..).zip(written) {
            let found = service.call(&json!({"key": writer * KEYS + key, "op": "Get"}));
            let value = found["value"].as_u64().unwrap_or(0);
            assert!(acknowledged > 0 && (acknowledged..=sent).contains(&value), "{value}: {acknowledged}, {sent}");
        }
    }
    service.stop(Signal::INT);
    let names = names_in(&data, "");
    assert!(names.contains(&"server_part-0-3".into()) && names.contains(&"before".into()), "{names:?}");
}
