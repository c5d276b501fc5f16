use super::*;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, HashMap};
use std::fmt::Debug;

/// What a `To` reads of an encoded value.
fn read<To: DeserializeOwned>(value: &impl Serialize) -> Result<To, Error> {
    let mut bytes = Vec::new();
    encode(value, &mut bytes)?;
    encode("end", &mut bytes)?;
    let mut rest = &bytes[..];
    let mut input = Input::new(&mut rest);
    let read = decode(&mut input)?;
    assert_eq!(decode(&mut input), Ok("end".to_string()), "the whole value is taken");
    Ok(read)
}

#[track_caller]
fn check<From: Serialize, To: DeserializeOwned + Debug + PartialEq>(from: From, to: To) {
    assert_eq!(read(&from), Ok(to));
}

#[track_caller]
fn same<T: Serialize + DeserializeOwned + Debug + PartialEq + Clone>(value: T) {
    check(value.clone(), value);
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Unit;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Event {
    Beat,
    Put(u64),
    Move(u8, i8),
    Named { a: Option<()>, b: Vec<Event> },
}

#[test]
fn values_come_back() {
    let numbers = [0, 1, 31, 32, 127, 128, 255, 256, 65_535, 65_536, u32::MAX as i128, u64::MAX as i128];
    for number in numbers.into_iter().flat_map(|number| [number, -number, -number - 1]).chain([i128::MIN, i128::MAX]) {
        same(number);
        i64::try_from(number).into_iter().for_each(same);
        i32::try_from(number).into_iter().for_each(same);
        u64::try_from(number).into_iter().for_each(same);
        u128::try_from(number).into_iter().for_each(same);
    }
    same(u128::MAX);
    same((1.5_f32, -0.25_f64, 'é', true, ()));
    for length in [0, 15, 16, 31, 32, 255, 256, 65_535, 65_536] {
        same("x".repeat(length));
        same(vec![7_u16; length]);
        same((0..length as u64).map(|key| (key, Some(key))).collect::<BTreeMap<_, _>>());
    }
    same(HashMap::from([((1, "a".to_string()), Unit), ((2, String::new()), Unit)]));
    let events = vec![Event::Beat, Event::Put(9), Event::Move(1, -1)];
    same(vec![Event::Named { a: Some(()), b: events }, Event::Named { a: None, b: Vec::new() }]);
}

#[test]
fn none_is_not_some_of_none() {
    for value in [None, Some(None), Some(Some(None)), Some(Some(Some(3_u8)))] {
        same(value);
        same((value, value, 7_u8));
    }
    same([None, Some(())]);
    same([None, Some(Unit)]);
    same([None, Some(None), Some(Some(()))]);
}

#[derive(Serialize)]
struct Old {
    id: u32,
    gone: Vec<(u8, Option<Event>)>,
    price: u16,
    what: Event,
}

#[derive(Debug, PartialEq, Deserialize)]
struct New {
    what: Changed,
    price: Option<i64>,
    note: Option<String>,
    #[serde(default = "five")]
    count: u8,
    #[serde(alias = "id")]
    number: u64,
}

#[derive(Debug, PartialEq, Deserialize)]
enum Changed {
    First,
    Move(u64, i64),
    Put(u128),
    Beat,
}

fn five() -> u8 {
    5
}

#[test]
fn types_may_grow() {
    let old = |what| Old { id: 7, gone: vec![(1, Some(Event::Beat)), (2, None)], price: 300, what };
    let new = |what| New { what, price: Some(300), note: None, count: 5, number: 7 };
    check(old(Event::Put(3)), new(Changed::Put(3)));
    check(old(Event::Move(1, -1)), new(Changed::Move(1, -1)));
    check(old(Event::Beat), new(Changed::Beat));
}

#[test]
fn what_does_not_fit_is_named() {
    #[derive(Debug, Deserialize)]
    struct Other {
        #[allow(dead_code, reason = "it is never made")]
        price: String,
    }
    #[derive(Debug, Deserialize)]
    struct Missing {
        #[allow(dead_code, reason = "it is never made")]
        tax: u8,
    }
    let old = || Old { id: 7, gone: Vec::new(), price: 300, what: Event::Beat };
    let refused = |error: Error, expect: &str| assert!(error.to_string().contains(expect), "{error}");
    refused(
        read::<(u8, Other)>(&(1, old())).expect_err("it was a number"),
        "field `price`: invalid type: integer `300`",
    );
    refused(read::<Missing>(&old()).expect_err("there was none"), "missing field `tax`");
    refused(read::<u8>(&300).expect_err("it is too large"), "invalid value: integer `300`");
    refused(read::<(u8,)>(&(1, 2)).expect_err("there are two"), "it has 2 components");
    refused(read::<Event>(&"Put").expect_err("it has none"), "variant `Put` had no fields");
    let mut bytes = Vec::new();
    encode(&(1_u64 << 40, "text", vec![Some(None::<u8>)]), &mut bytes).expect("it has an encoding");
    for length in 0..bytes.len() {
        let read = decode::<(u64, String, Vec<Option<Option<u8>>>)>(&mut Input::new(&mut &bytes[..length]));
        assert!(read.is_err(), "{length} bytes");
    }
}

#[test]
fn a_large_value_passes_through_a_file_in_pieces() {
    type Row = (String, Option<Option<u8>>);
    /// Serializes rows without announcing their number, which the encoder has to fill in afterwards.
    struct Uncounted<'a>(&'a [Row]);
    impl Serialize for Uncounted<'_> {
        fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
            serializer.collect_seq(self.0.iter().filter(|_| true))
        }
    }
    let rows: Vec<Row> =
        (0..40_000).map(|at| ("x".repeat(at % 151), [None, Some(None), Some(Some(1))][at % 3])).collect();
    let temporary = tempfile::tempdir().expect("a temporary directory");
    let path = temporary.path().join("rows");
    let mut output = Output::new(Some(crate::disk::File::create(&path).expect("the file can be created")));
    encode_to(&Some(Uncounted(&rows)), &mut output).expect("the file can be written");
    assert!(output.buffer.len() < output.position() as usize / 2, "most of the value is in the file");
    output.into_file().expect("the file can be written");
    let mut file = std::fs::File::open(&path).expect("the file exists");
    assert!(decode(&mut Input::new(&mut file)) == Ok(Some(rows)));
}
