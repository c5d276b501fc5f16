//! Typed clients call real processes.

use crate::running::{RUN, block_on, command, kill, member, options, until};
use crate::store;
use crate::tally::first::TallyClient;
use crate::tally::second::CounterClient;
use harness::{Child, Run, Service, Signal, run};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use suki::Error;
use suki::protocols::{Reply, StoreOp};

const TALLY: &str = env!("CARGO_BIN_EXE_suki-tally");

fn serve(program: &str) -> Service {
    let mut running = Service::stopped();
    running.start(command(&running, program).args(RUN));
    running
}

#[test]
fn panics_in_calls_timers_messages_and_effects_stop_nothing() {
    let running = serve(TALLY);
    let processes = || [0, 1, 2].map(|number| member(&running, number).expect("it runs"));
    let before = processes();
    block_on(async {
        // Only a future that is `Send` can be spawned.
        let tallies = tokio::spawn(TallyClient::connect(options(&running))).await.expect("no panic")?;
        assert!(matches!(tallies.key("call").add(13).await, Err(Error::Failed)));
        assert!(!suki_runtime::answers::is_simulated(), "a real client would run the slow checks of simulations");
        assert_eq!(tallies.key("call").add(1).await?, 1);
        assert!(matches!(tallies.key("call").forward("k".repeat(1_025), vec![1]).await, Err(Error::Failed)));
        tallies.key("timers").add_later(50, vec![1, 13, 100]).await?;
        tallies.key("call").forward("messages".into(), vec![2, 13, 200]).await?;
        tallies.key("effect").add_attempts().await?;
        for (key, total) in [("timers", 101), ("messages", 202), ("effect", 4)] {
            until(key, async || tallies.key(key).total().await.is_ok_and(|found| found >= total)).await;
            assert_eq!(tallies.key(key).total().await?, total, "{key}");
        }
        Ok::<_, Error>(())
    })
    .expect("every call is answered");
    assert_eq!(processes(), before, "no process has restarted");
    let is_logged =
        |method| running.log().contains(&format!("panicked in `Tally::{method}` at suki/examples/tally.rs"));
    let methods = ["add", "forward", "deferred", "flaky"];
    block_on(until("each panic names its method and the author's line", async || methods.into_iter().all(is_logged)));
}

fn bytes_in(folder: &Path) -> u64 {
    let size = |path: PathBuf| if path.is_dir() { bytes_in(&path) } else { path.metadata().map_or(0, |it| it.len()) };
    std::fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| size(entry.path())).sum()
}

#[test]
fn reads_and_a_timer_that_is_not_due_write_nothing() {
    let running = serve(TALLY);
    let data = running.folder.join("data");
    block_on(async {
        let (tallies, before) = (TallyClient::connect(options(&running)).await?, bytes_in(&data));
        tallies.key("a").add_later(3_600_000, vec![1]).await?;
        assert!(bytes_in(&data) > before, "a write is visible");
        // The marks of that write follow it. A period is longer than a sweep over all shards.
        let is_quiet = async || {
            let before = bytes_in(&data);
            for _ in 0..15 {
                assert_eq!(tallies.key("a").total().await.expect("an answer"), 0);
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
            bytes_in(&data) == before
        };
        until("nothing is written", is_quiet).await;
        Ok::<_, Error>(())
    })
    .expect("every call is answered");
}

/// Returns the path of `suki-opt`.
fn optimizer() -> PathBuf {
    crate::artifacts::executable("suki-opt")
}

/// Returns a command of a version of `examples/tally.rs`.
pub fn version(running: &Service, number: u8) -> Command {
    let path = running.folder.join(format!("tally{number}"));
    if !path.exists() {
        // Written here, the file could be open in the child of another test, and so be busy.
        let mut copy = Command::new("sh");
        copy.args(["-c", "cp \"$0\" \"$1\" && printf \"$2\" >> \"$1\"", TALLY]).arg(&path).arg(number.to_string());
        assert!(copy.status().expect("a shell").success());
    }
    let mut command = command(running, path);
    command.env("SUKI_OPT", optimizer());
    command
}

/// Serves a version of `examples/tally.rs`.
pub fn started(number: u8) -> Service {
    let mut running = Service::stopped();
    running.start(version(&running, number).args(RUN));
    running
}

#[test]
fn state_timers_idempotency_keys_and_clients_survive_an_upgrade_and_a_restore() {
    let mut running = started(1);
    block_on(async {
        let old = TallyClient::connect(options(&running)).await?;
        let new = old.service::<crate::tally::second::Counter>();
        assert_eq!(old.key("a").add(5).idempotency_key("first").await?, 5);
        old.key("a").add_later(3_600_000, vec![1]).await?;
        assert!(matches!(new.key("a").bonus().await, Err(Error::Rejected(why)) if why.contains("no `Tally::bonus`")));

        for (number, cause) in [(3, "a call of `Tally::deferred` is pending"), (4, "the state of the service `Tally`")]
        {
            let text = refused(&running, number, "migrate data --live", cause);
            assert!(!text.contains("effects_scan"), "{text}");
            assert_eq!(text.contains("`#[default(expression)]`"), number == 4, "{text}");
        }
        let text = call(&running, 2, "migrate data --live").succeeds().text();
        assert!(text.contains("all processes at once"), "{text}");
        let is_row = |line: &str| line.split_whitespace().eq(["Tally", "compatible", "1"]);
        assert!(text.lines().any(is_row) && !text.contains("scan"), "{text}");
        assert!(text.ends_with("success: the service on data now runs the new version\n"), "{text}");
        assert_eq!((new.key("a").bonus().await?, old.key("a").add(1).await?), (7, 6));
        assert_eq!(new.key("a").add(None, 5).idempotency_key("first").await?, 5);

        call(&running, 2, "backup data backup").succeeds();
        let text = call(&running, 2, "state backup").text();
        assert!(text.contains(r#""Tally":{"a":{"bonus":7,"sum":6}}"#), "{text}");
        running.stop(Signal::TERM);
        let text = call(&running, 2, "migrate data --live").text();
        assert!(text.contains("`cargo run -- run --data data --http PORT`"), "{text}");
        std::fs::remove_dir_all(running.folder.join("data")).expect("it exists");
        let text = call(&running, 2, "restore backup --data data").succeeds().text();
        assert!(text.contains("/data keeps") && !text.contains("incomplete-"), "{text}");
        running.start(version(&running, 2).args(RUN));
        let restored = CounterClient::connect(options(&running)).await?;
        let reused = restored.key("a").add(Some(2), 5).idempotency_key("first").await;
        assert!(matches!(reused, Err(Error::IdempotencyKeyReused)), "{reused:?}");
        assert_eq!(restored.key("a").total().await?, 6);
        Ok::<_, Error>(())
    })
    .expect("every call is answered");
}

/// Every member loses its disk in turn, so in the end all state has come from other replicas.
#[test]
fn state_timers_and_idempotency_keys_survive_the_replacement_of_all_members() {
    let running = started(1);
    block_on(async {
        let tallies = TallyClient::connect(options(&running)).await?;
        assert_eq!(tallies.key("a").add(5).idempotency_key("first").await?, 5);
        tallies.key("timer").add_later(8_000, vec![1]).await?;
        for member in 0..3 {
            let folders = std::fs::read_dir(running.folder.join("data")).expect("it exists").flatten();
            let is_own = |name: &str| name.starts_with("nodes") && name.contains(&format!("-{member}-"));
            let folders: Vec<_> = folders.filter(|folder| is_own(&folder.file_name().to_string_lossy())).collect();
            assert!(!folders.is_empty());
            for (at, folder) in folders.iter().enumerate() {
                std::fs::rename(folder.path(), running.folder.join(format!("lost-{member}-{at}"))).expect("it exists");
            }
            kill(&running, member);
            tallies.key("a").forward("b".into(), vec![10]).await?;
            call(&running, 1, &format!("member replace data nodes/{member}")).succeeds();
        }
        assert_eq!(tallies.key("a").add(5).idempotency_key("first").await?, 5);
        for (key, total) in [("a", 5), ("b", 30), ("timer", 1)] {
            until(key, async || tallies.key(key).total().await.is_ok_and(|found| found >= total)).await;
            assert_eq!(tallies.key(key).total().await?, total, "{key}");
        }
        Ok::<_, Error>(())
    })
    .expect("every call is answered");
}

#[test]
fn a_hand_written_flow_honors_idempotency_keys_across_clients_and_crashes() {
    let running = serve(env!("CARGO_BIN_EXE_suki-store"));
    let request = |op| store::Request { seq: 0, acked: 0, attempt: 0, key: "motto".into(), op };
    let write = |text: &str| request(StoreOp::Write(text.into()));
    let previous = |reply: Reply<Option<String>>| reply.value.unwrap_or_default();
    block_on(async {
        let first = suki::connect(store::store, options(&running)).await?;
        assert_eq!(previous(first.call(write("one")).await?), "");
        assert_eq!(previous(first.with_idempotency_key("k").call(write("two")).await?), "one");
        assert_eq!(previous(first.call(write("three")).await?), "two");
        assert!((0..3).all(|member| kill(&running, member)));
        let second = suki::connect(store::store, options(&running)).await?.with_idempotency_key("k");
        assert_eq!(previous(second.call(write("two")).await?), "one");
        assert!(matches!(second.call(write("four")).await.map(previous), Err(Error::IdempotencyKeyReused)));
        assert_eq!(previous(second.call(request(StoreOp::Read)).await?), "three");
        let empty = second.with_idempotency_key("").call(write("five")).await.map(previous);
        assert!(matches!(empty, Err(Error::InvalidIdempotencyKey(_))), "{empty:?}");
        Ok::<_, Error>(())
    })
    .expect("every call is answered");
}

/// Runs a command of a version.
pub fn call(running: &Service, number: u8, line: &str) -> Run {
    run(version(running, number).args(line.split(' ')))
}

/// Runs a command of a version, which must fail and mention `cause`. Returns its output.
#[track_caller]
pub fn refused(running: &Service, number: u8, line: &str, cause: &str) -> String {
    let run = call(running, number, line);
    assert!(run.code != 0 && run.text().contains(cause), "{run:?}");
    run.text()
}

/// Stores two timers, a total and its idempotency key, and waits until all nodes have them.
fn fill(running: &Service) {
    block_on(async {
        let tallies = TallyClient::connect(options(running)).await?;
        tallies.key("a").add_later(3_600_000, vec![1, 2]).await?;
        tallies.key("a").add(5).idempotency_key("first").await?;
        let has_all = async || call(running, 1, "state data").text().matches(r#""a":{"total":5}"#).count() == 3;
        until("all nodes have the calls", has_all).await;
        Ok::<_, Error>(())
    })
    .expect("every call is answered");
}

#[test]
fn an_upgrade_discards_only_what_the_user_drops() {
    let mut running = started(1);
    fill(&running);
    running.stop(Signal::TERM);
    refused(
        &running,
        3,
        "upgrade data --drop Tally::add/results",
        "`Tally::deferred` is pending at the key \"a\" (2 in all)",
    );
    let text = call(&running, 3, "upgrade data --drop Tally::add/results --drop Tally::deferred").succeeds().text();
    let is_row = |line: &str| line.split_whitespace().eq(["Tally::deferred", "2", "dropped"]);
    assert!(text.lines().any(is_row), "{text}");
    let text = call(&running, 3, "state data").text();
    assert!(text.contains(r#""Tally":{"a":{"total":5}}"#) && !text.contains(r#""then":"#), "{text}");
}

/// Starts a member with a version, without a supervisor.
pub fn start_node(running: &Service, member: u8, number: u8) -> Child {
    let flags = format!("--member {member} --membership at --data data --durable yes");
    Child::start(
        version(running, number).env("SUKI_PROCESS", "nodes").args(flags.split(' ')).stderr(running.log_file()),
    )
}

/// Creates the founders, and starts each with a version.
pub fn start_by_hand<const N: usize>(running: &Service, versions: [u8; N]) -> [Child; N] {
    call(running, 1, "member init data").succeeds();
    std::fs::create_dir_all(running.folder.join("at")).expect("it can be written");
    std::array::from_fn(|member| start_node(running, member as u8, versions[member]))
}

#[test]
fn nodes_with_different_executables_refuse_each_other() {
    let running = Service::stopped();
    let _nodes = start_by_hand(&running, [1, 2]);
    block_on(until("the handshake fails", async || running.log().contains("different plans or executables")));
}

#[test]
fn nodes_without_a_supervisor_can_be_backed_up_and_do_not_start_with_a_loss() {
    let running = Service::stopped();
    let nodes = start_by_hand(&running, [1; 3]);
    fill(&running);
    call(&running, 1, "backup data backup").succeeds();
    drop(nodes);
    std::fs::remove_dir_all(running.folder.join("data")).expect("it exists");
    call(&running, 1, "restore backup --data data").succeeds();
    let mut other = start_node(&running, 0, 3);
    block_on(until("the other version exits", async || other.status().is_some()));
    assert!(running.log().contains("`upgrade --drop Tally::deferred`"));
}
