//! Flows and files: what they become, and what is wrong with them.

use super::{PRELUDE, round_trip, sound};
use crate::limits::{EXPANDED_OPERATORS_MAX, FLOW_DEPTH_MAX};
use crate::{Code, parse, read};

/// A text after the prelude, and the statements that it becomes.
#[track_caller]
fn check(text: &str, expect: &str) {
    let program = sound(&format!("{PRELUDE}{text}"));
    assert_eq!(crate::canonicalize(program.clone()), program);
    super::grammar::check(text, expect);
}

/// The errors of a text after the prelude, each as `CODE culprit: message`, with the culprits of its notes.
#[track_caller]
fn errors(text: &str, expect: &[&str]) {
    let whole = format!("{PRELUDE}{text}");
    let (_, diagnostics) = parse(&whole);
    let at = |span: crate::Span| &whole[span.start as usize..span.end as usize];
    let found: Vec<String> = diagnostics
        .iter()
        .map(|one| {
            let notes: String = one.notes.iter().map(|(span, note)| format!(" [{note}: {}]", at(*span))).collect();
            format!("{} {}: {}{notes}", one.code.as_str(), at(one.span), one.message)
        })
        .collect();
    assert_eq!(found, expect, "{text}");
}

const QUORUM: &str = "flow quorum_call(x, members, back, k) {
    let votes = x.map(|(_, r)| r).broadcast(members).map(|r: u64| r + k).send(back);
    votes.quorum(|v: &(MemberId<members>, u64)| v.1, k)
}
";

#[test]
fn a_flow_is_copied_to_each_use() {
    check(
        &format!("{QUORUM}let ready = quorum_call(requests, acceptors, leader, F + 1);"),
        "let ready_votes = requests.map(|(_, r)| r).broadcast(acceptors).map(|r: u64| r + (F + 1)).send(leader);\n\
         let ready = ready_votes.quorum(|v: &(MemberId<acceptors>, u64)| v.1, F + 1);",
    );
    check(
        &format!("{QUORUM}let ready = requests.unique().quorum_call(acceptors, log, 1).map(|x| x);"),
        "let ready_x = requests.unique();\n\
         let ready_votes = ready_x.map(|(_, r)| r).broadcast(acceptors).map(|r: u64| r + 1).send(log);\n\
         let ready = ready_votes.quorum(|v: &(MemberId<acceptors>, u64)| v.1, 1).map(|x| x);",
    );
    check(
        "flow id(x) { x.unique() } clients.output(\"a\", requests.id().union(id(requests)));",
        "clients.output(\"a\", requests.unique().union(requests.unique()));",
    );
}

#[test]
fn several_results_are_bound_together() {
    check(
        "flow split(x) { let small = x.filter(|x| x.1 < 9); (small, x.filter(|x| x.1 >= 9)) }
         let (a, b) = split(requests); let c = a.union(b);",
        "let a = requests.filter(|x| x.1 < 9);\nlet b = requests.filter(|x| x.1 >= 9);\nlet c = a.union(b);",
    );
}

#[test]
fn inner_names_are_their_own() {
    check(
        "flow f(x) { let requests = x.map(|x| x); let a = requests.unique(); a.union(requests) }
         let a = requests.f(); let a_requests = a.unique(); let b = a.f().f();",
        "let a_requests_2 = requests.map(|x| x);\n\
         let a_a = a_requests_2.unique();\n\
         let a = a_a.union(a_requests_2);\n\
         let a_requests = a.unique();\n\
         let b_requests = a.map(|x| x);\n\
         let b_a = b_requests.unique();\n\
         let b_x = b_a.union(b_requests);\n\
         let b_requests_2 = b_x.map(|x| x);\n\
         let b_a_2 = b_requests_2.unique();\n\
         let b = b_a_2.union(b_requests_2);",
    );
}

#[test]
fn flows_use_flows_ticks_and_facts() {
    check(
        "flow inner(x, at) { tick t at at; x.batch(t).count().all_ticks() }
         flow outer(x, k) { #[rate(k / 4)] let n = inner(x, leader); n }
         #[bytes(8)] let total: u64 = outer(requests, 1);",
        "#[rate(0.25)] #[bytes(8)]\n\
         let total: u64 = requests.batch(total_t).count().all_ticks();",
    );
    check(
        "flow late(x, y) { x.union(y) } let a = late(requests, b); let b = a.send(leader);",
        "let a = requests.union(b);\nlet b = a.send(leader);",
    );
}

#[test]
fn wrong_flows_are_explained() {
    errors(
        "flow f(x) { g(x) } flow g(x) { f(x).unique() } let a = f(requests);",
        &["S0050 f(x): `f` is recursive: f -> g -> f [declared here: f]"],
    );
    errors("let a = quorom(requests);", &["S0051 quorom: unknown flow `quorom`"]);
    errors(
        "flow f(x, y) { x.union(y) } let a = f(requests); let b = a.unique();",
        &["S0052 f(requests): `f` takes 2 arguments, but is given 1 [declared here: f]"],
    );
    errors(
        "flow f(x) { x.unique() } let a = f(3);",
        &["S0053 x: `x` is the constant `3` here [in this use of `f`: f(3)]"],
    );
    errors(
        "flow f(x) { (x.unique(), x.unique()) } let a = f(requests); let b = f(requests).unique();",
        &[
            "S0054 a: this binds 1 stream, but the flow returns 2 streams",
            "S0054 f(requests): expected one stream, but the flow returns 2 streams",
        ],
    );
    errors("flow f(x) { let a = x.unique(); }", &["S0054 }: `f` has no result"]);
    errors("flow f(x) { process p; x.unique() }", &["S0055 process p;: this is not allowed in a flow"]);
    errors("flow map(x) { x.unique() }", &["S0060 map: `map` is an operator"]);
    errors("flow epoch(x) { x.unique() }", &["S0060 epoch: `epoch` is reserved for a future operator"]);
    errors(
        "flow f(x) { x } let a = f(requests);",
        &["S0061 x: `a` would only be an alias of `requests` [in this use of `f`: f(requests)]"],
    );
    errors("flow f(x, x) { x.unique() }", &["S0004 x: `x` is declared twice [first declared here: x]"]);
    errors(
        "flow f(x) { x.unique() } flow f(x) { x.max() }",
        &["S0004 f: `f` is declared twice [first declared here: f]"],
    );
    errors("flow f(x) { let a = x.unique() let b = a.max(); b }", &["S0001 let: expected `.` or `;`, found `let`"]);
    errors("flow f { x }", &["S0001 { x }: expected the parameters, as in `flow f(x, members) { .. }`, found `{`"]);
    errors(
        "flow f(x) { x.unique() } let a = f(reqests);",
        &["S0003 reqests: unknown stream, location, tick or constant `reqests`"],
    );
    errors("flow f(x) { x.mpa(|x| x) }", &["S0005 mpa: unknown operator `mpa`"]);
}

#[test]
fn parameters_stand_for_whatever_stands_in_a_chain() {
    let text = format!(
        "{PRELUDE}flow kept(x, key, log, every) {{ let beats = leader.interval(every); (x.key_by(key).values().persist_to(log), beats) }}
         flow twice(x, key) {{ kept(x, key, \"two\", 1s) }}
         let (a, b) = kept(requests, |r| r.id, \"one\", 20ms);
         let (c, d) = requests.twice(|r| r.id);"
    );
    let text = sound(&text).to_string();
    for expect in [
        "let a = requests.key_by(|r| r.id).values().persist_to(\"one\");",
        "let b = leader.interval(20ms);",
        "let c = requests.key_by(|r| r.id).values().persist_to(\"two\");",
        "let d = leader.interval(1s);",
    ] {
        assert!(text.contains(expect), "{expect}\n{text}");
    }
    errors(
        "flow f(x, key) { x.key_by(key).values() } let a = requests.f(leader); let b = requests.f(|a, b| a); let c = requests.f(1);",
        &[
            "S0053 key: `key` is a stream, location or tick here [in this use of `f`: f(leader)]",
            "S0070 |a, b| a: this closure takes 2 parameters, but 1 is expected",
            "S0071 1: expected a closure",
        ],
    );
    errors(
        "flow f(x, log) { x.persist_to(log) } let a = requests.f(1);",
        &["S0006 log: `persist_to`: expected a name in quotes, found `1` [in this use of `f`: f(1)]"],
    );
}

#[test]
fn errors_in_a_flow_point_at_the_flow_and_at_the_use() {
    errors(
        "flow f(x, to) { x.send(to) }\nlet a = requests.f(fan);\nlet b = requests.f(leader);",
        &["S0007 to: `fan` is a helper, so `send` needs a partitioning key [in this use of `f`: f(fan)]"],
    );
    let text = format!(
        "{PRELUDE}flow f(x) {{ x.filter(|x| x.nothing) }}\nflow g(x) {{ x.f() }}\nlet _a = g(requests);\nclients.output(\"a\", requests);"
    );
    let reading = read("a.ir", &text, &mut |_| Err(String::new()));
    let [error] = reading.diagnostics.iter().filter(|one| one.is_error()).collect::<Vec<_>>()[..] else {
        panic!("{:?}", reading.diagnostics)
    };
    let at = |span: crate::Span| &text[span.start as usize..span.end as usize];
    assert_eq!((error.code, at(error.span)), (Code::UnknownField, "nothing"));
    let uses: Vec<&str> = error.notes.iter().map(|(span, _)| at(*span)).collect();
    assert_eq!(uses[uses.len() - 2..], ["f()", "g(requests)"]);
}

#[test]
fn bombs_meet_a_limit() {
    let doubling: String =
        (1..40).map(|n| format!("flow f{n}(x) {{ let a = f{}(x); a.union(f{}(x)) }}\n", n - 1, n - 1)).collect();
    let text = format!("{PRELUDE}flow f0(x) {{ x.unique() }}\n{doubling}let a = f39(requests);");
    let (_, diagnostics) = parse(&text);
    assert_eq!(diagnostics.len(), 1, "{diagnostics:?}");
    assert_eq!(diagnostics[0].code, Code::Limit);
    assert!(diagnostics[0].message.contains(&EXPANDED_OPERATORS_MAX.to_string()), "{}", diagnostics[0].message);
    let deep: String = (1..=FLOW_DEPTH_MAX).map(|n| format!("flow f{n}(x) {{ f{}(x) }}\n", n - 1)).collect();
    let text = format!("{PRELUDE}flow f0(x) {{ x.unique() }}\n{deep}let a = f{FLOW_DEPTH_MAX}(requests);");
    assert_eq!(parse(&text).1[0].code, Code::Limit);
    let big = "1 + ".repeat(400);
    let (_, diagnostics) =
        parse(&format!("{PRELUDE}flow f(x, k) {{ x.quorum(|x| x.1, k) }} let a = f(requests, {big}1);"));
    assert_eq!(diagnostics[0].code, Code::Limit);
}

/// The errors of a program of several files, each as `CODE FILE culprit`.
fn files(files: &[(&str, &str)]) -> Vec<String> {
    let mut load = |name: &str| {
        let file = files.iter().find(|(known, _)| *known == name);
        file.map(|(_, text)| text.to_string()).ok_or_else(|| "not found".to_string())
    };
    let reading = read(files[0].0, files[0].1, &mut load);
    let describe = |one: &crate::Diagnostic| {
        let (file, span) = reading.sources.locate(one.span).expect("it is in a file");
        format!("{} {} {}", one.code.as_str(), file.name, &file.text[span.start as usize..span.end as usize])
    };
    reading.diagnostics.iter().filter(|one| one.is_error()).map(describe).collect()
}

#[test]
fn files_use_files() {
    let main = "use \"lib/a.ir\"; use \"lib/b.ir\"; process p; external c;
        c.output(\"out\", c.input::<u64>(\"in\").send(p).twice(N).thrice());";
    let a = "use \"b.ir\"; const N: u64 = 2; flow twice(x, n) { x.map(|(c, v)| (c, v * n)) }";
    let b = "flow thrice(x) { x.map(|(c, v)| (c, 3 * v)) }";
    assert_eq!(files(&[("x/main.ir", main), ("x/lib/a.ir", a), ("x/lib/b.ir", b)]), Vec::<String>::new());
    assert_eq!(
        files(&[("x/main.ir", main), ("x/lib/a.ir", a)]),
        ["S0056 x/main.ir \"lib/b.ir\"", "S0056 x/lib/a.ir \"b.ir\""]
    );
}

#[test]
fn wrong_uses_of_files_are_explained() {
    let check = |main: &str, a: &str, expect: &[&str]| assert_eq!(files(&[("m.ir", main), ("a.ir", a)]), expect);
    let main = "use \"a.ir\"; process p; external c; c.output(\"out\", c.input::<u64>(\"in\").send(p).f());";
    check(main, "flow f(x) { x.unique() }", &[]);
    check(main, "use \"m.ir\"; flow f(x) { x.unique() }", &["S0057 a.ir \"m.ir\""]);
    check(main, "use \"a.ir\"; flow f(x) { x.unique() }", &["S0057 a.ir \"a.ir\""]);
    check(&format!("use \"./a.ir\"; {main}"), "flow f(x) { x.unique() }", &["S0058 m.ir \"a.ir\""]);
    check(main, "process q; flow f(x) { x.unique() }", &["S0059 a.ir process q;"]);
    check(main, "flow f(x) { x.unique(1) }", &["S0073 a.ir 1"]);
    check(main, "flow f(x) { x.filter(|(_, n)| n) }", &["S0084 a.ir |(_, n)| n"]);
    check(&format!("use \"/etc/passwd\"; {main}"), "flow f(x) { x.unique() }", &["S0056 m.ir \"/etc/passwd\""]);
    check(&format!("use \"a.ir\" x; {main}"), "flow f(x) { x.unique() }", &["S0001 m.ir use \"a.ir\" x;"]);
}

#[test]
fn errors_of_several_kinds_come_in_one_run() {
    let main = "process p; external c;
let requests = c.input::<(u64, bool)>(\"in\").send(p);
let broken = requests.map(|x| x +);
let after = broken.union(requests).filter(|x| x.1.1);
let wrong = requests.filter(|(_, r)| r.0);
let unread = requests.unknown();
c.output(\"out\", wrong.union(after));";
    assert_eq!(files(&[("m.ir", main)]), ["S0001 m.ir )", "S0084 m.ir |(_, r)| r.0", "S0005 m.ir unknown"]);
    let unclosed = main.replace("|x| x +)", "|x| (x)");
    assert_eq!(files(&[("m.ir", &unclosed)]), ["S0063 m.ir (", "S0084 m.ir |(_, r)| r.0", "S0005 m.ir unknown"]);
    let unended = main.replace("requests.map(|x| x +)", "requests.persist_to(\"x)");
    assert_eq!(files(&[("m.ir", &unended)]), ["S0065 m.ir \"", "S0084 m.ir |(_, r)| r.0", "S0005 m.ir unknown"]);
}

const KEPT: &str = "flow kept<Element, State>(x, members, step) {
    const LIMIT: usize = members::COUNT + 1;
    /// What is known.
    struct Log { state: State, from: Vec<MemberId<members>> }
    impl Log { fn new() -> Self { Log { state: State::default(), from: vec![] } } }
    fn turn(log: &mut Log, element: Element) -> usize {
        let run: fn(&mut State, Element) = step;
        run(&mut log.state, element);
        LIMIT
    }
    #[rate(LIMIT)]
    let all = x.map(|(_, element): (ClientId, Element)| element).arrival_order();
    all.scan(|| Log::new(), |log, element, out| out.push(turn(log, element)))
}
";

#[test]
fn items_of_a_flow_are_those_of_each_use() {
    let text = format!(
        "{PRELUDE}{KEPT}let a = requests.kept::<u64, Vec<u64>>(acceptors, |all, one| all.push(one));
         let b = kept::<u64, Option<(u64, u64)>>(requests, leader, |last, one| *last = Some((one, one)));"
    );
    let program = sound(&text);
    round_trip(&program);
    let printed = program.to_string();
    for expect in [
        "struct Log {\n    state: Vec<u64>,\n    from: Vec<MemberId<acceptors>>,\n}",
        "struct Log2 {\n    state: Option<(u64, u64)>,\n    from: Vec<MemberId<leader>>,\n}",
        "state: <Vec<u64>>::default()",
        "let run: fn(&mut Vec<u64>, u64) = |all, one| all.push(one);",
        "const LIMIT_2: usize = 1 + 1;",
        "fn turn_2(log: &mut Log2, element: u64) -> usize {",
        ".scan(|| Log2::new(), |log, element, out| out.push(turn_2(log, element)));",
        "#[rate(4.0)]",
        "#[rate(2.0)]",
        "/// What is known.",
    ] {
        assert!(printed.contains(expect), "{expect}\n{printed}");
    }
    let twice = format!(
        "{PRELUDE}{KEPT}let a = requests.kept::<u64, u64>(log, |a, b| *a = b);
         let b = requests.kept::<u64, u64>(leader, |a, b| *a = b);"
    );
    let printed = sound(&twice).to_string();
    assert_eq!(printed.matches("const LIMIT").count(), 1, "equal constants are one\n{printed}");
    errors(
        "flow f<T>(x) { let a: T = x.unique(); a } let a = requests.f();",
        &["S0052 f(): `f` takes 1 type in `::<..>`, but is given 0 [declared here: f]"],
    );
    errors("flow f(x) { use std::rc::Rc; x.unique() }", &["S0055 use std::rc::Rc;: this is not allowed in a flow"]);
}

#[test]
fn a_function_of_a_flow_is_handed_on_under_its_name_in_the_program() {
    let text = format!(
        "{PRELUDE}
         fn add(sum: &mut u64, x: u64) {{ *sum += x; }}
         flow summed(x, step) {{
             x.scan(|| 0, |sum, x, out| {{ let run: fn(&mut u64, u64) = step; run(sum, x); out.push(*sum); }})
         }}
         flow doubled(x) {{
             fn add(sum: &mut u64, x: u64) {{ *sum += 2 * x; }}
             x.map(|(_, x)| x).arrival_order().summed(add)
         }}
         let a = requests.doubled(); let b = requests.map(|(_, x)| x).arrival_order().summed(add);"
    );
    let printed = sound(&text).to_string();
    for expect in ["run: fn(&mut u64, u64) = add_2;", "run: fn(&mut u64, u64) = add;"] {
        assert!(printed.contains(expect), "{expect}\n{printed}");
    }
}

#[test]
fn the_library_is_used_by_name() {
    let replicated = |arguments: &str| {
        format!(
            "use std::collections::BTreeMap; use std::replicated;
             struct Request {{ seq: u64, acked: u64, attempt: u64, add: u64 }}
             cluster proposers[2]; cluster acceptors[3]; cluster replicas[3]; external clients;
             let requests = clients.input::<(MemberId<proposers>, Request)>(\"requests\").demux(proposers);
             let (replies, redirects) = requests.replicated::<Request, u64, u64>({arguments});
             clients.output(\"replies\", replies); clients.output(\"redirects\", redirects);"
        )
    };
    let program = sound(&replicated("proposers, acceptors, replicas, |sum, request| { *sum += request.add; *sum }"));
    round_trip(&program);
    let imports = program.items.iter().filter(|item| item.text.contains("BTreeMap") && item.text.starts_with("use "));
    assert_eq!(imports.count(), 1, "what is imported twice is there once");

    // An error within the library is one of the line that uses it.
    let text = replicated("acceptors, acceptors, replicas, |sum, request| *sum");
    let reading = read("main.ir", &text, &mut |_| Err(String::new()));
    let errors: Vec<_> = reading.diagnostics.iter().filter(|one| one.is_error()).collect();
    assert!(!errors.is_empty());
    for error in errors {
        let place = |span| reading.sources.locate(span).expect("it is in a file");
        let (file, span) = place(error.span);
        assert!(file.text[span.start as usize..].starts_with("replicated::<"), "{error:?}");
        assert!(error.notes.iter().any(|(span, _)| place(*span).0.name == "std::replicated"), "{error:?}");
    }
    let near = |text: &str| {
        let reading = read("main.ir", text, &mut |_| Err(String::new()));
        reading.diagnostics.iter().filter_map(|one| one.help.clone()).collect::<String>()
    };
    assert!(near("use std::replicatd;").contains("`use std::replicated;`"));
    assert!(near("use std::{replicated, rc::Rc};").contains("`use std::replicated;`"));
}

#[test]
fn the_texts_of_the_library_are_laid_out_and_documented() {
    for module in crate::LIBRARY {
        assert!(module.summary().ends_with('.'), "{}", module.name);
        assert_eq!(crate::text::format(module.text).as_deref(), Ok(module.text), "{}", module.name);
        assert_eq!(files(&[("main.ir", &format!("use std::{};", module.name))]), ["S0021 main.ir "], "{}", module.name);
    }
}

#[test]
fn a_flow_says_once_that_it_needs_a_cluster() {
    errors(
        "use std::election; let terms = election(leader, 20ms); let ids = terms.map(|term| term.term);",
        &["S0053 leader: `election` needs a cluster here, but `leader` is a process [declared here: leader]"],
    );
    errors(
        &format!("{QUORUM}let ready = quorum_call(requests, acceptors, acceptors, 1);"),
        &[
            "S0053 acceptors: `quorum_call` needs a process here, but `acceptors` is a cluster [declared here: acceptors]",
        ],
    );
}

/// Every type of the flow is renamed, so a path that still begins with its old name would mean the user's type.
#[test]
fn the_library_never_refers_to_a_type_of_the_same_name_in_the_program() {
    let lines = include_str!("../../../std/replicated.ir").lines();
    let declarations = lines.filter_map(|line| line.strip_prefix("    struct ").or(line.strip_prefix("    enum ")));
    let names: Vec<&str> = declarations.filter_map(|rest| rest.split([' ', '(']).next()).collect();
    let own: String = names.iter().map(|name| format!("struct {name} {{ own: u8 }}\n")).collect();
    let text = format!(
        "use std::replicated; {own}
        struct Request {{ seq: u64, acked: u64, attempt: u64 }}
        cluster nodes[3]; external clients;
        let requests = clients.input::<(MemberId<nodes>, Request)>(\"requests\").demux(nodes);
        let (replies, redirects) = requests.replicated::<Request, u64, u64>(nodes, nodes, nodes, |sum, _| *sum);
        clients.output(\"replies\", replies); clients.output(\"redirects\", redirects);"
    );
    let printed = sound(&text).to_string();
    let paths = printed.split(|letter: char| !letter.is_alphanumeric() && letter != ':' && letter != '_');
    let wrong: Vec<&str> =
        paths.filter(|path| path.split_once("::").is_some_and(|(first, _)| names.contains(&first))).collect();
    assert!(names.contains(&"Note") && printed.contains("Note2::Empty") && wrong.is_empty(), "{wrong:?}");
}

/// `UPGRADING.md` gives this key for data whose orders were selected by a number. It assumes 32 shards and this hash function.
#[test]
fn multi_paxos_accepts_a_key_that_selects_an_order() {
    let program = sound(
        r#"use std::replicated; cluster nodes[3]; external clients;
        struct Put { seq: u64, acked: u64, attempt: u64, value: u64 }
        let requests = clients.input::<(MemberId<nodes>, Put)>("requests").demux(nodes);
        let (replies, redirects) = requests.multi_paxos::<Put, u64, u64, u64>(
            nodes, nodes, nodes, 0.0, 0.0, |all| all,
            |ordered_request| {
                let order_of: fn(&Put) -> u64 = |put| put.value;
                let shard = order_of(ordered_request) % 32;
                (0u64..).find(|key| suki_runtime::route::stable_hash(key, |key| *key) % 32 == shard).unwrap_or(0)
            },
            |(shard, _)| *shard, |state, put| put.value + *state, |_| false, |_, _| unreachable!(),
        );
        clients.output("replies", replies); clients.output("redirects", redirects);"#,
    );
    let text = program.to_string();
    assert!(
        text.contains("const SHARDS: u64 = 32;") && text.contains("(suki_runtime::route::stable_hash::<"),
        "{text}"
    );
}
