//! A program in Rust gets other versions and plans, with the commands of its own command line.

use super::{outcomes, states};
use crate::program::Compiled;
use crate::support::{Run, run, utf8};
use harness::{Service, Signal, under_load};
use serde_json::json;

fn asked(shop: &Compiled, args: &[&str]) -> Run {
    run(shop.command(args).args(["--message-format", "json"]))
}

/// Writes a plan that partitions the store.
#[track_caller]
fn partition(shop: &Compiled) {
    shop.plan("6");
    assert!(std::fs::read_to_string(&shop.plan).expect("it is written").contains(" of store["));
}

/// Orders an item: how often it was sold, and the mark of the version.
#[track_caller]
fn order(service: &Service, item: u64) -> [u64; 2] {
    let total = service.call(&json!({ "item": item }));
    ["sold", "mark"].map(|field| total[field].as_u64().expect("it is a number"))
}

#[test]
fn versions_and_plans_go_on_after_crashes() {
    let data = states("rust");
    let [first, second, third] = [1, 2, 3].map(|number| Compiled::shop("crashes", number));
    let check = |shop: &Compiled, expect: [u64; 2], signal: Signal| {
        let mut service = shop.serve(&data);
        (0..20).for_each(|item| assert_eq!(order(&service, item), expect, "item {item}"));
        service.stop(signal);
    };
    check(&first, [1, 1], Signal::KILL);
    // Its plan is the same, and yet it would not say again what is in the log.
    check(&second, [2, 2], Signal::KILL);
    partition(&third);
    let shown = asked(&third, &["upgrade", utf8(&data), "--dry-run"]);
    let found = outcomes(&shown);
    assert_eq!((shown.code, &*found["sold"].0, &*found["distinct"].0), (0, "changed", "new"), "{shown:?}");
    assert!(shown.stdout.contains("versions.rs:"), "{shown:?}");
    check(&third, [3, 30], Signal::INT);
    let refused = asked(&first, &["upgrade", utf8(&data)]);
    let found = outcomes(&refused);
    assert!(refused.code == 1 && found["sold"].1.contains("missing field `count`"), "{refused:?}");
    assert!(found["distinct"].1.contains("--drop distinct"), "{refused:?}");
    assert_eq!(asked(&first, &["upgrade", utf8(&data), "--back"]).code, 0);
    check(&first, [3, 1], Signal::INT);
}

#[test]
fn a_service_changes_over_under_load() {
    const ITEMS: u64 = 10;
    let data = states("rust-live");
    let [first, second, third] = [1, 2, 3].map(|number| Compiled::shop("live", number));
    let mut service = first.serve(&data);
    let change = |shop: &Compiled, how: &str| {
        asked(shop, &["migrate", utf8(&data), "--live"]).prints(0, &[how]);
    };
    let call = |caller: u64, is_over: &dyn Fn() -> bool| {
        for round in (1..).take_while(|_| !is_over()) {
            (0..ITEMS).for_each(|item| assert_eq!(order(&service, (caller + 1) * ITEMS + item)[0], round));
        }
    };
    under_load(3, call, || {
        assert_eq!(order(&service, 0), [1, 1]);
        change(&second, "one fault domain at a time");
        assert_eq!(order(&service, 0), [2, 2]);
        partition(&second);
        change(&second, "one fault domain at a time");
        assert!(service.processes("--admin").len() > 4);
        assert_eq!(order(&service, 0), [3, 2]);
        change(&third, "one fault domain at a time");
        assert_eq!((order(&service, 0), service.processes("--admin").len()), ([4, 30], 2));
    });
    service.stop(Signal::INT);
}

#[test]
fn a_plan_without_a_current_stamp_is_checked_again() {
    let shop = Compiled::shop("stamps", 1);
    partition(&shop);
    let stamped = std::fs::read_to_string(&shop.plan).expect("it is written");
    let (bare, annex) = suki_ir::state::Annex::split(&stamped);
    assert!(annex.is_some_and(|annex| annex.stamp.is_some()), "{stamped}");
    let started = |text: &str| {
        std::fs::write(&shop.plan, text).expect("it can be written");
        let ran = shop.run(&["simulate", "--seeds", "1"]);
        assert_eq!(std::fs::read_to_string(&shop.plan).expect("it is there"), stamped, "{ran:?}");
        ran.stderr.contains("is replaced by a new plan")
    };
    assert!(!started(bare));
    let stale = stamped.replace(&format!("\"checker\":{}", suki_ir::state::CHECKER_VERSION), "\"checker\":5");
    assert!(stale != stamped && !started(&stale));
    let wrong = stamped.replace("|x| x.1.item.clone()", "|x| x.0.clone()");
    assert_ne!(wrong, stamped);
    std::fs::write(&shop.plan, &wrong).expect("it can be written");
    run(crate::support::command(&["run", utf8(&shop.executable), "--http", "0"]).env("SUKI_PLAN", &shop.plan))
        .exits(1, "it has no certificate");
    assert!(started(&wrong));
}

/// A migration would leave a rollback copy.
#[test]
fn a_directory_keeps_its_plan_until_another_is_requested() {
    let (data, shop) = (states("rust-kept"), Compiled::shop("kept", 1));
    let processes = |flags: &[&str], sold: u64| {
        let mut service = Service::of(shop.command(&["run", "--http", "0", "--data", utf8(&data)]).args(flags));
        assert_eq!(order(&service, 7)[0], sold);
        let count = service.processes("--admin").len();
        assert!(service.stop(Signal::INT).success());
        count
    };
    partition(&shop);
    let partitioned = processes(&[], 1);
    assert!(partitioned > 4);
    shop.run(&["plan"]).succeeds();
    assert_eq!(processes(&[], 2), partitioned);
    assert!(asked(&shop, &["upgrade", utf8(&data)]).stdout.contains("\"is_own\":true"));
    assert!(!data.join("before").exists());
    assert!(processes(&["--plan", "optimised"], 3) < partitioned, "the gateway limits the throughput on this machine");
    assert!(processes(&[], 4) < partitioned);
    assert_eq!(asked(&shop, &["upgrade", utf8(&data), "--back"]).code, 0);
    assert_eq!(processes(&[], 3), partitioned);
    assert_eq!(processes(&["--plan", "source"], 4), 2);
    assert_eq!(processes(&[], 5), 2);
}
