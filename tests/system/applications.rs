//! Applications and callers in other languages use processes that run, while some of these are killed. The application and
//! the script are those of the book.

use crate::emit::build;
use crate::support::runs::{cache, runner, wait_until};
use crate::support::{command, files, fresh, read, root, run, scratch};
use harness::raw::Pending;
use harness::{Child, Gateway, Response, Service, Signal, run_cleanly, write};
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

/// Serves a program as written, with durable processes, to HTTP clients and to applications in the folder of the service.
#[track_caller]
pub fn serve(program: impl AsRef<Path>) -> Service {
    let mut served = Service::stopped();
    let [at, state] = ["at", "state"].map(|name| served.folder.at(name));
    served.start(runner(&["--plan", "source", "--http", "0", "--serve", &at, "--data", &state]).arg(program.as_ref()));
    assert_eq!(served.announced()[1], at);
    served
}

/// Stops a service as Ctrl-C does, and checks that it leaves nothing behind.
#[track_caller]
pub fn stop(mut served: Service) {
    assert_eq!(served.stop(Signal::INT).code(), Some(0));
    served.assert_clean();
    let addresses = std::fs::read_dir(served.folder.join("at")).expect("it is there").count();
    assert_eq!(addresses, 0, "clients would look for processes that have ended");
}

/// Builds an application that depends on the generated client crate of `example`, and returns its executable.
fn build_application(example: &str, manifest: &str, main: &str) -> PathBuf {
    let folder = fresh(&format!("application-{example}"));
    let generated = std::fs::read_dir(cache()).expect("programs are built there").flatten().map(|it| it.path());
    let client = format!("{example}-client");
    // Other tests build changed programs of the same name.
    let source = |folder: &Path| std::fs::read(folder.join(format!("{example}.ir"))).ok();
    let mut crates = generated
        .filter(|folder| source(folder) == source(&root().join("examples")))
        .map(|folder| folder.join(&client))
        .filter(|path| path.is_dir() && path.display().to_string().contains(&format!("/{example}-source-")));
    let found = crates.next().expect("it is generated");
    let written = manifest.replace(&format!("kvs/{client}"), &found.display().to_string());
    assert_ne!(written, manifest);
    write(folder.join("Cargo.toml"), written + "\n[workspace]\n");
    write(folder.join("src/main.rs"), main);
    std::fs::copy(found.with_file_name("Cargo.lock"), folder.join("Cargo.lock")).expect("it is there");
    let program = build(&folder).join("counter");
    // Crates in the cache read the plan hash from the end of their executable.
    let mut append = Command::new("sh");
    run(append.args(["-c", "cat \"$0\" >> \"$1\""]).arg(found.with_file_name("executable.stamp")).arg(&program))
        .succeeds();
    program
}

/// Runs an application to its end, and kills processes meanwhile, one after the other.
fn check_application(served: &Service, program: &Path, victims: &[&str]) {
    let mut application = Child::start(Command::new(program).current_dir(&*served.folder).stdout(Stdio::piped()));
    for (number, victim) in victims.iter().enumerate() {
        // The pause only spreads the kills: `kill` waits until the victim has restarted.
        std::thread::sleep(Duration::from_millis(if number == 0 { 50 } else { 200 }));
        assert!(application.status().is_none(), "it ends before {victim} is killed");
        served.kill(&format!("/bin/{victim} "));
    }
    assert_eq!(application.finish().stdout, "10000 puts are answered\n");
}

#[track_caller]
fn check_json(served: &Service, request: &str, body: &str, status: u16, expected: &[(&str, Value)]) {
    let response = served.gateway().send(request, &[], body);
    let has_fields = expected.iter().all(|(field, value)| response.json()[field] == *value);
    assert!(response.status == status && has_fields, "{request} {body}: {response:?}, but expected {expected:?}");
}

const IDEMPOTENT: &[(&str, &str)] = &[("Idempotency-Key", "k")];

/// What the page says should be saved as `name`.
fn saved(name: &str) -> String {
    files(&read("book/src/applications.md")).into_iter().find(|(file, _)| *file == name).expect("the page has it").1
}

/// The application of the page, with enough to do that processes can be killed meanwhile.
fn application() -> String {
    let short = saved("main.rs");
    let long = short.replace("0..200", "0..1000").replace("2000 puts", "10000 puts");
    assert_eq!(long.len(), short.len() + 2, "{short}");
    long
}

#[test]
#[ignore = "slow: builds a gateway and an application"]
fn applications_call_processes_that_are_killed() {
    let served = serve("examples/kvs.ir");
    let program = build_application("kvs", &saved("Cargo.toml"), &application());
    check_application(&served, &program, &["server", "server"]);

    let put = r#"{"key": 7, "op": {"Put": 5}}"#;
    check_json(&served, "POST /requests", put, 200, &[("value", json!(1000))]);
    check_json(&served, "POST /requests", r#"{"key": 7, "op": "Get"}"#, 200, &[("value", json!(5))]);
    let wrong = "{\"key\": 7,\n \"op\": \"Gte\"}";
    let error = "unknown variant `Gte`, expected `Get` or `Put` at line 2 column 12";
    check_json(&served, "POST /requests", wrong, 400, &[("error", json!(error)), ("line", json!(2))]);
    let error = "missing field `op` at line 1 column 10";
    check_json(&served, "POST /requests", r#"{"key": 7}"#, 400, &[("error", json!(error)), ("column", json!(10))]);
    let reply = served.gateway().send("POST /requests", IDEMPOTENT, put);
    assert_eq!(reply.status, 400, "the input cannot honor the key: {reply:?}");
    check_json(&served, "POST /request", put, 404, &[("inputs", json!(["requests"]))]);
    check_json(&served, "GET /requests", "", 405, &[("method", json!("POST"))]);
    let title = json!({ "title": "kvs", "version": "0.0.0" });
    check_json(&served, "GET /openapi.json", "", 200, &[("openapi", json!("3.1.0")), ("info", title)]);

    served.kill("/bin/kvs-http ");
    // The old gateway may still take the connection.
    wait_until("the gateway is back", || served.gateway().try_send("GET /openapi.json", &[], "").is_ok());
    check_json(&served, "POST /requests", r#"{"key": 7, "op": "Get"}"#, 200, &[("value", json!(5))]);

    let mut second = runner(&["examples/kvs.ir", "--plan", "source", "--serve", &served.folder.at("at")]);
    run_cleanly(&mut second).exits(2, "server/0/0 of another run is using it");

    // Where there is no Python, nobody runs the script.
    let script = saved("call.py").replace("127.0.0.1:8080", served.gateway().address());
    if let Ok(ended) = Command::new("python3").args(["-c", &script]).output() {
        assert_eq!(String::from_utf8_lossy(&ended.stdout), "1000 5\n", "{ended:?}");
    }
    stop(served);
}

/// A leader that is killed comes back as a follower: the client is redirected, and asks again what was not answered.
#[test]
#[ignore = "slow: builds a gateway and an application"]
fn clients_are_redirected() {
    let served = serve("examples/paxos.ir");
    let main = application().replace("kvs_client", "paxos_client");
    let main = main
        .replace("(key, Op::Get)", "(Op::Get(key))")
        .replace("(key, Op::Put(value + 1))", "(Op::Put(key, value + 1))");
    let manifest = saved("Cargo.toml").replace("kvs-client", "paxos-client");
    let program = build_application("paxos", &manifest, &main);
    check_application(&served, &program, &["proposers", "acceptors", "replicas", "proposers"]);

    // A repeated request with an idempotency key does not undo a later one.
    let put = |value: u64, headers| {
        let body = json!({ "op": { "Put": [1_000_000, value] } });
        served.gateway().send("POST /requests", headers, &body.to_string()).status
    };
    assert_eq!([put(1, IDEMPOTENT), put(2, &[]), put(1, IDEMPOTENT), put(3, IDEMPOTENT)], [200, 200, 200, 422]);
    check_json(&served, "POST /requests", r#"{"op": {"Get": 1000000}}"#, 200, &[("value", json!(2))]);
    assert!(served.gateway().send("GET /openapi.json", &[], "").body.contains("\"Idempotency-Key\""));
    check_json(&served, "GET /health", "", 200, &[("healthy", json!(true))]);
    stop(served);
}

/// The runtime and what is generated have other versions for each program: cargo finds one place for all of them.
#[test]
fn an_application_can_call_two_programs() {
    let folder = fresh("application-of-two");
    write(folder.join("src/main.rs"), "fn main() {}");
    let mut manifest = String::from(
        "[package]\nname = \"two\"\nedition = \"2024\"\n\n[workspace]\nexclude = [\"voting\", \"echo\"]\n\n[dependencies]\n",
    );
    for name in ["voting", "echo"] {
        let (program, to) = (format!("examples/{name}.ir"), format!("rust={}", folder.join(name).display()));
        run(command(&[&program, "--emit", &to]).env("SUKI_CACHE", cache())).succeeds();
        manifest.push_str(&format!("{name}-client = {{ path = \"{name}/{name}-client\" }}\n"));
    }
    write(folder.join("Cargo.toml"), manifest);
    std::fs::copy(folder.join("echo/Cargo.lock"), folder.join("Cargo.lock")).expect("it is there");
    let mut cargo = Command::new(env!("CARGO"));
    let tree = run(cargo.current_dir(&folder).args(["tree", "--offline", "--prefix", "none"]));
    for name in ["voting", "echo"] {
        let runtime = format!("suki-runtime v{}-of-{name} ", env!("CARGO_PKG_VERSION"));
        assert!(tree.stdout.contains(&runtime), "{tree:?}");
    }
}

const SHARES: &str = "struct Ask { seq: u64, by: u64, #[serde(rename = \"outOf\")] #[default(100)] out_of: u64 }
struct Share { seq: u64, share: u64 }
process store;
external clients;
let asks = clients.input::<Ask>(\"asks\").send(store);
clients.output(\"shares\", asks.map(|(client, ask)| (client, Share { seq: ask.seq, share: ask.out_of / ask.by })));
workload {
    drive(\"asks\", |i, rng| Ask { seq: i, by: 1 + rng.below(9), out_of: 100 });
    answer(\"asks\", \"shares\", |ask, share| ask.seq == share.seq);
}
";

#[test]
#[ignore = "slow: builds its own program"]
fn a_request_that_panics_is_named_and_skipped() {
    let served = serve(scratch("shares.ir", SHARES));
    check_json(&served, "POST /asks", "{\"by\": 4}", 200, &[("share", json!(25))]);
    for name in ["outOf", "out_of"] {
        check_json(&served, "POST /asks", &json!({ "by": 4, name: 8 }).to_string(), 200, &[("share", json!(2))]);
    }
    let _skipped = Pending::send(served.gateway(), "asks", "{\"by\": 0}");
    served.await_log("is skipped: attempt to divide by zero");
    check_json(&served, "POST /asks", "{\"by\": 5}", 200, &[("share", json!(20))]);
}

const NOTES: &str = "struct Note { text: String, stars: u8 }
process board;
external clients;
let notes = clients.input::<Note>(\"notes\").send(board);
clients.output(\"kept notes\", notes.filter(|(_, note)| note.stars > 2));
";

/// Nothing says which output answers which input: whoever wants to see outputs watches them.
#[test]
#[ignore = "slow: builds its own program"]
fn outputs_that_answer_nothing_are_events() {
    let served = serve(scratch("pins.ir", NOTES));
    let mut events = served.gateway().events("/kept%20notes", Duration::from_secs(14));
    // From this comment on nothing is missed.
    assert!(events.any(|line| line == ":"));
    for (text, stars) in [("one", 3), ("two", 2), ("three", 5)] {
        let note = json!({ "text": text, "stars": stars }).to_string();
        assert_eq!(served.gateway().send("POST /notes", &[], &note), Response { status: 202, body: String::new() });
    }
    let mut notes = events.filter_map(|line| serde_json::from_str::<Value>(line.strip_prefix("data: ")?).ok());
    assert_eq!(notes.next(), Some(json!({ "text": "one", "stars": 3 })));
    assert_eq!(notes.next(), Some(json!({ "text": "three", "stars": 5 })));

    // The process replays what it has sent to both gateways, and repeats none of it.
    let mut command = Command::new(served.run_path("bin/pins-http"));
    command.args(["--listen", "127.0.0.1:0", "--membership", &served.folder.at("at")]);
    let mut second = Child::start(command.stdout(Stdio::piped()));
    let gateway = Gateway::new(&second.lines().next().expect("it prints its address"));
    for text in ["four", "five"] {
        let note = json!({ "text": text, "stars": 4 });
        assert_eq!(gateway.send("POST /notes", &[], &note.to_string()).status, 202);
        assert_eq!(notes.next(), Some(note));
        if text == "four" {
            served.kill("/bin/board ");
        }
    }
    drop(second);
    stop(served);
}

#[test]
#[ignore = "slow: builds its own program, and waits for the timeout of the gateway"]
fn an_input_that_a_frozen_process_has_not_acknowledged_gets_504() {
    let served = serve(scratch("frozen_pins.ir", NOTES));
    let post = || served.gateway().send("POST /notes", &[], r#"{"text": "one", "stars": 3}"#);
    assert_eq!(served.signal(Signal::STOP, "/bin/board "), 1);
    let response = post();
    assert_eq!(served.signal(Signal::CONT, "/bin/board "), 1);
    assert_eq!((response.status, &response.json()["unknown"]), (504, &json!(true)), "{response:?}");
    assert_eq!(post().status, 202);
    stop(served);
}

/// Locations, types and streams may be called like anything that is generated.
#[test]
#[ignore = "slow: builds its own program"]
fn names_do_not_meet() {
    let served = serve("tests/simulation/programs/names.ir");
    let answer = served.gateway().send("POST /states", &[], "");
    assert_eq!((answer.status, answer.json().as_array().map(Vec::len)), (200, Some(3)), "{answer:?}");
    stop(served);
}
