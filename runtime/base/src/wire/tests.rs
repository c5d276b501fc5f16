//! Property tests of the wire format: everything written is read again, and invalid bytes are refused.

use super::form::{self, Bytes, Itself};
use super::frame::{self, HEADER_BYTES};
use super::hello::{
    From, HELLO_BYTES, Hello, PeerWelcome, Question, Refusal, Terms, WELCOME_BYTES, Welcome, decode_answer,
    encode_answer,
};
use super::{Bincode, Codec, Postcard, WireError};
use crate::limits::FRAME_BYTES_MAX;
use crate::{ClientId, Place};
use proptest::collection::vec;
use proptest::prelude::*;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Message {
    Unit,
    Text(String),
    Many { numbers: Vec<u64>, inner: Vec<Vec<(u8, Option<String>)>> },
}

fn messages() -> impl Strategy<Value = Message> {
    let inner = vec(vec((any::<u8>(), proptest::option::of(".{0,9}")), 0..5), 0..5);
    prop_oneof![
        Just(Message::Unit),
        ".{0,40}".prop_map(Message::Text),
        (vec(any::<u64>(), 0..20), inner).prop_map(|(numbers, inner)| Message::Many { numbers, inner }),
    ]
}

fn places() -> impl Strategy<Value = Place> {
    (any::<u16>(), any::<u32>(), any::<u32>()).prop_map(|(process, member, part)| Place { process, member, part })
}

fn hellos() -> impl Strategy<Value = Hello> {
    let peer = (places(), any::<u64>(), any::<u64>(), any::<u64>(), any::<bool>()).prop_map(
        |(place, incarnation, met, received, has_greeting)| From::Peer {
            place,
            incarnation,
            met,
            received,
            has_greeting,
        },
    );
    let client =
        (any::<u16>(), any::<u64>()).prop_map(|(role, number)| From::Client { role, client: ClientId::new(number) });
    let session = (any::<u16>(), any::<u64>(), any::<[u64; 3]>()).prop_map(|(role, number, numbers)| {
        let [incarnation, received, acknowledged] = numbers;
        From::Session { role, client: ClientId::new(number), incarnation, received, acknowledged }
    });
    (any::<u64>(), places(), prop_oneof![peer, client, session]).prop_map(|(plan, to, from)| Hello { plan, to, from })
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Page {
    #[serde(
        serialize_with = "form::write::<Vec<(Itself, Option<[[Itself; 40]; 2]>)>, _, _>",
        deserialize_with = "form::read::<Vec<(Itself, Option<[[Itself; 40]; 2]>)>, _, _>"
    )]
    rows: Vec<(u8, Option<[[u16; 40]; 2]>)>,
}

fn keeps_arrays<C: Codec>() {
    let encoded = |value: &dyn Fn(&mut Vec<u8>) -> Result<(), WireError>| {
        let mut bytes = Vec::new();
        value(&mut bytes).expect("it has an encoding");
        bytes
    };
    let page = Page { rows: vec![(1, None), (2, Some([[3; 40], [500; 40]]))] };
    let bytes = encoded(&|out| C::encode(&page, out));
    assert_eq!(C::decode::<Page>(&bytes).as_ref(), Ok(&page));
    assert!(C::decode::<Page>(&bytes[..bytes.len() - 1]).is_err());
    // The form does not change the encoding of types that serde supports.
    let short = [(7u64, String::from("a")), (8, String::from("b"))];
    let formed = encoded(&|out| C::encode(&form::Written::<[(Itself, Itself); 2], _>::new(&short), out));
    assert_eq!(formed, encoded(&|out| C::encode(&short, out)));
    let list = vec![1u8, 2, 3];
    let formed = encoded(&|out| C::encode(&form::Written::<Bytes, _>::new(&list), out));
    assert_eq!(formed, encoded(&|out| C::encode(&list, out)));
    assert_eq!(C::decode::<form::Read<Bytes, Vec<u8>>>(&formed).map(|read| read.0), Ok(list));
    assert!(C::decode::<form::Read<Bytes, Vec<u8>>>(&formed[..formed.len() - 1]).is_err());
}

/// Arrays of bytes have the same encoding in both forms.
#[test]
fn arrays_of_bytes_are_their_bytes() {
    fn check<const N: usize>() {
        let array: [u8; N] = std::array::from_fn(|at| at as u8 + 1);
        let mut bytes = Vec::new();
        super::Wire::encode(&form::Written::<Bytes, _>::new(&array), &mut bytes).expect("it has an encoding");
        assert_eq!(bytes, array);
        let read = |bytes: &[u8]| super::decode::<form::Read<Bytes, [u8; N]>>(bytes).map(|read| read.0);
        assert_eq!(read(&bytes), Ok(array));
        assert!(N == 0 || read(&bytes[..N - 1]).is_err());
        let text = serde_json::to_string(&form::Written::<Bytes, _>::new(&array)).expect("it has a text");
        assert_eq!(text, serde_json::to_string(&array.to_vec()).expect("it has a text"));
        let read: form::Read<Bytes, [u8; N]> = serde_json::from_str(&text).expect("it was written");
        assert_eq!(read.0, array);
        let read: form::Read<Bytes, Vec<u8>> = serde_json::from_str(&text).expect("it was written");
        assert_eq!(read.0, array);
    }
    check::<0>();
    check::<7>();
    check::<8>();
    check::<35>();
}

#[test]
fn long_arrays_have_a_form() {
    keeps_arrays::<Bincode>();
    keeps_arrays::<Postcard>();
}

fn round_trip<C: Codec>(message: &Message) {
    let mut bytes = Vec::new();
    C::encode(message, &mut bytes).expect("it has an encoding");
    assert_eq!(C::decode::<Message>(&bytes).as_ref(), Ok(message));
    bytes.push(0);
    assert!(C::decode::<Message>(&bytes).is_err(), "a byte too many");
    bytes.truncate(bytes.len() - 2);
    assert!(C::decode::<Message>(&bytes).is_err(), "a byte too few");
}

proptest! {
    #[test]
    fn codecs_read_what_they_write(message in messages()) {
        round_trip::<Bincode>(&message);
        round_trip::<Postcard>(&message);
    }

    #[test]
    fn no_bytes_make_a_codec_panic(bytes in vec(any::<u8>(), 0..200)) {
        let _ = Bincode::decode::<Message>(&bytes);
        let _ = Postcard::decode::<Message>(&bytes);
    }

    #[test]
    fn frames_are_found_however_they_are_cut(messages in vec(messages(), 0..10), cut in any::<prop::sample::Index>()) {
        let mut bytes = Vec::new();
        for (channel, message) in messages.iter().enumerate() {
            frame::append(&mut bytes, channel as u16, message).expect("it is short");
        }
        let all = bytes.len();
        bytes.truncate(cut.index(all + 1));
        let (mut at, mut found) = (0, 0);
        while let Some(frame) = frame::first(&bytes[at..]).expect("it is short") {
            prop_assert_eq!(frame.channel, found as u16);
            let message: Message = super::decode(frame.payload).expect("it was written");
            prop_assert_eq!(&message, &messages[found]);
            prop_assert_eq!(frame::length(&bytes[at..]), Some(frame.bytes()));
            at += frame.bytes();
            found += 1;
        }
        prop_assert!(found == messages.len() || bytes.len() < all);
    }

    #[test]
    fn no_bytes_make_a_frame_panic(bytes in vec(any::<u8>(), 0..100)) {
        if let Ok(Some(frame)) = frame::first(&bytes) {
            prop_assert!(frame.bytes() <= bytes.len());
        }
    }

    #[test]
    fn hellos_are_read_as_written(hello in hellos()) {
        prop_assert_eq!(Hello::decode(&hello.encode()), Ok(hello));
    }

    #[test]
    fn answers_are_read_as_written(incarnation in any::<u64>(), received in any::<u64>()) {
        let welcome = PeerWelcome { incarnation, received };
        prop_assert_eq!(decode_answer(&encode_answer(Ok(welcome))), Ok(welcome));
    }

    #[test]
    fn a_hello_with_another_byte_is_another_hello(hello in hellos(), at in 0..HELLO_BYTES, flip in 1u8..) {
        let mut bytes = hello.encode();
        bytes[at] ^= flip;
        let unused = matches!(hello.from, From::Client { .. }) && at >= 36;
        prop_assert_eq!(Hello::decode(&bytes) == Ok(hello), unused);
    }

    #[test]
    fn no_bytes_make_a_hello_panic(hello in any::<[u8; 32]>(), answer in any::<[u8; WELCOME_BYTES]>()) {
        let mut bytes = [0; HELLO_BYTES];
        bytes[..32].copy_from_slice(&hello);
        let _ = Hello::decode(&bytes);
        let _ = decode_answer::<Welcome>(&answer);
    }
}

#[test]
fn a_question_has_the_bytes_of_a_client_of_the_last_role() {
    let hello = |from| Hello { plan: 7, to: Place { process: 1, member: 2, part: 3 }, from };
    for (number, question) in (0..).zip([Question::Probe, Question::Status, Question::Lookup]) {
        let bytes = hello(From::Client { role: u16::MAX, client: ClientId::new(number) }).encode();
        assert_eq!(hello(From::Asker(question)).encode(), bytes);
        assert_eq!(Hello::decode(&bytes), Ok(hello(From::Asker(question))));
    }
}

#[test]
fn terms_have_the_place_of_an_incarnation() {
    let welcome = Welcome { terms: Some(Terms { message_bytes: 2 << 20, generation: 5, confirms: true }), received: 9 };
    let bytes = encode_answer(Ok(PeerWelcome { incarnation: 0x5354_0102_8000_0005, received: 9 }));
    assert_eq!(encode_answer(Ok(welcome)), bytes);
    assert_eq!(decode_answer(&bytes), Ok(welcome));
}

#[test]
fn every_refusal_comes_back() {
    for refusal in Refusal::ALL {
        assert_eq!(decode_answer::<()>(&encode_answer(Err::<(), _>(refusal))), Err(refusal));
    }
}

#[test]
fn other_protocols_and_versions_are_told_apart() {
    let mut bytes = [0; HELLO_BYTES];
    bytes[..14].copy_from_slice(b"GET / HTTP/1.1");
    assert_eq!(Hello::decode(&bytes), Err(Refusal::Magic));
    bytes[..8].copy_from_slice(b"suki\x02\x00\x00\x00");
    assert_eq!(Hello::decode(&bytes), Err(Refusal::Version));
    // A peer that counts positions otherwise.
    bytes[..8].copy_from_slice(b"suki\x01\x00\x00\x00");
    assert_eq!(Hello::decode(&bytes), Err(Refusal::Version));
}

#[test]
fn a_frame_that_is_too_long_is_refused_by_its_length() {
    let mut bytes = (FRAME_BYTES_MAX as u32 + 1).to_le_bytes().to_vec();
    assert_eq!(frame::first(&bytes), Ok(None));
    bytes.extend([0; 2]);
    assert_eq!(frame::first(&bytes), Err(WireError::TooLong(FRAME_BYTES_MAX + 1)));
    let mut out = b"before".to_vec();
    let long = vec![0u8; FRAME_BYTES_MAX + 1];
    assert!(matches!(frame::append(&mut out, 0, &long), Err(WireError::TooLong(_))));
    assert_eq!(out, b"before");
    let fits = vec![0u8; FRAME_BYTES_MAX - 16];
    assert!(frame::append(&mut out, 0, &fits).expect("it fits") <= FRAME_BYTES_MAX + HEADER_BYTES);
    let mut longest = Vec::new();
    frame::append_bytes(&mut longest, 0, &vec![0; FRAME_BYTES_MAX]);
    assert!(matches!(frame::first(&longest), Ok(Some(_))), "what may be sent is taken");
}

/// A few bytes that claim a huge length are refused before memory is allocated.
#[test]
fn lengths_are_checked_before_anything_is_allocated() {
    let claim = u64::MAX.to_le_bytes();
    assert!(Bincode::decode::<Vec<u64>>(&claim).is_err());
    assert!(Bincode::decode::<String>(&claim).is_err());
    assert!(Bincode::decode::<Vec<Vec<String>>>(&claim).is_err());
    let claim = [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01];
    assert!(Postcard::decode::<Vec<u64>>(&claim).is_err());
    assert!(Postcard::decode::<String>(&claim).is_err());
}
