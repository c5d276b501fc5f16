//! What a durable process goes on with, and what it refuses. That it loses nothing is shown in `tests/client`.

use crate::cluster::{Cluster, eventually, handler, stop};
use crate::echo::{CLIENTS, ECHO, ECHO_PLACE, LEADER_PLACE, Leader, PLAN, QUESTIONS, REQUESTS, echoing};
use std::path::{Path, PathBuf};
use suki_runtime::{ExitReason, Instance, Node, Options, Plan, run};

/// The same program with another comment.
static CHANGED: Plan = Plan { hash: 70, ..PLAN };

/// Asks the echo twice.
fn insistent() -> impl Node {
    let echo = Instance::new(ECHO, 0, 0);
    handler(move |net, client, value: u64| (0..2).for_each(|_| net.send(QUESTIONS, echo, &(client, value))))
}

fn durable(data: &Path) -> impl FnOnce(&mut Options) + Send + 'static {
    let data: PathBuf = data.into();
    |options| (options.data, options.durable) = (Some(data), true)
}

/// How many questions a process has counted.
fn questions(cluster: &Cluster, place: suki_runtime::Place, direction: &str, count: u64) {
    let wanted = format!("\"messages_{direction}\":{count},");
    eventually(&wanted, || {
        let text = cluster.get(place, "/counters");
        let (_, channel) = text.split_once("\"name\":\"questions\"")?;
        channel.split('}').next()?.contains(&wanted).then_some(())
    });
}

#[test]
fn a_program_goes_on_if_it_does_the_same() {
    let cluster = Cluster::new(&PLAN, false);
    let data = cluster.folder.join("data");
    let leader = cluster.start_with(LEADER_PLACE, durable(&data), Leader::default);
    let mut client = cluster.client(LEADER_PLACE, CLIENTS, 1);
    (1..=3u64).for_each(|value| client.send(REQUESTS, &value));
    questions(&cluster, LEADER_PLACE, "out", 3);
    assert_eq!(leader.stop(), ExitReason::Stopped);

    let start = |plan: &'static Plan, node: Box<dyn Node>| {
        let mut options = cluster.options(LEADER_PLACE);
        durable(&data)(&mut options);
        run(plan, 0, options, node).expect_err("it cannot go on").to_string()
    };
    let error = start(&PLAN, Box::new(insistent()));
    assert!(error.contains("leader-0-0/turns.0: turn ") && error.contains("produced different output"), "{error}");
    static SPLIT: Plan = Plan { channels: &[], ..PLAN };
    let error = start(&SPLIT, Box::<Leader>::default());
    assert!(error.contains("the state of a different plan"), "{error}");

    // Nobody has heard the questions yet, and they are still there.
    let changed = Cluster::new(&CHANGED, false);
    let leader = changed.start_with(LEADER_PLACE, durable(&data), Leader::default);
    let echo = changed.start_with(ECHO_PLACE, durable(&data), echoing);
    questions(&changed, ECHO_PLACE, "in", 3);
    stop([leader, echo]);
}

#[test]
fn a_process_without_its_folder_is_refused() {
    let cluster = Cluster::new(&PLAN, false);
    let data = cluster.folder.join("data");
    let leader = cluster.start_with(LEADER_PLACE, durable(&data), Leader::default);
    let echo = cluster.start_with(ECHO_PLACE, durable(&data), echoing);
    let mut client = cluster.client(LEADER_PLACE, CLIENTS, 1);
    client.send(REQUESTS, &1u64);
    assert_eq!(client.receive::<u64>().expect("a reply").1, 2);
    assert_eq!(echo.stop(), ExitReason::Stopped);
    std::fs::remove_dir_all(data.join("echo-0-0")).expect("it is there");
    let mut options = cluster.options(ECHO_PLACE);
    durable(&data)(&mut options);
    // A process that wrongly starts ends at once.
    options.stop.ask();
    let error = run(&PLAN, ECHO_PLACE.process, options, Box::new(echoing())).expect_err("it is lost").to_string();
    assert!(error.contains("echo-0-0: the process has run before") && error.ends_with("echo-0-0.started"), "{error}");

    // Without that record, its peer still remembers it.
    std::fs::remove_file(data.join("echo-0-0.started")).expect("it is there");
    let echo = cluster.start_with(ECHO_PLACE, durable(&data), echoing);
    assert_eq!(echo.ended(), ExitReason::Fenced("leader/0/0".into()));
    assert_eq!(leader.stop(), ExitReason::Stopped);
}
