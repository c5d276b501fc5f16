use crate::shards::{Function, shard_function};
use crate::{Fact, Program};

const START: &str = r#"process p; cluster c[3]; external clients; struct Request { key: u64, name: String }
    #[shards(4, |request| request.key)] let x = clients.input::<Request>("in").send(p);"#;

#[track_caller]
fn expanded(text: &str) -> Program {
    crate::text::tests::sound(&format!(r#"{text} clients.output("out", x);"#))
}

/// Checks that there is one error, which has these words and begins at `place`.
#[track_caller]
fn check_error(text: &str, place: &str, words: &str) {
    let text = format!(r#"{text} clients.output("out", x);"#);
    let [error] = &crate::parse(&text).1[..] else { panic!("{:?}", crate::parse(&text).1) };
    assert!(error.message.contains(words) && text[error.span.start as usize..].starts_with(place), "{error:?}");
}

#[test]
fn an_expansion_reads_back_as_itself() {
    let program = expanded(&format!("{START} let n = x.arrival_order().enumerate().broadcast(c).in_order(|it| it.0);"));
    assert_eq!(crate::parse(&program.to_string()).0, program);
    assert_eq!(shard_function(&program, "in").as_deref(), Some("suki_shard_of_in"));
    assert_eq!(Function::of(&program), Some(Function::Mixed));
}

#[test]
fn an_attribute_may_end_with_a_comma() {
    assert_eq!(
        expanded(&START.replace("request.key)]", "request.key,)] #[rate(2.0,)]")),
        expanded(&START.replace("let x", "#[rate(2.0)] let x"))
    );
}

#[test]
fn an_agreement_that_checks_nothing_is_refused() {
    check_error(&START.replace("let x", "#[agree((key, name) -> key)] let x"), "#[agree", "checks nothing");
}

/// Stored state is refused if this text changes.
#[test]
fn the_mixed_function_never_changes() {
    let program = expanded(&START.replace("request.key", "(request.key as u128, request.name.clone())"));
    let text = String::from_iter(program.items[1..].iter().flat_map(|item| item.text.split_whitespace()));
    let expected = "const SUKI_SHARDS: u64 = 4;
        fn suki_mix_2(hash: u64, next: u64) -> u64 {
            let first = hash.wrapping_add(0x9e37_79b9_7f4a_7c15) ^ next;
            let second = (first ^ first.wrapping_shr(30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
            let third = (second ^ second.wrapping_shr(27)).wrapping_mul(0x94d0_49bb_1331_11eb);
            third ^ third.wrapping_shr(31)
        }
        fn suki_shard_of_in(suki_request: &Request) -> u64 {
            let suki_key = &{ let request = suki_request; (request.key as u128, request.name.clone()) };
            (suki_mix_2(suki_mix_2(suki_mix_2(0, suki_key.0.clone() as u64), suki_key.0.wrapping_shr(64) as u64),
                suki_hash_text(suki_key.1.as_str())
            )) % SUKI_SHARDS
        }";
    assert!(text.replace(",)", ")").starts_with(&String::from_iter(expected.split_whitespace())), "{text}");
}

/// Stored state is refused if this text changes.
#[test]
fn the_remainder_function_never_changes() {
    let program = expanded(&START.replace("request.key", "(request.key, request.name.clone()), remainder"));
    assert_eq!(Function::of(&program), Some(Function::Remainder));
    let text = String::from_iter(program.items[1..].iter().flat_map(|item| item.text.split_whitespace()));
    let expected = "const SUKI_SHARDS: u64 = 4;
        fn suki_shard_of_in(suki_request: &Request) -> u64 {
            let suki_key = &{ let request = suki_request; (request.key, request.name.clone()) };
            ((suki_key.0.clone() as u64).wrapping_mul(1099511628211).wrapping_add(suki_hash_text(suki_key.1.as_str()))) % SUKI_SHARDS
        }
        fn suki_hash_text(text: &str) -> u64 {
            let mut hash = 0u64;
            for byte in text.bytes() { hash = (hash).wrapping_mul(1099511628211).wrapping_add(byte as u64); }
            hash
        }";
    assert_eq!(text, String::from_iter(expected.split_whitespace()));
}

#[test]
fn a_fact_holds_within_each_shard() {
    let facts = |fact: &str| {
        let program = expanded(&format!("{START} {fact} let y = x.map(|(client, request)| (client, request));"));
        Vec::from_iter(program.operators.into_iter().flat_map(|operator| operator.facts))
    };
    let names = |all: &[&str]| Vec::from_iter(all.iter().map(|name| name.to_string()));
    assert_eq!(
        facts("#[agree(key -> name)]"),
        [Fact::Agree { determinant: names(&["key", "0"]), dependent: names(&["name"]) }]
    );
    assert_eq!(facts("#[unique((0, key))]"), [Fact::Unique(names(&["0", "key", "2"]))]);
}

#[test]
fn unsupported_operators_are_refused_by_name() {
    for (statements, place, name) in [
        ("tick t at p; let y = x.batch(t).all_ticks();", "batch", "`batch`"),
        ("let y = x.arrival_order().round_robin(c);", "round_robin", "`round_robin`"),
        (r#"let y = x.persist_to("log");"#, "persist_to", "`persist_to`"),
        ("let y = x.cross_product(x);", "cross_product", "`cross_product`"),
        (
            "let y = x.map(|it| it.1.key); let z = y.unique().until(y, |it| *it);",
            "unique",
            "cannot come from one stream",
        ),
        (
            "let y = x.map(|it| it.1.key).unordered(); let z = y.unique().until(y, |it| *it);",
            "unique",
            "cannot come from one stream",
        ),
        (
            "let y = x.map(|it| it.1.key); let z = y.unique().until(y.send(p), |it| *it);",
            "unique",
            "cannot come from one stream",
        ),
        (
            "let y: u64 = x.map(|it| it.1.key).unique().until(z, |it| *it); let z: u64 = y.send(p);",
            "unique",
            "must pass `in_order`",
        ),
        (
            "let y: u64 = x.arrival_order().map(|it| it.1.key).unique().until(z, |it| *it);
             let z: u64 = y.in_order(|it| *it).send(p);",
            "unique",
            "cannot have an order",
        ),
        ("#[unique(2)] let y = x.map(|(client, it)| (client, (0u8, 0u8, it.key)));", "map", "outermost tuple"),
        ("let y: (u64, u8) = x.map(|_| 0).key_by(|_| 0u64);", "(u64, u8)", "annotation on a keyed stream"),
        ("let y = x.map(|suki_value| suki_value);", "|suki_value", "reserved"),
    ] {
        check_error(&format!("{START} {statements}"), place, name);
    }
}

#[test]
fn wrong_declarations_are_refused() {
    check_error(&START.replace("request.key", "Some(request.key)"), "|request", "`Option<u64>` cannot choose a shard");
    check_error(&START.replace("request.key", "request.kye"), "", "kye");
    check_error(&START.replace("(4,", "(0,"), "0", "between 1 and 4096");
    check_error(&START.replace("(4, ", "("), "#[shards", "malformed");
    check_error(
        &format!("{START} #[shards(4, |it| 1u8)] let y = x.unordered();"),
        "#[shards(4, |it",
        "applies to an input",
    );
    let other = r#"let y = clients.input::<u32>("more").send(p);"#;
    check_error(&format!("{START} {other}"), "input::<u32>", "has no shards");
    check_error(&format!("{START} #[shards(5, |it| *it)] {other}"), "#[shards(5", "same number");
    check_error(&format!("{START} #[shards(4, |it| *it)] {other}"), "|it", "differs");
    check_error(&format!("{START} #[shards(4, |it| *it as u64, remainder)] {other}"), "#[shards(4, |it", "or none");
    check_error(&START.replace("request.key)", "request.key, modulo)"), ", modulo", "malformed");
}

#[test]
fn state_that_the_source_frees_is_freed_or_refused() {
    let ids = "#[unique(key)] let ids = x.map(|(_, request)| request); let keys = ids.map(|it| it.key);";
    let program = expanded(&format!("{START} {ids} let all = keys.broadcast(c).send(p).quorum(|vote| *vote, 3);"));
    assert!(crate::check(&program).iter().all(|it| it.code != crate::Code::Unbounded));
    let hidden = "let pairs = keys.map(|key| (key, ())).join(keys.filter_map(|key| Some((key, 1u8))));";
    check_error(&format!("{START} {ids} {hidden}"), "join", "not known to free");
}

#[test]
fn only_an_initial_state_can_ask_for_the_group_of_its_shard() {
    let scan = "let _y = x.arrival_order().scan(|| shard_group(2), |group, _, out| out.push(*group));";
    let single = expanded(&format!("{} {scan}", START.replace("#[shards(4, |request| request.key)]", "")));
    assert_eq!(crate::parse(&single.to_string()).0, single);
    assert!(!expanded(&format!("{START} {scan}")).items.iter().any(|item| item.text.contains("fn shard_group")));
    check_error(
        &format!("{START} let _y = x.map(|_| shard_group(2));"),
        "map(|_| shard_group",
        "only the initial state",
    );
    let own = "impl Request { fn shard_group() -> u64 { 1 } } let _y = x.map(|_| Request::shard_group());";
    expanded(&format!("{START} {own}"));
    let indirect = "fn first() -> u64 { shard_group(2) }";
    check_error(
        &format!("{START} {indirect} {}", scan.replace("shard_group(2)", "first()")),
        indirect,
        "only the initial state",
    );
}
