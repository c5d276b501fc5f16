//! `--emit rust`: a workspace on disk, which cargo builds as it is.

use crate::support::runs::{cache, cached};
use crate::support::{Run, changed, command, copy_executable, fresh, read, read_json, run, scratch, utf8};
use harness::{Child, write};
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

const VOTING: &str = "examples/voting.ir";

fn emit(args: &[&str]) -> Run {
    run(command(&[&[VOTING], args].concat()).env("SUKI_CACHE", cache()))
}

#[test]
fn a_printed_plan_with_keys_of_several_types_generates_code() {
    let plan = run(&mut command(&["benches/mechanisms/two_tables.ir", "--emit", "ir"])).prints(0, &["any_key"]).stdout;
    let file = scratch("two_tables.ir", plan);
    let output = format!("rust={}", fresh("two-tables").display());
    run(cached(&["--emit", &output]).arg(file)).succeeds();
}

/// What only rustc can see is shown where the author has written it, not in the plan.
#[test]
fn errors_of_types_are_shown_in_the_program() {
    let text = "struct Ones { id: u64 }\nprocess server;\nexternal clients;\n\
        let requests = clients.input::<u64>(\"requests\").send(server);\n\
        let ones = requests.arrival_order().scan(|| 0u64, |_, (client, id), out| {\n    \
            out.push((client, Ones { id: id.count_ones() }));\n});\nclients.output(\"ones\", ones);\n";
    let to = format!("rust={}", fresh("ones").display());
    let run = run(&mut cached(&[utf8(&scratch("ones.ir", text)), "--emit", &to]));
    assert!(!run.stderr.contains("plan.ir"), "{run:?}");
    run.reports(1, &["ones.ir:6:34", "expected `u64`, found `u32`"]);
}

/// The same for a function that a protocol of the library is given.
#[test]
fn errors_of_types_in_a_protocol_are_shown_where_it_is_used() {
    let text = "use std::backup;\nstruct Ask { seq: u64 }\nfn serve(state: &mut u64, ask: Ask) -> u32 { 7 }\n\
        process primary;\ncluster backups[2];\nexternal clients;\n\
        let asks = clients.input::<Ask>(\"asks\").send(primary);\n\
        let replies = asks.backed_up::<Ask, u64, u64>(primary, backups, serve);\n\
        clients.output(\"replies\", replies);\n";
    let run = run(cached(&["run"]).arg(scratch("wrong-machine.ir", text)));
    assert!(!run.stderr.contains("plan.ir"), "{run:?}");
    run.reports(1, &["wrong-machine.ir:8:", "Ask) -> u64`", "Ask) -> u32 {serve}`"]);
}

/// Cargo builds what is in `folder` without the network and without a warning; where the programs are.
#[track_caller]
pub fn build(folder: &Path) -> PathBuf {
    build_with(folder, &[])
}

/// The same with more flags for cargo.
#[track_caller]
pub fn build_with(folder: &Path, flags: &[&str]) -> PathBuf {
    let target = cache().join("target");
    // Programs of `suki-opt run` have the same names, and the same place until it has taken them from there.
    let _lock = harness::lock(&target.join("suki.lock"));
    let mut cargo = Command::new(env!("CARGO"));
    cargo.current_dir(folder).args(["build", "--workspace", "--offline", "--message-format", "json", "--target-dir"]);
    // With other settings than those of `support::command`, all dependencies would be compiled again.
    crate::support::with_quick_builds(&mut cargo);
    let ended = run(cargo.arg(&target).args(flags).env_remove("RUSTFLAGS")).succeeds();
    assert!(!ended.stderr.contains("warning:"), "{}", ended.stderr);
    let own = folder.join("programs");
    std::fs::create_dir_all(&own).expect("a folder");
    for line in ended.stdout.lines() {
        let message: Value = serde_json::from_str(line).expect("it is JSON");
        assert_ne!(message["reason"], "compiler-message", "{message}");
        if let Some(program) = message["executable"].as_str().map(Path::new) {
            copy_executable(program, &own.join(program.file_name().expect("files have names")));
        }
    }
    own
}

#[test]
fn a_workspace_needs_a_folder_of_its_own() {
    emit(&["--emit", "rust"]).refuses(2, &["needs a directory", "--emit rust=DIR"]);
    emit(&["--emit", "rust=-"]).refuses(2, &["needs a directory"]);
    emit(&["--emit", "rust=src"])
        .refuses(2, &["cannot go to src: it has other things in it", "is empty, or not there yet"]);
    emit(&["--emit", "rust=README.md"]).refuses(2, &["cannot go to README.md: not a directory"]);
    emit(&["--emit", "plan", "--as", "library"])
        .refuses(2, &["--as", "only applies to a generated workspace", "--emit rust=DIR"]);
    emit(&["--emit", "ir=x", "-o", "y"]).refuses(2, &["-o is unused, because every output already has a path"]);
    emit(&["--emit", "rust,ir", "-o", "x"])
        .refuses(2, &["only one output can be written to the path of -o", "rust,ir=PATH"]);
    emit(&["--emit", "rust=x", "--as", "app"]).refuses(2, &["programs, library"]);
    run(&mut command(&["run", VOTING, "--plan", "source", "--out", "src"])).exits(2, "cannot go to src");
}

#[test]
fn o_is_the_place_of_a_text_too() {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join("emitted.plan.ir");
    let run = emit(&["--emit", "ir", "-o", path.to_str().expect("it is UTF-8")]);
    assert_eq!((run.code, run.stdout.as_str(), run.stderr.as_str()), (0, "", ""));
    assert_eq!(std::fs::read_to_string(&path).expect("it is written"), emit(&["--emit", "ir"]).stdout);
}

/// Starts all processes as the README of the workspace says, and drives them; the client's report.
#[track_caller]
fn drive_by_hand(folder: &Path, programs: &Path) -> Value {
    let manifest = read_json(folder.join("manifest.json"));
    let count = |kind: &Value, field: &str| kind[field].as_u64().expect("it is a number");
    std::fs::create_dir_all(folder.join("at")).expect("a folder");
    let mut commands = Vec::new();
    for kind in manifest["processes"].as_array().expect("it has processes") {
        let name = kind["name"].as_str().expect("it has a name");
        for (member, part) in (0..count(kind, "members")).flat_map(|m| (0..count(kind, "parts")).map(move |p| (m, p))) {
            let (member, part) = (member.to_string(), part.to_string());
            commands
                .push([name, "--member", &member, "--part", &part, "--membership", "at"].map(str::to_string).to_vec());
        }
    }
    drive(folder, programs, &commands, &["--membership", "at"])
}

/// Starts them as `deploy/compose.json` says, on ports of this machine instead of hosts of their own.
#[track_caller]
fn drive_as_composed(folder: &Path, programs: &Path) -> Value {
    let composed = read_json(folder.join("deploy/compose.json"));
    let mut members = std::fs::read_to_string(folder.join("deploy/membership.toml")).expect("it is there");
    let services = composed["services"].as_object().expect("it has services");
    // The system could give an ephemeral port to another socket before its process has started.
    let ports = suki_benches::ports::free_addresses(services.len());
    run(command(&["certificates", "."]).current_dir(folder)).succeeds();
    let certificate = |service: &Value| format!("deploy/{}", service["volumes"][1]["source"].as_str().expect("a path"));
    let mut commands = Vec::new();
    for ((host, service), port) in services.iter().zip(&ports).filter(|((host, _), _)| *host != "client") {
        let here = port.to_string();
        members = members.replace(&format!("\"{host}:7000\""), &format!("{here:?}"));
        let words = service["command"].as_array().into_iter().flatten().filter_map(Value::as_str);
        commands.push(
            words
                .map(|word| match word {
                    "*:7000" => here.clone(),
                    "*:9000" => "127.0.0.1:0".into(),
                    "/etc/suki/membership.toml" => "here.toml".into(),
                    "/etc/suki-tls" => certificate(service),
                    word => word.to_string(),
                })
                .collect(),
        );
    }
    assert!(!members.contains(":7000"), "every instance has a service:\n{members}");
    std::fs::write(folder.join("here.toml"), members).expect("it can be written");
    drive(folder, programs, &commands, &["--membership", "here.toml", "--tls", &certificate(&services["client"])])
}

#[track_caller]
fn drive(folder: &Path, programs: &Path, commands: &[Vec<String>], client_flags: &[&str]) -> Value {
    let start = |words: &Vec<String>| {
        Child::start(Command::new(programs.join(&words[0])).args(&words[1..]).current_dir(folder).stderr(Stdio::null()))
    };
    let _started = Vec::from_iter(commands.iter().map(start));
    let mut client = Command::new(programs.join("client"));
    client.current_dir(folder).args(client_flags).args(["--requests", "500", "--outstanding", "5"]);
    run(&mut client).report()
}

#[test]
#[ignore = "slow: builds its own copy of the runtime"]
fn the_plan_becomes_a_workspace_that_builds() {
    let folder = fresh("emitted");
    let out = folder.to_str().expect("it is UTF-8");
    let run = emit(&["--max-machines", "6", "--flush=each", "--fixed-addresses", "--emit", "rust", "-o", out]);
    assert_eq!((run.code, run.stdout.as_str(), run.stderr.as_str()), (0, "", ""));
    // Processes speak postcard as well as bincode, which all other tests speak.
    let runtime = folder.join("runtime/Cargo.toml");
    write(&runtime, changed(&read(&runtime), &[("\ndefault = [", "\ndefault = [\"postcard\", ")]));
    let programs = build_with(&folder, &["--locked", "--features", "tls"]);
    for report in [drive_by_hand(&folder, &programs), drive_as_composed(&folder, &programs)] {
        let counts = ["replies", "lost", "duplicated", "wrong"].map(|count| report[count].as_u64());
        assert_eq!(counts, [Some(500), Some(0), Some(0), Some(0)], "{report}");
    }
    let read = |path: &str| read(folder.join(path));
    let plan = read("voting.plan.ir");
    let same = ["--max-machines", "6", "--flush", "each", "--fixed-addresses", "--emit", "ir"];
    assert_eq!(plan, emit(&same).stdout);
    let counts = plan.lines().position(|line| line.contains(".count()") || line.contains("quorum")).expect("it counts");
    let place = format!("// voting.plan.ir:{} ", counts + 1);
    assert!(read("leader_helper/src/lib.rs").contains(&place), "operators name their lines: {place}");
    assert!(read("README.md").contains("leader_helper"));
    // Again, for something else: what is not asked for any more is gone, what is not ours stays.
    std::fs::write(folder.join("notes.txt"), "mine").expect("a file");
    emit(&["--emit", "rust", "-o", folder.to_str().expect("it is UTF-8"), "--as", "library"]).succeeds();
    assert!(folder.join("leader/src/lib.rs").exists() && !folder.join("leader/src/main.rs").exists());
    assert!(!folder.join("deploy/compose.json").exists());
    assert!(!folder.join("client/src/main.rs").exists() && folder.join("notes.txt").exists());
}

/// Cargo would change nothing in the `Cargo.lock` of a workspace, whatever the program and its form, and whoever had written there
/// before.
#[test]
fn locks_are_complete() {
    let table = "struct Order { id: u64 }\nprocess server;\nexternal clients;\n\
        let orders = server.read_from::<Order>(parquet(\"orders.parquet\")).map(|order| order.id);\n\
        let ids = orders.write_to(csv(\"ids.csv\"));\n\
        clients.output(\"replies\", clients.input::<u64>(\"ask\").send(server));\n";
    let table = scratch("orders.ir", table).display().to_string();
    let folder = fresh("locked");
    let to = format!("rust={}", folder.display());
    for (file, form) in [(&*table, "programs"), (VOTING, "programs"), (VOTING, "library")] {
        run(command(&[file, "--emit", &to, "--as", form]).env("SUKI_CACHE", cache())).succeeds();
        let mut cargo = Command::new(env!("CARGO"));
        run(cargo.current_dir(&folder).args(["update", "--workspace", "--offline", "--locked"])).succeeds();
    }
}

/// Cargo takes crates of one name and version for the same, also in other workspaces.
#[test]
fn plans_may_share_a_target_folder() {
    let version = |name: &str, machines: &str| {
        let folder = fresh(name);
        emit(&["--max-machines", machines, "--emit", &format!("rust={}", folder.display())]).succeeds();
        let manifest = std::fs::read_to_string(folder.join("leader/Cargo.toml")).expect("it is there");
        manifest.lines().find(|line| line.starts_with("version = ")).expect("it has one").to_string()
    };
    let [four, six, again] =
        [("plan-4", "4"), ("plan-6", "6"), ("plan-4-again", "4")].map(|(to, most)| version(to, most));
    assert!(four != six && four == again, "{four} {six} {again}");
}

/// A loop of one's own around the transducers of voting: messages are handed over in memory.
const LOOP: &str = "
use messages::{ClientId, MemberId, Request};

fn main() {
    let mut leader = leader::State::new(MemberId::new(0));
    let (mut inputs, mut outputs) = (leader::Inputs::default(), leader::Outputs::default());
    for id in 0..3 {
        inputs.requests.push((ClientId::new(id + 10), Request { id, payload: [0; 16] }));
    }
    leader.step(&mut inputs, &mut outputs);
    assert!(outputs.replies.is_empty(), \"nobody has voted\");
    for member in 0..3 {
        let mut participant = participants::State::new(MemberId::new(member));
        let mut received = participants::Inputs { votes_broadcast: outputs.votes_broadcast.clone() };
        let mut voted = participants::Outputs::default();
        participant.step(&mut received, &mut voted);
        inputs.votes.extend(voted.votes.into_iter().map(|vote| (MemberId::new(member), vote)));
    }
    leader.step(&mut inputs, &mut outputs);
    let replies: Vec<(u64, u64)> = outputs.replies.iter().map(|(client, id)| (client.number(), *id)).collect();
    println!(\"{replies:?}\");
}
";

#[test]
#[ignore = "slow: builds its own copy of the runtime"]
fn a_library_is_for_a_loop_of_ones_own() {
    let folder = fresh("library");
    let to = format!("rust={}", folder.display());
    let run = emit(&["--emit", &to, "--as", "library", "--target", "loopback", "--flush=each", "--fixed-addresses"]);
    assert_eq!((run.code, run.stdout.as_str(), run.stderr.as_str()), (0, "", ""));
    assert!(!folder.join("client").exists() && !folder.join("leader/src/main.rs").exists());
    let own = fresh("own-loop");
    let crates = ["leader", "participants", "messages"]
        .map(|name| format!("{name} = {{ path = {:?} }}\n", folder.join(name).display().to_string()));
    let manifest =
        "[package]\nname = \"own-loop\"\nversion = \"0.0.0\"\nedition = \"2024\"\n\n[workspace]\n\n[dependencies]\n";
    write(own.join("Cargo.toml"), manifest.to_string() + &crates.concat());
    write(own.join("src/main.rs"), LOOP);
    std::fs::copy(folder.join("Cargo.lock"), own.join("Cargo.lock")).expect("it is there");
    let ended = Command::new(build(&own).join("own-loop")).output().expect("it is built");
    assert_eq!(String::from_utf8_lossy(&ended.stdout), "[(10, 0), (11, 1), (12, 2)]\n", "{ended:?}");
}

/// No closure may overflow earlier than in the program.
#[test]
fn no_overflowing_key_is_computed_early() {
    let routes_by_block = |form: &str| {
        let to = format!("ir,rust={}", fresh(&format!("blocks-{form}")).display());
        let text = r#"process front; process site; external clients;
            let views = clients.input::<u64>("views").send(front).unordered().send(site);
            let _counts = views.filter(|(_, page)| *page > 0).key_by(|(_, page)| (*page - 1) / 10).arrival_order()
                .scan(|| 0u64, #[cost_ns(20_000)] |count, (client, _), out| { *count += 1; out.push((client, *count)); });
            clients.output("counts", _counts.values());"#;
        let file = scratch("blocks.ir", text).display().to_string();
        run(&mut cached(&[&file, "--emit", &to, "--as", form])).prints(0, &["helper"]).stdout.matches("- 1").count() > 1
    };
    assert_eq!(["programs", "library"].map(routes_by_block), [false, false]);
}
