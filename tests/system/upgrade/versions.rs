//! Stored data survive another version of `suki-opt`, which generates other code for the same plan.
//!
//! A wrapper around cargo stands in for that version: it edits the generated sources before it builds them.

use super::states;
use crate::support::runs::{cache, runner};
use crate::support::{command, read_json, run, scratch, utf8};
use harness::{Service, Signal, run_cleanly, write};
use serde_json::json;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;

const KEYS: u64 = 12;

/// Counts the requests for each key in two partitions. Each reply also has a mark, which a version may change.
const COUNTERS: &str = r#"
struct Request { seq: u64, key: u64 }
struct Reply { seq: u64, count: u64, mark: u64 }
process server;
helper shard of server[2];
external clients;
let asked = clients.input::<Request>("requests").send(server);
let counted = asked.exchange(shard, |x| x.1.key.clone())
    .key_by(|(_, request)| request.key)
    .arrival_order()
    .scan(|| 0u64, |count, (client, request), out| { *count += 1; out.push((client, Reply { seq: request.seq, count: *count, mark: 4711 })); })
    .values();
clients.output("replies", counted.gather(server));
workload {
    drive("requests", |i, rng| Request { seq: i, key: rng.below(10) });
    answer("requests", "replies", |request, reply| request.seq == reply.seq);
}
"#;

/// A data folder, and the program that uses it.
struct Counters {
    name: &'static str,
    file: PathBuf,
    data: PathBuf,
}

impl Counters {
    fn new(name: &'static str) -> Counters {
        Counters { name, file: scratch(&format!("{name}.ir"), COUNTERS), data: states(name) }
    }

    /// Returns `suki-opt run` of a version whose code differs by a sed script.
    fn command(&self, edit: &str, flags: &[&str]) -> Command {
        let script = format!(
            "#!/bin/sh\nfind . -path '*/src/*.rs' -not -path './target/*' | xargs sed -i \"$CARGO_EDIT\"\nexec {} \"$@\"\n",
            env!("CARGO")
        );
        let (text, cargo) = (scratch(&format!("{}-cargo.txt", self.name), script), self.file.with_extension("cargo"));
        crate::support::copy_executable(&text, &cargo);
        let args = [utf8(&self.file), "--plan", "source", "--http", "0", "--data", utf8(&self.data)];
        let mut command = runner(&[&args, flags].concat());
        if !edit.is_empty() {
            // The cache tells builds apart by the variables of cargo.
            command.env("CARGO", cargo).env("CARGO_EDIT", edit);
        }
        command
    }

    /// Serves with that version, checks the count and the mark of every key, and ends the service with `signal`.
    #[track_caller]
    fn check(&self, edit: &str, flags: &[&str], [count, mark]: [u64; 2], signal: Signal) {
        let mut service = Service::of(&mut self.command(edit, flags));
        for key in 0..KEYS {
            let reply = service.call(&json!({ "key": key }));
            assert_eq!([&reply["count"], &reply["mark"]], [count, mark], "key {key}");
        }
        service.stop(signal);
    }

    /// Checks that the current version refuses a folder without executables, says `why`, and changes none of its states.
    #[track_caller]
    fn check_refused_without_executables(&self, why: &str) {
        let (programs, aside) = (self.data.join("programs"), self.data.join("aside"));
        std::fs::rename(&programs, &aside).expect("the executables are kept");
        let before = files(&self.data);
        run_cleanly(&mut self.command("", &[])).reports(2, &["programs from a backup", why]);
        assert!(files(&self.data) == before, "the folder has changed");
        std::fs::rename(aside, programs).expect("it is there");
    }
}

/// Reads the snapshots and logs of all processes.
fn files(data: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let paths = |folder: &Path| std::fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
    let all = paths(data).flat_map(|folder| paths(&folder)).filter(|file| file.is_file() && file.extension().is_some());
    all.map(|file| (file.clone(), std::fs::read(file).expect("it can be read"))).collect()
}

#[test]
#[ignore = "slow: builds its own programs"]
fn code_with_other_output_or_channel_names_is_migrated() {
    let (other_bytes, other_names) = ("s/mark: 4711/mark: 7/", r#"s/name: "asked"/name: "send_1"/"#);
    let counters = Counters::new("versions");
    counters.check(other_bytes, &[], [1, 7], Signal::KILL);
    counters.check_refused_without_executables("produced different output");
    counters.check("", &[], [2, 4711], Signal::KILL);
    // The executable is another one, but it sends the same bytes.
    std::fs::remove_dir_all(counters.data.join("programs")).expect("the executables are kept");
    counters.check("s/mark: 4711/mark: 4710 + 1/", &[], [3, 4711], Signal::TERM);
    counters.check(other_names, &[], [4, 4711], Signal::KILL);
    counters.check_refused_without_executables("different channel or timer names");
    counters.check("", &[], [5, 4711], Signal::TERM);
}

#[test]
#[ignore = "slow: builds its own programs"]
fn keys_are_redistributed_for_another_partition_hash() {
    let counters = Counters::new("hashes");
    // Only a workspace outside the cache has its own copy of the runtime.
    let out = states("hashes-code");
    counters.check("s/^const SEED: u64 = .*/const SEED: u64 = 1;/", &["--out", utf8(&out)], [1, 4711], Signal::TERM);
    counters.check("", &[], [2, 4711], Signal::TERM);
    assert!(counters.data.join("before").is_dir());
}

#[test]
fn upgrade_plans_like_emit_rust() {
    let (data, workspace) = (states("by-hand"), states("by-hand-code"));
    write(data.join("server-0-0/lock"), "");
    let (own_cache, program) = (states("by-hand-cache"), ["examples/kvs.ir", "--max-machines", "3"]);
    let hash = |manifest: PathBuf| read_json(manifest)["hash"].take();
    let emitted = |flags: &[&str]| {
        let emit = ["--emit", &format!("rust={}", utf8(&workspace))].map(String::from);
        assert_eq!(run(command(&[&program, flags].concat()).args(emit).env("SUKI_CACHE", cache())).code, 0);
        hash(workspace.join("manifest.json"))
    };
    // It generates the code, and then cannot build it.
    run(command(&["upgrade", utf8(&data)]).args(program).env("SUKI_CACHE", &own_cache).env("CARGO", "/bin/false"));
    let manifests =
        std::fs::read_dir(own_cache).expect("it was made").flatten().map(|it| it.path().join("manifest.json"));
    let upgraded: Vec<_> = manifests.filter(|manifest| manifest.exists()).map(hash).collect();
    assert_eq!(upgraded, [emitted(&[])]);
    assert_ne!(upgraded, [emitted(&["--fixed-addresses"])], "the hash tells plans apart");
}

#[test]
#[ignore = "slow: builds its own programs"]
fn a_migration_keeps_the_log_of_a_process_that_is_not_durable() {
    let text = r#"process front; #[durable] process store; external clients;
        let notes = clients.input::<u64>("notes").send(front).map(|(_, n)| n).persist_to("notes");
        let sums = front.recover::<u64>("notes").union(notes).unique().arrival_order()
            .scan(|| 0u64, |sum, n, out| { *sum += n; if n == 1 { out.push((ClientId::new(0), *sum)) } });
        clients.output("sums", sums);
        let counts = clients.input::<u64>("visits").send(store).arrival_order().enumerate();
        clients.output("counts", counts.map(|(n, (client, _))| (client, n)));"#;
    let data = super::states("mixed");
    let play = |name: &str, text: &str, note: u64| {
        let inputs = ["notes", "visits"].map(|port| serde_json::json!({"port": port, "value": note, "wait": true}));
        let outputs = super::played(&crate::support::scratch(name, text), &data, &inputs);
        ["sums", "counts"].map(|port| outputs[port].last().and_then(serde_json::Value::as_u64))
    };
    assert_eq!(play("mixed.ir", text, 1), [Some(1), Some(0)]);
    assert_eq!(play("mixed.ir", &text.replace("n == 1", "n == 5"), 5), [Some(6), Some(1)]);
}
