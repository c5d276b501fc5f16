//! Computed partitioning keys.

use crate::support::plan::{Ask, gain};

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
