use super::*;
use crate::client::rng::Rng;
use crate::wire::{Codec, Wire};
use std::collections::BTreeMap;

type Lists = BTreeMap<u64, Vec<u64>>;

/// Changes the state before it panics for zero.
fn append(lists: &mut Lists, (key, number): (u64, u64)) -> usize {
    let list = lists.entry(key).or_default();
    list.push(number);
    list.push(1000 / number);
    list.len()
}

fn encoded(value: &impl Serialize) -> Vec<u8> {
    let mut bytes = Vec::new();
    Wire::encode(value, &mut bytes).expect("it has an encoding");
    bytes
}

/// Two replicas take their checkpoints at different times, and one is reloaded now and then. Both must equal a machine that never
/// saw the failed requests.
#[test]
fn failed_requests_leave_no_trace() {
    let (mut first, mut second) = (Guarded::new(Lists::new()), Guarded::new(Lists::new()));
    let mut expected = Lists::new();
    let mut rng = Rng::new(1, 0, 0);
    for step in 0..3000 {
        let request = (rng.below(40), rng.below(100));
        let value = (request.1 > 0).then(|| append(&mut expected, request));
        assert_eq!((first.apply(request, append), second.apply(request, append)), (value, value));
        if step % 700 == 0 {
            second = Wire::decode(&encoded(&second)).expect("it was just encoded");
            expire_checkpoints();
        }
    }
    assert_eq!((&*first, &*second), (&expected, &expected));
    assert_eq!(encoded(&first), encoded(&expected));
}

#[test]
fn a_large_state_is_not_encoded_for_each_request() {
    thread_local!(static ENCODINGS: Cell<u32> = const { Cell::new(0) });
    #[derive(Deserialize)]
    struct Counted(Vec<u64>);
    impl Serialize for Counted {
        fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
            ENCODINGS.set(ENCODINGS.get() + 1);
            self.0.serialize(to)
        }
    }
    let mut state = Guarded::new(Counted(vec![u64::MAX; 100_000]));
    (0..100_000u64).for_each(|number| state.apply(number, |list, number| list.0.push(number)).expect("no panic"));
    assert!((2..=3).contains(&ENCODINGS.get()), "{} checkpoints", ENCODINGS.get());
}

#[test]
fn rollback_repeats_neither_external_calls_nor_reports() {
    let calls = Cell::new(0);
    let machine = |sum: &mut u64, number: u64| {
        if number == 1 {
            crate::answers::answer(|| vec![calls.replace(calls.get() + 1)]);
        }
        fail(ClientId::new(7), number);
        *sum += 10 / number;
    };
    let mut sum = Guarded::new(0);
    let results = [1, 2, 0].map(|number| sum.apply(number, machine).is_some());
    assert_eq!((results, *sum, calls.get()), ([true, true, false], 15, 1));
    let failed = |seq| Notice { kind: Kind::Failed, client: ClientId::new(7), seq };
    assert_eq!(notice::take(), [failed(1), failed(2)]);
}

/// Other replicas may not see this panic, so failing the request would let the replicas diverge.
#[test]
fn a_panic_of_an_external_call_is_not_caught() {
    let machine = |_: &mut u64, (): ()| crate::answers::answer(|| panic!("the program is missing"));
    assert!(catch_unwind(|| Guarded::new(0).apply((), machine)).is_err());
    assert!(!catches_panic());
    assert_eq!((catch(|| 7), catch(|| -> u8 { panic!("no key") })), (Some(7), None));
}
