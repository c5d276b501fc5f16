//! Runs the step of a scan on one state, and on several states that a routing key chooses.

use crate::{ClientId, Verdict, caught, hash};
use std::collections::BTreeMap;
use std::fmt::Debug;

type Replies = Vec<(ClientId, u64)>;
/// A step with a state of its own.
type Instance<T> = Box<dyn FnMut(T, &mut Replies)>;

/// Returns a function that makes instances of a scan.
pub fn instances<S: 'static, T: 'static>(
    init: fn() -> S,
    step: fn(&mut S, T, &mut Replies),
) -> Box<dyn Fn() -> Instance<T>> {
    Box::new(move || {
        let mut state = init();
        Box::new(move |element, replies| step(&mut state, element, replies))
    })
}

/// Returns a function that computes a routing key as text.
pub fn routing_key<T: 'static, K: Debug + 'static>(key: fn(&T) -> K) -> Box<dyn Fn(&T) -> String> {
    Box::new(move |element| format!("{:?}", key(element)))
}

/// Compares one state with three states, and with one state for each key.
///
/// The key may panic only if the server computes it, and only for an element for which the step panics as well.
pub fn compare_split<T: Clone + Debug>(
    elements: &[T],
    scan: &dyn Fn() -> Instance<T>,
    key: &dyn Fn(&T) -> String,
    client_routes: bool,
) -> Verdict {
    let step = |instance: &mut Instance<T>, element: &T| {
        let mut replies = Vec::new();
        caught(|| instance(element.clone(), &mut replies)).map(|()| replies)
    };
    let mut whole = scan();
    let (mut three, mut finest) = ([scan(), scan(), scan()], BTreeMap::new());
    for element in elements {
        let expected = step(&mut whole, element);
        let Some(key) = caught(|| key(element)) else {
            return match expected {
                None if !client_routes => Ok(()),
                _ => Err(format!("panic: the routing key panics for {element:?}")),
            };
        };
        for part in [&mut three[(hash(&key, 0) % 3) as usize], finest.entry(key.clone()).or_insert_with(scan)] {
            let found = step(part, element);
            if found != expected {
                return Err(format!("output: {found:?} instead of {expected:?} for key {key} of {element:?}"));
            }
        }
    }
    Ok(())
}
