//! Runs the `KeyLocks` of the runtime in the interpreter, for a `scan` whose state is one table with numbers as keys.

use crate::closures::{Function, evaluated};
use crate::expression::number;
use crate::opaque;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use suki_ir::Op;
use suki_ir::locks::{LockedScan, MESSAGES, RESULTS, ROUTE, START};
use suki_meaning::{Value, bytes};
use suki_runtime::locks::{KeyLockEffect, KeyLockMessage, KeyLocks, Keys};
use suki_runtime::wire;

/// A value that the runtime can encode.
#[derive(Clone, Serialize, Deserialize)]
#[serde(into = "Vec<u8>", from = "Vec<u8>")]
struct Encodable(Value);

impl From<Encodable> for Vec<u8> {
    fn from(value: Encodable) -> Self {
        let mut encoding = Vec::new();
        bytes::put(&opaque::encoded(&value.0), &mut encoding);
        encoding
    }
}

impl From<Vec<u8>> for Encodable {
    fn from(encoding: Vec<u8>) -> Self {
        Encodable(bytes::get(&mut &encoding[..]).expect("it was encoded above"))
    }
}

type Table = BTreeMap<u64, Encodable>;

fn to_table(state: &Value) -> Table {
    let Value::Map(entries) = state else { panic!("{state} is not a table") };
    entries.iter().map(|(key, value)| (number(key), Encodable(value.clone()))).collect()
}

fn from_table(table: &Table) -> Value {
    Value::Map(table.iter().map(|(key, value)| (Value::number(*key), value.0.clone())).collect())
}

fn pack(value: &impl Serialize) -> Value {
    let mut packed = Vec::new();
    wire::with_encoded(value, |encoding| packed = encoding.to_vec()).expect("it can be encoded");
    Value::Bytes(packed)
}

fn unpack<T: DeserializeOwned>(value: &Value) -> T {
    let Value::Bytes(packed) = value else { panic!("{value} is not packed") };
    wire::decode(packed).expect("it has this type")
}

/// Returns the function of a closure that `lock-keys` has added. An effect is a pair of an optional message and an optional result.
pub fn function(op: &Op, position: usize) -> Option<Function> {
    if let Some(scan) = LockedScan::of(op) {
        return Some(if position == 0 { initializer(&scan) } else { step(&scan) });
    }
    let unary: fn(&Value) -> Value = match op.closures()[position].text() {
        START => |event| pack(&KeyLockMessage::start(Encodable(event.clone()))),
        ROUTE => |message| Value::number(unpack(&pack(&unpack::<KeyLockMessage<Encodable>>(message).route()))),
        MESSAGES => |effect| effect.items()[0].clone(),
        RESULTS => |effect| effect.items()[1].clone(),
        _ => return None,
    };
    Some(Box::new(move |arguments| Ok(unary(&arguments[0]))))
}

fn initializer(scan: &LockedScan) -> Function {
    let init = evaluated(&scan.init);
    Box::new(move |_| Ok(Value::pair(init(&mut [])?, pack(&KeyLocks::<Encodable>::default()))))
}

fn step(scan: &LockedScan) -> Function {
    const TOTAL: &str = "the closures of these programs do not panic";
    let [step, route, keys] = [&scan.step, &scan.route, &scan.keys].map(evaluated);
    let step = move |table: &mut Table, event: Encodable, out: &mut Vec<Value>| {
        let mut arguments = [from_table(table), event.0, Value::Sequence(Vec::new())];
        step(&mut arguments).expect(TOTAL);
        *table = to_table(&arguments[0]);
        out.extend_from_slice(arguments[2].items());
    };
    let route = move |event: &Encodable| number(&route(&mut [event.0.clone()]).expect(TOTAL));
    let keys = move |event: &Encodable, listed: &mut Keys| {
        let mut arguments = [event.0.clone(), Value::Sequence(Vec::new())];
        keys(&mut arguments).expect(TOTAL);
        for access in arguments[1].items() {
            listed.entry(&number(&access.items()[0]), 0, &number(&access.items()[2]));
        }
    };
    Box::new(move |arguments| {
        let (mut table, mut effects) = (to_table(&arguments[0].items()[0]), Vec::new());
        let mut locks: KeyLocks<Encodable> = unpack(&arguments[0].items()[1]);
        locks.step(&mut table, unpack(&arguments[1]), &mut effects, &step, &route, &keys, |table, _| table);
        let effects = effects.into_iter().map(|effect| match effect {
            KeyLockEffect::Message(message) => Value::pair(Value::some(pack(&message)), Value::Option(None)),
            KeyLockEffect::Result(result) => Value::pair(Value::Option(None), Value::some(result)),
        });
        arguments[0] = Value::pair(from_table(&table), pack(&locks));
        arguments[2] = Value::Sequence(effects.collect());
        Ok(Value::Unit)
    })
}
