//! Programs with epochs as real processes: they end by themselves, report bad input, and publish each file once across crashes.
//!
//! Most checks take a [`BackEnd`]. They run by default for the Rust examples, which are built already, and in a campaign for the `.ir` ones.

mod composed;
mod inputs;
pub mod jobs;
mod late;
mod memory;

use crate::support::runs::{cache, runner, wait_until};
use crate::support::{Run, command, empty_folder, in_rust, read, root, run, suki_opt};
use BackEnd::{Generated, PlannedGenerated, PlannedRust, Rust};
use harness::{Service, Signal, run_cleanly};
use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// Returns an empty working directory with these files.
fn folder(name: &str, files: &[(&str, &[u8])]) -> PathBuf {
    let folder = empty_folder(&format!("epochs-{name}"));
    files.iter().for_each(|(name, bytes)| fs::write(folder.join(name), bytes).expect("the folder can be written"));
    folder
}

/// The language of an example.
#[derive(Clone, Copy, Debug)]
enum BackEnd {
    Rust,
    /// Generated code, with this build profile.
    Generated(&'static str),
    /// A Rust example under the plan of [`plan_flags`].
    PlannedRust,
    /// Generated code under the plan of [`plan_flags`].
    PlannedGenerated,
}

/// The flags for plans that use helpers wherever they can, because the operators on this target cost more than reading a file.
fn plan_flags() -> [String; 4] {
    let target = root().join("tests/system/slow_operators.toml").display().to_string();
    ["--target".into(), target, "--max-machines".into(), "8".into()]
}

impl BackEnd {
    /// Returns the command that applies `verb` to an example in `folder`.
    fn command(self, verb: &str, name: &str, folder: &Path) -> Command {
        let mut command = match self {
            Rust => {
                let mut command = Command::new(in_rust("suki-epochs"));
                command.arg(verb).env("EXAMPLE", name).stdin(Stdio::null());
                command
            }
            Generated(build) => {
                let home = if name == "composed" { "suki/tests" } else { "examples" };
                let file = root().join(format!("{home}/epochs/{name}.ir"));
                command(&[verb, &file.to_string_lossy(), "--build", build])
            }
            PlannedRust => {
                // The plan lies beside the folder, whose files some tests count.
                let plan = folder.with_extension(format!("{name}.plan"));
                let mut planner = Rust.command("plan", name, folder);
                planner.args(plan_flags()).env("SUKI_OPT", env!("CARGO_BIN_EXE_suki-opt"));
                let planned = run(planner.env("SUKI_PLAN", &plan));
                let has_helpers = fs::read_to_string(&plan).is_ok_and(|text| text.contains("\nhelper "));
                assert!(planned.code == 0 && has_helpers, "{planned:?}");
                let mut command = Rust.command(verb, name, folder);
                command.env("SUKI_PLAN", plan);
                command
            }
            PlannedGenerated => {
                let mut command = Generated("dev").command(verb, name, folder);
                command.args(plan_flags());
                command
            }
        };
        command.env("SUKI_CACHE", cache()).current_dir(folder);
        command
    }

    /// Returns the command that runs an example in `folder`.
    fn example(self, name: &str, folder: &Path) -> Command {
        self.command("run", name, folder)
    }

    /// Runs an example to its end, and checks that it leaves nothing behind.
    fn finish(self, name: &str, folder: &Path) -> Run {
        run_cleanly(&mut self.example(name, folder))
    }

    /// Returns an empty working directory with these files.
    fn folder(self, name: &str, files: &[(&str, &[u8])]) -> PathBuf {
        let suffix = match self {
            Rust => "rust",
            Generated(build) => build,
            PlannedRust => "rust-plan",
            PlannedGenerated => "dev-plan",
        };
        folder(&format!("{name}-{suffix}"), files)
    }
}

/// Returns the published files below `folder` with their sorted rows.
fn published(folder: &Path, names: &[&str]) -> BTreeMap<String, String> {
    let files = |name: &&str| match fs::read_dir(folder.join(name)) {
        Ok(entries) => entries.flatten().map(|entry| format!("{name}/{}", entry.file_name().display())).collect(),
        Err(_) => vec![name.to_string()],
    };
    let rows = |path: String| {
        let text = fs::read_to_string(folder.join(&path)).ok().filter(|_| !path.contains("/."))?;
        let mut rows: Vec<&str> = text.lines().collect();
        rows.sort_unstable();
        Some((path, rows.join(" ")))
    };
    names.iter().flat_map(files).filter_map(rows).collect()
}

const BOOK: &[u8] = b"to be or\r\n\nnot to be";
const TOTALS: &str = "be\t2\nnot\t1\nor\t1\nto\t2\n";
const EDGES: &[u8] = b"0,1\n1,2\n2,0\n0,2\n2,3\n7,8\n";

fn check_word_count(back_end: BackEnd) {
    let finished = back_end.finish("word_count", &back_end.folder("words", &[("book.txt", BOOK)]));
    assert_eq!((finished.code, finished.stdout.as_str()), (0, TOTALS), "{finished:?}");
    assert!(finished.stderr.contains("3 rows read, 1 epoch"), "{finished:?}");
    let empty = back_end.finish("word_count", &back_end.folder("empty", &[("book.txt", b"")]));
    assert_eq!((empty.code, empty.stdout.as_str()), (0, ""), "{empty:?}");
}

#[test]
fn word_count_prints_its_totals_and_ends() {
    check_word_count(Rust);
}

fn check_search(back_end: BackEnd) {
    let folder = back_end.folder("search", &[("edges.csv", EDGES), ("distances.csv", b"old\n")]);
    let result = folder.join("distances.csv");
    fs::set_permissions(&result, fs::Permissions::from_mode(0o600)).expect("it is ours");
    let finished = back_end.finish("bfs", &folder);
    assert_eq!(
        (finished.code, &*published(&folder, &["distances.csv"])["distances.csv"]),
        (0, "0,0 1,1 2,1 3,2"),
        "{finished:?}"
    );
    assert_eq!(fs::metadata(result).expect("it exists").permissions().mode() & 0o777, 0o600);
    assert_eq!(fs::read_dir(&folder).expect("it exists").count(), 2);
}

#[test]
fn a_search_replaces_its_result() {
    check_search(Rust);
}

fn check_bad_input(back_end: BackEnd) {
    back_end.finish("word_count", &back_end.folder("missing", &[])).refuses(2, &["book.txt"]);
    let binary = back_end.folder("binary", &[("book.txt", b"fine\nbad \xff\n")]);
    back_end.finish("word_count", &binary).refuses(2, &["book.txt, line 2"]);
    let old_mac = back_end.folder("cr", &[("book.txt", b"to be\ror not\r")]);
    back_end.finish("word_count", &old_mac).refuses(2, &["lines end with CR alone"]);
    let malformed = back_end.folder("malformed", &[("edges.csv", b"0,1\n1,x\n"), ("distances.csv", b"old\n")]);
    back_end.finish("bfs", &malformed).refuses(2, &["edges.csv, line 2"]);
    assert_eq!(fs::read_to_string(malformed.join("distances.csv")).expect("it exists"), "old\n");
    let blocked = back_end.folder("blocked", &[("events.jsonl", b""), ("q5", b"")]);
    back_end.finish("nexmark", &blocked).refuses(2, &["cannot write q5: it is not a directory"]);
}

#[test]
fn bad_input_is_an_error_and_keeps_the_old_result() {
    check_bad_input(Rust);
}

#[test]
fn a_full_standard_output_is_an_error() {
    let folder = folder("full", &[("book.txt", BOOK)]);
    let full = fs::File::options().write(true).open("/dev/full").expect("it is Linux");
    run(Rust.example("word_count", &folder).stdout(full)).exits(2, "cannot write standard output: No space");
}

#[test]
fn two_writers_of_one_path_are_refused() {
    let folder = folder("writers", &[("edges.csv", EDGES), (".distances.csv.part", b"")]);
    let _other_run = harness::lock(&folder.join(".distances.csv.part"));
    run(&mut Rust.example("bfs", &folder)).exits(2, "another run writes it");
}

#[test]
fn a_resumed_run_refuses_the_rows_of_another_run() {
    // The last line is malformed, so the first attempt stops with rows in its hidden file.
    let lines: String = (0..300_000).map(|number| format!("line {number}\n")).collect();
    let folder = folder("mixed", &[("book.txt", &[lines.as_bytes(), b"\xff\n"].concat())]);
    let attempt = || run(Rust.example("copy", &folder).args(["--data", "data"]));
    assert_eq!(attempt().code, 2);
    let hidden = folder.join(".copy.txt.part");
    let rows = fs::read_to_string(&hidden).expect("it exists");
    fs::write(&hidden, rows.replacen("line", "LINE", 1)).expect("it can be written");
    fs::write(folder.join("book.txt"), lines).expect("it can be written");
    attempt().exits(2, "its hidden file was changed");
    assert!(!folder.join("copy.txt").exists());
}

#[test]
fn a_run_waits_for_the_programs_that_it_writes_to() {
    let slow = folder("slow-sink", &[("book.txt", BOOK), ("sink.sh", b"sleep 1.5; wc -l > count")]);
    let finished = Rust.finish("into_program", &slow);
    let count = fs::read_to_string(slow.join("count")).unwrap_or_default();
    assert_eq!((finished.code, count.trim()), (0, "3"), "{finished:?}");
    let broken = folder("broken-sink", &[("book.txt", BOOK), ("sink.sh", b"cat > /dev/null; exit 7")]);
    Rust.finish("into_program", &broken).refuses(2, &["it exited with code 7"]);
}

#[test]
fn a_sink_program_that_exits_early_fails_the_run() {
    // The results do not fit into the pipe, so the program is restarted. Its second start succeeds.
    let book: String = (0..30_000).map(|number| format!("word{number}\n")).collect();
    let sink = b"if mkdir started; then exit 0; else cat > /dev/null; fi";
    let folder = folder("early-sink", &[("book.txt", book.as_bytes()), ("sink.sh", sink)]);
    Rust.finish("into_program", &folder).refuses(2, &["exited before the end of its input"]);
}

fn bid(time: u64, auction: u64, price: u64) -> String {
    format!("{{\"time\":{time},\"what\":{{\"Bid\":{{\"price\":{price},\"auction\":{auction},\"bidder\":1}}}}}}\n")
}

/// Returns a few events for all three queries. The last one is late for panes.
fn events() -> String {
    let person = "{\"time\":10,\"what\":{\"Person\":{\"id\":4,\"name\":\"Ada\"}}}\n";
    let auction = "{\"time\":20,\"what\":{\"Auction\":{\"id\":1,\"seller\":4}}}\n";
    [person.into(), auction.into(), bid(500, 1, 5), bid(3_500, 2, 9), bid(2_100, 2, 3), bid(1_000, 1, 7)].concat()
}

fn check_nexmark(back_end: BackEnd) {
    let folder = back_end.folder("nexmark", &[("events.jsonl", events().as_bytes())]);
    back_end.finish("nexmark", &folder).exits(0, "1 late element");
    let mut expected = vec![
        ("q5/0.csv".into(), "1,1"),
        ("q7/0.csv".into(), "9,2,1 price,auction,bidder"),
        ("q8/0.csv".into(), "4,Ada"),
    ];
    expected.extend((1..=5).map(|pane| (format!("q5/{}.csv", 2_000 * pane), "2,2")));
    assert_eq!(
        published(&folder, &["q5", "q7", "q8"]),
        expected.into_iter().map(|(path, rows)| (path, rows.into())).collect()
    );
    assert_eq!(fs::read_to_string(folder.join("late.jsonl")).expect("it exists"), bid(1_000, 1, 7));
}

#[test]
fn nexmark_publishes_a_file_for_each_window() {
    check_nexmark(Rust);
}

#[test]
fn an_unfinished_run_never_exits_with_zero() {
    for victim in [Some("/counter"), Some("/reader"), None] {
        // The pipe has no end while it is open here.
        let folder = folder("unfinished", &[]);
        assert!(Command::new("mkfifo").arg(folder.join("book.txt")).status().expect("it is installed").success());
        let mut job = Service::of(&mut Rust.example("word_count", &folder));
        let _book = fs::File::options().write(true).open(folder.join("book.txt")).expect("the reader opens it");
        wait_until("both processes", || job.processes("").len() == 2);
        let status = match victim {
            Some(victim) => {
                job.kill(victim);
                job.wait()
            }
            None => job.stop(Signal::INT),
        };
        assert_eq!(status.code(), Some(2), "{victim:?}");
        job.assert_clean();
    }
}

/// Kills single processes and the whole run while a consumer removes each file, so that a second publication is noticed.
fn check_kills(back_end: BackEnd, events: u64, kills: usize) {
    let events: String = (0..events).map(|n| bid(20 * n, n * n % 13, n % 97)).collect();
    let [calm, rough] = ["calm", "rough"].map(|name| back_end.folder(name, &[("events.jsonl", events.as_bytes())]));
    assert_eq!(back_end.finish("nexmark", &calm).code, 0);
    let expected = published(&calm, &["q5", "q7"]);

    let mut consumed = BTreeMap::new();
    let mut consume = || {
        for (path, rows) in published(&rough, &["q5", "q7"]) {
            fs::remove_file(rough.join(&path)).expect("it exists");
            assert_eq!(consumed.insert(path.clone(), rows), None, "{path} was published twice");
        }
        consumed.len()
    };
    let mut command = back_end.example("nexmark", &rough);
    let (mut job, mut count, mut hits) = (Service::of(command.args(["--data", "state"])), 0, 0);
    for victim in ["/queries", "", "/source"].into_iter().cycle().take(kills) {
        wait_until("another file", || consume() > count || job.has_exited());
        if victim.is_empty() {
            job.crash();
            job.start(&mut command);
        } else {
            job.signal(Signal::KILL, victim);
        }
        count = consume();
        if count == expected.len() {
            break;
        }
        hits += 1;
    }
    assert_eq!(job.wait().code(), Some(0));
    // The second run finds the work complete.
    job.start(&mut command);
    assert_eq!(job.wait().code(), Some(0));
    consume();
    assert!(consumed == expected, "{consumed:?}");
    assert!(hits >= 3, "only {hits} kills came before the end");
}

#[test]
fn each_file_is_published_once_across_kills() {
    check_kills(Rust, 60_000, 6);
}

fn check_simulations(back_end: BackEnd, seeds: &str) {
    let events = events() + &(0..40).map(|n| bid(4_000 + 700 * n, n % 3, n % 7)).collect::<String>();
    let files = [("book.txt", BOOK), ("edges.csv", EDGES), ("events.jsonl", events.as_bytes())];
    let folder = back_end.folder(&format!("simulated-{seeds}"), &files);
    for name in ["word_count", "bfs", "nexmark"] {
        run(back_end.command("simulate", name, &folder).args(["--seeds", seeds])).prints(0, &["no violations"]);
    }
    assert_eq!(fs::read_dir(&folder).expect("it exists").count(), files.len());
}

#[test]
fn the_examples_survive_simulated_crashes() {
    check_simulations(Rust, "30");
}

#[test]
fn plans_publish_the_same_results_and_survive_simulated_crashes() {
    [check_word_count, check_search, check_bad_input, check_nexmark].iter().for_each(|check| check(PlannedRust));
    check_simulations(PlannedRust, "10");
}

#[test]
fn a_plan_without_flags_is_not_run_on_one_machine() {
    let folder = folder("default-plan", &[("book.txt", BOOK)]);
    let mut planner = Rust.command("plan", "word_count", &folder);
    let planned = run(planner.env("SUKI_OPT", env!("CARGO_BIN_EXE_suki-opt")).env("SUKI_PLAN", "words.plan"));
    assert!(planned.code == 0 && planned.stdout.contains("reader_helper"), "{planned:?}");
    let finished = run(Rust.example("word_count", &folder).env("SUKI_PLAN", "words.plan"));
    assert!(finished.stdout == TOTALS && finished.stderr.contains("running as written"), "{finished:?}");
}

#[test]
#[ignore = "campaign: many seeds and kills"]
fn long_campaign_of_the_rust_examples() {
    check_simulations(Rust, "1000");
    check_kills(Rust, 400_000, 40);
    check_simulations(PlannedRust, "1000");
    check_kills(PlannedRust, 200_000, 20);
}

#[test]
#[ignore = "campaign: builds each example"]
fn long_campaign_of_the_generated_examples() {
    let generated = Generated("dev");
    [check_word_count, check_search, check_bad_input, check_nexmark].iter().for_each(|check| check(generated));
    check_kills(generated, 400_000, 20);
    [check_word_count, check_nexmark].iter().for_each(|check| check(PlannedGenerated));
    check_kills(PlannedGenerated, 200_000, 20);
    // Each example runs both as written and as planned.
    check_simulations(PlannedGenerated, "1000");
    run(generated.command("simulate", "cart", root()).args(["--plan", "source", "--durable"])).succeeds();
}

#[test]
fn commands_that_cannot_handle_epochs_refuse() {
    suki_opt(&["run", "examples/epochs/bfs.ir"]).fails("cannot read edges.csv: no such file");
    let text = b"process p; epoch e at p: whole; let _n = p.source_iter(|| vec![1u64]).batch(e).write_to(stdout());";
    let file = folder("flags", &[("one.ir", text)]).join("one.ir");
    suki_opt(&["run", &file.to_string_lossy(), "--http", "0"]).fails("the program has no clients");
}

#[test]
#[ignore = "slow: builds a program"]
fn generated_code_publishes_what_the_program_means() {
    let (source, folder) = (root().join("suki/tests/epochs"), folder("conformance", &[]));
    harness::write(folder.join("tests/epochs/rows.jsonl"), read(source.join("rows.jsonl")));
    run_cleanly(runner(&[]).arg(source.join("conformance.ir")).current_dir(&folder)).succeeds();
    let names = ["counts", "shifted", "found", "sizes", "recent", "total", "sums", "fresh", "known", "mixed", "down"];
    let listing: String = published(&folder, &names).iter().map(|(path, rows)| format!("{path}: {rows}\n")).collect();
    assert_eq!(listing, fs::read_to_string(source.join("conformance.txt")).expect("it exists"));
}

#[test]
#[ignore = "slow: builds a simulation"]
fn generated_code_survives_simulated_crashes() {
    let files = ["tests/epochs/conformance.ir", "../examples/epochs/cart.ir"];
    let mut simulate = command(&["simulate", "--plan", "source", "--durable", "--build", "dev", "--seeds", "30"]);
    let simulated = run(simulate.args(files).current_dir(root().join("suki")).env("SUKI_CACHE", cache()));
    assert!(simulated.code == 0 && simulated.stdout.matches("no violations").count() == 2, "{simulated:?}");
    assert!(simulated.stdout.contains("checked: files") && simulated.stdout.contains("restart"), "{simulated:?}");
}
