//! Generated code of one location, and the positions of type errors.

use std::path::Path;
use suki_codegen::{Options, Source, Types, rust, type_probe};

fn generated(text: &str, library: bool) -> suki_codegen::Files {
    let (program, _) = suki_ir::parse(text);
    let types = Types::inferred(&program).expect("nothing in it needs rustc");
    rust(&program, &types, &Options { source: Source { name: "voting.ir", text }, library })
}

const VOTING: &str = include_str!("../../examples/voting.ir");

#[test]
fn the_leader_of_voting_reads_well() {
    let files = generated(VOTING, false);
    for (path, golden) in [("leader/src/lib.rs", "voting_leader.rs"), ("manifest.json", "voting_manifest.json")] {
        let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden").join(golden);
        if std::env::var_os("SUKI_BLESS").is_some() {
            std::fs::write(&golden, &files[path]).expect("goldens can be written");
        }
        let expected = std::fs::read_to_string(&golden).unwrap_or_default();
        assert_eq!(files[path], expected, "{path} differs; SUKI_BLESS=1 takes it");
    }
}

#[test]
fn streams_are_counted_where_that_is_wanted() {
    let (program, _) = suki_ir::parse(VOTING);
    let types = Types::inferred(&program).expect("nothing in it needs rustc");
    let options = Options { source: Source { name: "voting.ir", text: VOTING }, library: false };
    let [plain, counted] = [rust, suki_codegen::counting].map(|emit| emit(&program, &types, &options));
    let leader = "leader/src/lib.rs";
    assert!(!plain[leader].contains("suki_runtime::profile"));
    // Requests, votes, ready, replies.
    assert_eq!(counted[leader].matches("suki_runtime::profile::count(").count(), 4, "{}", counted[leader]);
    // The timing of each operator begins with each of its inputs, and ends with the step.
    assert_eq!(counted[leader].matches("suki_runtime::profile::begin(").count(), 9, "{}", counted[leader]);
    assert_eq!(counted[leader].matches("suki_runtime::profile::end(").count(), 1, "{}", counted[leader]);
}

#[test]
fn what_enters_a_tick_is_counted_once() {
    let text = "process leader; external clients; tick turn at leader;
        let asked = clients.input::<u64>(\"requests\").send(leader).batch(turn);
        let even = asked.filter(|(_, n)| n % 2 == 0);
        clients.output(\"replies\", even.cross_singleton(asked.count()).map(|(one, _)| one).all_ticks());";
    let (program, diagnostics) = suki_ir::parse(text);
    assert!(diagnostics.iter().all(|diagnostic| !diagnostic.is_error()), "{diagnostics:?}");
    let types = Types::inferred(&program).expect("nothing in it needs rustc");
    let options = Options { source: Source { name: "parity.ir", text }, library: false };
    let leader = &suki_codegen::counting(&program, &types, &options)["leader/src/lib.rs"];
    let id = program.operator_ids().find(|id| program.operator(*id).name.as_deref() == Some("asked"));
    let counts = format!("suki_runtime::profile::count({}, self.", id.expect("it is there").index());
    assert_eq!(leader.matches(&counts).count(), 1, "{leader}");
}

#[test]
fn readers_of_different_variants_need_no_copies() {
    let copies = |other_reader: &str| {
        let text = format!(
            "process server; external clients;
            enum Edit {{ Put(String), Delete {{ key: String }}, Clear }}
            let edits: Edit = clients.input::<Edit>(\"edits\").send(server).map(|(_, edit)| edit);
            let _first = edits.filter(|edit| matches!(edit, Edit::Put(_) | Edit::Clear)).persist_to(\"first\");
            let other: Edit = edits.{other_reader};
            let _second = other.persist_to(\"second\");"
        );
        generated(&text, true)["server/src/lib.rs"].matches("Clone::clone(&edits)").count()
    };
    assert_eq!(copies("filter(|edit| matches!(edit, Edit::Delete { .. }))"), 0);
    assert_eq!(
        copies("filter_map(|edit| if let Edit::Delete { key } = edit { Some(Edit::Put(key)) } else { None })"),
        0
    );
    for overlapping in [
        "filter(|edit| matches!(edit, Edit::Delete { .. } | Edit::Clear))",
        "filter(|edit| matches!(edit, Edit::Delete { .. } | _))",
        "filter(|edit| !matches!(edit, Edit::Delete { .. }))",
        "filter(|edit| matches!(Edit::Delete { key: String::new() }, Edit::Delete { .. }))",
        "filter_map(|edit| if let Edit::Delete { .. } = edit { None } else { Some(edit) })",
    ] {
        assert_eq!(copies(overlapping), 1, "{overlapping}");
    }
}

#[test]
fn a_vote_that_is_its_own_key_is_moved() {
    let calls = |items: &str, key: &str| {
        let text = format!(
            "process leader; cluster voters[3]; {items}
            let votes = voters.source_iter(|| [String::new()]).map(|x: String| -> String {{ x }}).send(leader);
            let chosen: String = votes.quorum({key}, 2);
            let _log = chosen.persist_to(\"log\");"
        );
        generated(&text, true)["leader/src/lib.rs"].matches("closures::chosen(").count()
    };
    assert_eq!(calls("", "|vote| vote.clone()"), 0);
    assert_eq!(calls("", "|vote| vote.to_lowercase()"), 1);
    assert_eq!(calls("struct Odd; impl Odd { fn clone(&self) -> u8 { 0 } }", "|vote| vote.clone()"), 1);
}

#[test]
fn a_helper_does_not_decode_what_it_only_passes_on() {
    let is_relayed = |rest: &str| {
        let text = format!(
            "process leader; helper proxy of leader[2]; cluster followers[3]; external clients;
            let texts: String = clients.input::<String>(\"in\").send(leader).map(|x| x.1);
            let moved = texts.exchange(proxy, |x| x.clone());
            let _log = moved{rest}.persist_to(\"log\");"
        );
        generated(&text, false)["proxy/src/main.rs"].contains("send_relayed")
    };
    assert!(is_relayed(".broadcast(followers)"));
    assert!(!is_relayed(".filter(|x| !x.is_empty()).broadcast(followers)"));
    assert!(!is_relayed(".broadcast(followers).union(moved.broadcast(followers))"));
}

#[test]
fn a_log_is_not_called_like_a_port() {
    let text = "process leader; external clients;
        let replies = clients.input::<u64>(\"requests\").send(leader).persist_to(\"log\");
        clients.output(\"replies\", replies);";
    let leader = &generated(text, true)["leader/src/lib.rs"];
    let file = syn::parse_file(leader).expect("generated code is Rust");
    let outputs = file.items.iter().find_map(|item| match item {
        syn::Item::Struct(item) if item.ident == "Outputs" => Some(item),
        _ => None,
    });
    let fields = outputs.expect("the leader has outputs").fields.iter().filter_map(|field| field.ident.as_ref());
    assert_eq!(fields.map(ToString::to_string).collect::<Vec<_>>(), ["replies_persist_to", "replies"], "{leader}");
}

#[test]
fn a_library_has_no_processes() {
    let files = generated(VOTING, true);
    assert!(files.contains_key("leader/src/lib.rs"));
    let ours = files.keys().filter(|path| !path.starts_with("runtime/"));
    let left: Vec<_> = ours.filter(|path| path.ends_with("main.rs") || path.starts_with("client/")).collect();
    assert_eq!(left, Vec::<&String>::new());
}

#[test]
fn fused_locations_share_a_process() {
    let fused = VOTING.replace("external clients;", "external clients;\nprocess witness;\nfuse(leader, witness);");
    let fused = fused.replace(".broadcast(participants)", ".send(witness).broadcast(participants)");
    let files = generated(&fused, false);
    let main = &files["leader_witness/src/main.rs"];
    assert!(main.contains("self.inputs_of_witness.votes_send.push(x)"), "moved without encoding:\n{main}");
    assert!(!files.contains_key("leader/src/main.rs"));
}

#[test]
fn errors_of_rustc_are_led_back() {
    let text = "process leader; external clients;
        let requests = clients.input::<u64>(\"requests\").send(leader);
        let lengths = requests.map(|(client, id)| (client, id.len()));
        clients.output(\"lengths\", lengths);";
    let (program, _) = suki_ir::parse(text);
    let probe = type_probe(&program);
    let line = 1 + probe.text.lines().position(|line| line.contains("id.len()")).expect("the closure is there");
    let message = format!(
        r#"{{"level":"error","message":"no method named `len` found for type `u64`","children":[],"spans":[
        {{"is_primary":true,"line_start":{line},"label":"method not found in `u64`"}}]}}"#
    );
    let found = probe.diagnostics(&message.replace('\n', " "));
    assert_eq!(found.len(), 1);
    let (start, end) = (found[0].span.start as usize, found[0].span.end as usize);
    assert_eq!(&text[start..end], "|(client, id)| (client, id.len())");
    assert_eq!(found[0].label, "method not found in `u64`");
    assert_eq!(probe.diagnostics("no json\n{\"level\":\"warning\",\"message\":\"x\",\"spans\":[]}"), []);
}

/// The method that an application calls the first input of a program with.
#[track_caller]
fn check_call(text: &str, expected: &str) {
    let (program, diagnostics) = suki_ir::parse(text);
    assert!(diagnostics.iter().all(|diagnostic| !diagnostic.is_error()), "{diagnostics:?}");
    let types = Types::inferred(&program).expect("nothing in it needs rustc");
    let options = Options { source: Source { name: "some.ir", text }, library: false };
    let client = &rust(&program, &types, &options)["some-client/src/lib.rs"];
    let method = client.split("pub async fn ").nth(3).expect("it has an input");
    let signature = method.split(" {\n").next().unwrap_or_default().replace("::std::result::Result", "Result");
    let signature = signature.split_whitespace().collect::<Vec<_>>().join(" ").replace(", )", ")").replace("( ", "(");
    assert_eq!(signature, expected);
}

/// A program that echoes `element`, which is made by `drive` and answered where `matches` holds.
fn echo(element: &str, drive: &str, matches: &str) -> String {
    format!(
        "struct Put {{ id: u64, key: u64, value: Option<u64> }}
         struct Ask {{ seq: u64, acked: u64, attempt: u64, name: String }}
         process server; cluster members[3]; external clients;
         let asked = clients.input::<{element}>(\"asked\").{};
         clients.output(\"told\", asked);
         workload {{ drive(\"asked\", {drive}); answer(\"asked\", \"told\", {matches}); }}",
        if element.starts_with('(') { "demux(members)" } else { "send(server)" }
    )
}

#[test]
fn applications_say_what_clients_do_not_know() {
    check_call(VOTING, "requests(&self, payload: [u8; 16]) -> Result<u64, Error>");
    let put = "asked(&self, key: u64, value: Option<u64>) -> Result<::messages::Put, Error>";
    check_call(&echo("Put", "|i, rng| Put { id: i, key: 7, value: Some(i) }", "|a, b| a.id == b.id"), put);
    check_call(&echo("Put", "|i, rng| Put { id: i, key: i, value: None }", "|a, b| a.id == b.id"), put);
    check_call(&echo("Put", "|i, rng| Put { id: i, key: 7, value: None }", "|a, b| a == b"), put);
    // It is not clear which of them is the number.
    let whole = "asked(&self, put: ::messages::Put) -> Result<::messages::Put, Error>";
    check_call(&echo("Put", "|i, rng| Put { id: i, key: i, value: None }", "|a, b| a == b"), whole);
    check_call(&echo("Put", "|i, rng| Put { id: i + 1, key: 7, value: None }", "|a, b| a.id == b.id"), whole);
    check_call(&echo("u64", "|i, rng| i", "|a, b| a == b"), "asked(&self) -> Result<u64, Error>");
    let ask = "|i, acked, attempt, target, rng| (target, Ask { seq: i, acked, attempt, name: String::new() })";
    let asked = "asked(&self, name: String) -> Result<::messages::Ask, Error>";
    check_call(&echo("(MemberId<members>, Ask)", ask, "|(_, a), b| a.seq == b.seq"), asked);
    let chosen = "|i, rng| (MemberId::new(0), Put { id: i, key: 7, value: None })";
    let member = "asked(&self, member: MemberId<::messages::members>, key: u64, value: Option<u64>) -> Result<::messages::Put, Error>";
    check_call(&echo("(MemberId<members>, Put)", chosen, "|(_, a), b| a.id == b.id"), member);
}

#[test]
fn only_the_crates_of_the_program_check_for_overflow() {
    for library in [false, true] {
        let manifest = &generated(VOTING, library)["Cargo.toml"];
        let (_, release) = manifest.split_once("[profile.release.package]").expect("it is there");
        let is_checked = |name: &str| release.contains(&format!("\"{name}\".overflow-checks = true"));
        assert_eq!(["closures", "messages", "leader", "runtime"].map(is_checked), [true, true, true, false]);
    }
    let manifest = &generated(&VOTING.replace("leader", "connectors"), false)["Cargo.toml"];
    assert!(manifest.contains("\"connectors\".overflow-checks = true"), "{manifest}");
}

#[test]
fn programs_with_and_without_guards_share_the_release_profile() {
    let release = |text: &str, library: bool| {
        let manifest = &generated(text, library)["Cargo.toml"];
        manifest.split("\n\n").find(|table| table.starts_with("[profile.release]")).expect("it is there").to_string()
    };
    assert_eq!(release(VOTING, false), release(&format!("{VOTING}\nuse suki_runtime::poison;"), false));
    assert!(release(VOTING, true).contains("panic = \"abort\""), "a library has no panic hook");
}
