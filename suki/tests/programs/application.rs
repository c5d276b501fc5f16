//! An application calls optimised programs, whose processes are killed and started again: each call is answered once, and
//! rightly.
//!
//! All processes are this program once more, with one test and a variable that says which of them it is.

use super::take_over::{plan_of, write_plan};
use super::{Build, kvs, outside, paxos};
use harness::{Child, Signal, wait_within};
use std::path::Path;
use std::pin::Pin;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::time::Duration;
use suki::native::Executable;
use suki_runtime::{Address, ExitReason, Membership, Options, host};

const VARIABLE: &str = "SUKI_TEST_PROCESS";
const SETTLES: &str = "SUKI_TEST_SETTLES";
/// Registers that are counted up at a time.
const KEYS: u64 = 50;
/// How long a call may take, and how long none may be answered.
pub const PATIENCE: Duration = Duration::from_secs(60);

fn build(name: &str) -> suki::Flow {
    let all: [(&str, Build); 3] = [
        ("kvs", || suki::build(kvs::kvs)),
        ("paxos", || suki::build(paxos::paxos)),
        ("copied", || suki::build(outside::copied)),
    ];
    let (_, build) = all.into_iter().find(|(program, _)| *program == name).expect("there is such a program");
    build().expect("it has no errors")
}

/// The program as the plan in `folder` says.
fn executable(name: &str, folder: &Path) -> Executable {
    let text = std::fs::read_to_string(folder.join(format!("at/{name}.plan"))).expect("it is written before");
    let (_, plan) = text.split_once("// ---- The plan.\n").expect("it has two parts");
    let flow = build(name);
    Executable::planned(name, &suki_ir::parse(plan).0, &flow.program, &flow.makes).expect("it fits")
}

/// One of the processes, where the variable says so.
#[test]
fn process() {
    let Ok(text) = std::env::var(VARIABLE) else { return };
    let words: Vec<&str> = text.splitn(5, ' ').collect();
    let [name, process, member, part, folder] = words[..] else { panic!("{text}") };
    let [process, member, part] = [process, member, part].map(|number| number.parse::<u32>().expect("a number"));
    let folder = Path::new(folder);
    let executable = executable(name, folder);
    let mut options = Options::new(member, part, Membership::read(&folder.join("at")).expect("it is a folder"));
    options.listen = Some(Address::Unix(folder.join(format!("s{process}-{member}-{part}"))));
    (options.data, options.durable) = (Some(folder.join("data")), true);
    options.settle = Some(|| {
        let mut command = Command::new(std::env::current_exe().expect("it is this program"));
        command.args(std::env::args_os().skip(1)).env(SETTLES, "yes");
        command
    });
    let place = suki_runtime::Place { process: process as u16, member, part };
    let node = executable.node(place, host::random);
    let ended = match std::env::var_os(SETTLES) {
        Some(_) => suki_runtime::settle(executable.plan(), place.process, &options, node).map(|()| ExitReason::Stopped),
        None => suki_runtime::run(executable.plan(), place.process, options, node),
    };
    std::process::exit(ended.map_or_else(|error| panic!("{error}"), |reason| reason.code().into()));
}

/// The processes of an optimised program.
struct Fleet {
    processes: Vec<(String, Child)>,
    folder: tempfile::TempDir,
}

/// The command of a process: the program, numbers for its kind, member and part, and the folder.
pub fn process_of(text: &str) -> Command {
    let mut command = Command::new(std::env::current_exe().expect("it is this program"));
    command.args(["--exact", "application::process", "--nocapture"]).env(VARIABLE, text);
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    command
}

fn spawn(text: &str) -> Child {
    Child::start(&mut process_of(text))
}

impl Fleet {
    fn start(name: &str) -> Fleet {
        let temporary = tempfile::tempdir().expect("a temporary directory");
        let folder = temporary.path();
        let program = build(name).program;
        let plan = plan_of(&program, 8);
        write_plan(folder.join(format!("at/{name}.plan")), &program, &plan);
        let mut processes = Vec::new();
        for (number, kind) in executable(name, folder).plan().processes.iter().enumerate() {
            for (member, part) in (0..kind.members).flat_map(|member| (0..kind.parts).map(move |part| (member, part))) {
                let text = format!("{name} {number} {member} {part} {}", folder.display());
                processes.push((text.clone(), spawn(&text)));
            }
        }
        assert!(processes.len() > 3, "it is optimised: {plan}");
        Fleet { folder: temporary, processes }
    }

    /// Kills each process, one after the other, and starts it again. Each time some calls are answered first.
    fn strike(&mut self, answered: &AtomicU64) {
        for (text, process) in &mut self.processes {
            let before = answered.load(Relaxed);
            wait_within(PATIENCE, &format!("replies before the kill of {text}"), || {
                answered.load(Relaxed) >= before + KEYS
            });
            assert_eq!(process.stop(Signal::KILL).code(), None, "{text} has run until now");
            *process = spawn(text);
        }
    }
}

/// Puts a value into a register; the one before.
type Put =
    Arc<dyn Fn(u64, u64) -> Pin<Box<dyn Future<Output = Result<Option<u64>, suki::Error>> + Send>> + Send + Sync>;

/// Counts registers up while processes are killed. The puts of a register are one after the other, so that each answer has to
/// be the value that was put before; those of other registers are under way at the same time.
fn check<F: Future<Output = Result<Put, suki::Error>>>(name: &str, connect: impl FnOnce(suki::Options) -> F + Send) {
    let mut fleet = Fleet::start(name);
    let options = suki::Options { timeout: PATIENCE, ..suki::Options::new(fleet.folder.path().join("at")) };
    let (answered, is_over) = (Arc::new(AtomicU64::new(0)), Arc::new(AtomicBool::new(false)));
    std::thread::scope(|scope| {
        let (counted, ends) = (answered.clone(), is_over.clone());
        let application = scope.spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("an event loop");
            runtime.block_on(async {
                let put = connect(options).await.expect("it runs");
                let count = |key| {
                    let (put, counted, ends) = (put.clone(), counted.clone(), ends.clone());
                    tokio::spawn(async move {
                        for value in 1.. {
                            let before = put(key, value).await.expect("an answer");
                            assert_eq!(before.unwrap_or(0), value - 1, "key {key}");
                            counted.fetch_add(1, Relaxed);
                            if ends.load(Relaxed) {
                                break;
                            }
                        }
                    })
                };
                for register in (0..KEYS).map(count).collect::<Vec<_>>() {
                    register.await.expect("all of its calls are answered rightly");
                }
            });
        });
        fleet.strike(&answered);
        is_over.store(true, Relaxed);
        application.join().expect("all calls are answered");
    });
}

#[test]
fn another_program_is_told_by_its_difference() {
    let folder = &*harness::Folder::new();
    let program = build("kvs").program.to_string();
    let other = program.replace("register.replace(new)", "register.insert(new)");
    assert_ne!(program, other);
    write_plan(folder.join("kvs.plan"), &other, &other);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("an event loop");
    let error = runtime.block_on(suki::connect(kvs::kvs, folder)).expect_err("it is another program").to_string();
    assert!(error.contains("kvs.plan is out of date, because the program has changed:\n  "), "{error}");
}

#[test]
fn calls_of_an_optimised_store_are_answered_once_whoever_is_killed() {
    check("kvs", async |options| {
        let store = suki::connect(kvs::kvs, options).await?;
        let said = |error: Option<suki::Error>| error.map(|error| error.to_string()).unwrap_or_default();
        let other = store.call_at::<u64, kvs::Reply>("requests", 5).await.err();
        assert!(said(other).starts_with("the input `requests` has type `"));
        let other = store.call_at::<_, u64>("requests", kvs::Request { seq: 0, key: 9, op: kvs::Op::Get }).await.err();
        assert_eq!(said(other), "the reply to `requests` is not a `u64`");
        assert_eq!(said(store.watch::<u64>("alerts").err()), "unknown output `alerts`: expected one of `replies`");
        let put: Put = Arc::new(move |key, value| {
            let (store, request) = (store.clone(), kvs::Request { seq: 0, key, op: kvs::Op::Put(value) });
            Box::pin(async move { Ok(store.call(request).await?.value) })
        });
        Ok(put)
    });
}

#[test]
fn calls_of_optimised_paxos_are_answered_once_whoever_is_killed() {
    check("paxos", async |options| {
        let store = suki::connect(paxos::paxos, options).await?;
        let put: Put = Arc::new(move |key, value| {
            let op = paxos::Op::Put(key, value);
            // The client numbers it, and knows whom to ask.
            let (store, request) = (store.clone(), paxos::Request { seq: 0, acked: 0, attempt: 0, op });
            Box::pin(async move { Ok(store.call(request).await?.value) })
        });
        Ok(put)
    });
}
