//! States of which serde skips a field.

use super::*;
use crate::keep::Omission;

/// An [`Adder`] that reports a skipped field.
#[derive(Default)]
struct Cached(Adder);

impl Node for Cached {
    fn receive(&mut self, channel: u16, from: Sender, payload: &[u8]) -> Result<(), WireError> {
        self.0.receive(channel, from, payload)
    }

    fn turn(&mut self, net: &mut Net) {
        self.0.turn(net);
    }

    fn persisted(&mut self) {
        self.0.persisted();
    }

    fn keep(&mut self, parts: &mut Parts<'_>) -> Result<(), KeepError> {
        parts.omits(|| Some(Omission::Skipped("Adder::cache".into())));
        self.0.keep(parts)
    }
}

#[test]
fn a_plan_that_has_rewritten_a_state_starts_only_on_its_own_data() {
    let check = |mark: &str, has_data| {
        let list = format!(r#"[{{"name": "seen", "{mark}": true}}]"#);
        crate::keep::check_complete(|parts| parts.states(&list), || has_data).map_err(|error| error.to_string())
    };
    for mark in ["is_omitted", "is_narrowed", "is_added"] {
        assert!(check(mark, false).is_err_and(|why| why.contains("`seen`") && why.contains("`--durable`")));
        assert_eq!(check(mark, true), Ok(None));
    }
    assert_eq!(check("frees", false), Ok(None));
}

#[test]
fn a_skipped_field_is_refused_only_for_new_data() {
    let folder = Folder::roomy("skipped-field");
    let start = || Running::<Cached>::with(&PLAN, &folder.options());
    // The first refusal must not leave anything that counts as data.
    for _ in 0..2 {
        let why = start().err().expect("it is refused").to_string();
        assert!(why.contains("serde skips `Adder::cache`"), "{why}");
    }
    let mut earlier = Running::start(&folder).expect("it is new");
    earlier.add(1, 5);
    drop(earlier);
    assert_eq!(start().expect("it has data").node.0.sums, BTreeMap::from([(5, 5)]));
}

#[test]
fn existing_data_with_a_skipped_field_gets_a_warning() {
    let warning = crate::keep::check_complete(|parts| Cached::default().keep(parts), || true).expect("it has data");
    assert!(warning.is_some_and(|why| why.contains("serde skips `Adder::cache`")));
}
