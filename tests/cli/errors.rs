//! Every wrong program in `tests/errors` gets the text in the `.stderr` beside it, nothing on standard output, exit 1.

use crate::support::runs::cache;
use crate::support::{check_golden, command, names_in, root, run, scratch, suki_opt, with_stdin};
use serde_json::Value;
use suki_ir::{Code, explain};

fn programs() -> Vec<String> {
    names_in("tests/errors", ".ir")
}

#[test]
fn wrong_programs_are_explained() {
    assert!(programs().len() >= 10);
    for program in programs() {
        let run = suki_opt(&["check", &format!("tests/errors/{program}.ir")]);
        assert_eq!(run.stdout, "", "{program}");
        assert_eq!(run.code, i32::from(run.stderr.contains("error[")), "{program}: {}", run.stderr);
        check_golden(&format!("tests/errors/{program}.stderr"), &run.stderr);
    }
}

#[test]
fn excerpts_do_not_depend_on_line_endings() {
    for text in ["process a;\nlet x = y.unique();\n", "process a;\n\nprocess a;\n", "process a\n"] {
        let errors = |text: &str| with_stdin(&["check", "-"], text.as_bytes()).exits(1, "error[").stderr;
        assert_eq!(errors(&text.replace('\n', "\r\n")), errors(text));
    }
}

/// The least number of codes that the language has; each has a page and a failing example.
const CODES_MIN: usize = 80;

#[test]
fn every_code_has_an_example_that_yields_it() {
    assert!(Code::ALL.len() >= CODES_MIN, "{} codes", Code::ALL.len());
    for code in Code::ALL {
        let page = explain(*code).unwrap_or_else(|| panic!("{} has no page", code.as_str()));
        let file = format!("tests/errors/{}.ir", page.name);
        let run = suki_opt(&["check", &file, "--message-format", "short"]);
        assert!(run.stderr.contains(&format!("[{}]", code.as_str())), "{file} does not yield it:\n{}", run.stderr);
    }
}

#[test]
fn explain_prints_the_page() {
    let run = suki_opt(&["explain", "s0010"]).succeeds_quietly();
    check_golden("tests/golden/S0010.explained", &run.stdout);
    let run = suki_opt(&["explain", "S0010", "--message-format", "short"]);
    assert_eq!(run.stdout, "error[S0010]: Order-dependent operator on an unordered stream\n");
    let page = suki_opt(&["explain", "S0019", "--message-format", "json"]).json();
    assert_eq!((page["reason"].as_str(), page["level"].as_str()), (Some("explanation"), Some("warning")));
    assert!(["title", "cause", "example", "mend"].iter().all(|field| page[*field].is_string()), "{page}");
}

#[test]
fn unknown_codes_get_the_nearest() {
    suki_opt(&["explain", "S010"]).refuses(2, &["unknown error code `S010`", "did you mean `S0010`?"]);
}

#[test]
fn explain_takes_the_name_of_a_rule_or_an_operator() {
    let explain = |word| suki_opt(&["explain", word]);
    let (bare, prefixed) = (explain("partition"), explain("rule:partition"));
    assert_eq!((bare.code, bare.stdout), (0, prefixed.stdout));
    for (operator, rule, other) in
        [("join", "implement-join:", "implement-scan:"), ("send", "push-down:", "fuse-stateless:")]
    {
        let run = explain(operator);
        assert!(run.code == 0 && run.stdout.contains(rule) && !run.stdout.contains(other), "{run:?}");
    }
    explain("partiton").reports(2, &["did you mean `partition`?", "the manual"]);
}

#[test]
fn every_golden_has_its_program() {
    for name in names_in("tests/errors", ".stderr") {
        assert!(programs().contains(&name), "{name}.stderr belongs to no program");
    }
}

#[test]
fn short_is_one_line_each() {
    let run = suki_opt(&["tests/errors/several_meanings.ir", "--message-format", "short"]);
    check_golden("tests/golden/several_meanings.short", &run.stderr);
}

#[test]
fn json_is_one_object_each() {
    let run = suki_opt(&["tests/errors/several_meanings.ir", "--message-format", "json"]);
    let objects: Vec<Value> =
        run.stderr.lines().map(|line| serde_json::from_str(line).expect("each line is JSON")).collect();
    let reasons: Vec<&str> = objects.iter().filter_map(|object| object["reason"].as_str()).collect();
    assert_eq!(reasons, ["diagnostic", "diagnostic", "diagnostic", "problem"]);
    let levels: Vec<&str> = objects.iter().filter_map(|object| object["level"].as_str()).collect();
    assert_eq!(levels, ["error", "warning", "error", "error"]);
    for object in &objects[..3] {
        assert!(object["code"].as_str().is_some_and(|code| code.starts_with('S')), "{object}");
        assert!(object["span"]["line"].as_u64().is_some_and(|line| line > 8), "{object}");
        assert!(object["span"]["column"].is_u64() && object["notes"].is_array(), "{object}");
    }
    assert_eq!((run.code, run.stdout.as_str()), (1, ""));
}

#[test]
fn warnings_do_not_stop() {
    let text = std::fs::read_to_string(root().join("examples/voting.ir")).expect("it is there");
    let text = text.replace("let ready =", "let idle = votes.map(|(_, vote)| vote.id);\nlet ready =");
    let run = with_stdin(&["-", "--emit", "ir"], text.as_bytes()).succeeds();
    assert!(run.stderr.starts_with("warning[S0019]: unused stream `idle`\n  --> <stdin>:"), "{}", run.stderr);
    assert!(run.stdout.contains("process leader;"));
}

#[test]
fn the_number_of_diagnostics_is_limited() {
    let wrong: String = (0..300).map(|i| format!("let a{i} = nowhere{i};\n")).collect();
    let run = with_stdin(&["-", "--message-format", "short"], wrong.as_bytes()).exits(1, "");
    assert!(run.stderr.lines().count() <= 103, "{} lines", run.stderr.lines().count());
}

#[test]
fn strange_texts_are_no_defects() {
    let nested = format!("let x = {};", "(".repeat(100_000));
    let long_line = format!("let x = nowhere; // {}", "x".repeat(300_000));
    let long_name = format!("let {} = nowhere;", "x".repeat(300_000));
    let texts: [&[u8]; 9] = [
        b"\xef\xbb\xbf",
        b"\r\n\r\n",
        b"\0",
        "let \u{202e}é = ü;".as_bytes(),
        b"\tlet\tx\t=\ty;",
        b"\"",
        nested.as_bytes(),
        long_line.as_bytes(),
        long_name.as_bytes(),
    ];
    for text in texts {
        for format in ["human", "short", "json"] {
            let run = with_stdin(&["-", "--message-format", format], text).exits(1, "");
            assert!(!run.stderr.is_empty() && run.stderr.len() < 20_000, "{} bytes", run.stderr.len());
        }
    }
}

#[test]
fn a_misspelled_field_in_a_method_is_marked_and_corrected() {
    let text = r#"struct Counter { total: u64 }
impl Counter {
    /// Adds to the total.
    pub(crate) fn add(&mut self, n: u64) -> u64 {
        self.totl += n;
        self.get()
    }
    fn get(&self) -> u64 { self.total }
}
process server; external clients;
let sums = clients.input::<u64>("in").send(server).arrival_order()
    .scan(|| Counter { total: 0 }, |counter: &mut Counter, (client, n), out| out.push((client, counter.add(n))));
clients.output("out", sums);
workload { drive("in", |i, _| i); }
"#;
    let file = scratch("misspelled_field.ir", text).display().to_string();
    let errors = run(command(&["simulate", &file]).env("SUKI_CACHE", cache())).stderr;
    assert!(errors.contains("misspelled_field.ir:5:14") && errors.contains("name exists: `total`"), "{errors}");
}
