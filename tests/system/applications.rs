//! Applications and callers in other languages use processes that run, while some of these are killed. The application and
//! the script are those of the book.

use crate::emit::build;
use crate::support::runs::{cache, left, remaining, runner, runs, wait_until};
use crate::support::{command, files, fresh, root, run, scratch};
use serde_json::{Value, json};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

/// `suki-opt run --serve --http` for a program as it is written, with durable processes.
pub struct Served {
    run: Child,
    runs: PathBuf,
    /// The folder of an application, in which addresses are.
    folder: PathBuf,
    /// Where HTTP is served: `127.0.0.1:1234`.
    address: String,
}

impl Served {
    pub fn start(program: &str) -> Served {
        let example = Path::new(program).file_stem().expect("it is a file").to_string_lossy();
        let (folder, runs) = (fresh(&format!("application-{example}")), runs(&format!("serve-{example}")));
        std::fs::create_dir_all(folder.join("src")).expect("a folder");
        let (at, state) = (folder.join("at").display().to_string(), folder.join("state").display().to_string());
        let args = [program, "--plan", "source", "--http", "0", "--serve", &at, "--data", &state];
        let mut run =
            runner(&args, &runs).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the binary is built");
        let mut lines = BufReader::new(run.stdout.take().expect("it is piped")).lines().map_while(Result::ok);
        let url = lines.next().expect("it says where it serves");
        assert_eq!(lines.next(), Some(at));
        let address = url.strip_prefix("http://").expect("it is a URL").to_string();
        Served { run, runs, folder, address }
    }

    /// Builds an application that depends on `client`, a crate that is generated already; its program.
    fn application(&self, example: &str, manifest: &str, main: &str) -> PathBuf {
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
        std::fs::write(self.folder.join("Cargo.toml"), written + "\n[workspace]\n").expect("a file");
        std::fs::write(self.folder.join("src/main.rs"), main).expect("a file");
        std::fs::copy(found.with_file_name("Cargo.lock"), self.folder.join("Cargo.lock")).expect("it is there");
        let program = build(&self.folder).join("counter");
        // Crates in the cache read the plan hash from the end of their executable.
        let mut append = Command::new("sh");
        append.args(["-c", "cat \"$0\" >> \"$1\""]).arg(found.with_file_name("executable.stamp")).arg(&program);
        assert!(append.status().expect("there is a shell").success());
        program
    }

    /// Kills a process of the program.
    pub fn kill(&self, name: &str) {
        kill(|line| line.contains(&format!("/bin/{name} ")) && line.contains(&self.runs.display().to_string()));
    }

    /// Runs an application to its end, and kills processes meanwhile, one after the other.
    fn check(&self, program: &Path, victims: &[&str]) {
        let mut application = Command::new(program);
        let mut application =
            application.current_dir(&self.folder).stdout(Stdio::piped()).spawn().expect("it is built");
        for (number, victim) in victims.iter().enumerate() {
            // The pause only spreads the kills: `kill` waits until the victim has restarted.
            std::thread::sleep(Duration::from_millis(if number == 0 { 50 } else { 200 }));
            assert!(application.try_wait().expect("it is ours").is_none(), "it ends before {victim} is killed");
            self.kill(victim);
        }
        let ended = application.wait_with_output().expect("it ends");
        assert_eq!(String::from_utf8_lossy(&ended.stdout), "10000 puts are answered\n", "{ended:?}");
    }

    /// Status and body of a response.
    pub fn http(&self, request: &str, body: &str) -> (u16, String) {
        http(&self.address, request, "", body)
    }

    #[track_caller]
    fn check_json(&self, request: &str, body: &str, status: u16, expected: &[(&str, Value)]) {
        let (found, text) = self.http(request, body);
        let value: Value = serde_json::from_str(&text).unwrap_or_default();
        assert_eq!(found, status, "{request} {body}: {text}");
        expected.iter().for_each(|(field, expected)| assert_eq!(value[field], *expected, "{request} {body}: {text}"));
    }

    /// Ends it as Ctrl-C does; nothing is left.
    pub fn stop(mut self) {
        let status = Command::new("kill").args(["-INT", &self.run.id().to_string()]).status();
        assert!(status.expect("there is a kill").success());
        assert_eq!(self.run.wait().expect("it ends").code(), Some(0));
        assert_eq!((left(&self.runs), remaining(&self.runs)), (Vec::new(), Vec::new()));
        let addresses = std::fs::read_dir(self.folder.join("at")).expect("it is there").count();
        assert_eq!(addresses, 0, "nobody looks for processes that have ended");
    }
}

impl Drop for Served {
    fn drop(&mut self) {
        // A test that fails leaves nothing either.
        let _ = self.run.kill();
        let _ = self.run.wait();
    }
}

/// Returns the status and the body of a response.
pub fn http(address: &str, request: &str, headers: &str, body: &str) -> (u16, String) {
    let mut stream = TcpStream::connect(address).expect("it listens");
    let length = body.len();
    let head = format!(
        "{request} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n{headers}Content-Length: {length}\r\n\r\n"
    );
    stream.write_all((head + body).as_bytes()).expect("it reads");
    let mut response = String::new();
    stream.read_to_string(&mut response).expect("it answers");
    let (head, body) = response.split_once("\r\n\r\n").expect("it has a head");
    let status = head.split(' ').nth(1).and_then(|status| status.parse().ok()).expect("it has a status");
    (status, body.to_string())
}

/// Kills the process whose command line is the one.
pub fn kill(is_it: impl Fn(&str) -> bool) {
    signal("-KILL", is_it);
}

/// Waits for a process with such a command line, which may be restarting, and sends it a signal.
pub fn signal(signal: &str, is_it: impl Fn(&str) -> bool) {
    let mut victim = None;
    wait_until("the process", || {
        victim = std::fs::read_dir("/proc").expect("it is there").flatten().find(|entry| {
            let line = std::fs::read(entry.path().join("cmdline")).unwrap_or_default();
            is_it(&String::from_utf8_lossy(&line).replace('\0', " "))
        });
        victim.is_some()
    });
    let victim = victim.expect("it runs").file_name();
    assert!(Command::new("kill").arg(signal).arg(victim).status().expect("there is a kill").success());
}

/// What the page says should be saved as `name`.
fn saved(name: &str) -> String {
    let page = std::fs::read_to_string(root().join("book/src/applications.md")).expect("it is there");
    files(&page).into_iter().find(|(file, _)| *file == name).expect("the page has it").1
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
    let served = Served::start("examples/kvs.ir");
    let program = served.application("kvs", &saved("Cargo.toml"), &application());
    served.check(&program, &["server", "server"]);

    let put = r#"{"key": 7, "op": {"Put": 5}}"#;
    served.check_json("POST /requests", put, 200, &[("value", json!(1000))]);
    served.check_json("POST /requests", r#"{"key": 7, "op": "Get"}"#, 200, &[("value", json!(5))]);
    let wrong = "{\"key\": 7,\n \"op\": \"Gte\"}";
    let error = "unknown variant `Gte`, expected `Get` or `Put` at line 2 column 12";
    served.check_json("POST /requests", wrong, 400, &[("error", json!(error)), ("line", json!(2))]);
    let error = "missing field `op` at line 1 column 10";
    served.check_json("POST /requests", r#"{"key": 7}"#, 400, &[("error", json!(error)), ("column", json!(10))]);
    let (status, reply) = http(&served.address, "POST /requests", "Idempotency-Key: k\r\n", put);
    assert!(status == 200 && reply.contains(r#""value":5"#), "the key is ignored: {reply}");
    served.check_json("POST /request", put, 404, &[("inputs", json!(["requests"]))]);
    served.check_json("GET /requests", "", 405, &[("method", json!("POST"))]);
    let title = json!({ "title": "kvs", "version": "0.0.0" });
    served.check_json("GET /openapi.json", "", 200, &[("openapi", json!("3.1.0")), ("info", title)]);

    served.kill("kvs-http");
    wait_until("the gateway is back", || {
        // The old one may still take the connection.
        let mut answer = [0; 1];
        let asked = TcpStream::connect(&served.address).and_then(|mut stream| {
            stream.write_all(b"GET /openapi.json HTTP/1.1\r\nHost: x\r\n\r\n")?;
            stream.read_exact(&mut answer)
        });
        asked.is_ok()
    });
    served.check_json("POST /requests", r#"{"key": 7, "op": "Get"}"#, 200, &[("value", json!(5))]);

    let at = served.folder.join("at").display().to_string();
    let second = runs("serve-second");
    let refused = run(&mut runner(&["examples/kvs.ir", "--plan", "source", "--serve", &at], &second));
    assert!(refused.code == 2 && refused.stderr.contains("server/0/0 of another run is using it"), "{refused:?}");
    assert_eq!(left(&second), Vec::<PathBuf>::new());

    // Where there is no Python, nobody runs the script.
    let script = saved("call.py").replace("127.0.0.1:8080", &served.address);
    if let Ok(ended) = Command::new("python3").args(["-c", &script]).output() {
        assert_eq!(String::from_utf8_lossy(&ended.stdout), "1000 5\n", "{ended:?}");
    }
    served.stop();
}

/// A leader that is killed comes back as a follower: the client is redirected, and asks again what was not answered.
#[test]
#[ignore = "slow: builds a gateway and an application"]
fn clients_are_redirected() {
    let served = Served::start("examples/paxos.ir");
    let main = application().replace("kvs_client", "paxos_client");
    let main = main
        .replace("(key, Op::Get)", "(Op::Get(key))")
        .replace("(key, Op::Put(value + 1))", "(Op::Put(key, value + 1))");
    let manifest = saved("Cargo.toml").replace("kvs-client", "paxos-client");
    let program = served.application("paxos", &manifest, &main);
    served.check(&program, &["proposers", "acceptors", "replicas", "proposers"]);

    // A repeated request with an idempotency key does not undo a later one.
    let put = |value: u64, headers| {
        let body = json!({ "op": { "Put": [1_000_000, value] } });
        http(&served.address, "POST /requests", headers, &body.to_string()).0
    };
    let key = "Idempotency-Key: k\r\n";
    assert_eq!([put(1, key), put(2, ""), put(1, key), put(3, key)], [200, 200, 200, 422]);
    served.check_json("POST /requests", r#"{"op": {"Get": 1000000}}"#, 200, &[("value", json!(2))]);
    assert!(served.http("GET /openapi.json", "").1.contains("Idempotency-Key"));
    served.check_json("GET /health", "", 200, &[("healthy", json!(true))]);
    served.stop();
}

/// The runtime and what is generated have other versions for each program: cargo finds one place for all of them.
#[test]
fn an_application_can_call_two_programs() {
    let folder = fresh("application-of-two");
    std::fs::create_dir_all(folder.join("src")).expect("a folder");
    std::fs::write(folder.join("src/main.rs"), "fn main() {}").expect("a file");
    let mut manifest = String::from(
        "[package]\nname = \"two\"\nedition = \"2024\"\n\n[workspace]\nexclude = [\"voting\", \"echo\"]\n\n[dependencies]\n",
    );
    for name in ["voting", "echo"] {
        let (program, to) = (format!("examples/{name}.ir"), format!("rust={}", folder.join(name).display()));
        let emitted = run(command(&[&program, "--emit", &to]).env("SUKI_CACHE", cache()));
        assert_eq!(emitted.code, 0, "{emitted:?}");
        manifest.push_str(&format!("{name}-client = {{ path = \"{name}/{name}-client\" }}\n"));
    }
    std::fs::write(folder.join("Cargo.toml"), manifest).expect("a file");
    std::fs::copy(folder.join("echo/Cargo.lock"), folder.join("Cargo.lock")).expect("it is there");
    let mut cargo = Command::new(env!("CARGO"));
    let ended = cargo.current_dir(&folder).args(["tree", "--offline", "--prefix", "none"]).output();
    let ended = ended.expect("cargo can be started");
    let tree = String::from_utf8_lossy(&ended.stdout);
    for name in ["voting", "echo"] {
        let runtime = format!("suki-runtime v{}-of-{name} ", env!("CARGO_PKG_VERSION"));
        assert!(tree.contains(&runtime), "{tree}{}", String::from_utf8_lossy(&ended.stderr));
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
    let mut served = Served::start(scratch("shares.ir", SHARES).to_str().expect("it is UTF-8"));
    served.check_json("POST /asks", "{\"by\": 4}", 200, &[("share", json!(25))]);
    for name in ["outOf", "out_of"] {
        served.check_json("POST /asks", &json!({ "by": 4, name: 8 }).to_string(), 200, &[("share", json!(2))]);
    }
    let mut stream = TcpStream::connect(&served.address).expect("it listens");
    let head = format!("POST /asks HTTP/1.1\r\nHost: {}\r\nContent-Length: 9\r\n\r\n", served.address);
    stream.write_all((head + "{\"by\": 0}").as_bytes()).expect("it reads");
    let mut said = BufReader::new(served.run.stderr.as_mut().expect("it is piped")).lines().map_while(Result::ok);
    assert!(said.any(|line| line.contains("is skipped: attempt to divide by zero")));
    served.check_json("POST /asks", "{\"by\": 5}", 200, &[("share", json!(20))]);
}

const NOTES: &str = "struct Note { text: String, stars: u8 }
process board;
external clients;
let notes = clients.input::<Note>(\"notes\").send(board);
clients.output(\"kept notes\", notes.filter(|(_, note)| note.stars > 2));
";

/// Another gateway of a service, which is killed when dropped.
struct SecondGateway {
    process: Child,
    address: String,
}

impl SecondGateway {
    fn start(served: &Served, name: &str) -> Self {
        let mut runs = std::fs::read_dir(&served.runs).expect("it is there").flatten();
        let program = runs.find_map(|run| Some(run.path().join("bin").join(name)).filter(|path| path.exists()));
        let mut command = Command::new(program.expect("it is installed"));
        command.args(["--listen", "127.0.0.1:0", "--membership"]).arg(served.folder.join("at"));
        let mut process = command.stdout(Stdio::piped()).spawn().expect("it can be started");
        let url = BufReader::new(process.stdout.take().expect("it is piped")).lines().map_while(Result::ok).next();
        SecondGateway { process, address: url.unwrap_or_default().trim_start_matches("http://").into() }
    }
}

impl Drop for SecondGateway {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Nothing says which output answers which input: whoever wants to see outputs watches them.
#[test]
#[ignore = "slow: builds its own program"]
fn outputs_that_answer_nothing_are_events() {
    let served = Served::start(scratch("notes.ir", NOTES).to_str().expect("it is UTF-8"));
    let mut events = TcpStream::connect(&served.address).expect("it listens");
    events.set_read_timeout(Some(Duration::from_secs(14))).expect("it is a socket");
    write!(events, "GET /kept%20notes HTTP/1.1\r\nHost: {}\r\n\r\n", served.address).expect("it reads");
    let mut events = BufReader::new(events).lines().map_while(Result::ok);
    // From this comment on nothing is missed.
    assert!(events.any(|line| line == ":"));
    for (text, stars) in [("one", 3), ("two", 2), ("three", 5)] {
        let note = json!({ "text": text, "stars": stars }).to_string();
        assert_eq!(served.http("POST /notes", &note), (202, String::new()));
    }
    let mut notes = events.filter_map(|line| serde_json::from_str::<Value>(line.strip_prefix("data: ")?).ok());
    assert_eq!(notes.next(), Some(json!({ "text": "one", "stars": 3 })));
    assert_eq!(notes.next(), Some(json!({ "text": "three", "stars": 5 })));

    // The process replays what it has sent to both gateways, and repeats none of it.
    let second = SecondGateway::start(&served, "notes-http");
    for text in ["four", "five"] {
        let note = json!({ "text": text, "stars": 4 });
        assert_eq!(http(&second.address, "POST /notes", "", &note.to_string()).0, 202);
        assert_eq!(notes.next(), Some(note));
        if text == "four" {
            served.kill("board");
        }
    }
    drop(second);
    served.stop();
}

/// Locations, types and streams may be called like anything that is generated.
#[test]
#[ignore = "slow: builds its own program"]
fn names_do_not_meet() {
    let served = Served::start("tests/simulation/programs/names.ir");
    let (status, answer) = served.http("POST /states", "");
    let answer: Value = serde_json::from_str(&answer).expect("it is JSON");
    assert_eq!((status, answer.as_array().map(Vec::len)), (200, Some(3)), "{answer}");
    served.stop();
}
