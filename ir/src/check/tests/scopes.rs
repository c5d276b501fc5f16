//! Epochs and loops: inference, the forms of `read_from` and `write_to`, and each rule.

use super::said;
use crate::scope::{is_finite, participants, trailing_windows};
use crate::{Code, Program, Stream, TickId, check, infer, json, parse};

const PRELUDE: &str = r#"
process p; process q; cluster c[2]; tick t at p;
epoch job at p: whole; rounds level in job; rounds step in level: at_most(3);
epoch pane at p: windows(2s).late_after(1s); epoch atom at p: batches(2ms);
let rows = p.read_from::<(u64, u64)>(csv("in.csv"));
let all = rows.batch(job);
let _saved = all.write_to(csv("out.csv"));
"#;

fn program(statements: &str) -> Program {
    crate::text::tests::sound(&format!("{PRELUDE}{statements}"))
}

/// Returns a valid program with its streams, after checking that it survives text and JSON.
#[track_caller]
fn valid(statements: &str) -> (Program, Vec<Stream>) {
    let program = program(statements);
    let (streams, found) = infer(&program);
    assert_eq!(found.iter().find(|found| found.is_error()), None);
    assert_eq!(parse(&program.to_string()).0, program, "{program}");
    assert_eq!(json::read(&json::write(&program)).as_ref(), Ok(&program));
    (program, streams)
}

/// Checks the operator, location and scope of the stream `x`.
#[track_caller]
fn check_x(statements: &str, expect: &str) {
    let (program, streams) = valid(statements);
    let x = program.operators.iter().position(|operator| operator.name.as_deref() == Some("x")).expect("an `x`");
    let scope = streams[x].scope.map_or("-", |scope| &program.tick(scope).name);
    assert_eq!(format!("{} {} {scope}", program.operators[x].op.name(), program.location(streams[x].at).name), expect);
    assert_eq!(streams[x].clock, None);
}

/// Checks that the statements have one error, whose headline and help contain `words`.
#[track_caller]
fn check_error(statements: &str, code: Code, words: &str) {
    let errors: Vec<_> = check(&program(statements)).into_iter().filter(|found| found.is_error()).collect();
    let [error] = &errors[..] else { panic!("{errors:#?}") };
    let text = format!("{}; {}", error.message, error.help.as_deref().unwrap_or_default());
    assert!(error.code == code && text.contains(words), "{:?}: {text}", error.code);
}

const LOOP: &str = "let inner = all.batch(level).union(inner.filter(|_| false).send(q).send(p).next_round());";

#[test]
fn channels_keep_the_scope_and_exits_lead_to_the_parent() {
    check_x("let x = all.send(q).broadcast(c).sort();", "sort c job");
    check_x("let x = all.send(q).all_ticks();", "all_ticks q -");
    check_x(&format!("{LOOP} let x = inner.all_ticks().send(q);"), "send q job");
    check_x(
        &format!("{LOOP} let y = inner.batch(step).union(y.next_round()); let x = y.all_ticks();"),
        "all_ticks p level",
    );
    check_x("let x = rows.window(pane, |row| row.0).late();", "late p -");
    check_x("let x = c.source_iter(|| vec![1u64]).batch(job);", "batch c job");
    check_x("let x = x.defer_tick().union(all.send(q));", "union q job");
}

#[test]
fn enumerate_counts_within_each_epoch_also_behind_a_hop() {
    check_x("let x = all.send(q).enumerate();", "enumerate q job");
    check_x("let x = all.send(q).all_ticks().enumerate();", "scan q -");
}

#[test]
fn a_number_is_at_the_location_of_its_reader() {
    check_x("let x = job.number(); let y = all.send(q).cross_singleton(x.map(|n| n + 1));", "number q job");
    check_x("let x = job.number(); let y = x.flat_map(|n| [n]).send(q);", "number p job");
    check_x("let x = job.number(c);", "number c job");
}

#[test]
fn only_files_of_epochs_get_operators_of_their_own() {
    let read = |source: &str, rest: &str| format!("let x = q.read_from::<u64>({source}); let y = x{rest};");
    check_x(&read("#[cost_ns(5)] csv(\"a\").separator(';')", ".map(|n| n + 1).batch(job)"), "read_from q -");
    check_x(&read("csv(\"a\")", ".send(p).batch(atom)"), "scan q -");
    check_x(&read("program(\"cat\")", ".send(p).batch(atom)"), "scan q -");
    check_x("let x = all.send(q).count().write_to(stdout());", "write_to q job");
    check_x("let x = all.write_to(program(\"cat\"));", "inspect p job");
    check_x("let x = all.all_ticks().write_to(stdout());", "inspect p -");
}

#[test]
fn lines_and_stdout_keep_their_other_meanings() {
    for (items, body) in [
        ("", "let lines = |text: &str| text.len(); lines(\"a\").max(1)"),
        ("fn lines(n: u64) -> usize { n as usize }", "lines(1).max(1)"),
        ("fn twice(lines: fn() -> usize) -> usize { lines().pow(2) }", "twice(|| 1)"),
        ("use std::io::{Write, stdout};", "stdout().write(b\"a\").unwrap_or(0)"),
    ] {
        let (program, _) = valid(&format!("{items} let x = all.map(|_| -> usize {{ {body} }});"));
        let uses = crate::connectors::uses(&program);
        assert!(uses.iter().all(|used| used.function == "csv"), "{body}: {uses:?}");
    }
}

#[test]
fn a_program_is_finite_if_all_its_work_ends_with_its_epochs() {
    let ends = |statements: &str| {
        let (program, streams) = valid(statements);
        is_finite(&program, &streams)
    };
    assert!(ends("let x = rows.window(pane, |row| row.0).send(q);"));
    assert!(ends("let x = all.all_ticks().send(q);"));
    assert!(!ends("let x = p.interval(1s);"));
    assert!(ends("let x = all.all_ticks().batch(atom);"));
    assert!(ends("let x = rows.batch(t).union(x.defer_tick()); let y = x.all_ticks().batch(atom);"));
    assert!(!ends("#[lossy] let x = rows.send(q);"));
}

#[test]
fn recent_keeps_empty_windows_and_carried_state_does_not() {
    let trailing = |statements: &str| {
        let (program, streams) = valid(&format!("let w = rows.window(pane, |row| row.0); {statements}"));
        trailing_windows(&program, &streams, TickId(4))
    };
    assert_eq!(trailing("let x = w.recent(1);"), 0);
    assert_eq!(trailing("let x = w.unique().delta();"), 1);
    assert_eq!(trailing("let x = w.map(|row| row.1).recent(5).send(q).recent(2);"), 5);
    assert_eq!(trailing("let x = w.union(x.defer_tick());"), 0);
}

#[test]
fn participants_include_those_of_inner_loops() {
    let (program, streams) = valid(LOOP);
    assert_eq!(participants(&program, &streams, TickId(1)).len(), 2);
}

#[test]
fn streams_must_enter_and_leave_scopes_in_order() {
    check_error(
        &format!("{LOOP} let x = inner.join(all);"),
        Code::TwoScopes,
        "`inner` in `level` and `all` in `job`; add `.batch(level)` to `all`",
    );
    check_error("let x = rows.union(all);", Code::TwoScopes, "add `.batch(job)` to `rows`");
    check_error("let x = rows.batch(level);", Code::TwoScopes, "add `.batch(job)` before it");
    check_error("let x = all.batch(atom);", Code::TwoScopes, "add `.all_ticks()` before it");
    check_error("let x = rows.batch(pane);", Code::WrongEntry, ".window(pane");
    check_error("let x = rows.window(job, |row| row.0);", Code::WrongEntry, ".batch(job)");
    check_error("let x = all.late();", Code::WrongEntry, "result of `window`");
    check_error("let x = atom.number();", Code::WrongEntry, "no stream enters `atom`");
    check_error("let x = t.number();", Code::WrongEntry, "`t` is a tick");
    check_error("let x = q.interval(1s).batch(atom);", Code::AwayFromClock, "`atom` is cut at `p`");
    check_error("let x = rows.window(pane, |row| row.0 > 1);", Code::ClosureResult, "milliseconds");
}

#[test]
fn whole_needs_an_input_whose_end_it_can_see() {
    check_error("let x = p.interval(1s).batch(job);", Code::EndlessInput, "never ends");
    check_error(
        "let x = rows.union(y.send(q).send(p)); let y = x.unique(); let z = y.batch(job);",
        Code::EndlessInput,
        "directly behind",
    );
    check_error("let x = all.all_ticks().batch(job);", Code::EndlessInput, "directly behind");
    valid("let x = p.read_from::<u64>(program(\"ls\")).unique().send(q).batch(job);");
}

#[test]
fn a_cycle_needs_a_delay_in_its_outermost_scope() {
    check_error("let x = all.union(x.send(p));", Code::ScopeCycle, "`x` needs all of itself in one epoch of `job`");
    check_error(&format!("{LOOP} let x = inner.union(x.send(p));"), Code::ScopeCycle, "one round of `level`");
    check_error("let x = all.union(x.batch(level).next_round().all_ticks());", Code::ScopeCycle, "one epoch");
    check_error(&format!("{LOOP} let x = inner.all_ticks(); let y = x.batch(level);"), Code::ScopeCycle, "one epoch");
    check_x("let x = all.union(x.defer_tick().batch(level).next_round().all_ticks());", "union p job");
    check_error("let x = all.next_round();", Code::NoNextRound, "only works in a loop");
    check_error("let x = all.batch(level);", Code::NoNextRound, "nothing starts a second round of `level`");
}

#[test]
fn nothing_in_a_scope_may_lose_elements_or_depend_on_timing() {
    check_error("#[lossy] let x = all.send(q);", Code::NotInScope, "may lose some");
    check_error("#[rejoin] cluster r[2]; let x = all.broadcast(r);", Code::NotInScope, "`r` may leave");
    check_error(
        "let x = rows.persist_to(\"log\"); let y = p.recover::<(u64, u64)>(\"log\");",
        Code::NotInScope,
        "restart",
    );
    check_error("let x = all.broadcast(c).send(p).quorum(|row| row.0, 2);", Code::NotInScope, "`quorum`");
    check_error("let x = all.batch(t);", Code::NotInScope, "`batch(t)`");
    check_error("let x = rows.count().snapshot(job);", Code::NotInScope, "needs a local tick");
    check_error("let x = all.all_ticks_atomic();", Code::NotInScope, "add `.all_ticks()`");
}

#[test]
fn a_file_is_written_by_one_process_once_for_each_epoch() {
    check_error(&format!("{LOOP} let x = inner.write_to(stdout());"), Code::WrongWriter, "add `.all_ticks()`");
    check_error("let x = all.broadcast(c).write_to(stdout());", Code::WrongWriter, "several instances");
    check_error("let x = all.write_to(lines(\"a\"));", Code::TypeMismatch, "`String`, not `(u64, u64)`");
    check_error("let x = all.write_to(stdout(\"a\"));", Code::WrongArguments, "no argument");
}

#[test]
fn dropped_elements_and_partial_durability_are_warnings() {
    let warns = |statements: &str, code| check(&program(statements)).iter().any(|found| found.code == code);
    assert!(warns("let w = rows.window(pane, |row| row.0);", Code::UnreadLate));
    assert!(!warns("let w = rows.window(pane, |row| row.0); let _late = w.late();", Code::UnreadLate));
    assert!(!warns("let w = rows.window(pane, |_| 0);", Code::UnreadLate));
    assert!(warns("let w = p.interval(1s).window(pane, |_| 0);", Code::UnreadLate));
    assert!(warns("#[durable] process d; let x = all.send(d);", Code::PartlyDurable));
    assert!(!warns("#[durable] process d; let x = all.all_ticks().send(d);", Code::PartlyDurable));
}

#[test]
fn malformed_declarations_say_what_is_expected() {
    for (declaration, words) in [
        ("epoch e at p;", "expected `:` and `whole`"),
        ("epoch e at p: sessions(1s);", "found `sessions`"),
        ("epoch e at p: windows(0s);", "greater than 0"),
        ("epoch e at p: windows(1s).late_after(1s).late_after(2s);", "at most once"),
        ("epoch e at c: whole;", "must be a process"),
        ("rounds r in t;", "`t` is a tick"),
        ("rounds r in r;", "unknown scope `r`"),
        ("rounds r in job: at_most(0);", "between 1 and"),
        ("let x = all.recent(1001);", "between 1 and 1000"),
        ("let x = p.read_from::<String>(stdout());", "expected `program"),
    ] {
        let found = said(&format!("{PRELUDE}{declaration}"));
        assert!(found[0].contains(words), "{declaration}: {found:?}");
    }
}

#[test]
fn an_obstacle_to_the_end_of_the_input_is_a_warning() {
    let obstacle = |statements: &str| {
        let (program, _) = valid(statements);
        let found = crate::scope::end_obstacle(&program).map(|id| program.operator(id).op.name());
        assert_eq!(check(&program).iter().any(|it| it.code == Code::BlockedEnd), found.is_some());
        found
    };
    let (logged, timer) = ("let x = rows.persist_to(\"log\").unique();", "let y = p.interval(1s);");
    assert_eq!(obstacle(&format!("{logged} let n = job.number();")), Some("persist_to"));
    assert_eq!(obstacle("#[lossy] let x = rows.send(q); let y = x.send(p).batch(atom);"), Some("send"));
    assert_eq!(
        obstacle("let x: (u64, u64) = rows.union(x.send(q).send(p)).unique(); let y = x.batch(atom);"),
        Some("unique")
    );
    assert_eq!(
        obstacle(&format!("{logged} {timer} let z = x.batch(atom); let n = atom.number();")),
        Some("persist_to")
    );
    assert_eq!(obstacle(&format!("{logged} {timer} let z = y.batch(atom);")), None);
    assert_eq!(obstacle("let x = rows.send(q);"), None);
}

#[test]
fn top_needs_a_total_order() {
    valid("use std::analytics; let x = all.map(|row| row.0).top::<u64>(3);");
    let floats = program("use std::analytics; let x = all.map(|row| row.0 as f64).top::<f64>(3);");
    assert!(check(&floats).iter().any(|found| found.code == Code::NoKeyType));
}

#[test]
fn a_duration_argument_is_in_milliseconds_within_a_closure() {
    let (program, _) = valid("flow later(x, gap) { x.map(|row| row.0 + gap) } let x = all.later(2min);");
    assert!(program.to_string().contains("row.0 + 120000"), "{program}");
}

/// Returns the codes of all diagnostics for the sessions of `events` with these arguments.
fn sessions_codes(declaration: &str, entry: &str, gap: &str) -> Vec<Code> {
    let text = format!(
        r#"use std::analytics; process p; epoch e at p: {declaration};
        let events = p.read_from::<(u64, u64, u64)>(csv("in.csv")).{entry};
        let _saved = events.sessions::<u64, u64>(e, {gap}).write_to(json_lines("out"));"#
    );
    let found = crate::read("sessions.ir", &text, &mut |_| Err("no imports".into())).diagnostics;
    found.iter().map(|found| found.code).filter(|code| *code != Code::UnreadLate).collect()
}

#[test]
fn sessions_need_windows() {
    for declaration in ["whole", "batches(2ms)"] {
        assert_eq!(sessions_codes(declaration, "batch(e)", "30s"), [Code::WrongEntry]);
    }
    assert_eq!(sessions_codes("windows(1d)", "window(e, |x| x.1)", "2d"), []);
}

#[test]
fn an_invalid_duration_is_the_only_error_of_a_flow() {
    for gap in ["30m", "1.5h", "0s", "2 * 30s"] {
        assert_eq!(sessions_codes("windows(1s)", "window(e, |x| x.1)", gap), [Code::BadDuration], "{gap}");
    }
    assert_eq!(sessions_codes("windows(1s)", "window(e, |x| x.1)", "2 * 30u64"), []);
    assert_eq!(sessions_codes("windows(1w)", "window(e, |x| x.1)", "30s"), [Code::BadDuration]);
}
