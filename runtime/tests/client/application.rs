//! An application's client, with real processes.

use crate::durable::{self, Pair};
use crate::register::{Clients, Fault, PLAN, Registers, Reply, Request, serve};
use std::path::Path;
use std::time::{Duration, Instant};
use suki_runtime::client::application::{Client, Error, Options};
use suki_runtime::client::workload::Call;
use suki_runtime::{Place, Plan};

type Registered = Client<Clients>;

fn number(request: &Request, call: &Call) -> Request {
    (call.i, request.1, request.2)
}

pub async fn connect(plan: &'static Plan, options: impl Into<Options>) -> Result<Registered, Error> {
    Client::connect(Clients(plan), number, options).await
}

/// Runs on one thread: what is built for the runtime has no other one.
pub fn block_on<T>(future: impl Future<Output = T>) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("an event loop");
    runtime.block_on(future)
}

/// Serves registers with `fault`, and calls them.
fn with<T>(fault: Fault, used: impl AsyncFnOnce(Registered) -> T) -> T {
    with_options(fault, |_| {}, used)
}

fn with_options<T>(fault: Fault, options: impl FnOnce(&mut Options), used: impl AsyncFnOnce(Registered) -> T) -> T {
    serve(&Registers { fault, tcp: false, tls: None }, |folder| {
        let mut all = Options::new(folder);
        options(&mut all);
        block_on(async { used(connect(&PLAN, all).await.expect("it is there")).await })
    })
}

/// Puts 1, 2, 3 and so on to a register of its own, and checks that each put meets the last one.
async fn count(client: Registered, key: u64, times: u64) {
    for value in 1..=times {
        let (_, before): Reply = client.call((0, key, Some(value))).await.expect("an answer");
        assert_eq!(before, value - 1, "register {key}: nothing is lost, nothing is done twice");
    }
}

fn count_all(client: &Registered, keys: u64, times: u64) -> Vec<tokio::task::JoinHandle<()>> {
    (0..keys).map(|key| tokio::spawn(count(client.clone(), key, times))).collect()
}

#[test]
fn many_requests_are_under_way() {
    with(Fault::None, async |client| {
        for task in count_all(&client, 200, 20) {
            task.await.expect("each has its own answer");
        }
    });
}

#[test]
fn a_call_is_answered_once_whoever_is_killed() {
    let mut pair = Pair::start();
    block_on(async {
        let client = connect(&durable::PLAN, &pair.folder.join("at")).await.expect("it is there");
        let mut tasks = count_all(&client, 100, 30);
        for round in 0_usize.. {
            tokio::time::sleep(Duration::from_millis(100)).await;
            tasks.retain(|task| !task.is_finished());
            if round == 9 || (tasks.is_empty() && round > 3) {
                break;
            }
            let struck: &[usize] = [&[0][..], &[1], &[0, 1]][round % 3];
            struck.iter().for_each(|process| pair.kill(*process));
            struck.iter().for_each(|process| pair.restart(*process));
        }
        for task in tasks {
            task.await.expect("nothing is lost or done twice");
        }
        // Whoever failed earlier would leave another value.
        for key in 0..100 {
            assert_eq!(client.call((0, key, None)).await.expect("an answer").1, 30);
        }
    });
}

#[test]
fn an_answer_that_does_not_come_is_an_error() {
    with(Fault::Forget, async |client| {
        for _ in 0..99 {
            client.call((0, 1, None)).await.expect("an answer");
        }
        let client = client.within(Duration::from_millis(300));
        let error = client.call((0, 1, None)).await.expect_err("the hundredth is forgotten");
        assert!(error.is_unknown(), "{error}");
        assert_eq!(error.to_string(), "no reply within 300ms: the request may or may not have been applied");
    });
}

#[test]
fn a_failed_request_is_an_error_for_its_caller_only() {
    with(Fault::Fail, async |client| {
        let others = count_all(&client, 20, 20);
        let error = client.call((0, 100, Some(0))).await.expect_err("the server fails this request");
        assert!(matches!(error, Error::Failed) && !error.is_unknown(), "{error}");
        for task in others {
            task.await.expect("other requests are answered");
        }
    });
}

#[test]
fn too_many_wait() {
    let few = |options: &mut Options| options.outstanding = 1;
    with_options(Fault::Forget, few, async |client| {
        for _ in 0..99 {
            client.call((0, 1, None)).await.expect("an answer");
        }
        // This one keeps the only place, since it is never answered.
        let slow = tokio::spawn({
            let client = client.clone();
            async move { client.call((0, 1, Some(7))).await }
        });
        tokio::time::sleep(Duration::from_millis(50)).await;
        let error = client.within(Duration::from_millis(100)).call((0, 1, Some(8))).await.expect_err("no place");
        assert!(matches!(error, Error::Busy { .. }) && !error.is_unknown(), "{error}");
        // Whoever waits no longer gives the place back.
        slow.abort();
        assert_eq!(client.call((0, 1, None)).await.expect("an answer").1, 7, "the 8 was never sent");
    });
}

#[test]
fn what_nobody_asked_for_can_be_watched() {
    with(Fault::Invent, async |client| {
        let mut invented = client.watch(|(seq, value): &Reply| Some((*seq, *value)));
        for value in 1..=100 {
            client.call((0, 5, Some(value))).await.expect("an answer");
        }
        assert_eq!(invented.next().await.1, 99, "the answer to the hundredth, with another number");
        // A request that is sent as it is, with an answer that the application picks.
        let picked = client.ask((77, 5, None), |(seq, value)| (*seq == 77).then_some(*value)).await;
        assert_eq!((picked.expect("an answer"), invented.missed()), (100, 0));
    });
}

#[test]
fn another_program_is_refused() {
    static OTHER: Plan = Plan { hash: 1, ..PLAN };
    serve(&Registers { fault: Fault::None, tcp: false, tls: None }, |folder| {
        let error = block_on(connect(&OTHER, folder)).err().expect("it runs something else").to_string();
        let expected = "server/0/0 runs a different program or plan than `registers`: regenerate this client";
        assert!(error.starts_with(expected), "{error}");
    });
}

#[test]
fn whoever_is_missing_is_named() {
    let folder = &*harness::Folder::new();
    let options = |path: &Path| Options { timeout: Duration::from_millis(100), ..Options::new(path) };
    let began = Instant::now();
    let error = |path: &Path| block_on(connect(&PLAN, options(path))).err().expect("nobody is there").to_string();
    assert_eq!(error(folder), "server/0/0 cannot be reached: server/0/0 has not started yet");
    assert!(began.elapsed() < Duration::from_secs(5));
    assert!(error(&folder.join("at")).starts_with("the membership cannot be used: "));
    assert!(PLAN.has(Place { process: 0, member: 0, part: 0 }));
}

#[test]
fn a_misspelt_name_in_a_membership_is_reported_at_once() {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join("misspelt.toml");
    std::fs::write(&path, "[addresses]\n\"sever/0/0\" = \"unix:none.sock\"\n").expect("it can be written");
    let error = block_on(connect(&PLAN, Options::new(path))).err().expect("it cannot connect").to_string();
    assert!(error.contains("has no address, and `sever/0/0` is not a known process"), "{error}");
}
