use super::{Digest, decode, encode};
use crate::service::call::{Address, Envelope};
use crate::service::command::{Action, ServiceCommand};
use crate::service::{Phase, Service, Shard};
use std::collections::{BTreeMap, HashMap, HashSet};
use suki_runtime::poison::Guarded;
use suki_runtime::wire::named::encode_small;

#[suki::data]
#[serde(untagged)]
enum Amount {
    Cents(u64),
    Euros(u64),
}

#[suki::data(partial)]
enum Item {
    Sound(f64, HashSet<u8>, #[serde(skip)] u8),
    Omitted {
        #[serde(skip_serializing_if = "Vec::is_empty")]
        tags: Vec<u32>,
    },
    Skipped {
        #[serde(skip_deserializing)]
        count: u8,
    },
    Untagged(Amount),
    Flattened {
        id: u8,
        #[serde(flatten)]
        rest: BTreeMap<String, u8>,
    },
    Renamed {
        #[serde(rename(serialize = "mail"))]
        email: Option<u8>,
    },
    #[serde(skip)]
    Unencodable,
}

fn items() -> [Item; 7] {
    [
        Item::Sound(f64::NAN, (0..50).collect(), 1),
        Item::Omitted { tags: Vec::new() },
        Item::Skipped { count: 1 },
        Item::Untagged(Amount::Euros(1)),
        Item::Flattened { id: 1, rest: [("id".into(), 2)].into() },
        Item::Renamed { email: Some(1) },
        Item::Unencodable,
    ]
}

#[suki::data(partial)]
#[derive(Default)]
struct Shelf(String, Option<Item>);

#[suki::service]
impl Shelf {
    pub fn put(&mut self, bytes: usize, item: usize) {
        *self = Shelf("x".repeat(bytes), None);
        self.1 = Some(items()[item].clone());
    }
}

/// Returns whether the call succeeds.
fn put(shard: &mut Guarded<Shard>, bytes: usize, item: usize) -> bool {
    let call = Address::of::<Shelf>("a").call("put", &["bytes", "item"], &(bytes, item));
    let action = Action::Call(Envelope { call, metadata: None });
    let command = ServiceCommand { seq: 0, acked: 0, attempt: 0, now_ms: 0, shard: 0, action };
    shard.apply(command, |shard, command| shard.apply_isolated(Shelf::service(), command)).is_some()
}

#[test]
fn a_write_fails_if_its_small_state_would_not_survive() {
    let mut shard = Guarded::default();
    assert_eq!((0..items().len()).filter(|item| put(&mut shard, 1, *item)).collect::<Vec<_>>(), [0]);
    Shelf::service().enter(Phase::Snapshot);
    assert!(encode(&shard).and_then(|bytes| decode::<Shard>(&bytes)).is_ok());
}

#[test]
fn a_large_state_that_would_not_survive_is_rolled_back_exactly_and_never_saved() {
    for (at, item) in items().into_iter().enumerate().skip(1) {
        let mut shard = Guarded::default();
        assert!(put(&mut shard, 2_000, at) && !put(&mut shard, 0, usize::MAX));
        let expected = Shelf("x".repeat(2_000), Some(item));
        let is_same =
            shard.look_up(Shelf::descriptor(), "a", &mut |it| encode(&(it.downcast_ref() == Some(&expected))));
        assert_eq!(is_same, encode(&true), "item {at}");
        for phase in [Phase::Turn, Phase::Snapshot] {
            Shelf::service().enter(phase);
            assert!(
                encode(&shard).is_err_and(|why| why.contains("the key \"a\" of `Shelf` (1 in its shard)")),
                "item {at}"
            );
        }
        assert!(put(&mut shard, 2_000, 0) && encode(&shard).is_ok());
    }
}

#[test]
fn a_type_that_only_renames_is_checked_too() {
    #[suki::data]
    #[serde(rename_all(serialize = "UPPERCASE"))]
    struct Loud {
        text: String,
    }
    use crate::transparency::is_transparent_with_names;
    assert!(is_transparent_with_names::<Vec<String>>() && !is_transparent_with_names::<Vec<Loud>>());
}

#[suki::data(partial)]
struct Seats(HashSet<u8>, f64);

impl Default for Seats {
    fn default() -> Self {
        Seats((0..50).collect(), 0.0)
    }
}

#[suki::service]
impl Seats {
    pub fn book(&mut self, seat: u8) -> bool {
        self.0.remove(&seat)
    }
}

#[test]
fn a_default_state_is_recognized_in_any_hash_order() {
    assert_eq!([0.0, -0.0].map(|zero| super::is_default(&Seats((0..50).collect(), zero))), [true, false]);
}

#[test]
fn an_element_without_an_encoding_counts_alike_in_any_hash_order() {
    #[suki::data]
    enum Seat {
        Numbered(u8),
        #[serde(skip)]
        Standing,
    }
    for (count, expected) in [(5, Some(false)), (100, None)] {
        let outcome = |_| {
            let seats = || (0..count).map(Seat::Numbered).chain([Seat::Standing]);
            let (keys, values): (HashMap<_, u8>, HashMap<u8, _>) =
                (seats().zip(0..).collect(), (0..).zip(seats()).collect());
            let small = [encode_small(&keys, 600), encode_small(&values, 600)];
            assert_eq!(small.map(|it| it.map(|encoded| encoded.is_ok())), [expected; 2]);
            Digest::of(&(keys, values))
        };
        assert_eq!((0..30).map(outcome).collect::<HashSet<_>>().len(), 1);
    }
}

#[suki::data]
#[derive(Default, PartialEq)]
struct Cached<T>(T, #[serde(skip)] Option<usize>);

#[suki::data]
#[derive(Default)]
struct Page {
    text: Cached<String>,
}

#[suki::service]
impl Page {
    pub fn write(&mut self, text: String) {
        self.text = Cached(text.clone(), Some(text.len()));
    }
}

#[test]
fn a_skipped_field_may_hold_a_cache() {
    let test = suki::test(Page::service());
    for bytes in [1, 2_000] {
        test.to::<Page>("a").write("x".repeat(bytes));
        assert_eq!(super::check(&test.state::<Page>("a")), Ok(()));
    }
    let cleared = Page { text: Cached(String::new(), Some(0)) };
    assert!(super::is_default(&cleared), "a replica that has restarted would delete the key");
    assert_ne!(cleared, Page::default(), "the author's comparisons see the field");
}
