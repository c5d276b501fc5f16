//! A restarted process has the contents of its disk, and nothing else.

use crate::support::{numbers, outcomes};
use suki_meaning::Bounds;

/// All possible outputs for a client's numbers, with a crash and a restart of the process.
#[track_caller]
fn check(body: &str, sent: &[u64], expect: &[&str]) {
    let text = format!(
        "process a; external clients; let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1).unordered();\n{body}\n\
         clients.output(\"out\", z.map(|x| (0, x)));"
    );
    let bounds = Bounds { crashes: vec![("a".into(), 0)], crashes_max: 1, ..numbers("in", sent) };
    assert_eq!(outcomes(&text, bounds), expect, "{body}");
}

#[test]
fn what_is_on_disk_is_recovered() {
    let back = "let old = x.persist_to(\"log\"); let z = a.recover::<u64>(\"log\");";
    check(back, &[1], &["", "1"]);
    check(back, &[1, 2], &["", "1", "1 2", "2", "2 1"]);
}

/// The output 3 alone is impossible: a process that has added 1 before the crash does not know of it afterwards.
#[test]
fn everything_else_is_forgotten() {
    let sums = "let old = x.persist_to(\"log\"); let unread = a.recover::<u64>(\"log\");
        let z = x.arrival_order().scan(|| 0, |sum, x, out| { *sum += x; out.push(*sum); });";
    check(sums, &[1, 2], &["", "1 3", "2", "2 3"]);
}

#[test]
fn a_member_finds_its_own_log() {
    let text = "process a; cluster c[2]; external clients;
        let x = clients.input::<u64>(\"in\").send(a).map(|x| x.1).broadcast(c).persist_to(\"log\");
        let z = c.recover::<u64>(\"log\").send(a); clients.output(\"out\", z.map(|x| (0, x.0 * 100 + x.1)));";
    let bounds = Bounds { crashes: vec![("c".into(), 1)], crashes_max: 1, ..numbers("in", &[1]) };
    assert_eq!(outcomes(text, bounds), ["", "101"]);
}
