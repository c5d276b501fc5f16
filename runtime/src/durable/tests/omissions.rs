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
