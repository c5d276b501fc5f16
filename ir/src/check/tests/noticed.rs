//! What is derived of streams on the way to errors, and errors that come more than once.

use super::{PRELUDE, check};
use crate::check::joins_that_free;
use crate::limits::DIAGNOSTICS_MAX;
use crate::{infer, parse};

#[test]
fn one_closure_is_wrong_wherever_it_stands() {
    check(
        "let _x = requests.map(|(_, r)| r.idd); let _y = requests.map(|(_, r)| r.idd);",
        "S0015 `Request` has no field `idd`
         at |(_, r)| r.idd
         help: did you mean `id`?
         S0015 `Request` has no field `idd`
         at |(_, r)| r.idd
         help: did you mean `id`?",
    );
}

#[test]
fn a_last_line_counts_what_is_not_shown() {
    let wrong: String =
        (0..DIAGNOSTICS_MAX + 50).map(|n| format!("let _x{n} = requests.map(|(_, r)| r.idd);")).collect();
    let (program, _) = parse(&format!("{PRELUDE}{wrong}"));
    let diagnostics = infer(&program).1;
    assert_eq!(diagnostics.len(), DIAGNOSTICS_MAX + 1);
    assert_eq!(diagnostics[DIAGNOSTICS_MAX].message, "50 more are not shown");
}

#[test]
fn joins_free_their_pairs_when_both_sides_are_unique() {
    let (program, errors) = parse(&format!(
        "{PRELUDE}let a = requests.map(|(c, r)| (r.id, c)); let b = votes.quorum(|v| v.id, 3).map(|id| (id, ()));
         let both = a.join(b); let one = a.join(requests.map(|(_, r)| (r.key, ())));"
    ));
    assert_eq!(errors, []);
    let freeing = joins_that_free(&program);
    let named = |name: &str| program.operators.iter().position(|operator| operator.name.as_deref() == Some(name));
    let of = |name: &str| freeing[named(name).expect("it is there")];
    assert_eq!((of("both"), of("one"), of("a")), (true, false, false));
    // What two unique sides yield has unique keys itself.
    check(
        "let a = requests.map(|(c, r)| (r.id, c)); let b = votes.quorum(|v| v.id, 3).map(|id| (id, ()));
         let both = a.join(b); let x = both.join(b); let _x = x.map(|x| x);",
        "",
    );
}

#[test]
fn what_may_be_lost_stays_so_until_somebody_tolerates_it() {
    let (program, errors) = parse(&format!(
        "{PRELUDE}#[lossy] let far = requests.send(other); let there = far.union(back).map(|r| r);
         let back = there.filter(|_| false).send(other); let known = there.unique();"
    ));
    assert_eq!(errors, []);
    let (streams, _) = infer(&program);
    let named = |name: &str| program.operators.iter().position(|operator| operator.name.as_deref() == Some(name));
    let lossy = |name: &str| streams[named(name).expect("it is there")].lossy;
    assert_eq!([lossy("requests"), lossy("far"), lossy("back"), lossy("known")], [false, true, true, false]);
}

#[test]
fn a_join_frees_nothing_on_a_key_that_may_repeat() {
    let frees = |facts: &str, keys: &str| {
        let (program, _) = parse(&format!(
            "struct Lossy {{ #[serde(skip)] id: u64 }} process a; process b; external clients; tick t at a;
            {facts} let asked = clients.input::<(u64, u64)>(\"in\"); let ids = asked.send(a).map(|(_, (id, _))| id);
            let pairs = {keys}.map(|id| (id, ())); let _met = pairs.join(pairs);"
        ));
        joins_that_free(&program).contains(&true)
    };
    let recovered = "ids.persist_to(\"log\").union(a.recover::<u64>(\"log\")).unique()";
    for ((facts, keys), (other_facts, other_keys)) in [
        (("#[unique(0)]", "ids"), ("#[fd(0 -> 1)]", "ids")),
        (("#[unique(0)] #[at_least_once]", "ids.unique()"), ("#[unique(0)] #[at_least_once]", "ids")),
        (("", "ids.unique().batch(t).all_ticks()"), ("", "ids.batch(t).unique().all_ticks()")),
        (("", recovered), ("", &format!("{recovered}.send(b)"))),
        (("", "ids.unique().send(b)"), ("", "ids.map(|id| Lossy { id }).unique().send(b)")),
    ] {
        assert!(frees(facts, keys), "{facts} {keys}");
        assert!(!frees(other_facts, other_keys), "{other_facts} {other_keys}");
    }
}

#[test]
fn a_key_that_is_declared_again_admits_retries_unless_a_scan_may_have_removed_them() {
    let frees = |stream: &str| {
        let (program, _) = parse(&format!(
            r#"process a; external clients; #[at_least_once] let asked = clients.input::<(u64, u64)>("in");
            let pairs = asked.send(a).map(|x| x.1).persist_to("log");
            #[unique(0)] let again: (u64, u64) = {stream}; let _met = again.join(again);"#
        ));
        joins_that_free(&program).contains(&true)
    };
    let ascending =
        "pairs.arrival_order().scan(|| 0, #[idempotent] |last, x, out| if x.0 > *last { *last = x.0; out.push(x) })";
    assert_eq!(
        ["pairs.flat_map(|x| [x])", r#"a.recover::<(u64, u64)>("log")"#, ascending].map(frees),
        [false, false, true]
    );
}

#[test]
fn only_transparent_keys_pass_a_channel() {
    let check = |items: &str, flaw: Option<&str>| {
        let (program, _) = parse(&format!(
            r#"{items} process a; external clients; #[unique(id)] let asked = clients.input::<Ask>("in");
            let pairs = asked.send(a).map(|(_, ask)| (ask.id, ())); let met = pairs.join(pairs);"#
        ));
        assert_eq!(joins_that_free(&program).contains(&true), flaw.is_none(), "{items}");
        let warnings = format!("{:?}", infer(&program).1);
        assert!(flaw.is_none_or(|flaw| warnings.contains(&format!("a unique key: {flaw}"))), "{warnings}");
    };
    check("struct Ask { id: u64, #[serde(skip)] note: u64, body: other::Body }", None);
    check("#[transparent] use other::Id; struct Ask { id: Id }", None);
    check("use other::Id; struct Ask { id: Id }", Some("the encoding of `Id` is not known"));
    check("struct Ask { #[serde(skip)] id: u64, note: u64 }", Some("`Ask` has `#[serde(skip)]`"));
    check("struct Ask { id: u64 } impl Serialize for Ask {}", Some("`Ask` has a custom encoding"));
}

#[test]
fn a_key_within_each_window_is_no_key_of_the_late_elements() {
    let frees = |(of_file, of_window): (&str, &str)| {
        let (program, _) = parse(&format!(
            r#"process a; epoch pane at a: windows(2s); {of_file} let rows = a.read_from::<(u64, u64)>(csv("rows.csv"));
            {of_window} let punctual = rows.window(pane, |x| x.1); let late = punctual.late(); let _met = late.join(late);"#
        ));
        joins_that_free(&program).contains(&true)
    };
    assert_eq!([("#[unique(0)]", ""), ("", "#[unique(0)]")].map(frees), [true, false]);
}

#[test]
fn a_unique_input_must_declare_its_retries() {
    let warns = |facts: &str| {
        let (program, _) = parse(&format!(
            r#"struct Ask {{ id: u64 }} process a; external clients;
            {facts} let asked = clients.input::<Ask>("in").send(a); clients.output("out", asked);
            workload {{ drive("in", |id, _| Ask {{ id }}); answer("in", "out", |x, y| x.id == y.id); retry_after(1s); }}"#
        ));
        infer(&program).1.iter().any(|found| found.code == crate::Code::NoRetries)
    };
    assert_eq!(["", "#[unique(id)]", "#[unique(id)] #[at_least_once]"].map(warns), [false, true, false]);
}

#[test]
fn undeclared_retries_pass_stateless_operators() {
    let found = |steps: &str| {
        let (program, _) = parse(&format!(
            r#"process a; process b; external clients; let asked = clients.input::<u64>("in").send(a);
            #[unique(1)] let later = asked.{steps}; clients.output("out", later.send(a));
            workload {{ drive("in", |id, _| id); answer("in", "out", |x, y| x == y); retry_after(1s); }}"#
        ));
        let later = program.operators.iter().position(|it| !it.facts.is_empty()).expect("it has the fact");
        let is_refused = infer(&program).1.iter().any(|found| found.code == crate::Code::NoRetries);
        (is_refused, crate::check::streams_with_copies(&program)[later])
    };
    assert_eq!(found("map(|it| it).send(b)"), (true, true));
    assert_eq!(found("unique().send(b)"), (false, false));
}

#[test]
fn a_program_that_recovers_may_have_unresolved_names() {
    let (program, errors) = parse(r#"process a; let _all = missing.persist_to("log").union(a.recover::<u64>("log"));"#);
    assert!(!errors.is_empty());
    assert_eq!(infer(&program).0.len(), program.operators.len());
}
