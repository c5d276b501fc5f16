//! Equality of keys is equality of their encoding.

use super::Trap;
use crate::support::world::{by, hashed};
use suki_rewrites::language::condition::Condition;

pub fn traps() -> Vec<Trap> {
    vec![
        Trap {
            name: "0.0 and -0.0 are equal and are hashed apart",
            text: r#"
                process a; external clients;
                struct Sample { value: f64 }
                let x = clients.input::<Sample>("in").send(a);
                let once = x.unique();
                clients.output("out", once);
            "#,
            conditions: &[Condition::CanonicalKey],
            wrong: |world| {
                world.runs("once", |site| site.place.distribution == by("1"))
                    || world.runs("once", |site| site.place.distribution == by(""))
            },
        },
        Trap {
            name: "two equal maps are encoded in two orders",
            text: r#"
                use std::collections::HashMap;
                process a; external clients;
                struct Bag { counts: HashMap<u64, u64> }
                let x = clients.input::<Bag>("in").send(a).map(|(client, bag)| (bag, client));
                let joined = x.join(x.map(|(bag, _)| (bag, ())));
                clients.output("out", joined.map(|(_, (client, ()))| (client, 0u64)));
            "#,
            conditions: &[Condition::CanonicalKey],
            wrong: |world| world.runs("joined", hashed),
        },
        Trap {
            name: "what a hand-written equality joins is hashed apart",
            text: r#"
                process a; external clients;
                struct Name { text: String }
                impl PartialEq for Name {
                    fn eq(&self, other: &Self) -> bool { self.text.to_lowercase() == other.text.to_lowercase() }
                }
                impl Eq for Name {}
                let x = clients.input::<Name>("in").send(a).map(|(client, name)| (name, client));
                let joined = x.join(x.map(|(name, _)| (name, ())));
                clients.output("out", joined.map(|(_, (client, ()))| (client, 0u64)));
            "#,
            conditions: &[Condition::CanonicalKey],
            wrong: |world| world.runs("joined", |site| site.place.distribution == by("0")),
        },
        Trap {
            name: "votes for 0.0 and for -0.0 are counted apart",
            text: r#"
                process a; cluster m[3]; external clients;
                let x = clients.input::<f64>("in").send(a);
                let votes = x.map(|(_, share)| share).broadcast(m).send(a);
                let agreed = votes.quorum(|share| *share, 2);
                let asked = x.map(|(client, share)| (share, client));
                let joined = asked.join(agreed.map(|share| (share, ())));
                clients.output("out", joined.map(|(share, (client, ()))| (client, share)));
            "#,
            conditions: &[Condition::CanonicalKey],
            wrong: |world| world.runs("agreed", hashed),
        },
        Trap {
            name: "what is kept for 0.0 and for -0.0 is kept apart",
            text: r#"
                process a; external clients;
                let x = clients.input::<f64>("in").send(a);
                let ordered = x.key_by(|(_, share)| *share).arrival_order();
                let counts = ordered.scan(|| 0u64, |count, (client, _), out| { *count += 1; out.push((client, *count)); });
                clients.output("out", counts.values());
            "#,
            conditions: &[Condition::CanonicalKey],
            wrong: |world| world.runs("counts", |site| site.place.distribution == by("0")),
        },
        Trap {
            name: "what was counted for 0.0 is not found for -0.0",
            text: r#"
                process a; external clients; tick t at a;
                let x = clients.input::<f64>("in").send(a);
                let counts = x.key_by(|(_, share)| *share).count();
                let asked = clients.input::<f64>("asked").send(a).map(|(client, share)| (share, client)).batch(t);
                let found = asked.join(counts.snapshot(t).entries()).map(|(_, (client, count))| (client, count));
                clients.output("out", found.all_ticks());
            "#,
            conditions: &[Condition::CanonicalKey],
            wrong: |world| world.runs("counts", hashed),
        },
    ]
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
        crate::support::plan::gain(&crate::support::plan::Ask::machines(4).of(&text)) > 2.0
    };
    assert!(is_split("(u64, u64)", "shifted(a, 3)"));
    assert!(is_split("(u64, u64)", "mixed(a % C0)"), "neither doubles with each line");
    assert!(!is_split("(String, String)", "a + &b"));
    assert!(!is_split("(u64, u64)", "shifted(a, 70)"));
    assert!(!is_split("(Box<u64>, u64)", "*a % 3"));
    assert!(!is_split("(String, String)", "first(&a, &b)"));
}

#[test]
fn a_join_stays_whole_if_the_key_of_one_side_has_no_known_type() {
    let text = r#"process s; external c;
        let left = c.input::<u64>("left").send(s).map(|(c, a)| ((a, 1), c));
        let right = c.input::<(u64, u8)>("right").send(s).map(|(_, key)| (key, 1u8));
        c.output("out", left.join(right).map(#[cost_ns(50_000)] |(_, pair)| pair));"#;
    let plan = crate::support::plan::Ask::machines(4).of(text);
    assert!(suki_verification::check(&suki_ir::parse(text).0, &plan.plan, &plan.certificate).is_ok(), "{}", plan.plan);
}
