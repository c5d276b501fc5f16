//! The choice of partitioning keys among the fields of an operator's key, and the gain of keys with few values.

use crate::support::plan::{Ask, assert_refused, checked, gain};
use suki_cost_model::Flush;
use suki_optimizer::Outcome;

/// Returns a program that passes `(ClientId, Visit)` through `stages`.
fn program(stages: &str) -> String {
    format!(
        r#"use std::collections::HashMap;
        enum Tier {{ Free, Paid, Staff }}
        struct Visit {{ region: u32, user: u64, page: u64, day: u64, is_new: bool, tier: Tier, consent: Option<bool> }}
        process server; external clients;
        let visits = clients.input::<Visit>("visits").send(server);
        clients.output("counts", visits{stages});
        workload {{ observe("counts", bag); }}"#
    )
}

/// Returns a keyed `scan` that counts the visits `v` of each `key`, and passes them on.
fn keyed(key: &str) -> String {
    format!(
        ".key_by(|(_, v)| {key}).arrival_order()
        .scan(|| 0u64, #[cost_ns(5_000)] |count, visit, out| {{ *count += 1; out.push(visit); }}).values()"
    )
}

/// Returns a `scan` like [`keyed`] with a table.
fn table(key: &str) -> String {
    format!(
        ".arrival_order().scan(|| HashMap::new(), #[cost_ns(5_000)] |counts, (client, v), out| {{
            *counts.entry({key}).or_insert(0u64) += 1; out.push((client, v)); }})"
    )
}

/// Returns a program in which two keyed operators read the visits.
fn branches(one: &str, other: &str) -> String {
    let text = program(".map(|x| x)");
    let branch = |name: &str, key: &str| format!(r#"clients.output("{name}", visits{});"#, keyed(key));
    let both = format!("{}\n{}", branch("counts", one), branch("more", other));
    text.replace(r#"clients.output("counts", visits.map(|x| x));"#, &both)
}

/// Lists, for each channel that routes by a key, the fields of `Visit` that it reads.
fn routed_by(outcome: &Outcome) -> Vec<String> {
    let channels = outcome.plan.operators.iter().filter(|operator| operator.op.target().is_some());
    let fields = |key: &suki_ir::Closure| {
        let names = ["region", "user", "page", "day", "is_new", "tier"].into_iter();
        Vec::from_iter(names.filter(|name| key.text().contains(name))).join(" ")
    };
    channels.flat_map(|operator| operator.op.closures()).map(fields).collect()
}

#[test]
fn a_tuple_key_is_hashed_as_a_whole() {
    for key in ["(v.region, v.user)", "(v.region, v.user % 1_000)", "((v.region,), v.user)"] {
        for stages in [keyed(key), table(key)] {
            let outcome = checked(&program(&stages), 20);
            assert_eq!(routed_by(&outcome), ["region user"], "{}", outcome.plan);
        }
    }
}

#[test]
fn compiled_programs_hash_a_tuple_key_as_a_whole() {
    let ask = Ask { keeps_closures: true, flush: Flush::Turn, ..Ask::machines(20) };
    for stages in [keyed("(v.region, v.user)"), table("(v.region, v.user)")] {
        assert_eq!(routed_by(&ask.of(&program(&stages))), ["region user"]);
    }
}

#[test]
fn operators_are_partitioned_by_all_fields_that_their_keys_share() {
    let outcome = checked(&branches("(v.region, v.user, v.page)", "(v.day, v.region, v.user)"), 20);
    assert_eq!(routed_by(&outcome), ["region user"], "{}", outcome.plan);
}

#[test]
fn a_key_with_few_values_bounds_the_gain() {
    let keys = [
        ("v.is_new", 2.0),
        ("v.tier.clone()", 3.0),
        ("v.consent", 3.0),
        ("(v.is_new, v.consent)", 6.0),
        ("v.user > 9", 2.0),
    ];
    for (key, values) in keys {
        for stages in [keyed(key), table(key)] {
            let outcome = checked(&program(&stages), 20);
            // Moving the channels of the clients away from the partitions adds a little.
            assert!(gain(&outcome) < 1.2 * values, "{}\n{}", gain(&outcome), outcome.plan);
        }
    }
}

/// A program in Rust selects keys through serde, and marks each struct whose attributes may hide a field.
#[test]
fn rust_plans_avoid_the_fields_of_a_custom_encoding() {
    let job = r#"struct Visit { user: u64, share: f64 } process p; epoch job at p: whole;
        let visits = p.read_from::<Visit>(json_lines("visits.jsonl")).batch(job);
        let _counts = visits.filter(#[cost_ns(50_000)] |v| v.user > 0).key_by(|v| v.user).count().entries().sort().write_to(stdout());"#;
    for text in [program(&keyed("v.user")), program(&table("v.user")), job.into()] {
        for marker in ["", "impl Serialize for Visit {}"] {
            let text = text.replace("struct Visit", &format!("{marker} #[transparent] struct Visit"));
            let outcome = crate::sequences::planned(&text, true);
            assert_eq!(routed_by(&outcome).contains(&"user".into()), marker.is_empty(), "{}", outcome.plan);
        }
    }
}

#[test]
fn planner_and_checker_refuse_a_key_inside_an_unknown_type() {
    let known = format!(
        "struct User {{ id: u64 }} {}",
        program(&keyed("-> u64 { v.user.id }")).replace("user: u64", "user: User")
    );
    let import = r#"#[dependency("1")] extern crate other; #[transparent] use other::User;"#;
    let unknown = known.replace("struct User { id: u64 }", import);
    assert!(!routed_by(&crate::sequences::planned(&unknown, true)).contains(&"user".into()));

    let (mut outcome, source) = (crate::sequences::planned(&known, true), crate::support::read(&unknown).0);
    assert_eq!(routed_by(&outcome), ["user"]);
    outcome.plan.items.clone_from(&source.items);
    assert_refused(&source, &outcome.plan, &outcome.certificate, "`1.user.id` does not have a valid key type");
}

/// The printed key omits dereferences and inlines constants, so rustc would reject these plans.
#[test]
fn a_key_that_would_not_compile_is_not_offered() {
    let constants: String = (0..40).map(|n| format!("const C{n}: u64 = C{0} / 2 + C{0} / 2;", n + 1)).collect();
    let mixed = format!(
        "const C40: u64 = 64; {constants} fn mixed(h: u64) -> u64 {{ {} h }}",
        "let h = h ^ (h >> 13);".repeat(40)
    );
    let is_split = |element: &str, key: &str| {
        let text = format!(
            "use std::collections::BTreeMap; {mixed} fn shifted(a: u64, by: u32) -> u64 {{ a >> by }}
            fn first(a: &str, b: &str) -> String {{ a.replace(b, \"\") }} process s; external c;
            let counts: (ClientId, u64) = c.input::<{element}>(\"in\").send(s).arrival_order().scan(|| BTreeMap::new(),
                #[cost_ns(50_000)] |t, (c, (a, b)), out| {{ t.insert({key}, 1u8); out.push((c, 1u64)); }}).unordered();
            c.output(\"out\", counts);"
        );
        gain(&Ask::machines(4).of(&text)) > 2.0
    };
    assert!(is_split("(u64, u64)", "shifted(a, 3)"));
    assert!(is_split("(u64, u64)", "mixed(a % C0)"), "neither doubles with each line");
    assert!(!is_split("(String, String)", "a + &b"));
    assert!(!is_split("(u64, u64)", "shifted(a, 70)"));
    assert!(!is_split("(Box<u64>, u64)", "*a % 3"));
    assert!(!is_split("(String, String)", "first(&a, &b)"));
}
