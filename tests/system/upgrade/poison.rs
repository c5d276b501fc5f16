//! A durable service outlives kills and poison requests, and a fixed version takes over from one that a message crashes.

use crate::program::serve;
use crate::support::{command, fresh, run, scratch, utf8};
use harness::raw::Pending;
use harness::{Service, Signal, wait_until};
use serde_json::json;
use std::path::Path;

/// Adds `100 / by` to a guarded or to a plain sum, after a change that a rollback must undo. Requests reach the store as messages
/// of another process, so they are never skipped automatically.
pub const SUMS: &str = "
struct Request { seq: u64, by: u64, is_guarded: bool }
struct Reply { seq: u64, sum: u64 }
struct Sums { guarded: suki_runtime::poison::Guarded<u64>, plain: u64 }

fn add(sum: &mut u64, by: u64) -> u64 {
    *sum += 1000;
    *sum += 100 / by;
    *sum
}

process front;
process store;
external clients;

let replies = clients.input::<Request>(\"requests\").send(front).send(store)
    .arrival_order()
    .scan(|| Sums { guarded: Default::default(), plain: 0 }, |sums, (client, request), out| {
        let sum = if request.is_guarded { sums.guarded.apply(request.by, add) } else { Some(add(&mut sums.plain, request.by)) };
        match sum {
            Some(sum) => out.push((client, Reply { seq: request.seq, sum })),
            None => suki_runtime::poison::fail(client, request.seq),
        }
    });
clients.output(\"replies\", replies);

workload {
    drive(\"requests\", |i, rng| Request { seq: i, by: 1 + rng.below(9), is_guarded: true });
    answer(\"requests\", \"replies\", |request, reply| request.seq == reply.seq);
}
";

fn add(service: &Service, by: u64, is_guarded: bool) -> Option<u64> {
    service.gateway().try_call(&json!({ "by": by, "is_guarded": is_guarded }))?["sum"].as_u64()
}

/// Sends a division by zero, without waiting for its response.
fn poison(service: &Service, is_guarded: bool) -> Pending {
    Pending::send(service.gateway(), "requests", &json!({ "by": 0, "is_guarded": is_guarded }).to_string())
}

/// Waits until a message is held, and returns its ID.
fn held(data: &Path) -> String {
    let find = || {
        let listed = run(&mut command(&["quarantine", "list", utf8(data), "--message-format", "json"])).json();
        listed["messages"].as_array()?.iter().find(|message| message["status"] == "held").cloned()
    };
    wait_until("a held message", || find().is_some());
    let message = find().expect("it stays");
    assert_eq!((&message["process"], &message["why"]), (&json!("store/0/0"), &json!("attempt to divide by zero")));
    message["id"].as_str().expect("it is text").into()
}

#[test]
#[ignore = "slow: builds its own program"]
fn poison_requests_and_kills_do_not_stop_a_service() {
    let (file, data) = (scratch("sums.ir", SUMS), fresh("poisoned-sums"));
    let mut service = serve(&file, &data);
    assert_eq!((add(&service, 4, true), add(&service, 4, false)), (Some(1025), Some(1025)));

    let before = service.processes("--admin");
    let response = poison(&service, true).response().expect("it answers");
    assert!(response.status == 500 && response.body.contains("had no effect"), "{response:?}");
    assert_eq!(
        (add(&service, 4, true), service.processes("--admin")),
        (Some(2050), before),
        "no process has restarted"
    );

    for _ in 0..10 {
        service.signal(Signal::KILL, "--admin");
        std::thread::sleep(std::time::Duration::from_millis(40));
    }
    assert_eq!(add(&service, 4, true), Some(3075));

    let _skipped = poison(&service, false);
    assert_eq!(run(&mut command(&["quarantine", "skip", utf8(&data), "nonsense"])).code, 2);
    let id = held(&data);
    run(&mut command(&["quarantine", "skip", utf8(&data), &id])).reports(2, &[&id, utf8(&data), "--yes"]);
    assert_eq!(held(&data), id);
    assert_eq!(run(&mut command(&["quarantine", "skip", utf8(&data), &id, "--yes"])).code, 0);
    assert_eq!(add(&service, 4, false), Some(2050));

    let _fixed = poison(&service, false);
    held(&data);
    service.stop(Signal::KILL);
    let mut service = serve(scratch("sums.ir", SUMS.replace("100 / by", "100 / by.max(1)")), &data);
    assert_eq!(add(&service, 4, false), Some(2050 + 1100 + 1025), "the fixed version handles the held message once");
    assert_eq!(add(&service, 4, true), Some(4100));

    // A process that is down when the run stops gets its snapshot all the same.
    assert!(service.signal(Signal::KILL, "--admin") > 0);
    assert!(service.stop(Signal::INT).success());
    for process in ["front-0-0", "store-0-0"] {
        let files = std::fs::read_dir(data.join(process)).expect("it is there").flatten();
        let logs: Vec<_> = files.filter(|file| file.file_name().to_string_lossy().starts_with("turns.")).collect();
        let [log] = &logs[..] else { panic!("{process} has {logs:?}") };
        let snapshot = log.file_name().to_string_lossy().replace("turns", "state");
        assert!(data.join(process).join(snapshot).exists() && log.metadata().is_ok_and(|found| found.len() < 217));
    }
}

/// The first version wraps, as all builds up to 0.1.7 did. It is killed, so that the overflows are only in its log.
#[test]
#[ignore = "slow: builds its own programs"]
fn an_overflow_in_the_log_of_the_previous_version_survives_an_upgrade() {
    let version =
        |statement: &str| scratch("overdrawn.ir", SUMS.replace("*sum += 1000;\n    *sum += 100 / by;", statement));
    let data = fresh("overdrawn");
    let wrapped = 5u64.wrapping_neg();
    let mut service = serve(version("*sum = sum.wrapping_sub(by);"), &data);
    assert_eq!((add(&service, 5, true), add(&service, 5, false)), (Some(wrapped), Some(wrapped)));
    service.signal(Signal::STOP, "--admin");
    service.crash();

    let service = serve(version("*sum -= by;"), &data);
    assert_eq!((add(&service, 0, true), add(&service, 0, false)), (Some(wrapped), Some(wrapped)));
    let listed = run(&mut command(&["quarantine", "list", utf8(&data), "--message-format", "json"])).json();
    assert_eq!(listed["messages"], json!([]));
    let overdraft = json!({ "by": u64::MAX, "is_guarded": true }).to_string();
    let response = Pending::send(service.gateway(), "requests", &overdraft).response().expect("it answers");
    assert!(response.status == 500 && response.body.contains("had no effect"), "{response:?}");
}
