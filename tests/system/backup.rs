//! `backup`, `restore` and `state`, with the shop in `suki/examples/versions.rs`, which needs no build.

mod members;
mod protocols;

use crate::program::Compiled;
use crate::support::runs::{tool, wait_until};
use crate::support::{command, run};
use harness::{Child, Folder, Service, Signal, under_load};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicU64, Ordering};

/// The number of items that callers order in turn.
const ITEMS: u64 = 16;

fn lines(text: &str) -> Vec<Value> {
    text.lines().map(|line| serde_json::from_str(line).expect("each line is JSON")).collect()
}

/// Orders an item, and returns how often it has been sold.
#[track_caller]
fn order(service: &Service, item: u64) -> u64 {
    service.call(&json!({ "item": item }))["sold"].as_u64().expect("a number")
}

/// Returns the sales of each item, as `state` prints them for version 1.
#[track_caller]
fn sales(shop: &Compiled, dir: &str) -> Vec<u64> {
    let mut sales = vec![0; ITEMS as usize];
    for line in lines(&shop.run(&["state", dir, "--stream", "sold"]).succeeds().stdout) {
        assert_eq!((&line["location"], &line["operator"]), (&json!("store"), &json!("scan")), "{line}");
        sales[line["entry"][0].as_u64().expect("a key") as usize] =
            line["entry"][1]["count"].as_u64().expect("a count");
    }
    sales
}

/// Returns the contents of all files below `dir`, except the list of names that git ignores.
fn contents(dir: impl AsRef<Path>) -> BTreeMap<PathBuf, Vec<u8>> {
    let paths = std::fs::read_dir(dir).expect("it is there").map(|entry| entry.expect("an entry").path());
    let read = |path: PathBuf| match path.is_dir() {
        true => contents(path),
        false => BTreeMap::from([(path.clone(), std::fs::read(path).expect("it can be read"))]),
    };
    paths.filter(|path| !path.ends_with(".gitignore")).flat_map(read).collect()
}

/// Runs a shop that sells each item once, and ends it with `signal`.
fn sell_each_once(shop: &Compiled, data: &str, signal: Signal) {
    let mut service = shop.serve(data);
    (0..ITEMS).for_each(|item| assert_eq!(order(&service, item), 1));
    service.stop(signal);
}

/// One caller orders the items in turn from a partitioned store, so only the caller links the partitions. In a consistent cut, the
/// sales fall by at most one from the first item to the last.
#[test]
fn a_running_service_is_restored_under_another_version_and_plan() {
    let (dirs, [first, third]) = (Folder::new(), [1, 3].map(|number| Compiled::shop("backup-running", number)));
    let (data, out, restored) = (dirs.at("data"), dirs.at("out"), dirs.at("restored"));
    assert!(first.plan("6").stdout.contains("store"));
    let (mut service, acknowledged) = (first.serve(&data), AtomicU64::new(0));
    let caller = |_, is_over: &dyn Fn() -> bool| {
        for number in (0..).take_while(|_| !is_over()) {
            assert_eq!(order(&service, number % ITEMS), number / ITEMS + 1);
            acknowledged.store(number + 1, Ordering::SeqCst);
        }
    };
    let (_, saved) = under_load(1, caller, || {
        wait_until("sales of all items", || acknowledged.load(Ordering::SeqCst) > ITEMS);
        let check = |read: &dyn Fn() -> Vec<u64>| {
            let (before, sales) = (acknowledged.load(Ordering::SeqCst), read());
            assert!(sales.is_sorted_by(|a, b| a >= b) && sales[0] <= sales[ITEMS as usize - 1] + 1, "{sales:?}");
            assert!(sales.iter().sum::<u64>() >= before, "{before} orders were acknowledged: {sales:?}");
            sales
        };
        check(&|| sales(&first, &data));
        check(&|| {
            assert!(first.run(&["backup", &data, &out]).succeeds().stdout.starts_with("wrote and verified"));
            sales(&first, &out)
        })
    });
    service.stop(Signal::KILL);
    let processes =
        lines(&tool(&["state", &out]).succeeds().stdout).into_iter().map(|line| line["process"].to_string());
    assert!(processes.collect::<std::collections::BTreeSet<_>>().len() > 1, "the store must be partitioned");

    assert!(third.run(&["restore", &out, "--data", &restored]).succeeds().stdout.contains("state migration"));
    let mut service = third.serve(&restored);
    let in_flight: Vec<u64> = (0..ITEMS).map(|item| order(&service, item) - 1 - saved[item as usize]).collect();
    assert!(in_flight.iter().sum::<u64>() <= 1, "{in_flight:?}");
    service.stop(Signal::INT);

    // Version 1 cannot read the state of version 3.
    let (later, refused) = (dirs.at("later"), dirs.at("refused"));
    tool(&["backup", &restored, &later]).succeeds();
    first.run(&["restore", &later, "--data", &refused]).exits(1, "missing field `count`");
    assert!(!Path::new(&refused).exists());
}

#[test]
fn the_state_of_a_killed_service_is_read_from_its_logs_without_changing_them() {
    let (dirs, shop) = (Folder::new(), Compiled::shop("backup-killed", 1));
    let (data, out) = (dirs.at("data"), dirs.at("out"));
    sell_each_once(&shop, &data, Signal::KILL);
    let before = contents(&data);
    assert!(before.keys().all(|path| !path.display().to_string().contains("/state.")), "{:?}", before.keys());
    tool(&["backup", &data, &out]).succeeds();
    for dir in [&data, &out] {
        assert_eq!(sales(&shop, dir), [1; ITEMS as usize]);
        assert_eq!(tool(&["state", dir, "--process", "store/0"]).succeeds().stdout.lines().count() as u64, ITEMS);
        assert_eq!(tool(&["state", dir, "--process", "front"]).succeeds().stdout, "");
        tool(&["state", dir, "--process", "stor"]).exits(2, "no state of the process `stor`");
        tool(&["state", dir, "--stream", "solt"]).exits(2, "did you mean `sold`?");
        tool(&["state", dir, "--stream", "inventory"]).exits(2, "`sold` is the state of a `scan` at `store`");
    }
    assert!(contents(&data) == before);
    for path in contents(&out).keys().flat_map(|path| path.ancestors().take_while(|path| path.starts_with(&out))) {
        assert_eq!(path.metadata().expect("it is there").permissions().mode() & 0o77, 0, "{}", path.display());
    }
}

#[test]
fn damaged_backups_and_wrong_directories_are_refused() {
    let (dirs, shop) = (Folder::new(), Compiled::shop("backup-damaged", 1));
    let (data, out, restored) = (dirs.at("data"), dirs.at("out"), dirs.at("restored"));
    sell_each_once(&shop, &data, Signal::INT);
    tool(&["backup", &data, &out]).succeeds();
    let (saved, original) = (contents(&out), contents(&data));
    let restore = || tool(&["restore", &out, "--data", &restored]);
    for (path, bytes) in &saved {
        let (name, mut flipped) = (path.file_name().expect("a name").to_string_lossy(), bytes.clone());
        flipped[0] ^= 1;
        for damaged in [&flipped, &bytes[..bytes.len() - 1]] {
            std::fs::write(path, damaged).expect("it is ours");
            restore().exits(1, &format!("{name}: "));
        }
        std::fs::remove_file(path).expect("it is ours");
        restore().exits(if name == "suki-backup.json" { 2 } else { 1 }, &name);
        assert!(!Path::new(&restored).exists());
        std::fs::write(path, bytes).expect("it is ours");
    }
    let manifest = Path::new(&out).join("suki-backup.json");
    let text = String::from_utf8_lossy(&saved[&manifest]).into_owned();
    for (from, to, code, words) in [("\": 1,", "\": 2,", 2, "later version"), ("plan.ir", "../x", 1, "outside")] {
        std::fs::write(&manifest, text.replacen(from, to, 1)).expect("it is ours");
        restore().exits(code, words);
        tool(&["state", &out]).exits(code, words);
    }
    std::fs::write(&manifest, text).expect("it is ours");

    tool(&["restore", &out, "--data", &data]).exits(2, "not empty");
    tool(&["backup", &data, &out]).exits(2, "not empty");
    tool(&["backup", &data, &restored, "--without", "store/0"]).exits(2, "cannot leave out `store/0`");
    tool(&["backup", &out, &restored]).exits(2, "it is a backup");
    tool(&["restore", &data, "--data", &restored]).exits(2, "is not a backup");
    tool(&["restore", &out, "--data", &restored, "--max-machines", "3"]).exits(2, "require --to");
    shop.run(&["run", "--http", "0", "--data", &out]).exits(2, "it is a backup");
    assert!(contents(&out) == saved && contents(&data) == original && !Path::new(&restored).exists());
    restore().succeeds();
}

#[test]
fn incomplete_and_inconsistent_state_gives_no_backup() {
    let (dirs, shop) = (Folder::new(), Compiled::shop("backup-mixed", 1));
    let (data, out, front, earlier) = (dirs.at("data"), dirs.at("out"), dirs.at("data/front-0-0"), dirs.at("earlier"));
    let mut service = shop.serve(&data);
    order(&service, 0);
    run(Command::new("cp").args(["-r", &front, &earlier])).succeeds();
    order(&service, 0);
    service.stop(Signal::KILL);
    let log = dirs.at("data/store-0-0/turns.0");
    let mut bytes = std::fs::read(&log).expect("it is there");
    let mut flip = || {
        bytes[40] ^= 1;
        std::fs::write(&log, &bytes).expect("it is ours");
    };
    flip();
    for args in [&["backup", &data, &out][..], &["state", &data]] {
        tool(args).exits(2, &format!("{log}: a record in the middle of the file is damaged"));
    }
    flip();
    std::fs::remove_dir_all(&front).expect("it is ours");
    tool(&["backup", &data, &out]).exits(2, "there is no state for front/0/0");
    std::fs::rename(&earlier, &front).expect("it is ours");
    tool(&["backup", &data, &out]).exits(2, "from front/0/0, which has sent only");
    assert!(!Path::new(&out).exists());
    assert_eq!(sales(&shop, &data)[0], 2);
}

#[test]
fn a_damaged_snapshot_is_reported_by_its_original_path() {
    let (dirs, shop) = (Folder::new(), Compiled::shop("backup-snapshot", 1));
    let data = dirs.at("data");
    sell_each_once(&shop, &data, Signal::INT);
    let mut files = contents(dirs.at("data/store-0-0")).into_iter();
    let (path, mut bytes) = files.find(|(path, _)| path.display().to_string().contains("/state.")).expect("a snapshot");
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    std::fs::write(&path, bytes).expect("it is ours");
    for args in [&["backup", &data, &dirs.at("out")][..], &["state", &data]] {
        tool(args).exits(2, &format!("{}: ", path.display()));
    }
}

#[test]
fn a_directory_in_use_is_refused_by_run_and_restore() {
    let (dirs, shop) = (Folder::new(), Compiled::shop("backup-used", 1));
    let (data, out) = (dirs.at("data"), dirs.at("out"));
    let mut service = shop.serve(&data);
    assert_eq!(order(&service, 0), 1);
    shop.run(&["run", "--http", "0", "--data", &data]).exits(2, "another run is using it");
    tool(&["run", "examples/kvs.ir", "--data", &data]).exits(2, "another run is using it");
    tool(&["backup", &data, &out]).succeeds();
    tool(&["restore", &out, "--data", &data]).exits(2, "not empty");
    assert_eq!(order(&service, 0), 2);
    service.stop(Signal::INT);
}

/// The executable that replays a log is replaced by one that waits, so the command is certain to be interrupted halfway.
#[test]
fn an_interrupted_backup_leaves_no_backup_and_does_not_stop_the_service() {
    let (dirs, shop) = (Folder::new(), Compiled::shop("backup-interrupted", 1));
    let (data, out) = (dirs.at("data"), dirs.at("out"));
    let mut service = shop.serve(&data);
    order(&service, 0);
    let executable = executable(&data, "front");
    let script = "printf '#!/bin/sh\\n: > \"$0.started\"; exec cat\\n' > \"$0\"";
    assert!(Command::new("sh").args(["-c", script]).arg(&executable).status().expect("a shell").success());
    for (signal, sold) in [(Signal::TERM, 2), (Signal::KILL, 3)] {
        let mut backup = Child::start(command(&["backup", &data, &out]).stderr(Stdio::null()));
        wait_until("the replay", || std::fs::remove_file(executable.with_extension("started")).is_ok());
        assert_eq!(order(&service, 0), sold);
        assert!(!backup.stop(signal).success());
        assert_eq!(Path::new(&out).exists(), signal == Signal::KILL);
    }
    let restored = dirs.at("restored");
    for args in [&["restore", &out, "--data", &restored][..], &["state", &out], &["backup", &data, &out]] {
        tool(args).exits(2, "has not finished");
    }
    shop.run(&["run", "--http", "0", "--data", &out]).exits(2, "has not finished");
    assert_eq!(order(&service, 0), 4);
    service.stop(Signal::INT);
}

/// The original stopped at the backup, so its sessions fit those of the restored service, and only the service id separates them.
#[test]
fn processes_of_the_original_service_are_refused() {
    let (dirs, shop) = (Folder::new(), Compiled::shop("backup-apart", 1));
    let (data, out, restored, addresses) = (dirs.at("data"), dirs.at("out"), dirs.at("restored"), dirs.at("at"));
    sell_each_once(&shop, &data, Signal::INT);
    tool(&["backup", &data, &out]).succeeds();
    tool(&["restore", &out, "--data", &restored]).succeeds();
    std::fs::create_dir(&addresses).expect("it is new");
    let start = |kind: &str, data: &str| {
        let (executable, log) = (executable(data, kind), std::fs::File::create(dirs.at(kind)).expect("a file"));
        let mut command = Command::new(&executable);
        command.env("SUKI_PLAN", executable.with_extension("plan")).env("SUKI_PROCESS", kind).stderr(log);
        Child::start(command.args(["--membership", &addresses, "--data", data, "--durable", "yes"]))
    };
    let has_logged = |words: &str| std::fs::read_to_string(dirs.at("store")).is_ok_and(|log| log.contains(words));
    let (_store, old_front) = (start("store", &restored), start("front", &data));
    wait_until("the refusal", || has_logged("different services") || has_logged("peer_connected"));
    assert!(!has_logged("peer_connected"));
    drop(old_front);
    let _front = start("front", &restored);
    wait_until("the restored peer", || has_logged("peer_connected"));
}

/// Returns the stored executable for a kind of process.
fn executable(data: &str, kind: &str) -> PathBuf {
    let all = std::fs::read_dir(Path::new(data).join("programs")).expect("it is there").flatten();
    let mut of_kind = all.filter(|entry| entry.file_name().to_string_lossy().starts_with(&format!("{kind}-")));
    of_kind.next().expect("there is one").path().with_extension("")
}
