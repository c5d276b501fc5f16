//! Converts between a state and its bytes in a snapshot.

use crate::msgpack::{self, Error, Input};
use crate::wire::named::Verbatim;
use serde::Serialize;
use serde::de::DeserializeOwned;

pub(super) fn encoded(value: &impl Serialize) -> Result<Verbatim, Error> {
    let mut bytes = Vec::new();
    msgpack::encode(value, &mut bytes).map(|()| Verbatim(bytes))
}

pub(super) fn decoded<T: DeserializeOwned>(value: &Verbatim) -> Result<T, Error> {
    msgpack::decode(&mut Input::new(&mut &value.0[..]))
}
