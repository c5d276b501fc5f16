//! Requests between programs, as real processes: the cart of `examples/ask` asks the inventory while both are killed.
//!
//! The inventory numbers the reservations of each item, so a lost or repeated request leaves a gap in the receipts.

use crate::program::Compiled;
use crate::support::runs::runner;
use crate::support::{command, fresh, in_rust, numbered, root, run, scratch, suki_opt};
use harness::{Service, Signal, under_load};
use serde_json::{Value, json};
use std::fs;
use std::path::Path;
use std::thread::{scope, sleep};
use std::time::Duration;

/// Serves `program` in a working directory that it may share with another, over HTTP if it is a cart.
///
/// `name` selects the example in a Rust executable.
#[track_caller]
pub fn start(program: &Path, name: &str, folder: &Path, flags: &[&str]) -> Service {
    fs::create_dir_all(folder).expect("the folder can be created");
    let gateway: &[&str] = if name == "cart" { &["--http", "0"] } else { &[] };
    let plan = Some(folder.join(format!("{name}.plan"))).filter(|plan| plan.exists());
    let mut command = runner(&[&[&*program.to_string_lossy()], gateway, flags].concat());
    Service::of(command.envs(plan.map(|plan| ("SUKI_PLAN", plan))).env("EXAMPLE", name).current_dir(folder))
}

/// Checks out `count` of an item. Returns the lines of the receipt without the item.
#[track_caller]
fn checkout(cart: &Service, item: &str, count: usize) -> Vec<Value> {
    let receipt = cart.call_at("checkout", &json!({ "items": vec![item; count] }));
    let lines = receipt["lines"].as_array().expect("a receipt has lines");
    assert!(lines.iter().all(|line| line[0] == item));
    lines.iter().map(|line| line[1].clone()).collect()
}

const AS_WRITTEN: [&str; 2] = ["--plan", "source"];
const PARTITIONED: [&str; 2] = ["--max-machines", "4"];

/// Starts a durable program that writes snapshots often. Its addresses are in the folder of its name.
fn durable(program: &Path, name: &str, folder: &Path, plan: [&str; 2]) -> Service {
    // A Rust program runs the plan that it has stored.
    if plan == PARTITIONED && program.extension().is_none() {
        fs::create_dir_all(folder).expect("the folder can be created");
        let planner = Compiled { executable: program.into(), plan: folder.join(format!("{name}.plan")) };
        run(planner.command(&["plan", "--durable"]).args(plan).env("EXAMPLE", name)).succeeds();
    }
    let data = format!("{name}-state");
    start(program, name, folder, &[&["--serve", name, "--data", &data, "--log-bytes", "65536"], &plan[..]].concat())
}

fn reserved(serials: std::ops::Range<u64>) -> Vec<Value> {
    serials.map(|serial| json!({ "Reserved": serial })).collect()
}

fn sorted(mut lines: Vec<Value>) -> Vec<Value> {
    lines.sort_by_key(|line| line["Reserved"].as_u64());
    lines
}

/// Checks out from several threads while `disturb` runs, and then checks that no reservation is lost or repeated.
fn check_exactly_once(cart: &Service, item: &str, disturb: impl FnOnce()) {
    let shop = |shopper: u64, is_over: &dyn Fn() -> bool| {
        let (item, mut count) = (format!("{item} {shopper}"), 0);
        while !is_over() {
            assert_eq!(sorted(checkout(cart, &item, 20)), reserved(count..count + 20));
            count += 20;
        }
        assert_eq!(checkout(cart, &item, 1), reserved(count..count + 1));
    };
    under_load(4, shop, disturb);
}

fn check_kills(programs: [&Path; 2], test: &str, kills: u64) {
    let folder = fresh(test);
    // The inventory is built first, so that it starts again within the gateway's timeout.
    durable(programs[1], "inventory", &folder, PARTITIONED).stop(Signal::INT);
    let cart = durable(programs[0], "cart", &folder, AS_WRITTEN);
    cart.await_log("cannot ask: `inventory`");
    let inventory = scope(|threads| {
        let early = threads.spawn(|| checkout(&cart, "early", 3));
        assert_eq!(checkout(&cart, "nothing", 0), reserved(0..0));
        assert_eq!(cart.signal(Signal::KILL, "/bin/carts").min(1), 1);
        let inventory = durable(programs[1], "inventory", &folder, PARTITIONED);
        assert_eq!(sorted(early.join().expect("it is answered")), reserved(0..3));
        inventory
    });
    assert!(inventory.processes("/bin/stock").len() > 2, "the plan partitions the inventory");
    assert_eq!(sorted(checkout(&cart, "", 3_000)), reserved(0..3_000));
    assert_eq!(sorted(checkout(&cart, &"long".repeat(300_000), 2)), reserved(0..2));
    check_exactly_once(&cart, "killed", || {
        for round in 0..kills {
            sleep(Duration::from_millis(250 + round * 37 % 100));
            if round % 3 != 1 {
                cart.signal(Signal::KILL, "/bin/carts");
            }
            if round % 3 != 0 {
                inventory.signal(Signal::KILL, "/bin/stock");
            }
        }
    });
    let snapshots = fs::read_dir(folder.join("cart-state/carts-0-0")).expect("it exists").flatten();
    assert!(snapshots.into_iter().any(|file| file.file_name().to_string_lossy().starts_with("state.")));
}

#[test]
#[ignore = "slow: kills processes under load"]
fn requests_of_rust_programs_take_effect_once_across_kills() {
    let program = in_rust("suki-ask");
    check_kills([&program, &program], "ask-rust", 12);
}

#[test]
#[ignore = "slow: builds two programs"]
fn requests_of_generated_programs_take_effect_once_across_kills() {
    let [cart, inventory] = ["cart", "inventory"].map(|name| root().join(format!("examples/ask/{name}.ir")));
    check_kills([&cart, &inventory], "ask-ir", 6);
}

#[test]
#[ignore = "campaign: many kills, between the two back ends"]
fn long_campaign_of_requests_between_back_ends() {
    let [cart, inventory] = ["cart", "inventory"].map(|name| root().join(format!("examples/ask/{name}.ir")));
    check_kills([&cart, &in_rust("suki-ask")], "ask-ir-rust", 100);
    check_kills([&in_rust("suki-ask"), &inventory], "ask-rust-ir", 100);
}

#[test]
#[ignore = "slow: migrates a running service"]
fn requests_take_effect_once_while_the_callee_changes_its_plan() {
    let (program, folder) = (in_rust("suki-ask"), fresh("ask-plans"));
    let inventory = durable(&program, "inventory", &folder, PARTITIONED);
    assert!(inventory.processes("/bin/stock").len() > 2, "the plan partitions the inventory");
    let cart = durable(&program, "cart", &folder, AS_WRITTEN);
    check_exactly_once(&cart, "moved", || {
        let mut migrate = command(&["migrate", "inventory-state", "--to", &program.to_string_lossy(), "--live"]);
        run(migrate.args(AS_WRITTEN).env("EXAMPLE", "inventory").current_dir(&folder)).succeeds();
    });
}

/// Each upgrade first runs the old executable on a copy of the state, which has the sessions of the running cart.
#[test]
#[ignore = "slow: waits for processes"]
fn requests_take_effect_once_while_the_asker_is_upgraded() {
    let (program, folder) = (in_rust("suki-ask"), fresh("ask-dry-run"));
    let [_inventory, cart] = ["inventory", "cart"].map(|name| durable(&program, name, &folder, AS_WRITTEN));
    check_exactly_once(&cart, "copied", || {
        for number in 1..=3 {
            let next = numbered(&program, "ask", number);
            let mut migrate = command(&["migrate", "cart-state", "--live", "--to"]);
            run(migrate.arg(next).args(AS_WRITTEN).current_dir(&folder)).succeeds();
        }
    });
}

/// Crashes an inventory that has a request in its socket, and starts one without its state.
fn check_undecided(test: &str, flags: &[&str]) {
    let (program, folder) = (in_rust("suki-ask"), fresh(test));
    let serve = || start(&program, "inventory", &folder, &[&["--serve", "inventory"], flags, &AS_WRITTEN].concat());
    let (mut inventory, cart) = (serve(), durable(&program, "cart", &folder, AS_WRITTEN));
    assert_eq!(checkout(&cart, "tea", 1), reserved(0..1));
    assert_eq!(inventory.signal(Signal::STOP, "/bin/stock"), 1);
    scope(|threads| {
        let lost = threads.spawn(|| checkout(&cart, "tea", 1));
        // Empty checkouts follow the request through the gateway and the log, and need no inventory.
        (0..50).for_each(|_| drop(checkout(&cart, "nothing", 0)));
        inventory.crash();
        let _ = fs::remove_dir_all(folder.join("state"));
        let _inventory = serve();
        assert_eq!(lost.join().expect("it is answered"), [json!("Unknown")]);
        assert_eq!(checkout(&cart, "tea", 1), reserved(0..1), "the request was not repeated");
    });
    cart.await_log("`Undecided`");
}

#[test]
#[ignore = "slow: waits for processes"]
fn a_callee_without_the_session_leaves_a_request_undecided() {
    check_undecided("ask-volatile", &["--in-memory"]);
    check_undecided("ask-wiped", &["--data", "state"]);
}

#[test]
#[ignore = "slow: waits for processes"]
fn a_mismatched_callee_is_reported_and_gets_no_request() {
    let (program, folder) = (in_rust("suki-ask"), fresh("ask-mismatch"));
    let cart = durable(&program, "cart", &folder, AS_WRITTEN);
    cart.await_log("start it with `--serve inventory`, or set SUKI_MEMBERSHIP_INVENTORY");
    let serve = |name| start(&program, name, &folder, &["--serve", "inventory", "--in-memory", "--plan", "source"]);
    scope(|threads| {
        let waiting = threads.spawn(|| checkout(&cart, "tea", 1));
        for (name, expected) in [
            ("other_ports", "it has no input `reserve`; its inputs are: take"),
            ("other_types", "its input `reserve` has the type `u64`, but `ask` has `{ id: u64, item: String }`"),
        ] {
            let mut stranger = serve(name);
            cart.await_log(expected);
            stranger.stop(Signal::INT);
        }
        let _inventory = serve("inventory");
        assert_eq!(waiting.join().expect("it is answered"), reserved(0..1));
    });
}

const CART: &str = "examples/ask/cart.ir";

#[test]
fn a_plan_has_each_ask_once_in_the_root_process() {
    let planned = suki_opt(&[CART, "--max-machines", "20", "--emit", "ir"]);
    let plan = suki_ir::parse(&planned.stdout).0;
    let streams = suki_ir::infer(&plan).0;
    let asks = plan.operator_ids().filter(|id| suki_ir::ask::is_ask(&plan.operator(*id).op));
    let locations: Vec<&str> = asks.map(|id| plan.location(streams[id.index()].at).name.as_str()).collect();
    assert_eq!(locations, ["carts"], "{planned:?}");
}

#[test]
fn commands_that_cannot_reach_a_callee_refuse() {
    for args in [&["simulate", CART][..], &["verify", CART]] {
        suki_opt(args).fails("asks another, `inventory`");
    }
}

#[test]
fn an_ask_in_an_epoch_gets_one_error_with_the_fix() {
    let text = r#"process p; external clients; epoch atom at p: batches(2ms);
        let asked = clients.input::<u64>("in").send(p).batch(atom);
        let _answers = asked.ask::<u64, u64>("other", "in", "out", |id, _| id, |id| *id);
        clients.output("out", asked.all_ticks());"#;
    let check = |text: &str| suki_opt(&["check", &scratch("ask-epoch.ir", text).to_string_lossy()]);
    let refused = check(text);
    assert!(
        refused.stderr.matches("error[").count() == 1 && refused.stderr.contains(".all_ticks().ask"),
        "{refused:?}"
    );
    assert_eq!(check(&text.replace("asked.ask", "asked.all_ticks().ask")).code, 0);
}
