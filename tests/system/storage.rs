//! A declaration of durability is kept, or the command refuses. The program is the inventory of `examples/ask`, in both languages.

use crate::support::runs::{runner, tool};
use crate::support::{changed, copy_executable, in_rust, read, run, scratch, utf8};
use harness::{Child, Folder, Service, Signal, wait_until};
use serde_json::{Value, json};
use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

const INVENTORY: &str = "examples/ask/inventory.ir";
const LOST: &str = "stock-0-0: the process has run before";

/// Returns the command `run` of one back end, with these flags.
type Runner = fn(&[&str]) -> Command;

fn generated(flags: &[&str]) -> Command {
    runner(&[&[INVENTORY, "--plan", "source"], flags].concat())
}

fn rust(flags: &[&str]) -> Command {
    let mut command = Command::new(in_rust("suki-ask"));
    command.args(["run", "--plan", "source"]).args(flags).stdin(Stdio::null());
    command.env("EXAMPLE", "inventory").env("SUKI_OPT", "/nowhere");
    command
}

/// Serves the inventory for one reservation. Returns the number of earlier ones.
#[track_caller]
fn reserve_once(command: &mut Command) -> Value {
    let mut service = Service::of(command);
    let reply = service.call_at("reserve", &json!({ "item": "tea" }));
    assert!(service.stop(Signal::TERM).success());
    reply["serial"].clone()
}

#[track_caller]
fn assert_refused(command: &mut Command, words: &str) {
    let mut service = Service::stopped();
    assert!(!service.try_start(command), "it serves");
    assert!(service.wait().code() == Some(2) && service.log().contains(words), "{}", service.log());
}

fn check_serving(start: Runner) {
    let folder = Folder::new();
    for flags in [["--http", "0"], ["--serve", &folder.at("at")]] {
        assert_refused(&mut start(&flags), "without a data directory: `stock` is declared durable");
    }
    assert_eq!(reserve_once(&mut start(&["--http", "0", "--in-memory"])), 0);
    run(&mut start(&["--http", "0", "--in-memory", "--data", &folder.at("data")])).exits(2, "cannot be used with");
    run(&mut start(&["--requests", "10"])).succeeds();
}

fn check_lost_folder(start: Runner) {
    let folder = Folder::new();
    let serve = || start(&["--http", "0", "--data", &folder.at("data")]);
    assert_eq!(reserve_once(&mut serve()), 0);
    let (own, away) = (folder.join("data/stock-0-0"), folder.join("away"));
    fs::rename(&own, &away).expect("it is there");
    assert_refused(&mut serve(), LOST);
    fs::create_dir(&own).expect("a refused run creates nothing");
    assert_refused(&mut serve(), LOST);
    fs::rename(&away, &own).expect("the mount point is empty");
    assert_eq!(reserve_once(&mut serve()), 1);
    fs::remove_dir_all(&own).expect("it is there");
    fs::remove_file(folder.join("data/stock-0-0.started")).expect("it is there");
    assert_eq!(reserve_once(&mut serve()), 0);
}

fn check_process(start: Runner) {
    let folder = Folder::new();
    let service = Service::of(&mut start(&["--serve", &folder.at("served"), "--data", &folder.at("unused")]));
    copy_executable(&service.run_path("bin/stock"), &folder.join("stock"));
    drop(service);
    fs::create_dir(folder.join("at")).expect("it is new");
    let stock = |flags: &[&str]| {
        let mut command = Command::new(folder.join("stock"));
        command.args(["--membership", "at"]).args(flags).current_dir(&*folder);
        command.env("EXAMPLE", "inventory").env("SUKI_PROCESS", "stock");
        command
    };
    let start_and_stop = |flags: &[&str]| {
        let log = folder.join("log");
        let mut child = Child::start(stock(flags).stderr(fs::File::create(&log).expect("it can be created")));
        wait_until("the start", || read(&log).contains("\"listening\""));
        child.stop(Signal::KILL);
    };
    start_and_stop(&["--in-memory"]);
    start_and_stop(&["--data", "data"]);
    assert!(folder.join("data/stock-0-0/turns.0").exists(), "the process is not durable");
    run(&mut stock(&[])).exits(2, "needs `--data DIR`; with --in-memory");
    fs::remove_dir_all(folder.join("data/stock-0-0")).expect("it is there");
    run(&mut stock(&["--data", "data"])).exits(1, LOST);
}

#[test]
fn generated_service_needs_data_or_in_memory() {
    check_serving(generated);
}

#[test]
fn rust_service_needs_data_or_in_memory() {
    check_serving(rust);
}

#[test]
fn generated_service_refuses_a_lost_folder() {
    check_lost_folder(generated);
}

#[test]
fn rust_service_refuses_a_lost_folder() {
    check_lost_folder(rust);
}

#[test]
fn generated_process_follows_its_declaration() {
    check_process(generated);
}

#[test]
fn rust_process_follows_its_declaration() {
    check_process(rust);
}

#[test]
fn a_service_with_a_log_needs_data() {
    assert_refused(&mut runner(&["examples/two_pc.ir", "--plan", "source", "--http", "0"]), "it writes the log `");
}

/// The second version has another process, whose state a migration would create from nothing.
#[test]
fn a_lost_folder_is_noticed_across_migrations() {
    let folder = Folder::new();
    let data = folder.at("data");
    let edit = [("external clients;", "#[durable] process audit; external clients;"), ("workload {", AUDIT)];
    let second = scratch("audited_inventory.ir", changed(&read(INVENTORY), &edit));
    let upgrade = |file: &Path| tool(&["upgrade", &data, utf8(file), "--plan", "source", "--build", "dev"]);
    let serve = || generated(&["--http", "0", "--data", &data]);
    assert_eq!(reserve_once(&mut serve()), 0);
    upgrade(&second).succeeds();
    let (own, away) = (folder.join("data/stock-0-0"), folder.join("away"));
    fs::rename(&own, &away).expect("it is there");
    upgrade(Path::new(INVENTORY)).exits(2, LOST);
    tool(&["state", &data]).exits(2, LOST);
    fs::rename(&away, &own).expect("it is there");
    tool(&["upgrade", &data, "--back"]).succeeds();
    assert_eq!(reserve_once(&mut serve()), 1);
}

const AUDIT: &str = r#"clients.output("audited", clients.input::<u64>("audit").send(audit)); workload {"#;
